"""Expiry together with the other features: every read, every kind of write, homes, partitions, restarts, listeners.

The tests move the clocks of all regions past the expiry time, so nothing depends on how fast the machine is.

usage: test_expiry_together.py GLOBALSTATE"""
import os
import shutil
import sys
import time
import unittest
from concurrent.futures import ThreadPoolExecutor, wait

from support.builders import change, op
from support.cluster import REGIONS, Cluster, wait_for
from support.forwarder import Network
from support.http_client import token
from support.timed_node import TimedNode
from support.websocket import WebSocket

PROGRAM = sys.argv.pop(1)
EU, US, AP = REGIONS
TTL, JUMP = 50, 51  # seconds; clocks may differ by 60 while they are set one after the other
BEARER = token(exp=int(time.time()) + 86400)


EXPIRE = op("expire", inSeconds=TTL)
OPEN = op("require", "/open", equals=True)
BID = op("increment", "/bids", by=1)
EVERY_TYPE = [op("increment", "/bids", by=100), op("add", "/tags", value="x"), op("set", "/deep/er", value=1),
              op("insert", "/log", index=0, value=1), op("score", "/board", member="bob", by=3),
              op("increment", "/prize", by=5, once="prize"), op("max", "/best", by=1), op("enable", "/flag")]


class LongLivedNode(TimedNode):
    def client(self, bearer=None, timeout=30):
        return super().client(bearer or BEARER, timeout)


