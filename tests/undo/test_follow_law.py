"""Random economies in one node: the routes cancel and report exactly what the model does.

The economies of a round share a development node, and go through the same days. Its clock fires their timers.
"""
import argparse
import contextlib
import time
from collections import Counter

import backend
import census
import model
from economy import EXPLOITS, Economy, Feed, count_dependents, expect, list_timers, name_of
from support.cluster import Cluster, Node, clean_environment
from support.players import succeed
from support.run_seed import SEED

ROUND, DAY_MS = 250, 86_400_000
SAMPLE, LARGE_SAMPLE = 230, 2000
# In these economies of seed 1, an earlier rollback has canceled dependent and unrelated events together.
REGRESSIONS = (150, 1049, 1120, 1771, 3093, 6069)
DISTURBANCES = ("none", "play after the search", "interruption", "plain rollback")
# These economies play only the basic game, so that their histories stay the same when the full game gains a move.
BASIC = {*range(150), *REGRESSIONS}
# In this economy of the full game, a player empties a set between a rollback and its cancellation.
REGRESSIONS += (1772,)
BASIC_KEEPABLE = ("pay", "give", "shop", "buy", "claim", "deliver", "wage", "summon", "parcel")
CAUSES = ("bound of gold", "bound of gems", "bound of bag", "bound of potions", "bound of potions, at the maximum",
          "absent of bag", "absent of bag, as a whole", "absent of gear", "absent of gear, as a whole",
          "absent of stall", "absent of letters", "absent of timers", "gain of silver",
          "gain of silver, in a migration", "timer of timers", "timer of timers, recurring")
REQUIRED = (
    *(f"only cause: {cause}" for cause in CAUSES), "kept: migration", "kept: once", "kept: keep", "broken rules",
    "unrelated rollbacks", "canceled rollbacks", "economies without a kept event", "rejected for a bounded counter",
    "items: lost", "items: halved", "items: doubled", *(f"uncertain: {reason}" for reason in (
        "overwritten", "removed", "absent_object", "aggregate_gone", "deleted_aggregate")),
    *(f"disturbance: {each}" for each in DISTURBANCES))


class DevelopmentNode(Node):
    def environment(self):
        return {**clean_environment(), "SERVER_ADDR": f"127.0.0.1:{self.http_port}", "STREAM_ADDR": "off",
                "GS_DATA_DIR": self.directory + "/data", "GS_WITNESS_DIR": self.cluster.witness,
                "GS_QUEUE_TARGET": "0", "GS_RATE_PLAYER": "0"}  # Under TSan, a player exceeds the CPU budget.

    def command(self):
        return [*super().command(), "--dev"]


def draw_delay(rng, number):
    """The minutes give the timers of one day the same order in every run."""
    return rng.randrange(2) * DAY_MS + DAY_MS // 2 + number * 60_000


