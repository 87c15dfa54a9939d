"""Aggregates that end at a moment: in every region, whoever has died; moved, taken away, and after a restart.

usage: test_expiry.py GLOBALSTATE"""
import datetime, sys, time, unittest

from support.builders import assign
from support.cluster import REGIONS, Cluster, wait_for
from support.forwarder import Network
from support.waits import in_time, within

PROGRAM = sys.argv.pop(1)
EU, US, AP = REGIONS
LATE = 15  # seconds that the regions which did not set the moment may take


def expire(**when):
    return {"op": "expire", **when}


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
        events = self.cluster[region].call("GET", "/events/" + aggregate).json["events"]
        return [event["region"] for event in events if event["eventType"] == "gs.expired"]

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
        self.cluster[AP].write("session/soon", expire(at="2026-01-01T00:00:00Z"))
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
            wait_for("the announcement", lambda: self.expired("session/beside") == [EU])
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


if __name__ == "__main__":
    unittest.main()
