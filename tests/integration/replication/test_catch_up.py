"""A region that starts serves no state until it has what its reachable peers had.

usage: test_catch_up.py GLOBALSTATE
"""
import base64
import os
import select
import shutil
import sys
import threading
import time
import unittest
from socket import create_server

from support import standbys
from support.builders import assign, event, increment, op, patch
from support.cluster import REGIONS, Cluster, assert_replicated, wait_for
from support.forwarder import Network
from support.ports import free_port
from support.postgres import Postgres
from support.waits import in_time, wait_for_progress
from support.websocket import Refused, WebSocket

PROGRAM = sys.argv.pop(1)
EU, US, AP = REGIONS
FOREVER = "600000"
STREAM = {"Accept": "text/event-stream"}


def play(node):
    """Writes about 600 KB, and then what a stale region would get wrong."""
    for _ in range(6):
        events = [event(f"crowd/{n}", assign("/seen", os.urandom(5000).hex())) for n in range(10)]
        assert node.call("POST", "/events", {"events": events}).status == 201
    node.write("player/ada", op("create", "/gold", type="bounded_counter", initial=100), assign("/level", 40))


class CatchUp(unittest.TestCase):
    def begin(self, regions=(EU, US), **settings):
        self.network = Network()
        self.cluster = self.enterContext(
            Cluster(PROGRAM, regions, self.network, start=False, GS_CATCH_UP_TIMEOUT=FOREVER))
        self.eu, self.us = self.cluster[EU], self.cluster[US]
        self.data = os.path.join(self.us.directory, "data")
        self.us.extra.update(settings)
        self.cluster.start()
        self.cluster.wait_linked()
        self.us.write("player/ada", assign("/level", 3))
        self.cluster.wait_converged()

    def wait_stuck(self, node):
        wait_for("the transfer has begun", lambda: standbys.health(node)["checks"].get("core", {}).get("missingEvents"))

    def start_stuck(self):
        self.network.pause_after(EU, US, 50000)
        self.us.start(wait=False)
        self.wait_stuck(self.us)

    def check_serves_no_state(self, node):
        for request in [("GET", "/state/player/ada"), ("GET", "/state/player"), ("GET", "/events"),
                        ("PATCH", "/state/player/ada", patch(increment("/gold", -30))),
                        ("POST", "/events", event("player/ada", assign("/level", 4))),
                        ("GET", "/state/player/ada", None, STREAM), ("GET", "/events", None, STREAM),
                        ("POST", "/subscriptions/work/take", {}), ("GET", "/public/player/ada"),
                        ("GET", "/subjects/ada/export"), ("POST", "/stream/ticket", {})]:
            answer = node.call(*request)
            self.assertEqual((answer.status, answer.json["code"]), (503, "starting"), request)
        with self.assertRaises(Refused) as refused:
            WebSocket(node.http_port)
        self.assertEqual((refused.exception.status, refused.exception.json["code"]), (503, "starting"))
        self.assertEqual(standbys.readiness(node), (503, "starting"))
        self.assertIn("catching_up", [problem["code"] for problem in standbys.health(node)["problems"]])
        self.assertEqual(node.metric("gs_catching_up"), 1)
        self.assertGreater(node.metric("gs_catch_up_missing_events"), 0)
        self.assertFalse(node.status()["started"])
        for path in ("/health/live", "/peers", "/sync", "/quarantine", "/bans"):
            self.assertEqual(node.call("GET", path).status, 200, path)

    def check_catches_up(self, node):
        self.check_serves_no_state(node)
        self.network.heal()
        first = wait_for("a read", lambda: (answer := node.call("GET", "/state/player/ada")).status != 503 and answer)
        self.assertEqual(first.json.get("state"), {"gold": 100, "level": 40})
        node.wait_ready()
        self.assertEqual((node.metric("gs_catching_up"), node.metric("gs_catch_up_abandoned_events")), (0, 0))

    def test_a_restored_region(self):
        self.begin()
        self.us.write("hero/h1", assign("/name", "Ada"))
        self.cluster.wait_converged()
        backup = os.path.join(self.cluster.directory, "backup")
        self.assertEqual(self.cluster.run("backup", backup, "--data-dir", self.data).returncode, 0)
        self.us.stop()
        play(self.eu)
        self.assertEqual(self.eu.call("POST", "/state/hero/h1/erase", {"reason": "on request"}).status, 200)
        shutil.rmtree(self.data)
        self.assertEqual(self.cluster.run("restore", backup, "--data-dir", self.data, GS_REGION=US).returncode, 0)
        self.start_stuck()
        erased = ("/state/hero/h1", "/state/hero/h1/export", "/events/hero/h1")
        self.assertEqual([self.us.call("GET", path).status for path in erased], [503] * 3)
        self.check_catches_up(self.us)
        self.assertEqual([self.us.call("GET", path).status for path in erased], [410] * 3)
        wait_for("a purchase", lambda: self.us.patch("player/ada", increment("/gold", -30)).status == 200)
        assert_replicated("player/ada", {"gold": 70, "level": 40}, self.eu, self.us)

    def test_an_empty_region_that_loads_a_snapshot(self):
        self.begin()
        self.us.stop()
        play(self.eu)
        for _ in range(10):  # makes the log larger than the snapshot
            self.eu.call("POST", "/events", {"events": [event("crowd/count", increment("/n"))] * 1000})
        shutil.rmtree(self.data)
        self.us.extra["GS_BOOTSTRAP_EVENTS"] = "10"
        self.start_stuck()
        self.check_catches_up(self.us)
        self.assertIn("a snapshot was installed", self.us.log())

    def test_a_restart_gets_the_events_of_a_stopped_region_from_another(self):
        self.begin(REGIONS)
        self.us.stop()
        play(self.cluster[AP])
        self.cluster.wait_converged()
        self.cluster[AP].stop()
        self.start_stuck()
        self.assertEqual(self.us.call("POST", "/subjects/mallory/ban", {"reason": "cheating"}).status, 200)
        self.check_catches_up(self.us)

    def test_crossed_dials_beside_a_closed_address(self):
        """The peer's dial replaces the restarted region's own link, on which no vector has arrived."""
        self.network = Network()
        cluster = self.enterContext(Cluster(PROGRAM, (EU, US), self.network, GS_CATCH_UP_TIMEOUT=FOREVER))
        cluster.wait_linked()
        peer, node = sorted(cluster, key=lambda each: base64.b64decode(each.trust_line.split()[1]))
        node.write("player/ada", assign("/level", 3))
        cluster.wait_converged()
        node.stop()
        peer.write("player/ada", assign("/level", 40))
        peer.stop()
        doors = {each: self.enterContext(create_server(("127.0.0.1", 0))) for each in cluster}
        for each, door in doors.items():
            door.settimeout(60)
            each.seeds = [f"127.0.0.1:{door.getsockname()[1]}", f"127.0.0.1:{free_port()}"]

        def carry(dialer, listener):
            """Forwards the newest dial, and waits for the response. Only the first message of `node` passes."""
            near = doors[dialer].accept()[0]
            while select.select([doors[dialer]], [], [], 0)[0]:
                near.close()
                near = doors[dialer].accept()[0]
            link = self.network.link(dialer.region, "door")
            link.limits[node.region, peer.region] = 1
            threading.Thread(target=link.carry, args=(near, listener.gossip_port, dialer.region, listener.region),
                             daemon=True).start()
            wait_for_progress("the response", lambda: (listener.region, dialer.region) in link.bytes, every=0.005)

        peer.start()
        node.start(wait=False)
        select.select([doors[node]], [], [], 60)
        begun = time.monotonic()
        carry(node, peer)
        carry(peer, node)  # the dial of the lower key stays
        wait_for_progress("the vector", lambda: node.ready() or
                          standbys.health(node)["checks"].get("core", {}).get("missingEvents"))
        if node.ready():
            in_time(time.monotonic() - begun, 1.4, "the crossing")  # a member has 1.5 s
            self.fail(f"the region is ready with {node.state('player/ada')}")
        self.network.heal()
        node.wait_ready()
        self.assertEqual(node.state("player/ada"), {"level": 40})

    def test_a_successor(self):
        server = self.enterContext(Postgres())
        self.begin(DATABASE_URL=server.create(US), GS_STANDBY="on", GS_LEASE=standbys.LONG_LEASE)
        successor = standbys.add_process(self.us, "b")
        successor.seeds = [f"127.0.0.1:{self.network.forward('successor', EU, self.eu.gossip_port)}"]
        standbys.start_standby(successor)
        self.network.cut(EU, US)
        play(self.eu)
        self.network.pause_after(EU, "successor", 50000)
        self.us.stop()
        self.wait_stuck(successor)
        self.check_catches_up(successor)

    def test_a_websocket_that_was_open_before_the_catch_up(self):
        self.begin()
        self.us.stop()
        play(self.eu)
        shutil.rmtree(self.data)
        self.network.cut(EU, US)
        self.us.start_alone()
        socket = self.enterContext(WebSocket(self.us.http_port))
        self.network.pause_after(EU, US, 50000)
        self.network.link(EU, US).is_cut = False
        self.wait_stuck(self.us)
        socket.subscribe("ada", "player/ada")
        for response in socket.pipeline(("GET", "/state/player/ada"),
                                        ("PATCH", "/state/player/ada", patch(assign("/level", 4)))):
            self.assertEqual((response["status"], response["body"]["code"]), (503, "starting"))
        self.check_catches_up(self.us)
        items = socket.receive_snapshots("ada")[-1]["snapshot"]["items"]
        self.assertEqual([item["state"] for item in items], [{"gold": 100, "level": 40}])

    def test_a_stalled_transfer_is_abandoned(self):
        self.begin()
        self.us.stop()
        play(self.eu)
        self.us.extra["GS_CATCH_UP_TIMEOUT"] = "500"
        self.network.pause_after(EU, US, 50000)
        self.us.start()
        self.assertEqual(self.us.state("player/ada"), {"level": 3})
        self.assertGreater(self.us.metric("gs_catch_up_abandoned_events"), 0)
        self.assertIn("catch_up_abandoned", self.us.log())

    def test_a_silent_peer_does_not_block_the_start(self):
        self.begin()
        self.us.stop()
        self.network.pause(EU, US)
        self.us.start()
        self.us.write("player/ada", assign("/level", 4))

    def wait_needs_peer(self):
        wait_for("the condition", lambda: any("until a peer connects" in problem["detail"]
                                              for problem in standbys.health(self.us).get("problems", [])))

    def check_waits_for_a_peer(self):
        self.us.start(wait=False)
        self.wait_needs_peer()
        answer = self.us.patch("sword/a", assign("/owner", "bob"))  # is held until the other waits have ended
        self.assertEqual((answer.status, answer.json.get("code")), (503, "starting"))

    def restore(self, backup):
        self.us.kill()
        shutil.rmtree(self.data)
        self.assertEqual(self.cluster.run("restore", backup, "--data-dir", self.data, GS_REGION=US).returncode, 0)

    def test_a_restored_store_does_not_abandon_a_transfer(self):
        self.begin(GS_START_WAIT="100", GS_CATCH_UP_TIMEOUT="500")
        backup = os.path.join(self.cluster.directory, "backup")
        self.eu.write("hero/h1", assign("/name", "Ada"))
        self.cluster.wait_converged()
        self.assertEqual(self.cluster.run("backup", backup, "--data-dir", self.data).returncode, 0)
        self.network.cut(EU, US)
        play(self.eu)
        self.assertEqual(self.eu.call("POST", "/state/hero/h1/erase", {"reason": "on request"}).status, 200)
        self.restore(backup)
        self.check_waits_for_a_peer()
        self.network.pause_after(EU, US, 50000)
        self.network.link(EU, US).is_cut = False
        self.wait_stuck(self.us)
        time.sleep(2)  # longer than the timeout
        self.assertEqual(self.us.call("GET", "/state/hero/h1").status, 503)
        self.network.heal()
        self.us.wait_ready()
        self.assertEqual(self.us.call("GET", "/state/hero/h1").status, 410)

    def test_a_restore_drill_is_told_the_way_out(self):
        self.begin(GS_START_WAIT="100")
        backup = os.path.join(self.cluster.directory, "drill")
        self.us.write("hero/h1", assign("/name", "Ada"))
        self.assertEqual(self.cluster.run("backup", backup, "--data-dir", self.data).returncode, 0)
        self.network.cut(EU, US)
        self.restore(backup)
        self.us.start(wait=False)
        way_out = "in a restore drill, or if all others are lost, restart this one with GS_CATCH_UP_TIMEOUT=0"
        wait_for("the log line", lambda: way_out in self.us.log())
        self.assertIn(way_out, str(standbys.health(self.us)))
        self.us.stop()
        self.us.extra["GS_CATCH_UP_TIMEOUT"] = "0"
        self.us.start()
        self.assertEqual(self.us.state("hero/h1"), {"name": "Ada"})

    def test_a_peer_that_is_down_is_not_waited_for(self):
        with Cluster(PROGRAM, (EU, US), start=False, GS_START_WAIT=FOREVER) as cluster:
            cluster[EU].start_alone()
            cluster[EU].write("player/ada", assign("/level", 1))

    def test_regions_that_start_together_get_each_others_events(self):
        self.begin()
        self.network.cut(EU, US)
        for node in self.cluster:
            node.write("player/ada", increment("/wins"))
            node.stop()
            node.extra.update(GS_WITNESS_DIR="off", GS_START_WAIT=FOREVER)
        self.network.heal()
        self.cluster.start()
        self.assertEqual([node.state("player/ada")["wins"] for node in self.cluster], [2, 2])


if __name__ == "__main__":
    unittest.main(verbosity=1)
