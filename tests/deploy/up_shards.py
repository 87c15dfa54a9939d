"""deploy/up.sh --shards and down.sh, in a copy of deploy/ whose path has spaces. The copy uses the given program.

usage: up_shards.py GLOBALSTATE"""
import contextlib, os, pathlib, shutil, signal, socket, subprocess, sys, tempfile, unittest

ROOT = pathlib.Path(__file__).resolve().parents[2]
from support.cluster import REGIONS, Client, clean_environment, free_port, wait_for
from support.shard_cluster import PATIENCE, id_in
from support.websocket import Refused, WebSocket

PROGRAM = os.path.abspath(sys.argv.pop(1))
FIRST, PORTS = free_port(150), 150
ONE = {"ops": [{"op": "increment", "path": "/gold", "by": 1}]}
signal.signal(signal.SIGTERM, lambda *_: signal.raise_signal(signal.SIGINT))


def is_listening(port):
    with socket.socket() as probe:
        return probe.connect_ex(("127.0.0.1", port)) == 0


class UpWithShards(unittest.TestCase):
    def run(self, result=None):
        with tempfile.TemporaryDirectory(prefix="up shards ") as folder:
            self.root = pathlib.Path(folder).resolve()
            self.cluster = self.root / "var/cluster"
            shutil.copytree(ROOT / "deploy", self.root / "deploy")
            for link, target in (("build/node/cli/globalstate", PROGRAM), ("bin/meson", shutil.which("true"))):
                (self.root / link).parent.mkdir(parents=True)
                (self.root / link).symlink_to(target)
            try:
                return super().run(result)
            finally:
                self.script("down.sh")
                with contextlib.suppress(FileNotFoundError):
                    shutil.rmtree((self.cluster / "postgres/place").read_text().strip())

    def script(self, name, *arguments, status=0, **settings):
        environment = {**clean_environment(), "PATH": f"{self.root}/bin:{os.environ['PATH']}", **settings,
                       "UP_FIRST_PORT": str(FIRST)}
        done = subprocess.run([self.root / "deploy" / name, *arguments], env=environment, cwd="/", text=True,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
        self.assertEqual(done.returncode, status, done.stdout)
        return done.stdout

    def call(self, port, *request):
        def attempt():
            with contextlib.suppress(ConnectionError, EOFError), \
                    contextlib.closing(Client(port, self.token(), PATIENCE)) as client:
                response = client.call(*request)
                return response.status < 500 and response
        return wait_for(f"a response on port {port}", attempt, PATIENCE)

    def listen(self, port, path):
        with contextlib.suppress(Refused):
            return WebSocket(port, self.token(), path, timeout=PATIENCE)

    def token(self):
        return (self.cluster / "token").read_text().strip()

    def pids(self):
        return {str(path.relative_to(self.cluster)): int(path.read_text())
                for region in REGIONS for path in (self.cluster / region).rglob("*pid")}

    def check_replication(self, shards):
        for shard in range(shards):
            path = "/state/player/" + id_in(shard, shards)
            response = self.call(FIRST, "PATCH", path, ONE, {"Idempotency-Key": "one"})
            self.assertEqual((response.status, response.headers["shard"]), (200, f"{shard}/{shards}"))
            wait_for("replication", lambda: self.call(FIRST + 20, "GET", path).json.get("state") == {"gold": 1},
                     PATIENCE)

    def check_down(self):
        self.script("down.sh")
        self.assertEqual([port for port in range(FIRST, FIRST + PORTS) if is_listening(port)], [])

    def test_three_shards(self):
        for arguments in (["--shards"], ["--shards", "5"], ["--shards", "--tls"]):
            self.assertIn("2, 3 or 4", self.script("up.sh", *arguments, status=2))
        output = self.script("up.sh", "--shards", "3", GS_SHARD="5/6", GS_RATE_SUBJECT="54321")
        self.assertFalse((self.cluster / "replayed").exists())
        for number, region in enumerate(REGIONS):
            for shard in range(3):
                response = self.call(FIRST + 10 * number + 30 * (shard + 1), "GET", "/health")
                self.assertEqual((response.json["region"], response.headers["shard"]), (region, f"{shard}/3"))
        self.assertEqual(len({path.read_text() for path in self.cluster.rglob("key")}), 9)
        self.check_replication(3)
        with wait_for("a stream", lambda: self.listen(FIRST, "/stream?shard=2"), PATIENCE) as listener:
            listener.subscribe("s", "player/" + id_in(2, 3))
            self.assertEqual(listener.receive()["snapshot"]["items"][0]["state"], {"gold": 1})
        lines = output[output.index("    TOKEN="):output.index("Stop:")]
        wait_for("the printed commands write", lambda: '"eventType":"player.won"' in subprocess.check_output(
            ["bash", "-ec", lines], text=True, stderr=subprocess.DEVNULL, env={"PATH": os.environ["PATH"]}))

        before, killed = self.pids(), {"us-east/shard-1/pid", "ap-south/proxy.pid"}
        self.assertIn(b"GS_RATE_SUBJECT=54321\0", pathlib.Path(f"/proc/{before['eu-west/shard-0/pid']}/environ")
                      .read_bytes())
        for name in killed:
            os.killpg(before[name], signal.SIGKILL)
        wait_for("both have ended", lambda: not is_listening(FIRST + 70) and not is_listening(FIRST + 20))
        self.script("up.sh")
        self.assertEqual({name for name, pid in self.pids().items() if pid != before[name]}, killed)
        self.check_replication(3)
        self.assertIn("has 3 shards, not 2", self.script("up.sh", "--shards", "2", status=1))
        self.check_down()

    def write_players(self):
        for shard in range(4):
            self.call(FIRST + 10, "PATCH", "/state/veteran/" + id_in(shard, 4), ONE, {"Idempotency-Key": f"v{shard}"})

    def check_players(self, shards):
        self.write_players()
        for shard in range(4):
            response = self.call(FIRST + 10, "GET", "/state/veteran/" + id_in(shard, 4))
            self.assertEqual((response.json["state"], response.headers["shard"]),
                             ({"gold": 1}, f"{shard % shards}/{shards}"))
            self.assertEqual(self.call(FIRST, "GET", "/state/veteran/" + id_in(shard, 4)).json["state"], {"gold": 1})

    def interrupt_split(self, shards, step):
        """Runs up.sh with a program that fails at this step of the second region."""
        program = self.root / "failing"
        program.write_text(f'#!/bin/sh\n[ "$2 $GS_REGION" != "{step} us-east" ] && exec "{PROGRAM}" "$@"\n')
        program.chmod(0o755)
        self.assertIn("see the message", self.script("up.sh", "--shards", shards, status=1, UP_PROGRAM=str(program)))

    def test_a_cluster_is_split_twice_despite_interruptions(self):
        self.script("up.sh", "--no-demo")
        self.write_players()
        self.assertIn("needs a stopped cluster", self.script("up.sh", "--shards", "2", status=1))
        for shards in ("2", "4"):
            self.script("down.sh")
            self.interrupt_split(shards, "--seal")
            self.interrupt_split(shards, "--become")
            self.assertIn("was interrupted", self.script("up.sh", "--shards", "3", status=1))
            self.script("up.sh")
            self.check_players(int(shards))
        self.assertEqual(len(list(self.cluster.rglob("globalstate.db"))), 12)
        self.check_down()

    def test_a_cluster_with_standbys_is_split(self):
        self.script("up.sh", "--no-demo", "--standby", GS_LEASE="60000")
        self.write_players()
        self.script("down.sh")
        self.script("up.sh", "--shards", "2", GS_LEASE="60000")
        self.check_players(2)
        self.check_down()

    def test_standbys_with_a_database_for_each_shard(self):
        # With a long lease, a slow machine causes no takeover, after which a process would exit.
        self.script("up.sh", "--shards", "2", "--standby", "--tls", GS_LEASE="60000")
        environments = [pathlib.Path(f"/proc/{pid}/environ").read_text().split("\0")
                        for name, pid in self.pids().items() if "shard-" in name]
        urls = [setting for settings in environments for setting in settings if setting.startswith("DATABASE_URL=")]
        self.assertEqual((len(urls), len(set(urls))), (12, 6))
        self.assertEqual(self.call(FIRST + 60 + 7, "GET", "/health/live").headers["shard"], "1/2")
        self.check_replication(2)
        self.check_down()


if __name__ == "__main__":
    unittest.main(verbosity=2, warnings="ignore")
