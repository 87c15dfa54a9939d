"""A page of history and a past state cost few statements of PostgreSQL, and equal what the signed log gives.

usage: test_history_pages.py GLOBALSTATE [CASE…]
"""
import datetime
import re
import sys
import time
import unittest

from support.builders import assign, change, event, increment, op, transaction
from support.cluster import Cluster
from support.http_client import token
from support.players import player_id, succeed
from support.postgres import Postgres
from support.segments import wait_for_segments

PROGRAM = sys.argv.pop(1)
EU, US = "eu-west", "us-east"
ROUNDS, GAP = 12, 18  # the events of a player are so many records apart
RECORDS = re.compile(r"execute (?:row|rows|rows_at|log_row|log_page|versions):")
ENTRIES = re.compile(r"execute entries_")
VALUES = ['\\u0000 "%1$s\x1f', "é \U0001f600", 2 ** 63 - 1, -0.1, 5e-324, 1e21, None, {"b": [{}], "a": True}]
ODD = [event("odd/a", assign("/v", value), data={"v": value}, metadata={"n": 1}) for value in VALUES] + [
    event("odd/a", assign("/v", "\0")), event("odd/a", assign("/v", "x" * 20000)),
    event("odd/a", increment("/n", 5, once="gift")), event("odd/a", increment("/n", 5, once="gift")),
    event("odd/a", op("unset", "/n")), event("odd/a", op("append", "/mail", values=["hello"])),
    event("odd/a", op("expire", inSeconds=3600)),
    transaction(change("odd/a", increment("/m")), change("odd/b", increment("/m")))]
PAGES = ["/events/odd/a?limit=5", "/events/odd/a?limit=3&order=desc&ops=false", "/events/odd/a?actor=odd&limit=7",
         "/history?actor=odd&limit=5", "/history?actor=odd&limit=3&order=asc", "/history?actor=ada&limit=5",
         "/history?actor=ada&order=asc&limit=3&eventType=test.event&type=player", "/history?actor=ada&type=pet",
         "/events/player/ada?limit=100", "/events/pet/ada?limit=100"]


