"""Compares three real regions with a model of the documented API, under random scenarios that mix all features.

Without options it replays the regression scripts, then plays random rounds until every pair of features has met.
"""
import argparse
import collections
import pathlib
import random
import re
import sys
import tempfile
import time

import known
import scripts
from features import FEATURES, Coverage
from generate import draw_faults
from growth import add_growth
from outcomes import Difference, repeatable
from recipes import Recipes
from regions import Regions
from rounds import Source, play_round, replay
from scenario import Scenario
from session import Step
from shrink import Shrinker
from support.waits import WaitExpired

SCENARIOS_PER_ROUND, SCENARIOS_FOR_LAST_PAIRS = 12, 5
ROUNDS_MAX = 40  # to meet all pairs; two are usual
SHRINK_PATIENCE_SECONDS = 3


class Run:
    def __init__(self, regions: Regions, options: argparse.Namespace) -> None:
        self.regions, self.options = regions, options
        self.coverage = Coverage()
        self.failures: dict[str, list[Scenario]] = collections.defaultdict(list)  # by the kind of difference
        self.totals: collections.Counter[str] = collections.Counter()
        self.skipped: collections.Counter[str] = collections.Counter()
        self.undetermined: collections.Counter[str] = collections.Counter()

    def account(self, scenarios: list[Scenario]) -> None:
        for scenario in scenarios:
            self.totals.update(scenarios=1, steps=len(scenario.script))
            self.regions.usage.used.update(*scenario.session.features.values())
            self.skipped += scenario.skipped
            if scenario.undetermined:
                self.undetermined[scenario.undetermined] += 1
            if scenario.difference:
                self.failures[scenario.difference.kind].append(scenario)

    def replay_files(self, paths: list[pathlib.Path]) -> None:
        for path in paths:
            self.account(replay(self.regions, [scripts.load(path)]))

    def play_random_round(self, number: int, count: int) -> None:
        rng = random.Random(f"{self.options.seed}/{number}")
        faults = add_growth(rng, draw_faults(rng)) if self.options.growth else draw_faults(rng)
        if self.options.suspensions:
            faults = [{**step, "suspends": True} if step["do"] == "stop" else step
                      for step in faults if step["do"] != "drain"]

        def source(focus: list[str], seed: float) -> Source:
            made: dict[Scenario, Recipes] = {}
            return lambda scenario, index: made.setdefault(
                scenario, Recipes(random.Random(seed), scenario, focus, faults)).phase(index)

        # After a difference, a pair may be unable to meet, and steering would draw nothing else.
        focuses = self.coverage.choose(rng, count, steers=not self.failures, required=self.options.focus)
        sources = [source(focus, rng.random()) for focus in focuses]
        scenarios = play_round(self.regions, faults, sources)
        self.account(scenarios)
        for scenario in scenarios:
            for features in scenario.session.features.values():
                self.coverage.add(features)
        print(f"round {number}: {len(self.coverage.unmet())} pairs have not met", flush=True)

    def play_random(self) -> None:
        number = 0
        while not self.failures or self.options.keep_going:
            wants_pairs = self.coverage.unmet() and number < ROUNDS_MAX and not self.failures
            has_enough = number >= self.options.rounds
            if has_enough and (number > 0 if self.options.is_special else not wants_pairs):
                break
            number += 1
            is_last_pairs = has_enough and len(self.coverage.unmet()) < 20
            self.play_random_round(number, SCENARIOS_FOR_LAST_PAIRS if is_last_pairs else SCENARIOS_PER_ROUND)

    def report_failure(self, scenarios: list[Scenario], folder: pathlib.Path) -> Difference:
        shortest = min(scenarios, key=lambda each: (each.difference.is_timeout, each.difference.waited,
                                                    len(each.script)))
        script: list[Step] = shortest.script
        shrinker = Shrinker(self.regions, script, shortest.difference, self.options.shrink_seconds)
        shrinker.run()
        path = folder / (re.sub(r"\W+", "-", shortest.difference.kind).strip("-") + ".jsonl")
        path.write_text(scripts.render(shrinker.script, str(shrinker.difference)[:700]), encoding="utf-8")
        print(f"\n{len(scenarios)} scenario(s); shrunk from {len(script)} to {len(shrinker.script)} steps:")
        print(path.read_text(encoding="utf-8"), end="")
        print(f"again: tests/python {sys.argv[0]} {self.options.program} --script {path}", flush=True)
        return shortest.difference

    def print_summary(self, seconds: float) -> None:
        print(f"{self.totals['scenarios']} scenarios, {self.totals['steps']} steps in {seconds:.0f} s")
        for title, counts in (("expected failures", known.occurred),
                              ("steps that were skipped", self.skipped),
                              ("scenarios that ended early", self.undetermined)):
            print(f"{title}: {sum(counts.values())}")
            for name, count in sorted(counts.items(), key=lambda item: -item[1]):
                print(f"{count:8} {name}")
        if self.coverage.met:
            print(f"pairs of features that met on one aggregate:\n{self.coverage.table()}", flush=True)


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("program", help="the globalstate program")
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--rounds", type=int, default=0, help="play at least this many random rounds")
    parser.add_argument("--script", type=scripts.find, action="append", help="replay only this file or regression")
    parts = parser.add_mutually_exclusive_group()
    parts.add_argument("--no-regressions", action="store_true", help="play only random rounds")
    parts.add_argument("--only-regressions", action="store_true", help="play no random rounds")
    parser.add_argument("--growth", action="store_true", help="split and convert in each round; plays at least one")
    parser.add_argument("--suspensions", action="store_true", help="suspend in place of drains; plays at least one")
    parser.add_argument("--focus", action="append", default=[], choices=FEATURES, metavar="FEATURE",
                        help="concentrate every scenario on this feature; plays at least one round")
    parser.add_argument("--keep-going", action="store_true", help="continue after a difference, and report each kind")
    parser.add_argument("--shrink-seconds", type=float, help="for each difference (default: 60; 0 with --script)")
    parser.add_argument("--patience", type=float, default=30, help="seconds after which a wait has run out")
    parser.add_argument("--unlist", action="append", default=[], choices=sorted(known.listed), metavar="NAME",
                        help="require the right result in place of this expected failure")
    options = parser.parse_args()
    options.is_special = options.growth or options.suspensions or options.focus  # so not all pairs have to meet
    if options.shrink_seconds is None:
        options.shrink_seconds = 0 if options.script else 60
    return options


