"""A slow request says what it waited for, and the node says what fills its disk.

usage: test_diagnosis.py GLOBALSTATE
"""
import base64
import random
import re
import sys
import unittest

from support.cluster import REGIONS, Cluster, wait_for
from support.forwarder import Network
from support.http_client import token
from support.postgres import Postgres
from support.timed_node import TimedNode

PROGRAM = sys.argv.pop(1)
EU, US, _ = REGIONS
GAIN = {"op": "increment", "path": "/n", "by": 1}
DELAY_MS = 60
TRACE = "4bf92f3577b34da6a3ce929d0e0e4736"


def waits(answer):
    """The parts of Server-Timing, which must add up to its total."""
    parts = {name: float(ms) for name, ms in re.findall(r"(\w+);dur=([\d.]+)", answer.headers["server-timing"])}
    total = parts.pop("total")
    assert abs(sum(parts.values()) - total) <= 1.1, (parts, total)
    return parts


class Waits(unittest.TestCase):
    def test_waits_for_other_regions(self):
        """The links' delay is a lower bound for each wait, on a machine of any speed."""
        with Cluster(PROGRAM, [EU, US], network=Network()) as cluster:
            eu, us = cluster[EU], cluster[US]
            cluster.wait_linked()
            self.assertEqual(eu.call("PUT", "/schema/sword", {"writes": "home"}).status, 200)
            wait_for("the type has homes", lambda: eu.patch("sword/s1", GAIN).json.get("home") == {"region": EU})
            eu.write("vault/v1", {"op": "create", "path": "/gold", "type": "bounded_counter", "initial": 90})
            eu.write("vault/v1", {"op": "increment", "path": "/gold", "by": 1000})
            cluster.wait_converged()
            cluster.network.delay_all(DELAY_MS / 1000)

            moved = us.call_linked("PATCH", "/state/sword/s1", {"ops": [GAIN]},
                                   {"traceparent": f"00-{TRACE}-00f067aa0ba902b7-01", "X-Request-Id": "moved"})
            self.assertGreaterEqual(waits(moved)["home"], DELAY_MS)
            spent = us.call_linked("PATCH", "/state/vault/v1", {"ops": [{**GAIN, "path": "/gold", "by": -1050}]},
                                   {"Wait": "10000"})
            self.assertGreaterEqual(waits(spent)["rights"], DELAY_MS)
            stored = us.write("note/n1", GAIN, headers={"Stored-In": "2", "Wait": "10000"})
            self.assertGreaterEqual(waits(stored)["regions"], DELAY_MS)
            self.assertFalse({"home", "rights", "regions", "causal", "lua"} & set(waits(us.write("note/n1", GAIN))))

            cluster.network.delay_all(0.5)
            causal = {"Causal-Token": eu.write("note/n2", GAIN).headers["causal-token"], "Wait": "10000"}
            self.assertIn("causal", waits(us.call("GET", "/state/note/n2", headers=causal)))

            report = us.call("GET", "/analytics/requests").json
            slow = next(one for one in report["slow"] if one["requestId"] == "moved")
            self.assertEqual((slow["traceId"], slow["regions"], slow["aggregates"]),
                             (TRACE, [EU], [{"aggregateType": "sword", "aggregateId": "s1"}]))
            self.assertEqual({one["aggregateId"] for one in report["mostAwaited"]}, {"s1", "v1"})
            self.assertGreaterEqual(us.metric('gs_request_wait_seconds_total{kind="home"}'), DELAY_MS / 1000)
            intervals = us.call("GET", "/analytics/load").json["intervals"]
            self.assertGreaterEqual(sum(one["waits"].get("home", 0) for one in intervals), DELAY_MS)

    def test_lua_players_errors_and_reads(self):
        source = """function run(ctx) local t = {} for i = 1, 5000 do t[i] = "n" .. i end
                    ctx.change("t", "x", {{op = "increment", path = "/n", by = 1}}) end"""
        with Cluster(PROGRAM, [EU]) as cluster:
            node = cluster[EU]
            self.assertEqual(node.call("PUT", "/actions/slow", {"source": source, "players": True}).status, 200)
            self.assertIn("lua", waits(node.call("POST", "/actions/slow", {})))
            played = node.call("POST", "/actions/slow", {}, bearer=token("ada", "player"))
            self.assertEqual(played.status, 200, played)
            self.assertNotIn("server-timing", played.headers)
            for path in ("/analytics/requests", "/analytics/storage"):
                for bearer in (token("ada", "player"), token(scope="events:read", aggregates=["t/*"])):
                    self.assertEqual(node.call("GET", path, bearer=bearer).status, 403)

            self.assertEqual(node.call("GET", "/analytics/load", bearer=token("ada", "player")).status, 403)
            node.write("t/rare", GAIN)
            client = node.client()
            for aggregate in ["t/x"] * 600 + ["t/rare"] * 5 + ["t/missing"] * 3:
                client.call("GET", "/state/" + aggregate)
            client.close()
            self.assertEqual(node.call("GET", "/analytics/requests").json["mostRead"][0]["aggregateId"], "x")
            self.assertEqual(node.call("POST", "/state/t/x/erase", {"reason": "a request"}).status // 100, 2)
            for path in ("/analytics/requests", "/analytics/storage"):
                self.assertNotIn(b'"x"', node.call("GET", path).body)
            intervals = node.call("GET", "/analytics/load").json["intervals"]
            self.assertEqual([sum(one[name] for one in intervals) for name in ("rejected", "failed")], [3, 0])


class Storage(unittest.TestCase):
    def fill(self, node):
        """The events of `combat` carry large data, which `bytes` of /analytics/state excludes."""
        generator = random.Random(1)
        for i in range(20):
            node.write(f"combat/c{i}", GAIN, data={"replay": base64.b64encode(generator.randbytes(60_000)).decode()})
            node.write("boss/b1", {"op": "set", "path": f"/hits/{i}", "value": "x" * 500})
        report = node.call("GET", "/analytics/storage").json
        self.assertEqual(report["bytes"], sum(one["bytes"] for one in report["tables"]))
        first, second = report["types"][:2]
        self.assertEqual((first["aggregateType"], first["retentionSeconds"]), ("combat", 7 * 86400))
        self.assertGreater(first["estimatedBytes"], max(20 * 60_000, 20 * second["estimatedBytes"]))
        self.assertEqual(report["largest"][0]["aggregateId"], "b1")
        self.assertGreater(node.metric('gs_storage_bytes{kind="history"}'), 0)
        return report

    def test_growth_and_the_size_at_retention(self):
        with Cluster(PROGRAM, [EU], node_type=TimedNode, GS_RETENTION="combat=7d") as cluster:
            node = cluster[EU]
            node.call("GET", "/analytics/storage")  # the growth is measured from here
            self.assertIsNone(self.fill(node)["types"][0]["estimatedBytesPerDay"])
            wait_for("SQLite's checkpoint", lambda: sum(
                one["bytes"] for one in node.call("GET", "/analytics/storage").json["tables"]
                if one["name"] == "globalstate.db") > 20 * 60_000)
            node.set_clock(3 * 3600)
            report = node.call("GET", "/analytics/storage", bearer=token(exp=2**32)).json
            combat = report["types"][0]
            self.assertAlmostEqual(combat["estimatedBytesPerDay"] / combat["estimatedBytes"], 8, delta=2)
            self.assertAlmostEqual(combat["estimatedBytesAtRetention"] / combat["estimatedBytesPerDay"], 7, delta=0.01)
            self.assertIsNone(report["estimatedBytesAtRetention"], "the boss is retained forever")
            history = [one for one in report["tables"] if one["kind"] == "history"]
            self.assertLessEqual(sum(one["estimatedBytesPerDay"] for one in report["types"]),
                                 sum(one["estimatedBytesPerDay"] for one in history))

    def test_a_sample_of_the_log_is_reused_until_the_log_changes(self):
        with Cluster(PROGRAM, [EU]) as cluster:
            node = cluster[EU]

            def boss_bytes_after(writes, **members):
                for _ in range(writes):
                    node.write("boss/b1", GAIN, **members)
                types = node.call("GET", "/analytics/storage").json["types"]
                return next(one["estimatedBytes"] for one in types if one["aggregateType"] == "boss")

            first = boss_bytes_after(200)
            self.assertEqual(boss_bytes_after(0), first)
            node.write("combat/c1", GAIN)
            self.assertAlmostEqual(boss_bytes_after(0) / first, 1.01, delta=0.008, msg="the old sample is scaled")
            self.assertGreater(boss_bytes_after(10, data={"text": "x" * 20_000}), first + 200_000)

    def test_write_ahead_files_do_not_grow(self):
        with Cluster(PROGRAM, [EU], node_type=TimedNode, GS_RETENTION="combat=7d") as cluster:
            node = cluster[EU]
            node.call("GET", "/analytics/storage")
            for i in range(40):
                node.write("combat/c1", GAIN)
                node.call("GET", f"/audit?limit={i + 1}")
            node.set_clock(780)
            report = node.call("GET", "/analytics/storage", bearer=token(exp=2**32)).json
            files = next(one for one in report["tables"] if one["name"] == "(write-ahead files)")
            self.assertGreater(files["bytes"], 500_000)
            self.assertEqual(files["estimatedBytesPerDay"], 0)
            self.assertLess(sum(one["estimatedBytesPerDay"] for one in report["tables"]), 20_000_000)

    def test_postgresql_reports_its_tables(self):
        for layout, audit in (("plain", "audit_log"), ("compact", "audit_names")):
            with Postgres() as db, Cluster(PROGRAM, [EU], DATABASE_URL=db.url(), GS_RETENTION="combat=7d",
                                           GS_SQL_LAYOUT=layout) as cluster:
                tables = {one["name"]: one for one in self.fill(cluster[EU])["tables"] if not one["file"]}
                self.assertEqual((tables["delta_log"]["kind"], tables[audit]["kind"]), ("history", "audit"))
                self.assertGreater(tables["delta_log"]["bytes"], 20 * 60_000)


if __name__ == "__main__":
    unittest.main()
