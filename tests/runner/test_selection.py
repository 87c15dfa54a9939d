"""The plans, applied to the tests of a configured build.

usage: test_selection.py BUILD
"""
import json, re, subprocess, sys, unittest
from pathlib import Path

from runner import default_run, relevance
from runner.parts import PARTS, PARTS_BUDGET_S, parts_in_turn
from runner.record import Test
from runner.selection import Choice, select
from runner.shares import KINDS, QUICK, SLOW_WHEN_SANITIZED, Draw, Share

ROOT, BUILD = Path(__file__).resolve().parents[2], sys.argv.pop(1)
ENTRIES = json.loads(Path(BUILD, "meson-info/intro-tests.json").read_text())
TESTS = [Test("plain", BUILD, entry) for entry in ENTRIES]


def chosen(plan, seed=1, entries=ENTRIES, parts=tuple(PARTS), changed=()):
    choice = Choice(seed, parts, frozenset(changed))
    return [test for kind in KINDS for test in select(plan, choice, kind, BUILD, entries)]


def sanitized(seed, suite="integration", changed=()):
    tests = select("rest", Choice(seed, ["asan"], frozenset(changed)), "asan", BUILD, ENTRIES)
    return names(test for test in tests if test.suite == suite)


def commands(*arguments):
    return {(test.title, *test.command) for test in chosen(*arguments)}


def names(tests):
    return {test.name for test in tests}


def packages(purpose):
    script = "source deploy/packages.sh; command() { false; }; dpkg-query() { false; }; packages_missing "
    return set(subprocess.check_output(["bash", "-c", script + purpose], cwd=ROOT, text=True).split())


class Default(unittest.TestCase):
    def test_every_feature_of_the_readme_has_a_cluster_test(self):
        section = (ROOT / "README.md").read_text().partition("\n## Features\n")[2].partition("\n## ")[0]
        self.assertCountEqual(re.findall(r"^- \**([^:*]+)", section, re.M), default_run.FEATURES)
        for feature, tests in default_run.FEATURES.items():
            self.assertTrue([name for name in tests if not name.startswith("page_")], feature)

    def test_every_listed_test_exists(self):
        listed = default_run.CLUSTER_TESTS | default_run.CONVENTIONS | default_run.COMPACT
        self.assertEqual(listed - names(chosen("default")), set())
        self.assertEqual(default_run.OMITTED.union(*QUICK.values()) - names(TESTS), set())

    def test_it_installs_the_servers_and_no_tool_of_the_full_run(self):
        self.assertLess({"gcc", "postgresql", "redis-server"}, packages("test"))
        self.assertLess(packages("test"), packages("full"))
        self.assertLess({"chromium", "clang-22", "npm", "patroni", "valgrind"}, packages("full") - packages("test"))


class Plans(unittest.TestCase):
    def test_all_parts_omit_only_the_image_the_pods_the_rehearsal_the_platforms_and_older_releases(self):
        older = names(test for test in TESTS if test.suite == "older")
        self.assertEqual(names(TESTS) - names(chosen("full")),
                         {"image", "pods", "rehearsal", *older, *names(chosen("platforms"))})
        self.assertEqual(names(TESTS), names(chosen("all")))
        self.assertEqual(older & names(chosen("explore")), set())

    def test_every_full_run_has_the_cluster_tests_the_simulations_the_upgrade_and_the_linters(self):
        suites = {"integration", "simulation", "upgrade", "tidy", "unit", "conformance"}
        always = names(chosen("full", parts=[]))
        self.assertEqual(names(test for test in TESTS if test.suite in suites) - always, set())
        self.assertLess({"upgrade", "released", "released_between", "lint", "client_typescript", "client_go",
                         "dashboard_sources", "market_sources"}, always)

    def test_the_platforms_have_their_own_plan_and_packages(self):
        self.assertEqual({test.suite for test in chosen("platforms")}, {"platforms"})
        self.assertLessEqual({"debootstrap", "qemu-user"}, packages("platforms") - packages("full"))
        self.assertEqual([name for name in packages("full") if re.search("wine|mingw|aarch64", name)], [])

    def test_no_package_name_has_the_compiler_version_of_one_debian_release(self):
        """Both releases have Clang 22."""
        self.assertEqual([name for name in packages("full") if re.search(r"-(?!22)\d\d(-|$)", name)], [])

    def test_the_rest_completes_the_default_run_and_repeats_nothing(self):
        self.assertEqual(commands("default") | commands("rest"), commands("full"))
        self.assertEqual(commands("default") & commands("rest"), set())
        seeds = []
        for test in chosen("full"):
            if test.title == "plain simulation simulation-a":
                draw = Draw(test.command[-4:], 0, 0, Share())
                seeds.append(set(range(draw.after("--first"), draw.after("--first") + draw.after("--seeds"))))
        self.assertEqual((len(seeds), set.intersection(*seeds)), (2, set()))

    def test_a_test_that_is_slow_under_sanitizers_still_runs_without_them(self):
        slow = [entry for entry in ENTRIES if any(entry["name"] in listed for listed in SLOW_WHEN_SANITIZED.values())]
        full, everything = ({test.title for test in chosen(plan, 1, slow)} for plan in ("full", "all"))
        for name in (f"{suite} {name}" for suite, listed in SLOW_WHEN_SANITIZED.items() for name in listed):
            self.assertEqual([kind for kind in KINDS if f"{kind} {name}" in full], ["plain"], name)
            self.assertIn("asan " + name, everything)

    def test_only_an_added_test_can_displace_a_test_from_a_sample(self):
        half = {f"{kind} {test.suite} {test.name}" for test in TESTS[::2] for kind in KINDS}
        before, after = commands("full", 1, ENTRIES[::2]), commands("full")
        self.assertEqual({each for each in before if each[0].startswith("plain ")} - after, set())
        self.assertEqual({each for each in after if each[0] in half} - before, set())

    def test_another_seed_changes_samples_and_inputs_but_no_regression_test(self):
        first, second = ({test.title: test.command for test in chosen("full", seed)} for seed in (1, 2))
        self.assertNotEqual(first.keys(), second.keys())
        for title in ("plain simulation simulation-a", "plain property property_list", "plain mutants mutants"):
            self.assertNotEqual(first[title], second[title])
        self.assertEqual(first["plain simulation simulation-apart"], second["plain simulation simulation-apart"])

    def test_a_search_takes_the_tests_that_depend_on_the_seed(self):
        plain = names(test for test in chosen("explore", 5) if test.kind == "plain")
        self.assertLess({"simulation-a", "api_model", "canceled_twin", "differential", "mutants", "chaos",
                         "observed"}, plain)
        self.assertEqual({"simulation-apart", "exhaustive_list", "page_api"} & plain, set())

    def test_the_mutants_have_no_common_time_limit(self):
        self.assertEqual([test.timeout_s for test in chosen("all") if test.name == "mutants"], [0])


