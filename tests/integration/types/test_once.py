"""`once` names and dropped bounded counters, together with answers, rollbacks, schemas, partitions and restarts.
usage: test_once.py GLOBALSTATE"""
import datetime, itertools, re, signal, sys, threading, unittest

from support.builders import event
from support.cluster import Cluster, wait_for
from support.forwarder import Network
from support.waits import timed

PROGRAM = sys.argv.pop(1)
WAIT = {"Wait": "10000"}
NO_WAIT = {"Wait": "0"}
NUMBERS = itertools.count()
BOUNDED = {"type": "bounded_counter", "min": 0}
SCHEMAS = {
    "plain": {"fields": {}},
    "bounded": {"fields": {"/gold": BOUNDED, "/gems": BOUNDED, "/bag/*": BOUNDED}},
    "hero": {"fields": {"/gold": {**BOUNDED, "initial": 100}}},
    "renamed": {"fields": {"/coins": {"type": "counter", "was": "/gold"}, "/stones": {**BOUNDED, "was": "/gems"}}},
    "homed": {"fields": {"/gold": BOUNDED}, "writes": "home"},
    "capped": {"fields": {"/gold": {"type": "counter", "max": 150}}, "onRemoteBreach": "compensate"},
    "fleeting": {"fields": {}, "lifetime": {"kind": "volatile", "ttlSeconds": 600}},
}
COUNTERS = ("plain", "bounded")


def add(by, once=None, path="/gold"):
    return {"op": "increment", "path": path, "by": by, **({"once": once} if once else {})}


def drop(path="/gold", force=True):
    return {"op": "unset", "path": path, "force": force}


def create(initial, path="/gold"):
    return {"op": "create", "path": path, "type": "bounded_counter", "initial": initial}


def fresh(kind):
    return f"{kind}/p{next(NUMBERS)}"


NAME = {"op": "set", "path": "/name", "value": "Ada"}
CLAIM = add(100, "daily-31")


class NewCluster(unittest.TestCase):
    @timed
    def test_the_first_writes_can_use_every_feature(self):
        with Cluster(PROGRAM) as cluster:
            batch = {"atomic": True, "events": [event("plain/a", CLAIM), event("plain/b", CLAIM)]}
            answer = cluster["eu-west"].call("POST", "/events", batch, WAIT)
            self.assertEqual(answer.status, 201, answer)
            reset = {"ops": [{"op": "reset", "path": "/board", "season": 1}, CLAIM]}
            self.assertEqual(cluster["us-east"].call("PATCH", "/state/plain/c", reset, WAIT).status, 200)

    def test_a_member_that_never_starts_does_not_stop_a_reward(self):
        with Cluster(PROGRAM, regions=("eu-west", "us-east"), start=False) as cluster:
            cluster["eu-west"].start_alone()
            for _ in range(2):
                answer = cluster["eu-west"].call("PATCH", "/state/plain/a", {"ops": [CLAIM]})
                self.assertEqual((answer.status, answer.json["state"]), (200, {"gold": 100}))


class Storage(unittest.TestCase):
    def post(self, node, *events):
        answer = node.call("POST", "/events", {"events": list(events)}, WAIT)
        self.assertEqual(answer.status, 201, answer)
        return answer.json["events"]

    def test_released_names_survive_eviction_and_a_snapshot(self):
        with Cluster(PROGRAM, regions=("eu-west", "us-east"), start=False, GS_L1_BYTES="1048576") as cluster:
            old, new = cluster
            cluster.write(cluster.trust_file, old.trust_line + "\n")
            old.start()
            old.call("PUT", "/schema/bounded", SCHEMAS["bounded"])
            names = {node: [fresh(kind) for kind in COUNTERS] for node in cluster}
            for name in (*names[old], *names[new]):
                self.post(old, event(name, NAME, add(1, "daily-30")), event(name, CLAIM))
                self.assertEqual(old.call("POST", f"/state/{name}/rollback", {"toVersion": 1}, WAIT).status, 201)
            old.stop()
            cluster.extra["GS_RETENTION"] = "*=1s"
            old.start()

            def are_gone():
                filler = {"op": "set", "path": "/text", "value": "x" * 4000}
                self.post(old, *(event(fresh("filler"), filler) for _ in range(100)))
                cold = re.search(r"^gs_cold_aggregates (\S+)$", old.call("GET", "/metrics").body.decode(), re.M)
                return float(cold[1]) > 300 and old.status()["counters"]["recordsRemoved"] > 0
            wait_for("states are evicted and old events are removed", are_gone, 120, every=0.5)
            cluster.write(cluster.trust_file, old.trust_line + "\n" + new.trust_line + "\n")
            old.send_signal(signal.SIGHUP)
            new.start(wait=False)
            wait_for("the snapshot is installed", lambda: "a snapshot was installed" in new.log() and new.ready(), 120)
            cluster.wait_converged()
            for node in cluster:
                for name in names[node]:
                    written = self.post(node, event(name, add(1, "daily-30"), CLAIM, CLAIM))
                    self.assertEqual((written[0]["ops"], node.state(name)["gold"]), ([CLAIM], 101))


