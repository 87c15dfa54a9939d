"""Random economies on three regions with homes: `globalstate rollback --follow` leaves the state of the model.

One cheater plays in two towns that do not trade, so the command needs several requests. With shards, each town has
its own shard.
"""
import argparse
import contextlib
import itertools
import random
import re
import signal
import threading
import time
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from datetime import datetime, timezone

import backend
import census
import model
from command import PATIENCE, follow
from economy import Economy, Feed, count_dependents, expect, list_timers
from support.cluster import REGIONS, Cluster, wait_replicated
from support.players import player, succeed
from support.postgres import Postgres
from support.run_seed import SEED
from support.shard_cluster import ShardCluster, id_in
from support.waits import wait_for, wait_for_progress

VARIANTS = ("plain", "shards", "retention", "postgres")
DISTURBANCES = ("SIGKILL", "play", "erasure", "SIGINT", "none")
REQUIRED = ("dependent events", "interruptions that left events", "commands during play",
            "events that an erasure keeps")
SETTINGS = {"GS_ACK_INTERVAL": "200", "GS_QUEUE_TARGET": "0", "GS_RATE_PLAYER": "0"}
PAUSE_MS = 60


class Site:
    """The regions of one shard, or of a cluster without shards."""

    def __init__(self, cluster, shard=None):
        self.cluster, self.headers = cluster, {"Wait": "10000", **({} if shard is None else {"Shard": str(shard)})}
        self.feed = Feed(lambda path: cluster[REGIONS[0]].call("GET", path))

    def post(self, region, subject, path, body):
        return self.cluster[region].call_linked("POST", path, body, self.headers, subject and player(subject))

    def timers(self, region):
        return list_timers(lambda path: self.cluster[region].call("GET", path))

    def wait_for_homes(self):
        def are_agreed():
            schemas = [node.call("GET", "/schema/" + kind) for node in self.cluster
                       for kind in ("hero", "mailbox", "match", "relic")]
            return all(schema.status == 200 and schema.json["homes"]["agreed"] for schema in schemas)
        wait_for_progress("the homes are enabled", are_agreed, PATIENCE)
        wait_replicated(*self.cluster)

    def settle(self):
        """Waits until all regions have all events, and only distant timers are left."""
        def is_quiet():
            wait_replicated(*self.cluster)
            return all(at > time.time() * 1000 + backend.NEVER_MS / 2 for region in REGIONS
                       for timers in self.timers(region).values() for at, _ in timers.values())
        wait_for(lambda: f"the timers have fired: {self.timers(REGIONS[0])}", is_quiet, PATIENCE)
        wait_replicated(*self.cluster)


class Town(Economy):
    """Each player has a region, and sometimes plays in another one."""

    def __init__(self, site, tag, seed, cheater):
        super().__init__(tag, seed, self.post, lambda rng, _: rng.randrange(10, 150), PAUSE_MS, cheater)
        self.site, self.region = site, None

    def post(self, subject, path, body):
        usual = REGIONS[self.subjects.index(subject) % 3] if subject and self.rng.random() < 0.8 else None
        return self.site.post(self.region or usual or self.rng.choice(REGIONS), subject, path, body)

    def awaits_expiry(self):
        """A match is hidden before the feed has its expiry."""
        state = model.replay(self.history, model.canceled_in(self.history))
        responses = [self.site.cluster[REGIONS[0]].call("GET", "/state/match/" + id)
                     for id in self.shared if state.get(("match/" + id, "players"))]
        return any(each.status == 404 or each.json.get("expiresAt") for each in responses)

    def check_places(self):
        """Returns the places of all events that are canceled by now."""
        canceled = model.canceled_in(self.history)
        places = census.read_places(succeed(self.post(None, "/rollback/consequences", {"events": [*canceled]})).json)
        census.check_places(places, self.history, set(), canceled)
        return places


