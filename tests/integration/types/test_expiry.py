"""Aggregates that end at a moment: in every region, whoever has died; moved, taken away, and after a restart.

usage: test_expiry.py GLOBALSTATE"""
import datetime, json, pathlib, re, sys, time, unittest
from concurrent.futures import ThreadPoolExecutor

from support.builders import assign, increment
from support.cluster import REGIONS, Cluster, assert_replicated, wait_for
from support.forwarder import Network
from support.players import put_schema, succeed
from support.suspensions import wait_declared, wait_returned, wait_suspended
from support.waits import in_time, within

PROGRAM = sys.argv.pop(1)
EU, US, AP = REGIONS
PAST = "2026-01-01T00:00:00Z"
MANUAL = pathlib.Path(__file__).resolve().parents[3] / "docs/reference/expiry.md"
LATE = 15  # seconds that the regions which did not set the moment may take


def expire(**when):
    return {"op": "expire", **when}


def history(node, aggregate):
    """The type and region of each expiry event."""
    events = node.call("GET", f"/events/{aggregate}?limit=1000").json.get("events", [])
    return [(event["eventType"], event["region"]) for event in events if event["eventType"].startswith("gs.expir")]


def read_recipes():
    return [json.loads(block) for block in re.findall(r"```json\n(.*?)```", MANUAL.read_text(), re.S)]


def deleters(node, aggregate):
    return [region for kind, region in history(node, aggregate) if kind == "gs.expired"]