class Trial:
    """The life of one economy. `days` yields whenever a day is to pass."""

    def __init__(self, seed, number, send, counts):
        self.number, self.send, self.counts = number, send, counts
        self.economy = Economy(f"e{number}", f"{seed}/{number}", send, draw_delay, DAY_MS, is_full=number not in BASIC)
        self.rng, self.named, self.keep = self.economy.rng, set(), []
        self.has_unrelated_damage = self.is_rejected = False
        self.places = set()

    def check_places(self, report, canceled):
        """The report belongs to a rollback that has been written, and that leaves these calls canceled."""
        history, named = self.economy.history, census.read_places(report)
        census.check_places(named, history, model.canceled_in(history), canceled)
        self.places |= named
        self.counts.update("uncertain: " + each["reason"] for each in report.get("uncertain", ()))

    def ask(self, named, follows):
        return succeed(self.send(None, "/rollback/consequences", self.body(named, follows))).json

    def check_report(self, report, outcome, follows):
        listed = {each["eventId"]: each for each in report["dependents"]}
        expect("the dependent events", sorted(listed), sorted(outcome.dependents))
        for name, (causes, reasons, _) in outcome.dependents.items():
            path = ["timers"] if "timer" in listed[name] else listed[name]["path"].split("/")[1:]
            field = name_of(listed[name]), "/".join(path[:2]) if path[0] == "stash" else path[0]
            assert (listed[name]["cause"], field) in causes, f"{listed[name]} has none of the causes {causes}"
            assert listed[name].get("keptBecause") in (reasons or {None}), f"{listed[name]} is kept for {reasons}"
        assert "incomplete" not in report, report
        expect("the types that spare nothing", set(report.get("unmatchedKeep", ())),
               set(self.keep) - {call.action for call in self.economy.calls() if call.id in outcome.dependents})
        if not follows:
            return
        deletions = [name_of(each) for each in report.get("uncertain", ()) if each.get("eventType") == "finish"]
        followed = [min(each.causes)[1][0] for each in outcome.dependents.values()
                    if each.is_only_deletion and not each.kept_because]
        # The report also has the deletions that are canceled already.
        expect("the followed deletions", Counter(deletions), Counter(followed) | Counter(
            deletions if model.canceled_in(self.economy.history) else ()))
        broken = {(name_of(rule), rule["path"][1:]) for rule in report["brokenRules"]}
        wanted = model.broken_bounds(outcome.state, self.economy.bag_size)
        # The report omits what another rollback has broken, unless this one affects the field too.
        expect("the broken rules", broken, wanted & broken if self.has_unrelated_damage else wanted)
        expect("the pending timers", {(name_of(timer), timer["key"]) for timer in report["pendingTimers"]},
               {key for key, (setter, _) in model.timers_of(outcome.state).items() if setter in outcome.kept})

    def body(self, named, follows):
        return {"events": sorted(named), "follow": follows, "keep": self.keep}

    def search(self):
        outcome = model.Outcome(self.economy.history, self.named, self.keep)
        self.check_report(self.ask(self.named, True), outcome, True)
        return outcome

    def is_overdraft(self, response, canceled):
        """Requires the rejection of a rollback that would overdraw a bounded counter."""
        overdraws = model.overdraws(model.replay(self.economy.history, canceled))
        if overdraws:
            expect("the response", (response.status, response.json.get("code")), (409, "insufficient_rights"))
        return overdraws

    def roll_back(self, named, follows, query=""):
        """Returns the model's outcome, or None if the rollback would overdraw a bounded counter."""
        history = self.economy.history
        outcome, before = model.Outcome(history, named, self.keep), model.canceled_in(history)
        after = outcome.canceled if follows else before | named
        response = self.send(None, "/rollback" + query, {**self.body(named, follows), "reason": "a test"})
        if self.is_overdraft(response, after):
            return None
        result = succeed(response).json
        if not query:
            self.check_report(result["consequences"], outcome, follows)
        self.check_places(self.ask(named, follows) if query else result["consequences"], after)
        expect("the number of canceled events", result["canceled"], len(after - before))
        return outcome

    def roll_back_unrelated(self):
        honest = [call.id for call in self.economy.calls()
                  if call.action not in ("join", "gs.expired") and call.actor != "player:" + self.economy.subjects[0]]
        follows = self.rng.random() < 0.5
        if outcome := honest and self.roll_back(set(self.rng.sample(honest, min(2, len(honest)))), follows):
            self.has_unrelated_damage = bool(outcome.kept if follows else outcome.dependents)
            self.counts["unrelated rollbacks"] += 1

    def cancel_last_rollback(self):
        """Players may have used what the rollback returned, so this can break rules too."""
        history = self.economy.history
        last = [each.id for each in history if isinstance(each, model.Rollback)][-1:]
        if last:
            report, after = self.ask(last, False), model.canceled_in([*history, model.Rollback("", 0, set(last))])
            response = self.send(None, "/rollback?consequences=false", {"events": last, "reason": "a test"})
            if not self.is_overdraft(response, after):
                succeed(response)
                self.check_places(report, after)
                self.has_unrelated_damage = True
                self.counts["canceled rollbacks"] += 1

    def choose_events(self):
        calls, actor = self.economy.calls(), "player:" + self.economy.subjects[0]
        by_actor = self.rng.random() < 0.5
        self.named = {call.id for call in calls if call.action in EXPLOITS or by_actor and call.actor == actor}
        if self.rng.random() < 0.2:
            self.keep = self.economy.draw_kept_types() if self.economy.is_full else self.rng.sample(BASIC_KEEPABLE, 2)

    def cancel_some(self):
        outcome = self.search()
        left = [call.id for call in self.economy.calls()
                if call.id in outcome.canceled - model.canceled_in(self.economy.history)]
        if left:
            self.roll_back(set(self.rng.sample(left, self.rng.randint(1, len(left)))), False, "?consequences=false")

    def days(self):
        economy, rng = self.economy, self.rng
        economy.open()
        economy.play(3)
        migration_day = rng.randrange(12)
        for day in range(3):
            for _ in range(2 - day):
                economy.cheat()
            economy.play(10)
            if day == migration_day:
                economy.migrate()
            yield
            if day == 1 and rng.random() < 0.3:
                self.roll_back_unrelated()
        self.choose_events()
        disturbance = rng.choice(DISTURBANCES)
        self.counts[f"disturbance: {disturbance}"] += 1
        for day in range(2):
            if day == 1 and self.number % 5 == 2:  # No basic economy of REGRESSIONS has such a number.
                self.cancel_last_rollback()
            elif disturbance == "interruption":
                self.cancel_some()
            elif disturbance == "plain rollback" and day == 0:
                self.roll_back(self.named, False)
            elif disturbance == "play after the search" and day == 0:
                self.search()
            economy.play(0 if disturbance == "none" else rng.choice((0, 4, 8)))
            if 3 + day == migration_day:
                economy.migrate()
            yield
        outcome = self.roll_back(self.named, True)
        self.is_rejected = outcome is None
        self.counts["rejected for a bounded counter"] += self.is_rejected
        if outcome:
            count_dependents(self.counts, outcome, economy)
            self.counts["broken rules"] += len(model.broken_bounds(outcome.state, economy.bag_size))
        yield

    def check_end(self, timers):
        """The restored timers have run, and a repetition finds only the kept events."""
        outcome = model.Outcome(self.economy.history, set()) if self.is_rejected else self.search()
        expect("the events that are left to cancel", set(outcome.dependents), outcome.kept)
        is_lawful = not (outcome.kept or self.has_unrelated_damage or self.is_rejected)
        self.counts.update(self.economy.check_state(timers, outcome, is_lawful, self.places))
        self.counts["economies without a kept event"] += is_lawful
        self.counts["calls"] += len(self.economy.calls())


