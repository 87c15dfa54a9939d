"""Planned stops: POST and DELETE /cluster/drain, `globalstate drain`, and what the other regions can do meanwhile.

usage: test_drain.py GLOBALSTATE
"""
import signal
import sys
import unittest

from support.cluster import REGIONS, Cluster, token, wait_for
from support.standbys import LONG_LEASE, add_process, health, metric, readiness, start_standby

from support.postgres import Postgres

PROGRAM = sys.argv.pop(1)
EU, US, AP = REGIONS
PATIENT = {"Wait": "10000"}


def patch(node, aggregate, *ops, **headers):
    return node.patch(aggregate, *ops, headers={**PATIENT, **headers})


def gold(by, **more):
    return {"op": "increment", "path": "/gold", "by": by, **more}


def succeeds(write):
    """A loaded machine can stall a linked region for longer than a write waits for it."""
    return wait_for(lambda: f"a write: {write()}", lambda: (answer := write()).status == 200 and answer)


def drains(node):
    return {drain["region"]: (drain["to"], drain["returning"]) for drain in node.status()["drains"]}


class Drain(unittest.TestCase):
    def begin(self, **eu_settings):
        self.cluster = self.enterContext(Cluster(PROGRAM, start=False))
        self.cluster[EU].extra.update(eu_settings)
        self.cluster.start()
        self.cluster.wait_linked()
        return list(self.cluster)

    def drain(self, node, body=None):
        """The response, once the links are not in doubt."""
        def attempt():
            answer = node.call("POST", "/cluster/drain", body)
            return answer.json.get("code") not in ("not_linked", "not_yet_stored") and answer
        return wait_for("a drain", attempt, 120)

    def command(self, node, *arguments):
        return self.cluster.run(*arguments, "--url", f"http://127.0.0.1:{node.http_port}",
                                "--token-file", self.cluster.token_file, timeout=120)

    def test_nothing_waits_for_a_drained_region(self):
        eu, us, ap = self.begin()
        self.assertEqual(eu.call("PUT", "/schema/item", {"writes": "home"}).status, 200)
        volatile = {"fields": {}, "lifetime": {"kind": "volatile", "ttlSeconds": 30}}
        self.assertEqual(eu.call("PUT", "/schema/cursor", volatile).status, 200)
        wait_for("homes", lambda: all(
            node.call("GET", "/state/item/a/home").json.get("agreed") for node in self.cluster))
        use = {"op": "increment", "path": "/uses", "by": 1}
        for name in "abc":
            succeeds(lambda: patch(eu, "item/" + name, use))
        create = {"op": "create", "path": "/gold", "type": "bounded_counter", "initial": 100}
        for number in range(12):
            self.assertEqual(patch(eu, f"player/p{number}", create, gold(10, once="daily")).status, 200)

        answer = self.drain(eu, {"to": US})
        self.assertEqual((answer.status, answer.json["region"], answer.json["to"]), (200, EU, US), answer)
        self.assertEqual(readiness(eu), (503, "draining"))
        for aggregate in ("player/p0", "item/a", "cursor/a", "plain/a"):
            refused = patch(eu, aggregate, {"op": "set", "path": "/x", "value": 1})
            self.assertEqual((refused.status, refused.json["code"]), (503, "draining"), aggregate)
        self.assertIn(US, refused.json["detail"])
        self.assertEqual(eu.state("player/p0"), {"gold": 110})
        self.assertEqual(self.drain(eu).json, answer.json)
        self.assertEqual((eu.status()["draining"], ap.status()["draining"]), (True, False))
        self.assertEqual(drains(ap), {EU: (US, False)})
        wait_for("metrics", lambda: (metric(eu, "gs_draining"), metric(ap, "gs_drained_regions")) == (1, 1))
        self.assertIn(f"drained to {US}", self.command(ap, "status").stdout)
        self.assertEqual(eu.stop(), 0)

        etag = us.call("GET", "/state/player/p0").headers["etag"]
        self.assertEqual(patch(us, "player/p0", gold(-100), **{"If-Match": etag, "Wait": "0"}).status, 200)
        for number in range(1, 11):
            node = (us, ap)[number % 2]
            succeeds(lambda: patch(node, f"player/p{number}", gold(-110), **{"Idempotency-Key": f"k{number}"}))
            self.assertEqual(patch(node, f"player/p{number}", gold(-1)).json["code"], "insufficient_rights")
        self.assertEqual(patch(us, "item/a", use).headers["home"], US)
        self.assertEqual(succeeds(lambda: patch(ap, "item/b", use)).json["state"], {"uses": 2})
        self.assertEqual(succeeds(lambda: ap.call("GET", "/state/item/c?newest=true")).json["home"], {"region": US})
        for number in range(12):
            succeeds(lambda: patch(ap, f"item/new{number}", use))
        self.assertEqual(ap.call("POST", "/cluster/drain").json["code"], "not_linked")

        eu.start()
        wait_for("the region has returned", lambda: readiness(eu) == (200, "ok") and not drains(eu))
        homes = [eu.call("GET", f"/state/item/{name}/home").json["region"] for name in "abc"]
        self.assertEqual(homes, [US, AP, EU])
        self.assertEqual(patch(eu, "player/p11", gold(-100), Wait="0").status, 200)
        self.assertEqual(patch(eu, "player/p1", gold(-1)).json["code"], "insufficient_rights")
        self.cluster.wait_converged()
        self.assertEqual([node.status()["counters"]["batchesHeld"] for node in self.cluster], [0, 0, 0])

    def test_a_chain_in_a_new_cluster(self):
        eu, us, ap = self.begin()
        self.assertEqual(eu.call("POST", "/cluster/drain", {}, bearer=token(scope="state:write")).status, 403)
        for wrong in ("mars", EU, 7, ""):
            refused = eu.call("POST", "/cluster/drain", {"to": wrong}).json
            self.assertEqual((refused["code"], refused["field"]), ("invalid_argument", "/to"))
            self.assertIn('{"to":"', refused["detail"])
        done = wait_for("the command", lambda: self.command(eu, "drain", "--to", US).stdout, 120)
        self.assertIn(f"{EU} is drained and may be stopped: {US}", done)
        self.assertIn("already drained", eu.call("POST", "/cluster/drain", {"to": AP}).json["detail"])
        self.assertIn("is drained", us.call("POST", "/cluster/drain", {"to": EU}).json["detail"])
        self.assertEqual(self.drain(us).json["to"], AP)
        self.assertEqual(drains(ap), {EU: (AP, False), US: (AP, False)})
        last = ap.call("POST", "/cluster/drain", {})
        self.assertEqual((last.status, last.json["code"]), (409, "last_region"))
        self.assertEqual(self.command(ap, "drain").returncode, 1)

        self.assertEqual(ap.call("DELETE", f"/cluster/drain?region={US}").status, 200)
        wait_for("one region has returned", lambda: drains(us) == {EU: (US, False)})
        self.assertEqual(ap.stop(), 0)
        wait_for("the link is down", lambda: us.peer(AP)["reach"] == eu.peer(AP)["reach"] == "none")
        self.assertIn(f"{EU} returns when all members are linked", self.command(eu, "drain", "--end").stdout)
        self.assertEqual(patch(eu, "plain/a", gold(1)).json["code"], "draining")
        ap.start()
        succeeds(lambda: patch(eu, "plain/a", gold(1)))
        self.assertEqual(eu.call("DELETE", "/cluster/drain").json, {"drains": []})

    def test_a_single_region_cannot_be_drained(self):
        with Cluster(PROGRAM, regions=(EU,)) as cluster:
            self.assertEqual(cluster[EU].call("POST", "/cluster/drain").json["code"], "last_region")

    def test_a_takeover_does_not_end_the_drain_but_a_restart_does(self):
        server = self.enterContext(Postgres(max_connections=100))
        eu, us, _ = self.begin(DATABASE_URL=server.url(), GS_STANDBY="on", GS_LEASE=LONG_LEASE,
                               GS_HANDOVER_GRACE="0")
        successor = start_standby(add_process(eu, "b"))
        wait_for("the standby is counted", lambda: metric(eu, "gs_standbys") == 1)
        self.assertEqual(self.drain(eu, {"to": US}).status, 200)
        self.assertEqual(eu.stop(signal.SIGTERM), 0)
        wait_for("the takeover", lambda: health(successor)["role"] == "active" and successor.status()["started"])
        self.assertEqual(drains(successor), {EU: (US, False)})
        self.assertEqual(patch(successor, "plain/a", gold(1)).json["code"], "draining")
        self.assertEqual(successor.stop(), 0)
        eu.start()
        succeeds(lambda: patch(eu, "plain/a", gold(1)))


if __name__ == "__main__":
    unittest.main()
