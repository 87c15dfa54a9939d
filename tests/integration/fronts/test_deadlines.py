"""Deadlines: a request that would miss its deadline is rejected without any effect, and load differs from a fault.

usage: test_deadlines.py GLOBALSTATE
"""
import itertools
import os
import signal
import sys
import time
import unittest
from concurrent.futures import ThreadPoolExecutor, as_completed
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
        with Cluster(PROGRAM, [EU]) as cluster, WebSocket(cluster[EU].http_port, token()) as socket:
            node = cluster[EU]
            node.write("t/a", increment("/n"))
            wait_for("room", lambda: ask_for_room(node).status == 200)
            shed = node.metric("gs_requests_shed_total")  # it also counts the rejected requests for room
            for request in (("PATCH", "/state/t/a", ADD), ("GET", "/state/t/a", None), ("DELETE", "/state/t/a", None)):
                answer = node.call(*request, {"Prefer": "deadline=0"})
                self.assert_load(answer.json)
                self.assertEqual((answer.status, answer.headers["retry-after"]), (503, "1"))
                self.assert_load(socket.call(*request, {"Prefer": "deadline=0"})["body"])
            self.assert_load(node.call("PUT", "/schema/t", {"fields": {}}, {"Prefer": "deadline=0"}).json)
            for prefer in ('return=minimal, DeadLine = "0"; x', "deadline=0, deadline=60000", 'a="b\\",", deadline=0'):
                self.assert_load(node.patch("t/a", increment("/n"), headers={"Prefer": prefer}).json)
            self.assertEqual((node.state("t/a"), node.metric("gs_requests_shed_total")), ({"n": 1}, shed + 10))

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
            with WebSocket(eu.http_port, token()) as socket:
                self.assert_load(socket.call("GET", "/state/t/a", None, unseen)["body"])
            # A write that has been applied is never reported as rejected.
            answer = eu.patch("t/c", increment("/n"), headers={**patient, "Prefer": "deadline=1000", "Stored-In": "2"})
            self.assertEqual(answer.json["code"], "not_yet_stored" if eu.state("t/c") else "overloaded")
            cluster.network.heal()
            cluster.wait_converged()
            self.assertEqual((us.state("player/a"), us.state("t/b")), ({"n": 1}, {}))

    def test_long_polls_outlast_their_deadline(self) -> None:
        """A library sends such a deadline if the call's timeout is much shorter than its wait."""
        with Cluster(PROGRAM, [EU]) as cluster, WebSocket(cluster[EU].http_port, token()) as socket:
            node = cluster[EU]
            prefer = {"Prefer": "deadline=1000"}
            node.write("t/a", increment("/n"))
            self.assertEqual(node.call("PUT", "/subscriptions/s", {"from": "now"}).status, 201)
            feed = ("GET", "/events?since=now&wait=1200", None, prefer)
            take = ("POST", "/subscriptions/s/take", {"waitMs": 1200}, prefer)
            with ThreadPoolExecutor() as threads:
                answers = [threads.submit(node.call, *request) for request in (feed, take)]
                results = [(response["status"], response["body"]) for response in socket.pipeline(take)]
                results += [(answer.result().status, answer.result().json) for answer in answers]
            self.assertEqual([(status, body.get("events")) for status, body in results], [(200, [])] * 3)

            node.write("t/a", increment("/n"))
            done = ("POST", "/subscriptions/s/done", {"lease": node.call(*take).json["lease"]})
            self.assert_load(node.call(*done, {"Prefer": "deadline=0"}).json)
            self.assertLess(node.call(*done, {"Prefer": "deadline=4000"}).status, 300)
            self.assertEqual(node.call("GET", "/timers", None, {"Prefer": "deadline=4000"}).status, 200)

    def test_a_rollback_whose_plan_takes_longer_than_its_deadline_is_applied(self) -> None:
        """Every retry would otherwise be rejected too."""
        with (Postgres() as database, Cluster(PROGRAM, [EU], DATABASE_URL=database.url()) as cluster,
              ThreadPoolExecutor() as threads):
            node = cluster[EU]
            body = {"events": [node.call("POST", "/events", event("t/a", increment("/n"))).json["eventId"]]}
            self.assertEqual(node.call("GET", "/events/t/a").status, 200)
            with database.transaction("LOCK TABLE event_store"):
                answer = threads.submit(node.call, "POST", "/rollback", body, {"Prefer": "deadline=1500"})
                time.sleep(2)
                self.assertFalse(answer.done())
            self.assertLess(answer.result().status, 300, answer.result())

    def test_the_queues_of_a_blocked_store_are_measured(self) -> None:
        """The reads need more than the 4 readers and the 32 disk threads."""
        with (Postgres() as database, Cluster(PROGRAM, [EU], DATABASE_URL=database.url()) as cluster,
              WebSocket(cluster[EU].http_port, token()) as socket):
            node = cluster[EU]

            def wait_queued(*queues: str) -> None:
                for queue in queues:
                    wait_for(queue, lambda: node.metric(f'gs_queue_wait_seconds{{queue="{queue}"}}') > 0.3)

            node.write("t/a", increment("/n"))
            read = ("GET", "/events/t/a", None, {"Prefer": "deadline=1000"})
            self.assertEqual(node.call(*read[:2]).status, 200)
            with ThreadPoolExecutor(8) as threads, database.transaction("LOCK TABLE event_store"):
                answers = [threads.submit(node.call, *read) for _ in range(8)]
                self.assert_load(next(as_completed(answers)).result().json)  # while all readers are still blocked
                wait_queued("history")
                self.assertGreater(node.metric("gs_queue_delay_seconds"), 0.3)

            paths = [f"/state/t/{number}" for number in range(40)]
            socket.pipeline(*[("PATCH", path, ADD) for path in paths * 2])
            with database.transaction("LOCK TABLE event_store"):
                socket.send_requests(*[("GET", path + "?atVersion=1") for path in paths])
                time.sleep(1)
            wait_queued("disk")
            self.assertLessEqual({socket.response()["status"] for _ in range(40)}, {200, 503})

            with database.transaction("LOCK TABLE delta_log"):
                socket.send_requests(("PATCH", "/state/t/a", ADD))
                wait_queued("store", "core")
            self.assertEqual(socket.response()["status"], 200)

            with database.transaction("LOCK TABLE audit_log"):
                waiting = "SELECT 1 FROM pg_locks WHERE relation::regclass::text ~ 'audit_' AND NOT granted"
                node.write("t/b", increment("/n"))
                wait_for("the audit log's write", lambda: database.query(waiting))
                node.write("t/c", increment("/n"))
                time.sleep(1)
            wait_queued("audit")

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
                first = eu.call_linked(*request, {**headers, "Prefer": f"deadline={ms}"})
                second = eu.call_linked(*request, headers)
                is_rejected = first.status >= 400 and first.json["code"] == "overloaded"
                self.assertLess(second.status, 300, second)
                self.assertEqual("idempotency-replayed" in second.headers, not is_rejected, (request, first, second))
            cluster.wait_converged()
            rounds = len(deadlines)
            self.assertEqual((us.state("player/a"), us.state("t/first")), ({"n": 10 * rounds}, {"n": 2 * rounds}))

    def test_a_failing_home_is_not_reported_as_load(self) -> None:
        with Postgres() as database, Cluster(PROGRAM, [EU, US], start=False) as cluster:
            eu, us = cluster
            us.extra["DATABASE_URL"] = database.url()
            cluster.start()
            cluster.wait_linked()
            put_schema(us, "player", {"writes": "home"})
            wait_for("homes", lambda: all(n.call("GET", "/state/player/a/home").json.get("agreed") for n in cluster))
            self.assertEqual(us.call_linked("PATCH", "/state/player/a", ADD).status, 200)
            cluster.wait_converged()
            database.stop()
            wait_for("the failure", lambda: "cannot write" in eu.call("PATCH", "/state/player/a", ADD).json["detail"])
            with WebSocket(eu.http_port, token(), timeout=60) as socket:
                request = ("PATCH", "/state/player/a", ADD, {"Prefer": "deadline=3000", "Wait": "10000"})
                responses = socket.pipeline(request, request)
            self.assertEqual([response["body"]["code"] for response in responses], ["home_unreachable"] * 2, responses)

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
            with WebSocket(node.http_port, token(), timeout=60) as socket:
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
            wait_for("the reload as a new incarnation", lambda: "this region was suspended" in eu.log() and
                     eu.call("GET", "/state/t/a").status == 200, 90)
            problem = ask_for_room(eu).json
            self.assertEqual((problem["code"], problem.get("load")), ("overloaded", None))
            self.assertEqual(ask_for_room(eu, "deadline=60000").status, 200)


if __name__ == "__main__":
    unittest.main()
