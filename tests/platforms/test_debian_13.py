"""A user with sudo follows the README and the manual on a minimal Debian 13.

usage: test_debian_13.py [CASE…]

The cases share one system, in this order, so each finds only the packages that the earlier ones have installed. After
a failure, the system remains in the cache folder, where enter.sh can enter it.
"""
import re
import shutil
import unittest

from platforms import debian, host


class Debian13(unittest.TestCase):
    def inside(self, *command):
        return host.run(debian.ENTER, system, *command)

    def test_1_the_system_is_minimal(self):
        self.assertRegex(self.inside("cat", "/etc/debian_version"), r"^13\.")
        self.assertEqual(self.inside("bash", "-c", "type -P gcc python3 curl git; id -un"), debian.USER + "\n")

    def test_2_one_node_answers_the_request_of_the_readme(self):
        self.inside("tests/platforms/newcomer.sh", "one_node")

    def test_3_three_regions_converge_on_postgresql(self):
        self.inside("tests/platforms/newcomer.sh", "three_regions")

    def test_4_the_default_test_run_passes(self):
        output = self.inside("tests/run.sh")
        print("", *output.splitlines()[-12:], sep="\n")
        self.assertTrue(re.search(r"^\d{3,} passed, 0 failed$", output, re.M), "no test may be skipped")

    def test_5_the_package_builds_installs_and_runs(self):
        self.inside("tests/platforms/newcomer.sh", "package")


if __name__ == "__main__":
    with host.cache("debian-13") as cache:
        system = debian.create("Debian 13", "trixie", cache)
        if not unittest.main(exit=False).result.wasSuccessful():
            raise SystemExit(f"to investigate: {debian.ENTER} {system}")
        shutil.rmtree(system)
