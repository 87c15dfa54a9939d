"""An operator suspends a region or lifts a fence: the routes, the commands, and what health and the metrics show.

usage: test_suspend.py GLOBALSTATE"""
import re
import shutil
import sqlite3
import sys
import tempfile
import time
import unittest
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

from support.builders import Json, assign, increment, op, patch
from support.cluster import REGIONS, Cluster, Node, assert_equal_digests
from support.forwarder import Network
from support.http_client import token
from support.postgres import Postgres
from support.waits import wait_for, wait_for_progress

PROGRAM = sys.argv.pop(1)
EU, US, AP = REGIONS
PATIENT = {"Wait": "10000"}
REJECTED_PATIENCE_S = 3  # after which /health lists the condition `rejected`
ACTIONS = {
    "plan": 'function run(ctx, a) ctx.schedule("hero", a.id, "gift", "gift", a, ctx.now + 3000) end',
    "gift": 'function run(ctx, a) ctx.change("hero", a.id, {{op = "increment", path = "/gifts", by = 1}}) end',
}
LOOK = """function run(ctx, a)
  ctx.read(a.type, "ada")
  if a.ending == "reject" then ctx.reject("no_rifle") elseif a.ending == "fail" then error("no rifle") end
end"""
NEED_A_LEASE: list[tuple[str, str, Any]] = [
    ("PUT", "/schema/pet", {}), ("PUT", "/actions/gift", {"source": ACTIONS["gift"]}),
    ("POST", "/revisions/parts", {"bytes": "gA=="}), ("PUT", "/subscriptions/other", {"types": ["pet"]}),
    ("PUT", "/subscriptions/work", {"types": ["pet"]}), ("PUT", "/schema/hero", {"writes": "home", "fields": {}}),
    ("DELETE", "/subscriptions/work", None)]


def conditions(node: Node) -> dict[str, Json]:
    return {one["code"]: one for one in node.call("GET", "/health").json["problems"]}


def condition(node: Node, code: str) -> Any:
    return wait_for(lambda: f"{code} in {node.region}: {conditions(node)}", lambda: conditions(node).get(code))


def write(node: Node, aggregate: str, *ops: Json) -> Any:
    answer = node.call_linked("PATCH", "/state/" + aggregate, patch(*ops), PATIENT)
    assert answer.status == 200, answer
    return answer.json["state"]


class Case(unittest.TestCase):
    def begin(self, **ap_settings: str) -> None:
        self.network = Network()
        self.cluster = self.enterContext(Cluster(PROGRAM, network=self.network, start=False))
        self.eu, self.us, self.ap = self.cluster
        self.ap.extra.update(ap_settings)
        self.cluster.start()
        self.cluster.wait_linked()
        self.assertEqual(self.eu.call("PUT", "/schema/hero", {"writes": "home"}, PATIENT).status, 200)
        wait_for_progress("homes", lambda: all(
            node.call("GET", "/state/hero/x/home").json.get("agreed") for node in self.cluster))
        period = int(ap_settings.get("GS_SUSPEND_AFTER", 0))
        wait_for_progress("the period is declared", lambda: self.ap.status()["suspendAfterMs"] == period)

    def command(self, node: Node, *words: str, status: int = 0) -> str:
        done = self.cluster.run(*words, "--url", f"http://127.0.0.1:{node.http_port}",
                                "--token-file", self.cluster.token_file, timeout=120)
        self.assertEqual(done.returncode, status, done)
        return str(done.stdout + done.stderr)

    def assert_refused(self, node: Node, reason: str) -> None:
        answer = node.call("POST", f"/peers/{AP}/suspend?stopped=true")
        self.assertEqual((answer.status, answer.json.get("code")), (409, "suspension_refused"), answer)
        self.assertRegex(answer.json["detail"], reason)
        wait_for("no proposal stands", lambda: node.status()["suspension"] is None)


