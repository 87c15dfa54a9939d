"""How the core executes a call: the functions of ctx, the event, the limits, and reruns for homes, rights and loads.

usage: test_execution.py GLOBALSTATE"""
import concurrent.futures
import datetime
import itertools
import sys
import time
import unittest
import urllib.parse

from support.builders import assign, event, increment, op
from support.calls import NUMBERS, Case, define, history
from support.cluster import Cluster, assert_equal_digests, assert_replicated
from support.forwarder import Network
from support.players import player, player_id, put_schema, succeed
from support.postgres import Postgres
from support.shard_cluster import id_in, shard_of
from support.standbys import LONG_LEASE, add_process, start_active, start_standby, wait_active
from support.waits import wait_for

PROGRAM = sys.argv.pop(1)
EU = "eu-west"
WITNESS = "ctx.change('witness', 'w', {add('/n', 1)}) "


class OneNode(Case):
    @classmethod
    def setUpClass(cls):
        cls.node = cls.enterClassContext(Cluster(PROGRAM, regions=(EU,), GS_PLAYER_AGGREGATE_BYTES="4096"))[EU]
        put_schema(cls.node, "presence", {"lifetime": {"kind": "volatile", "ttlSeconds": 3600}})
        put_schema(cls.node, "purse", {"fields": {"/gold": {"type": "bounded_counter", "min": 0},
                                                  "/tags": {"type": "set"}}})

    def assert_fails(self, body, code, words=""):
        """The call and its dry run fail, and an earlier change of the function is not written."""
        for query in ("?dryRun=true", ""):
            response = self.run_body(WITNESS + body, query=query)
            self.assert_problem(response, code, words)
        self.assertEqual(self.node.state("witness/w"), {})
        return response

    def test_the_event_and_its_rollback(self):
        ann = player_id("ann")
        self.node.write("hero/" + ann, increment("/boxes", 2))
        path = define(self.node, """local hero = ctx.read('hero', ctx.player)
            ctx.change('hero', ctx.player, {add('/boxes', -1)})
            local item = ctx.create('item', {kind = args.kind})
            ctx.change('hero', ctx.player, {set({'a/b'}, hero.boxes)})
            return item""", players=True)
        dry = succeed(self.node.call("POST", f"{path}?dryRun=true&player={ann}", {"kind": "gem"})).json
        self.assertEqual([change["aggregateId"] for change in dry["event"]["changes"]], [ann, dry["result"]])
        self.assertEqual(self.node.state("item/" + dry["result"]), {})
        real = succeed(self.node.call("POST", path, {"kind": "gem"}, bearer=player("ann"))).json
        self.assertRegex(real["result"], f"^{ann}::[0-9a-f]{{32}}$")
        self.assertNotEqual(real["result"], dry["result"])
        self.assertEqual(self.node.state("hero/" + ann), {"boxes": 1, "a/b": 2})
        [recorded] = history(self.node, "item/" + real["result"])
        self.assertEqual([recorded[name] for name in ("eventId", "eventType", "actor", "data", "metadata")], [
            real["eventId"], path.split("/")[2], "player:ann", {"args": {"kind": "gem"}, "result": real["result"]},
            {"player": ann}])
        succeed(self.node.call("POST", f"/state/hero/{ann}/rollback", {"events": [real["eventId"]]}))
        self.assertEqual(self.node.state("hero/" + ann), {"boxes": 2})

    def test_stored_in_is_capped_at_the_number_of_regions(self):
        path = define(self.node, "ctx.change('vault', 'v', {add('/n', 1)})", storedIn=2)
        succeed(self.node.call("POST", path, {}))
        succeed(self.node.call("POST", path, {}, {"Stored-In": "2"}))
        self.assertEqual(self.node.state("vault/v"), {"n": 2})
        for invalid in (0, -1, 1000, 1.5, "2", True, None):
            response = self.node.call("PUT", path, {"source": "function run() end", "storedIn": invalid})
            self.assertEqual((response.status, response.json["field"]), (400, "/storedIn"), invalid)

    def test_absent_aggregates_are_nil(self):
        for name in ("alive", "deleted", "erased", "expired"):
            self.node.write("ghost/" + name, assign("/n", 1))
        self.node.write("ghost/expired", op("expire", inSeconds=1))
        self.node.write("presence/p", assign("/n", 2))
        succeed(self.node.call("DELETE", "/state/ghost/deleted"))
        succeed(self.node.call("POST", "/state/ghost/erased/erase", {"reason": "test"}))
        wait_for("the expiry", lambda: not self.node.state("ghost/expired"))
        self.assertEqual(self.result("""local seen = {volatile = ctx.read('presence', 'p')}
            for _, id in ipairs({'alive', 'deleted', 'erased', 'expired', 'unborn'}) do
                seen[id] = ctx.read('ghost', id) or ctx.entries('ghost', id, '', {})
            end
            return seen"""), {"alive": {"n": 1}, "volatile": {"n": 2}})
        self.assert_fails("ctx.change('ghost', 'erased', {set('/n', 2)})", "erased")

    def test_renamed_fields(self):
        self.node.write("old/a", increment("/gold", 5))
        put_schema(self.node, "old", {"fields": {"/coins": {"type": "counter", "was": "/gold"}}})
        self.result("ctx.change('old', 'a', {add('/coins', ctx.read('old', 'a').coins)})")
        self.assertEqual(self.node.state("old/a")["coins"], 10)

    def test_creations_changes_and_deletions_combine(self):
        made = self.result("""local id = ctx.create('purse', {gold = 5, tags = {'a'}}, 'p-')
            ctx.change('purse', id, {add('/gold', -2), {op = 'add', path = '/tags', value = 'b'}})
            local brief = ctx.create('purse', {gold = 1})
            ctx.delete('purse', brief)
            return {id, brief, ctx.create('purse', {gold = 7})}""")
        self.assertEqual([self.node.state("purse/" + name) for name in made],
                         [{"gold": 3, "tags": ["a", "b"]}, {}, {"gold": 7}])
        guarded = "ctx.change('purse', args.id, {{op = 'require', path = '/gold', max = 3, reason = 'full'}}) " \
            "ctx.delete('purse', args.id)"
        self.assertEqual(self.run_body(guarded, {"id": made[2]}).json["reason"], "full")
        self.result(guarded, {"id": made[0]})
        self.assertEqual(self.node.call("GET", "/state/purse/" + made[0]).status, 404)
        self.result("ctx.delete('purse', args.id) ctx.change('purse', args.id, {set('/n', 1)})", {"id": made[2]})
        self.assertEqual(self.node.state("purse/" + made[2]), {"n": 1})

    def test_only_a_call_that_wrote_records_its_key(self):
        path, key = define(self.node, "ctx.delete('note', 'n') return ctx.random(1 << 40)"), {"Idempotency-Key": "k"}
        self.assertNotIn("eventId", succeed(self.node.call("POST", path, {}, key)).json)
        self.node.write("note/n", assign("/n", 1))
        first = succeed(self.node.call("POST", path, {}, key)).json
        self.assertEqual(self.node.state("note/n"), {})
        succeed(self.node.call("DELETE", path))
        self.assertEqual(self.node.call("POST", path, {}, key).json, first)

    def test_entries_match_the_route(self):
        self.node.write("ladder/l", *(op("score", "/board", member=f"m{i}", to=i) for i in range(150)),
                        op("append", "/chat", values=list(range(9))), assign("/map", {"1": 2, "b": {"c": []}}))
        path = define(self.node, "return ctx.entries('ladder', 'l', args.path, args.query)")
        cursor = self.node.call("GET", "/state/ladder/l/entries?path=/board&top=2").json["cursor"]
        queries = [{}, {"top": 3}, {"around": "m70"}, {"around": 1, "n": 1}, {"members": ["m3", "b", "m9"]},
                   {"members": "m1,m2"}, {"from": 2, "limit": 2}, {"last": 2}, {"since": 0}, {"top": 2, "order": "asc"},
                   {"minScore": 4, "maxScore": 6}, {"top": 2, "cursor": cursor}, {"top": 0}, {"limit": 1001},
                   {"from": 0}, {"top": 1, "last": 1}, {"since": "0", "order": "asc"}, {"order": "up"}, {"top": "x"}]
        for field, query in itertools.product(("/board", "/chat", "/map", "/map/1", "/none", "x"), queries):
            text = {name: ",".join(value) if isinstance(value, list) else value for name, value in query.items()}
            if not query.keys() & {"limit", "top", "last", "around", "members", "cursor"}:
                text["limit"] = 1000  # An action then gets all entries.
            wanted = self.node.call("GET", "/state/ladder/l/entries?" + urllib.parse.urlencode({"path": field, **text}))
            got = self.node.call("POST", path, {"path": field, "query": query}).json
            page = wanted.json if wanted.status == 200 else "rule_failed"
            self.assertEqual(got.get("result", got.get("code")), page, (field, query))
        entry = self.result("return ctx.entries('ladder', 'l', '/chat', {last = 1, timeMs = true}).entries[1]")
        self.assertEqual(entry["timeMs"], round(datetime.datetime.fromisoformat(entry["time"]).timestamp() * 1000))
        self.assertEqual(self.result("return #ctx.entries('ladder', 'l', '/board', {members = {}}).entries"), 0)

    def test_an_impossible_id_names_nothing(self):
        for id in ("''", "'a b'", "'é'", "('é'):sub(1, 1)", "('a'):rep(129)"):
            self.assertEqual(self.result(f"""return {{ctx.read('t', {id}) == nil, ctx.used('t', {id}, 'n'),
                                                     ctx.entries('t', {id}, '/a') == nil}}"""), [True, False, True])
        for body, words in (("ctx.read('t t', '')", "must be 1 to"), ("ctx.read('t', nil)", "not nil")):
            self.assert_fails(body, "rule_failed", words)

    def test_an_expiry_can_be_in_milliseconds(self):
        expire = "ctx.change('shield', 's', {{set('/on', true), {{op = 'expire', at = {}}}}})".format
        for at, seconds in (("4102444800001", "00.001"), ("4102444800000 + 1.5 * 1000", "01.500")):
            self.result(expire(at))
            shield = self.node.call("GET", "/state/shield/s").json
            self.assertEqual(shield["expiresAt"], f"2100-01-01T00:00:{seconds}Z")
        for at in ("60000", "ctx.now // 1000", "-1", "1 << 62"):
            self.assert_fails(expire(at), "rule_failed", "milliseconds since 1970")

    def test_mistakes_write_nothing(self):
        for body, words in (("ctx.read('witness', 'w')", "after changing"),
                            ("ctx.entries('witness', 'w', '', {})", "after changing"),
                            ("ctx.read('gs.action', 'a0')", "reserved"), ("ctx.delete('gs.schema', 'x')", "reserved"),
                            ("ctx.create('gs.ban', {})", "reserved"), ("ctx.delete('t', 'a/b')", "the id must"),
                            ("ctx.create('', {})", "the type must"), ("ctx.create('t', {}, 'a b')", "the prefix"),
                            ("ctx.change('t', 'a', {{op = 'fly', path = '/n'}})", "/ops/0/op"),
                            ("ctx.entries('t', 'a', '/b', {season = 1})", "season"),
                            ("for i = 1, 256 do ctx.delete('t', 'i' .. i) end", "256 aggregates")):
            self.assertEqual(self.assert_fails("\n" + body, "rule_failed", words).json["line"], 2)
        self.assert_fails("ctx.change('presence', 'q', {set('/n', 1)})", "volatile_type")
        self.assert_fails("ctx.change('purse', 'q', {add('/gold', -1)})", "insufficient_rights")
        self.assert_fails("local t = 1 for i = 1, 15 do t = {t} end return t", "rule_failed", "nested")

    def test_rules_and_budgets_apply(self):
        put_schema(self.node, "ruled", {
            "fields": {"/xp": {"type": "counter", "maxGain": {"by": 10, "perSeconds": 3600}}},
            "check": "function check(before, after, event) if event.data.result == 13 then return 'unlucky' end end"})
        self.result("ctx.change('ruled', 'a', {add('/xp', 9)})")
        self.assert_fails("ctx.change('ruled', 'a', {add('/xp', 2)})", "rule_violated")
        self.assert_fails("ctx.change('ruled', 'a', {add('/xp', 1)}) return 13", "rule_violated", "unlucky")
        path = define(self.node, "ctx.change('bag', 'b', {set('/text', string.rep('x', 5000))})", players=True)
        self.assert_problem(self.node.call("POST", path, {}, bearer=player("bob")), "too_large")
        succeed(self.node.call("POST", path, {}))

    def test_the_work_of_a_call_is_bounded(self):
        put_schema(self.node, "slow", {"check": "function check() for i = 1, 60000 do end end"})
        self.result("ctx.create('slow', {n = 1})")
        self.assert_fails("for i = 1, 3 do ctx.create('slow', {n = 1}) end", "rule_failed", "checks")
        self.node.write("big/b", assign("/map", {f"k{i}": i for i in range(20000)}), assign("/n", 1))
        self.result("ctx.change('big', 'b', {set('/map/k1', ctx.read('big', 'b').map.k7), set('/n', 2)})")
        self.assert_fails("ctx.delete('big', 'b')", "too_large")
        self.assert_fails("ctx.change('big', 'b', {{op = 'unset', path = '/map'}})", "too_large")
        self.assert_fails("for i = 1, 50 do ctx.entries('big', 'b', '/map', {from = 9000, limit = 100}) end",
                          "rule_failed", "steps")
        self.node.write("big/c", op("insert", "/list", index=0, values=list(range(1000))),
                        assign("/array", list(range(5000))), assign("/blob", "x" * 500000))
        self.result("ctx.change('big', 'c', {set('/blob', ''), {op = 'insert', path = '/list', index = 0, value = 1}})")
        self.assert_fails("local t = {} for i = 1, 600 do t[i] = -i end ctx.change('big', 'c', {set('/list', t)})",
                          "too_large")
        self.assert_fails("for i = 1, 50 do ctx.change('big', 'c', {{op = 'require', path = '/array', contains = 0}}) "
                          "end", "too_large")
        self.assert_problem(self.run_body(WITNESS, {"list": [1] * 20000}), "rule_failed", "values")
        self.assert_problem(self.run_body("ctx.create('big', args)", {f"k{i}": 1 for i in range(6000)}), "rule_failed")

    def test_only_a_large_leaderboard_cannot_be_reset(self):
        for name, count in ("small", 2000), ("large", 52000):
            for first in range(0, count, 1000):
                scores = [op("score", "/board", member=f"m{i}", to=i) for i in range(first, first + 1000)]
                response = self.node.patch(f"ladder/{name}", *scores, headers={"Prefer": "return=minimal"})
                self.assertLess(response.status, 300, response)
        self.result("ctx.change('ladder', 'small', {{op = 'reset', path = '/board', season = 1}})")
        self.assert_fails("ctx.change('ladder', 'large', {{op = 'reset', path = '/board', season = 1}})", "too_large")

    def test_erasure_removes_the_arguments_and_the_result(self):
        put_schema(self.node, "diary", {"personal": True})
        path = define(self.node, "ctx.change('diary', 'd', {set('/n', 1)}) return string.upper(args.text)")
        request = ("POST", path, {"text": "my-secret"}, {"Idempotency-Key": "diary"})
        written = succeed(self.node.call(*request)).json
        self.assertTrue(self.node.files_with(b"MY-SECRET"))
        succeed(self.node.call("POST", "/state/diary/d/erase", {"reason": "test"}))
        wait_for("the purge", lambda: not self.node.files_with(b"my-secret") + self.node.files_with(b"MY-SECRET"), 90)
        self.assertEqual(self.node.call(*request).json, {"eventId": written["eventId"], "resultGone": True})


