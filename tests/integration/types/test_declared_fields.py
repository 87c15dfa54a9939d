"""A declared map holds only a map, `required` applies to each entry, and `maxLength` implies a string.

usage: test_declared_fields.py GLOBALSTATE
"""
import sys
import unittest

from support.builders import assign, op
from support.cluster import Cluster
from support.players import patch, put_schema, succeed

PROGRAM = sys.argv.pop(1)
COUNTER = {"type": "counter"}
BAGS = {"implied": {"/bag/*": COUNTER}, "explicit": {"/bag": {"type": "map"}},
        "bounded": {"/bag/*": {"type": "bounded_counter"}}}
POTION = op("increment", "/bag/potion", by=1)


class DeclaredFields(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.node = cls.enterClassContext(Cluster(PROGRAM, ["eu-west"]))["eu-west"]
        succeed(cls.node.call("PUT", "/actions/store", {"source": """function run(ctx, args)
            if args.bag == nil then
                return ctx.change(args.type, args.id, {{op='set', path='/bag', value=json.null}})
            end
            ctx.change(args.type, args.id, {{op='set', path='/bag', value=args.bag}}) end"""}))

    def writers(self, kind):
        """Each way to give /bag a value. `n` keeps the aggregate in existence."""
        def event(id, ops):
            return self.node.call("POST", "/events", {"aggregateType": kind, "aggregateId": id, "eventType": "e",
                                                      "ops": ops})

        return (lambda id, bag: self.node.patch(f"{kind}/{id}", assign("/bag", bag)),
                lambda id, bag: self.node.call("PUT", f"/state/{kind}/{id}", {"n": 1, "bag": bag}),
                lambda id, bag: event(id, [assign("", {"n": 1, "bag": bag})]),
                lambda id, bag: self.node.call("POST", "/actions/store", {"type": kind, "id": id, "bag": bag}))

    def test_null_removes_a_map_and_other_values_are_rejected(self):
        for kind, fields in BAGS.items():
            put_schema(self.node, kind, {"fields": fields})
            for number, write in enumerate(self.writers(kind)):
                for id, start in (f"none{number}", {"n": 1}), (f"some{number}", {"n": 1, "bag": {"sword": 0}}):
                    succeed(self.node.call("PUT", f"/state/{kind}/{id}", start))
                    for value in 5, "", False, *[[], [1]] * (number < 3):  # in Lua, a table can be a map
                        self.assertIn(write(id, value).json.get("code"), ("rule_violated", "type_mismatch"),
                                      (kind, id, value))
                    succeed(write(id, None))
                    self.assertEqual(self.node.state(f"{kind}/{id}"), {"n": 1}, (kind, id))
            self.assertGreaterEqual(self.node.patch(f"{kind}/new", op("increment", "/bag", by=1)).status, 400)

    def test_nested_maps(self):
        put_schema(self.node, "nested", {"fields": {"/heroes/*/bag/*": COUNTER}})
        patch(self.node, "nested/a", assign("/heroes", {"x": None, "y": {"bag": None, "note": None}}))
        self.assertEqual(self.node.state("nested/a"), {"heroes": {"y": {"note": None}}})
        self.assertEqual(self.node.patch("nested/a", assign("/heroes/x", 5)).status, 422)

    def test_a_stored_null_gives_way(self):
        for kind, fields in BAGS.items():
            kind = "old-" + kind
            for id in "abc":
                patch(self.node, f"{kind}/{id}", assign("/bag", None), assign("/n", 1))
            self.assertEqual(put_schema(self.node, kind, {"fields": fields}).json["contradicting"], 3)
            patch(self.node, kind + "/a", POTION)
            patch(self.node, kind + "/b", POTION, op("increment", "/bag/sword", by=2), once="gift")
            self.assertGreaterEqual(self.node.patch(kind + "/c", assign("/bag", 5)).status, 400)
            self.assertEqual([self.node.state(f"{kind}/{id}")["bag"] for id in "abc"],
                             [{"potion": 1}, {"potion": 1, "sword": 2}, None])

    def test_an_empty_array_gives_way_and_another_value_names_its_remedy(self):
        for kind, fields in BAGS.items():
            kind = "older-" + kind
            for id, bag in ("a", []), ("b", 5), ("c", [1]):
                patch(self.node, f"{kind}/{id}", assign("/bag", bag))
            put_schema(self.node, kind, {"fields": fields})
            for id in "bc":
                self.assertIn("unset the field first", self.node.patch(f"{kind}/{id}", POTION).json["detail"])
            patch(self.node, kind + "/a", POTION)
            patch(self.node, kind + "/b", op("unset", "/bag"), POTION)
            patch(self.node, kind + "/c", assign("/bag", {}), POTION)
            self.assertEqual([self.node.state(f"{kind}/{id}") for id in "abc"], [{"bag": {"potion": 1}}] * 3)

    def test_each_entry_has_its_required_fields(self):
        patch(self.node, "guild/old", assign("/members/ada/note", 1))
        answer = put_schema(self.node, "guild", {"fields": {"/members/*/rank": {"type": "register", "required": True}}})
        self.assertEqual(answer.json["contradicting"], 1)
        patch(self.node, "guild/old", assign("/members/ada/note", 2))
        patch(self.node, "guild/g", assign("/members", {"ada": {"rank": 1}, "bob": {"rank": 2, "note": 1}}))
        for change in (assign("/members/cyd/note", 1), assign("/members/cyd", {}), op("unset", "/members/bob/rank"),
                       assign("/members/bob", {"note": 1})):
            broken, = self.node.patch("guild/g", change).json["violations"]
            self.assertEqual((broken["rule"], broken["path"][-5:]), ("required", "/rank"))
        patch(self.node, "guild/g", assign("/members/cyd/note", 1), assign("/members/cyd/rank", 3))
        patch(self.node, "guild/g", op("unset", "/members/bob"))
        succeed(self.node.call("PUT", "/state/guild/g", {"members": {"ada": {"rank": 1}}}))
        patch(self.node, "guild/g", op("unset", "/members"))

    def test_max_length_implies_a_string(self):
        put_schema(self.node, "named", {"fields": {"/name": {"type": "register", "maxLength": 3},
                                                   "/any": {"type": "register", "maxLength": 3, "maxBytes": 9}}})
        for value, status in (12345, 422), (True, 422), (["a"], 422), ("abcd", 422), (None, 200), ("abc", 200):
            self.assertEqual(self.node.patch("named/a", assign("/name", value)).status // 100, status // 100, value)
        patch(self.node, "named/a", assign("/any", 12345))


if __name__ == "__main__":
    unittest.main()
