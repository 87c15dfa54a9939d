"""A standby takes over while the identity provider is unavailable.

usage: test_standby_provider.py GLOBALSTATE
"""
import base64
import os
import signal
import sys
import unittest

from support.cluster import Cluster, wait_for
from support.key_server import AUDIENCE, ISSUER, KeyServer
from support.postgres import Postgres
from support.standbys import LONG_LEASE, add_process, health, start_active, start_standby, wait_active

PROGRAM = sys.argv.pop(1)


class Takeover(unittest.TestCase):
    def key(self, kid):
        """A JSON Web Key, and a token that it verifies."""
        path = os.path.join(self.cluster.directory, kid)
        public = base64.b64decode(self.cluster.run("keygen", "--region", kid, "--out", path).stdout.split()[1])
        token = self.cluster.run("token", "--key-file", path, "--kid", kid, "--subject", "ada", "--issuer", ISSUER,
                                 "--audience", AUDIENCE, "--scopes", "player").stdout.strip()
        return {"kty": "OKP", "crv": "Ed25519", "kid": kid, "x": base64.urlsafe_b64encode(public).decode()}, token

    def wait_shared(self, kid):
        query = f"SELECT count(*) FROM global_state.notes WHERE position('\"{kid}\"' IN bytes) > 0"
        wait_for("the keys in the database", lambda: self.server.query(query, "region")[0][0] == "1", 60)

    def wait_statuses(self, node, tokens, statuses):
        """A player gets 403 from /cluster."""
        wait_for(node.log, lambda: [node.call("GET", "/cluster", bearer=token).status for token in tokens] == statuses)

    def test_the_successor_uses_the_newest_keys(self):
        self.server = self.enterContext(Postgres())
        self.server.query("CREATE DATABASE region")
        self.cluster = self.enterContext(Cluster(PROGRAM, regions=["eu-west"], start=False))
        (old, old_token), (new, new_token) = self.key("old"), self.key("new")
        provider = self.enterContext(KeyServer(old))
        first = self.cluster["eu-west"]
        first.extra.update(provider.settings(), DATABASE_URL=self.server.url("region"), GS_STANDBY="on",
                           GS_LEASE=LONG_LEASE, GS_HANDOVER_GRACE="0")
        start_active(first)
        self.wait_shared("old")
        outdated = start_standby(add_process(first, "outdated"))
        wait_for(outdated.log, lambda: '"provider_keys"' in outdated.log())

        provider.publish(new)
        first.send_signal(signal.SIGHUP)
        self.wait_shared("new")
        provider.fail()
        first.send_signal(signal.SIGTERM)
        self.assertEqual(first.wait(60), 0)
        wait_active(outdated)
        self.wait_statuses(outdated, (old_token, new_token), [401, 403])

        empty = start_standby(add_process(first, "empty"))
        wait_for(empty.log, lambda: health(empty)["status"] == "degraded" and health(empty)["problems"])
        self.assertEqual([problem["code"] for problem in health(empty)["problems"]], ["provider_unavailable"])
        outdated.send_signal(signal.SIGTERM)
        self.assertEqual(outdated.wait(60), 0)
        wait_active(empty)
        self.wait_statuses(empty, (old_token, new_token), [401, 403])


if __name__ == "__main__":
    unittest.main()
