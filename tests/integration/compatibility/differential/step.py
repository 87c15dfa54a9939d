"""One request with the observations of both nodes, and the facts by which an allowed difference is recognized."""
from typing import Any, NamedTuple

from observer import IDS, Request


def objects(value):
    """Every JSON object in the value, at any depth."""
    if isinstance(value, dict):
        yield value
    for item in value.values() if isinstance(value, dict) else value if isinstance(value, list) else ():
        yield from objects(item)


def pairs(old, new, path=""):
    """The objects that have the same path in both values, each pair after that path."""
    if isinstance(old, dict) and isinstance(new, dict):
        yield path, old, new
        for name in [name for name in old if name in new]:
            yield from pairs(old[name], new[name], f"{path}/{name}")
    elif isinstance(old, list) and isinstance(new, list):
        for index, items in enumerate(zip(old, new)):
            yield from pairs(*items, f"{path}/{index}")


class Step(NamedTuple):
    episode: Any  # its schema, states and events are those before the request
    request: Request
    old: dict[str, Any]
    new: dict[str, Any]

    @property
    def id(self):
        """The aggregate in the URL, or None."""
        return next((id for id in IDS if id in self.request.path.split("/")), None)

    @property
    def is_rollback(self):
        return "/rollback" in self.request.path

    @property
    def statuses(self):
        return tuple(seen.get("response", {}).get("status") for seen in (self.old, self.new))

    @property
    def codes(self):
        return self.old["response"]["body"].get("code"), self.new["response"]["body"].get("code")

    def sent_ops(self):
        """A PUT counts as a `set` of each member."""
        if self.request.method == "PUT":
            return [{"op": "set", "path": "/" + name, "value": value} for name, value in self.request.body.items()]
        return [each for each in objects(self.request.body) if "op" in each and isinstance(each.get("path"), str)]

    def results(self):
        """The old and the new state of the aggregate in the URL, as written, previewed or shown to the check."""
        for seen in (self.old, self.new):
            body = seen["response"]["body"]
            if "arguments" in body or "dryRun" in body:
                yield body.get("arguments", body).get("after") or {}
            else:
                yield seen["states"][self.id].get("state") or {}

    def differing_fields(self):
        old, new = self.results()
        return {"/" + name for name in {*old, *new} if old.get(name, ...) != new.get(name, ...)}

    def operation_lists(self):
        """Each place that shows operations, with the old and the new object that has the member `ops`."""
        return [(path, old, new) for path, old, new in pairs(self.old, self.new)
                if isinstance(old.get("ops"), list) and isinstance(new.get("ops"), list)
                and "/data" not in path and not self.request.path.startswith("/schema/")]