class Pages(unittest.TestCase):
    def begin(self, layout, regions):
        self.server = self.enterContext(Postgres(log_statement="all", log_parameter_max_length="0"))
        self.cluster = self.enterContext(Cluster(PROGRAM, regions=regions, start=False, GS_SQL_LAYOUT=layout))
        self.node = self.cluster[EU]
        self.node.extra["DATABASE_URL"] = self.server.create("pages")
        self.cluster.start()

    def post(self, subject, *events, region=EU):
        succeed(self.cluster[region].call("POST", "/events", {"events": events}, None, token(subject, "admin")))

    def scatter(self, odd=()):
        for number in range(ROUNDS):
            self.post("ada", event("player/ada", increment("/gold", number), data={"round": number}),
                      event("pet/ada", increment("/age"), data={"mail": "bob@"}, metadata={"player": player_id("bob")}))
            for each in odd[2 * number:2 * number + 2]:
                self.post("odd", each)
            for _ in range(GAP):
                self.node.write("crowd/all", increment("/n"))

    def read(self, path, pattern=RECORDS):
        """Returns the body, and the number of such statements of the reader that has served it."""
        begun = len(self.server.log())
        body = succeed(self.node.call("GET", path)).json
        lines = self.server.log()[begun:].splitlines()
        readers = {re.search(r"\[\d+\]", line)[0] for line in lines if re.search(r"execute (entries|actor)_", line)}
        self.assertTrue(readers, path)
        return body, sum(1 for line in lines if pattern.search(line) and any(each in line for each in readers))

    def fewest(self, path, pattern=RECORDS):
        """A background job may borrow the same reader just before or after a request."""
        return min(self.read(path, pattern)[1] for _ in range(5))

    def pages(self, path):
        pages = [succeed(self.node.call("GET", path)).json]
        while pages[-1]["next"]:
            pages.append(succeed(self.node.call("GET", f"{path}&cursor={pages[-1]['next']}")).json)
        return pages

    def verify(self, *more, status=0):
        done = self.cluster.run("verify", "--store", self.server.url("pages"), *more)
        self.assertEqual(done.returncode, status, done)
        return done.stdout

    def assert_replay_is_bounded(self):
        path = f"/state/player/ada?atVersion={ROUNDS}"
        self.assertEqual(self.read(path)[0]["state"], {"gold": sum(range(ROUNDS))})
        self.assertLessEqual(self.fewest(path), 3)

    def test_compact(self):
        self.begin("compact", (EU, US))
        self.post("odd", event("odd/a", increment("/us")), region=US)
        self.cluster.wait_converged()
        self.scatter(ODD)
        logged = [self.pages(path) for path in PAGES]
        wait_for_segments(self.server, "pages")
        self.assertEqual([self.pages(path) for path in PAGES], logged)
        for path in "/events/player/ada?limit=10", "/events/player/ada?order=desc":
            self.assertEqual(self.fewest(path), 0, path)
        self.assertLessEqual(self.fewest("/history?actor=ada&limit=20"), 1)  # the search index checks its last record
        self.assert_replay_is_bounded()
        self.node.stop()
        self.verify()
        self.node.start()

        # The rows keep their values, as they do until the removal reaches them, so the node has to hide them.
        self.server.query("""CREATE OR REPLACE FUNCTION global_state.erase_events(names text[], places bigint[])
            RETURNS void LANGUAGE sql AS ''; CREATE OR REPLACE FUNCTION global_state.blank_actors(events json)
            RETURNS boolean LANGUAGE sql AS 'SELECT true'""", "pages")
        succeed(self.node.call("POST", "/state/odd/a/erase", {"reason": "a request"}))
        self.assertNotIn("hello", str(self.pages("/history?actor=odd")))
        succeed(self.node.call("POST", f"/subjects/player:{player_id('bob')}/erase", {}))
        self.assertNotIn("bob@", str(self.pages("/events/pet/ada?limit=100") + self.pages("/history?actor=ada")))
        succeed(self.node.call("POST", "/subjects/ada/erase", {}))
        self.assertEqual({each["actor"] for each in self.pages("/events/player/ada")[0]["events"]}, {"(erased)"})

    def test_plain(self):
        self.begin("plain", (EU,))
        self.scatter()
        self.assertLessEqual(self.fewest("/events/player/ada"), 4)
        self.assert_replay_is_bounded()

    def test_verify_compares_the_rows(self):
        self.begin("compact", (EU,))
        self.post("ada", *(event(f"player/p{n}", increment("/gold", 7), data={"n": n}) for n in range(8)))
        expected = self.pages("/events/player/p7?limit=1")
        wait_for_segments(self.server, "pages")
        self.node.stop()
        for damage in ("event_data SET numbers = '\\x9a9a' WHERE numbers IS NOT NULL", "event_actors SET actor = 'eve'",
                       "event_shapes SET ops = '%9$s'"):
            self.server.query("SET search_path = global_state; UPDATE " + damage, "pages")
            self.assertRegex(self.verify(status=1), "differs from the log|rows of events cannot be read")
            self.verify("--repair")
        self.node.start()
        self.assertEqual(self.pages("/events/player/p7?limit=1"), expected)

    def test_a_time_is_found_without_reading_all_entries(self):
        self.begin("compact", (EU,))

        def donate(count):
            for _ in range(count // 500):
                self.post("ada", *[event("guild/red", increment("/bank"))] * 500)

        donate(3000)
        self.node.stop()  # writes a checkpoint
        self.node.start()
        time.sleep(0.005)
        then = datetime.datetime.now(datetime.timezone.utc).isoformat(timespec="milliseconds")[:23] + "Z"
        time.sleep(0.005)
        for _ in range(520):  # the search index has the times of each 512 records
            self.node.write("crowd/all", increment("/n"))
        donate(3000)
        path = "/state/guild/red?at=" + then
        self.assertEqual(self.read(path)[0]["state"], {"bank": 3000})
        self.assertLessEqual(self.fewest(path, ENTRIES), 5)  # all entries take 24 pages


if __name__ == "__main__":
    unittest.main()
