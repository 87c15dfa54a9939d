"""Every front enforces the same policy: tokens, scopes, patterns, bans, rate limits, proxies, audit and idempotency.

usage: test_policy.py GLOBALSTATE
"""
import contextlib, itertools, pathlib, signal, sys, time, unittest

from support.cluster import Cluster, wait_for
from fronts import ADAPTERS
from support.http_client import token

PROGRAM = sys.argv.pop(1)
FRONTS = pathlib.Path(__file__).parents[3] / "node/front"
ADA = "player/ada"
ONE = [{"op": "increment", "path": "/gold", "by": 1}]
PROXY = "127.0.0.2"


class Coverage(unittest.TestCase):
    def test_every_front_has_an_adapter(self):
        self.assertEqual({folder.name for folder in FRONTS.iterdir() if folder.is_dir()}, set(ADAPTERS))


class Policy:
    """The cases. The loop at the end of this file makes a test class of them for each adapter."""

    def start(self, **settings):
        cluster = self.enterContext(Cluster(PROGRAM, regions=["eu-west"], start=False, GS_TRUSTED_PROXIES=PROXY))
        self.node, self.deny_file = cluster["eu-west"], pathlib.Path(cluster.directory, "denied")
        self.deny_file.write_text("")
        self.node.extra = {"JWT_DENY_FILE": str(self.deny_file), **settings}
        self.node.start()
        self.front = self.adapter(self.node, self.enterContext(contextlib.ExitStack()))
        self.assertEqual(self.node.call("PATCH", "/state/" + ADA, {"ops": ONE}).status, 200)

    def assert_waits_end(self, bearer, cause, code):
        ends = {begin.__name__: begin("quiet", bearer) for begin in self.front.waits}
        cause()
        self.assertEqual({name: end() for name, end in ends.items()}, dict.fromkeys(ends, code))
        self.assertEqual(self.front.read(ADA, bearer), code)

    def audit(self, query, action):
        entries = self.node.call("GET", "/audit?" + query).json["entries"]
        return {(entry["subject"], entry["address"], entry.get("code")) for entry in entries
                if entry["action"] == action}

    def test_tokens_scopes_and_patterns(self):
        self.start()
        for name, bearer, result in (
                ("valid", token(scope="state:read"), "ok"),
                ("missing", "", "unauthorized"),
                ("malformed", "nonsense", "unauthorized"),
                ("forged", token(secret="another secret, also of 32 bytes or more"), "unauthorized"),
                ("expired", token(exp=int(time.time()) - 3600), "unauthorized"),
                ("another scope", token(scope="audit:read"), "forbidden"),
                ("its aggregate", token(aggregates=[ADA]), "ok"),
                ("another aggregate", token(aggregates=["player/bob"]), "forbidden"),
                ("no aggregate", token(aggregates=[]), "forbidden")):
            self.assertEqual(self.front.read(ADA, bearer), result, name)

    def test_a_revoked_token(self):
        self.start()

        def revoke():
            self.deny_file.write_text("stolen\n")
            self.node.send_signal(signal.SIGHUP)
        self.assert_waits_end(token(jti="stolen"), revoke, "unauthorized")
        self.assertEqual(self.front.read(ADA, token(jti="another")), "ok")

    def test_a_ban(self):
        self.start()

        def ban():
            self.assertEqual(self.node.call("POST", "/subjects/rogue/ban", {"reason": "aimbot"}).status, 200)
        self.assert_waits_end(token("rogue"), ban, "banned")
        self.assertEqual(self.node.call("DELETE", "/subjects/rogue/ban").status, 204)
        self.assertEqual(self.front.read(ADA, token("rogue")), "ok")

    def test_the_rate_limit_of_a_subject(self):
        self.start(GS_RATE_SUBJECT="2")
        results = self.front.repeat_reads(ADA, token("persistent"))
        self.assertEqual(next(results), "ok")
        wait_for("a rejection on one connection", lambda: next(results) == "rate_limited", every=0)
        wait_for("an accepted read on that connection", lambda: next(results) == "ok")
        wait_for("a rejection on a new connection", every=0,
                 condition=lambda: self.front.read(ADA, token("eager")) == "rate_limited")
        self.assertEqual(self.front.read(ADA, token("patient")), "ok")

    def test_the_rate_limit_of_an_address_behind_a_proxy(self):
        self.start(GS_RATE_ADDRESS="2")

        def read(client, bearer):
            return self.front.read(ADA, bearer, {"X-Forwarded-For": client}, PROXY)
        wait_for("the limit applies before the token is checked", every=0,
                 condition=lambda: read("192.0.2.1", "nonsense") == "rate_limited")
        self.assertEqual(read("192.0.2.2", token()), "ok")

    def test_audit_entries_and_trusted_proxies(self):
        self.start()
        forwarded = {"X-Forwarded-For": "192.0.2.1, 192.0.2.7"}
        self.assertEqual(self.node.call("POST", "/subjects/rogue/ban", {"reason": "aimbot"}).status, 200)
        for bearer, source, result in ((token("far"), PROXY, "ok"), (token("liar"), "127.0.0.1", "ok"),
                                       ("nonsense", PROXY, "unauthorized"), (token("rogue"), PROXY, "banned")):
            self.assertEqual(self.front.read(ADA, bearer, forwarded, source), result)
        self.assertEqual(self.node.stop(), 0)  # writes the summed entries
        self.node.start()
        self.assertEqual(self.audit("kind=read", self.front.audit_action),
                         {("far", "192.0.2.7", None), ("liar", "127.0.0.1", None)})
        self.assertEqual(self.audit("kind=refusal", self.front.rejection_action),
                         {("", "192.0.2.7", "unauthorized"), ("rogue", "192.0.2.7", "banned")})

    def test_trusted_proxy_networks(self):
        self.start(GS_TRUSTED_PROXIES="fc00::/7, 127.0.4.0/22")
        inside, outside = ("127.0.4.1", "127.0.7.254"), ("127.0.3.254", "127.0.8.1", "127.1.4.1")
        for source in inside + outside:
            self.assertEqual(self.front.read(ADA, token(source), {"X-Forwarded-For": "192.0.2.7"}, source), "ok")
        self.assertEqual(self.node.stop(), 0)  # writes the summed entries
        self.node.start()
        self.assertEqual(self.audit("kind=read", self.front.audit_action),
                         {(source, "192.0.2.7" if source in inside else source, None) for source in inside + outside})


class WritePolicy:
    """Further cases for a front that can write."""

    def test_idempotency(self):
        self.start()
        self.assertEqual([self.front.write(ADA, ONE, token(), "key") for _ in range(2)], ["ok", "ok"])
        self.assertEqual(self.front.write(ADA, ONE + ONE, token(), "key"), "idempotency_key_reused")
        self.assertEqual(self.front.write(ADA, ONE, token(scope="state:read"), "k2"), "forbidden")
        self.assertEqual(self.front.write(ADA, ONE, token(aggregates=["player/bob"]), "k3"), "forbidden")
        self.assertEqual(self.node.state(ADA), {"gold": 2})


for _adapter in itertools.chain(*ADAPTERS.values()):
    _cases = (Policy, WritePolicy) if _adapter.write else (Policy,)
    globals()[_adapter.__name__] = type(_adapter.__name__, (*_cases, unittest.TestCase), {"adapter": _adapter})

if __name__ == "__main__":
    unittest.main()
