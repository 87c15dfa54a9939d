"""Plays the guide for game servers with a generated client, which test_python_client.py puts on the search path.

usage: python_client_cases.py GLOBALSTATE [TEST…]"""
import sys
import unittest
from collections.abc import Callable
from typing import Any

from azure.core import MatchConditions
from azure.core.exceptions import HttpResponseError, ServiceRequestError, ServiceResponseError
from globalstate import GlobalStateClient, models

from support import visits
from support.builders import Json
from support.cluster import Node
from support.players import succeed


def connect(node: Node) -> GlobalStateClient:
    return GlobalStateClient(endpoint=f"http://127.0.0.1:{node.http_port}", retry_total=0, use_env_settings=False,
                             headers={"Authorization": "Bearer " + visits.SERVER_TOKEN})


def attempt(node: Node, call: Callable[..., Any]) -> visits.Reply:
    """Adapts a call to the retry loop."""
    try:
        with connect(node) as client:
            status, body = call(client, cls=lambda exchange, body, _: (exchange.http_response.status_code, body))
            return status, {} if body is None else body.as_dict()
    except (ServiceRequestError, ServiceResponseError) as error:
        raise ConnectionError from error
    except HttpResponseError as error:
        return error.status_code, error.response.json()


class Visits(visits.Visits):
    program = sys.argv.pop(1)

    def patch(self, node: Node, player: str, headers: visits.Headers, body: Json) -> visits.Reply:
        ops = [getattr(models, "Op" + op["op"].capitalize())(**{name: op[name] for name in op if name != "op"})
               for op in body["ops"]]
        options = {name.lower().replace("-", "_"): int(value) if name in ("Wait", "Stored-In") else value
                   for name, value in headers.items()}
        return attempt(node, lambda client, cls: client.patch_state("hero", player, models.Patch(ops=ops), cls=cls,
                                                                    **options))

    def get_newest(self, node: Node, player: str) -> visits.Reply:
        return attempt(node, lambda client, cls: client.get_state("hero", player, newest="true", cls=cls))

    def test_every_operation_has_typed_results(self) -> None:
        client, large = self.enterContext(connect(self.eu)), 2 ** 63 - 1
        succeed(self.eu.call("PUT", "/actions/echo", {"source": "function run(ctx, args) return args.text end"}))
        self.assertEqual(client.call_action("echo", {"text": "hi"}).result, "hi")
        self.assertEqual(client.get_me().subject, "game-server")
        self.assertEqual(client.put_state("guild", "red", {"steamId": large}).state, {"steamId": large})
        created = client.create_state("guild", {"name": "Blue"}, prefix="z").aggregate_id
        ops = [models.OpAdd(path="/tags", value="a"), models.OpAdd(path="/tags", value="b"),
               models.OpRemove(path="/tags", value="a"), models.OpScore(path="/board", member="ada", to=large)]
        written = client.post_events(models.NewEvents(aggregate_type="guild", aggregate_id="red", event_type="won",
                                                      ops=ops))
        self.assertEqual((written.version, len(written.ops)), (2, 4))
        batch = client.post_events(models.NewEvents(events=[
            models.BatchedEvent(event_type="joined", changes=[models.NewChange(
                aggregate_type="guild", aggregate_id="red", expected_version=version,
                ops=[models.OpIncrement(path="/size", by=1)])]) for version in (2, 2)]))
        self.assertEqual((batch.events[0].changes[0].version, batch.events[1].error.code), (3, "version_conflict"))
        self.assertEqual(client.get_state("guild", "red").state["tags"], ["b"])
        self.assertEqual(client.get_state("guild", "red", at_version=1).current_version, 3)
        self.assertEqual(client.get_entries("guild", "red", path="/board", top=1).entries[0].score, large)
        self.assertEqual([each.version for each in client.get_history("guild", "red").events], [1, 2, 3])
        self.assertEqual([each.aggregate_id for each in client.list_states("guild").items_property], ["red", created])
        with self.assertRaises(HttpResponseError) as caught:
            client.put_state("guild", "red", {}, etag="*", match_condition=MatchConditions.IfMissing)
        self.assertEqual(caught.exception.response.json()["code"], "precondition_failed")
        self.assertIsNone(client.delete_state("guild", created))
        found = client.read_states(models.StateRead(aggregates=[models.StateKey(type="guild", id=name)
                                                                for name in ("red", created)])).items_property
        self.assertEqual((found[0].version, found[1]), (3, None))


if __name__ == "__main__":
    unittest.main()
