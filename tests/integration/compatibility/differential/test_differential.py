"""The previous release and the current program get the same requests, and must give the same results.

usage: [TEST_SEED=N] test_differential.py GLOBALSTATE BUILD [TEST...]

The release is built from git history below the build folder BUILD.
"""
import collections
import contextlib
import itertools
import random
import shlex
import sys
import unittest
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parents[3] / "api_model"))

import reach  # noqa: E402
from allowed import ALLOWED, Allowed  # noqa: E402
from episode import Episode, Mismatch  # noqa: E402
from examples import EXAMPLES  # noqa: E402
from generator import Generator  # noqa: E402
from observer import Observer  # noqa: E402
from support.builders import increment  # noqa: E402
from support.changelog import current_rows, is_cited  # noqa: E402
from support.cluster import REGIONS, Cluster  # noqa: E402
from support.releases import PREVIOUS, ROOT  # noqa: E402
from support.run_seed import SEED  # noqa: E402

PROGRAM, BUILD = (Path(sys.argv.pop(1)).resolve() for _ in range(2))
EPISODES, EPISODES_MAX = 36, 200  # more than the first number run only until the floors are reached


class Previous(unittest.TestCase):
    def start(self, program):
        """The limits of players are off, because they depend on the speed of the machine."""
        limits = dict.fromkeys(("GS_RATE_PLAYER", "GS_PLAYER_BYTES", "GS_PLAYER_CPU_MS"), "0")
        node, = self.enterContext(Cluster(program, REGIONS[:1], **limits))
        return self.enterContext(contextlib.closing(Observer(node)))

    def setUp(self):
        self.old, self.new, self.numbers = self.start(PREVIOUS.program(BUILD)), self.start(PROGRAM), itertools.count()

    def play(self, script, allowed=ALLOWED):
        episode = Episode(f"t{next(self.numbers)}", self.old, self.new, allowed)
        script(episode)
        return episode

    def test_each_allowed_difference_cites_a_row_and_occurs(self):
        for entry in ALLOWED:
            with self.subTest(entry.row):
                self.assertTrue(is_cited(entry.row, current_rows()), "no single row of the changelog has this phrase")
                self.assertTrue(entry in self.play(entry.example).used, "it no longer occurs: remove the entry")

    def test_a_difference_is_detected_unless_it_is_allowed(self):
        def script(episode):
            episode.new.node.write(episode.kind + "/bob", increment("/gold"))
            episode.put({"name": "ada"})

        def paths_despite(*prefixes):
            entry = Allowed("", lambda _, difference: difference.path.startswith(prefixes), script)
            try:
                self.play(script, [entry])
            except Mismatch as mismatch:
                return {"/".join(each.path.split("/")[:3]) for each in mismatch.differences}
            return set()
        self.assertEqual(paths_despite(), {"/states/bob", "/history/bob"})
        self.assertEqual(paths_despite("/states"), {"/history/bob"})
        self.assertEqual(paths_despite("/states", "/history"), set())

    def test_examples(self):
        for script in EXAMPLES:
            with self.subTest(script.__name__):
                self.play(script)

    def test_random_requests(self):
        counts, floors = collections.Counter(), collections.Counter(reach.floors())
        for number in range(EPISODES_MAX):
            if number >= EPISODES and counts >= floors:
                break
            rng = random.Random(f"{SEED}/{number}")
            counts.update(reach.facts(self.play(lambda episode: Generator(episode, rng).play())))
        print(f"{number} episodes against {PREVIOUS.version}: {dict(sorted(counts.items()))}")
        self.assertEqual(floors - counts, {}, "the requests did not cover these")


if __name__ == "__main__":
    result = unittest.main(exit=False).result
    for name in sorted({test.id().split()[0].split(".", 1)[1] for test, _ in result.failures + result.errors}):
        command = (ROOT / "tests/python", Path(__file__).resolve(), PROGRAM, BUILD, name)
        print(f"again: TEST_SEED={SEED} {shlex.join(map(str, command))}")
    sys.exit(not result.wasSuccessful())
