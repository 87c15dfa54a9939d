"""What a released version has left opens whole: its log, its answers, its clients' keys, in SQLite and in PostgreSQL.

usage: test_released.py GLOBALSTATE [--ends | --between] [CASE...]

--ends opens only the first and the latest release, and --between only the others.
"""
import re
import signal
import sys
import unittest
from pathlib import Path

from features import Actions, features_of
from released import REPEATED, Released, ask, op, patch
from support import splitting
from support.backups import without_incarnations
from support.cluster import assert_equal_digests, assert_replicated, wait_for
from support.postgres import Postgres
from support.releases import BY_VERSION, RELEASES
from support.shard_cluster import shard_of

PROGRAM = sys.argv.pop(1)
PART = sys.argv.pop(1) if sys.argv[1:2] in (["--ends"], ["--between"]) else None
OPENED = {None: RELEASES, "--ends": [RELEASES[0], RELEASES[-1]], "--between": RELEASES[1:-1]}[PART]
FEED = "/events?limit=1000"
PROSE = ("title", "detail")  # of a problem: the wording may change, unlike its status, code and field


def differences(wanted, got, at=""):
    """Where `got` lacks or contradicts something of `wanted`; it may say more."""
    if isinstance(wanted, dict) and isinstance(got, dict):
        for key, value in wanted.items():
            if key not in got:
                yield f"{at}/{key} is missing"
            elif key in PROSE and str(wanted.get("type")).startswith("urn:globalstate:problem:"):
                if not (isinstance(got[key], str) and got[key]):
                    yield f"{at}/{key} is no text"
            else:
                yield from differences(value, got[key], f"{at}/{key}")
    elif isinstance(wanted, list) and isinstance(got, list) and len(wanted) == len(got):
        for i, value in enumerate(wanted):
            yield from differences(value, got[i], f"{at}/{i}")
    elif type(wanted) is not type(got) or wanted != got:
        yield f"{at} was {str(wanted)[:200]}, is {str(got)[:200]}"


def corrected(events, type_member="eventType"):
    """Release 0.7 published the announcement of a confirmed expiry as a deletion, which a renewal could contradict."""
    return [{**event, "ops": []} if event[type_member] == "gs.expiry.announced" else event for event in events]