class Deployments(Case):
    def start_with_evicted_links(self):
        self.node = self.enterContext(Cluster(PROGRAM, regions=(EU,), GS_L1_BYTES="1048576"))[EU]
        for first in range(0, 400, 100):
            succeed(self.node.call("POST", "/events", {"events": [
                event(f"link/{i}", assign("/next", i + 4), assign("/pad", "x" * 8000))
                for i in range(first, first + 100)]}))
        wait_for("eviction", lambda: self.node.metric("gs_cold_aggregates") > 250, 90)

    def test_evicted_aggregates_are_loaded(self):
        self.start_with_evicted_links()
        self.assertEqual(self.result("""local at = 0
            while at < 400 do
                ctx.change('link', tostring(at + 1), {add('/visits', 1)})
                at = ctx.read('link', tostring(at)).next
            end
            return ctx.entries('link', '2', '', {top = 1}).total"""), 2)
        wait_for("the loads are counted", lambda: self.node.metric("gs_cold_loads_total") > 50)
        self.assertEqual(self.node.metric("gs_cold_loads_blocking_total"), 0)
        self.assertEqual(self.node.state("link/1"), {"next": 5, "pad": "x" * 8000, "visits": 1})

    def test_a_chain_of_evicted_aggregates_costs_a_few_runs(self):
        """The state that the function reads first is rewritten while the call waits for loads."""
        self.start_with_evicted_links()
        path = define(self.node, """local board, at, sum = ctx.read('board', 'b'), 0, 0
            for _, entry in pairs(board.entries) do
                for i = 1, 50 do sum = sum + (board.entries['k' .. i] or entry).n end
                break
            end
            for name in pairs(board.entries) do
                local link = ctx.read('link', tostring(at))
                at = ctx.used('link', tostring(at + 1), name) and 0 or link.next
                sum = sum + #(board.entries[name] or {})
            end
            return at""")
        board = {"entries": {f"k{i}": {"n": i} for i in range(50)}}
        succeed(self.node.call("PUT", "/state/board/b", board))
        with concurrent.futures.ThreadPoolExecutor(1) as pool:
            call = pool.submit(self.node.call, "POST", path + "?dryRun=true", {})
            while not call.done():
                self.node.write("board/b", op("unset", "/entries"), assign("/entries", board["entries"]))
        cold = succeed(call.result()).json
        warm = succeed(self.node.call("POST", path + "?dryRun=true", {})).json
        self.assertEqual((cold["result"], warm["result"]), (200, 200))
        wait_for("the loads are counted", lambda: self.node.metric("gs_cold_loads_total") > 30)
        self.assertLess(cold["steps"], 6 * warm["steps"])

    def test_shards(self):
        self.node = self.enterContext(Cluster(PROGRAM, regions=(EU,), GS_SHARD="5/64"))[EU]
        self.headers = {"Shard": "5"}
        made = self.result("return {ctx.create('t', {}), ctx.create('t', {}, 'x:'), ctx.create('t', {}, args.tag)}",
                           {"tag": id_in(5, 64) + "::"})
        self.assertEqual([shard_of(name, 64) for name in made], [5, 5, 5])
        for body in ("ctx.read('t', args.id)", "ctx.delete('t', args.id)", "ctx.create('t', {}, args.id .. '::')"):
            self.assert_problem(self.run_body(body, {"id": id_in(6, 64)}), "cross_shard")

    def test_a_standby_replays_the_call_of_its_predecessor(self):
        server = self.enterContext(Postgres(max_connections=100))
        first = self.enterContext(Cluster(PROGRAM, regions=(EU,), start=False))[EU]
        first.extra.update(DATABASE_URL=server.url(), GS_STANDBY="on", GS_LEASE=LONG_LEASE, GS_HANDOVER_GRACE="0")
        second = start_standby(add_process(start_active(first), "b"))
        path = define(first, WITNESS + "return ctx.create('item', {})")
        request = ("POST", path, {}, {"Idempotency-Key": "k"})
        written = succeed(first.call(*request)).json
        self.assert_problem(second.call(*request), "standby")
        first.stop()
        wait_active(second)
        self.assertEqual(second.call(*request).json, written)
        self.assertNotEqual(succeed(second.call("POST", path, {})).json["result"], written["result"])
        self.assertEqual(second.state("witness/w"), {"n": 2})


