"""Found by what they hold: every question has the answer that a look at all aggregates gives, in three regions, however
the state came to be what it is; at once after a write, and after a restart.

usage: test_index.py GLOBALSTATE
"""
import json, random, sys, unittest, urllib.parse

from support.builders import assign, increment
from support.cluster import REGIONS, Cluster, wait_for
from support.run_seed import SEED
from support.http_client import token
from support.waits import timed

PROGRAM = sys.argv.pop(1)
EU, US, AP = REGIONS
LEAST = str(1 << 20)  # bytes of states in memory: nearly all leave it
SCHEMA = {"fields": {
    "/price": {"type": "register", "index": True}, "/open": {"type": "flag_ew", "index": True},
    "/bids": {"type": "counter", "index": True}, "/best": {"type": "max", "index": True},
    "/tags": {"type": "set", "index": True}, "/seller/name": {"type": "register", "value": "string", "index": True},
    "/note": {"type": "register"}}}
PRICES = [0, 1, 2.5, 10, 10, 99, -7, 2 ** 53, 2 ** 53 + 1, 1e300, None, True, False, "10", "ten", "Ten", "tenth", "é"]
TAGS = ["rare", "sword", "7", "eu", "a:eq:b", "x y"]
NAMES = ["ada", "bob", "10", "true", "Ada L."]


def kind_of(value):
    """The order of kinds; what is no single value counts as none."""
    if value is None:
        return 0
    if isinstance(value, bool):
        return 1
    return 2 if isinstance(value, (int, float)) else 3 if isinstance(value, str) else 4


def operand(value):
    """As it is written in a question."""
    return f'"{value}"' if isinstance(value, str) else json.dumps(value)


def value_at(state, path):
    for name in path[1:].split("/"):
        if not isinstance(state, dict) or name not in state:
            return ()  # no value, which JSON cannot have
        state = state[name]
    return () if isinstance(state, (dict, list)) else state


def holds(state, path, how, wanted):
    if how == "has":
        elements = state.get(path[1:], [])
        return isinstance(elements, list) and wanted in elements
    value = value_at(state, path)
    if kind_of(value) != kind_of(wanted):
        return False
    if value is None:
        return how in ("eq", "lte", "gte")
    return {"eq": value == wanted, "lt": value < wanted, "lte": value <= wanted, "gt": value > wanted,
            "gte": value >= wanted}[how]


def look_at_each(states, filters, order, prefix):
    """The ids, in the order that is promised."""
    found = sorted(id for id, state in states.items()
                   if id.startswith(prefix) and all(holds(state, *one) for one in filters))
    if not order:
        return found
    path = order.lstrip("-")
    valued = [id for id in found if value_at(states[id], path) != ()]
    key = {id: value_at(states[id], path) for id in valued}
    valued.sort(key=lambda id: (kind_of(key[id]), 0 if key[id] is None else key[id]), reverse=order.startswith("-"))
    return valued + [id for id in found if id not in key]


