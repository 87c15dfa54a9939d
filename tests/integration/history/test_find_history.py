"""History by who wrote it, what it is, and when: every question has the answer that a look at the whole feed gives, in
three regions, for each of their aggregates, after a restart, and for a log that has no finder yet.

usage: test_find_history.py GLOBALSTATE

One region keeps its log in PostgreSQL, the others in SQLite.
"""
import glob
import os
import random
import sys
import time
import unittest
import urllib.parse
from typing import Any, Optional

from support.builders import increment
from support.cluster import REGIONS, Cluster, wait_for
from support.run_seed import SEED
from support.waits import in_time
from support.http_client import token
from support.postgres import Postgres

PROGRAM = sys.argv.pop(1)
EU, US, AP = REGIONS
ACTORS = ["ada", "bob", "cy d", "rare"]
KINDS = ["battle.won", "trade", "loot", "ban"]
TYPES = ["player", "guild", "world"]
Event = dict[str, Any]


def changed(event: Event) -> set[tuple[str, str]]:
    """What it changed, as the feed shows it."""
    changes = event.get("changes", [event])
    return {(change["aggregateType"], change["aggregateId"]) for change in changes}


class FindHistory(unittest.TestCase):
    def open(self, *regions: str, **settings: Any) -> Any:
        cluster = Cluster(PROGRAM, regions=regions or REGIONS, **settings)
        self.addCleanup(cluster.close)
        return cluster

    def write(self, node: Any, rng: random.Random, count: int) -> None:
        client = node.client()
        for _ in range(count):
            actor = rng.choice(ACTORS[:3]) if rng.random() < 0.97 else "rare"
            aggregates = rng.sample([(kind, f"a{n}") for kind in TYPES for n in range(3)], rng.choice([1, 1, 1, 2]))
            changes = [{"aggregateType": kind, "aggregateId": id, "ops": [increment("/n")]}
                       for kind, id in aggregates]
            event = changes[0] if len(changes) == 1 else {"changes": changes}
            answer = client.call("POST", "/events", {"eventType": rng.choice(KINDS), **event},
                                 bearer=token(subject=actor))
            self.assertEqual(answer.status, 201, answer)
        client.close()

    def feed(self, node: Any) -> list[Event]:
        """All that was written, in this region's order."""
        events, cursor = [], ""
        while True:
            page = node.call("GET", "/events?limit=1000" + cursor).json
            events += [event for event in page["events"] if event["actor"] in ACTORS]
            cursor = "&since=" + page["next"]
            if not page["more"]:
                return events

    def ask(self, node: Any, path: str, query: dict[str, Any], bearer: Optional[str] = None) -> list[Event]:
        """All pages."""
        found: list[Event] = []
        cursor: Optional[str] = ""
        while cursor is not None:
            asked = {**query, "cursor": cursor}
            answer = node.call("GET", path + "?" + urllib.parse.urlencode({k: v for k, v in asked.items() if v}),
                               bearer=bearer)
            self.assertEqual(answer.status, 200, (query, answer))
            found += answer.json["events"]
            cursor = answer.json["next"]
        return found

    def check(self, node: Any, rng: random.Random, questions: int) -> None:
        events = self.feed(node)
        self.assertGreater(len(events), 50)
        for _ in range(questions):
            query: dict[str, Any] = {"actor": rng.choice([None, *ACTORS, "nobody"]),
                                     "eventType": rng.choice([None, None, *KINDS]), "limit": rng.choice([1, 9, 100]),
                                     "order": rng.choice(["asc", "desc", None])}
            if rng.random() < 0.4:
                query["from"], query["to"] = sorted(rng.choice(events)["timestamp"] for _ in range(2))
            expected = [event for event in events
                        if query["actor"] in (None, event["actor"]) and query["eventType"] in (None, event["eventType"])
                        and query.get("from", "") <= event["timestamp"] <= query.get("to", "9")]
            if len(expected) > 60:
                query["limit"] = 100
            one = rng.choice([(rng.choice(TYPES), f"a{rng.randrange(3)}"), None, None])
            kind = rng.choice([None, *TYPES])
            if one:
                expected = [event for event in expected if one in changed(event)]
                expected = expected[::-1] if query["order"] == "desc" else expected
                found = self.ask(node, f"/events/{one[0]}/{one[1]}", query)
            else:
                expected = [event for event in expected if kind is None or kind in {name for name, _ in changed(event)}]
                expected = expected if query["order"] == "asc" else expected[::-1]
                found = [event for event in self.ask(node, "/history", {**query, "type": kind})
                         if event["actor"] in ACTORS]
            self.assertEqual([event["eventId"] for event in found], [event["eventId"] for event in expected],
                             (query, one, kind))

    def test_questions(self) -> None:
        rng = random.Random(SEED)
        server = Postgres()
        self.addCleanup(server.close)
        cluster = self.open(start=False)
        cluster[AP].extra["DATABASE_URL"] = server.create(AP)
        cluster.start()
        cluster.wait_linked()
        for round in range(3):
            for node in cluster:
                self.write(node, rng, 60)
                self.check(node, rng, 20)  # at once: what was answered is there
            cluster.wait_converged()
            for node in cluster:
                self.check(node, rng, 40)
            if round == 0:
                cluster[EU].kill()
                cluster[EU].start()
            elif round == 1:  # as a log that is older than the finder has it
                cluster[US].stop()
                for path in glob.glob(os.path.join(cluster[US].directory, "data", "finder.db*")):
                    os.remove(path)
                cluster[US].start()

    def test_what_a_token_may_not_read(self) -> None:
        node = self.open(EU)[EU]
        self.write(node, random.Random(1), 80)
        bearer = token(scope="events:read", aggregates=["guild/*"])
        expected = [event["eventId"] for event in self.feed(node) if "guild" in {name for name, _ in changed(event)}]
        found = self.ask(node, "/history", {"order": "asc", "limit": 7}, bearer)
        self.assertEqual([event["eventId"] for event in found], expected)
        for event in found:
            self.assertEqual({name for name, _ in changed(event)}, {"guild"})

    def test_refusals(self) -> None:
        node = self.open(EU)[EU]
        for query, field in (("from=yesterday", "from"), ("order=up", "order"), ("cursor=x", "cursor"),
                             ("eventType=a/b", "eventType"), ("limit=0", "limit"), ("who=ada", None)):
            answer = node.call("GET", "/history?" + query)
            self.assertEqual((answer.status, answer.json.get("field")), (400, field), (query, answer))
        self.assertEqual(node.call("GET", "/history", bearer=token(scope="state:read")).status, 403)
        self.assertEqual(node.call("GET", "/history?actor=" + "x" * 300).json, {"events": [], "next": None})

    def test_while_it_is_noted(self) -> None:
        """A page in one region while others write: it goes on, and skips nothing."""
        cluster = self.open(EU, US)
        rng = random.Random(2)
        for _ in range(4):
            self.write(cluster[US], rng, 30)
            self.write(cluster[EU], rng, 30)
        began = time.monotonic()
        wait_for("all of it", lambda: len(self.ask(cluster[EU], "/history", {"actor": "bob", "limit": 10})) ==
                 len([event for event in self.feed(cluster[EU]) if event["actor"] == "bob"]))
        in_time(time.monotonic() - began, 30)


if __name__ == "__main__":
    unittest.main()
