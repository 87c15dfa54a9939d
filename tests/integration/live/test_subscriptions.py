"""Named subscriptions: every event that concerns one is worked on, in order within an aggregate, whatever falls over.

usage: test_subscriptions.py GLOBALSTATE
"""
import sys, time, unittest

from support.builders import increment
from support.cluster import REGIONS, Cluster, wait_for
from support.forwarder import Network
from support.http_client import token

PROGRAM = sys.argv.pop(1)
EU, US, AP = REGIONS
STORED = {"Stored-In": "2", "Wait": "30000"}


class Case(unittest.TestCase):
    regions, network = (EU,), None

    @classmethod
    def setUpClass(cls):
        cls.cluster = Cluster(PROGRAM, regions=cls.regions, network=cls.network and cls.network())
        cls.addClassCleanup(cls.cluster.close)
        cls.cluster.wait_linked()
        cls.node = cls.cluster[EU]
        cls.names = iter(f"q{n}" for n in range(1000))

    def call(self, method, path, body=None, status=200, node=None, **options):
        answer = (node or self.node).call(method, "/subscriptions" + path, body, **options)
        self.assertEqual(answer.status, status, answer)
        return answer.json if answer.body else None

    def make(self, **settings):
        """A subscription, and a type that is nobody else's."""
        name = next(self.names)
        self.call("PUT", "/" + name, {"types": [name], **settings}, 201)
        return name

    def write(self, name, *ids, event_type="made", node=None, **options):
        """An event of each of these aggregates; their ids."""
        answer = (node or self.node).call("POST", "/events", {"events": [
            {"aggregateType": name, "aggregateId": id, "eventType": event_type,
             "ops": [increment("/n")]} for id in ids]}, **options)
        self.assertEqual(answer.status, 201, answer)
        return [event["eventId"] for event in answer.json["events"]]

    def take(self, name, node=None, **ask):
        taken = self.call("POST", f"/{name}/take", ask, node=node)
        return [event["eventId"] for event in taken["events"]], taken["lease"]

    def done(self, name, lease, *failed, status=204, node=None):
        return self.call("POST", f"/{name}/done", {"lease": lease, "failed": list(failed)}, status, node)


