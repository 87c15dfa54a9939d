"""Checks that each promise of the threat model in tests/PROMISES.md links to tests that exist and that the suite runs.

usage: threat_model.py
"""
import pathlib
import re
import sys

ROOT = pathlib.Path(__file__).resolve().parents[2]


def is_registered(path):
    """Whether the meson.build of the test's layer names its file or, for C, its short name."""
    text = ROOT.joinpath(*path.relative_to(ROOT).parts[:2], "meson.build").read_text(encoding="utf-8")
    return path.name + "'" in text or f"'{path.stem.removeprefix('test_')}'" in text


def defines(path, name):
    form = rf"def test_{name}\(" if path.suffix == ".py" else rf"cmocka_unit_test\w*\((test_)?{name}[,)]"
    return re.search(form, path.read_text(encoding="utf-8"))


def findings(page):
    rows = page[page.index("| Party | Cannot | Tests |"):].split("\n\n")[0].splitlines()[2:]
    if not rows:
        yield "the table has no promises"
    for row in rows:
        _, promise, tests = (cell.strip() for cell in row.strip("|").split("|"))
        links = re.findall(r"\[(.+?)\]\((.+?)\)", tests)
        if not links:
            yield f"no test shows the promise: {promise}"
        for name, target in links:
            file = "tests/" + target
            if not (ROOT / file).is_file() or not defines(ROOT / file, name.replace(" ", "_")):
                yield f"{file} has no test '{name}'"
            elif not is_registered(ROOT / file):
                yield f"the suite does not run {file}"


if __name__ == "__main__":
    sys.exit("\n".join(findings((ROOT / "tests/PROMISES.md").read_text(encoding="utf-8"))) or 0)
