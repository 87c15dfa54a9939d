"""Nodes with GS_SHARD: the guard on every route and front, chosen ids, tokens and cursors, stores, and isolation.

usage: test_shards.py GLOBALSTATE
"""
import json, os, re, shutil, sqlite3, struct, sys, unittest

from support.cluster import REGIONS, Cluster, wait_for
from support.http_client import token
from support.postgres import Postgres
from support.redis import Redis
from support.shard_cluster import id_in, shard_of
from support.standbys import LONG_LEASE, add_process, start_active, start_standby, wait_active
from support.websocket import Refused, WebSocket

PROGRAM = sys.argv.pop(1)
EU, US, AP = REGIONS
ZERO, OWN, TWO = (id_in(shard, 3) for shard in range(3))
OWN_TOO, TWO_TOO = id_in(1, 3, "q"), id_in(2, 3, "q")
ADD = {"ops": [{"op": "increment", "path": "/n", "by": 1}]}
ORIGIN = "https://play.example"


def change(name, kind="player"):
    return {"aggregateType": kind, "aggregateId": name, **ADD}


def event(name, kind="player"):
    return {"eventType": "e", **change(name, kind)}


def trade(*names):
    return {"eventType": "e", "changes": [change(name) for name in names]}


def keys(*names):
    return {"aggregates": [{"type": "player", "id": name} for name in names]}


def pack(value):
    """MessagePack of short strings, lists and maps, and of small numbers."""
    if isinstance(value, dict):
        return bytes([0x80 + len(value)]) + b"".join(pack(name) + pack(member) for name, member in value.items())
    if isinstance(value, list):
        return bytes([0x90 + len(value)]) + b"".join(map(pack, value))
    return bytes([0xa0 + len(value)]) + value.encode() if isinstance(value, str) else struct.pack("b", value)


def outcome(status, problem):
    return (status, *(problem.get(name) for name in ("code", "shard", "shards")))


def wrong(owner):
    return 421, "wrong_shard", owner, 3


CROSS = 422, "cross_shard", None, 3


class Case(unittest.TestCase):
    def succeed(self, response):
        self.assertIn(response.status, (200, 201), response)
        return response

    def assert_refused(self, node, shard, *words):
        """A start with this GS_SHARD fails, and the log has these words."""
        before, start = node.extra.get("GS_SHARD"), len(node.log())
        node.extra["GS_SHARD"] = shard
        node.start(wait=False)
        self.assertEqual(node.wait(120), 1, node.log())
        for text in words:
            self.assertIn(text, node.log()[start:])
        node.extra["GS_SHARD"] = before


