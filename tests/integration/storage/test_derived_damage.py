"""Damage to derived data and to auxiliary files is found, reported and repaired, and never stops the game.

usage: test_derived_damage.py GLOBALSTATE [CASE…]
"""
import contextlib
import json
import pathlib
import sqlite3
import sys
import unittest

from support.cluster import Cluster, wait_for
from support.postgres import Postgres

PROGRAM = sys.argv.pop(1)
EU = "eu-west"
GAIN = {"op": "increment", "path": "/gold", "by": 1}
ADA = "aggregate = (SELECT number FROM aggregates WHERE id = 'ada')"
PAST = ("/events/player/ada", "/state/player/ada?atVersion=2", "/history?type=player")


class DerivedDamage(unittest.TestCase):
    def begin(self, server=None):
        """Retention has removed the events of tick/old. With SQLite, two origins have changed player/ada."""
        self.server = server
        self.cluster = self.enterContext(Cluster(PROGRAM, regions=(EU,), start=False, GS_RETENTION="tick=1s",
                                                 GS_WITNESS_DIR="off", GS_CLOSE_AFTER="100"))
        self.node = self.cluster[EU]
        self.data = pathlib.Path(self.node.directory, "data")
        self.url = self.node.extra["DATABASE_URL"] = server.url() if server else f"sqlite:{self.data}/globalstate.db"
        self.node.extra["GS_SQL_LAYOUT"] = "plain" if server else None  # the damage is to columns of event_rows
        self.node.start()
        for name in ("tick/old", "tick/old", "player/ada", "player/ada"):
            self.node.write(name, GAIN)
        self.node.stop()
        (self.data / "notes" / "self.note").unlink()  # begins a new incarnation
        self.node.start()
        for _ in range(3):
            self.node.write("player/ada", GAIN)
        self.node.stop()
        self.node.start()  # a start checkpoints what it has replayed
        wait_for("the truncation", lambda: self.node.write("crowd/all", GAIN) and
                 self.node.call("GET", "/events/tick/old").json["gone"] == 2, 90, every=0.3)
        self.past = self.read_past()
        self.node.stop()

    def read_past(self):
        return [self.node.call("GET", path).json for path in PAST]

    def conditions(self):
        return {problem["code"] for problem in self.node.call("GET", "/health").json["problems"]} - {"disk_low"}

    def sql(self, text, file="globalstate.db"):
        if self.server:
            return self.server.query("SET search_path = global_state; " + text)
        with contextlib.closing(sqlite3.connect(self.data / file)) as database, database:
            return database.execute(text).fetchall()

    def flip(self, table, column, where, at):
        """Returns a statement that changes one bit of a value."""
        text = self.sql(f"SELECT {f'encode({column}, $$hex$$)' if self.server else f'hex({column})'} "
                        f"FROM {table} WHERE {where}")[0][0]
        value = bytearray.fromhex(text)
        value[at] ^= 1
        literal = f"decode('{value.hex()}', 'hex')" if self.server else f"x'{value.hex()}'"
        return f"UPDATE {table} SET {column} = {literal} WHERE {where}"

    def spoil(self, file, table):
        """Changes the type of a table's root page."""
        query = f"SELECT (rootpage - 1) * page_size FROM sqlite_schema, pragma_page_size WHERE name = '{table}'"
        offset = self.sql(query, file)[0][0]
        with open(self.data / file, "r+b") as database:
            database.seek(offset)
            database.write(b"\xff")

    def verify(self, *more):
        done = self.cluster.run("verify", "--store", self.url, "--json", *more)
        self.assertTrue(done.stdout, done)
        return json.loads(done.stdout.splitlines()[-1])["named"]

    def check_found_and_repaired(self, damage):
        findings = self.verify()
        self.assertTrue(findings and all("--repair" in finding for finding in findings), (damage, findings))
        self.assertEqual(self.verify("--repair"), [], damage)

    def check_values(self, entries):
        self.assertEqual(self.verify(), [])
        for findings in (1, 0):  # the second flip undoes the first, because a rebuild in SQLite omits this row
            self.sql(self.flip("aggregates", "vector", "id = 'old'", -1))
            self.assertEqual(len(self.verify()), findings)
        fourth = f"position = (SELECT position FROM {entries} WHERE {ADA} AND version = 4)"
        for damage in ("UPDATE aggregates SET version = 1 WHERE id = 'old'",
                       *(f"UPDATE {entries} SET {column} = {column} + 1000 WHERE {ADA} AND version = 3"
                         for column in ("position", "event", "clock")),
                       *(f"UPDATE aggregates SET version = {version} WHERE id = 'ada'" for version in (4, 6)),
                       ("aggregates", "vector", "id = 'ada'", -1),
                       *(("event_versions", "list", fourth, at) for at in (2, 3, -1)),
                       ("origins", "origin", "number = (SELECT max(number) FROM origins)", 5),
                       *(("aggregate_states", "marks", f"id = '{name}'", 7) for name in ("ada", "old")),
                       *["DELETE FROM aggregates WHERE id = 'old'"] * bool(self.server)):
            self.sql(damage if isinstance(damage, str) else self.flip(*damage))
            self.check_found_and_repaired(damage)
        self.node.start()
        self.assertEqual(self.read_past(), self.past)

    def test_verify_on_postgres(self):
        self.begin(self.enterContext(Postgres()))
        self.check_values("event_rows")
        self.node.stop()
        # An older state with a wrong hash. After retention, a rebuild of the index begins with such states.
        self.sql("INSERT INTO aggregate_states (type, id, version, position, updated, hash, state) "
                 "SELECT type, id, 1, position, updated, hash, state FROM aggregate_states WHERE id = 'ada' "
                 "ORDER BY version DESC LIMIT 1 ON CONFLICT (type, id, version) DO UPDATE SET hash = excluded.hash")
        self.assertIn("nothing was repaired", self.cluster.run("verify", "--store", self.url, "--repair").stderr)

    def test_verify(self):
        self.begin()
        self.assertEqual(self.sql("SELECT count(*) FROM origins"), [(2,)])
        self.check_values("aggregate_events")
        self.node.stop()
        for table in ("aggregates", "aggregate_events", "event_versions", "origins", "index_merged"):
            self.spoil("globalstate.db", table)
            self.check_found_and_repaired(table)
        first = f"position = (SELECT min(position) FROM aggregate_events WHERE {ADA})"
        self.sql(self.flip("delta_log", "record", first, 9))
        self.assertIn("nothing was repaired", self.cluster.run("verify", "--store", self.url, "--repair").stderr)

    def test_a_running_node_rebuilds_damaged_pages(self):
        self.begin()
        for number, table in enumerate(("aggregates", "aggregate_events", "event_versions"), 1):
            self.spoil("globalstate.db", table)
            self.spoil("finder.db", "names")
            self.node.start()
            answer = self.node.patch("crowd/all", GAIN)  # without a read, the index's writer meets the damage
            if answer.status != 200:  # The writer had met it at the start, and the rebuild begins with a reload.
                self.assertEqual((answer.json["code"], self.node.log().count("the history index is damaged")),
                                 ("store_unavailable", number))
            wait_for(self.node.log, lambda: "rebuilding" in self.conditions() and
                     self.node.log().count("was damaged, and is being rebuilt") == number, 60, every=0.2)
            wait_for(self.read_past, lambda: self.read_past() == self.past, 60, every=0.2)
            wait_for(self.conditions, lambda: not self.conditions(), 60, every=0.2)
            self.node.stop()
        self.assertEqual(self.verify(), [])
        self.assertNotIn("emptied", self.node.log())

    def test_auxiliary_files(self):
        self.server = None
        self.cluster = self.enterContext(Cluster(PROGRAM, regions=(EU,)))
        self.node = self.cluster[EU]
        self.data = pathlib.Path(self.node.directory, "data")

        def is_audited():
            self.node.write("player/ada", GAIN)
            return self.node.call("GET", "/audit?target=/state/player/ada").json.get("entries")

        wait_for("an entry", is_audited)
        for damage in (lambda: self.spoil("audit.db", "audit_packs"), lambda: self.spoil("audit.db", "audit_log"),
                       lambda: (self.data / "audit.db").write_bytes(b"no database" * 999)):
            self.node.stop()
            damage()
            self.node.start()
            wait_for(self.node.log, lambda: is_audited() and self.conditions() == {"audit_damaged"})
        copies = sorted(self.data.glob("audit.db.damaged-*[0-9]"))
        self.assertEqual((len(copies), copies[-1].read_bytes()), (3, b"no database" * 999))
        self.node.stop()
        for copy in self.data.glob("audit.db.damaged-*"):
            copy.unlink()
        expired = self.data / "audit.db.damaged-1000"
        expired.touch()
        blocked = [self.data / name for name in ("audit.db", "finder.db", "notes/warm.note", "crash-report")]
        for path in blocked:
            path.unlink(missing_ok=True)
            path.mkdir()
        self.node.start()
        self.node.write("player/ada", GAIN)
        for job in ("audit", "search_index"):
            wait_for(self.node.log, lambda job=job: self.node.metric(f'gs_job_failing{{name="{job}"}}') == 1, every=0.3)
        self.assertTrue(self.node.ready())
        for path in blocked:
            path.rmdir()
        wait_for(self.conditions, lambda: is_audited() and not self.conditions(), 60, every=0.2)
        self.assertEqual((self.node.call("GET", "/history?type=player").status, expired.exists()), (200, False))


if __name__ == "__main__":
    unittest.main()
