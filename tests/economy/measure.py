"""Plays the game's month into real nodes, and counts which exploits they refuse, which they flag, and whom they wrong.

usage: measure.py PROGRAM [--rules FILE] [--regions 1|3] [--seed N] [--show KIND] [--real-time]

PROGRAM is build/node/cli/globalstate. FILE is a JSON object, TYPE → schema document; each is sent by PUT /schema/TYPE
before the month begins. An exploit counts once, at the first of these that is true:

  refused    the node refused at least one of its events
  flagged    GET /violations names one of its events
  no effect  the node took it, and the player has no more gold than without it
  missed     none of these

Each event is sent with the player's own token, and in the order that the game had: what touches the same aggregate goes
one after the other, everything else at once. In three regions a server waits for what the others wrote before
(Causal-Token). Where an exploit is a race, its events go out together.

To the node, the month lasts a minute or two. So a limit on how often something may happen, by the node's clock, is
measured with --real-time: players log in for the first time and play at their own pace, and scripts at theirs.
"""
import argparse
import dataclasses
import itertools
import json
import os
import queue
import sys
import threading
import time
from collections import Counter, defaultdict
from typing import Any, DefaultDict, Dict, Iterable, Iterator, List, Optional, Set, Tuple

SETTLED_S = 4
from support.cluster import Client, Cluster, Node, wait_for
from support.http_client import token
from exploits import KINDS
from game import REGIONS, Step
from stream import EXPLOITS, Stream, stream

CONNECTIONS = 12  # to each region
WINDOW = 3_000  # steps that are looked at together, to find what can be sent at once
BATCH_MAX = 200
CAUSAL_WAIT_MS = 10_000
GATE_SECONDS = 60
LAP_MS = 90_000  # of --real-time
SCRIPTS = "scripted-speed"
SCOPES = "events:write state:read state:write"
OUTCOMES = ("refused", "flagged", "no effect", "missed")


@dataclasses.dataclass
class Request:
    """Steps of one player in one region that follow each other. All requests of one level can be sent at once."""

    region: str
    actor: str
    level: int
    steps: List[Step] = dataclasses.field(default_factory=list)

    @property
    def is_racing(self) -> bool:
        return self.steps[0].racing

    @property
    def is_open(self) -> bool:
        return len(self.steps) < BATCH_MAX and not self.steps[-1].retried and not self.is_racing


def touched(step: Step) -> List[str]:
    """The aggregates of an event, "type/id"."""
    parts = step.body.get("changes", [step.body])
    return [f"{part['aggregateType']}/{part['aggregateId']}" for part in parts]


def levels(steps: Iterable[Step], regions: Tuple[str, ...]) -> List[List[Request]]:
    """The steps as requests. A step joins its player's last request, unless an aggregate was touched behind that."""
    last: Dict[str, Request] = {}  # that touched the aggregate
    own: Dict[Tuple[str, str], Request] = {}
    found: DefaultDict[int, List[Request]] = defaultdict(list)
    for step in steps:
        region = step.region if step.region in regions else regions[0]
        request = own.get((step.actor, region))
        before = [last[name] for name in touched(step) if name in last]
        if request is None or not request.is_open or step.retried or step.racing or any(
                other is not request and other.level >= request.level for other in before):
            before += [request] if request else []
            level = max([other.level + (not step.racing or not other.is_racing) for other in before], default=0)
            request = own[step.actor, region] = Request(region, step.actor, level)
            found[level].append(request)
        request.steps.append(step)
        for name in touched(step):
            last[name] = request
    return [found[level] for level in sorted(found)]


@dataclasses.dataclass
class Answer:
    """What a node said to a step: the id of the event that it wrote, or the problem."""

    event_id: str = ""
    problem: Optional[Dict[str, Any]] = None


