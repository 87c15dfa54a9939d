"""The Go client: its linters, its Go tests against a real region, and the example of its README as a separate module.

usage: test_go.py GLOBALSTATE FOLDER [--race] [TEST...]

FOLDER holds the build caches. gorilla/websocket comes from Debian's sources, so no module proxy is needed.
"""
import os, re, shutil, subprocess, sys, unittest

HERE = os.path.dirname(os.path.abspath(__file__))
from support.cluster import REGIONS, Cluster
from support.http_client import token

PROGRAM, FOLDER = map(os.path.abspath, sys.argv[1:3])
RACE = ["-race"] if "--race" in sys.argv else []
MODULE = os.path.normpath(os.path.join(HERE, "..", "..", "clients", "go"))
DRIVER = os.path.normpath(os.path.join(HERE, "..", "conformance", "clients", "drivers", "go"))
GAME = os.path.join(FOLDER, "game")
WEBSOCKET = "github.com/gorilla/websocket"
PACKAGES = ["globalstate/...", "driver", "game"]
ENVIRONMENT = {
    **os.environ, "GOPROXY": "off", "GOFLAGS": "-buildvcs=false", "GOPATH": os.path.join(FOLDER, "path"),
    "GOCACHE": os.path.join(FOLDER, "cache"), "STATICCHECK_CACHE": os.path.join(FOLDER, "staticcheck"),
    "GOWORK": "off", "GOGC": "400",
}


def run(*command, **settings):
    done = subprocess.run(command, cwd=GAME, env={**ENVIRONMENT, **settings}, stdin=subprocess.DEVNULL, text=True,
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT, check=False)
    assert done.returncode == 0, f"{' '.join(command)} failed:\n{done.stdout}"
    return done.stdout


def readme_block(language):
    with open(os.path.join(MODULE, "README.md"), encoding="utf-8") as file:
        return re.search(rf"```{language}\n(.*?)```", file.read(), re.DOTALL).group(1)


def setUpModule():
    """Makes the README's example a module that depends on the client and, for the linters, on the driver."""
    shutil.rmtree(GAME, ignore_errors=True)
    os.makedirs(GAME)
    with open(os.path.join(GAME, "main.go"), "w", encoding="utf-8") as file:
        file.write(readme_block("go"))
    run("go", "mod", "init", "game")
    run("go", "mod", "edit", "-replace", f"globalstate={MODULE}", "-replace", f"driver={DRIVER}",
        "-replace", f"{WEBSOCKET}=/usr/share/gocode/src/{WEBSOCKET}")
    run("go", "mod", "tidy")
    run("go", "mod", "edit", "-require", "driver@v0.0.0", "-require", "globalstate@v0.0.0",
        "-require", f"{WEBSOCKET}@v1.5.3")


def run_with_region(*command):
    with Cluster(PROGRAM, regions=REGIONS[:1]) as cluster:
        node = cluster[REGIONS[0]]
        return run(*command, GS_URL=f"http://127.0.0.1:{node.http_port}", GS_TOKEN=token(),
                   GS_STREAM=f"ws://127.0.0.1:{node.http_port}/stream")


class Go(unittest.TestCase):
    def test_gofmt(self):
        self.assertEqual(run("gofmt", "-d", MODULE, DRIVER, GAME), "")

    def test_vet(self):
        self.assertEqual(run("go", "vet", *PACKAGES), "")

    def test_staticcheck(self):
        self.assertEqual(run("go-staticcheck", *PACKAGES), "")

    def test_module(self):
        output = run_with_region("go", "test", *RACE, "-v", "-vet=off", "-count=1", "-timeout=5m", "globalstate")
        self.assertIn("--- PASS: TestConcurrentUse/websocket", output)
        self.assertNotIn("--- SKIP", output)

    def test_readme(self):
        run("go", "build", *RACE, "-o", "example", ".")
        self.assertEqual(run_with_region(os.path.join(GAME, "example")), readme_block("text"))


if __name__ == "__main__":
    unittest.main(argv=[sys.argv[0], *(word for word in sys.argv[3:] if word != "--race")], verbosity=2)
