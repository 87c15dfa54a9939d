"""A sequence of requests for one aggregate type, which two nodes receive in lockstep."""
from comparison import Comparison, show
from observer import IDS, Request
from support.builders import patch


class Mismatch(AssertionError):
    def __init__(self, lines, differences):
        super().__init__("\n".join([*lines, *(f"{path} was {show(old)}, is {show(new)}"
                                              for path, old, new in differences[:20])]))
        self.differences = differences


def has_written(observation):
    return any(observation.get("history", {}).values())


class Episode:
    def __init__(self, kind, old, new, allowed):
        self.kind, self.old, self.new, self.allowed = kind, old, new, allowed
        self.comparison, self.schema = Comparison(), {}
        self.used = set()  # the allowed differences that have occurred
        self.has_diverged = False  # after an allowed difference, the nodes may store different data
        self.steps = []  # each request with the old node's observation
        self.states, self.events = dict.fromkeys(IDS), {id: [] for id in IDS}  # of the old node
        self.rights = dict.fromkeys(IDS, {})
        old.follow(kind)
        new.follow(kind)

    def compare(self, request, old, new):
        found = list(self.comparison.differences(old, new))
        for entry in self.allowed:
            if permitted := [each for each in found if entry.matches(request, each) and entry.applies(new)]:
                self.used.add(entry)
                self.has_diverged |= entry.diverges and (has_written(old) or has_written(new))
                found = [each for each in found if each not in permitted]
        if found:
            raise Mismatch(["the programs differ", *(f"earlier: {show(step[0])}" for step in self.steps),
                            f"request: {show(request)}", f"old: {show(old)}", f"new: {show(new)}"], found)

    def send(self, request):
        """Returns the old node's response. Identifiers in the request are those of the old node."""
        try:
            old = self.old.observe(request)
            new = self.new.observe(Request(*self.comparison.translate(list(request))))
        except (OSError, EOFError) as error:
            raise AssertionError(f"no response to the request {show(request)}") from error
        self.compare(request, old, new)
        self.steps.append((request, old))
        for id, events in old.get("history", {}).items():
            self.events[id] += events
            self.states[id] = old["states"][id].get("state")
            self.rights[id] = old["states"][id].get("rights", {})
        return old["response"]

    def listen(self, name, scope="admin", **query):
        self.compare(Request("GET", "/stream", query, scope=scope),
                     *(observer.listen(name, scope, **query) for observer in (self.old, self.new)))

    def define(self, schema):
        response = self.send(Request("PUT", "/schema/" + self.kind, schema))
        assert response["status"] == 200, (schema, response)
        self.schema = schema

    def write(self, request):
        """If the type has a check, this first sends the request as the subject to which it shows its arguments."""
        if "check" in self.schema:
            self.send(request._replace(subject="mirror"))
        return self.send(request)

    def url(self, id=IDS[0]):
        return f"/state/{self.kind}/{id}"

    def patch(self, *ops, **caller):
        return self.write(Request("PATCH", self.url(), patch(*ops), **caller))

    def put(self, document, **more):
        return self.write(Request("PUT", self.url(), document, **more))
