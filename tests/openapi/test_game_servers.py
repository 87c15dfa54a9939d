"""The OpenAPI document for game servers suits generators, and describes the requests and responses of a real node.

usage: test_game_servers.py GLOBALSTATE"""
import re
import sys
import unittest
from collections.abc import Iterator
from typing import Any

from support.builders import Json, change, event, increment, op, patch, transaction
from support.cluster import Cluster, Node
from support.json_schema import Schema, resolve

PROGRAM = sys.argv.pop(1)
GOLD = increment("/gold", 5)
CALLS: list[tuple[str, str, Any, int]] = [
    ("PUT", "/state/hero/ada", {"name": "Ada"}, 201),
    ("PATCH", "/state/hero/ada", patch(op("score", "/board", member="bob", to=7)), 200),
    ("PATCH", "/state/hero/ada", patch(GOLD, once="first"), 200),
    ("PATCH", "/state/hero/ada", patch(op("require", "/gold", min=9, reason="poor")), 422),
    ("POST", "/state/hero", {"name": "Bob"}, 201),
    ("POST", "/events", event("hero/ada", GOLD), 201),
    ("POST", "/events", event("hero/ada", GOLD, once="first"), 200),
    ("POST", "/events", transaction(change("hero/ada", GOLD), change("hero/bob", GOLD)), 201),
    ("POST", "/events", {"events": [event("hero/ada", GOLD), event("hero/ada", GOLD, expectedVersion=1)]}, 207),
    ("POST", "/actions/greet", {"name": "Ada"}, 200),
    ("POST", "/state/read", {"aggregates": [{"type": "hero", "id": "ada"}, {"type": "hero", "id": "none"}]}, 200),
    ("GET", "/state/hero/ada", None, 200),
    ("GET", "/state/hero/ada?atVersion=1", None, 200),
    ("GET", "/state/hero/ada/entries?path=/board&top=1", None, 200),
    ("GET", "/state/hero", None, 200),
    ("GET", "/events/hero/ada", None, 200),
    ("GET", "/me", None, 200),
    ("DELETE", "/state/hero/ada", None, 204),
    ("PATCH", "/state/hero/ada", patch(GOLD, once="first"), 200)]


class GameServers(unittest.TestCase):
    node: Node
    document: Json
    operations: dict[tuple[str, str], Json]

    @classmethod
    def setUpClass(cls) -> None:
        cls.node, = cls.enterClassContext(Cluster(PROGRAM, regions=["eu-west"]))
        cls.document = cls.node.call("GET", "/openapi/game-servers.json", bearer="").json
        cls.operations = {(method.upper(), path): operation for path, item in cls.document["paths"].items()
                          for method, operation in item.items()}

    def schemas_in(self, schema: Json) -> Iterator[Json]:
        schema = resolve(self.document, schema)
        yield schema
        members = [*schema.get("properties", {}).values(), *schema.get("allOf", ()), *schema.get("oneOf", ())]
        for member in (*members, schema.get("items"), schema.get("additionalProperties")):
            if isinstance(member, dict):
                yield from self.schemas_in(member)

    def close(self, value: Any) -> Any:
        """A copy of the document that rejects undeclared members, to find those that the derivation has lost."""
        if not isinstance(value, dict):
            return [self.close(item) for item in value] if isinstance(value, list) else value
        closed = {"additionalProperties": False} if "properties" in value else {}
        return closed | {name: self.close(member) for name, member in value.items()}

    def test_it_is_small(self) -> None:
        self.assertLess(len(self.node.call("GET", "/openapi/game-servers.json").body), 100_000)

    def test_responses_are_open_and_have_one_schema(self) -> None:
        for where, operation in self.operations.items():
            bodies = {status: content["schema"] for status, response in operation["responses"].items()
                      for content in response.get("content", {}).values()}
            self.assertLessEqual(len({str(body) for status, body in bodies.items() if status != "default"}), 1, where)
            for schema in (each for body in bodies.values() for each in self.schemas_in(body)):
                self.assertFalse({"oneOf", "anyOf", "enum", "pattern", "maximum", "maxItems"} & set(schema), where)
                self.assertIsNot(schema.get("additionalProperties"), False, where)

    def test_each_kind_of_op_has_its_own_schema(self) -> None:
        full = self.node.call("GET", "/openapi.json").json["components"]["schemas"]["Op"]["discriminator"]["mapping"]
        union = self.document["components"]["schemas"]["Op"]
        mapping = union["discriminator"]["mapping"]
        self.assertEqual(set(mapping), set(full) - {"draw", "takeover"})
        self.assertEqual([each["$ref"] for each in union["oneOf"]], list(mapping.values()))
        for name, target in mapping.items():
            self.assertEqual(resolve(self.document, {"$ref": target})["properties"]["op"]["enum"], [name])

    def test_it_describes_every_member_that_the_node_sends(self) -> None:
        self.node.call("PUT", "/actions/greet", {"source": "function run(ctx, args) return args.name end"})
        validator, called = Schema(self.close(self.document)), set()
        for method, target, body, status in CALLS:
            key = min((key for key in self.operations if key[0] == method
                       and re.fullmatch(re.sub(r"\{\w+\}", "[^/]+", key[1]), target.partition("?")[0])),
                      key=lambda key: key[1].count("{"))
            called.add(key)
            operation, response = self.operations[key], self.node.call(method, target, body)
            self.assertEqual(response.status, status, response)
            if body is not None:
                validator.check(operation["requestBody"]["content"]["application/json"]["schema"], body, target)
            content = operation["responses"][str(status) if status < 400 else "default"].get("content")
            self.assertEqual(content is None, not response.body, target)
            if content is not None:
                validator.check(content[response.headers["content-type"]]["schema"], response.json, target)
        self.assertEqual(called, set(self.operations))


if __name__ == "__main__":
    unittest.main()