class Subscriptions(Case):
    def test_queue(self):
        name = self.make()
        self.assertEqual(self.take(name), ([], None))
        events = self.write(name, "a", "b", "a", "c")
        shown = self.call("GET", "/" + name)
        self.assertEqual((shown["lag"]["events"], shown["leased"], shown["parked"]), (4, 0, 0))
        first, lease = self.take(name, limit=2)
        self.assertEqual(first, events[:2])
        self.assertEqual(self.call("GET", "/" + name)["leased"], 2)
        second, other = self.take(name)
        self.assertEqual(second, events[3:], "the second event of a has to wait for the first")
        self.done(name, lease)
        self.done(name, lease)  # whose answer was lost, perhaps
        third, last = self.take(name)
        self.assertEqual(third, events[2:3])
        self.done(name, other)
        self.done(name, last)
        self.assertEqual(self.call("GET", "/" + name)["lag"], {"events": 0, "seconds": 0})
        self.assertEqual(self.take(name), ([], None))

    def test_wait(self):
        name = self.make()
        began = time.monotonic()
        self.assertEqual(self.take(name, waitMs=300), ([], None))
        self.assertGreaterEqual(time.monotonic() - began, 0.29)

    def test_filters(self):
        name = self.make(eventTypes=["won"])
        self.write(name, "a")
        won = self.write(name, "a", event_type="won")
        self.write("other", "a", event_type="won")
        self.assertEqual(self.take(name)[0], won)

    def test_places(self):
        """Where one begins; and that the same PUT again moves nothing."""
        name = next(self.names)
        before = self.write(name, "a", "b")
        cursor = self.node.call("GET", "/events?since=now").json["next"]
        after = self.write(name, "c")
        for start, wanted in (("start", before + after), (cursor, after), ("now", [])):
            queue = next(self.names)
            settings = {"types": [name], "from": start}
            self.call("PUT", "/" + queue, settings, 201)
            taken, lease = self.take(queue)
            self.assertEqual(taken, wanted)
            if lease:
                self.done(queue, lease)
            self.call("PUT", "/" + queue, settings)
            self.assertEqual(self.take(queue), ([], None))
            self.call("PUT", "/" + queue, {**settings, "from": "1.0"})
            self.assertEqual(self.take(queue)[0], before + after)

    def test_failures(self):
        """What fails comes again, and is parked in the end; what comes after it waits for that."""
        name = self.make(retries=1)
        bad, good, later = self.write(name, "a", "b", "a")
        taken, lease = self.take(name, limit=2)
        self.assertEqual(taken, [bad, good])
        self.done(name, lease, later, status=400)
        failed_at = time.monotonic()
        self.done(name, lease, bad)
        taken, lease = self.take(name, waitMs=12000)
        self.assertGreaterEqual(time.monotonic() - failed_at, 0.99, "there is a pause")
        self.assertEqual(taken, [bad], "alone, or the next one would overtake it")
        self.done(name, lease, bad)
        parked = self.call("GET", f"/{name}/parked")
        self.assertEqual([event["eventId"] for event in parked["events"]], [bad])
        self.assertEqual([(event["eventId"], event["attempts"]) for event in parked["parked"]], [(bad, 2)])
        taken, lease = self.take(name)
        self.assertEqual(taken, [later])
        self.done(name, lease)
        self.call("POST", f"/{name}/parked/retry", {"events": [good]}, 400)
        self.assertEqual(self.call("POST", f"/{name}/parked/retry", {}), {"retried": 1, "parked": 0})
        self.assertEqual(self.take(name)[0], [bad])

    def test_released_and_running_events(self):
        """Neither uses an attempt. A running event keeps its lease, which is renewed, and its successors wait."""
        name = self.make(retries=0, ackSeconds=1)
        _, bad, running, later, other = self.write(name, "a", "b", "c", "c", "d")
        taken = self.call("POST", f"/{name}/take", {"waitMs": 10000})
        self.assertEqual((len(taken["events"]), taken["ackSeconds"]), (5, 1))
        self.call("PUT", "/" + name, {"types": [name], "retries": 0, "ackSeconds": 300})
        report = {"lease": taken["lease"], "failed": [bad], "released": [later, other], "running": [running]}
        unknown = other.rsplit(":", 1)[0] + ":999999"
        wrong = self.call("POST", f"/{name}/done", {**report, "released": [later, unknown]}, 400)
        self.assertEqual(wrong["field"], "/released/1")
        self.call("POST", f"/{name}/done", report, 204)
        self.assertEqual(self.take(name)[0], [other])
        self.call("POST", f"/{name}/done", report, 204)  # a retry, which must not affect the other lease
        self.assertEqual(self.take(name, waitMs=1100), ([], None))
        self.done(name, taken["lease"])
        self.assertEqual(self.take(name)[0], [later])
        self.assertEqual([self.call("GET", "/" + name)[count] for count in ("leased", "parked")], [2, 1])

    def test_silence(self):
        """A worker that says nothing loses its events to the next one."""
        name = self.make(ackSeconds=1)
        events = self.write(name, "a", "b")
        taken, lost = self.take(name)
        self.assertEqual(taken, events)
        self.call("PUT", "/" + name, {"types": [name], "ackSeconds": 300})  # the next lease must not expire
        taken, lease = self.take(name, waitMs=12000)
        self.assertEqual(taken, events)
        self.done(name, lost, status=410)
        self.done(name, lease)

    def test_restart(self):
        """Leases and what is done survive a fall of the node."""
        name = self.make(ackSeconds=300)
        events = self.write(name, *(f"a{n}" for n in range(9)))
        mine, lease = self.take(name, limit=3)
        yours, done = self.take(name, limit=3)
        self.done(name, done, yours[0])
        given = []
        while len(given) < 4:  # it falls right after a `done`, then after each `take`
            self.node.kill()
            self.node.start()
            taken, _ = self.take(name, limit=2, waitMs=12000)
            self.assertTrue(taken, f"what has failed comes again: {given}")
            given += taken
        self.assertCountEqual(given, yours[:1] + events[6:], "each is given out once")
        self.done(name, lease)
        self.assertEqual(mine + yours, events[:6])

    def test_rights(self):
        name = self.make()
        limited = token("s", "events:read events:consume", aggregates=[f"{name}/a*"])
        self.call("GET", "/" + name, status=403, bearer=limited)
        self.call("POST", f"/{name}/take", {}, 403, bearer=limited)
        self.call("PUT", "/" + name, {}, 403, bearer=limited)
        queue = next(self.names)
        self.call("PUT", "/" + queue, {}, 201, bearer=limited)
        events = self.write(name, "a1", "b1")
        self.assertEqual(self.take(queue)[0], events[:1])
        listed = self.node.call("GET", "/subscriptions", bearer=limited).json["items"]
        self.assertEqual([item["name"] for item in listed], [queue])

    def test_a_reader_only_inspects(self):
        name = self.make()
        events = self.write(name, "a")
        reader, worker = token("analyst", "events:read events:write state:write"), token("worker", "events:consume")
        for path in ("", "/parked"):
            self.call("GET", f"/{name}{path}", bearer=reader)
        for method, path, body in (("PUT", "", {}), ("DELETE", "", None), ("POST", "/take", {}),
                                   ("POST", "/done", {"lease": "0" * 24}), ("POST", "/parked/retry", {}),
                                   ("POST", "/resume", {})):
            self.assertIn("events:consume", self.call(method, f"/{name}{path}", body, 403, bearer=reader)["detail"])
        taken = self.call("POST", f"/{name}/take", {"waitMs": 10000}, bearer=worker)
        self.assertEqual([each["eventId"] for each in taken["events"]], events)
        self.call("POST", f"/{name}/done", {"lease": taken["lease"]}, 204, bearer=worker)
        self.call("DELETE", "/" + name, status=204, bearer=worker)

    def test_mistakes(self):
        name = self.make()
        for method, path, body, status, field in (
                ("GET", "/nobody", None, 404, "subscription"), ("POST", "/nobody/take", {}, 404, "subscription"),
                ("PUT", "/a%20b", {}, 400, "subscription"), ("PUT", "/x", {"type": "a"}, 400, "/type"),
                ("PUT", "/x", {"types": []}, 400, "/types"), ("PUT", "/x", {"from": "later"}, 400, "/from"),
                ("PUT", "/x", {"retries": 101}, 400, "/retries"), ("PUT", "/x", {"aggregates": []}, 400, "/aggregates"),
                ("PUT", "/x", {"from": "999999999.0"}, 400, "/from"),
                ("PUT", "/x", {"ackSeconds": 0}, 400, "/ackSeconds"),
                ("PUT", "/x", {"storedIn": 0}, 400, "/storedIn"), ("PUT", "/x", {"storedIn": "2"}, 400, "/storedIn"),
                ("POST", f"/{name}/take", {"limit": 0}, 400, "/limit"), ("POST", f"/{name}/done", {}, 400, "/lease"),
                ("POST", f"/{name}/done", {"lease": "x"}, 410, "/lease"),
                ("POST", f"/{name}/done", {"lease": "x", "failed": ["y"]}, 400, "/failed/0")):
            with self.subTest(path=path, body=body):
                self.assertEqual(self.call(method, path, body, status)["field"], field)
        self.call("DELETE", "/" + name, status=204)
        self.call("GET", "/" + name, status=404)

    def test_a_single_region_satisfies_stored_in(self):
        name = self.make()
        events = self.write(name, "a")
        self.assertEqual((self.take(name)[0], self.call("GET", "/" + name)["storedIn"]), (events, 2))

    def test_metrics(self):
        name = self.make()
        self.write(name, "a", "b")
        line = f'gs_subscription_lag_events{{subscription="{name}"}} 2\n'
        wait_for(lambda: line, lambda: line in self.node.call("GET", "/metrics").body.decode(), 15)


