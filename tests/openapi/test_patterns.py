"""A token for one player, with all scopes, reveals and changes nothing else through any operation of the API.

The test takes the operations from the served OpenAPI document. An operation without an entry in CASES fails it.
usage: test_patterns.py GLOBALSTATE [--without-faketime]
"""
import base64
import json
import re
import sys
import unittest

import foreign_data
from support.builders import change, op, transaction
from support.cluster import Cluster, Node, wait_for
from support.contract import Contract
from foreign_data import ADA, FOREIGN, OPERATOR, OTHER, SCHEMA, SERVER, call, lasting_token
from support.forwarder import Network
from support.http_client import Connection
from support.timed_node import TimedNode
from support.websocket import WebSocket

PROGRAM = sys.argv.pop(1)
HAS_FAKETIME = "--without-faketime" not in sys.argv  # sanitizers cannot run with it
sys.argv = [argument for argument in sys.argv if argument != "--without-faketime"]
TOKEN = lasting_token("ada", aggregates=[ADA])
OK, FILTERED = "a success", "a success, and foreign data for a token without patterns"
ANY_HEALTH = "any state of health"
STATUSES = {OK: (200, 201, 202, 204), FILTERED: (200,), ANY_HEALTH: (200, 503)}
OTHERS = (OTHER, ADA + "-foreignneighbor", "foreigntype/ada", "gs.ban/foreigncheater", "gs.schema/foreigntype")
LEVEL = op("increment", "/level", by=1)
OWN, QUEUE = "/subscriptions/own", "/subscriptions/foreignqueue-<region>"
NO_ID = "0" * 32


def of_aggregate(path, body=None, own=OK):
    """The requests for an operation that has an aggregate in its path."""
    return [(path.format(ADA), body, own)] + [(path.format(other), body, 403) for other in OTHERS]


def of_type(path, body=None):
    return [(path.format(kind), body, 403) for kind in ("player", "foreigntype")]


def level(*aggregates):
    return transaction(*(change(aggregate, LEVEL) for aggregate in aggregates), eventType="leveled")


def keys(*aggregates):
    return {"aggregates": [dict(zip(("aggregateType", "aggregateId"), each.split("/"))) for each in aggregates]}


def reads(outcome, *paths):
    return [(path, None, outcome) for path in paths]


