"""Unfit standbys, and the procedures of high-availability.md for changing a trust file, key or password.

usage: test_standby_fitness.py GLOBALSTATE
"""
import shutil
import signal
import sys
import unittest
from pathlib import Path

from support.cluster import Cluster, assert_replicated, wait_for
from support.postgres import Postgres
from support.standbys import (LONG_LEASE, SHORT_LEASE, add_process, health, metric, start_active, start_standby,
                              wait_active, wait_standby, wait_standby_count, wait_unfit, write)

PROGRAM = sys.argv.pop(1)


def start_unfit(node, words):
    node.start(wait=False)
    return wait_unfit(node, words)


class Fitness(unittest.TestCase):
    def region(self, regions=("eu-west",)):
        """The first process of eu-west, not started. Its role needs a password, and is not a superuser."""
        self.server = self.enterContext(Postgres(start=False))
        Path(self.server.data, "pg_hba.conf").write_text("local all all trust\nhost all all 127.0.0.1/32 md5\n")
        self.server.start()
        self.server.query("CREATE ROLE game LOGIN PASSWORD 'first'; ALTER DATABASE postgres OWNER TO game")
        self.cluster = self.enterContext(Cluster(PROGRAM, regions=regions, start=False))
        node = self.cluster["eu-west"]
        node.extra.update(DATABASE_URL=self.server.url(user="game:first"), GS_STANDBY="on", GS_LEASE=LONG_LEASE,
                          GS_HANDOVER_GRACE="300")
        return node

    def command(self, *arguments):
        done = self.cluster.run(*arguments)
        self.assertEqual(done.returncode, 0, done.stderr)
        return done.stdout

    def new_key(self, region):
        """(the key file, the public key)."""
        path = f"{self.cluster.directory}/{region}-new.key"
        return path, self.command("keygen", "--region", region, "--out", path).split()[1]

    def trust(self, action, *arguments):
        self.command("trust", action, "--file", self.cluster.trust_file, *arguments)

    def copy_trust(self):
        return shutil.copy(self.cluster.trust_file, self.cluster.trust_file + "-copy")

    def hand_over(self, old, new):
        write(old, "before")
        self.assertEqual(old.stop(), 0)
        write(wait_active(new), "after")
        self.assertEqual(new.state("a/b"), {"n": 2})

    def test_change_the_trust_file(self):
        a = start_active(self.region())
        b = start_standby(add_process(a, "b", GS_TRUST_FILE=self.copy_trust()))
        _, key = self.new_key("ap-south")
        for action, words in (("add", "the active process has:"), ("revoke", "the revocation of the key")):
            self.trust(action, "--region", "ap-south", "--key", key)
            a.send_signal(signal.SIGHUP)
            wait_unfit(b, f"{words} ap-south {key}")
            wait_standby_count(a, 0)
            self.assertEqual(metric(b, r'gs_problem\{code="standby_unfit".*\}'), 1)
            self.copy_trust()
            b.send_signal(signal.SIGHUP)
            self.assertEqual(health(wait_standby(b))["problems"], [])
            wait_standby_count(a, 1)
        self.hand_over(a, b)

    def test_change_the_key(self):
        a = self.region(("eu-west", "us-east"))
        peer = self.cluster["us-east"]
        peer.start(wait=False)
        start_active(a)
        forgotten = start_standby(add_process(a, "forgotten", GS_TRUST_FILE=self.copy_trust()))
        key_file, _ = self.new_key("eu-west")
        self.trust("rotate", "--key-file", a.key_file, "--new-key-file", key_file)
        for node in (peer, a):
            node.send_signal(signal.SIGHUP)
        wait_unfit(forgotten, "lacks a key")
        b = start_standby(add_process(a, "b", GS_KEY_FILE=key_file, GS_CLOSE_AFTER="3600000"))
        ended = f"/state/gs.origin/{a.status()['origin']}"
        self.hand_over(a, b)
        wait_for("the old key's origin is closed", lambda: "closed" in b.call("GET", ended).json.get("state", {}))
        assert_replicated("a/b", {"n": 2}, b, peer)
        wait_unfit(forgotten, "was rotated")
        start_unfit(a, "was rotated").stop()
        a.extra["GS_KEY_FILE"] = key_file
        start_standby(a)

    def test_change_the_password_in_the_url(self):
        a = start_active(self.region())
        forgotten = start_standby(add_process(a, "forgotten"))
        write(a, "before")
        self.server.query("ALTER ROLE game PASSWORD 'second'")
        wait_unfit(forgotten, "password authentication failed")
        wait_standby_count(a, 0)
        self.hand_over(a, start_standby(add_process(a, "b", DATABASE_URL=self.server.url(user="game:second"))))

    def test_change_the_password_in_a_file(self):
        a = self.region()
        passwords = Path(a.directory, "pgpass")
        passwords.touch(0o600)
        passwords.write_text("*:*:*:game:first\n")
        a.extra["DATABASE_URL"] = f"{self.server.url(user='game')}?passfile={passwords}"
        b = start_standby(add_process(start_active(a), "b"))
        self.server.query("ALTER ROLE game PASSWORD 'second'")
        wait_unfit(b, "password authentication failed")
        passwords.write_text("*:*:*:game:second\n")
        self.hand_over(a, wait_standby(b))

    def test_a_process_of_another_region_or_cluster_leaves_the_lease_vacant(self):
        a = start_active(self.region())
        write(a, "one")
        wait_for("the profile", lambda: self.server.query("SELECT 1 FROM global_state.active_profile"))
        a.stop()
        a.extra["GS_TRUST_FILE"] = self.copy_trust()
        key_file, key = self.new_key("ap-south")
        self.trust("add", "--region", "ap-south", "--key", key)
        start_unfit(add_process(a, "b", GS_CLUSTER="other"), "another GS_CLUSTER")
        other = add_process(a, "c", GS_REGION="ap-south", GS_KEY_FILE=key_file, GS_TRUST_FILE=self.cluster.trust_file)
        start_unfit(other, "the region eu-west")
        self.assertEqual(health(start_active(a))["checks"]["lease"]["epoch"], 2)

    def test_other_obstacles(self):
        a = start_active(self.region())
        start_unfit(add_process(a, "timeline", GS_TIMELINE="other"), "timeline other").stop()
        self.server.query("CREATE ROLE other LOGIN PASSWORD 'x' IN ROLE pg_read_all_data, pg_write_all_data")
        start_unfit(add_process(a, "role", DATABASE_URL=self.server.url(user="other:x")), "may not terminate").stop()
        key_file, key = self.new_key("eu-west")
        self.trust("add", "--region", "eu-west", "--key", key)
        start_unfit(add_process(a, "key", GS_KEY_FILE=key_file), "an unrelated key").stop()
        b = start_standby(add_process(a, "b"))
        self.server.query("ALTER ROLE game CONNECTION LIMIT 1")
        wait_unfit(b, "too many connections")

    def test_the_last_resort_takes_over(self):
        a = self.region()
        b = add_process(a, "b", GS_TRUST_FILE=self.copy_trust(), GS_LEASE=SHORT_LEASE)
        write(start_active(a), "before")
        self.trust("add", "--region", "ap-south", "--key", self.new_key("ap-south")[1])
        a.send_signal(signal.SIGHUP)
        self.hand_over(a, start_unfit(b, "lacks a key"))


if __name__ == "__main__":
    unittest.main()
