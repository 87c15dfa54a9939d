"""A round plays several scenarios on one cluster. They share the steps that affect the whole cluster (the faults), and
take turns between two of these."""
from typing import Callable, Iterable

import actions
import growth
from regions import Regions
from scenario import Scenario
from session import Step

FAULTS = ("separate", "stop", "drain", "join", "evict", "lapse")
# Yields the steps of a scenario that come before the fault with the given index, or after the last fault.
Source = Callable[[Scenario, int], Iterable[Step]]


def faults_of(script: list[Step]) -> list[Step]:
    return [step for step in script if step["do"] in FAULTS]


def source_of(script: list[Step]) -> Source:
    phases: list[list[Step]] = [[]]
    for step in script:
        if step["do"] in FAULTS:
            phases.append([])
        else:
            phases[-1].append(step)
    return lambda _, index: phases[index]


def inject(regions: Regions, scenarios: list[Scenario], step: Step) -> None:
    is_linked, stopped = len(regions.groups) == 1, regions.stopped
    is_whole = is_linked and not regions.drained
    if not {"separate": is_whole, "drain": is_whole, "join": not is_whole or "shard" in step,
            "stop": is_linked and regions.drained in (None, step.get("region"))}.get(step["do"], True):
        return
    for scenario in scenarios:
        scenario.before_fault(step)
    if step["do"] == "separate":
        regions.separate(tuple(map(tuple, step["groups"])), step.get("silently", False))
    elif step["do"] == "stop":
        regions.stop(step["region"], step.get("killed", False))
        if step.get("converts"):
            regions.convert(step["region"], bool(step.get("compacts")))
        if step.get("suspends") and not regions.drained:
            regions.suspend(step["region"])
    elif step["do"] == "drain":
        regions.drain(step["region"], step["to"])
    elif step["do"] == "join":
        for scenario in scenarios:
            scenario.attempt(lambda: None)  # Expiry times pass while the other scenarios wait.
        if "shard" in step:
            growth.split(regions, scenarios, step)
        else:
            regions.join()
    elif step["do"] == "evict":
        regions.evict()
    for scenario in scenarios:
        scenario.after_fault(step, stopped)
    if "shard" in step:
        growth.check_successors(regions, scenarios)


def play_round(regions: Regions, faults: list[Step], sources: list[Source]) -> list[Scenario]:
    regions.undo_growth()
    actions.define(regions)
    regions.begin_round()
    scenarios = [Scenario(regions) for _ in sources]
    for index, fault in enumerate([*faults, {"do": "join"}]):
        for scenario, source in zip(scenarios, sources):
            for step in source(scenario, index) if scenario.is_running else ():
                scenario.play(step)
                if not scenario.is_running:
                    break
        if any(scenario.is_running for scenario in scenarios) or fault["do"] == "join":
            inject(regions, scenarios, fault)
    for scenario in scenarios:
        scenario.finish()
    return scenarios


def replay(regions: Regions, scripts: list[list[Step]]) -> list[Scenario]:
    """The scripts must have the same faults."""
    return play_round(regions, faults_of(scripts[0]), [source_of(script) for script in scripts])
