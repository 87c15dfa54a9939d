"""Timers through the API. tests/simulation/test_timers.c covers races, faults and lateness in virtual time.

usage: test_timers.py GLOBALSTATE"""
import json
import os
import sqlite3
import sys
import time
import unittest
from contextlib import closing

from support.builders import assign, increment
from support.cluster import REGIONS, Cluster, assert_equal_digests, assert_replicated
from support.players import listen, player, player_id, put_schema, receive_until, succeed
from support.postgres import Postgres
from support.standbys import LONG_LEASE, add_process, start_active, start_standby, wait_active
from support.waits import wait_for_progress

PROGRAM = sys.argv.pop(1)
EU, US, _ = REGIONS
DAY = 86_400_000
HOME = {"writes": "home"}
SET = """function run(ctx, a) -- strict: accept
  for i = 1, a.count or 1 do
    ctx.schedule(a.type or "hero", a.id, a.key or ("secret" .. i), a.action or "tick",
                 a.args or {id = a.id}, a.at or ctx.now + a.delay)
  end
end"""
TICK = """function run(ctx, a)
  ctx.change("hero", a.id, {{op = "increment", path = "/ticks", by = 1}})
  if (a.more or 0) > 0 then
    local next = {id = a.id, more = a.more - 1, pause = a.pause}
    ctx.schedule("hero", a.id, "secret1", "tick", next, a.pause and ctx.now + a.pause or 0)
  end
  return ctx.player
end"""


def define(node, name, body, **more):
    source = body if body.startswith("function") else f"function run(ctx, a) {body} end"
    succeed(node.call("PUT", "/actions/" + name, {"source": source, **more}))


def give_homes(node, type, **schema):
    put_schema(node, type, {**HOME, **schema})
    wait_for_progress("homes", lambda: node.call("GET", f"/state/{type}/x/home").json.get("agreed"))


def install(node):
    give_homes(node, "hero", access={"read": ["*"]})
    define(node, "set", SET, players=True)
    define(node, "tick", TICK)


def try_schedule(node, id, delay=DAY, bearer=None, **more):
    return node.call("POST", "/actions/set", {"id": id, "delay": delay, **more}, None, bearer)


def schedule(node, id, delay=DAY, type="hero", **more):
    succeed(node.call_linked("PATCH", f"/state/{type}/{id}", {"ops": [assign("/name", id)]}))
    return succeed(try_schedule(node, id, delay, type=type, **more)).json


def timers(node, id, type="hero"):
    return succeed(node.call("GET", f"/timers?type={type}&id={id}")).json["items"]


def wait_done(node, id, type="hero"):
    wait_for_progress(lambda: f"the end of {timers(node, id, type)}", lambda: not timers(node, id, type))


def wait_error(node, id, type="hero", after=0):
    return wait_for_progress("a failure", lambda: [t for t in timers(node, id, type) if t["failures"] > after])[0]


def events(node, id):
    return succeed(node.call("GET", "/events/hero/" + id)).json["events"]


def roll_back(node, id, type="hero", **goal):
    """Returns the changes of timers, on which the preview and the event must agree."""
    plan, event = (succeed(node.call("POST", f"/state/{type}/{id}/rollback{query}", goal)).json
                   for query in ("?dryRun=true", ""))
    assert plan.get("timers") == event.get("timers") and "gs.expiresAt" not in json.dumps(plan), (plan, event)
    return changes(event)


def changes(event):
    return [f"{timer['change']} {timer['key']}" for timer in event.get("timers", [])]


def problems(node):
    return [problem["code"] for problem in node.call("GET", "/health").json["problems"]]