class Index(unittest.TestCase):
    def open(self, regions=REGIONS, schema=SCHEMA, **settings):
        cluster = Cluster(PROGRAM, regions=regions, **settings)
        self.addCleanup(cluster.close)
        if schema:
            self.schema(cluster[regions[0]], schema)
            cluster.wait_linked()
            cluster.wait_converged()
            self.wait_indexed(cluster)
        return cluster

    def wait_indexed(self, cluster):
        wait_for("the indexes are built", lambda: all(
            index["ready"] for node in cluster for index in node.call("GET", "/schema/offer").json["indexes"].values()))

    def schema(self, node, schema):
        answer = node.call("PUT", "/schema/offer", schema)
        self.assertEqual(answer.status, 200, answer)

    def ask(self, node, filters=(), order="", prefix="", status=200, **more):
        query = [("where", f"{path}:{how}:{operand(value)}") for path, how, value in filters]
        query += [(name, str(value)) for name, value in {"order": order, "prefix": prefix, **more}.items() if value]
        answer = node.call("GET", "/state/offer?" + urllib.parse.urlencode(query), **self.headers)
        self.assertEqual(answer.status, status, (query, answer))
        return answer.json

    headers = {}

    def find(self, node, filters, order="", prefix="", limit=100):
        """All pages of an answer."""
        ids, cursor = [], ""
        while cursor is not None:
            page = self.ask(node, filters, order, prefix, limit=limit, cursor=cursor)
            ids += [item["aggregateId"] for item in page["items"]]
            cursor = page["next"]
        return ids

    def states(self, node):
        return {name.split("/")[1]: state for name, (_, _, state) in node.states("offer").items()}

    def draw(self, rng):
        def one():
            path = rng.choice(["/price", "/price", "/open", "/bids", "/best", "/tags", "/seller/name"])
            if path == "/tags":
                return path, "has", rng.choice(TAGS)
            values = {"/price": PRICES, "/open": [True, False], "/bids": range(-3, 9), "/best": [1, 5, 5.5, 30],
                      "/seller/name": NAMES}[path]
            return path, rng.choice(["eq", "lt", "lte", "gt", "gte"]), rng.choice(values)
        order = rng.choice(["", "/price", "-/price", "/bids", "-/best", "/seller/name"])
        return [one() for _ in range(rng.choice([0, 1, 1, 2, 3]))], order, rng.choice(["", "", "eu-", "us-1"])

    def check(self, node, rng, questions):
        states = self.states(node)
        for _ in range(questions):
            filters, order, prefix = question = self.draw(rng)
            expected = look_at_each(states, filters, order, prefix)
            limit = rng.choice([1, 7, 100]) if len(expected) < 40 else 100
            self.assertEqual(self.find(node, filters, order, prefix, limit), expected, question)
            self.assertEqual(self.ask(node, filters, "", prefix, count="true"), {"count": len(expected)}, question)
        return states

    def write(self, client, rng):
        """Any change that a client can make."""
        id = f"{rng.choice(['eu', 'us'])}-{rng.randrange(60)}"
        path = f"/state/offer/{id}"
        way = rng.randrange(10)
        if way < 2:
            return client.call("PUT", path, {"price": rng.choice(PRICES), "open": rng.random() < 0.5,
                                             "tags": rng.sample(TAGS, 2), "seller": {"name": rng.choice(NAMES)}})
        if way == 2:
            return client.call("DELETE", path)
        if way == 3:
            return client.call("POST", path + "/rollback", {"toVersion": rng.randrange(1, 6)})
        if way == 4:
            return client.call("PATCH", path, {"ops": [{"op": "expire", "inSeconds": 1}]})
        op = rng.choice([
            assign("/price", rng.choice(PRICES + [[1, 2], {"a": 1}])),
            {"op": "unset", "path": "/price"}, {"op": rng.choice(["enable", "disable"]), "path": "/open"},
            increment("/bids", rng.randrange(-2, 4)),
            {"op": "max", "path": "/best", "by": rng.choice([1, 5, 5.5, 30])},
            {"op": rng.choice(["add", "remove"]), "path": "/tags", "value": rng.choice(TAGS)},
            assign("/seller/name", rng.choice(NAMES)), {"op": "unset", "path": "/seller"}])
        return client.call("PATCH", path, {"ops": [op]})

    def write_everywhere(self, cluster, rng, count):
        clients = [node.client() for node in cluster]
        accepted = sum(self.write(rng.choice(clients), rng).status < 300 for _ in range(count))
        for client in clients:
            client.close()
        self.assertGreater(accepted, count / 2)

    def settle(self, cluster):
        """No aggregate is about to end any more, and all regions have the same."""
        def ends(node):
            return any("expiresAt" in item for item in node.call("GET", "/state/offer?limit=1000").json["items"])
        cluster.wait_converged()  # an expiry can come to count only once a concurrent write has arrived
        wait_for("the ends", lambda: not any(ends(node) for node in cluster))
        cluster.wait_converged()

    def test_random_histories(self):
        rng = random.Random(SEED)
        cluster = self.open(GS_L1_BYTES=LEAST)
        for round in range(3):
            self.write_everywhere(cluster, rng, 400)
            self.settle(cluster)
            self.wait_indexed(cluster)
            states = [self.check(node, rng, 60) for node in cluster]
            self.assertTrue(states[0] == states[1] == states[2] and len(states[0]) > 20)
            if round == 1:
                cluster[US].kill()
                cluster[US].start()
            elif round == 0:  # other fields are indexed from now on
                fields = {**SCHEMA["fields"], "/note": {"type": "register", "index": True}}
                self.schema(cluster[AP], {"fields": fields})

    def test_at_once(self):
        cluster = self.open((EU, US))
        clients = [node.client() for node in cluster]
        for n in range(60):
            writer, reader = clients[n % 2], clients[(n + n // 2) % 2]
            answer = writer.call("PUT", f"/state/offer/eu-{n % 5}", {"price": n})
            self.headers = {"headers": {"Causal-Token": answer.headers["causal-token"], "Causal-Wait": "9000"}}
            self.assertEqual(self.find(reader, [("/price", "eq", n)]), [f"eu-{n % 5}"])
            self.assertEqual(self.find(reader, [("/price", "eq", n - 5)]), [])
        for client in clients:
            client.close()

    def test_pages_while_others_write(self):
        """Who is not written to is on exactly one page."""
        cluster = self.open((EU,))
        client, rng = cluster[EU].client(), random.Random(SEED)
        for n in range(90):
            client.call("PUT", f"/state/offer/eu-{n:02}", {"price": n % 30})
        for order in ("", "/price", "-/price"):
            seen, cursor = [], ""
            while cursor is not None:
                page = self.ask(client, [("/price", "gte", 0)], order, limit=7, cursor=cursor)
                seen += [item["aggregateId"] for item in page["items"]]
                cursor = page["next"]
                for n in range(0, 90, 3):
                    client.call("PUT", f"/state/offer/eu-{n:02}", {"price": rng.randrange(30)})
            still = [id for id in seen if int(id[3:]) % 3 > 0]
            self.assertEqual(sorted(still), [f"eu-{n:02}" for n in range(90) if n % 3 > 0], order)
        client.close()

    def test_schema_comes_and_goes(self):
        cluster = self.open((EU,), schema=None, GS_L1_BYTES=LEAST)
        node, client = cluster[EU], cluster[EU].client()
        for n in range(3000):
            client.call("PUT", f"/state/offer/eu-{n:04}", {"price": n % 100, "note": "x" * 1000})
        refused = self.ask(node, [("/price", "eq", 3)], status=422)
        self.assertEqual((refused["code"], refused["field"]), ("not_indexed", "/price"))
        self.schema(node, SCHEMA)
        wait_for("the index", lambda: node.call("GET", "/schema/offer").json["indexes"]["/price"] ==
                 {"ready": True, "percent": 100})
        expected = [f"eu-{n:04}" for n in range(3, 3000, 100)]
        self.assertEqual(self.find(node, [("/price", "eq", 3)]), expected)
        shown = node.call("GET", "/schema/offer").json
        self.assertEqual({name: shown[name] for name in SCHEMA}, SCHEMA)
        self.schema(node, shown)  # as it came
        for stop in (node.stop, node.kill):
            stop()
            node.start()
            wait_for("the index again", lambda: node.call("GET", "/state/offer?where=/price:eq:3").status == 200)
            self.assertEqual(self.find(node, [("/price", "eq", 3)]), expected)
        self.schema(node, {"fields": {"/price": {"type": "register"}}})
        self.ask(node, [("/price", "eq", 3)], status=422)
        self.assertNotIn("indexes", node.call("GET", "/schema/offer").json)
        client.close()

    def test_what_a_token_may_not_read(self):
        """… is neither found nor counted."""
        cluster = self.open((EU,))
        node = cluster[EU]
        for id in ("eu-1", "eu-2", "us-1"):
            node.call("PUT", f"/state/offer/{id}", {"price": 1})
        self.headers = {"bearer": token(scope="state:read", aggregates=["offer/eu-*"])}
        filters = [("/price", "eq", 1)]
        self.assertEqual(self.find(node, filters, prefix="eu-"), ["eu-1", "eu-2"])
        self.assertEqual(self.ask(node, filters, prefix="eu-", count="true"), {"count": 2})
        for prefix in ("", "e", "us-"):
            for more in ({}, {"count": "true"}):
                self.ask(node, filters, prefix=prefix, status=403, **more)

    @timed
    def test_volatile(self):
        cluster = self.open((EU, US), schema={"fields": {"/rank": {"type": "register", "index": True}},
                                              "lifetime": {"kind": "volatile", "ttlSeconds": 2}})
        for n in range(20):
            answer = cluster[EU].call("PUT", f"/state/offer/eu-{n:02}", {"rank": n})
            self.assertEqual(answer.status, 201, answer)
        for node in cluster:
            wait_for("tickets", lambda: self.find(node, [("/rank", "gte", 18)], "-/rank") == ["eu-19", "eu-18"])
        wait_for("their end", lambda: self.ask(cluster[US], [("/rank", "gte", 0)], count="true") == {"count": 0}, 10)

    def test_refusals(self):
        node = self.open((EU,))[EU]
        for query, code, field in (
                ("where=/price", "invalid_argument", "where"), ("where=price:eq:1", "invalid_argument", "where"),
                ("where=/price:is:1", "invalid_argument", "where"), ("where=/tags:eq:x", "invalid_argument", "where"),
                ("where=/bids:has:1", "invalid_argument", "where"), ("where=/bids:gt:x", "invalid_argument", "where"),
                ("where=/price:eq:%22x", "invalid_argument", "where"), ("where=", "invalid_argument", "where"),
                ("where=/open:eq:True", "invalid_argument", "where"), ("where=/open:eq:1", "invalid_argument", "where"),
                ("order=price", "invalid_argument", "order"), ("order=-", "invalid_argument", "order"),
                ("order=/note", "not_indexed", "/note"), ("where=/other:eq:1", "not_indexed", "/other"),
                ("order=/price&cursor=eu-1", "invalid_argument", "cursor"),
                ("where=/price:eq:1&cursor=" + "x" * 200, "invalid_argument", "cursor"),
                ("where=/price:eq:1&prefix=a/b", "invalid_argument", "prefix"),
                ("count=yes", "invalid_argument", "count")):
            answer = node.call("GET", "/state/offer?" + query)
            self.assertEqual((answer.json.get("code"), answer.json.get("field")), (code, field), query)


if __name__ == "__main__":
    unittest.main()
