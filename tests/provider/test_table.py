"""The table of identity providers in security.md. A node with a row's settings gets tokens of that provider's
shape, signed with a local key. The table's placeholders serve as the values.

usage: test_table.py GLOBALSTATE
"""
import contextlib
import hashlib
import pathlib
import sys
import unittest
import urllib.parse

from issuer import Issuer
from support.cluster import Cluster, wait_for
from support.key_server import KeyServer

PROGRAM = sys.argv.pop(1)
MANUAL = pathlib.Path(__file__).resolve().parents[2] / "docs/operations/security.md"
UUID = "6c1e0a52-0b7d-4a35-9d3f-2f6a8e1b7c90"

# `claims` is a player's token. The other members change it: `also` into further tokens of that player, `foreign` into
# a token of another application, and `server` into a token with the scope sync:read.
SHAPES = {
    "Amazon Cognito": dict(
        claims={"iss": "https://cognito-idp.REGION.amazonaws.com/POOL_ID", "sub": UUID, "client_id": "CLIENT_ID",
                "token_use": "access", "scope": "aws.cognito.signin.user.admin", "cognito:groups": ["admin"]},
        also=[{"aud": "CLIENT_ID", "client_id": None, "scope": None, "token_use": "id"}],
        foreign={"client_id": "other"}, prefix="globalstate/", server={"scope": "globalstate/sync:read"}),
    "Apple": dict(
        claims={"iss": "https://appleid.apple.com", "aud": "BUNDLE_ID", "sub": "001234.5f0c9e.0912",
                "email_verified": "true", "nonce_supported": True},
        also=[{"aud": "SERVICES_ID"}], foreign={"aud": "com.example.other"}),
    "Auth0": dict(
        claims={"iss": "https://DOMAIN/", "aud": ["API_IDENTIFIER", "https://DOMAIN/userinfo"], "azp": "client",
                "sub": "google-oauth2|1034", "scope": "openid profile", "permissions": []},
        foreign={"aud": ["other", "https://DOMAIN/userinfo"]},
        server={"sub": "client@clients", "aud": "API_IDENTIFIER", "scope": "globalstate.sync:read"}),
    "Clerk": dict(
        claims={"iss": "https://FRONTEND_API_HOST", "azp": "https://GAME_HOST", "sub": "user_2RfWKJ", "sid": "sess_2R",
                "nbf": 1700000000, "fva": [7, -1], "v": 2},
        foreign={"azp": "https://other.example"}),
    "Epic Online Services": dict(
        claims={"iss": "https://api.epicgames.dev/auth/v1/oauth", "aud": "CLIENT_ID", "sub": "0002" + "a1" * 14,
                "pfpid": "product", "pfsid": "sandbox", "pfdid": "deployment", "act": {"eat": "steam", "eaid": "7656"}},
        foreign={"aud": "other"}),
    "Firebase": dict(
        claims={"iss": "https://securetoken.google.com/PROJECT_ID", "aud": "PROJECT_ID", "sub": "kX9fQ2LmZ7",
                "user_id": "kX9fQ2LmZ7", "firebase": {"identities": {"google.com": ["1034"]}}},
        foreign={"iss": "https://securetoken.google.com/other", "aud": "other"}),
    "Google": dict(
        claims={"iss": "https://accounts.google.com", "aud": "WEB_CLIENT_ID", "azp": "android", "name": "Zoë",
                "sub": "110169484474386276334"},
        also=[{"iss": "accounts.google.com"}, {"aud": "IOS_CLIENT_ID"}], foreign={"aud": "other"}),
    "Keycloak": dict(
        claims={"iss": "https://HOST/realms/REALM", "aud": ["MAPPED_AUDIENCE", "account"], "azp": "game", "jti": UUID,
                "sub": f"f:{UUID}:ada@example.com", "scope": "openid email", "realm_access": {"roles": ["admin"]}},
        foreign={"aud": "account", "azp": "other"}, server={"scope": "email globalstate.sync:read"}),
    "Microsoft Entra ID": dict(
        claims={"iss": "https://login.microsoftonline.com/TENANT_ID/v2.0", "aud": "API_CLIENT_ID", "azp": "game",
                "sub": "HKZpfaHyWadeOouY-_", "oid": UUID, "tid": "TENANT_ID", "scp": "access_as_user", "ver": "2.0"},
        foreign={"iss": "https://login.microsoftonline.com/other/v2.0"},
        server={"scp": None, "roles": ["globalstate.sync:read"]}),
    "Supabase": dict(
        claims={"iss": "https://PROJECT_REF.supabase.co/auth/v1", "aud": "authenticated", "sub": UUID,
                "role": "authenticated", "amr": [{"method": "password"}],
                "user_metadata": {"roles": ["globalstate.admin"]}},
        algorithm="ES256", foreign={"iss": "https://other.supabase.co/auth/v1"}),
    "Unity Authentication": dict(
        claims={"iss": "https://player-auth.services.api.unity.com", "sub": "eyBw8Zq3Lk", "project_id": "PROJECT_ID",
                "aud": ["idd:domain", "envName:production", "envId:ENVIRONMENT_ID", "upid:PROJECT_ID"], "jti": UUID},
        foreign={"aud": ["idd:other", "envName:production", "envId:other", "upid:other"]}),
}


def read_table():
    text = MANUAL.read_text(encoding="utf-8")
    lines = text[text.index("| Provider |"):].split("\n\n")[0].splitlines()
    names, _, *rows = ([cell.strip(" `") for cell in line.strip("|").split("|")] for line in lines)
    return {row[0]: dict(zip(names[2:], row[2:], strict=True)) for row in rows}


class Table(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.issuer = cls.enterClassContext(Issuer(PROGRAM, "jose-table"))
        cls.provider = cls.enterClassContext(KeyServer(*(cls.issuer.key(name, name) for name in ("RS256", "ES256"))))

    @contextlib.contextmanager
    def node(self, row, **settings):
        """The node fetches the path of the row's URL from the local key server."""
        url = urllib.parse.urlsplit(row["JWT_JWKS_URL"].replace("ISSUER", row["GS_JWKS_ISSUER"]))
        self.assertEqual(url.scheme, "https")
        settings = {**row, **settings, "JWT_JWKS_URL": self.provider.url + url.path}
        with Cluster(PROGRAM, regions=["eu-west"], **settings) as cluster:
            node = cluster["eu-west"]
            wait_for(node.log, lambda: node.metric("gs_jwks_fetches_total"))
            yield node

    def check(self, row, claims, foreign, also=(), server=None, prefix="globalstate.", algorithm="RS256"):
        def status(path, changes):
            bearer = self.issuer.token(algorithm, **{"aud": None, **claims, **changes})
            return node.call("GET", path, bearer=bearer).status

        own = "/state/save/pl_" + hashlib.sha256(claims["sub"].encode()).hexdigest()[:32]
        with self.node(row, GS_JWKS_SCOPE_PREFIX=prefix) as node:
            for path, body in (("/schema/save", {"access": {"read": ["id"]}}), (own, {"level": 1})):
                self.assertLess(node.call("PUT", path, body).status, 300)
            for changes in ({}, *also):
                self.assertEqual((status(own, changes), status("/cluster", changes)), (200, 403), changes)
            self.assertEqual((status(own, {"sub": "other"}), status(own, foreign)), (403, 401))
            if server:
                self.assertEqual(status("/cluster", server), 200)

    def test_every_row(self):
        table = read_table()
        self.assertEqual(list(table), list(SHAPES))
        for name, row in table.items():
            with self.subTest(name):
                self.check(row, **SHAPES[name])


if __name__ == "__main__":
    unittest.main()
