"""What only `serve --dev` has: players' tokens without keys, a clock, a seed, and a log of calls.

usage: test_dev_controls.py GLOBALSTATE
"""
import contextlib
import datetime
import json
import os
import pathlib
import subprocess
import sys
import tempfile
import unittest
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from typing import Any
from unittest import mock

from support.calls import ACCEPT
from support.cluster import Cluster, wait_for
from support.http_client import SECRET, Client, token
from support.players import player_id, succeed
from support.websocket import Closed, WebSocket

PROGRAM = os.path.abspath(sys.argv.pop(1))
HOUR = 3_600_000
DAY = 24 * HOUR
HERO = {"writes": "home", "access": {"read": ["id"]},
        "fields": {"/xp": {"type": "counter", "maxGain": {"by": 10, "perSeconds": 3600}}}}
ACTIONS = {
    "who": "return {player = ctx.player, now = ctx.now}",
    "change": 'ctx.change(args.type or "hero", args.id, args.ops)',
    "start": """ctx.change("hero", args.id, {{op = "set", path = "/since", value = ctx.now}})
      ctx.schedule("hero", args.id, "job", args.action or "job", args, ctx.now + args.every)
      return ctx.now""",
    "job": """local log = ctx.read("log", args.log) or {}
      local seen = args.watch and ctx.read(args.watch, args.log) ~= nil
      ctx.change("log", args.log, {{op = "increment", path = "/n", by = 1}, {op = "set",
        path = {"runs", (log.n or 0) % 100 + 1}, value = {args.id, ctx.now, ctx.random(1000000), seen}}})
      if (log.n or 0) + 1 < args.runs then ctx.schedule("hero", args.id, "job", "job", args, ctx.now + args.every) end
      """,
    "broken": 'print("tried", ctx.random(6)) error("no barn")',
    "roll": """local n = ctx.random(1000000000)
      if args.fail then error("unlucky") end
      return {n = n, id = ctx.create("loot", {n = n}, "loot-")}""",
    "price": 'print("item", args.item)\nlocal price = shop.price(args.item)\nreturn price',
}
SHOP = "return {price = function(item)\nreturn ({axe = {price = 5}})[item].price end}"


class Node:
    def __init__(self, port: int, log: pathlib.Path, bearer: str = "") -> None:
        self.port, self.log, self.bearer = port, log, bearer

    def call(self, method: str, path: str, body: Any = None, bearer: str | None = None) -> Any:
        with contextlib.closing(Client(self.port, timeout=120)) as client:
            return client.call(method, path, body, bearer=self.bearer if bearer is None else bearer)

    def act(self, name: str, bearer: str | None = None, **args: Any) -> Any:
        return succeed(self.call("POST", "/actions/" + name, args, bearer)).json["result"]

    def advance(self, ms: int) -> int:
        return int(succeed(self.call("POST", "/dev/clock", {"advanceMs": ms})).json["now"])

    def runs(self, log: str) -> list[list[Any]]:
        runs = succeed(self.call("GET", "/state/log/" + log)).json["state"]["runs"]
        return [runs[key] for key in sorted(runs, key=int)]

    def install(self) -> None:
        succeed(self.call("PUT", "/schema/hero", HERO))
        for name, body in ACTIONS.items():
            source = f'local shop = require("shop") function run(ctx, args) {ACCEPT}{body} end'
            succeed(self.call("PUT", "/actions/" + name, {"source": source, "lib": {"shop": SHOP},
                                                          "players": name != "change"}))


def environment(**settings: str) -> dict[str, str]:
    return {**{name: value for name, value in os.environ.items() if name.endswith("SAN_OPTIONS")},
            "SERVER_ADDR": "127.0.0.1:0", "GS_QUEUE_TARGET": "0", **settings}


@contextlib.contextmanager
def serve(**settings: str) -> Iterator[Node]:
    with tempfile.NamedTemporaryFile() as log, subprocess.Popen(
            [PROGRAM, "serve", "--dev"], env=environment(**settings), stdout=subprocess.PIPE, stderr=log,
            text=True) as process:
        assert process.stdout is not None
        try:
            port = int(process.stdout.readline().rsplit(":", 1)[1])
            node = Node(port, pathlib.Path(log.name), token() if "JWT_SECRET" in settings else "")
            wait_for("readiness", lambda: node.call("GET", "/health/ready").status == 200)
            yield node
        finally:
            process.terminate()
        assert process.wait() == 0, pathlib.Path(log.name).read_text()


