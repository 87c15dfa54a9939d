"""The region and the shard in log lines, and the header traceparent in the request log and the audit log.

usage: test_tracing.py GLOBALSTATE
"""
import json
import os
import subprocess
import sys
import unittest

from support.cluster import Cluster, Node, clean_environment, wait_for
from support.http_client import token
from support.postgres import Postgres
from support.websocket import WebSocket

PROGRAM = sys.argv.pop(1)
GAIN = {"ops": [{"op": "increment", "path": "/gold", "by": 1}]}
EVENT = {"aggregateType": "player", "aggregateId": "ada", "eventType": "gained", **GAIN}
TRACE, PARENT = "4bf92f3577b34da6a3ce929d0e0e4736", "00f067aa0ba902b7"
VALID = f"00-{TRACE}-{PARENT}-01"


def unique(pairs):
    assert len(pairs) == len(dict(pairs)), f"a member is repeated: {pairs}"
    return dict(pairs)


def parse(log):
    """The complete lines of a log."""
    return [json.loads(line, object_pairs_hook=unique) for line in log.split("\n")[:-1]]


def traced(name, value=VALID, **more):
    return {"X-Request-Id": name, "traceparent": value, **more}


class Identity(unittest.TestCase):
    def test_every_line_names_the_region(self):
        with Cluster(PROGRAM, regions=("eu-west", "us-east"), GS_HTTP_LOG="all") as cluster:
            for node in cluster:
                self.assertEqual(node.stop(), 0)
                lines = parse(node.log())
                self.assertLessEqual({"started", "request", "stop"}, {line["event"] for line in lines})
                self.assertEqual({(line["region"], "shard" in line) for line in lines}, {(node.region, False)})

    def test_an_active_process_and_its_standby_name_the_shard(self):
        server = self.enterContext(Postgres())
        with Cluster(PROGRAM, regions=("eu-west",), GS_SHARD="2/3", GS_HTTP_LOG="all", GS_STANDBY="on",
                     GS_LEASE="60000", DATABASE_URL=server.create("shard")) as cluster:
            active, standby = cluster["eu-west"], Node(cluster, "standby")
            self.addCleanup(standby.kill)
            standby.extra = {"GS_REGION": "eu-west", "GS_KEY_FILE": active.key_file}
            standby.start(wait=False)
            wait_for("the standby has started", lambda: '"started"' in standby.log(), 120)
            self.assertEqual(standby.call("GET", "/health/live").status, 200)
            for node in (standby, active):
                self.assertEqual(node.stop(), 0)
                self.assertEqual({(line["region"], line["shard"]) for line in parse(node.log())}, {("eu-west", 2)})

    def failed_start(self, *flags, stderr=subprocess.PIPE, **settings):
        done = subprocess.run([PROGRAM, "serve", *flags], env={**clean_environment(), **settings}, text=True,
                              stdin=subprocess.DEVNULL, stderr=stderr, timeout=60)
        self.assertEqual(done.returncode, 2)
        return done.stderr

    def test_an_invalid_setting_is_logged_with_the_valid_ones(self):
        for flags, settings, wanted in (
                ([], {"GS_REGION": "eu-west", "GS_SHARD": "0/3"}, {"region": "eu-west", "shard": 0}),
                ([], {"GS_REGION": "eu-west", "GS_SHARD": "3/3"}, {"region": "eu-west"}),
                (["--region", "asia"], {"GS_REGION": "eu-west"}, {"region": "asia"}),
                (["--dev", "--http-log", "loud"], {}, {"region": "dev"}),
                ([], {"GS_REGION": "no name"}, {})):
            line, = parse(self.failed_start(*flags, **settings))
            self.assertEqual({name: line[name] for name in ("region", "shard") if name in line}, wanted)

    def test_a_terminal_gets_them_after_the_message(self):
        for settings, ending in (({"GS_REGION": "eu-west"}, " [eu-west]"), ({"GS_SHARD": "0/2"}, " [shard 0]"),
                                 ({"GS_REGION": "eu-west", "GS_SHARD": "1/2"}, " [eu-west, shard 1]")):
            master, slave = os.openpty()
            self.addCleanup(os.close, master)
            self.addCleanup(os.close, slave)
            self.failed_start(stderr=slave, **settings)
            with open(master, "rb", closefd=False) as terminal:
                self.assertEqual(terminal.readline().decode().rstrip()[-len(ending):], ending)


