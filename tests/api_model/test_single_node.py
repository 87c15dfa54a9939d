"""Sends the same generated requests to a single node and to three linked regions, and compares the responses.

Each request goes to a random region with the causal token of the previous response. The status, the problem, the
`alreadyApplied` member and the state must be equal, from the first request to a new cluster on.
"""
import argparse
import collections
import random
import types

from support.cluster import Cluster, wait_for
from generate import declare
from outcomes import repeatable, text
from schemas import Schema
from vocabulary import RULES, Vocabulary, op

IDS = ("a", "b", "c")
PURSE = [f"/purse/{number}" for number in range(10)]
# A loaded machine can make a linked region look unreachable.
UNREACHABLE = (b'"reason":"unreachable"', b'"code":"home_unreachable"', b'"code":"not_caught_up"')


class Abandoned(Exception):
    """A part of a batch was unreachable, so the two sides may have written different events."""


def outcome(result):
    """What must be equal of a response body, or of one item of a batch."""
    if "events" in result:
        return [outcome(each) for each in result["events"]]
    result = result.get("error", result)
    return {name: result[name] for name in ("code", "reason", "field", "alreadyApplied", "state") if name in result}


def summary(answer):
    return [answer.status, answer.headers.get("already-applied"), outcome(answer.json) if answer.body else None]


class Pair:
    def __init__(self, single, cluster, is_strict):
        self.single, self.nodes, self.is_strict = next(iter(single)), list(cluster), is_strict
        self.token, self.script, self.seen = None, [], collections.Counter()

    def ask_cluster(self, node, method, path, body, headers):
        def attempt():
            answer = node.call(method, path, body, {**headers, "Causal-Token": self.token, "Causal-Wait": "10000"})
            if not self.is_strict and any(mark in answer.body for mark in UNREACHABLE):
                self.seen["unreachable"] += 1
                if answer.status == 207:
                    raise Abandoned()
                return None
            self.token = answer.headers.get("causal-token", self.token)
            return answer

        return wait_for(f"{method} {path} in {node.region} reaches the other regions", attempt, 60, every=0.05)

    def send(self, node, method, path, body=None, **headers):
        """Returns the responses of the single node and of the cluster, which are equal."""
        headers["Wait"] = "10000"
        self.script.append(f"{node.region}: {method} {path} {text(body)}")
        one, three = self.single.call(method, path, body, headers), self.ask_cluster(node, method, path, body, headers)
        if text(summary(one)) != text(summary(three)):
            writes = [line for line in self.script[:-1] if ": GET " not in line]
            raise AssertionError("\n".join([*writes, self.script[-1], f"single node: {one.status} {one.body}",
                                            f"cluster: {three.status} {three.body}"]))
        self.seen[one.json["code"] if one.status >= 400 else method] += 1
        return one, three


