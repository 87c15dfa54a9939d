"""Three workers of a subscription, which are killed, on a node that is killed, in a region that is lost in the end;
then the service goes on in another one. What the workers wrote down is held against the log:

    gap          an event that nobody was done with, and that is not parked
    repetition   an event that comes again after the answer that it is done
    sharing      an event that two workers have at once
    order        an event that is given out before an earlier one of its aggregate is done, parked or with it

Where the region changes, what was done in the last moments before may come again.

usage: test_subscriptions_chaos.py GLOBALSTATE [--seed N] [--seconds N]
"""
import argparse, collections, json, os, random, subprocess, sys, threading, time

from support.builders import increment
from support.cluster import Cluster, wait_for
from support.listener import events_of
from queue_worker import seconds

HERE, THERE = "eu-west", "us-east"
RETRIES, ACK_SECONDS, LAST_MOMENTS = 2, 2, 3
SETTINGS = {"types": ["job"], "from": "start", "retries": RETRIES, "ackSeconds": ACK_SECONDS}
WORKER = os.path.join(os.path.dirname(os.path.abspath(__file__)), "queue_worker.py")


class Writer(threading.Thread):
    """Writes jobs in a region, one in 200 of which nobody can do; some concern two aggregates."""

    def __init__(self, node, seed, stop):
        super().__init__(daemon=True)
        self.node, self.random, self.stop = node, random.Random(seed), stop

    def event(self):
        ids = self.random.sample([f"j{n}" for n in range(40)], self.random.choice((1, 1, 1, 2)))
        ops = [increment("/n")]
        return {"eventType": "todo", "data": {"poison": self.random.random() < 0.005},
                "changes": [{"aggregateType": "job", "aggregateId": id, "ops": ops} for id in ids]}

    def run(self):
        client = self.node.client(timeout=5)
        while not self.stop.is_set():
            try:
                client.call("POST", "/events", {"events": [self.event() for _ in range(self.random.choice((1, 1, 9)))]})
                time.sleep(self.random.expovariate(40))
            except (OSError, EOFError):
                time.sleep(0.1)
        client.close()


class Workers:
    """Three processes, and the books of all that ever were."""

    def __init__(self, directory, seed):
        self.directory, self.seed, self.running, self.books = directory, seed, [], []

    def start(self, node, *options):
        path = os.path.join(self.directory, f"worker-{len(self.books)}")
        command = [sys.executable, WORKER, str(node.http_port), path, str(self.seed * 100 + len(self.books)), *options]
        self.books.append((node.region, path))
        self.running.append(subprocess.Popen(command))

    def kill(self, which=0):
        worker = self.running.pop(which)
        worker.kill()
        worker.wait()

    def end(self):
        while self.running:
            self.kill()

    def lines(self):
        """All that was written down: (region, worker, line)."""
        for number, (region, path) in enumerate(self.books):
            if os.path.exists(path):
                with open(path, encoding="utf-8") as file:
                    yield from ((region, number, json.loads(line)) for line in file if line.endswith("\n"))


class Account:
    """Who had which event, from when to when, and when it was done."""

    def __init__(self, workers):
        self.takes, self.answered = [], collections.defaultdict(list)  # eventId → [(region, when)]
        self.asked = {}  # eventId → when a worker first said that it is done, heard or not
        leases = {}
        for region, number, line in workers.lines():
            if line[0] == "take":
                _, asked, given, until, lease, events = line
                take = {"region": region, "worker": number, "asked": asked, "given": given, "until": until,
                        "events": events}
                leases[lease] = take
                self.takes.append(take)
            else:
                _, asked, answered, lease, failed = line
                take = leases[lease]
                take["until"] = min(take["until"], asked)
                for event in set(take["events"]) - set(failed):
                    self.asked[event] = min(asked, self.asked.get(event, asked))
                    if answered:
                        self.answered[event].append((region, answered))
        self.takes.sort(key=lambda take: take["given"])

    def check_repetition(self, lost):
        """None in the same region; in the other one what was done in the last moments of the first."""
        for take in self.takes:
            for event in take["events"]:
                for region, when in self.answered.get(event, ()):
                    again = when < take["asked"] and (region == take["region"] or when < lost - LAST_MOMENTS)
                    assert not again, f"{event} was done in {region} at {when}, and came again: {take}"

    def check_sharing(self):
        last = {}
        for take in self.takes:
            for event in take["events"]:
                before = last.get((take["region"], event))
                assert before is None or before["until"] <= take["given"], f"{event}: {before} and {take}"
                last[take["region"], event] = take

    def check_order(self, region, logs, parked):
        """In the order of this region's log. `parked`: eventId → when, of all that ever were."""
        places = {}  # eventId → [(aggregate, number)]
        for name, events in logs.items():
            for number, event in enumerate(events):
                places.setdefault(event, []).append((name, number))
        over = {**self.asked}
        for event, when in parked.items():
            over[event] = min(when, over.get(event, when))
        whole = collections.defaultdict(int)  # aggregate → up to which number all are known to be over
        for take in (take for take in self.takes if take["region"] == region):
            here = set()
            for event in take["events"]:
                here.add(event)
                for name, number in places.get(event, ()):
                    events = logs[name]
                    while whole[name] < number and over.get(events[whole[name]], 1e99) <= take["given"]:
                        whole[name] += 1
                    for earlier in events[whole[name]:number]:
                        assert earlier in here or over.get(earlier, 1e99) <= take["given"], \
                            f"{event} of {name} overtakes {earlier}: {take}"

    def check_gap(self, logs, parked):
        wanted = {event for name, events in logs.items() if name.startswith("job/") for event in events}
        missing = wanted - set(self.asked) - set(parked)
        assert not missing, f"{len(missing)} of {len(wanted)} were never done: {sorted(missing)[:5]}"
        return len(wanted)