class Trial:
    def __init__(self, sites, ports, seed, number):
        self.name, self.rng = f"--seed {seed} --first {number}", random.Random(f"{seed}/{number}")
        self.sites, self.port, self.cheater = sites, ports[self.rng.choice(REGIONS)], f"cheater-{number}"
        self.towns = [Town(sites[side % len(sites)], id_in(side, 2, f"e{number}t"), f"{seed}/{number}/{side}",
                           self.cheater) for side in range(2)]
        self.disturbance = DISTURBANCES[number % len(DISTURBANCES)]
        self.keep = self.towns[0].draw_kept_types() if self.rng.random() < 0.4 else []
        self.since_ms = 0
        self.spends_gems = number % 7 == 3  # This blocks the first town, which chance alone rarely does.
        self.keep = sorted({*self.keep, "summon"}) if self.spends_gems else self.keep

    def open(self):
        for town in self.towns:
            town.open()
        self.settle(self.towns)
        for town in self.towns:
            town.play(6)

    def settle(self, towns):
        def is_quiet():
            for site in self.sites:
                site.settle()
                site.feed.read(towns)
            return not any(town.awaits_expiry() for town in towns)
        wait_for("the abandoned matches have expired", is_quiet, PATIENCE)
        for site in self.sites:
            wait_replicated(*site.cluster)

    def play(self):
        self.since_ms = int(time.time() * 1000)
        for action in ("counterfeit", "counterfeit", "tip") if self.spends_gems else ():
            self.towns[0].call(action, 0, 1)
            self.towns[0].call("summon", 1)
        for town in self.towns:
            migration_turn = self.rng.randrange(6)
            for turn in range(3):
                town.cheat()
                town.play(20)
                if turn == migration_turn:
                    town.migrate()
            town.is_banned = True
        self.settle(self.towns)

    def select(self, town):
        return {call.id for call in town.calls() if call.actor == "player:" + self.cheater and call.ms >= self.since_ms}

    def predict(self, town):
        return model.Outcome(town.history, self.select(town), self.keep, town.erased)

    def check_blocked(self, town):
        """A kept event has spent the gems. No event may be canceled without its cause. Returns what was achieved."""
        canceled = model.canceled_in(town.history)
        played = list(itertools.takewhile(lambda each: isinstance(each, model.Call), town.history))
        caused = model.Outcome(played, self.select(town) & canceled, self.keep, town.erased).canceled
        expect("the refunds", canceled & {call.id for call in played} - caused, set())
        return model.Outcome(town.history, set(), erased=town.erased)

    def erase(self, town):
        """Erases the player whom the most canceled events have changed."""
        canceled = self.predict(town).canceled
        victim = max(range(1, len(town.heroes)), key=lambda hero: sum(
            "hero/" + town.heroes[hero] in call.aggregates() for call in town.calls() if call.id in canceled))
        town.erased = {f"{kind}/{town.heroes[victim]}" for kind in ("hero", "mailbox")}
        for name in sorted(town.erased):
            succeed(town.post(None, f"/state/{name}/erase", {"reason": "a test"}))

        def erase_subject():  # The node responds with 503 while it rewrites the log for the other erasures.
            response = town.post(None, f"/subjects/player:{town.subjects[victim]}/erase", {})
            return response.status != 503 and succeed(response)
        wait_for("the subject is erased", erase_subject, PATIENCE)

    def run_command(self, *words, before_write=lambda process: None):
        since = datetime.fromtimestamp(self.since_ms / 1000, timezone.utc).isoformat(timespec="milliseconds")
        return follow(self.sites[0].cluster, self.port,
                      ["--since", since, "--actor", "player:" + self.cheater,
                       *(word for kind in self.keep for word in ("--keep", kind)), *words], before_write)

    def interrupt(self, counts):
        """The signal arrives while the first rollback is on its way."""
        def send_signal(process):
            process.send_signal(getattr(signal, self.disturbance))
        status, output = self.run_command("--yes", "--connections", "1", before_write=send_signal)
        assert status != 0, output
        wait_for("the first rollback is stored", lambda: self.settle(self.towns) or any(
            model.canceled_in(town.history) or model.overdraws(self.predict(town).state)
            for town in self.towns), PATIENCE)
        counts["interruptions that left events"] += any(
            self.predict(town).canceled != model.canceled_in(town.history) for town in self.towns)
        for town in self.towns:
            town.play(6)

    def run_during_play(self, counts):
        """Players act between the search and each of the first rollbacks, and also beside them."""
        turns, has_ended, has_turn = iter(range(3)), threading.Event(), threading.Lock()

        def play(count):
            with has_turn:
                for town in self.towns:
                    town.play(count)

        def play_beside():
            for _ in range(20):
                play(not has_ended.wait(0.005))

        with ThreadPoolExecutor(1) as pool:
            playing = pool.submit(play_beside)
            result = self.run_command("--yes", before_write=lambda _: play(4 * (next(turns, None) is not None)))
            has_ended.set()
            playing.result()
        counts["commands during play"] += 1
        return result

    def check_output(self, status, output, checks_rules):
        outcomes = [self.predict(town) for town in self.towns]
        kept = {name for outcome in outcomes for name in outcome.kept}
        expect(f"the kept events of\n{output}", set(re.findall(r"^not followed: (\S+)", output, re.M)), kept)
        expect(f"the status of\n{output}", status, int(any(outcome.kept or outcome.stuck for outcome in outcomes)))
        if checks_rules:
            expect(f"the broken rules of\n{output}", set(re.findall(r"^broken rule: (\S+) /(\w+)", output, re.M)),
                   {field for outcome in outcomes for field in model.broken_bounds(outcome.state, backend.BAG_SIZE)})
        return outcomes

    def undo(self, counts):
        if self.disturbance == "erasure":
            self.erase(self.towns[0])
            self.settle(self.towns)
        for town, outcome in zip(self.towns, self.check_output(*self.run_command("--dry-run"), True)):
            count_dependents(counts, outcome, town)
            counts["events that an erasure keeps"] += len(outcome.stuck) + sum(
                "erased" in each.kept_because for each in outcome.dependents.values())
        self.settle(self.towns)
        assert not any(model.canceled_in(town.history) for town in self.towns), "the dry run has written"
        if self.disturbance.startswith("SIG"):
            self.interrupt(counts)
            self.settle(self.towns)
        result = self.run_during_play(counts) if self.disturbance == "play" else self.run_command("--yes")
        self.settle(self.towns)
        for town, outcome in zip(self.towns, self.check_output(*result, False)):
            is_lawful = not (outcome.kept or outcome.stuck)
            if model.overdraws(outcome.state):
                outcome = self.check_blocked(town)
                counts["towns with a blocked cause"] += 1
            for town.region in REGIONS:
                places = town.check_places()
                wrong_items = town.check_state(town.site.timers(town.region), outcome, is_lawful, places)
            assert not places or "uncertain" in result[1], f"the report lacks {places}:\n{result[1]}"
            counts.update(wrong_items)
            counts.update({"calls": len(town.calls()), "canceled events": len(outcome.canceled)})
        # Timers and players may have changed the state since the last report. A repetition reports the final one.
        lengths, result = [len(town.history) for town in self.towns], self.run_command("--yes")
        self.settle(self.towns)
        self.check_output(*result, True)
        expect("the numbers of events after a repetition", [len(town.history) for town in self.towns], lengths)
        counts[f"disturbance: {self.disturbance}"] += 1


