"""Backups of running regions, and the way back: one region on a new machine, or all of them to a moment.

usage: test_backup.py GLOBALSTATE
"""
import json
import os
import shutil
import sys
import time
import unittest

from support.builders import increment
from support.cluster import REGIONS, Cluster, wait_for
from support.postgres import Postgres
from support.writers import Writers

PROGRAM = sys.argv.pop(1)
EU, US, AP = REGIONS


class Backup(unittest.TestCase):
    def command(self, node, *arguments):
        """A command beside the node, with the node's own settings."""
        settings = {name: value for name, value in node.environment().items() if name not in os.environ}
        return node.cluster.run(*arguments, **settings)

    def backup(self, node, name):
        path = os.path.join(node.cluster.directory, name)
        done = self.command(node, "backup", path, "--json")
        self.assertEqual(done.returncode, 0, done)
        self.assertGreater(json.loads(done.stdout)["records"], 0)
        return path

    def restore(self, node, path, *options, status=0):
        done = self.command(node, "restore", path, *options)
        self.assertEqual(done.returncode, status, done)
        return done.stdout if status == 0 else done.stderr

    def write(self, node, field, count=20):
        for _ in range(count):
            answer = node.patch("player/ada", increment(field))
            self.assertIn(answer.status, (200, 201), answer)

    def check_there_and_back(self, cluster, lose):
        cluster.wait_linked()
        with Writers(cluster) as writers:
            writers.wait_progress(writes=100)
            path = self.backup(cluster[EU], "backup")
            writers.wait_progress()
        cluster.wait_converged()
        writers.check(self)
        self.check_damage(cluster[EU], path)
        cluster[EU].kill()
        self.assertIn("already exists" if lose is None else "already", self.restore(cluster[EU], path, status=1))
        shutil.rmtree(os.path.join(cluster[EU].directory, "data"))
        if lose is not None:
            lose()
        self.restore(cluster[EU], path)
        cluster[EU].start()
        cluster.wait_linked()
        cluster.wait_converged()
        writers.check(self)
        self.assertEqual(cluster.run("status", "--url", f"http://127.0.0.1:{cluster[EU].http_port}", "--token-file",
                                     cluster.token_file).returncode, 0)

    def check_damage(self, node, path):
        """One bit, anywhere, or a byte in an empty file: it is named, and nothing is restored from it."""
        for name in os.listdir(path):
            file = os.path.join(path, name)
            if os.path.isdir(file):
                continue
            size = os.path.getsize(file)
            place = size * 2 // 3
            with open(file, "r+b") as bytes_of:
                bytes_of.seek(place)
                byte = bytes_of.read(1)[0] if size else 0
                bytes_of.seek(place)
                bytes_of.write(bytes([byte ^ 4]))
            done = self.command(node, "backup", "--check", path)
            self.assertEqual(done.returncode, 1, done)
            finding = f"{name} is damaged" if size else f"{name} has 1 bytes, but the manifest lists 0"
            self.assertRegex(done.stdout, f"^{finding}")
            done = self.command(node, "restore", path, "--data-dir", node.directory + "/never", "--store",
                                f"sqlite:{node.directory}/never/s.db")
            self.assertEqual((done.returncode, os.path.exists(node.directory + "/never/s.db")), (1, False), done)
            self.assertIn(finding, done.stderr)
            with open(file, "r+b") as bytes_of:
                bytes_of.seek(place)
                bytes_of.write(bytes([byte]))
                bytes_of.truncate(size)
        self.assertEqual(self.command(node, "backup", "--check", path).returncode, 0)

    def test_a_region_on_a_new_machine(self):
        with Cluster(PROGRAM) as cluster:
            self.check_there_and_back(cluster, None)

    def test_a_region_on_postgres(self):
        with Postgres() as server, Cluster(PROGRAM, start=False) as cluster:
            for node in cluster:
                node.extra["DATABASE_URL"] = server.create(node.region)
            cluster.start()

            def lose():
                cluster[EU].extra["DATABASE_URL"] = server.create("another")
            self.check_there_and_back(cluster, lose)

    def test_all_regions_back_to_a_moment(self):
        with Cluster(PROGRAM) as cluster:
            cluster.wait_linked()
            for node in cluster:
                self.write(node, "/good")
            cluster.wait_converged()
            time.sleep(0.05)
            moment = time.time()
            at = time.strftime("%Y-%m-%dT%H:%M:%S", time.gmtime(moment)) + f".{int(moment % 1 * 1000):03}Z"
            time.sleep(0.05)
            for node in cluster:
                self.write(node, "/bad")
            cluster.wait_converged()
            backups = {node.region: self.backup(node, "backup-" + node.region) for node in cluster}
            timeline = None
            for node in (cluster[EU], cluster[US]):  # the third one is forgotten, and goes on
                node.stop()
                shutil.rmtree(os.path.join(node.directory, "data"))
                options = ("--timeline", timeline) if timeline else ()
                said = json.loads(self.restore(node, backups[node.region], "--at", at, "--json", *options))
                timeline = said["timeline"]
                self.assertGreater(said["recordsDropped"], 0)
            cluster.start(cluster[EU], cluster[US])
            self.write(cluster[AP], "/bad")
            wait_for("the two are linked", lambda: cluster[EU].peer(US)["reach"] == "direct")
            time.sleep(2)
            for node in (cluster[EU], cluster[US]):
                self.assertEqual(node.state("player/ada"), {"good": 60})
                self.assertEqual(node.peer(AP)["reach"], "none")
            self.write(cluster[EU], "/new")
            cluster[AP].stop()
            cluster[AP].extra["GS_TIMELINE"] = timeline  # is not for a region that has data
            cluster[AP].start(wait=False)
            self.assertEqual(cluster[AP].wait(), 1)
            self.assertIn("GS_TIMELINE", cluster[AP].log().splitlines()[-1])
            del cluster[AP].extra["GS_TIMELINE"]
            shutil.rmtree(os.path.join(cluster[AP].directory, "data"))
            self.restore(cluster[AP], backups[AP], "--at", at, "--timeline", timeline)
            cluster[AP].start()
            cluster.wait_linked()
            cluster.wait_converged()
            for node in cluster:
                self.assertEqual(node.state("player/ada"), {"good": 60, "new": 20})

    def test_bad_command_lines(self):
        with Cluster(PROGRAM, regions=[EU], start=False) as cluster:
            node, none = cluster[EU], os.path.join(cluster.directory, "none")
            for arguments, status, word in (
                    (("backup",), 2, "specify either a new directory"), (("backup", none), 1, "cannot read the store"),
                    (("backup", "--check", none), 1, "is not a backup"), (("restore", none), 1, "is not a backup"),
                    (("restore", none, "--base", none), 2, "requires --at"),
                    (("restore", none, "--at", "yesterday"), 2, "2026-01-31T12:00:00Z"),
                    (("restore", none, "--timeline", "x"), 2, "requires --at")):
                done = self.command(node, *arguments)
                self.assertEqual((done.returncode, done.stderr.count("\n")), (status, 1), done)
                self.assertIn(word, done.stderr)
            self.assertFalse(os.path.exists(none) or os.path.exists(none + ".part"))


if __name__ == "__main__":
    unittest.main()