class Share(Case):
    regions = (EU, US)

    def test_tokens_with_patterns_leave_room(self):
        limited = token("ada", "events:consume", aggregates=["player/ada"])
        for number in range(80):
            self.call("PUT", f"/ada{number}", {}, 201, bearer=limited)
        self.assertIn("aggregate patterns", self.call("PUT", "/more", {}, 422, bearer=limited)["detail"])
        self.call("PUT", "/ada0", {"retries": 1}, 200, bearer=limited)
        self.call("PUT", "/moved", {}, 201, node=self.cluster[US], bearer=limited)  # a failover exceeds the share
        self.write("player", "ada", node=self.cluster[US])
        self.cluster.wait_converged()
        self.assertEqual(len(self.call("POST", "/moved/take", {"waitMs": 10000}, bearer=limited)["events"]), 1)
        for _ in range(20):
            self.make()
        self.call("PUT", "/more", {}, 422)


class Regions(Case):
    regions = (EU, US)

    def test_change(self):
        """Another region goes on where the lost one stood; and back again."""
        there = self.cluster[US]
        name = self.make(retries=0, ackSeconds=300)
        events = self.write(name, "a", "b", "c", "d")
        bad, lease = self.take(name, limit=1)
        self.done(name, lease, *bad)
        _, lease = self.take(name, limit=1)
        self.done(name, lease)
        self.call("PUT", "/" + name, {"types": [name], "ackSeconds": 2})  # the next lease expires and parks nothing
        self.cluster.wait_converged()
        self.node.kill()
        self.assertEqual(self.take(name, there)[0], events[2:])
        self.assertEqual(list(self.call("GET", f"/{name}/parked", node=there)["parked"][0].values())[0], events[0])
        self.call("PUT", "/" + name, {"types": [name]}, node=there)
        taken, lease = self.take(name, there, waitMs=12000)
        self.assertEqual(taken, events[2:], "nobody said that they are done")
        self.done(name, lease, node=there)
        self.node.start()
        self.cluster.wait_converged()
        self.call("DELETE", "/" + name, status=204)
        self.assertEqual(self.call("GET", "/" + name)["parked"], 1)
        self.assertEqual(self.take(name), ([], None))

    def test_both(self):
        """With workers in two regions, both get every event."""
        there = self.cluster[US]
        name = self.make()
        self.cluster.wait_converged()
        self.call("PUT", "/" + name, {"types": [name]}, 201, there)
        events = self.write(name, "a", "b")
        self.cluster.wait_converged()
        for node in (self.node, there):
            taken, lease = self.take(name, node)
            self.assertEqual(taken, events)
            self.done(name, lease, node=node)


