"""`maxLength` and `maxBytes` limit every way to write a value, and leave existing data writable.

usage: test_sizes.py GLOBALSTATE
"""
import sys
import unittest

from support.builders import assign, increment, op
from support.cluster import Cluster, wait_for
from support.forwarder import Network
from support.players import put_schema, succeed

PROGRAM = sys.argv.pop(1)
WRITES = {"register": lambda value: assign("/f", value), "mvregister": lambda value: assign("/f", value),
          "set": lambda value: op("add", "/f", value=value), "set_rw": lambda value: op("add", "/f", value=value),
          "list": lambda value: op("insert", "/f", index=0, values=["a", value]),
          "log": lambda value: op("append", "/f", values=["a", value])}
LONG = "x" * 30


class OneRegion(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.node = cls.enterClassContext(Cluster(PROGRAM, regions=["eu-west"]))["eu-west"]

    def declare(self, kind, path="/f", **rules):
        self.type = f"{self._testMethodName}.{kind}"
        return put_schema(self.node, self.type, {"fields": {path: {"type": kind, **rules}}}).json

    def expect(self, rule, *ops):
        answer = self.node.patch(self.type + "/a", *ops)
        self.assertEqual((answer.status, [one["rule"] for one in answer.json.get("violations", [])]),
                         (422, [rule]) if rule else (200, []), (self.type, ops, answer))

    def test_values_and_elements(self):
        for kind, write in WRITES.items():
            for rule, limit in (("maxLength", 3), ("maxBytes", 8)):
                self.declare(kind, **{rule: limit})
                self.expect(None, write("äöü"))
                for value in ("äöüx", 123456789, *(() if kind.startswith("set") else ([LONG], [{LONG: 1}]))):
                    self.expect(rule, write(value))
                    answer = self.node.call("PUT", f"/state/{self.type}/a", {"f": [value]})
                    self.assertEqual(answer.json.get("code"), "rule_violated", (kind, value))
                self.expect(None, write(None))

    def test_a_register_with_both_limits_accepts_what_hides_no_long_text(self) -> None:
        self.declare("register", "/f/*", maxLength=4, maxBytes=99)
        for value in (1234567, 0.12345, False, None, [], ["de", "äö"], [100, True, None, ""], [{"a": "bc"}]):
            self.expect(None, assign("/f/a", value))
            self.assertEqual(self.declare("register", "/f/*", maxLength=4, maxBytes=99)["contradicting"], 0)
        for value in (["abcde"], ["abc", "de"], [[LONG]], [{LONG: 1}], [{"a": LONG}], [0] * 5, [""] * 5, [[]] * 5):
            self.expect("maxLength", assign("/f/a", value))
        self.expect("type_mismatch", assign("/f/b", {"a": LONG}))

    def test_values_that_the_state_does_not_show(self):
        self.declare("set_rw", maxLength=3)
        self.expect("maxLength", op("add", "/f", value="a"), op("remove", "/f", value=LONG))
        self.declare("log", maxLength=3, keep=1)
        self.expect("maxLength", op("append", "/f", value=LONG), op("append", "/f", value="a"))
        self.expect("maxLength", op("append", "/f", value=LONG), op("delete", "/f", index=0))

    def test_update_of_a_log_entry(self):
        self.declare("log", maxLength=3)
        self.expect(None, op("append", "/f", value="a"))
        entry, = self.node.call("GET", f"/state/{self.type}/a/entries?path=/f").json["entries"]
        for rule, value in (("maxLength", "four"), ("maxLength", ["a"]), (None, "two")):
            self.expect(rule, op("update", "/f", id=entry["id"], value=value))

    def test_nested_maps(self):
        for pattern, path in (("/f", "/f"), ("/g/*", "/g/ada")):
            self.declare("map", pattern, maxBytes=len('{"a":{"b":"12345"}}'))
            self.expect(None, assign(path + "/a/b", "1"), assign("/g/bob/a/b", "12345"))
            self.expect(None, assign(path + "/a/b", "12345"))
            for one in (assign(path + "/a/b", "123456"), assign(path + "/a/c", {}), increment(path + "/a/n"),
                        op("append", path + "/a/log", value=1), assign(path, {LONG: 1})):
                self.expect("maxBytes", one)
            self.expect("type", assign(path, LONG))
            self.expect(None, assign(path + "/a/c", "12345"), op("unset", path + "/a/b"))
            self.expect(None, op("unset", path[:2]), assign(path + "/a/d", "12345"))

    def test_existing_elements(self):
        for kind in ("set", "set_rw", "list", "log"):
            self.declare(kind)
            self.expect(None, assign("/f", [LONG, "b", "c"]))
            self.assertEqual(self.declare(kind, maxLength=3)["contradicting"], 1)
            self.expect(None, WRITES[kind]("new"))
            self.expect(None if kind.startswith("set") else "maxLength", WRITES[kind](LONG))
            self.expect(None, assign("/f", ["b", "c", LONG]))
            self.expect("maxLength", assign("/f", ["b", LONG, "four"]))
            self.expect("maxLength", assign("/f", ["b", LONG + "x"]))
            self.expect(None, assign("/f", ["b", LONG[1:]]))
            self.expect(None, assign("/f", ["b"]))

    def test_existing_values(self):
        for kind, rule, old, same, worse in (("register", "maxLength", [LONG], [LONG.upper()], [LONG, 1]),
                                             ("register", "maxLength", [9] * 4, [10] * 4, [9] * 5),
                                             ("map", "maxBytes", {"a": LONG}, {"b": LONG}, {"ab": LONG})):
            self.declare(kind)
            self.expect(None, assign("/f", old))
            self.assertEqual(self.declare(kind, **{rule: 3})["contradicting"], 1)
            self.expect(None, assign("/f", same))
            self.expect(rule, assign("/f", worse))


class TwoRegions(unittest.TestCase):
    def test_a_merged_map_and_a_long_value_are_compensated(self):
        """The array is accepted because its region lacks the schema."""
        fields = {"/name": {"type": "register", "maxLength": 3}, "/notes": {"type": "map", "maxBytes": 50}}
        network = Network()
        with Cluster(PROGRAM, regions=["eu-west", "us-east"], network=network) as cluster:
            eu, us = cluster
            cluster.wait_agreed()
            network.cut_all()
            put_schema(eu, "room", {"fields": fields, "onRemoteBreach": "compensate"})
            for name in ("room/a", "room/b"):  # only concurrent writes are examined
                eu.write(name, assign("/notes/eu", LONG))
            us.write("room/a", assign("/name", [LONG]))
            us.write("room/b", assign("/notes/us", LONG))
            network.heal()
            for rule in (b"maxBytes", b"maxLength"):
                wait_for("the compensation", lambda: rule in succeed(us.call("GET", "/violations")).body)
            self.assertEqual(len(us.state("room/b")["notes"]), 1)
            self.assertEqual(us.state("room/a"), {"notes": {"eu": LONG}})


if __name__ == "__main__":
    unittest.main()
