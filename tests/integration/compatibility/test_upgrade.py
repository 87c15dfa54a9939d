"""A rolling upgrade from the previous release under writes and with standbys, and the leases of older releases.

usage: test_upgrade.py GLOBALSTATE BUILD [TEST...]

The releases are built from git history below the build folder BUILD.
"""
import contextlib
import os
import shutil
import re
import subprocess
import sys
import tempfile
import threading
import time
import unittest
from pathlib import Path

from features import LargePlayers, features_of, write_features
from released import write_others, write_players
from support import builders, standbys
from support.cluster import REGIONS, Cluster, Node, assert_equal_digests
from support.forwarder import Network
from support.players import succeed
from support.postgres import Postgres
from support.releases import PREVIOUS, RELEASES, ROOT, VERSION
from support.waits import wait_for
from support.writers import Writer, Writers

PROGRAM, BUILD = (os.path.abspath(sys.argv.pop(1)) for _ in range(2))


class UpgradableNode(Node):
    is_upgraded = False

    def command(self):
        *guard, previous, serve = super().command()
        return [*guard, PROGRAM if self.is_upgraded else previous, serve]

    def upgrade(self):
        self.stop()
        self.is_upgraded = True
        self.start()


class Buyer(Writer):
    """Each event also changes the large players. The writer pauses while the test holds its `turn`."""

    def __init__(self, node):
        super().__init__(node, node.region)
        self.turn = threading.Lock()

    def event(self, number):
        event = super().event(number)
        event["changes"] += [builders.change(name, *LargePlayers.purchase) for name in LargePlayers.sizes]
        return event

    def write_one(self):
        with self.turn:
            super().write_one()
        time.sleep(0.02)


def lacks_a_migration(server):
    version = int(server.query("SELECT max(version) FROM global_state.schema_migrations")[0][0])
    return version < len(list(ROOT.glob("sql/postgresql/*.sql")))


