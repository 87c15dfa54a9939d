"""Selects the cases of the conformance suite that apply to the Godot add-on. Run it to list them."""
import fnmatch
import importlib
import sys
import unittest
from typing import List

from platforms.host import ROOT

SUITE = ROOT / "tests/conformance/clients"
LEFT_OUT = {
    "A player's token cannot run a worker.": [
        "*Calls.test_worker_*", "WebSocketCalls.test_idle_take_outlasts_the_attempt_timeout",
        "DeadConnections.test_long_wait", "Workers.*"],
    "The add-on does not support shards.": ["HttpShards.*", "WebSocketShards.*", "Splits.*", "BehindRouter.*"],
}


def applicable() -> List[str]:
    """A new case of the suite applies, unless LEFT_OUT names it."""
    sys.path.insert(0, str(SUITE))
    suite = importlib.import_module("test_clients")
    cases = [case.id().split(".", 1)[1] for case in suite.flattened(unittest.TestLoader().loadTestsFromModule(suite))]
    for reason, patterns in LEFT_OUT.items():
        for pattern in patterns:
            matches = fnmatch.filter(cases, pattern)
            assert matches, f"{pattern} matches no case"
            print(f"Left out: {pattern} ({len(matches)}). {reason}", file=sys.stderr)
            cases = [case for case in cases if case not in matches]
    return cases


if __name__ == "__main__":
    print("\n".join(applicable()))
