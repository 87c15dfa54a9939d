"""`globalstate doctor` finds what a start refuses, with the same words, and changes nothing.

usage: test_machine_doctor.py GLOBALSTATE [TEST...]
"""
import json
import os
import pathlib
import socket
import subprocess
import sys
import unittest

from support.builders import increment
from support.cluster import REGIONS, Cluster
from support.notes import database_of
from support.postgres import Postgres
from support.splitting import step
from support.waits import wait_for

PROGRAM = os.path.abspath(sys.argv.pop(1))


def with_small_disk(folder):
    """The beginning of a command that sees an empty disk of 1 MB at the folder. The rest of the machine does not."""
    return ["unshare", "--mount", "sh", "-ec", 'mount -t tmpfs -o size=1m,mode=777 small "$0"; exec "$@"', str(folder)]


def can_mount():
    return subprocess.run([*with_small_disk("/mnt"), "true"], capture_output=True).returncode == 0


class Doctor(unittest.TestCase):
    def begin(self, url=None):
        self.cluster = self.enterContext(Cluster(PROGRAM, REGIONS[:2], start=False, GS_CLUSTER="game"))
        self.node, self.peer = self.cluster
        self.node.extra["DATABASE_URL"] = url
        self.data = pathlib.Path(self.node.directory, "data")

    def play(self):
        self.assertEqual(self.findings(), [])
        self.assertFalse(self.data.exists())
        self.cluster.start()
        self.cluster.wait_linked()
        for node in self.cluster:
            node.write("player/ada", increment("/gold"))
        self.cluster.wait_converged()
        self.assertEqual(self.node.call("GET", "/state/player/ada?atVersion=1").status, 200)  # awaits the index
        self.assertEqual(self.findings(), [])

    def findings(self, *prefix, flags=()):
        done = subprocess.run([*prefix, PROGRAM, "doctor", "--json", "--ignore", "files", *flags],
                              env=self.node.environment(), capture_output=True, text=True, timeout=120)
        found = [(one["code"], one["detail"]) for one in json.loads(done.stdout)["findings"]]
        self.assertEqual(done.returncode, 1 if found else 0, done)
        return found

    def assert_found(self, code, words, *prefix, flags=()):
        found = self.findings(*prefix, flags=flags)
        self.assertEqual([(one, words in detail) for one, detail in found], [(code, True)], found)

    def files(self):
        found = {path: path.read_bytes() for path in self.data.rglob("*") if path.is_file()}
        return {path: content for path, content in found.items() if content and not path.name.endswith("-shm")}

    def assert_both_refuse(self, words, code="database_unusable", **settings):
        extra, before = self.node.extra, self.files()
        self.node.extra = {**extra, **settings}
        self.assert_found(code, words)
        self.assertEqual(self.files(), before)
        self.assertIn(words, self.node.start_refused())
        self.node.extra = extra

    def check_stopped_store(self, sql):
        own_trust = self.node.directory + "/trust"
        self.cluster.write(own_trust, self.node.trust_line + "\n")
        self.assert_both_refuse("belongs to another cluster", GS_CLUSTER="other")
        self.assert_both_refuse("GS_SHARD is 1/2", GS_SHARD="1/2")
        self.assert_both_refuse("applies only to an empty region", GS_TIMELINE="other")
        self.assert_both_refuse("the trust file is missing the key", GS_TRUST_FILE=own_trust)
        for change, undoing, words in (
                ("CREATE TABLE unfinished_restore (a int)", "DROP TABLE unfinished_restore", "restore"),
                ("INSERT INTO schema_migrations (version, name) VALUES (999, 'x')",
                 "DELETE FROM schema_migrations WHERE version = 999", "newer program")):
            sql(change)
            self.assert_both_refuse(words)
            sql(undoing)
        self.assertEqual(self.findings(), [])
        step(self.node, "--seal", "2", "--split", "first")
        self.assert_both_refuse("sealed for a split")

    def test_sqlite(self):
        def sql(text):
            with database_of(self.node) as database, database:
                database.execute(text)
        self.begin()
        self.play()
        self.node.kill()
        before = self.files()
        self.assertEqual((self.findings(), self.files()), ([], before))
        self.node.start()
        self.node.stop()
        self.check_stopped_store(sql)

    def test_postgresql(self):
        def sql(text):
            return server.query("SET search_path = global_state; " + text, "region")
        server = self.enterContext(Postgres())
        self.begin(server.create("region"))
        self.node.extra["GS_SQL_LAYOUT"] = "compact"
        self.play()
        self.node.stop()
        lease = sql("TABLE lease")
        self.assertEqual((self.findings(), sql("TABLE lease")), ([], lease))
        sql("CREATE TABLE audit_log_plain ()")
        self.assert_both_refuse("run globalstate compact again")
        sql("DROP TABLE audit_log_plain")
        self.assert_both_refuse("belongs to the region " + self.node.region, GS_REGION=self.peer.region,
                                GS_KEY_FILE=self.peer.key_file, GS_DATA_DIR=self.node.directory + "/other",
                                GS_WITNESS_DIR="off")
        self.check_stopped_store(sql)

    def test_a_check_of_the_settings_has_the_same_list(self):
        self.begin()
        for code, words, settings in (
                ("file_unusable", "JWT_SECRET has 5 bytes", {"JWT_SECRET": "short"}),
                ("setting_invalid", "not a valid timeline name", {"GS_TIMELINE": "a/b"}),
                ("file_unusable", "JWT_JWKS_FILE /dev/null",
                 {"JWT_JWKS_FILE": "/dev/null", "GS_JWKS_ISSUER": "https://id.example", "GS_JWKS_AUDIENCE": "game"})):
            self.assert_both_refuse(words, code, **settings)
            self.assertIn(words, self.cluster.run("serve", "--check", **{**self.node.environment(), **settings}).stderr)

    def test_a_setting_that_systemd_ignores(self):
        self.begin()
        path = pathlib.Path(self.node.directory, "node.env")
        lines = "".join(f"{name}={value}\n" for name, value in self.node.environment().items()
                        if name.startswith(("GS_", "JWT_")) or name.endswith("_ADDR"))
        path.write_text("\ufeff# a comment\n" + lines, encoding="utf-8")
        self.assertEqual(self.findings(flags=("--settings", path)), [])
        path.write_text("\ufeffGS_HTTP_LOG=all\n" + lines, encoding="utf-8")
        self.assert_found("setting_unused", "line 1: systemd ignores GS_HTTP_LOG", flags=("--settings", path))

    def test_a_database_that_does_not_respond(self):
        silent = self.enterContext(socket.create_server(("127.0.0.1", 0)))
        self.begin(f"postgres://game@127.0.0.1:{silent.getsockname()[1]}/game")
        self.assert_found("database_unusable", "respon")

    def test_failed_health_checks_are_not_logged(self):
        server = self.enterContext(Postgres(start=False))
        self.begin(server.url())
        self.node.start(wait=False)
        wait_for("the node listens", lambda: '"started"' in self.node.log())
        for path in ("/health/ready", "/state/player/ada"):
            self.assertEqual(self.node.call("GET", path).status, 503)
        wait_for("the request is logged", lambda: '"path":"/state/player/ada"' in self.node.log())
        self.assertNotIn('"path":"/health', self.node.log())

    @unittest.skipUnless(can_mount(), "mounting a small disk needs root privileges")
    def test_full_disks(self):
        self.begin()
        disk = pathlib.Path(self.node.directory, "disk")
        disk.mkdir()
        full = [*with_small_disk(disk), "sh", "-ec", 'head -c 1048576 /dev/zero >"$0/ballast"; exec "$@"', str(disk)]
        self.node.extra = {"GS_DATA_DIR": f"{disk}/data"}
        self.assertEqual(self.findings(*with_small_disk(disk)), [])
        self.assert_found("disk_low", "GS_DATA_DIR", *full)
        self.node.extra = {"DATABASE_URL": f"sqlite:{disk}/store.db"}
        self.assert_found("disk_low", "DATABASE_URL", *full)

        server = self.enterContext(Postgres(start=False))
        server.run("/bin/mkdir", "-p", server.data + "/base/pgsql_tmp")
        guard, server.guard = server.guard, [*with_small_disk(server.data + "/base/pgsql_tmp"), *server.guard]
        server.start(wait=False)
        server.guard = guard
        server.wait_ready()
        self.node.extra = {"DATABASE_URL": server.url()}
        self.assert_found("database_unusable", "No space left")

    @unittest.skipUnless(can_mount() and os.path.isdir("/usr/lib/postgresql"),
                         "hiding Debian's pg_dump needs root privileges")
    def test_a_machine_that_cannot_make_a_backup(self):
        self.begin(self.enterContext(Postgres()).url())
        self.assert_found("backup_unusable", "apt.postgresql.org", *with_small_disk("/usr/lib/postgresql"),
                          "env", "PATH=/nowhere")


if __name__ == "__main__":
    unittest.main()
