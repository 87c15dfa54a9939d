"""Sends every operation of the OpenAPI document and checks every answer, refusals too, against the document.
usage: test_contract.py SERVER GLOBALSTATE"""
import gzip, re, sys, unittest

from support.causal_tokens import UNKNOWN_ORIGIN, token_of
from support.cluster import Cluster
from support.http_client import SECRET, Server, token
from support.waits import within
from support.contract import Contract

PROGRAM, NODE = sys.argv.pop(1), sys.argv.pop(1)
DEEP = b'{"a":' * 40 + b"1" + b"}" * 40
APPLY = {"source": "function run(ctx, args) ctx.change(args.type, args.id, args.ops) end"}
# Codes that this server cannot be brought to: they need a store, a load or a head that is malformed in ways of its own
# (test_http_framing.py), another region that decides (test_closing.py, test_drain.py), or records that are gone
# (test_truncation.py). Only the router returns shard_required. All else in the document must be seen.
UNREACHED = {"gone", "http_version_not_supported", "bad_request", "head_too_large", "expectation_failed",
             "unsupported_media_type", "request_timeout", "region_retired", "draining", "shard_required"}
# The fake gateway fails by address, and these have none.
NO_FAULTS = {"postStreamTicket", "getCluster", "getClusterDigest", "getPeers", "getHistory", "findHistory", "getFeed",
             "rollBackState", "listAudit", "listConflicts", "listQuarantine", "getQuarantined", "releaseQuarantined",
             "listForks", "getFork", "decideFork", "dismissLostWrites", "getStateAnalytics", "getEventAnalytics",
             "repeatLostWrites", "dismissMatchingLostWrites",
             "listSchemas", "listViolations", "getSchema", "putSchema", "deleteSchema", "checkRules", "getCheck",
             "deleteCheck", "rollBackEvents", "findRollbackConsequences",
             "listSyncs", "postSync", "getSync", "deleteSync", "retirePeer", "exportSubject",
             "eraseSubject", "getSubjectErasure", "exportState", "eraseState", "getErasure", "listErasures",
             "exportPlayer", "erasePlayer", "getPlayerErasure",
             "listTypes", "listBans", "getBan", "banSubject", "unbanSubject", "listSubscriptions",
             "getSubscription", "putSubscription", "deleteSubscription", "takeEvents", "finishEvents",
             "listParkedEvents", "retryParkedEvents", "resumeSubscription",
             "drainRegion", "endDrain", "confirmDisk", "getMe",
             "listActions", "getAction", "putAction", "deleteAction", "callAction", "listTimers",
             "listActionErrors", "suspendPeer", "unfenceRegion", "listRevisions", "deployRevision", "storeRevisionPart",
             "getRevisionPart", "getLoadAnalytics", "getRequestAnalytics", "getStorageAnalytics", "getDoctor"}

# Another region that holds rights (test_bounded_counter.py), a disk that is away (test_waits.py), 100,000 bans
# (tests/unit/test_bans.c), a long past (test_rules_check.py), or many aggregates (tests/unit/test_core_index.c).
# Or a reboot while a region is down (test_confirm_disk.py), or regions that are linked (test_drain.py).
# Or a split (test_split_readers.py), a suspension (test_suspend.py), or other writes that win twenty races in a row.
# Or a whole deployment (test_revisions.py, which checks the responses against the document).
# Or a memory budget (test_request_bounds.py), or a very large game (test_erased_player.py).
NEEDS_ANOTHER = {*((operation, 422, code) for operation in ("exportPlayer", "erasePlayer", "getPlayerErasure")
                   for code in ("not_indexed", "too_large")),
                 ("rollBackState", 409, "insufficient_rights"), ("deleteState", 409, "insufficient_rights"),
                 ("rollBackState", 504, "not_yet_stored"), ("banSubject", 422, "too_large"),
                 ("rollBackState", 422, "cross_shard"), ("rollBackEvents", 422, "cross_shard"),
                 ("rollBackEvents", 504, "not_yet_stored"), ("rollBackEvents", 409, "version_conflict"),
                 ("confirmDisk", 200, None), ("listStates", 422, "too_large"),
                 ("drainRegion", 200, None),
                 ("drainRegion", 409, "drain_canceled"), ("drainRegion", 409, "last_region"),
                 ("drainRegion", 504, "not_yet_stored"),
                 ("suspendPeer", 200, None),
                 ("suspendPeer", 504, "not_yet_stored"), ("unfenceRegion", 409, "suspension_refused"),
                 ("deployRevision", 204, None), ("deployRevision", 409, "not_linked"), ("putSchema", 409, "not_linked"),
                 ("deployRevision", 504, "not_yet_stored"), ("putSchema", 504, "not_yet_stored"),
                 ("deleteSchema", 409, "not_linked"), ("deleteSchema", 504, "not_yet_stored"),
                 ("deployRevision", 409, "rename_conflict"), ("deployRevision", 422, "too_large"),
                 ("getRevisionPart", 200, None), ("repeatLostWrites", 412, "precondition_failed"),
                 ("callAction", 504, "not_yet_stored"),
                 ("checkRules", 202, None),
                 ("listStates", 503, "index_not_ready"), ("findHistory", 503, "index_not_ready"),
                 ("getHistory", 503, "index_not_ready")}


