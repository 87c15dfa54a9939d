"""A suspended region returns by itself. Its unreplicated writes are merged, or listed in GET /forks and never applied.

usage: test_return.py GLOBALSTATE [TEST...]

The classes other than Return build their releases below the folder RELEASES_BUILD.
"""
import os
import re
import shutil
import sqlite3
import sys
import unittest
from contextlib import closing
from pathlib import Path
from typing import Any, Optional

from support.builders import Json, assign, change, event, increment, op, transaction
from support.cluster import Cluster, MixedNode, Node, assert_equal_digests, assert_replicated
from support.forwarder import Network
from support.http_client import Connection, token
from support.players import player, player_id, put_schema, receive_until, succeed
from support.postgres import Postgres
from support.releases import BY_VERSION, PREVIOUS, VERSION, Release
from support.waits import wait_for, wait_for_progress
from support.websocket import WebSocket

PROGRAM = sys.argv.pop(1)
TICK = 'function run(ctx, a) ctx.change("hero", "ada", {{op = "increment", path = "/ticks", by = 1}}) end'
SCHEDULE = 'function run(ctx, a) ctx.schedule("hero", "ada", a.key, "tick", {}, ctx.now + a.delay) end'
BUILD = """function run(ctx, a)
  ctx.change("hero", "ada", {{op = "increment", path = "/buildings", by = 1}})
  ctx.schedule("hero", "ada", "roof", "tick", {}, ctx.now + 3600000)
end"""
VISIT = 'function run(ctx, a) ctx.change("stats", "all", {{op = "increment", path = "/n", by = 1}}) end'
CLAIM = """function run(ctx, a)
  local letter = ctx.entries("box", "ada", "/mail", {limit = 1}).entries[1]
  ctx.change("box", "ada", {{op = "increment", path = "/gold", by = 500, once = letter.id},
                            {op = "update", path = "/mail", id = letter.id, value = "read"}})
end"""
NAME_ENTRY = 'function check(_, _, event) if event.eventType == "probe" then return event.ops[1].ids[1] end end'


def insert(index: int, *values: int) -> Json:
    return op("insert", "/l", index=index, values=list(values))


def append(*values: str) -> Json:
    return op("append", "/log", values=list(values), keep=2)


GOLD, SPEND = op("create", "/gold", type="bounded_counter", bound=0, initial=100), increment("/gold", -60)
N, X, Y, SOON = increment("/n", 5), assign("/x", 1), assign("/y", 1), op("expire", inSeconds=3)
SCORE, UNDO = op("score", "/b", member="a", by=5), {"toVersion": 1, "reason": "a mistake"}
CANCELED = ["precedes a lost rollback", "is a rollback"]
# For each id: the events before the isolation, in ap-south and in eu-west, the result, and the listed reasons.
CASES: dict[str, tuple[list[Any], list[Any], list[Any], Json, list[str]]] = {
    "spent": ([GOLD], [SPEND, UNDO, increment("/gold")], [], {"gold": 101}, CANCELED),
    "refunded": ([GOLD, SPEND], [UNDO], [UNDO], {"gold": 100}, ["is a rollback"]),
    "undone": ([N], [increment("/n", 7), UNDO], [], {"n": 5}, CANCELED),
    "sold": ([[GOLD, X]], [[SPEND, op("unset", "/x")], N], [], {"gold": 100, "n": 5, "x": 1}, ["rights"]),
    "twice": ([], [GOLD], [GOLD], {"gold": 200}, []),
    "season": ([SCORE], [SCORE], [op("reset", "/b", season=1)], {"b": []}, []),
    "middle": ([insert(0, 1, 2, 3)], [insert(1, 7), insert(2, 8), insert(0, 6)], [insert(3, 4)],
               {"l": [6, 1, 7, 8, 2, 3, 4]}, []),
    "pushed": ([], [[insert(0, 1), insert(1, 2)], insert(2, 3), insert(1, 9)], [], {"l": [1, 9, 2, 3]}, []),
    "log": ([], [append("old", "older")], [append("new")], {"log": ["older", "new"]}, []),
    "unset": ([[N, X]], [op("unset", "/n"), N], [N], {"n": 10, "x": 1}, []),
    "brief": ([], [X, SOON, Y], [], {}, []),
    "prolonged": ([X], [SOON, op("expire", at=None)], [], {"x": 1}, []),
    "expired": ([[X, SOON]], [Y], [], {}, ["expire"]),
    "recreated": ([[X, SOON]], [N], [Y], {"y": 1}, ["expire"])}


def post(node: Node, body: Json, key: Optional[str] = None) -> str:
    """Writes an event, and returns its id."""
    response = node.call_linked("POST", "/events", body, {"Idempotency-Key": key} if key else None)
    return str(succeed(response).json["eventId"])


def play(node: Node, stage: int) -> None:
    """Writes one column of CASES. The aggregates that expire come last before the isolation, and first after it."""
    for name in reversed(CASES) if stage == 1 else CASES:
        steps: Any = CASES[name][stage]
        for step in steps:
            if step is UNDO:
                succeed(node.call_linked("POST", f"/state/case/{name}/rollback", UNDO))
            else:
                post(node, event("case/" + name, *(step if isinstance(step, list) else [step])))


def entries(node: Node, query: str) -> Json:
    return dict(succeed(node.call("GET", "/state/box/ada/entries?path=" + query)).json)


def values(node: Node, query: str) -> list[Any]:
    return [entry["value"] for entry in entries(node, query)["entries"]]


def present(node: Node, causal_token: str) -> Any:
    return node.call("GET", "/state/shop/bow", None, {"Causal-Token": causal_token}).json.get("code")


def imports(node: Node, query: str = "") -> Json:
    return dict(succeed(node.call("GET", "/forks" + query)).json["imports"])