class Game:
    """The requests for one aggregate type."""

    def __init__(self, pair, rng, kind):
        self.pair, self.rng, self.kind = pair, rng, kind
        self.schema, self.documents = {"fields": {}}, {}
        self.events = []  # that can be rolled back: the aggregate, and the event's id on each side
        self.stays_in = rng.choice([None, *pair.nodes])

    def node(self):
        return self.stays_in if self.stays_in and self.rng.random() < 0.8 else self.rng.choice(self.pair.nodes)

    def change_schema(self):
        rng = self.rng
        declare(self.schema, "/gems", min=0, initial=rng.choice((0, 40, 100)))
        self.schema["fields"]["/purse/*"] = {"type": "bounded_counter", "initial": 5}
        for path in rng.sample(sorted(RULES), 2):
            declare(self.schema, path, **RULES[path])
        if rng.random() < 0.25:
            self.schema["writes"] = "home"
        self.pair.send(self.node(), "PUT", f"/schema/{self.kind}", self.schema)

    def words(self, name):
        return Vocabulary(self.rng, types.SimpleNamespace(document=self.documents.get(name), seasons={}),
                          Schema(self.schema))

    def trade(self):
        rng, path = self.rng, self.rng.choice(("/gems", "/gems", "/stock"))
        return rng.choice((
            [op("increment", path, by=rng.choice((-150, -60, -30, -10, 20, 50)))],
            [op("increment", path, by=50, once=f"daily-{rng.randint(1, 9)}"), op("increment", path, by=-70)],
            [op("require", path, min=rng.choice((10, 120)), reason="too_poor"), op("increment", path, by=-10)],
            [op("create", "/stock", type="bounded_counter", initial=80)], [op("set", path, value=rng.randint(0, 90))],
            [op("increment", each, by=rng.choice((-1, -1, 3))) for each in PURSE]))

    def ops(self, name):
        if self.rng.random() < 0.05:
            return [op("unset", self.rng.choice(("/gems", "/stock", "/purse")), force=True)]
        return [each for _ in range(self.rng.choice((1, 1, 2)))
                for each in (self.trade() if self.rng.random() < 0.6 else self.words(name).ops())]

    def change(self, name):
        if self.rng.random() < 0.85:
            return {"ops": self.ops(name)}
        reward = [op("increment", "/gems", by=30), op("add", "/items", value="ada")]
        return {"once": f"reward-{self.rng.randint(1, 4)}", "ops": self.rng.choice((reward, reward, self.ops(name)))}

    def event(self):
        names = self.rng.sample(IDS, self.rng.choice((1, 1, 2)))
        changes = [{"aggregateType": self.kind, "aggregateId": name, "ops": self.ops(name)} for name in names]
        return {"eventType": "play",
                **({"changes": changes} if len(names) > 1 else {**changes[0], **self.change(names[0])})}

    def write(self):
        rng, name, chance = self.rng, self.rng.choice(IDS), self.rng.random()
        send, node, path = self.pair.send, self.node(), f"/state/{self.kind}/{name}"
        if chance < 0.45:
            send(node, "PATCH", path, self.change(name))
        elif chance < 0.62:
            one, three = send(node, "POST", "/events", self.event())
            if one.status == 201 and "aggregateId" in one.json:
                self.events.append((one.json["aggregateId"], one.json["eventId"], three.json["eventId"]))
        elif chance < 0.8:
            send(node, "POST", "/events", {"events": [self.event() for _ in range(3)], "atomic": rng.random() < 0.5})
        elif chance < 0.88:
            send(node, "PUT", path, self.words(name).document())
        elif chance < 0.93:
            send(node, "DELETE", path)
        elif chance < 0.97:
            self.roll_back(node)
        else:
            self.change_schema()

    def roll_back(self, node):
        if self.events:
            name, in_one, in_three = self.events.pop()
            path, wait = f"/state/{self.kind}/{name}/rollback", {"Wait": "10000"}
            self.pair.script.append(f"{node.region}: POST {path} {in_three}")
            one = self.pair.single.call("POST", path, {"events": [in_one]}, wait)
            three = self.pair.ask_cluster(node, "POST", path, {"events": [in_three]}, wait)
            assert [one.status, one.json.get("code")] == [three.status, three.json.get("code")], "\n".join(
                [*(line for line in self.pair.script if ": GET " not in line), str(one.body), str(three.body)])
            self.pair.seen["rollback"] += one.status < 300

    def play(self, steps):
        self.pair.script = []
        for step in range(steps):
            if step == 0 and self.rng.random() < 0.6 or step == steps // 4:
                self.change_schema()
            self.write()
            node = self.node()
            for name in IDS:
                one, _ = self.pair.send(node, "GET", f"/state/{self.kind}/{name}")
                self.documents[name] = one.json.get("state")


def first_requests(pair):
    """Nothing has been written yet, so the regions still have to agree on their versions and members."""
    for number, node in enumerate(pair.nodes):
        pair.send(node, "PATCH", f"/state/first/{number}", {"once": "welcome", "ops": [op("increment", "/n", by=1)]})
        answer, _ = pair.send(node, "PATCH", f"/state/first/{number}", {"ops": [
            op("create", "/gems", type="bounded_counter"), op("increment", "/gems", by=9, once="gift"),
            op("increment", "/gems", by=-4)]})
        assert answer.json["state"] == {"n": 1, "gems": 5}, answer
    pair.send(node, "PUT", "/schema/owned", {"writes": "home"})
    pair.send(node, "PATCH", "/state/owned/a", {"once": "sale", "ops": [op("insert", "/owners", index=0, value="a")]})


def compare(options):
    failures = 0
    with Cluster(options.program, regions=("solo",)) as single, Cluster(options.program) as cluster:
        cluster.wait_linked()
        pair = Pair(single, cluster, options.strict)
        first_requests(pair)
        for seed in range(options.seed, options.seed + options.games):
            try:
                Game(pair, random.Random(seed), f"game{seed}").play(40)
            except Abandoned:
                pair.seen["abandoned games"] += 1
            except AssertionError as difference:
                print(f"seed {seed}:\n{difference}\n", flush=True)
                failures += 1
                if not options.keep_going:
                    break
    print(dict(pair.seen))
    assert failures == 0, "a cluster and a single node differ"
    assert pair.seen["PATCH"] > 2 * len(pair.nodes), "no generated write was compared"


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("program", help="the globalstate program")
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--games", type=int, default=12)
    parser.add_argument("--strict", action="store_true", help="do not retry a write that found a region unreachable")
    parser.add_argument("--keep-going", action="store_true", help="report every game that has a difference")
    options = parser.parse_args()
    with repeatable(options.seed):
        compare(options)


if __name__ == "__main__":
    main()
