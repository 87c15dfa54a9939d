"""Volatile aggregates in three regions: they live in memory alone, and end everywhere.

usage: test_volatile.py GLOBALSTATE"""
import glob, os, sys, time, unittest

from support.cluster import REGIONS, Cluster, wait_for
from support.compression import file_contents
from support.waits import in_time
from support.forwarder import Network

PROGRAM = sys.argv.pop(1)
EU, US, AP = REGIONS
TTL = 3


def lifetime(seconds):
    return {"fields": {}, "lifetime": {"kind": "volatile", "ttlSeconds": seconds}}


def declare(cluster):
    """`spot` ends soon, `ticket` outlives a test."""
    for kind, seconds in (("spot", TTL), ("ticket", 60)):
        answer = cluster[EU].call("PUT", f"/schema/{kind}", lifetime(seconds))
        assert answer.status in (200, 201), answer
    for region in REGIONS:  # each has said that it can read what others send
        cluster[region].call("PUT", f"/state/ticket/from-{region}", {"x": 1})
        wait_for(f"what {region} writes is read elsewhere", lambda: all(
            cluster[other].state(f"ticket/from-{region}") for other in REGIONS))
        cluster[region].call("DELETE", f"/state/ticket/from-{region}")
        wait_for("none of it is left", lambda: not any(
            cluster[other].state(f"ticket/from-{region}") for other in REGIONS))


