"""After one request, no region's API, tables, files or new backup have a value of the erased player.

usage: test_erasure.py GLOBALSTATE
"""
import json
import os
import subprocess
import sys
import types
import unittest
import uuid

from support.cluster import Cluster
from support.compression import row_contents
from support.marks import marks_in, marks_in_files, marks_in_tables
from support.players import player, succeed
from support.postgres import Postgres, binaries
from support.waits import wait_for
from test_rules import Game, Player
from world import PATIENCE, TYPES, World

PROGRAM = sys.argv[1]
# A name has only letters, digits and spaces, and the marks of support/marks.py need dots.
NAME_RULE = ("lib/heroes.lua", "^%a[%w ]*%w$", "^MARK")
HERS = {"name", "letter", "claimed", "guild", "chat", "rejected"}


def marks_in_backup(folder):
    dump = os.path.join(folder, "store.dump")
    if not os.path.exists(dump):
        return set(marks_in_files(types.SimpleNamespace(directory=folder)))
    rows = subprocess.check_output([os.path.join(binaries(), "pg_restore"), "--file=-", dump], text=True)
    return marks_in(row_contents(rows))


class Client(Player):
    """Like the client libraries, it sends an idempotency key with every call."""

    def __init__(self, node, sub, name):
        self.name = name
        super().__init__(node, sub)

    def request(self, method, path, body=None):
        body = {"name": self.name} if path == "/actions/sign_up" else body
        return self.node.call_linked(method, path, body, {"Idempotency-Key": str(uuid.uuid4())}, player(self.sub))


class Erasure(Game):
    def api(self, node):
        found = [self.world.states(node.region, kind) for kind in TYPES]
        paths = ["/events?limit=1000", "/history?limit=1000", "/audit?limit=1000", "/conflicts", "/violations",
                 "/timers", *(f"/state/{kind}/{id}/export" for kind, states in zip(TYPES, found) for id in states)]
        return marks_in(json.dumps([found, *(self.world.request(node.region, "GET", path) for path in paths)]).encode())

    def test_a_life(self):
        server = self.enterContext(Postgres())
        cluster = self.enterContext(Cluster(PROGRAM, start=False))
        eu, us, ap = cluster
        us.extra["DATABASE_URL"] = server.create("us")
        cluster.start()
        self.world = World.of(cluster)
        self.world.install(None, NAME_RULE)
        ada, bob = Client(us, "ada.MARK.sub.", "MARK.name."), Client(ap, "bob", "MARK.bob.")
        self.world.replicate()
        ada.friend_add(player=bob)
        bob.friend_add(player=ada)
        self.world.replicate()
        bow = ada.bow()
        ada.fight()
        waiting = {"sender": ada, **ada.mail_send(to=bob, text="MARK.letter.", gold=5)}
        claimed = {"sender": ada, **ada.mail_send(to=bob, text="MARK.claimed.", item=bow)}
        guild = ada.guild_found(name="MARK.guild.")["guild"]
        ada.guild_invite(player=bob)
        ada.node = eu
        ada.guild_say(text="MARK.chat.")
        ada.fails("not_enough_gold", "mail_send", to=bob, text="MARK.rejected.", gold=9999)
        self.world.replicate()
        bob.guild_join(sender=ada)
        bob.guild_say(text="MARK.answer.")
        bob.mail_send(to=ada, text="", gold=1)

        def seen_by_bob():
            return marks_in(json.dumps([bob.mail_read(**waiting), bob.guild_chat(), bob.profile(player=bob),
                                        bob.ladder(season=1)]).encode())
        self.assertEqual(bob.mail_read(**claimed), {"text": "MARK.claimed."})
        bob.mail_claim(**claimed)
        self.assertEqual(seen_by_bob(), {"name", "letter", "guild", "chat", "bob", "answer"})
        self.end_season(eu)
        self.assertLessEqual(HERS - {"rejected"},
                             self.api(ap) & set(marks_in_files(eu)) & set(marks_in_tables(server, "us")))

        result = succeed(eu.call_linked("POST", f"/players/{ada.sub}/erase", {"reason": "ticket 4711"})).json
        self.assertEqual([item["aggregateType"] for item in result["own"]], ["account", "hero", "mailbox", "outbox"])
        self.assertLessEqual({guild, bow, bob.hero_id, "1"}, {item["aggregateId"] for item in result["shared"]})
        for node in cluster:
            def report():
                return node.call("GET", f"/players/{ada.id}/erase").json
            wait_for(report, lambda: report().get("status") == "completed", PATIENCE, every=0.3)
            self.assertEqual(report()["shared"], result["shared"])
            backup = os.path.join(node.directory, "backup")
            done = cluster.run("backup", backup, **{name: value for name, value in node.environment().items() if value})
            self.assertEqual(done.returncode, 0, done)
            self.assertEqual(self.api(node), {"bob", "answer"}, node.region)
            files = marks_in_files(node)  # with the backup; the signed log keeps an actor until retention
            self.assertEqual({mark: files[mark] for mark in HERS & set(files)}, {}, node.region)
            self.assertEqual(marks_in_backup(backup) & (HERS | {"answer"}), {"answer"}, node.region)
        tables = marks_in_tables(server, "us")
        self.assertEqual({mark: tables[mark] for mark in HERS & set(tables)}, {})
        self.assertEqual(seen_by_bob(), {"bob", "answer"})
        self.assertEqual(bob.mail_claim(**waiting)["gold"], 5)
        self.assertEqual((ap.state("item/" + bow)["kind"], bob.profile(player=bob)["guild"]), ("bow", "Unnamed guild"))
        self.assertNotEqual(Client(ap, ada.sub, "MARK.again.").hero_id, ada.hero_id)


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1], defaultTest="Erasure")
