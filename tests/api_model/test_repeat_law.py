"""A lost write returns only with the meaning that it had, and the preview never contradicts the result.

Each history has one aggregate with a home. Its region loses some writes in a suspension, the others write or retry
meanwhile, and an operator then repeats all lost writes without confirming any. `predict` is the model.
"""
import argparse
import random
import re
from dataclasses import dataclass, field
from typing import Any, Optional

from regions import Regions
from support.builders import assign, increment, op
from support.run_seed import SEED
from support.suspensions import wait_returned
from support.waits import wait_for_progress

PAY = """function run(ctx, a)
  ctx.change("purse", a.id, {{op = "increment", path = "/gold", by = -ctx.read("price", a.id).gold}})
end"""
DEPENDENT = ("require", "version", "total", "put")
LOST = ("gain", "gain", "name", "call", "imitation", *DEPENDENT)
LATER = ("gain", "name", "unname", "price", "delete", "reuse", "retry")
Document = dict[str, Any]


@dataclass
class History:
    name: str
    lost: list[str]
    later: list[str]
    requests: list[tuple[Any, ...]] = field(default_factory=list)

    @property
    def is_mailbox(self) -> bool:
        return self.lost[0] == "letter"

    @property
    def path(self) -> str:
        return "/state/purse/" + self.name


def draw(rng: random.Random, name: str) -> History:
    if rng.random() < 0.15:
        return History(name, ["letter"] * rng.randint(1, 2), rng.choice([["claim"], ["claim", "letter"], ["delete"]]))
    history = History(name, rng.choices(LOST, k=rng.randint(1, 3)), rng.sample(LATER, rng.choice((0, 1, 1, 2))))
    if history.lost[0] not in ("gain", "call") or len(history.later) > 1:
        history.later = [kind for kind in history.later if kind != "retry"]
    return history


def apply(kind: str, document: Document, value: int) -> Document:
    """`value` differs for each write of a history."""
    gold = document.get("gold", 0)
    if kind in ("delete", "claim", "reuse"):
        return {"gold": 1} if kind == "reuse" else {}
    if kind == "unname":
        return {name: each for name, each in document.items() if name != "name"}
    changes = {"gain": {"gold": gold + 5}, "imitation": {"gold": gold + 5}, "version": {"gold": gold + 5},
               "require": {"gold": gold - 7}, "call": {"gold": gold - 10}, "total": {"gold": 50 + value},
               "put": {"gold": 70 + value}, "name": {"name": value}, "price": {},
               "letter": {"letters": [*document.get("letters", []), value]}}
    return {**document, **changes[kind]}


def start_of(history: History) -> Document:
    return {"letters": [0]} if history.is_mailbox else {"gold": 100, "name": 0}


def predict(history: History) -> tuple[list[str], Document]:
    """Returns the outcome of each lost write, and the final state."""
    document, later = start_of(history), set(history.later)
    for number, kind in enumerate(history.later):
        document = apply(history.lost[0] if kind == "retry" else kind, document, 10 + number)
    is_same = not later - {"price", "retry"}  # as the state that the next lost write found
    outcomes = []
    for number, kind in enumerate(history.lost):
        is_held = (bool(later & {"delete", "reuse"}) or (kind in DEPENDENT and not is_same) or
                   (kind == "name" and bool(later & {"name", "unname"})) or (kind == "call" and "price" in later))
        outcomes.append("retried" if number == 0 and "retry" in later else "unconfirmed" if is_held else "repeated")
        document = apply(kind, document, 1 + number) if outcomes[-1] == "repeated" else document
        is_same = is_same and not is_held and kind != "call"
    return outcomes, document


def succeed(regions: Regions, region: str, method: str, path: str, body: Any = None, key: Optional[str] = None) -> Any:
    answer = regions.call(region, method, path, body, {"Wait": "10000", **({"Idempotency-Key": key} if key else {})})
    assert answer.status < 300, (method, path, body, answer)
    return answer.json if answer.body else None


