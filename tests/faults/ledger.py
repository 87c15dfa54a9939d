"""The writes that a client has made, and the states that must follow from them. It uses no code of the product."""
import collections
import random

from support.builders import event, increment
from support.shard_cluster import shard_of

TYPE = "coffer"
SCHEMA = {"fields": {"/gold": {"type": "counter", "index": True}}}
OWNERS = [[name for name in (f"p{number}" for number in range(80)) if shard_of(name, 2) == half] for half in (0, 1)]
BUSIEST = OWNERS[0][0]
RICH = 6


class Ledger:
    """Each event of a batch increments /gold and /marks/KEY, so a state shows how often each batch was applied. The
    key is also the event's type."""

    def __init__(self):
        self.batches = {}  # the owners of the changed coffers, by idempotency key
        self.halves = (0, 1)  # of a split in two. A batch stays within one, so that a successor accepts its retry.
        self.count = 0

    @staticmethod
    def key_of(number):
        return f"k{number}"

    def add(self, *owners):
        """Enters a batch with one event for each owner, and returns its key."""
        key = self.key_of(self.count)
        self.batches[key] = list(owners)
        self.count += 1
        return key

    def buy(self, node, *owners):
        """Repeats a new batch until it is acknowledged, and returns its key."""
        key = self.add(*owners)
        self.send(node, key)
        return key

    def write(self, node, batches=1, size=2):
        """Repeats each batch until it is acknowledged. Half of its events change one coffer, which makes a checkpoint
        due."""
        for _ in range(batches):
            owners, dice = OWNERS[self.halves[self.count % len(self.halves)]], random.Random(self.key_of(self.count))
            self.buy(node, *(dice.choice(owners) if index % 2 else owners[0] for index in range(size)))

    def request(self, key):
        events = [event(f"{TYPE}/{owner}", increment("/gold"), increment("/marks/" + key), eventType=key)
                  for owner in self.batches[key]]
        return "POST", "/events", {"events": events}, {"Idempotency-Key": key, "Prefer": "return=minimal"}

    def send(self, node, key):
        node.insist(*self.request(key))

    def keep_half(self, half):
        self.halves = (half,)
        self.batches = {key: owners for key, owners in self.batches.items() if owners[0] in OWNERS[half]}

    def state_of(self, owner):
        marks = {key: owners.count(owner) for key, owners in self.batches.items() if owner in owners}
        return {"gold": sum(marks.values()), "marks": marks}

    def writes(self):
        """The number of events for each key and owner."""
        return collections.Counter((key, owner) for key, owners in self.batches.items() for owner in owners)

    def difference(self, node):
        """Describes how the node's states or their index differ from the ledger. Returns None if they agree."""
        wanted, states = self.writes(), node.listing(TYPE)
        found = collections.Counter({(key, owner): count for owner, state in states.items()
                                     for key, count in state["marks"].items()})
        if found != wanted:
            lost, extra = wanted - found, found - wanted
            return (f"{node.region} lacks {lost.total()} and has {extra.total()} too many of {wanted.total()} writes, "
                    f"in the batches {sorted({key for key, _ in lost + extra})}")
        if wrong := [owner for owner, state in states.items() if state != self.state_of(owner)]:
            return f"{node.region} has wrong sums for {wrong}"
        rich = {owner for owner, state in states.items() if state["gold"] >= RICH}
        if wrong := rich ^ node.listing(TYPE, f"&where=/gold:gte:{RICH}").keys():
            return f"the index of {node.region} is wrong for {sorted(wrong)}"
        return None
