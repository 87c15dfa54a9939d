"""The verdicts of mutants.py, for checks whose results are scripted, and its samples."""
import pathlib, tempfile, types, unittest
from unittest import mock

import mutants


def raised(*lines):
    return 1, "".join(f'Traceback (most recent call last):\n  File "a.py", line 1\n{line}\n' for line in lines)


WAIT = "support.waits.WaitExpired: not within 30 s: equal vectors"
PASS, WRONG, LATE, HUNG = (0, "OK"), raised("AssertionError: 2 != 1"), raised(WAIT), (mutants.TIMED_OUT, "")


class Verdicts(unittest.TestCase):
    def verdict(self, mutated, unchanged=(), user=0):
        """Each list has the results of the successive runs on those sources. All must be used."""
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        source, results, built = folder / "a.c", {"mutated": list(mutated), "unchanged": list(unchanged)}, []

        def apply(_):
            source.write_text("mutated")
            return {source: "unchanged"}

        def run(command, *_):
            if command[0] == "ninja":
                built.append(source.read_text())
                return PASS
            return results[built[-1]].pop(0)

        mutant = types.SimpleNamespace(checks=[["unit", "a"]], apply=apply)
        with mock.patch.object(mutants, "run", run), mock.patch("os.geteuid", lambda: user):
            verdict, _ = mutants.Worker(folder, [], folder, mutant.checks, {}).try_mutant(mutant)
        self.assertEqual((source.read_text(), results), ("unchanged", {"mutated": [], "unchanged": []}))
        return verdict

    def test_a_failed_check_catches(self):
        for result in (WRONG, (-6, "Assertion `n > 0' failed."), raised(WAIT, "AssertionError: 2 != 1")):
            self.assertEqual(self.verdict([result]), "CAUGHT")

    def test_a_busy_machine_catches_nothing(self):
        for result in (LATE, HUNG, (-9, ""), raised("TimeoutError: timed out"),
                       raised("AssertionError: not within 5 s: the state")):
            self.assertEqual(self.verdict([result, PASS], [PASS]), "SURVIVED")
            self.assertEqual(self.verdict([result], [result]), "UNSOUND")

    def test_a_stall_must_be_reproduced(self):
        self.assertEqual(self.verdict([LATE, LATE], [PASS]), "STALLED")
        self.assertEqual(self.verdict([HUNG, WRONG], [PASS]), "CAUGHT")

    def test_a_skipped_check_catches_nothing(self):
        self.assertEqual(self.verdict([(77, "skipped: it needs root")]), "SKIPPED")
        self.assertEqual(self.verdict([(0, "OK (skipped=1)")], user=1000), "SKIPPED")
        self.assertEqual(self.verdict([(0, "OK (skipped=1)")]), "SURVIVED")
        self.assertEqual(self.verdict([PASS], user=1000), "SURVIVED")


class Samples(unittest.TestCase):
    MUTANTS = [types.SimpleNamespace(name=f"m{at}", edits=[(f"module{at // 4}/file{at}.c", [], [])],
                                     checks=[["script", f"tests/test_{at}.py"]])
               for at in range(80)]

    def drawn(self, seed, *changed):
        return {mutant.name for mutant in mutants.draw(self.MUTANTS, 5, seed, frozenset(changed))}

    def test_the_seed_selects_a_sample_of_a_fixed_size(self):
        self.assertEqual([len(self.drawn(seed)) for seed in (1, 2)], [5, 5])
        self.assertNotEqual(self.drawn(1), self.drawn(2))

    def test_changed_files_come_first_and_then_changed_modules(self):
        self.assertEqual(self.drawn(1, "module0/new.c", "tests/mutants/m9.mutant"), {"m0", "m1", "m2", "m3", "m9"})
        self.assertIn("m8", self.drawn(1, "tests/test_8.py"))
        self.assertIn("m7", self.drawn(1, "module1/file7.c", *(f"module{at}/new.c" for at in range(20))))


if __name__ == "__main__":
    unittest.main()