class Player:
    """Sends steps to the nodes, over several connections, and keeps the answers."""

    def __init__(self, cluster: Cluster):
        self.cluster = cluster
        self.regions: Tuple[str, ...] = tuple(cluster.nodes)
        self.answers: Dict[int, Answer] = {}  # by id() of the step
        self.tokens: Dict[str, str] = {}
        # What a region has to know before it takes an event: aggregate → regions that wrote it last → causal token.
        # What the present level writes is not among it.
        self.known: Dict[str, Dict[str, str]] = {}
        self.written: DefaultDict[str, Dict[str, str]] = defaultdict(dict)
        self.gates: Dict[str, threading.Barrier] = {}  # where a player's racing requests wait for each other
        self.work: "queue.Queue[Optional[Request]]" = queue.Queue()
        self.errors: List[BaseException] = []
        self.threads = [threading.Thread(target=self.run, daemon=True) for _ in range(CONNECTIONS)]
        for thread in self.threads:
            thread.start()

    def play(self, steps: List[Step]) -> None:
        for first in range(0, len(steps), WINDOW):
            for requests in levels(steps[first:first + WINDOW], self.regions):
                racers = Counter(request.actor for request in requests if request.is_racing)
                self.gates = {actor: threading.Barrier(count) for actor, count in racers.items()}
                for request in requests:
                    self.work.put(request)
                self.work.join()
                if self.errors:
                    raise self.errors[0]
                self.known.update(self.written)
                self.written.clear()

    def play_in_time(self, steps: List[Step]) -> None:
        """Each when its time has come; those of one player at one time together."""
        begin = time.monotonic()
        for (due, actor), group in itertools.groupby(steps, lambda step: (step.time, step.actor)):
            time.sleep(max(0.0, begin + due / 1_000 - time.monotonic()))
            own = list(group)
            self.work.put(Request(own[0].region if own[0].region in self.regions else self.regions[0], actor, 0, own))
        self.work.join()
        if self.errors:
            raise self.errors[0]

    def close(self) -> None:
        for _ in self.threads:
            self.work.put(None)
        for thread in self.threads:
            thread.join()

    def run(self) -> None:
        clients = {region: self.cluster[region].client(timeout=60) for region in self.regions}
        for request in iter(self.work.get, None):
            try:
                if not self.errors:
                    self.send(clients[request.region], request)
            except BaseException as error:  # the main thread raises it
                self.errors.append(error)
            finally:
                self.work.task_done()
        for client in clients.values():
            client.close()

    def bearer(self, actor: str) -> str:
        if actor not in self.tokens:
            self.tokens[actor] = token(actor, SCOPES, exp=int(time.time()) + 24 * 3600)
        return self.tokens[actor]

    def send(self, client: Client, request: Request) -> None:
        names = {name for step in request.steps for name in touched(step)}
        bearer = self.bearer(request.actor)
        self.wait_for_others(client, request.region, names, bearer)
        if request.is_racing:
            self.gates[request.actor].wait(GATE_SECONDS)
        headers = {}
        if request.steps[-1].retried:
            headers["Idempotency-Key"] = f"step-{id(request.steps[-1])}"
            self.post(client, request, bearer, headers)  # this answer is lost
        answer = self.post(client, request, bearer, headers)
        for name in names:
            self.written[name][request.region] = answer.headers["causal-token"]
        parts = answer.json.get("events") or [{"error": answer.json}] * len(request.steps)
        for step, part in zip(request.steps, parts):
            self.answers[id(step)] = Answer(part.get("eventId", ""), part.get("error"))

    def wait_for_others(self, client: Client, region: str, names: Set[str], bearer: str) -> None:
        causal = {value for name in names for other, value in self.known.get(name, {}).items() if other != region}
        for value in causal:
            headers = {"Causal-Token": value, "Causal-Wait": str(CAUSAL_WAIT_MS)}
            answer = client.call("GET", f"/state/{next(iter(names))}", headers=headers, bearer=bearer)
            assert answer.status in (200, 404), answer

    @staticmethod
    def post(client: Client, request: Request, bearer: str, headers: Dict[str, str]) -> Any:
        body = {"events": [step.body for step in request.steps]}
        while True:
            answer = client.call("POST", "/events", body, headers, bearer)
            if answer.status not in (429, 503):
                return answer
            time.sleep(float(answer.headers.get("retry-after", 1)))