def compare(options: argparse.Namespace) -> None:
    start = time.monotonic()
    print(f"seed {options.seed}", flush=True)
    with Regions(options.program, options.patience) as regions:
        run = Run(regions, options)
        run.replay_files(options.script or ([] if options.no_regressions else sorted(scripts.REGRESSIONS.glob("*"))))
        if not (options.script or options.no_regressions or run.failures) and regions.usage.unused():
            raise AssertionError(f"the model never uses these parts of the OpenAPI document: {regions.usage.unused()}")
        if not (options.script or options.only_regressions):
            run.play_random()
        run.print_summary(time.monotonic() - start)
        regions.patience = min(regions.patience, SHRINK_PATIENCE_SECONDS)
        folder = pathlib.Path(tempfile.mkdtemp(prefix="gs-api-model-")) if run.failures else None
        differences = [run.report_failure(scenarios, folder) for scenarios in run.failures.values()]
    if differences:
        error = WaitExpired if all(difference.is_timeout for difference in differences) else AssertionError
        raise error("the regions differ from the model: " + "; ".join(difference.kind for difference in differences))
    is_partial = options.script or options.only_regressions or options.is_special
    if not is_partial and run.coverage.unmet():
        raise AssertionError(f"features that never met: {sorted(map(sorted, run.coverage.unmet()))}")


def main() -> None:
    options = parse_options()
    known.listed.difference_update(options.unlist)
    with repeatable(options.seed):
        compare(options)


if __name__ == "__main__":
    main()
