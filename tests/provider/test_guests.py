"""The guest sign-in of docs/players.md, with the page's settings and request and the RPG's sign-up action.
The tokens have the shape of Firebase's, and are signed with a local key.

usage: test_guests.py GLOBALSTATE
"""
import json
import os
import pathlib
import re
import subprocess
import sys
import unittest

from issuer import Issuer
from support.cluster import Cluster, wait_for
from support.key_server import KeyServer

PROGRAM = sys.argv.pop(1)
ROOT = pathlib.Path(__file__).resolve().parents[2]
SECTION = (ROOT / "docs/players.md").read_text("utf-8").partition("## Sign in as a guest\n")[2].partition("\n## ")[0]
BLOCKS = dict(re.findall(r"```(\w+)\n(.*?)```", SECTION, re.S))
GUEST = {"identities": {}, "sign_in_provider": "anonymous"}
REGISTERED = {"identities": {"google.com": ["1034"]}, "sign_in_provider": "google.com"}


class Guests(unittest.TestCase):
    def setUp(self):
        self.issuer = self.enterContext(Issuer(PROGRAM, "jose-guests"))
        provider = self.enterContext(KeyServer(self.issuer.key("key", "RS256")))
        settings = {**dict(line.split("=", 1) for line in BLOCKS["ini"].splitlines()), "JWT_JWKS_URL": provider.url}
        cluster = self.enterContext(Cluster(PROGRAM, regions=["eu-west"], **settings))
        self.node = cluster["eu-west"]
        self.url = f"http://127.0.0.1:{self.node.http_port}"
        done = cluster.run("schema", "apply", ROOT / "examples/rpg/backend", "--url", self.url,
                           "--token-file", cluster.token_file)
        self.assertEqual(done.returncode, 0, done.stderr)
        wait_for("the homes", lambda: '"agreed":true' in self.node.call("GET", "/schema/hero").body.decode())
        wait_for(self.node.log, lambda: self.node.metric("gs_jwks_fetches_total"))

    def token(self, subject, firebase, project="PROJECT_ID"):
        return self.issuer.token("key", iss=f"https://securetoken.google.com/{project}", aud=project, sub=subject,
                                 user_id=subject, firebase=firebase)

    def sign_up(self, token):
        environment = {"PATH": os.environ["PATH"], "NODE": self.url, "ID_TOKEN": token}
        return json.loads(subprocess.check_output(["bash", "-c", BLOCKS["bash"]], env=environment))

    def test_linking_keeps_the_hero(self):
        guest, linked, other = self.token("kX9f", GUEST), self.token("kX9f", REGISTERED), self.token("p7Qa", REGISTERED)
        created = self.sign_up(guest)
        self.assertIn("result", created)
        hero = created["result"]["hero"]
        self.assertEqual(self.sign_up(linked)["result"]["hero"], hero)
        self.assertEqual([self.node.call("GET", f"/state/hero/{hero}", bearer=token).status
                          for token in (guest, linked, other)], [200, 200, 403])
        self.assertEqual(self.sign_up(self.token("kX9f", GUEST, "another-game"))["status"], 401)


if __name__ == "__main__":
    unittest.main()