# For each operation, in the order of execution: (path, body, outcome). <name> stands for a planted identifier.
CASES = {
    "getState": of_aggregate("/state/{}") + of_aggregate("/state/{}?atVersion=1&outline=9")
    + of_aggregate("/state/{}?newest=true&fields=/gold"),
    "getEntries": of_aggregate("/state/{}/entries?path=/board"),
    "getStateConflicts": of_aggregate("/state/{}/conflicts"),
    "getStateStability": of_aggregate("/state/{}/stability"),
    "getStateHome": of_aggregate("/state/{}/home", own=404),
    "moveStateHome": of_aggregate("/state/{}/home", {"region": "eu-west"}, own=404),
    "getHistory": [(f"/events/{ADA}", None, FILTERED)] + of_aggregate("/events/{}"),
    "findRollbackConsequences": [("/rollback/consequences", {"events": []}, 403)],
    "rollBackEvents": [("/rollback", {"events": []}, 403)],
    "rollBackState": [(f"/state/{ADA}/rollback?dryRun=true", {"toVersion": 1}, FILTERED)]
    + of_aggregate("/state/{}/rollback", {"toVersion": 1})[1:],
    "patchState": of_aggregate("/state/{}", {"ops": [LEVEL]}),
    "putState": of_aggregate("/state/{}", {"level": 1})[1:],
    "createState": of_type("/state/{}", {"level": 1}) + of_type("/state/{}?prefix=ada", {"level": 1}),
    "deleteState": of_aggregate("/state/{}")[1:],
    "postEvents": [("/events", level(ADA), OK), ("/events", level(OTHER), 403), ("/events", level(ADA, OTHER), 403),
                   ("/events", {"events": [level(ADA), level(OTHER)]}, 207),
                   ("/events", {"atomic": True, "events": [level(ADA), level(OTHER)]}, 403)],
    "readStates": [("/state/read", keys(ADA), OK), ("/state/read", keys(ADA, OTHER), 403)],
    "listStates": of_type("/state/{}") + of_type("/state/{}?prefix=ada") + of_type("/state/{}?count=true")
    + of_type("/state/{}?where=/gold:gt:0"),
    "listTypes": reads(FILTERED, "/state"),
    "getFeed": reads(FILTERED, "/events?limit=1000", "/events?type=player", "/events?actor=foreignoperator",
                     "/events?type=gs.ban", "/events?type=player&id=foreignplayer"),
    "findHistory": reads(FILTERED, "/history", "/history?eventType=traded", "/history?actor=foreignoperator"),
    "listConflicts": reads(FILTERED, "/conflicts", "/conflicts?type=player", "/conflicts?actor=foreignoperator"),
    "listViolations": reads(FILTERED, "/violations", "/violations?id=foreignplayer"),
    "listSchemas": reads(FILTERED, "/schema"),
    "getSchema": of_type("/schema/{}"),
    "putSchema": of_type("/schema/{}", {}) + of_type("/schema/{}?dryRun=true", {"closed": True}),
    "deleteSchema": of_type("/schema/{}"),
    "listActions": reads(403, "/actions"),
    "getAction": reads(403, "/actions/any"),
    "listActionErrors": reads(403, "/actions/any/errors"),
    "putAction": [("/actions/any", {"source": "function run() end"}, 403)],
    "callAction": [("/actions/any", {}, 403)],
    "deleteAction": reads(403, "/actions/any"),
    "listRevisions": reads(403, "/revisions"),
    "deployRevision": [("/revisions", {"manifest": "0" * 32}, 403)],
    "storeRevisionPart": [("/revisions/parts", {"bytes": ""}, 403)],
    "getRevisionPart": reads(403, "/revisions/parts/" + "0" * 32),
    "listTimers": reads(403, "/timers"),
    "deleteTimer": of_aggregate("/timers/{}/key", own=404),
    "checkRules": [("/rules/check", {"type": "player", "schema": SCHEMA}, 403)],
    "getCheck": reads(403, "/rules/checks/<check>"),
    "deleteCheck": reads(403, "/rules/checks/<check>"),
    "getStateAnalytics": reads(OK, "/analytics/state", "/analytics/state?scope=cluster")
    + of_type("/analytics/state?type={}"),
    "getEventAnalytics": reads(403, "/analytics/events"),
    "getLoadAnalytics": reads(OK, "/analytics/load"),
    "getRequestAnalytics": reads(403, "/analytics/requests"),
    "getStorageAnalytics": reads(403, "/analytics/storage"),
    "getDoctor": reads(403, "/doctor"),
    "listAudit": reads(FILTERED, "/audit?limit=1000", "/audit?kind=write", "/audit?kind=admin", "/audit?kind=read",
                       "/audit?subject=foreignoperator", "/audit?target=/state/player/ada"),
    "exportSubject": reads(FILTERED, "/subjects/foreignoperator/export", "/subjects/server/export",
                           "/subjects/foreignoperator/export?cursor=a0"),
    "eraseSubject": [("/subjects/foreignoperator/erase", {}, 403), ("/subjects/ada/erase", {}, 403)],
    "getSubjectErasure": reads(403, "/subjects/foreignoperator/erase"),
    "exportPlayer": reads(403, "/players/ada/export"),
    "getPlayerErasure": reads(403, "/players/ada/erase"),
    "erasePlayer": [("/players/ada/erase", {"reason": "none"}, 403)],
    "exportState": [(f"/state/{ADA}/export", None, FILTERED)] + of_aggregate("/state/{}/export"),
    "eraseState": of_aggregate("/state/{}/erase", {"reason": "none"})[1:],
    "getErasure": of_aggregate("/state/{}/erase", own=404),
    "listErasures": reads(FILTERED, "/erasures"),
    "listBans": reads(403, "/bans"),
    "getBan": reads(403, "/subjects/foreigncheater/ban"),
    "banSubject": [("/subjects/server/ban", {"reason": "none"}, 403)],
    "unbanSubject": reads(403, "/subjects/foreigncheater/ban"),
    "putSubscription": [(OWN, {"from": "start"}, OK), (QUEUE, {}, 403)],
    "listSubscriptions": reads(FILTERED, "/subscriptions"),
    "getSubscription": reads(OK, OWN) + reads(403, QUEUE),
    "takeEvents": [(OWN + "/take", {}, OK), (QUEUE + "/take", {}, 403)],
    "finishEvents": [(QUEUE + "/done", {"lease": "<lease>"}, 403)],
    "listParkedEvents": reads(OK, OWN + "/parked") + reads(403, QUEUE + "/parked"),
    "resumeSubscription": [(OWN + "/resume", {}, OK), (QUEUE + "/resume", {}, 403)],
    "retryParkedEvents": [(OWN + "/parked/retry", {}, OK), (QUEUE + "/parked/retry", {}, 403)],
    "deleteSubscription": reads(OK, OWN) + reads(403, QUEUE),
    "getMe": reads(OK, "/me"),
    "postStreamTicket": reads(OK, "/stream/ticket"),
    "getCluster": reads(OK, "/cluster"),
    "getClusterDigest": reads(OK, "/cluster/digest"),
    "getPeers": reads(OK, "/peers"),
    "confirmDisk": reads(403, "/cluster/confirm-disk"),
    "drainRegion": [("/cluster/drain", {}, 403)],
    "endDrain": reads(403, "/cluster/drain"),
    "retirePeer": [("/peers/us-east/retire", {}, 403)],
    "suspendPeer": reads(403, "/peers/us-east/suspend"),
    "unfenceRegion": reads(403, "/cluster/unfence"),
    "listSyncs": reads(FILTERED, "/sync"),
    "getSync": reads(FILTERED, "/sync/<sync>"),
    "postSync": [("/sync", {"mode": "delta"}, OK), ("/sync", {"mode": "full"}, 403),
                 ("/sync", {"mode": "full", "aggregateTypes": ["player"]}, 403)],
    "deleteSync": reads(403, "/sync/<sync>"),
    "listForks": reads(OK, "/forks"),
    "getFork": reads(404, "/forks/" + NO_ID),
    "decideFork": [(f"/forks/{NO_ID}/decide", {"others": "drop", "reason": "none"}, 403)],
    "dismissLostWrites": reads(403, f"/forks/{NO_ID}/refused?through=1"),
    "repeatLostWrites": reads(403, "/forks/refused/repeat"),
    "dismissMatchingLostWrites": reads(403, "/forks/refused/dismiss"),
    "getPublic": reads(404, "/public/" + OTHER),
    "getPublicEntries": reads(404, f"/public/{OTHER}/entries?path=/board"),
    "getHealth": reads(ANY_HEALTH, "/health"),
    "getHealthLive": reads(ANY_HEALTH, "/health/live"),
    "getHealthReady": reads(ANY_HEALTH, "/health/ready"),
    "getMetrics": reads(OK, "/metrics"),
    "getOpenApi": reads(OK, "/openapi.json"),
    "getServerOpenApi": reads(OK, "/openapi/game-servers.json"),
    "getDashboard": reads(OK, "/"),
    "getDashboardFile": reads(OK, "/dashboard/main.js"),
}
# These come last, because the wrong clock that fills the quarantine stops a region's writes.
QUARANTINE_CASES = {
    "listQuarantine": reads(OK, "/quarantine"),
    "getQuarantined": reads(FILTERED if HAS_FAKETIME else 404, "/quarantine/<held>"),
    "releaseQuarantined": [("/quarantine/<held>/release", {"reason": "none"}, 403)],
}
DOCUMENTED = {"getMetrics": {"foreignqueue"}}  # security.md: /metrics needs no token and names subscriptions


