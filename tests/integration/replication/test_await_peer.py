"""With default settings, a store that may be outdated serves nothing until it has met a peer.

The cases cover each size of cluster, and run the ways out that the runbook names.

usage: test_await_peer.py GLOBALSTATE [TEST...]
"""
import os
import shutil
import sys
import unittest

from support import standbys
from support.builders import assign, increment
from support.cluster import REGIONS, Cluster, assert_replicated, token
from support.forwarder import Network
from support.keys import create_key
from support.players import put_schema, succeed
from support.postgres import Postgres
from support.waits import wait_for_progress

PROGRAM = sys.argv.pop(1)
EU, US, AP = REGIONS
LOST = "restart this one with GS_CATCH_UP_TIMEOUT=0"
REBOOTED = "run globalstate confirm-disk"


def problems(node):
    return {problem["code"]: problem for problem in standbys.health(node).get("problems", [])}


def data_of(node):
    return os.path.join(node.directory, "data")


def use(node):
    return node.patch("sword/a", increment("/uses"))


class Case(unittest.TestCase):
    def begin(self, count, running=None, **settings):
        """eu-west, `self.node`, has written player/ada and is the home of sword/a."""
        self.network = Network()
        self.cluster = self.enterContext(Cluster(PROGRAM, REGIONS[:count], self.network, start=False,
                                                 GS_ACK_INTERVAL="200"))
        self.node, *self.peers = list(self.cluster)[:running]
        self.node.extra.update(settings)
        self.cluster.start(self.node, *self.peers)
        self.node.write("player/ada", assign("/level", 3))
        wait_for_progress("the members agree", lambda: self.node.status()["membersAgreed"])
        put_schema(self.node, "sword", {"writes": "home"})
        wait_for_progress("the homes", lambda: self.node.call("GET", "/state/sword/a/home").json.get("agreed"))
        wait_for_progress("the home", lambda: use(self.node).status == 200)
        self.cluster.wait_converged()

    def stop_all(self):
        for node in (*self.peers, self.node):
            if node.alive():
                node.stop()

    def empty(self, node):
        node.kill()
        shutil.rmtree(data_of(node))

    def back_up(self):
        backup = os.path.join(self.cluster.directory, "backup")
        self.assertEqual(self.cluster.run("backup", backup, "--data-dir", data_of(self.node)).returncode, 0)
        return backup

    def restore(self, node, backup):
        self.empty(node)
        done = self.cluster.run("restore", backup, "--data-dir", data_of(node), GS_REGION=node.region)
        self.assertEqual(done.returncode, 0, done)

    def confirm(self):
        return self.cluster.run("confirm-disk", "--url", f"http://127.0.0.1:{self.node.http_port}",
                                "--token-file", self.cluster.token_file, timeout=120)

    def check_waits(self, way_out):
        """The node holds each request until all bounded waits have ended."""
        node = self.node
        wait_for_progress(lambda: f"the way out: {problems(node)}",
                          lambda: way_out in problems(node).get("catching_up", {}).get("remedy", ""))
        self.assertIn("until a peer connects", problems(node)["catching_up"]["detail"])
        for answer in (node.call("GET", "/state/player/ada"), node.patch("sword/a", assign("/owner", "bob")),
                       node.call("GET", "/me", bearer=token("ada", "player"))):
            self.assertEqual((answer.status, answer.json.get("code")), (503, "starting"))
        self.assertIn("admin", node.call("GET", "/me").json["scopes"], "an operator can sign in to the dashboard")
        self.assertEqual(standbys.readiness(node), (503, "starting"))

    def start_waiting(self, way_out):
        self.node.start(wait=False)
        self.check_waits(way_out)

    def check_replaced_store_waits(self, replace):
        backup = self.back_up()
        self.peers[0].write("player/ada", assign("/level", 4))
        self.cluster.wait_converged()
        self.stop_all()
        replace(backup)
        self.node.reboot()
        self.node.extra["GS_CATCH_UP_TIMEOUT"] = "200"
        self.start_waiting(LOST)
        self.assertEqual(self.confirm().returncode, 1)
        self.node.kill()
        self.start_waiting(LOST)
        self.peers[0].start()
        self.node.wait_ready()
        self.assertEqual(self.node.state("player/ada"), {"level": 4})
        self.node.write("player/ada", assign("/level", 5))
        self.stop_all()
        self.node.start()  # the doubt has ended

    def check_all_others_are_lost(self):
        backup = self.back_up()
        self.stop_all()
        self.restore(self.node, backup)
        self.start_waiting(LOST)
        refusal = self.node.call("POST", f"/peers/{self.peers[0].region}/retire?stopped=true", {})
        self.assertEqual((refusal.status, "may be outdated" in refusal.json["detail"]), (409, True), refusal)
        self.node.stop()
        self.node.extra.update(GS_CATCH_UP_TIMEOUT="0", GS_CLOSE_AFTER="1000")
        self.node.start()
        self.assertEqual(self.node.state("player/ada"), {"level": 3})
        for peer in self.peers:
            done = self.cluster.run("retire", peer.region, "--stopped", "--token-file", self.cluster.token_file,
                                    "--url", f"http://127.0.0.1:{self.node.http_port}")
            self.assertEqual(done.returncode, 0, done)
        wait_for_progress("the home", lambda: use(self.node).status == 200)
        self.node.stop()
        del self.node.extra["GS_CATCH_UP_TIMEOUT"]
        self.node.reboot()
        self.node.start()
        self.assertEqual(self.node.state("sword/a"), {"uses": 2})

    def check_reboots_serve(self):
        self.stop_all()
        for _ in range(2):  # the first new incarnation has no event
            self.node.kill()
            self.node.reboot()
            self.node.start()
            self.assertEqual(self.node.state("player/ada"), {"level": 3})
        self.node.write("player/ada", assign("/level", 4))
        self.assertEqual(use(self.node).json.get("code"), "home_unreachable")


