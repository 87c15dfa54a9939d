"""One request neither holds the core nor exceeds the memory budget. The tests count bytes and loads, not time.

usage: test_request_bounds.py GLOBALSTATE
"""
import json
import pathlib
import sys
import unittest
from typing import Any

from support.builders import assign, event, increment, op, patch
from support.cluster import Cluster, token, wait_for

PROGRAM = sys.argv.pop(1)
SANITIZED = any(name in pathlib.Path(PROGRAM).read_bytes() for name in (b"libasan", b"libtsan"))
MINIMAL = {"Prefer": "return=minimal"}
BUDGET = 64 << 20


class RequestBounds(unittest.TestCase):
    def setUp(self) -> None:
        cluster = Cluster(PROGRAM, regions=["eu-west"], GS_MEMORY_BYTES=str(BUDGET), GS_QUEUE_TARGET="0")
        self.node = self.enterContext(cluster)["eu-west"]

    def call(self, *request: Any, bearer: Any = None) -> Any:
        client = self.node.client(bearer, timeout=120)
        self.addCleanup(client.close)
        return client.call(*request)

    def write(self, aggregate: str, *ops: Any) -> str:
        response = self.call("POST", "/events", event(aggregate, *ops))
        self.assertEqual(response.status, 201, response)
        return str(response.json["eventId"])

    def restart(self, **settings: str) -> None:
        self.node.stop()
        self.node.extra.update(settings)
        pathlib.Path(self.node.directory, "data", "notes", "warm.note").unlink(missing_ok=True)
        self.node.start()

    def command(self, *arguments: str, status: int = 0) -> str:
        done = self.node.cluster.run(*arguments, "--url", f"http://127.0.0.1:{self.node.http_port}",
                                     "--token-file", self.node.cluster.token_file)
        self.assertEqual(done.returncode, status, done.stderr)
        return str(done.stdout)

    def check_peak(self) -> None:
        status = pathlib.Path(f"/proc/{self.node.process.pid}/status").read_text()
        if not SANITIZED:
            self.assertLess(int(status.split("VmHWM:")[1].split()[0]) * 1024, 1.5 * BUDGET)

    def check_too_large(self, response: Any, cause: str) -> None:
        self.assertEqual((response.status, response.json["code"]), (422, "too_large"), response)
        self.assertIn(cause, response.json["detail"])

    def test_a_rollback_of_many_large_aggregates(self) -> None:
        ids = []
        for number in range(32):
            self.write(f"warehouse/{number}", assign("/items", {f"k{key}": "v" * 40 for key in range(2000)}))
            emptied = {**event(f"warehouse/{number}", op("unset", "/items")), "eventType": "emptied"}
            ids.append(self.call("POST", "/events", emptied).json["eventId"])
        self.restart()
        preview = self.call("POST", "/rollback?dryRun=true&consequences=false", {"events": ids}).json
        self.assertEqual((preview["canceled"], len(preview["aggregates"])), (32, 32))
        self.check_too_large(self.call("POST", "/rollback?consequences=false", {"events": ids}), "memory budget")
        self.check_peak()
        self.assertEqual(self.call("POST", "/rollback?consequences=false", {"events": ids[:1]}).json["canceled"], 1)
        self.command("rollback", "--since", "2020-01-01T00:00:00Z", "--event-type", "emptied", "--reason", "r",
                     "--yes")
        self.assertEqual([len(self.node.state(f"warehouse/{number}")["items"]) for number in range(32)], [2000] * 32)

    def test_a_read_that_repeats_a_large_aggregate(self) -> None:
        self.write("page/a", assign("/text", "x" * 500_000))
        key = {"type": "page", "id": "a"}
        self.check_too_large(self.call("POST", "/state/read", {"aggregates": [key] * 1000}), "memory budget")
        self.assertEqual(len(self.call("POST", "/state/read", {"aggregates": [key] * 10}).json["items"]), 10)
        self.check_peak()

    def test_an_index_query_for_many_large_states(self) -> None:
        schema = {"fields": {"/n": {"type": "counter", "index": True}}}
        wait_for("the schema", lambda: self.call("PUT", "/schema/page", schema).status == 200)
        for number in range(80):
            self.write(f"page/{number}", assign("/text", "x" * 500_000), increment("/n"))
        self.check_too_large(self.call("GET", "/state/page?order=/n&limit=1000"), "lower the limit")
        self.assertEqual(len(self.call("GET", "/state/page?order=/n&limit=10").json["items"]), 10)
        self.assertEqual(len(self.call("GET", "/state/page?order=/n&limit=1000&fields=/n").json["items"]), 80)

    def test_requests_for_many_evicted_states(self) -> None:
        names = [f"{number:03}" for number in range(300)]
        for name in names:
            self.write("page/" + name, assign("/text", name * 70_000))
        keys = [{"type": "page", "id": name} for name in names]
        events = [event("page/" + name, increment("/n")) for name in names]
        self.restart(GS_L1_BYTES=str(8 << 20))
        self.check_too_large(self.call("POST", "/state/read?fields=/n", {"aggregates": keys}), "memory budget")
        for atomic in (False, True):
            self.check_too_large(self.call("POST", "/events", {"events": events, "atomic": atomic}), "memory budget")
        schema = {"fields": {"/n": {"type": "counter"}}}
        backtest = self.call("POST", "/rules/check", {"type": "page", "schema": schema})
        if backtest.status == 202:
            job = backtest.headers["location"]
            wait_for("the backtest", lambda: self.call("GET", job).json.get("status") != "running")
            backtest = self.call("GET", job)
        self.assertIn("memory budget", str(backtest.json))
        self.check_peak()
        self.assertEqual(self.call("POST", "/events", {"events": events[-50:] * 4}).status, 201)
        self.restart(GS_L1_BYTES=str(256 << 20), GS_MEMORY_BYTES=str(1 << 30))
        retried = ("POST", "/events", {"events": events}, {"Idempotency-Key": "k"})
        self.assertEqual(self.call(*retried).status, 201)
        items = self.call("POST", "/state/read?fields=/n", {"aggregates": keys}).json["items"]
        self.assertEqual([item["state"]["n"] for item in items], [1] * 250 + [5] * 50)
        self.restart(GS_L1_BYTES=str(8 << 20), GS_MEMORY_BYTES=str(BUDGET))
        self.assertEqual(self.call(*retried).headers.get("idempotency-replayed"), "true")

    def test_commands_divide_their_requests(self) -> None:
        names = [f"{number:03}" for number in range(200)]
        for name in names:
            self.write("page/" + name, assign("/text", name * 70_000))
        table = pathlib.Path(self.node.directory, "pages.csv")
        table.write_text("id,title\n" + "".join(f"{name},imported\n" for name in names))
        self.restart(GS_L1_BYTES=str(8 << 20))
        events = [event("page/" + name, increment("/n")) for name in names]
        self.check_too_large(self.call("POST", "/events", {"events": events}), "memory budget")
        self.assertRegex(self.command("import", str(table), "--type", "page", "--again"), r"\b200 ")
        exported = self.command("export-state", "--type", "page", "--format", "jsonl").splitlines()
        self.assertEqual([json.loads(line)["title"] for line in exported], ["imported"] * len(names))
        for name in (names[0], names[-1]):
            self.write("page/" + name, assign("/title", "played"))
        self.restart(GS_L1_BYTES=str(256 << 20), GS_MEMORY_BYTES=str(1 << 30))
        self.command("import", str(table), "--type", "page", status=1)
        self.assertEqual([self.node.state("page/" + name)["title"] for name in (names[0], names[-1])], ["played"] * 2)

    def test_searches_of_a_large_log(self) -> None:
        access = {"read": ["*"], "write": {"/n": {"who": ["*"], "ops": ["increment"]}}}
        wait_for("the schema", lambda: self.call("PUT", "/schema/room", {"access": access}).status == 200)
        self.write("room/a", *[op("append", "/log", value="x" * 1000)] * 100, op("append", "/log", value=1))
        search, add = op("require", "/log", contains=1), increment("/n")
        write = ("PATCH", "/state/room/a", patch(*[search] * 250, add))
        events = [event("room/a", search, add)] * 300
        self.check_too_large(self.call(*write), "searching")
        self.check_too_large(self.call("POST", "/events", {"events": events, "atomic": True}), "searching")
        self.assertEqual(self.call("POST", "/events", {"events": events[:150], "atomic": True}).status, 201)
        self.assertEqual(self.call("POST", "/events", {"events": events}).status, 201)
        self.check_too_large(self.call(*write, bearer=token("ada", "player")), "searching")
        self.assertEqual(self.node.state("room/a")["n"], 450)

    def test_a_list_loads_only_what_fits(self) -> None:
        names = [f"{number:03}" for number in range(200)]
        for name in names:
            self.write("page/" + name, assign("/text", name * 100_000), increment("/reads"))
        self.restart()
        pages = [self.call("GET", "/state/page?limit=1000&fields=/reads").json]
        self.assertLess(len(pages[0]["items"]), len(names))
        while pages[-1]["next"] is not None:
            pages.append(self.call("GET", "/state/page?limit=1000&fields=/reads&cursor=" + pages[-1]["next"]).json)
        self.assertEqual([item["aggregateId"] for page in pages for item in page["items"]], names)

    def test_a_player_replaces_a_shared_map_repeatedly(self) -> None:
        access = {"read": ["*"], "write": {"/map": {"who": ["/members"], "ops": ["set"]}}}
        schema = {"fields": {"/map": {"type": "map"}, "/members": {"type": "set"}}, "access": access,
                  "check": "function check() end"}
        wait_for("the schema", lambda: self.call("PUT", "/schema/room", schema).status == 200)
        self.write("room/a", assign("/map", {f"k{key}": 1 for key in range(2000)}), assign("/members", ["ada", "bob"]))
        ops = [assign("/map", {"a": 1})]
        self.check_too_large(self.call("PATCH", "/state/room/a", patch(*ops * 200), bearer=token("ada", "player")),
                             "too often")
        accepted = self.call("PATCH", "/state/room/a", patch(*ops * 50), bearer=token("bob", "player"))
        self.assertEqual(accepted.status, 200, accepted)

    def test_the_checks_of_an_atomic_batch(self) -> None:
        check = "function check() local s = 0 for i = 1, 45000 do s = s + i end end"
        self.assertEqual(self.call("PUT", "/schema/costly", {"check": check}).status, 200)
        events = [event("costly/a", increment("/n"))] * 1000
        self.check_too_large(self.call("POST", "/events", {"events": events, "atomic": True}), "steps")
        self.assertEqual(self.call("GET", "/state/costly/a").status, 404)


if __name__ == "__main__":
    unittest.main()
