"""Stored actions and checks. The old release stores them and their data, and they run after an upgrade of that store.

The folder lua/ is a backend for `schema apply`. README.md explains the steps in its comments."""
import json
import re
import time
from pathlib import Path
from typing import Any, NamedTuple

from run import stable
from support.backends import schema
from support.cluster import REGIONS, Cluster
from support.players import player, player_id, succeed
from support.waits import wait_for

FOLDER = Path(__file__).with_name("lua")
STEP = re.compile(r"--: (given|put|patch|delete|get|call|play|wait)(?: (\w+/\S+))?(?: ([{\[].*?))?(?: => (.*))?")
WAIT = {"Wait": "10000"}


class Step(NamedTuple):
    verb: str
    aggregate: str
    body: Any
    intended: str | None


class Program(NamedTuple):
    name: str
    steps: list[Step]


def read_program(path: Path) -> Program:
    own = ("hero" if path.parent.name == "actions" else path.stem) + "/@"
    steps = []
    for line in path.read_text(encoding="utf-8").splitlines():
        if line.startswith("--:"):
            assert (found := STEP.fullmatch(line)), f"{path}: invalid step: {line}"
            verb, aggregate, body, intended = found.groups()
            steps.append(Step(verb, (aggregate or own).replace("@", player_id(path.stem)),
                              body and json.loads(body.replace("@", player_id(path.stem))), intended))
    assert steps, f"{path} has no steps"
    return Program(path.stem, steps)


def read_programs() -> list[Program]:
    programs = [read_program(path) for path in sorted([*FOLDER.glob("*.lua"), *FOLDER.glob("actions/*.lua")])]
    assert len({each.name for each in programs}) == len(programs), "two programs have the same name"
    return programs


def pending_timers(node, name):
    timers = succeed(node.call("GET", "/timers?limit=1000")).json["items"]
    return [timer for timer in timers if timer["aggregateId"] == player_id(name)]


def has_due_timer(node, name):
    return any(timer["at"] < (time.time() + 60) * 1000 and not timer["lastError"]
               for timer in pending_timers(node, name))


def send(node, name, step):
    state = "/state/" + step.aggregate
    if step.verb == "call":
        return node.call("POST", f"/actions/{name}?player={player_id(name)}", step.body or {}, WAIT)
    if step.verb == "play":
        return node.call("POST", f"/actions/{name}", step.body or {}, WAIT, bearer=player(name))
    if step.verb == "patch":
        return node.call("PATCH", state, {"ops": step.body}, WAIT)
    return node.call("PUT" if step.verb == "given" else step.verb.upper(), state, step.body, WAIT)


def take_step(run, node, program, step):
    if step.verb == "wait":
        return wait_for(f"the timers of {program.name}", lambda: not has_due_timer(node, program.name))
    response = send(node, program.name, step)
    body = stable(response.json if response.body else {}, {player_id(program.name): "@"})
    seen = {name: body[name] for name in ("result", "state", "code", "reason", "line", "violations") if name in body}
    if response.status >= 300:
        texts = [body["code"], body.get("reason", ""), *(each["detail"] for each in body.get("violations", []))]
        run.expect(program.name, step.intended if step.intended in texts else body, step.intended)
    elif step.intended:
        is_json = not re.fullmatch(r"(?!null|true|false)[a-z].*", step.intended)
        run.expect(program.name, body.get("result", body.get("state")),
                   json.loads(step.intended) if is_json else step.intended)
    return {"status": response.status, **seen}


def play(run, node, program):
    cursor = node.call("GET", "/events?since=now").json["next"]
    steps = {f"{number} {step.verb}": take_step(run, node, program, step)
             for number, step in enumerate(program.steps, 1) if step.verb != "given"}
    events = [{"type": event["eventType"], "actor": event["actor"], "data": event.get("data"), "aggregate": name,
               "player": (event.get("metadata") or {}).get("player"), "ops": change["ops"]}
              for event in succeed(node.call("GET", f"/events?since={cursor}&limit=1000")).json["events"]
              for change in event.get("changes", [event])
              if not (name := f"{change['aggregateType']}/{change['aggregateId']}").startswith("gs.")
              and not event["eventType"].startswith("gs.")]
    timers = [{name: timer[name] for name in ("key", "action", "lastError")} | {"due": timer["at"]}
              for timer in pending_timers(node, program.name)]
    states = {event["aggregate"]: node.state(event["aggregate"]) for event in events}
    return stable({"steps": steps, "events": events, "states": states, "timers": timers},
                  {player_id(program.name): "@", r"(?<=@::)\w+|(?<=stray-)\w+": "(chosen id)"})


def observe(run):
    programs = read_programs()
    limits = dict.fromkeys(("GS_RATE_PLAYER", "GS_PLAYER_BYTES", "GS_PLAYER_CPU_MS"), "0")
    with Cluster(run.author, REGIONS[:1], **limits) as cluster:
        node, = cluster
        done = schema(node, "apply", str(FOLDER))
        assert done.returncode == 0, done
        for program in programs:
            for step in (step for step in program.steps if step.verb == "given"):
                succeed(node.call_linked("PUT", "/state/" + step.aggregate, step.body, WAIT))
        node.stop()
        cluster.program = str(run.runner)
        node.start()
        return {program.name: play(run, node, program) for program in programs}
