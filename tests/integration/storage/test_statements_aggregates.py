"""Backups, verifications, exports and batch reads look up many aggregates with one statement of PostgreSQL.

usage: test_statements_aggregates.py GLOBALSTATE [CASE…]
"""
import json
import os
import re
import sys
import unittest

from support.builders import assign, event, increment
from support.cluster import Cluster, wait_for
from support.postgres import Postgres

PROGRAM = sys.argv.pop(1)
REGION = "eu-west"
ITEMS = [f"i{number:04}" for number in range(2000)]
LOOKUP = re.compile(r"execute [^\n]*\b(aggregates|aggregate_states|event_store)\b")
UNKEPT = """SELECT count(*) FROM global_state.aggregates a WHERE NOT EXISTS (
    SELECT FROM global_state.aggregate_states s WHERE (s.type, s.id, s.version) = (a.type, a.id, a.version))"""
PER_THOUSAND = 100  # a statement for each aggregate would be 1,000


class Statements(unittest.TestCase):
    def write(self, events, size=500):
        for first in range(0, len(events), size):
            answer = self.node.call("POST", "/events", {"events": events[first:first + size], "atomic": True},
                                    {"Prefer": "return=minimal"})
            self.assertLess(answer.status, 300, answer)

    def evict(self):
        """Restarts until the checkpoint is complete. Replayed states would fill the cache, and a read would then have
        room for only a few loads at a time."""
        def is_checkpointed():
            self.node.start()
            wait_for("the index", lambda: self.node.call("GET", "/events/item/" + ITEMS[-1]).status == 200)
            self.node.stop()
            return self.server.query(UNKEPT) == [["0"]]

        self.node.stop()
        wait_for("the checkpoint", is_checkpointed, 120)
        self.node.start()

    def bounded(self, work, count=len(ITEMS)):
        begun = len(self.server.log())
        result = work()
        self.assertIn(len(LOOKUP.findall(self.server.log()[begun:])), range(1, PER_THOUSAND * count // 1000))
        return result

    def command(self, *words, status=0):
        done = self.cluster.run(*words, **self.node.environment())
        self.assertEqual(done.returncode, status, done)
        return done.stdout

    def read(self, kind, ids):
        answer = self.node.call("POST", "/state/read", {"aggregates": [{"type": kind, "id": id} for id in ids]})
        return [item["state"] for item in answer.json["items"]]

    def check(self, layout):
        self.server = self.enterContext(Postgres(log_statement="all", log_parameter_max_length="0"))
        self.cluster = self.enterContext(Cluster(PROGRAM, regions=(REGION,), DATABASE_URL=self.server.url(),
                                                 GS_SQL_LAYOUT=layout, GS_L1_BYTES=str(1 << 20)))
        self.node = self.cluster[REGION]
        folder = self.cluster.directory
        # The second event of an item is far from its first. Some texts are so large that they are stored in pieces.
        texts = {f"t{n:02}": {f"p{i}": os.urandom(25000).hex() for i in range(1 if n % 3 else 6)} for n in range(6)}
        self.write([event("item/" + id, assign("/name", id)) for id in ITEMS])
        self.write([event("item/" + id, increment("/level")) for id in ITEMS])
        self.write([event("text/" + id, assign("/" + key, text)) for id in texts for key, text in texts[id].items()], 6)
        self.evict()
        self.bounded(lambda: self.command("backup", folder + "/monday"))
        self.write([event("item/" + id, increment("/level")) for id in ITEMS])
        self.evict()

        expected = [{"name": id, "level": 2} for id in ITEMS]
        self.assertEqual(self.bounded(lambda: self.read("item", ITEMS[500:1500]), 1000), expected[500:1500])
        self.assertEqual(self.read("text", texts), list(texts.values()))
        rows = self.bounded(lambda: self.command("export-state", "--type", "item", "--format", "jsonl", "--token-file",
                                                 self.cluster.token_file, "--url",
                                                 f"http://127.0.0.1:{self.node.http_port}"))
        self.assertEqual([{key: row[key] for key in expected[0]} for row in map(json.loads, rows.splitlines())],
                         expected)
        self.assertNotIn("damage_forgotten", self.node.log())
        self.node.stop()
        self.bounded(lambda: self.command("backup", folder + "/tuesday"))
        verify = ("verify", "--store", self.server.url(), "--json")
        self.bounded(lambda: self.command(*verify))

        self.server.query("SET search_path = global_state; UPDATE aggregates SET version = 2 WHERE id = 'i0700'; "
                          "UPDATE aggregate_states SET updated = 1 WHERE id = 'i1300'")
        named = json.loads(self.command(*verify, status=1).splitlines()[-1])["named"]
        self.assertEqual({name for line in named for name in re.findall(r"item/(\w+)", line)}, {"i0700", "i1300"})

    def test_compact(self):
        self.check("compact")

    def test_plain(self):
        self.check("plain")


if __name__ == "__main__":
    unittest.main()
