"""What a split does to a scenario. The ids a, b and c stay together in shard 1/2; a split into four separates b."""
import random

from regions import Regions
from scenario import Scenario
from session import Step
from world import KEYS, REGIONS


def add_growth(rng: random.Random, faults: list[Step]) -> list[Step]:
    """Splits the cluster at two of the joins, and may move the stopped region to PostgreSQL."""
    def with_move(step: Step, draw: float) -> Step:
        return {**step, "converts": draw < 0.7, "compacts": draw < 0.45}
    faults = [with_move(step, rng.random()) if step["do"] == "stop" else step for step in faults]
    joins = [index for index, step in enumerate(faults) if step["do"] == "join"]
    first, second = sorted(rng.sample(joins, 2))
    for index, shard in ((second, [rng.choice((1, 3)), 4]), (first, [1, 2])):
        converges = [{"do": "join"}] * (rng.random() < 0.3)
        faults[index:index + 1] = [*converges, {"do": "lapse"}, {"do": "join", "shard": shard}]
    return faults


def split(regions: Regions, scenarios: list[Scenario], step: Step) -> None:
    """Volatile state ends, because all regions stop."""
    for scenario in scenarios:
        for listener in scenario.session.listeners.values():
            listener.disconnect()
    regions.reshard(tuple(step["shard"]))
    for world in (scenario.world for scenario in scenarios):
        world.shard = regions.shard
        for key in KEYS:
            if world.schema(key).ttl and world.history(key, world.events):
                world.tick()
                world.add(world.draft("expiry", REGIONS[0], {key: []}))


def check_successors(regions: Regions, scenarios: list[Scenario]) -> None:
    """Reads everything in each successor. The scenarios then continue in the last one."""
    for _ in regions.visit_successors():
        for scenario in scenarios:
            scenario.world.shard = regions.shard
            scenario.attempt(scenario.await_own_events)
            scenario.play_unrecorded(step for step in scenario.final_steps() if step["do"] not in ("hear", "take_all"))
