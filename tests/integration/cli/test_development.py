"""A developer's tools: `serve --dev`, and schemas as files.  usage: test_development.py GLOBALSTATE"""
import contextlib
import json
import os
import pathlib
import re
import subprocess
import sys
import tempfile
import unittest

from support.cluster import Client, Cluster, wait_for

PROGRAM = os.path.abspath(sys.argv.pop(1))
EARN = {"ops": [{"op": "increment", "path": "/gold", "by": 5}]}
PLAYER = {"closed": True, "fields": {"/gold": {"type": "counter", "max": 100, "index": True},
                                     "/name": {"type": "register", "value": "string"}}}


class Serve(unittest.TestCase):
    def setUp(self):
        self.directory = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.environment = {name: value for name, value in os.environ.items() if name.endswith("SAN_OPTIONS")}
        self.environment.update(TMPDIR=str(self.directory), SERVER_ADDR="127.0.0.1:0", GS_QUEUE_TARGET="0")

    @contextlib.contextmanager
    def serve(self, has_token=False, **settings):
        """Yields a client without a token, and the printed token."""
        with subprocess.Popen([PROGRAM, "serve", "--dev"], env={**self.environment, **settings}, cwd=self.directory,
                              stdout=subprocess.PIPE, text=True) as process:
            try:
                lines = [process.stdout.readline().strip() for _ in range(4 if has_token else 2)]
                client = Client(int(re.fullmatch(r"API and dashboard: http://.*:(\d+)", lines[0])[1]))
                with contextlib.closing(client):
                    wait_for("readiness", lambda: client.call("GET", "/health/ready", bearer="").status == 200)
                    yield client, lines[3] if has_token else None
            finally:
                process.terminate()
            self.assertEqual((process.stdout.read(), process.wait()), ("", 0))

    def rejected(self, **settings):
        done = subprocess.run([PROGRAM, "serve", "--dev"], env={**self.environment, **settings}, capture_output=True,
                              text=True, timeout=60)
        self.assertNotEqual(done.returncode, 0)
        return done.stderr

    def test_temporary_data(self):
        for _ in range(2):
            with self.serve() as (client, _):
                self.assertEqual(client.call("PATCH", "/state/player/ada", EARN, bearer="").json["state"], {"gold": 5})
                self.assertEqual(len(list(self.directory.iterdir())), 1)
            self.assertEqual(list(self.directory.iterdir()), [])

    def test_injected_variables(self):
        """Kubernetes and Docker links add these variables for each service, whatever its name."""
        usage = subprocess.run([PROGRAM, "serve", "--help"], capture_output=True, text=True, check=True).stdout
        settings = re.findall(r"^  ([A-Z][A-Z0-9_]+) +--", usage, re.M)
        self.assertIn("REDIS_URL", settings)
        services = {"GS_X", *(name.rsplit("_", cut)[0] for name in settings for cut in range(4))}
        endings = {"SERVICE_HOST": "127.0.0.9", "SERVICE_PORT": "8087", "SERVICE_PORT_HTTP": "8087",
                   "PORT": "tcp://127.0.0.9:8087", "PORT_8087_TCP": "tcp://127.0.0.9:8087",
                   "PORT_8087_TCP_ADDR": "127.0.0.9", "PORT_53_UDP_PORT": "53", "PORT_9_SCTP_PROTO": "sctp",
                   "PORT_8087_TCP_PORT_START": "8087", "NAME": "/game/gs", "ENV_GS_REGION": "eu-west"}
        injected = {f"{service}_{ending}": value for service in services for ending, value in endings.items()}
        self.assertEqual(injected.keys() & settings, set())
        with self.serve(**injected) as (client, _):
            self.assertEqual(client.call("PATCH", "/state/player/ada", EARN, bearer="").status, 200)
        for name, value in {"GS_REGOIN": "eu", "GS_PORT": "8087", "GS_GOSSIP_PORT": "8089", "GS_CLUSTER_NAME": "game",
                            "GS_SERVICE_HOSTS": "a", "GS_PORT_8087": "a", "GS_SEED": "a_SERVICE_HOST=b"}.items():
            self.assertIn(f"{name}: unknown setting", self.rejected(**injected | {name: value}))

    def test_invalid_proxy_networks(self):
        for network in ("10.0.0.0/33", "10.0.0.0/", "10.0.0.0/-1", "10.0.0.0/8/8", "::/129", "/8"):
            self.assertIn("is not an IP address or a network", self.rejected(GS_TRUSTED_PROXIES=network))

    def test_data_directory(self):
        for gold in (5, 10):
            with self.serve(GS_DATA_DIR="data") as (client, _):
                response = client.call("PATCH", "/state/player/ada", EARN, bearer="")
                self.assertEqual(response.json["state"], {"gold": gold})
        (self.directory / "data/dev.key").unlink()
        self.assertIn("already has data", self.rejected(GS_DATA_DIR=str(self.directory / "data")))

    def test_jwt_settings_require_tokens(self):
        for settings in ({"JWT_SECRET": "s" * 32}, {"GS_JWT_AUDIENCE": "game"}, {"GS_AUTH": "on"}):
            with self.serve(True, **settings) as (client, token):
                self.assertEqual(client.call("GET", "/schema", bearer="").status, 401)
                self.assertEqual(client.call("PUT", "/schema/player", PLAYER, bearer=token).status, 200)

    def test_exposed_address_requires_tokens(self):
        """The node listens on all interfaces of a network namespace that has only loopback."""
        script = ('ip link set lo up && coproc "$0" serve --dev; trap "kill $COPROC_PID; wait" EXIT; '
                  'for _ in 1 2 3 4; do read -r token <&"${COPROC[0]}"; done; '
                  'until curl -fso /dev/null 127.0.0.1:8087/health/ready; do sleep 0.1; done; '
                  'for value in none "$token"; do '
                  'curl -so /dev/null -w "%{http_code} " -H "Authorization: Bearer $value" 127.0.0.1:8087/schema; done')
        if subprocess.run(["unshare", "-rn", "ip", "link", "set", "lo", "up"], capture_output=True).returncode != 0:
            self.skipTest("needs network namespaces")
        done = subprocess.run(["unshare", "-rn", "bash", "-c", script, PROGRAM], stdout=subprocess.PIPE, text=True,
                              env={**self.environment, "SERVER_ADDR": ":8087", "PATH": os.environ["PATH"]}, timeout=60)
        self.assertEqual(done.stdout, "401 200 ")

    def test_foreign_database_is_not_used(self):
        self.assertIn("needs GS_DATA_DIR", self.rejected(DATABASE_URL=f"sqlite:{self.directory}/other.db"))
        self.assertEqual(list(self.directory.iterdir()), [])


