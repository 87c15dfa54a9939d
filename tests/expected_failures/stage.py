"""The requests and assertions from which the scripts are built."""
import contextlib
import itertools
import json

from support.cluster import wait_replicated
from support.waits import wait_for_progress

REGIONS = ("eu", "us")
# Nothing was written, and a loaded machine can be the cause.
TRANSIENT = ("overloaded", "starting", "not_caught_up", "region_too_old", "request_timeout")


class WrongResult(Exception):
    def __init__(self, seen, right):
        super().__init__(f"got {text(seen)}, expected {text(right)}")
        self.seen = seen


def text(value):
    """Unlike `==`, a comparison of these texts distinguishes 3 from 3.0."""
    return json.dumps(value, sort_keys=True)


def expect(seen, right):
    if text(seen) != text(right):
        raise WrongResult(seen, right)


def op(name, path, **members):
    return {"op": name, "path": path, **members}


def earn(amount, **members):
    return op("increment", "/gold", by=amount, **members)


NAME = op("set", "/name", value="ada")  # keeps the aggregate in existence
BOUNDED = {"/gold": {"type": "bounded_counter"}}


class Stage:
    """One aggregate of its own type in two regions. Outside a partition, each request follows all earlier ones."""

    def __init__(self, cluster, kind):
        self.cluster, self.kind, self.path = cluster, kind, f"/state/{kind}/a"
        self.is_partitioned = False

    def running(self):
        """A script may stop a third region."""
        return [node for node in self.cluster if node.region in REGIONS or node.alive()]

    def await_replication(self):
        wait_replicated(*self.running())

    def has_links(self):
        return all(a.peer(b.region)["reach"] == "direct" for a, b in itertools.permutations(self.running(), 2))

    def send(self, method, path, body=None, headers=None, region="eu"):
        def attempt():
            answer = self.cluster[region].call(method, path, body, fields)
            is_transient = answer.status >= 400 and (answer.json["code"] in TRANSIENT or (
                answer.json.get("reason") == "unreachable" and not self.is_partitioned))
            return None if is_transient else answer

        fields = {"Wait": "0" if self.is_partitioned else "10000", **(headers or {})}
        if not self.is_partitioned:
            self.await_replication()
        return wait_for_progress(f"{region} serves {method} {path}", attempt)

    def call(self, *request, **options):
        """Like `send`, for a request that must succeed."""
        answer = self.send(*request, **options)
        assert answer.status < 300, (request, answer)
        return answer

    def declare(self, fields, **members):
        self.call("PUT", f"/schema/{self.kind}", {"fields": fields, **members})

    def write(self, *ops, **options):
        """Returns the event."""
        body = {"aggregateType": self.kind, "aggregateId": "a", "eventType": "played", "ops": ops}
        return self.call("POST", "/events", body, **options).json

    def history(self, region="eu"):
        return self.call("GET", f"/events/{self.kind}/a", region=region).json["events"]

    def await_events(self, event_type, count=1, region="eu"):
        wait_for_progress(f"{region} has {count} {event_type}", lambda: count <= sum(
            event["eventType"] == event_type for event in self.history(region)))

    def delete(self):
        """Returns the event."""
        self.call("DELETE", self.path)
        return next(event for event in reversed(self.history()) if event["eventType"] == "state.delete")

    def cancel(self, event, region="eu"):
        answer = self.send("POST", f"{self.path}/rollback", {"events": [event["eventId"]]}, region=region)
        assert answer.status == 201, answer

    def read(self):
        return self.call("GET", self.path).json

    def state(self):
        return self.read()["state"]

    def base(self):
        """Returns the headers for a PUT that is based on the current version."""
        return {"Base-Version": self.call("GET", self.path).headers["etag"]}

    @contextlib.contextmanager
    def partition(self):
        self.await_replication()
        self.cluster.network.cut(*REGIONS)
        self.is_partitioned = True
        try:
            yield
        finally:
            self.is_partitioned = False
            self.cluster.network.heal()
            wait_for_progress("the regions are linked", self.has_links)