class OneRegion(Case):
    def test_every_store_serves(self):
        self.begin(1)
        backup = self.back_up()
        self.node.kill()
        self.node.reboot()
        self.node.start()
        succeed(use(self.node))
        self.restore(self.node, backup)
        self.node.start()
        self.assertEqual(self.node.state("sword/a"), {"uses": 1})
        self.empty(self.node)
        self.node.start()
        self.assertEqual(self.node.state("sword/a"), {})

    def test_its_other_keys_and_revoked_keys_are_no_peers(self):
        cluster = self.enterContext(Cluster(PROGRAM, (EU, US), start=False, GS_AWAIT_PEER="on"))
        other = create_key(cluster, EU, os.path.join(cluster.directory, "other.key"))
        cluster.write(cluster.trust_file, f"{cluster[EU].trust_line}\n{other}\n{cluster[US].trust_line} revoked\n")
        cluster[EU].start()
        cluster[EU].write("player/ada", assign("/level", 3))


class TwoRegions(Case):
    def test_an_empty_store_waits(self):
        self.begin(2)
        self.check_replaced_store_waits(lambda _: self.empty(self.node))

    def test_a_restored_store_waits(self):
        self.begin(2)
        self.check_replaced_store_waits(lambda backup: self.restore(self.node, backup))

    def test_a_reboot_serves_with_frozen_homes(self):
        self.begin(2, GS_AWAIT_PEER="on")  # as in the files that `setup` of 0.8 wrote
        self.check_reboots_serve()
        self.assertEqual(self.confirm().returncode, 0)
        succeed(use(self.node))

    def test_the_way_out(self):
        self.begin(2)
        self.check_all_others_are_lost()

    def test_two_emptied_stores_begin_anew(self):
        self.begin(2)
        for node in self.cluster:
            self.empty(node)
        self.cluster.start()

    def test_the_wait_can_be_turned_off(self):
        cluster = self.enterContext(Cluster(PROGRAM, (EU, US), start=False, GS_AWAIT_PEER="off"))
        cluster[EU].start()
        cluster[EU].write("player/ada", assign("/level", 3))


class ThreeRegions(Case):
    def test_an_empty_store_waits(self):
        self.begin(3)
        self.check_replaced_store_waits(lambda _: self.empty(self.node))

    def test_a_restored_store_waits(self):
        self.begin(3)
        self.check_replaced_store_waits(lambda backup: self.restore(self.node, backup))

    def test_a_reboot_waits_for_a_peer(self):
        self.begin(3)
        self.stop_all()
        for node in self.cluster:
            node.reboot()
        self.start_waiting(REBOOTED)
        self.node.kill()
        self.start_waiting(REBOOTED)
        self.peers[0].start()
        self.node.wait_ready()
        self.assertEqual(self.node.state("player/ada"), {"level": 3})

    def test_a_confirmation_ends_the_wait_after_a_reboot(self):
        self.begin(3)
        self.stop_all()
        self.node.reboot()
        self.start_waiting(REBOOTED)
        confirmed = self.confirm()
        self.assertEqual(confirmed.returncode, 0, confirmed)
        succeed(use(self.node))
        self.node.kill()
        self.node.start()
        self.cluster.start(*self.peers)
        assert_replicated("sword/a", {"uses": 2}, *self.cluster)

    def test_a_region_that_has_never_run_does_not_count_after_a_reboot(self):
        self.begin(3, running=2)
        self.check_reboots_serve()

    def test_the_way_out(self):
        self.begin(3)
        self.check_all_others_are_lost()

    def test_an_empty_peer_does_not_end_the_wait(self):
        self.begin(3)
        emptied, intact = self.peers
        backup = self.back_up()
        intact.write("player/ada", assign("/level", 4))
        intact.stop()
        for replace in (self.empty, lambda node: self.restore(node, backup)):
            self.empty(emptied)
            replace(self.node)
            emptied.start(wait=False)
            self.node.start(wait=False)
            wait_for_progress("the link", lambda: "catching_up" in problems(self.node) and
                              self.node.peer(emptied.region)["reach"] == "direct")
            self.check_waits(LOST)
        intact.start()
        self.node.wait_ready()
        self.assertEqual(self.node.state("player/ada"), {"level": 4})


class Witnessed(Case):
    """eu-west is cut off from both peers."""

    def begin_cut_off(self, **settings):
        self.begin(3, DATABASE_URL=self.enterContext(Postgres()).create(EU), **settings)
        self.origin = self.node.status()["origin"]
        self.network.isolate(EU)

    def check_continues(self, node):
        wait_for_progress("the home", lambda: use(node).status == 200)
        self.assertEqual((node.status()["origin"], node.state("sword/a")), (self.origin, {"uses": 2}))

    def test_a_moved_pod(self):
        self.begin_cut_off()
        self.empty(self.node)
        self.node.reboot()
        self.node.start()
        self.check_continues(self.node)

    def test_a_takeover(self):
        self.begin_cut_off(GS_STANDBY="on", GS_LEASE=standbys.LONG_LEASE)
        successor = standbys.add_process(self.node, "b")
        successor.reboot()
        standbys.start_standby(successor)
        self.node.stop()
        successor.wait_ready()
        self.check_continues(successor)


if __name__ == "__main__":
    unittest.main(verbosity=1)