def listed(node: Node) -> list[Json]:
    """All pages of the lost writes."""
    found: list[Json] = []
    while page := imports(node, f"?offset={len(found)}")["refused"]:
        found += page
    return found


def read(node: Node, path: str) -> Any:
    """The body of a response, or None while the node restarts or catches up."""
    try:
        response = node.call("GET", path)
    except (OSError, EOFError):
        return None
    return response.json if response.status == 200 else None


class ReturnCase(unittest.TestCase):
    def start(self, url: Optional[str] = None, programs: tuple[str, ...] = (PROGRAM,) * 3, **settings: str) -> None:
        """ap-south is the home of hero/ada, and has all rights of shop/bow."""
        self.network = Network()
        self.cluster = Cluster(PROGRAM, network=self.network, start=False, node_type=MixedNode, GS_ACK_INTERVAL="200",
                               GS_CLOSE_AFTER="1000", **settings)
        self.enterContext(self.cluster)
        self.eu, self.us, self.ap = self.cluster
        self.eu.program, self.us.program, self.ap.program = programs
        self.ap.extra["DATABASE_URL"] = url
        self.data = os.path.join(self.ap.directory, "data")
        self.cluster.start()
        self.cluster.wait_linked()
        put_schema(self.ap, "hero", {"writes": "home"})
        wait_for_progress("homes", lambda: self.ap.call("GET", "/state/hero/ada/home").json.get("agreed"))
        post(self.ap, event("shop/bow", op("create", "/stock", type="bounded_counter", bound=0, initial=2000)))
        self.bring_home()

    def bring_home(self) -> None:
        post(self.ap, transaction(change("hero/ada", assign("/name", "Ada")), change("shop/bow", increment("/stock"))))
        self.cluster.wait_converged()

    def suspend(self) -> None:
        responses: list[Any] = []
        statement = "?stopped=true" if self.eu.call("GET", "/health").json["version"] == VERSION else ""

        def is_suspended() -> bool:
            responses[:] = [self.eu.call("POST", "/peers/ap-south/suspend" + statement)]
            return bool(responses[0].status == 200)
        wait_for_progress(lambda: f"the suspension: {responses}", is_suspended, 60)

    def wait_returned(self) -> None:
        def has_returned() -> bool:
            statuses = [read(node, "/cluster") for node in self.cluster]
            forks = read(self.ap, "/forks")
            return all(status and not status["suspension"] and status["membersAgreed"] for status in statuses) and \
                forks and forks["imports"]["waiting"] == 0 and read(self.ap, "/health/ready") is not None
        wait_for_progress(lambda: f"the return: {read(self.ap, '/cluster')}", has_returned, 60)
        assert_equal_digests(*self.cluster)

    def reconnect(self) -> None:
        self.network.heal()
        self.wait_returned()

    def assert_listed(self, ids: list[str]) -> None:
        self.assertCountEqual([item["eventId"] for item in listed(self.ap)], ids)

    def lose_writes(self) -> list[str]:
        """Isolates ap-south, makes a write of each kind there, and returns the ids of those that must be listed."""
        self.network.isolate(self.ap.region)
        post(self.ap, event("stats/all", increment("/visits")))
        return [post(self.ap, event("hero/ada", increment("/level"))),
                post(self.ap, transaction(change("stats/all", increment("/sold")),
                                          change("shop/bow", increment("/stock", -1))))]

    def assert_merged(self, rounds: int, stock: int) -> None:
        assert_replicated("stats/all", {"visits": rounds}, *self.cluster)
        assert_replicated("hero/ada", {"name": "Ada"}, *self.cluster)
        assert_replicated("shop/bow", {"stock": stock}, *self.cluster)


