"""The law for everybody who follows a region whose database or machine is replaced."""
import collections
import re

from ledger import BUSIEST, TYPE
from supervised import PATIENCE, POLL_SECONDS
from support.waits import wait_for
from watchers import EventIds, Listener, Worker


def history(node, query=""):
    """All events that the history index finds."""
    events, cursor = [], ""
    while cursor is not None:
        page = node.insist("GET", f"/history?order=asc&limit=1000{query}{cursor and '&cursor=' + cursor}")
        events += page["events"]
        cursor = page["next"]
    return events


def purchases_in(events):
    return collections.Counter((event["eventType"], event["aggregateId"]) for event in events)


class Audience:
    """A worker and listeners of the victim, with what the procedure has made the region lose."""

    def __init__(self, regions):
        self.regions, self.node, self.ids = regions, regions.victim, EventIds()
        self.worker, self.listeners = Worker(self.node, self.ids), []
        self.lost = set()  # the keys of all lost batches, even if they were retried
        self.losses = []  # for each, its keys that were not retried, and all keys that were used before it

    def __enter__(self):
        self.add_listener()
        return self

    def __exit__(self, *_):
        self.disconnect()

    def disconnect(self):
        """The listeners resume at the next check."""
        for listener in self.listeners:
            listener.close()

    def wait_until_none(self, difference):
        """`difference` returns a text while a copy is not what it must become."""
        found = []

        def agrees():
            self.regions.supervise()
            found[:] = [difference()]
            return not found[0]
        wait_for(lambda: found[0], agrees, PATIENCE, POLL_SECONDS / 2)

    def add_listener(self):
        listener = Listener(self.node, self.ids)
        self.listeners.append(listener)
        self.wait_until_none(lambda: listener.receive() or not listener.is_loaded and "a listener gets no snapshot")

    def lose(self, keys):
        """Takes these batches out of the ledger, and returns them."""
        ledger = self.regions.ledger
        self.lost.update(keys)
        self.losses.append((set(keys), {ledger.key_of(number) for number in range(ledger.count)}))
        return {key: ledger.batches.pop(key) for key in list(ledger.batches) if key in keys}

    def retry(self, key, owners):
        """Sends a lost batch again, which must then count."""
        self.losses[-1][0].remove(key)
        self.regions.ledger.batches[key] = owners
        self.regions.ledger.send(self.node, key)

    def check_listeners(self):
        states = self.node.listing(TYPE)
        for number, listener in enumerate(self.listeners, 1):
            def difference():
                listener.receive()
                wrong = [owner for owner in {*states, *listener.copy} if states.get(owner) != listener.copy.get(owner)]
                return wrong and (f"listener {number} has {listener.copy.get(wrong[0])} for {wrong[0]}, "
                                  f"and GET returns {states.get(wrong[0])}")
            self.wait_until_none(difference)
            for lost, earlier in self.losses:
                for state in listener.shown:
                    assert lost.isdisjoint(state["marks"]) or earlier.issuperset(state["marks"]), \
                        f"listener {number} has seen the lost writes {sorted(lost)} mixed with later ones: {state}"

    def check_history(self):
        """Returns the events of the coffers."""
        everything = history(self.node)
        self.ids.add(everything)
        events = [event for event in everything if event.get("aggregateType") == TYPE]
        found, wanted = purchases_in(events), self.regions.ledger.writes()
        assert found == wanted, f"the history lacks {list(wanted - found)}, and has {list(found - wanted)} too many"
        for key in self.lost - self.regions.ledger.batches.keys():
            assert not history(self.node, "&eventType=" + key), f"a search of the history finds the lost batch {key}"
        last = self.node.insist("GET", f"/events/{TYPE}/{BUSIEST}?order=desc&limit=1")["events"][0]
        self.ids.add([last])
        for query in ("", f"?atVersion={last['version']}"):
            state = self.node.insist("GET", f"/state/{TYPE}/{BUSIEST}{query}")["state"]
            assert state == self.regions.ledger.state_of(BUSIEST), f"GET {BUSIEST}{query} returns {state}"
        return events

    def check_worker(self, events):
        """The worker may have acted on a batch before it was lost, and again after its retry."""
        def difference():
            self.worker.work()
            missed = [event for event in events if event["eventId"] not in self.worker.acts]
            return missed and f"the worker has not received {list(purchases_in(missed))}"
        self.wait_until_none(difference)
        acts = collections.Counter(act for act in self.worker.acts.values() if act[0] not in self.lost)
        assert not (extra := acts - purchases_in(events)), f"the worker has acted too often on {list(extra)}"

    def check_analytics(self):
        """The node reads earlier events from its log in the background."""
        wanted = collections.Counter({key: len(owners) for key, owners in self.regions.ledger.batches.items()})

        def difference():
            changed = self.node.insist("GET", f"/analytics/state?type={TYPE}&window=1h")["changed"]
            wrong = [row for row in self.node.insist("GET", "/analytics/events?window=1h")["byType"]
                     if row["eventType"] in self.lost and row["count"] != wanted[row["eventType"]]]
            return (changed != wanted.total() or wrong) and \
                f"analytics count {changed} of {wanted.total()} changes, with the lost events {wrong}"
        self.wait_until_none(difference)

    def check(self):
        """The worker comes last, because its acknowledgments are writes, which could reveal a loss to the node."""
        assert not (difference := self.regions.ledger.difference(self.node)), difference
        self.check_listeners()
        events = self.check_history()
        self.check_analytics()
        self.check_worker(events)
        assert not (line := re.search(r"(?im)^.*(damage|corrupt).*$", self.node.log())), f"a false alarm: {line[0]}"
