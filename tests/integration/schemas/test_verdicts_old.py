"""A node without saved progress, as after an upgrade, flags an old breach and changes no state. It does not accuse
an old event that is valid because an earlier one was compensated.

usage: test_verdicts_old.py GLOBALSTATE"""
from __future__ import annotations

import sys

from support.builders import increment
from support.cluster import REGIONS, Cluster, wait_for
from support.forwarder import Network
from support.notes import remove_note, stored_notes
from support.timed_node import TimedNode

EU, US, AP = REGIONS


def gain(node: TimedNode, aggregate: str, amount: int) -> None:
    answer = node.patch(aggregate, increment("/n", amount))
    assert answer.status == 200, answer


def verdicts_of(node: TimedNode) -> list[tuple[str, str]]:
    return sorted((item["aggregateId"], item["done"]) for item in node.call("GET", "/violations").json["items"])


def write_compensated_breach(cluster: Cluster) -> None:
    """Two hours ago, the later gain of 6 was compensated, so both gains of 1 were valid."""
    for node in cluster:
        node.set_clock(-7200)
    cluster.start()
    schema = {"fields": {"/n": {"type": "counter", "min": 0, "max": 10}}, "onRemoteBreach": "compensate"}
    assert cluster[EU].call("PUT", "/schema/purse", schema).status == 200
    cluster.wait_converged()
    cluster.network.cut_all()
    for region in (EU, US):
        gain(cluster[region], "purse/y", 6)
        gain(cluster[region], "purse/y", 1)
    cluster.network.heal()
    wait_for("the compensation", lambda: all(verdicts_of(node) == [("y", "compensated")] for node in cluster))
    cluster.wait_converged()


def write_old_breach(cluster: Cluster) -> None:
    """Two hours ago, the second gain passed the maximum, and its region then spent it."""
    cluster.network.cut_all()
    # A node that still has a link would compare its new time with the peer's old one, and refuse writes.
    wait_for("no links", lambda: all(peer["reach"] != "direct" for node in cluster for peer in node.status()["peers"]))
    gain(cluster[EU], "purse/x", 6)
    # Under libfaketime, each process starts with a lag of its own, so a short pause would not order the writes.
    cluster[US].set_clock(-7100)
    gain(cluster[US], "purse/x", 8)
    gain(cluster[US], "purse/x", -7)


def deliver_present_events(cluster: Cluster) -> None:
    """The breach becomes final in its region, but is not compensated while the third region has not seen it."""
    for node in cluster:
        node.set_clock(0)
    cluster.network.link(EU, AP).heal()
    gain(cluster[AP], "other/ap", 1)
    wait_for("the third region's write", lambda: cluster[EU].call("GET", "/state/other/ap").status == 200)
    cluster.network.cut_all()
    gain(cluster[EU], "other/eu", 1)
    cluster.network.link(EU, US).heal()
    for name in ("other/ap", "other/eu"):
        wait_for(name, lambda name=name: cluster[US].call("GET", "/state/" + name).status == 200)
    gain(cluster[US], "other/us", 1)


def main() -> None:
    with Cluster(sys.argv[1], network=Network(), start=False, node_type=TimedNode, GS_ACK_INTERVAL="200") as cluster:
        write_compensated_breach(cluster)
        write_old_breach(cluster)
        deliver_present_events(cluster)
        node = cluster[US]
        wait_for("saved progress", lambda: "verdicts" in stored_notes(node))
        node.stop()
        remove_note(node, "verdicts")
        cluster.network.heal()
        node.start()
        wait_for("a verdict", lambda: "x" in dict(verdicts_of(node)), 120)
        assert verdicts_of(node) == [("x", "flagged"), ("y", "compensated")], verdicts_of(node)
        assert node.state("purse/x") == {"n": 7}


if __name__ == "__main__":
    main()
