"""A backup that is older than the retention is restored, and a client goes on writing to that region.

usage: test_old_backup.py GLOBALSTATE
"""
import os
import shutil
import sys
import threading
import unittest

from support.builders import increment
from support.cluster import REGIONS, Cluster, wait_for

PROGRAM = sys.argv.pop(1)
EU, US, AP = REGIONS


class Writer(threading.Thread):
    """Increments t/new until it is stopped, and counts the answers."""

    def __init__(self, node):
        super().__init__(daemon=True)
        self.node, self.stopped = node, threading.Event()
        self.acknowledged, self.unknown, self.refusals = 0, 0, []

    def run(self):
        while not self.stopped.wait(0.02):
            try:
                answer = self.node.patch("t/new", increment("/n"))
            except ConnectionRefusedError:
                continue
            except (OSError, EOFError):
                self.unknown += 1
                continue
            if answer.status == 200:
                self.acknowledged += 1
            elif answer.json["code"] == "starting":
                self.refusals.append(answer)
            else:
                self.unknown += 1

    def stop(self):
        self.stopped.set()
        self.join()


class OldBackup(unittest.TestCase):
    def test_the_region_repairs_itself_under_load(self):
        with Cluster(PROGRAM, GS_RETENTION="*=1s", GS_ACK_INTERVAL="200", GS_CLOSE_AFTER="1000") as cluster:
            eu, us, ap = cluster
            old = self.restore_old_backup(cluster)
            writer = Writer(ap)
            writer.start()
            self.addCleanup(writer.stop)
            ap.start(wait=False)

            wait_for("a write is refused", lambda: any("snapshot" in a.json["detail"] for a in writer.refusals), 60)
            self.assertEqual({(a.status, a.headers["retry-after"]) for a in writer.refusals}, {(503, "1")})
            wait_for("the region is not ready, and says why", lambda: self.reasons(ap) == ["left_behind"])
            for node in (eu, us):
                self.assertEqual(self.reasons(node), [])
                self.assertEqual(node.patch("t/old", increment("/n")).status, 200)

            wait_for(lambda: f"the region is repaired: {ap.log()[-2000:]}",
                     lambda: "a snapshot was installed" in ap.log() and ap.ready(), 120)
            before = writer.acknowledged
            wait_for("it takes writes again", lambda: writer.acknowledged > before)
            writer.stop()
            cluster.wait_converged()
            self.assertEqual([node.state("t/old")["n"] for node in cluster], [old + 2] * 3)
            for node in cluster:
                self.assertIn(node.state("t/new")["n"] - writer.acknowledged, range(writer.unknown + 1))
            self.assertEqual(ap.log().count("the local log was emptied"), 1)
            wait_for("the rights of the restored region can be spent elsewhere",
                     lambda: eu.patch("t/purse", increment("/gold", -100)).status == 200, 60, every=0.5)

    def reasons(self, node):
        return [problem["code"] for problem in node.call("GET", "/health/ready").json["problems"]]

    def restore_old_backup(self, cluster):
        """Leaves ap-south stopped, with a backup that the other logs no longer reach. Returns the value of t/old."""
        eu, us, ap = cluster
        backup, data = os.path.join(cluster.directory, "backup"), os.path.join(ap.directory, "data")
        cluster.wait_linked()
        create = {"op": "create", "path": "/gold", "type": "bounded_counter", "bound": 0, "initial": 100}
        self.assertEqual(ap.call("PATCH", "/state/t/purse", {"ops": [create]}).status, 200)
        written = []

        def write_everywhere():
            written.extend(node.patch("t/old", increment("/n")).status for node in cluster)
            cluster.wait_converged()

        write_everywhere()
        self.assertEqual(cluster.run("backup", backup, "--data-dir", data).returncode, 0)

        def is_gone():
            write_everywhere()
            return all(node.call("GET", "/state/t/old?atVersion=5").status == 410 for node in (eu, us))

        wait_for("events that the backup lacks are removed", is_gone, 90, every=0.5)
        self.assertEqual(set(written), {200})
        ap.stop()
        shutil.rmtree(data)
        self.assertEqual(cluster.run("restore", backup, "--data-dir", data, GS_REGION=AP).returncode, 0)
        return len(written)


if __name__ == "__main__":
    unittest.main(verbosity=1)
