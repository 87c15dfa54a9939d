"""The steps `call` and `timers` (docs/actions.md).

One action serves all scenarios. It returns the states that it read, and then applies the operations in its arguments,
so the model predicts a call like an event. A call can also set or cancel a timer that is never due.
"""
from typing import Any, Optional

from outcomes import Skip, expect
from predict import Prediction
from regions import Answer, Regions
from session import Session, Step, expect_status
from world import Event
from writes import Write

NAME = "apply"
SOURCE = """
function run(ctx, args)
  local seen = json.list()
  for i, change in ipairs(args.changes) do
    seen[i] = {state = ctx.read(change.aggregateType, change.aggregateId)}
  end
  for _, change in ipairs(args.changes) do ctx.change(change.aggregateType, change.aggregateId, change.ops) end
  local kind, id = args.changes[1].aggregateType, args.changes[1].aggregateId
  if args.schedule then ctx.schedule(kind, id, args.schedule, "apply", {n = args.n}, ctx.now + 86400000) end
  if args.cancel then ctx.cancel(kind, id, args.cancel) end
  return seen
end
"""


def define(regions: Regions) -> None:
    """Stores a new version of the action, which behaves like the previous one."""
    source = f"{SOURCE}-- version {next(regions.serials)}"
    expect_status("action", regions.call(regions.writable()[0], "PUT", f"/actions/{NAME}", {"source": source}), 200)
    regions.synchronise()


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
        editor = prediction.editors.get(self.first)
        if self.timer and not (editor and editor.schema.has_homes and editor.view.exists):
            raise Skip("a timer needs an aggregate with a home")
        return prediction

    def judge_whole(self, answer: Answer, predictions: list[Prediction]) -> None:
        if answer.status >= 400 or predictions[0].refusals:
            super().judge_whole(answer, predictions)
            return
        expect_status("call", answer, 200)
        expect("call: states read", [item.get("state") for item in answer.json["result"]], self.seen)
        recorded = [item for key in self.events[0] for item in self.session.pages(
            "history", self.region, f"/events/{self.session.name(key)}?limit=1000", "events")
            if item["eventId"] == answer.json.get("eventId")]
        expect("call: recorded data", [item.get("data") for item in recorded],
               [{"args": self.request()[2], "result": answer.json["result"]}] * len(self.keys))
        self.accept(0, predictions[0], {"changes": recorded})
        for verb, name in self.timer.items():
            predictions[0].event.timers[self.first, name] = self.step["n"] if verb == "schedule" else None
            self.session.took_effect(self.first, "timer")

    def features(self, key: str, prediction: Prediction) -> list[str]:
        return [*super().features(key, prediction), "action"]


def call(session: Session, step: Step) -> None:
    Call(session, step).play()


def timers_after(session: Session, key: str, history: list[Event]) -> dict[str, int]:
    """Calls and rollbacks change timers, and the end of the aggregate removes them."""
    found: dict[str, Optional[int]] = {}
    for index, event in enumerate(history):
        found.update({name: number for (owner, name), number in event.timers.items() if owner == key})
        if found and not session.world.state_of(key, history[:index + 1]).exists:
            found = {}
    return {name: number for name, number in found.items() if number is not None}


def timers(session: Session, step: Step) -> None:
    key, region, world = step["on"], step["in"], session.world
    history = world.history(key, world.known[region])
    first = next((index for index, event in enumerate(history) if event.timers), len(history))
    if any(event.concurrent_with(other) for event in history[first:] for other in history):
        raise Skip("timers beside concurrent events")
    path = "/timers?type={aggregateType}&id={aggregateId}".format(**session.address(key))
    expect("timers", {item["key"]: item["args"]["n"] for item in session.pages("timers", region, path, "items")},
           timers_after(session, key, history))