def play_round(program, seed, numbers, counts):
    """Returns a description of each economy that differs."""
    with Cluster(program, ["eu-west"], node_type=DevelopmentNode) as cluster, \
            contextlib.closing(cluster["eu-west"].client(timeout=120)) as client:
        def send(subject, path, body):
            return client.call("POST", path, body, bearer="player:" + subject if subject else "")

        def get(path):
            return client.call("GET", path, bearer="")

        def run_step(step):
            for trial in list(trials):
                try:
                    step(trial)
                except (AssertionError, KeyError) as failure:
                    del trials[trial]
                    found.append(f"--seed {seed} --first {trial.number} --economies 1: {failure!r}\n"
                                 f"  named {sorted(trial.named)}, keep {trial.keep}\n{trial.economy.describe()}")

        backend.install(cluster.program, f"http://127.0.0.1:{client.port}", cluster.token_file)
        trials = {trial: trial.days() for trial in (Trial(seed, number, send, counts) for number in numbers)}
        feed, found = Feed(get), []
        for day in range(6):
            run_step(lambda trial: next(trials[trial]))
            succeed(send(None, "/dev/clock", {"advanceMs": DAY_MS}))
            feed.read(trial.economy for trial in trials)
            if day == 1:
                succeed(client.call("PUT", "/schema/hero", backend.hero_schema(backend.BAG_SIZE + 1), bearer=""))
                for trial in trials:
                    trial.economy.bag_size += 1
        timers = list_timers(get)
        run_step(lambda trial: trial.check_end(timers))
        return found


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("program", help="the globalstate program")
    parser.add_argument("--seed", type=int, default=SEED)
    parser.add_argument("--economies", type=int, default=SAMPLE)
    parser.add_argument("--first", type=int, default=0, help="the number of the first economy")
    options = parser.parse_args()
    is_usual = (options.seed, options.first) == (1, 0) and options.economies >= SAMPLE
    numbers = sorted({*range(options.first, options.first + options.economies), *(REGRESSIONS if is_usual else ())})
    begun = time.monotonic()
    found, counts = [], Counter()
    for first in range(0, len(numbers), ROUND):
        found += play_round(options.program, options.seed, numbers[first:first + ROUND], counts)
    print(f"{len(numbers)} economies of seed {options.seed} in {time.monotonic() - begun:.0f} s",
          *(f"{count:8} {what}" for what, count in sorted(counts.items())), sep="\n")
    assert not found, f"{len(found)} economies differ:\n" + "\n".join(sorted(found, key=len)[:10])
    # The usual sample has every case. A small sample of another seed can lack a rare one by chance.
    if is_usual or len(numbers) >= LARGE_SAMPLE:
        missing = [what for what in REQUIRED if not counts[what]]
        assert not missing, f"the economies lack these cases: {missing}"


if __name__ == "__main__":
    main()
