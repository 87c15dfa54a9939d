"""A node starts with DATABASE_URL and JWT_SECRET, and creates a key only for an empty store.

usage: test_single_region.py PROGRAM"""
import json
import re
import shutil
import signal
import subprocess
import sys
import unittest
from pathlib import Path

from support.cluster import Cluster, Node, wait_for
from support.http_client import SECRET
from support.postgres import Postgres

PROGRAM = sys.argv.pop(1)
IDENTITY = ("GS_REGION", "GS_KEY_FILE", "GS_TRUST_FILE")
GOLD = {"op": "increment", "path": "/gold", "by": 100}
REMEDY = "correct GS_DATA_DIR, or restore"


class SingleRegion(unittest.TestCase):
    def setUp(self) -> None:
        self.cluster = self.enterContext(Cluster(PROGRAM, ("first", "second"), start=False))
        self.cluster.extra.update(dict.fromkeys((*IDENTITY, "GS_SEEDS")),
                                  DATABASE_URL=f"sqlite:{self.cluster.directory}/store.db")
        self.node: Node = self.cluster["first"]
        self.data = Path(self.node.directory, "data")
        self.key, self.trust = self.data / "main.key", self.data / "main.trust"

    def earn(self, total: int) -> None:
        self.node.start()
        self.assertEqual(self.node.write("player/ada", GOLD).json["state"], {"gold": total})
        self.node.stop()

    def command(self, *arguments: str) -> str:
        done = self.cluster.run(*arguments, **self.node.environment())
        self.assertEqual(done.returncode, 0, done)
        return str(done.stdout)

    def refusal(self, **settings: str) -> str:
        done = self.cluster.run("serve", GS_DATA_DIR=str(self.data), **settings)
        self.assertEqual(done.returncode, 2, done)
        return str(json.loads(done.stderr)["message"])

    def test_a_used_store_needs_its_own_key(self) -> None:
        self.earn(100)
        self.assertEqual(self.key.stat().st_mode & 0o777, 0o600)
        saved = self.key.rename(self.data / "saved")
        self.assertIn(REMEDY, self.node.start_refused())
        self.assertFalse(self.key.exists())
        shutil.copy(self.node.key_file, self.key)
        self.assertIn(REMEDY, self.node.start_refused())
        self.trust.unlink()
        self.assertIn(REMEDY, self.node.start_refused())
        saved.rename(self.key)
        self.earn(200)
        self.assertEqual(self.node.log().count("Keep this file"), 1)
        self.assertIn(self.trust.read_text().strip(), self.node.log())

    def test_a_database_that_is_down_is_not_empty(self) -> None:
        server: Postgres = self.enterContext(Postgres(start=False))
        self.cluster.extra["DATABASE_URL"] = server.url()

        def start_before_server() -> None:
            server.stop(signal.SIGINT)  # After a crash, its start would synchronize every file.
            self.node.start(wait=False)
            wait_for("the node waits", lambda: self.node.log().count("serves HTTP") == self.node.starts)
            self.assertFalse(self.key.exists())
            server.start()

        start_before_server()
        self.node.wait_ready()
        self.node.write("player/ada", GOLD)
        self.assertEqual(self.node.patch("player/ada", GOLD, bearer="").status, 401)
        self.node.kill()
        saved = self.key.rename(self.data / "saved")
        start_before_server()
        self.assertEqual(self.node.wait(60), 1)
        self.assertIn(REMEDY, self.node.log())
        self.assertFalse(self.key.exists())
        saved.rename(self.key)
        self.earn(200)
        self.check_commands_need_no_further_settings(server)

    def check_commands_need_no_further_settings(self, server: Postgres) -> None:
        backup = f"{self.cluster.directory}/backup"
        self.command("verify")
        self.assertEqual(json.loads(self.command("backup", backup, "--json"))["region"], "main")
        self.cluster.extra["DATABASE_URL"] = server.create("restored")
        self.command("restore", backup)
        self.earn(300)

    def test_simultaneous_starts_create_one_key(self) -> None:
        self.cluster.extra["GS_DATA_DIR"] = str(self.data)
        self.data.mkdir()
        for node in self.cluster:
            node.start(wait=False)
        wait_for("one node exits", lambda: not all(node.alive() for node in self.cluster))
        loser, winner = sorted(self.cluster, key=Node.alive)
        self.assertEqual(loser.wait(), 1)
        self.assertNotIn("key_created", loser.log())
        winner.wait_ready()
        winner.write("player/ada", GOLD)
        winner.kill()
        self.earn(200)

    def test_a_first_start_can_be_repeated_after_each_step(self) -> None:
        self.data.mkdir()
        obstacle = self.data / "main.key.next"
        obstacle.mkdir()
        self.assertIn("cannot save the region's key in GS_DATA_DIR", self.node.start_refused())
        obstacle.rmdir()
        obstacle.write_text("torn")
        for lost in (self.key, self.trust):
            self.node.start()
            self.node.kill()
            lost.unlink()
        self.earn(100)
        self.earn(200)

    def test_a_region_with_peers_gets_no_new_key(self) -> None:
        self.data.mkdir()
        shutil.copy(self.cluster.trust_file, self.trust)
        self.assertIn(REMEDY, self.node.start_refused())

    def test_the_runbook_replaces_a_lost_key(self) -> None:
        self.earn(100)
        self.key.unlink()
        self.trust.write_text(self.trust.read_text() + self.node.trust_line + "\n")
        self.node.extra.update(zip(IDENTITY, ("first", self.node.key_file, str(self.trust))), GS_CATCH_UP_TIMEOUT="0")
        self.node.start()
        self.command("retire", "main", "--stopped", "--url", f"http://127.0.0.1:{self.node.http_port}",
                     "--token-file", self.cluster.token_file)
        self.node.stop()
        del self.node.extra["GS_CATCH_UP_TIMEOUT"]
        self.earn(200)

    def test_a_cluster_setting_needs_an_identity(self) -> None:
        enough = {"DATABASE_URL": self.cluster.extra["DATABASE_URL"], "JWT_SECRET": SECRET}
        for name, value in {**dict.fromkeys((*IDENTITY, "GS_CLUSTER", "GS_SPLIT", "GS_TIMELINE"), "x"),
                            "GS_SEEDS": "127.0.0.1:1", "GS_SHARD": "0/2", "GS_AUTH": "off"}.items():
            self.assertIn(f"cannot have {name}", self.refusal(**enough, **{name: value}))
        self.assertFalse(self.data.exists())
        self.node.extra["GS_AWAIT_PEER"] = "on"
        self.earn(100)
        advice = self.refusal(**enough, GS_CLUSTER="globalstate")
        self.node.extra.update(re.findall(r"(GS_\w+)=(\S*\w)", advice), GS_CLUSTER="globalstate")
        self.earn(200)

    def test_one_message_has_everything_that_is_missing(self) -> None:
        self.assertIn("GS_TRUST_FILE, GS_JWKS_ISSUER, GS_JWKS_AUDIENCE.", self.refusal(JWT_JWKS_FILE="keys"))
        message = self.refusal()
        self.assertRegex(message, "^GS_REGION: .* missing: GS_KEY_FILE, GS_TRUST_FILE, JWT_SECRET.* and JWT_SECRET$")
        script = "\n".join([*re.findall("`(.*?)`", message), "env"])
        output = subprocess.check_output(["sh", "-ec", script], cwd=self.node.directory, text=True,
                                         env={"PATH": f"{Path(self.cluster.program).parent}:/usr/bin:/bin"})
        for name, value in re.findall(r"^((?:GS|JWT)_\w+)=(.*)", output, re.M):
            self.node.extra[name] = f"{self.node.directory}/{value}" if name.endswith("_FILE") else value
        self.node.start()
        self.assertFalse(self.key.exists())


if __name__ == "__main__":
    unittest.main(verbosity=2)