class Return(ReturnCase):
    def wait_erased(self) -> None:
        self.assertNotIn("MARK-bob", str(listed(self.ap)))
        wait_for(lambda: f"the erasure: {self.ap.files_with(b'MARK-bob')}", lambda: not self.ap.files_with(b"MARK-bob"))

    def test_lost_writes_stay_listed_until_they_are_dismissed(self) -> None:
        self.start()
        lost = self.lose_writes()
        sale = event("shop/bow", increment("/stock", -1))
        for _ in range(11):
            response = succeed(self.ap.call("POST", "/events", {"events": [sale] * 100}))
            lost += [item["eventId"] for item in response.json["events"]]
        retried, forgotten = post(self.ap, sale, "retried"), post(self.ap, sale, "forgotten")
        lost += [retried, forgotten]
        self.assertEqual(self.ap.patch("shop/bow", increment("/stock", -5000),
                                       headers={"Idempotency-Key": "rejected", "Wait": "0"}).status, 409)
        self.suspend()
        post(self.eu, sale, "retried")
        self.reconnect()
        self.assert_listed(lost)
        self.assertEqual(imports(self.ap)["refusedCount"], len(lost))
        for key, expected in (("retried", [(retried, True)]), ("forgotten", [(forgotten, False)]), ("rejected", []),
                              ("forgotten&actor=another", [])):
            found = imports(self.ap, "?idempotencyKey=" + key)["refused"]
            self.assertEqual([(item["eventId"], item["retried"]) for item in found], expected)
        wait_for(lambda: f"health: {self.ap.call('GET', '/health')}",
                 lambda: self.ap.call("GET", "/health").json["status"] == "ok")

        # The region now has the rights that the lost writes spent.
        post(self.ap, event("shop/bow", increment("/stock", 1499)))
        self.bring_home()
        later = self.lose_writes()
        self.ap.kill()
        self.suspend()
        self.ap.start(wait=False)
        self.reconnect()
        self.assert_listed(lost + later)
        self.assert_merged(2, 3500)

        origin, seq = lost[-2].split("-")
        self.assertEqual(self.ap.call("DELETE", f"/forks/{origin}/refused?through={seq}").status, 204)
        self.assert_listed([forgotten] + later)
        self.ap.stop()
        self.ap.start()
        self.wait_returned()
        self.assert_listed([forgotten] + later)
        self.assert_merged(2, 3500)
        self.assertEqual(self.ap.call("DELETE", f"/forks/{later[0].split('-')[0]}/refused").status, 204)
        self.assert_listed([forgotten])

    def test_support_finds_and_repeats_a_lost_call(self) -> None:
        self.start()
        for name, source in (("tick", TICK), ("build", BUILD)):
            succeed(self.ap.call("PUT", "/actions/" + name, {"source": source, "players": True}))
        self.cluster.wait_converged()
        self.network.isolate(self.ap.region)
        ids = {name: succeed(self.ap.call("POST", f"/actions/build?player={player_id(name)}",
                                          {"receipt": "MARK-" + name})).json["eventId"]
               for name in ("ada", "bob", "cy")}
        ids["eve"] = succeed(self.ap.call("POST", "/actions/build", {"receipt": "MARK-eve"}, None,
                                          player("eve"))).json["eventId"]
        ids["sale"] = post(self.ap, event("shop/bow", increment("/stock", -1)))
        self.suspend()
        succeed(self.eu.call("POST", "/subjects/player:cy/erase", {}))
        self.reconnect()

        def found(query: str) -> list[str]:
            return [name for item in imports(self.ap, "?" + query)["refused"] for name in ids
                    if ids[name] == item["eventId"]]
        for query, names in (("actor=player:ada", ["ada"]), (f"actor=player:{player_id('eve')}", ["eve"]),
                             ("actor=player:cy", []), ("aggregateType=shop", ["sale"]),
                             ("aggregateId=ada&offset=2", ["cy", "eve"]), ("aggregateType=shop&aggregateId=ada", [])):
            self.assertEqual(found(query), names, query)
        observer = token(scope="sync:read")
        self.assertEqual(self.ap.call("GET", "/forks?actor=player:ada", bearer=observer).status, 403)
        self.assertNotIn("MARK", str(succeed(self.ap.call("GET", "/forks", bearer=observer)).json))
        text = self.cluster.run("forks", "--actor", "player:ada", "--type", "hero", "--token-file",
                                self.cluster.token_file, "--url", f"http://127.0.0.1:{self.ap.http_port}").stdout
        for part in (ids["ada"], "MARK-ada", player_id("ada"), "hero/ada", '"roof"'):
            self.assertIn(part, text)
        self.assertNotIn("MARK-bob", text)

        lost, = imports(self.ap, "?actor=player:ada")["refused"]
        for _ in range(2):
            succeed(self.eu.call_linked("POST", f"/actions/{lost['eventType']}?player={lost['metadata']['player']}",
                                        lost["data"]["args"], {"Idempotency-Key": lost["eventId"]}))
        assert_replicated("hero/ada", {"name": "Ada", "buildings": 1}, *self.cluster)
        self.assertEqual([timer["key"] for timer in succeed(self.eu.call("GET", "/timers")).json["items"]], ["roof"])

        # One erasure preceded the return, one is sent to this region, and one arrives from another region.
        succeed(self.ap.call("POST", "/subjects/player:bob/erase", {}))
        succeed(self.eu.call("POST", "/subjects/player:eve/erase", {}))
        for mark in (b"MARK-cy", b"MARK-bob", b"MARK-eve"):
            wait_for(lambda mark=mark: self.ap.files_with(mark), lambda mark=mark: not self.ap.files_with(mark))
        self.assertEqual(re.findall(r"MARK-\w+", str(listed(self.ap))), ["MARK-ada"])

        wait_for("the condition", lambda: "writes_lost" in str(self.ap.call("GET", "/health").json))
        self.assertEqual(self.ap.call("DELETE", f"/forks/{ids['ada'].split('-')[0]}/refused").status, 204)
        wait_for("the condition ends", lambda: "writes_lost" not in str(self.ap.call("GET", "/health").json))

        # The events that skip the lost versions have no values that an erasure would leave in the log.
        self.assertIn("gs.version.skipped", str(succeed(self.eu.call("GET", "/events/hero/ada")).json))
        succeed(self.eu.call("POST", "/state/hero/ada/erase", {"reason": "on request"}))
        wait_for("the removal", lambda: self.eu.call("GET", "/state/hero/ada/erase").json["status"] != "running", 60)
        self.assertEqual(self.eu.call("GET", "/state/hero/ada/erase").json["status"], "completed")

    def test_a_merge_destroys_nothing_that_was_written_meanwhile(self) -> None:
        self.start()
        for name in ("kept", "deleted", "edited"):
            post(self.eu, event("note/" + name, assign("/text", "first")))
        succeed(self.ap.call("PUT", "/actions/visit", {"source": VISIT, "players": True}))
        play(self.ap, 0)
        self.cluster.wait_converged()
        self.network.isolate(self.ap.region)
        play(self.ap, 1)
        succeed(self.ap.call("POST", "/actions/visit", {"mail": "MARK-ada"}, None, player("ada")))
        post(self.eu, event("profile/ada", assign("/motto", "older")))
        for text in ("draft", "newer"):
            post(self.ap, event("profile/ada", assign("/motto", text), assign("/title", "older"), increment("/edits")))
        for name in ("kept", "deleted"):
            succeed(self.ap.call("DELETE", "/state/note/" + name))
        edits = [event("note/edited", assign("/text", "draft"), assign("/n", 1)),
                 event("note/edited", op("unset", "/text"))]
        succeed(self.ap.call("POST", "/events", {"events": edits}))
        succeed(self.ap.call("POST", "/subjects/mallory/ban", {"reason": "cheating"}))
        put_schema(self.ap, "pet", {})
        self.suspend()
        post(self.eu, event("profile/ada", assign("/title", "newer")))
        post(self.eu, event("note/kept", assign("/text", "second")))
        wait_for("the expiries", lambda: not self.eu.state("case/recreated") and not self.ap.state("case/brief"))
        play(self.eu, 2)
        succeed(self.eu.call("POST", "/subjects/player:ada/erase", {}))
        self.reconnect()
        assert_replicated("profile/ada", {"motto": "newer", "title": "newer", "edits": 2}, *self.cluster)
        assert_replicated("note/kept", {"text": "second"}, *self.cluster)
        assert_replicated("note/edited", {"n": 1}, *self.cluster)
        assert_replicated("note/deleted", {}, *self.cluster)
        succeed(self.eu.call("GET", "/subjects/mallory/ban"))
        lost = [(item["changes"][0]["aggregateId"], item["detail"]) for item in listed(self.ap)]
        self.assertEqual([name for name, _ in lost if name not in CASES], ["pet"])
        for name, (_, _, _, state, reasons) in CASES.items():
            with self.subTest(name):
                self.assertEqual(self.eu.state("case/" + name), state)
                details = [detail for of, detail in lost if of == name]
                self.assertEqual(len(details), len(reasons), details)
                for reason, detail in zip(reasons, details):
                    self.assertIn(reason, detail)
        visit, = succeed(self.eu.call("GET", "/events/stats/all")).json["events"]
        self.assertEqual(visit["actor"], "(erased)")
        self.assertNotIn("MARK-ada", str(visit))

        # A restart does not merge the deletion again.
        post(self.ap, event("note/kept", assign("/text", "third")))
        self.ap.stop()
        self.ap.start()
        self.wait_returned()
        assert_replicated("note/kept", {"text": "third"}, *self.cluster)

    def test_a_version_from_before_the_return_names_no_other_state(self) -> None:
        self.start()
        post(self.eu, event("note/a", assign("/first", 1)))
        self.cluster.wait_converged()
        self.network.isolate(self.ap.region)
        post(self.ap, event("note/a", assign("/mine", 1)))
        self.suspend()
        post(self.us, event("note/a", assign("/theirs", 1)))
        self.eu.stop()  # Without its heir, the region serves clients before its merge.
        self.network.heal()
        wait_for_progress("the pause", lambda: read(self.ap, "/health/ready") and
                          (read(self.ap, "/state/note/a") or {}).get("state") == {"first": 1, "theirs": 1}, 60)
        stale = {"ops": [assign("/mine", 2)], "expectedVersion": 2}
        self.assertEqual(self.ap.call("PATCH", "/state/note/a", stale).status, 503)
        self.eu.start()
        self.wait_returned()
        self.assertEqual(self.ap.call("PATCH", "/state/note/a", stale).status, 409)
        edited = {"first": 1, "mine": 2}
        self.assertEqual(self.ap.call("PUT", "/state/note/a", edited, {"Base-Version": "2"}).status, 410)
        succeed(self.ap.call("PUT", "/state/note/a", {"first": 2}, {"Base-Version": "1"}))
        assert_replicated("note/a", {"first": 2, "mine": 1, "theirs": 1}, *self.cluster)

    def test_a_merged_write_keeps_its_identity(self) -> None:
        def history(node: Node) -> list[Any]:
            return [(item["eventId"], item["ops"]) for item in read(node, "/events/box/ada")["events"]]

        self.start()
        succeed(self.ap.call("PUT", "/actions/claim", {"source": CLAIM}))
        put_schema(self.ap, "box", {"check": NAME_ENTRY, "access": {"read": ["id"]}})
        self.cluster.wait_converged()
        self.network.isolate(self.ap.region)
        socket = self.enterContext(closing(WebSocket(self.ap.http_port, timeout=60)))
        socket.subscribe("q", "stats/*")
        socket.receive_snapshots("q")
        post(self.ap, event("box/ada", op("append", "/mail", values=["a", "b", "c"]), insert(0, 1, 3, 4)))
        succeed(self.ap.call("POST", "/actions/claim", {}))
        mail, items = entries(self.ap, "/mail&limit=2"), entries(self.ap, "/l&limit=2")
        letter, item = mail["entries"][1]["id"], items["entries"][1]["id"]
        post(self.ap, event("box/ada", op("append", "/mail", value="d"), insert(1, 2), assign("/seen/" + letter, 1)))
        post(self.ap, event("stats/received", N))
        live_cursor = receive_until(socket, ["received"])[-1]["change"]["cursor"]
        cursor = read(self.ap, "/events?since=now")["next"]
        headers = self.ap.call("GET", "/state/box/ada").headers
        post(self.ap, event("stats/missed", N))
        post(self.ap, event("hero/ada", increment("/level")))
        lost_token = self.ap.call("GET", "/state/hero/ada").headers["causal-token"]
        events = history(self.ap)
        self.suspend()
        wait_for("the report", lambda: present(self.eu, headers["causal-token"]) == "causal_token_lost")
        post(self.eu, event("stats/meanwhile", N))
        self.reconnect()
        self.us.stop()
        self.us.start()

        for node in self.cluster:
            self.assertIsNone(present(node, headers["causal-token"]))
            wait_for("the loss", lambda node=node: present(node, lost_token) == "causal_token_lost")
            self.assertEqual(history(node), events)
            self.assertEqual(entries(node, "/mail&limit=2")["entries"], mail["entries"])
            self.assertEqual(entries(node, "/l&limit=2&atVersion=1")["entries"], items["entries"])
            self.assertEqual(values(node, "/mail&cursor=" + mail["cursor"]), ["c", "d"])
            self.assertEqual(values(node, "/mail&since=" + mail["since"]), ["d"])
            self.assertEqual(values(node, "/l&cursor=" + items["cursor"]), [4])
            feed = succeed(node.call("GET", "/events?type=stats&since=" + cursor)).json["events"]
            self.assertEqual([shown["aggregateId"] for shown in feed], ["meanwhile", "missed"])
            resumed = self.enterContext(closing(WebSocket(node.http_port, timeout=60)))
            resumed.subscribe("q", "stats/*", since=live_cursor)
            self.assertNotRegex(str(receive_until(resumed, ["missed"])), "reset|received")
        self.assertEqual(self.eu.call("PUT", "/state/box/ada", {"state": {}}, {"Base-Version": headers["etag"]}).status,
                         410)
        succeed(self.eu.call("POST", "/actions/claim", {}))
        probe = {**event("box/ada", op("delete", "/mail", id=letter)), "eventType": "probe"}
        self.assertIn(letter, str(self.eu.call("POST", "/events", probe).json["violations"]))
        listeners = [self.enterContext(closing(WebSocket(self.eu.http_port, bearer, timeout=60)))
                     for bearer in (token(), player("ada"))]
        for listener in listeners:
            listener.subscribe("q", "box/ada", content="changes")
            listener.receive_snapshots("q")
        deletion = post(self.eu, event("box/ada", op("require", "/mail/" + letter, equals="b"),
                                       op("require", "/seen/" + letter, equals=1),
                                       op("delete", "/mail", id=letter), op("delete", "/l", id=item)))
        self.assertEqual([shown["ids"] for shown in dict(history(self.eu))[deletion]], [[letter], [item]])
        for listener in listeners:
            ops = receive_until(listener, ["delete"])[-1]["change"]["ops"]
            self.assertEqual([shown["ids"] for shown in ops], [[letter], [item]])
        assert_replicated("box/ada", {"gold": 500, "mail": ["read", "c", "d"], "l": [1, 2, 4], "seen": {letter: 1}},
                          *self.cluster)
        self.assertIn(letter, str(succeed(self.eu.call("POST", "/state/box/ada/rollback?dryRun=true",
                                                       {**UNDO, "toVersion": 3})).json["ops"]))
        succeed(self.eu.call("POST", "/state/box/ada/rollback", {**UNDO, "toVersion": 3}))
        self.assertEqual(entries(self.eu, "/mail&limit=2")["entries"], mail["entries"])

    def test_a_write_whose_retry_was_rejected_is_lost(self) -> None:
        self.start()
        self.network.isolate(self.ap.region)
        tokens = {name: self.ap.write("seat/" + name, X, expectedVersion=0,
                                      headers={"Idempotency-Key": name}).headers["causal-token"]
                  for name in ("free", "taken")}
        self.suspend()
        self.eu.write("seat/taken", Y)
        for name, status in (("free", 200), ("taken", 409)):
            headers = {"Idempotency-Key": name, "Idempotency-Region": self.ap.region}
            wait_for("the heir's decision", lambda name=name, status=status, headers=headers:
                     self.eu.patch("seat/" + name, X, expectedVersion=0, headers=headers).status == status)
        self.reconnect()
        self.assert_listed([])
        assert_replicated("seat/taken", {"y": 1}, *self.cluster)
        for node in self.cluster:
            self.assertIsNone(present(node, tokens["free"]))
            wait_for("the loss", lambda node=node: present(node, tokens["taken"]) == "causal_token_lost")

    def test_a_cursor_outlasts_removed_bookkeeping(self) -> None:
        self.start()
        for name, source in (("tick", TICK), ("schedule", SCHEDULE)):
            succeed(self.ap.call("PUT", "/actions/" + name, {"source": source}))
        succeed(self.ap.call("POST", "/actions/schedule", {"key": "soon", "delay": 1000}, {"Stored-In": "2"}))
        self.network.isolate(self.ap.region)
        wait_for("the timer fires", lambda: self.ap.state("hero/ada").get("ticks"))
        cursor = read(self.ap, "/events?since=now")["next"]
        self.suspend()
        meanwhile = post(self.eu, event("stats/meanwhile", N))
        self.reconnect()
        self.assert_listed([])
        self.assertIn(meanwhile, str(succeed(self.ap.call("GET", "/events?since=" + cursor)).json))

    def test_the_feed_reports_that_a_retry_repeats_an_event(self) -> None:
        self.start()
        self.network.isolate(self.ap.region)
        before = read(self.ap, "/events?since=now")["next"]
        post(self.ap, event("stats/retried", N), "retried")
        after = read(self.ap, "/events?since=now")["next"]
        self.suspend()
        post(self.eu, event("stats/retried", N), "retried")
        self.reconnect()
        pages = [read(self.ap, "/events?type=stats&actor=tester&since=" + cursor) for cursor in (before, after)]
        self.assertEqual([(len(page["events"]), page.get("undone")) for page in pages], [(1, None), (1, True)])
        self.assertNotIn("undone", read(self.ap, "/events?since=" + pages[1]["next"]))
        for cursor, is_undone in ((before, False), (after, True)):
            with Connection(self.ap.http_port) as stream:
                stream.send(f"GET /events?type=stats HTTP/1.1\r\nHost: a\r\nAccept: text/event-stream\r\n"
                            f"Last-Event-ID: {cursor}\r\nAuthorization: Bearer {token()}\r\n\r\n".encode())
                with stream.socket.makefile("rb") as lines:
                    first = next(line for line in lines if line.startswith(b"data: "))
                self.assertEqual(first == b'data: {"undone":true}\n', is_undone, first)

    def test_a_merged_write_keeps_its_one_audit_entry(self) -> None:
        self.start()
        self.network.isolate(self.ap.region)
        post(self.ap, event("stats/stored", N), "stored")
        read(self.ap, "/audit")
        post(self.ap, event("stats/crashed", N), "crashed")
        self.ap.kill()
        self.suspend()
        self.ap.start(wait=False)
        self.reconnect()
        self.ap.kill()
        self.ap.start()
        entries = read(self.ap, "/audit?target=/state/stats/")["entries"]
        self.assertEqual([entry["target"] for entry in entries], ["/state/stats/crashed", "/state/stats/stored"])

    def test_timers_erasures_and_readers(self) -> None:
        self.start()
        for name, source in (("tick", TICK), ("schedule", SCHEDULE)):
            succeed(self.ap.call("PUT", "/actions/" + name, {"source": source}))
        put_schema(self.ap, "person", {"personal": True})
        post(self.ap, event("person/bob", op("create", "/gold", type="bounded_counter", bound=0, initial=5)))
        post(self.ap, event("person/eve", assign("/name", "Eve")))
        succeed(self.ap.call("PUT", "/subscriptions/work", {"types": ["stats"]}))
        succeed(self.ap.call("POST", "/actions/schedule", {"key": "replicated", "delay": 3000}, {"Stored-In": "2"}))
        self.cluster.wait_converged()
        feed_cursor = succeed(self.ap.call("GET", "/events?since=now")).json["next"]
        self.network.isolate(self.ap.region)
        socket = WebSocket(self.ap.http_port, timeout=60)
        self.addCleanup(socket.close)
        socket.subscribe("q", "stats/*", "hero/*")
        lost = [succeed(self.ap.call("POST", "/actions/schedule", {"key": "lost", "delay": 0})).json["eventId"],
                post(self.ap, transaction(change("person/bob", increment("/gold", -1), assign("/mail", "MARK-bob")),
                                          change("stats/paid", increment("/gold"))))]
        succeed(self.ap.call("POST", "/state/person/eve/erase", {"reason": "on request"}))
        wait_for("both timers fire", lambda: self.ap.state("hero/ada").get("ticks") == 2)
        post(self.ap, event("stats/merged", increment("/n")))
        live_cursor = receive_until(socket, ["merged"])[-1]["change"]["cursor"]
        lost_cursor = succeed(self.ap.call("GET", "/events?since=now")).json["next"]
        self.suspend()
        succeed(self.eu.call("POST", "/state/person/bob/erase", {"reason": "on request"}))
        post(self.eu, event("stats/meanwhile", increment("/n")))
        wait_for("the heir fires the timer", lambda: self.eu.state("hero/ada").get("ticks") == 1)
        self.reconnect()
        # Requests learn of the fence's end up to 100 ms later than /cluster. Until then, a lost cursor gets `draining`.
        wait_for("the end of the fence", lambda: read(self.ap, "/health/ready?players=true"))

        assert_replicated("hero/ada", {"name": "Ada", "ticks": 1}, *self.cluster)
        assert_replicated("stats/paid", {}, *self.cluster)
        self.assert_listed(lost)
        self.wait_erased()
        self.assertEqual(self.eu.call("GET", "/state/person/eve").status, 410)

        resumed = WebSocket(self.ap.http_port, timeout=60)
        self.addCleanup(resumed.close)
        resumed.subscribe("q", "stats/*", "hero/*", since=live_cursor)
        post(self.ap, event("stats/last", increment("/n")))
        messages = receive_until(resumed, ['"last"'])
        self.assertIn("reset", [kind for message in messages for kind in message])
        self.assertIn("meanwhile", str(messages))
        self.assertEqual(self.ap.call("GET", "/events?since=" + lost_cursor).json["code"], "gone")
        feed = succeed(self.ap.call("GET", "/events?since=" + feed_cursor)).json["events"]
        self.assertEqual([item["aggregateId"] for item in feed if item.get("aggregateType") == "stats"],
                         ["meanwhile", "merged", "last"])
        taken: list[Any] = []
        for _ in range(3):  # On a slow machine, a take ends its scan of the log early, and returns what it has found.
            wait_ms = 10000 if len(taken) < 3 else 0
            taken += succeed(self.ap.call("POST", "/subscriptions/work/take", {"waitMs": wait_ms})).json["events"]
        self.assertCountEqual([item["aggregateId"] for item in taken], ["meanwhile", "merged", "last"])

    def replace_disk(self, image: Optional[str]) -> None:
        """Starts the region, which has been killed and suspended, with a copy of `image` or with an empty disk."""
        self.suspend()
        post(self.eu, event("hero/ada", assign("/name", "Ada")))
        shutil.rmtree(self.data)
        if image is not None:
            shutil.copytree(image, self.data)
        self.ap.start(wait=False)
        self.reconnect()
        self.bring_home()

    def test_an_empty_disk_and_restored_disks(self) -> None:
        self.start(GS_BOOTSTRAP_EVENTS="1")
        self.ap.stop()
        outdated = shutil.copytree(self.data, self.data + ".outdated")
        self.ap.start()
        self.bring_home()
        lost = self.lose_writes()
        self.ap.kill()
        latest = shutil.copytree(self.data, self.data + ".latest")
        for image in (None, outdated):
            self.replace_disk(image)
            self.assert_listed([])
            self.ap.kill()
        self.replace_disk(latest)
        self.assert_listed(lost)
        self.assert_merged(1, 2005)

    def start_with_retention(self, url: Optional[str], retention: str = "*=1s") -> None:
        self.start(url, GS_RETENTION=retention)
        for node in self.cluster:  # retention removes only what a checkpoint covers, and a start writes one
            node.stop()
            node.start()
            wait_for_progress("retention", lambda: node.status()["counters"]["recordsRemoved"])

    def sql(self, server: Optional[Postgres], text: str) -> list[Any]:
        if server:
            return list(server.query("SET search_path = global_state; " + text, "ap-south"))
        with closing(sqlite3.connect(f"file:{self.data}/globalstate.db?mode=ro", uri=True)) as database:
            return database.execute(text).fetchall()

    def write_checkpoint(self, server: Optional[Postgres]) -> None:
        """A start of ap-south makes a checkpoint due."""
        (last,), = self.sql(server, "SELECT max(position) FROM delta_log")
        self.ap.stop()
        self.ap.start(wait=False)
        wait_for_progress("the checkpoint", lambda: self.sql(server, f"SELECT 1 FROM checkpoints WHERE low >= {last}"))

    def return_twice_with_retention(self, server: Optional[Postgres]) -> None:
        """History, a backlog and the search outlast the returns. In the second, the checkpoint has lost writes,
        and an erasure that no other region has."""
        self.start_with_retention(server.create("ap-south") if server else None, "wallet=365d,*=1s")
        put_schema(self.ap, "person", {"personal": True})
        succeed(self.ap.call("PUT", "/subscriptions/pay", {"types": ["wallet"]}))
        paid = [post(self.ap, event("wallet/ada", increment("/gems"))) for _ in range(5)]
        lost: list[str] = []
        for rounds in (1, 2):
            post(self.ap, event(f"person/p{rounds}", assign("/name", "MARK-bob")))
            self.bring_home()
            lost += self.lose_writes()
            post(self.ap, event("box/ada", append("a")))
            letters = entries(self.ap, "/log")["entries"]
            if rounds == 2:
                lost.append(post(self.ap, event("person/p2", assign("/mail", "MARK-bob"))))
                succeed(self.ap.call("POST", "/state/person/p1/erase", {"reason": "on request"}))
            retried = event("stats/retried", increment("/n")), f"key-{rounds}"
            post(self.ap, *retried)
            if rounds == 2:
                self.write_checkpoint(server)
            self.suspend()
            post(self.eu, *retried)
            if rounds == 2:
                succeed(self.eu.call("POST", "/state/person/p2/erase", {"reason": "on request"}))
            self.network.heal()
            wait_for_progress("the log is cut", lambda: self.ap.log().count("removed from the log") == rounds)
            if rounds == 2:  # at some point of catching up
                self.ap.kill()
                self.ap.start(wait=False)
            self.wait_returned()
            self.assert_listed(lost)
            self.assert_merged(rounds, 2001 + rounds)
            assert_replicated("stats/retried", {"n": rounds}, *self.cluster)
            self.assertEqual([entries(node, "/log")["entries"] for node in self.cluster], [letters] * 3)
        self.wait_erased()
        self.assertNotRegex(self.ap.log(), "replaced with a snapshot|snapshot_taken|damage")
        for response in (self.ap.call("GET", "/events/wallet/ada"), self.ap.call("GET", "/history?type=wallet"),
                         self.ap.call("POST", "/subscriptions/pay/take", {"limit": 100, "waitMs": 2000})):
            self.assertCountEqual([item["eventId"] for item in succeed(response).json["events"]], paid)
        self.ap.stop()
        url = self.ap.extra["DATABASE_URL"] or f"sqlite:{self.data}/globalstate.db"
        verified = self.cluster.run("verify", "--store", url, "--trust", self.cluster.trust_file)
        self.assertEqual(verified.returncode, 0, verified)

    def test_a_snapshot_hides_no_expiry(self) -> None:
        """The store has no rewind point, like one of release 0.5, so the region empties its log."""
        self.start_with_retention(None)
        expiries = {"lasting": 3600, "unseen": 8, "seen": 5}  # ap-south sees only the last one expire
        for name, seconds in expiries.items():
            post(self.eu, event("case/" + name, X, op("expire", inSeconds=seconds)))
        self.cluster.wait_converged()
        self.network.isolate(self.ap.region)
        ids = {name: post(self.ap, event("case/" + name, N)) for name in reversed(expiries)}
        wait_for("the first expiry", lambda: not self.ap.state("case/seen"))
        self.write_checkpoint(None)
        self.ap.kill()
        with closing(sqlite3.connect(os.path.join(self.data, "globalstate.db"))) as database, database:
            self.assertEqual(database.execute("DELETE FROM kept_entries WHERE journal = 2").rowcount, 1)
        self.suspend()
        wait_for("the second expiry", lambda: not self.eu.state("case/unseen"))
        for name in expiries:
            post(self.eu, event("case/" + name, Y))
        for node in (self.eu, self.us):  # so that no region remembers the deletions
            node.stop()
            node.start()
        self.ap.start(wait=False)
        self.reconnect()
        self.assertIn("snapshot_taken", self.ap.log())
        self.assertEqual({name: self.eu.state("case/" + name) for name in expiries},
                         {"lasting": {"x": 1, "y": 1, "n": 5}, "unseen": {"y": 1}, "seen": {"y": 1}})
        self.assert_listed([ids["unseen"], ids["seen"]])

    def test_a_snapshot_drops_no_write_of_a_region_that_has_lost_its_disk(self) -> None:
        """Only ap-south has a write of us-east. It is independent of the writes that the suspension removes."""
        self.start_with_retention(None)
        self.cluster.wait_converged()
        self.network.isolate(self.eu.region)
        response = self.us.call("POST", "/events", event("stats/us", N), {"Stored-In": "2"})
        stranded = succeed(response).json["eventId"]
        self.us.kill()
        shutil.rmtree(os.path.join(self.us.directory, "data"))
        post(self.ap, event("stats/ap", N))
        self.write_checkpoint(None)
        self.ap.kill()
        with closing(sqlite3.connect(os.path.join(self.data, "globalstate.db"))) as database, database:
            database.execute("DELETE FROM kept_entries WHERE journal = 2")  # the rewind point
        self.network.heal()
        self.us.start()
        path = "/peers/ap-south/suspend?stopped=true&force=true"  # a new incarnation votes only if it is forced
        wait_for_progress("the suspension", lambda: self.us.call("POST", path).status == 200, 60)
        wait_for_progress("the closing, after which no region accepts the write",
                          lambda: "closed" in self.eu.state("gs.origin/" + stranded.split("-")[0]), 60)
        self.ap.start(wait=False)
        self.wait_returned()
        self.assertIn("replaced with a snapshot", self.ap.log())
        assert_replicated("stats/ap", {"n": 5}, *self.cluster)
        self.assertEqual(self.eu.state("stats/us"), {})
        self.assert_listed([stranded])

    def test_a_restart_before_the_merge_forgets_no_expiry(self) -> None:
        self.start_with_retention(None, "case=365d,*=1s")
        post(self.eu, event("case/a", X, op("expire", inSeconds=8)))
        self.cluster.wait_converged()
        self.network.isolate(self.ap.region)
        lost = post(self.ap, event("case/a", N))
        self.ap.kill()
        self.suspend()
        wait_for_progress("the deletion", lambda: "gs.expired" in str(read(self.us, "/events/case/a")))
        post(self.us, event("case/a", Y))
        self.eu.stop()  # The merge waits for the heir, and neither peer remembers the deletion after its restart.
        self.us.stop()
        self.us.start()
        self.network.heal()
        self.ap.start(wait=False)
        wait_for_progress("the pause", lambda: (read(self.ap, "/state/case/a") or {}).get("state") == {"y": 1}, 60)
        self.write_checkpoint(None)
        self.ap.kill()
        self.eu.start()
        self.ap.start(wait=False)
        self.wait_returned()
        assert_replicated("case/a", {"y": 1}, *self.cluster)
        self.assert_listed([lost])

    def test_retention(self) -> None:
        self.return_twice_with_retention(None)

    def test_retention_in_postgresql(self) -> None:
        server = Postgres()
        self.addCleanup(server.close)
        self.return_twice_with_retention(server)