class HeldClock(unittest.TestCase):
    def test_the_clock_can_be_set_and_held(self) -> None:
        with serve() as node:
            node.install()
            succeed(node.call("PUT", "/actions/now", {"source": "function run(ctx) ctx.read('t', 'a', 3) "
                                                                "return ctx.now end", "players": True}))

            def move(**body: Any) -> int:
                return int(succeed(node.call("POST", "/dev/clock", body)).json["now"])
            held = move(hold=True)
            self.assertEqual(node.act("now", "player:ada"), held)
            self.assertIn("now has a warning: line 1", node.log.read_text())
            start = move(time="2100-01-01T00:00:00Z")
            self.assertEqual(start, 4102444800000)
            node.act("start", id="held", log="held", every=HOUR, runs=2)
            succeed(node.call("PATCH", "/state/shield/s", {"ops": [
                {"op": "set", "path": "/on", "value": True}, {"op": "expire", "inSeconds": 1}]}))
            succeed(node.call("POST", "/dev/seed", {"seed": 1}))
            for advance, status in ((999, 200), (1, 404)):
                node.advance(advance)
                self.assertEqual(node.call("GET", "/state/shield/s").status, status)
            self.assertEqual(move(now=start + HOUR), start + HOUR)
            self.assertEqual((len(node.runs("held")), node.act("now")), (1, start + HOUR))
            for body in ({}, {"now": start}, {"time": "soon"}, {"now": 1 << 62}, {"hold": 1},
                         {"now": start + DAY, "advanceMs": 1}):
                self.assertEqual(node.call("POST", "/dev/clock", body).status, 400, body)
            move(hold=False)
            wait_for("the clock to run", lambda: start + HOUR < node.act("now") < start + 2 * HOUR)


def draw(node: Node, seed: int, tag: str, disturbs: bool) -> tuple[list[int], list[str]]:
    """Returns the draws of a player, a server and a timer, and the ids that were created."""
    succeed(node.call("POST", "/dev/seed", {"seed": seed}))
    rolls = []
    for bearer in ("player:ada", "", "player:ada"):
        predicted = node.act("roll?dryRun=true") if disturbs else None
        rolls.append(node.act("roll", bearer))
        assert predicted in (None, rolls[-1])
    if disturbs:
        node.act("start", id=tag + "-broken", every=1000, action="broken")
    node.act("start", id=tag, log=tag, every=HOUR, runs=2)
    node.advance(2 * HOUR)
    return [roll["n"] for roll in rolls] + [run[2] for run in node.runs(tag)], [roll["id"] for roll in rolls]


