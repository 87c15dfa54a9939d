"""The response to a score or an append omits a state above 64 KiB, unless the request asks for it.

usage: test_omitted_state.py GLOBALSTATE"""
import sys
import unittest

from support.builders import assign, increment, op
from support.cluster import Cluster
from support.players import player, put_schema, succeed

PROGRAM = sys.argv.pop(1)
LIMIT = 64 * 1024
SCORE, APPEND = op("score", "/board", member="ada", by=1), op("append", "/chat", value="hi")
GUARD = op("require", "", exists=True)
# Each kind of field, with the operations that give it about `size` bytes of JSON.
FILLERS = {
    "register": lambda size: [assign("/x", "x" * size)],
    "escapes": lambda size: [assign("/x", "\n" * (size // 2))],
    "floats": lambda size: [assign("/x", [[0.5] * 100] * (size // 402))],
    "map": lambda size: [assign(f"/x/{n:04}", "x" * 90) for n in range(size // 100)],
    "set": lambda size: [op("add", "/x", value=f"{n:097}") for n in range(size // 100)],
    "set_rw": lambda size: [op("create", "/x", type="set_rw"), *FILLERS["set"](size)],
    "list": lambda size: [op("insert", "/x", index=0, values=["x" * 97] * (size // 100))],
    "log": lambda size: [op("append", "/x", values=[{"t": "x" * 91}] * (size // 100))],
    "board": lambda size: [op("score", "/x", member=f"{n:076}", to=1) for n in range(size // 100)]}


class OmittedState(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.node = next(iter(cls.enterClassContext(Cluster(PROGRAM, regions=("eu",)))))

    def patch(self, target, *ops, headers=None, **members):
        return succeed(self.node.call("PATCH", "/state/" + target, {"ops": ops, **members}, headers))

    def assert_omitted(self, response, target, **members):
        whole = self.node.call("GET", "/state/" + target)
        rest = {name: value for name, value in whole.json.items() if name not in ("state", "conflicts", "rights")}
        self.assertEqual((response.status, response.json), (200, {**rest, "stateOmitted": True, **members}))
        self.assertEqual(response.headers["etag"], whole.headers["etag"])

    def test_the_size_of_the_response_decides(self):
        for kind, fill in FILLERS.items():
            with self.subTest(kind):
                self.patch(f"small/{kind}", *fill(LIMIT - 1000))
                self.assertEqual(self.patch(f"small/{kind}", SCORE).json["state"], self.node.state(f"small/{kind}"))
                self.patch(f"large/{kind}", *fill(LIMIT + 1000))
                self.assert_omitted(self.patch(f"large/{kind}", SCORE), f"large/{kind}")

    def test_only_scores_and_appends_omit_it(self):
        self.patch("game/a", assign("/x", "x" * LIMIT), op("create", "/gems", type="bounded_counter", initial=5),
                   {"op": "expire", "inSeconds": 3600})
        best = op("score", "/board", member="bob", max=5)
        for ops in ([APPEND], [SCORE, APPEND], [best], [best], [GUARD, APPEND]):
            self.assert_omitted(self.patch("game/a", *ops), "game/a")
        for ops in ([], [GUARD, increment("/n")], [increment("/n")], [SCORE, increment("/n")],
                    [op("remove", "/board", value="bob")]):
            self.assertEqual(self.patch("game/a", *ops).json["state"], self.node.state("game/a"))

    def test_preferences_and_fields(self):
        self.patch("game/b", assign("/x", "x" * LIMIT))
        asked = self.patch("game/b", SCORE, headers={"Prefer": "deadline=60000, return=representation"})
        self.assertEqual(asked.json, self.node.call("GET", "/state/game/b").json)
        self.assertEqual(self.patch("game/b?fields=/chat", APPEND).json["state"], {"chat": ["hi"]})
        for _ in range(2):
            minimal = self.patch("game/b", SCORE, headers={"Prefer": "return=minimal", "Idempotency-Key": "m"})
            self.assertEqual((minimal.status, minimal.body), (204, b""))

    def test_repeated_writes(self):
        put_schema(self.node, "homed", {"writes": "home"})
        for target in ("homed/c", "game/c"):
            self.patch(target, assign("/x", "x" * LIMIT))
        for is_repeated in (False, True):
            self.assert_omitted(self.patch("homed/c", APPEND, once="hello"), "homed/c", alreadyApplied=is_repeated)
        for _ in range(2):
            response = self.patch("game/c", APPEND, headers={"Idempotency-Key": "k"})
            self.assert_omitted(response, "game/c")
        self.assertEqual(response.headers["idempotency-replayed"], "true")
        asked = self.patch("game/c", APPEND, headers={"Idempotency-Key": "k", "Prefer": "return=representation"})
        self.assertEqual(asked.json["state"]["chat"], ["hi"])

    def test_players(self):
        put_schema(self.node, "guild", {
            "fields": {"/members": {"type": "set"}, "/guests": {"type": "set"}, "/chat": {"type": "log"}},
            "access": {"read": ["/members"],
                       "write": {"/chat": {"who": ["/members", "/guests"], "ops": ["append"]}}}})
        self.patch("guild/g", assign("/x", "x" * LIMIT), op("add", "/members", value="ada"),
                   op("add", "/guests", value="bob"))
        for _ in range(2):
            member, guest = (self.node.patch("guild/g", APPEND, bearer=player(name), headers={"Idempotency-Key": name})
                             for name in ("ada", "bob"))
            self.assertEqual((member.status, member.json["stateOmitted"], "state" in member.json), (200, True, False))
            self.assertEqual((guest.status, guest.body, guest.headers.get("etag")), (204, b"", None))


if __name__ == "__main__":
    unittest.main()