class FromPrevious(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.previous = str(PREVIOUS.program(Path(BUILD)))

    def test_rolling_upgrade_with_standbys(self):
        server = self.enterContext(Postgres())
        cluster = self.enterContext(Cluster(self.previous, REGIONS[:1], start=False, node_type=UpgradableNode,
                                            DATABASE_URL=server.url(), GS_STANDBY="on", GS_LEASE=standbys.LONG_LEASE))
        first = standbys.start_active(cluster[REGIONS[0]])
        standbys.write(first, "one")
        old, new = standbys.start_standby(standbys.add_process(first, "old")), standbys.add_process(first, "new")
        new.is_upgraded = True
        standbys.start_standby(new)
        standbys.wait_standby_count(first, 2)
        if lacks_a_migration(server):
            with server.dump_locks() as pid:  # the old program hands over to the standby that needs no migration
                standbys.wait_unfit(new, f"the locks of session {pid} ")
                self.assertEqual(first.stop(), 0)
                standbys.wait_active(old)
            active = old
        else:
            old.stop()
            active = first
        standbys.write(active, "two")
        standbys.wait_standby(new)
        self.assertEqual(active.stop(), 0)
        standbys.write(standbys.wait_active(new), "three")
        self.assertEqual(new.state("a/b"), {"n": 3})
        if active is old:
            old.start(wait=False)
            standbys.wait_unfit(old, "a newer program has migrated the schema")
            standbys.write(new, "four")
        first.is_upgraded = True
        standbys.start_standby(first)

    def test_a_lock_that_is_taken_during_the_hand_over(self):
        """A dump blocks only the migrations that alter a table, but this lock blocks every one."""
        server = self.enterContext(Postgres())
        gate = self.enterContext(standbys.Gate(server.port))
        cluster = self.enterContext(Cluster(self.previous, REGIONS[:1], start=False, node_type=UpgradableNode,
                                            DATABASE_URL=server.url(), GS_STANDBY="on", GS_LEASE=standbys.LONG_LEASE))
        old = standbys.start_active(cluster[REGIONS[0]])
        if not lacks_a_migration(server):
            self.skipTest("this version adds no migration")
        standbys.write(old, "one")
        new = standbys.add_process(old, "new", DATABASE_URL=server.url(port=gate.port))
        new.is_upgraded = True
        for old_returns in (True, False):
            standbys.start_standby(new)
            standbys.wait_standby_count(old, 1)
            gate.hold(lambda _, data: b"INSERT INTO schema_migrations" in data)
            self.assertEqual(old.stop(), 0)
            wait_for("the migration", lambda: gate.held)
            with server.transaction("LOCK schema_migrations IN SHARE MODE") as pid:
                gate.hold(None)
                standbys.wait_unfit(new, f"the locks of session {pid} ")
                self.assertEqual(standbys.readiness(new), (503, "standby"))
                if old_returns:
                    old.start(wait=False)
                    self.assertEqual(new.wait(60), 1)
                    standbys.write(standbys.wait_active(old), "two")
        self.assertEqual(standbys.wait_active(new).state("a/b"), {"n": 2})

    def test_no_release_suspends_or_retires_for_the_other_without_a_statement(self):
        cluster = self.enterContext(Cluster(self.previous, node_type=UpgradableNode))
        old, new, lost = cluster
        new.upgrade()
        cluster.wait_linked()
        report = new.call("GET", "/doctor").json
        self.assertNotIn("GS_FENCE_AFTER", str(report["findings"]))
        lost.kill()
        wait_for("the outage", lambda: all(node.peer(lost.region)["reach"] == "none" for node in (old, new)))

        def order(program, node, *words):
            return subprocess.run([program, *words, "--url", f"http://127.0.0.1:{node.http_port}", "--token-file",
                                   cluster.token_file], capture_output=True, text=True, timeout=120)
        for verb in ("suspend", "retire"):
            for program, node in ((PROGRAM, old), (self.previous, new)):
                done = order(program, node, verb, lost.region)
                self.assertEqual(done.returncode, 1, done)
                self.assertIn("stopped", done.stderr)
        for verb in ("suspend", "retire"):
            self.assertEqual(order(PROGRAM, new, verb, lost.region, "--stopped").returncode, 0)

    def test_setup_accepts_the_files_of_the_release(self):
        for count in (1, 2, 3):
            folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
            (folder / "list").write_text("".join(f"{name} {name}.example sqlite:/gs.db\n" for name in REGIONS[:count]))
            files = []
            for program in (self.previous, PROGRAM):
                said = subprocess.check_output([program, "setup", "list", "--cluster", "game"], cwd=folder, text=True)
                files.append({path: path.read_bytes() for path in folder.rglob("*") if path.is_file()})
            self.assertEqual(files[0], files[1])
            # The release's proxy lacks IPv6, and it removed a line of its template for a single region.
            self.assertEqual(set(re.findall(r"its (\w+) differs", said)),
                             {"GS_PROXY_BIND_IPV6", *["GS_AWAIT_PEER"] * (count == 1)})
            self.assertEqual(("GS_RETENTION is" in said, "GS_SUSPEND_AFTER is" in said), (True, count == 3))

    def compare(self, cluster):
        cluster.wait_converged()
        assert_equal_digests(*cluster)
        states = [node.states("hero", "ladder", "player") for node in cluster]
        self.assertTrue(all(one == states[0] for one in states), "the regions show different states")
        for node in cluster:
            self.assertEqual(node.call("GET", "/health").json["version"] == VERSION, node.is_upgraded)
            self.assertEqual(node.call("GET", "/quarantine").json["items"], [])
            self.assertEqual(node.metric("gs_verify_differing_total"), 0)

    def start(self, server=None, **settings):
        """A cluster of the release, with data of all its features."""
        cluster = self.enterContext(Cluster(self.previous, start=False, node_type=UpgradableNode, **settings))
        for node in cluster:
            node.extra["DATABASE_URL"] = server and server.create(node.region)
        cluster.start()
        cluster.wait_linked()
        write_players(cluster)
        write_others(cluster)
        write_features(PREVIOUS, cluster)
        return cluster

    def check_features(self, cluster):
        for feature in features_of(PREVIOUS, cluster):
            with self.subTest(type(feature).__name__):
                feature.check(self)
        self.compare(cluster)

    def roll(self, server):
        cluster = self.start(server)
        writers = Writers(cluster)
        writers.writers = {node.region: Buyer(node) for node in cluster}
        with writers:
            for node in cluster:
                writers.wait_progress(writes=10)
                node.upgrade()
                writers.wait_progress(writes=30)
                with contextlib.ExitStack() as pause:
                    for writer in writers.writers.values():
                        pause.enter_context(writer.turn)
                    self.compare(cluster)
        for node in cluster:  # each now loads what the current program has stored
            node.stop()
            store = node.extra["DATABASE_URL"] or f"sqlite:{node.directory}/data/globalstate.db"
            subprocess.run([PROGRAM, "verify", "--store", store, "--trust", cluster.trust_file], check=True)
            node.start()
        cluster.wait_linked()
        self.compare(cluster)
        writers.check(self)
        for name in LargePlayers.sizes:
            self.assertEqual(cluster[REGIONS[0]].state(name)["xp"], 10 * (1 + sum(writers.counts().values())))
        self.check_features(cluster)

    def test_rolling_upgrade_on_sqlite(self):
        self.roll(None)

    def test_rolling_upgrade_on_postgresql(self):
        self.roll(self.enterContext(Postgres()))

    def test_features_and_snapshots_between_versions(self):
        cluster = self.start(regions=REGIONS[:2])
        cluster[REGIONS[0]].upgrade()
        cluster.wait_linked()
        self.check_features(cluster)
        for node in cluster:
            path = "/sync/" + node.call("POST", "/sync", {"mode": "verify"}).json["syncId"]
            wait_for("the comparison", lambda: node.call("GET", path).json["finishedAt"], 60)
            job = node.call("GET", path).json
            self.assertEqual((job["converged"], [peer["aggregatesDiffering"] for peer in job["peers"]]), (True, [0]))
        for _ in range(20):  # a node takes a snapshot only if the log is larger
            ticks = [builders.event(f"clock/c{n}", builders.increment("/ticks")) for n in range(1000)]
            self.assertEqual(cluster[REGIONS[0]].call("POST", "/events", {"events": ticks}).status, 201)
        cluster.wait_converged()
        for node in cluster:
            node.stop()
            shutil.rmtree(Path(node.directory, "data"))
            node.start()
            cluster.wait_converged(120)
            self.compare(cluster)
            wait_for("a snapshot in the periodic metrics", lambda: node.metric("gs_snapshot_chunks_total") > 0)

    def test_files_of_keys_pass_between_versions(self):
        server = self.enterContext(Postgres())
        cluster = self.enterContext(Cluster(self.previous, REGIONS[:1], start=False, node_type=UpgradableNode,
                                            DATABASE_URL=server.url(), GS_STANDBY="on", GS_LEASE=standbys.LONG_LEASE,
                                            GS_REQUESTS_IN_MEMORY="1000"))
        active = standbys.start_active(cluster[REGIONS[0]])
        keys = []

        def send(key):
            events = [builders.event("hero/ada", builders.increment("/gold"))] * 500
            return active.call("POST", "/events", {"events": events}, {"Idempotency-Key": key})

        def count_files():
            return int(server.query("SELECT count(DISTINCT name) FROM global_state.idempotency_files")[0][0])

        def write_until(count):
            keys.append(f"key{len(keys)}")
            self.assertEqual(send(keys[-1]).status, 201)
            return count_files() >= count

        for turn in range(2):  # the first hand-over migrates the database, so only new standbys can follow
            count = count_files() + 2
            wait_for("keys are moved to files", lambda: write_until(count), 60)
            standby = standbys.add_process(cluster[REGIONS[0]], f"standby{turn}")
            standby.is_upgraded = True
            standbys.start_standby(standby)
            self.assertEqual(active.stop(), 0)
            active = standbys.wait_active(standby)
            self.assertEqual({send(key).status for key in keys}, {200})
            self.assertEqual(active.state("hero/ada"), {"gold": 500 * len(keys)})

    def renew_beside_expiry(self, cluster, name, stale, renewing):
        """Returns the types of the events after the aggregate is whole again in all regions."""
        def types():
            return [event["eventType"] for event in stale.call("GET", "/events/" + name).json["events"]]

        stale.write(name, builders.increment("/pot", 500), builders.op("expire", inSeconds=3600))
        cluster.wait_converged()
        cluster.network.isolate(stale.region)
        stale.write(name, builders.op("expire", inSeconds=1))
        wait_for("the expiry", lambda: types()[-1].startswith("gs.expir"))
        renewing.write(name, builders.op("expire", inSeconds=3600))
        cluster.network.heal()
        wait_for("the data", lambda: stale.call("GET", "/state/" + name).json.get("state") == {"pot": 500})
        cluster.wait_converged()
        assert_equal_digests(*cluster)
        return types()

    def test_homes_that_are_pending_at_the_upgrade(self):
        cluster = self.enterContext(Cluster(self.previous, node_type=UpgradableNode))
        old, new, absent = cluster
        cluster.wait_linked()
        absent.stop()
        gain = builders.patch(builders.increment("/n"))
        for kind in ("sword", "shield"):
            old.call("PUT", "/schema/" + kind, {"writes": "home"})
            self.assertEqual(old.call("PATCH", f"/state/{kind}/a", gain).status, 200)
        wait_for("the writes", lambda: new.call("GET", "/state/shield/a").status == 200)
        new.upgrade()
        wait_for("the missing region", lambda: new.call("GET", "/schema/sword").json.get("homes") == {
            "agreed": False, "missing": [absent.region]})
        self.assertEqual(new.state("sword/a"), {"n": 1})
        for answer in (new.call("PATCH", "/state/sword/a", gain),
                       new.call("POST", "/state/sword/a/home", {"region": old.region})):
            self.assertEqual((answer.status, answer.json.get("code")), (503, "home_unreachable"), answer)
            self.assertIn(f"region {absent.region} has not yet confirmed", answer.json["detail"])
        wait_for(lambda: new.call("GET", "/health"),
                 lambda: b"has not yet confirmed that a type has homes" in new.call("GET", "/health").body)
        self.assertEqual(new.call("PUT", "/schema/shield", {"writes": "anywhere"}).status, 200)
        self.assertEqual(new.call("PATCH", "/state/shield/a", gain).json.get("state"), {"n": 2})
        self.assertEqual(old.call("PATCH", "/state/sword/a", gain).status, 200)
        absent.start()
        self.assertEqual(new.call_linked("PATCH", "/state/sword/a", gain).json.get("state"), {"n": 3})

    def test_a_claim_takes_a_home_from_the_previous_version(self):
        cluster = self.enterContext(Cluster(self.previous, regions=REGIONS[:2], node_type=UpgradableNode))
        old, new = cluster
        new.upgrade()
        cluster.wait_linked()
        old.call("PUT", "/schema/soldier", {"writes": "home", "homeFollows": "player"})
        wait_for("homes", lambda: all(node.call("GET", "/state/soldier/a/home").json.get("agreed") for node in cluster))
        path = "/state/soldier/" + old.call_linked("POST", "/state/soldier", {"name": "Ada"}).json["aggregateId"]
        self.assertEqual(old.call_linked("POST", path + "/home", {"region": old.region}).status, 200)
        cluster.wait_converged()
        claim = {"Home": "claim"}
        for node, name, headers, status, home in ((new, "Bob", claim, 422, old), (new, "Ada", claim, 200, new),
                                                  (old, "Ada", {}, 200, new)):
            body = builders.patch(builders.op("require", "/name", equals=name), builders.increment("/xp"))
            self.assertEqual(node.call_linked("PATCH", path, body, headers).status, status)
            cluster.wait_converged()
            self.assertEqual([each.call("GET", path).json["home"]["region"] for each in cluster], [home.region] * 2)

    def test_expiry_between_versions(self):
        cluster = self.enterContext(Cluster(self.previous, regions=REGIONS[:2], network=Network(),
                                            node_type=UpgradableNode))
        old, new = cluster
        new.upgrade()
        cluster.wait_linked()
        self.assertNotIn("gs.rollback", self.renew_beside_expiry(cluster, "match/a", old, new))
        self.assertNotIn("gs.rollback", self.renew_beside_expiry(cluster, "match/b", new, old))

    def test_states_converge_beside_a_region_that_reuses_ids_early(self):
        cluster = self.enterContext(Cluster(self.previous, network=Network(), node_type=UpgradableNode,
                                            GS_ACK_INTERVAL="200"))
        old, new, third = cluster
        cluster.wait_linked()
        new.upgrade()
        third.upgrade()
        cluster.wait_linked()
        succeed(old.call("PUT", "/schema/vault", {"fields": {"/pot": {"type": "bounded_counter"}}}))
        cluster.wait_converged()
        gain, renewal = builders.increment("/pot", 7), builders.op("expire", inSeconds=3600)
        late = {"idle": [], "written": [gain, builders.assign("/late", 1)], "renewed": [gain, renewal],
                "granted": [builders.increment("/pot", 7, once="gift")],
                "announced": [gain, builders.op("expire", inSeconds=1)]}
        names = {f"{kind}/{name}": ops for kind in ("match", "vault") for name, ops in late.items()}
        for name in names:
            old.write(name, builders.increment("/pot", 500), renewal)
        cluster.wait_converged()
        cluster.network.isolate(old.region)
        for name, ops in names.items():
            old.write(name, builders.op("expire", inSeconds=1))
            if ops:
                new.write(name, *ops)
        for name in names:
            wait_for("the expiry", lambda: not old.state(name))
            old.write(name, builders.increment("/pot", 1))
        cluster.network.heal()
        cluster.wait_linked()
        assert_equal_digests(*cluster)
        wait_for(lambda: f"equal states: {[node.states('match', 'vault') for node in cluster]}",
                 lambda: old.states("match", "vault") == new.states("match", "vault") == third.states("match", "vault"))
        for name in names:
            succeed(new.call_linked("PATCH", "/state/" + name, builders.patch(gain), {"Wait": "10000"}))
        assert_equal_digests(*cluster)


class FromOlder(unittest.TestCase):
    def test_the_database_of_a_region_with_standbys_opens(self):
        """No archive has such a lease. Standbys exist since 0.3."""
        server = self.enterContext(Postgres())
        for release in (each for each in RELEASES[:RELEASES.index(PREVIOUS)] if each.is_at_least("0.3.0")):
            with self.subTest(release.version), Cluster(
                    release.program(Path(BUILD)), REGIONS[:1], start=False, node_type=UpgradableNode, GS_STANDBY="on",
                    DATABASE_URL=server.create("r" + release.commit), GS_LEASE=standbys.LONG_LEASE) as cluster:
                node = standbys.start_active(cluster[REGIONS[0]])
                standbys.write(node, "one")
                self.assertEqual(node.stop(), 0)
                node.is_upgraded = True
                standbys.write(standbys.start_active(node), "two")
                self.assertEqual(node.state("a/b"), {"n": 2})


if __name__ == "__main__":
    unittest.main()
