"""What an operator sees of standbys and backups: `globalstate status`, the metrics, the alerts and the Grafana panels.

usage: test_standby_watching.py GLOBALSTATE
"""
import json, os, pathlib, re, subprocess, sys, time, unittest

from support.cluster import Cluster, clean_environment, wait_for
from support.postgres import Postgres
from support.prometheus import DEPLOY, MACHINE, Prometheus
from support.standbys import LONG_LEASE, add_process, health, probe, start_active, start_standby, wait_active, write

PROGRAM = sys.argv.pop(1)
EU, SECONDS = "eu-west", 120


def backup_time(node):
    """(earliest, latest) possible start of the last backup according to the node, or None."""
    before = time.time()
    found = re.search(r"^gs_backup_age_seconds (\S+)$", probe(node, "/metrics").body.decode(), re.M)
    return found and (before - float(found[1]) - 0.002, time.time() - float(found[1]) + 0.002)


class Watching(unittest.TestCase):
    def begin(self):
        server = self.enterContext(Postgres(max_connections=100))
        self.cluster = self.enterContext(Cluster(PROGRAM, regions=(EU,), start=False))
        first = self.cluster[EU]
        first.extra.update(DATABASE_URL=server.create("eu"), GS_STANDBY="on", GS_LEASE=LONG_LEASE)
        return start_active(first), add_process(first, "b")

    def status(self, *nodes, options=()):
        urls = [word for node in nodes for word in ("--url", f"http://127.0.0.1:{node.http_port}")]
        return self.cluster.run("status", "--token-file", self.cluster.token_file, *urls, *options)

    def back_up(self, node, name):
        """Returns the interval in which the backup started."""
        began = time.time()
        done = self.cluster.run("backup", os.path.join(self.cluster.directory, name), **node.environment())
        self.assertEqual((done.returncode, done.stderr), (0, ""))
        return began, time.time()

    def wait_backup(self, node, began, ended):
        def is_reported():
            found = backup_time(node)
            return found and found[0] <= ended and found[1] >= began
        wait_for(lambda: f"a backup between {began} and {ended}: {backup_time(node)}", is_reported, SECONDS)

    def test_status_names_the_active_process_and_warns_without_a_standby(self):
        first, second = self.begin()
        holder = f"active: process {first.process.pid} on host "
        done = self.status(first)
        self.assertEqual(done.returncode, 0, done)
        self.assertIn(holder, done.stdout)
        self.assertIn("WARNING: the region has no standby", done.stdout)

        start_standby(second)
        wait_for("both count the standby", lambda: all(
            health(node)["checks"]["lease"]["standbys"] == 1 for node in (first, second)), SECONDS)
        done = self.status(second, first)
        self.assertEqual((done.returncode, done.stdout.count(holder)), (0, 2), done)
        self.assertIn(f"{EU}  http://127.0.0.1:{second.http_port}  standby\n", done.stdout)
        self.assertNotIn("WARNING", done.stdout)
        report = json.loads(self.status(second, first, options=["--json"]).stdout)
        self.assertTrue(report["converged"])
        for member, role in (("regions", "active"), ("standbys", "standby")):
            self.assertEqual([(one["region"], one["role"], one["lease"]["standbys"]) for one in report[member]],
                             [(EU, role, 1)])

        done = self.status(second)  # a standby alone is no evidence of convergence
        self.assertEqual(done.returncode, 1, done)
        self.assertIn(holder, done.stdout)
        self.assertIn("is a standby; use the URL of the region's proxy or active process", done.stdout)

    def test_alerts_panels_and_the_backup_age_follow_a_hand_over(self):
        first, second = self.begin()
        start_standby(second)
        self.assertIsNone(backup_time(first))
        interval = self.back_up(add_process(first, "backup-machine"), "backup")  # it has no data directory
        for node in (first, second):
            self.wait_backup(node, *interval)
        with Prometheus(self.cluster, processes={"a": first, "b": second}) as prometheus:
            def expect(*names):
                def firing():
                    return {alert[0] for alert in prometheus.alerts()} - MACHINE
                wait_for(lambda: f"{names}: {firing()}", lambda: firing() == set(names), SECONDS)

            def value(title):
                panels = json.loads((DEPLOY / "grafana/globalstate.json").read_text(encoding="utf-8"))["panels"]
                query = next(panel for panel in panels if panel["title"] == title)["targets"][0]["expr"]
                return sorted(number for _, number in prometheus.query(re.sub(r"\$region|\$shard", ".*", query)))

            def is_rejecting():
                self.assertEqual(second.call("GET", "/cluster").status, 503)
                return prometheus.query('rate(gs_http_requests_total{route="/cluster",status="5xx"}[5m]) > 0')

            write(first, "one")
            wait_for("Prometheus has the standby's rejections", is_rejecting, SECONDS)
            for title, values in (("Regions up", [1]), ("Regions ready", [1]), ("Active process", [0, 1]),
                                  ("Standbys", [1])):
                wait_for(lambda: f"{title}: {value(title)}", lambda: value(title) == values, SECONDS)
            for title in ("Aggregates", "Time since last backup"):
                wait_for(lambda: f"one series in {title}: {value(title)}", lambda: len(value(title)) == 1, SECONDS)
            for rule in prometheus.get("rules")["groups"][0]["rules"]:  # as if each rule had waited long enough
                if rule["name"] not in MACHINE:
                    wait_for(f"{rule['name']} is quiet", lambda: not prometheus.query(rule["query"]), SECONDS)

            self.assertEqual(first.stop(), 0)
            wait_active(second)
            expect("GlobalStateNoStandby", "GlobalStateStandbyDown")
            self.wait_backup(second, *interval)
            start_standby(first)
            expect()

    def test_the_backup_script_retains_the_newest_backups_and_reports_only_successes(self):
        self.cluster = self.enterContext(Cluster(PROGRAM, regions=(EU,)))
        node, folder = self.cluster[EU], pathlib.Path(self.cluster.directory, "my backups")
        old = ["20200101T000000Z", "20200102T000000Z", "20200103T000000Z"]
        for name in (*old, "20200104T000000Z.part", "manual"):
            (folder / name).mkdir(parents=True)

        def run(**settings):
            path = os.path.dirname(self.cluster.program) + os.pathsep + clean_environment()["PATH"]
            environment = {**node.environment(), "PATH": path, "BACKUP_DIR": str(folder), "BACKUP_KEEP": "2"}
            return subprocess.run([DEPLOY / "package/backup.sh"], env={**environment, **settings}, text=True,
                                  capture_output=True, check=False)

        for settings, status, words in (({"BACKUP_KEEP": "0"}, 2, "BACKUP_KEEP must be a number"),
                                        ({"BACKUP_DIR": str(folder / "absent")}, 2, "is not a directory"),
                                        ({"DATABASE_URL": f"sqlite:{folder}/absent.db"}, 1, "cannot read the store")):
            done = run(**settings)
            self.assertEqual((done.returncode, words in done.stderr), (status, True), done)
        self.assertEqual(sorted(os.listdir(folder)), [*old, "manual"])
        node.stop()
        node.start()
        self.assertFalse(os.path.exists(os.path.join(node.directory, "data", "last-backup.note")))
        self.assertIsNone(backup_time(node))

        began = time.time()
        done = run()
        self.assertEqual((done.returncode, done.stderr), (0, ""))
        with open(os.path.join(node.directory, "data", "last-backup.note"), "rb") as record:
            self.assertRegex(record.readline(), rb"^\d+\n", "a running node of release 0.6 reads this line")
        interval = began, time.time()
        retained, new, manual = sorted(os.listdir(folder))
        self.assertEqual((retained, manual), (old[-1], "manual"))
        self.assertEqual(self.cluster.run("backup", "--check", str(folder / new)).returncode, 0)
        self.wait_backup(node, *interval)
        node.stop()
        node.start()
        self.wait_backup(node, *interval)


if __name__ == "__main__":
    unittest.main()