class Guard(Case):
    @classmethod
    def setUpClass(cls):
        def start(shard):
            return cls.enterClassContext(Cluster(PROGRAM, regions=[EU], GS_SHARD=shard, GS_CORS_ORIGINS=ORIGIN))[EU]
        cls.node, cls.other, cls.plain = start("1/3"), start("2/3"), start(None)

    def check(self, expected, *request, **options):
        response = self.node.call(*request, **options)
        self.assertEqual(outcome(response.status, response.json), expected, (request, response))
        self.assertEqual(response.headers["shard"], "1/3")
        return response

    def operations(self):
        """(method, path, operation, names of the query parameters) for the whole API."""
        document = self.node.call("GET", "/openapi.json").json
        shared = document["components"]["parameters"]
        for path, item in document["paths"].items():
            for method in set(item) - {"parameters"}:
                every = [shared[one["$ref"].rsplit("/", 1)[1]] if "$ref" in one else one
                         for one in item.get("parameters", []) + item[method]["parameters"]]
                yield method.upper(), path, item[method], {one["name"] for one in every if one["in"] == "query"}

    def send(self, method, path, operation, headers=None):
        """The outcome of a request whose other path segments and body are arbitrary."""
        body = {} if "requestBody" in operation else None
        response = self.node.call(method, re.sub(r"\{\w+\}", "player", path), body, headers)
        self.assertEqual(response.headers["shard"], "1/3", (method, path))
        return response.status if method == "HEAD" else outcome(response.status, response.json)

    def test_every_operation_that_names_an_aggregate(self):
        tried = 0
        for method, path, operation, parameters in self.operations():
            if "{id}" in path or "id" in parameters:
                target = path.replace("{id}", TWO) if "{id}" in path else f"{path}?type=player&id={TWO}"
                self.assertEqual(self.send(method, target, operation), 421 if method == "HEAD" else wrong(2), path)
                tried += 1
        self.assertGreaterEqual(tried, 30)

    def test_every_body_that_names_an_aggregate_is_known(self):
        """A new operation whose body has an aggregate's id needs a case in the guard, and one in test_bodies."""
        schemas = self.node.call("GET", "/openapi.json").json["components"]["schemas"]

        def has_id(value, seen=()):
            if isinstance(value, list):
                return any(has_id(item, seen) for item in value)
            if not isinstance(value, dict):
                return False
            name = str(value.get("$ref", "")).rsplit("/", 1)[-1]
            if name in schemas:
                return name not in seen and has_id(schemas[name], (*seen, name))
            members = set(value.get("properties", ()))
            return "aggregateId" in members or {"type", "id"} <= members or has_id(list(value.values()), seen)
        found = {operation["operationId"] for _, _, operation, _ in self.operations()
                 if has_id(operation.get("requestBody"))}
        self.assertEqual(found, {"postEvents", "readStates"})

    def test_every_operation_checks_the_named_shard(self):
        for method, path, operation, parameters in self.operations():
            self.assertIn("shard", parameters)
            self.assertIn("421", operation["responses"])
            path, expected = path.replace("{id}", OWN), 421 if method == "HEAD" else wrong(0)
            self.assertEqual(self.send(method, path + "?shard=0", operation), expected, path)
            self.assertEqual(self.send(method, path, operation, {"Shard": "0"}), expected, path)

    def test_naming_a_shard(self):
        for headers, query in (({"Shard": "1"}, ""), ({"shard": "1/3"}, ""), ({}, "?shard=1")):
            self.succeed(self.node.call("GET", "/state/player" + query, headers=headers))
        for value in ("3", "1/4", "x", "01"):
            self.check((400, "invalid_argument", None, 3), "GET", "/state/player", headers={"Shard": value})
        self.check((400, "invalid_argument", None, 3), "GET", "/state/player?shard=3")
        self.check(wrong(2), "GET", "/state/player/" + TWO, headers={"Shard": "1"})
        self.check(wrong(2), "POST", "/events", event(TWO), {"Shard": "0"})
        self.succeed(self.node.call("POST", "/stream/ticket?shard=1", bearer=token("ada", "player")))
        self.assertIn("playerId", self.node.call("GET", "/me", bearer=token("ada", "player")).json)

    def test_bodies(self):
        self.succeed(self.node.call("POST", "/events", trade(OWN, OWN_TOO, OWN + "::bag")))
        before = self.node.states("player")
        invalid = {**event(TWO), "ops": [{"op": "unknown"}]}
        cases = (("/events", event(TWO), wrong(2)), ("/events", event(ZERO + "::" + OWN), wrong(0)),
                 ("/events", event(TWO, "gs.custom"), wrong(2)), ("/events", trade(TWO, TWO_TOO), wrong(2)),
                 ("/events", trade(OWN, TWO), CROSS), ("/events", trade(ZERO, TWO), CROSS),
                 ("/events", {"events": [event(TWO), trade(TWO_TOO)]}, wrong(2)),
                 ("/events", {"events": [event(OWN), event(OWN_TOO), event(TWO)]}, CROSS),
                 ("/events", {"events": [event(OWN), invalid]}, CROSS),
                 ("/events", {"atomic": True, "events": [event(OWN), trade(OWN_TOO, ZERO)]}, CROSS),
                 ("/state/read", keys(TWO, TWO_TOO), wrong(2)), ("/state/read", keys(OWN, OWN_TOO, TWO), CROSS),
                 ("/state/read", {"aggregates": [{"aggregateType": "player", "aggregateId": TWO}]}, wrong(2)))
        with WebSocket(self.node.http_port, timeout=60) as socket:
            for path, body, expected in cases:
                self.check(expected, "POST", path, body)
                self.check(expected, "POST", path, pack(body), {"Content-Type": "application/msgpack"})
                response = socket.call("POST", path, body)
                self.assertEqual(outcome(response["status"], response["body"]), expected, body)
                self.assertEqual(response["headers"]["Shard"], "1/3")
        escaped = json.dumps(event(TWO)).replace(f'"{TWO}"', f'"\\u0070{TWO[1:]}"').replace("Id", "\\u0049d")
        self.check(wrong(2), "POST", "/events", escaped.encode())
        large = {"events": [{**event(OWN), "data": {"text": "x" * 300}}] * 999 + [event(TWO)]}
        self.assertEqual(self.check(CROSS, "POST", "/events", large).json["field"], "/events")
        self.assertEqual(self.node.states("player"), before)
        self.assertEqual(len(self.succeed(self.node.call("POST", "/state/read", keys(OWN, OWN_TOO))).json["items"]), 2)
        self.assertEqual(self.node.call("POST", "/events", b"{").json["code"], "malformed_json")

    def test_paths(self):
        self.check(wrong(2), "PUT", f"/state/guild/{TWO}%3A%3a{OWN}", {})
        self.check(wrong(2), "GET", "/state/guild/" + TWO, headers={"Accept": "text/event-stream"})
        self.check(wrong(2), "GET", "/public/guild/" + TWO, bearer="")
        self.check(wrong(2), "GET", "/state/guild/" + TWO, bearer=token("ada", "player"))
        self.check((401, "unauthorized", None, None), "GET", "/state/guild/" + TWO, bearer="")
        self.check((400, "invalid_argument", None, None), "GET", f"/state/guild/{TWO}::%20")
        self.check((404, "unknown_route", None, None), "GET", "/nowhere")
        self.succeed(self.node.call("PUT", f"/state/guild/{OWN}%3A%3a{TWO}", {"n": 1}))
        self.assertEqual(list(self.node.states("guild")), [f"guild/{OWN}::{TWO}"])

    def test_system_aggregates_belong_to_every_shard(self):
        self.succeed(self.node.call("PUT", "/schema/" + TWO, {"fields": {"/n": {"type": "counter"}}}))
        self.succeed(self.node.call("GET", "/events/gs.schema/" + TWO))
        self.succeed(self.node.call("POST", f"/subjects/{TWO}/ban", {"reason": "cheating"}))
        self.succeed(self.node.call("PUT", "/subscriptions/" + TWO, {"types": ["mail"]}))
        self.assertEqual(self.other.call("GET", "/schema/" + TWO).status, 404)

    def test_types_of_clients_that_begin_with_gs_are_guarded(self):
        for path in ("/state/gs.custom/", "/events/gs.custom/", "/events?type=gs.custom&id="):
            self.check(wrong(2), "GET", path + TWO)
        self.check(wrong(2), "POST", "/state/read", {"aggregates": [{"type": "gs.custom", "id": TWO}]})
        with WebSocket(self.node.http_port, timeout=60) as socket:
            for name in (TWO, TWO + "::*"):
                socket.subscribe("q", "gs.custom/" + name)
                error = socket.receive()["error"]
                self.assertEqual(outcome(error["status"], error), wrong(2))

    def test_a_client_cannot_write_the_decision_about_a_fork(self):
        for node in (self.node, self.plain):
            for request in (("PUT", "/state/gs.fork/" + OWN, {"decision": 1}),
                            ("POST", "/events", event(OWN, "gs.fork"))):
                response = node.call(*request)
                self.assertEqual(response.status, 400, response)
                self.assertIn("reserved", response.json["detail"])

    def test_health_metrics_and_cors(self):
        for path in ("/health", "/health/live", "/health/ready"):
            self.assertEqual(self.node.call("GET", path).json["shard"], {"index": 1, "count": 3})
        self.assertRegex(self.node.call("GET", "/metrics").body.decode(), r"(?ms)^gs_shard 1$.*^gs_shards 3$")
        asked = {"Origin": ORIGIN, "Access-Control-Request-Method": "PUT"}
        headers = self.node.call("OPTIONS", "/state/player/" + TWO, headers=asked).headers
        for name in ("access-control-allow-headers", "access-control-expose-headers"):
            self.assertIn("Shard", headers[name].split(", "))

    def test_without_the_setting(self):
        response = self.succeed(self.plain.call("POST", "/events?shard=0", trade(ZERO, OWN, TWO),
                                                {"Shard": "nonsense", "Origin": ORIGIN}))
        self.assertNotIn("shard", str(response.headers).lower())
        self.assertEqual(response.headers["causal-token"][0], "A")
        self.assertEqual(self.plain.call("GET", "/state/player?shard=1").json["field"], "shard")
        self.assertNotIn("shard", self.plain.call("GET", "/health").json)
        self.assertNotIn(b"gs_shard", self.plain.call("GET", "/metrics").body)
        with WebSocket(self.plain.http_port, path="/stream?shard=2", timeout=60) as socket:
            self.assertNotIn("Shard", socket.head)

    def test_handshake(self):
        ticket = self.node.call("POST", "/stream/ticket").json["ticket"]
        for path, headers in ((f"/stream?ticket={ticket}&shard=2", {}), ("/stream", {"Shard": "2"})):
            with self.assertRaises(Refused) as refused:
                WebSocket(self.node.http_port, path=path, headers=headers, timeout=60)
            self.assertEqual(outcome(refused.exception.status, refused.exception.json), wrong(2))
            self.assertIn("Shard: 1/3", refused.exception.head.split("\r\n"))
        with WebSocket(self.node.http_port, path="/stream?shard=1", headers={"Shard": "1"}, timeout=60) as socket:
            self.assertIn("Shard: 1/3", socket.head.split("\r\n"))

    def test_live_queries(self):
        with WebSocket(self.node.http_port, timeout=60) as socket:
            for names, expected in (([TWO], wrong(2)), ([ZERO + "::*"], wrong(0)), (["*", TWO], wrong(2)),
                                    ([OWN, TWO], CROSS)):
                socket.subscribe("q", *("live/" + name for name in names))
                error = socket.receive()["error"]
                self.assertEqual((error["id"], outcome(error["status"], error)), ("q", expected))
            socket.subscribe("q", "live/" + OWN, "live/*", f"live/{TWO}*", f"live/{OWN}::*")
            self.assertIn("snapshot", socket.receive())

    def test_tokens_and_cursors_of_another_shard(self):
        causal = self.succeed(self.other.call("POST", "/events", event(TWO))).headers["causal-token"]
        cursor = self.other.call("GET", "/events").json["next"]
        for field, request in (("Causal-Token", ("GET", "/state/player/" + OWN, None, {"Causal-Token": causal})),
                               ("Causal-Token", ("POST", "/events", event(OWN), {"Causal-Token": causal})),
                               ("since", ("GET", "/events?since=" + cursor)),
                               ("/from", ("PUT", "/subscriptions/moved", {"from": cursor}))):
            problem = self.check((400, "invalid_argument", None, None), *request).json
            self.assertEqual(problem["field"], field)
            self.assertIn("another shard", problem["detail"])
        self.check(wrong(2), "POST", "/events", event(TWO), {"Causal-Token": causal})
        self.assertEqual(self.plain.call("GET", "/state", headers={"Causal-Token": causal}).status, 400)
        self.succeed(self.other.call("GET", "/events?since=" + cursor, headers={"Causal-Token": causal}))
        with WebSocket(self.other.http_port, timeout=60) as socket:
            socket.subscribe("q", "player/*")
            cursor = socket.receive()["snapshot"]["cursor"]
        with WebSocket(self.node.http_port, timeout=60) as socket:
            for member in ("since", "page"):
                socket.subscribe("q", "player/*", **{member: cursor})
                self.assertEqual(socket.receive()["error"]["field"], "/" + member)


