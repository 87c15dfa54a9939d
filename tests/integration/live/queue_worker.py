"""A worker of the subscription `work`, as a process of its own that tests kill: takes events, fails some, and writes
down what it was given and what it was told.

usage: queue_worker.py PORT LOG SEED [--cured]

Events whose data say `poison` always fail, unless they are cured. A line of the log is
    ["take", asked, answered, until, lease, [eventId, …]]     times in seconds since 1970
    ["done", asked, answered or null, lease, [failed, …]]     null comes first, before it is asked
"""
import datetime, json, random, sys, time

from support.cluster import Client


def seconds(text):
    return datetime.datetime.fromisoformat(text.replace("Z", "+00:00")).timestamp()


def work(client, log, chance, cured):
    asked = time.time()
    taken = client.call("POST", "/subscriptions/work/take", {"limit": chance.choice((1, 5, 50)), "waitMs": 500})
    if taken.status != 200 or not taken.json["events"]:
        time.sleep(0.05 if taken.status != 200 else 0)
        return
    events, lease = taken.json["events"], taken.json["lease"]
    log("take", asked, time.time(), seconds(taken.json["until"]), lease, [event["eventId"] for event in events])
    time.sleep(chance.expovariate(50))
    failed, stopped = [], set()  # what comes after a failed event of the same aggregate is not tried
    for event in events:
        names = {(change["aggregateType"], change["aggregateId"]) for change in event.get("changes", [event])}
        if names & stopped or event["data"].get("poison") and not cured or not cured and chance.random() < 0.01:
            failed.append(event["eventId"])
            stopped |= names
    asked = time.time()
    log("done", asked, None, lease, failed)
    if client.call("POST", "/subscriptions/work/done", {"lease": lease, "failed": failed}).status == 204:
        log("done", asked, time.time(), lease, failed)


def main():
    port, path, seed = int(sys.argv[1]), sys.argv[2], sys.argv[3]
    chance, client = random.Random(seed), Client(port, timeout=5)
    with open(path, "a", encoding="utf-8", buffering=1) as file:
        while True:
            try:
                work(client, lambda *line: file.write(json.dumps(line) + "\n"), chance, "--cured" in sys.argv)
            except (OSError, EOFError):
                client.close()
                client = Client(port, timeout=5)
                time.sleep(0.05)


if __name__ == "__main__":
    main()
