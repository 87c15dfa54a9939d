"""The steps `call`, `fire` and `timers` (docs/actions.md, docs/reference/timers.md).

One action serves all scenarios. It returns the states that it read, and then applies the operations in its arguments,
so the model predicts a call like an event. A call can also set or cancel a timer that is never due. In the step
`fire`, a call sets a timer that runs a copy of the action, and the model predicts that run like another call.
"""
import json
import time
from typing import Any, Optional

from outcomes import Difference, Skip, Undetermined, expect
from predict import Prediction
from regions import Answer, Regions
from session import Session, Step, expect_status
from support import backends
from values import pointer
from world import Event
from writes import Write

NAME, DUE = "apply", "due"
EXPIRY_MS = 150
SOURCE = """
function run(ctx, args)
  local seen = json.list()
  for i, change in ipairs(args.changes) do
    seen[i] = json.map({state = ctx.read(change.aggregateType, change.aggregateId)})
  end
  for _, change in ipairs(args.changes) do
    if not change.once then ctx.change(change.aggregateType, change.aggregateId, change.ops)
    elseif not ctx.change(change.aggregateType, change.aggregateId, change.ops, {once = change.once}) then
      return "used"
    end
  end
  local kind, id = args.changes[1].aggregateType, args.changes[1].aggregateId
  if args.schedule then ctx.schedule(kind, id, args.schedule, "apply", {n = args.n}, ctx.now + 86400000) end
  if args.cancel then ctx.cancel(kind, id, args.cancel) end
  if args.fire then ctx.schedule(kind, id, "due", "due", args.fire, args.at or ctx.now) end
  return seen
end
"""


def define(regions: Regions) -> None:
    """Stores a new version of the action, which behaves like the previous one."""
    source = f"{SOURCE}-- version {next(regions.serials)}"
    region = regions.writable()[0]
    for name in (NAME, DUE):
        expect_status("action", regions.call(region, "PUT", f"/actions/{name}", {"source": source}), 200)
    regions.synchronise()
    deploy(regions, region, source)


def deploy(regions: Regions, region: str, source: str) -> None:
    """One action comes from a revision, to which a faulty one is rolled back. A PUT overrides the other."""
    node = regions.cluster[region]
    reading = source.replace("local seen =", 'assert(ctx.data("rules").model.holds) local seen =')
    reading = reading.replace("local seen =", 'assert(#{["1"] = true} == 1) local seen =')
    for holds in ("true", "false"):
        done = backends.apply(node, {f"actions/{NAME}.lua": reading, f"actions/{DUE}.lua": source,
                                     "data/rules.csv": f"id,holds\nmodel,{holds}\n"})
        expect("schema apply", (done.returncode, done.stderr), (0, ""))
    expect("schema rollback", backends.schema(node, "rollback").stderr, "")
    expect_status("action", regions.call(region, "PUT", f"/actions/{DUE}", {"source": source + "."}), 200)
    regions.synchronise()


def repeats_removal(ops: list[dict[str, Any]]) -> bool:
    """Whether a field or an element is removed again, although no operation in between has concerned it."""
    removed: set[tuple[str, str]] = set()  # a path with a slash, and an element, which is empty for a field
    for op in (op for op in ops if op["op"] not in ("require", "expire")):
        path = op["path"] + "/"
        element = "" if op["op"] == "unset" else json.dumps(op.get("id", op.get("member", op.get("value"))))
        removes = op["op"] in ("unset", "remove") or op["op"] == "delete" and "id" in op
        if removes and (path, element) in removed:
            return True
        removed = {(old, name) for old, name in removed
                   if not (op["op"] in ("set", "unset") and old.startswith(path))
                   and not (op["op"] != "unset" and path.startswith(old) and name in ("", element))}
        removed |= {(path, element)} if removes else set()
    return False


def repeats_null(ops: list[dict[str, Any]], state: Any) -> bool:
    """Whether a value of `state` is set to null again, although no operation in between has concerned it."""
    cleared: set[str] = set()
    for op in (op for op in ops if op["op"] not in ("require", "expire")):
        path, clears = op["path"] + "/", op["op"] == "set" and op["value"] is None
        value = state
        for name in pointer(op["path"]):
            value = value.get(name) if isinstance(value, dict) else None
        if clears and path in cleared and value is not None:
            return True
        cleared = {old for old in cleared if not (op["op"] in ("set", "unset") and old.startswith(path))
                   and not (op["op"] != "unset" and path.startswith(old))} | ({path} if clears else set())
    return False


