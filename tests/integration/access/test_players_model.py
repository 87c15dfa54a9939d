"""Random changes of access rules and members, compared with a model of who may read and what listeners may receive.

Every write stores the number of its step in /step, so a message shows which step it comes from.
usage: test_players_model.py GLOBALSTATE
"""
import collections, contextlib, random, sys, unittest

from support.builders import op
from support.cluster import Cluster
from support.players import commit_together, listen, player, put_schema

PROGRAM = sys.argv.pop(1)
PLAYERS = ("ada", "bob", "cid", "dot")  # the last is also the id of the aggregate
RULES = ("/owner", "/members", "/officers", "id", "*")
SEEDS, ACTIONS = 12, 40
SOCKETS_MAX = 8  # of a player


class Listener:
    def __init__(self, socket, sub, content, step):
        self.socket, self.sub, self.content, self.step = socket, sub, content, step


class Run:
    def __init__(self, test, node, seed, stack):
        self.test, self.node, self.stack, self.random = test, node, stack, random.Random(seed)
        self.type, self.is_volatile = f"type{seed}", seed % 4 == 3
        self.name = f"{self.type}/{self.sub(PLAYERS[-1])}"
        self.sockets = collections.Counter()
        self.rules, self.owner, self.members, self.officers = [], None, set(), set()
        self.readers, self.writes, self.listeners = [], [], []  # after each step; the steps that are writes

    def sub(self, name):
        """The players of different runs have separate limits."""
        return f"{name}-{self.type}"

    def end_step(self):
        admitted = {"/owner": {self.owner}, "/members": self.members, "/officers": self.officers,
                    "id": {self.sub(PLAYERS[-1])},
                    "*": {self.sub(name) for name in PLAYERS}}
        self.readers.append(set().union(*(admitted[rule] for rule in self.rules)))

    def change_rules(self):
        self.rules = [rule for rule in RULES if self.random.random() < (0.1 if rule == "*" else 0.8)]
        lifetime = {"kind": "volatile", "ttlSeconds": 600} if self.is_volatile else {"kind": "durable"}
        put_schema(self.node, self.type, {"fields": {"/members": {"type": "set"}}, "lifetime": lifetime,
                                          "access": {"read": self.rules}})
        self.end_step()

    def next_event(self, kind):
        sub, ops = self.sub(self.random.choice(PLAYERS)), []
        if kind == "owner":
            self.owner, ops = sub, [op("set", "/owner", value=sub)]
        elif kind == "member":
            ops = [op("remove" if sub in self.members else "add", "/members", value=sub)]
            self.members ^= {sub}
        elif kind == "officer":
            ops = [op("unset", "/officers/" + sub) if sub in self.officers
                   else op("set", f"/officers/{sub}/rank", value=1)]
            self.officers ^= {sub}
        elif kind == "dissolve":
            self.members, self.officers, ops = set(), set(), [op("unset", "/members"), op("unset", "/officers")]
        self.writes.append(len(self.readers))
        self.end_step()
        return ops + [op("set", "/step", value=self.writes[-1])]

    def write(self, count):
        kinds = self.random.choices(("owner", "member", "officer", "dissolve", "chat"), (2, 8, 6, 1, 6), k=count)
        commit_together(self.node, self.name, *(self.next_event(kind) for kind in kinds))

    def read_and_listen(self):
        sub, content = self.sub(self.random.choice(PLAYERS)), self.random.choice(("changes", "changes", "state"))
        may_read = sub in self.readers[-1]
        self.test.assertEqual(self.node.call("GET", "/state/" + self.name, bearer=player(sub)).status,
                              200 if may_read else 403)
        if self.sockets[sub] < SOCKETS_MAX:
            self.sockets[sub] += 1
            socket = self.stack.enter_context(listen(self.node, sub, self.name, content=content))
            self.test.assertIn("snapshot" if may_read else "error", socket.receive())
            self.listeners += [Listener(socket, sub, content, len(self.readers) - 1)] if may_read else []

    def is_reader(self, sub, first, last):
        return all(sub in readers for readers in self.readers[first:last + 1])

    def check_complete(self, listener, seen):
        """Unless the rules changed as well, the last write before the loss must have arrived."""
        steps = range(listener.step + 1, len(self.readers))
        loss = next(step for step in steps if listener.sub not in self.readers[step])
        if all(step in self.writes for step in steps if step <= loss):
            self.test.assertEqual(seen, max(step for step in self.writes if step < loss))

    def check(self, listener):
        """Reads up to the last write or the end of the query, and returns which of the two it was."""
        test, sub, last = self.test, listener.sub, self.writes[-1]
        since, seen = listener.step, max(step for step in self.writes if step <= listener.step)
        while seen < last:
            kind, body = next(iter(listener.socket.receive().items()))
            if kind == "error":
                test.assertEqual(body["code"], "forbidden")
                test.assertFalse(self.is_reader(sub, listener.step, last), "ended without a loss")
                self.check_complete(listener, seen)
                return "ended"
            if kind == "reset":
                test.assertGreaterEqual(sum(step not in self.writes for step in range(listener.step + 1, last)), 2)
            elif kind == "snapshot":  # it was read before the next write
                seen = body["items"][0]["state"]["step"]
                since = min((step for step in self.writes if step > seen), default=last + 1)
                test.assertTrue(any(sub in readers for readers in self.readers[seen:since]))
            else:
                step = body["state"]["step"] if "state" in body else body["ops"][-1]["value"]
                test.assertTrue(self.is_reader(sub, since, step), f"{sub} got step {step} after a loss: {self.readers}")
                if listener.content == "changes" and not self.is_volatile:
                    test.assertEqual(step, min(each for each in self.writes if each > seen))
                seen = step
        return "served"

    def run(self):
        self.change_rules()
        self.write(4)
        for _ in range(ACTIONS):
            choice = self.random.random()
            if choice < 0.1:
                self.change_rules()
            elif choice < 0.5:
                self.write(self.random.choice((1, 1, 4)))
            else:
                self.read_and_listen()
        commit_together(self.node, self.name, self.next_event("chat"))
        return [self.check(listener) for listener in self.listeners]


class Model(unittest.TestCase):
    def test_listeners_get_exactly_what_they_may_read(self):
        outcomes = []
        with Cluster(PROGRAM, regions=["eu-west"], GS_RATE_PLAYER="0") as cluster:
            for seed in range(SEEDS):
                with self.subTest(seed=seed), contextlib.ExitStack() as stack:
                    outcomes += Run(self, cluster["eu-west"], seed, stack).run()
        self.assertGreater(min(outcomes.count("ended"), outcomes.count("served")), 5, outcomes)


if __name__ == "__main__":
    unittest.main()
