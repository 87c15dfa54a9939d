"""Which parts of the OpenAPI document the test has used in requests that succeeded."""
import re
from typing import Any, Iterator
from urllib.parse import parse_qs

CLIENT_SCOPES = ("state:read", "state:write", "events:read", "events:write", "events:consume")
ROUTES_WITH_PARAMETERS = ("GET /state/{type}/{id}/entries",)  # each parameter is another kind of read
EXEMPT = {
    "GET /analytics/events": "estimates for the whole node",
    "GET /analytics/requests": "estimates for the whole node",
    "GET /analytics/storage": "estimates for the whole node",
    "GET /analytics/state": "estimates for the whole node",
    "GET /state/{type}/{id}/stability": "describes the node's cleanup, which no client can predict",
    "GET /subjects/{subject}/ban": "only administrators write bans; test_bans.py covers them",
    "op takeover": "only nodes write it",
    "op draw": "only nodes write it",
    **dict.fromkeys(("op append restoredAt", "op append ids", "op append time", "op delete ids", "op insert ids",
                     "op insert after", "op insert before"), "only in responses"),
    "GET /state/{type}/{id}/entries shard": "the cluster has no shards",
}


def ops_in(body: Any) -> Iterator[dict[str, Any]]:
    if isinstance(body, dict):
        yield from body.get("ops", [])
        for part in (*body.get("events", []), *body.get("changes", [])):
            yield from ops_in(part)


class Usage:
    def __init__(self, document: dict[str, Any]) -> None:
        self.document = document
        self.used: set[str] = set()  # also has the features that took effect
        self.routes = {f"{method.upper()} {path}": operation for path, item in document["paths"].items()
                       for method, operation in item.items() if "operationId" in operation and method != "head"}
        self.names = sorted(self.routes, key=lambda route: route.count("{"))  # a literal segment goes first
        self.pattern = re.compile("|".join(f"({re.sub('{[^}]*}', '[^/]+', route)})" for route in self.names))

    def note(self, method: str, target: str, body: Any) -> None:
        path, _, query = target.partition("?")
        route = self.names[self.pattern.fullmatch(f"{method} {path}").lastindex - 1]
        self.used.update([route, *(f"{route} {name}" for name in parse_qs(query))])
        self.used.update(f"op {op['op']} {member}" for op in ops_in(body) for member in op)

    def resolved(self, item: dict[str, Any]) -> dict[str, Any]:
        *_, section, name = item.get("$ref", "/").split("/")
        return self.document["components"][section][name] if name else item

    def required(self) -> Iterator[str]:
        for route, operation in self.routes.items():
            if operation.get("x-scope") in CLIENT_SCOPES or operation["tags"] in (["state"], ["events"]) or (
                    " /public/" in route):
                yield route
        for route in ROUTES_WITH_PARAMETERS:
            parameters = map(self.resolved, self.routes[route]["parameters"])
            yield from (f"{route} {parameter['name']}" for parameter in parameters if parameter["in"] == "query")
        yield from (f"base version of a {kind}" for kind in self.document["components"]["schemas"]["FieldType"]["enum"])
        for name, reference in self.document["components"]["schemas"]["Op"]["discriminator"]["mapping"].items():
            if f"op {name}" not in EXEMPT:
                yield from (f"op {name} {member}" for member in self.resolved({"$ref": reference})["properties"])

    def unused(self) -> list[str]:
        return sorted(set(self.required()) - self.used - EXEMPT.keys())
