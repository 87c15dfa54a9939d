"""Point-in-time recovery of logs whose oldest records are missing. test_backup.py covers complete logs.

usage: test_point_in_time.py GLOBALSTATE"""
import datetime
import itertools
import json
import pathlib
import re
import shutil
import sys
import time
import unittest

from support import splitting
from support.builders import assign, increment
from support.cluster import REGIONS, Cluster, assert_equal_digests, assert_replicated
from support.http_client import token
from support.players import put_schema, succeed
from support.postgres import Postgres
from support.waits import wait_for_progress

PROGRAM = sys.argv.pop(1)
EU, US, _ = REGIONS
ADA = "hero/ada"
SCHEDULE = 'function run(ctx, a) ctx.schedule("hero", "ada", a.key, "schedule", {}, 4102444800000) end'


def moment():
    """A time that is later than all earlier events, and earlier than all later ones."""
    time.sleep(0.005)
    now = datetime.datetime.now(datetime.timezone.utc)
    time.sleep(0.005)
    return now.isoformat(timespec="milliseconds").replace("+00:00", "Z")


def get(node, path):
    """Omits the suffix that a region's name gets for an earlier incarnation, because a restore starts a new one."""
    return json.loads(re.sub(rb"~[0-9a-f]{4}", b"", succeed(node.call("GET", path)).body))


def erase(node, aggregate):
    succeed(node.call("POST", f"/state/{aggregate}/erase", {"reason": "test"}))
    wait_removed(node, aggregate)


def wait_removed(node, aggregate):
    wait_for_progress("the removal", lambda: "running" not in json.dumps(get(node, f"/state/{aggregate}/erase")))