class NewIncarnation(Case):
    def test_it_votes_with_force_if_the_failed_region_has_not_seen_it(self) -> None:
        self.begin()
        write(self.ap, "hero/ada", increment("/level"))
        self.cluster.wait_converged()
        self.ap.kill()
        self.us.kill()
        shutil.rmtree(Path(self.us.directory, "data"))
        self.us.start()
        wait_for(lambda: f"health names the remedy: {conditions(self.us)}",
                 lambda: f"suspend {AP} --force" in conditions(self.us).get("home_unreachable", {}).get("remedy", ""))
        self.assert_refused(self.us, "may have voted to suspend another region.*--force$")
        self.assertIn(f"{AP} is suspended", self.command(self.us, "suspend", AP, "--force", "--stopped"))
        self.assertEqual(write(self.eu, "hero/ada", increment("/level")), {"level": 2})


class ByHand(Case):
    def prepare_players(self) -> None:
        for name, source in ACTIONS.items():
            self.assertLess(self.ap.call("PUT", "/actions/" + name, {"source": source}, PATIENT).status, 300)
        for name in ("ada", "bob"):
            write(self.ap, "hero/" + name, increment("/level"))
        write(self.ap, "purse/ada", op("create", "/gold", type="bounded_counter", initial=10))
        write(self.ap, "purse/ada", increment("/gold", 5, once="daily"), increment("/gold", -1))
        names = (f"hero/new{number}" for number in range(100))
        self.new_id = next(name for name in names if self.eu.call("GET", f"/state/{name}/home").json["region"] == AP)
        self.cluster.wait_converged()

    def check_refusals(self) -> None:
        eu, path = self.eu, f"/peers/{AP}/suspend"
        self.assertEqual(eu.call("POST", path, bearer=token(scope="state:write sync:write")).status, 403)
        self.assertEqual(eu.call("POST", "/peers/mars/suspend").status, 404)
        self.assertEqual(eu.call("POST", f"/peers/{EU}/suspend").json["field"], "region")
        self.assertIn("globalstate suspend eu-west", self.command(eu, "suspend", status=2))
        self.assertIn(f"{AP} is reachable", self.command(eu, "suspend", AP, status=1))
        self.network.cut(EU, AP)
        self.assert_refused(eu, f"{AP} is reachable|was aborted")

        self.ap.call_linked("POST", "/actions/plan", {"id": "bob"}, {**PATIENT, "Stored-In": "2"})
        self.network.cut_all()
        wait_for("no peer is reachable", lambda: {peer["reach"] for peer in eu.status()["peers"]} == {"none"})
        self.assert_refused(eu, f"{US} is unreachable too")
        self.assertNotIn("suspend", condition(eu, "home_unreachable")["remedy"])
        self.network.link(EU, US).heal()

    def check_signals(self, suspension: Json) -> None:
        for node in (self.eu, self.us):
            wait_for("the suspension is shown", lambda: node.status()["suspension"] == suspension)
            self.assertEqual([node.peer(AP)[name] for name in ("suspended", "retired")], [True, False])
            shown = condition(node, "suspended")
            self.assertEqual(shown["region"], AP)
            self.assertIn(f"{EU} uses its homes", shown["detail"])
            wait_for(lambda: conditions(node), lambda: set(conditions(node)) <= {"suspended", "peer_lost"})
            self.assertEqual(node.metric(f'gs_suspension{{peer="{AP}",heir="{EU}",state="suspended"}}'), 1)
            self.assertEqual([node.metric(name) for name in ("gs_suspended_regions", "gs_fenced")], [1, 0])
            self.assertEqual(node.call("GET", "/health/ready").status, 200)
        self.assertIn(f"suspension (suspended, heir {EU})  round trip - ms  behind by ",
                      self.command(self.us, "status", "--wait", "0", status=1))
        wait_for("the audit entry", lambda: ("tester", 200) in [
            (entry["subject"], entry["status"])
            for entry in self.eu.call("GET", f"/audit?kind=admin&target=/peers/{AP}/suspend").json["entries"]])

    def check_deployment(self) -> None:
        """Homes that the suspended region would have to confirm are rejected, and agreed ones are not."""
        folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        (folder / "hero.json").write_text('{"writes":"home"}')
        self.assertNotIn("warning", self.command(self.eu, "schema", "apply", str(folder), "--strict"))
        (folder / "sword.json").write_text('{\n"writes":"home"}')
        self.assertRegex(self.command(self.eu, "schema", "apply", str(folder), status=1),
                         f"sword.json, line 2, .*{AP} is suspended")
        self.assertEqual(self.eu.call("GET", "/schema/sword").status, 404)

    def test_refusals_takeover_and_return(self) -> None:
        self.begin()
        eu, us, ap = self.cluster
        self.prepare_players()
        self.check_refusals()
        write(ap, "hero/ada", assign("/lost", True))
        write(ap, "note/a", assign("/merged", True))
        wait_for("the advice", lambda: f"globalstate suspend {AP}" in condition(eu, "home_unreachable")["remedy"])
        self.assertEqual(eu.patch("hero/ada", increment("/level")).json["code"], "home_unreachable")

        self.assertIn(f"{AP} is suspended until it returns: {EU} takes over",
                      self.command(eu, "suspend", AP, "--stopped"))
        self.assertEqual(eu.write("hero/ada", increment("/level")).json["state"], {"level": 2})
        suspension = eu.call("POST", f"/peers/{AP}/suspend", {}).json
        self.assertEqual([suspension[name] for name in ("region", "state", "heir")], [AP, "suspended", EU])
        self.assertEqual(us.call("POST", f"/peers/{AP}/suspend").json, suspension)
        self.assertIn("only one region", eu.call("POST", f"/peers/{US}/suspend").json["detail"])
        self.check_signals(suspension)
        self.check_deployment()

        self.assertEqual(write(us, "hero/ada", increment("/level")), {"level": 3})
        self.assertEqual(write(us, "purse/ada", increment("/gold", -14)), {"gold": 0})
        self.assertEqual(write(eu, "purse/ada", increment("/gold", 7, once="quest"), increment("/gold", -7)),
                         {"gold": 0})
        self.assertEqual(write(us, self.new_id, increment("/level")), {"level": 1})
        wait_for("the timer", lambda: eu.state("hero/bob").get("gifts"))

        self.network.heal()
        wait_for_progress("the region has returned", lambda: all(
            node.ready() and node.call("GET", "/cluster").json.get("suspension", True) is None
            for node in self.cluster))
        wait_for_progress("the merge", lambda: eu.state("note/a") == {"merged": True})
        self.assertEqual(write(ap, "hero/ada", increment("/level")), {"level": 4})
        self.assertEqual(ap.state("hero/bob"), {"level": 1, "gifts": 1})
        self.assertIn("ada", [change["aggregateId"] for lost in ap.call("GET", "/forks").json["imports"]["refused"]
                              for change in lost["changes"]])
        assert_equal_digests(eu, us, ap)
        wait_for("the notice", lambda: re.search(r"writes_lost: \d+ acknowledged", self.command(ap, "status")))
        for node in self.cluster:
            wait_for(lambda: conditions(node), lambda: not conditions(node))
            self.assertEqual([node.metric(name) for name in ("gs_suspended_regions", "gs_suspensions")], [0, 1])

    def test_a_proposal_waits_for_the_lease_and_is_aborted(self) -> None:
        self.begin(GS_SUSPEND_AFTER="3600000")
        self.cluster.wait_converged()
        for region in (EU, US):  # the request arrives before the silence is detected
            self.network.pause(region, AP)
        with ThreadPoolExecutor(1) as pool:
            client = self.eu.client(timeout=60)
            self.addCleanup(client.close)
            pending = pool.submit(client.call, "POST", f"/peers/{AP}/suspend")
            wait_for("a proposal", lambda: pending.done() or "suspending" in conditions(self.us))
            self.assertFalse(pending.done(), pending.done() and pending.result())
            self.assertRegex(condition(self.us, "suspending")["remedy"], r"wait 3\d\d\d s")
            self.assertEqual([self.us.status()["suspension"]["state"], self.us.peer(AP)["suspended"]],
                             ["voting", False])
            self.network.heal()
            self.assertEqual(pending.result().json["code"], "suspension_refused")
        wait_for("the abort", lambda: all(node.status()["suspension"] is None for node in self.cluster))
        self.assertEqual(self.eu.metric("gs_suspensions"), 0)

    def test_a_retirement_by_the_suspended_region_is_lost(self) -> None:
        self.begin()
        write(self.eu, "hero/ada", increment("/level"))
        self.cluster.wait_converged()
        self.network.isolate(AP)
        self.command(self.eu, "suspend", AP, "--stopped")
        self.command(self.ap, "retire", EU, "--stopped")
        self.network.heal()
        wait_for("the return", lambda: all(
            node.status()["suspension"] is None and node.metric("gs_suspensions") == 1 for node in self.cluster), 60)
        levels = [write(node, "hero/ada", increment("/level"))["level"] for node in self.cluster]
        self.assertEqual(levels, [2, 3, 4])

    def test_two_regions(self) -> None:
        self.cluster = self.enterContext(Cluster(PROGRAM, regions=(EU, AP), GS_SUSPEND_AFTER="5000"))
        eu = self.cluster[EU]
        self.cluster.wait_linked()
        self.assertIn("fewer than three regions", condition(eu, "suspend_after_unused")["detail"])
        wait_for("the condition is harmless", lambda: eu.call("GET", "/health").json["status"] == "ok")
        self.cluster[AP].kill()
        self.assert_refused(eu, "three or more regions")
        self.assertEqual([eu.status()[name] for name in ("suspendAfterMs", "fenced")], [0, False])

    def test_two_regions_of_three_drain_and_are_never_fenced(self) -> None:
        self.cluster = self.enterContext(Cluster(PROGRAM, start=False, GS_SUSPEND_AFTER="5000"))
        eu, ap = self.cluster[EU], self.cluster[AP]
        eu.start(wait=False)
        ap.start()
        eu.wait_ready()
        write(ap, "purse/ada", op("create", "/gold", type="bounded_counter", initial=10))
        drain = wait_for("a drain", lambda: (answer := ap.call("POST", "/cluster/drain")).status == 200 and answer)
        self.assertEqual(drain.json["to"], EU)
        self.assertEqual(condition(eu, "suspend_after_unused")["region"], US)
        ap.kill()
        wait_for("the link is down", lambda: eu.peer(AP)["reach"] == "none")
        self.assert_refused(eu, f"{US} is unreachable too")
        self.assertEqual([eu.status()[name] for name in ("suspendAfterMs", "fenced")], [0, False])
        self.assertEqual(write(eu, "purse/ada", increment("/gold", -10)), {"gold": 0})

    def test_a_key_that_has_never_joined(self) -> None:
        self.cluster = self.enterContext(Cluster(PROGRAM, regions=(*REGIONS, "idle"), start=False,
                                                 GS_SUSPEND_AFTER="5000"))
        self.cluster.start(*(self.cluster[region] for region in REGIONS))
        eu = self.cluster[EU]
        wait_for("the advice", lambda: condition(eu, "suspend_after_unused")["region"] == "idle")
        self.cluster[AP].kill()
        wait_for("the link is down", lambda: eu.peer(AP)["reach"] == "none")
        self.assert_refused(eu, "idle is unreachable too")


