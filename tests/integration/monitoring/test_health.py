"""Health that is true: who should get requests, what is wrong, and what to do; each said once in the log.

usage: test_health.py GLOBALSTATE
"""
import json
import os
import shutil
import selectors
import signal
import sys
import time
import unittest

from support.cluster import REGIONS, Cluster, free_port, wait_for
from support.http_client import token
from support.notes import remove_note
from support.websocket import WebSocket

PROGRAM = sys.argv.pop(1)
EU, US, AP = REGIONS
WRITE = {"ops": [{"op": "increment", "path": "/n", "by": 1}]}


class Health(unittest.TestCase):
    def get(self, node, path="/health"):
        try:
            return node.call("GET", path, bearer="")
        except OSError:
            return None

    def problems(self, node):
        answer = self.get(node)
        return {(item["code"], item["region"]): item for item in answer.json["problems"]} if answer else {}

    def wait_problem(self, node, code, region=None, seconds=30):
        return wait_for(lambda: f"{code} of {region}: {self.problems(node)}",
                        lambda: self.problems(node).get((code, region)), seconds)

    def wait_well(self, node, seconds=40):
        wait_for(lambda: f"all is well: {self.get(node)}",
                 lambda: self.get(node) and self.get(node).json["status"] == "ok", seconds)

    def ready(self, node):
        answer = self.get(node, "/health/ready")
        return answer is not None and answer.status == 200

    def lines(self, node, event):
        return [line for line in map(json.loads, filter(None, node.log().splitlines())) if line["event"] == event]

    def test_requests_that_queue_are_a_notice(self):
        """The node is paused most of the time, so its WebSocket requests queue on a machine of any speed."""
        slow = """function run(ctx) for i = 1, 20000 do end
                  ctx.change("t", "x", {{op = "increment", path = "/n", by = 1}}) end"""
        with Cluster(PROGRAM, [EU]) as cluster, WebSocket(cluster[EU].http_port, token(), timeout=60) as socket:
            node = cluster[EU]
            self.assertEqual(node.call("PUT", "/actions/slow", {"source": slow}).status, 200)

            def notices_after_a_burst():
                socket.send_requests(*[("POST", "/actions/slow", {})] * 500)
                statuses = {socket.response()["status"]}
                node.send_signal(signal.SIGSTOP)
                time.sleep(0.15)
                node.send_signal(signal.SIGCONT)
                self.assertEqual(statuses | {socket.response()["status"] for _ in range(499)}, {200})
                return self.get(node).json.get("notices")

            self.assertEqual([one["code"] for one in wait_for("the notice", notices_after_a_burst, 60)], ["overloaded"])
            self.assertNotRegex(self.get(node, "/metrics").body, rb"gs_queue_delay_seconds [0.]+\n")
            self.assertEqual(self.get(node).json["status"], "ok")
            wait_for("the end of the notice", lambda: "notices" not in self.get(node).json)

    def test_cached_reads_that_wait_in_their_sockets_are_a_notice(self):
        """The sockets are always full, but each round of the front's loop is short."""
        reads = WebSocket.frame(1, b'{"request":{"id":1,"method":"GET","path":"/state/t/a"}}') * 2000
        with Cluster(PROGRAM, [EU]) as cluster, selectors.DefaultSelector() as selector:
            node = cluster[EU]
            self.assertEqual(node.call("PUT", "/state/t/a", {"n": 1}).status, 201)
            unsent = {WebSocket(node.http_port, token()).socket: b"" for _ in range(50)}
            for each in unsent:
                self.addCleanup(each.close)
                each.setblocking(False)
                selector.register(each, selectors.EVENT_READ | selectors.EVENT_WRITE)

            def notices_after_reads():
                end = time.monotonic() + 0.5
                while time.monotonic() < end:
                    for key, events in selector.select(0.1):
                        if events & selectors.EVENT_READ:
                            key.fileobj.recv(1 << 18)
                        if events & selectors.EVENT_WRITE:
                            rest = unsent[key.fileobj] or reads
                            unsent[key.fileobj] = rest[key.fileobj.send(rest):]
                return self.get(node).json.get("notices")

            notices = wait_for("the notice", notices_after_reads, 60, 0)
            self.assertEqual([one["code"] for one in notices], ["overloaded"])
            self.assertGreater(node.metric('gs_queue_wait_seconds{queue="websocket"}'), 0.1)

    def test_a_peer_that_is_lost_and_comes_back(self):
        with Cluster(PROGRAM) as cluster:
            cluster.wait_linked()
            self.wait_well(cluster[EU])
            cluster[AP].kill()
            problem = self.wait_problem(cluster[EU], "peer_lost", AP)
            self.assertIn("globalstate retire " + AP, problem["remedy"])
            self.assertEqual(self.get(cluster[EU]).json["status"], "degraded")
            self.assertTrue(self.ready(cluster[EU]))
            named = f'\ngs_problem{{code="peer_lost",peer="{AP}"}} 1\n'
            self.assertIn(named, self.get(cluster[EU], "/metrics").body.decode())
            cluster[AP].start()
            self.wait_well(cluster[EU])
            self.assertNotIn(named, self.get(cluster[EU], "/metrics").body.decode())
            self.assertEqual(len(self.lines(cluster[EU], "peer_lost")), 1)
            self.assertIn(f"peer_lost {AP}: resolved", [line["message"] for line in self.lines(cluster[EU], "over")])

    def test_a_region_that_is_empty(self):
        with Cluster(PROGRAM) as cluster:
            cluster.wait_linked()
            self.assertEqual(cluster[EU].call("PATCH", "/state/a/b", WRITE).status, 200)
            cluster[AP].kill()
            shutil.rmtree(os.path.join(cluster[AP].directory, "data"))
            cluster[AP].seeds = [f"127.0.0.1:{free_port()}"]
            cluster[AP].extra["GS_ADVERTISE_ADDR"] = "off"
            for node in (cluster[EU], cluster[US]):  # nobody dials it, either
                node.kill()
                node.seeds = [seed for seed in node.seeds if not seed.endswith(f":{cluster[AP].gossip_port}")]
                node.extra["GS_ADVERTISE_ADDR"] = "off"
                shutil.rmtree(os.path.join(node.directory, "data", "notes"))
                remove_note(node, "members", must_exist=False)
                node.start(wait=False)
            cluster[AP].start(wait=False)
            self.wait_problem(cluster[AP], "not_joined")
            self.assertFalse(self.ready(cluster[AP]))
            cluster[AP].kill()
            cluster[AP].seeds = [f"127.0.0.1:{cluster[EU].gossip_port}"]
            cluster[AP].start()
            wait_for("what the others have has come", lambda: self.ready(cluster[AP]))
            self.assertEqual(cluster[AP].state("a/b"), {"n": 1})

    def test_a_trust_file_that_was_forgotten(self):
        with Cluster(PROGRAM, start=False) as cluster:
            trust = os.path.join(cluster.directory, "trust-of-us")
            cluster.write(trust, cluster[US].trust_line + "\n" + cluster[AP].trust_line + "\n")
            cluster[US].extra["GS_TRUST_FILE"] = trust
            cluster.start()
            problem = self.wait_problem(cluster[EU], "refused", US)
            self.assertIn("does not trust this region's key", problem["detail"])
            self.assertIn("trust file", self.wait_problem(cluster[US], "untrusted")["detail"])
            cluster.write(trust, "".join(node.trust_line + "\n" for node in cluster))
            cluster[US].send_signal(1)
            self.wait_well(cluster[EU])
            self.wait_well(cluster[US])
            self.assertEqual(len(self.lines(cluster[EU], "refused")), 1)

    def test_seeds_that_are_wrong(self):
        with Cluster(PROGRAM, regions=[EU, US]) as cluster:
            cluster.wait_linked()
            node = cluster[EU]
            node.stop()
            node.seeds += [f"127.0.0.1:{port}" for port in (cluster[US].http_port, node.gossip_port)]
            node.seeds.append("no.such.invalid:8089")
            node.start()
            self.wait_problem(node, "seed_http")
            self.wait_problem(node, "seed_unresolved")
            wait_for("its own address is noticed", lambda: self.lines(node, "seed_itself"))
            for event in ("seed_http", "seed_unresolved", "seed_itself"):
                self.assertEqual(len(self.lines(node, event)), 1, event)

    def test_a_retired_region(self):
        with Cluster(PROGRAM, GS_ACK_INTERVAL="200", GS_CLOSE_AFTER="1000") as cluster:
            cluster.wait_linked()
            self.assertEqual(cluster[AP].call("PATCH", "/state/a/b", WRITE).status, 200)
            cluster.wait_converged()
            done = cluster.run("retire", AP, "--stopped", "--url", f"http://127.0.0.1:{cluster[EU].http_port}",
                               "--token-file", cluster.token_file)
            self.assertEqual(done.returncode, 0, done)
            self.wait_problem(cluster[AP], "retired")
            self.assertFalse(self.ready(cluster[AP]))
            self.wait_well(cluster[EU])
            self.assertEqual(len(self.lines(cluster[AP], "retired")), 1)


if __name__ == "__main__":
    unittest.main()