class StoredIn(Case):
    regions, network = REGIONS, Network

    def setUp(self):
        self.links = self.cluster.network
        self.addCleanup(self.cluster.wait_linked)
        self.addCleanup(self.links.heal)

    def lag(self, name):
        lag = self.call("GET", "/" + name)["lag"]
        return lag["events"], lag.get("awaitsRegions")

    def test_an_event_waits_for_a_second_region(self):
        name, released = self.make(), next(self.names)
        self.call("PUT", "/" + released, {"types": [name], "storedIn": 1}, 201)
        confirmed = self.write(name, "a", headers=STORED)
        self.links.isolate(EU)
        held = self.write(name, "b", "c")
        self.assertEqual(self.take(released)[0], confirmed + held)
        taken, lease = self.take(name, waitMs=15000)
        self.assertEqual(taken, confirmed)
        self.done(name, lease)
        self.assertEqual((self.take(name, waitMs=300), self.lag(name)), (([], None), (2, True)))
        self.node.kill()
        self.node.start()
        self.assertEqual((self.take(name, waitMs=300), self.lag(name)), (([], None), (2, True)))
        self.assertEqual(self.call("GET", "/" + released)["storedIn"], 1)
        self.links.heal()
        self.assertEqual((self.take(name, waitMs=30000)[0], self.lag(name)), (held, (2, None)))

    def test_confirmations_survive_a_restart_without_peers(self):
        name = self.make()
        events = self.write(name, "a", node=self.cluster[US])
        self.cluster.wait_converged()
        events += self.write(name, "b", headers=STORED)
        self.links.isolate(EU)
        self.node.stop()
        self.node.start()
        self.assertEqual(self.take(name, waitMs=5000)[0], events)

    def test_a_confirmed_write_is_delivered_at_once(self):
        name = self.make()
        self.cluster.wait_converged()
        for id in "abcde":
            self.assertEqual(self.write(name, id, headers=STORED), self.take(name)[0])
        self.assertEqual(self.write(name, "f"), self.take(name)[0], "a take allows for one round trip")

    def test_the_author_counts_and_more_regions_can_be_required(self):
        name, three = self.make(), next(self.names)
        self.call("PUT", "/" + three, {"types": [name], "storedIn": 9}, 201)
        self.cluster.wait_converged()
        self.links.isolate(AP)
        events = self.write(name, "a", node=self.cluster[US])
        self.assertEqual(self.take(name, waitMs=30000)[0], events)
        self.assertEqual((self.take(three, waitMs=300)[0], self.lag(three)), ([], (1, True)))
        self.links.heal()
        self.assertEqual(self.take(three, waitMs=30000)[0], events)

    def test_the_choice_holds_back_events_that_were_read_before(self):
        name = self.make(storedIn=1)
        self.links.isolate(EU)
        first, second = self.write(name, "a", "a")
        _, lease = self.take(name, limit=1)
        self.assertEqual(self.take(name)[0], [], "this call reads the second event, which waits for the first")
        self.done(name, lease)
        self.call("PUT", "/" + name, {"types": [name]})
        self.assertEqual(self.take(name, waitMs=300)[0], [])
        self.links.heal()
        self.assertEqual(self.take(name, waitMs=30000)[0], [second])


