"""The TypeScript client, packed and installed as a game would: its types, what it does without answers, and its example
before a region that is killed, before another one, and when both are there again.

usage: test_typescript.py GLOBALSTATE SOURCES OPENAPI.json FOLDER
"""
import glob, json, os, pathlib, re, shutil, subprocess, sys, tempfile, unittest

HERE = os.path.dirname(os.path.abspath(__file__))
from support.cluster import REGIONS, Cluster, wait_for
from support.http_client import token
from support.listener import events_of
from support import chromium
from support import npm

PROGRAM, SOURCES, DOCUMENT, FOLDER = map(os.path.abspath, sys.argv[1:5])
del sys.argv[1:5]
PACKAGE, GAME = os.path.join(FOLDER, "package"), os.path.join(FOLDER, "game")
TSC = ["--strict", "--exactOptionalPropertyTypes", "--noUncheckedIndexedAccess", "--target", "es2022",
       "--module", "nodenext", "--moduleResolution", "nodenext", "--types", "node", "--skipDefaultLibCheck"]
EU, US = REGIONS[:2]


def readme_block(language):
    return re.search(f"```{language}\n(.*?)```", pathlib.Path(SOURCES, "README.md").read_text(), re.DOTALL)[1]


def make():
    """The package, as npm packs it; and a game that has installed it, and compiles."""
    shutil.rmtree(os.path.join(PACKAGE, "src"), ignore_errors=True)
    shutil.copytree(os.path.join(SOURCES, "src"), os.path.join(PACKAGE, "src"))
    npm.install(SOURCES, PACKAGE, "tsconfig.json", "README.md", "eslint.config.js", "example.ts")
    shutil.rmtree(os.path.join(PACKAGE, "dist"), ignore_errors=True)
    shutil.rmtree(GAME, ignore_errors=True)
    shutil.copytree(os.path.join(HERE, "typescript"), GAME)
    shutil.copy(os.path.join(SOURCES, "example.ts"), GAME)
    shutil.copyfile(DOCUMENT, os.path.join(GAME, "openapi.json"))
    pathlib.Path(GAME, "readme.ts").write_text(readme_block("ts"))
    npm.run(PACKAGE, "npm", "pack", "--pack-destination", GAME)
    npm.run(GAME, "npm", "install", "--offline", "--no-fund", "--no-audit", *glob.glob(os.path.join(GAME, "*.tgz")))
    for tool in ("ws", "@types"):
        os.symlink(os.path.join(PACKAGE, "node_modules", tool), os.path.join(GAME, "node_modules", tool))
    tools = os.path.join(PACKAGE, "node_modules", ".bin")
    npm.run(GAME, os.path.join(tools, "openapi-typescript"), DOCUMENT, "-o", "api.ts")
    npm.run(GAME, os.path.join(tools, "tsc"), *TSC, *sorted(glob.glob(os.path.join(GAME, "*.ts"))))


