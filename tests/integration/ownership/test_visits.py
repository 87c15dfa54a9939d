"""Plays the visits of docs/game-servers.md on three PostgreSQL regions. Each request and response must also fit the
OpenAPI document for game servers.

usage: test_visits.py GLOBALSTATE [TEST…]"""
import sys
import unittest
from typing import Any, Optional

from support import visits
from support.builders import Json
from support.cluster import Node
from support.json_schema import Schema


class Visits(visits.Visits):
    program = sys.argv.pop(1)
    document: Json

    @classmethod
    def setUpClass(cls) -> None:
        super().setUpClass()
        cls.document = cls.cluster["eu-west"].call("GET", "/openapi/game-servers.json", bearer="").json

    def call(self, node: Node, method: str, target: str, headers: visits.Headers, body: Optional[Json]) -> visits.Reply:
        operation = self.document["paths"]["/state/{type}/{id}"][method.lower()]

        def check(holder: Json, value: Any) -> Any:
            content, = holder["content"].values()
            Schema(self.document).check(content["schema"], value)
            return value

        if body is not None:
            check(operation["requestBody"], body)
        try:
            response = node.call(method, "/state/hero/" + target, body, headers, visits.SERVER_TOKEN)
        except EOFError as error:
            raise ConnectionError from error
        described = operation["responses"]["default" if response.status >= 400 else str(response.status)]
        return response.status, check(described, response.json) if response.body else {}

    def patch(self, node: Node, player: str, headers: visits.Headers, body: Json) -> visits.Reply:
        return self.call(node, "PATCH", player, headers, body)

    def get_newest(self, node: Node, player: str) -> visits.Reply:
        return self.call(node, "GET", player + "?newest=true", {}, None)


if __name__ == "__main__":
    unittest.main()