class TwoRegions(Case):
    regions = (EU, US)

    def awaited(self):
        problems = self.node.call("GET", "/health").json["problems"]
        return next((each for each in problems if each["code"] == "subscription_waits"), None)

    def test_only_an_acting_member_is_awaited(self):
        name, there = self.make(), self.cluster[US]
        self.cluster.wait_converged()
        there.kill()
        events = self.write(name, "a")
        self.assertEqual((self.take(name, waitMs=300)[0], self.awaited()), ([], None))
        wait_for("the health condition", self.awaited, 40, every=0.5)
        self.assertRegex(self.awaited()["detail"], f"subscription {name} .* {US}")
        self.assertIn(f"globalstate retire {US}", self.awaited()["remedy"])
        there.start()
        self.assertEqual(self.take(name, waitMs=30000)[0], events)
        self.cluster.wait_linked()
        self.assertLess(there.call("POST", "/cluster/drain", {}).status, 300)
        self.cluster.wait_converged()
        there.kill()
        events = self.write(name, "b")
        self.assertEqual(self.take(name)[0], events)


class WritingRegions(Case):
    regions = REGIONS

    def put(self, name, region, status, **settings):
        return self.call("PUT", "/" + name, {"types": [name], **settings}, status, self.cluster[region])

    def everywhere(self, regions=REGIONS, **settings):
        name = next(self.names)
        for region in regions:
            self.assertEqual(self.put(name, region, 201, regions="own", **settings)["regions"], "own")
            self.cluster.wait_converged()
        return name

    def written(self, name, region, *ids):
        events = self.write(name, *ids, node=self.cluster[region])
        self.cluster.wait_converged()
        return events

    def work(self, name, region):
        events, lease = self.take(name, self.cluster[region])
        if lease:
            self.done(name, lease, node=self.cluster[region])
        return events

    def test_each_event_in_one_region(self):
        name = self.everywhere()
        events = {region: self.written(name, region, "a", region) for region in REGIONS}
        for region in REGIONS:
            self.assertEqual(self.call("GET", "/" + name, node=self.cluster[region])["lag"]["events"], 2)
            self.assertEqual(self.work(name, region), events[region])
            self.assertEqual(self.work(name, region), [])

    def test_takeover_and_return(self):
        name = self.everywhere(retries=0, ackSeconds=300)
        parked, done, waiting = self.written(name, EU, "a", "b", "c")
        self.done(name, self.take(name, limit=1)[1], parked)
        self.done(name, self.take(name, limit=1)[1])
        own = self.written(name, US, "d")
        self.written(name, AP, "e")
        self.assertEqual(self.work(name, US), own)
        self.cluster.wait_converged()
        self.node.kill()
        there = self.cluster[US]
        self.assertEqual(self.put(name, US, 200, regions=[US, EU])["lag"]["events"], 1)
        self.assertEqual([event["eventId"] for event in self.call("GET", f"/{name}/parked", node=there)["parked"]],
                         [parked])
        there.kill()
        there.start()
        self.assertEqual(self.work(name, US), [waiting])
        self.node.start()
        during = self.written(name, EU, "f")
        self.assertEqual(self.work(name, US), during)
        self.put(name, US, 200, regions="own")
        between = self.written(name, EU, "g")
        self.assertEqual(self.work(name, US), [])
        self.call("DELETE", "/" + name, status=204)
        self.put(name, EU, 201, regions="own")
        self.assertEqual(self.work(name, EU), between)

    def test_unfinished_events_move(self):
        name = self.everywhere(ackSeconds=1)
        events = self.written(name, EU, "a", "b", "a")
        self.assertEqual(self.take(name, limit=2)[0], events[:2])
        self.cluster.wait_converged()
        self.put(name, AP, 200, regions=[AP, EU], ackSeconds=300)
        received = []
        wait_for("the events", lambda: received.extend(self.work(name, AP)) or len(received) >= 3)
        self.assertEqual(received, events)

    def test_region_without_workers(self):
        name = next(self.names)
        self.written(name, AP, "before")
        self.put(name, EU, 201, regions="own")
        missed = self.written(name, AP, "a", "b")
        own = self.written(name, EU, "c")
        self.assertEqual(self.work(name, EU), own)
        self.cluster.wait_converged()
        self.assertEqual(self.call("GET", "/" + name, node=self.cluster[AP])["lag"]["events"], 2)
        self.put(name, EU, 200)
        self.assertEqual(self.work(name, EU), missed)

    def test_split_of_an_existing_subscription(self):
        name = self.make()
        done = self.written(name, US, "a")
        self.assertEqual(self.work(name, EU), done)
        waiting = self.written(name, US, "b")
        self.put(name, EU, 200, regions="own")
        self.assertEqual(self.work(name, EU), [])
        self.cluster.wait_converged()
        self.put(name, US, 201, regions="own")
        self.assertEqual(self.work(name, US), waiting)

    def test_forget(self):
        for settings in ({}, {"regions": [EU]}):
            name = self.make(**settings, **{"from": "start"})
            events = self.written(name, EU, "a", "b")
            self.assertEqual(self.work(name, EU), events)
            self.cluster.wait_converged()
            self.put(name, US, 201, **settings)
            self.cluster.wait_converged()
            for spelling in ("True", "1", ""):
                self.assertEqual(self.call("DELETE", f"/{name}?forget={spelling}", status=400)["field"], "forget")
            self.call("DELETE", f"/{name}?forget=true", status=204)
            self.call("GET", "/" + name, status=404)
            self.assertNotIn(name, [item["name"] for item in self.call("GET", "")["items"]])
            self.put(name, EU, 201, **settings, **{"from": "start"})
            self.assertEqual(self.work(name, EU), events)
            self.cluster.wait_converged()
            self.assertEqual(self.work(name, US), [])

    def test_invalid_regions(self):
        for regions in ("all", [], [7], ["EU West"], True):
            problem = self.put("invalid", EU, 400, regions=regions)
            self.assertEqual(problem["field"], "/regions")
            self.assertIn('["eu-west"]', problem["detail"])


class Crossed(Case):
    regions, network = (EU, US), Network

    def test_other_order(self):
        """Events lie in another order in the other region's log: what is done is known by their numbers."""
        there, link = self.cluster[US], self.cluster.network.link(EU, US)
        name, later = self.make(), next(self.names)
        self.cluster.wait_converged()
        link.cut()
        mine = self.write(name, "a", "b")
        yours = self.write(name, "c", "d", node=there)
        link.heal()
        self.cluster.wait_converged()
        taken, lease = self.take(name, limit=3)
        self.assertEqual(taken, mine + yours[:1])
        self.done(name, lease)
        cursor = self.node.call("GET", "/events?since=now").json["next"]
        cursor = ".".join(cursor.split(".")[:2])  # a place that says nothing of numbers, as 0.1 named them
        self.call("PUT", "/" + later, {"types": [name], "from": cursor}, 201)
        self.cluster.wait_converged()
        self.node.kill()
        self.assertEqual(self.take(name, there)[0], yours[1:])
        self.assertEqual(self.take(later, there), ([], None))


if __name__ == "__main__":
    unittest.main(verbosity=2)