class Together(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.network = Network()
        cls.cluster = Cluster(PROGRAM, network=cls.network, node_type=LongLivedNode)
        cls.addClassCleanup(cls.cluster.close)
        cls.addClassCleanup(cls.cluster.check_logs)
        cls.cluster.wait_linked()
        for node in cls.cluster:  # a region declares what it can read before its first write
            assert node.call("PUT", "/state/hello/" + node.region, {}).status == 201
        cls.cluster.wait_converged()

    offset = 0

    def pass_the_expiry(self):
        Together.offset += JUMP
        for node in self.cluster:
            node.set_clock(Together.offset)
        wait_for("all clocks are right", lambda: all(
            node.call("GET", "/health").json["checks"]["clock"]["status"] != "wrong"
            for node in self.cluster if node.alive()))

    def call(self, region, method, path, body=None, status=200, **headers):
        headers = {name.replace("_", "-"): value for name, value in headers.items()}
        node = self.cluster[region]
        answer = (node.call_linked if headers.get("Wait") == "10000" else node.call)(method, path, body, headers)
        self.assertEqual(answer.status, status, (region, method, path, answer))
        return answer

    def patch(self, region, name, *ops, **more):
        return self.call(region, "PATCH", "/state/" + name, {"ops": list(ops)}, **more)

    def create(self, *names, **headers):
        for name in names:
            self.patch(EU, name, op("set", "/open", value=True), op("increment", "/bids", by=10),
                       op("score", "/board", member="ada", to=1), EXPIRE, **headers)
        self.cluster.wait_converged()

    def assert_ends_as(self, kind, states):
        """All regions come to these states, none of which expires, and nothing else of the type is left."""
        def shown(node):
            items = node.call("GET", f"/state/{kind}?limit=1000").json["items"]
            return {item["aggregateId"]: (item["state"], item.get("expiresAt")) for item in items}
        self.cluster.wait_linked()
        self.cluster.wait_converged()
        expected = {key: (state, None) for key, state in states.items()}
        wait_for(lambda: f"{expected}, not {[shown(node) for node in self.cluster]}",
                 lambda: all(shown(node) == expected for node in self.cluster))

    def reads(self, region, etag):
        """What every kind of read says of lot/a: true where it is there."""
        node = self.cluster[region]
        found = {path: node.call("GET", path).status == 200 for path in (
            "/state/lot/a", "/state/lot/a?fields=/open", "/state/lot/a/entries?path=/board", "/public/lot/a",
            "/public/lot/a/entries?path=/board")}
        found["304"] = node.call("GET", "/state/lot/a", None, {"If-None-Match": etag}).status == 304
        for query in ("", "where=/open:eq:true&", "order=/open&"):
            found["list " + query] = len(node.call("GET", f"/state/lot?{query}limit=10").json["items"]) == 1
        for query in ("", "where=/open:eq:true&"):
            found["count " + query] = node.call("GET", f"/state/lot?{query}count=true").json["count"] == 1
        read = node.call("POST", "/state/read", {"aggregates": [{"type": "lot", "id": "a"}]})
        self.assertEqual(read.status, 200, read)
        found["read"] = b'"open"' in read.body
        for selector in ("lot/a", "lot/*"):
            with WebSocket(node.http_port, BEARER) as socket:
                socket.subscribe("s", selector)
                found[selector] = len(socket.receive()["snapshot"]["items"]) == 1
        return found

    def test_every_read_while_the_home_is_down(self):
        """Only the home deletes, so the deletion lags for as long as the test wants."""
        schema = {"writes": "home", "public": {"maxAgeSeconds": 600},
                  "fields": {"/open": {"type": "register", "index": True}}}
        self.call(EU, "PUT", "/schema/lot", schema)
        wait_for("homes and indexes are ready", lambda: all(
            node.call("GET", "/state/lot/x/home").json.get("agreed") and
            node.call("GET", "/state/lot?order=/open").status == 200 for node in self.cluster))
        self.create("lot/a", Wait="10000")
        etag = self.call(US, "GET", "/state/lot/a").headers["etag"]
        cached = self.call(US, "GET", "/public/lot/a").headers["cache-control"]
        self.assertLessEqual(sum(int(part.split("=")[1]) for part in cached.split(", ")[1:3]), TTL, cached)
        for region in (US, AP):
            self.assertEqual([name for name, there in self.reads(region, etag).items() if not there], [])
        self.cluster[EU].kill()
        try:
            self.pass_the_expiry()
            self.cluster[AP].stop()
            self.cluster[AP].start()
            wait_for("the index", lambda: self.cluster[AP].call("GET", "/state/lot?order=/open").status == 200)
            for region in (US, AP):
                self.assertEqual([name for name, there in self.reads(region, etag).items() if there], [])
            self.assertEqual(self.patch(US, "lot/a", BID, status=503).json["code"], "home_unreachable")
            self.assertEqual(len(self.call(US, "GET", "/events/lot/a").json["events"]), 1)
        finally:
            self.cluster[EU].start()
        self.cluster.wait_linked()
        self.assertEqual(self.patch(US, "lot/a", OPEN, BID, status=422, Wait="10000").json["code"], "guard_failed")
        self.assertEqual(self.patch(US, "lot/a", BID).json["state"], {"bids": 1})
        self.assert_ends_as("lot", {"a": {"bids": 1}})

    def test_every_write_before_the_deletion_arrives(self):
        names = ("guard", "late", "match", "version", "absent", "base", "delete", "batch", "atomic", "pair", "back",
                 "retry")
        self.create(*("sale/" + name for name in names))
        read = {name: self.call(US, "GET", "/state/sale/" + name) for name in names}
        self.patch(US, "sale/retry", BID, Idempotency_Key="once")
        self.network.isolate(US)
        try:
            self.pass_the_expiry()
            self.patch(US, "sale/guard", OPEN, BID, status=422)
            self.patch(US, "sale/late", EXPIRE, status=422)
            self.patch(US, "sale/match", BID, status=412, If_Match=read["match"].headers["etag"])
            self.call(US, "PATCH", "/state/sale/version", {"ops": [BID], "expectedVersion": 1}, 409)
            self.call(US, "PUT", "/state/sale/base", {**read["base"].json["state"], "bids": 11}, 409,
                      Base_Version=read["base"].headers["etag"])
            self.call(US, "DELETE", "/state/sale/delete", status=404)
            self.patch(US, "sale/retry", BID, status=204, Idempotency_Key="once")
            named = {"eventType": "bid"}
            self.call(US, "POST", "/events", {**named, "changes": [
                change("sale/other", BID), change("sale/pair", OPEN, BID)]}, 422)
            self.call(US, "PUT", "/state/sale/absent", {"new": 1}, 503, If_None_Match="*")
            valid = (("PUT", "/state/sale/absent", {"new": 1}, {"If-None-Match": "*"}),
                     ("POST", "/events", {"events": [{**named, **change("sale/batch", BID)}] * 2}, {}),
                     ("POST", "/events", {"atomic": True, "events": [
                         {**named, **change("sale/atomic", op("require", "/open", exists=False), BID)},
                         {**named, **change("sale/atomic", op("require", "/bids", equals=1), BID)}]}, {}),
                     ("POST", "/state/sale/back/rollback", {"toVersion": 1}, {}))
            pool = self.enterContext(ThreadPoolExecutor(len(valid)))
            waiting = [pool.submit(self.cluster[US].call, *request, {**headers, "Wait": "10000"})
                       for *request, headers in valid]
            self.assertEqual(wait(waiting, 0.5).done, set())
        finally:
            self.network.heal()
        self.assertEqual([each.result().status for each in waiting], [201] * len(valid))
        self.assert_ends_as("sale", {"absent": {"new": 1}, "batch": {"bids": 2}, "atomic": {"bids": 2},
                                     "back": read["back"].json["state"]})

    def test_batches_and_aggregates_that_need_several_commits(self):
        names = [f"many/n{number}" for number in range(999)]
        self.call(EU, "POST", "/events", {"events": [
            {"eventType": "open", **change(name, op("set", "/open", value=True), EXPIRE)} for name in names]}, 201)
        self.create("many/large")

        def fill(region, prefix):
            for part in range(12):
                self.patch(region, "many/large", *(op("score", "/board", member=f"{prefix * 200}{part}-{number}", to=1)
                                                   for number in range(500)), status=204, Prefer="return=minimal")
        fill(EU, "e")
        self.cluster.wait_converged()
        self.network.isolate(US)
        try:
            fill(US, "u")
            self.pass_the_expiry()
        finally:
            self.network.heal()
        self.cluster.wait_linked()
        bids = [{"eventType": "bid", **change(name, BID)} for name in ("many/large", *names)]
        self.call(US, "POST", "/events", {"events": [bids[1], bids[0], *bids[2:500]]}, 201, Wait="10000")
        self.call(US, "POST", "/events", {"atomic": True, "events": bids[500:]}, 201, Wait="10000")
        self.assert_ends_as("many", {name[5:]: {"bids": 1} for name in ("many/large", *names)})

    def test_writes_of_a_region_that_is_down_at_the_expiry(self):
        self.create("cart/gone", "cart/again", "cart/longer")
        self.patch(EU, "cart/unaware", op("set", "/open", value=True))
        self.cluster.wait_converged()
        self.network.isolate(US)
        try:
            self.patch(EU, "cart/unaware", EXPIRE)
            for name in ("gone", "again"):
                self.patch(US, "cart/" + name, OPEN, *EVERY_TYPE)
            self.patch(US, "cart/unaware", BID)
            self.patch(US, "cart/longer", BID, op("expire", at=None), op("expire", inSeconds=86400))
            longer = self.cluster[US].state("cart/longer")
            self.cluster[US].kill()
            with WebSocket(self.cluster[AP].http_port, BEARER) as socket:
                socket.subscribe("s", "cart/gone")
                self.assertEqual(len(socket.receive()["snapshot"]["items"]), 1)
                self.pass_the_expiry()
                self.assertIs(socket.receive(30)["change"].get("deleted"), True)
            self.patch(EU, "cart/again", BID, status=503)
            for name in ("unaware", "longer"):
                self.patch(EU, "cart/" + name, OPEN, status=422)
        finally:
            self.network.heal()
            if not self.cluster[US].alive():
                self.cluster[US].start()
        wait_for("the postponement", lambda: self.cluster[EU].state("cart/longer") == longer)
        self.patch(EU, "cart/again", BID, Wait="10000")
        self.patch(EU, "cart/longer", op("expire", at=None))
        self.assert_ends_as("cart", {"again": {"bids": 1}, "longer": longer})

    def test_a_postponement_beside_a_deletion_keeps_the_data(self):
        later, never = op("expire", inSeconds=86400), op("expire", at=None)
        kept = ("only", "never", "busy", "both", "gold")
        self.create(*("pot/" + name for name in (*kept, "deleted", "ended")))
        self.patch(EU, "pot/gold", op("create", "/gold", type="bounded_counter", initial=1))
        self.cluster.wait_converged()
        for region, amount in ((US, 20), (AP, 300)):
            self.patch(region, "pot/gold", op("increment", "/gold", by=amount))
        self.cluster.wait_converged()
        self.network.cut_all()
        try:
            self.patch(US, "pot/busy", *EVERY_TYPE, op("unset", "/open"))
            for name in ("only", "busy", "both", "gold", "deleted"):
                self.patch(US, "pot/" + name, later)
            self.patch(US, "pot/never", never)
            self.patch(US, "pot/ended", BID, op("expire", inSeconds=TTL + 1))
            self.patch(AP, "pot/both", later)
            self.call(US, "DELETE", "/state/pot/deleted", status=204)
            self.pass_the_expiry()
            self.patch(US, "pot/busy", BID, later)
            expected = {name: self.cluster[US].state("pot/" + name) for name in kept}
            for name in kept:
                wait_for("the announcement", lambda: "gs.expiry.announced" in self.event_types(EU, "pot/" + name))
            times = {name: self.call(AP if name == "both" else US, "GET", "/state/pot/" + name).json.get("expiresAt")
                     for name in kept}
            self.network.link(EU, US).is_cut = False
            wait_for("the postponement", lambda: self.cluster[EU].state("pot/busy"))
            self.cluster[EU].kill()
            self.cluster[EU].start()
        finally:
            self.network.heal()
        for node in self.cluster:
            wait_for(lambda: f"the data: {[node.state('pot/' + name) for name in kept]}",
                     lambda: all(node.state("pot/" + name) == expected[name] for name in kept), 60)
        for name in kept:
            self.assertEqual(self.call(AP, "GET", "/state/pot/" + name).json.get("expiresAt"), times[name], name)
            self.patch(EU, "pot/" + name, never)
        self.assert_ends_as("pot", expected)

    def test_a_concurrent_increment_leaves_the_new_counter(self):
        gold = op("create", "/gold", type="bounded_counter", initial=100)
        self.patch(EU, "bank/a", gold, EXPIRE)
        self.cluster.wait_converged()
        self.network.isolate(US)
        try:
            self.patch(US, "bank/a", op("increment", "/gold", by=5))
            self.pass_the_expiry()
        finally:
            self.network.heal()
        self.cluster.wait_linked()
        self.assertEqual(self.patch(EU, "bank/a", gold, Wait="10000").json["state"], {"gold": 100})
        self.assert_ends_as("bank", {"a": {"gold": 100}})

    def event_types(self, region, name):
        return [item["eventType"] for item in self.call(region, "GET", f"/events/{name}?limit=1000").json["events"]]

    def test_one_expiry_has_one_event_although_all_regions_hold_rights(self):
        self.patch(EU, "purse/a", op("create", "/bag/gold", type="bounded_counter", initial=1), EXPIRE)
        for region in (US, AP):
            self.cluster.wait_converged()
            self.patch(region, "purse/a", op("increment", "/bag/gold", by=20))
        self.patch(EU, "purse/a", EXPIRE)
        self.cluster.wait_converged()
        self.pass_the_expiry()
        wait_for("the deletion", lambda: "gs.expired" in self.event_types(EU, "purse/a"))
        self.assert_ends_as("purse", {})
        self.assertEqual(self.event_types(EU, "purse/a").count("gs.expired"), 1)

    def test_a_new_wallet_begins_with_its_initial_value(self):
        self.call(EU, "PUT", "/schema/wallet", {"fields": {"/gold": {"type": "bounded_counter", "min": 0,
                                                                     "initial": 100}}})
        self.patch(EU, "wallet/first", BID, EXPIRE)
        wait_for("the regions agree on who spends grants", lambda: self.cluster[EU].call(
            "PATCH", "/state/wallet/first", {"ops": [op("increment", "/gold", by=-1)]}).status == 200)
        for name in ("wallet/linked", "wallet/cut", "wallet/gone"):
            self.patch(EU, name, op("increment", "/gold", by=5, once="gift"), EXPIRE)
            self.cluster.wait_converged()
            for region in REGIONS:
                self.patch(region, name, op("increment", "/gold", by=1000))
        self.cluster.wait_converged()
        self.network.isolate(AP)
        try:
            self.pass_the_expiry()
            self.patch(US, "wallet/gone", op("require", "/gold", min=1), status=422, Wait="0")
            # The first event leaves it hidden, so the second must be judged against nothing in the rehearsal too.
            half, absent, rich = ({"eventType": "played", **change(name, one)} for name, one in (
                ("wallet/half", BID), ("wallet/gone", op("require", "", exists=False)),
                ("wallet/gone", op("require", "/gold", min=1))))
            self.call(US, "POST", "/events", {"atomic": True, "events": [half, absent, rich]}, 422, Wait="0")
            self.call(US, "GET", "/state/wallet/half", status=404)
            self.call(US, "POST", "/events", {"atomic": True, "events": [absent, absent]}, 201, Wait="0")
            self.call(US, "GET", "/state/wallet/gone", status=404)
            self.call(US, "DELETE", "/state/wallet/gone", status=404, Wait="0")
            self.call(US, "PUT", "/state/wallet/cut", {"new": 1}, 503, If_None_Match="*", Wait="0")
        finally:
            self.network.heal()
        self.cluster.wait_linked()
        self.call(US, "PUT", "/state/wallet/cut", {"new": 1}, 201, If_None_Match="*", Wait="10000")
        again = self.patch(US, "wallet/linked", op("increment", "/gold", by=5, once="gift"), BID, Wait="10000")
        self.assertEqual(again.json["state"], {"gold": 100, "bids": 1})  # the name stays used, as after a DELETE
        self.assert_ends_as("wallet", {"linked": {"gold": 100, "bids": 1}, "cut": {"gold": 100, "new": 1}})


class StagedLaunch(unittest.TestCase):
    def test_nothing_waits_for_a_region_that_has_never_started(self):
        cluster = self.enterContext(Cluster(PROGRAM, start=False, GS_ACK_INTERVAL="200", GS_START_WAIT="200"))
        eu, us, ap = cluster
        cluster.start(eu, us)
        for node in eu, us:
            node.write("hello/" + node.region, BID)
        cluster.wait_converged()

        def await_history(name, *expected):
            def types():
                return [item["eventType"] for item in us.call("GET", "/events/" + name).json["events"]][1:]
            wait_for(types, lambda: types() == list(expected))

        for name in ("lot/left", "lot/reused"):
            eu.write(name, op("increment", "/bids", by=10), op("expire", inSeconds=1))
        wait_for("the expiry", lambda: not eu.state("lot/reused"))
        self.assertEqual(eu.write("lot/reused", BID, headers={"Wait": "10000"}).json["state"], {"bids": 1})
        await_history("lot/left", "gs.expiry.announced", "gs.expired")
        ap.start()
        cluster.wait_converged()
        self.assertEqual(ap.states("lot"), eu.states("lot"))


class OldRights(unittest.TestCase):
    """us-east holds 5 rights of each purse, and is down when they expire or are deleted."""

    def start(self, regions):
        self.cluster = self.enterContext(Cluster(PROGRAM, regions=regions, GS_ACK_INTERVAL="200", GS_START_WAIT="200",
                                                 GS_BOOTSTRAP_EVENTS="1"))
        eu, us = self.cluster[EU], self.cluster[US]
        self.cluster.wait_linked()
        for node in self.cluster:
            node.write("hello/" + node.region, BID)
        self.cluster.wait_converged()
        for name in ("expired", "deleted"):
            us.write("purse/" + name, op("create", "/gold", type="bounded_counter", initial=5))
        self.cluster.wait_converged()
        us.kill()
        self.assertLess(eu.call("DELETE", "/state/purse/deleted", None, {"Wait": "0"}).status, 300)
        eu.write("purse/expired", op("expire", inSeconds=1))
        wait_for("the expiry", lambda: eu.call("GET", "/state/purse/expired").status == 404)
        wait_for("the rejection", lambda: self.create(eu).status == 503)

    def create(self, node):
        return node.patch("purse/expired", op("create", "/gold", type="bounded_counter", initial=100),
                          headers={"Wait": "0"})

    def assert_blocked(self, node, code):
        items = node.call("GET", "/state/purse").json["items"]
        self.assertEqual([(item["aggregateId"], item["state"]) for item in items], [("deleted", {"gold": 5})])
        self.assertEqual(self.create(node).json.get("code"), code)
        self.assertEqual(node.call("GET", "/state/purse/expired").status, 404)

    def assert_created(self, node):
        wait_for("the creation", lambda: self.create(node).status == 200)
        self.cluster.wait_converged()
        self.assertEqual({each.state("purse/expired")["gold"] for each in self.cluster}, {100})

    def test_a_restart_or_a_snapshot_lets_no_old_rights_in(self):
        self.start(REGIONS)
        self.restart_and_take_a_snapshot("overloaded")

    def test_the_rights_that_a_deletion_leaves_stay_hidden(self):
        """The new incarnation of us-east acknowledges the expiry, but cannot discard the rights yet."""
        eu, us = self.lose_the_disk(REGIONS)
        us.stop()
        # The second event leaves the purse hidden, so the rehearsal of the batch must already reject the third one.
        events = [{"eventType": "played", **change(name, one)} for name, one in (
            ("hello/half", BID), ("purse/expired", op("require", "", exists=False)),
            ("purse/expired", op("require", "/gold", min=1)))]
        self.assertEqual(eu.call("POST", "/events", {"atomic": True, "events": events}, {"Wait": "0"}).status, 422)
        self.assertEqual(eu.call("GET", "/state/hello/half").status, 404)
        us.extra["GS_CLOSE_AFTER"] = "200"
        self.restart_and_take_a_snapshot("insufficient_rights")

    def restart_and_take_a_snapshot(self, code):
        eu, us, ap = self.cluster
        ap.kill()
        eu.stop()
        eu.start()
        self.assert_blocked(eu, code)
        bids = {"events": [{"eventType": "bid", **change("hello/all", BID)}] * 1000}
        for _ in range(3):  # a snapshot must be smaller than the log
            self.assertEqual(eu.call("POST", "/events", bids).status, 201)
        shutil.rmtree(os.path.join(ap.directory, "data"))
        ap.start()
        wait_for("the snapshot", lambda: "snapshot_taken" in ap.log() and ap.ready())
        self.assert_blocked(ap, code)
        for end in (ap.kill, ap.stop):
            end()
            ap.start()
            self.assert_blocked(ap, code)
        us.start()
        self.assert_created(ap)

    def lose_the_disk(self, regions=(EU, US)):
        self.start(regions)
        eu, us = self.cluster[EU], self.cluster[US]
        shutil.rmtree(os.path.join(us.directory, "data"))
        # Without a long wait, the empty region could become ready before it hears of the snapshot that it needs.
        us.extra.update(GS_CLOSE_AFTER="86400000", GS_START_WAIT="30000")
        us.start()
        del us.extra["GS_START_WAIT"]
        us.write("hello/again", BID)
        self.cluster.wait_converged()
        wait_for("the deletion", lambda: b"gs.expired" in eu.call("GET", "/events/purse/expired").body)
        self.assert_blocked(eu, "insufficient_rights")
        return eu, us

    def restart(self, node, close_after):
        node.stop()
        node.extra["GS_CLOSE_AFTER"] = close_after
        node.start()

    def test_rights_of_a_replaced_incarnation_are_discarded_by_its_heir(self):
        eu, us = self.lose_the_disk()
        self.restart(us, "200")
        self.assert_created(eu)


if __name__ == "__main__":
    unittest.main()
