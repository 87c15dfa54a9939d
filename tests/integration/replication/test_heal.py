"""Logs that are damaged on the disk: what is damaged is fetched again from a region that has it, and never served.

usage: test_heal.py GLOBALSTATE
"""
import hashlib, os, sqlite3, struct, sys, unittest

from support.cluster import REGIONS, Cluster, wait_for, wait_replicated
from support.http_client import token
from support.postgres import Postgres
from support.segments import log_contains, wait_for_segments

PROGRAM = sys.argv.pop(1)
EU, US, AP = REGIONS
OVER = ("completed", "failed", "cancelled")


def path_of(node):
    return os.path.join(node.directory, "data", "globalstate.db")


class Heal(unittest.TestCase):
    def write(self, node, count, hot="hot"):
        client = node.client()
        for at in range(count):
            event = {"aggregateType": "player", "eventType": "t", "aggregateId": hot if at % 2 else f"p{at % 20}",
                     "data": {"n": at}, "ops": [{"op": "set", "path": "/hand", "value": "wooden sword"}] * (at == 1) +
                                           [{"op": "increment", "path": "/gold", "by": 1}]}
            self.assertEqual(client.call("POST", "/events", event).status, 201)
        client.close()

    def flip(self, node, positions, column="record"):
        """A bit of stored rows; the log's length, and how many rows."""
        with sqlite3.connect(path_of(node)) as database:
            last = database.execute("SELECT max(position) FROM delta_log").fetchone()[0]
            for position in positions(last):
                value = bytearray(database.execute(f"SELECT {column} FROM delta_log WHERE position = ?",
                                                   (position,)).fetchone()[0])
                value[len(value) // 2] ^= 4
                database.execute(f"UPDATE delta_log SET {column} = ? WHERE position = ?", (bytes(value), position))
        database.close()

    def forget_kept(self, node):
        with sqlite3.connect(path_of(node)) as database:
            database.execute("DELETE FROM checkpoints")
        database.close()

    def healed(self, node):
        audit = node.call("GET", "/audit?subject=globalstate&limit=1000").json["entries"]
        return sorted(int(e["target"].rsplit("/", 1)[1]) for e in audit if e["action"] == "heal")

    def assert_healed(self, node, positions):
        """The audit log is written in the background."""
        wait_for(lambda: f"the audit entries: {self.healed(node)}",
                 lambda: len(self.healed(node)) >= len(positions))
        self.assertEqual(self.healed(node), positions)

    def check_log(self, node):
        """The walk that believes nothing finds nothing."""
        node.stop()
        store = node.extra.get("DATABASE_URL") or "sqlite:" + path_of(node)
        done = self.cluster.run("verify", "--store", store, "--trust", self.cluster.trust_file)
        self.assertEqual(done.returncode, 0, done)

    def begin(self, **settings):
        self.cluster = Cluster(PROGRAM, start=False, **settings)
        self.addCleanup(self.cluster.close)

    def filled(self):
        self.cluster.start()
        self.cluster.wait_linked()
        for node in self.cluster:
            self.write(node, 40)
        self.cluster.wait_converged()
        return self.cluster[EU].states("player")

    def test_a_log_that_no_start_gets_past(self):
        self.begin()
        before = self.filled()
        node = self.cluster[US]
        node.stop()
        spoilt = []
        self.flip(node, lambda last: spoilt.extend((2, 3, 40, last - 1, last)) or spoilt)
        self.flip(node, lambda last: spoilt.append(30) or [30], "checksum")  # the record itself is whole
        self.forget_kept(node)
        node.start()
        self.cluster.wait_linked()
        self.cluster.wait_converged()
        self.assertEqual(node.states("player"), before)
        self.assert_healed(node, sorted(spoilt))
        expected = {f"gs_log_healed_total {len(spoilt)}", "gs_log_damaged 0"}  # metrics are published periodically
        wait_for(f"the metrics {expected}",
                 lambda: expected <= set(node.call("GET", "/metrics").body.decode().splitlines()))
        self.write(node, 2)
        self.cluster.wait_converged()
        self.check_log(node)

    def test_nobody_has_it_yet(self):
        self.begin()
        before = self.filled()
        node = self.cluster[US]
        node.stop()
        self.cluster[EU].stop()
        self.cluster[AP].stop()
        self.flip(node, lambda last: [10, last])
        self.forget_kept(node)
        node.start(wait=False)
        wait_for("it says what it waits for", lambda: "before starting" in node.log())
        answer = wait_for("it answers", lambda: self.try_call(node))
        self.assertEqual((answer.status, answer.json["code"]), (503, "store_unavailable"))
        self.cluster[EU].start()
        node.wait_ready()
        self.assertEqual(len(self.healed(node)), 2)
        now = node.states("player")  # under a new incarnation: a region that it must ask is not there
        self.assertEqual({name: (at[0], at[2]) for name, at in now.items()},
                         {name: (at[0], at[2]) for name, at in before.items()})

    def test_a_repair_before_the_start_waits_for_a_lock(self):
        server = self.enterContext(Postgres())
        self.begin(regions=(EU, US), GS_SQL_LAYOUT="plain")
        node = self.cluster[US]
        node.extra["DATABASE_URL"] = server.url()
        before = self.filled()
        node.stop()
        server.query("UPDATE global_state.delta_log SET record = 'damaged' WHERE position = 10; "
                     "DELETE FROM global_state.checkpoints")
        with server.transaction("LOCK log_subjects") as pid:
            node.start(wait=False)
            wait_for("it names the lock", lambda: f"the locks of session {pid} " in node.log())
        node.wait_ready()
        self.assert_healed(node, [10])
        self.assertEqual({name: at[2] for name, at in node.states("player").items()},
                         {name: at[2] for name, at in before.items()})

    def salvage(self, node, *more):
        return self.cluster.run("salvage", "--store", "sqlite:" + path_of(node), "--data-dir",
                                os.path.join(node.directory, "data"), "--trust", self.cluster.trust_file, *more)

    def test_nobody_will_ever_have_it(self):
        """Its own newest events, which nobody else has seen: named, given up by hand, and everything else goes on."""
        self.begin()
        before = self.filled()
        node, others = self.cluster[US], (self.cluster[EU], self.cluster[AP])
        for other in others:
            other.stop()
        self.write(node, 6, hot="lone")
        lone = node.status()["vector"][US] - 2
        node.stop()
        self.assertEqual(self.salvage(node, "--yes").returncode, 0)  # nothing is damaged: nothing is done
        lost = []
        self.flip(node, lambda last: lost.append(last - 2) or lost)
        self.forget_kept(node)
        node.start(wait=False)
        wait_for("it says what it waits for, and what can be done", lambda: "globalstate salvage" in node.log())
        node.kill()
        shown = self.salvage(node)
        self.assertEqual(shown.returncode, 1, shown)
        self.assertIn(f"the first is record {lost[0]}.", shown.stdout)
        self.assertIn("loses at least 3 records", shown.stdout)
        self.assertRegex(shown.stdout, f"  {US} \\(origin [0-9a-f]{{6}}…\\): events {lone} to {lone + 2}\n")
        self.assertEqual(self.salvage(node).stdout, shown.stdout)  # nothing was changed
        self.assertEqual(self.salvage(node, "--yes").returncode, 0)
        self.assertEqual(self.salvage(node).returncode, 0)
        node.start_alone()
        self.assertEqual(node.state("player/lone"), {"gold": 1, "hand": "wooden sword"})  # the second of three
        self.assertIn(US + "~", " ".join(node.status()["vector"]))  # numbers of its earlier life are not used again
        self.write(node, 2, hot="late")
        for other in others:
            other.start()
        self.cluster.wait_converged()
        after = self.cluster[EU].states("player")
        self.assertEqual(after, node.states("player"))
        self.assertEqual({name: after[name][2] for name in before if name not in ("player/p0", "player/p2")},
                         {name: at[2] for name, at in before.items() if name not in ("player/p0", "player/p2")})
        self.check_log(node)

    def try_call(self, node):
        try:
            return node.call("GET", "/state/player/hot")
        except OSError:
            return None

    def test_found_by_a_full_sync_and_by_a_peer_that_asks(self):
        self.begin()
        self.cluster.start()
        self.cluster.wait_linked()
        asker, node, late = self.cluster[EU], self.cluster[US], self.cluster[AP]
        late.stop()
        self.write(asker, 700)
        wait_replicated(node, asker)
        self.assertEqual(node.states("player"), asker.states("player"))
        wait_for("a state is kept", lambda: self.kept(node))
        node.stop()
        self.edit_state(node)
        node.start()
        wait_for("a link", lambda: asker.peer(US)["state"] == "alive")
        self.assertEqual(node.state("player/hot")["hand"], "golden sword")
        self.flip(node, lambda last: (25, 26, 27))  # after the events that agree on the members
        job = asker.call("POST", "/sync", {"mode": "full", "regions": [US]}).json["syncId"]
        done = wait_for("the sync ends", lambda: (lambda j: j if j["status"] in OVER else None)(
            asker.call("GET", "/sync/" + job).json), 60)
        self.assertTrue(done["converged"], done)
        self.assertEqual(done["peers"][0]["aggregatesRepaired"], 1)
        self.assertEqual(node.state("player/hot"), {"hand": "wooden sword", "gold": 350})
        self.assert_healed(node, [25, 26, 27])
        # A region that has nothing reads the log of the one that is left.
        self.flip(node, lambda last: (9, last - 3))
        late.seeds = [self.cluster.address(late, node)]
        late.start()
        self.cluster.wait_converged()
        wait_for("what was met is healed", lambda: len(self.healed(node)) == 5)

    def full(self, node):
        job = node.call("POST", "/sync", {"mode": "full", "regions": [US]}).json["syncId"]
        return wait_for(lambda: f"the sync ends: {node.call('GET', '/sync/' + job).body}",
                        lambda: (lambda j: j if j["status"] in OVER else None)(
                            node.call("GET", "/sync/" + job).json), 120)

    def test_a_full_sync_reads_the_whole_log(self):
        self.begin()
        self.cluster.start()
        self.cluster.wait_linked()
        asker, other = self.cluster[EU], self.cluster[US]
        self.write(asker, 60)
        self.cluster.wait_converged()
        self.flip(asker, lambda last: (5, last - 3))  # nobody reads them
        done = self.full(asker)
        self.assertEqual((done["status"], done["converged"], done["log"]),
                         ("completed", True, {"healed": 2, "damaged": 0}), done)
        self.assertEqual(len(self.healed(asker)), 2)
        # Without a region that has it, it is said.
        for node in (other, self.cluster[AP]):
            node.stop()
        self.flip(asker, lambda last: (7,))
        token = os.path.join(self.cluster.directory, "token")
        self.cluster.write(token, asker.client().bearer + "\n")
        shown = self.cluster.run("sync", "--url", f"http://127.0.0.1:{asker.http_port}", "--token-file", token,
                                 "--mode", "full", "--regions", US, "--watch", timeout=120)
        self.assertEqual(shown.returncode, 1, shown)
        done = asker.call("GET", "/sync").json["items"][0]
        self.assertEqual((done["status"], done["converged"], done["log"]),
                         ("failed", False, {"healed": 0, "damaged": 1}), done)
        self.assertIn("1 records of this region's log are damaged", done["error"])
        self.assertIn("1 records of this region's log are damaged", shown.stdout)

    def kept(self, node):
        database = sqlite3.connect(path_of(node))
        found = database.execute("SELECT max(version) FROM aggregate_states WHERE id = 'hot'").fetchone()[0]
        database.close()
        return found

    def edit_state(self, node):
        """Somebody edits the newest kept state of player/hot in the database, and its checksum too."""
        with sqlite3.connect(path_of(node)) as database:
            version, position, updated, state = database.execute(
                "SELECT version, position, updated, state FROM aggregate_states WHERE id = 'hot' "
                "ORDER BY version DESC LIMIT 1").fetchone()
            state = state.replace(b"wooden sword", b"golden sword")
            head = b"player/hot\0" + struct.pack(">QQQ", version, position, updated)
            digest = hashlib.blake2b(head + b"\0" + state, digest_size=16, person=b"gs-state-row-v1").digest()
            database.execute("UPDATE aggregate_states SET state = ?, hash = ? WHERE id = 'hot' AND version = ?",
                             (state, digest, version))
        database.close()

    def low(self, node):
        database = sqlite3.connect(path_of(node))
        found = database.execute("SELECT coalesce(max(low), 0) FROM checkpoints").fetchone()[0]
        database.close()
        return found

    def spoil(self, node, table):
        """The first leaf of a table is no page any more, as after a misdirected write."""
        with sqlite3.connect(path_of(node)) as database:
            database.execute("PRAGMA wal_checkpoint(TRUNCATE)")
            page = database.execute("SELECT rootpage FROM sqlite_schema WHERE name = ?", (table,)).fetchone()[0]
            size = database.execute("PRAGMA page_size").fetchone()[0]
        database.close()
        with open(path_of(node), "r+b") as file:
            while True:
                file.seek((page - 1) * size)
                data = file.read(size)
                if data[0] not in (2, 5):  # an inner page: the first cell begins with the first child
                    break
                cell = struct.unpack_from(">H", data, 12)[0]
                page = struct.unpack_from(">I", data, cell)[0]
            file.seek((page - 1) * size)
            file.write(b"\x07")

    def problem(self, node):
        """What /health and `globalstate status` say of damage; None: nothing yet."""
        found = [p for p in node.call("GET", "/health").json["problems"] if p["code"] == "damaged"]
        if not found:
            return None
        self.assertEqual(len(found), 1)
        shown = self.cluster.run("status", "--url", f"http://127.0.0.1:{node.http_port}", "--token-file",
                                 self.cluster.token_file).stdout
        self.assertIn(f"    damaged: {found[0]['detail']}; {found[0]['remedy']}\n", shown)
        return found[0]["detail"] + found[0]["remedy"]

    def test_damage_that_a_reader_meets(self):
        """Whoever runs the region hears of it, and what can be done: a record, pages of the index and of the log."""
        self.begin(regions=(EU,))
        self.cluster.start()
        node = self.cluster[EU]
        self.write(node, 60)
        self.assertEqual(node.call("GET", "/events/player/hot").status, 200)
        self.assertIsNone(self.problem(node))
        self.flip(node, lambda last: (4,))
        self.assertEqual(node.call("GET", "/events/player/hot").status, 500)
        self.assertIn("1 records on this region's disk are damaged", wait_for("it is told", lambda: self.problem(node)))
        self.flip(node, lambda last: (4,))
        node.stop()
        self.spoil(node, "aggregate_events")
        node.start()
        self.assertIsNone(self.problem(node))
        self.assertEqual(node.call("GET", "/events/player/hot").status, 500)
        wait_for("the index is rebuilt", lambda: node.call("GET", "/events/player/hot").status == 200)
        self.assertIn("the log is intact", node.log())
        wait_for("the condition ends", lambda: self.problem(node) is None)
        wait_for("a start needs no record any more", lambda: self.low(node) >= 60, 70)
        node.stop()
        self.spoil(node, "delta_log")
        node.start()
        self.assertEqual(node.call("GET", "/events?limit=5").status, 500)
        told = wait_for("it is told", lambda: self.problem(node))
        self.assertIn("part of the log cannot be read", told)
        self.assertIn("globalstate verify", told)

    def test_postgres(self):
        with Postgres() as server:
            self.begin()
            node = self.cluster[US]
            node.extra["DATABASE_URL"] = server.create(US)
            before = self.filled()
            node.stop()
            table = "global_state.delta_log"
            last = int(server.query(f"SELECT max(position) FROM {table}", US)[0][0])
            for position in (1, 12, 13, last):
                server.query(f"UPDATE {table} SET record = set_byte(record, 99, get_byte(record, 99) # 4) "
                             f"WHERE position = {position} RETURNING position", US)
            server.query("DELETE FROM global_state.checkpoints RETURNING low", US)
            node.start()
            self.cluster.wait_linked()
            self.cluster.wait_converged()
            self.assertEqual(node.states("player"), before)
            self.assert_healed(node, [1, 12, 13, last])
            self.check_log(node)

    def test_a_segment(self):
        """An idle node writes segments. A peer repairs a damaged one, and an erasure reaches the others."""
        with Postgres() as server:
            self.begin(regions=(EU, US), GS_SQL_LAYOUT="compact")
            node = self.cluster[US]
            node.extra["DATABASE_URL"] = server.create(US)
            self.filled()
            wait_for_segments(server, US)
            note = {"aggregateType": "player", "aggregateId": "p0", "eventType": "t", "data": {"mail": "ada@example"},
                    "ops": [{"op": "increment", "path": "/gold", "by": 1}]}
            self.assertEqual(node.call("POST", "/events", note, bearer=token("ada")).status, 201)
            self.write(node, 2)
            self.cluster.wait_converged()
            wait_for_segments(server, US)
            before = node.states("player"), node.call("GET", "/events/player/hot?limit=1000").json["events"]
            node.stop()
            (last,), = server.query("UPDATE global_state.log_segments SET records = set_byte(records, 99, "
                                    "get_byte(records, 99) # 4) WHERE first_position = 1 RETURNING last_position", US)
            found = self.cluster.run("verify", "--store", node.extra["DATABASE_URL"],
                                     "--trust", self.cluster.trust_file)
            self.assertIn("record 1: its checksum does not match", found.stdout + found.stderr)
            server.query("DELETE FROM global_state.checkpoints", US)
            rows = {int(position) for position, in server.query("SELECT position FROM global_state.delta_log", US)}
            node.start()
            self.assert_healed(node, sorted(set(range(1, int(last) + 1)) - rows))
            self.assertEqual((node.states("player"), node.call("GET", "/events/player/hot?limit=1000").json["events"]),
                             before)
            self.assertTrue(log_contains(server, US, "ada@example"))
            self.assertEqual(node.call("POST", "/subjects/ada/erase", {}).json["erased"], 1)
            self.assertFalse(log_contains(server, US, "ada@example"))
            self.check_log(node)


if __name__ == "__main__":
    unittest.main(verbosity=1)