class OneNode(unittest.TestCase):
    node: Node

    @classmethod
    def setUpClass(cls) -> None:
        cls.node = cls.enterClassContext(serve(GS_PLAYER_WRITE_BYTES="50000"))
        cls.node.install()

    def test_player_tokens(self) -> None:
        node = self.node
        for bearer in ("player:ada", token("ada", "player", "any key"), token("ada", "openid email", exp=1)):
            self.assertEqual(node.act("who", bearer)["player"], player_id("ada"))
            self.assertEqual(node.call("POST", "/actions/change", {}, bearer).status, 403)
            self.assertEqual(node.call("POST", "/dev/clock", {"advanceMs": 1}, bearer).status, 403)
            self.assertEqual(node.call("GET", "/state/hero/bob", bearer=bearer).status, 403)
        for bearer in ("", "junk", "a.b.c", token("ada"), token("ada", "game/events:write")):
            me = node.call("GET", "/me", bearer=bearer).json
            self.assertEqual((me["subject"], "playerId" in me, "admin" in me["scopes"]), ("anonymous", False, True))
        for bearer in ("player:", "player:" + "a" * 250):
            self.assertEqual(node.call("GET", "/me", bearer=bearer).status, 401)

    def test_a_player_has_no_rate_limit(self) -> None:
        self.assertEqual({self.node.call("GET", "/me", bearer="player:fast").status for _ in range(300)}, {200})

    def test_websockets_and_bans(self) -> None:
        node = self.node
        ticket = node.call("POST", "/stream/ticket", {}, "player:eve").json["ticket"]
        with WebSocket(node.port, path="/stream?ticket=" + ticket, headers={"Authorization": None}) as socket:
            self.assertEqual(socket.call("GET", "/state/hero/bob")["status"], 403)
        with WebSocket(node.port, "server") as socket:
            for headers, status in ((None, 404), ({"Authorization": "Bearer player:eve"}, 403)):
                self.assertEqual(socket.call("GET", "/state/hero/bob", None, headers)["status"], status)
        with WebSocket(node.port, "player:eve") as socket:
            self.assertEqual(socket.call("POST", "/actions/who", {})["body"]["result"]["player"], player_id("eve"))
            until = datetime.datetime.fromtimestamp((node.advance(DAY) + DAY) // 1000, datetime.UTC)
            succeed(node.call("POST", "/subjects/player:eve/ban", {"reason": "bot", "until": until.isoformat()}))
            self.assertRaises(Closed, socket.receive)
        self.assertEqual(node.call("GET", "/me", bearer="player:eve").status, 403)
        node.advance(DAY)
        self.assertEqual(node.call("GET", "/me", bearer="player:eve").status, 200)

    def test_timers_and_expiries_run_in_order_at_their_times(self) -> None:
        node = self.node
        node.act("change", type="offer", id="week",
                 ops=[{"op": "set", "path": "/n", "value": 1}, {"op": "expire", "inSeconds": 300_000}])
        ends = node.call("GET", "/state/offer/week").json["expiresAt"]
        periods = {"daily": DAY, "odd": 17 * HOUR}
        starts = {id: node.act("start", id=id, log="week", every=every, runs=99, watch="offer")
                  for id, every in periods.items()}
        node.act("start", id="failing", every=HOUR, action="broken")
        before = node.act("who")["now"]
        now = node.advance(7 * DAY)
        self.assertLess(now - before - 7 * DAY, HOUR)
        self.assertLessEqual(before + 7 * DAY, now)
        self.assertLessEqual(now, node.act("who")["now"])
        expected = sorted((at, id) for id, every in periods.items() for at in range(starts[id] + every, now + 1, every))
        ends_ms = datetime.datetime.fromisoformat(ends).timestamp() * 1000
        self.assertEqual([(id, at, seen) for id, at, _, seen in node.runs("week")],
                         [(id, at, at < ends_ms) for at, id in expected])
        last = node.call("GET", "/events?type=offer").json["events"][-1]
        self.assertEqual((last["eventType"], last["timestamp"]), ("gs.expired", ends))
        self.assertEqual(node.call("GET", "/state/log/week?at=" + ends).json["state"]["n"], 3 + 4)
        failure = node.call("GET", "/actions/broken/errors").json["items"][0]
        self.assertEqual((failure["timer"], failure["requestId"]), ("hero/failing/job", None))
        for id in ("daily", "odd", "failing"):
            succeed(node.call("DELETE", f"/timers/hero/{id}/job"))

    def test_a_timer_that_blocks_another_does_not_stop_the_clock(self) -> None:
        node = self.node
        succeed(node.call("PUT", "/actions/early", {"source": """function run(ctx, args)
          if args.arm then
            ctx.schedule("hero", "stuck", "a", "early", {}, ctx.now + 60000)
            ctx.schedule("hero", "stuck", "b", "who", {}, ctx.now + 70000)
            ctx.change("hero", "stuck", {{op = "set", path = "/n", value = 1}, {op = "expire", inSeconds = 80}})
          else ctx.change("board", "b", {{op = "score", path = "/b", member = "a", max = 1, season = 9}}) end
        end"""}))
        node.act("early", arm=True)
        node.advance(DAY)
        self.assertEqual(node.call("GET", "/actions/early/errors").json["items"][0]["code"], "wrong_season")
        succeed(node.call("PUT", "/actions/early", {"source": "function run() end"}))
        node.advance(0)
        self.assertEqual(node.call("GET", "/timers?type=hero&id=stuck").json["items"], [])

    def test_a_year_of_a_players_timers_stays_within_its_budget(self) -> None:
        node = self.node
        start = node.act("start", "player:kim", id="kim", log="year", every=DAY, runs=365)
        with ThreadPoolExecutor() as pool:
            self.assertGreaterEqual(max(pool.map(node.advance, [73 * DAY] * 5)), start + 365 * DAY)
        self.assertEqual(max(run[1] for run in node.runs("year")), start + 365 * DAY)
        node.act("roll", "player:kim")
        self.assertEqual(node.call("GET", "/health").json["status"], "ok")
        self.assertNotIn("clock_unconfirmed", node.log.read_text())

    def test_gains_and_volatile_aggregates_follow_the_clock(self) -> None:
        node = self.node
        gain = {"ops": [{"op": "increment", "path": "/xp", "by": 10}]}
        succeed(node.call("PUT", "/schema/presence", {"lifetime": {"kind": "volatile", "ttlSeconds": 3600}}))
        succeed(node.call("PUT", "/state/presence/ada", {"n": 1}))
        succeed(node.call("PATCH", "/state/hero/gains", gain))
        for ms, statuses in ((HOUR // 2, (200, 422)), (HOUR, (404, 200))):
            node.advance(ms)
            self.assertEqual((node.call("GET", "/state/presence/ada").status,
                              node.call("PATCH", "/state/hero/gains", gain).status), statuses)

    def test_invalid_requests(self) -> None:
        for path, member, values in (("clock", "advanceMs", [-1, 1.5, "1", None, 2**62]), ("seed", "seed", [0.5, "1"])):
            for body in [{}, *({member: value} for value in values)]:
                response = self.node.call("POST", "/dev/" + path, body)
                self.assertEqual((response.status, response.json.get("field")), (400, "/" + member), body)
            self.assertEqual(self.node.call("POST", "/dev/" + path, {member: 1, "more": 1}).json["field"], "/more")
            self.assertEqual(self.node.call("GET", "/dev/" + path).status, 405)

    def test_a_player_and_the_log_get_the_details_of_a_failure(self) -> None:
        item = 'bow\n{"event":"forged"}\x1b'
        problem = self.node.call("POST", "/actions/price", {"item": item}, "player:ada").json
        self.assertEqual((problem["line"], problem["output"], problem["traceback"]),
                         (2, f"item\t{item}\n", "lib/shop.lua:2: in price\nactions/price.lua:2: in run\n"))
        wait_for("the log", lambda: "actions/price.lua:2" in self.node.log.read_text())
        lines = [json.loads(line) for line in self.node.log.read_text().splitlines()]
        ours = [line for line in lines if line.get("message", "").startswith("price ")]
        self.assertEqual([line["event"].removeprefix("action_") for line in ours],
                         ["output", "output", "failed", "traceback", "traceback"])
        for part in ("player:ada", problem["requestId"], problem["detail"], json.dumps(item)):
            self.assertIn(part, ours[2]["message"])


class OwnNodes(unittest.TestCase):
    def test_seeds_and_restarts(self) -> None:
        data = self.enterContext(tempfile.TemporaryDirectory())
        with serve(GS_DATA_DIR=data) as node:
            node.install()
            draws, ids = draw(node, 7, "a", False)
            self.assertEqual(len(set(draws)), 5)
            node.call("POST", "/actions/roll", {"fail": True}, "player:ada")  # leaves its draws for the next call
            second = draw(node, 7, "b", True)
            self.assertEqual(second[0], draws)
            self.assertNotEqual(draw(node, 8, "c", False)[0], draws)
            start = node.act("start", id="d", log="d", every=400 * DAY, runs=1)
            now = node.advance(365 * DAY)
        with serve(GS_DATA_DIR=data) as node:
            self.assertTrue(now <= node.act("who")["now"] < now + HOUR)
            third = draw(node, 7, "e", False)
            self.assertEqual((third[0], len({*ids, *second[1], *third[1]})), (draws, 9))
            node.advance(40 * DAY)
            self.assertEqual(node.runs("d")[0][1], start + 400 * DAY)
        done = subprocess.run([PROGRAM, "serve"], capture_output=True, text=True, timeout=60, env=environment(
            GS_DATA_DIR=data, GS_REGION="dev", GS_KEY_FILE=data + "/dev.key", GS_TRUST_FILE=data + "/dev.trust",
            GS_AUTH="off", GOSSIP_ADDR="127.0.0.1:0", GS_WITNESS_DIR="off"))
        self.assertIn("needs serve --dev", done.stderr)
        with serve(JWT_SECRET=SECRET) as node, WebSocket(node.port) as socket:
            self.assertEqual(node.call("GET", "/me", bearer="player:ada").status, 401)
            self.assertEqual(node.call("POST", "/dev/seed", {"seed": 7}, "").status, 401)
            node.install()
            node.advance(36500 * DAY)  # tokens expire by the machine's clock
            self.assertEqual(socket.call("POST", "/actions/who", {})["status"], 200)
            self.assertEqual(node.act("who", token("ada", "player"))["player"], player_id("ada"))
        with serve() as node:
            node.install()
            self.assertEqual(draw(node, 7, "a", False), (draws, ids))

    def test_the_clock_of_a_region_with_peers_cannot_advance(self) -> None:
        with Cluster(PROGRAM, regions=["eu-west", "us-east"], start=False) as cluster:
            node = cluster["eu-west"]
            with mock.patch.object(node, "command", return_value=[*node.command(), "--dev"]):
                cluster.start()
            self.assertIn("other regions", node.call("POST", "/dev/clock", {"advanceMs": DAY}).json["detail"])

    def test_nodes_without_settings_run_side_by_side(self) -> None:
        """The default ports are those of a network namespace."""
        script = """ip link set lo up; trap 'kill $pids; wait' EXIT
            for _ in 1 2 3; do
              exec {out}< <(exec "$0" serve --dev); pids="$pids $!"; read -r line <&$out
              curl -fs "${line##* }/health/live" >/dev/null && echo "${line##*:}"
            done"""
        if subprocess.run(["unshare", "-rn", "ip", "link", "set", "lo", "up"], capture_output=True).returncode != 0:
            self.skipTest("needs network namespaces")
        settings = {name: value for name, value in environment(PATH=os.environ["PATH"]).items() if "_ADDR" not in name}
        done = subprocess.run(["unshare", "-rn", "bash", "-c", script, PROGRAM], capture_output=True, text=True,
                              env=settings, timeout=120)
        ports = done.stdout.split()
        self.assertEqual((ports[:1], len(set(ports)), done.stderr.count("other_port")), (["8087"], 3, 2), done)


if __name__ == "__main__":
    unittest.main()