class Schemas(unittest.TestCase):
    def setUp(self):
        self.cluster = self.enterContext(Cluster(PROGRAM, regions=("eu-west",)))
        self.node = self.cluster["eu-west"]
        self.folder = pathlib.Path(self.cluster.directory) / "schemas"
        self.folder.mkdir()

    def write(self, name, schema):
        (self.folder / f"{name}.json").write_text(json.dumps(schema))

    def run_schema(self, command, *options, status=0, folder=None):
        done = self.cluster.run("schema", command, str(folder or self.folder), *options, "--token-file",
                                self.cluster.token_file, "--url", f"http://127.0.0.1:{self.node.http_port}")
        self.assertEqual(done.returncode, status, done)
        return done.stderr if status else done.stdout

    def stored(self):
        return {item["aggregateType"]: item["schema"] for item in self.node.call("GET", "/schema").json["items"]}

    def test_apply(self):
        self.write("player", PLAYER)
        self.write("empty", {})
        (self.folder / "README.md").write_text("not a schema")
        self.assertIn("2 to apply", self.run_schema("apply", "--dry-run"))
        self.assertEqual(self.stored(), {})
        self.assertIn("2 applied, 0 unchanged", self.run_schema("apply"))
        self.assertEqual(self.stored(), {"player": PLAYER, "empty": {}})
        tag = self.node.call("GET", "/schema/player").headers["etag"]
        self.assertEqual(self.run_schema("apply"), "0 applied, 2 unchanged\n")
        self.assertEqual(self.node.call("GET", "/schema/player").headers["etag"], tag)

    def test_apply_prints_warnings(self):
        self.write("guild", {"access": {"read": ["/members"]}})
        self.assertIn('warning: the access rule "/members" names an undeclared field', self.run_schema("apply"))

    def test_differences_and_contradictions(self):
        self.write("player", PLAYER)
        self.run_schema("apply")
        self.node.call("PATCH", "/state/player/ada", EARN)
        self.write("player", {"fields": {**PLAYER["fields"], "/gold": {"type": "counter", "max": 3}}})
        lines = self.run_schema("apply", "--dry-run").splitlines()
        self.assertEqual(lines[:5], ["player: changed", "  - closed true",
                                     '  - /gold {"index":true,"max":100,"type":"counter"}',
                                     '  + /gold {"max":3,"type":"counter"}',
                                     "  1 of 1 aggregates contradict this schema"])
        self.assertIn("ada /gold: ", lines[5])
        self.assertEqual(self.stored(), {"player": PLAYER})

    def test_one_invalid_file_stores_nothing(self):
        self.write("guild", PLAYER)
        self.write("player", {"fields": {"/gold": {"type": "money"}}})
        self.assertRegex(self.run_schema("apply", status=1), r"player\.json, .*type")
        (self.folder / "player.json").write_text('{"fields":')
        self.assertIn("player.json is not valid JSON", self.run_schema("apply", status=1))
        self.assertIn("cannot read the directory", self.run_schema("apply", status=1, folder=self.folder / "missing"))
        self.assertEqual(self.stored(), {})

    def test_export_and_apply_agree(self):
        schemas = {"player": PLAYER, "item:rare": {"writes": "home", "check": 'function check()\n  -- "é"\nend'},
                   "wallet": {"fields": {"/gems": {"type": "register", "was": "/coins"}}}}
        self.node.call("PUT", "/schema/wallet", {"fields": {"/coins": {"type": "register", "was": "/gold"}}})
        for name, schema in schemas.items():
            self.assertEqual(self.node.call("PUT", "/schema/" + name, schema).status, 200)
        self.write("player", PLAYER)
        layout = (self.folder / "player.json").read_text()
        self.assertIn("2 written, 1 unchanged", self.run_schema("export"))
        self.assertEqual((self.folder / "player.json").read_text(), layout)
        self.assertEqual(list(self.folder.glob("*.lua")), [])  # The check is only in item:rare.json.
        self.assertEqual({path.stem: json.loads(path.read_text()) for path in self.folder.glob("*.json")}, schemas)
        self.assertEqual(self.run_schema("apply"), "0 applied, 3 unchanged\n")
        self.assertIn("3 written", self.run_schema("export", folder=self.folder / "new"))


if __name__ == "__main__":
    unittest.main(verbosity=2)
