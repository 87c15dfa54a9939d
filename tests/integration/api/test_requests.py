"""Requests that combine features, on three regions: keys with volatile types, names that no URL can contain, conditions
and retries with homes, and the number of conflicts.

usage: test_requests.py GLOBALSTATE"""
import json, os, sys, unittest

from support.builders import event
from support.cluster import REGIONS, Cluster, token, wait_for

PROGRAM = sys.argv.pop(1)
EU, US, AP = REGIONS
KEY = {"Idempotency-Key": "k"}
WAIT = {"Wait": "10000"}
SET = {"op": "set", "path": "/x", "value": 1}
INCREMENT = {"op": "increment", "path": "/n", "by": 1}
cluster = None


def setUpModule():
    global cluster
    cluster = Cluster(PROGRAM, GS_ACK_INTERVAL="200")
    unittest.addModuleCleanup(cluster.close)
    cluster.wait_linked()
    schemas = {"spot": {"lifetime": {"kind": "volatile", "ttlSeconds": 600}}, "sword": {"writes": "home"}}
    for kind, schema in schemas.items():
        wait_for(f"the schema of {kind}", lambda: cluster[EU].call("PUT", "/schema/" + kind, schema).status == 200)
    wait_for("all regions have agreed on homes", lambda: all(
        node.call("GET", "/state/sword/x/home").json.get("agreed") for node in cluster))


def tearDownModule():
    cluster.check_logs()


def command(*arguments):
    return cluster.run(*arguments, "--url", f"http://127.0.0.1:{cluster[EU].http_port}", "--token-file",
                       cluster.token_file)


class Case(unittest.TestCase):
    def call(self, status, method, path, body=None, headers=None, region=EU):
        answer = cluster[region].call_linked(method, path, body, headers)
        self.assertEqual(answer.status, status, answer)
        return answer


class VolatileKeys(Case):
    def test_put_and_delete(self):
        self.call(201, "PUT", "/state/spot/a", {"x": 1}, KEY)
        self.assertNotIn("idempotency-replayed", self.call(200, "PUT", "/state/spot/a", {"x": 1}, KEY).headers)
        wait_for("it is replicated", lambda: cluster[AP].state("spot/a") == {"x": 1})
        self.call(204, "DELETE", "/state/spot/a", None, KEY, AP)
        wait_for("it is deleted everywhere", lambda: not any(node.state("spot/a") for node in cluster))

    def test_a_retry_of_idempotent_operations_leaves_the_same_state(self):
        ops = [SET, {"op": "set", "path": "/m", "value": {"a": [1]}}, {"op": "unset", "path": "/m/a"},
               {"op": "add", "path": "/s", "value": 1}, {"op": "remove", "path": "/s", "value": 2},
               {"op": "max", "path": "/hi", "by": 3}, {"op": "min", "path": "/lo", "by": 3},
               {"op": "enable", "path": "/on"}, {"op": "disable", "path": "/off"},
               {"op": "observe", "path": "/seen", "value": "a"}, {"op": "create", "path": "/l", "type": "list"},
               {"op": "reset", "path": "/top", "season": 2}, {"op": "score", "path": "/top", "member": "a", "to": 4},
               {"op": "require", "path": "/absent", "exists": False}, {**INCREMENT, "once": "gift"}]
        wait_for("all regions can read `once`",
                 lambda: cluster[EU].call("PATCH", "/state/spot/ready", {"ops": ops}).status == 200)
        requests = {
            "patch": (200, "PATCH", "/state/spot/patch", {"ops": ops}),
            "event": (201, "POST", "/events", event("spot/event", *ops)),
            "changes": (201, "POST", "/events", {"eventType": "e", "changes": [
                {"aggregateType": "spot", "aggregateId": "changes", "ops": ops}]}),
            "atomic": (201, "POST", "/events", {"atomic": True, "events": [event("spot/atomic", *ops)] * 2}),
            "mixed": (201, "POST", "/events", {"events": [event("spot/mixed", *ops), event("log/a", INCREMENT)]}),
        }
        for name, request in requests.items():
            for _ in range(2):
                self.call(*request, {"Idempotency-Key": name})
                self.assertEqual(cluster[EU].state("spot/" + name), cluster[EU].state("spot/ready"), name)
        self.assertEqual(cluster[EU].state("log/a"), {"n": 1})

    def test_other_operations_are_refused_by_name(self):
        score = {"op": "score", "path": "/top", "member": "a"}
        for ops in ([SET, INCREMENT], [SET, {**score, "by": 1}],
                    [SET, {"op": "insert", "path": "/l", "index": 0, "value": 1}],
                    [SET, {"op": "delete", "path": "/l", "index": 0}],
                    [{"op": "unset", "path": "/n"}, {**INCREMENT, "once": "gift"}],
                    [{**score, "to": 1}, {"op": "reset", "path": "/top", "season": 2}]):
            problem = self.call(422, "PATCH", "/state/spot/no", {"ops": ops}, KEY).json
            self.assertEqual((problem["code"], problem["field"]), ("volatile_type", "Idempotency-Key"))
            self.assertRegex(problem["detail"], f'"{ops[1]["op"]}".*/ops/1')
        events = [event("spot/no", SET), event("spot/no", INCREMENT)]
        self.call(422, "POST", "/events", {"atomic": True, "events": events}, KEY)
        self.assertEqual(cluster[EU].state("spot/no"), {})
        items = self.call(207, "POST", "/events", {"events": events}, KEY).json["events"]
        self.assertEqual([item.get("error", {}).get("code") for item in items], [None, "volatile_type"])


