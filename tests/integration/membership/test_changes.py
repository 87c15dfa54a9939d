"""Play goes on while regions are added, retired, revoked and restored.  usage: test_changes.py GLOBALSTATE"""
import os
import shutil
import signal
import sys
import unittest
from typing import Any, Optional

from support.builders import assign, creation, increment, op, transaction
from support.cluster import REGIONS, Cluster, Node, wait_for
from support.forwarder import Network

PROGRAM = sys.argv.pop(1)
EU, US, AP = REGIONS


def problems(node: Node) -> dict[str, Any]:
    return {problem["code"]: problem for problem in node.call("GET", "/health").json["problems"]}


def sign_up(node: Node) -> int:
    """The status of a write that creates a hero under an id that the node chooses."""
    return int(node.call("POST", "/events", transaction(creation("hero", "", assign("/level", 1)))).status)


def lost(node: Node) -> list[int]:
    answer = node.call("GET", "/forks")  # 503 while the node removes these writes from its log
    return [item["seq"] for item in answer.json["imports"]["refused"]] if answer.status == 200 else []


class Changes(unittest.TestCase):
    def begin(self, members: tuple[str, ...] = REGIONS, network: Optional[Network] = None, **settings: str) -> None:
        """The regions `members` run and trust each other. Each region has a trust file of its own."""
        self.cluster = Cluster(PROGRAM, network=network, start=False,
                               **{"GS_ACK_INTERVAL": "100", "GS_CLOSE_AFTER": "500", **settings})
        self.addCleanup(self.cluster.close)
        self.eu, self.us, self.ap = self.cluster
        for node in self.cluster:
            node.extra["GS_TRUST_FILE"] = os.path.join(node.directory, "trust")
            self.trust(node, *(members if node.region in members else REGIONS))
        for region in members:
            self.cluster[region].start(wait=False)
        for region in members:
            self.cluster[region].wait_ready()
        self.cluster.wait_agreed()

    def trust(self, node: Node, *regions: str, revoked: str = "") -> None:
        lines = [self.cluster[name].trust_line + (" revoked" if name == revoked else "") for name in regions]
        self.cluster.write(node.extra["GS_TRUST_FILE"], "\n".join(lines) + "\n")
        if node.alive():
            before = node.log().count("trust file reloaded")
            node.send_signal(signal.SIGHUP)
            wait_for("the reload", lambda: node.log().count("trust file reloaded") > before)

    def use_homes(self, kind: str = "hero") -> None:
        self.assertEqual(self.eu.call("PUT", "/schema/" + kind, {"writes": "home"}).status, 200)
        wait_for("the type has homes", lambda: all(
            node.call("GET", f"/state/{kind}/a/home").json.get("agreed") for node in self.cluster if node.alive()))

    def command(self, node: Node, *words: str) -> None:
        done = self.cluster.run(*words, **node.environment())
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)

    def restore(self, node: Node, backup: str) -> None:
        node.stop()
        shutil.rmtree(os.path.join(node.directory, "data"))
        self.command(node, "restore", backup)
        node.start()

    def retire(self, region: str, heir: Node) -> None:
        self.assertEqual(heir.call("POST", f"/peers/{region}/retire?stopped=true", {}).status, 200)

    def wait_closed(self, node: Node, count: int = 1) -> None:
        wait_for("the closing", lambda: len(node.status()["closed"]) >= count)

    def play(self, node: Node, name: str) -> None:
        """Uses homes under both kinds of ids, a grant, and a feature with a level."""
        self.assertEqual(sign_up(node), 201)
        for number in range(6):
            answer = node.call_linked("PATCH", f"/state/hero/{name}{number}", {"ops": [increment("/level")]})
            self.assertEqual(answer.status, 200, answer)
        node.write("wallet/" + name, op("create", "/gold", type="bounded_counter"), increment("/gold", 5, once="gift"))
        answer = node.call_linked("PATCH", "/state/wallet/" + name, {"ops": [increment("/gold", -5)]})
        self.assertEqual(answer.status, 200, answer)
        node.write("player/" + name, increment("/gems"), once="reward")

    def test_a_key_that_has_not_joined_blocks_nothing(self) -> None:
        self.begin((EU, US))
        for node in self.eu, self.us:
            self.trust(node, *REGIONS)
        self.use_homes()
        self.play(self.eu, "ada")
        self.us.stop()
        self.us.start()
        self.play(self.us, "bob")
        self.ap.start(wait=False)

        def has_joined() -> bool:
            self.assertEqual(sign_up(self.eu), 201)
            self.eu.write("player/ada", increment("/gems"), once="reward")
            return AP in self.eu.status()["vector"] and bool(self.eu.status()["membersAgreed"])
        wait_for("the new region has joined", has_joined, every=0.01)
        self.cluster.wait_linked()
        self.cluster.wait_agreed()
        self.play(self.ap, "cy")

    def test_a_single_region_trusts_two_more_keys(self) -> None:
        self.begin((EU,))
        self.eu.write("player/ada", increment("/gems"))
        self.eu.stop()
        self.trust(self.eu, *REGIONS)
        self.eu.start()
        self.use_homes()
        self.play(self.eu, "ada")
        self.us.start()
        wait_for("the second region has joined", lambda: US in self.eu.status()["vector"])
        self.cluster.wait_agreed()
        self.play(self.us, "bob")

    def test_a_new_cluster_waits_for_a_majority(self) -> None:
        """us-east cannot tell whether the two other regions have begun a cluster, although eu-west is content."""
        with Cluster(PROGRAM, regions=(*REGIONS, "idle"), start=False) as self.cluster:
            eu, us, _, _ = self.cluster
            eu.extra["GS_TRUST_FILE"] = os.path.join(eu.directory, "trust")
            self.trust(eu, EU, US)
            eu.start(wait=False)
            us.start()
            eu.wait_ready()
            eu.write("player/ada", increment("/gems"))
            wait_for("eu-west has declared its members", lambda: any(
                "sees" in item["state"] for item in us.call("GET", "/state/gs.member").json["items"]))
            self.assertEqual(us.patch("player/ada", increment("/gems"), once="reward").status, 200)
            self.assertEqual([node.status()["membersAgreed"] for node in (eu, us)], [False, False])

    def test_sign_ups_go_on_while_a_region_is_restored_or_retired(self) -> None:
        self.begin(GS_CLOSE_AFTER="600000")
        self.use_homes()
        backup = os.path.join(self.cluster.directory, "backup")
        self.command(self.us, "backup", backup)
        self.play(self.us, "bob")
        self.cluster.wait_converged()
        self.restore(self.us, backup)
        self.us.write("player/bob", increment("/gems"))
        self.cluster.wait_converged()
        self.assertFalse(self.eu.status()["membersAgreed"])
        self.assertEqual({sign_up(node) for node in (self.eu, self.ap) for _ in range(10)}, {201})
        self.assertEqual(sign_up(self.us), 503)
        self.ap.kill()
        self.retire(AP, self.eu)
        self.assertEqual({sign_up(self.eu) for _ in range(20)}, {201})

    def test_the_history_of_a_revoked_key_reaches_a_restored_region(self) -> None:
        self.begin()
        self.use_homes()
        backup = os.path.join(self.cluster.directory, "backup")
        self.command(self.us, "backup", backup)
        self.us.write("player/bob", increment("/gems"))  # with a complete backup, the incarnation would continue
        self.us.extra.update(GS_START_WAIT="600000", GS_CATCH_UP_TIMEOUT="600000")  # eu-west may be slow
        self.play(self.ap, "cy")
        self.cluster.wait_converged()
        self.ap.kill()
        self.eu.write("player/ada", assign("/level", 40))
        self.trust(self.us, *REGIONS, revoked=AP)
        self.restore_rejecting(backup)
        self.trust(self.eu, *REGIONS, revoked=AP)
        wait_for("the restored region is ready", lambda: self.us.call("GET", "/health/ready").status == 200)
        wait_for("it has caught up", lambda: self.us.state("player/ada") == {"level": 40})

        self.retire(AP, self.eu)
        self.wait_closed(self.eu, 2)
        self.restore(self.us, backup)
        self.assertEqual(self.us.state("player/ada"), {"level": 40})
        self.assertNotIn("events_rejected", problems(self.us))
        wait_for("the heir has the homes", lambda: self.eu.patch("hero/cy0", increment("/level")).status == 200)

    def restore_rejecting(self, backup: str) -> None:
        """Only us-east has revoked the key, so eu-west might still be receiving events of a thief."""
        self.us.stop()
        shutil.rmtree(os.path.join(self.us.directory, "data"))
        self.command(self.us, "restore", backup)
        self.us.start(wait=False)
        wait_for("the log names the rejection", lambda: "events_rejected" in self.us.log())
        problem = problems(self.us)["events_rejected"]
        self.assertIn(self.ap.trust_line.split()[1], problem["detail"])
        self.assertIn(f"revoke the key in {EU} too", problem["remedy"])
        self.assertEqual(self.us.call("GET", "/health/ready").status, 503)
        urls = [word for node in (self.eu, self.us) for word in ("--url", f"http://127.0.0.1:{node.http_port}")]
        status = self.cluster.run("status", *urls, "--token-file", self.cluster.token_file)
        self.assertIn("it rejects events", status.stdout)
        self.assertNotIn("being replicated", status.stdout)

    def check_return(self, revokes: bool, **settings: str) -> None:
        network = Network()
        self.addCleanup(network.close)
        self.begin(network=network, **settings)
        self.use_homes()
        self.play(self.ap, "cy")
        self.cluster.wait_converged()
        network.isolate(AP)
        for _ in range(3):
            self.ap.write("hero/cy0", increment("/level"))
        self.retire(AP, self.eu)
        self.wait_closed(self.eu)
        self.wait_closed(self.us)
        for node in self.eu, self.us:
            if revokes:
                self.trust(node, *REGIONS, revoked=AP)
            elif "GS_RETENTION" in settings:
                self.truncate(node)
        network.heal()
        wait_for(lambda: f"the lost writes: {lost(self.ap)}", lambda: len(lost(self.ap)) == 3)
        network.isolate(AP)
        for _ in "running", "restarted":
            wait_for("the list", lambda: len(lost(self.ap)) == 3)
            self.assertEqual(self.ap.patch("hero/cy0", increment("/level")).json["code"], "region_retired")
            wait_for(lambda: f"one condition: {problems(self.ap)}", lambda: set(problems(self.ap)) == {"retired"})
            self.ap.stop()
            self.ap.start()
        self.assertEqual(self.eu.state("hero/cy0"), {"level": 1})
        self.assertNotIn("add its key", self.eu.log() + self.us.log())

    def truncate(self, node: Node) -> None:
        """Returns when retention has removed an event that the retired region lacks."""
        name = "old/" + node.region
        for _ in range(2):
            node.write(name, increment("/n"))
        node.stop()
        node.start()  # a start checkpoints what it has replayed

        def is_removed() -> bool:
            node.write("old/filler", increment("/n"))
            return bool(node.call("GET", f"/state/{name}?atVersion=1").status == 410)
        wait_for("the truncation", is_removed, 90, every=0.2)

    def test_a_retired_region_returns(self) -> None:
        self.check_return(revokes=False)

    def test_a_retired_and_revoked_region_returns(self) -> None:
        self.check_return(revokes=True)

    def test_a_retired_region_returns_after_retention(self) -> None:
        self.check_return(revokes=False, GS_RETENTION="*=1s")

    def test_the_heir_is_retired_before_it_has_inherited(self) -> None:
        self.begin()
        self.use_homes()
        self.play(self.ap, "cy")
        self.cluster.wait_converged()
        self.ap.kill()
        self.us.kill()
        self.assertEqual(self.eu.call("POST", f"/peers/{AP}/retire?stopped=true", {"rightsTo": US}).status, 200)
        self.retire(US, self.eu)
        wait_for("the last region has the homes", lambda: self.eu.patch("hero/cy0", increment("/level")).status == 200)


if __name__ == "__main__":
    unittest.main(verbosity=2)
