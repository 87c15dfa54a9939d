"""POST /rules/check against a plain model over the feed, in two regions that write at once, one on SQLite and one on
PostgreSQL; and a check that takes long.

usage: test_rules_check.py GLOBALSTATE
"""
import contextlib
import os
import random
import subprocess
import sys
import time
import unittest

from support.cluster import Cluster, wait_for
from support.contract import Contract
from support.http_client import token
from support.postgres import Postgres
from support.waits import timed

PROGRAM = sys.argv.pop(1)
EU, US = "eu-west", "us-east"
STEPS = {"": ["open"], "open": ["done", "lost"]}
SCHEMA = {"fields": {
    "/name": {"type": "register", "value": "string", "maxLength": 6, "required": True},
    "/faction": {"type": "register", "immutable": True},
    "/gold": {"type": "counter", "min": 0},
    "/xp": {"type": "counter", "maxGain": {"by": 60, "perSeconds": 3600}},
    "/level": {"type": "max"},
    "/items": {"type": "set", "maxSize": 3},
    "/bag/*": {"type": "counter", "max": 9},
    "/quest/*": {"type": "register", "transitions": STEPS}}, "closed": True}


class Model:
    """Aggregates as people think of them: each path and its value. Knows the rules of SCHEMA, and nothing of deltas."""

    def __init__(self):
        self.states, self.gained = {}, {}

    @staticmethod
    def judge(before, after, touched, gained):
        broken = set()
        if not before and "/name" not in after:
            broken.add(("required", "/name"))
        for path in touched:
            was, now, kind = before.get(path), after.get(path), path.split("/")[1]
            if kind == "name" and now is None:
                broken.add(("required", path))
            elif kind == "name" and len(now) > 6 and len(now) > len(was or ""):
                broken.add(("maxLength", path))
            elif kind == "faction" and was is not None and now != was:
                broken.add(("immutable", path))
            elif kind == "gold" and now < 0 and (was is None or now < was):
                broken.add(("min", path))
            elif kind == "xp" and now > (was or 0) and now - (was or 0) + gained > 60:
                broken.add(("maxGain", path))
            elif kind == "level" and was is None:
                broken.add(("type", path))  # a register, as it was made
            elif kind == "items" and len(now) > 3 and len(now) > len(was or ()):
                broken.add(("maxSize", path))
            elif kind == "bag" and now > 9 and (was is None or now > was):
                broken.add(("max", path))
            elif kind == "quest" and now != was and now not in STEPS.get(was or "", []):
                broken.add(("transitions", path))
            elif kind == "mood":
                broken.add(("closed", path))
        return broken

    def apply(self, event):
        """What the event breaks."""
        name = event["aggregateId"]
        before = self.states.get(name, {})
        after, touched, gained = dict(before), set(), 0
        for op in event["ops"]:
            path, kind = op["path"], op["op"]
            if kind == "unset" and not path:
                after, touched = {}, set()
                continue
            touched.add(path)
            if kind == "increment":
                after[path] = after.get(path, 0) + op["by"]
                gained += max(op["by"], 0) if path == "/xp" else 0
            elif kind == "set":
                after[path] = op["value"]
            elif kind == "add":
                after[path] = after.get(path, frozenset()) | {op["value"]}
            elif kind == "remove":
                after[path] = after.get(path, frozenset()) - {op["value"]}
            else:
                after.pop(path, None)
        free = event["eventType"].startswith("gs.") or not after
        broken = set() if free else self.judge(before, after, touched, self.gained.get(name, 0))
        self.gained[name] = self.gained.get(name, 0) + gained
        self.states[name] = after
        return broken


def feed(node):
    events, place = [], ""
    while True:
        page = node.call("GET", "/events?limit=1000" + place).json
        events += page["events"]
        if not page["more"]:
            return events
        place = "&since=" + page["next"]