def remove_history(cluster, trials):
    """Retention removes all events so far. Later events then stay, however slow the machine is."""
    def restart(retention):
        for node in cluster:
            node.stop()
        cluster.extra["GS_RETENTION"] = retention
        cluster.start()
        cluster.wait_linked()

    def are_gone():
        for node in cluster:  # Only a new event makes a checkpoint due.
            node.write("tick/" + node.region, {"op": "increment", "path": "/count", "by": 1})
        return not any(node.call("GET", f"/events/hero/{hero}").json["events"]
                       for node in cluster for trial in trials for town in trial.towns for hero in town.heroes)

    restart("*=1s")
    wait_for("the events are removed", are_gone, 2 * PATIENCE, every=1)
    restart(None)


def play_variant(program, variant, seed, numbers, counts):
    with contextlib.ExitStack() as stack:
        if variant == "shards":
            sharded = stack.enter_context(ShardCluster(program, shards=2, **SETTINGS))
            sites = [Site(cluster, shard) for shard, cluster in enumerate(sharded.shards)]
            ports = {region: router.port for region, router in sharded.routers.items()}
        else:
            server = stack.enter_context(Postgres()) if variant == "postgres" else None
            sites = [Site(stack.enter_context(Cluster(program, start=False, **SETTINGS)))]
            for node in sites[0].cluster if server else ():
                node.extra["DATABASE_URL"] = server.create(node.region)
            sites[0].cluster.start()
            ports = {node.region: node.http_port for node in sites[0].cluster}
        for site in sites:
            site.cluster.wait_linked()
        backend.install(sites[0].cluster.program, f"http://127.0.0.1:{ports[REGIONS[0]]}", sites[0].cluster.token_file)
        for site in sites:
            site.wait_for_homes()
        trials = [Trial(sites, ports, seed, number) for number in numbers]
        for trial in trials:
            trial.open()
            trial.settle(trial.towns)
        if variant == "retention":
            remove_history(sites[0].cluster, trials)
            sites[0].feed.cursor = ""
        for trial in trials:
            try:
                trial.play()
                trial.undo(counts)
            except AssertionError:
                print(f"{trial.name} --economies 1 --variants {variant}: {trial.disturbance}, keep {trial.keep}",
                      *(town.describe() for town in trial.towns), sep="\n\n")
                raise
            counts[f"variant: {variant}"] += 1


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("program", help="the globalstate program")
    parser.add_argument("--seed", type=int, default=SEED)
    parser.add_argument("--economies", type=int, default=30)
    parser.add_argument("--first", type=int, default=0, help="the number of the first economy")
    parser.add_argument("--variants", nargs="+", choices=VARIANTS, default=VARIANTS,
                        help="the clusters among which the economies are divided")
    options = parser.parse_args()
    numbers, begun, counts = range(options.first, options.first + options.economies), time.monotonic(), Counter()
    for index, variant in enumerate(options.variants):
        play_variant(options.program, variant, options.seed, numbers[index::len(options.variants)], counts)
    print(f"{len(numbers)} economies of seed {options.seed} in {time.monotonic() - begun:.0f} s",
          *(f"{count:8} {what}" for what, count in sorted(counts.items())), sep="\n")
    if len(numbers) >= 30 or options.seed == 1 and options.first == 0 and len(numbers) >= 3:
        missing = [what for what in REQUIRED if not counts[what]]
        assert not missing, f"the economies lack these cases: {missing}"


if __name__ == "__main__":
    main()
