"""Game servers that hold their players as docs/game-servers.md teaches, and the cases that count their gold.

The requests come from the guide's own shell functions, and the retry loop from api.md. A subclass of `Visits`
supplies the HTTP client."""
import concurrent.futures
import contextlib
import json
import re
import statistics
import subprocess
import threading
import time
import unittest
import uuid
from collections.abc import Callable
from pathlib import Path
from typing import Any, Optional

from support.builders import Json, event, increment, op
from support.cluster import Cluster, Node, assert_equal_digests
from support.forwarder import Network
from support.http_client import token
from support.players import put_schema, succeed
from support.postgres import Postgres
from support.suspensions import wait_returned, wait_suspended
from support.waits import wait_for, wait_for_progress

DOCS = Path(__file__).resolve().parents[2] / "docs"
GUIDE = (DOCS / "game-servers.md").read_text(encoding="utf-8")
SERVER_TOKEN = token("game-server", "state:read state:write events:read events:write", exp=2 ** 31)
PRICE, PATIENCE = 30, 120
Headers = dict[str, str]
Reply = tuple[int, Json]


def find_one(pattern: str, text: str) -> str:
    found, = re.findall(pattern, text, re.DOTALL)
    return str(found)


SCHEMA = json.loads(find_one(r"/schema/hero --json '(.*?)'", GUIDE))
FUNCTIONS = find_one(r"```sh\n(write\(\).*?)```", GUIDE)
LOOP: dict[str, Any] = {}
exec(find_one(r"```python\n(.*?)```", (DOCS / "guides/api.md").read_text(encoding="utf-8")), LOOP)


def request_of(function: str, *arguments: str) -> tuple[Headers, Json]:
    """The headers and the body that one of the guide's functions gives to curl."""
    script = "api() { printf '%s\\0' \"$@\"; }\n" + FUNCTIONS + '"$@"'
    words = subprocess.check_output(["bash", "-c", script, "guide", function, "URL", *arguments], text=True).split("\0")
    assert words[:3] == ["-X", "PATCH", "URL"], words
    headers = dict(value.split(": ") for option, value in zip(words, words[1:]) if option == "-H")
    return headers, json.loads(words[words.index("--json") + 1])


class Visit:
    """One visit of a player on a game server, which trusts its copy of the player until a response replaces it."""

    def __init__(self, case: "Visits", node: Node, player: str) -> None:
        self.case, self.node, self.player, self.name = case, node, player, "visit-" + uuid.uuid4().hex
        self.state: Json = {}
        self.key = ""

    def write(self, function: str, *arguments: str, key: Optional[str] = None, seconds: float = PATIENCE) -> str:
        """Returns "ok", or the reason of the failed condition."""
        headers, body = request_of(function, self.name, *arguments)
        self.key = key or uuid.uuid4().hex
        status, document = LOOP["write"](lambda more: self.case.patch(self.node, self.player, headers | more, body),
                                         self.key, self.node.region, seconds)
        if status >= 300:
            assert document["code"] == "guard_failed", document
            return str(document["reason"])
        self.state = document.get("state", {})
        return "ok"

    def save(self, *ops: Json, key: Optional[str] = None) -> str:
        return self.write("save", ",".join(map(json.dumps, ops)), key=key)

    def sell(self, key: Optional[str] = None) -> str:
        """Only the server's copy says whether the player has a sword."""
        assert self.state["swords"] > 0, self.state
        return self.save(increment("/swords", -1), increment("/gold", PRICE), key=key)

    def take_over(self) -> str:
        return self.write("take_over", self.case.read_newest(self.node, self.player)["holder"])


