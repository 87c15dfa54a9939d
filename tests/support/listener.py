"""What a client of live changes has heard, held against what the regions' logs say.

A client knows an event when it was named, or is one of those that a change stands for (`merged`), or is part of a
state that it was sent. A change spans the events of its aggregate after the last one on this connection, as the region
that it is connected to orders them:

    gap          a change stands for fewer events than the client did not know: one was skipped
    repetition   a change stands for more events than it spans, or names one before
    order        versions of an aggregate that do not rise on one connection
    right        an aggregate that the client did not ask for, or may not see

On another connection, what came after the cursor may come again.
"""


def events_of(node):
    """The region's log: {"type/id": [eventId of version 1, of version 2, …]}."""
    found, client, since = {}, node.client(timeout=60), ""
    while True:
        page = client.call("GET", f"/events?limit=1000{since and '&since=' + since}").json
        for event in page["events"]:
            for change in event.get("changes", [event]):
                names = found.setdefault(f"{change['aggregateType']}/{change['aggregateId']}", [])
                assert change["version"] == len(names) + 1, (change, len(names))
                names.append(event["eventId"])
        since = page["next"]
        if not page["more"]:
            client.close()
            return found


class Transcript:
    """Messages of one subscription, over all its connections; checked when the logs are known."""

    def __init__(self, name, covers):
        self.name, self.covers, self.lines = name, covers, []

    def connected(self, region):
        self.lines.append((region, None))

    def add(self, region, message):
        self.lines.append((region, message))

    def cursor(self):
        """Where to go on: of the last message that has one."""
        for _, message in reversed(self.lines):
            for body in (message or {}).values():
                if "cursor" in body and not body.get("more"):
                    return body["cursor"]
        return None

    def check(self, logs, region):
        """Nothing is wrong; and in the end the client knows all that the region has."""
        known, heard = {}, {}
        self.taken = {}  # by a region's list of an aggregate's events: so many of them are surely known
        for line, (where, message) in enumerate(self.lines):
            place = f"{self.name}, line {line} ({where}): {str(message)[:600]}"
            if message is None:
                heard = {}  # on this connection: the last version of each aggregate
            elif "snapshot" in message:
                for item in message["snapshot"]["items"]:
                    self.take(logs[where], item, known, heard, place)
            elif "change" in message:
                self.check_change(logs[where], message["change"], known, heard, place)
            else:
                assert "reset" in message, place
        for name, events in logs[region].items():
            if self.covers(name):
                missing = [event for event in events if event not in known.get(name, set())]
                assert not missing, f"{self.name} never heard of {len(missing)} events of {name}: {missing[:5]}"

    def take(self, log, item, known, heard, place):
        name = f"{item['aggregateType']}/{item['aggregateId']}"
        assert self.covers(name), f"not asked for, or not allowed: {place}"
        taken = self.taken.get(id(log[name]), 0)
        known.setdefault(name, set()).update(log[name][taken:item["version"]])
        self.taken[id(log[name])] = max(taken, item["version"])
        heard[name] = item["version"]
        return name

    def check_change(self, log, change, known, heard, place):
        name = f"{change['aggregateType']}/{change['aggregateId']}"
        assert self.covers(name), f"not asked for, or not allowed: {place}"
        assert change["version"] > heard.get(name, 0), f"the order: {place}"
        span = log[name][heard.get(name, 0):change["version"]]
        unsure = log[name][max(heard.get(name, 0), self.taken.get(id(log[name]), 0)):change["version"]]
        new = [event for event in unsure if event not in known.get(name, set())]
        named = [event["eventId"] for event in change["events"]]
        assert change["merged"] >= len(new), f"a gap, {len(new)} events were not known: {place}"
        assert change["merged"] <= len(span), f"a repetition, {len(span)} events came since: {place}"
        backwards = reversed(span)  # `in` goes on where it has stopped
        assert all(event in backwards for event in reversed(named)), f"other events than came: {place}"
        assert change["merged"] > len(named) or set(new) <= set(named), f"not all are named of {new}: {place}"
        self.take(log, change, known, heard, place)
