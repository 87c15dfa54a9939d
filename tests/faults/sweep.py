"""Fails one storage call at a time during real procedures, and checks the law after each fault (README.md).

Without a PROCEDURE or --all, the seed selects a few procedures. Each first runs without a fault, which lists its sites.
The procedures that replace a database or a machine also run without a fault when they are not selected.
"""
import argparse
import collections
import contextlib
import itertools
import os
import random
import shlex
import sys
import time
import traceback

import points
from plan import FAULTS, Point
from procedures import IN_EVERY_SAMPLE, PROCEDURES, in_turn
from regions import Regions
from support.postgres import Postgres
from support.run_seed import SEED

LOG_LINES = 25
REASON_MAX = 400


class Sweep:
    def __init__(self, options, faultless):
        self.options, self.faultless, self.server = options, faultless, None
        self.totals = collections.Counter()

    def report_failure(self, name, point, regions):
        """Prints the current exception, and the command that repeats it."""
        options, python = self.options, os.path.join(os.path.dirname(os.path.dirname(__file__)), "python")
        self.totals["failed"] += 1
        reason = repr(sys.exception())[:REASON_MAX]
        print(f"FAILED: {name}, {point or 'without a fault'}: {reason}")
        traceback.print_exc(file=sys.stdout)
        for node in regions:
            lines = [line for line in node.log().splitlines() if '"status":503' not in line]  # The sweep polls.
            print(f"--- the log of {os.path.basename(node.directory)}", *lines[-LOG_LINES:], sep="\n")
        selection = ["--point", str(point)] if point else ["--points", "0"]
        print("again:", shlex.join([python, __file__, os.path.abspath(options.program), regions.library, name,
                                    "--seed", str(options.seed), *selection]))

    def attempt(self, name, regions, put_back, point):
        """Returns whether the law holds."""
        began = time.monotonic()
        put_back()
        regions.begin_attempt(point, self.options.seed)
        try:
            PROCEDURES[name].run(regions)
        except Exception:
            self.report_failure(name, point, regions)
            return False
        finally:
            self.totals["reached"] += regions.plan.is_reached
            with contextlib.suppress(AssertionError):  # support.failures has recorded a crash.
                regions.kill()
        result = "passed" if regions.plan.is_reached or not point else "not reached"
        self.totals[result] += bool(point)
        print(f"{name}: {result} in {time.monotonic() - began:.1f} s: {point or 'without a fault'}")
        return True

    def select_points(self, name, listed):
        options, procedure = self.options, PROCEDURES[name]
        sites = {site: count for site, count in listed.items() if options.sites in site}
        faults = [fault for fault in procedure.faults if fault in (options.fault or FAULTS)]
        dice = random.Random(f"{options.seed} {name}")
        every = points.every_point(dice, sites, faults)
        chosen = every if options.all else points.sample(dice, sites, faults, options.points)
        print(f"{name}: {len(sites)} sites; taking {len(chosen)} of their {len(every)} points")
        if options.list:
            print(*(f"{count:6} {site}" for site, count in sorted(sites.items())), sep="\n")
        return chosen

    def run_prepared(self, names, regions):
        """The procedures have the same preparation."""
        try:
            PROCEDURES[names[0]].prepare(regions)
            put_back = regions.save()
        except Exception:
            self.report_failure(names[0], None, regions)
            return
        for name in names:
            if self.options.point:
                self.attempt(name, regions, put_back, self.options.point)
            elif self.attempt(name, regions, put_back, None) and name not in self.faultless:
                for point in self.select_points(name, regions.plan.sites()):
                    self.attempt(name, regions, put_back, point)

    def run(self, names):
        def preparation_of(name):
            return PROCEDURES[name].layout, PROCEDURES[name].prepare.__name__, PROCEDURES[name].region_count

        with contextlib.ExitStack() as stack:
            for (layout, _, count), group in itertools.groupby(sorted(names, key=preparation_of), preparation_of):
                if layout and not self.server:
                    self.server = stack.enter_context(Postgres(autovacuum="off"))
                with Regions(self.options.program, self.options.library, count,
                             self.server if layout else None, layout) as regions:
                    self.run_prepared(list(group), regions)


def parse_arguments(arguments):
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("program", metavar="GLOBALSTATE")
    parser.add_argument("library", metavar="LIBRARY", help="libstorage_faults.so")
    parser.add_argument("names", nargs="*", metavar="PROCEDURE", help=", ".join(PROCEDURES))
    parser.add_argument("--seed", type=int, default=SEED, help="default: TEST_SEED, or else 1")
    amount = parser.add_mutually_exclusive_group()
    amount.add_argument("--all", action="store_true", help="take every site in turn, with each fault that applies")
    amount.add_argument("--points", type=int, default=6, metavar="N", help="for each procedure (default: 6)")
    amount.add_argument("--point", type=Point.parse, metavar="'FAULT OCCURRENCE SITE'", help="take only this point")
    parser.add_argument("--sites", default="", metavar="TEXT", help="take only sites that contain TEXT")
    parser.add_argument("--fault", action="append", choices=FAULTS, help="take only these faults")
    parser.add_argument("--list", action="store_true", help="print the sites, with their numbers of calls")
    options = parser.parse_intermixed_args(arguments)
    if unknown := set(options.names) - PROCEDURES.keys():
        parser.error(f"unknown procedures: {', '.join(sorted(unknown))}")
    return options


def main(arguments):
    options = parse_arguments(arguments)
    names = options.names or (list(PROCEDURES) if options.all else in_turn(options.seed))
    faultless = [] if options.names or options.point else [name for name in IN_EVERY_SAMPLE if name not in names]
    names = [*names, *faultless]
    sweep = Sweep(options, faultless)
    sweep.run(names)
    totals = sweep.totals
    print("omitted:", ", ".join(name for name in PROCEDURES if name not in names) or "no procedure")
    print(f"{totals['reached']} points reached, {totals['not reached']} not reached, {totals['failed']} failures")
    if not totals["reached"] and options.points != 0:
        print("FAILED: no point was reached")
        return 1
    return 1 if totals["failed"] else 0


if __name__ == "__main__":
    sys.stdout.reconfigure(line_buffering=True)
    sys.exit(main(sys.argv[1:]))