class Call(Write):
    def __init__(self, session: Session, step: Step) -> None:
        super().__init__(session, step)
        self.route, self.first = "events", next(iter(self.events[0]))
        self.timer = {verb: step[verb] for verb in ("schedule", "cancel") if verb in step}
        self.seen = [session.shown(key, self.region) for key in self.events[0]]

    def event_type(self, index: int) -> str:
        return NAME

    def request(self) -> tuple[str, str, Any, dict[str, str]]:
        body = super().request()[2]
        args = {"changes": body.get("changes", [body]), "n": self.step["n"], **self.timer}
        return "POST", f"/actions/{NAME}", args, self.headers

    def predict(self, index: int) -> Prediction:
        prediction = super().predict(index)
        if any(self.world.schema(key).ttl for key in self.keys):
            prediction.refusals.add("volatile_type")
        lists = self.events[index].values()
        if not prediction.is_applied and (any(map(repeats_removal, lists)) or any(map(repeats_null, lists, self.seen))):
            prediction.refusals.add("rule_failed")
        editor = prediction.editors.get(self.first)
        if self.timer and not (editor and editor.schema.has_homes and editor.view.exists):
            raise Skip("a timer needs an aggregate with a home")
        return prediction

    def judge_whole(self, answer: Answer, predictions: list[Prediction]) -> None:
        if answer.status >= 400 or predictions[0].refusals:
            super().judge_whole(answer, predictions)
            return
        expect_status("call", answer, 200)
        if predictions[0].is_applied:
            expect("call: used name", answer.json, {"result": "used"})
            return
        expect("call: states read", [item.get("state") for item in answer.json["result"]], self.seen)
        recorded = [item for key in self.events[0] for item in self.session.pages(
            "history", self.region, f"/events/{self.session.name(key)}?limit=1000", "events")
            if item["eventId"] == answer.json.get("eventId")]
        expect("call: recorded data", [item.get("data") for item in recorded],
               [{"args": self.request()[2], "result": answer.json["result"]}] * len(self.keys))
        self.accept(0, predictions[0], {"changes": recorded, **({"alreadyApplied": False} if self.names[0] else {})})
        for verb, name in self.timer.items():
            predictions[0].event.timers[self.first, name] = self.step["n"] if verb == "schedule" else None
            self.session.took_effect(self.first, "timer")

    def features(self, key: str, prediction: Prediction) -> list[str]:
        return [*super().features(key, prediction), "action"]


def call(session: Session, step: Step) -> None:
    Call(session, step).play()


class Run(Call):
    """The run of a timer, which no request causes."""

    def event_type(self, index: int) -> str:
        return DUE

    def recorded(self, key: str) -> list[Any]:
        """The events of this run in the aggregate's history."""
        items = self.session.pages("history", self.region, f"/events/{self.session.name(key)}?limit=1000", "events")
        return [item for item in items if item["actor"] == "gs.timer" and item["eventType"] == DUE
                and (item["data"] or {}).get("args", {}).get("n") == self.step["n"]]

    def judge_success(self, prediction: Prediction) -> None:
        recorded = [item for key in self.events[0] for item in self.recorded(key)]
        expect("timer: runs and their data", [
            [item["data"]["args"], [each.get("state") for each in item["data"]["result"]]] for item in recorded],
            [[self.request()[2], self.seen]] * len(self.keys))
        self.accept(0, prediction, {"changes": recorded})
        self.session.player_events[recorded[0]["eventId"]] = prediction.event
        self.session.fired.add((prediction.event, "cancel"))


