"""Runs tests as an ordinary Debian user would: without root, with that user's PATH, and in a path with a space.

usage: unprivileged.py BUILD [TEST...]     TEST is a Meson test's name, optionally followed by ":CASE" for each case

The sources and the programs that the tests need are copied, because the user may be unable to read the originals.
Root runs the tests as `nobody`. A test must pass, or be skipped with a reason. The default selection is short. It
has tests that use namespaces, PostgreSQL, capabilities or programs in /usr/sbin, and tests that need root.
"""
import json
import os
import pwd
import re
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path
from typing import Dict, Iterable, List

from runner.outcome import result_of, skipped_cases, why
from runner.record import Test

ROOT = Path(__file__).resolve().parents[2]
USER_PATH = "/usr/bin:/bin"
SELECTION = ["page_readme", "page_queries", "cli:Settings.test_real_time_is_not_allowed:Life.test_real_time",
             "redis_health:RedisHealth.test_tls_through_haproxy",
             "chaos", "containers"]


def copy(names: Iterable[str], source: Path, target: Path) -> None:
    for name in names:
        if (source / name).is_file():
            (target / name).parent.mkdir(parents=True, exist_ok=True)
            shutil.copy(source / name, target / name)


def make_clone(build: Path, tests: List[Test], clone: Path) -> None:
    listed = subprocess.check_output(["git", "-c", "safe.directory=*", "ls-files", "-z", "--cached", "--others",
                                      "--exclude-standard"], cwd=ROOT, text=True)
    copy(listed.split("\0"), ROOT, clone)
    needs = {need for test in tests for need in test.needs}
    targets = json.loads((build / "meson-info/intro-targets.json").read_text())
    copy((os.path.relpath(name, build) for target in targets if target["id"] in needs for name in target["filename"]),
         build, clone / "build")
    (clone / "build").mkdir(exist_ok=True)


def give_to_user(home: Path) -> List[str]:
    """Returns the prefix of a command that runs as the folder's new owner."""
    if os.geteuid() != 0:
        return []
    user = pwd.getpwnam("nobody")
    subprocess.run(["chown", "-R", f"{user.pw_uid}:{user.pw_gid}", home], check=True)
    return ["setpriv", f"--reuid={user.pw_uid}", f"--regid={user.pw_gid}", "--clear-groups"]


def relocated(word: str, places: Dict[str, Path]) -> str:
    """The first of the places that matches is replaced."""
    return re.sub("^(" + "|".join(map(re.escape, places)) + ")(?=/|$)", lambda found: str(places[found[0]]), word)


def main(folder: str, *selection: str) -> int:
    build = Path(folder).resolve()
    entries = {entry["name"]: entry for entry in json.loads((build / "meson-info/intro-tests.json").read_text())}
    tests = []
    for name, *cases in (choice.split(":") for choice in selection or SELECTION):
        tests.append(Test("plain", folder, entries[name]))
        tests[-1].command += cases
    # TMPDIR may be closed to other users.
    with tempfile.TemporaryDirectory(prefix="gs-user-", dir="/tmp") as home:
        clone = Path(home, "my clone")
        make_clone(build, tests, clone)
        as_user, places = give_to_user(Path(home)), {str(build): clone / "build", str(ROOT): clone}
        for test in tests:
            settings = {name: relocated(value, places) for name, value in test.environment.items()}
            done = subprocess.run([*as_user, *(relocated(word, places) for word in test.command)], cwd=clone / "build",
                                  env={"PATH": USER_PATH, "HOME": home, "LANG": "C.UTF-8", **settings}, check=False,
                                  stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                                  encoding="utf-8", errors="replace")
            test.result = result_of(done.returncode, done.stdout, False)
            if test.result == "skipped" and not done.stdout.strip():
                test.result = "failed"
            details = {"passed": skipped_cases(done.stdout), "skipped": [why(done.stdout)], "failed": [done.stdout]}
            print(f"{test.name}: {test.result}", *details[test.result], sep="\n", flush=True)
    # Status 2 rules out a retry, which the combined output of several tests could not justify.
    return 2 if any(test.result == "failed" for test in tests) else 0


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]) if len(sys.argv) > 1 else __doc__)