def in_real_time(made: Stream) -> Stream:
    """What can be played in LAP_MS: of each honest player the first session, up to where others come into it, and the
    scripts."""
    chosen: List[Step] = []
    ended: Set[str] = set()  # aggregates that others had a hand in
    begins: Dict[object, int] = {}  # by what moves together: a player, or an exploit
    for step in made.steps:
        is_script = step.part == "cheat" and made.exploits[step.exploit].kind == SCRIPTS
        if not is_script and (step.part != "honest" or len(touched(step)) > 1 or ended.intersection(touched(step))):
            ended.update(touched(step))
            continue
        key: object = step.exploit if is_script else step.actor
        offset = 1_000 * (len(begins) * 7 % (LAP_MS // 2_000))
        time_ms = step.time - begins.setdefault(key, step.time - offset)
        if time_ms < LAP_MS:
            chosen.append(dataclasses.replace(step, time=time_ms, retried=False))
    return Stream(sorted(chosen, key=lambda step: (step.time, step.actor)), made.exploits, made.gold)


def strings(value: Any) -> Iterator[str]:
    if isinstance(value, str):
        yield value
    elif isinstance(value, (dict, list)):
        for part in value.values() if isinstance(value, dict) else value:
            yield from strings(part)


def flagged_events(node: Node) -> Optional[Set[str]]:
    """Every text in the node's violations, the ids of events among them; None where it keeps none."""
    found: Set[str] = set()
    client = node.client()
    cursor: Optional[str] = ""
    while cursor is not None:
        answer = client.call("GET", "/violations" + (cursor and "?cursor=" + cursor))
        if answer.status == 404:
            return None
        assert answer.status == 200, answer
        cursor = answer.json.pop("next", None) if isinstance(answer.json, dict) else None
        found.update(strings(answer.json))
    client.close()
    return found


def settled(node: Node) -> Optional[Set[str]]:
    """The same once nothing has come for some seconds: regions look again at what others have overtaken."""
    found = flagged_events(node)
    while found is not None:
        time.sleep(SETTLED_S)
        before, found = found, flagged_events(node)
        if found == before:
            break
    return found


def counts_once(node: Node) -> bool:
    """Whether the region knows that all others can read an increment that counts once."""
    ops = [{"op": "increment", "path": "/tries", "by": 1, "once": "try"}]
    return bool(node.call("PATCH", "/state/probe/" + node.region, {"ops": ops}).status < 300)


def read_rules(path: str) -> Dict[str, Any]:
    """A `check` that names a file is what that file says."""
    with open(path, encoding="utf-8") as file:
        rules: Dict[str, Any] = json.load(file)
    for document in rules.values():
        if str(document.get("check", "")).endswith(".lua"):
            with open(os.path.join(os.path.dirname(path), document["check"]), encoding="utf-8") as file:
                document["check"] = file.read()
    return rules


def set_up(cluster: Cluster, rules: Dict[str, Any]) -> None:
    for node in cluster:
        wait_for(f"{node.region} takes increments that count once", lambda node=node: counts_once(node))
    for node in cluster:
        for name, document in rules.items():
            answer = node.call("PUT", "/schema/" + name, document)
            if answer.status >= 300:
                sys.exit(f"measure: {node.region} refused the schema of {name}: {answer.status} {answer.body.decode()}")
        cluster.wait_converged()


@dataclasses.dataclass
class Result:
    """What the nodes made of a stream."""

    made: Stream
    answers: Dict[int, Answer]
    flagged: Optional[Set[str]]
    gold: Dict[str, int]  # at the end, of the accounts whose gold tells whether an exploit brought any
    seconds: float

    def refused(self, part: str) -> List[Step]:
        return [step for step in self.made.steps if step.part == part and self.answers[id(step)].problem]

    def is_flagged(self, step: Step) -> bool:
        return bool(self.flagged) and self.answers[id(step)].event_id in (self.flagged or ())

    def outcome(self, number: int, cheats: List[Step]) -> str:
        account = self.made.exploits[number].account
        if any(self.answers[id(step)].problem for step in cheats):
            return "refused"
        if any(self.is_flagged(step) for step in cheats):
            return "flagged"
        if account and self.gold[account] <= self.made.gold[account]:
            return "no effect"
        return "missed"


def measure(program: str, made: Stream, rules: Dict[str, Any], regions: int = 1, real_time: bool = False) -> Result:
    with Cluster(program, regions=REGIONS[:regions]) as cluster:
        if regions > 1:
            cluster.wait_linked()
        set_up(cluster, rules)
        begin = time.monotonic()
        player = Player(cluster)
        (player.play_in_time if real_time else player.play)(made.steps)
        player.close()
        seconds = time.monotonic() - begin
        cluster.wait_converged()
        kept = [found for found in map(settled, cluster) if found is not None]
        flagged = set().union(*kept) if kept else None
        first = cluster[REGIONS[0]]
        gold = {one.account: first.state(one.account).get("gold", 0) for one in made.exploits if one.account}
        return Result(made, player.answers, flagged, gold, seconds)


def print_kinds(result: Result) -> None:
    cheats: DefaultDict[int, List[Step]] = defaultdict(list)
    for step in result.made.steps:
        if step.part == "cheat":
            cheats[step.exploit].append(step)
    counts: DefaultDict[str, Counter[str]] = defaultdict(Counter)
    codes: DefaultDict[str, Counter[str]] = defaultdict(Counter)
    for number, steps in cheats.items():
        kind = result.made.exploits[number].kind
        counts[kind][result.outcome(number, steps)] += 1
        codes[kind].update(answer.problem["code"] for answer in (result.answers[id(step)] for step in steps)
                           if answer.problem)
    line = "{:<27}{:<8}{:>9}{:>9}{:>9}{:>11}{:>8}  {}"
    print(line.format("kind", "seen in", "exploits", *OUTCOMES, "refused with"))
    for one in KINDS:
        count = counts[one.name]
        if not count:
            continue
        why = ", ".join(f"{code} {times}" for code, times in codes[one.name].most_common(3))
        print(line.format(one.name, one.seen_in, sum(count.values()), *(count[name] or "·" for name in OUTCOMES), why))
    for place in dict.fromkeys(one.seen_in for one in KINDS if counts[one.name]):
        total = sum((counts[one.name] for one in KINDS if one.seen_in == place), Counter[str]())
        print(line.format("all", place, sum(total.values()), *(total[name] for name in OUTCOMES), ""))
    total = sum(counts.values(), Counter[str]())
    print(line.format("all", "", sum(total.values()), *(total[name] for name in OUTCOMES), ""))


def describe(step: Step, answer: Answer) -> str:
    body = json.dumps(step.body, ensure_ascii=False)
    said = f"{answer.problem['code']}: {answer.problem.get('detail', '')}" if answer.problem else "taken"
    return f"  {said}\n    {step.actor} in {step.region}: {body[:600]}"


def print_honest(result: Result, examples: int) -> None:
    honest = [step for step in result.made.steps if step.part == "honest"]
    refused = result.refused("honest")
    flagged = [step for step in honest if result.is_flagged(step)]
    print(f"\nhonest events: {len(honest)}, refused: {len(refused)}, flagged: "
          f"{len(flagged) if result.flagged is not None else 'this node has no GET /violations'}")
    reasons: DefaultDict[Tuple[str, str], List[Step]] = defaultdict(list)
    for step in refused + flagged:
        problem = result.answers[id(step)].problem
        reasons[step.body["eventType"], problem["code"] if problem else "flagged"].append(step)
    for (event_type, code), steps in sorted(reasons.items(), key=lambda pair: -len(pair[1]))[:examples]:
        print(f"{len(steps)} of {event_type}, {code}, for example")
        print(describe(steps[0], result.answers[id(steps[0])]))
    spoilt = result.refused("setup")
    if spoilt:
        print(f"\nhonest events of cheaters, on their way to an exploit, refused: {len(spoilt)}, for example")
        print(describe(spoilt[0], result.answers[id(spoilt[0])]))


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("program")
    parser.add_argument("--rules", help="JSON: type → schema document (default: none)")
    parser.add_argument("--regions", type=int, choices=(1, 3), default=1)
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--real-time", action="store_true", help=f"{LAP_MS // 1_000} s, for rules about how often")
    parser.add_argument("--exploits", type=int, default=EXPLOITS)
    parser.add_argument("--examples", type=int, default=8, help="of honest events that were refused")
    parser.add_argument("--show", metavar="KIND", help="also what was said to each event of this kind")
    arguments = parser.parse_args()
    rules: Dict[str, Any] = {}
    if arguments.rules:
        rules = read_rules(arguments.rules)
    made = stream(arguments.seed, arguments.exploits)
    made = in_real_time(made) if arguments.real_time else made
    result = measure(arguments.program, made, rules, arguments.regions, arguments.real_time)
    print(f"seed {arguments.seed}, {arguments.regions} region(s), {len(made.steps)} events in {result.seconds:.0f} s, "
          f"schemas: {', '.join(rules) or 'none'}\n")
    print_kinds(result)
    print_honest(result, arguments.examples)
    if arguments.show:
        print(f"\n{arguments.show}")
        for step in made.steps:
            if step.part == "cheat" and made.exploits[step.exploit].kind == arguments.show:
                print(describe(step, result.answers[id(step)]))


if __name__ == "__main__":
    main()
