"""How long a batch of 1,000 events holds up another client's writes.   usage: batch_figures.py GLOBALSTATE"""
import concurrent.futures
import sys
import time
from typing import Any, Dict

from support.cluster import Cluster

OPS = [{"op": "increment", "path": "/n", "by": 1}]
SCHEMAS: Dict[str, Dict[str, Any]] = {
    "no check": {"fields": {}},
    "a check near its limit of steps": {"check": "function check() local s = 0 for i = 1, 45000 do s = s + i end end"},
}


def longest_wait_ms(node: Any, kind: str, atomic: bool) -> float:
    events = [{"aggregateType": kind, "aggregateId": f"a{at}", "eventType": "x", "ops": OPS} for at in range(1000)]
    other, longest = node.client(timeout=60), 0.0
    with concurrent.futures.ThreadPoolExecutor() as pool:
        batch = pool.submit(node.client(timeout=60).call, "POST", "/events", {"events": events, "atomic": atomic})
        while not batch.done():
            began = time.monotonic()
            assert other.call("PATCH", "/state/other/a", {"ops": OPS}).status == 200
            longest = max(longest, time.monotonic() - began)
    assert batch.result().status == 201, batch.result()
    return longest * 1000


def main() -> None:
    with Cluster(sys.argv[1], regions=["eu-west"]) as cluster:
        for number, (name, schema) in enumerate(SCHEMAS.items()):
            assert cluster["eu-west"].call("PUT", f"/schema/t{number}", schema).status == 200
            for atomic in (False, True):
                waits = sorted(longest_wait_ms(cluster["eu-west"], f"t{number}", atomic) for _ in range(5))
                print(f"{name}, atomic {atomic}: the longest write took {waits[2]:.0f} ms (median of 5 batches)")


if __name__ == "__main__":
    main()