class DotNames(Case):
    def test_no_write_creates_one(self):
        for dots in (".", ".."):
            for kind, name, member in ((dots, "a", "aggregateType"), ("plain", dots, "aggregateId"),
                                       ("spot", dots, "aggregateId"), ("sword", dots, "aggregateId")):
                bad, good = event(f"{kind}/{name}", SET), event(f"{kind.replace('.', 'x')}/beside", SET)
                changes = [{key: each[key] for key in each if key != "eventType"} for each in (good, bad)]
                for body, field in ((bad, ""), ({"eventType": "e", "changes": changes}, "/changes/1"),
                                    ({"atomic": True, "events": [good, bad]}, "/events/1")):
                    problem = self.call(400, "POST", "/events", body).json
                    self.assertEqual((problem["code"], problem["field"]), ("invalid_argument", f"{field}/{member}"))
                self.assertEqual(cluster[EU].state(good["aggregateType"] + "/beside"), {})
                items = self.call(207, "POST", "/events", {"events": [bad, event("plain/...", SET)]}).json["events"]
                self.assertEqual([item.get("error", {}).get("status") for item in items], [400, None])
            for path in ("/schema/", "/subscriptions/"):
                self.call(400, "PUT", path + dots.replace(".", "%2E"), {})

    def test_an_import_names_the_line(self):
        path = os.path.join(cluster.directory, "table.csv")
        cluster.write(path, "id,name\nada,Ada\n..,Dots\n")
        done = command("import", path, "--type", "imported")
        self.assertEqual(done.returncode, 1, done)
        self.assertRegex(done.stdout + done.stderr, "3.*a URL cannot contain")
        self.assertEqual(list(cluster[EU].states("imported")), ["imported/ada"])

    def test_no_region_gets_one(self):
        path = os.path.join(cluster.directory, "unused")
        key = cluster[EU].trust_line.split()[1]
        for done in (cluster.run("keygen", "--region", "..", "--out", path),
                     cluster.run("trust", "add", "--file", path, "--region", ".", "--key", key)):
            self.assertIn("a URL cannot contain", done.stderr)
            self.assertFalse(os.path.exists(path))

    def test_such_a_subject_can_be_banned(self):
        done = command("ban", "..", "--reason", "cheating")
        self.assertEqual(done.returncode, 0, done)
        wait_for("the ban holds", lambda: cluster[US].call("GET", "/cluster", bearer=token("..")).status == 403)
        self.call(200, "GET", "/subjects/%2E%2E/export")
        self.call(400, "GET", "/subjects/../export")


class Homes(Case):
    def test_a_move_honours_conditions(self):
        def move(status, headers, name="moved"):
            self.call(status, "POST", f"/state/sword/{name}/home", {"region": AP}, {**WAIT, **headers}, US)
            cluster.wait_converged()
            return self.call(200, "GET", "/state/sword/moved/home").json["region"]

        old, new = (self.call(200, "PATCH", "/state/sword/moved", {"ops": [INCREMENT]}, WAIT).headers["etag"]
                    for _ in range(2))
        self.assertEqual([move(412, {"If-Match": old}), move(412, {"If-None-Match": "*"}),
                          move(412, {"If-Match": "*"}, "absent"), move(400, {"If-Match": "unquoted"}),
                          move(200, {"If-Match": f"{old}, {new}"})], [EU, EU, EU, EU, AP])


class Restarts(Case):
    def tearDown(self):
        if not cluster[EU].alive():
            cluster[EU].start()
        cluster.wait_linked()

    def test_a_replayed_rollback_names_the_home(self):
        self.call(200, "PATCH", "/state/sword/undone", {"ops": [SET]}, WAIT)
        written = self.call(201, "POST", "/events", event("sword/undone", INCREMENT)).json
        request = ("POST", "/state/sword/undone/rollback", {"events": [written["eventId"]]},
                   {"Idempotency-Key": "undo"})
        self.assertEqual(self.call(201, *request).headers["home"], EU)
        cluster.wait_converged()
        self.assertEqual(self.call(200, *request, US).headers.get("home"), EU)
        cluster[EU].stop()
        self.assertEqual(self.call(200, *request, US).headers.get("home"), EU)

    def test_every_view_counts_the_conflicts_of_the_ledger(self):
        def counts(node):
            metrics = dict(line.split()[:2] for line in node.call("GET", "/metrics").body.decode().splitlines() if line)
            return [node.call("GET", "/conflicts").json["recorded"], node.status()["counters"]["conflictsKnown"],
                    int(metrics["gs_conflict_ledger_entries"]), int(metrics["gs_conflicts_total"])]

        base = self.call(201, "PUT", "/state/guild/a", {"motto": "a", "hall": "a"}).headers["etag"]
        self.call(200, "PUT", "/state/guild/a", {"motto": "b", "hall": "b"})
        self.call(200, "PUT", "/state/guild/a", {"motto": "c", "hall": "c"}, {"Base-Version": base})
        for node in cluster:
            wait_for(lambda: counts(node), lambda: counts(node) == [2] * 4)
        cluster[EU].kill()
        cluster[EU].start()
        wait_for(lambda: counts(cluster[EU]), lambda: counts(cluster[EU]) == [2] * 4)
        self.assertIn("conflicts 2 ", command("status").stdout)
        self.assertEqual(json.loads(command("status", "--json").stdout)["regions"][0]["counters"]["conflictsKnown"], 2)


if __name__ == "__main__":
    unittest.main()
