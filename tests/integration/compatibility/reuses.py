"""Three regions in which release 0.8 has reported expiries at once, and has reused their ids during partitions.

usage: reuses.py GLOBALSTATE_0_8      writes tests/data/released/b64b26d5/reuses.tar.xz

The archive has the stopped regions, and `expected.json` with what the release showed of them (see `observe`).
"""
import json
import subprocess
import sys
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any

from support.builders import assign, increment, op
from support.cluster import REGIONS, Cluster, Node, wait_replicated
from support.forwarder import Network
from support.players import put_schema, succeed
from support.releases import BY_VERSION
from support.waits import wait_for

ARCHIVE = BY_VERSION["0.8.0"].folder / "reuses.tar.xz"
EU, US, AP = REGIONS
RENEW = op("expire", at="2100-01-01T00:00:00Z")


def get(node: Node, path: str) -> Any:
    """A read of history returns 503 while the index is behind."""
    [answer] = wait_for(path, lambda: [one for one in [node.call("GET", path)] if one.status != 503], 60)
    return succeed(answer).json


def next_second() -> str:
    time.sleep(1 - time.time() % 1)
    return time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(time.time()))


def announce(node: Node, name: str, at: str | None = None) -> None:
    version = node.write(name, op("expire", at=at or next_second())).json["version"]
    wait_for("the announcement", lambda: get(node, "/events/" + name)["events"][-1]["version"] > version)


def renew(node: Node, name: str) -> None:
    for one in (increment("/turn"), increment("/turn"), RENEW):
        node.write(name, one)


def play(cluster: Cluster, name: str, script: str) -> None:
    """Each word of the script is a step in eu-west, or in us-east if it begins with `us:`."""
    eu, us, ap = cluster
    eu.write(name, assign("/host", "ada"), *([] if name == "match/overwritten" else [increment("/turn")]))
    cluster.wait_converged()
    cluster.network.cut_all()
    for word in script.split():
        node = us if word.startswith("us:") else eu
        steps: dict[str, Callable[[], object]] = {
            "announce": lambda: announce(node, name),
            "announce-both": lambda: [announce(each, name, at) for at in [next_second()] for each in (eu, us)],
            "renew": lambda: renew(node, name),
            "reuse": lambda: node.write(name, assign("/host", "bob")),
            "play": lambda: node.write(name, increment("/turn", 5)),
            "late": lambda: node.write(name, assign("/host", "late")),
            "join": lambda: node.write(name, assign("/guest", "cy")),
            "grant": lambda: node.write(name, increment("/turn", 7), once="gift"),
            "fill": lambda: [node.write(name, *(assign(f"/{part}{i:0200}", i) for i in range(1000)))
                             for part in range(6)],
            "inform-ap": lambda: (cluster.network.link(EU, AP).heal(), wait_replicated(eu, ap),
                                  cluster.network.cut_all()),
            "renew-in-ap": lambda: ap.write(name, RENEW)}
        steps[word.removeprefix("us:")]()
    cluster.network.link(EU, US).heal()
    wait_replicated(eu, us)
    time.sleep(1)  # for the deletion of late writes
    cluster.network.heal()
    cluster.wait_linked()
    cluster.wait_converged()


SCRIPTS = {
    "match/ended": "announce",
    "match/late": "announce us:late",
    "match/revived": "announce us:renew",
    "match/reinstated": "announce us:renew reuse",
    "match/twice": "announce us:announce",
    "match/successor": "announce reuse play announce us:late us:play",
    "match/outlasts": "announce reuse play announce us:renew",
    "match/repeated": "announce reuse play announce us:renew us:announce",
    "match/many": "announce reuse play announce us:fill",
    "vault/granted": "announce reuse play announce us:grant",
    "match/merged": "announce reuse play announce us:announce us:join",
    "match/overwritten": "announce us:late us:announce reuse",
    "match/visible": "announce reuse us:announce us:join",
    "match/hidden": "announce reuse us:announce announce us:join",
    "match/same-time": "announce reuse announce-both",
    "match/void": "announce reuse inform-ap announce us:join renew-in-ap"}


def delivered(node: Node, subscription: str, **settings: Any) -> list[str]:
    """The ids of the expiry events that a new subscription delivers."""
    path = f"/subscriptions/{subscription}-{node.region}"
    succeed(node.call("PUT", path, {"from": "start", "types": ["match", "vault"], **settings}))
    ids: list[str] = []

    def is_drained() -> bool:
        taken = succeed(node.call("POST", path + "/take", {"limit": 100})).json
        if taken["events"]:
            ids.extend(one["eventId"] for one in taken["events"] if one["eventType"].startswith("gs.expir"))
            succeed(node.call("POST", path + "/done", {"lease": taken["lease"]}))
        lag = get(node, path)["lag"]
        return not taken["events"] and lag["events"] == 0 and not lag.get("more")
    wait_for("an empty queue", is_drained, 60)
    return sorted(ids)


def observe(cluster: Cluster) -> dict[str, Any]:
    """The state and final state at every version, and the deliveries to workers, in each region."""
    seen: dict[str, Any] = {}
    for node in cluster:
        for name in SCRIPTS:
            for event in get(node, f"/events/{name}?limit=1000")["events"]:
                past = get(node, f"/state/{name}?atVersion={event['version']}&fields=/host,/turn,/guest")
                seen[f"{node.region} {name} {event['version']}"] = [
                    event["eventType"], past["exists"], past["state"], past.get("expired")]
            seen[f"{node.region} {name}"] = node.state(name)
        seen[node.region + " refunds"] = delivered(node, "refunds", eventTypes=["gs.expired"])
        seen[node.region + " copies"] = delivered(node, "copies")
    return seen


def make(program: str) -> None:
    with Cluster(program, network=Network(), GS_ACK_INTERVAL="200") as cluster:
        cluster.wait_linked()
        put_schema(cluster[EU], "vault", {"fields": {"/turn": {"type": "bounded_counter"}}})
        cluster[EU].write("match/overwritten", assign("/host", "first"))
        succeed(cluster[EU].call("DELETE", "/state/match/overwritten"))
        for name, script in SCRIPTS.items():
            play(cluster, name, script)
        time.sleep(10)  # for the last deletions
        cluster.wait_converged()
        for node in cluster:
            node.stop()
        plain = Path(cluster.directory, "reuses.tar")
        tar = ["tar", "-C", cluster.directory, "--owner=0", "--group=0", "-rf", str(plain)]
        subprocess.run([*tar, *(f"--exclude={name}" for name in ("*.lock", "node.log", "audit.db*", "finder.db*")),
                        "trust", *REGIONS], check=True)
        cluster.start()
        Path(cluster.directory, "expected.json").write_text(json.dumps(observe(cluster), indent=1), encoding="utf-8")
        subprocess.run([*tar, "expected.json"], check=True)
        ARCHIVE.write_bytes(subprocess.run(["xz", "-9c", str(plain)], stdout=subprocess.PIPE, check=True).stdout)


if __name__ == "__main__":
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    make(sys.argv[1])
