"""The sweep notices a disk that ignores syncs, a doubled write, a reused event id and a stale listener. It does not
pass without a reached point.

usage: test_sweep.py GLOBALSTATE LIBRARY
"""
import contextlib
import io
import shlex
import sys
import unittest
from unittest import mock

import audience
import preparations
import sweep
from law import check_law
from ledger import BUSIEST
from procedures import IN_EVERY_SAMPLE, PROCEDURES, TURNS, Procedure, in_turn
from watchers import EventIds, Listener

ARGUMENTS = [sys.argv.pop(1), sys.argv.pop(1)]
POWER_LOSS = ["--fault", "power-loss", "--sites", "sync data/globalstate.db-wal", "--all"]


def begin(regions):
    preparations.begin_game(regions.victim.launch().wait_serving())


def write_twice(regions):
    """The fault comes after the acknowledgment of the first batch, at an occurrence that every run has."""
    regions.plan.shared.occurrences_left = 1
    regions.ledger.write(regions.victim.launch().wait_serving())
    regions.plan.arm()
    regions.ledger.write(regions.victim, 3)
    check_law(regions)


def ignore_syncs(regions):
    regions.plan.shared.ignores_syncs = True
    write_twice(regions)


def retry_with_another_key(regions):
    node = regions.victim.launch().wait_serving()
    regions.ledger.write(node)
    insist = node.insist
    with mock.patch.object(node, "insist", lambda method, path, body, _: insist(method, path, body)):
        regions.ledger.send(node, "k0")
    check_law(regions)


def roll_back_the_machine(regions):
    """The store goes back together with all evidence of that, so the node cannot avoid using an id again."""
    node = regions.victim
    put_back = regions.save()
    node.launch().wait_serving()
    with audience.Audience(regions) as followers:
        regions.ledger.buy(node, BUSIEST)
        followers.check()
        put_back()
        regions.ledger.buy(node.launch(), BUSIEST)
        followers.check_history()


def ignore_a_change(regions):
    node = regions.victim.launch().wait_serving()
    with audience.Audience(regions) as followers, mock.patch.object(Listener, "show"), \
            mock.patch.object(audience, "PATIENCE", 0):
        regions.ledger.buy(node, BUSIEST)
        followers.check_listeners()


def keep_a_lost_write(regions):
    """The node has not lost the write, so it sends the states of a node that has overlooked the loss."""
    node = regions.victim.launch().wait_serving()
    with audience.Audience(regions) as followers:
        followers.lose([regions.ledger.buy(node, BUSIEST)])
        regions.ledger.buy(node, BUSIEST)
        followers.check_listeners()


def run(procedure, *options, prepare=begin):
    """Returns the sweep's exit status and output."""
    with mock.patch.dict(PROCEDURES, small=Procedure(procedure, prepare)), \
            contextlib.redirect_stdout(io.StringIO()) as output:
        return sweep.main([*ARGUMENTS, "small", *options]), output.getvalue()


class Sweep(unittest.TestCase):
    def test_a_power_loss_takes_acknowledged_writes_only_from_a_disk_that_ignores_syncs(self):
        status, output = run(ignore_syncs, *POWER_LOSS)
        self.assertRegex(output, r"FAILED: small, power-loss .* lacks [1-9]")
        self.assertEqual(status, 1)
        status, output = run(write_twice, *POWER_LOSS)
        self.assertEqual(status, 0, output)

    def test_a_doubled_write_fails_and_names_the_command_that_repeats_it(self):
        status, output = run(retry_with_another_key, "--seed", "7", "--point", "kill 2 sync a in b < c")
        self.assertIn("lacks 0 and has 2 too many", output)
        again = shlex.split(output.partition("\nagain: ")[2].splitlines()[0])
        self.assertEqual((status, again[4:]), (1, ["small", "--seed", "7", "--point", "kill 2 sync a in b < c"]))

    def assert_fails(self, procedure, reason):
        status, output = run(procedure, "--points", "0", prepare=preparations.watched)
        self.assertRegex(output, "FAILED: small, without a fault: .*" + reason)
        self.assertEqual(status, 1)

    def test_a_reused_id_fails(self):
        self.assert_fails(roll_back_the_machine, "names two events")

    def test_a_stale_listener_fails(self):
        self.assert_fails(ignore_a_change, "listener 1 has .*, and GET returns")
        self.assert_fails(keep_a_lost_write, "mixed with later ones")

    def test_a_listener_rejects_a_state_that_lacks_its_event(self):
        change = {"aggregateId": BUSIEST, "events": [{"eventId": "a-1", "eventType": "k2"}],
                  "state": {"marks": {"k1": 1}}}
        with self.assertRaisesRegex(AssertionError, "stale state"):
            Listener(None, EventIds()).apply("change", change)

    def test_a_run_without_a_reached_point_fails(self):
        status, output = run(write_twice, "--point", "kill 1 sync a in b")
        self.assertIn("0 points reached, 1 not reached, 0 failures", output)
        self.assertEqual(status, 1)

    def test_consecutive_seeds_reach_every_procedure(self):
        self.assertCountEqual([name for seed in range(5, 5 + TURNS) for name in in_turn(seed)], PROCEDURES)

    def test_every_sample_has_the_replacements_and_injects_faults_only_in_their_turn(self):
        for seed in range(TURNS):
            with mock.patch.object(sweep.Sweep, "run", autospec=True) as run_names, \
                    contextlib.redirect_stdout(io.StringIO()):
                sweep.main([*ARGUMENTS, "--seed", str(seed)])
            instance, names = run_names.call_args.args
            self.assertCountEqual(names, {*in_turn(seed), *IN_EVERY_SAMPLE})
            self.assertCountEqual(set(names) - set(instance.faultless), in_turn(seed))


if __name__ == "__main__":
    unittest.main()