class RemovedCounters(unittest.TestCase):
    def test_canceling_an_event_before_a_removal_leaves_the_counter(self):
        earlier = ([add(10)], [add(-3)], [add(10, "a")], [drop()], [drop(), add(10)])
        removals = (([drop()], None), ([drop(), add(7)], 7), ([drop(), add(7, "b")], 7), ([add(2), drop()], None),
                    ([add(2), drop(), add(7)], 7))
        with Cluster(PROGRAM, regions=("eu-west",)) as cluster:
            node = cluster["eu-west"]
            node.call("PUT", "/schema/bounded", SCHEMAS["bounded"])
            for canceled, (removal, gold) in itertools.product(earlier, removals):
                with self.subTest(canceled=canceled, removal=removal):
                    name = fresh("bounded")
                    ids = [node.call("POST", "/events", event(name, add(1, path="/n"), *ops), WAIT).json["eventId"]
                           for ops in ([add(100)], canceled, removal)]
                    self.assertEqual(node.state(name).get("gold"), gold)
                    answer = node.call("POST", f"/state/{name}/rollback", {"events": [ids[1]]}, WAIT)
                    self.assertEqual((answer.status, node.state(name).get("gold")), (201, gold), answer)


class Regions(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.network = Network()
        cls.cluster = Cluster(PROGRAM, network=cls.network)
        cls.addClassCleanup(cls.cluster.close)
        cls.a, cls.b, cls.c = cls.cluster
        cls.cluster.wait_linked()
        for kind, schema in SCHEMAS.items():
            answer = cls.a.call("PUT", "/schema/" + kind, schema)
            assert answer.status in (200, 201), answer
        cls.cluster.wait_converged()

    def tearDown(self):
        self.heal()
        self.cluster.check_logs()

    def heal(self):
        self.network.heal()
        self.cluster.wait_linked()
        self.cluster.wait_converged()

    def post(self, node, body, key=None, status=201):
        answer = node.call_linked("POST", "/events", body, {**WAIT, "Idempotency-Key": key})
        self.assertEqual(answer.status, status, answer)
        return answer.json

    def write(self, node, name, *ops):
        return self.post(node, event(name, *ops))

    def roll_back(self, node, name, status=201, query="", **goal):
        answer = node.call_linked("POST", f"/state/{name}/rollback{query}", goal, WAIT)
        self.assertEqual(answer.status, status, answer)
        return answer.json

    def cancel(self, node, name, written, status=201):
        return self.roll_back(node, name, status, events=[written["eventId"]])

    def everywhere(self, name, state):
        def states():
            return [node.state(name) for node in self.cluster]
        self.cluster.wait_converged()
        wait_for(lambda: f"{name} is {state}, not {states()}", lambda: states() == [state] * 3)
        self.cluster.wait_converged()
        self.assertEqual(states(), [state] * 3)

    def counts(self, node, name, claim=CLAIM):
        self.cluster.wait_converged()
        ops = self.write(node, name, claim)["ops"]
        self.assertIn(ops, ([], [claim]))
        return bool(ops)

    def counts_once(self, name, state, claim=CLAIM):
        self.assertEqual([self.counts(node, name, claim) for node in (self.b, self.c, self.a)], [True, False, False])
        self.everywhere(name, state)

    def spread(self, name, path="/gold"):
        """30 in each region."""
        for node in self.cluster:
            self.write(node, name, add(30, path=path))
            self.cluster.wait_converged()

    # What answers say

    def test_answers_list_what_counted(self):
        for kind in (*COUNTERS, "fleeting"):
            with self.subTest(kind):
                one, two = fresh(kind), fresh(kind)
                gems = add(100, "daily-31", "/gems")
                self.assertEqual(self.write(self.a, one, CLAIM, NAME, add(7, "daily-31"))["ops"], [CLAIM, NAME])
                self.assertEqual(self.write(self.a, one, CLAIM, gems, add(1))["ops"], [gems, add(1)])
                changes = [{key: value for key, value in event(name, CLAIM).items() if key != "eventType"}
                           for name in (one, two)]
                several = self.post(self.a, {"eventType": "played", "changes": changes})
                self.assertEqual([change["ops"] for change in several["changes"]], [[], [CLAIM]])
                for atomic in (False, True):
                    batch = self.post(self.a, {"atomic": atomic, "events": [event(fresh(kind), CLAIM)] * 2})
                    self.assertEqual([item["ops"] for item in batch["events"]], [[CLAIM], []])
                self.assertEqual(self.a.state(one), {"gold": 101, "gems": 100, "name": "Ada"})

    def test_feeds_and_subscriptions_agree_with_the_answers(self):
        self.assertLess(self.b.call("PUT", "/subscriptions/paid", {"types": ["paid"]}).status, 300)
        answers = [self.write(self.b, "paid/ada", CLAIM, add(1, path="/n"))["ops"] for _ in range(2)]
        self.assertEqual(answers, [[CLAIM, add(1, path="/n")], [add(1, path="/n")]])
        self.cluster.wait_converged()
        for path in ("/events/paid/ada", "/events?type=paid"):
            self.assertEqual([each["ops"] for each in self.c.call("GET", path).json["events"]], answers)
        taken = self.b.call("POST", "/subscriptions/paid/take", {"limit": 10, "waitMs": 10000}).json["events"]
        self.assertEqual([each.get("event", each)["ops"] for each in taken], answers[:max(len(taken), 1)])

    def test_replayed_answers_and_released_names_survive_a_restart(self):
        coins, stones = add(5, "x", "/coins"), add(5, "x", "/stones")
        names = {kind: fresh(kind) for kind in (*COUNTERS, "renamed")}
        self.write(self.a, names["renamed"], add(5, "x"))
        batch = {"events": [*(event(names[kind], CLAIM, add(1)) for kind in COUNTERS * 2),
                            event(names["renamed"], coins, stones)]}
        wanted = [[CLAIM, add(1)]] * 2 + [[add(1)]] * 2 + [[stones]]
        self.assertEqual([item["ops"] for item in self.post(self.a, batch, "claims")["events"]], wanted)
        for kind in COUNTERS:
            self.roll_back(self.a, names[kind], toVersion=0)
            self.everywhere(names[kind], {})
        self.a.kill()
        self.b.stop()
        for node in (self.a, self.b):
            node.start()
        self.heal()
        for node in self.cluster:
            self.assertEqual([item["ops"] for item in self.post(node, batch, "claims", 200)["events"]], wanted)
        for kind in COUNTERS:
            self.counts_once(names[kind], {"gold": 100})

    # Rollbacks

    def test_a_name_counts_again_after_each_kind_of_rollback(self):
        for kind, goal, first in itertools.product((*COUNTERS, "homed"), ("events", "toVersion", "to"), (0, 5)):
            with self.subTest(kind=kind, goal=goal, first=first):
                name, before = fresh(kind), {"name": "Ada", **({"gold": first} if first else {})}
                start = self.write(self.a, name, NAME, *([add(first)] if first else []))
                moment = datetime.datetime.fromisoformat(start["timestamp"].replace("Z", "+00:00"))
                while self.write(self.a, "plain/clock")["timestamp"] == start["timestamp"]:
                    pass
                claim = self.write(self.a, name, CLAIM)
                body = {goal: {"events": [claim["eventId"]], "toVersion": 1, "to": moment.isoformat()}[goal]}
                plan = self.roll_back(self.a, name, 200, "?dryRun=true", **body)
                self.assertEqual((plan["after"], len(plan["ops"])), (before, 1))
                self.assertFalse(self.counts(self.a, name))
                done = self.roll_back(self.a, name, **body)
                self.assertNotIn(add(0), done["ops"])
                self.everywhere(name, before)
                self.counts_once(name, {"name": "Ada", "gold": first + 100})

    def test_only_the_cancelled_name_of_a_series_is_released(self):
        for kind in COUNTERS:
            name = fresh(kind)
            days = {day: add(10, f"daily-{day}", "/bag/iron") for day in range(29, 34)}
            written = {day: self.write(self.a, name, claim) for day, claim in days.items()}
            self.write(self.a, name, add(-15, path="/bag/iron"))
            self.cancel(self.a, name, written[31])
            self.everywhere(name, {"bag": {"iron": 25}})
            self.assertEqual(self.write(self.c, name, *days.values())["ops"], [days[31]])
            self.everywhere(name, {"bag": {"iron": 35}})

    def test_both_names_of_a_renamed_field_share_the_release(self):
        name = fresh("renamed")
        self.write(self.a, name, NAME, add(1), add(1, path="/gems"))
        self.cancel(self.a, name, self.write(self.a, name, add(5, "x", "/coins"), add(5, "x", "/gems")))
        self.cluster.wait_converged()
        again = [add(5, "x"), add(5, "x", "/stones"), add(5, "x", "/coins"), add(5, "x", "/gems")]
        self.assertEqual(self.write(self.b, name, *again)["ops"], again[:2])
        self.everywhere(name, {"name": "Ada", "gold": 6, "coins": 6, "gems": 6, "stones": 6})

    def test_cycles_and_rollbacks_of_rollbacks(self):
        for kind, first in itertools.product(COUNTERS, (0, 5)):
            with self.subTest(kind=kind, first=first):
                name, before = fresh(kind), {"name": "Ada", **({"gold": first} if first else {})}
                after = {"name": "Ada", "gold": first + 100}
                self.write(self.a, name, NAME, *([add(first)] if first else []))
                claim = None
                for node in self.cluster:
                    earlier, claim = claim, self.write(node, name, CLAIM)
                    self.everywhere(name, after)
                    if earlier:
                        self.cancel(self.a, name, earlier, 409)
                    rollback = self.cancel(node, name, claim)
                    self.everywhere(name, before)
                    self.cancel(self.a, name, claim, 409)
                restored = self.cancel(self.a, name, rollback)
                self.assertFalse(self.counts(self.b, name))
                self.everywhere(name, after)
                rollback = self.cancel(self.b, name, restored)
                self.everywhere(name, before)
                self.counts_once(name, after)
                self.assertEqual(self.cancel(self.c, name, rollback)["ops"], [])  # the name has counted again
                self.everywhere(name, after)

    def test_a_reward_that_was_spent_is_used_again_without_an_amount(self):
        for kind in COUNTERS:
            name = fresh(kind)
            self.write(self.a, name, add(5))
            self.write(self.a, name, CLAIM)
            spent = self.write(self.a, name, add(-100))
            self.roll_back(self.a, name, toVersion=1)
            self.roll_back(self.a, name, toVersion=spent["version"])
            self.assertFalse(self.counts(self.b, name))
            self.everywhere(name, {"gold": 5})
            self.roll_back(self.a, name, toVersion=1)
            self.counts_once(name, {"gold": 105})

    def test_separated_regions_release_claim_and_restore_once(self):
        names = [fresh(kind) for kind in COUNTERS]
        rollbacks = []
        for name in names:
            self.write(self.a, name, add(5))
            rollbacks.append(self.cancel(self.a, name, self.write(self.a, name, CLAIM)))
        twice = fresh("plain")
        self.write(self.a, twice, add(5))
        claim = self.write(self.a, twice, CLAIM)
        self.cluster.wait_converged()
        self.network.cut_all()
        for name, rollback in zip(names, rollbacks):
            self.cancel(self.a, name, rollback)
            for node in (self.b, self.c):
                self.assertEqual(self.write(node, name, CLAIM)["ops"], [CLAIM])
        for node in (self.a, self.b):
            self.cancel(node, twice, claim)
        self.heal()
        for name in names:
            self.assertFalse(self.counts(self.a, name))
            self.everywhere(name, {"gold": 105})
        self.everywhere(twice, {"gold": 5})
        self.counts_once(twice, {"gold": 105})

    def test_two_linked_regions_cancel_a_grant_once(self):
        name, statuses = fresh("bounded"), []
        self.write(self.a, name, add(500))
        body = {"events": [self.write(self.a, name, CLAIM)["eventId"]]}
        self.cluster.wait_converged()
        threads = [threading.Thread(target=lambda node=node: statuses.append(
            node.call_linked("POST", f"/state/{name}/rollback", body, WAIT).status)) for node in (self.a, self.b)]
        for thread in threads:
            thread.start()
        for thread in threads:
            thread.join()
        self.assertEqual(sorted(statuses), [201, 409])
        self.counts_once(name, {"gold": 600})

    def test_names_stay_used_after_unset_and_delete(self):
        for kind in COUNTERS:
            name = fresh(kind)
            self.write(self.a, name, NAME)
            self.write(self.a, name, CLAIM)
            self.write(self.a, name, drop())
            self.everywhere(name, {"name": "Ada"})
            self.assertFalse(self.counts(self.b, name))
            self.assertEqual(self.b.call("DELETE", "/state/" + name, headers=WAIT).status, 204)
            self.assertFalse(self.counts(self.c, name))
            self.everywhere(name, {})
            self.roll_back(self.a, name, toVersion=1)
            self.counts_once(name, {"name": "Ada", "gold": 100})

    def test_names_stay_used_after_an_expiry_and_a_compensation(self):
        for kind in COUNTERS:
            name = fresh(kind)
            self.write(self.a, name, CLAIM, {"op": "expire", "at": "2020-01-01T00:00:00Z"})
            self.everywhere(name, {})
            self.assertFalse(self.counts(self.b, name))
        name, claims = fresh("capped"), {self.a: add(100, "a"), self.b: add(100, "b")}
        self.write(self.a, name, add(1))
        self.cluster.wait_converged()
        self.network.cut_all()
        for node, claim in claims.items():
            self.write(node, name, claim)
        self.heal()
        self.everywhere(name, {"gold": 101})
        self.write(self.c, name, add(-100))
        self.assertEqual([self.counts(self.c, name, claim) for claim in claims.values()], [False, False])

    def test_a_player_that_is_created_again_has_the_initial_value(self):
        name = fresh("hero")
        for node in self.cluster:
            self.write(node, name, NAME)
            self.everywhere(name, {"name": "Ada", "gold": 100})
            self.write(self.b, name, add(-10))
            self.spread(name)
            self.assertEqual(self.a.call("DELETE", "/state/" + name, headers=WAIT).status, 204)
            self.write(self.a, name, NAME)
            self.everywhere(name, {"name": "Ada", "gold": 100})
            self.roll_back(self.a, name, toVersion=0)
            self.everywhere(name, {})

    def test_cancelling_a_reward_of_a_deleted_player_takes_nothing_from_the_new_one(self):
        name = fresh("hero")
        self.write(self.a, name, NAME)
        claim = self.write(self.a, name, CLAIM)
        self.spread(name)
        self.assertEqual(self.a.call("DELETE", "/state/" + name, headers=WAIT).status, 204)
        self.everywhere(name, {})
        self.write(self.a, name, NAME)
        self.assertEqual(self.cancel(self.a, name, claim)["ops"], [])
        self.counts_once(name, {"name": "Ada", "gold": 200})

    # Forced unsets

    def test_without_force_the_refusal_names_the_remedy(self):
        name = fresh("bounded")
        self.write(self.a, name, add(3, path="/bag/iron"))
        for op in ({"op": "unset", "path": "/bag"}, drop("/bag/iron", False)):
            problem = self.post(self.a, event(name, op), status=409)
            self.assertEqual(problem["code"], "rights_left")
            self.assertIn('"force":true', problem["detail"])
        self.assertEqual(self.post(self.a, event(name, drop(force=1)), status=400)["field"], "/ops/0/force")
        self.assertEqual(self.a.state(name), {"bag": {"iron": 3}})

    def test_force_drops_this_regions_share_at_once(self):
        for kind, earlier in itertools.product(("plain", "fleeting"), ([], [add(-3)], [add(3)])):
            name = fresh(kind)
            self.write(self.a, name, NAME, create(10))
            answer = self.a.call("PATCH", "/state/" + name, {"ops": [*earlier, drop()]})
            self.assertEqual((answer.status, answer.json["state"]), (200, {"name": "Ada"}), answer)

    def test_force_drops_what_the_same_event_has_given(self):
        set_gold = {"op": "set", "path": "/gold", "value": 4}
        for kind, earlier in itertools.product(("plain", "fleeting"), ([], [add(5, "x")], [set_gold])):
            for together in (True, False)[:1 + len(earlier)]:
                name = fresh(kind)
                self.write(self.a, name, NAME, *([] if together else [create(10)]))
                self.write(self.a, name, *([create(10)] if together else []), *earlier, drop())
                wait_for(f"{name} has no gold after {earlier}", lambda: self.a.state(name) == {"name": "Ada"})

    def test_force_drops_all_shares_and_the_pool_and_can_be_rolled_back(self):
        # With `Wait: 0` the unset collects no shares, so each other region gives up its share in an event of its own.
        for path, goal, wait in itertools.product(("/bag/iron", "/bag"), ("events", "toVersion"), (WAIT, NO_WAIT)):
            with self.subTest(path=path, goal=goal, wait=wait):
                name = fresh("bounded")
                self.spread(name, "/bag/iron")
                version = self.write(self.a, name, NAME, add(10, "x", "/bag/iron"))["version"]
                dropped = self.a.call("POST", "/events", event(name, drop(path)), wait)
                self.assertEqual(dropped.status, 201, dropped)
                self.everywhere(name, {"name": "Ada"})
                body = {"events": [dropped.json["eventId"]]} if goal == "events" else {"toVersion": version}
                self.roll_back(self.a, name, **body)
                self.everywhere(name, {"name": "Ada", "bag": {"iron": 100}})
                self.roll_back(self.a, name, 409, **body)
                self.assertEqual(self.post(self.b, event(name, add(-101, path="/bag/iron")), status=409)["code"],
                                 "insufficient_rights")

    def test_a_rollback_that_replaces_a_counter_needs_all_shares(self):
        name = fresh("plain")
        version = self.write(self.a, name, {"op": "set", "path": "/gold", "value": "none"})["version"]
        self.write(self.a, name, drop())
        self.write(self.a, name, create(0))
        self.cluster.wait_converged()
        self.spread(name)
        answer = self.a.call("POST", f"/state/{name}/rollback", {"toVersion": version}, NO_WAIT)
        self.assertEqual((answer.status, answer.json.get("code")), (409, "insufficient_rights"), answer)
        self.everywhere(name, {"gold": 90})
        self.roll_back(self.a, name, toVersion=version)
        self.everywhere(name, {"gold": "none"})

    @timed
    def test_an_empty_document_drops_all_shares_at_once(self):
        name = fresh("bounded")
        self.spread(name)
        answer = self.a.call("PUT", "/state/" + name, {}, WAIT)
        self.assertEqual((answer.status, answer.json["state"]), (200, {}), answer)

    def test_an_empty_document_with_an_old_base_drops_the_counter(self):
        name = fresh("plain")
        self.write(self.a, name, create(10))
        base = self.a.call("GET", "/state/" + name).headers["etag"]
        self.write(self.a, name, NAME)
        answer = self.a.call("PUT", "/state/" + name, {}, {"Base-Version": base})
        self.assertEqual(answer.status, 200, answer)
        wait_for("the rights are spent", lambda: self.a.state(name).get("gold") != 10)
        self.assertEqual(self.a.state(name), {"name": "Ada"})

    def test_a_document_with_an_old_base_cannot_change_a_dropped_counter(self):
        for kind, gold in itertools.product(("bounded", "hero"), (5, 500)):
            name = fresh(kind)
            self.write(self.a, name, add(10), NAME)
            base = self.a.call("GET", "/state/" + name).headers["etag"]
            self.assertEqual(self.a.write(name, drop(), headers=WAIT).json["state"], {"name": "Ada"})
            answer = self.a.call("PUT", "/state/" + name, {"name": "Bob", "gold": gold}, {"Base-Version": base})
            self.assertEqual((answer.json.get("code"), self.a.state(name)), ("version_conflict", {"name": "Ada"}))

    def test_a_dropped_counter_starts_anew(self):
        for together in (False, True):
            name = fresh("plain")
            self.write(self.a, name, create(0))
            self.cluster.wait_converged()
            self.spread(name)
            for ops in [[drop(), create(7)]] if together else [[drop()], [create(7)]]:
                self.write(self.a, name, *ops)
            self.everywhere(name, {"gold": 7})

    def test_a_separated_region_gives_up_its_share_when_it_hears(self):
        name = fresh("bounded")
        self.write(self.a, name, NAME)
        self.spread(name)
        self.network.isolate(self.c.region)
        self.write(self.a, name, drop())
        wait_for("only the share of the separated region is left", lambda: self.a.state(name).get("gold") == 30)
        self.assertEqual(self.c.state(name)["gold"], 90)
        self.heal()
        self.everywhere(name, {"name": "Ada"})
        self.write(self.c, name, add(4))
        self.everywhere(name, {"name": "Ada", "gold": 4})


if __name__ == "__main__":
    unittest.main()
