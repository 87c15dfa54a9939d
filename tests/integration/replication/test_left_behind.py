"""A region that others' logs no longer reach: it empties its log, and begins anew with a snapshot.

usage: test_left_behind.py GLOBALSTATE
"""
import os, signal, sys, unittest

from support.cluster import REGIONS, Cluster, wait_for, wait_replicated

from support.postgres import Postgres
from support.standbys import probe

PROGRAM = sys.argv.pop(1)
EU, US, AP = REGIONS


class LeftBehind(unittest.TestCase):
    def test_who_is_left_behind_begins_anew(self):
        eu, ap = self.leave_behind()

        def failed(dry_run):
            sync = ap.call("POST", "/sync", {"mode": "delta", "dryRun": dry_run}).json["syncId"]
            job = wait_for("the sync ends", lambda: (lambda job: job if job["finishedAt"] else None)(
                ap.call("GET", "/sync/" + sync).json), 20)
            return job if job["status"] == "failed" and "no longer has" in job["peers"][0]["error"] else None
        wait_for("a sync says so", lambda: failed(False), 12)
        self.assertEqual(failed(True)["peers"][0]["plan"]["method"], "log")
        self.check_anew(eu, ap)
        self.assertEqual([name for name in os.listdir(os.path.join(ap.directory, "data")) if "aside" in name], [])

    def test_who_is_left_behind_begins_anew_in_postgresql(self):
        server = Postgres()
        self.addCleanup(server.close)
        eu, ap = self.leave_behind(server.create(AP))
        self.check_anew(eu, ap)
        self.assertEqual(server.query("SELECT tablename FROM pg_tables WHERE tablename ~ 'aside'", AP), [])

    def check_anew(self, eu, ap):
        """ap-south empties its log, takes a snapshot, and is a region like any other."""
        def both(value):
            wait_replicated(eu, ap)
            self.assertEqual([node.state("player/p")["gold"] for node in (eu, ap)], [value] * 2)
        wait_for(lambda: f"ap-south begins anew; it says {ap.log()[-1000:]}",
                 lambda: "the local log was emptied" in ap.log() and ap.ready(), 60)
        wait_replicated(eu, ap)
        self.assertEqual(ap.states("player"), eu.states("player"))
        self.assertIn("a snapshot was installed", ap.log())
        gold = eu.call("GET", "/state/player/p").json["state"]["gold"]
        for node in (eu, ap):
            self.assertEqual(node.call("POST", "/events", {
                "aggregateType": "player", "aggregateId": "p", "eventType": "t",
                "ops": [{"op": "increment", "path": "/gold", "by": 1}]}).status, 201)
        both(gold + 2)
        ap.kill()
        ap.start()
        both(gold + 2)
        self.assertEqual(ap.log().count("the local log was emptied"), 1)

    def leave_behind(self, url=None):
        """ap-south has something, and eu-west's log begins after what it lacks."""
        cluster = Cluster(PROGRAM, regions=(EU, AP), start=False)
        self.addCleanup(cluster.close)
        eu, ap = cluster[EU], cluster[AP]
        eu.extra["GS_RETENTION"] = "*=1s"
        if url is not None:
            ap.extra["DATABASE_URL"] = url
        cluster.start()
        event = {"aggregateType": "player", "aggregateId": "p", "eventType": "t",
                 "ops": [{"op": "increment", "path": "/gold", "by": 1}]}
        self.assertEqual(ap.call("POST", "/events", event).status, 201)
        wait_for("both agree", lambda: ap.status()["vector"] == eu.status()["vector"])
        ap.stop()
        cluster.write(cluster.trust_file, eu.trust_line + "\n")  # nobody waits for the other any more
        eu.send_signal(signal.SIGHUP)
        removed = eu.status()["counters"]["recordsRemoved"]

        def forgotten():
            self.assertEqual(eu.call("POST", "/events", {"events": [event] * 20}).status, 201)
            return eu.status()["counters"]["recordsRemoved"] > removed + 5
        wait_for("events that the other lacks are gone", forgotten, 60, every=0.5)
        cluster.write(cluster.trust_file, eu.trust_line + "\n" + ap.trust_line + "\n")
        eu.send_signal(signal.SIGHUP)
        ap.start(wait=False)

        def is_left_behind():
            answer = probe(ap, "/health/ready")
            self.assertNotEqual(answer and answer.status, 200)
            return answer and "left_behind" in [problem["code"] for problem in answer.json["problems"]]
        wait_for("ap-south says why it is not ready", is_left_behind)
        self.assertEqual(ap.call("GET", "/state/player/p").json["code"], "starting")
        return eu, ap


if __name__ == "__main__":
    unittest.main(verbosity=1)
