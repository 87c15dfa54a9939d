"""Width, blanks and leftovers: what can be seen in one file without knowing its neighbours."""
import re
import shutil
import subprocess

LINE_COLUMNS_MAX = 120
CLANG_FORMAT_MAJOR = 14

# Spelled in two halves, so that this file does not hold what it looks for.
MARKERS = re.compile(r"\b(" + "|".join(("TO" "DO", "FIX" "ME", "XX" "X", "HA" "CK")) + r")\b")
MACHINE_PATH = re.compile(r"(?<![\w.$}/)~-])/(?:home|root|Users|work|mnt|media|workspace)/[\w.]")


def check_lines(tree):
    for path in tree.sources:
        text = tree.text(path)
        if text and not text.endswith("\n"):
            yield path, text.count("\n") + 1, "blanks", "the last line has no end"
        for number, line in enumerate(text.split("\n"), 1):
            if len(line) > LINE_COLUMNS_MAX:
                yield path, number, "line-length", f"{len(line)} columns, at most {LINE_COLUMNS_MAX}"
            if "\t" in line:
                yield path, number, "blanks", "a tab"
            if line != line.rstrip():
                yield path, number, "blanks", "blanks at the end of the line"
            found = MARKERS.search(line)
            if found:
                yield path, number, "marker", f"{found.group()}: finish it or open an issue"


def check_machine_paths(tree):
    for path in tree.texts:
        for number, line in enumerate(tree.text(path).split("\n"), 1):
            found = MACHINE_PATH.search(line)
            if found:
                yield path, number, "machine-path", f"{line[found.start():].split()[0]:.60}: true on one machine only"


def check_shell(tree):
    for path in tree.shell_files:
        options = "set -eu" if tree.text(path).startswith("#!/bin/sh\n") else "set -euo pipefail"  # dash lacks pipefail
        if not re.search(f"^{options}$", tree.text(path), re.MULTILINE):
            yield path, 1, "shell", f"no line `{options}`"
    files = [path for path in tree.shell_files if path not in tree.omitted]
    if files and shutil.which("shellcheck"):
        command = ["shellcheck", "--format=gcc", "--severity=warning", "--external-sources", *files]
        done = subprocess.run(command, cwd=tree.root, capture_output=True, text=True)
        for path, line, what in re.findall(r"^(.+?):(\d+):\d+: \w+: (.*)$", done.stdout, re.MULTILINE):
            yield path, int(line), "shell", what


def clang_format():
    """The clang-format that the layout was decided with, or None: another version lays out differently."""
    for name in (f"clang-format-{CLANG_FORMAT_MAJOR}", "clang-format"):
        if shutil.which(name):
            version = subprocess.run([name, "--version"], capture_output=True, text=True).stdout
            if re.search(rf"version {CLANG_FORMAT_MAJOR}\.", version):
                return name
    return None


def check_format(tree):
    program = clang_format()
    if not program:
        tree.note(f"no clang-format {CLANG_FORMAT_MAJOR} here: layout not checked")
        return
    files = [path for path in tree.c_files if path not in tree.omitted]
    if not files:
        return
    command = [program, "--dry-run", "-Werror", "--ferror-limit=1", *files]
    done = subprocess.run(command, cwd=tree.root, capture_output=True, text=True)
    places = re.findall(r"^(.+?):(\d+):\d+: error: ", done.stderr, re.MULTILINE)
    for path, line in places:
        yield path, int(line), "format", f"{program} -i would change it"
    if done.returncode != 0 and not places:
        yield ".clang-format", 1, "format", done.stderr.strip().split("\n")[0] or "clang-format failed"
