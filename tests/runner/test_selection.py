"""The plans, applied to the tests of a configured build.

usage: test_selection.py BUILD
"""
import json, re, subprocess, sys, unittest
from pathlib import Path

from runner import default_run
from runner.record import Test
from runner.selection import select
from runner.shares import KINDS, QUICK, SLOW_WHEN_SANITIZED, Draw

ROOT, BUILD = Path(__file__).resolve().parents[2], sys.argv.pop(1)
ENTRIES = json.loads(Path(BUILD, "meson-info/intro-tests.json").read_text())
TESTS = [Test("plain", BUILD, entry) for entry in ENTRIES]


def chosen(plan, seed=1, entries=ENTRIES):
    return [test for kind in KINDS for test in select(plan, seed, kind, BUILD, entries)]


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
        self.assertEqual((default_run.CLUSTER_TESTS | default_run.CONVENTIONS) - names(chosen("default")), set())
        self.assertEqual(default_run.OMITTED.union(*QUICK.values()) - names(TESTS), set())

    def test_the_recorded_times_fit_the_budget(self):
        times = default_run.recorded_times()
        needed = {"plain build", *(test.title for test in chosen("default") if test.suite == "integration")}
        self.assertEqual(needed - times.keys(), set(), "add their times from build/times.tsv to default_times.tsv")
        self.assertLessEqual(sum(one.cpu_s for one in times.values()), default_run.CPU_BUDGET_S)

    def test_it_installs_the_servers_and_no_tool_of_the_full_run(self):
        self.assertLess({"gcc", "postgresql", "redis-server"}, packages("test"))
        self.assertLess(packages("test"), packages("full"))
        self.assertLess({"chromium", "clang", "npm", "patroni", "valgrind"}, packages("full") - packages("test"))


class Plans(unittest.TestCase):
    def test_the_full_run_omits_only_the_image_the_pods_the_rehearsal_and_the_platforms(self):
        self.assertEqual(names(TESTS) - names(chosen("full")),
                         {"image", "pods", "rehearsal", *names(chosen("platforms"))})
        self.assertEqual(names(TESTS), names(chosen("all")))

    def test_the_platforms_have_their_own_plan_and_packages(self):
        self.assertEqual({test.suite for test in chosen("platforms")}, {"platforms"})
        self.assertLessEqual({"debootstrap", "qemu-user"}, packages("platforms") - packages("full"))
        self.assertEqual([name for name in packages("full") if re.search("wine|mingw|aarch64", name)], [])

    def test_no_package_name_has_the_compiler_version_of_one_debian_release(self):
        self.assertEqual([name for name in packages("full") if re.search(r"-\d\d(-|$)", name)], [])

    def test_the_rest_completes_the_default_run_and_repeats_nothing(self):
        self.assertEqual(commands("default") | commands("rest"), commands("full"))
        self.assertEqual(commands("default") & commands("rest"), set())
        seeds = []
        for test in chosen("full"):
            if test.title == "plain simulation simulation-a":
                draw = Draw(test.command[-4:], 0, 0, 1)
                seeds.append(set(range(draw.after("--first"), draw.after("--first") + draw.after("--seeds"))))
        self.assertEqual((len(seeds), set.intersection(*seeds)), (2, set()))

    def test_a_test_that_is_slow_under_sanitizers_still_runs_without_them(self):
        full, everything = ({test.title for test in chosen(plan)} for plan in ("full", "all"))
        for name in (f"{suite} {name}" for suite, listed in SLOW_WHEN_SANITIZED.items() for name in listed):
            self.assertEqual([kind for kind in KINDS if f"{kind} {name}" in full], ["plain"], name)
            self.assertIn("asan " + name, everything)

    def test_adding_tests_changes_no_sample(self):
        self.assertLess(commands("full", 1, ENTRIES[::2]), commands("full"))

    def test_another_seed_changes_samples_and_inputs_but_no_regression_test(self):
        first, second = ({test.title: test.command for test in chosen("full", seed)} for seed in (1, 2))
        self.assertNotEqual(first.keys(), second.keys())
        for title in ("plain simulation simulation-a", "asan property property_list", "plain mutants mutants"):
            self.assertNotEqual(first[title], second[title])
        self.assertEqual(first["plain simulation simulation-apart"], second["plain simulation simulation-apart"])

    def test_a_search_takes_the_tests_that_depend_on_the_seed(self):
        plain = names(test for test in chosen("explore", 5) if test.kind == "plain")
        self.assertLess({"simulation-a", "api_model", "canceled_twin", "differential", "mutants", "chaos"}, plain)
        self.assertEqual({"simulation-apart", "exhaustive_list", "page_api"} & plain, set())

    def test_the_mutants_have_no_common_time_limit(self):
        self.assertEqual([test.timeout_s for test in chosen("all") if test.name == "mutants"], [0])


if __name__ == "__main__":
    unittest.main()
