"""A node says why it cannot use Redis, follows a failover, and reaches a Redis with TLS as capacity.md shows.

usage: test_redis_health.py GLOBALSTATE"""
import os, pathlib, re, subprocess, sys, unittest

from support.cluster import Cluster, wait_for
from support.ports import free_port
from support.redis import Redis

PROGRAM = sys.argv.pop(1)
PAGE = pathlib.Path(__file__).parents[3] / "docs/operations/capacity.md"


class RedisHealth(unittest.TestCase):
    def start(self, url):
        cluster = self.enterContext(Cluster(PROGRAM, regions=["eu-west"], REDIS_URL=url, GS_REDIS_TIMEOUT="5000",
                                            GS_L1_BYTES=str(1 << 20)))
        self.node, self.written = cluster["eu-west"], 0

    def health(self):
        return self.node.call("GET", "/health").json

    def problem(self, code):
        return next((problem["detail"] for problem in self.health()["problems"] if problem["code"] == code), None)

    def evict(self):
        """Writes more than the node's memory holds, so that states go to Redis."""
        events = [{"aggregateType": "player", "aggregateId": f"p{self.written + at}", "eventType": "made",
                   "ops": [{"op": "set", "path": "/text", "value": "x" * 2000}]} for at in range(100)]
        self.written += len(events)
        self.assertEqual(self.node.call("POST", "/events", {"events": events}).status, 201)

    def test_the_reason_is_in_health_and_in_the_log(self):
        redis = self.enterContext(Redis())
        self.start("unix://node:secret@" + redis.socket)
        for rule, reason in ((["on", ">other"], "WRONGPASS"), ([">secret", "+get", "+set", "~other/*"], "NOPERM")):
            redis.run("ACL", "SETUSER", "node", *rule)
            wait_for(self.health, lambda: reason in (self.problem("redis_unavailable") or ""))
            self.assertIn(reason, self.health()["checks"]["cache"]["redis"]["reason"])
        self.assertRegex(self.node.log(), "redis_unavailable.*WRONGPASS")
        wait_for("an open breaker", lambda: self.node.metric('gs_breaker_state{dependency="redis"}') > 0)
        redis.run("ACL", "SETUSER", "node", "~gs/*")  # GET and SET are enough
        wait_for(self.health, lambda: self.health()["status"] == "ok")

    def test_cluster_mode_is_named(self):
        redis = self.enterContext(Redis(port=str(free_port()), bind="127.0.0.1",
                                        **{"cluster-enabled": "yes", "cluster-port": str(free_port())}))
        self.start(redis.url)
        self.assertIn("cluster mode", wait_for(self.health, lambda: self.problem("redis_unavailable")))

    def test_the_node_follows_a_failover(self):
        former, promoted = self.enterContext(Redis()), self.enterContext(Redis())
        name = os.path.join(former.directory, "primary")
        os.symlink(former.socket, name)
        self.start("unix://" + name)
        former.run("REPLICAOF", "127.0.0.1", str(free_port()))
        self.assertIn("READONLY", wait_for(self.health, lambda: self.evict() or self.problem("redis_refuses_writes"),
                                           60, 0.2))
        self.assertGreater(self.node.metric("gs_redis_puts_refused_total"), 0)
        os.symlink(promoted.socket, name + ".new")
        os.replace(name + ".new", name)
        wait_for("entries in the new primary", lambda: self.evict() or promoted.run("DBSIZE") != "0", 60, 0.2)
        wait_for(self.health, lambda: self.health()["status"] == "ok")

    def test_tls_through_haproxy(self):
        redis, tls_port, plain_port = self.enterContext(Redis()), free_port(), free_port()
        key, certificate, settings = (os.path.join(redis.directory, name) for name in ("key", "cert", "haproxy.cfg"))
        subprocess.run(["openssl", "req", "-x509", "-newkey", "ed25519", "-nodes", "-subj", "/CN=redis.example",
                        "-keyout", key, "-out", certificate], check=True, capture_output=True)
        redis.kill()
        redis.settings.update({"bind": "127.0.0.1", "tls-port": str(tls_port), "tls-cert-file": certificate,
                               "tls-key-file": key, "tls-auth-clients": "no"})
        redis.start()
        text = re.search(r"```haproxy\n(.*?)```", PAGE.read_text(), re.S)[1].replace(":6380", f":{plain_port}")
        text = text.replace("redis.example:6379", f"127.0.0.1:{tls_port}")
        pathlib.Path(settings).write_text(text.replace("/etc/ssl/certs/ca-certificates.crt", certificate))
        proxy = self.enterContext(subprocess.Popen(["setpriv", "--pdeathsig", "KILL", "haproxy", "-f", settings]))
        self.addCleanup(proxy.kill)
        self.start(f"valkey://127.0.0.1:{plain_port}")
        wait_for("entries in Redis", lambda: self.evict() or redis.run("DBSIZE") != "0", 60, 0.2)


if __name__ == "__main__":
    unittest.main()
