"""Waits for the stages of a suspension, as GET /cluster reports them. The nodes may still be starting."""
import contextlib
from collections.abc import Callable, Sequence
from typing import Any

from support.cluster import Node
from support.waits import wait_for_progress

PATIENCE = 120
SHOWN = ("region", "suspension", "fenced", "suspendAfterMs", "membersAgreed", "drains", "vector", "code", "detail")


def _wait(what: str, nodes: Sequence[Node], condition: Callable[[dict[str, Any]], Any]) -> dict[str, Any]:
    """Returns the status of the first node."""
    seen: dict[str, dict[str, Any]] = {}

    def holds(node: Node) -> bool:
        assert node.alive(), f"{node.region} is not running: {node.log()[-2000:]}"
        with contextlib.suppress(OSError, EOFError):
            answer = node.call("GET", "/cluster")
            seen[node.region] = answer.json
            return bool(answer.status == 200 and condition(answer.json))
        return False
    wait_for_progress(lambda: f"{what}: {[{name: each.get(name) for name in SHOWN} for each in seen.values()]}",
                      lambda: all([holds(node) for node in nodes]), PATIENCE, every=0.2)
    return seen[nodes[0].region]


def wait_declared(*nodes: Node) -> None:
    """Waits until the nodes can suspend each other without an operator."""
    _wait("the periods are declared", nodes, lambda status: status["suspendAfterMs"] and not status["fenced"])
    wanted = [item for node in nodes for item in node.status()["vector"].items() if item[0].startswith(node.region)]
    _wait("the periods have replicated", nodes,
          lambda status: all(status["vector"].get(origin, seq) >= seq for origin, seq in wanted))


def wait_suspended(victim: Node, *survivors: Node) -> str:
    """Returns the heir's region."""
    status = _wait(f"{victim.region} is suspended", survivors, lambda status: (
        {"region": victim.region, "state": "suspended"}.items() <= (status["suspension"] or {}).items()))
    return str(status["suspension"]["heir"])


def wait_returned(*nodes: Node) -> None:
    _wait("no region is suspended", nodes,
          lambda status: status["suspension"] is None and not status["fenced"] and status["membersAgreed"])
