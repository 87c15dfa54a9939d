"""Deadlines: a request that would miss its deadline is rejected without any effect, and load differs from a fault.

usage: test_deadlines.py GLOBALSTATE
"""
import itertools
import os
import signal
import sys
import unittest
from typing import Any

from support import suspensions
from support.builders import assign, event, increment, patch
from support.cluster import REGIONS, Cluster, wait_for
from support.forwarder import Network
from support.http_client import token
from support.players import put_schema
from support.postgres import Postgres
from support.websocket import WebSocket

PROGRAM = sys.argv.pop(1)
EU, US, AP = REGIONS
ADD = patch(increment("/n"))
SLOW_LOG = """CREATE FUNCTION public.slow() RETURNS trigger AS $$ BEGIN PERFORM pg_sleep({}); RETURN NEW; END $$
LANGUAGE plpgsql; CREATE TRIGGER slow BEFORE INSERT ON global_state.delta_log FOR EACH {} EXECUTE FUNCTION public.slow()
"""


def ask_for_room(node: Any, prefer: str = "deadline=60000, room") -> Any:
    return node.call("POST", "/state/read", {"aggregates": []}, {"Prefer": prefer})


class Deadlines(unittest.TestCase):
    def assert_load(self, problem: Any) -> None:
        self.assertEqual((problem.get("code"), problem.get("load")), ("overloaded", True), problem)
        self.assertTrue(0 < problem["retryAfterMs"] <= 1000, problem)

    def test_a_request_without_time_has_no_effect(self) -> None:
        with Cluster(PROGRAM, [EU]) as cluster, WebSocket(cluster[EU].stream_port, token()) as socket:
            node = cluster[EU]
            node.write("t/a", increment("/n"))
            wait_for("room", lambda: ask_for_room(node).status == 200)
            for request in (("PATCH", "/state/t/a", ADD), ("GET", "/state/t/a", None), ("DELETE", "/state/t/a", None)):
                answer = node.call(*request, {"Prefer": "deadline=0"})
                self.assert_load(answer.json)
                self.assertEqual((answer.status, answer.headers["retry-after"]), (503, "1"))
                self.assert_load(socket.call(*request, {"Prefer": "deadline=0"})["body"])
            self.assert_load(node.call("PUT", "/schema/t", {"fields": {}}, {"Prefer": "deadline=0"}).json)
            for prefer in ('return=minimal, DeadLine = "0"; x', "deadline=0, deadline=60000", 'a="b\\",", deadline=0'):
                self.assert_load(node.patch("t/a", increment("/n"), headers={"Prefer": prefer}).json)
            self.assertEqual((node.state("t/a"), node.metric("gs_requests_shed_total")), ({"n": 1}, 10))

            ignored = ("deadline", "deadline=", "deadline=-1", "deadline=0.5", "deadline=soon", "deadline=" + "9" * 30,
                       "deadline=60000, deadline=0", 'a="b, deadline=0"', "a; deadline=0", 'deadline="')
            for prefer in ignored:
                node.write("t/a", increment("/n"), headers={"Prefer": prefer})
            for ms, replayed in ((60000, None), (50000, "true")):
                headers = {"Prefer": f"deadline={ms}", "Idempotency-Key": "k"}
                answer = node.write("t/a", increment("/n"), headers=headers)
                self.assertEqual(answer.headers.get("idempotency-replayed"), replayed)
            self.assertEqual(node.state("t/a"), {"n": 2 + len(ignored)})

    def test_waits_for_other_regions_end_at_the_deadline(self) -> None:
        with Cluster(PROGRAM, [EU, US], network=Network()) as cluster:
            eu, us = cluster
            cluster.wait_linked()
            put_schema(us, "player", {"writes": "home"})
            wait_for("homes", lambda: all(n.call("GET", "/state/player/a/home").json.get("agreed") for n in cluster))
            us.call_linked("PATCH", "/state/player/a", ADD)
            cluster.wait_converged()
            wait_for("room", lambda: ask_for_room(eu).status == 200)
            patient = {"Prefer": "deadline=200", "Wait": "30000", "Causal-Wait": "30000"}
            us.send_signal(signal.SIGSTOP)
            self.assert_load(eu.patch("player/a", increment("/n"), headers=patient).json)
            cluster.network.pause(EU, US)
            us.send_signal(signal.SIGCONT)
            unseen = {**patient, "Causal-Token": us.write("t/a", increment("/n")).headers["causal-token"]}
            self.assert_load(eu.patch("t/b", increment("/n"), headers=unseen).json)
            with WebSocket(eu.stream_port, token()) as socket:
                self.assert_load(socket.call("GET", "/state/t/a", None, unseen)["body"])
            # A write that has been applied is never reported as rejected.
            answer = eu.patch("t/c", increment("/n"), headers={**patient, "Prefer": "deadline=1000", "Stored-In": "2"})
            self.assertEqual(answer.json["code"], "not_yet_stored" if eu.state("t/c") else "overloaded")
            cluster.network.heal()
            cluster.wait_converged()
            self.assertEqual((us.state("player/a"), us.state("t/b")), ({"n": 1}, {}))

    def test_no_kind_of_write_is_both_rejected_and_applied(self) -> None:
        """The deadlines end at all stages of a write. Most writes move a home, and each is repeated with its key."""
        source = "function run(ctx) ctx.change('player', 'a', {{op = 'increment', path = '/n', by = 1}}) end"
        pair = [event("t/first", increment("/n")), event("player/a", increment("/n"))]
        with Postgres() as database, Cluster(PROGRAM, [EU, US], start=False) as cluster:
            eu, us = cluster
            eu.extra["DATABASE_URL"] = database.url()
            cluster.start()
            cluster.wait_linked()
            put_schema(us, "player", {"writes": "home"})
            self.assertLess(eu.call("PUT", "/actions/add", {"source": source}).status, 300)
            wait_for("homes", lambda: all(n.call("GET", "/state/player/a/home").json.get("agreed") for n in cluster))
            deadlines = (2, 20, 2000)
            for ms, number in itertools.product(deadlines, range(7)):
                latest = us.call_linked("POST", "/events", pair[1])
                request = (("PATCH", "/state/player/a", ADD), ("POST", "/actions/add", {}),
                           ("POST", "/events", {"events": pair}), ("POST", "/events", {"events": pair, "atomic": True}),
                           ("PUT", f"/state/player/p{ms}", {"n": 1}), ("DELETE", f"/state/player/p{ms}", None),
                           ("POST", "/rollback", {"events": [latest.json["eventId"]]}))[number]
                headers = {"Idempotency-Key": f"{ms}-{number}", "Causal-Token": latest.headers["causal-token"],
                           "Causal-Wait": "30000", "Wait": "30000", "Stored-In": str(1 + number % 2)}
                first = eu.call(*request, {**headers, "Prefer": f"deadline={ms}"})
                second = eu.call(*request, headers)
                is_rejected = first.status >= 400 and first.json["code"] == "overloaded"
                self.assertLess(second.status, 300, second)
                self.assertEqual("idempotency-replayed" in second.headers, not is_rejected, (request, first, second))
            cluster.wait_converged()
            rounds = len(deadlines)
            self.assertEqual((us.state("player/a"), us.state("t/first")), ({"n": 10 * rounds}, {"n": 2 * rounds}))

    def test_a_slow_store_gets_only_the_writes_that_it_can_take_in_time(self) -> None:
        """The burst needs at least 10 s of the store's time, which is in proportion to the bytes."""
        with Postgres() as database, Cluster(PROGRAM, [EU], DATABASE_URL=database.url()) as cluster:
            node = cluster[EU]
            node.write("t/first", increment("/n"))
            wait_for("room", lambda: ask_for_room(node).status == 200)
            database.query(SLOW_LOG.format("length(NEW.record) / 25000.0", "ROW"))
            for _ in range(4):  # the node measures the store
                node.write("t/first", increment("/n"))
            texts = [os.urandom(500).hex() for _ in range(500)]
            with WebSocket(node.stream_port, token(), timeout=60) as socket:
                responses = socket.pipeline(*[("PATCH", f"/state/u/{number}", patch(assign("/text", text)),
                                               {"Prefer": "deadline=2000"}) for number, text in enumerate(texts)])
            written = {f"u/{response['id']}" for response in responses if response["status"] == 200}
            self.assertLess(len(written), len(texts) / 2)
            for response in responses:
                if response["status"] != 200:
                    self.assertEqual(response["body"]["code"], "overloaded")
            self.assertTrue(any(response["body"].get("load") for response in responses))
            wait_for("room", lambda: ask_for_room(node).status == 200)
            self.assertEqual(set(node.states("u")), written)

    def test_a_region_whose_store_serves_almost_nobody_is_suspended(self) -> None:
        """Each commit succeeds, and is shorter than the period."""
        with Postgres() as database, Cluster(PROGRAM, start=False, GS_SUSPEND_AFTER="5000") as cluster:
            eu, us, ap = cluster
            eu.extra["DATABASE_URL"] = database.url()
            cluster.start()
            cluster.wait_linked()
            suspensions.wait_declared(*cluster)
            database.query(SLOW_LOG.format(3.5, "STATEMENT"))

            def is_suspended() -> bool:
                us.patch("t/a", increment("/n"))
                return bool((us.status()["suspension"] or {}).get("region") == EU)

            wait_for("the suspension", is_suspended, 90, 0.5)
            problem = ask_for_room(eu).json
            self.assertEqual((problem["code"], problem.get("load")), ("overloaded", None))
            self.assertEqual(ask_for_room(eu, "deadline=60000").status, 200)


if __name__ == "__main__":
    unittest.main()
