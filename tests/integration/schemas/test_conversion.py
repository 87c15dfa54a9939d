"""A register that becomes a counter, and the amounts that removals show in SQL.

usage: test_conversion.py GLOBALSTATE
"""
import json
import re
import sys
import unittest
from pathlib import Path

from support.builders import assign, op
from support.cluster import Cluster, assert_replicated, wait_for, wait_replicated
from support.forwarder import Network
from support.postgres import Postgres

PROGRAM = sys.argv.pop(1)
EU, US = "eu-west", "us-east"
QUERIES = Path(__file__).resolve().parents[3] / "sql/QUERIES.md"


def increment(path, by, **members):
    return op("increment", path, by=by, **members)


class Amounts(unittest.TestCase):
    """Each test has the aggregate type of its name."""

    @classmethod
    def setUpClass(cls):
        cls.server, cls.network = cls.enterClassContext(Postgres()), Network()
        cls.addClassCleanup(cls.network.close)
        cls.cluster = cls.enterClassContext(Cluster(PROGRAM, regions=(EU, US), network=cls.network, start=False))
        cls.eu, cls.us = cls.cluster[EU], cls.cluster[US]
        cls.eu.extra["DATABASE_URL"] = cls.server.url(socket=True)
        cls.cluster.start()
        cls.cluster.wait_linked()

    def setUp(self):
        self.type = self.id().rsplit(".test_", 1)[1]
        self.ada = self.type + "/ada"

    def ok(self, *request, node=None):
        response = (node or self.eu).call_linked(*request)
        self.assertIn(response.status, (200, 201, 204), response)
        return response.json if response.body else None

    def declare(self, fields, **members):
        self.ok("PUT", "/schema/" + self.type, {"fields": fields, **members})
        wait_replicated(self.eu, self.us)

    def write(self, *ops, id="ada", node=None):
        """Returns the event's id."""
        return self.ok("POST", "/events", {"eventType": "played", "aggregateType": self.type, "aggregateId": id,
                                           "ops": ops}, node=node)["eventId"]

    def heal(self):
        self.network.heal()
        self.cluster.wait_linked()
        wait_replicated(self.eu, self.us)

    def assert_sums(self, expected):
        """The manual's sources and sinks add up to these amounts, by path."""
        wait_replicated(self.eu, self.us)
        wait_for("the event rows", lambda: self.server.query(
            "SELECT (SELECT max(position) FROM global_state.delta_log) - position FROM global_state.projection")
            == [["0"]])
        query = re.search(r"sources and sinks.*?\n(.*?;)", QUERIES.read_text(encoding="utf-8"), re.S)[1]
        query = "SET search_path = global_state;" + query.replace("'player'", f"'{self.type}'")
        self.assertEqual({path: sum(int(amount) for _, amount in self.server.query(query.replace("/gold", path)))
                          for path in expected}, expected)

    def test_separated_regions_convert_once(self):
        self.write(assign("/level", 40), assign("/stats", {"wins": 7.0, "rank": "gold"}))
        self.declare({"/level": {"type": "counter", "maxGain": {"by": 5, "perSeconds": 3600}},
                      "/stats/*": {"type": "counter"}}, onRemoteBreach="compensate")
        self.network.cut(EU, US)
        self.write(increment("/level", 1), increment("/level", 1))
        self.write(op("unset", "/level"), assign("/level", 40), node=self.us)
        self.heal()
        self.write(increment("/level", 3), node=self.us)
        self.assertEqual(self.us.patch(self.ada, increment("/level", 1)).json["code"], "rule_violated")
        self.assertEqual(self.us.patch(self.ada, increment("/stats/rank", 1)).json["code"], "type_mismatch")
        self.write(op("unset", "/stats/rank"), increment("/stats/wins", 1, once="final"))
        assert_replicated(self.ada, {"level": 45, "stats": {"wins": 8}}, self.eu, self.us)
        self.assertEqual(self.ok("GET", "/violations?type=" + self.type)["items"], [])

    def test_an_action_converts(self):
        self.write(assign("/level", 40))
        self.declare({"/level": {"type": "counter"}})
        self.ok("PUT", "/actions/level_up", {"source": f"""function run(ctx)
            local level = ctx.read("{self.type}", "ada").level
            ctx.change("{self.type}", "ada", {{{{op = "increment", path = "/level", by = 1}}}})
            return level end"""})
        self.assertEqual([self.ok("POST", "/actions/level_up", {})["result"] for _ in range(2)], [40, 41])
        self.assert_sums({"/level": 42})

    def test_a_field_is_converted_again(self):
        for level in (40, 7):
            self.declare({})
            self.write(op("unset", "/level"), assign("/level", level))
            self.declare({"/level": {"type": "counter"}})
            self.write(increment("/level", 1))
            self.assertEqual(self.eu.state(self.ada), {"level": level + 1})

    def test_a_rollback_keeps_the_converted_number(self):
        self.write(assign("/level", 40))
        self.declare({"/level": {"type": "counter"}})
        first, second = self.write(increment("/level", 1)), self.write(increment("/level", 10))
        for event, level in ((first, 50), (second, 40)):
            response = self.ok("POST", "/rollback", {"events": [event]})
            self.assertNotIn("type_changed", json.dumps(response))
            self.assertEqual(self.eu.state(self.ada), {"level": level})
        self.assert_sums({"/level": 40})

    def test_every_removal_shows_its_amounts(self):
        self.declare({"/gems": {"type": "bounded_counter", "min": 0}})
        for name in ("ada", "bob", "eve", "kim", "lee"):
            self.write(increment("/gold", 100), increment("/gold", 20, once="daily-1"), increment("/bag/rope", 3),
                       increment("/gems", 5), assign("/name", name), id=name)
        wait_replicated(self.eu, self.us)
        self.write(increment("/gold", -30), node=self.us)
        wait_replicated(self.eu, self.us)
        self.ok("DELETE", "/state/" + self.ada)
        self.ok("DELETE", f"/state/{self.type}/lee")
        self.ok("POST", f"/state/{self.type}/lee/rollback", {"toVersion": 1})
        self.write(increment("/gold", 1), op("unset", "/gold"), assign("/bag", {"sword": 1}), id="bob")
        self.ok("PUT", f"/state/{self.type}/eve", {"name": "eve", "gems": 5})
        self.write({"op": "expire", "inSeconds": 1}, id="kim")
        wait_for("the deletion", lambda: any(row["eventType"] == "gs.expired" for row in self.ok(
            "GET", f"/events/{self.type}/kim")["events"]))
        self.assert_sums({"/gold": 120, "/bag/rope": 3, "/gems": 15})

    def test_a_removal_omits_what_was_canceled_before(self):
        self.write(increment("/gold", 100))
        self.ok("POST", "/rollback", {"events": [self.write(increment("/gold", 9000))]})
        self.write(increment("/gold", 50), id="bob")
        wait_replicated(self.eu, self.us)
        self.network.cut(EU, US)
        self.write(op("unset", "/gold"), id="bob", node=self.us)
        self.write(increment("/gold", 5), id="bob")
        self.heal()
        self.assert_sums({"/gold": 105})
        deletions = [self.write(op("unset", ""), id=name, node=self.us) for name in ("ada", "bob")]
        self.assert_sums({"/gold": 0})
        deletion = self.ok("GET", f"/events/{self.ada}?order=desc")["events"][0]
        self.assertEqual((deletion["ops"], deletion.get("attempts")), ([op("unset", "")], None))
        self.ok("POST", "/rollback", {"events": deletions})
        self.assertEqual([self.eu.state(f"{self.type}/{name}")["gold"] for name in ("ada", "bob")], [100, 5])
        self.assert_sums({"/gold": 105})


if __name__ == "__main__":
    unittest.main(verbosity=2)