class Program:
    """A program of the game, and what it says."""

    def __init__(self, test, *command, **settings):
        self.lines = []
        self.process = subprocess.Popen(["node", *command], cwd=GAME, text=True, env={**os.environ, **settings},
                                        stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
        test.addCleanup(self.end)

    def end(self):
        self.process.kill()
        self.process.wait()
        self.process.stdin.close()
        self.process.stdout.close()

    def until(self, wanted):
        """Reads lines up to the first for which `wanted` holds."""
        for line in self.process.stdout:
            self.lines.append(line.rstrip("\n"))
            if wanted(self.lines[-1]):
                return self.lines[-1]
        raise AssertionError("it has ended:\n" + "\n".join(self.lines[-30:]))


class Mocked(unittest.TestCase):
    def test_without_nodes(self):
        done = subprocess.run(["node", "--test", "retries.js", "live.js", "calls.js", "sockets.js"], cwd=GAME,
                              capture_output=True, text=True)
        self.assertEqual(done.returncode, 0, done.stdout[-6000:] + done.stderr)


class Package(unittest.TestCase):
    def test_eslint(self):
        npm.run(PACKAGE, "npm", "run", "lint")

    def test_generated_types_are_current(self):
        folder = self.enterContext(tempfile.TemporaryDirectory())
        subprocess.run([sys.executable, os.path.join(SOURCES, "generate.py"), DOCUMENT, folder], check=True)
        for made in pathlib.Path(folder).iterdir():
            texts = [re.sub(r"/\*\*.*\*/", "", path.read_text())
                     for path in (made, pathlib.Path(SOURCES, "src", "generated", made.name))]
            self.assertEqual(*texts, "run ninja -C build reference")

    def test_install_from_git(self):
        """The repository holds the files that npm reads. The project need not be a git checkout."""
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        root, repository, game = pathlib.Path(SOURCES).parents[1], folder / "repository", folder / "game"
        shutil.copytree(SOURCES, repository / "clients" / "typescript",
                        ignore=shutil.ignore_patterns("node_modules", "dist"))
        for name in ("package.json", ".gitignore"):
            shutil.copy(root / name, repository)
        for words in (["init"], ["add", "."], ["commit", "--no-gpg-sign", "--message", "Test"]):
            npm.run(repository, "git", "-c", "user.name=test", "-c", "user.email=test@example.org", *words)
        game.mkdir()
        (game / "package.json").write_text('{"type": "module"}')
        npm.run(game, "npm", "install", "--prefer-offline", "--no-fund", "--no-audit", f"git+file://{repository}")
        npm.run(game, "node", "--input-type=module", "--eval", 'import { GlobalState, op } from "globalstate";')
        installed = game / "node_modules" / "globalstate"
        outer, inner = (json.loads((path / "package.json").read_text()) for path in (installed, pathlib.Path(SOURCES)))
        self.assertTrue((installed / outer["types"]).exists())
        self.assertEqual(*((each["version"], each["devDependencies"]["typescript"]) for each in (outer, inner)))


def addresses(*nodes):
    return [{"url": f"http://127.0.0.1:{node.http_port}", "stream": f"ws://127.0.0.1:{node.http_port}/stream"}
            for node in nodes]


@unittest.skipUnless(chromium.find(), "no Chromium here")
class Browser(unittest.TestCase):
    def test_node_without_web_sockets(self):
        site = self.enterContext(chromium.site(os.path.join(GAME, "node_modules", "globalstate", "dist")))
        node = self.enterContext(Cluster(PROGRAM, regions=(EU,), GS_CORS_ORIGINS=site.url, STREAM_ADDR="off"))[EU]
        site.settings = {"regions": [f"http://127.0.0.1:{node.http_port}"], "playerToken": token("ada", scope="player")}
        self.enterContext(chromium.browse(site.url))
        self.assertRegex(site.told.get(timeout=120)["error"], "unknown_route: .* serves no WebSocket")

    def test_page(self):
        """A page works with a player token, then writes and listens, and resumes after its node was killed."""
        site = self.enterContext(chromium.site(os.path.join(GAME, "node_modules", "globalstate", "dist")))
        cluster = self.enterContext(Cluster(PROGRAM, regions=(EU,), GS_CORS_ORIGINS=site.url))
        site.settings = {"regions": [addresses(cluster[EU])[0]["url"]], "token": token(),
                         "playerToken": token("ada", scope="player")}
        schema = {"access": {"read": ["id"], "write": {"/theme": {"who": ["id"], "ops": ["set"]}}}}
        wait_for("the schema is accepted", lambda: cluster[EU].call("PUT", "/schema/hero", schema).status == 200)
        cluster[EU].call("PUT", "/state/hero/ada", {"name": "Ada"})
        self.enterContext(chromium.browse(site.url))
        self.assertEqual(site.told.get(timeout=120),
                         {"name": "Ada", "theme": str(2 ** 60 + 1), "conflicts": [], "other": "forbidden",
                          "id": "pl_fdee430d40bd57deeac186cd9790033d"})
        told = [site.told.get(timeout=60), site.told.get(timeout=20)]
        self.assertIn({"aggregateId": "ada", "state": {"gold": 5}, "merged": 1}, told)
        self.assertIn({"etag": True, "causalToken": True}, told)
        cluster[EU].kill()
        self.assertIn("lost", site.told.get(timeout=20))
        cluster[EU].start()
        cluster[EU].call("PATCH", "/state/player/bob", {"ops": [{"op": "increment", "path": "/gold", "by": 1}]})
        while "lost" in (told := site.told.get(timeout=30)):
            pass
        self.assertEqual(told, {"aggregateId": "bob", "state": {"gold": 1}, "merged": 1})


class Played(unittest.TestCase):
    def setUp(self):
        self.cluster = self.enterContext(Cluster(PROGRAM, regions=(EU, US)))
        self.eu, self.us = self.cluster[EU], self.cluster[US]
        self.cluster.wait_linked()
        once = {"ops": [{"op": "increment", "path": "/n", "by": 1, "once": "1"}]}
        wait_for("each region knows that the other reads names", lambda: all(
            node.call("PATCH", "/state/test/once", once).status == 200 for node in self.cluster))

    def regions(self, *nodes):
        return json.dumps(addresses(*nodes))

    def example(self, *nodes):
        return Program(self, "example.js", REGIONS=self.regions(*nodes), TOKEN=token())

    def test_readme(self):
        """The program also has to exit by itself. Its live query may print later than the README shows."""
        done = subprocess.run(["node", "readme.js"], cwd=GAME, capture_output=True, text=True, timeout=120,
                              env={**os.environ, "REGIONS": self.regions(self.eu), "TOKEN": token(), "NO_COLOR": "1"})
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertCountEqual(done.stdout.splitlines(), readme_block("text").splitlines())

    def test_restart(self):
        """Each battle counts once, although the only region is killed in the middle of them."""
        game = self.example(self.eu)
        for battle in (5, 15):
            game.until(lambda line: line.startswith(f"battle {battle} "))
            self.eu.kill()
            self.eu.start()
        self.assertIn("300", game.until(lambda line: line.startswith("ada ends with")))
        self.assertEqual(game.process.wait(20), 0)
        told = [line for line in game.lines if line.startswith("ada has")]
        self.assertEqual(sum(line.count("battle.won") for line in told), 30, game.lines)
        self.assertEqual(self.eu.state("player/ada"), {"gold": 300, "wins": 30})

    def test_other_region(self):
        """The near region ends for good; the far one shows what was written there, and goes on."""
        game = self.example(self.eu, self.us)
        game.until(lambda line: line.startswith("battle 10 "))
        self.eu.stop()
        self.assertIn("300", game.until(lambda line: line.startswith("ada ends with")))
        self.assertEqual(game.process.wait(20), 0)
        gold = [int(line.split()[-1]) for line in game.lines if line.startswith("battle")]
        self.assertEqual(gold, list(range(10, 310, 10)))
        told = [line for line in game.lines if line.startswith("ada has")]
        self.assertEqual(sum(line.count("battle.won") for line in told), 30, game.lines)

    def listen(self, *nodes, **subscribe):
        return Program(self, "listener.js", self.regions(*nodes), token(), json.dumps(subscribe))

    def test_every_change(self):
        """With regions that fall and come back, each event is told once, and the states are those of the region."""
        bodies = [{"ops": [{"op": "increment", "path": "/n", "by": 1}]},
                  {"ops": [{"op": "set", "path": "/last", "value": "x" * 100}]}]
        for content in ("state", "changes"):
            listener = self.listen(self.eu, self.us, aggregates=[{"type": content, "id": "*"}], content=content)
            listener.until(lambda line: "snapshot" in line)
            written = 0
            for turn in range(6):
                for node in filter(lambda node: node.alive(), self.cluster):
                    for name in "abc":
                        answer = node.call("PATCH", f"/state/{content}/{name}", bodies[turn % 2])
                        self.assertEqual(answer.status, 200, answer)
                        written += 1
                if turn % 2 == 0:
                    (self.eu, self.us)[turn // 2 % 2].kill()
                else:
                    for node in self.cluster:
                        if not node.alive():
                            node.start()
                    self.cluster.wait_linked()
            self.cluster.wait_converged()
            self.eu.call("PATCH", f"/state/{content}/end", bodies[0])
            listener.until(lambda line: '"aggregateId":"end"' in line)
            listener.process.stdin.write("stop\n")
            listener.process.stdin.flush()
            last = json.loads(listener.until(lambda line: line.startswith('{"states"')))
            self.check(content, [json.loads(line) for line in listener.lines], written + 1)
            if content == "state":
                expected = {name: state for name, (_, _, state) in self.eu.states("state").items()}
                self.assertEqual(last["states"], expected)

    def check(self, content, messages, written):
        self.assertTrue(any("lost" in message for message in messages))
        events = [event["eventId"] for message in messages if "change" in message
                  for event in message["change"]["events"]]
        wanted = [event for name, log in events_of(self.eu).items() if name.startswith(content + "/") for event in log]
        self.assertEqual(len(wanted), written)
        self.assertEqual(sorted(events), sorted(wanted))

    def test_refused(self):
        listener = Program(self, "listener.js", self.regions(self.eu), token(scope="events:write"),
                           json.dumps({"aggregates": [{"type": "player", "id": "*"}]}))
        self.assertIn("forbidden", listener.until(lambda line: "error" in line))
        listener.process.stdin.close()
        self.assertEqual(listener.process.wait(20), 0)


if __name__ == "__main__":
    make()
    unittest.main(verbosity=2)