class Visits(unittest.TestCase):
    """No region is fenced, so a cut-off one acknowledges every stale write that it can."""
    program: str
    cluster: Cluster
    network: Network

    def patch(self, node: Node, player: str, headers: Headers, body: Json) -> Reply:
        """One attempt. Raises OSError if no response arrives."""
        raise NotImplementedError

    def get_newest(self, node: Node, player: str) -> Reply:
        raise NotImplementedError

    @classmethod
    def setUpClass(cls) -> None:
        server = cls.enterClassContext(Postgres())
        cls.network = Network()
        cls.cluster = cls.enterClassContext(Cluster(cls.program, network=cls.network, start=False,
                                                    GS_ACK_INTERVAL="200", GS_CLOSE_AFTER="1000"))
        for node in cls.cluster:
            node.extra.update(DATABASE_URL=server.create(node.region))
        cls.cluster.start()
        cls.cluster.wait_linked()
        put_schema(cls.cluster["eu-west"], "hero", SCHEMA)
        wait_for_progress("the type has homes", lambda: all(
            node.call("GET", "/state/hero/x/home").json.get("agreed") for node in cls.cluster))

    def setUp(self) -> None:
        self.eu, self.us, self.ap = self.cluster
        self.addCleanup(self.network.heal)
        self.addCleanup(self.network.delay_all, 0)
        self.cluster.wait_linked()

    def read_newest(self, node: Node, player: str) -> Json:
        def attempt() -> Any:
            status, document = self.get_newest(node, player)
            self.assertIn(status, (200, 503), document)
            return status == 200 and document
        return dict(wait_for_progress(f"the home of {player} responds", attempt, PATIENCE)["state"])

    def log_in(self, node: Node, player: str) -> Visit:
        visit = Visit(self, node, player)
        self.assertEqual(visit.write("log_in"), "ok")
        return visit

    def sign_up(self, node: Node, player: str, swords: int = 1) -> Visit:
        visit = self.log_in(node, player)
        self.assertEqual(visit.save(increment("/gold", 100), increment("/swords", swords)), "ok")
        return visit

    def assert_owns(self, player: str, gold: int, swords: int) -> None:
        assert_equal_digests(*self.cluster)
        state = self.read_newest(self.eu, player)
        self.assertEqual((state["gold"], state["swords"]), (gold, swords), player)

    def report_match(self, node: Node, match: str, players: list[str]) -> None:
        results = [event("hero/" + player, increment("/xp", 10), once=match) for player in players]
        wait_for_progress("all results count", lambda: node.call(
            "POST", "/events", {"events": results}, {"Wait": "10000"}, SERVER_TOKEN).status in (200, 201), PATIENCE)

    def test_every_write_after_the_login_is_local(self) -> None:
        self.network.delay_all(0.05)
        nodes = [node for node in self.cluster for _ in range(5)]
        with concurrent.futures.ThreadPoolExecutor(len(nodes)) as pool:
            visits = list(pool.map(self.sign_up, nodes, [f"steam-{number}" for number in range(len(nodes))]))
            self.report_match(self.ap, "match-1", [visit.player for visit in visits])
            rivals = [Visit(self, self.us if visit.node is self.eu else self.eu, visit.player) for visit in visits]
            self.assertEqual(set(pool.map(lambda rival: rival.write("log_in"), rivals)), {"held"})
        self.cluster.wait_converged()
        waits = [node.metric("gs_homes_waits_total") for node in self.cluster]
        self.assertTrue(all(waits), "the logins have needed other regions")
        seconds = []
        for visit in visits:
            headers, body = request_of("save", visit.name, json.dumps(increment("/gold", 1)))
            start = time.monotonic()
            status, document = self.patch(visit.node, visit.player, headers, body)
            seconds.append(time.monotonic() - start)
            self.assertEqual((status, document.get("home")), (200, {"region": visit.node.region}), document)
        self.assertEqual([node.metric("gs_homes_waits_total") for node in self.cluster], waits)
        print(f"the median save took {1000 * statistics.median(seconds):.1f} ms, with round trips of 100 ms or more")
        self.network.cut_all()
        for visit in visits:
            self.assertEqual((visit.sell(), visit.state["gold"], visit.state["xp"]), ("ok", 101 + PRICE, 10))

    def test_a_hand_over_carries_the_last_save(self) -> None:
        self.network.delay_all(0.05)
        first, second = self.sign_up(self.eu, "traveler"), Visit(self, self.us, "traveler")
        self.assertEqual(second.write("log_in"), "held")
        self.assertEqual([first.sell(), first.write("log_out"), second.write("log_in")], ["ok"] * 3)
        self.assertEqual(second.state, {"gold": 130, "swords": 0, "holder": second.name})
        self.assertEqual([first.save(increment("/gold", 1)), first.write("log_out")], ["not_holder"] * 2)
        self.assert_owns("traveler", 130, 0)

    def test_a_paused_server_is_told_of_the_takeover(self) -> None:
        for number, node in enumerate((self.eu, self.us)):
            paused = self.sign_up(self.eu, f"paused-{number}")
            successor = Visit(self, node, paused.player)
            self.assertEqual([successor.take_over(), successor.sell(), paused.sell()], ["ok", "ok", "not_holder"])
            self.assertEqual(Visit(self, self.ap, paused.player).write("take_over", paused.name), "not_holder")
            self.assert_owns(paused.player, 130, 0)
            self.assertEqual(node.call("GET", f"/state/hero/{paused.player}/home").json["region"], node.region)

    def test_servers_that_keep_taking_over_sell_each_sword_once(self) -> None:
        """Each server pauses after its first sale until another one has taken over, and then sells its other swords."""
        swords, changed, takeovers = 12, threading.Condition(), []
        self.sign_up(self.eu, "contested", swords)

        def play(node: Node) -> list[str]:
            sales: list[str] = []
            while True:
                visit = Visit(self, node, "contested")
                if visit.take_over() != "ok":
                    continue
                with changed:
                    takeovers.append(visit.state["swords"])
                    seen = len(takeovers)
                    changed.notify_all()
                if visit.state["swords"] <= 0:
                    return sales
                sales.append(visit.sell())
                with changed:
                    changed.wait_for(lambda: len(takeovers) > seen or 0 in takeovers, PATIENCE)
                while visit.state["swords"] > 0 and sales[-1] == "ok":
                    sales.append(visit.sell())

        with concurrent.futures.ThreadPoolExecutor(4) as pool:
            matches = pool.submit(lambda: [self.report_match(self.ap, f"m{n}", ["contested"]) for n in range(5)])
            sales = [sale for each in pool.map(play, self.cluster) for sale in each]
            matches.result()
        self.assertEqual(sales.count("ok"), swords, sales)
        self.assertIn("not_holder", sales)
        self.assert_owns("contested", 100 + swords * PRICE, 0)
        self.assertEqual(self.eu.state("hero/contested")["xp"], 50)

    def test_a_takeover_waits_for_a_partition_to_end(self) -> None:
        holder, successor = self.sign_up(self.ap, "parted", 2), Visit(self, self.eu, "parted")
        self.cluster.wait_converged()
        self.network.isolate(self.ap.region)
        with self.assertRaises(TimeoutError):
            successor.write("take_over", holder.name, seconds=1)
        self.assertEqual(holder.sell(), "ok")
        self.network.heal()
        self.assertEqual((successor.write("take_over", holder.name, key=successor.key), successor.state["swords"]),
                         ("ok", 1))
        self.assertEqual([holder.sell(), successor.sell()], ["not_holder", "ok"])
        self.assert_owns("parted", 160, 0)

    def test_the_loop_applies_a_write_once(self) -> None:
        visit = self.sign_up(self.us, "retried")
        headers, body = request_of("save", visit.name, json.dumps(increment("/gold", PRICE)))
        self.network.isolate(self.us.region)

        def lose(more: Headers) -> Reply:
            self.assertEqual(self.patch(self.us, "retried", headers | more, body)[0], 200)
            raise ConnectionResetError

        def misroute(more: Headers) -> Reply:
            reply = self.patch(self.eu, "retried", headers | more, body)
            self.assertEqual(reply[1]["code"], "wrong_region")
            return reply

        attempts: list[Callable[[Headers], Reply]] = [
            lose, misroute, lambda _: (401, {"code": "unauthorized"}), lambda _: (400, {}),
            lambda _: (409, {"code": "not_caught_up"}),
            lambda more: self.patch(self.us, "retried", headers | more, body)]
        status, _ = LOOP["write"](lambda more: attempts.pop(0)(more), "sale-1", self.us.region, PATIENCE)
        self.assertEqual((status, attempts), (200, []))
        self.network.heal()
        self.assert_owns("retried", 130, 1)

    def test_no_stale_write_survives_a_suspension(self) -> None:
        stale = {name: self.sign_up(self.ap, name) for name in ("sells", "keeps", "leaves", "gives", "waits")}
        unconfirmed = Visit(self, self.ap, "waits")
        self.cluster.wait_converged()
        self.network.isolate(self.ap.region)
        wait_for_progress("the suspension",
                          lambda: self.eu.call("POST", "/peers/ap-south/suspend?stopped=true").status == 200, 60)
        wait_suspended(self.ap, self.eu, self.us)
        new = {name: Visit(self, self.us, name) for name in stale}
        self.assertEqual({visit.take_over() for visit in new.values()}, {"ok"})
        self.assertEqual([new["sells"].sell(), new["leaves"].write("log_out")], ["ok", "ok"])

        # The cut-off region acknowledges these writes, except for the takeover, which needs a second region.
        self.assertEqual({stale[name].sell() for name in ("sells", "keeps", "leaves")}, {"ok"})
        self.assertEqual(stale["keeps"].save(increment("/gold", 5)), "ok")
        headers, body = request_of("save", stale["gives"].name, json.dumps(increment("/gold", -40)))
        succeed(self.ap.call("POST", "/events", {"eventType": "gift", "changes": [
            {"aggregateType": "hero", "aggregateId": "gives", **body},
            {"aggregateType": "mailbox", "aggregateId": "friend", "ops": [op("increment", "/gold", by=40)]}]},
            {**headers, "Idempotency-Key": "gift"}, SERVER_TOKEN))
        headers, body = request_of("take_over", unconfirmed.name, stale["waits"].name)
        status, problem = self.patch(self.ap, "waits", headers | {"Wait": "100", "Idempotency-Key": "late"}, body)
        self.assertEqual((status, problem.get("code")), (504, "not_yet_stored"))

        self.network.heal()
        wait_for(lambda: f"all regions list the lost writes: {self.count_lost()}", lambda: self.count_lost() == [6] * 3,
                 PATIENCE)
        wait_returned(*self.cluster)
        self.assertEqual(unconfirmed.write("take_over", stale["waits"].name, key="late"), "not_holder")
        for visit in stale.values():
            self.assertEqual(visit.save(increment("/gold", 1)), "not_holder")

        def repeat() -> Any:
            items = succeed(self.ap.call("POST", "/forks/refused/repeat")).json["items"]
            outcomes = [item["outcome"] for item in items]
            return "postponed" not in outcomes and outcomes
        outcomes = wait_for_progress("the homes are available", repeat, PATIENCE)
        for name in stale:
            self.assert_owns(name, *((130, 0) if name == "sells" else (100, 1)))
        self.assertEqual(self.eu.state("mailbox/friend"), {})
        self.assertEqual(outcomes, ["unconfirmed"] * 6)
        self.assertEqual(new["keeps"].sell(), "ok")

    def count_lost(self) -> list[Optional[int]]:
        def count(node: Node) -> Optional[int]:
            with contextlib.suppress(OSError, EOFError):  # The returning region reloads its state.
                response = node.call("GET", "/forks?allRegions=true")
                return int(response.json["imports"]["refusedCount"]) if response.status == 200 else None
            return None
        return [count(node) for node in self.cluster]
