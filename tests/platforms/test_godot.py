"""The Godot add-on and its example, in the real engine.

usage: test_godot.py GLOBALSTATE [CASE...]     for example: ... Example.test_window

TEST_GODOT_CASES limits the conformance suite to the cases that it names, such as LiveQueries.
TEST_GODOT_SCREENSHOT names a file that receives the picture of the example's window."""
import contextlib
import os
import re
import subprocess
import sys
import tempfile
import time
import unittest
from pathlib import Path

from platforms import godot_cases, godot_engine, host
from platforms.host import ROOT
from support.cluster import REGIONS, Cluster
from support.http_client import token
from support.players import player, put_schema, succeed
from support.waits import wait_for

sys.path.append(str(ROOT / "tests/rpg"))
from world import World  # noqa: E402

PROGRAM = os.path.abspath(sys.argv.pop(1))
PATIENCE = 120
CLOCK_SKEW = 60  # The node accepts a token for this many seconds after its expiry.
ACTIONS = {
    "echo": "return args",
    "item": 'return "item_" .. args.n',
    "count": """local n = (ctx.read("open", ctx.player) or {n = 0}).n
                ctx.change("open", ctx.player, {{op = "increment", path = "/n", by = 1}})
                return n + 1"""}
# The engine reports the coroutines that are still waiting when it exits, and Xvfb has no vertical synchronization.
HARMLESS = re.compile(r"ObjectDB instances leaked at exit|resources still in use at exit|Could not set V-Sync mode")


class EngineCase(unittest.TestCase):
    project = None

    def assert_no_errors(self, output):
        errors = [line for line in output.splitlines() if re.match(r"[A-Z ]*(ERROR|WARNING)", line)]
        self.assertEqual([line for line in errors if not HARMLESS.search(line)], [], output[-4000:])

    def play(self, script, **environment):
        try:
            done = subprocess.run([*self.project.command, "--headless", "--script", script], timeout=PATIENCE,
                                  env={**os.environ, **environment}, capture_output=True, text=True, check=True)
        except subprocess.TimeoutExpired as error:  # The engine keeps running after an error in a script.
            self.fail(f"{script} has not ended: {(error.stderr or b'').decode(errors='replace')[-4000:]}")
        self.assert_no_errors(done.stderr)
        return done.stdout


class Scripts(EngineCase):
    def test_no_script_has_a_warning(self):
        scripts = [f"res://{path.relative_to(self.project.folder)}" for path in self.project.folder.rglob("*.gd")]
        self.assertCountEqual(self.play("compile.gd").split(), scripts)

    def test_untyped_declaration_in_the_add_on_fails(self):
        path = self.project.folder / "addons/globalstate/untyped.gd"
        self.addCleanup(path.unlink)
        path.write_text("var gold = 1\n", encoding="utf-8")
        self.assertRaisesRegex(AssertionError, "has no static type", self.play, "compile.gd")


class CarelessUse(EngineCase):
    """Has one case for each function in godot/careless.gd whose name begins with test_."""

    @classmethod
    def setUpClass(cls):
        cls.node = cls.enterClassContext(Cluster(PROGRAM, regions=REGIONS[:1]))[REGIONS[0]]
        put_schema(cls.node, "open", {"access": {"read": ["*"]}})
        for name, body in ACTIONS.items():
            source = f"function run(ctx, args) -- strict: accept\n{body} end"
            succeed(cls.node.call("PUT", f"/actions/{name}", {"players": True, "source": source}))

    def run_in_engine(self):
        name, settings = self._testMethodName, self.project.folder / "project.godot"
        if "on_the_web" in name:
            text = settings.read_text("utf-8")
            self.addCleanup(settings.write_text, text, "utf-8")
            settings.write_text(f'_custom_features="web"\n{text}[audio]\ndriver/mix_rate.web=44100\n', "utf-8")
        output = self.play("careless.gd", CASE=name, URL=f"http://127.0.0.1:{self.node.http_port}", TOKEN=player(name),
                           ADMIN=token(), EXPIRING=player(name, exp=int(time.time()) - CLOCK_SKEW + 8))
        self.assertRegex(output, r"^[1-9]\d* checks were made")


