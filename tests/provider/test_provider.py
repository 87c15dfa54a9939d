"""Tokens of an identity provider, with keys and tokens from the npm package jose.

usage: test_provider.py GLOBALSTATE
"""
import base64
import json
import os
import re
import signal
import ssl
import subprocess
import sys
import time
import unittest

from issuer import Issuer  # first: it extends the module path
from support.cluster import Cluster, wait_for
from support.http_client import token as own_token
from support.key_server import AUDIENCE, ISSUER, KeyServer
from support.websocket import Closed, Refused, WebSocket

PROGRAM = sys.argv.pop(1)
REJECTED, PLAYER, ADMIN = 401, 403, 200  # the statuses of GET /cluster
GENERIC = "a valid bearer token is required"


def encode(data):
    return base64.urlsafe_b64encode(data if isinstance(data, bytes) else json.dumps(data).encode()).decode().strip("=")


def decode(text):
    return base64.urlsafe_b64decode(text + "==")


class Provider(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.issuer = cls.enterClassContext(Issuer(PROGRAM))
        cls.keys = {kid: cls.issuer.key(kid, alg) for kid, alg in (
            ("rs", "RS256"), ("es", "ES256"), ("ed", "EdDSA"), ("next", "RS256"), ("stranger", "ES256"))}

    def setUp(self):
        self.provider = self.enterContext(KeyServer(self.keys["rs"], self.keys["es"], self.keys["ed"]))
        self.cluster = self.enterContext(Cluster(PROGRAM, regions=["eu-west"], start=False))
        self.node = self.cluster["eu-west"]
        self.token = self.issuer.token

    def start(self, **settings):
        self.node.extra = {**self.provider.settings(), "GS_JWKS_SCOPE_PREFIX": "gs.", **settings}
        self.node.start()
        wait_for(self.node.log, lambda: self.rounds() > 0)

    def rounds(self):
        return self.node.metric("gs_jwks_fetches_total") + self.node.metric("gs_jwks_fetch_failures_total")

    def reload(self):
        """Returns after a fetch that began after the call. One fetch may be in progress already."""
        for _ in range(2):
            before = self.rounds()
            self.node.send_signal(signal.SIGHUP)
            wait_for(self.node.log, lambda: self.rounds() > before)

    def status(self, bearer, client=None):
        return (client or self.node).call("GET", "/cluster", bearer=bearer).status

    def detail(self, bearer):
        response = self.node.call("GET", "/cluster", bearer=bearer)
        self.assertEqual((response.status, response.json["code"]), (401, "unauthorized"))
        return response.json["detail"]

    def problems(self):
        health = self.node.call("GET", "/health").json
        found = {each["code"]: each["detail"] for each in health["problems"] if each["code"].startswith("provider")}
        self.assertTrue(not found or health["status"] == "degraded", health)
        return found

    def file(self, name, text):
        path = os.path.join(self.cluster.directory, name)
        self.cluster.write(path + ".new", text)
        os.rename(path + ".new", path)
        return path

    def test_algorithms(self):
        large, long_id = self.issuer.key("large", "RS256", 3072), "k" * 512
        bare = {name: self.keys["next"][name] for name in ("kty", "n", "e")}
        bare["n"] = encode(b"\0" + decode(bare["n"]))
        self.provider.publish(self.keys["rs"], self.keys["es"], self.keys["ed"], {**large, "kid": long_id}, bare)
        self.start(GS_JWT_ISSUER="studio")
        for kid in ("rs", "es", "ed", "next"):
            self.assertEqual(self.status(self.token(kid)), PLAYER, kid)
            self.assertEqual(self.status(self.token(kid, {"kid": None}, scope="gs.admin")), ADMIN, kid)
        self.assertEqual(self.status(self.token("large", {"kid": long_id})), PLAYER)
        self.assertEqual(self.status(self.token("ed", {"alg": "Ed25519"})), PLAYER)
        self.assertEqual(self.status(own_token(iss="studio")), ADMIN)
        self.assertIn('"iss"', self.detail(own_token(iss=ISSUER, aud=AUDIENCE)))
        self.assertEqual((self.node.metric("gs_jwks_keys"), self.problems()), (5, {}))

    def test_forgeries_get_the_same_response(self):
        elsewhere = self.enterContext(KeyServer(self.keys["stranger"]))
        self.start()
        claims = {"iss": ISSUER, "aud": AUDIENCE}
        forged = [self.token("stranger", header) for header in (
            {}, {"kid": "es"}, {"kid": "rs"}, {"kid": None, "jwk": self.keys["stranger"]}, {"jku": elsewhere.url},
            {"x5u": elsewhere.url})]
        forged += [self.token("es", {"kid": "rs"}), self.token("next", {"kid": "rs"}, exp=1, aud="other")]
        forged += [own_token(secret=secret, header={"alg": alg, "kid": "rs"}, **claims)
                   for secret in (self.issuer.pem["rs"], self.keys["rs"]["n"]) for alg in ("HS256", "RS256")]
        for kid in ("rs", "es", "ed"):
            good = self.token(kid)
            self.assertEqual(self.status(good), PLAYER)  # it is now in the signature cache
            header, body, signature = good.split(".")
            raw, other = decode(signature), self.token(kid, scope="gs.admin").split(".")[1]
            forged += [f"{header}.{other}.{signature}", f"{encode({'alg': 'none', 'kid': kid})}.{body}."]
            forged += [f"{header}.{body}.{encode(bad)}"
                       for bad in (b"", bytes(len(raw)), raw[:-1], raw + b"\0", raw[:-1] + bytes([raw[-1] ^ 1]))]
        self.assertEqual({self.detail(each) for each in forged * 2}, {GENERIC})
        self.assertEqual(self.status(self.token("rs", {"jku": elsewhere.url, "jwk": self.keys["stranger"]})), PLAYER)
        self.assertEqual(elsewhere.fetches, [])
        for reason in ("unknown_key", "signature", "algorithm"):
            self.assertRegex(self.node.log(), f'"token_rejected".*\\({reason}, request ')
            self.assertGreater(self.node.metric(f'gs_tokens_rejected_total{{reason="{reason}"}}'), 0)

    def test_the_claim_at_fault_is_named(self):
        self.start(JWT_DENY_FILE=self.file("denied", "stolen\n"))
        now = int(time.time())
        for claim, values in {"iss": (None, ISSUER[:-1], [ISSUER]), "aud": (None, "other", ["a", "b"], []),
                              "exp": (None, now - 61, "soon"), "nbf": (now + 3600,),
                              "sub": (None, "", 7, "x" * 250, "\ud83d"),
                              "scope": (1, [1]), "scp": ({},), "jti": ("stolen",), "aggregates": ("a/b",)}.items():
            for value in values:
                bad = self.token("es", **{claim: value})
                for _ in range(2):  # the second time, the signature is cached
                    self.assertEqual(re.findall(r'"(\w+)"', self.detail(bad)), [claim], value)
        self.assertEqual(self.status(self.token("es", aud=["other", AUDIENCE], sub="x" * 249)), PLAYER)

    def test_lists_of_audiences(self):
        self.start(GS_JWKS_AUDIENCE="ios , web,,", GS_JWT_AUDIENCE="a,b")
        for status, cases in ((PLAYER, ({"aud": "ios"}, {"aud": ["x", "web"]}, {"aud": "ios , web,,"},
                                        {"client_id": "web"}, {"client_id": "x", "azp": "ios"})),
                              (REJECTED, ({"aud": ""}, {"aud": "we"}, {"aud": "webs"}, {"azp": "x"}, {"azp": ["web"]},
                                          {"aud": "x", "azp": "web"}, {"aud": [], "client_id": "web"}))):
            for claims in cases:
                self.assertEqual(self.status(self.token("es", **{"aud": None, **claims})), status, claims)
        self.assertEqual([self.status(own_token(scope="admin", **claims))
                          for claims in ({"aud": "a,b"}, {"aud": "a"}, {"azp": "a,b"})], [ADMIN, REJECTED, REJECTED])

    def test_unused_claims_change_nothing(self):
        self.start(JWT_DENY_FILE=self.file("denied", "stolen\n"))
        deep, later = json.loads("[" * 200 + "]" * 200), int(time.time()) + 7200
        for unused in ({"name": '\ud83d\\","scope":"gs.admin"},['}, {"\udc00": 1, "a\0": 2}, {"roles": deep},
                       {"profile": {"a": deep, "scope": "gs.admin"}}, {"azp": "\ud83d"},
                       dict.fromkeys(("scope", "scp", "roles", "nbf", "jti"))):
            for used, status in (({}, PLAYER), ({"scope": "gs.admin"}, ADMIN), ({"scp": "gs.admin"}, ADMIN),
                                 ({"roles": ["gs.admin"]}, ADMIN), ({"aud": None, "azp": AUDIENCE}, PLAYER),
                                 ({"aud": None, "client_id": AUDIENCE}, PLAYER), ({"jti": "stolen"}, REJECTED),
                                 ({"nbf": later}, REJECTED), ({"aggregates": None}, REJECTED),
                                 ({"aggregates": deep}, REJECTED), ({"aud": deep, "azp": AUDIENCE}, REJECTED)):
                claims = {**unused, "iss": ISSUER, "aud": AUDIENCE, "sub": "ada", "exp": later, **used}
                self.assertEqual(self.status(*self.issuer.call(sign="ed", header={}, claims=[claims])), status, claims)

    def subject(self, bearer):
        request = os.urandom(8).hex()
        self.node.call("GET", "/cluster", headers={"X-Request-Id": request}, bearer=bearer)
        line = wait_for("the log line", lambda: re.search(f"^.*{request}.*\n", self.node.log(), re.M))
        return json.loads(line[0])["subject"]

    def test_scopes_and_players(self):
        self.start(GS_HTTP_LOG="all")
        for claims, status, subject in (
                ({}, 403, "player:auth0|123"), ({"scope": "openid admin sync:read"}, 403, "player:auth0|123"),
                ({"scope": "gs.player"}, 403, "player:auth0|123"), ({"scope": "xgs.admin"}, 403, "player:auth0|123"),
                ({"scope": ["openid gs.admin"]}, 403, "player:auth0|123"),
                ({"roles": ["admin"]}, 403, "player:auth0|123"), ({"roles": ["a", "gs.admin"]}, 200, "auth0|123"),
                ({"roles": {"gs.admin": False}}, 403, "player:auth0|123"),
                ({"permissions": ["gs.admin"]}, 403, "player:auth0|123"),
                ({"scope": "admin gs.state:write"}, 403, "auth0|123"), ({"scope": "gs.other"}, 403, "auth0|123"),
                ({"scope": "openid gs.admin"}, 200, "auth0|123"), ({"scope": ["a", "gs.sync:read"]}, 200, "auth0|123"),
                ({"scp": "a gs.admin"}, 200, "auth0|123"), ({"scope": "a", "scp": ["gs.admin"]}, 200, "auth0|123")):
            bearer = self.token("rs", **claims)
            self.assertEqual((self.status(bearer), self.subject(bearer)), (status, subject), claims)
        for claims, status, subject in (
                ({"scope": "player"}, 403, "player:tester"), ({"scope": ["openid", "player"]}, 403, "player:tester"),
                ({"scope": "player sync:read"}, 200, "tester"), ({"scope": ["sync:read"]}, 200, "tester"),
                ({"scope": "", "scp": "admin", "roles": ["admin"]}, 403, "tester"),
                ({"scope": "gs.admin"}, 403, "tester")):
            bearer = own_token(**claims)
            self.assertEqual((self.status(bearer), self.subject(bearer)), (status, subject), claims)
        ban = self.node.call("POST", "/subjects/player%3Aauth0%7C123/ban", {"reason": "cheating"})
        self.assertLess(ban.status, 300, ban)
        player = self.token("rs")
        wait_for("the ban", lambda: self.node.call("GET", "/cluster", bearer=player).json["code"] == "banned")
        self.assertEqual(self.status(self.token("rs", scope="gs.admin")), ADMIN)

    def test_without_a_prefix_every_token_is_a_players(self):
        self.start(GS_JWKS_SCOPE_PREFIX=None, JWT_SECRET=None, GS_HTTP_LOG="all")
        bearer = self.token("rs", scope="admin gs.admin", scp=["admin"], roles=["admin", "gs.admin"])
        self.assertEqual((self.status(bearer), self.subject(bearer)), (PLAYER, "player:auth0|123"))
        self.assertEqual(self.status(self.token("rs", scope=1, scp={})), PLAYER)
        self.assertEqual(self.status(own_token()), REJECTED)

    def test_a_signature_is_verified_once(self):
        self.start()
        tokens = self.issuer.tokens("rs", [{"sub": f"p{number}"} for number in range(20)])
        for _ in range(2):
            self.assertEqual({self.status(each) for each in tokens}, {PLAYER})
            self.provider.publish(self.keys["rs"])
            self.reload()
        self.assertEqual(self.node.metric("gs_jwks_verifications_total"), 20)

    def test_unknown_keys_are_fetched_at_most_once_in_ten_seconds(self):
        self.start()
        self.provider.publish(self.keys["next"])
        first, second = self.token("next"), self.token("stranger")
        wait_for("the new key", lambda: self.status(first) == PLAYER)
        self.provider.publish(self.keys["stranger"])
        wait_for("the next key", lambda: self.status(second) == PLAYER, 60, every=0.2)
        times = self.provider.fetches[1:]
        self.assertGreater(min(later - earlier for earlier, later in zip(times, times[1:])), 9.9)

    def test_connections_and_tickets_end_with_their_key(self):
        self.start(GS_JWKS_REFRESH="1")
        leaving, staying = (self.token(kid, scope="gs.admin") for kid in ("rs", "es"))
        kept = self.node.client()
        self.addCleanup(kept.close)
        self.assertEqual(self.status(leaving, kept), ADMIN)
        ending, lasting = (self.enterContext(WebSocket(self.node.http_port, each, timeout=60))
                           for each in (leaving, staying))
        ticket = self.node.call("POST", "/stream/ticket", bearer=leaving).json["ticket"]
        self.provider.publish({**self.keys["next"], "kid": "rs"}, self.keys["es"])  # only the id stays
        wait_for("the new set", lambda: self.status(leaving) == REJECTED)
        self.assertEqual(self.status(leaving, kept), REJECTED)
        with self.assertRaises(Closed) as closed:
            ending.receive()
        self.assertEqual(closed.exception.reason, "unauthorized")
        with self.assertRaises(Refused) as refused:
            WebSocket(self.node.http_port, path=f"/stream?ticket={ticket}", headers={"Authorization": None})
        self.assertEqual(refused.exception.status, 401)
        self.assertEqual(lasting.call("PUT", "/state/player/ada", {"gold": 1})["status"], 201)
        self.provider.publish()
        wait_for("the empty set", lambda: list(self.problems()) == ["provider_no_keys"])
        self.assertEqual(self.status(staying), REJECTED)

    def test_bad_responses_leave_the_keys_in_use(self):
        self.start()
        elsewhere = self.enterContext(KeyServer(self.keys["next"]))
        good, new = self.token("rs"), self.token("next")

        def document(keys, **more):
            return json.dumps({"keys": keys, **more}).encode()

        for response, reason in (
                ((500, {}, document([self.keys["next"]])), "status 500"), (None, "provider's keys: "),
                ((302, {"Location": elsewhere.url}, b""), "redirects are not followed"),
                ((200, {}, b""), "not valid JSON"), ((200, {}, b"<html>\xff"), "not valid JSON"),
                ((200, {}, b"[" * 100000), "not valid JSON"), ((200, {}, b'{"jwks_uri":"x"}'), "not a key set"),
                ((200, {}, document([self.keys["next"]] * 101)), "more than 100 keys"),
                ((200, {}, document([self.keys["next"]], pad="x" * 3000000)), "larger than 262144 bytes")):
            self.provider.response = response
            self.reload()
            self.assertIn(reason, self.problems()["provider_unavailable"])
            self.assertEqual((self.status(good), self.status(new)), (PLAYER, REJECTED))
        self.assertEqual(self.node.call("GET", "/health/ready").status, 200)
        self.assertEqual(self.node.metric('gs_problem{code="provider_unavailable",peer=""}'), 1)
        self.assertEqual((self.node.log().count('"provider_unavailable"'), elsewhere.fetches), (1, []))
        self.provider.publish(*[self.keys["next"]] * 100)
        self.reload()
        self.assertEqual((self.status(good), self.status(new), self.problems()), (REJECTED, PLAYER, {}))

    def test_unusable_keys_are_skipped(self):
        rs, es = self.keys["rs"], self.keys["es"]
        self.provider.publish(
            {**rs, "n": encode(b"\x7f" + decode(rs["n"])[1:])}, {**rs, "n": encode(b"\xff" * 1025)}, {**rs, "e": "AQ"},
            {**rs, "use": "enc"}, {**rs, "key_ops": ["encrypt"]}, {**rs, "alg": "PS256"}, {**rs, "alg": "HS256"},
            {**rs, "d": "AQAB"}, {**rs, "kid": 5}, {**es, "y": es["x"]}, {**es, "crv": "P-384"}, 7, {},
            {**self.keys["ed"], "x": encode(b"\x01" + bytes(31))}, {"kty": "oct", "k": encode(b"s" * 32), "kid": "h"},
            {**self.keys["next"], "key_ops": ["verify"]})
        self.start()
        self.assertEqual(self.node.metric("gs_jwks_keys"), 1)
        self.assertIn("15 are skipped, of which the first is /keys/0: it is not a valid RSA key", self.node.log())
        self.assertEqual([self.status(self.token(kid)) for kid in ("rs", "next")], [REJECTED, PLAYER])
        shared = own_token(secret="s" * 32, header={"alg": "HS256", "kid": "h"}, iss=ISSUER, aud=AUDIENCE)
        self.assertEqual(self.status(shared), REJECTED)

    def test_the_last_keys_survive_a_restart(self):
        removed, good = self.token("rs"), self.token("es")
        self.provider.fail()
        self.start()
        self.assertEqual((self.status(good), self.status(own_token())), (REJECTED, ADMIN))
        self.assertEqual(list(self.problems()), ["provider_unavailable"])
        self.provider.publish(self.keys["rs"], self.keys["es"])
        wait_for("a retry", lambda: not self.problems(), 60)
        self.provider.publish(self.keys["es"])
        self.reload()
        self.node.kill()
        self.provider.fail()
        self.start()
        self.assertEqual((self.status(removed), self.status(good)), (REJECTED, PLAYER))
        self.assertEqual(list(self.problems()), ["provider_unavailable"])
        self.assertEqual(self.node.stop(), 0)

        self.provider.responding.clear()  # the node starts, serves and stops during a fetch
        self.node.start()
        self.assertEqual(self.status(good), PLAYER)
        self.assertEqual(self.node.stop(), 0)
        self.provider.responding.set()
        self.start(JWT_JWKS_URL=self.provider.url + "/other")
        self.assertEqual(self.status(good), REJECTED)

    def test_https(self):
        def certificate(name, address):
            path = os.path.join(self.cluster.directory, name)
            subprocess.run(["openssl", "req", "-x509", "-newkey", "ed25519", "-nodes", "-subj", "/CN=" + name,
                            "-addext", "subjectAltName=IP:" + address, "-keyout", path + ".key", "-out", path],
                           check=True, capture_output=True)
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            context.load_cert_chain(path, path + ".key")
            return path, self.enterContext(KeyServer(self.keys["rs"], tls=context)).url

        right, wrong = certificate("right", "127.0.0.1"), certificate("wrong", "127.0.0.2")
        for authority, url, status in ((None, right[1], REJECTED), (*wrong, REJECTED), (*right, PLAYER)):
            self.start(JWT_JWKS_URL=url, GS_JWKS_CA_FILE=authority)
            self.assertEqual(self.status(self.token("rs")), status, self.node.log())
            self.assertEqual("certificate" in self.problems().get("provider_unavailable", ""), status == REJECTED)
            self.node.stop()

    def test_a_file(self):
        old, new = self.token("rs"), self.token("next")
        self.start(JWT_JWKS_URL=None, JWT_JWKS_FILE=self.file("jwks", json.dumps({"keys": [self.keys["rs"]]})))
        self.assertEqual(self.status(old), PLAYER)
        self.file("jwks", "\ufeff" + json.dumps({"keys": [self.keys["next"]]}))
        wait_for("the new key", lambda: self.status(new) == PLAYER)
        self.assertEqual(self.status(old), REJECTED)
        self.file("jwks", "nonsense")
        self.reload()
        self.assertEqual((self.status(new), list(self.problems())), (PLAYER, ["provider_unavailable"]))

    def test_settings(self):
        no_url = {"JWT_JWKS_URL": None}
        for settings, status, words in (
                ({"GS_JWKS_ISSUER": None}, 2, "GS_JWKS_ISSUER: is required"),
                ({"GS_JWKS_AUDIENCE": ""}, 2, "GS_JWKS_AUDIENCE: is required"),
                ({"GS_JWKS_AUDIENCE": "upid:a,envName:production"}, 2, "players of every Unity game"),
                (no_url, 2, "GS_JWKS_ISSUER: has no effect"),
                ({"JWT_JWKS_FILE": "x"}, 2, "set only one"), ({"GS_JWKS_REFRESH": "0"}, 2, "from 1 to 86400"),
                ({"JWT_JWKS_URL": "http://login.invalid/jwks"}, 2, "must be an https URL"),
                ({"JWT_JWKS_URL": "http://127.0.0.1@login.invalid/"}, 2, "must be an https URL"),
                ({"JWT_JWKS_URL": "file://" + self.file("empty", '{"keys":[]}')}, 2, "must be an https URL"),
                ({**no_url, "JWT_JWKS_FILE": self.cluster.directory + "/absent"}, 1, "No such file"),
                ({**no_url, "JWT_JWKS_FILE": self.file("bad", "{}")}, 1, "not a key set"),
                ({"JWT_PUBLIC_KEY_FILE": self.file("rsa", self.issuer.pem["rs"])}, 1, "use JWT_JWKS_FILE")):
            self.cluster.write(self.node.log_path, "")
            self.node.extra = {**self.provider.settings(), **settings}
            self.node.start(wait=False)
            self.assertEqual(self.node.wait(60), status, settings)
            self.assertIn(words, self.node.log())

    def test_own_keys_as_pem_and_their_audience(self):
        for text in (self.issuer.pem["ed"], self.issuer.pem["ed"].replace("\n", "\r\n"), self.keys["ed"]["x"]):
            self.cluster.write(self.node.log_path, "")
            self.node.extra = {"JWT_PUBLIC_KEY_FILE": self.file("public", text)}
            self.node.start()
            self.assertEqual(self.status(self.token("ed", {"kid": "k" * 100}, scope="admin", aud=None)), ADMIN)
            self.assertEqual([self.status(self.token("ed", scope="admin", aud=audience))
                              for audience in ("mail", "globalstate")], [REJECTED, ADMIN])
            self.node.stop()


if __name__ == "__main__":
    unittest.main()
