"""The documented recipes for PostgreSQL: continuous archiving with point-in-time recovery, and connections over TLS.

usage: test_postgres_recipes.py GLOBALSTATE
"""
import os, pathlib, re, shutil, signal, subprocess, sys, unittest

from support.cluster import Cluster, assert_replicated, wait_for
from support.postgres import Postgres
from support.standbys import add_process, start_active, start_standby, wait_active, write

PROGRAM = sys.argv.pop(1)
DOCS = pathlib.Path(__file__).resolve().parents[3] / "docs/operations"
EU, US, SECONDS = "eu-west", "us-east", 120


def blocks(page, language):
    return re.findall(rf"^```{language}\n(.*?)^```$", (DOCS / page).read_text(encoding="utf-8"), re.S | re.M)


class Recipes(unittest.TestCase):
    def shell(self, server, commands, **variables):
        """Runs commands as the server's user."""
        environment = {"PATH": f"{server.bin}:/usr/bin:/bin", "PGHOST": server.directory, "PGPORT": str(server.port),
                       "PGUSER": "postgres", "PGDATA": server.data, **variables}
        done = subprocess.run([*server.guard, "bash", "-euc", commands], env=environment, cwd=server.directory,
                              stdin=subprocess.DEVNULL, capture_output=True, text=True, check=False)
        self.assertEqual(done.returncode, 0, done)

    def recover(self, **settings):
        _, enable, back_up, restore, finish, *_ = blocks("postgresql.md", "bash")
        server = self.enterContext(Postgres())
        archive = os.path.join(server.directory, "archive")
        self.shell(server, enable, ARCHIVE=archive)
        server.restart(signal.SIGINT)
        cluster = self.enterContext(Cluster(PROGRAM, regions=(EU, US), start=False))
        eu, us = cluster
        eu.extra.update(DATABASE_URL=server.create("eu"), **settings)
        cluster.start()
        cluster.wait_linked(SECONDS)

        def records():
            return int(server.query("SELECT max(position) FROM global_state.delta_log", "eu")[0][0])

        write(eu, "before-the-base-backup")
        self.shell(server, back_up, ARCHIVE=archive)
        write(eu, "only-in-the-archive")
        at_least = records()
        target = server.query("SELECT clock_timestamp()")[0][0]
        write(eu, "after-the-target")
        cluster.wait_converged(SECONDS)
        origin, all_records = eu.status()["origins"][EU], records()
        self.assertEqual(eu.stop(), 0)
        segment = server.query("SELECT pg_walfile_name(pg_switch_wal())")[0][0]
        wait_for("the last segment is archived", lambda: os.path.exists(f"{archive}/wal/{segment}"), SECONDS)
        server.stop(signal.SIGINT)
        write(us, "while-eu-west-is-down")

        base, = pathlib.Path(archive).glob("base-*")
        self.shell(server, restore, ARCHIVE=archive, BASE=str(base), TARGET=target)
        server.start()
        self.shell(server, finish)
        self.assertEqual(server.query("SELECT pg_is_in_recovery()"), [["f"]])
        self.assertIn(records(), range(at_least, all_records))

        eu.start(wait=False)
        eu.wait_ready(SECONDS)
        assert_replicated("a/b", {"n": 4}, eu, us, seconds=SECONDS)
        write(eu, "after-the-recovery", SECONDS)
        assert_replicated("a/b", {"n": 5}, eu, us, seconds=SECONDS)
        self.assertNotEqual(eu.status()["origins"][EU], origin)
        self.assertEqual([node.status()["counters"]["forks"] for node in cluster], [0, 0])

    def test_point_in_time_recovery(self):
        self.recover()

    def test_point_in_time_recovery_with_gs_standby(self):
        self.recover(GS_STANDBY="on")

    def test_tls(self):
        server = self.enterContext(Postgres(start=False, ssl="on"))
        self.shell(server, """
            for name in server other; do
                openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=database \\
                    -addext subjectAltName=IP:127.0.0.1 -keyout "$PGDATA/$name.key" -out "$PGDATA/$name.crt"
            done
            printf 'local all all trust\\nhostssl all all 127.0.0.1/32 scram-sha-256\\n' >"$PGDATA/pg_hba.conf" """)
        server.start()
        server.query("CREATE ROLE globalstate LOGIN PASSWORD 'PASSWORD'")
        server.query("CREATE DATABASE eu_west OWNER globalstate")
        cluster = self.enterContext(Cluster(PROGRAM, regions=(EU,), start=False, GS_STANDBY="on"))
        documented, = [block for block in blocks("high-availability.md", "ini") if "sslmode" in block]

        def url(authority):
            path = shutil.copy(os.path.join(server.data, authority), cluster.directory)
            text = documented.split("'")[1].replace("db1,db2", f"127.0.0.1:{server.port}")
            return text.replace("/etc/globalstate/db-ca.pem", path)

        first = cluster[EU]
        first.extra["DATABASE_URL"] = url("other.crt")
        first.start(wait=False)
        wait_for(first.log, lambda: "certificate verify failed" in first.log(), SECONDS)
        first.kill()

        first.extra["DATABASE_URL"] = url("server.crt")
        write(start_active(first), "over-TLS")
        second = start_standby(add_process(first, "b"))
        done = cluster.run("backup", os.path.join(cluster.directory, "backup"), **first.environment())
        self.assertEqual((done.returncode, done.stderr), (0, ""))
        first.stop()
        write(wait_active(second), "after-the-hand-over")
        self.assertEqual(second.state("a/b"), {"n": 2})


if __name__ == "__main__":
    unittest.main()