class Fence(Case):
    def check_players(self, is_fenced: bool) -> None:
        """Only a rejection or failure that rests on a type with homes sends the client to another region."""
        for ending, status in (("reject", 422), ("fail", 422), ("return", 200)):
            for kind, query in (("hero", ""), ("hero", "?dryRun=true"), ("note", "")):
                answer = self.ap.call("POST", "/actions/look" + query, {"type": kind, "ending": ending})
                if is_fenced and (kind, query) == ("hero", "") and status != 200:
                    self.assertEqual((answer.status, answer.json["code"], answer.json.get("reason")),
                                     (503, "draining", None))
                else:
                    self.assertEqual(answer.status, status, answer)

        def probe() -> Any:
            answer = self.ap.call("GET", "/health/ready?players=true")
            return answer.status, answer.json["status"], [one["code"] for one in answer.json["problems"]]
        wait_for(probe, lambda: probe() == ((503, "draining", ["fenced"]) if is_fenced else (200, "ok", [])))

    def test_a_region_without_peers(self) -> None:
        self.begin(GS_SUSPEND_AFTER="5000")
        ap = self.ap
        wait_for("a write with a home", lambda: ap.patch("hero/ada", assign("/level", 1)).status == 200)
        self.assertEqual(ap.call("PUT", "/subscriptions/work", {"types": ["note"], "storedIn": 1}).status, 201)
        self.assertLess(ap.call_linked("PUT", "/actions/look", {"source": LOOK}, PATIENT).status, 300)
        self.network.cut_all()
        self.assertIn("globalstate unfence", condition(ap, "fenced")["remedy"])
        wait_for("the end of the lease", lambda: "confirmed its log" in condition(ap, "fenced")["detail"])
        self.assertTrue(ap.status()["fenced"])
        for answer in (ap.patch("hero/ada", increment("/n")), ap.call("GET", "/state/hero/ada?newest=true")):
            self.assertEqual((answer.status, answer.json["code"]), (503, "draining"))
            self.assertIn("fenced", answer.json["detail"])
        ap.write("note/a", assign("/n", 1))
        ap.write("note/a", assign("/n", 2))
        for method, path, body in NEED_A_LEASE:
            answer = ap.call(method, path, body)
            self.assertEqual((answer.status, answer.json["code"]), (503, "draining"), (method, path))
        for path, unchanged in (("/subscriptions/work", {"types": ["note"], "storedIn": 1}),
                                ("/schema/hero", {"writes": "home"})):
            self.assertEqual(ap.call("PUT", path, unchanged).status, 200, path)
        self.assertEqual(len(ap.call("POST", "/subscriptions/work/take", {"waitMs": 10000}).json["events"]), 2)
        self.assertEqual(ap.call("POST", "/state/note/a/rollback", {"toVersion": 1, "reason": "a typo"}).status, 201)
        self.assertEqual(ap.call("POST", "/subjects/mallory/ban", {"reason": "cheating"}).status, 200)
        self.assertEqual(ap.state("hero/ada"), {"level": 1})
        self.check_players(is_fenced=True)
        self.assertEqual(ap.call("GET", "/health/ready").status, 200)
        wait_for("the metrics", lambda: ap.metric("gs_fenced") == 1 and ap.metric("gs_fence_refused_total") >= 2)
        self.assertIn("fenced: this region is fenced", self.command(ap, "status", "--wait", "0", status=1))

        self.assertEqual(ap.call("POST", "/cluster/unfence", bearer=token(scope="state:write")).status, 403)
        self.assertIn("the fence is lifted", self.command(ap, "unfence"))
        self.assertEqual(ap.call("POST", "/cluster/unfence").json, {"wasFenced": False})
        self.check_players(is_fenced=False)
        ap.write("hero/ada", increment("/n"))
        for method, path, body in NEED_A_LEASE:
            self.assertIn(ap.call(method, path, body).status, (200, 201, 204), (method, path))
        self.assertIn("are lost", condition(ap, "unfenced")["detail"])

        self.network.link(EU, AP).heal()
        wait_for("a peer lease", lambda: not {"fenced", "unfenced"} & set(conditions(ap)))
        self.network.cut_all()
        condition(ap, "fenced")

    def test_a_cut_off_region_stops_before_its_lease_expires(self) -> None:
        self.begin(GS_SUSPEND_AFTER="3600000")
        ap = self.ap
        self.assertLess(ap.call_linked("PUT", "/actions/gift", {"source": ACTIONS["gift"]}, PATIENT).status, 300)
        write(ap, "purse/ada", op("create", "/gold", type="bounded_counter", initial=10))
        gift = ("POST", "/actions/gift", {"id": "ada"}, {**PATIENT, "Idempotency-Key": "stored"})
        self.assertEqual(ap.call_linked(*gift).status, 200)
        self.network.cut_all()
        self.assertIn("GS_FENCE_AFTER", condition(ap, "fenced")["detail"])
        for answer in (ap.patch("hero/ada", increment("/gifts")), ap.patch("purse/ada", increment("/gold", -1))):
            self.assertEqual((answer.status, answer.json["code"], answer.headers.get("causal-token")),
                             (503, "draining", None))
            self.assertIn("GS_FENCE_AFTER", answer.json["detail"])
        self.assertEqual(ap.call(*gift).status, 200)
        self.assertEqual(ap.call("GET", "/state/hero/ada?newest=true").json["state"], {"gifts": 1})
        self.assertEqual(ap.write("purse/ada", increment("/gold")).json["state"], {"gold": 11})
        self.assertEqual([ap.status()["fenced"], ap.metric("gs_fenced")], [True, 1])
        self.assertEqual(ap.call("GET", "/health/ready?players=true").status, 503)
        self.assertRegex(ap.log(), '"event":"fenced".*GS_FENCE_AFTER')

        self.assertEqual(ap.call("POST", "/cluster/unfence").json, {"wasFenced": True})
        ap.write("hero/ada", increment("/gifts"))
        condition(ap, "unfenced")
        self.network.link(EU, AP).heal()
        wait_for("a peer responds", lambda: not {"fenced", "unfenced"} & set(conditions(ap)))
        self.assertEqual(write(ap, "hero/ada", increment("/gifts")), {"gifts": 3})
        self.network.cut_all()
        condition(ap, "fenced")