class Fire(Call):
    """Sets a timer for the step's changes on the first of their aggregates, and waits for its outcome. With `expires`,
    that aggregate expires in the same millisecond, which must not change the outcome."""

    def __init__(self, session: Session, step: Step) -> None:
        ops = [{"op": "set", "path": "/note", "value": step["n"]}]
        ops += [{"op": "expire", "inMs": EXPIRY_MS}] * step["expires"]
        super().__init__(session, {"n": step["n"], "do": "call", "in": step["in"],
                                   "events": [{next(iter(step["events"][0])): ops}]})
        self.expiry = self.events[0][self.first][-1].get("when")
        self.path = "/timers?type={aggregateType}&id={aggregateId}".format(**session.address(self.first))
        self.history = f"/events/{session.name(self.first)}?limit=1000"
        own = super().predict(0)
        if own.refusals or not self.world.schema(self.first).has_homes or not self.world.is_linked or (
                session.regions.drained):
            raise Skip("a timer needs an aggregate with a home, and linked regions")
        self.own, events, known = own, list(self.world.events), dict(self.world.known)
        try:
            self.world.add(own.event)
            self.run = Run(session, step)
            self.outcome = self.run.predict(0)
        finally:
            self.world.events, self.world.known = events, known
        if len(json.dumps(self.run.request()[2])) > 8000:
            raise Skip("the arguments of a timer are limited")

    def predict(self, index: int) -> Prediction:
        return self.own

    def request(self) -> tuple[str, str, Any, dict[str, str]]:
        method, path, args, headers = super().request()
        at = {"at": round(self.expiry.earliest * 1000)} if self.expiry else {}
        return method, path, {**args, **at, "fire": self.run.request()[2]}, headers

    def await_outcome(self) -> Optional[dict[str, Any]]:
        """Returns the timer if it has failed, and None if it is removed."""
        def due(region: str) -> list[Any]:
            return [item for item in self.session.pages("timers", region, self.path, "items") if item["key"] == DUE]

        def ended() -> Optional[list[Any]]:
            found = due(self.region)
            if found and found[0]["home"] not in (None, self.region):  # Only the home knows of failures.
                found = due(found[0]["home"])
            is_transient = found and (found[0]["lastError"] or {}).get("code") not in self.outcome.refusals
            return None if is_transient or found and self.expiry else found or [None]

        found: Optional[dict[str, Any]] = self.session.regions.wait(
            lambda: f"a timer ends: {self.session.get(self.region, self.path).json}", ended)[0]
        return found

    def check_record(self, version: int) -> None:
        """A timer without an effect leaves its key, its action and the reason."""
        items = self.session.pages("history", self.region, self.history, "events")[version:]
        records = [record for item in items if item["eventType"] in ("gs.timer.skipped", "gs.expired") and item["data"]
                   for record in item["data"].get("skippedTimers", [item["data"]]) if record["key"] == DUE]
        reasons = {"expired"} if self.expiry and self.outcome.refusals - {"guard_failed"} else set()
        if "guard_failed" in self.outcome.refusals:
            reasons |= {reason or "guard_failed" for editor in self.outcome.editors.values()
                        for reason in editor.reasons or [None]}
        if [(record["action"], record["reason"] in reasons) for record in records] != [(DUE, True)]:
            raise Difference("timer: record of a dropped timer", f"{records}, expected one of {reasons}")

    def follow_up(self, answer: Answer) -> None:
        session, world, run = self.session, self.world, self.run
        if answer.status != 200:
            raise Undetermined("the call that sets a timer was refused")
        failed = self.await_outcome()
        run.period.end(time.time())
        if failed:
            removal = session.regions.call(self.region, "DELETE", f"/timers/{session.name(self.first)}/{DUE}")
            expect_status("removal of a failing timer", removal, 204)
        if not self.outcome.refusals:
            run.judge_success(self.outcome)
        else:
            expect("timer: runs of a refused write", run.recorded(self.first), [])
            session.fired.add((self.own.event, "to"))
            if not failed:
                self.check_record(next(item["version"] for item in session.pages(
                    "history", self.region, self.history, "events") if item["eventId"] == answer.json["eventId"]))
        session.took_effect(self.first, "timer")
        if self.expiry and world.state(self.first, self.region).expiry is self.expiry:
            world.expire(self.first, self.region)
            session.took_effect(self.first, "expiry")
        session.regions.synchronise()
        for key in run.keys:
            session.settle("after a timer", key, world.group(self.region))


def fire(session: Session, step: Step) -> None:
    Fire(session, step).play()


def timers_after(session: Session, key: str, history: list[Event]) -> dict[str, int]:
    """Calls and rollbacks change timers, and the end of the aggregate removes them. A deletion does so even if
    another region's rights remain."""
    found: dict[str, Optional[int]] = {}
    for index, event in enumerate(history):
        found.update({name: number for (owner, name), number in event.timers.items() if owner == key})
        if found and (event.kind == "delete" or not session.world.state_of(key, history[:index + 1]).exists):
            found = {}
    return {name: number for name, number in found.items() if number is not None}


def timers(session: Session, step: Step) -> None:
    key, region, world = step["on"], step["in"], session.world
    history = world.history(key, world.known[region])
    first = next((index for index, event in enumerate(history) if event.timers), len(history))
    if any(event.concurrent_with(other) for event in history[first:] for other in history):
        raise Skip("the model does not merge the timers of concurrent events")
    path = "/timers?type={aggregateType}&id={aggregateId}".format(**session.address(key))
    expect("timers", {item["key"]: item["args"]["n"] for item in session.pages("timers", region, path, "items")},
           timers_after(session, key, history))
