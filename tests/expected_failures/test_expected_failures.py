"""Requires that the script of each expected failure gets exactly the listed wrong result."""
import argparse
import contextlib
import functools
import pathlib
import re
import shlex
import sys

from expected_failures.entry import Failure
from expected_failures.failures import FAILURES
from expected_failures.fixed import FIXED, SLOW
from expected_failures.programs import Programs
from expected_failures.stage import REGIONS, Stage, WrongResult, expect, text
from support.cluster import Cluster
from support.forwarder import Network

TESTS = pathlib.Path(__file__).resolve().parent.parent
REFERENCE = re.compile(r'(?:known\.(?:deviates|tolerate|reason)\(\s*"|\(expected failure )(\w+)')


def unlisted_references():
    for path in sorted([*TESTS.rglob("*.py"), *TESTS.rglob("*.c")]):
        source = path.read_text(encoding="utf-8", errors="replace")
        for name in sorted(set(REFERENCE.findall(source)) - FAILURES.keys()):
            yield name, f"{path} refers to it, but it is not listed"


def problem_of(failure, stage):
    """Returns None if the script fails as its entry states."""
    if failure is None:
        return "it is not listed"
    try:
        failure.script(stage)
    except WrongResult as result:
        return None if text(result.seen) == text(failure.wrong) else f"{result}, but {text(failure.wrong)} is listed"
    except Exception as error:
        return f"the script ends with {error!r}"
    return "the script passes; remove the entry, and make the script a regression test"


def check_verdicts():
    """Only the listed wrong result counts as an expected failure."""
    assert problem_of(Failure("", 2, lambda _: expect(2, 1)), None) is None
    assert problem_of(None, None)
    for script in (None, lambda _: expect(1, 1), lambda _: expect(2.0, 1), lambda stage: stage.read()):
        assert problem_of(Failure("", 2, script), None)


def names_of_part(is_slow):
    slow = SLOW | {name for name, failure in FAILURES.items() if failure.is_slow}
    return [name for name in [*FAILURES, *FIXED] if (name in slow) == is_slow]


def start_cluster(stack, program):
    cluster = stack.enter_context(Cluster(program, regions=REGIONS, network=Network(), GS_ACK_INTERVAL="100"))
    cluster.wait_linked()
    cluster.wait_agreed()
    return cluster


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("program", help="the globalstate program")
    parser.add_argument("names", nargs="*", help="run only these scripts")
    parser.add_argument("--slow", action="store_true", help="run the slow entries instead of the other scripts")
    options = parser.parse_args()
    check_verdicts()
    problems = list(unlisted_references())
    with contextlib.ExitStack() as stack:
        cluster = functools.lru_cache(None)(lambda: start_cluster(stack, options.program))
        for name in options.names or names_of_part(options.slow):
            failure = FAILURES.get(name)
            given = Programs(options.program) if failure and failure.runs_programs else Stage(cluster(), name)
            if name in FIXED:
                FIXED[name](given)
            elif problem := problem_of(failure, given):
                problems.append((name, problem))
            else:
                print(f"as listed: {name}", flush=True)
    for name, problem in problems:
        print(f"FAILED {name}: {problem}\nagain: tests/python {shlex.join([sys.argv[0], options.program, name])}")
    return 1 if problems else 0


if __name__ == "__main__":
    sys.exit(main())