class Regions(Case):
    def test_chosen_ids_and_replication(self):
        cluster = self.enterContext(Cluster(PROGRAM, GS_SHARD="63/64"))
        cluster.wait_linked(120)
        self.succeed(cluster[EU].call("PUT", "/schema/owned", {"writes": "home"}))
        self.succeed(cluster[EU].call("PUT", "/schema/presence", {"lifetime": {"kind": "volatile", "ttlSeconds": 600}}))
        tag = id_in(63, 64)
        wait_for("all regions have confirmed the homes", lambda: all(
            node.call("GET", f"/state/owned/{tag}/home").json.get("agreed") for node in cluster), 120)
        cluster.wait_converged(120)

        def create(node, path, key, **headers):
            return self.succeed(node.call("POST", "/state/" + path, {"n": 1}, {"Idempotency-Key": key, **headers}))
        for number, path in enumerate(("item", "item?prefix=a:", f"item?prefix={tag}::", "owned", "owned", "presence")):
            first = create(cluster[EU], path, f"key{number}")
            name = first.json["aggregateId"]
            self.assertEqual(shard_of(name, 64), 63, name)
            cluster.wait_converged(120)
            again = create(cluster[US], path, f"key{number}", **{"Causal-Token": first.headers["causal-token"],
                                                                 "Causal-Wait": "10000"})
            self.assertEqual(again.json["aggregateId"], name)
        response = cluster[EU].call("POST", f"/state/item?prefix={id_in(5, 64)}::x", {"n": 1})
        self.assertEqual(outcome(response.status, response.json), (421, "wrong_shard", 5, 64))

        cursor = cluster[EU].call("GET", "/events").json["next"]
        cluster.wait_converged(120)
        self.succeed(cluster[AP].call("GET", "/events?since=" + cursor))
        self.assertEqual(len(cluster[AP].states("item")), 3)
        cluster[US].kill()
        cluster[AP].kill()
        for number in range(8):  # the home of a chosen id needs no other region
            self.assertEqual(shard_of(create(cluster[EU], "owned", f"alone{number}").json["aggregateId"], 64), 63)

    def test_different_shards_do_not_replicate(self):
        cluster = self.enterContext(Cluster(PROGRAM, start=False, GS_AWAIT_PEER="off"))
        cluster[EU].extra["GS_SHARD"], cluster[US].extra["GS_SHARD"] = "0/2", "0/3"
        cluster.start()
        for node in cluster:
            def conditions():
                found = [one for one in node.call("GET", "/health").json["problems"] if one["code"] == "seed_foreign"]
                return len(found) == 2 and "seed_foreign" in node.log() and found
            self.assertIn("GS_SHARD", wait_for(node.log, conditions, 120)[0]["remedy"])
            self.assertEqual(node.call("GET", "/health").json["checks"]["gossip"]["peersAlive"], 0)

    def test_shared_key_redis_and_witness_directory(self):
        redis = self.enterContext(Redis())
        cluster = self.enterContext(Cluster(PROGRAM, regions=[EU], start=False, REDIS_URL="unix://" + redis.socket,
                                            GS_REDIS_TIMEOUT="5000", GS_L1_BYTES=str(1 << 20), GS_SHARD="0/2"))
        nodes = cluster[EU], add_process(cluster[EU], "b", GS_SHARD="1/2")
        cluster.start()
        self.assertEqual(len(os.listdir(cluster.witness)), 2)
        counter = iter(range(10 ** 9))

        def both_have_entries():
            for shard, node in enumerate(nodes):
                self.succeed(node.call("POST", "/events", {"events": [
                    {**event(f"{id_in(shard, 2)}::{next(counter)}"),
                     "ops": [{"op": "set", "path": "/text", "value": "x" * 4000}]} for _ in range(50)]}))
            names = [name.split("/") for name in redis.run("KEYS", "gs/*/player/*").split()]
            owners = {(name[1], shard_of(name[-1], 2)) for name in names}
            return len(owners) == 2 and owners
        owners = wait_for("entries of both shards in Redis", both_have_entries, 120, every=0.2)
        self.assertEqual(len({prefix for prefix, _ in owners}), 2)


