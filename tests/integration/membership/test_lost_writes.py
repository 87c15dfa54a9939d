"""Every region lists the writes that a suspension has lost, and support can repeat them in any region.

usage: test_lost_writes.py GLOBALSTATE
"""
import json
import os
import re
import shutil
import sys
import unittest
from typing import Any

from support.builders import Json, assign, event, increment
from support.cluster import Cluster, Node, assert_replicated
from support.forwarder import Network
from support.http_client import token
from support.players import player, put_schema, succeed
from support.waits import wait_for, wait_for_progress

PROGRAM = sys.argv.pop(1)
BUILD = """function run(ctx, a) -- strict: accept
  ctx.change("hero", "ada", {{op = "increment", path = "/buildings", by = 1}})
  return a.receipt
end"""


def listed(node: Node, query: str = "") -> list[Json]:
    """Returns no entries while the node starts again."""
    try:
        response = node.call("GET", "/forks?allRegions=true" + query)
    except (OSError, EOFError):
        return []
    return list(response.json["imports"]["refused"]) if response.status == 200 else []


def marks(node: Node, query: str = "") -> list[str]:
    return sorted(set(re.findall(r"MARK-(\w+)", str(listed(node, query)))))


def build(node: Node, name: str) -> Any:
    """A player's call, which has the same key each time."""
    return succeed(node.call_linked("POST", "/actions/build", {"receipt": "MARK-" + name}, {"Idempotency-Key": "k"},
                                    player(name)))


class LostWrites(unittest.TestCase):
    def setUp(self) -> None:
        """us-east is down while ap-south returns, with three lost calls and three lost events."""
        network = Network()
        self.cluster = self.enterContext(Cluster(PROGRAM, network=network, GS_ACK_INTERVAL="200",
                                                 GS_CLOSE_AFTER="1000"))
        self.eu, self.us, self.ap = self.cluster
        self.cluster.wait_linked()
        put_schema(self.ap, "hero", {"writes": "home", "personal": True})
        wait_for_progress("homes", lambda: self.ap.call("GET", "/state/hero/ada/home").json.get("agreed"))
        succeed(self.ap.call("PUT", "/actions/build", {"source": BUILD, "players": True}))
        for name in ("ada", "dan"):
            succeed(self.ap.call_linked("POST", "/events", event("hero/" + name, assign("/name", name))))
        self.cluster.wait_converged()
        network.isolate(self.ap.region)
        for name in ("ada", "bob", "cy"):
            build(self.ap, name)
        self.batch = {"events": [event("hero/ada", increment("/gems", by)) for by in (1, 10)]}
        succeed(self.ap.call("POST", "/events", self.batch, {"Idempotency-Key": "batch"}))
        succeed(self.ap.call("POST", "/events", event("hero/dan", assign("/mail", "MARK-dan"))))
        wait_for_progress("the suspension",
                          lambda: self.eu.call("POST", "/peers/ap-south/suspend?stopped=true").status == 200, 60)
        self.us.stop()
        network.heal()
        wait_for(lambda: f"the return: {marks(self.ap)}", lambda: marks(self.eu), 60)

    def run_command(self, node: Node, *words: str) -> str:
        done = self.cluster.run(*words, **node.environment())
        self.assertEqual(done.returncode, 0, done)
        return str(done.stdout)

    def wait_marks(self, expected: list[str]) -> None:
        for node in self.cluster:
            wait_for(lambda node=node: f"{node.region}: {marks(node)}", lambda node=node: marks(node) == expected, 60)

    def check_lists(self) -> None:
        self.assertEqual([{**item, "detail": "", "copy": True} for item in listed(self.ap)],
                         [{**item, "detail": ""} for item in listed(self.us)])
        self.assertEqual(marks(self.us, "&actor=player:bob"), ["bob"])
        self.assertEqual(marks(self.us, "&aggregateId=dan"), ["dan"])
        self.assertEqual([node.call("GET", "/forks").json["imports"]["refusedCount"] for node in self.cluster],
                         [0, 0, 6])
        self.assertEqual(self.us.metric("gs_fork_import_refused"), 0)
        forks = ("forks", "--token-file", self.cluster.token_file, "--url", f"http://127.0.0.1:{self.us.http_port}")
        self.assertIn("MARK-bob", self.run_command(self.us, *forks))
        for options, count in ((["--json"], 0), (["--json", "--all-regions"], 6)):
            self.assertEqual(json.loads(self.run_command(self.us, *forks, *options))["imports"]["refusedCount"], count)
        wait_for("the condition", lambda: "writes_lost" in str(self.us.call("GET", "/health").json))

    def check_repetition(self) -> None:
        call, _, _, _, second, _ = listed(self.eu)
        path, key = f"/actions/build?player={call['metadata']['player']}", {"Idempotency-Key": call["repeatKey"]}
        self.assertEqual(self.eu.call("POST", path, call["data"]["args"], key, token(scope="events:write")).status, 403)
        repeated = succeed(self.eu.call_linked("POST", path, call["data"]["args"], key)).json
        key = {"Idempotency-Key": second["repeatKey"]}
        succeed(self.eu.call_linked("POST", "/events", self.batch["events"][1], key))
        self.assertIn("only for the first event", str(self.eu.call("POST", "/events", self.batch, key).json))
        self.cluster.wait_converged()
        self.assertEqual([item["retried"] for item in listed(self.ap)], [True, False, False, False, True, False])
        retried = build(self.ap, "ada").json
        self.assertEqual((retried["eventId"], retried["result"]), (repeated["eventId"], "MARK-ada"))
        succeed(self.ap.call_linked("POST", "/events", self.batch, {"Idempotency-Key": "batch"}))
        assert_replicated("hero/ada", {"name": "ada", "buildings": 1, "gems": 11}, *self.cluster)

    def test_all_regions_list_erase_restore_and_dismiss_the_same_writes(self) -> None:
        self.us.start(wait=False)
        self.wait_marks(["ada", "bob", "cy", "dan"])
        self.check_lists()
        self.check_repetition()

        backup = os.path.join(self.cluster.directory, "backup")
        self.run_command(self.us, "backup", backup)
        self.us.stop()
        succeed(self.eu.call("POST", "/subjects/player:bob/erase", {}))
        succeed(self.eu.call("POST", "/state/hero/dan/erase", {"reason": "a request"}))
        origin, seq = listed(self.eu)[0]["eventId"].split("-")
        self.assertEqual(self.eu.call("DELETE", f"/forks/{origin}/refused?through={seq}").status, 204)
        shutil.rmtree(os.path.join(self.us.directory, "data"))
        self.run_command(self.us, "restore", backup)
        self.assertTrue(self.us.files_with(b"MARK-cy"))
        self.us.start()
        self.wait_marks(["cy"])
        for node in self.cluster:
            wait_for(lambda node=node: node.files_with(b"MARK-bob") + node.files_with(b"MARK-dan"),
                     lambda node=node: not node.files_with(b"MARK-bob") and not node.files_with(b"MARK-dan"))

        self.assertEqual(self.us.call("DELETE", f"/forks/{origin}/refused").status, 204)
        for node in self.cluster:
            wait_for("the dismissal", lambda node=node: not node.files_with(b"MARK-cy") and not listed(node) and
                     "writes_lost" not in str(node.call("GET", "/health").json))


if __name__ == "__main__":
    unittest.main()