class FailedStore(Case):
    def test_a_region_with_a_locked_store_is_suspended_and_returns(self) -> None:
        self.begin(GS_SUSPEND_AFTER="5000")
        eu, _, ap = self.cluster
        wait_for("a write with a home", lambda: ap.patch("hero/ada", assign("/level", 1)).status == 200)
        self.cluster.wait_converged()
        blocker = sqlite3.connect(Path(ap.directory, "data", "globalstate.db"), isolation_level=None)
        self.addCleanup(blocker.close)
        blocker.execute("BEGIN IMMEDIATE")
        wait_for("the cause", lambda: f"its home {AP} cannot write, because its store is unavailable" in
                 eu.patch("hero/ada", assign("/level", 2)).json.get("detail", ""))
        self.assertEqual(condition(eu, "peer_failed")["region"], AP)
        self.assertIn(f"{AP} is suspended", self.command(eu, "suspend", AP))
        self.assertEqual(write(eu, "hero/ada", assign("/level", 3)), {"level": 3})
        wait_for("the wait", lambda: "could not write" in condition(ap, "suspended")["detail"])
        self.assertIn("--stopped", self.command(eu, "retire", AP, status=1))

        repaired = time.monotonic()
        blocker.close()
        wait_for("the return", lambda: eu.status()["suspension"] is None, 60)
        self.assertGreater(time.monotonic() - repaired, 5)  # although the return has replaced the core
        wait_for(lambda: conditions(ap), lambda: "fenced" not in conditions(ap) and ap.ready())
        wait_for("a write there", lambda: ap.patch("hero/ada", assign("/back", True)).status == 200)
        self.assertEqual(ap.state("hero/ada"), {"level": 3, "back": True})

    def test_a_stopped_database_raises_no_alarm_about_rejected_writes(self) -> None:
        database = self.enterContext(Postgres())
        self.begin(GS_SUSPEND_AFTER="5000", DATABASE_URL=database.url())
        eu, _, ap = self.cluster
        gold = op("create", "/gold", type="bounded_counter", bound=0, initial=100)
        wait_for("a write with a home", lambda: ap.patch("hero/ada", gold).status == 200)
        self.cluster.wait_converged()
        database.stop()
        self.assertEqual(ap.patch("hero/ada", increment("/gold", -10)).status, 503)
        wait_for_progress("the heir spends", lambda: eu.patch("hero/ada", increment("/gold", -1)).status == 200, 60)
        wait_for("the closing waits", lambda: ap.call("GET", "/quarantine").json["items"])
        time.sleep(REJECTED_PATIENCE_S + 1)
        for node in self.cluster:
            self.assertEqual(conditions(node).keys() & {"held", "rejected"}, set(), node.region)
            self.assertEqual(node.metric("gs_quarantine_batches"), 0, node.region)

        database.start()
        wait_for("the return", lambda: eu.status()["suspension"] is None, 60)
        wait_for("the readiness", ap.ready)
        assert_equal_digests(*self.cluster)
        self.assertEqual((ap.state("hero/ada"), ap.call("GET", "/quarantine").json["items"]), ({"gold": 99}, []))


if __name__ == "__main__":
    unittest.main()
