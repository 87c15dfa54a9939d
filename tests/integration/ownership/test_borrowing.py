"""Borrowed and claimed homes through the API: the header `Home` and the schema member `homeFollows`.

tests/simulation/test_homes.c and test_drains.c cover delays, crashes and membership changes in virtual time.

usage: test_borrowing.py GLOBALSTATE"""
import concurrent.futures
import contextlib
import json
import sys
import tempfile
import threading
import unittest
from typing import Any, Iterator, Optional

from support.builders import assign, change, event, increment, op, patch, transaction
from support.cluster import REGIONS, Cluster
from support.forwarder import Network
from support.http_client import token
from support.players import player, player_id, put_schema, succeed
from support.waits import wait_for
from support.websocket import WebSocket

PROGRAM = sys.argv.pop(1)
EU, US, AP = REGIONS
WAIT = {"Wait": "10000"}
BORROW = {"Home": "borrow", **WAIT}
CLAIM = {"Home": "claim", **WAIT}
XP = increment("/xp")
ACTIONS = {
    "gain": 'for _, id in ipairs(a.ids) do ctx.change(a.type, id, {{op = "increment", path = "/xp", by = 1}}) end',
    # The run discovers the second aggregate in the state of the first.
    "follow": 'for _, id in ipairs({a.id, ctx.read("hero", a.id).next}) do '
              'ctx.change("hero", id, {{op = "increment", path = "/xp", by = 1}}) end',
    "sign": 'ctx.change(a.type, a.id, {{op = "set", path = "/firedIn", value = ctx.region}})',
    "later": 'ctx.schedule(a.type, a.id, "k", a.action or "gain", table.copy(a), ctx.now + a.delay)',
}


