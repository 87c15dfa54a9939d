"""Starts the example game with its own script, plays it in Chromium, and tests its server on a set clock.

usage: test_market.py GLOBALSTATE ROOT FOLDER [--sources]

The game is built in a copy in FOLDER. Screenshots go to FOLDER/shots. With --sources, the game is only type-checked and
linted.
"""
import os, shutil, socket, subprocess, sys, tempfile, time

HERE = os.path.dirname(os.path.abspath(__file__))
from support import npm, ports

PROGRAM, ROOT, FOLDER = map(os.path.abspath, sys.argv[1:4])
GAME = os.path.join(FOLDER, "examples", "market")
PORTS = 10


def copy_sources():
    """Preserves only the installed packages of an earlier run."""
    for folder in ("examples/market", "clients/typescript"):
        target = os.path.join(FOLDER, folder)
        for name in os.listdir(target) if os.path.isdir(target) else []:
            if name != "node_modules":
                shutil.rmtree(os.path.join(target, name), ignore_errors=True)
        shutil.copytree(os.path.join(ROOT, folder), target, dirs_exist_ok=True,
                        ignore=shutil.ignore_patterns("node_modules", "dist"))
    for name in ("play.mjs", "server.mjs", "waits.mjs"):
        shutil.copy(os.path.join(HERE, name), GAME)


def write_clock():
    """Returns a script that moves JavaScript's clock to noon, so that no day or week ends during the test."""
    path, offset = os.path.join(GAME, "noon.cjs"), 1000 * (43200 - int(time.time()) % 86400)
    with open(path, "w") as file:
        file.write(f"{{ const now = Date.now; Date.now = () => now() + {offset}; }}\n")
    return path


def play_in_browser(data):
    port = ports.free_port(PORTS)
    command = [os.path.join(GAME, "start.sh"), "--port", str(port), "--no-bots"]
    settings = {"GLOBALSTATE": PROGRAM, "TMPDIR": data, "NODE_OPTIONS": f'--require "{write_clock()}"'}
    with subprocess.Popen(command, env={**os.environ, **settings}, text=True,
                          stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT) as game:
        try:
            for line in game.stdout:
                print(line.split("#token=")[0].rstrip())
                if line.startswith(f"Play at http://127.0.0.1:{port}/"):
                    break
            else:
                sys.exit("the game did not start")
            npm.run(GAME, "node", "play.mjs", f"http://127.0.0.1:{port}/", os.path.join(FOLDER, "shots"))
        finally:
            game.terminate()
            errors = game.stdout.read()
            print(errors, end="")
    assert game.returncode == 0 and errors == "", "the game logged an error, or did not stop cleanly"
    assert not [name for name in os.listdir(data) if name.startswith("market-")], "the data was not deleted"
    for each in range(port, port + PORTS):
        with socket.socket() as probe:
            assert probe.connect_ex(("127.0.0.1", each)) != 0, f"port {each} is still open"


def test_busy_port():
    """If a node cannot start, the game stops and prints the node's error."""
    port = ports.free_port(PORTS)
    with socket.create_server(("127.0.0.1", port + 9)):
        done = subprocess.run(["node", "dist/local/main.js", "--program", PROGRAM, "--port", str(port)], cwd=GAME,
                              capture_output=True, text=True)
    assert done.returncode == 1 and "ap-south has exited" in done.stderr and str(port + 9) in done.stderr, done


def main():
    if os.path.exists(npm.CERTIFICATES):
        os.environ.setdefault("NODE_EXTRA_CA_CERTS", npm.CERTIFICATES)
    copy_sources()
    if sys.argv[4:] == ["--sources"]:
        npm.add_addresses(os.path.join(GAME, "package-lock.json"))
        for command in (["ci", "--ignore-scripts"], ["run", "build"], ["run", "lint"]):
            npm.run(GAME, "npm", *command)
        return
    with tempfile.TemporaryDirectory() as data:
        play_in_browser(data)
    test_busy_port()
    npm.run(GAME, "node", "server.mjs", PROGRAM, str(ports.free_port(PORTS)))


if __name__ == "__main__":
    main()
