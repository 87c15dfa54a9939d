"""A node continues its incarnation on any machine while its store is complete, and notices when the store goes back.

usage: test_going_back.py GLOBALSTATE [TEST...]
"""
import copy
import pathlib
import shutil
import signal
import sys
import tempfile
import unittest

from support.builders import event, increment, op
from support.cluster import REGIONS, Cluster, assert_replicated, free_port
from support.players import put_schema, succeed
from support.postgres import Postgres
from support.waits import wait_for_progress

PROGRAM = sys.argv.pop(1)


class Region(unittest.TestCase):
    def begin(self, url=None, regions=1):
        """The delay of a closing never ends, so a new incarnation with peers gets no homes from its predecessor."""
        self.cluster = self.enterContext(Cluster(PROGRAM, REGIONS[:regions], start=False,
                                                 GS_CLOSE_AFTER="86400000"))
        self.node, self.ids = self.cluster[REGIONS[0]], set()
        self.data = pathlib.Path(self.node.directory, "data")
        self.node.extra["DATABASE_URL"] = url
        self.cluster.start()
        self.cluster.wait_linked()

    def replace_machine(self):
        self.node.extra["GS_DATA_DIR"] = tempfile.mkdtemp(dir=self.node.directory)
        self.node.reboot()

    def buy(self, key=None):
        """Checks that the event has a new id, and returns the node's origin."""
        response = self.node.call("POST", "/events", event("player/ada", increment("/gold")),
                                  {"Idempotency-Key": key} if key else None)
        self.assertNotIn(succeed(response).json["eventId"], self.ids)
        self.ids.add(response.json["eventId"])
        return self.node.status()["origin"]

    def count_losses(self):
        return self.node.log().count('"store_went_back"')

    def check_restores(self, save, restore):
        """`save` and `restore` are called while the node is stopped."""
        self.node.write("shop/potions", op("create", "/stock", type="bounded_counter", initial=10))
        for number, reboots in ((signal.SIGTERM, False), (signal.SIGTERM, True), (signal.SIGKILL, True)):
            before, losses = self.buy(), self.count_losses()
            self.node.stop()
            earlier = save()
            self.node.start()
            self.assertEqual((self.buy(), self.count_losses()), (before, losses))
            self.node.stop(number)
            restore(earlier)
            if reboots:
                self.node.reboot()
            self.node.start()
            self.assertNotEqual(self.buy(), before)
            self.assertEqual(self.count_losses(), losses + 1)
            wait_for_progress("the rights of the old incarnation", lambda: self.node.patch(
                "shop/potions", increment("/stock", -1)).status == 200)
            wait_for_progress("the metric", lambda: self.node.metric("gs_store_went_back_total") == 1)


class OnSqlite(Region):
    def test_a_restored_file_begins_a_new_incarnation(self):
        def restore(files):
            for path in self.data.glob("globalstate.db*"):
                path.unlink()
            for path, content in files.items():
                path.write_bytes(content)

        self.begin()
        self.check_restores(lambda: {path: path.read_bytes() for path in self.data.glob("globalstate.db*")}, restore)

    def test_the_trial_of_a_backup_on_the_same_machine_changes_nothing(self):
        self.begin()
        origin, backup, trial = self.buy(), self.data.with_name("backup"), self.data.with_name("trial")
        for command, data in ((["backup", backup], self.data), (["restore", backup], trial)):
            done = self.cluster.run(*command, **{**self.node.environment(), "GS_DATA_DIR": str(data)})
            self.assertEqual(done.returncode, 0, done)
        self.buy()
        self.node.stop()
        self.node.extra["GS_DATA_DIR"] = str(trial)
        self.node.start()
        self.assertNotEqual(self.buy(), origin)
        self.node.stop()
        del self.node.extra["GS_DATA_DIR"]
        self.node.start()
        self.assertEqual((self.buy(), self.count_losses()), (origin, 0))

    def test_an_image_that_is_restored_twice(self):
        self.begin()
        origin = self.buy()
        self.node.stop()
        image = shutil.copytree(self.data, self.data.with_name("image"))
        self.node.start()
        for _ in range(3):
            self.buy()
            self.node.stop()
            shutil.rmtree(self.data)
            shutil.copytree(image, self.data)
            self.node.start()
            self.assertNotEqual(self.buy(), origin)

    def test_a_damaged_record_changes_nothing(self):
        self.begin()
        before = self.buy()
        for content in (b"", b"\xff" * (self.data / "last-write").stat().st_size):
            self.node.stop()
            (self.data / "last-write").write_bytes(content)
            self.node.reboot()
            self.node.start()
            self.assertEqual((self.buy(), self.count_losses()), (before, 0))