class ReleaseCase(ReturnCase):
    release: Release

    def setUp(self) -> None:
        self.old = str(self.release.program(Path(os.environ["RELEASES_BUILD"])))

    def switch(self, node: MixedNode, program: str) -> None:
        node.stop()
        node.program = program
        node.start(wait=False)
        self.wait_returned()

    def lose_and_return(self) -> list[str]:
        """The heir also applies a retry of one unreplicated write. Returns the ids of the listed ones."""
        lost = self.lose_writes()
        post(self.ap, event("box/ada", append("a")))
        retried = event("stats/retried", increment("/n")), "retried"
        post(self.ap, *retried)
        self.suspend()
        post(self.eu, *retried)
        self.reconnect()
        self.assert_listed(lost)
        self.assert_merged(1, 2001)
        assert_replicated("stats/retried", {"n": 1}, *self.cluster)
        for node in self.cluster:
            self.assertEqual(succeed(node.call("GET", "/quarantine")).json["items"], [])
            self.assertEqual(entries(node, "/log")["entries"], entries(self.ap, "/log")["entries"])
        return lost


class Previous(ReleaseCase):
    release = PREVIOUS

    def test_a_merge_and_the_copies_of_its_list_outlast_the_upgrade(self) -> None:
        """At the end, us-east runs alone, so it can list only the copy that the release has stored."""
        self.start(programs=(PROGRAM, self.old, self.old))
        lost = self.lose_and_return()
        for node in (self.eu, self.us):
            wait_for_progress("the copy of the list", lambda node=node: imports(node, "?allRegions=true")["refused"])
        merged = entries(self.ap, "/log")["entries"]
        self.switch(self.ap, PROGRAM)
        self.assert_listed(lost)
        self.assert_merged(1, 2001)
        for node in self.cluster:
            node.stop()
        self.us.program = PROGRAM
        self.us.extra["GS_CATCH_UP_TIMEOUT"] = "0"
        self.us.start()
        self.assertCountEqual([item["eventId"] for item in imports(self.us, "?allRegions=true")["refused"]], lost)
        self.assertEqual(self.us.state("stats/all"), {"visits": 1})
        self.assertEqual(entries(self.us, "/log")["entries"], merged)

    def test_old_regions_accept_a_merge(self) -> None:
        self.start(programs=(self.old, self.old, PROGRAM))
        lost = self.lose_and_return()
        self.switch(self.us, PROGRAM)
        wait_for_progress("the copy of the list", lambda: len(imports(self.us, "?allRegions=true")["refused"]) == 2)
        self.assertCountEqual([item["eventId"] for item in imports(self.us, "?allRegions=true")["refused"]], lost)


class Release06(ReleaseCase):
    release = BY_VERSION["0.6.0"]

    def test_a_merge_and_its_list_outlast_a_direct_upgrade(self) -> None:
        self.start(programs=(self.old,) * 3)
        lost = self.lose_and_return()
        for node in self.cluster:
            node.stop()
            node.program = PROGRAM
        self.cluster.start()
        self.wait_returned()
        self.assert_listed(lost)
        self.assert_merged(1, 2001)
        wait_for_progress("the copy of the list", lambda: len(imports(self.us, "?allRegions=true")["refused"]) == 2)
        self.assertEqual(self.ap.call("DELETE", f"/forks/{lost[0].split('-')[0]}/refused").status, 204)
        self.assert_listed([])


class Release07(Release06):
    release = BY_VERSION["0.7.0"]


class Release05(Release06):
    """This release neither merges as later ones do, nor stores copies of the lost writes."""
    release = BY_VERSION["0.5.0"]


if __name__ == "__main__":
    unittest.main(verbosity=1)