class Expiry(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.network = Network()
        cls.cluster = Cluster(PROGRAM, network=cls.network)
        cls.cluster.wait_linked()

    @classmethod
    def tearDownClass(cls):
        cls.cluster.close()

    def make(self, aggregate, region=EU, **when):
        with within(when["inSeconds"]) as expect:
            shown = self.cluster[region].write(aggregate, assign("/name", "Ada"), expire(**when)).json
            expect(shown["state"], {"name": "Ada"}, later=[{}])
        self.cluster.wait_converged()
        return shown["expiresAt"]

    def status(self, region, aggregate):
        return self.cluster[region].call("GET", "/state/" + aggregate).status

    def wait_gone(self, aggregate, seconds, regions=REGIONS):
        for region in regions:
            wait_for(f"{aggregate} gone in {region}",
                     lambda region=region: self.status(region, aggregate) == 404, seconds)

    def expired(self, aggregate, region=EU):
        return deleters(self.cluster[region], aggregate)

    def test_it_ends_everywhere(self):
        self.cluster.wait_linked()
        with within(3) as expect:
            at = self.make("session/a", inSeconds=3)
            for region in REGIONS:
                shown = self.cluster[region].call("GET", "/state/session/a").json
                expect((shown.get("state", shown.get("code")), shown.get("expiresAt")), ({"name": "Ada"}, at),
                       later=[("not_found", None)])
        self.wait_gone("session/a", 5)
        self.assertGreaterEqual(datetime.datetime.now(datetime.timezone.utc).isoformat()[:23], at[:23])
        wait_for("the deletion", lambda: self.expired("session/a"), LATE)
        self.cluster.wait_converged()
        self.assertEqual([self.expired("session/a", region) for region in REGIONS], [[EU]] * 3)
        again = self.cluster[US].write("session/a", {"op": "set", "path": "/name", "value": "Bob"}).json
        self.assertNotIn("expiresAt", again)

    def subscribe(self, kind):
        """Returns a function that gives the expiry events of a worker with default settings, up to a marker."""
        node, path, seen = self.cluster[US], "/subscriptions/" + kind, []
        succeed(node.call("PUT", path, {"types": [kind]}))

        def take():
            taken = succeed(node.call("POST", path + "/take", {"limit": 100, "waitMs": 200})).json
            if taken["events"]:
                succeed(node.call("POST", path + "/done", {"lease": taken["lease"]}))
            seen.extend((event["aggregateId"], event["eventType"]) for event in taken["events"])
            lag = node.call("GET", path).json["lag"]
            return ("marker", "state.patch") in seen and lag["events"] == 0 and not lag.get("more")

        def delivered():
            self.cluster.wait_converged()
            node.write(kind + "/marker", increment("/n"))
            wait_for("the marker", take)
            return sorted(each for each in seen if each[1].startswith("gs."))
        return delivered

    def test_one_region_deletes_although_all_write_to_the_id(self):
        self.cluster.wait_linked()
        delivered, names = self.subscribe("table"), [f"t{number}" for number in range(6)]

        for name, setter in zip(names, REGIONS * 2):
            self.cluster[setter].write("table/" + name, assign("/deposit", 5))
            self.cluster.wait_converged()
            token = self.cluster[setter].patch("table/" + name, expire(at=PAST)).headers["causal-token"]
            with ThreadPoolExecutor(3) as pool:
                list(pool.map(lambda node: node.write("table/" + name, increment("/guests"), headers={
                    "Wait": "10000", "Causal-Token": token}), self.cluster))
            assert_replicated("table/" + name, {"guests": 3}, *self.cluster)
            self.assertEqual(self.expired("table/" + name), [setter])
        self.assertEqual(delivered(), [(name, "gs.expired") for name in names])

    def test_a_large_deletion_is_reported_once(self):
        self.cluster.wait_linked()
        node, delivered = self.cluster[EU], self.subscribe("map")
        for part in range(6):
            node.write("map/a", *(assign(f"/{part}{i:0200}", i) for i in range(1000)), status=204,
                       headers={"Prefer": "return=minimal"})
        node.patch("map/a", expire(at=PAST))
        wait_for("the deletion", lambda: self.expired("map/a"))
        self.assertEqual(delivered(), [("a", "gs.expired")])
        self.assertRegex(" ".join(kind for kind, _ in history(node, "map/a")),
                         r"^gs.expiry.announced( gs.expiry.deleted)+ gs.expired$")

    def test_brought_back_it_stays(self):
        self.make("session/back", inSeconds=1)
        self.wait_gone("session/back", 10)
        answer = self.cluster[US].call("POST", "/state/session/back/rollback", {"toVersion": 1})
        self.assertEqual(answer.status, 201, answer)
        time.sleep(1.5)  # a wrongly restored expiry would take effect meanwhile
        shown = self.cluster[US].call("GET", "/state/session/back").json
        self.assertEqual((shown["state"], shown.get("expiresAt")), ({"name": "Ada"}, None))

    def test_moved_and_taken_away(self):
        self.cluster.wait_linked()
        self.make("session/soon", inSeconds=3600)
        for name, region, when in (("moved", US, {"inSeconds": 3600}), ("kept", AP, {"at": None})):
            begun = time.monotonic()
            with within(4) as expect:
                self.make("session/" + name, inSeconds=4)
                shown = self.cluster[region].write("session/" + name, expire(**when)).json
                expect("expiresAt" in shown, name == "moved", later=[False])
                self.cluster.wait_converged()
            in_time(time.monotonic() - begun, 4, "replicating the change before the expiry")
        self.cluster[AP].write("session/soon", expire(at=PAST))
        self.cluster.wait_converged()
        time.sleep(5)  # the original expiry times pass
        self.wait_gone("session/soon", 1)
        for region in REGIONS:
            self.assertEqual([self.status(region, "session/" + name) for name in ("moved", "kept")], [200, 200])
        answer = self.cluster[EU].call("PUT", "/state/session/moved", {"name": "Eve"})
        self.assertIn("expiresAt", answer.json)

    def test_others_do_it_when_who_set_it_has_died(self):
        with within(8) as expect:
            self.make("session/orphan", AP, inSeconds=3)
            self.make("session/later", AP, inSeconds=8)
            self.cluster[AP].kill()
            self.wait_gone("session/orphan", 3 + LATE, (EU, US))
            expect(self.cluster[EU].write("session/later", expire(inSeconds=3600)).json["state"], {"name": "Ada"},
                   later=[{}])
        time.sleep(5)  # the original expiry time passes
        self.cluster[AP].start()  # it hears of that before it deletes anything
        self.wait_gone("session/orphan", LATE, (AP,))
        time.sleep(5)  # a wrong deletion would happen meanwhile
        self.cluster.wait_converged()
        for region in REGIONS:
            self.assertEqual(self.cluster[region].state("session/later"), {"name": "Ada"},
                             self.cluster[region].call("GET", "/events/session/later").body)

    def test_a_restart_forgets_nothing(self):
        self.make("session/restart", US, inSeconds=4)
        self.cluster[US].kill()
        self.cluster[US].start()
        self.wait_gone("session/restart", 4 + LATE)

    def test_a_write_of_a_region_that_never_heard_of_the_moment_expires_too(self):
        self.cluster[EU].write("session/beside", {"op": "set", "path": "/name", "value": "Ada"})
        self.cluster.wait_converged()
        self.network.cut_all()
        try:
            self.cluster[EU].write("session/beside", expire(inSeconds=1))
            self.cluster[US].write("session/beside", {"op": "set", "path": "/score", "value": 7})
            wait_for("the announcement", lambda: history(self.cluster[EU], "session/beside"))
        finally:
            self.network.heal()
        self.cluster.wait_converged()
        for region in REGIONS:
            answer = self.cluster[region].call("GET", "/state/session/beside")
            self.assertEqual(answer.status, 404, (region, answer))

    def test_refusals(self):
        self.assertEqual(self.cluster[EU].write("session/none", expire(inSeconds=5), status=422).json["code"],
                         "guard_failed")
        answer = self.cluster[EU].call("PUT", "/state/session/x", {"gs.expiresAt": 5})
        self.assertEqual((answer.json["code"], answer.json["field"]), ("invalid_path", "/gs.expiresAt"), answer)
        schema = {"fields": {}, "lifetime": {"kind": "volatile", "ttlSeconds": 30}}
        self.assertIn(self.cluster[EU].call("PUT", "/schema/spot", schema).status, (200, 201))
        self.cluster[EU].call("PUT", "/state/spot/a", {"x": 1})
        self.assertEqual(self.cluster[EU].write("spot/a", expire(inSeconds=5), status=422).json["code"],
                         "volatile_type")
        self.assertIn("prompt", self.cluster[EU].call("PUT", "/schema/sale", {"expiry": "prompt"}).json["detail"])
        succeed(self.cluster[EU].call("PUT", "/schema/sale", {"expiry": "confirmed"}))


class Outages(unittest.TestCase):
    """ap-south sets the expiry times, and then stops."""

    def start(self, **settings):
        self.cluster = self.enterContext(Cluster(PROGRAM, GS_ACK_INTERVAL="200", **settings))
        self.eu, self.us, self.ap = self.cluster
        self.cluster.wait_linked()

    def conditions(self):
        return [each for each in self.eu.call("GET", "/health").json["problems"] if each["code"] == "expiry_waits"]

    def lapse(self, name, stop):
        begun = time.monotonic()
        self.ap.write(name, assign("/pot", 500), expire(inSeconds=4), headers={"Wait": "10000"})
        self.cluster.wait_converged()
        stop()
        in_time(time.monotonic() - begun, 4, "stopping the region before the expiry")
        wait_for("the expiry", lambda: not self.eu.state(name))

    def assert_waits(self, name, command):
        problem = self.eu.write(name, increment("/round"), status=503).json
        self.assertEqual((problem["code"], AP in problem["detail"]), ("overloaded", True), problem)
        self.assertIn(f"globalstate {command} {AP}", str(wait_for("the condition", self.conditions, 90)))
        self.assertEqual(deleters(self.eu, name), [])

    def assert_ended(self, name):
        """us-east has taken over."""
        wait_for("the deletion", lambda: deleters(self.eu, name), 60)
        self.assertEqual(self.eu.write(name, increment("/round")).json["state"], {"round": 1})
        wait_for("the end of the condition", lambda: not self.conditions())
        self.assertEqual(deleters(self.eu, name), [US])

    def assert_recipes_work(self):
        lock, lobby, _, cooldown = read_recipes()
        self.eu.write("hero/ada", assign("/readyAt", 0))
        for node in self.eu, self.us:
            succeed(node.call_linked("PATCH", "/state/" + self.lock, lock))
            self.assertEqual(node.call("PATCH", "/state/" + self.lock, lock).json["code"], "guard_failed")
            name = "lobby/" + succeed(node.call("POST", "/events", lobby)).json["aggregateId"]
            for each in self.lock, name:
                succeed(node.patch(each, expire(at=PAST)))
        self.eu.write("presence/ada", assign("/zone", 1))
        wait_for("the expiry", lambda: not self.eu.state("presence/ada"))
        self.eu.write("presence/ada", assign("/zone", 2))
        self.assertEqual([self.eu.call("PATCH", "/state/hero/ada", cooldown).status for _ in range(2)], [200, 422])

    def test_expiry_waits_only_for_acting_members(self):
        self.start()
        presence = read_recipes()[2]
        put_schema(self.eu, "presence", presence | {"lifetime": presence["lifetime"] | {"ttlSeconds": 1}})
        put_schema(self.eu, "lock", {"writes": "home"})
        wait_for("homes", lambda: self.eu.call("GET", "/state/lock/a/home").json.get("agreed"))
        self.lock = next(f"lock/{n}" for n in range(99)  # A deleted lock returns to the region that its id selects.
                         if self.eu.call("GET", f"/state/lock/{n}/home").json["region"] != AP)
        succeed(self.eu.call_linked("PATCH", "/state/" + self.lock, {"ops": [assign("/holder", 1), expire(at=PAST)]}))

        self.lapse("match/drained", lambda: (succeed(self.ap.call("POST", "/cluster/drain", {"to": US})),
                                             self.cluster.wait_converged(), self.ap.stop()))
        self.assert_ended("match/drained")
        self.ap.start()
        wait_for("the end of the drain", lambda: not any(node.status().get("drains") for node in self.cluster))

        self.lapse("match/suspended", self.ap.kill)
        self.assert_waits("match/suspended", "suspend")
        self.assert_recipes_work()
        wait_for("the suspension", lambda: self.us.call("POST", f"/peers/{AP}/suspend?stopped=true").status == 200)
        self.assert_ended("match/suspended")
        self.ap.start(wait=False)
        wait_returned(*self.cluster)
        for name in "match/drained", "match/suspended":
            assert_replicated(name, {"round": 1}, *self.cluster)
            self.assertEqual(deleters(self.ap, name), [US])

    def test_a_retirement_ends_the_wait_in_a_cluster_of_two(self):
        self.cluster = self.enterContext(Cluster(PROGRAM, (US, AP), GS_ACK_INTERVAL="200", GS_CLOSE_AFTER="200"))
        self.us, self.ap = self.cluster
        self.eu = self.us
        self.cluster.wait_linked()
        self.lapse("match/a", self.ap.kill)
        self.assert_waits("match/a", "retire")
        succeed(self.us.call("POST", f"/peers/{AP}/retire?stopped=true"))
        self.assert_ended("match/a")

    def test_waiting_writes_leave_room_for_others(self):
        self.start(GS_HTTP_THREADS="16")
        self.lapse("match/a", self.ap.kill)
        waiting = 'gs_commands_waiting{reason="expiry"}'
        with ThreadPoolExecutor(24) as pool:
            writes = [pool.submit(self.eu.write, "match/a", increment("/n"), status=503, headers={"Wait": "10000"})
                      for _ in range(24)]
            wait_for("the rejections", lambda: sum(write.done() for write in writes) >= 20)
            wait_for("a quarter of the requests", lambda: self.eu.metric(waiting) == 4, 5)
            self.eu.write("hero/ada", increment("/gold"))
        self.assertEqual([write for write in writes if AP not in write.result().json["detail"]], [])

    def test_a_fenced_region_renews_nothing(self):
        network = Network()
        self.start(network=network, GS_SUSPEND_AFTER="5000", GS_FENCE_AFTER="2000")
        wait_declared(*self.cluster)
        self.ap.write("match/a", assign("/pot", 500), expire(inSeconds=3600))
        self.cluster.wait_converged()
        network.isolate(AP)
        wait_for("the fence", lambda: self.ap.status()["fenced"])
        for when in {"inSeconds": 7200}, {"at": None}:
            self.assertEqual(self.ap.write("match/a", expire(**when), status=503).json["code"], "draining")
        self.ap.write("match/a", increment("/visits"))
        self.ap.write("match/fresh", assign("/pot", 1), expire(inSeconds=3600))
        heir = wait_suspended(self.ap, self.eu, self.us)
        self.cluster[heir].patch("match/a", expire(at=PAST))
        wait_for("the deletion", lambda: deleters(self.eu, "match/a"))
        network.heal()
        wait_returned(*self.cluster)
        assert_replicated("match/a", {}, *self.cluster)
        assert_replicated("match/fresh", {"pot": 1}, *self.cluster)
        self.assertEqual(deleters(self.ap, "match/a"), [heir])
        lost = wait_for("the lost write", lambda: self.ap.call("GET", "/forks").json["imports"]["refused"])
        self.assertEqual([item["changes"][0]["aggregateId"] for item in lost], ["a"])


if __name__ == "__main__":
    unittest.main()
