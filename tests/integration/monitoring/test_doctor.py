"""The doctor names every mistake of a running cluster, and regions notice their differences by themselves.

usage: test_doctor.py GLOBALSTATE
"""
import json
import os
import signal
import sys
import unittest

from support.cluster import REGIONS, Cluster, Node, free_port, wait_for
from support.http_client import token
from support.postgres import Postgres

PROGRAM = sys.argv.pop(1)
EU, US, AP = REGIONS
GAIN = {"op": "increment", "path": "/n", "by": 1}
SECRET, OTHER_SECRET = "u7Kd2PwX9aLq4ZtB6nVh1RcM8yEs3GjF", "Zq3vN8xT1mK5bW7cR2yH9dF4gJ6sL0pA"


class StrongNode(Node):
    """A node whose clients use its own secret."""

    def client(self, bearer=None, timeout=15):
        return super().client(bearer or token(secret=self.extra["JWT_SECRET"]), timeout)


def url(node):
    return f"http://127.0.0.1:{node.http_port}"


def create(**settings):
    cluster = Cluster(PROGRAM, start=False, node_type=StrongNode, GS_SUSPEND_AFTER="20000", **settings)
    cluster.write(cluster.token_file, token(secret=SECRET))
    for node in cluster:
        node.denied = os.path.join(node.directory, "denied")
        cluster.write(node.denied, "")
        node.extra.update(GS_PUBLIC_URL=url(node), JWT_DENY_FILE=node.denied, JWT_SECRET=SECRET,
                          GS_ADVERTISE_ADDR=f"127.0.0.1:{node.gossip_port}")
    return cluster


def start(cluster):
    """A ready node may not have joined yet, and its health is a snapshot that follows the links and the agreement."""
    def is_settled(node):
        health = node.call("GET", "/health").json
        return health["status"] == "ok" and not health["problems"] and "launch_incomplete" not in str(health)

    cluster.start()
    cluster.wait_linked()
    wait_for(lambda: [node.call("GET", "/health").json for node in cluster], lambda: all(map(is_settled, cluster)))


def without_overload(read):
    """Repeats `read` while a busy machine causes the notice `overloaded`."""
    return wait_for("the end of an overload", lambda: '"overloaded"' not in str(result := read()) and result, 60, 0.5)


def doctor(cluster, *options, region=EU):
    done = without_overload(lambda: cluster.run("doctor", "--url", url(cluster[region]), "--token-file",
                                                cluster.token_file, "--json", *options))
    report = json.loads(done.stdout)
    assert (done.returncode, report["sound"]) == ((1, False) if report["findings"] else (0, True)), done
    assert all(one["detail"] and one["consequence"] and one["remedy"] for one in report["findings"]), report
    return report


def found(report):
    return sorted((one["code"], *one["regions"]) for one in report["findings"])


def notices(node):
    health = json.loads(without_overload(lambda: node.call("GET", "/health").body))
    assert health["status"] == "ok", health
    return {one["code"] for one in health.get("notices", ())}


class Doctor(unittest.TestCase):
    def test_a_sound_cluster_has_no_finding_until_it_changes(self):
        with create(GS_RETENTION="*=365d") as cluster:
            cluster[US].extra["GS_RETENTION"] = "*=8760h"
            start(cluster)
            self.assertEqual(found(doctor(cluster)), [("backup_old", region) for region in sorted(REGIONS)])
            for node in cluster:
                done = cluster.run("backup", os.path.join(node.directory, "backup"), **node.environment())
                self.assertEqual(done.returncode, 0, done.stderr)
            report = doctor(cluster, "--wait", "30", "--probe")
            self.assertEqual(found(report), [])
            self.assertEqual({(one["region"], one["status"], one["store"]) for one in report["regions"]},
                             {(region, "ok", "sqlite") for region in REGIONS})
            self.assertEqual([notices(node) for node in cluster], [set()] * 3)
            cluster.wait_converged()
            self.assertEqual(cluster[US].call("GET", "/state/globalstate-probe").json["items"], [])
            reader = token(scope="sync:read", secret=SECRET)
            self.assertEqual(cluster[EU].call("GET", "/doctor", bearer=reader).status, 403)

            def revoke(node):
                cluster.write(node.denied, "sub:thief\n")
                node.process.send_signal(signal.SIGHUP)

            revoke(cluster[US])
            wait_for("a revocation is missed", lambda: found(doctor(cluster)) == [("revocations_differ", US)])
            wait_for("the notice", lambda: notices(cluster[EU]) == {"revocations_differ"})
            revoke(cluster[EU])
            revoke(cluster[AP])
            self.assertEqual(found(doctor(cluster, "--wait", "30")), [])
            wait_for("the end of the notice", lambda: not notices(cluster[EU]))

            cluster[AP].stop()
            self.assertIn(("region_unchecked", AP), found(doctor(cluster)))

    def test_all_mistakes_are_listed_at_once(self):
        with Postgres() as server, create() as cluster:
            for region in (EU, US):
                cluster[region].extra["DATABASE_URL"] = server.create(region.replace("-", "_"))
            cluster[US].seeds.append(f"127.0.0.1:{free_port()}")
            cluster[EU].extra["GS_SQL_STATES"] = "players"
            cluster[US].extra.update(GS_RETENTION="*=30d", GS_PUBLIC_URL=f"http://127.0.0.1:{free_port()}")
            cluster[AP].extra.update(GS_SUSPEND_AFTER=None, JWT_SECRET=OTHER_SECRET)
            start(cluster)
            wait_for("eu-west notices the differences by itself",
                     lambda: notices(cluster[EU]) == {"settings_differ", "token_keys_differ"})
            cluster[EU].write("player/ada", GAIN)
            report = doctor(cluster, "--probe", "--ignore", "backup_old")
            self.assertEqual(found(report), [
                ("probe_failed", AP), ("probe_failed", US), ("seed_wrong", US), ("settings_differ", AP),
                ("settings_differ", US), ("stores_differ", AP), ("token_keys_differ", AP),
                ("type_unknown", EU)])
            details = " ".join(one["detail"] for one in report["findings"])
            for text in ("GS_SUSPEND_AFTER is", "GS_RETENTION is", "a similar type is player", "sqlite in ap-south"):
                self.assertIn(text, details)
            printed = cluster.run("doctor", "--url", url(cluster[EU]), "--token-file", cluster.token_file)
            self.assertRegex(printed.stdout, r"token_keys_differ in ap-south: .*\n +Consequence: .*401.*\n +Remedy: ")
            for text in (json.dumps(report), *(node.log() for node in cluster)):
                self.assertNotIn(SECRET, text)
                self.assertNotIn(OTHER_SECRET, text)

    def test_a_rejected_token_checks_nothing(self):
        with Cluster(PROGRAM, [EU], JWT_SECRET=SECRET) as cluster:
            self.assertEqual(found(doctor(cluster)), [("cluster_unchecked",)])


if __name__ == "__main__":
    unittest.main()