class OneRegion(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cluster = Cluster(PROGRAM, regions=(EU,))
        cls.addClassCleanup(cluster.close)
        cls.node = cluster[EU]
        install(cls.node)

    def test_an_id_that_waits_for_a_timer_names_it(self):
        node = self.node
        define(node, "open", """ctx.change("hero", "lobby", {{op = "set", path = "/n", value = 1},
                                                             {op = "expire", inSeconds = 1}})
                                ctx.schedule("hero", "lobby", "reminder", "remind", {}, ctx.now + 500)""")
        succeed(node.call("POST", "/actions/open", {}))
        wait_for_progress("the expiry", lambda: node.call("GET", "/state/hero/lobby").status == 404)
        answer = node.call("PUT", "/state/hero/lobby", {"n": 2}, {"Wait": "0"})
        self.assertEqual((answer.status, answer.json["code"]), (503, "overloaded"))
        self.assertIn("until the action remind has run for its timer reminder", answer.json["detail"])
        define(node, "remind", "")
        wait_for_progress("the reuse", lambda: node.call("PUT", "/state/hero/lobby", {"n": 2}).status == 201)

    def test_a_recurring_timer_runs_for_its_player_despite_a_ban(self):
        schedule(self.node, "ada", 50, action="late", args={"id": "ada", "more": 2}, bearer=player("ada"))
        succeed(self.node.call("POST", "/subjects/player:ada/ban", {"reason": "test"}))
        define(self.node, "late", TICK)
        wait_done(self.node, "ada")
        self.assertEqual(self.node.state("hero/ada"), {"name": "ada", "ticks": 3})
        self.assertEqual([(e["eventType"], e["actor"], e["data"]["result"], e["metadata"]["player"])
                          for e in events(self.node, "ada")[2:]],
                         [(name, "gs.timer", player_id("ada"), player_id("ada")) for name in ("late", "tick", "tick")])

    def test_no_state_shows_or_accepts_a_timer(self):
        node, path = self.node, "/state/hero/hid"
        node.write("hero/hid", assign("/name", "hid"))
        socket = listen(node, "bob", "hero/hid", content="changes")
        self.addCleanup(socket.close)
        socket.receive_snapshots("q")
        schedule(node, "hid")
        node.write("hero/hid", {"op": "expire", "inSeconds": 9999}, assign("/name", "last"))
        shown = [json.dumps(receive_until(socket, ['"op": "expire"']))]
        shown += [succeed(node.call("GET", target)).body.decode() for target in (
            path, path + "?fields=/gs.expiresAt", path + "?atVersion=3", path + "/conflicts", "/state/hero")]
        shown.append(node.call("GET", path + "/entries?path=/gs.expiresAt").body.decode())
        self.assertEqual([text for text in shown if "secret" in text], [])
        forged = {"k": [1, "tick", "", {"id": "hid"}]}
        define(node, "forge", 'ctx.change("hero", "hid", {{op = "unset", path = {"gs.expiresAt", "secret1"}}})')
        for response in (node.patch("hero/hid", assign("/gs.expiresAt/k", forged["k"])),
                         node.patch("hero/hid", assign("", {"gs.expiresAt": forged})),
                         node.call("PUT", path, {"gs.expiresAt": forged}), node.call("POST", "/actions/forge", {})):
            self.assertEqual(response.status, 422, response)
        self.assertEqual([timer["key"] for timer in timers(node, "hid")], ["secret1"])

    def test_rules_do_not_see_timers(self):
        give_homes(self.node, "strict", closed=True, fields={"/*": {"type": "register", "value": "string"}},
                   check='function check(before, after, event) if before then return "frozen" end end')
        schedule(self.node, "free", 0, type="strict")
        wait_done(self.node, "free", "strict")
        self.assertEqual(self.node.state("hero/free"), {"ticks": 1})
        self.node.write("strict/free", assign("/name", "other"), status=422)

    def test_the_history_names_timers_without_their_arguments(self):
        node = self.node
        define(node, "pair", 'ctx.change("hero", "other", {{op = "set", path = "/n", value = 1}})'
                             'ctx.schedule("hero", "told", "k", "tick", {pin = "private"}, 4102444800000)')
        node.write("hero/told", assign("/name", "told"))
        succeed(node.call("POST", "/actions/pair", {}))
        succeed(node.call("DELETE", "/state/hero/told"))
        named = [{"key": "k", "change": "set", "action": "tick", "dueAt": "2100-01-01T00:00:00.000Z"}]
        self.assertEqual([event.get("timers") for event in events(node, "told")],
                         [None, named, [{"key": "k", "change": "removed"}]])
        found = wait_for_progress("the index", lambda: node.call("GET", "/history?eventType=pair").json["events"])
        self.assertEqual([(len(c["ops"]), c.get("timers")) for c in found[0]["changes"]], [(1, None), (0, named)])
        self.assertNotIn(b"private", succeed(node.call("GET", "/state/hero/told/export")).body)
        succeed(node.call("POST", "/state/hero/told/erase", {"reason": "test"}))
        self.assertNotIn(b"timers", succeed(node.call("GET", "/history?eventType=pair")).body)

    def test_a_rollback_cancels_and_restores_timers(self):
        node, path = self.node, "/state/hero/kept"
        schedule(node, "kept", key="a", bearer=player("kim"))
        before = timers(node, "kept")
        same = {"key": "a", "at": before[0]["at"], "bearer": player("kim")}
        for more in ({"key": "b"}, {"at": 2 * same["at"]}, {"action": "x"}, {"args": {"n": 1}}, {"bearer": None}):
            event = succeed(try_schedule(node, "kept", **{**same, **more})).json["eventId"]
            self.assertEqual(roll_back(node, "kept", events=[event]), ["removed b" if "key" in more else "set a"])
            self.assertEqual(timers(node, "kept"), before)
        succeed(node.call("PUT", path, {}))
        self.assertEqual(timers(node, "kept"), before)
        self.assertEqual(roll_back(node, "kept", toVersion=2), [])
        for remove in (lambda: succeed(node.call("DELETE", path)),
                       lambda: succeed(node.call("DELETE", "/timers/hero/kept/a")),
                       lambda: roll_back(node, "kept", toVersion=1), lambda: roll_back(node, "kept", toVersion=0)):
            for by_id in (False, True):
                remove()
                last = events(node, "kept")[-1]
                self.assertEqual((timers(node, "kept"), changes(last)), ([], ["removed a"]))
                goal = {"events": [last["eventId"]]} if by_id else {"toVersion": 2}
                self.assertEqual(roll_back(node, "kept", **goal), ["set a"])
                self.assertEqual((node.state("hero/kept"), timers(node, "kept")), ({"name": "kept"}, before))

    def test_a_rollback_restores_the_timers_that_ended_with_the_last_field(self):
        schedule(self.node, "void")
        self.node.write("hero/void", {"op": "unset", "path": "/name"}, status=204)
        succeed(self.node.call("POST", "/state/hero/void/rollback", {"toVersion": 2}))
        self.assertEqual(len(timers(self.node, "void")), 1)

    def test_a_restored_timer_fires_again_once_it_can(self):
        node = self.node
        for id, faulty in (("fired", TICK.replace("by = 1", "by = 50")), ("skipped", 'ctx.reject("no")')):
            define(node, id, faulty)
            schedule(node, id, 0, action=id)
            wait_done(node, id)
            run = events(node, id)[-1]
            self.assertEqual((run["actor"], changes(run)), ("gs.timer", ["removed secret1"]))
            succeed(node.call("DELETE", "/actions/" + id))
            succeed(node.call("POST", "/rollback?dryRun=true", {"events": [run["eventId"]]}))
            self.assertEqual(roll_back(node, id, events=[run["eventId"]]), ["set secret1"])
            self.assertEqual(wait_error(node, id)["lastError"]["code"], "not_found")
            define(node, id, TICK)
            wait_done(node, id)
            self.assertEqual(node.state("hero/" + id)["ticks"], 1)

    def test_every_way_to_remove_a_timer(self):
        node = self.node
        define(node, "cancel", 'ctx.cancel("hero", a.id, "secret1") ctx.cancel("hero", a.id, "absent")')
        define(node, "renew", 'ctx.delete("hero", a.id) ctx.change("hero", a.id, {{op="set", path="/n", value=1}})')
        total = node.call("GET", "/timers").json["total"]
        for id, request in {"r1": ("POST", "/actions/cancel", {"id": "r1"}),
                            "r2": ("POST", "/actions/renew", {"id": "r2"}),
                            "r3": ("DELETE", "/timers/hero/r3/secret1"),
                            "r4": ("DELETE", "/state/hero/r4"),
                            "r5": ("POST", "/state/hero/r5/erase", {"reason": "test"}),
                            "r6": ("PATCH", "/state/hero/r6", {"ops": [{"op": "unset", "path": "/name"}]}),
                            "r7": ("PATCH", "/state/hero/r7", {"ops": [{"op": "expire", "at": "2020-01-01T00:00:00Z"}]})
                            }.items():
            schedule(node, id)
            succeed(node.call(*request))
            self.assertEqual(timers(node, id), [], id)
            self.assertIn(node.call("DELETE", f"/timers/hero/{id}/secret1").status, (404, 410), id)
        wait_for_progress("the count", lambda: node.metric("gs_timers") == total)

    def test_more_timers_than_one_event_can_remove(self):
        node = self.node
        define(node, "many", 'for i = 1, 200 do ctx.schedule("hero", a.id, a.key .. i, "tick", nil, ctx.now * 2) end')
        total = node.call("GET", "/timers").json["total"]
        for id in ("deleted", "expired"):
            node.write("hero/" + id, assign("/name", id))
            for batch in range(50):
                succeed(node.call("POST", "/actions/many", {"id": id, "key": f"{batch:0120}."}))
        succeed(node.call("DELETE", "/state/hero/deleted"))
        node.write("hero/expired", {"op": "expire", "at": "2020-01-01T00:00:00Z"})
        for id in ("deleted", "expired"):
            wait_for_progress("a new aggregate", lambda: node.patch("hero/" + id, assign("/n", 1)).status == 200)
            self.assertEqual(node.call("POST", f"/state/hero/{id}/rollback", {"toVersion": 51}).json.get("code"),
                             "too_large")
            self.assertEqual(node.state("hero/" + id), {"n": 1})
        self.assertEqual(node.call("GET", "/timers").json["total"], total)

    def test_a_timer_of_a_new_aggregate_deletes_it(self):
        define(self.node, "end", 'ctx.delete("hero", a.id)')
        define(self.node, "spawn", 'local id = ctx.create("hero", {}) ctx.schedule("hero", id, "k", "end", {id=id}, 0)'
                                   " return id")
        id = succeed(self.node.call("POST", "/actions/spawn", {})).json["result"]
        wait_done(self.node, id)
        self.assertEqual([event["eventType"] for event in events(self.node, id)], ["spawn", "end"])
        self.assertEqual(self.node.call("GET", "/state/hero/" + id).status, 404)

    def test_the_aggregate_of_a_new_timer_must_exist_after_the_event(self):
        node = self.node
        steps = {"T": f'ctx.schedule("hero", a.id, "k", "tick", {{}}, ctx.now + {DAY})',
                 "S": 'ctx.change("hero", a.id, {{op = "set", path = "/n", value = 1}})',
                 "U": 'ctx.change("hero", a.id, {{op = "unset", path = "/m/a"}})', "D": 'ctx.delete("hero", a.id)'}
        for number, (paths, order, status, count) in enumerate((
                ("", "T", 422, 0), ("", "TS", 200, 1), ("/m/a", "UT", 422, 0), ("/m/a", "TU", 422, 0),
                ("/m/a", "UTS", 200, 1), ("/m/a /m/b", "UT", 200, 1), ("/m/a /z", "UT", 200, 1),
                ("/m/a", "TD", 200, 0), ("/m/a", "DT", 422, 0), ("/m/a", "DST", 200, 1))):
            id = f"order{number}"
            for path in paths.split():
                node.write("hero/" + id, assign(path, 1))
            define(node, "order", " ".join(steps[letter] for letter in order))
            response = node.call("POST", "/actions/order", {"id": id})
            self.assertEqual((response.status, len(timers(node, id))), (status, count), (paths, order, response))
            if status == 422:
                self.assertEqual(response.json["code"], "rule_failed")
                self.assertRegex(response.json["detail"], "cannot set (a|the) timer")

    def test_a_run_that_writes_nothing_uses_the_timer_up(self):
        require = 'ctx.change("hero", a.id, {{op="require", path="/name", equals="x", reason=%s}})'
        for name, body in {"rejects": 'ctx.reject("rejects")', "unchanged": "return 1",
                           "guard_failed": require % "nil", "requires": require % '"requires"'}.items():
            define(self.node, name, body)
            schedule(self.node, name, 0, action=name)
            wait_done(self.node, name)
            self.assertEqual([(e["eventType"], e["data"]) for e in events(self.node, name)[2:]],
                             [("gs.timer.skipped", {"key": "secret1", "action": name, "reason": name})])

    def test_a_failure_is_reported_until_the_action_is_fixed(self):
        node = self.node
        schedule(node, "sick", -120_000, action="cure")
        self.assertEqual(wait_error(node, "sick")["lastError"]["code"], "not_found")
        define(node, "cure", "return a.x.y")
        wait_for_progress("the new error", lambda: "line 1" in timers(node, "sick")[0]["lastError"]["detail"])
        wait_for_progress("the condition", lambda: "timers_overdue" in problems(node))
        self.assertEqual(node.call("GET", "/health/ready").status, 200)
        define(node, "cure", TICK)
        wait_done(node, "sick")
        self.assertEqual(node.state("hero/sick")["ticks"], 1)
        wait_for_progress("its end", lambda: "timers_overdue" not in problems(node))

    def test_timers_are_suspended_while_the_type_has_no_homes(self):
        node = self.node
        give_homes(node, "nomad")
        schedule(node, "n", 0, type="nomad", action="wander")
        put_schema(node, "nomad", {"writes": "anywhere"})
        self.assertEqual([roll_back(node, "n", "nomad", toVersion=version) for version in (1, 2)],
                         [["removed secret1"], ["set secret1"]])
        wait_for_progress("the reason", lambda: "writes" in wait_error(node, "n", "nomad")["lastError"]["detail"])
        define(node, "wander", TICK)
        self.assertIsNone(wait_error(node, "n", "nomad", timers(node, "n", "nomad")[0]["failures"])["home"])
        give_homes(node, "nomad")
        wait_done(node, "n", "nomad")
        self.assertEqual(node.state("hero/n"), {"ticks": 1})

    def test_bad_input_writes_nothing(self):
        self.node.write("hero/bad", assign("/name", "bad"))
        define(self.node, "typed", "", args={"count": {"value": "integer"}})
        for words, more in (('"writes":"home"', {"type": "plain"}), ("key", {"key": "a/b"}), ("key", {"key": ""}),
                            ("key", {"key": ".."}), ("key", {"key": "k" * 129}), ("action", {"action": "gs.x"}),
                            ("1970", {"at": 2 ** 62}), ("schedule", {"at": -1}), ("schedule", {"at": "soon"}),
                            ('"typed": /count: ', {"action": "typed", "args": {"count": "1"}}),
                            ('"typed": /cuont: ', {"action": "typed", "args": {"cuont": 1}}),
                            ("16384 bytes", {"args": {"a": "x" * 17000}})):
            response = try_schedule(self.node, **{"id": "bad", **more})
            self.assertEqual((response.status, response.json.get("code")), (422, "rule_failed"), response)
            self.assertRegex(response.json["detail"], "^line [34]: .*" + words)
        self.assertEqual(len(events(self.node, "bad")), 1)
        for method, target in (("GET", "/timers?id=bad"), ("GET", "/timers?type=" + "t" * 500),
                               ("GET", "/timers?limit=0"), ("DELETE", "/timers/hero/bad/a%20b")):
            self.assertEqual(self.node.call(method, target).status, 400, target)

    def test_a_likely_mistake_gets_a_warning(self):
        self.assertNotIn("warning", schedule(self.node, "warned", at=0))
        for name, at in (("small", 60), ("delay", 60_000), ("seconds", int(time.time()) + 3600)):
            self.assertIn("1970", schedule(self.node, name, at=at)["warning"])
            wait_done(self.node, name)
            self.assertEqual(self.node.state("hero/" + name)["ticks"], 1)
        self.assertNotIn("warning", schedule(self.node, "warned", action="tcik", bearer=player("ada")))
        response = self.node.call("POST", "/actions/set?dryRun=true", {"id": "warned", "delay": DAY, "action": "tcik"})
        self.assertRegex(response.json["warning"], '"secret1".*tcik')

    def test_outdated_arguments_are_a_failure_that_names_them(self):
        schedule(self.node, "old", 0, action="changed")
        define(self.node, "changed", "", args={})
        wait_for_progress("the name", lambda: "/id: " in wait_error(self.node, "old")["lastError"]["detail"])
        wait_for_progress("the count", lambda: self.node.metric('gs_action_failures_total{action="changed"}'))
        self.assertEqual(self.node.metric('gs_action_rejections_total{action="changed"}'), 0)
        succeed(self.node.call("DELETE", "/timers/hero/old/secret1"))

    def test_an_erasure_cancels_the_timers_of_its_player(self):
        node = self.node
        schedule(node, "guild", key="other", bearer=player("stays"))
        schedule(node, "guild", key="own", args={"note": "private"}, bearer=player("leaves"))
        for target, keys in (("/state/hero/guild", ["other", "own"]), ("/subjects/player:leaves", ["own"])):
            exported = succeed(node.call("GET", target + "/export")).json["timers"]
            self.assertEqual([timer["key"] for timer in exported], keys)
        succeed(node.call("POST", "/subjects/player:leaves/erase", {}))
        self.assertEqual([timer["key"] for timer in timers(node, "guild")], ["other"])
        last = wait_for_progress("the record", lambda: [e for e in events(node, "guild") if e["actor"] == "gs.timer"])
        self.assertEqual([(e["data"], e.get("metadata")) for e in last],
                         [({"key": "own", "action": "tick", "reason": "erased"}, None)])
        node.write("hero/guild", assign("/name", "renamed"))
        self.assertEqual(roll_back(node, "guild", toVersion=last[0]["version"] - 1), [])
        self.assertNotIn("private", json.dumps([timers(node, "guild"), events(node, "guild")]))
        schedule(node, "guild", 0, key="returned", bearer=player("leaves"))
        wait_for_progress("the run of a later timer", lambda: node.state("hero/guild").get("ticks"))

    def test_timers_count_toward_the_size_budget(self):
        give_homes(self.node, "small", access={"read": ["*"], "maxBytes": 2048})
        more = {"type": "small", "args": {"pad": "x" * 800}, "bearer": player("eve")}
        for key in "abab":
            schedule(self.node, "s", key=key, **more)
        self.assertEqual(try_schedule(self.node, "s", key="c", **more).json.get("code"), "too_large")


class Tools(unittest.TestCase):
    def test_the_commands_report_pending_timers(self):
        with Cluster(PROGRAM, regions=(EU,)) as cluster:
            node = cluster[EU]
            install(node)

            def run(*words):
                return cluster.run(*words, "--url", f"http://127.0.0.1:{node.http_port}",
                                   "--token-file", cluster.token_file)

            schedule(node, "a")
            self.assertEqual(run("split", "--check", "2").returncode, 0)
            schedule(node, "a", key="far", args={"id": "d"})  # CRC-32 separates the two ids
            schedule(node, "a", key="unknown", action="later")
            done = run("split", "--check", "2", "--json")
            report = json.loads(done.stdout)
            self.assertEqual((done.returncode, report["timers"], report["undeterminedTimers"]), (1, 3, 1))
            self.assertEqual([(each["action"], [place["aggregateId"] for place in each["example"]])
                              for each in report["crossShardTimers"]], [("tick", ["a", "d"])])
            self.assertIn("tick: 1 timer, for example on hero/a", run("split", "--check", "2").stdout)
            self.assertIn("pending timers", run("export-state", "--type", "hero").stderr)
            self.assertNotIn("timers", run("export-state", "--type", "other").stderr)
            self.assertEqual(run("export", "hero/a").stdout.count('{"timer":'), 3)


class Budgets(unittest.TestCase):
    def test_a_player_pays_for_timers_and_their_successors_wait(self):
        with Cluster(PROGRAM, regions=(EU,), GS_PLAYER_WRITE_BYTES="4096") as cluster:
            node = cluster[EU]
            install(node)
            schedule(node, "a", 0, args={"id": "a", "more": 100, "pause": 10}, bearer=player("eve"))
            wait_for_progress("a pause", lambda: timers(node, "a")[0]["at"] > time.time() * 1000 + 30_000)
            self.assertLess(node.state("hero/a")["ticks"], 20)
            self.assertEqual(try_schedule(node, "a", key="k", bearer=player("eve")).status, 429)
            succeed(try_schedule(node, "a", key="k", bearer=player("ada")))


class Restarts(unittest.TestCase):
    DUE = ("d1", "d2", "d3")
    CHECKPOINTS = "SELECT count(DISTINCT id) FROM {}.aggregate_states WHERE type = 'hero' AND version = 2"

    def fill(self, node, is_checkpointed):
        """The due timers fail, because their action does not exist yet."""
        install(node)
        for id in ("a", "a-b", "c"):
            schedule(node, id, count=3)
        for id in self.DUE:
            schedule(node, id, 0, count=200, action="later")
        self.first_page = node.call("GET", "/timers?limit=2").json
        for i in range(40):  # memory pressure causes checkpoints
            node.write(f"filler/{i}", assign("/text", "x" * 60000))
        wait_for_progress("the checkpoints", is_checkpointed, 90)

    def check(self, node):
        define(node, "later", TICK)
        wait_for_progress("the due timers", lambda: node.metric("gs_timers") == 9)
        self.assertEqual([node.state("hero/" + id)["ticks"] for id in self.DUE], [200] * 3)
        page, items = self.first_page, self.first_page["items"]
        while page["next"]:
            page = succeed(node.call("GET", "/timers?limit=2&cursor=" + page["next"])).json
            items += page["items"]
        self.assertEqual([(item["aggregateId"], item["key"]) for item in items],
                         [(id, f"secret{i}") for id in ("a-b", "a", "c") for i in (1, 2, 3)])
        self.assertEqual(len(timers(node, "a")), 3)

    def test_sqlite_restart_with_evicted_aggregates(self):
        with Cluster(PROGRAM, regions=(EU,), GS_L1_BYTES="1048576") as cluster:
            node = cluster[EU]
            with closing(sqlite3.connect(os.path.join(node.directory, "data", "globalstate.db"))) as database:
                self.fill(node, lambda: database.execute(self.CHECKPOINTS.format("main")).fetchall() == [(6,)])
            node.kill()
            node.start()
            self.check(node)

    def test_a_timer_precedes_the_expiries_that_passed_during_a_stop(self):
        with Cluster(PROGRAM, regions=(EU,)) as cluster:
            node = cluster[EU]
            install(node)
            define(node, "settle", 'local n = ctx.read("hero", "lot").n + ctx.read("bid", "b").n '
                                   'ctx.change("hero", "ada", {{op = "increment", path = "/gold", by = n}})')
            define(node, "list", 'local ops = {{op = "set", path = "/n", value = 2}, {op = "expire", inSeconds = 2}} '
                                 'ctx.change("hero", "lot", ops) ctx.change("bid", "b", ops) '
                                 'ctx.schedule("hero", "lot", "end", "settle", {}, ctx.now + 2000) '
                                 f'ctx.schedule("hero", "lot", "late", "tick", {{}}, ctx.now + {DAY})')
            succeed(node.call("POST", "/actions/list", {}))
            expired = time.time() + 2.1
            node.kill()
            wait_for_progress("the expiry time", lambda: time.time() > expired)
            node.start()
            wait_for_progress("the deletion", lambda: node.patch("hero/lot", assign("/new", 1)).status == 200)
            self.assertEqual((node.state("hero/ada"), node.state("hero/lot")), ({"gold": 4}, {"new": 1}))
            self.assertEqual([event["data"] for event in events(node, "lot") if event["eventType"] == "gs.expired"],
                             [{"skippedTimers": [{"key": "late", "action": "tick", "reason": "expired"}]}])

    def test_a_deletion_waits_for_a_deployment_or_an_operator(self):
        with Cluster(PROGRAM, regions=(EU,)) as cluster:
            node = cluster[EU]
            install(node)
            give_homes(node, "lot")
            define(node, "list", 'ctx.change(a.type, a.id, {{op = "set", path = "/n", value = 2}, '
                                 '{op = "expire", inSeconds = 1}}) '
                                 'ctx.schedule(a.type, a.id, "end", a.action, a, ctx.now + 900)')
            settle = 'ctx.change("hero", "ada", {{op = "increment", path = "/gold", by = ctx.read(a.type, a.id).n}})'
            lots = [("hero", "args", "changed"), ("hero", "erased", "none"), ("hero", "removed", "none"),
                    ("lot", "homeless", "later")]
            for type, id, action in lots:
                succeed(node.call("POST", "/actions/list", {"type": type, "id": id, "action": action}))
            define(node, "changed", "", args={})
            put_schema(node, "lot", {})

            def failures():
                return [timer["failures"] for timer in node.call("GET", "/timers").json["items"]]

            wait_for_progress("the retries", lambda: min(failures()) >= 2)
            self.assertEqual(len(failures()), len(lots))
            self.assertEqual(node.call("GET", "/state/hero/removed").status, 404)
            self.assertEqual(node.call("DELETE", "/timers/hero/removed/end").status, 204)
            wait_for_progress("the deletion", lambda: events(node, "removed")[-1]["eventType"] == "gs.expired")
            succeed(node.call("POST", "/state/hero/erased/erase", {"reason": "request"}))
            define(node, "changed", settle)
            define(node, "later", settle)
            give_homes(node, "lot")
            wait_for_progress("the timers", lambda: not failures())
            self.assertEqual(node.state("hero/ada"), {"gold": 4})

    def test_postgres_standby_takes_over(self):
        with Postgres() as server, Cluster(PROGRAM, regions=(EU,), start=False, GS_L1_BYTES="1048576", GS_STANDBY="on",
                                           GS_LEASE=LONG_LEASE, DATABASE_URL=server.url()) as cluster:
            node = start_active(cluster[EU])
            self.fill(node, lambda: server.query(self.CHECKPOINTS.format("global_state")) == [["6"]])
            standby = start_standby(add_process(node, "b"))
            node.stop()
            self.check(wait_active(standby))


class TwoRegions(unittest.TestCase):
    def test_timers_fire_once_while_the_home_moves(self):
        with Cluster(PROGRAM, regions=(EU, US)) as cluster:
            cluster.wait_converged()
            install(cluster[EU])
            schedule(cluster[EU], "a", key="distant")
            cluster.wait_converged()
            schedule(cluster[US], "a", 0, args={"id": "a", "more": 39})
            for region in (EU, US) * 3:
                succeed(cluster[region].call_linked("PATCH", "/state/hero/a", {"ops": [increment("/moves", 1)]},
                                                    {"Wait": "10000"}))
            wait_for_progress("the removal", lambda: cluster[EU].call("DELETE", "/timers/hero/a/distant").status == 204)
            wait_done(cluster[EU], "a")
            assert_replicated("hero/a", {"name": "a", "ticks": 40, "moves": 6}, *cluster)
            assert_equal_digests(*cluster)


if __name__ == "__main__":
    unittest.main()