class Turns(unittest.TestCase):
    def test_consecutive_numbers_reach_every_part_within_the_budget(self):
        turns = [parts_in_turn(number, set()) for number in range(5, 5 + len(PARTS))]
        self.assertEqual(set().union(*turns), PARTS.keys())
        self.assertLessEqual(max(sum(PARTS[name].cpu_s for name in turn) for turn in turns), PARTS_BUDGET_S)

    def test_parts_whose_files_have_changed_come_first_and_take_turns(self):
        def first(*changed):
            return {parts_in_turn(number, set(changed))[0] for number in range(len(PARTS))}
        self.assertEqual(first("deploy/up.sh"), {"deploy"})
        self.assertEqual(first("node/cli/main.c"), {"asan", "tsan", "mutants"})
        self.assertEqual(first("deploy/README.md"), PARTS.keys())

    def test_the_paths_of_parts_and_subjects_exist(self):
        for path in {path for part in PARTS.values() for path in part.paths}:
            self.assertTrue(list(ROOT.glob(path + "*")), path)
        for folder, modules in relevance.SUBJECTS.items():
            for path in ("tests/" + folder, *modules.split()):
                self.assertTrue((ROOT / path).is_dir(), path)
        folders = {f"integration/{path.parent.name}" for path in ROOT.glob("tests/integration/*/README.md")}
        self.assertEqual(folders - relevance.SUBJECTS.keys(), set())

    def test_samples_rotate_and_keep_their_size(self):
        samples = [sanitized(seed) for seed in range(1, 5)]
        size = PARTS["asan"].shares["asan"]["integration"].size
        self.assertEqual({len(sample) for sample in samples}, {size})
        self.assertGreater(len(set().union(*samples)), 3 * size)

    def test_changed_tests_come_first_and_then_those_of_changed_modules(self):
        everything = [f"{module}/a.c" for modules in relevance.SUBJECTS.values() for module in modules.split()]
        for seed in (1, 2):
            self.assertLess({"homes", "grants"}, sanitized(seed, changed=["node/core/home/home.c"]))
            self.assertIn("hlc", sanitized(seed, "unit", ["tests/unit/test_hlc.c"]))
            self.assertIn("cgroup", sanitized(seed, "unit", ["node/base/system/cgroup.c"]))
            crowded = sanitized(seed, changed=[*everything, "tests/integration/ownership/test_homes.py"])
            self.assertEqual(("homes" in crowded, len(crowded)), (True, len(sanitized(seed))))
            self.assertEqual(sanitized(seed, changed=["node/core/closing/README.md"]), sanitized(seed))

    def test_the_readme_has_one_line_for_each_test_folder(self):
        folders = [path.parent.name for path in ROOT.glob("tests/*/README.md")]
        rows = re.findall(r"^\| \[(\w+)/\]", (ROOT / "tests/README.md").read_text(), re.M)
        self.assertCountEqual(rows, folders)


if __name__ == "__main__":
    unittest.main()