for case in re.findall(r"^func (test_\w+)", (ROOT / "tests/platforms/godot/careless.gd").read_text("utf-8"), re.M):
    setattr(CarelessUse, case, CarelessUse.run_in_engine)


class Example(EngineCase):
    @classmethod
    def setUpClass(cls):
        cluster = cls.enterClassContext(Cluster(PROGRAM, regions=REGIONS[:2]))
        cls.world, cls.far = World.of(cluster), cluster[REGIONS[1]]
        cls.world.install()

    def shop(self, *command, **environment):
        """The game buys iron. Then the same player buys wood on another device, in another region."""
        login, output = player(self.id()), self.project.folder.with_name("shop.txt")
        environment.update(RPG_URLS=",".join(map(self.world.url, self.world.regions)), RPG_TOKEN=login, LAST_GOLD="185")
        with open(output, "w", encoding="utf-8") as file:
            game = subprocess.Popen([*command, "--script", "play_shop.gd"], stdout=file, stderr=file,
                                    env={**os.environ, **environment})
        self.addCleanup(game.wait)
        self.addCleanup(game.kill)
        wait_for("the purchase", lambda: re.search("190 gold|SCRIPT ERROR", output.read_text("utf-8")), PATIENCE)
        self.assert_no_errors(output.read_text("utf-8"))
        self.world.replicate()
        succeed(self.far.call("POST", "/actions/buy", {"offer": "wood"}, {"Authorization": "Bearer " + login}))
        self.assertEqual(game.wait(PATIENCE), 0)
        text = output.read_text("utf-8")
        self.assert_no_errors(text)
        self.assertEqual(list(dict.fromkeys(re.findall(r"^Ada: (\d+) gold", text, re.M))), ["200", "190", "185"])
        self.assertIn("Ada: 185 gold | Bag: 1 iron, 1 wood | You have bought iron.", text)

    def test_headless(self):
        self.shop(*self.project.command, "--headless")

    def test_window(self):
        server = self.enterContext(subprocess.Popen(["Xvfb", "-displayfd", "1", "-nolisten", "tcp"], text=True,
                                                    stdout=subprocess.PIPE, stderr=subprocess.DEVNULL))
        self.addCleanup(server.terminate)
        picture = Path(os.environ.get("TEST_GODOT_SCREENSHOT") or self.project.folder.with_name("shop.png")).resolve()
        self.shop(*self.project.command, "--display-driver", "x11", DISPLAY=":" + server.stdout.readline().strip(),
                  SCREENSHOT=str(picture))
        self.assertGreater(picture.stat().st_size, 5000, "an empty window would compress better")


class Conformance(EngineCase):
    def test_applicable_cases(self):
        errors = self.project.folder.with_name("errors.txt")
        cases = os.environ.get("TEST_GODOT_CASES", "").split() or godot_cases.applicable()
        driver = self.project.launcher("driver.gd", errors)
        status = subprocess.call([sys.executable, godot_cases.SUITE / "test_clients.py", PROGRAM, driver, *cases])
        self.assertNotIn("SCRIPT ERROR", errors.read_text("utf-8"))  # The engine itself reports broken connections.
        self.assertEqual(status, 0)


if __name__ == "__main__":
    host.require(godot_engine.SYSTEM, "dpkg-deb", "haproxy", "Xvfb")
    with contextlib.ExitStack() as resources:
        libraries = godot_engine.install(resources.enter_context(host.cache("godot")))
        folder = Path(resources.enter_context(tempfile.TemporaryDirectory(prefix="gs-godot-")))
        EngineCase.project = godot_engine.Project(libraries, folder)
        unittest.main()
