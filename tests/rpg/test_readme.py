"""Runs the commands of the example's README in a copy of the repository, on free ports, and then ESLint.

usage: test_readme.py GLOBALSTATE FOLDER
"""
import json, os, re, shutil, signal, subprocess, sys, tempfile
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parents[1] / "docs"))
import example
from answers import fits_text
from pages import steps
from support import npm, ports
from support.cluster import clean_environment

PROGRAM, FOLDER = (Path(word).resolve() for word in sys.argv[1:3])
PORT = ports.free_port(23)


def run(commands):
    done = subprocess.run(["bash", "-ec", commands], cwd=FOLDER, text=True, stdin=subprocess.DEVNULL,
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                          env={**clean_environment(), "UP_PROGRAM": str(PROGRAM), "UP_FIRST_PORT": str(PORT)})
    assert done.returncode == 0, f"{commands}\nended with {done.returncode}:\n{done.stdout}"
    return done.stdout


def clean_up():
    run("examples/rpg/stop.sh")
    shutil.rmtree(FOLDER / "var", ignore_errors=True)


def check_a_copy(game):
    """A copy outside the repository applies its own backend. It includes the build, which is slow to repeat."""
    with tempfile.TemporaryDirectory() as temporary:
        copy = shutil.copytree(game, Path(temporary, "my game"), ignore=shutil.ignore_patterns("node_modules"))
        (copy / "node_modules").symlink_to(game / "node_modules")
        shop = copy / "backend/data/shop.csv"
        shop.write_text(shop.read_text().replace("wood,5,", "wood,6,"))
        assert "set GLOBALSTATE_REPO" in run(f"cd '{copy}'; ! ./start.sh")
        output = run(f"export GLOBALSTATE_REPO=$PWD; cd '{copy}'; ./start.sh\n"
                     "printf 'login Ada\\nshop\\n' | ./play.sh; ./stop.sh")
        assert "wood: 6 gold" in output, output


def check_annotations(game):
    """Each action names its own classes, which the build has generated where the editor looks for them."""
    library, = json.loads((game / ".luarc.json").read_text())["workspace.library"]
    declared = set(re.findall(r"---@(?:class|alias) (\w+)", (game / library / "schema.lua").read_text()))
    for path in game.glob("backend/actions/*.lua"):
        source, name = path.read_text(), path.stem.title().replace("_", "")
        wanted = ["Context", *[name + "Args"] * ("run(ctx, args)" in source),
                  *[name + "Result"] * ("result" in json.loads(path.with_suffix(".json").read_text()))]
        assert re.findall(r"---@(?:param \w+|return) (\w+)", source) == wanted and declared >= set(wanted), path


def main():
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
    game = example.build(PROGRAM, FOLDER)
    assert not os.path.islink(game / "node_modules/globalstate"), "the client library is not installed as a package"
    check_annotations(game)
    blocks = list(steps((game / "README.md").read_text()))
    assert blocks
    clean_up()
    try:
        for line, _, commands, promised in blocks:
            output = run(commands)
            assert "Error:" not in output and (promised is None or fits_text(promised[2], output)), \
                f"README.md:{line} prints:\n{output}"
        assert run("examples/rpg/stop.sh") == "nothing was running\n"
        check_a_copy(game)
    finally:
        clean_up()
    npm.run(str(game), "npm", "run", "lint")


if __name__ == "__main__":
    main()
