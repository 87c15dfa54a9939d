"""An arm64 region, under emulation, converges with two native regions.

usage: test_arm64.py GLOBALSTATE BUILD [CASE…]      BUILD is the folder for the arm64 build.
"""
import json
import math
import re
import sys
import unittest
from pathlib import Path

from platforms import cross, host
from support.builders import assign, increment, op
from support.cluster import REGIONS, Cluster, Node, assert_equal_digests
from support.players import put_schema, succeed
from support.waits import wait_for_progress

PROGRAM, BUILD = sys.argv.pop(1), Path(sys.argv.pop(1)).resolve()
ARM = REGIONS[2]
WAIT = {"Wait": "10000"}
LARGE = 2**53 + 1  # A double cannot hold it.
FLOATS = [0.1, 1 / 3, -2.5e-7, 5e-324, 2.2250738585072014e-308, 1.7976931348623157e308, 123456789.12345679]
TEXTS = ["a", "é", "z", "😀", "\x7f"]  # Their order depends on whether `char` is signed.
TYPES = ["map", "list", "set", "set_rw", "bounded_counter", "counter", "leaderboard", "max", "min", "flag_ew",
         "flag_dw", "hyperloglog", "mvregister", "register", "log"]
ACTION = """function run(ctx, args)
  local result = {rest = args.tenth * 10 - 1, root = math.sqrt(args.n + 0.5), wrapped = math.maxinteger + args.n,
                  text = string.format("%.17g %d", args.n / 3, -args.n // 2), order = "z" < "é"}
  ctx.change("forge", ctx.region, {{op = "set", path = "/made", value = result}})
  if ctx.actor ~= "gs.timer" then ctx.schedule("forge", ctx.region, "again", "cool", {}, ctx.now) end
  return result
end"""
TIMER = """function run(ctx) ctx.change("forge", ctx.region, {{op = "increment", path = "/cooled", by = 1}}) end"""
CHECK = """function check(before, after)
  if math.sqrt(after.x * after.x + after.y * after.y) > 0.5 then return string.format("%.17g", after.x * after.y) end
end"""


class MixedNode(Node):
    def command(self):
        *guard, program, serve = super().command()
        return [*guard, str(emulated) if self.region == ARM else program, serve]


def operations(n, region):
    """What the region with the number n writes to the field of each type, which is named after the type."""
    return {
        "map": [assign(f"/map/{region}", {text: n for text in TEXTS})],
        "list": [op("insert", "/list", index=0, values=[region, FLOATS[n]])],
        "set": [op("add", "/set", value=value) for value in (region, *TEXTS, FLOATS[n])],
        "set_rw": [op("add", "/set_rw", value=region), op("add", "/set_rw", value=n), op("remove", "/set_rw", value=n)],
        "bounded_counter": [increment("/bounded_counter", 10), increment("/bounded_counter", -n)],
        "counter": [increment("/counter", LARGE), increment("/counter", -n)],
        "leaderboard": [op("score", "/leaderboard", member=text, by=n + 1) for text in TEXTS],
        "max": [op("max", "/max", by=LARGE + n)],
        "min": [op("min", "/min", by=-LARGE - n)],
        "flag_ew": [op("enable", "/flag_ew")],
        "flag_dw": [op("disable", "/flag_dw")],
        "hyperloglog": [op("observe", "/hyperloglog", value=value) for value in (region, *TEXTS)],
        "mvregister": [assign("/mvregister", [region, FLOATS[n]])],
        "register": [assign("/register", FLOATS)],
        "log": [op("append", "/log", value=region)],
    }