class ReleasedData(unittest.TestCase):
    def check_answers(self, cluster, ask=ask):
        for node in cluster:
            wanted = cluster.expected[node.region]
            self.assertGreater(len(wanted), 20)
            found = [line for path, answer in wanted.items() for line in differences(answer, ask(node, path), path)
                     if path != FEED]
            self.assertEqual(found[:5], [], node.region)
            self.check_feed(node, wanted[FEED]["body"], ask)

    def check_feed(self, node, wanted, ask):
        """It goes on: what a newer version writes of itself comes behind what was there, and after a kept cursor."""
        def read():
            """Both pages of one log: after an upgrade, the regions' declarations may arrive between two requests."""
            pages = [ask(node, path)["body"]["events"] for path in (FEED, f"{FEED}&since={wanted['next']}", FEED)]
            return len(pages[0]) == len(pages[2]) and pages[:2]

        now, later = wait_for("the feed stands still", read)
        count = len(wanted["events"])
        self.assertEqual(list(differences(corrected(wanted["events"]), now[:count])), [])
        self.assertEqual(later, now[count:])

    def check_writes(self, cluster):
        """A request that was carried out then counts once; new writes of both arrive in both."""
        gifts = cluster["eu-west"].state("player/ada")["gifts"]
        again = cluster["eu-west"].call("POST", "/events", REPEATED, headers={"Idempotency-Key": "kept"})
        self.assertEqual((again.status, again.headers.get("idempotency-replayed")), (200, "true"), again)
        for node in cluster:
            patch(node, "player/ada", op("increment", "/gifts", by=10), op("add", "/items", value=node.region))
        patch(cluster["us-east"], "guild/red", op("increment", "/stock", by=-1))
        cluster.wait_converged()
        for node in cluster:
            self.assertEqual(node.state("player/ada")["gifts"], gifts + 20)
            self.assertEqual(node.state("guild/red")["stock"], 6)
        assert_equal_digests(*cluster)

    def check_store(self, cluster, node, url):
        done = cluster.run("verify", "--store", url, "--trust", cluster.trust_file)
        self.assertEqual(done.returncode, 0, f"{node.region}: {done.stdout}{done.stderr}")

    def test_all_versions(self):
        for release in OPENED:
            with self.subTest(release), Postgres() as server, Released(PROGRAM, server, release.commit) as cluster:
                self.check_answers(cluster)
                cluster.wait_linked()
                for feature in features_of(release, cluster):
                    with self.subTest(release, feature=type(feature).__name__):
                        feature.check(self)
                self.check_writes(cluster)
                wait_for("the log's events are in PostgreSQL", lambda: server.query(
                    "SELECT (SELECT max(position) FROM global_state.delta_log) = position FROM "
                    "global_state.projection", "us-east") == [["t"]])
                for node in cluster:
                    self.assertEqual(node.stop(signal.SIGTERM), 0)
                    self.assertNotIn("the checkpoint was discarded", node.log())
                self.check_store(cluster, cluster["us-east"], server.url("us-east"))
                self.check_store(cluster, cluster["eu-west"],
                                 f"sqlite:{cluster['eu-west'].directory}/data/globalstate.db")

    def test_pending_timers_fire_once(self):
        for release in (each for each in OPENED if each.is_at_least(Actions.since)):
            with self.subTest(release), Postgres() as server, \
                    Released(PROGRAM, server, release.commit, start=False) as cluster:
                cluster.set_time(Actions.due)
                cluster.start()
                wait_for("the timer", lambda: cluster["eu-west"].call("GET", "/timers").json["items"] == [], 120)
                assert_replicated("farm/ada", {"seeds": 6}, *cluster)

    def test_conversion_to_postgres(self):
        for release in OPENED:
            with self.subTest(release), Postgres() as server, \
                    Released(PROGRAM, server, release.commit, start=False, GS_ACK_INTERVAL="100") as cluster:
                node, url = cluster["eu-west"], server.create("eu-west")
                for command in ("backup", "restore"):
                    done = cluster.run(command, node.directory + "/backup", **node.environment())
                    self.assertEqual(done.returncode, 0, done)
                    node.extra.update(DATABASE_URL=url, GS_DATA_DIR=node.directory + "/empty")
                self.check_store(cluster, node, url)
                node.extra["GS_CLOSE_AFTER"] = "86400000"  # inheriting rights would change the responses
                cluster.start()
                self.check_answers(cluster, lambda node, path: without_incarnations(ask(node, path)))
                node.stop()
                node.extra["GS_CLOSE_AFTER"] = "200"
                node.start()
                cluster.wait_linked()
                wait_for("the old incarnation is closed", lambda: all(each.status()["closed"] for each in cluster), 60)
                self.check_writes(cluster)
                for feature in features_of(release, cluster) if release == RELEASES[-1] else ():
                    with self.subTest(release, feature=type(feature).__name__):
                        feature.check(self)
                self.assertNotIn("the checkpoint was discarded", node.log())

    def test_a_split_migrates_the_stores(self):
        for release in OPENED:
            with self.subTest(release), Postgres() as server, \
                    Released(PROGRAM, server, release.commit, start=False, GS_CLOSE_AFTER="86400000") as cluster:
                successors = splitting.split(cluster, 2)
                for region in cluster.nodes:
                    wanted = cluster.expected[region]
                    reads = list(filter(None, (re.match(r"/(?:state|events)/\w+/(\w+).*", path) for path in wanted)))
                    self.assertGreater(len(reads), 10)
                    for read in reads:
                        answer = without_incarnations(ask(successors[shard_of(read[1], 2)][region], read[0]))
                        self.assertEqual(list(differences(wanted[read[0]], answer, read[0])), [])
                for successor in successors:
                    assert_equal_digests(*successor)
                    self.assertNotIn("the checkpoint was discarded", "".join(node.log() for node in successor))

    def test_a_split_that_a_release_has_begun(self):
        become = ("--become", "0/2", "--split", "first")
        with Postgres() as server:
            for version, stage, arguments in (("0.6.0", 1, become), ("0.6.0", 1, ("--unseal",)), ("0.5.0", 2, become),
                                              ("0.6.0", 3, ())):
                if BY_VERSION[version] not in OPENED:
                    continue
                with self.subTest(version, stage=stage, arguments=arguments), \
                        Released(PROGRAM, server, BY_VERSION[version].commit, start=False) as cluster:
                    for node in cluster:
                        self.check_split(node, server, stage, arguments)
                server.query('DROP DATABASE "us-east" WITH (FORCE)')

    def check_split(self, node, server, stage, arguments):
        migrations = splitting.query(node, server, "SELECT count(*) FROM schema_migrations")
        self.assertIn("outdated copy", splitting.run(node, "--become", "0/2", "--split", "first").stderr)
        self.assertEqual(splitting.query(node, server, "SELECT count(*) FROM schema_migrations"), migrations)
        keys = {"notes.requests/1-1": b"keys"} if arguments else {}
        splitting.leave_as_released(node, server, stage, {"notes/example.note": b"kept", **keys})
        if arguments:
            splitting.step(node, *arguments)
        else:
            node.extra["GS_SHARD"] = "0/2"
            node.start(wait=False)
            wait_for("the node has begun an incarnation", Path(node.directory, "data/notes/self.note").exists, 60)
            wait_for("the node handles signals", lambda: '"event":"started"' in node.log(), 60)
            node.stop()
            self.assertNotIn("metadata_missing", node.log())
        notes = dict(splitting.query(node, server, "SELECT name, length(bytes) FROM notes"))
        self.assertEqual((notes.get("example"), notes.get("migrated")), ("4", "1"))
        if arguments:
            self.assertEqual("members" in notes, arguments == ("--unseal",) and node.region == "eu-west")
            if node.region == "us-east":
                self.assertEqual(splitting.query(node, server, "SELECT name FROM idempotency_files"), [["1-1"]])
            else:
                self.assertEqual(Path(node.directory, "data/notes.requests/1-1").read_bytes(), b"keys")

    def test_a_backup_needs_no_migration(self):
        for release in OPENED:
            with Postgres() as server, Released(PROGRAM, server, release.commit, start=False) as cluster:
                for node in cluster:
                    for options in ((), ("--check",)):
                        done = cluster.run("backup", *options, node.directory + "/backup", **node.environment())
                        self.assertEqual(done.returncode, 0, (release, done))
                node, url = cluster["us-east"], server.create("restored")
                node.extra.update(DATABASE_URL=url, GS_DATA_DIR=node.directory + "/empty")
                done = cluster.run("restore", node.directory + "/backup", **node.environment())
                self.assertEqual(done.returncode, 0, (release, done))
                self.assertNotIn("warning", done.stderr, release)
                self.check_store(cluster, node, url)


if __name__ == "__main__":
    unittest.main()