def expect(events, since="", until="~"):
    """Breaches by event, as the model finds them; and how many events there are."""
    model, broken, count = Model(), {}, 0
    for event in events:
        if event.get("aggregateType") == "hero":
            found = model.apply(event)
            inside = since <= event["timestamp"] <= until
            count += inside
            if inside and found:
                broken[event["eventId"]] = (event["actor"], found)
    return count, broken


class History:
    """Writes at random. The model needs no merging: a register or an element of a set belongs to one region, or its
    writes are ordered by causal tokens."""

    def __init__(self, nodes, seed):
        self.random, self.nodes, self.last = random.Random(seed), nodes, None
        self.tokens = {}  # of the last write to a shared register, by aggregate
        self.clients = {(node.region, actor): node.client(token(actor, "admin"))
                        for node in nodes for actor in ("ada", "bob", "eve")}

    def ops(self, region):
        chance, own = self.random, region == EU
        value = chance.randrange(1, 9)
        return chance.sample([
            {"op": "set", "path": "/name", "value": "x" * value},
            {"op": "set", "path": "/faction" if own else "/mood", "value": value % 3},
            {"op": "increment", "path": "/gold", "by": value - 4},
            {"op": "increment", "path": "/xp", "by": value},
            {"op": "set", "path": "/level", "value": value},
            {"op": chance.choice(["add", "add", "remove"]), "path": "/items", "value": f"{region}{value % 4}"},
            {"op": "increment", "path": f"/bag/{value % 3}", "by": value - 3},
            {"op": "set", "path": f"/quest/{region}", "value": chance.choice(["open", "done", "lost"])},
        ], chance.randrange(1, 4))

    def write(self, count):
        for _ in range(count):
            node = self.random.choice(self.nodes)
            if node is not self.last:
                time.sleep(0.002)  # of two registers that are set within one millisecond the model knows no winner
            self.last = node
            client = self.clients[node.region, self.random.choice(["ada", "bob", "eve"])]
            path = f"/state/hero/h{self.random.randrange(12)}"
            ops = self.ops(node.region)
            is_shared = any(op["path"] in ("/name", "/level") for op in ops)
            headers = {"Causal-Token": self.tokens.get(path), "Causal-Wait": "10000"} if is_shared else {}
            answer = client.call("PATCH", path, {"ops": ops}, headers)
            assert answer.status == 200, answer
            if is_shared:
                self.tokens[path] = answer.headers["causal-token"]

    def close(self):
        for client in self.clients.values():
            client.close()


