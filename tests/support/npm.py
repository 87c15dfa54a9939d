"""Tools of others from npm, for tests: what a package-lock.json names, by content, in a folder of the build."""
from __future__ import annotations

import fcntl
import filecmp
import json
import os
import re
import shutil
import subprocess
import sys

# What this machine trusts; node by itself knows only the authorities that came with it.
CERTIFICATES = "/etc/ssl/certs/ca-certificates.crt"
REGISTRY = "https://registry.npmjs.org"
# Of Node.js, of tsc and eslint, and of Playwright.
ERROR_LINE = r"^\w*Error\b| error |Timeout \d+ms exceeded|- waiting for"


def tool_environment() -> dict[str, str]:
    """With these options, tsc and ESLint need about a fifth less CPU time."""
    script = os.path.join(os.path.dirname(os.path.abspath(__file__)), "short_lived.cjs")
    options = f"--max-semi-space-size=32 --require {json.dumps(script, ensure_ascii=False)}"
    return {**os.environ, "NODE_OPTIONS": f"{options} {os.environ.get('NODE_OPTIONS', '')}"}


def run(folder: str, *command: str) -> None:
    """A command in the folder, to its end; ends the test with what it said if it fails."""
    done = subprocess.run(command, cwd=folder, env=tool_environment(), stdin=subprocess.DEVNULL,
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False)
    if done.returncode != 0:
        said = [line for line in done.stdout.splitlines() if not line.startswith(("npm WARN", "npm notice"))]
        reasons = [line for line in said if "reason:" in line][:1]
        errors = [line.strip() for line in said if re.search(ERROR_LINE, line)][:3]
        places = dict.fromkeys(re.findall(r"[\w.-]+\.mjs:\d+", done.stdout))
        failure = [f"FAILED: {' '.join(command)[:60]} ended with {done.returncode}", *list(places)[:4], *errors]
        sys.exit("\n".join([*said[-40:], "; ".join(failure), *reasons]))


def is_copy(original: str, copy: str) -> bool:
    return os.path.exists(copy) and filecmp.cmp(original, copy, shallow=False)


def add_addresses(lock: str) -> None:
    """Adds the usual address of each package to a copy of a lock file. npm maps it to the configured registry.

    Without the addresses, every installation downloads and parses the list of all versions of each package."""
    with open(lock, encoding="utf-8") as file:
        content = json.load(file)
    for path, package in content["packages"].items():
        if "integrity" in package:
            name = package.get("name", path.rpartition("node_modules/")[2])
            package.setdefault("resolved", f"{REGISTRY}/{name}/-/{name.split('/')[-1]}-{package['version']}.tgz")
    with open(lock, "w", encoding="utf-8") as file:
        json.dump(content, file, indent=2)


def install(source: str, folder: str, *files: str) -> None:
    """Copies the files, and installs the packages once: until the lock changes. Tests may share a folder."""
    if os.path.exists(CERTIFICATES):
        os.environ.setdefault("NODE_EXTRA_CA_CERTS", CERTIFICATES)
    lock, installed = os.path.join(source, "package-lock.json"), os.path.join(folder, "installed-lock.json")
    os.makedirs(folder, exist_ok=True)
    with open(os.path.join(folder, "installing"), "w", encoding="utf-8") as turn:
        fcntl.flock(turn, fcntl.LOCK_EX)
        for name in (".npmrc", "package.json", *files):
            original, copy = os.path.join(source, name), os.path.join(folder, name)
            if not is_copy(original, copy):  # another test may be reading it
                shutil.copyfile(original, copy)
        if not is_copy(lock, installed):
            add_addresses(shutil.copyfile(lock, os.path.join(folder, "package-lock.json")))
            run(folder, "npm", "ci", "--ignore-scripts", "--no-progress", "--no-fund", "--no-audit")
            shutil.copyfile(lock, installed)
