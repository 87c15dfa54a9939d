"""The sweep notices a disk that ignores syncs and a doubled write, and it does not pass without a reached point.

usage: test_sweep.py GLOBALSTATE LIBRARY
"""
import contextlib
import io
import shlex
import sys
import unittest
from unittest import mock

import preparations
import sweep
from law import check_law
from procedures import PROCEDURES, TURNS, Procedure, in_turn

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


def run(procedure, *options):
    """Returns the sweep's exit status and output."""
    with mock.patch.dict(PROCEDURES, small=Procedure(procedure, begin)), \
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

    def test_a_run_without_a_reached_point_fails(self):
        status, output = run(write_twice, "--point", "kill 1 sync a in b")
        self.assertIn("0 points reached, 1 not reached, 0 failures", output)
        self.assertEqual(status, 1)

    def test_consecutive_seeds_reach_every_procedure(self):
        self.assertCountEqual([name for seed in range(5, 5 + TURNS) for name in in_turn(seed)], PROCEDURES)


if __name__ == "__main__":
    unittest.main()