class Volatile(unittest.TestCase):
    def setUp(self):
        self.cluster = Cluster(PROGRAM)
        self.cluster.wait_linked()
        declare(self.cluster)

    def tearDown(self):
        self.cluster.close()

    def put(self, region, aggregate, state, status=None, headers=None):
        answer = self.cluster[region].call("PUT", "/state/" + aggregate, state, headers)
        self.assertIn(answer.status, (status,) if status else (200, 201), answer)
        return answer

    def wait_everywhere(self, aggregate, state, seconds=5, regions=REGIONS):
        for region in regions:
            wait_for(lambda: f"{aggregate} in {region}: {self.cluster[region].state(aggregate)}",
                     lambda: self.cluster[region].state(aggregate) == state, seconds, every=0.01)

    def test_it_ends_everywhere_when_its_writer_has_died(self):
        begun = time.monotonic()
        self.put(AP, "spot/ada", {"x": 1, "y": 2}, 201)
        written = time.monotonic()
        self.wait_everywhere("spot/ada", {"x": 1, "y": 2}, 1)
        self.cluster[AP].kill()
        living = (EU, US)
        while time.monotonic() < written + TTL - 0.5:
            states = [self.cluster[region].state("spot/ada") for region in living]
            if time.monotonic() < begun + TTL - 0.5:  # a slow read may end after the lifetime
                self.assertEqual(states, [{"x": 1, "y": 2}] * 2)
            time.sleep(0.1)
        self.wait_everywhere("spot/ada", {}, 1, living)
        in_time(time.monotonic() - written, TTL + 0.5)
        for region in living:
            self.assertEqual(self.cluster[region].call("GET", "/state/spot").json["items"], [])

    def test_the_newest_wins_and_a_restart_asks_the_others(self):
        for round in range(20):
            for region in REGIONS:
                self.put(region, "ticket/t1", {"from": region, "round": round})
                time.sleep(0.002)  # of two writes in one millisecond either may be the newer one
        self.wait_everywhere("ticket/t1", {"from": AP, "round": 19})
        etags = {self.cluster[region].call("GET", "/state/ticket/t1").headers["etag"] for region in REGIONS}
        self.assertEqual(len(etags), 1)
        self.cluster[AP].kill()
        self.cluster[AP].start()
        self.wait_everywhere("ticket/t1", {"from": AP, "round": 19})
        self.assertEqual(self.cluster[EU].call("DELETE", "/state/ticket/t1").status, 204)
        self.wait_everywhere("ticket/t1", {})
        self.assertEqual(self.cluster[EU].call("DELETE", "/state/ticket/t1").status, 404)

    def test_reading_and_preconditions_are_as_for_others(self):
        eu = self.cluster[EU]
        first = self.put(EU, "ticket/t1", {"rank": 7}, 201)
        self.assertEqual((first.json["version"], first.json["vectorClock"], first.json["region"]), (1, {}, EU))
        self.assertGreater(first.json["expiresAt"], first.json["updatedAt"])
        tag = first.headers["etag"]
        self.assertEqual(eu.call("GET", "/state/ticket/t1", headers={"If-None-Match": tag}).status, 304)
        self.put(EU, "ticket/t1", {"rank": 8}, 200, {"If-Match": tag})
        stale = self.put(EU, "ticket/t1", {"rank": 9}, 412, {"If-Match": tag})
        self.assertEqual(stale.json["currentVersion"], 2)
        self.put(EU, "ticket/t1", {"rank": 9}, 412, {"If-None-Match": "*"})
        self.put(EU, "ticket/t1", {"rank": 9}, 409, {"Base-Version": "1"})
        self.put(EU, "ticket/t1", {"rank": 9}, 409, {"Base-Version": tag})
        patch = eu.call("PATCH", "/state/ticket/t1", {
            "ops": [{"op": "add", "path": "/roles", "value": "tank"}], "expectedVersion": 2})
        self.assertEqual(patch.json["state"], {"rank": 8, "roles": ["tank"]}, patch)
        self.put(EU, "ticket/t0", {})
        self.put(EU, "ticket/t2", {"rank": 1})
        page = eu.call("GET", "/state/ticket?limit=2").json
        self.assertEqual([item["aggregateId"] for item in page["items"]], ["t0", "t1"])
        page = eu.call("GET", f"/state/ticket?limit=2&cursor={page['next']}").json
        self.assertEqual(([item["aggregateId"] for item in page["items"]], page["next"]), (["t2"], None))
        both = eu.call("POST", "/state/read", {"aggregates": [
            {"type": "ticket", "id": "t2"}, {"type": "ticket", "id": "none"}]}).json
        self.assertEqual([item and item["state"] for item in both["items"]], [{"rank": 1}, None])

    def test_it_leaves_nothing_on_disk(self):
        eu = self.cluster[EU]
        self.put(EU, "player/ada", {"gold": 1})
        for number in range(200):
            self.put(EU, f"spot/p{number % 10}", {"x": number})
        answer = eu.call("POST", "/events", {"events": [
            {"aggregateType": "spot", "aggregateId": f"q{number}", "eventType": "moved",
             "ops": [{"op": "set", "path": "/x", "value": number}]} for number in range(100)]})
        self.assertEqual(answer.status, 201, answer)
        self.assertEqual(len({event["eventId"] for event in answer.json["events"]}), 100)
        feed = eu.call("GET", "/events").json["events"]
        self.assertEqual([event["aggregateId"] for event in feed if not event["eventType"].startswith("gs.")], ["ada"])
        self.assertNotIn("/state/spot", eu.call("GET", "/audit").body.decode())
        for region in REGIONS:
            self.cluster[region].stop()
            for file in glob.glob(os.path.join(self.cluster[region].directory, "data", "**", "*"), recursive=True):
                if os.path.isfile(file):
                    self.assertNotIn(b"spot/p", file_contents(file), file)

    def test_a_lifetime_is_for_good_while_there_is_anything(self):
        eu = self.cluster[EU]

        def schema(kind, document, status, field=None):
            answer = eu.call("PUT" if document else "DELETE", f"/schema/{kind}", document)
            self.assertEqual(answer.status, status, answer)
            self.assertEqual(answer.json.get("field") if answer.body else None, field)

        self.put(EU, "player/ada", {"gold": 1})
        self.put(EU, "ticket/t1", {"rank": 7})
        schema("player", lifetime(5), 422, "/lifetime/kind")
        schema("ticket", {"fields": {}}, 422, "/lifetime/kind")
        schema("ticket", None, 422, "/lifetime/kind")
        schema("ticket", lifetime(0), 400, "/lifetime/ttlSeconds")
        schema("ticket", {"fields": {"/xp": {"type": "counter", "maxGain": {"by": 1, "perSeconds": 1}}}, **{
            "lifetime": lifetime(5)["lifetime"]}}, 400, "/lifetime/kind")
        rules = {"fields": {"/rank": {"type": "register", "value": "integer"}}, "lifetime": lifetime(5)["lifetime"]}
        schema("ticket", rules, 200)
        broken = self.put(EU, "ticket/t1", {"rank": "seven"}, 422)
        self.assertEqual([one["path"] for one in broken.json["violations"]], ["/rank"])
        eu.call("DELETE", "/state/ticket/t1")
        schema("ticket", None, 204)
        self.assertIn("eu-west", self.put(EU, "ticket/t1", {"rank": 7}).json["vectorClock"])

    def test_what_needs_a_log_is_refused(self):
        eu = self.cluster[EU]
        self.put(EU, "ticket/t1", {"rank": 7})

        def refused(method, path, body=None, headers=None):
            answer = eu.call(method, path, body, headers)
            self.assertEqual((answer.status, answer.json["code"]), (422, "volatile_type"), answer)
            return answer.json

        change = {"ops": [{"op": "set", "path": "/x", "value": 1}]}
        spot = {"aggregateType": "spot", "aggregateId": "ada", **change}
        player = {"aggregateType": "player", "aggregateId": "ada", **change}
        refused("POST", "/events", {"eventType": "both", "changes": [spot, player]})
        refused("POST", "/events", {"atomic": True, "events": [
            {"eventType": "a", **spot}, {"eventType": "b", **player}]})
        self.assertEqual([eu.state("spot/ada"), eu.state("player/ada")], [{}, {}])
        refused("PATCH", "/state/ticket/t1", {"ops": [{"op": "increment", "path": "/x", "by": 1}]},
                {"Idempotency-Key": "once"})
        refused("PATCH", "/state/ticket/t1", change, {"Stored-In": "2"})
        refused("GET", "/events/ticket/t1")
        refused("GET", "/state/ticket/t1?atVersion=1")
        refused("GET", "/state/ticket/t1/conflicts")
        refused("GET", "/state/ticket/t1/stability")
        refused("POST", "/state/ticket/t1/rollback", {"toVersion": 1, "reason": "test"})
        self.assertEqual(eu.state("ticket/t1"), {"rank": 7})


class Partition(unittest.TestCase):
    def test_without_a_link_it_comes_through_others(self):
        network = Network()
        with Cluster(PROGRAM, network=network, start=False) as cluster:
            network.cut(EU, AP)
            cluster.start()
            wait_for("both are linked to the third", lambda: all(
                cluster[region].peer(US)["reach"] == "direct" for region in (EU, AP)))
            declare(cluster)
            for number in range(3):
                cluster[EU].call("PUT", "/state/ticket/t1", {"n": number})
                wait_for(lambda: cluster[AP].state("ticket/t1"),
                         lambda: cluster[AP].state("ticket/t1") == {"n": number}, 20)


if __name__ == "__main__":
    unittest.main()