class Stores(Case):
    def node(self, **settings):
        node = self.enterContext(Cluster(PROGRAM, regions=[EU], start=False))[EU]
        node.extra.update(settings)
        return node

    def check_binding(self, node):
        """The shard is fixed by the first start, even without a write."""
        node.start()
        node.kill()
        for shard in ("2/3", "1/4", None):
            self.assert_refused(node, shard, "belongs to shard 1/3", "set GS_SHARD=1/3")
        node.start()
        self.succeed(node.call("POST", "/events", event(OWN)))

    def command(self, node, *arguments, **settings):
        done = node.cluster.run(*arguments, timeout=120, **settings)
        self.assertEqual(done.returncode, 0, done)
        return done.stdout

    def test_malformed_setting(self):
        for value in ("3/3", "1", "0/65", "-1/3"):
            node = self.node(GS_SHARD=value)
            node.start(wait=False)
            self.assertEqual(node.wait(120), 2)
            self.assertIn("GS_SHARD: ", node.log())

    def test_sqlite_with_backup_and_offline_commands(self):
        node = self.node(GS_SHARD="1/3")
        self.check_binding(node)
        data, backup, trust = node.directory + "/data", node.directory + "/backup", node.cluster.trust_file
        store = f"sqlite:{data}/globalstate.db"
        self.command(node, "backup", backup, GS_DATA_DIR=data, GS_TRUST_FILE=trust)
        self.assertEqual(node.stop(), 0)
        self.command(node, "verify", "--store", store, "--trust", trust)
        salvage = "salvage", "--store", store, "--data-dir", data, "--trust", trust
        self.assertIn("nothing to do", self.command(node, *salvage))
        shutil.rmtree(data)
        self.command(node, "restore", backup, GS_DATA_DIR=data, GS_TRUST_FILE=trust)
        self.assert_refused(node, "0/3", "belongs to shard 1/3")
        self.forget_binding(node)
        self.assertIn("nothing to do", self.command(node, *salvage))
        self.assert_refused(node, None, "belongs to shard 1/3")
        node.start()
        self.assertEqual(node.state("player/" + OWN), {"n": 1})

    def forget_binding(self, node):
        """A store of an earlier release has only its log as evidence."""
        with sqlite3.connect(node.directory + "/data/globalstate.db") as database:
            self.assertEqual(database.execute("DELETE FROM shard").rowcount, 1)
        database.close()

    def test_a_store_without_shards_rejects_a_shard(self):
        node = self.node()
        node.start()
        node.kill()
        self.assert_refused(node, "0/1", "without GS_SHARD", "globalstate split")
        node.start()
        self.succeed(node.call("POST", "/events", event(OWN)))
        self.assertEqual(node.stop(), 0)
        self.forget_binding(node)
        self.assert_refused(node, "1/3", "without GS_SHARD")
        node.start()
        self.assertEqual(node.state("player/" + OWN), {"n": 1})

    def test_postgres_with_standbys(self):
        server = self.enterContext(Postgres())
        node = self.node(GS_SHARD="1/3", DATABASE_URL=server.url())
        self.check_binding(node)
        self.assertEqual(node.stop(), 0)
        self.assert_refused(add_process(node, "empty"), "0/3", "belongs to shard 1/3")
        node.extra.update(GS_STANDBY="on", GS_LEASE=LONG_LEASE, GS_HANDOVER_GRACE="0")
        start_active(node)
        standby = add_process(node, "b")
        for shard in ("0/3", None):
            self.assert_refused(standby, shard, "belongs to shard 1/3")
        start_standby(standby)
        self.assertEqual(standby.call("GET", "/state/player/" + OWN).headers["shard"], "1/3")
        self.assertEqual(node.stop(), 0)
        self.assertEqual(wait_active(standby).state("player/" + OWN), {"n": 1})

        server.stop()  # a node that waits for its database exits as soon as it can compare
        late = add_process(node, "late", GS_STANDBY=None, GS_SHARD="2/3")
        standby.kill()
        late.start(wait=False)
        wait_for(late.log, lambda: '"started"' in late.log(), 120)
        server.start()
        self.assertEqual(late.wait(120), 1)
        self.assertIn("belongs to shard 1/3", late.log())

        # A log in the schema of an earlier release has no shards, and a misconfigured standby must not migrate it.
        server.query("DROP TABLE global_state.shard; DELETE FROM global_state.schema_migrations WHERE version >= 10")
        self.assert_refused(standby, "1/3", "without GS_SHARD")
        self.assertEqual(server.query("SELECT max(version) FROM global_state.schema_migrations"), [["9"]])


if __name__ == "__main__":
    unittest.main()