def request_of(regions: Regions, region: str, history: History, kind: str, value: int) -> tuple[str, str, Any]:
    event = {"aggregateType": "purse", "aggregateId": history.name, "eventType": "pay", "ops": [increment("/gold", 5)]}
    if kind == "call":
        return "POST", "/actions/pay", {"id": history.name}
    if kind == "imitation":
        return "POST", "/events", {**event, "data": {"args": {"id": history.name}, "result": None}}
    if kind in ("version", "put"):
        now = succeed(regions, region, "GET", history.path)
        return (("PUT", history.path, apply(kind, now["state"], value)) if kind == "put" else
                ("POST", "/events", {**event, "expectedVersion": now["version"]}))
    if kind == "price":
        return "PATCH", "/state/price/" + history.name, {"ops": [assign("/gold", 20)]}
    return "PATCH", history.path, {"ops": {
        "gain": [increment("/gold", 5)], "name": [assign("/name", value)], "total": [assign("/gold", 50 + value)],
        "require": [op("require", "/gold", min=7), increment("/gold", -7)], "unname": [op("unset", "/name")],
        "letter": [op("append", "/letters", value=value)], "claim": [op("delete", "/letters", index=0)],
        "reuse": [increment("/gold", 1)]}[kind]}


def play_on(regions: Regions, region: str, history: History) -> None:
    for number, kind in enumerate(history.later):
        if kind in ("delete", "reuse"):
            regions.call(region, "DELETE", history.path, None, {"Wait": "10000"})
        if kind == "retry":
            succeed(regions, region, *history.requests[0])
        elif kind != "delete":
            succeed(regions, region, *request_of(regions, region, history, kind, 10 + number))


def repeat(regions: Regions, query: str) -> dict[str, list[Document]]:
    items: dict[str, list[Document]] = {}
    page: Document = {"next": 0}
    while "next" in page:
        page = succeed(regions, "eu", "POST", f"/forks/refused/repeat?cursor={page['next']}{query}")
        for item in page["items"]:
            items.setdefault(item["aggregateId"], []).append(item)
    return items


def lose_writes(regions: Regions, rng: random.Random, histories: list[History]) -> None:
    succeed(regions, "ap", "PUT", "/schema/purse", {"writes": "home"})
    succeed(regions, "ap", "PUT", "/actions/pay", {"source": PAY})
    for history in histories:
        ops = ([op("append", "/letters", value=0)] if history.is_mailbox
               else [increment("/gold", 100), assign("/name", 0)])
        succeed(regions, "ap", "PATCH", history.path, {"ops": ops})
        succeed(regions, "ap", "PATCH", "/state/price/" + history.name, {"ops": [assign("/gold", 10)]})
    regions.separate((("eu", "us"), ("ap",)), False)
    for history in histories:
        for number, kind in enumerate(history.lost):
            history.requests.append((*request_of(regions, "ap", history, kind, 1 + number), f"{history.name}-{number}"))
            succeed(regions, "ap", *history.requests[-1])
    regions.suspend("ap")
    for history in histories:
        play_on(regions, rng.choice(("eu", "us")), history)
    regions.tokens["ap"] = regions.tokens["eu"]  # its own covers lost writes
    regions.network.heal()
    wait_returned(*regions.cluster)
    regions.join()
    count = sum(len(history.lost) for history in histories)
    wait_for_progress("the list", lambda: count == succeed(
        regions, "eu", "GET", "/forks?allRegions=true")["imports"]["refusedCount"])


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("program")
    parser.add_argument("--seed", type=int, default=SEED)
    parser.add_argument("--histories", type=int, default=100)
    arguments = parser.parse_args()
    rng = random.Random(arguments.seed)
    histories = [draw(rng, f"h{number}") for number in range(arguments.histories)]
    with Regions(arguments.program, 60) as regions:
        lose_writes(regions, rng, histories)
        previews, results = repeat(regions, "&dryRun=true"), repeat(regions, "")
        differences = []
        for history in histories:
            outcomes, document = predict(history)
            expected = ([outcomes[0], *["dependent"] * (len(outcomes) - 1)], outcomes, document)
            got = (*([item["outcome"] for item in items[history.name]] for items in (previews, results)),
                   regions.call("us", "GET", history.path).json.get("state", {}))
            if history.lost[0] == "call" and history.later == ["price"]:
                assert re.search('"by":-10.*"by":-20', previews[history.name][0]["detail"]), previews[history.name]
            if got != expected:
                differences.append(f"{history.lost}, then {history.later}: {got} instead of {expected}; "
                                   f"{[item.get('detail') for item in results[history.name]]}")
    assert not differences, "\n".join([f"seed {arguments.seed}", *differences])


if __name__ == "__main__":
    main()
