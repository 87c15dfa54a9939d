"""A release and the current program get the same requests, and must give the same results.

usage: [TEST_SEED=N] test_differential.py GLOBALSTATE BUILD [TEST...]

The releases are built from git history below the build folder BUILD.
"""
import collections
import contextlib
import functools
import itertools
import random
import shlex
import sys
import unittest
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parents[3] / "api_model"))

import examples  # noqa: E402
import reach  # noqa: E402
from allowed import ALLOWED, allowed_for  # noqa: E402
from episode import Episode, Mismatch  # noqa: E402
from generator import Generator  # noqa: E402
from kinds import ADDED, CHOSEN, KINDS  # noqa: E402
from observer import Observer  # noqa: E402
from support.cluster import REGIONS, Cluster  # noqa: E402
from support.releases import BY_VERSION, PREVIOUS, ROOT  # noqa: E402
from support.run_seed import SEED  # noqa: E402

PROGRAM, BUILD = (Path(sys.argv.pop(1)).resolve() for _ in range(2))
V03, V04, V05, V06 = (BY_VERSION[number] for number in ("0.3.0", "0.4.0", "0.5.0", "0.6.0"))
EPISODES, EPISODES_MAX = 36, 200  # more than the first number run only until the floors are reached


class TwoNodes(unittest.TestCase):
    old, new = None, None  # releases, or None for the current program

    def start(self, release):
        """The limits of players are off, because they depend on the speed of the machine."""
        limits = ["GS_RATE_PLAYER", *(() if release == V03 else ("GS_PLAYER_BYTES", "GS_PLAYER_CPU_MS"))]
        program = release.program(BUILD) if release else PROGRAM
        node, = self.enterContext(Cluster(program, REGIONS[:1], **dict.fromkeys(limits, "0")))
        return self.enterContext(contextlib.closing(Observer(node)))

    def setUp(self):
        self.observer, self.numbers = functools.cache(self.start), itertools.count()

    def play(self, script, versions=None):
        old, new = versions or (self.old, self.new)
        episode = Episode(f"t{next(self.numbers)}", self.observer(old), self.observer(new), allowed_for(old))
        script(episode)
        return episode


def changes(episode):
    return [entry.reason for entry in episode.used if entry.kind != ADDED]


class AgainstCurrent:
    def test_each_allowed_difference_occurs(self):
        for entry in allowed_for(self.old):
            with self.subTest(entry.reason):
                self.assertTrue(entry in self.play(entry.example).used, "it no longer occurs: remove the entry")

    def test_each_allowed_difference_has_a_kind(self):
        for entry in allowed_for(self.old):
            self.assertIn(entry.kind, KINDS)
            self.assertEqual(entry.kind == CHOSEN, bool(entry.later and entry.later.restored), entry.reason)

    def test_contradictions_were_released(self):
        for entry in (each for each in allowed_for(self.old) if each.later):
            with self.subTest(entry.reason):
                later = BY_VERSION[entry.later.release]
                self.assertIn(entry, self.play(entry.example, (self.old, later)).used)
                self.assertEqual(changes(self.play(entry.example, (later, None))), [])

    def test_choices_restore_the_old_result(self):
        for entry in (each for each in allowed_for(self.old) if each.kind == CHOSEN):
            with self.subTest(entry.later.choice):
                self.assertNotIn(entry, self.play(entry.later.restored).used)

    def test_examples(self):
        for script in (examples.checked_mail, examples.second_best_scores, examples.number_with_max_length,
                       examples.marker_without_label, examples.renamed_and_indexed,
                       *([] if self.old == V03 else [examples.struck_score])):
            with self.subTest(script.__name__):
                self.play(script)

    def test_random_requests(self):
        counts, floors = collections.Counter(), collections.Counter(reach.floors(self.old))
        for number in range(EPISODES_MAX):
            if number >= EPISODES and counts >= floors:
                break
            rng = random.Random(f"{SEED}/{number}")
            counts.update(reach.facts(self.play(lambda episode: Generator(episode, rng, self.old).play())))
        print(f"{number} episodes against {self.old.version}: {dict(sorted(counts.items()))}")
        self.assertEqual(floors - counts, {}, "the requests did not cover these")


class Previous(AgainstCurrent, TwoNodes):
    old = PREVIOUS

    def test_examples_of_earlier_releases(self):
        for script in dict.fromkeys(entry.example for entry in ALLOWED):
            with self.subTest(script.__name__):
                self.play(script)


class Release06(Previous):
    old = V06


class Release05(Previous):
    old = V05


class Release04(AgainstCurrent, TwoNodes):
    old = V04


class Release03(AgainstCurrent, TwoNodes):
    old = V03


class Detection(TwoNodes):
    """With the same allowed differences, the comparison finds the programs of 0.3 that 0.4 broke."""
    old, new = V03, V04

    def test_breaks_are_detected(self):
        for script, path in ((examples.checked_mail, "/response/body/arguments/event/ops"),
                             (examples.second_best_scores, "/response/body/arguments/event/ops"),
                             (examples.number_with_max_length, "/response/status"),
                             (examples.marker_without_label, "/response/status")):
            with self.subTest(script.__name__):
                with self.assertRaises(Mismatch) as caught:
                    self.play(script)
                self.assertIn(path, [each.path for each in caught.exception.differences])


if __name__ == "__main__":
    result = unittest.main(exit=False).result
    for name in sorted({test.id().split()[0].split(".", 1)[1] for test, _ in result.failures + result.errors}):
        command = (ROOT / "tests/python", Path(__file__).resolve(), PROGRAM, BUILD, name)
        print(f"again: TEST_SEED={SEED} {shlex.join(map(str, command))}")
    sys.exit(not result.wasSuccessful())
