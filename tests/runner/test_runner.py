"""The runner on small test programs whose behaviour is known: no failure disappears from its summary or exit status."""
import contextlib, functools, io, os, shutil, sys, tempfile, textwrap, unittest
from unittest import mock

import run
from runner import rotation
from runner.record import Test
from runner.schedule import Schedule
from runner.selection import Choice, select

PROGRAM = """
import os, sys, time, unittest
from support.waits import in_time, timed, wait_for, wait_for_progress
is_first = not os.path.exists(__file__ + ".tries")
with open(__file__ + ".tries", "a") as file:
    file.write("x")
def expire():
    wait_for_progress("nothing", lambda: False, 0)
def report():
    with open(os.environ["ASAN_OPTIONS"].rpartition("log_path=")[2] + ".1", "w") as file:
        file.write("==1==ERROR: AddressSanitizer: heap-use-after-free\\n")
class Cases(unittest.TestCase):
{cases}
unittest.main(verbosity=2)
"""


def setUpModule():
    """Every run asks git for the changed files, which takes longer than most cases."""
    unittest.enterModuleContext(mock.patch.object(rotation, "changed_files", functools.cache(rotation.changed_files)))


class Runner(unittest.TestCase):
    def setUp(self):
        self.folder = tempfile.mkdtemp()
        self.addCleanup(shutil.rmtree, self.folder)
        os.mkdir(os.path.join(self.folder, "meson-logs"))
        self.run_ = run.Run("full", 7, self.folder)
        self.addCleanup(shutil.rmtree, self.run_.scratch)

    def program(self, name, *cases, kind="plain", suite="integration", timeout=60):
        path = os.path.join(self.folder, name + ".py")
        methods = "".join(f"def test_{at}(self):\n{textwrap.indent(case, '    ')}\n" for at, case in enumerate(cases))
        with open(path, "w") as file:
            file.write(PROGRAM.format(cases=textwrap.indent(methods or "pass", "    ")))
        self.entry = {"name": name, "suite": ["globalstate:" + suite], "cmd": [sys.executable, path], "env": {},
                      "depends": [], "timeout": timeout, "workdir": None}
        test = Test(kind, self.folder, self.entry)
        test.plan = "rest"
        return test

    def selected(self, plan, name, case, seed=7):
        self.program(name, case)
        return select(plan, Choice(seed), "plain", self.folder, [self.entry])

    def play(self, *tests, before_repeat=lambda: None):
        """The exit status and the last line. Each run has one test that passes."""
        with contextlib.redirect_stdout(io.StringIO()) as output:
            for test in (self.program("sound", "pass"), *tests):
                self.run_.open[test.kind, test.suite] += 1
                self.run_.guarded(test)
            before_repeat()
            self.run_.repeat()
            status = self.run_.report()
        self.output = output.getvalue()
        return status, self.output.splitlines()[-1]

    def tries(self, name):
        return os.path.getsize(os.path.join(self.folder, name + ".py.tries"))

    def test_an_expired_wait_gets_a_second_try_that_is_counted(self):
        tests = [self.program("waits", "if is_first: expire()"), self.program("slow", "in_time(2 * is_first, 1)"),
                 self.program("socket", "if is_first: raise TimeoutError('timed out')")]
        self.assertEqual(self.play(*tests), (0, "4 passed, 0 failed, 3 retried"))
        self.assertIn("after a wait ran out:\n  plain integration waits: passed", self.output)
        self.assertIn("not within 0 s: nothing", self.output)

    def test_other_failures_get_no_second_try(self):
        wrong = "self.assertFalse(is_first)"
        programs = {
            "wrong": [wrong],
            "wrong_and_late": [wrong, "if is_first: expire()"],
            "wrong_then_late": [f"try:\n    {wrong}\nfinally:\n    if is_first: expire()"],
            "crashed": ["if is_first: print('\\n--- eu-west ended with -6', file=sys.stderr); expire()"],
            "reported": ["if is_first: print('a.c:1:2: runtime error: shift', file=sys.stderr); expire()"],
            "polled": ["wait_for('the right value', lambda: not is_first, 0)"],
            "crashed_unnoticed": ["if is_first: print('\\n--- eu-west ended with -6', file=sys.stderr)"],
            "thread_of_child": ["os.spawnl(os.P_WAIT, sys.executable, sys.executable, '-c',\n"
                                "          'import threading; threading.Thread(target=lambda: 1 / 0).start()')"],
            "silent": ["if is_first: os._exit(1)"],
            "empty": [],
        }
        for name, cases in programs.items():
            with self.subTest(name):
                self.run_.done.clear()
                self.assertEqual(self.play(self.program(name, *cases)), (1, "1 passed, 1 failed"))
                self.assertEqual(self.tries(name), 1)

    def test_a_test_at_its_time_limit_gets_no_second_try(self):
        self.run_.end = lambda group: os.killpg(group, 9)
        test = self.program("hangs", "time.sleep(60)", timeout=0.1)
        self.assertEqual(self.play(test), (1, "1 passed, 1 failed"))

    def test_only_cluster_tests_get_a_second_try(self):
        test = self.program("unit", "if is_first: expire()", suite="unit")
        self.assertEqual(self.play(test), (1, "1 passed, 1 failed"))

    def test_a_sanitizer_report_fails_a_test_that_ignores_it(self):
        tests = [self.program("passes", "report()", kind="asan"),
                 self.program("waits", "if is_first: report(); expire()", kind="asan"),
                 self.program("skips", "report(); os._exit(77)", kind="asan")]
        self.assertEqual(self.play(*tests), (1, "1 passed, 3 failed"))
        self.assertIn("heap-use-after-free", self.output)

    def test_a_second_try_that_skips_leaves_the_test_failed(self):
        test = self.program("skips", "expire() if is_first else os._exit(77)")
        self.assertEqual(self.play(test), (1, "1 passed, 1 failed, 1 retried"))

    def test_a_failure_stays_when_the_run_is_late(self):
        self.run_.began -= 60 * 60
        self.assertEqual(self.play(self.program("late", "expire()")), (1, "1 passed, 1 failed, 1 retried"))

    def test_a_failure_stays_when_the_run_has_ended(self):
        test = self.program("late", "if is_first: expire()")
        self.assertEqual(self.play(test, before_repeat=self.run_.end_all), (1, "1 passed, 1 failed"))

    def test_a_test_that_was_not_started_is_named_and_fails_the_run(self):
        def too_late():
            self.run_.end_all()
            self.run_.guarded(self.program("never", "pass"))
        self.assertEqual(self.play(before_repeat=too_late), (1, "1 passed, 0 failed, 1 not started"))
        self.assertIn("Not started:\n  plain integration never", self.output)

    def test_skipped_tests_and_cases_are_named(self):
        self.run_.known = {"integration sound", "integration elsewhere"}
        tests = [self.program("whole", "print('\\nskipped: no namespace', flush=True); os._exit(77)"),
                 self.program("part", "pass", "'''A title.'''\nself.skipTest('not root')"),
                 self.program("cmocka", "print('\\n[  SKIPPED ] test_full_disk')")]
        self.assertEqual(self.play(*tests), (0, "3 passed, 0 failed, 1 skipped"))
        for line in ("plain integration whole: skipped: no namespace", "plain integration part: test_1: not root",
                     "plain integration cmocka: test_full_disk", "share:\n  integration elsewhere\n"):
            self.assertIn(line, self.output)

    def test_the_end_of_the_output_names_failed_cases_and_their_reasons(self):
        tests = [self.program("two", "pass", "'''A title.'''\nself.assertEqual(1, 2)", "raise KeyError('gold')"),
                 self.program("many", *["self.fail('x' * 5000)"] * 30),
                 self.program("cmocka", "print('\\n[  ERROR   ] --- 3 != 0\\n[   LINE   ] --- a.c:7\\n'\n"
                                        "      '[  FAILED  ] test_full', flush=True); os._exit(1)"),
                 self.program("script", "print('\\nTypeError: x\\nFAILED: find: no row', flush=True); os._exit(1)")]
        self.run_.problems.append("--- asan build\nninja\na.c:1: error: no such member")
        self.assertEqual(self.play(*tests), (1, "1 passed, 5 failed"))
        two, many, *others = self.output[-3500:].partition("\nFailed:\n")[2].splitlines()[:5]
        self.assertRegex(two, r"two \(status 1\): test_2 at two.py:\d+: KeyError: 'gold' \| "
                              r"test_1 at two.py:\d+: AssertionError: 1 != 2$")
        self.assertRegex(many, r"test_0 at many.py:\d+: AssertionError: x+ .* and 26 more$")
        self.assertEqual(others, [
            "  plain integration cmocka (status 1): test_full: [  ERROR   ] --- 3 != 0 [   LINE   ] --- a.c:7",
            "  plain integration script (status 1): FAILED: find: no row",
            "  asan build: a.c:1: error: no such member"])

    def test_second_tries_within_a_test_are_counted(self):
        test = self.program("mutants", "print('\\nsecond try: script a.py')")
        self.assertEqual(self.play(test), (0, "2 passed, 0 failed, 1 retried"))

    def test_long_tests_start_first_and_idle_cores_get_more(self):
        schedule = Schedule(2, None)
        schedule.add([self.program(f"w{n}", timeout=n) for n in range(1, 10)])
        schedule.add([self.program(f"c{n}", suite="unit", timeout=10 + n) for n in range(3)])

        def started(has_spare_time):
            return " ".join(test.name for test in iter(lambda: schedule.take(has_spare_time), None))
        self.assertEqual(started(False), "c2 w9 w8 w7 w6")
        schedule.is_building = False
        self.assertEqual(started(False), "c1")
        self.assertEqual(started(True), "w5 w4 w3 w2")

    def test_fewer_cluster_tests_run_together_under_a_sanitizer(self):
        for kind, count in (("plain", 4), ("asan", 2)):
            tests, schedule = [self.program(f"w{n}", kind=kind) for n in range(10)], Schedule(2, None)
            schedule.add(tests)
            self.assertEqual(len(list(iter(lambda: schedule.take(False), None))), count)

    def test_every_queued_test_runs_once_and_has_its_times_recorded(self):
        tests = [self.program(f"t{n}", "time.sleep(0.2)", suite=("unit", "deploy")[n % 2]) for n in range(6)]
        with contextlib.redirect_stdout(io.StringIO()):
            self.run_.schedule.start()
            self.run_.submit(tests)
            self.run_.schedule.finish()
        with open(self.run_.times) as file:
            _, *rows = (line.rstrip().split("\t") for line in file)
        self.assertCountEqual([row[3:] for row in rows], [["passed", test.title] for test in tests])
        self.assertGreaterEqual(min(float(row[1]) for row in rows), 0.2)

    def test_a_run_over_its_budget_says_so_and_names_the_costliest_tests_but_passes(self):
        self.run_.plan = "default"
        for minutes, verdict in ((1, "within"), (11, "OVER")):
            with mock.patch.object(self.run_, "minutes", lambda: minutes):
                self.assertEqual(self.play()[0], 0)
            self.assertIn(f"{minutes}.0 minutes, {verdict} the budget of 10,", self.output)
            self.assertEqual("s of CPU  plain integration sound" in self.output, verdict == "OVER")

    def test_a_quick_run_only_counts_the_omitted_tests(self):
        self.run_.plan, self.run_.known = "quick", {"integration sound", "fuzz a", "fuzz b"}
        self.play()
        self.assertIn("share:\n  2 tests;", self.output)

    def test_the_rest_names_its_samples_and_what_it_omitted(self):
        self.run_.plan, self.run_.parts = "rest", ["asan", "mutants"]
        self.run_.known, self.run_.covered = {"integration sound", "fuzz a", "unit b"}, {"unit b"}
        self.play(self.program("return", "pass", kind="asan"),
                  self.program("mutants", "print('\\nCAUGHT     1.5 s  core/early: unit core')", suite="mutants"),
                  self.program("lint", "print('\\nlint: the linters omit 9 unchanged files')", suite="tidy"))
        for text in ("share:\n  fuzz a\n", "asan integration omits all but these 1:\n  return\n",
                     "mutants omits all but these 1:\n  core/early\n", "Omitted parts: deploy, tsan, chaos, fuzz,",
                     "\nlint: the linters omit 9 unchanged", "tests/run.sh --rest --parts asan,mutants --seed 7\n"):
            self.assertIn(text, self.output)

    def test_wrong_parts_are_rejected(self):
        for words, cause in ((["--full", "--parts", "asan,msan"], "tsan, asan"), (["--parts", "all"], "needs --full")):
            with contextlib.redirect_stderr(io.StringIO()) as output, self.assertRaises(SystemExit):
                run.main(words)
            self.assertIn(cause, output.getvalue())

    def test_the_seed_is_the_rotation_number_and_there_is_no_deadline_unless_requested(self):
        with mock.patch.multiple(run, Run=mock.DEFAULT, Search=mock.DEFAULT, signal=mock.DEFAULT,
                                 call_after=mock.DEFAULT, install_packages=mock.DEFAULT), \
                mock.patch.object(rotation, "number", lambda: 4), \
                contextlib.redirect_stdout(io.StringIO()):
            for words in ([], ["--full"], ["--all"], ["--quick", "--seed", "9"], *[["--explore", "2"]] * 3):
                run.main(words)
            self.assertEqual([call.args[:2] for call in run.Run.call_args_list],
                             [("default", 4), ("full", 4), ("all", 4), ("quick", 9)])
            self.assertGreater(len({call.args[1] for call in run.Search.call_args_list}), 1)
            run.call_after.assert_not_called()
            run.main(["--stop-after", "75"])
            run.call_after.assert_called_once_with(75, run.Run().end_all)

    def test_tests_get_the_seed(self):
        tests = self.selected("full", "seeded", "from support.run_seed import SEED\nself.assertEqual(SEED, 7)")
        self.assertEqual(self.play(*tests), (0, "2 passed, 0 failed"))

    def test_a_test_of_the_default_run_gets_no_second_try_and_cannot_limit_a_duration(self):
        tests = [*self.selected("default", "timers", "if is_first: expire()"),
                 *self.selected("full", "once", "if is_first: expire()"),
                 *self.selected("default", "causal", "in_time(0, 1)")]
        self.assertEqual(self.play(*tests), (1, "1 passed, 3 failed"))

    def test_timed_cases_run_only_in_the_rest(self):
        path = self.program("timers", "pass", "in_time(0, 1)").command[-1]
        text = run.read(path).replace("    def test_1", "    @timed\n    def test_1")
        with open(path, "w") as file:
            file.write(text)
        tests = select("full", Choice(7), "plain", self.folder, [self.entry])
        self.assertEqual(self.play(*tests), (0, "3 passed, 0 failed"))
        self.assertEqual([(test.plan, "test_0" in test.output, "test_1" in test.output) for test in tests],
                         [("default", True, False), ("rest", False, True)])

    def test_a_search_prints_the_command_that_repeats_a_failure(self):
        search = run.Search(60, 40, self.folder)

        def choose(kind, plan, seed):
            if seed == 43:
                search.search_minutes = 0
            case = "from support.run_seed import SEED\nself.assertNotEqual(SEED, 41)"
            return self.selected(plan, "drawing", case, seed) if kind == "plain" and seed < 43 else []
        search.compile, search.choose = mock.Mock(), choose
        with contextlib.redirect_stdout(io.StringIO()) as output:
            self.assertEqual(search.go(), 1)
        self.assertEqual(output.getvalue().splitlines()[-1], "2 passed, 1 failed")
        with os.popen(output.getvalue().partition("again: ")[2].splitlines()[0] + " 2>&1") as repeated:
            self.assertIn("41 == 41", repeated.read())
        self.assertIn("41 == 41", run.read(output.getvalue().partition("log: ")[2].splitlines()[0]))

    def test_withdrawn_tests_do_not_start(self):
        self.run_.submit([self.program("never", "pass")])
        self.run_.schedule.withdraw()
        self.assertIsNone(self.run_.schedule.take(True))

    def test_the_progress_names_the_tests_and_the_build(self):
        self.run_.submit([self.program("a"), self.program("b")])
        self.run_.building = "plain"
        with open(os.path.join(self.folder, "build.log"), "w") as file:
            file.write("[1/9] a.c\n[2/9] b.c\n")
        self.assertEqual(self.run_.progress(), "0 of 2 tests have ended; plain build: step 2 of 9")


if __name__ == "__main__":
    unittest.main()