class Borrowing(unittest.TestCase):
    cluster: Any

    @classmethod
    def setUpClass(cls) -> None:
        cls.cluster = cls.enterClassContext(Cluster(PROGRAM, network=Network(), GS_ACK_INTERVAL="200"))
        cls.cluster.wait_linked()
        put_schema(cls.cluster[EU], "hero", {"writes": "home"})
        put_schema(cls.cluster[EU], "soldier", {"writes": "home", "homeFollows": "player", "access": {
            "read": ["*"], "write": {"/xp": {"who": ["*"], "ops": ["increment"]}}}})
        for name, body in ACTIONS.items():
            succeed(cls.cluster[EU].call("PUT", "/actions/" + name, {
                "source": f"function run(ctx, a) {body} end -- strict: accept", "players": True}))
        wait_for("all regions have agreed", lambda: all(
            node.call("GET", f"/state/{kind}/x/home").json.get("agreed")
            for node in cls.cluster for kind in ("hero", "soldier")))
        cls.cluster.wait_converged()

    def send(self, region: str, method: str, path: str, body: Any = None, headers: Optional[dict[str, str]] = None,
             bearer: Optional[str] = None) -> Any:
        return self.cluster[region].call_linked(method, path, body, headers or WAIT, bearer)

    def place(self, region: str, aggregate: str, *ops: Any) -> str:
        succeed(self.send(region, "PATCH", "/state/" + aggregate, patch(XP, *ops)))
        succeed(self.send(region, "POST", f"/state/{aggregate}/home", {"region": region}))
        self.cluster.wait_converged()
        return aggregate

    def home(self, region: str, aggregate: str) -> str:
        return str(self.cluster[region].call("GET", f"/state/{aggregate}/home").json["region"])

    def await_home(self, aggregate: str, region: str) -> None:
        wait_for(lambda: f"{aggregate} is in {region}: {[self.home(each, aggregate) for each in REGIONS]}",
                 lambda: all(self.home(each, aggregate) == region for each in REGIONS))

    @contextlib.contextmanager
    def writing(self, regions: tuple[str, ...], aggregate: str, headers: dict[str, str]) -> Iterator[None]:
        """One client in each of `regions` writes without a pause."""
        stop = threading.Event()

        def write(region: str) -> None:
            with contextlib.closing(self.cluster[region].client()) as client:
                while not stop.is_set():
                    client.call("PATCH", "/state/" + aggregate, patch(increment("/noise")), headers)

        with concurrent.futures.ThreadPoolExecutor(len(regions)) as pool:
            writers = [pool.submit(write, region) for region in regions]
            try:
                wait_for("the clients write", lambda: self.cluster[EU].state(aggregate).get("noise", 0) > 3)
                yield
            finally:
                stop.set()
            for writer in writers:
                writer.result()

    def test_every_route_returns_the_home(self) -> None:
        first, second = self.place(EU, "hero/a", assign("/next", "b")), self.place(US, "hero/b")
        canceled = succeed(self.send(EU, "POST", "/events", event(first, XP))).json["eventId"]
        succeed(self.send(EU, "POST", "/actions/later", {"type": "hero", "id": "a", "ids": [], "delay": 10 ** 8}))
        self.cluster.wait_converged()
        batch = [event(first, XP), event(second, XP), event(first, XP)]
        requests: list[tuple[str, str, Any]] = [
            ("PATCH", "/state/hero/a", patch(XP)),
            ("POST", "/events", transaction(change(first, XP), change(second, XP))),
            ("POST", "/events", {"events": batch}),
            ("POST", "/events", {"events": batch, "atomic": True}),
            ("POST", "/actions/follow", {"id": "a"}),
            ("POST", "/rollback", {"events": [canceled]}),
            ("DELETE", "/timers/hero/a/k", None),
            ("POST", "/state/hero/a/rollback", {"toVersion": 1}),
            ("PUT", "/state/hero/a", {"name": "Ada"})]
        for method, path, body in requests:
            with self.subTest(method=method, path=path):
                self.assertEqual(succeed(self.send(AP, method, path, body, BORROW)).headers["home"], AP)
                self.assertEqual([self.home(AP, first), self.home(AP, second)], [EU, US])
        with WebSocket(self.cluster[AP].http_port, token()) as socket:
            response = socket.call("PATCH", "/state/hero/a", patch(XP), BORROW)
        self.assertEqual((response["status"], response["body"]["home"]), (200, {"region": EU}), response)
        self.assertEqual(self.home(AP, first), EU)
        succeed(self.send(AP, "PATCH", "/state/hero/a", patch(XP)))
        self.await_home(first, AP)

    def test_a_write_without_an_event_returns_the_home(self) -> None:
        hero = self.place(EU, "hero/c")
        keyed = {**BORROW, "Idempotency-Key": "once"}
        requests: list[tuple[str, str, Any, dict[str, str], int]] = [
            ("PATCH", "/state/hero/c", patch(op("require", "/xp", equals=7), XP), BORROW, 422),
            ("PATCH", "/state/hero/c", patch(XP, expectedVersion=9), BORROW, 409),
            ("PUT", "/state/hero/c", {"xp": 1}, BORROW, 200),
            ("POST", "/actions/gain?dryRun=true", {"type": "hero", "ids": ["c"]}, BORROW, 200),
            *[("PATCH", "/state/hero/c", patch(XP), keyed, 200)] * 2]
        for method, path, body, headers, status in requests:
            self.assertEqual(self.send(US, method, path, body, headers).status, status)
            self.assertEqual(self.home(US, hero), EU)
        self.assertEqual(self.cluster[US].state(hero), {"xp": 2})

    def test_a_write_that_lacks_one_home_returns_the_others(self) -> None:
        near, far = self.place(EU, "hero/near"), self.place(AP, "hero/far")
        version = self.cluster[US].call("GET", "/state/gs.home." + near).json["version"]
        self.addCleanup(self.cluster.wait_linked)
        self.addCleanup(self.cluster.network.heal)
        for other in (EU, US):
            self.cluster.network.pause(AP, other)
        answer = self.cluster[US].call("POST", "/events", transaction(change(near, XP), change(far, XP)), BORROW)
        self.assertEqual(answer.json["code"], "home_unreachable")
        self.cluster.network.heal()
        wait_for("the home has come and gone",
                 lambda: self.cluster[US].call("GET", "/state/gs.home." + near).json["version"] >= version + 2)
        self.cluster.wait_converged()
        self.await_home(near, EU)
        self.await_home(far, AP)

    def test_the_lender_spends_a_grant_without_the_borrower(self) -> None:
        hero = self.place(EU, "hero/paid", op("create", "/gems", type="bounded_counter"))
        succeed(self.send(AP, "PATCH", "/state/" + hero, patch(increment("/gems", 5, once="match-7")), BORROW))
        self.cluster.wait_converged()
        self.addCleanup(self.cluster.wait_linked)
        self.addCleanup(self.cluster.network.heal)
        self.cluster.network.isolate(AP)
        self.assertEqual(self.cluster[EU].write(hero, increment("/gems", -5)).json["state"]["gems"], 0)

    def test_a_borrower_draws_only_what_it_spends(self) -> None:
        hero = self.place(EU, "hero/rich", op("create", "/gems", type="bounded_counter"),
                          increment("/gems", 1000, once="start"))
        debits = patch(*(increment("/gems", by) for by in (2, -3, -4, 1, -1)))
        succeed(self.send(AP, "PATCH", "/state/" + hero, debits, BORROW))
        self.cluster.wait_converged()
        self.addCleanup(self.cluster.wait_linked)
        self.addCleanup(self.cluster.network.heal)
        self.cluster.network.isolate(AP)
        self.assertEqual(self.cluster[EU].write(hero, increment("/gems", -995)).json["state"]["gems"], 0)

    def test_creation_and_deletion_leave_no_home_with_the_borrower(self) -> None:
        names = [f"hero/new{number}" for number in range(40) if self.home(US, f"hero/new{number}") != US][:2]
        created, refused = names
        owner = self.home(US, created)
        succeed(self.send(US, "PUT", "/state/" + created, {"xp": 1}, BORROW))
        self.assertEqual(self.home(US, created), owner)
        succeed(self.send(US, "DELETE", "/state/" + created, None, BORROW))
        self.assertEqual(self.send(US, "PATCH", "/state/" + refused, patch(op("require", "/xp", exists=True), XP),
                                   BORROW).status, 422)
        wait_for("the unused homes end", lambda: not any(self.cluster[US].state("gs.home." + name) for name in names))

    def test_invalid_values_are_rejected(self) -> None:
        for value in ("keep", "borrow, borrow", "borrow, claim", EU):
            answer = self.cluster[EU].patch("hero/invalid", XP, headers={"Home": value})
            self.assertEqual((answer.status, answer.json.get("field")), (400, "Home"), (value, answer))
        for schema in ({"homeFollows": "player"}, {"writes": "home", "homeFollows": "server"}):
            answer = self.cluster[EU].call("PUT", "/schema/invalid", schema)
            self.assertEqual((answer.status, answer.json["field"]), (400, "/homeFollows"), schema)

    def test_only_its_player_moves_a_home(self) -> None:
        ada, bob = player_id("ada"), player_id("bob")
        for name in (ada, "ada", ada + "::pet"):
            soldier, args = self.place(EU, "soldier/" + name), {"type": "soldier", "ids": [name]}
            requests = [  # the path, the token, the headers, and whether the home moves
                ("/state/" + soldier, None, WAIT, False), ("/state/" + soldier, player("bob"), WAIT, False),
                ("/state/" + soldier, player(ada), WAIT, False), ("/state/" + soldier, player("ada"), BORROW, False),
                ("/actions/gain", None, WAIT, False), ("/actions/gain", player("bob"), WAIT, False),
                ("/actions/gain?player=" + bob, None, WAIT, False), ("/actions/gain?player=" + ada, None, WAIT, True),
                ("/actions/gain", player("ada"), WAIT, True), ("/state/" + soldier, player("ada"), WAIT, True)]
            home = EU
            for path, bearer, headers, moves in requests:
                region = US if home == EU else EU
                method, body = ("PATCH", patch(XP)) if path.startswith("/state") else ("POST", args)
                succeed(self.send(region, method, path, body, headers, bearer))
                home = region if moves else home
                self.assertEqual(self.home(region, soldier), home, (name, path))
        for name in ("ada::pet", ada + ":pet", bob + "::" + ada):
            soldier = self.place(EU, "soldier/" + name)
            succeed(self.send(US, "PATCH", "/state/" + soldier, patch(XP), WAIT, player("ada")))
            self.assertEqual(self.home(US, soldier), EU, name)

    def test_every_route_claims(self) -> None:
        first, second = self.place(EU, "soldier/steam-1"), self.place(EU, "soldier/steam-2")
        both, server = [first, second], token("server", "state:read state:write events:write")
        batch = [event(first, XP), event(second, XP), event(first, XP)]
        requests: list[tuple[str, str, Any, list[str]]] = [
            ("PATCH", "/state/" + first, patch(XP, once="login"), [first]),
            ("POST", "/events", transaction(change(first, XP), change(second, XP)), both),
            ("POST", "/events", {"events": batch}, both),
            ("POST", "/events", {"events": batch, "atomic": True}, both),
            ("POST", "/actions/gain", {"type": "soldier", "ids": ["steam-1", "steam-2"]}, both),
            ("POST", f"/state/{first}/rollback", {"toVersion": 1}, [first]),
            ("PUT", "/state/" + first, {"name": "Ada"}, [first]),
            ("PUT", "/state/" + first, {"name": "Ada"}, [first])]  # It writes no event.
        for number, (method, path, body, claimed) in enumerate(requests):
            region = (US, AP)[number % 2]
            with self.subTest(number=number, path=path):
                response = succeed(self.send(region, method, path, body, CLAIM, server))
                self.assertEqual([self.home(region, name) for name in claimed], [region] * len(claimed))
                self.assertNotIn("lender", self.cluster[region].state("gs.home." + first))
                if method != "POST":
                    self.assertEqual(response.json["home"], {"region": region})
                self.cluster.wait_converged()
        with WebSocket(self.cluster[EU].http_port, server) as socket:
            wait_for("a claim on a WebSocket",
                     lambda: socket.call("PATCH", "/state/" + first, patch(XP), CLAIM)["status"] == 200)
        succeed(self.send(AP, "PATCH", "/state/" + first, patch(XP), WAIT, server))
        self.await_home(first, EU)

    def test_a_large_batch_claims_every_home(self) -> None:
        names = [f"soldier/crowd-{number}" for number in range(600)]
        batch = {"events": [event(name, XP, once="login") for name in names]}
        wait_for("every event is written", lambda: self.send(US, "POST", "/events", batch, CLAIM).status in (200, 201))
        page = succeed(self.cluster[US].call("GET", "/state/soldier?prefix=crowd-&limit=1000")).json
        self.assertEqual([item["home"]["region"] for item in page["items"]], [US] * len(names))

    def test_a_claim_that_writes_nothing_new_moves_no_home(self) -> None:
        for kind in ("soldier", "hero"):
            name, other = self.place(US, kind + "/kept"), self.place(US, kind + "/taken")
            keyed, failure = {**CLAIM, "Idempotency-Key": kind}, op("require", "/xp", equals=-1)
            succeed(self.send(AP, "PATCH", "/state/" + name, patch(XP, once="login"), keyed))
            self.place(EU, name)
            requests = [
                ("PATCH", "/state/" + name, patch(XP, once="login"), keyed, 200),
                ("PATCH", "/state/" + name, patch(XP, once="login"), CLAIM, 200),
                ("POST", "/events", {"events": [event(name, XP, once="login")] * 2, "atomic": True}, CLAIM, 200),
                ("PATCH", "/state/" + name, patch(failure, XP), CLAIM, 422),
                ("POST", "/actions/gain?dryRun=true", {"type": kind, "ids": ["kept"]}, CLAIM, 200),
                ("POST", "/events", {"events": [event(name, XP), event(other, failure)], "atomic": True}, CLAIM, 422),
                ("POST", "/events", {"events": [event(other, XP), event(name, failure)]}, CLAIM, 207)]
            for method, path, body, headers, status in requests:
                self.assertEqual(self.send(AP, method, path, body, headers).status, status, body)
                self.assertEqual(self.home(AP, name), EU, body)
            self.await_home(other, AP)

    def test_a_claim_has_no_effect_for_a_player_or_without_homes(self) -> None:
        soldier = self.place(EU, "soldier/victim")
        succeed(self.send(US, "PATCH", "/state/" + soldier, patch(XP), CLAIM, player("mallory")))
        self.assertEqual(self.home(US, soldier), EU)
        succeed(self.send(US, "PATCH", "/state/" + soldier, patch(XP), CLAIM, player("victim")))
        self.assertEqual(self.home(US, soldier), US)
        self.assertNotIn("home", succeed(self.send(US, "PATCH", "/state/guild/red", patch(XP), CLAIM)).json)

    def test_a_claimed_home_does_not_return_to_a_drained_region(self) -> None:
        names = {region: self.place(AP, "soldier/drained-" + region) for region in REGIONS}
        wait_for("the drain", lambda: self.cluster[AP].call("POST", "/cluster/drain", {"to": US}).status == 200, 120)
        try:
            for region in (EU, US):
                succeed(self.send(region, "PATCH", "/state/" + names[region], patch(XP), CLAIM))
                failing = patch(op("require", "/xp", equals=-1))
                self.assertEqual(self.send(region, "PATCH", "/state/" + names[AP], failing, CLAIM).status, 422)
        finally:
            self.cluster[AP].call("DELETE", "/cluster/drain")
            wait_for("the drain ends", lambda: not any(node.status()["drains"] for node in self.cluster), 120)
        for region, name in names.items():
            self.await_home(name, region)

    def test_a_timer_borrows_from_its_own_player(self) -> None:
        eve = player_id("eve")
        own, pet = self.place(EU, "soldier/" + eve), self.place(US, f"soldier/{eve}::pet")
        succeed(self.send(EU, "POST", "/actions/later", {
            "type": "soldier", "id": eve, "ids": [eve + "::pet"], "delay": 0}, WAIT, player("eve")))
        wait_for("the timer fires", lambda: self.cluster[EU].state(pet) == {"xp": 2})
        self.assertEqual([self.home(EU, own), self.home(EU, pet)], [EU, US])

    def test_the_lender_fires_its_timer_between_loans(self) -> None:
        hero = self.place(EU, "hero/timed")
        with self.writing((US, US, AP), hero, BORROW):
            succeed(self.send(EU, "POST", "/actions/later", {
                "type": "hero", "id": "timed", "action": "sign", "delay": 300}))
            wait_for("the timer fires", lambda: "firedIn" in self.cluster[EU].state(hero))
        self.cluster.wait_converged()
        self.await_home(hero, EU)
        self.assertEqual(self.cluster[EU].state(hero)["firedIn"], EU)

    def test_a_rollback_succeeds_while_the_lender_writes(self) -> None:
        hero = self.place(EU, "hero/busy")
        canceled = succeed(self.send(EU, "POST", "/events", event(hero, increment("/xp", 5)))).json["eventId"]
        self.cluster.wait_converged()
        self.addCleanup(self.cluster.network.heal)
        self.cluster.network.delay_all(0.02)
        with self.writing((EU,), hero, WAIT):
            succeed(self.send(US, "POST", f"/state/{hero}/rollback", {"events": [canceled]}, BORROW))
        self.assertEqual((self.cluster[US].state(hero)["xp"], self.home(US, hero)), (1, EU))

    def test_commands_that_write_many_aggregates_borrow(self) -> None:
        heroes = [self.place(region, "hero/row-" + region) for region in REGIONS]
        folder = self.enterContext(tempfile.TemporaryDirectory())
        self.cluster.write(folder + "/rows.csv", "id,name\n" + "".join(f"row-{region},x\n" for region in REGIONS))
        self.cluster.write(folder + "/trace.jsonl", "".join(
            json.dumps({"region": 0, **event(hero, XP, eventType="faulty")}) + "\n" for hero in heroes))
        for arguments in (("import", folder + "/rows.csv", "--type", "hero", "--again"),
                          ("replay", folder + "/trace.jsonl"),
                          ("rollback", "--event-type", "faulty", "--since", "2020-01-01T00:00:00Z",
                           "--reason", "a faulty release", "--yes")):
            version = self.cluster[US].call("GET", "/state/" + heroes[0]).json["version"]
            done = self.cluster.run(*arguments, "--url", f"http://127.0.0.1:{self.cluster[US].http_port}",
                                    "--token-file", self.cluster.token_file)
            self.assertEqual(done.returncode, 0, done)
            self.assertGreater(self.cluster[US].call("GET", "/state/" + heroes[0]).json["version"], version, done)
            self.assertEqual([self.home(US, hero) for hero in heroes], list(REGIONS), arguments[0])
        for region, arguments in ((US, ("import", folder + "/rows.csv", "--type", "hero", "--again")),
                                  (EU, ("replay", folder + "/trace.jsonl")),
                                  (US, ("rollback", "--event-type", "faulty", "--since", "2020-01-01T00:00:00Z",
                                        "--reason", "a faulty release", "--yes"))):
            self.cluster.write(folder + "/rows.csv", "id,name\n" + "".join(f"row-{each},y\n" for each in REGIONS))
            self.cluster.wait_converged()
            done = self.cluster.run(*arguments, "--url", f"http://127.0.0.1:{self.cluster[region].http_port}",
                                    "--token-file", self.cluster.token_file, "--move-homes")
            self.assertEqual(done.returncode, 0, done)
            self.assertEqual([self.home(region, hero) for hero in heroes], [region] * len(heroes), arguments[0])


if __name__ == "__main__":
    unittest.main(verbosity=2)
