"""The `race` step: linked regions write at the same time, and any two of the writes together break a rule."""
import itertools
import time

import rules
import verdicts
from outcomes import Difference, Skip
from predict import predict
from regions import code_of
from session import Session, Step, actor_of, expect_status
from state import Period
from world import Event


def draft_events(session: Session, step: Step) -> dict[str, Event]:
    world, key = session.world, step["on"]
    schema = world.schema(key)
    if not world.is_linked or schema.has_homes or schema.ttl:
        raise Skip("the regions are separated, or the aggregate has a home or is volatile")
    predictions = {region: predict(world, region, {key: [op]}, Period(time.time()))
                   for region, op in step["writes"].items() if region != session.regions.drained}
    if any(prediction.refusals or not prediction.editors[key].start.exists for prediction in predictions.values()):
        raise Skip("a write of the race would be refused by itself")
    for first, second in itertools.permutations([prediction.event for prediction in predictions.values()], 2):
        before = first.saw | {first}
        if not rules.violations(schema, world.state_of(key, before).document,
                                world.state_of(key, before | {second}).document):
            raise Skip("two writes of the race break no rule together")
    return {region: prediction.event for region, prediction in predictions.items()}


def race(session: Session, step: Step) -> None:
    """A region that has received another write refuses its own, so the accepted writes are concurrent. All of them but
    the earliest get a verdict. Within one millisecond only the verdicts tell which that is."""
    key, events = step["on"], draft_events(session, step)
    answers = session.regions.call_together("POST", "/events", actor_of(step), {
        region: {**session.address(key), "eventType": region, "ops": [step["writes"][region]]} for region in events})
    for answer in answers.values():
        if code_of(answer) != "rule_violated":
            expect_status("race", answer, 201)
    accepted = {region: answer.json for region, answer in answers.items() if answer.status == 201}
    if not accepted:
        raise Difference("race: every write was refused", key)

    def judged() -> set[str]:
        query = "type={aggregateType}&id={aggregateId}&limit=1000".format(**session.address(key))
        items = session.get(next(iter(accepted)), f"/violations?{query}").json["items"]
        return {item["region"] for item in items if item["actor"] == actor_of(step)}

    session.eventually(lambda: Difference("violations: a breach has no verdict", f"{judged()} of {list(accepted)}"),
                       lambda: len(judged()) >= len(accepted) - 1)
    later = judged()
    order = sorted(accepted, key=lambda region: (accepted[region]["timestamp"], region in later))
    for region in order:
        events[region].clock = session.world.tick()
        session.commit(step, events[region], region)
    verdicts.merge(session, [events[region] for region in order], session.world.groups)
