"""A thousand calls wait for other regions' confirmations at once, and other requests are served meanwhile.

tests/unit/test_core_waits.c covers their order, their deadlines and the limit on their memory.

usage: test_confirmations.py GLOBALSTATE"""
import contextlib
import json
import select
import sys
import unittest
from typing import Any

from support.builders import increment, patch
from support.calls import define
from support.cluster import REGIONS, Cluster, Node
from support.forwarder import Network
from support.http_client import Connection, token
from support.players import player, succeed
from support.waits import wait_for_progress
from support.websocket import WebSocket

PROGRAM = sys.argv.pop(1)
EU, US, AP = REGIONS
WAITING = 'gs_commands_waiting{reason="stored_in"}'
ROUNDS, GROUP = 25, 10  # each round sends four groups of calls
GOLD = patch(increment("/gold"))


def send(node: Node, method: str, path: str, body: Any, headers: dict[str, str], bearer: str) -> Connection:
    text = json.dumps(body)
    fields = {"Host": f"127.0.0.1:{node.http_port}", "Authorization": "Bearer " + bearer,
              "Content-Type": "application/json", "Content-Length": str(len(text)), **headers}
    connection = Connection(node.http_port, timeout=60)
    connection.send("\r\n".join([f"{method} {path} HTTP/1.1", *map(": ".join, fields.items()), "", text]).encode())
    return connection


class Confirmations(unittest.TestCase):
    def test_a_thousand_calls_wait(self) -> None:
        """The node has 24 slots for HTTP requests, of which players may fill 18. Every fifth round needs the region
        that stays cut off."""
        network = Network()
        with Cluster(PROGRAM, network=network) as cluster, contextlib.ExitStack() as stack:
            eu = cluster[EU]
            cluster.wait_linked()
            buy = define(eu, "ctx.change('vault', 'v', {add('/gold', 1)})", players=True, storedIn=2)
            plain = define(eu, "ctx.change('vault', 'plain', {add('/gold', 1)})", players=True)
            cluster.wait_converged()
            network.isolate(AP)
            network.pause_one_way(US, EU)

            connections: dict[int, list[Connection]] = {2: [], 3: []}
            sockets: dict[int, list[WebSocket]] = {2: [], 3: []}
            responded = select.poll()
            for turn in range(ROUNDS):
                regions = 3 if turn % 5 == 0 else 2
                of_server = {"Wait": "10000", "Stored-In": str(regions)}
                of_player = of_server if regions == 3 else {"Wait": "10000"}
                for bearer, call in ((token(), ("PATCH", "/state/vault/v", GOLD, of_server)),
                                     (player(f"http{turn}"), ("POST", buy, {}, of_player))):
                    connections[regions] += [stack.enter_context(send(eu, *call, bearer)) for _ in range(GROUP)]
                for bearer, headers in ((token(), of_server), (player(f"socket{turn}"), of_player)):
                    sockets[regions].append(stack.enter_context(WebSocket(eu.http_port, bearer, timeout=60)))
                    sockets[regions][-1].send_requests(*[("POST", buy, {}, headers)] * GROUP)
                for connection in connections[regions][-2 * GROUP:]:
                    responded.register(connection.socket, select.POLLIN)
                sent = {"gold": 4 * GROUP * (turn + 1)}
                wait_for_progress("the commits", lambda: responded.poll(0) or eu.state("vault/v") == sent, every=0.005)
                self.assertEqual(responded.poll(0), [], f"a call has its response in round {turn}")
            wait_for_progress("all calls wait", lambda: eu.metric(WAITING) == 1000)

            def collect(regions: int) -> set[tuple[Any, ...]]:
                answers = [connection.read() for connection in connections[regions]]
                responses = [socket.response() for socket in sockets[regions] for _ in range(GROUP)]
                return {(status, body.get("code"), body.get("storedIn")) for status, body in (
                    *((answer.status, answer.json) for answer in answers),
                    *((response["status"], response["body"]) for response in responses))}

            succeed(eu.call("PATCH", "/state/vault/plain", GOLD))
            succeed(eu.call("POST", plain, {}, None, player("ada")))
            network.link(EU, US).heal()
            self.assertEqual(collect(2), {(200, None, None)})
            self.assertEqual(cluster[US].state("vault/v"), {"gold": 1000})
            # A player's failed call does not reveal the number of regions.
            self.assertEqual(collect(3), {(504, "not_yet_stored", 2), (504, "not_yet_stored", None)})


if __name__ == "__main__":
    unittest.main()
