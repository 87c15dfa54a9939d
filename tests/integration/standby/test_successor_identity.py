"""A successor continues its region's origin if, and only if, the witness in the database is valid.

usage: test_successor_identity.py GLOBALSTATE
"""
import os
import signal
import sys
import unittest

from support.builders import increment
from support.cluster import wait_for
from successors import SECONDS, SHORT_LEASE, Successors

Successors.program = sys.argv.pop(1)


class Identity(Successors):
    def give_rights_and_a_home(self):
        gold = {"op": "create", "path": "/gold", "type": "bounded_counter", "initial": 100}
        self.succeeds(lambda: self.eu.call("PATCH", "/state/player/ada", {"ops": [gold]}, {"Idempotency-Key": "gold"}))
        self.assertEqual(self.us.call("PUT", "/schema/item", {"writes": "home"}).status, 200)
        wait_for("all regions have agreed on homes", lambda: all(
            node.call("GET", "/state/item/a/home").json.get("agreed") for node in self.cluster))
        wait_for("item/a has its home", lambda: self.eu.patch("item/a", increment("/uses")).status == 200)
        self.cluster.wait_converged()
        self.assertEqual(self.origins(), 1)

    def check_same_origin(self):
        """A new incarnation could not get the rights or the home, because ap-south is down and does not vote."""
        self.assertEqual(self.origins(), 1)
        self.succeeds(lambda: self.eu.patch("player/ada", increment("/gold", -1)))
        self.succeeds(lambda: self.eu.patch("item/a", increment("/uses")))

    def test_kill_and_pause_with_a_region_down(self):
        self.begin(lease=SHORT_LEASE)
        self.give_rights_and_a_home()
        self.ap.stop()
        self.eu.kill()
        self.continue_on("b")
        self.check_same_origin()

        self.eu.send_signal(signal.SIGSTOP)
        replaced = self.promote(self.start_standby("a"))
        self.check_same_origin()
        replaced.send_signal(signal.SIGCONT)
        self.assertEqual(replaced.wait(SECONDS), 1)
        self.check_same_origin()
        wait_for("us-east gets rights from the successor",
                 lambda: self.us.patch("player/ada", increment("/gold", -1)).status == 200, SECONDS)
        self.ap.start()
        self.cluster.wait_converged()
        self.assertEqual(self.ap.call("GET", "/forks").json["items"], [])

    def test_a_failover_of_the_database_and_then_a_takeover(self):
        primary = self.new_server(wal_keep_size="64MB")
        primary.create("eu")
        replica = self.new_server(clone_of=primary)
        primary.query("ALTER SYSTEM SET synchronous_standby_names = '*'")
        primary.query("SELECT pg_reload_conf()")
        wait_for("replication", lambda: primary.query("SELECT sync_state FROM pg_stat_replication") == [["sync"]])
        self.begin(server=primary, lease=SHORT_LEASE,
                   url=f"postgres://postgres@127.0.0.1:{primary.port},127.0.0.1:{replica.port}/eu")
        self.give_rights_and_a_home()
        self.ap.stop()
        self.us.stop()  # so eu-west has nothing to store, and must renew the witness while it is idle
        witness = "SELECT server FROM global_state.witness"
        before = primary.query(witness, "eu")
        primary.stop()
        replica.run("pg_ctl", "promote", "-D", replica.data, "-w")
        wait_for("the witness names the new primary", lambda: replica.query(witness, "eu") != before, SECONDS)
        self.eu.kill()
        self.continue_on("b")
        self.check_same_origin()

    def test_what_voids_the_witness(self):
        self.begin()
        server, dump = self.server, os.path.join(self.server.directory, "dump.sql")

        def restart():
            server.restart(signal.SIGINT)

        def copy():
            server.query("CREATE DATABASE copied TEMPLATE eu")
            server.query("DROP DATABASE eu")
            server.query("ALTER DATABASE copied RENAME TO eu")

        def restore():
            server.run("pg_dump", "--clean", "-f", dump, server.url("eu"))
            server.load(dump, "eu")

        def restore_data():
            server.run("pg_dump", "--data-only", "--disable-triggers", "-f", dump, server.url("eu"))
            tables = server.query("SELECT 'global_state.' || tablename FROM pg_tables "
                                  "WHERE schemaname = 'global_state'", "eu")
            server.query("SET session_replication_role = replica; TRUNCATE " + ", ".join(one for one, in tables), "eu")
            server.load(dump, "eu")

        def vacuum():
            server.query("VACUUM (FULL, FREEZE)", "eu")

        origins = self.origins()
        for change, voids in ((vacuum, False), (restart, True), (copy, True), (restore, True), (restore_data, True)):
            self.cluster.wait_converged()
            self.eu.stop()
            change()
            self.continue_on("a")  # the same machine, and all regions respond: nothing but the witness may decide
            origins += voids
            self.assertEqual(self.origins(), origins, change.__name__)
        self.continue_on("b")
        self.assertEqual(self.origins(), origins, "the new origin has a witness of its own")

    def test_a_commit_checks_the_epoch(self):
        self.begin()
        (epoch,), = self.server.query("UPDATE global_state.lease SET epoch = epoch + 10 RETURNING epoch", "eu")
        self.assertEqual(self.origins(), 1)  # the process still holds the lease, so it reconnects with a later epoch
        written = self.server.query(f"SELECT position FROM global_state.delta_log WHERE epoch = {epoch}", "eu")
        self.assertEqual(written, [])

    def test_turning_the_setting_on_and_off(self):
        self.begin(standby="off")
        self.give_rights_and_a_home()
        self.assertEqual(self.server.query("SELECT count(*) FROM global_state.shared_state", "eu"), [["0"]])
        self.ap.stop()
        for machine, standby in (("a", "on"), ("b", "on"), ("c", "off"), ("c", "off"), ("c", "on"), ("a", "on")):
            self.continue_on(machine, GS_STANDBY=standby)
            self.check_same_origin()

        self.ap.start()
        self.cluster.wait_converged()
        self.eu.stop()
        self.server.restart(signal.SIGINT)
        self.continue_on("c", GS_STANDBY="off")
        self.assertEqual(self.origins(), 2, "turning the setting off does not revive a void witness")


if __name__ == "__main__":
    unittest.main(verbosity=2)