def foreign_words(data):
    """Also those inside Base64."""
    for encoded in re.findall(rb'"([A-Za-z0-9+/]{64,}={0,2})"', data):
        data += b" " + base64.b64decode(encoded + b"==") if len(encoded.rstrip(b"=")) % 4 != 1 else b""
    return set(FOREIGN.findall(data.decode("latin-1")))


def read_events(node, path, until):
    """The server-sent events of a request, up to the word `until`."""
    with Connection(node.http_port, timeout=60) as connection:
        connection.send(f"GET {path} HTTP/1.1\r\nHost: localhost\r\nAuthorization: Bearer {TOKEN}\r\n"
                        "Accept: text/event-stream\r\n\r\n".encode())
        return connection.read_stream(lambda data: b"\n\n" in data.partition(until)[2])


class Patterns(unittest.TestCase):
    def setUp(self):
        self.cluster = self.enterContext(Cluster(PROGRAM, network=Network(), GS_ACK_INTERVAL="200",
                                                 node_type=TimedNode if HAS_FAKETIME else Node))
        self.cluster.wait_linked()
        self.first = next(iter(self.cluster))
        self.contract = Contract(call(self.first, "GET", "/openapi.json"))

    def play(self, node, cases, identifiers):
        operations = {operation.id: operation for operation in self.contract.operations}
        for name, requests in cases.items():
            method = operations[name].method.upper()
            for *request, outcome in requests:
                request = re.sub(r"<(\w+)>", lambda found: identifiers[found[1]], json.dumps(request))
                path, body = json.loads(request)
                with self.subTest(f"{method} {path}", region=node.region):
                    self.assertIs(self.contract.operation(method, path), operations[name])
                    answer = node.call(method, path, body, bearer=TOKEN)
                    statuses = STATUSES.get(outcome, (outcome,))
                    self.assertIn(answer.status, statuses, answer)
                    self.contract.check(method, path, answer)
                    may_echo = outcome not in STATUSES or name == "exportSubject"
                    allowed = DOCUMENTED.get(name, set(FOREIGN.findall(request)) if may_echo else set())
                    self.assertLessEqual(foreign_words(answer.body + repr(answer.headers).encode()), allowed)
                    if method == "GET":
                        self.assertIn(node.call("HEAD", path, bearer=TOKEN).status, statuses)
                    if outcome == FILTERED:
                        whole = node.call(method, path, body, bearer=SERVER).body
                        self.assertGreater(foreign_words(whole), allowed, "nothing is planted here")

    def foreign_state(self, node):
        """Every lasting change is an event. The rest is volatile state and the progress of subscriptions."""
        events, page = [], {"more": True, "next": "1.0"}
        while page["more"]:
            page = call(node, "GET", "/events?limit=1000&since=" + page["next"])
            events += page["events"]
        own = {ADA, "gs.subscription/own"}
        queue = call(node, "GET", QUEUE.replace("<region>", node.region))
        foreign = [each for each in events if each["actor"] in ("ada", "server", "foreignoperator") and any(
            f"{part['aggregateType']}/{part['aggregateId']}" not in own for part in each.get("changes", [each]))]
        states = [node.state(name) for name in ("foreignsession/s", "foreigntype/foreignhot")]
        return foreign, states, queue["leased"], queue["parked"]

    def check_counts_and_own_data(self, node, identifiers):
        def get(path):
            return call(node, "GET", path, bearer=TOKEN)
        conflicts = get("/conflicts")
        self.assertEqual({item["aggregateId"] for item in conflicts["conflicts"]}, {"ada"})
        self.assertEqual(conflicts["recorded"], len(conflicts["conflicts"]))
        self.assertEqual({item["aggregateId"] for item in get("/violations")["items"]}, {"ada"})
        self.assertEqual([item["aggregateType"] for item in get("/schema")["items"]], ["player"])
        self.assertEqual(get("/state")["types"], [])
        self.assertEqual((get("/analytics/state")["aggregates"], get("/analytics/state")["hottest"]), (None, []))
        self.assertEqual(get("/sync/" + identifiers["sync"])["aggregateTypes"], ["player"])
        self.assertEqual(get(f"/audit?target=/state/{OTHER}&limit=1"), {"entries": [], "next": None})
        writes = get("/audit?kind=write")["entries"]
        self.assertEqual({(entry["subject"], entry["target"]) for entry in writes}, {
            ("ada", "/events"), ("ada", "/sync"), ("ada", f"/state/{ADA}"), ("server", f"/state/{ADA}")})
        paged, cursor = [], ""
        while cursor is not None:
            page = get("/audit?kind=write&limit=1" + (cursor and "&cursor=" + cursor))
            self.assertEqual(len(page["entries"]), 1)
            paged, cursor = paged + page["entries"], page["next"]
        self.assertEqual(paged, writes)

    def check_streams(self, node, identifiers):
        last = "last-" + node.region
        with WebSocket(node.http_port, TOKEN, timeout=60) as socket:
            socket.subscribe("states", "player/*", "foreigntype/*", "gs.ban/*")
            socket.subscribe("changes", "player/*", content="changes", since="now")
            messages = socket.receive_snapshots("states", "changes")
            call(node, "POST", "/events", {**level(OTHER, ADA), "eventType": last}, SERVER)
            while sum(last in json.dumps(message) for message in messages) < 2:
                messages.append(socket.receive())
        self.assertEqual(foreign_words(json.dumps(messages).encode()), set())
        self.assertEqual(foreign_words(read_events(node, "/events?since=1.0", last.encode())), set())
        self.assertEqual(foreign_words(read_events(node, f"/sync/{identifiers['sync']}?watch", b"event: done")), set())

    def test_every_operation(self):
        self.assertEqual({operation.id for operation in self.contract.operations if operation.method != "head"},
                         {*CASES, *QUARANTINE_CASES}, "each operation needs a case")
        foreign_data.plant_aggregates(self.cluster)
        foreign_data.plant_conflicts_and_violations(self.cluster)
        foreign_data.plant_difference(self.cluster, self.first)
        planted = {node.region: foreign_data.plant_jobs(node) for node in self.cluster}
        for node in self.cluster:
            wait_for("the search index", lambda: node.call("GET", "/history", bearer=OPERATOR).status == 200)
            call(node, "PUT", "/state/foreignsession/s", {"foreignname": 1})
            self.cluster.wait_converged()
            before = self.foreign_state(node)
            self.play(node, CASES, planted[node.region])
            self.assertEqual(self.foreign_state(node), before)
            self.check_counts_and_own_data(node, planted[node.region])
            self.check_streams(node, planted[node.region])
        held = foreign_data.plant_quarantine(self.cluster) if HAS_FAKETIME else NO_ID
        self.play(self.first, QUARANTINE_CASES, {"held": held})


if __name__ == "__main__":
    unittest.main()
