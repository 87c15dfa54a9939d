"""What the tests of player tokens share."""
import hashlib
import json

from support.http_client import token
from support.websocket import WebSocket


def player(sub, **claims):
    return token(sub, "player", **claims)


def player_id(sub):
    return "pl_" + hashlib.sha256(sub.encode()).hexdigest()[:32]


def succeed(response):
    assert 200 <= response.status < 300, response
    return response


def put_schema(node, type, schema):
    return succeed(node.call("PUT", "/schema/" + type, schema))


def patch(node, aggregate, *ops, **more):
    return succeed(node.patch(aggregate, *ops, **more))


def commit_together(node, aggregate, *events):
    """Each event is a list of operations. No reader can see a state between them."""
    type, id = aggregate.split("/")
    return succeed(node.call("POST", "/events", {"atomic": True, "events": [
        {"aggregateType": type, "aggregateId": id, "eventType": "changed", "ops": ops} for ops in events]}))


def listen(node, sub, *aggregates, **more):
    """A new connection with the live query "q"."""
    socket = WebSocket(node.http_port, player(sub), timeout=60)
    socket.subscribe("q", *aggregates, **more)
    return socket


def receive_until(socket, wanted):
    """All messages up to the first whose JSON contains one of the texts."""
    messages = [socket.receive()]
    while not any(text in json.dumps(messages[-1]) for text in wanted):
        messages.append(socket.receive())
    return messages