class RulesCheck(unittest.TestCase):
    def backtest(self, node, schema, **span):
        """The result, whether it is in the response or the backtest continues as a job."""
        answer = node.call("POST", "/rules/check", {"type": "hero", "schema": schema, "limit": 1000, **span})
        if answer.status == 202:
            path = answer.headers["location"]
            wait_for("the backtest", lambda: node.call("GET", path).json["status"] == "completed", 60)
            answer = node.call("GET", path)
        self.assertEqual(answer.status, 200, answer)
        return answer.json

    def compare(self, node, **span):
        count, broken = expect(feed(node), **span)
        found = self.backtest(node, SCHEMA, **span)
        shown = {one["event"]["eventId"]: (one["event"]["actor"], {(v["rule"], v["path"]) for v in one["violations"]})
                 for one in found["first"]}
        self.maxDiff = None
        self.assertEqual(shown, broken)
        self.assertEqual((found["events"], found["breaches"], found["unknown"]), (count, len(broken), 0))
        actors = {one["actor"]: one["breaches"] for one in found["actors"]}
        self.assertEqual(actors, {actor: sum(a == actor for a, _ in broken.values()) for actor in actors})
        self.assertEqual(sum(actors.values()), len(broken))
        return len(broken)

    def compare_script(self, node):
        """A function in Lua: whose gold grew by more than three?"""
        text = ("function check(before, after, event) local had = before and before.gold or 0 "
                "if after and (after.gold or 0) > had + 3 then return event.region .. '/' .. event.actor end end")
        found = self.backtest(node, {"check": text})
        expected = {event["eventId"]: f"{event['region']}/{event['actor']}" for event in feed(node)
                    if event.get("aggregateType") == "hero" and not event["eventType"].startswith("gs.")
                    and any(op["op"] == "increment" and op["path"] == "/gold" and op["by"] > 3 for op in event["ops"])}
        self.assertGreater(len(expected), 5)
        self.assertEqual({one["event"]["eventId"]: one["violations"][0]["detail"] for one in found["first"]}, expected)
        wrong = node.call("POST", "/rules/check", {"type": "hero", "schema": {"check": "function check("}})
        self.assertEqual((wrong.status, wrong.json["field"]), (400, "/schema/check"), wrong)

    def test_as_the_model_says(self):
        with Postgres() as server, Cluster(PROGRAM, regions=[EU, US], start=False) as cluster:
            cluster[US].extra["DATABASE_URL"] = server.create(US)
            cluster.start()
            cluster.wait_linked()
            history = History(list(cluster), 11)
            history.write(350)
            cluster.wait_converged()
            self.assertEqual(cluster[EU].call("DELETE", "/state/hero/h1").status, 204)
            self.assertEqual(cluster[EU].call("POST", "/state/hero/h2/rollback", {"toVersion": 3}).status, 201)
            cluster.wait_converged()
            middle = cluster[EU].call("GET", "/state/hero/h2").json["updatedAt"]
            history.write(200)
            history.close()
            cluster.wait_converged()
            for node in cluster:
                self.assertGreater(self.compare(node), 100)
                self.assertGreater(self.compare(node, since=middle), 50)
                self.compare(node, until=middle)
                self.compare_script(node)
            self.assertEqual(cluster[EU].call("GET", "/schema").json["items"], [])  # nobody is affected

    @contextlib.contextmanager
    def held_up(self, server):
        """Nobody reads the table of kept states, which a check of the middle of a past needs."""
        holder = subprocess.Popen([os.path.join(server.bin, "psql"), "-X", "-q", "-d", server.url(EU)],
                                  stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
        holder.stdin.write("BEGIN; LOCK TABLE global_state.aggregate_states; SELECT 'locked';\n")
        holder.stdin.flush()
        wait_for("it has the lock", lambda: "locked" in holder.stdout.readline())
        try:
            yield
        finally:
            holder.communicate("ROLLBACK;\n")

    @timed
    def test_a_long_one_is_a_job(self):
        body = {"type": "hero", "schema": {"fields": {"/xp": {"type": "counter", "max": 600}}}}
        events = [{"aggregateType": "hero", "aggregateId": "ada", "eventType": "won", "ops": [
            {"op": "increment", "path": "/xp", "by": 1}]}] * 600
        with Postgres() as server, Cluster(PROGRAM, regions=[EU], start=False) as cluster:
            node = cluster[EU]
            node.extra["DATABASE_URL"] = server.create(EU)
            cluster.start()
            for _ in range(2):
                time.sleep(0.002)
                self.assertEqual(node.call("POST", "/events", {"events": events}).status, 201)
            # The events of one request can have several milliseconds, so the span begins at the first of them.
            body["since"] = node.call("GET", "/state/hero/ada?atVersion=601").json["updatedAt"]
            contract = Contract(node.call("GET", "/openapi.json", bearer="").json)
            self.assertEqual(node.call("POST", "/rules/check", body).status, 200)
            for cancelled in (True, False):
                with self.held_up(server):
                    answer = node.call("POST", "/rules/check", body)
                    contract.check("POST", "/rules/check", answer)
                    self.assertEqual((answer.status, answer.json["status"]), (202, "running"), answer)
                    path = answer.headers["location"]
                    if cancelled:
                        self.assertEqual(node.call("DELETE", path).status, 200)
                found = wait_for("it is over", lambda: [check for check in [node.call("GET", path).json]
                                                        if check["status"] != "running"])[0]
                self.assertEqual(found["status"], "cancelled" if cancelled else "completed", found)
            self.assertEqual((found["breaches"], found["percent"], len(found["first"])), (600, 100, 100), found)


if __name__ == "__main__":
    unittest.main()