class Arm64(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(Cluster(PROGRAM, node_type=MixedNode))
        cls.cluster.wait_linked()

    def declare(self, type, schema):
        put_schema(self.cluster[ARM], type, schema)
        self.cluster.wait_converged()

    def common_state(self, aggregate):
        self.cluster.wait_converged()
        first, *others = (node.state(aggregate) for node in self.cluster)
        self.assertEqual(others, [first, first])
        return first

    def tearDown(self):
        """A verifying sync repairs what differs, so it must also have found nothing."""
        self.cluster.wait_converged()
        assert_equal_digests(*self.cluster)
        for node, program in ((self.cluster[ARM], emulated), (self.cluster[REGIONS[0]], PROGRAM)):
            job = json.loads(host.run(program, "sync", "--mode", "verify", "--watch", "--json", "--url",
                                      f"http://127.0.0.1:{node.http_port}", "--token-file", self.cluster.token_file))
            self.assertEqual((job["converged"], [peer["aggregatesDiffering"] for peer in job["peers"]]), (True, [0, 0]))

    def test_one_region_runs_arm64_code(self):
        self.assertIn("AArch64", host.run("readelf", "--file-header", BUILD / "node/cli/globalstate"))
        self.assertEqual([Path(f"/proc/{node.process.pid}/exe").readlink().name for node in self.cluster],
                         ["globalstate", "globalstate", "qemu-aarch64"])

    def test_every_field_type(self):
        self.assertCountEqual(TYPES, re.findall(r"TYPE\(GS_TYPE_\w+, gs_type_(\w+)\)",
                                                (host.ROOT / "crdt/types/type.h").read_text()))
        self.declare("all", {"fields": {f"/{type}": {"type": type} for type in TYPES if type != "map"}})
        for n, node in enumerate(self.cluster):
            written = operations(n, node.region)
            for name in ("shared", node.region):
                node.write(f"all/{name}", *(one for type in TYPES for one in written[type]), headers=WAIT)
        for n, region in enumerate(REGIONS):
            state = self.common_state(f"all/{region}")
            self.assertCountEqual(state, TYPES)
            self.assertEqual((state["list"], state["counter"], state["register"]),
                             ([region, FLOATS[n]], LARGE - n, FLOATS))
        state = self.common_state("all/shared")
        wanted = {"map": {region: dict.fromkeys(TEXTS, n) for n, region in enumerate(REGIONS)}, "bounded_counter": 27,
                  "counter": 3 * LARGE - 3, "max": LARGE + 2, "min": -LARGE - 2, "flag_ew": True, "flag_dw": False,
                  "hyperloglog": 8, "register": FLOATS}
        self.assertEqual({type: state[type] for type in wanted}, wanted)
        for type, members in (("list", [*REGIONS, *FLOATS[:3]]), ("set", [*REGIONS, *TEXTS, *FLOATS[:3]]),
                              ("set_rw", REGIONS)):
            self.assertCountEqual(state[type], members)
        self.assertIn([ARM, FLOATS[2]], state["mvregister"])
        for node in self.cluster:
            board, log = (node.call("GET", f"/state/all/shared/entries?path=/{type}").json["entries"]
                          for type in ("leaderboard", "log"))
            self.assertEqual([(entry["member"], entry["score"]) for entry in board], [(t, 6) for t in sorted(TEXTS)])
            self.assertCountEqual([entry["value"] for entry in log], REGIONS)

    def test_estimates_are_equal_at_every_size(self):
        nodes, count = list(self.cluster), 0
        for step in range(30):
            size = min(250, 2 + step * step)
            nodes[step % 3].write("visits/today", *(op("observe", "/n", value=f"é{count + n}") for n in range(size)))
            count += size
            self.assertAlmostEqual(self.common_state("visits/today")["n"], count, delta=count * 0.08)

    def test_actions_and_timers(self):
        self.declare("forge", {"writes": "home"})
        for name, source in (("cool", TIMER), ("smelt", ACTION)):
            succeed(self.cluster[ARM].call("PUT", "/actions/" + name, {"source": source}))
        self.cluster.wait_converged()
        wanted = {"rest": 0, "root": math.sqrt(7.5), "wrapped": -2**63 + 6, "text": f"{7 / 3:.17g} -4", "order": True}
        for node in self.cluster:
            wait_for_progress("the type has homes", lambda: node.call("GET", "/schema/forge").json["homes"]["agreed"])
            response = succeed(node.call_linked("POST", "/actions/smelt", {"n": 7, "tenth": 0.1}, WAIT))
            self.assertEqual(response.json["result"], wanted)
            wait_for_progress("the timer has run", lambda: "cooled" in node.state(f"forge/{node.region}"))
            self.assertEqual(self.common_state(f"forge/{node.region}"), {"made": wanted, "cooled": 1})

    def test_checks(self):
        self.declare("spot", {"check": CHECK})
        for node in self.cluster:
            node.write(f"spot/{node.region}", assign("/x", 0.3), assign("/y", 0.4))
            rejected = node.write(f"spot/{node.region}", assign("/y", 0.4000000000000002), status=422)
            self.assertEqual(rejected.json["code"], "rule_violated")
            self.assertIn(f"{0.3 * 0.4000000000000002:.17g}", rejected.body.decode())
            self.assertEqual(self.common_state(f"spot/{node.region}"), {"x": 0.3, "y": 0.4})

    def test_a_store_moves_between_the_architectures(self):
        """Each program reads and verifies the files that the other has written."""
        for node in self.cluster:
            node.write("moved/ada", assign(f"/{node.region}", FLOATS))
        self.cluster.wait_converged()
        for node, program in ((self.cluster[ARM], PROGRAM), (self.cluster[REGIONS[0]], emulated)):
            node.stop()
            host.run(program, "verify", "--store", f"sqlite:{node.directory}/data/globalstate.db",
                     "--trust", self.cluster.trust_file)
            node.start()
        self.cluster.wait_linked()
        self.assertEqual(self.common_state("moved/ada"), dict.fromkeys(REGIONS, FLOATS))


if __name__ == "__main__":
    with host.cache("arm64") as cache:
        emulated = cross.build(BUILD, cache)
        unittest.main()
