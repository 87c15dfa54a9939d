"""Homes, rights, grants and timers after a split. tests/simulation/test_splits.c covers faults, and the time that
this takes with default settings.

usage: test_inheritance.py GLOBALSTATE"""
import sys
import unittest

from support import splitting
from support.builders import increment
from support.cluster import REGIONS, Cluster, assert_equal_digests, assert_replicated
from support.players import put_schema, succeed
from support.postgres import Postgres
from support.shard_cluster import id_in
from support.standbys import LONG_LEASE, add_process, start_standby, wait_active
from support.waits import wait_for_progress

PROGRAM = sys.argv.pop(1)
EU, US, _ = REGIONS
QUICK = {"GS_CLOSE_AFTER": "200", "GS_ACK_INTERVAL": "100"}
IDS = [id_in(index, 2) for index in range(2)]
SET = 'function run(ctx, a) ctx.schedule("hero", a.id, "ring", "ring", a, ctx.now) end'
# The timer fails and is retried until the gate is open, so it is still pending at the split.
RING = """function run(ctx, a)
  assert(ctx.read("gate", a.id))
  ctx.change("hero", a.id, {{op = "increment", path = "/rings", by = 1}})
end"""


def write_when_possible(node, aggregate, *ops):
    responses = []

    def is_accepted():
        responses.append(node.patch(aggregate, *ops))
        assert responses[-1].status in (200, 409, 503), responses[-1]
        return responses[-1].status == 200
    wait_for_progress(lambda: f"a write to {aggregate}: {responses[-1]}", is_accepted, 90)


def populate(node):
    put_schema(node, "hero", {"writes": "home"})
    wait_for_progress("homes", lambda: node.call("GET", "/state/hero/x/home").json.get("agreed"))
    for name, source in (("ring", RING), ("set", SET)):
        succeed(node.call("PUT", "/actions/" + name, {"source": source}))
    for id in IDS:
        write_when_possible(node, f"hero/{id}", increment("/level", 1))
        succeed(node.call("POST", "/actions/set", {"id": id}))
        node.write(f"wallet/{id}", {"op": "create", "path": "/gold", "type": "bounded_counter", "initial": 70})
        node.write(f"wallet/{id}", {**increment("/gold", 30), "once": "gift"})


class Inheritance(unittest.TestCase):
    def check(self, id, node, *others):
        write_when_possible(node, f"gate/{id}", increment("/open", 1))
        wait_for_progress("the timer fires", lambda: not succeed(node.call("GET", "/timers")).json["items"], 90)
        write_when_possible(node, f"hero/{id}", increment("/level", 1))
        write_when_possible(node, f"hero/{id}::new", increment("/level", 1))
        write_when_possible(node, f"wallet/{id}", increment("/gold", -100))
        for each in (node, *others):
            self.assertNotEqual(each.patch(f"wallet/{id}", increment("/gold", -1)).status, 200)
        assert_replicated(f"hero/{id}", {"level": 2, "rings": 1}, node, *others)
        assert_replicated(f"wallet/{id}", {"gold": 0}, node, *others)
        assert_equal_digests(node, *others)

    def test_either_region_uses_what_one_of_them_held(self):
        with Cluster(PROGRAM, (EU, US), **QUICK) as cluster:
            cluster.wait_linked()
            populate(cluster[EU])
            cluster.wait_converged()
            even, odd = splitting.split(cluster, 2)
            self.check(IDS[0], even[EU], even[US])
            self.check(IDS[1], odd[US], odd[EU])

    def test_a_standby_inherits(self):
        with Postgres() as server, Cluster(PROGRAM, (EU,), DATABASE_URL=server.create("game"), **QUICK,
                                           GS_STANDBY="on", GS_LEASE=LONG_LEASE) as cluster:
            populate(wait_active(cluster[EU]))
            node = splitting.split(cluster, 2, start=False)[0][EU]
            standby = add_process(node, "standby")
            node.extra = {**node.extra, "GS_CLOSE_AFTER": "86400000"}  # leaves the closing to the standby
            node.start()
            start_standby(standby)
            node.stop()
            self.check(IDS[0], wait_active(standby))


if __name__ == "__main__":
    unittest.main()