class Recovery(unittest.TestCase):
    server = None
    databases = itertools.count()

    def command(self, node, *arguments, status=0):
        done = node.cluster.run(*map(str, arguments), **node.environment())
        self.assertEqual(done.returncode, status, done)
        return done.stderr if status else done.stdout

    def backup(self, node, name):
        path = pathlib.Path(node.cluster.directory, name).resolve()
        self.command(node, "backup", path)
        return path

    def new_database(self, node):
        node.extra["DATABASE_URL"] = self.server.create(f"d{next(self.databases)}")

    def wipe(self, node):
        if node.process is not None:
            node.stop()
        shutil.rmtree(node.directory + "/data")
        if self.server:
            self.new_database(node)

    def restore(self, node, backup, at, *options):
        report = json.loads(self.command(node, "restore", backup, "--at", at, "--json", *options).splitlines()[-1])
        self.assertEqual(list(pathlib.Path(node.directory).rglob("*.part*")), [])
        node.start()
        return report

    def refuse(self, node, backup, at, *options):
        def files():
            return {path: path.read_bytes() for path in pathlib.Path(node.directory, "data").rglob("*")
                    if path.is_file()}

        before = files()
        message = self.command(node, "restore", backup, "--at", at, *options, status=1)
        self.assertEqual(files(), before)
        return message

    def earliest(self, *arguments):
        return re.search(r"earliest reachable time is (\S+Z)", self.refuse(*arguments))[1]

    def truncate(self, node, aggregate="combat/x"):
        node.write(aggregate, increment("/n"))
        self.run_retention(node, aggregate)

    def run_retention(self, node, aggregate):
        """A node writes a checkpoint soon after it has replayed its log."""
        node.stop()
        node.extra["GS_RETENTION"] = "combat=1s"
        node.start()
        wait_for_progress("retention", lambda: not get(node, "/events/" + aggregate)["events"], 90)
        node.stop()
        node.extra["GS_RETENTION"] = "combat=30d"
        node.start()

    def begin(self, **settings):
        node = self.enterContext(Cluster(PROGRAM, regions=(EU,), start=False, GS_CLOSE_AFTER="100", **settings))[EU]
        if self.server:
            self.new_database(node)
        node.start()
        return node

    def check_retention(self, node, before_restore=lambda: None):
        def observe():
            return [get(node, path) for path in ("/events/" + ADA, "/timers", "/events/note/n")] + [
                node.state(ADA), node.state("combat/x"), get(node, f"/state/{ADA}/home")["region"],
                node.call("GET", "/state/user/early").status, node.call("GET", "/state/hero/new").status]

        put_schema(node, "user", {"personal": True})
        put_schema(node, "hero", {"writes": "home"})
        wait_for_progress("homes", lambda: get(node, f"/state/{ADA}/home").get("agreed"))
        succeed(node.call("PUT", "/actions/schedule", {"source": SCHEDULE}))
        node.write(ADA, increment("/gold", 1))
        gapped, too_early = self.backup(node, "gapped"), moment()
        self.truncate(node)
        succeed(node.call("POST", "/events", {"aggregateType": "note", "aggregateId": "n", "eventType": "noted",
                                              "ops": [assign("/n", 1)], "data": {"text": "private-note"}},
                          bearer=token("author")))
        succeed(node.call("POST", "/events", {"aggregateType": "note", "aggregateId": "late", "eventType": "noted",
                                              "ops": [assign("/n", 1)], "data": {"text": "private-data"}},
                          bearer=token("late-author")))
        for name in ("early", "late"):
            node.write("user/" + name, assign("/mail", "private-" + name))
        night = self.backup(node, "night")
        moment()
        node.write(ADA, increment("/gold", 10), headers={"Idempotency-Key": "kept"})
        node.write("user/late", assign("/n", 1))
        succeed(node.call("POST", "/subjects/author/erase", {}))
        erase(node, "user/early")
        succeed(node.call("POST", "/actions/schedule", {"key": "kept"}))
        expected, target = observe(), moment()
        node.write(ADA, increment("/gold", 100), headers={"Idempotency-Key": "discarded"})
        node.write("hero/new", assign("/n", 1))
        succeed(node.call("DELETE", f"/timers/{ADA}/kept"))
        succeed(node.call("POST", "/actions/schedule", {"key": "discarded"}))
        erase(node, "user/late")
        succeed(node.call("POST", "/subjects/late-author/erase", {}))
        wait_for_progress("the removal", lambda: "running" not in json.dumps(get(node, "/subjects/late-author/erase")))
        audit = get(node, "/audit?kind=write")
        node.stop()
        now = self.backup(node, "now")
        before_restore()
        if self.server:  # the data directory still has the node's notes
            self.new_database(node)
        else:
            self.wipe(node)
        earliest = self.earliest(node, now, too_early)
        self.assertTrue(too_early < earliest < target < self.earliest(node, now, target, "--base", gapped))

        self.assertEqual(self.restore(node, now, target)["base"], str(night))
        self.assertEqual((observe(), get(node, "/audit?kind=write")), (expected, audit))
        self.assertNotIn("private-data", json.dumps(get(node, "/events/note/late")))  # erased after the target
        for key, amount in (("kept", 10), ("discarded", 100)):
            succeed(node.call_linked("PATCH", "/state/" + ADA, {"ops": [increment("/gold", amount)]},
                                     {"Idempotency-Key": key}))
        self.assertEqual(node.state(ADA), {"gold": 111})
        wait_removed(node, "user/early")
        erase(node, "user/late")
        if not self.server:
            self.assertEqual(node.files_with(b"private-"), [])
        self.backup(node, "verified")
        self.wipe(node)
        self.restore(node, now, earliest)
        self.assertEqual(node.state(ADA), {"gold": 1})

    def use_postgres(self):
        self.server = self.postgres

    @classmethod
    def setUpClass(cls):
        cls.postgres = cls.enterClassContext(Postgres())

    def test_sqlite(self):
        self.check_retention(self.begin())

    def test_postgres(self):
        self.use_postgres()
        self.check_retention(self.begin())

    def test_conversion(self):
        self.check_retention(self.begin(), self.use_postgres)

    def test_postgres_with_standbys(self):
        self.use_postgres()
        self.check_retention(self.begin(GS_STANDBY="on"))

    def check_chain(self):
        """No backup lies between the start of a log and the target. The stopped region keeps retention before it."""
        cluster = self.enterContext(Cluster(PROGRAM, (EU, US), start=False, GS_START_WAIT="100", GS_AWAIT_PEER="off"))
        eu, us = cluster
        if self.server:
            self.new_database(eu)
        eu.start()
        succeed(eu.call("POST", "/events", {"aggregateType": "note", "aggregateId": "n", "eventType": "noted",
                                            "ops": [assign("/n", 1)], "data": {"text": "private-note"}}))
        targets, backups = [], []
        for name in ("monday", "tuesday"):
            us.start()
            for node, aggregate in ((eu, "combat/x"), (us, ADA)):  # the second write acknowledges the first
                node.write(aggregate, increment("/n"))
                cluster.wait_converged()
            us.stop()
            moment()
            eu.write(ADA, increment("/gold", 1))
            targets.append((moment(), eu.state(ADA), eu.state("combat/x")))
            eu.write(ADA, increment("/gold", 100))
            backups.append(self.backup(eu, name))
            self.run_retention(eu, "combat/x")
        us.start()  # An erasure waits for a second region.
        erase(eu, "note/n")
        us.stop()
        eu.write(ADA, increment("/gold", 10000))
        now = self.backup(eu, "now")
        for target, hero, combat in targets:
            self.wipe(eu)
            self.assertEqual(self.restore(eu, now, target)["base"], str(backups[0]))
            self.assertEqual((eu.state(ADA), eu.state("combat/x")), (hero, combat))
            self.assertNotIn("private-note", json.dumps(get(eu, "/events/note/n")))
            shutil.rmtree(self.backup(eu, "verified"))
        self.wipe(eu)
        shutil.rmtree(backups[0])
        self.restore(eu, now, self.earliest(eu, now, targets[1][0]))
        self.assertEqual(eu.state(ADA), {"n": 2, "gold": 202})

    def test_a_chain_of_backups(self):
        self.check_chain()

    def test_a_chain_of_backups_in_postgres(self):
        self.use_postgres()
        self.check_chain()

    def test_the_choice_of_a_base_backup_in_a_shard(self):
        node, hero = self.begin(), "combat/x"
        node.write(hero, increment("/n"))
        early = moment()
        self.truncate(node)
        unsplit = self.backup(node, "unsplit")
        node.stop()
        splitting.step(node, "--seal", "2", "--split", "first")
        splitting.step(node, "--become", "1/2", "--split", "first")
        node.extra["GS_SHARD"] = "1/2"
        node.start()
        night = self.backup(node, "night")
        for name in ("abandoned", "now"):  # the second recovery must skip the backup of the first timeline
            node.write(hero, increment("/" + name))
            target = moment()
            node.write(hero, increment("/faulty"))
            newest = self.backup(node, name)
            self.wipe(node)
            self.assertIn("another shard", self.refuse(node, newest, target, "--base", unsplit))
            self.assertEqual(self.restore(node, newest, target)["base"], str(night))
        self.assertEqual(node.state(hero), {"n": 2, "abandoned": 1, "now": 1})
        self.wipe(node)
        (night / "store.db").write_bytes(b"damaged")
        self.assertRegex(self.refuse(node, newest, target), "base backup .*night: store.db is damaged")
        del node.extra["GS_SHARD"]
        self.assertGreater(self.earliest(node, unsplit, early), early)

    def test_two_regions_of_which_one_began_with_a_snapshot(self):
        cluster = self.enterContext(Cluster(PROGRAM, (EU, US), start=False, GS_BOOTSTRAP_EVENTS="100",
                                            GS_START_WAIT="100", GS_AWAIT_PEER="off"))
        eu, us = cluster

        def write_everywhere(field):
            for node in cluster:
                node.write(ADA, increment(field))
            cluster.wait_converged()

        us.start()
        event = {"aggregateType": "hero", "aggregateId": "ada", "eventType": "won", "ops": [increment("/n")]}
        for _ in range(8):
            succeed(us.call("POST", "/events", {"events": [event] * 500}))
        eu.start()
        cluster.wait_converged()
        night = self.backup(eu, "night")
        write_everywhere("/good")
        target = moment()
        write_everywhere("/bad")
        backups = [self.backup(node, "now-" + node.region) for node in cluster]
        for base in (night, backups[1]):
            for node in cluster:
                self.wipe(node)
            report = self.restore(eu, backups[0], target, "--base", base)
            self.assertEqual((report["base"], eu.state(ADA)), (str(base), {"n": 4000, "good": 2}))
            self.assertNotIn("base", self.restore(us, backups[1], target, "--timeline", report["timeline"]))
            write_everywhere("/new")
            assert_replicated(ADA, {"n": 4000, "good": 2, "new": 2}, eu, us)
            assert_equal_digests(eu, us)


if __name__ == "__main__":
    unittest.main()