class Everything(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.server = Server(PROGRAM, "secret=" + SECRET)
        answer = cls.server.call("GET", "/openapi.json", bearer="")
        assert answer.status == 200, answer
        cls.contract = Contract(answer.json)
        cls.ids = iter(range(10**9))
        items = cls.server.call("GET", "/quarantine").json["items"]
        cls.held = next(item["id"] for item in items if item["releasable"])
        cls.sync = cls.server.call("POST", "/sync", {"mode": "verify"}).json["syncId"]
        check = cls.server.call("POST", "/rules/check", {"type": "hero", "schema": {}})
        cls.check = check.json["checkId"]
        for kind in ("fault", "board"):
            assert cls.server.call("PUT", "/schema/" + kind, {"public": {"maxAgeSeconds": 5}}).status == 200
        assert cls.server.call("PUT", "/state/board/ada", {"a": 1}).status == 201
        # The fake's other regions never confirm homes, so a real node has the aggregates that need them.
        cls.node = cls.enterClassContext(Cluster(NODE, ["eu-west"]))["eu-west"]
        assert cls.node.call("PUT", "/schema/sword", {"writes": "home"}).status == 200
        cls.fork = next(item["id"] for item in items if item["reason"] == "fork")
        forks = cls.server.call("GET", "/forks").json["items"]
        cls.located = next(item["origin"] for item in forks if item["located"])
        cls.unlocated = next(item["origin"] for item in forks if not item["located"])

    @classmethod
    def tearDownClass(cls):
        cls.server.__exit__()

    def new_id(self):
        return f"c-{next(self.ids)}"

    def call(self, method, target, *args, real=False, **options):
        """A call whose answer the document allows."""
        answer = (self.node if real else self.server).call(method, target, *args, **options)
        self.contract.check(method, target, answer)
        return answer

    def path(self, operation, **values):
        kind = {"schema": "hero", "public": "board"}.get(operation.path.split("/")[1], "player")
        kind = "ghost" if operation.id.startswith(("eraseState", "getErasure")) else kind
        kind = "sword" if operation.path.endswith(("/home", "/{key}")) else kind
        values = {"region": "ap-south", "type": kind, "id": "ada", "heldId": self.held, "syncId": self.sync,
                  "checkId": self.check, "forkOrigin": self.located, "file": "style.css", "part": "0" * 32,
                  **values}
        query = "?through=1" if operation.id == "dismissLostWrites" else ""
        return re.sub(r"\{(\w+)\}", lambda m: values.get(m[1], "x"), operation.path) + query

    def set_timer(self):
        source = "function run(c) c.schedule('sword', 'ada', 'x', 'none', {}, c.now + 3600000) end"
        self.call("PUT", "/state/sword/ada", {"n": 1}, real=True)
        self.call("PUT", "/actions/x", {"source": source}, real=True)
        self.assertIn("eventId", self.call("POST", "/actions/x", {}, real=True).json)

    def lease(self):
        """Of an event that a worker has taken."""
        id = self.new_id()
        self.call("PUT", "/subscriptions/x", {"types": [id], "from": "start"})
        self.call("PUT", f"/state/{id}/a", {"n": 1})
        return self.call("POST", "/subscriptions/x/take", {}).json["lease"]

    def seen(self, status, code=None):
        return any(s == status and (code is None or c == code) for _, s, c in self.contract.seen)

    def test_1_examples(self):
        """Every operation, with every body that the document shows, does something."""
        self.call("PUT", "/state/player/ada", {"name": "Ada"})
        self.call("PUT", "/state/note/x", {"name": "Ada"}, real=True)
        order = {"getState": 1, "getStateHead": 1, "putSchema": 1, "putSubscription": 1, "banSubject": 4,
                 "eraseState": 4, "eraseSubject": 4, "putAction": 1, "deleteAction": 9,
                 "rollBackState": 8, "releaseQuarantined": 9, "deleteState": 9, "unbanSubject": 9, "deleteSchema": 9,
                 "deleteSubscription": 9}
        for operation in sorted(self.contract.operations, key=lambda o: order.get(o.id, 5)):
            for body in operation.examples():
                with self.subTest(operation.id):
                    if operation.id == "finishEvents":
                        body = {**body, "lease": self.lease()}
                    if operation.id in ("listTimers", "deleteTimer"):
                        self.set_timer()
                    query = "?stopped=true" if operation.id == "retirePeer" else ""
                    answer = self.call(operation.method.upper(), self.path(operation) + query, body,
                                       real=operation.path.endswith("/home")
                                       or operation.path.startswith(("/timers", "/players")))
                    if operation.id == "confirmDisk":  # it succeeds only after a reboot: test_confirm_disk.py
                        self.assertEqual(answer.status, 404, answer)
                    elif operation.id == "drainRegion":  # it succeeds only with linked regions: test_drain.py
                        self.assertEqual(answer.json["code"], "not_linked", answer)
                    elif operation.id.startswith(("getRevisionPart", "deployRevision")):
                        self.assertEqual(answer.status, 404, answer)  # they succeed in test_revisions.py
                    elif operation.id == "suspendPeer":  # the region was retired just before
                        self.assertEqual(answer.status, 404, answer)
                    else:
                        self.assertLess(answer.status, 300, answer)

    def test_1_rates(self):
        """Each operation that takes a token is refused when its subject asks too often."""
        with Server(PROGRAM, "secret=" + SECRET, "rate-subject=1") as server:
            for operation in self.contract.operations:
                if operation.scope:
                    method, path = operation.method.upper(), self.path(operation)
                    bearer = token(operation.id)
                    with within(0.99) as expect:
                        answers = [server.call(method, path, operation.examples()[0], bearer=bearer) for _ in range(2)]
                        expect(answers[1].status, 429, later=range(200, 500))
                    for answer in answers:
                        self.contract.check(method, path, answer)

    def test_2_refusals_that_all_have(self):
        self.call("POST", "/subjects/rogue/ban", {"reason": "bot"})
        self.assertEqual(self.call("POST", f"/subjects/player:pl_{0:032}/ban", {"reason": "bot"}).status, 200)
        self.call("DELETE", f"/subjects/player:pl_{0:032}/ban")
        for operation in self.contract.operations:
            method, path = operation.method.upper(), self.path(operation)
            example = operation.examples()[0]
            with self.subTest(operation.id):
                separator = "&" if "?" in path else "?"
                self.assertEqual(self.call(method, f"{path}{separator}colour=red", example).status, 400)
                self.assertEqual(self.call(method, path, headers={"Content-Length": str(2**21)}).status, 413)
                if operation.scope:
                    self.assertEqual(self.call(method, path, example, bearer="junk").status, 401)
                    ahead = {"Causal-Token": "AQAAAAAAAAAAAAAAAAAAAAAF", "Causal-Wait": "0"}
                    self.assertEqual(self.call(method, path, example, ahead).status, 409)
                    lost = {"Causal-Token": token_of({UNKNOWN_ORIGIN: 1 + self.contract.operations.index(operation)})}
                    self.assertEqual([self.call(method, path, example, lost).status for _ in range(2)], [409, 409])
                    self.assertEqual(self.call(method, path, example, bearer=token("s", "")).status,
                                     200 if operation.scope == "any" else 403)
                    self.assertEqual(self.call(method, path, example, bearer=token("rogue")).status, 403)
                if (421, "wrong_region") in operation.codes():
                    elsewhere = {"Idempotency-Key": "unused", "Idempotency-Region": "elsewhere"}
                    self.assertEqual(self.call(method, path, example, elsewhere).json["code"], "wrong_region")
                if operation.body is not None:
                    self.assertEqual(self.call(method, path).status == 411, operation.raw["requestBody"]["required"])
                    for body, code in ((b"{", "malformed_json"), (b'{"a":1,"a":2}', "duplicate_key"),
                                       (DEEP, "too_deep"), (b'{"a":"\xff"}', "invalid_utf8"),
                                       (b'{"a":1e999}', "number_out_of_range")):
                        self.assertEqual(self.call(method, path, body).json["code"], code)

    def test_3_aggregates(self):
        for method in ("GET", "HEAD", "PUT", "PATCH", "DELETE"):
            body = {"PUT": {}, "PATCH": {"ops": []}}.get(method)
            limited = token("s", "state:read state:write", aggregates=["guild/*"])
            self.assertEqual(self.call(method, "/state/player/x", body, bearer=limited).status, 403)
            self.assertEqual(self.call(method, "/state/a%20b/x", body).status, 400)
            for id, code in (("overloaded", "overloaded"), ("store", "store_unavailable"), ("memory", "out_of_memory"),
                             ("shutdown", "shutting_down")):
                answer = self.call(method, "/state/fault/" + id, body)
                self.assertEqual(answer.status, 503)
                if method in ("GET", "HEAD"):
                    self.assertEqual(self.call(method, f"/state/fault/{id}/conflicts").status, 503)
                    self.assertEqual(self.call(method, f"/state/fault/{id}/stability").status, 503)
                    self.assertEqual(self.call(method, f"/state/fault/{id}/entries").status, 503)
                    self.assertEqual(self.call(method, f"/public/fault/{id}").status, 503)
                    self.assertEqual(self.call(method, f"/public/fault/{id}/entries").status, 503)
        for method, body in (("PUT", {}), ("PATCH", {"ops": []}), ("DELETE", None)):
            self.call(method, "/state/fault/starting", body)
            self.call(method, "/state/fault/doubt", body)
            self.assertEqual(self.call(method, "/state/fault/elsewhere", body).json["code"], "not_yet_stored")
        for id in ("overloaded", "store", "memory", "shutdown", "starting", "doubt", "elsewhere"):
            self.call("POST", "/events", {"aggregateType": "fault", "aggregateId": id, "eventType": "x"})
            if id not in ("starting", "doubt", "elsewhere"):
                self.call("POST", "/state/read", {"aggregates": [{"type": "fault", "id": id}]})
                self.call("GET", "/state/fault?cursor=" + id)
                self.call("HEAD", "/state/fault?cursor=" + id)

    def test_3_homes(self):
        schema = {"public": {"maxAgeSeconds": 5}, "writes": "home"}
        assert self.server.call("PUT", "/schema/fault", schema).status == 200
        away, other = "/state/fault/away", "/state/player/ada"
        for method, body in (("PUT", {}), ("PATCH", {"ops": []}), ("DELETE", None)):
            self.assertEqual(self.call(method, away, body).json["code"], "home_unreachable")
        self.assertEqual(self.call("POST", "/events", {
            "aggregateType": "fault", "aggregateId": "away", "eventType": "x"}).json["code"], "home_unreachable")
        self.call("POST", away + "/rollback", {"toVersion": 0})
        self.assertEqual([self.call(method, away + "?newest=true").status for method in ("GET", "HEAD")], [503, 503])
        for method, body in (("GET", None), ("HEAD", None), ("POST", {"region": "eu-west"})):
            self.assertEqual(self.call(method, other + "/home", body).status, 404)
        for id in ("store", "overloaded", "memory", "shutdown"):
            for method in ("GET", "HEAD"):
                self.assertEqual(self.call(method, f"/state/fault/{id}/home").status, 503)
        for id in ("away", "starting", "store", "doubt", "overloaded", "memory", "shutdown"):
            self.assertEqual(self.call("POST", f"/state/fault/{id}/home", {"region": "eu-west"}).status, 503)
            self.assertEqual(self.call("DELETE", f"/timers/fault/{id}/x").status, 503)
        for body in ({}, {"region": ""}, {"region": "no region"}, {"region": "nowhere"}, {"region": 1}):
            self.assertEqual(self.call("POST", "/state/sword/ada/home", body, real=True).status, 400)
        stale = self.call("POST", "/state/sword/ada/home", {"region": "eu-west"}, {"If-Match": '"x"'}, real=True)
        self.assertEqual(stale.status, 412)
        self.assertEqual(self.server.call("PUT", "/schema/fault", {"public": {"maxAgeSeconds": 5}}).status, 200)

    def test_3_actions(self):
        self.assertEqual(self.call("DELETE", "/timers/sword/ada/missing", real=True).status, 404)
        for method in ("GET", "HEAD", "POST", "DELETE"):
            self.assertEqual(self.call(method, "/actions/missing").status, 404)
        self.assertEqual(self.call("PUT", "/actions/apply", {"source": " " * 600000}).status, 422)
        self.assertEqual(self.call("PUT", "/actions/apply", {"source": "\n)"}).json["line"], 2)
        self.call("PUT", "/actions/apply", APPLY)
        self.call("PUT", "/schema/acted", {"fields": {"/gold": {"type": "bounded_counter", "min": 0, "initial": 1},
                                                      "/hp": {"type": "counter", "max": 1}}})
        self.call("PUT", "/schema/acted-live", {"lifetime": {"kind": "volatile", "ttlSeconds": 9}})
        self.call("PUT", "/state/acted/erased", {})
        self.call("POST", "/state/acted/erased/erase", {"reason": "test"})

        def call(op, query="", key=None, type="acted", id="a"):
            return self.call("POST", "/actions/apply" + query, {"type": type, "id": id, "ops": [op]},
                             {"Idempotency-Key": key} if key else None).json

        most = {"op": "increment", "path": "/n", "by": 2**63 - 1}
        self.assertIn("event", call(most, f"?dryRun=true&player=pl_{1:032}"))
        self.assertEqual(call(most, key="k"), call(most, key="k"))
        self.assertEqual(call(most, key="k", id="b")["code"], "idempotency_key_reused")
        self.assertEqual(call(most, id="erased")["code"], "erased")
        self.assertEqual(call(most, type="acted-live")["code"], "volatile_type")
        self.assertEqual(call(most, type=None)["code"], "rule_failed")
        for code, op in (("counter_overflow", most), ("type_mismatch", {"op": "add", "path": "/n", "value": 1}),
                         ("insufficient_rights", {"op": "increment", "path": "/gold", "by": -2}),
                         ("rights_left", {"op": "unset", "path": "/gold"}),
                         ("too_large", {"op": "set", "path": "/m", "value": {"x" * 300: 1}}),
                         ("invalid_path", {"op": "set", "path": "", "value": {"gs.expiresAt": 1}}),
                         ("rule_violated", {"op": "increment", "path": "/hp", "by": 2}),
                         ("guard_failed", {"op": "require", "path": "/n", "equals": 1}),
                         ("wrong_season", {"op": "score", "path": "/b", "member": "m", "by": 1, "season": 7})):
            self.assertEqual(call(op).get("code"), code, call(op))
        self.assertIn("lastError", self.call("GET", "/actions").json["items"][0]["stats"])

    def test_3_syncs(self):
        nowhere = {"mode": "full", "regions": ["nowhere"]}
        for body in ({"mode": 1}, {"mode": "all"}, {"mode": "delta", "aggregateTypes": ["player"]}, nowhere,
                     {"mode": "full", "regions": []}, {"mode": "verify", "dryRun": 1}):
            self.assertEqual(self.call("POST", "/sync", body).status, 400, body)
        self.assertEqual(self.call("POST", "/sync", nowhere).json["field"], "/regions/0")
        for method in ("GET", "HEAD", "DELETE"):
            self.assertEqual(self.call(method, "/sync/" + "0" * 16).status, 404)

    def test_4_states(self):
        path = "/state/player/" + self.new_id()
        self.assertEqual(self.call("PATCH", path, {"ops": []}).status, 204)
        self.assertEqual(self.call("PATCH", path, {"ops": [{"op": "set", "path": "/n", "value": 1}]}).status, 200)
        version = self.call("GET", path).json["version"]
        self.assertEqual(self.call("DELETE", path).status, 204)
        self.assertEqual(self.call("PUT", path, {"n": 1}, {"Base-Version": str(version)}).status, 204)
        path = "/state/player/" + self.new_id()
        for method in ("GET", "HEAD", "DELETE"):
            self.assertEqual(self.call(method, path).status, 404)
        for method in ("GET", "HEAD"):
            self.assertEqual(self.call(method, path + "/stability").status, 404)
        key = {"Idempotency-Key": self.new_id()}
        made = self.call("PUT", path, {"n": 1, "s": "x", "t": [1]}, {**key, "If-None-Match": "*"})
        self.assertEqual(made.status, 201)
        again = self.call("PUT", path, {"n": 1, "s": "x", "t": [1]}, key)
        self.assertEqual(again.headers["idempotency-replayed"], "true")
        etag = made.headers["etag"]
        for method in ("GET", "HEAD"):
            self.assertEqual(self.call(method, path, headers={"If-None-Match": etag}).status, 304)
        for method, body in (("PUT", {"n": 2}), ("PATCH", {"ops": []}), ("DELETE", None)):
            self.assertEqual(self.call(method, path, body, {"If-Match": '"x"'}).status, 412)
            self.assertEqual(self.call(method, path, body if body is not None else None,
                                       {"Idempotency-Key": key["Idempotency-Key"]}).status, 409)
        self.assertEqual(self.call("PUT", path, {"n": 2}, {"Base-Version": "99"}).status, 409)
        self.assertEqual(self.call("DELETE", path, None, {"Base-Version": "99"}).status, 409)
        self.assertEqual(self.call("PATCH", path, {"ops": [], "expectedVersion": 99}).status, 409)
        big = [{"op": "increment", "path": "/c", "by": 2**63 - 1}] * 2
        mismatch = [{"op": "add", "path": "/s", "value": 1}, {"op": "increment", "path": "/s", "by": 1}]
        for ops, code in (([{"op": "explode", "path": "/a"}], "unknown_op"),
                          ([{"op": "set", "path": "x", "value": 1}], "invalid_path"), (mismatch, "type_mismatch"),
                          ([{"op": "require", "path": "/gold", "min": 1}], "guard_failed"),
                          (big, "counter_overflow"), ([{"op": "unset", "path": "/a"}] * 1001, "too_large")):
            self.assertEqual(self.call("PATCH", path, {"ops": ops}).json["code"], code)
            answer = self.call("POST", "/events", {"aggregateType": "player", "aggregateId": path.rsplit("/", 1)[1],
                                                   "eventType": "x", "ops": ops})
            self.assertEqual(answer.json["code"], code)
        for body, code in ((b'{"a":"' + b"x" * (2**20 - 8) + b'"}', "too_large"),):
            self.assertEqual(self.call("PUT", path, body).json["code"], code)
        self.call("PUT", path, {"c": 5})
        self.call("PATCH", path, {"ops": [{"op": "unset", "path": "/c"}, {"op": "increment", "path": "/c", "by": -9}]})
        self.assertEqual(self.call("PUT", path, {"c": 2**63 - 1}).json["code"], "counter_overflow")
        self.assertEqual(self.call("DELETE", path).status, 204)

    def test_4_new_ids(self):
        def code(path, body, headers=None):
            return self.call("POST", path, body, headers).json["code"]

        key = {"Idempotency-Key": self.new_id()}
        self.assertEqual([self.call("POST", "/state/player", {"n": 1}, key).status for _ in range(2)], [201, 200])
        self.assertEqual(code("/state/player", {"n": 2}, key), "idempotency_key_reused")
        self.assertEqual(self.call("POST", "/state/player", {"n": 1}, {"Prefer": "return=minimal"}).status, 204)
        self.assertEqual(code("/state/player", b'{"a":"' + b"x" * (2**20 - 8) + b'"}'), "too_large")
        for prefix in ("overloaded", "store", "memory", "shutdown", "starting", "doubt", "away", "elsewhere"):
            self.assertIn(self.call("POST", "/state/fault?prefix=" + prefix, {"n": 1}).status, (503, 504))
        for schema, headers, wanted in (({"fields": {"/n": {"type": "counter", "max": 0}}}, None, "rule_violated"),
                                        ({"check": "function check(_, after) return after.a.b end"},
                                         None, "rule_failed"),
                                        ({"lifetime": {"kind": "volatile", "ttlSeconds": 60}}, {"Stored-In": "1"},
                                         "volatile_type")):
            self.assertEqual(self.call("PUT", "/schema/" + wanted, schema).status, 200)
            self.assertEqual(code("/state/" + wanted, {"n": 1}, headers), wanted)

    def test_4_rights(self):
        """Bounded counters: what a region may not take, and whose rights are in the way."""
        id = self.new_id()
        path = "/state/player/" + id
        self.assertEqual(self.call("PUT", path, {"x": 1}).status, 201)
        create = {"op": "create", "path": "/n", "type": "bounded_counter", "bound": 1, "initial": 6}
        self.assertEqual(self.call("PATCH", path, {"ops": [create]}).status, 200)
        region, = self.call("GET", path).json["rights"]["/n"]["regions"]
        self.assertEqual(self.call("GET", path).json["rights"], {"/n": {"bound": 1, "regions": {region: 5}}})
        event = {"aggregateType": "player", "aggregateId": id, "eventType": "x"}
        for ops, code in (([{"op": "increment", "path": "/n", "by": -6}], "insufficient_rights"),
                          ([{"op": "unset", "path": "/n"}], "rights_left")):
            for answer in (self.call("PATCH", path, {"ops": ops}), self.call("POST", "/events", {**event, "ops": ops})):
                self.assertEqual((answer.status, answer.json["code"]), (409, code))
        for document, code, field in (({"x": 1, "n": 0}, "insufficient_rights", "/n"), ({"x": 1}, "rights_left", "/n")):
            answer = self.call("PUT", path, document)
            self.assertEqual((answer.status, answer.json["code"], answer.json["field"]), (409, code, field))
        self.assertEqual(self.call("POST", path + "/rollback", {"toVersion": 1}).status, 201)
        self.assertEqual(self.call("GET", path).json["state"], {"x": 1})
        self.assertEqual(self.call("PATCH", path, {"ops": [create]}).status, 200)
        give = {"op": "transfer", "path": "/n", "to": "mars", "by": 1}
        self.assertEqual(self.call("PATCH", path, {"ops": [give]}).json["field"], "/ops/0/to")
        self.assertEqual(self.call("DELETE", path).status, 204)  # spends them

    def test_4_names_and_reasons(self):
        path = "/state/player/" + self.new_id()
        named = {"once": "daily-1", "ops": [{"op": "increment", "path": "/gold", "by": 1}]}
        self.assertEqual(self.call("PATCH", "/state/player/" + self.new_id(), named).status, 200)
        for members in ({"eventType": "gs.import"}, {"eventType": "moved", "usedNames": []}):
            body = {"aggregateType": "player", "aggregateId": self.new_id(), **members}
            self.assertLess(self.call("POST", "/events", body).status, 300)
        guard = {"op": "require", "path": "", "exists": True, "reason": "no_such_player"}
        self.assertEqual(self.call("PATCH", path, {"ops": [guard]}).json["reason"], "no_such_player")

    def test_4_volatile(self):
        """State without a log: what needs one is refused."""
        lifetime = {"fields": {}, "lifetime": {"kind": "volatile", "ttlSeconds": 60}}
        path, change = "/state/spot/s1", {"ops": [{"op": "increment", "path": "/n", "by": 1}]}
        spot, key = {"aggregateType": "spot", "aggregateId": "s1", **change}, {"Idempotency-Key": self.new_id()}
        self.assertEqual(self.call("PUT", "/schema/spot", lifetime).status, 200)
        self.assertEqual(self.call("PUT", path, {"x": 1}).status, 201)
        self.assertEqual(self.call("PATCH", path, change).status, 200)
        self.assertEqual(self.call("GET", "/state/spot").json["items"][0]["version"], 2)
        self.assertEqual(self.call("POST", "/events", {"eventType": "moved", **spot}).status, 201)
        stored = {"Stored-In": "1"}
        for method, where, body, headers in (
                ("PUT", path, {"x": 1}, stored), ("PATCH", path, change, key), ("DELETE", path, None, stored),
                ("POST", "/events", {"eventType": "moved", **spot}, key), ("GET", path + "?atVersion=1", None, None),
                ("GET", path + "/entries?season=1", None, None),
                ("GET", "/events/spot/s1", None, None), ("GET", path + "/conflicts", None, None),
                ("GET", path + "/stability", None, None), ("POST", path + "/rollback", {"toVersion": 1}, None),
                ("PUT", "/schema/spot", {"fields": {}}, None), ("DELETE", "/schema/spot", None, None)):
            answer = self.call(method, where, body, headers)
            self.assertEqual((answer.status, answer.json["code"]), (422, "volatile_type"), answer)
        self.assertEqual(self.call("DELETE", path).status, 204)
        self.assertEqual(self.call("DELETE", "/schema/spot").status, 204)

    def test_5_events(self):
        id, key = self.new_id(), {"Idempotency-Key": self.new_id()}
        event = {"aggregateType": "player", "aggregateId": id, "eventType": "x", "data": {"a": 1}, "metadata": {}}
        self.assertEqual([self.call("POST", "/events", event, key).status for _ in range(2)], [201, 200])
        self.assertEqual(self.call("POST", "/events", {**event, "data": {}}, key).status, 409)
        self.assertEqual(self.call("POST", "/events", {**event, "expectedVersion": 9}).status, 409)
        self.assertEqual(self.call("POST", "/events", {"events": [event, 1]}).status, 207)
        self.assertEqual(self.call("POST", "/events", {"events": [event], "atomic": True}).status, 201)
        many = {"aggregates": [{"type": "a", "id": "b"}] * 1001}
        self.assertEqual(self.call("POST", "/state/read", many).status, 422)

    def test_5_reads_if(self):
        path = "/state/player/" + self.new_id()
        self.assertEqual(self.call("PUT", path, {"a": 1}).status, 201)
        etag = self.call("PATCH", path, {"ops": []}, {"Prefer": "return=minimal"}).headers["etag"]
        for method in ("GET", "HEAD"):
            self.assertEqual(self.call(method, path, headers={"If-Match": '"x"'}).status, 412)
            self.assertEqual(self.call(method, path + "/entries", headers={"If-Match": '"x"'}).status, 412)
            self.assertEqual(self.call(method, path + "/entries", headers={"If-None-Match": etag}).status, 304)
            self.assertEqual(self.call(method, path + "/entries?path=/a").status, 422)
            self.assertEqual(self.call(method, path + "/entries?atVersion=1").status, 200)
            self.assertEqual(self.call(method, path + "x/entries").status, 404)

    def test_5_public(self):
        path = "/public/board/ada"
        etag = self.call("GET", path, bearer="").headers["etag"]
        for method in ("GET", "HEAD"):
            self.assertEqual(self.call(method, path, headers={"If-None-Match": etag}).status, 304)
            self.assertEqual(self.call(method, path + "x").status, 404)
            self.assertEqual(self.call(method, path + "x/entries").status, 404)
            self.assertEqual(self.call(method, path + "/entries?path=/a").status, 422)
            etag_of_page = self.call("GET", path + "/entries", bearer="").headers["etag"]
            same = {"If-None-Match": etag_of_page}
            self.assertEqual(self.call(method, path + "/entries", headers=same).status, 304)

    def test_5_history(self):
        ids = [self.new_id(), self.new_id()]
        changes = [{"aggregateType": "player", "aggregateId": id, "ops": [{"op": "increment", "path": "/g", "by": 1}]}
                   for id in ids]
        for data in ({}, {"data": {"a": 1}, "metadata": {"b": 2}}):
            self.call("POST", "/events", {"eventType": "x", "changes": changes, **data})
        page = self.call("GET", f"/events/player/{ids[0]}?limit=1&order=desc").json
        self.call("GET", f"/events/player/{ids[0]}?order=desc&cursor={page['next']}")
        self.call("HEAD", f"/events/player/{ids[0]}")
        self.assertEqual(self.call("GET", "/events/player/nobody").status, 404)
        for method in ("GET", "HEAD"):
            for query in ("limit=0", "order=x", "cursor=x", "from=x", "to=x"):
                self.assertEqual(self.call(method, f"/events/player/{ids[0]}?{query}").status, 400)
            self.assertEqual(self.call(method, "/events?since=x").status, 400)
        self.call("GET", "/events?since=" + self.call("GET", "/events?limit=3").json["next"])
        limited = token("s", "events:read", aggregates=["guild/*"])
        self.assertEqual(self.call("GET", f"/events/player/{ids[0]}", bearer=limited).status, 403)
        path = "/state/player/" + ids[0]
        then = self.call("GET", path).json["updatedAt"]
        for query in ("atVersion=1", "at=" + then, f"at={then}&as=eu-west"):
            self.assertEqual(self.call("GET", f"{path}?{query}").status, 200, query)
        self.assertEqual(self.call("GET", path + "?atVersion=9").status, 404)
        self.assertEqual(self.call("GET", path + "?at=never").status, 400)

    def test_5_schemas(self):
        schema = {"fields": {"/name": {"type": "register", "value": "string", "required": True}}, "closed": True,
                  "check": "function check(before, after) if after.name == 'nil' then return 'no name' end "
                           "assert(after.name ~= 'bug') end"}
        path, id = "/schema/hero", self.new_id()
        self.call("DELETE", path)  # of test_1
        self.assertEqual([self.call(method, path).status for method in ("GET", "HEAD", "DELETE")], [404] * 3)
        self.assertEqual(self.call("PATCH", "/state/hero/old", {"ops": [{"op": "enable", "path": "/x"}]}).status, 200)
        listed = self.call("PUT", path + "?dryRun=true", schema).json
        self.assertEqual((listed["contradicting"], self.call("GET", path).status), (1, 404))
        self.assertEqual(self.call("PUT", path, schema).status, 200)
        self.assertEqual(self.call("GET", path).json, schema)
        self.assertIn({"aggregateType": "hero", "schema": schema}, self.call("GET", "/schema").json["items"])
        wrong = [{"op": "set", "path": "/name", "value": 1}, {"op": "set", "path": "/x", "value": 1}]
        for answer in (self.call("PUT", "/state/hero/" + id, {"name": 1, "x": 1}),
                       self.call("PATCH", "/state/hero/" + id, {"ops": wrong}),
                       self.call("POST", "/events", {"aggregateType": "hero", "aggregateId": id, "eventType": "x",
                                                     "ops": wrong})):
            self.assertEqual((answer.status, answer.json["code"]), (422, "rule_violated"))
            self.assertEqual({item["rule"] for item in answer.json["violations"]}, {"closed", "value"})
        answer = self.call("PUT", "/state/hero/" + id, {"name": "nil"})
        self.assertEqual(answer.json["violations"], [{"rule": "check", "path": "", "detail": "no name"}])
        self.assertEqual((answer.status, answer.json["code"], answer.json["detail"]), (422, "rule_violated", "no name"))
        bug = [{"op": "set", "path": "/name", "value": "bug"}]
        for answer in (self.call("PUT", "/state/hero/" + id, {"name": "bug"}),
                       self.call("PATCH", "/state/hero/" + id, {"ops": bug}),
                       self.call("POST", "/events", {"aggregateType": "hero", "aggregateId": id, "eventType": "x",
                                                     "ops": bug})):
            self.assertEqual((answer.status, answer.json["code"]), (422, "rule_failed"))
        for body, status in (({"check": "function check("}, 400), ({"check": 1}, 400), ({"check": ""}, 400),
                             ({"fields": {"/a": {"type": "x"}}}, 400), ({"fields": {"/a/": 1}}, 400), ({"x": 1}, 400),
                             ({"closed": 1}, 422), ({"fields": {f"/{i}": {"type": "max"} for i in range(257)}}, 422),
                             ({"fields": {"a": {"type": "max"}}}, 422)):
            self.assertEqual(self.call("PUT", path, body).status, status, body)
        self.assertEqual(self.call("PUT", path, schema, {"If-None-Match": "*"}).status, 412)
        self.assertEqual(self.call("DELETE", path, headers={"If-Match": '"x"'}).status, 412)
        tags = '"x", ' + self.call("GET", path).headers["etag"]
        self.assertEqual(self.call("PUT", path, schema, {"If-Match": tags}).status, 200)
        self.assertEqual(self.call("PATCH", "/state/gs.schema/hero", {"ops": []}).status, 400)
        self.assertEqual(self.call("PUT", "/schema/gs.schema", schema).status, 400)
        self.assertEqual(self.call("DELETE", path).status, 204)

    def test_5_renames(self):
        path = "/schema/purse"
        self.assertEqual(self.call("PUT", "/state/purse/a", {"gold": 1}).status, 201)
        for fields in ({"/coins": {"type": "register", "was": "/gold"}}, {"/coins": {"type": "register"}}):
            self.assertEqual(self.call("PUT", path, {"fields": fields}).status, 200)
        self.assertEqual(self.call("GET", path).json["storedAs"], {"coins": "gold"})
        self.assertEqual(self.call("PUT", path, {}).json["code"], "rename_conflict")
        self.assertEqual(self.call("PUT", path + "?force=true", {}).status, 200)

    def test_5_rules_check(self):
        self.call("PATCH", "/state/elf/ada", {"ops": [{"op": "increment", "path": "/xp", "by": 5}]})
        schema = {"fields": {"/xp": {"type": "counter", "max": 4}}}
        found = self.call("POST", "/rules/check", {"type": "elf", "schema": schema}).json
        self.assertEqual((found["events"], found["breaches"], found["actors"]),
                         (1, 1, [{"actor": "tester", "breaches": 1}]))
        self.assertEqual([(one["event"]["aggregateId"], one["violations"]) for one in found["first"]],
                         [("ada", [{"rule": "max", "path": "/xp", "detail": "is 5; the maximum is 4"}])])
        path = "/rules/checks/" + found["checkId"]
        self.assertEqual([self.call(method, path).json for method in ("GET", "DELETE")], [found] * 2)
        self.assertEqual([self.call(method, path + "0").status for method in ("GET", "HEAD", "DELETE")], [404] * 3)
        limited = token("s", "audit:read", aggregates=["guild/*"])
        self.assertEqual([self.call("GET", path, bearer=limited).status,
                          self.call("POST", "/rules/check", {"type": "elf", "schema": {}}, bearer=limited).status],
                         [403] * 2)
        for more, status, field in (
                ({"schema": {"fields": {"/a": {"type": "x"}}}}, 400, "/schema/fields/~1a/type"),
                ({"schema": {"fields": {"a": {"type": "max"}}}}, 422, "/schema/fields/a"),
                ({"schema": {"fields": {f"/{i}": {"type": "max"} for i in range(257)}}}, 422, "/schema/fields"),
                ({"schema": {"closed": 1}}, 422, "/schema/closed"), ({"since": "never"}, 400, "/since"),
                ({"since": "2026-01-02T00:00:00Z", "until": "2026-01-01T00:00:00Z"}, 400, "/until"),
                ({"limit": 1001}, 400, "/limit"), ({"type": "gs.ban"}, 400, "/type"), ({"x": 1}, 400, "/x")):
            answer = self.call("POST", "/rules/check", {"type": "elf", "schema": schema, **more})
            self.assertEqual((answer.status, answer.json.get("field")), (status, field), answer)

    def test_5_every_op(self):
        """What the document says of each op is what the program takes, and what history shows of it."""
        own = {"set": {"value": None}, "unset": {}, "increment": {"by": 1}, "add": {"value": 1}, "remove": {"value": 1},
               "max": {"by": 1.5}, "min": {"by": 1}, "score": {"member": "ada", "to": 5}, "observe": {"value": "ada"},
               "create": {"type": "bounded_counter", "initial": 5},
               "insert": {"index": 0, "values": [None, "a"]}, "delete": {"index": 0}, "enable": {}, "disable": {},
               "require": {"exists": False}, "expire": {"inSeconds": 60}}
        fields = {"unset": "set", "remove": "add", "delete": "insert", "disable": "enable"}
        schemas = self.contract.document["components"]["schemas"]
        mapping = schemas["Op"]["discriminator"]["mapping"]
        need_other_regions = {"transfer", "takeover", "draw", "reset", "strike", "append", "update"}
        self.assertEqual(mapping.keys(), own.keys() | need_other_regions)
        for op, target in mapping.items():
            self.assertIn(op, schemas[target.rsplit("/", 1)[1]]["properties"]["op"]["enum"])
        id = self.new_id()
        for op, members in own.items():
            with self.subTest(op):
                body = {"op": op, **({} if op == "expire" else {"path": "/" + fields.get(op, op)}), **members}
                self.contract.schema.check({"$ref": "#/components/schemas/Op"}, body)
                self.assertIn(self.call("PATCH", "/state/ops/" + id, {"ops": [body]}).status, (200, 204))
        seen = {op["op"] for event in self.call("GET", "/events/ops/" + id).json["events"] for op in event["ops"]}
        self.assertEqual(seen, own.keys() - {"require"})
        for method in ("PATCH", "POST"):
            id = self.new_id()
            target = {"aggregateType": "ops", "aggregateId": id, "eventType": "x"}
            path, body = ("/state/ops/" + id, {}) if method == "PATCH" else ("/events", target)
            for op in ({"op": "increment", "path": "/x", "by": 1, "once": "today"},
                       {"op": "score", "path": "/score", "member": "ada", "by": 9, "season": 0},
                       {"op": "score", "path": "/score", "member": "ada", "max": 19},
                       {"op": "reset", "path": "/score", "season": 2},
                       {"op": "strike", "path": "/score", "member": "ada", "season": 0},
                       {"op": "append", "path": "/chat", "value": "hi", "keep": 5},
                       {"op": "update", "path": "/chat", "id": "0" * 32 + "-1-0", "value": "ho"}):
                self.contract.schema.check({"$ref": "#/components/schemas/Op"}, op)
                answer = self.call(method, path, {**body, "ops": [op]})
                self.assertIn(answer.status, (422,) if op["op"] == "update" else (200, 201), answer)  # no such entry

    def test_5_erasing_a_player(self):
        for method, call, body in (("GET", "export", None), ("GET", "erase", None), ("POST", "erase", {"reason": "r"})):
            self.assertEqual(self.call(method, "/players/nobody/" + call, body, real=True).status, 404)

    def test_5_hiding_an_actor(self):
        self.assertEqual(self.call("POST", "/subjects/player:ada/erase", {"hideActor": False}).status, 400)
        self.assertIs(self.call("POST", "/subjects/player:ada/erase", {}).json["actorHidden"], True)
        self.assertEqual(self.call("GET", "/subjects/player:ada/erase").status, 200)
        self.assertEqual(self.call("GET", "/subjects/player:stays/erase").status, 404)

    def test_5_rollback_retry_after_an_erasure(self):
        path = "/state/player/rolled-back-and-erased"
        rollback = "POST", path + "/rollback", {"toVersion": 0}, {"Idempotency-Key": path}
        self.call("PUT", path, {"name": "Ada"})
        self.assertEqual(self.call(*rollback).status, 201)
        self.call("POST", path + "/erase", {"reason": "test"})
        self.assertEqual(self.call(*rollback).status, 204)

    def test_5_retry_of_a_rollback_of_events(self):
        event = {"aggregateType": "purse", "aggregateId": "retried", "eventType": "x",
                 "ops": [{"op": "set", "path": "/name", "value": "Ada"}]}
        body, key = {"events": [self.call("POST", "/events", event).json["eventId"]]}, {"Idempotency-Key": "retried"}
        first, second = (self.call("POST", "/rollback", body, key) for _ in range(2))
        self.assertEqual((second.json, second.headers["idempotency-replayed"]), (first.json, "true"))
        self.assertEqual(self.call("POST", "/rollback", {**body, "reason": "x"}, key).json["code"],
                         "idempotency_key_reused")

    def test_5_an_ended_season(self):
        score = {"ops": [{"op": "score", "path": "/board", "member": "ada", "by": 9, "season": 0}]}
        event = {"aggregateType": "ladder", "aggregateId": "a", "eventType": "won", **score}
        event_id = self.call("POST", "/events", event).json["eventId"]
        self.call("PATCH", "/state/ladder/a", {"ops": [{"op": "reset", "path": "/board", "season": 1}]})
        for request in (("PATCH", "/state/ladder/a", score), ("POST", "/events", event),
                        ("POST", "/state/ladder/a/rollback", {"events": [event_id]})):
            self.assertEqual(self.call(*request).json["code"], "wrong_season", request)

    def test_5_rollback_of_events(self):
        def write(ids, op):
            changes = [{"aggregateType": "purse", "aggregateId": str(id), "ops": [{"path": "/n", **op}]} for id in ids]
            return self.call("POST", "/events", {"eventType": "x", "changes": changes}).json["eventId"]

        def cancel(*events):
            self.call("POST", "/rollback?dryRun=true", {"events": events})
            self.call("POST", "/rollback/consequences", {"events": events})
            return self.call("POST", "/rollback", {"events": events}).json.get("code")

        write("ab", {"op": "create", "type": "bounded_counter", "initial": 0})
        earned, spent = (write("ab", {"op": "increment", "by": by}) for by in (5, -5))
        self.assertEqual([cancel(earned), cancel(spent), cancel(spent + "000")],
                         ["insufficient_rights", None, "not_found"])
        earned = write("ab", {"op": "increment", "by": 1})
        self.call("POST", "/state/purse/a/erase", {"reason": "test"})
        self.assertEqual(cancel(earned), "erased")
        wide = [write(range(first, first + 150), {"op": "increment", "by": 1}) for first in (0, 150)]
        self.assertEqual(cancel(*wide), "too_large")

    def test_5_outdated_previews(self):
        id, outdated = self.new_id(), {"If-Match": f'"{"f" * 32}"'}
        self.call("PUT", "/schema/diary", {"access": {"read": ["id"]}}, real=True)
        events = [self.call("POST", "/events", {"aggregateType": "diary", "aggregateId": id, "eventType": "x", "ops": [
            {"op": "set", "path": "/n", "value": 1}]}, real=True).json["eventId"]]
        part = self.call("POST", "/revisions/parts", {"bytes": "gahyZXZpc2lvbqwwMDAwMDAwMDAwMDA="}, real=True).json
        self.set_timer()
        self.call("POST", f"/subjects/{id}/ban", {"reason": "fraud"}, real=True)
        for method, path, body in (("POST", "/rollback", {"events": events}),
                                   ("POST", f"/subjects/{id}/ban", {"reason": "spam"}),
                                   ("DELETE", f"/subjects/{id}/ban", {}),
                                   ("POST", f"/state/diary/{id}/rollback", {"toVersion": 0}),
                                   ("POST", f"/players/{id}/erase", {"reason": "r"}),
                                   ("POST", "/revisions", {"manifest": part["part"]}),
                                   ("DELETE", "/timers/sword/ada/x?at=1", None)):
            self.assertEqual(self.call(method, path, body, outdated, real=True).status, 412, path)
        tag = self.call("GET", f"/subjects/{id}/ban", real=True).headers["preview-tag"]
        self.assertEqual(self.call("DELETE", f"/subjects/{id}/ban", {}, {"If-Match": tag}, real=True).status, 204)

    def test_5_rollback(self):
        id, key = self.new_id(), {"Idempotency-Key": self.new_id()}
        path = f"/state/player/{id}/rollback"
        for value in range(3):
            self.call("PATCH", "/state/player/" + id, {"ops": [{"op": "set", "path": "/n", "value": value}]})
        self.assertEqual(self.call("POST", path + "?dryRun=true", {"toVersion": 1}).status, 200)
        self.assertEqual([self.call("POST", path, {"toVersion": 1}, key).status for _ in range(2)], [201, 200])
        self.assertEqual(self.call("POST", path, {"toVersion": 1}).json["code"], "already_rolled_back")
        self.call("PATCH", "/state/player/" + id, {"ops": []})
        self.assertEqual(self.call("POST", path, {"toVersion": 0}, key).json["code"], "idempotency_key_reused")
        for body in ({}, {"toVersion": -1}, {"to": "then"}, {"toVersion": 1, "to": "2001-01-01T00:00:00Z"},
                     {"toVersion": 1, "reason": ""}):
            self.assertEqual(self.call("POST", path, body).status, 400)
        self.assertEqual(self.call("POST", path + "?dryRun=x", {"toVersion": 1}).status, 400)
        self.assertEqual(self.call("POST", path, {"toVersion": 99}).status, 404)
        many = {"aggregateType": "player", "aggregateId": id, "eventType": "x"}
        self.call("POST", "/events", {"events": [many] * 1000})
        self.call("POST", "/events", {"events": [many] * 2})
        self.assertEqual(self.call("POST", path, {"toVersion": 1}).json["code"], "too_large")
        limited = token("s", "state:write", aggregates=["guild/*"])
        self.assertEqual(self.call("POST", path, {"toVersion": 1}, bearer=limited).status, 403)
        id = self.new_id()
        for best in (5, 9):
            self.call("PATCH", "/state/player/" + id, {"ops": [{"op": "max", "path": "/best", "by": best}]})
        self.assertEqual(self.call("POST", f"/state/player/{id}/rollback", {"toVersion": 1}).status, 201)
        self.assertEqual(self.call("GET", "/state/player/" + id).json["state"], {"best": 5})

    def test_6_subscriptions(self):
        path = "/subscriptions/mail"
        for method, target in (("GET", path), ("HEAD", path), ("DELETE", path), ("POST", path + "/take"),
                               ("GET", path + "/parked"), ("HEAD", path + "/parked"), ("POST", path + "/parked/retry"),
                               ("POST", path + "/resume")):
            self.assertEqual(self.call(method, target).status, 404)
        self.assertEqual(self.call("POST", path + "/done", {"lease": "x"}).status, 404)
        many = {"types": [f"t{n}" for n in range(65)]}
        self.assertEqual(self.call("PUT", path, many).json["code"], "too_large")
        self.assertEqual(self.call("PUT", path, {"types": ["letter"]}).status, 201)
        self.call("PUT", "/state/letter/a", {"n": 1})
        taken = self.call("POST", path + "/take").json
        self.assertEqual([event["aggregateId"] for event in taken["events"]], ["a"])
        self.assertEqual(self.call("POST", path + "/done", {"lease": "x"}).status, 410)
        self.assertEqual(self.call("POST", path + "/done", {"lease": taken["lease"]}).status, 204)
        self.assertEqual(self.call("PATCH", "/state/gs.subscription/mail", {"ops": []}).status, 400)
        self.assertEqual(self.call("POST", path + "/resume", {"acceptGap": True}).json["gone"], 0)
        self.assertEqual(self.call("DELETE", path).status, 204)

    def test_6_quarantine(self):
        path = "/quarantine/" + self.fork
        for method in ("GET", "HEAD"):
            self.assertEqual(self.call(method, path).status, 200)
            self.assertEqual(self.call(method, "/quarantine/" + self.held).status, 404)  # released by test_1
        body = {"reason": "because"}
        self.assertEqual(self.call("POST", path + "/release", body).json["code"], "not_releasable")
        self.assertEqual(self.call("POST", f"/quarantine/{self.held}/release", body).status, 404)
        for wrong in ({}, {"reason": ""}, {"reason": 1}, {"reason": "x", "more": 1}, {"reason": "x" * 1025}):
            self.assertEqual(self.call("POST", path + "/release", wrong).status, 400)
        history = self.call("GET", "/events/gs.quarantine/" + self.held).json["events"]
        self.assertEqual([event["eventType"] for event in history], ["gs.release"])
        self.assertEqual(self.call("PATCH", "/state/gs.quarantine/" + self.held, {"ops": []}).status, 400)

    def test_6_erasure(self):
        """Every operation on an aggregate, except those of the erasure itself, returns 410 afterward."""
        id = self.new_id()
        self.assertEqual(self.call("PUT", f"/state/board/{id}", {"a": 1}).status, 201)
        for method, route in (("GET", f"/state/board/{id}/erase"), ("GET", "/state/board/nobody/export")):
            self.assertEqual(self.call(method, route).status, 404)
        self.assertEqual(self.call("POST", f"/state/board/{id}/erase", {"reason": "asked"}).status, 200)
        for operation in self.contract.operations:
            if "{type}/{id}" in operation.path and not operation.path.endswith("/erase"):
                answer = self.call(operation.method.upper(), self.path(operation, type="board", id=id),
                                   operation.examples()[0])
                self.assertEqual(answer.status, 410, operation.id)
        self.assertEqual(self.call("POST", "/state/fault/elsewhere/erase", {"reason": "asked"}).status, 504)
        event = {"aggregateType": "board", "aggregateId": id, "eventType": "x"}
        self.assertEqual(self.call("POST", "/events", event).json["code"], "erased")
        self.assertTrue(self.call("GET", f"/events?type=board&id={id}").json["events"][0]["erased"])

    def test_6_bans(self):
        path = "/subjects/eve%40example.org/ban"
        for method in ("GET", "HEAD", "DELETE"):
            self.assertEqual(self.call(method, path).status, 404)
        ban = self.call("POST", path, {"reason": "bot", "until": "2099-01-31T13:00:00+01:00"}).json
        self.assertEqual((ban["until"], ban["bannedBy"], ban["aggregateId"]),
                         ("2099-01-31T12:00:00.000Z", "tester", "eve:40example.org"))
        self.assertEqual(self.call("GET", path).json, ban)
        self.assertIn(ban, self.call("GET", "/bans").json["items"])
        page = self.call("GET", "/bans?limit=1").json
        self.assertEqual(len(self.call("GET", "/bans?cursor=" + page["next"]).json["items"]), 1)
        self.assertEqual(self.call("POST", path, {"reason": "bot", "until": None}).json["until"], None)
        for wrong in ({}, {"reason": ""}, {"reason": 1}, {"reason": "x", "more": 1}, {"reason": "x" * 1025},
                      {"reason": "x", "until": "2001-01-01T00:00:00Z"}, {"reason": "x", "until": "soon"}):
            self.assertEqual(self.call("POST", path, wrong).status, 400, wrong)
        for wrong in ({"reason": ""}, {"until": None}):
            self.assertEqual(self.call("DELETE", path, wrong).status, 400, wrong)
        self.assertEqual(self.call("POST", "/subjects/tester/ban", {"reason": "oops"}).json["field"], "subject")
        self.assertEqual(self.call("DELETE", path).status, 204)
        history = self.call("GET", "/events/gs.ban/" + ban["aggregateId"]).json["events"]
        self.assertEqual([event["eventType"] for event in history], ["gs.ban", "gs.ban", "gs.unban"])
        self.assertEqual(self.call("PATCH", "/state/gs.ban/eve", {"ops": []}).status, 400)

    def test_6_retirement(self):
        peers = {peer["region"]: peer for peer in self.call("GET", "/peers").json["peers"]}
        self.assertEqual((peers["ap-south"]["state"], peers["ap-south"]["retired"]), ("left", True))  # by test_1
        for region, status in (("ap-south", 404), ("mars", 404), ("eu-west", 400)):
            self.assertEqual(self.call("POST", f"/peers/{region}/retire", {}).status, status)
        self.assertEqual(self.call("POST", "/peers/us-east/retire", {}).json["code"], "not_linked")
        for wrong in ({"rightsTo": "ap-south"}, {"rightsTo": "mars"}, {"rightsTo": 1}, {"reason": ""}, {"more": 1},
                      {"reason": "x" * 1025}):
            self.assertEqual(self.call("POST", "/peers/us-east/retire", wrong).status, 400, wrong)

    def test_6_drain_of_an_unknown_region(self):
        self.assertEqual(self.call("POST", "/cluster/drain", {"to": 1}).json["field"], "/to")
        self.assertEqual(self.call("DELETE", "/cluster/drain?region=mars").json["field"], "region")

    def test_6_suspension_without_a_third_region(self):
        for region, code in (("us-east", "suspension_refused"), ("eu-west", "invalid_argument")):
            self.assertEqual(self.call("POST", f"/peers/{region}/suspend").json["code"], code)

    def test_6_nothing_to_confirm(self):
        self.assertEqual(self.call("POST", "/cluster/confirm-disk").json["code"], "not_found")

    def test_6_forks(self):
        path = "/forks/" + self.located
        for method in ("GET", "HEAD"):
            self.assertEqual(self.call(method, "/forks").status, 200)
            self.assertEqual(self.call(method, path).status, 200)
            self.assertEqual(self.call(method, "/forks/" + "0" * 32).status, 404)
        fork = self.call("GET", path).json
        self.assertEqual([d["others"] for d in fork["decisions"]], ["drop"])  # by test_1
        self.assertEqual(fork["decisions"][0]["keep"], min(branch["hash"] for branch in fork["branches"]))
        body = {"others": "drop", "reason": "because"}
        self.assertEqual(self.call("POST", path + "/decide", body).json["code"], "already_decided")
        other = f"/forks/{self.unlocated}/decide"
        self.assertEqual(self.call("POST", other, body).json["code"], "not_located")
        self.assertEqual(self.call("POST", "/forks/" + "0" * 32 + "/decide", body).status, 404)
        for wrong, field in (({}, "/reason"), ({**body, "reason": ""}, "/reason"), ({"reason": "x"}, "/others"),
                             ({**body, "reason": "x" * 1025}, "/reason"), ({**body, "others": "keep"}, "/others"),
                             ({**body, "keep": 5}, "/keep"), ({**body, "importer": "eu"}, "/importer"),
                             ({**body, "more": 1}, "")):
            answer = self.call("POST", other, wrong)
            self.assertEqual((answer.status, answer.json.get("field", "")), (400, field), answer)
        history = self.call("GET", "/events/gs.fork/" + self.located).json["events"]
        self.assertEqual([event["eventType"] for event in history], ["gs.fork.decided"])

    def test_5_audit(self):
        for query in ("", "?kind=write&limit=1", "?subject=tester", "?kind=refusal", "?since=2001-01-01T00:00:00Z"):
            self.assertEqual(self.call("GET", "/audit" + query).status, 200)
        page = self.call("GET", "/audit?limit=1").json
        self.call("GET", "/audit?limit=1&cursor=" + page["next"])
        for query in ("kind=x", "since=x", "until=x", "cursor=x", "limit=0"):
            self.assertEqual(self.call("GET", "/audit?" + query).status, 400)

    def test_6_lists(self):
        for i in range(3):
            self.call("PUT", f"/state/pages/p{i}", {})
        page = self.call("GET", "/state/pages?limit=2").json
        self.assertEqual(len(self.call("GET", "/state/pages?limit=2&cursor=" + page["next"]).json["items"]), 1)
        keys = [{"type": "pages", "id": "p0"}, {"type": "no", "id": "no"}]
        cut = self.call("POST", "/state/read", {"aggregates": keys})
        self.assertIsNone(cut.json["items"][1])

    def test_6_history(self):
        for n in range(3):
            self.call("POST", "/events", {"aggregateType": "sought", "aggregateId": "s", "eventType": f"kind.{n % 2}"})
        for path in ("/history?type=sought&", "/events/sought/s?order=desc&"):
            for query, count in (("eventType=kind.0", 2), ("eventType=kind.1&actor=tester", 1), ("actor=eve", 0)):
                for method in ("GET", "HEAD"):
                    found = self.call(method, path + query)
                    self.assertEqual(found.status, 200, found)
                self.assertEqual(len(self.call("GET", path + query).json["events"]), count, query)
        self.assertIsNotNone(self.call("GET", "/history?type=sought&limit=1").json["next"])

    def test_6_found(self):
        fields = {"/n": {"type": "register", "index": True}}
        self.call("PUT", "/schema/found", {"fields": fields})
        for n in range(3):
            self.call("PUT", f"/state/found/p{n}", {"n": n})
        found = self.call("GET", "/state/found?where=/n:gte:1&order=-/n&limit=1").json
        self.assertEqual(([item["state"] for item in found["items"]], found["next"] is None), ([{"n": 2}], False))
        self.assertEqual(self.call("GET", "/state/found?where=/n:gte:1&count=true").json, {"count": 2})
        self.assertEqual(self.call("GET", "/state/found?where=/m:eq:1").json["code"], "not_indexed")
        schema = self.call("GET", "/schema/found").json
        self.assertEqual(schema, {"fields": fields, "indexes": {"/n": {"ready": True, "percent": 100}}})
        self.assertEqual(self.call("PUT", "/schema/found", schema).status, 200)

    def test_7_health(self):
        for id in ("store-down", "stuck", "well"):
            self.call("GET", "/state/fault/" + id)
            for path in ("/health", "/health/live", "/health/ready"):
                self.call("GET", path), self.call("HEAD", path)

    def test_7_document(self):
        known = {}
        for path in ("/openapi.json", "/openapi/game-servers.json"):
            answer = self.call("GET", path, headers=known, bearer="")
            self.assertEqual(answer.status, 200)
            known = {"If-None-Match": answer.headers["etag"]}
            for method in ("GET", "HEAD"):
                self.assertEqual(self.call(method, path, headers=known).status, 304)

    def test_7_dashboard(self):
        for path in ("/", "/dashboard/style.css"):
            page = self.call("GET", path, bearer="")
            self.assertIn("script-src 'self'", page.headers["content-security-policy"])
            packed = self.call("GET", path, headers={"Accept-Encoding": "br, gzip"}, bearer="")
            self.assertEqual(packed.headers["content-encoding"], "gzip")
            self.assertEqual(gzip.decompress(packed.body), page.body)
            self.assertEqual(self.call("GET", path, headers={"If-None-Match": page.headers["etag"]}).status, 304)
        self.assertEqual(self.call("GET", "/dashboard/secrets.txt").status, 404)

    def test_8_nothing_else_exists(self):
        for operation in self.contract.operations:
            for method in ("GET", "HEAD", "PUT", "POST", "DELETE", "PATCH", "OPTIONS"):
                if self.contract.operation(method, self.path(operation)) is None:
                    self.call(method, self.path(operation))
        for path in ("/", "/state", "/state/a/b/c/d", "/openapi", "/openapi.yaml", "/metrics/x", "/STATE/a/b",
                     "/health/"):
            if self.contract.operation("GET", path) is None:
                self.call("GET", path)

    def test_8_a_standby_serves_no_state(self):
        served = set()
        with Server(PROGRAM, "secret=" + SECRET, "standby=on") as standby:
            for operation in self.contract.operations:
                method, path = operation.method.upper(), self.path(operation)
                answer = standby.call(method, path)
                self.contract.check(method, path, answer)
                if answer.status != 503 or "retry-after" not in answer.headers:
                    served.add(path)
                elif method != "HEAD":
                    self.assertEqual(answer.json["code"], "standby", path)
        self.assertEqual(served, {"/", "/dashboard/style.css", "/health", "/health/live", "/health/ready", "/metrics",
                                  "/openapi.json", "/openapi/game-servers.json"})

    def test_8_a_node_that_catches_up_serves_no_state(self):
        served = set()
        with Server(PROGRAM, "secret=" + SECRET) as server:
            server.call("GET", "/state/fault/catching-up")
            for operation in self.contract.operations:
                method, path = operation.method.upper(), self.path(operation)
                answer = server.call(method, path, None if operation.body is None else {})
                self.contract.check(method, path, answer)
                if method != "HEAD" and (answer.status != 503 or answer.json["code"] != "starting"):
                    served.add(path if path.startswith("/analytics") else path.split("?")[0].split("/")[1])
        self.assertEqual(served, {"", "audit", "bans", "cluster", "dashboard", "erasures", "forks", "health", "metrics",
                                  "me", "openapi", "openapi.json", "peers", "quarantine", "rules", "schema", "subjects",
                                  "sync", "violations", "doctor", "/analytics/load", "/analytics/requests"})

    def test_8_identity_without_authentication(self):
        with Server(PROGRAM, "auth=off") as server:
            me = server.call("GET", "/me").json
            self.assertEqual((me["subject"], "playerId" in me, "admin" in me["scopes"]), ("anonymous", False, True))
            self.assertEqual(server.call("GET", "/me", bearer="player:ada").status, 401)
            for path in ("/me", "/analytics/load"):
                answer = server.call("GET", path, headers={"Host": "other.example"})
                self.contract.check("GET", path, answer)
                self.assertEqual(answer.status, 403)

    def test_8_a_shard_rejects_requests_of_other_shards(self):
        with Server(PROGRAM, "secret=" + SECRET, "shard=1/3") as server:
            def code(method, path, body):
                answer = server.call(method, path, body)
                self.contract.check(method, path, answer)
                return answer.json.get("code")
            for operation in self.contract.operations:
                if operation.method != "head":
                    path = self.path(operation)
                    path += "&shard=0" if "?" in path else "?shard=0"
                    body = None if operation.body is None else {}
                    self.assertEqual(code(operation.method.upper(), path, body), "wrong_shard", path)
            names = [{"aggregateType": "player", "aggregateId": name} for name in ("p-1", "p-2", "p-3", "ada", "bob")]
            self.assertEqual(code("POST", "/events", {"eventType": "e", "changes": names}), "cross_shard")
            self.assertEqual(code("POST", "/state/read", {"aggregates": names}), "cross_shard")
            self.assertIsNone(code("PUT", "/actions/read", {"source": "function run(c, a) c.read('t', a.id) end"}))
            self.assertEqual({code("POST", "/actions/read", {"id": name["aggregateId"]}) for name in names},
                             {None, "cross_shard"})
            self.assertIsNone(code("GET", "/health", None))

    def test_9_every_answer_was_seen(self):
        missing = []
        for operation in self.contract.operations:
            if operation.method == "head":
                continue
            for status in operation.responses:
                wanted = {(s, c) for s, c in operation.codes() if s == status} or {(status, None)}
                for _, code in wanted:
                    if code not in UNREACHED and (operation.id, status, code) not in self.contract.seen:
                        missing.append((operation.id, status, code))
        missing = [one for one in missing if not (one[1] == 503 and one[0] in NO_FAULTS) and one not in NEEDS_ANOTHER]
        self.assertEqual(missing, [], "answers of the document that no test brings about")


if __name__ == "__main__":
    unittest.main()