class OnPostgres(Region):
    def setUp(self):
        self.server = self.enterContext(Postgres())
        self.url, self.copies = self.server.create("game"), 0

    def copy(self):
        self.copies += 1
        self.server.query(f"CREATE DATABASE copy{self.copies} TEMPLATE game")
        return f"copy{self.copies}"

    def restore(self, name):
        self.server.query("DROP DATABASE game WITH (FORCE)")
        self.server.query(f"ALTER DATABASE {name} RENAME TO game")

    def test_a_restored_database_begins_a_new_incarnation(self):
        self.begin(self.url)
        self.check_restores(self.copy, self.restore)

    def test_a_complete_database_continues_the_incarnation(self):
        def restart():
            self.server.restart(signal.SIGINT)

        def move():
            self.restore(self.copy())

        def lose_directory():
            shutil.rmtree(self.node.extra["GS_DATA_DIR"])

        def serve_another_database():
            self.node.extra["DATABASE_URL"] = self.server.create("trial")
            self.node.start()
            self.buy()
            self.node.stop()
            self.node.extra["DATABASE_URL"] = self.url

        self.begin(self.url)
        origin = self.buy()
        for steps in ([self.replace_machine], [restart], [restart, self.node.reboot], [self.node.reboot], [move],
                      [move, self.node.reboot], [restart, lose_directory], [serve_another_database], [restart],
                      [self.replace_machine]):
            self.node.kill()
            for step in steps:
                step()
            self.node.start()
            self.assertEqual((self.buy(), self.count_losses()), (origin, 0), steps)
        for change in (restart, move):  # neither can be told from a restore on another machine
            self.node.stop()
            change()
            self.replace_machine()
            self.node.start()
            origin, before = self.buy(), origin
            self.assertNotEqual(origin, before, change)

    def test_an_earlier_machine_does_not_trust_its_own_notes(self):
        self.begin(self.url)
        origin, first = self.buy(), dict(self.node.extra)
        self.node.stop()
        self.replace_machine()
        self.node.start()
        self.assertEqual(self.buy(), origin)
        self.node.stop()
        earlier = self.copy()
        self.node.start()
        self.buy()
        self.node.stop()
        self.restore(earlier)
        self.node.extra = first
        self.node.start()
        self.assertNotEqual(self.buy(), origin)

    def test_an_earlier_machine_whose_last_event_ends_the_log(self):
        self.begin(self.url, regions=2)
        node, peer = self.cluster
        self.buy()
        node.stop()
        first, earlier = dict(node.extra), self.copy()
        node.extra.update(GS_DATA_DIR=tempfile.mkdtemp(dir=node.directory), GS_WITNESS_DIR="off")
        node.start()
        self.buy()
        self.cluster.wait_converged()
        node.stop()
        peer.stop()
        self.restore(earlier)
        node.extra = first
        node.start()
        self.buy()
        peer.start()
        assert_replicated("player/ada", {"gold": 3}, node, peer)

    def test_a_new_machine_keeps_its_homes_while_a_region_is_down(self):
        self.begin(self.url, regions=3)
        node, peer, dead = self.cluster
        put_schema(node, "hero", {"writes": "home"})
        wait_for_progress("homes", lambda: node.call("GET", "/state/hero/ada/home").json.get("agreed"))
        succeed(node.call_linked("PATCH", "/state/hero/ada", {"ops": [increment("/xp")]}))
        origin = self.buy()
        self.cluster.wait_converged()
        dead.kill()
        node.kill()
        self.replace_machine()
        node.start()
        self.assertEqual(self.buy(), origin)
        node.write("hero/ada", increment("/xp"))

        dead.start()
        self.cluster.wait_linked()
        node.stop()  # the region moves to a copy, and leaves a database whose witness is still valid
        node.extra["DATABASE_URL"] = self.server.url(self.copy())
        node.start()
        self.assertEqual(self.buy(), origin)
        assert_replicated("player/ada", {"gold": 3}, node, peer)
        dead.kill()
        node.stop()
        node.extra["DATABASE_URL"] = self.url
        self.replace_machine()
        node.start()
        self.assertNotEqual(self.buy(), origin)
        assert_replicated("player/ada", {"gold": 4}, node, peer)
        self.assertEqual(peer.call("GET", "/forks").json["items"], [])

    def test_a_paused_machine_does_not_stop_its_replacement(self):
        self.begin(self.url, regions=2)
        node, peer = self.cluster
        origin, old = self.buy(), copy.copy(node)
        self.cluster.wait_converged()
        old.extra = dict(node.extra)
        old.send_signal(signal.SIGSTOP)
        self.addCleanup(old.kill)
        self.server.query("SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE datname = 'game'")
        node.process, node.http_port, node.gossip_port = None, free_port(), free_port()
        self.replace_machine()
        node.start()
        self.assertEqual(self.buy(), origin)
        old.send_signal(signal.SIGCONT)
        self.assertEqual(old.wait(60), 1)
        self.assertEqual(self.buy(), origin)
        assert_replicated("player/ada", {"gold": 3}, node, peer)

    def test_the_database_of_another_region_is_rejected(self):
        self.begin(self.url, regions=2)
        owner, other = self.cluster
        origin = self.buy()
        other.write("player/bob", increment("/gold"))
        self.cluster.wait_converged()
        owner.stop()
        other.stop()
        other.extra["DATABASE_URL"] = self.url
        self.assertIn(f"the database belongs to the region {owner.region}", other.start_refused())
        owner.start()
        self.assertEqual((self.buy(), self.count_losses()), (origin, 0))

    def test_a_role_that_may_not_identify_the_server_still_starts(self):
        self.server.query("CREATE ROLE studio LOGIN")
        self.server.query("ALTER DATABASE game OWNER TO studio")
        self.server.query("REVOKE EXECUTE ON FUNCTION pg_control_system() FROM PUBLIC", "game")
        self.begin(self.server.url("game", user="studio"))
        origin = self.buy()
        self.node.stop()
        self.node.start()
        self.assertEqual(self.buy(), origin)
        self.assertIn("cannot keep a witness in the database", self.node.log())

    def test_an_idle_node_notices_a_failover_that_lost_writes(self):
        self.begin(self.url)
        origin = self.buy()
        replica = self.enterContext(Postgres(clone_of=self.server, start=False))
        pathlib.Path(replica.data, "standby.signal").unlink()
        self.buy("receipt")
        self.server.stop()
        replica.port = self.server.port
        replica.start()
        wait_for_progress("the lost write is gone", lambda: self.node.call(
            "GET", "/state/player/ada").json.get("state") == {"gold": 1})
        self.assertEqual(self.count_losses(), 1)
        self.assertNotEqual(self.buy("receipt"), origin)
        self.assertEqual(self.node.state("player/ada"), {"gold": 2})

    def test_a_dump_that_is_loaded_under_a_running_node(self):
        dump = pathlib.Path(self.server.directory, "dump")
        self.begin(self.url)
        for losses, is_idle in enumerate((True, False), 1):
            origin, gold = self.buy(), self.node.state("player/ada")["gold"]
            self.server.run("pg_dump", "-Fc", "-f", dump, self.url)
            self.buy()
            wait_for_progress("the history", lambda: self.node.call("GET", "/events/player/ada").status == 200)
            self.server.run("pg_restore", "--clean", "-1", "-d", self.url, dump)
            if not is_idle:
                self.node.patch("player/bob", increment("/gold"))  # it may come before or after the probe
            wait_for_progress("the lost write is gone", lambda gold=gold: self.node.call(
                "GET", "/state/player/ada").json.get("state") == {"gold": gold})
            self.assertNotEqual(self.buy(), origin)
            self.assertEqual(self.count_losses(), losses)
        self.node.stop()
        self.node.start()
        self.assertEqual(self.node.state("player/ada"), {"gold": 4})


if __name__ == "__main__":
    unittest.main(verbosity=2)