class Regions(Case):
    def setUp(self):
        self.cluster = self.enterContext(Cluster(PROGRAM, network=Network(), GS_ACK_INTERVAL="200"))
        self.cluster.wait_linked()
        self.node = self.cluster[EU]
        put_schema(self.node, "hero", {"writes": "home", "fields": {"/gold": {"type": "bounded_counter", "min": 0}}})
        put_schema(self.node, "bank", {"fields": {"/gold": {"type": "bounded_counter", "min": 0}}})
        wait_for("homes", lambda: all(
            node.call("GET", "/state/hero/x/home").json.get("agreed") for node in self.cluster), 60)

    def call(self, node, path, **headers):
        """Repeats a call that ended early because another region was silent, which a busy machine can cause."""
        def attempt():
            began = time.monotonic()
            response = node.call("POST", path, {}, {"Wait": "10000", **headers})
            lacks_rights = response.json.get("reason") == "unreachable" and time.monotonic() - began < 10
            return not lacks_rights and "has been unreachable" not in response.json.get("detail", "") and response
        return wait_for("a response", attempt, 120)

    def test_contending_calls_are_linearizable(self):
        """The state selects the second aggregate, and the guard fails on a stale replica of that one."""
        path = define(self.node, """local turn = (ctx.read('hero', 'ann') or {turn = 0}).turn
            local other = 'p' .. turn % 3
            ctx.change('hero', other, {{op = 'require', path = '/n', min = turn // 3}, set('/n', turn // 3 + 1)})
            ctx.change('hero', 'ann', {set('/turn', turn + 1)})
            return turn""")
        self.cluster.wait_converged()
        self.cluster.network.delay_all(0.005)
        with concurrent.futures.ThreadPoolExecutor(6) as pool:
            turns = pool.map(lambda node: succeed(self.call(node, path)).json["result"], list(self.cluster) * 20)
            self.assertEqual(sorted(turns), list(range(60)))
        for name in ("p0", "p1", "p2"):
            assert_replicated("hero/" + name, {"n": 20}, *self.cluster)
        assert_equal_digests(*self.cluster)

    def test_a_retry_in_another_region_gets_its_key_with_the_home(self):
        path = define(self.node, "ctx.change('hero', 'a', {add('/n', 1)}) return ctx.random(1000000)")
        succeed(self.call(self.node, path))
        self.cluster.wait_converged()
        self.cluster.network.delay_all(0.2)
        first, retry = (succeed(self.call(node, path, **{"Idempotency-Key": "k"})) for node in list(self.cluster)[:2])
        self.assertEqual(retry.json, first.json)
        assert_replicated("hero/a", {"n": 2}, *self.cluster)

    def test_contending_calls_obtain_homes_and_rights(self):
        """Each call moves all the gold, whose rights the region of the previous call holds."""
        self.node.write("hero/a", increment("/gold", 9))
        path = define(self.node, """local by = ctx.read('hero', 'a').gold > 0 and 9 or -9
            ctx.change('hero', 'a', {add('/gold', -by)})
            ctx.change('hero', 'b', {add('/gold', by), add('/trades', 1)})""")
        self.cluster.wait_converged()
        self.cluster.network.delay_all(0.03)
        statuses = {node: [] for node in self.cluster}

        def trade(node):
            while min(map(len, statuses.values())) < 6:
                statuses[node].append(self.call(node, path).status)

        with concurrent.futures.ThreadPoolExecutor(9) as pool:
            list(pool.map(trade, list(self.cluster) * 3))
        trades = sum(statuses.values(), [])
        self.assertEqual(set(trades), {200})
        assert_replicated("hero/b", {"gold": len(trades) % 2 * 9, "trades": len(trades)}, *self.cluster)

    def test_a_player_cannot_refuse_a_roll_by_not_waiting_for_rights(self):
        eu, us, _ = self.cluster
        fine = define(eu, "ctx.change('bank', args.id, {add('/gold', -9 * ctx.random(1))})", players=True)

        def pays():
            """A stalled machine can miss the deadline, so each attempt has rights of its own."""
            id = f"fined{next(NUMBERS)}"
            eu.write("bank/" + id, increment("/gold", 9))
            self.cluster.wait_converged()
            return us.call("POST", fine, {"id": id}, {"Wait": "0"}, player("ada")).status == 200

        self.assertTrue(any(pays() for _ in range(10)))

    def test_an_action_declares_stored_in(self):
        eu, us, ap = self.cluster
        body = "ctx.change('vault', 'v', {add('/n', 1)}) return 7"
        two, three = define(eu, body, players=True, storedIn=2), define(eu, body, storedIn=3)
        arm = define(eu, f"""local id = ctx.create('hero', {{n = 1}})
            ctx.schedule('hero', id, 'k', '{three.split("/")[2]}', {{}}, 0)""")
        self.cluster.wait_converged()
        self.cluster.network.isolate(eu.region)
        once = {"Idempotency-Key": "k", "Wait": "50"}
        for _ in ("call", "replay"):
            self.assert_problem(eu.call("POST", two, {}, once, player("ada")), "not_yet_stored")
        self.assert_problem(eu.call("POST", two, {}, {"Stored-In": "1", "Wait": "0"}), "not_yet_stored")
        succeed(eu.call("POST", two + "?dryRun=true", {}))
        succeed(eu.call("POST", arm, {}))
        wait_for("the timer", lambda: eu.metric("gs_timers_fired_total") == 1)
        self.cluster.network.heal()
        self.assertEqual(succeed(eu.call("POST", two, {}, {**once, "Wait": "10000"}, player("ada"))).json["result"], 7)
        assert_replicated("vault/v", {"n": 3}, *self.cluster)
        ap.kill()
        succeed(self.call(eu, two))
        self.assertEqual(us.state("vault/v"), {"n": 4})
        self.assert_problem(eu.call("POST", two, {}, {"Stored-In": "3", "Wait": "50"}), "not_yet_stored", "not yet 3")
        self.assert_problem(eu.call("POST", three, {}, {"Stored-In": "2", "Wait": "50"}), "not_yet_stored", "not yet 3")

    def test_rights_outages_and_drains(self):
        eu, us, ap = self.cluster
        eu.write("bank/b", increment("/gold", 10))
        spend = define(eu, "ctx.change('bank', 'b', {add('/gold', -6)}) ctx.change('hero', 'ann', {add('/n', 1)})")
        mint = define(eu, "for i = 1, 8 do ctx.create('hero', {n = i}) end return ctx.read('hero', 'ann').n")
        self.cluster.wait_converged()
        spent = succeed(self.call(us, spend, **{"Stored-In": "3", "Idempotency-Key": "k"}))
        self.assertEqual(ap.state("bank/b"), {"gold": 4})
        self.assert_problem(self.call(us, spend), "insufficient_rights")
        self.assertEqual(self.call(eu, mint, **{"Causal-Token": spent.headers["causal-token"]}).json["result"], 1)
        self.cluster.network.isolate(ap.region)
        succeed(ap.call("POST", mint, {}))
        self.assert_problem(ap.call("POST", spend, {}), "home_unreachable")
        self.assert_problem(ap.call("POST", mint, {}, {"Stored-In": "2", "Wait": "0"}), "not_yet_stored")
        self.cluster.network.heal()
        wait_for("the drain", lambda: us.call("POST", "/cluster/drain").status == 200, 120)
        self.assert_problem(us.call("POST", mint, {}), "draining")
        self.assertEqual(us.call("POST", spend, {}, {"Idempotency-Key": "k"}).json, spent.json)


if __name__ == "__main__":
    unittest.main(verbosity=2)