class OnSqlite(unittest.TestCase):
    @classmethod
    def settings(cls):
        return {}

    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(Cluster(PROGRAM, regions=("eu-west",), GS_HTTP_LOG="all", **cls.settings()))
        cls.node = cls.cluster["eu-west"]

    def entries(self, query=""):
        response = self.node.call("GET", "/audit?limit=1000" + query)
        self.assertEqual(response.status, 200, response)
        return response.json["entries"]

    def logged(self, name):
        return wait_for(f"the log line of {name}",
                        lambda: [line for line in parse(self.node.log()) if line.get("requestId") == name])[0]

    def assert_recorded(self, name, value):
        entry, = (entry for entry in self.entries() if entry.get("requestId") == name)
        self.assertEqual((entry.get("traceparent"), self.logged(name).get("traceparent")), (value, value), name)
        return entry

    def test_every_kind_of_write(self):
        requests = {"patch": ("PATCH", "/state/player/ada", GAIN), "event": ("POST", "/events", EVENT),
                    "batch": ("POST", "/events", {"events": [EVENT, EVENT]}),
                    "worker": ("PUT", "/schema/guild", {"fields": {}})}
        for name, request in requests.items():
            self.assertLess(self.node.call(*request, traced(name)).status, 300)
            self.assertNotIn("reason", self.assert_recorded(name, VALID))

    def test_websocket_requests_have_their_own(self):
        other = f"00-{TRACE}-{'1' * 16}-00"
        headers = {"traceparent": VALID, "Audit-Reason": "connect"}
        with WebSocket(self.node.http_port, token("socket"), headers=headers, timeout=60) as socket:
            responses = socket.pipeline(("PATCH", "/state/player/ada", GAIN, traced("own", other)),
                                        ("PATCH", "/state/player/ada", GAIN, {"X-Request-Id": "none"}))
        self.assertEqual([response["status"] for response in responses], [200, 200])
        self.assert_recorded("own", other)
        self.assert_recorded("none", None)
        self.assertEqual([entry["traceparent"] for entry in self.entries("&target=/stream")], [VALID])

    def test_validation(self):
        later = "cc" + VALID[2:]
        accepted = {f" {VALID} ": VALID, VALID[:-2] + "ff": VALID[:-2] + "ff", later: later,
                    later + '-unlogged "@': later, f"00-{1:032}-{1:016}-00": f"00-{1:032}-{1:016}-00"}
        ignored = ["", "unlogged", VALID[:-1], VALID + "0", VALID + "-unlogged", later + ".unlogged", VALID.upper(),
                   "ff" + VALID[2:], "0g" + VALID[2:], VALID[:-1] + '"', VALID.replace("-", "_"), f"{VALID},{VALID}",
                   f"00-{0:032}-{PARENT}-01", f"00-{TRACE}-{0:016}-01", f"00-{TRACE[1:]}-0{PARENT}-01"]
        sent = [(traced(f"v{number}", value), accepted.get(value))
                for number, value in enumerate([*accepted, *ignored])]
        sent += [({"X-Request-Id": "capital", "TraceParent": VALID}, VALID), (traced("twice", Traceparent=VALID), None)]
        for headers, wanted in sent:
            self.assertEqual(self.node.call("PATCH", "/state/player/ada", GAIN, headers).status, 200, headers)
            self.assert_recorded(headers["X-Request-Id"], wanted)
        self.assertNotIn("unlogged", self.node.log())

    def test_reads_and_rejections_stay_summed_unless_they_have_a_reason(self):
        reader = token("reader", "state:read state:write")
        for name, request, status in (("read", ("GET", "/state", None), 200),
                                      ("rejected", ("PUT", "/schema/x", {"fields": {}}), 403)):
            self.assertEqual(self.node.call(*request, traced(name), reader).status, status)
            self.assertEqual(self.logged(name)["traceparent"], VALID)
            self.node.call(*request, traced(name + "-why", **{"Audit-Reason": "a@b c"}), reader)
            self.assertEqual(self.assert_recorded(name + "-why", VALID)["reason"], "a@b c")
        self.assertEqual([("traceparent" in entry, "target" in entry) for entry in self.entries("&subject=reader")
                          if "reason" not in entry], [(False, False)] * 2)

    def test_a_retry_a_restart_and_an_export(self):
        values = [VALID, VALID[:-1] + "0"]
        for value, replayed in zip(values, (None, "true")):
            response = self.node.call("PATCH", "/state/player/bob", GAIN,
                                      {"traceparent": value, "Idempotency-Key": "k"}, token("support"))
            self.assertEqual(response.headers.get("idempotency-replayed"), replayed)
        self.assertEqual(self.node.stop(), 0)
        self.node.start()
        done = self.cluster.run("export", "--subject", "support", "--url", f"http://127.0.0.1:{self.node.http_port}",
                                "--token-file", self.cluster.token_file)
        self.assertCountEqual([line["audit"]["traceparent"] for line in parse(done.stdout) if "audit" in line], values)


class OnPostgres(OnSqlite):
    @classmethod
    def settings(cls):
        return {"DATABASE_URL": cls.enterClassContext(Postgres()).create("tracing")}


if __name__ == "__main__":
    unittest.main(verbosity=1)