def poison_of(node):
    """The jobs that nobody can do."""
    found, since = set(), ""
    while True:
        page = node.call("GET", f"/events?limit=1000{since and '&since=' + since}").json
        found.update(event["eventId"] for event in page["events"] if event["data"].get("poison"))
        since = page["next"]
        if not page["more"]:
            return found


def parked_of(node):
    """eventId → when it was parked."""
    answer = node.call("GET", "/subscriptions/work/parked")
    assert answer.status == 200, answer
    parked = {event["eventId"]: seconds(event["parkedAt"]) for event in answer.json["parked"]}
    assert [event["eventId"] for event in answer.json["events"]] == list(parked)
    return parked


def disturb(node, workers, span, chance):
    end = time.monotonic() + span
    while time.monotonic() < end:
        if chance.random() < 0.3:
            node.kill()
            time.sleep(chance.uniform(0, 0.5))
            node.start()
        else:
            workers.kill(chance.randrange(3))
            workers.start(node)
        time.sleep(chance.uniform(0.2, 1.5))


def drain(node):
    def shown():
        return node.call("GET", "/subscriptions/work").json
    wait_for(lambda: f"everything done: {shown()}", lambda: shown()["lag"]["events"] == 0, 90, every=0.2)


def play(cluster, workers, span, seed):
    """Returns when the region was lost, and what was parked before it was tried again."""
    here, there, stop, chance = cluster[HERE], cluster[THERE], threading.Event(), random.Random(seed)
    assert here.call("PUT", "/subscriptions/work", SETTINGS).status == 201
    writers = [Writer(node, seed * 10 + n, stop) for n, node in enumerate((here, there))]
    for writer in writers:
        writer.start()
    for _ in range(3):
        workers.start(here)
    disturb(here, workers, span, chance)
    here.kill()
    lost = time.time()
    workers.end()
    # No second region is left to store the new jobs.
    assert there.call("PUT", "/subscriptions/work", {**SETTINGS, "storedIn": 1}).status == 201
    for _ in range(3):
        workers.start(there)
    disturb(there, workers, span / 2, chance)
    stop.set()
    for writer in writers:
        writer.join()
    drain(there)
    return lost, parked_of(there)


def finish_late_jobs(cluster):
    """The lost region has returned, with the jobs that it had not replicated. One more poison job ensures that every
    run has a late one. Returns the logs and the parked events after the workers have handled them all."""
    job = {"eventType": "todo", "aggregateType": "job", "aggregateId": "j0", "data": {"poison": True},
           "ops": [increment("/n")]}
    assert cluster[HERE].call_linked("POST", "/events", {"events": [job]}).status == 201
    cluster.wait_converged()
    drain(cluster[THERE])
    return events_of(cluster[THERE]), parked_of(cluster[THERE])


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("program")
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--seconds", type=float, default=16)
    arguments = parser.parse_args()
    print(f"seed {arguments.seed}")
    with Cluster(arguments.program, regions=(HERE, THERE)) as cluster:
        workers = Workers(cluster.directory, arguments.seed)
        try:
            lost, parked = play(cluster, workers, arguments.seconds, arguments.seed)
            logs, account = events_of(cluster[THERE]), Account(workers)
            account.check_gap(logs, parked)
            account.check_repetition(lost)
            account.check_sharing()
            account.check_order(THERE, logs, parked)
            cluster[HERE].start()
            account.check_order(HERE, events_of(cluster[HERE]), parked)
            logs, parked = finish_late_jobs(cluster)
            account = Account(workers)
            count = account.check_gap(logs, parked)
            poison = poison_of(cluster[THERE])
            assert poison and poison <= set(parked), f"not parked: {poison - set(parked)}"
            assert not set(parked) & set(account.answered), "what is done is not parked"
            workers.end()
            workers.start(cluster[THERE], "--cured")
            answer = cluster[THERE].call("POST", "/subscriptions/work/parked/retry", {})
            assert answer.json == {"retried": len(parked), "parked": 0}, answer
            drain(cluster[THERE])
            assert not parked_of(cluster[THERE])
            Account(workers).check_gap(logs, {})
        finally:
            workers.end()
    print(f"{count} events by {len(workers.books)} workers: all done, {len(parked)} of them at the second try")


if __name__ == "__main__":
    sys.exit(main())
