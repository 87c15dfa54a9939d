"""The audit passes the example, and catches broken actions and corrupted records.

usage: test_audit.py GLOBALSTATE FOLDER
"""
import contextlib, copy, sys, unittest
from pathlib import Path

import example, phases
from audit import AGREED, CONSERVED, EXPECTED, ONCE, PRESENT, audit
from bots import Bots
from support.cluster import REGIONS, Cluster
from support.waits import wait_for
from world import FAST, FOREVER, PATIENCE, World

PROGRAM, FOLDER = (Path(word).resolve() for word in sys.argv[1:3])


def broken(reports, regions):
    return {promise for promise, violations in audit(reports, regions).items() if violations}


@contextlib.contextmanager
def game(regions, durations, *edits):
    with Cluster(PROGRAM, regions) as cluster:
        world = World.of(cluster)
        world.install(durations, *edits)
        with contextlib.closing(Bots(FOLDER / "examples/rpg", world, 2, 20, seed=1)) as bots:
            bots.sign_up()
            yield cluster, world, bots


@contextlib.contextmanager
def killed(node):
    node.kill()
    yield


class Audit(unittest.TestCase):
    def play_broken(self, action, calls, edit):
        with game(["eu-west"], {**FAST, "day": FOREVER}, edit) as (_, world, bots):
            with bots.playing(bots.stay) as new:
                wait_for(action, lambda: phases.written(new())[action] >= calls, PATIENCE)
            return broken(bots.reports, world.collect())

    def test_mail_that_copies_its_attachments(self):
        edit = ("lib/mail.lua", "inventory.take(ctx, hero, letter)", "")
        self.assertIn(CONSERVED, self.play_broken("mail_send", 1, edit))

    def test_daily_reward_without_its_guard(self):
        self.assertEqual(self.play_broken("daily", 3, ("actions/daily.lua", ">= today", "> today")), {ONCE})

    def test_a_model_that_needs_a_shared_home(self):
        lock = 'ctx.change("calendar", "world", {{op = "require", path = "/season", min = 1}}) '
        edit = ("lib/heroes.lua", "local hero = {id = id", lock + "local hero = {id = id")
        with game(REGIONS, {**FAST, "trade_offer": FOREVER}, edit) as (cluster, world, bots):
            refusals = phases.outage(world, bots, "ap-south", killed(cluster["ap-south"]), 4)
        self.assertIn("home_unreachable", str(refusals))

    def test_the_example_and_corrupted_records(self):
        with game(REGIONS, FAST) as (_, world, bots):
            phases.cover_economy(bots)
            reports, regions = bots.reports, world.collect()
        self.assertTrue(phases.print_report(reports, regions, audit(reports, regions)))

        call = next(report for report in reports if report["action"] == "fight" and report["outcome"] == "ok")
        others = [report for report in reports if report.get("key") != call["key"]]
        for corrupted, promises in (
                ([call, {**call, "key": "lost", "eventId": "0-1"}], {PRESENT}),
                ([call, {**call, "eventId": "0-1"}], {PRESENT}),
                ([{**call, "result": {}}], {PRESENT}),
                ([{**call, "outcome": "unknown", "code": "no_answer"}], set()),
                ([call, {**call, "key": "failed", "outcome": "rejected", "code": "rule_failed"}], {EXPECTED})):
            self.assertEqual(broken(others + corrupted, regions), promises, corrupted)
        rejected = [{**report, "outcome": "rejected", "code": "guard_failed"} for report in reports]
        self.assertEqual(broken(rejected, regions), {PRESENT})
        diverged = copy.deepcopy(regions)
        next(iter(diverged["us-east"]["states"]["hero"].values()))["gold"] += 1
        self.assertEqual(broken(reports, diverged), {AGREED})


if __name__ == "__main__":
    example.build(PROGRAM, FOLDER)
    unittest.main(argv=sys.argv[:1] + sys.argv[3:])
