"""A player token is rejected by every operation and query parameter of the API that is not listed here.

The operations come from the served OpenAPI document, and the schema allows the player as much as a schema can.
usage: test_players.py GLOBALSTATE
"""
import re
import sys
import unittest

from support.builders import op
from support.cluster import Cluster
from support.contract import Contract
from support.players import patch, player, put_schema
from support.websocket import WebSocket

PROGRAM = sys.argv.pop(1)
ENTRIES = {"path", "from", "limit", "top", "around", "n", "members", "minScore", "maxScore", "last", "order", "cursor",
           "since", "separator"}
# The operations that players may call: their query parameters, and the query and body of a successful request.
ALLOWED = {
    "getState": ({"fields", "outline"}, "", None),
    "getEntries": (ENTRIES, "?path=/friends", None),
    "readStates": ({"fields", "outline"}, "", {"aggregates": [{"type": "player", "id": "ada"}]}),
    "patchState": ({"fields", "replayOnly"}, "", {"ops": [op("set", "/name", value="Ada")]}),
    "callAction": ({"replayOnly"}, "", {}),
    "getMe": (set(), "", None),
    "postStreamTicket": (set(), "", None),
}


def path_of(operation):
    return re.sub(r"\{(\w+)\}", lambda name: "player" if name[1] == "type" else "ada", operation.path)


class Players(unittest.TestCase):
    def test_every_operation(self):
        node = self.enterContext(Cluster(PROGRAM, regions=["eu-west"], GS_RATE_PLAYER="0"))["eu-west"]
        put_schema(node, "player", {"access": {"read": ["*"], "write": {"": {"who": ["*"], "ops": ["set", "unset"]}}}})
        patch(node, "player/ada", op("add", "/friends", value="bob"))
        node.call("PUT", "/actions/ada", {"players": True, "source": "function run(ctx) ctx.create('t', {n = 1}) end"})
        contract, bearer = Contract(node.call("GET", "/openapi.json").json), player("ada")
        socket = self.enterContext(WebSocket(node.http_port, bearer))

        def status(operation, query, body):
            method, target = operation.method.upper(), path_of(operation) + query
            response = node.call(method, target, body, bearer=bearer)
            contract.check(method, target, response)
            self.assertIn(socket.call(method, target, body)["status"], (response.status, 404), target)
            if response.status < 300 and response.body:  # a new member must be allowed, or be listed here
                full = node.call(method, target, body).json
                self.assertEqual(set(response.json) - {"playerId"}, set(full) - {"conflicts", "rights", "scopes"},
                                 target)
            return response.status

        guarded = [operation for operation in contract.operations if operation.scope]
        self.assertEqual({each.id.removesuffix("Head") for each in guarded if "x-players" in each.raw}, set(ALLOWED))
        for operation in guarded:
            with self.subTest(operation.id):
                if operation.id.removesuffix("Head") not in ALLOWED:
                    self.assertEqual(status(operation, "", operation.examples()[0]), 403)
                    continue
                names, query, body = ALLOWED[operation.id.removesuffix("Head")]
                self.assertIn(status(operation, query, body), (200, 201))
                self.assertIn(status(operation, f"{query}{'&' if query else '?'}shard=0", body), (200, 201))
                others = {each["name"] for each in operation.parameters if each["in"] == "query"} - names - {"shard"}
                for name in others:
                    self.assertEqual(status(operation, f"{query}{'&' if query else '?'}{name}=1", body), 403, name)
        self.assertEqual(node.state("player/ada"), {"friends": ["bob"], "name": "Ada"})


if __name__ == "__main__":
    unittest.main()
