"""Runs the image, deploy/compose.yaml and the containers of deploy/kubernetes in engine.py.

usage: containers.py (GLOBALSTATE | --build | ARCHIVE.tar) [CASE…]

With a program, the test assembles the image's file system from this machine's packages and needs no network. With
--build, it builds the image with deploy/image.sh."""
import http.client, json, os, pathlib, re, shutil, signal, socket, subprocess, sys, tarfile, tempfile, unittest

import yaml

ROOT = pathlib.Path(__file__).resolve().parents[2]
from support import sandbox
from engine import HOME, HOST, PATIENCE, Container, Engine
from support.postgres import Postgres
from support.sandbox import tool
from support.waits import wait_for

KUBERNETES = ROOT / "deploy/kubernetes"
ONE = {"ops": [{"op": "increment", "path": "/gold", "by": 1}]}
ADA = "/state/player/ada"
INSTRUCTIONS = [line.split(" ", 1) for line in (ROOT / "Containerfile").read_text().replace("\\\n", "").splitlines()
                if line and not line.startswith("#")]
engine = None


def declared_config():
    """The OCI configuration that the Containerfile declares."""
    last = dict(INSTRUCTIONS)
    return {"User": last["USER"], "Env": last["ENV"].split(), "WorkingDir": last["WORKDIR"],
            "Entrypoint": json.loads(last["ENTRYPOINT"]), "Cmd": json.loads(last["CMD"]),
            "Volumes": {path: {} for path in json.loads(last["VOLUME"])},
            "Healthcheck": {"Test": ["CMD", *json.loads(last["HEALTHCHECK"].split("CMD")[1])]}}


def unpack(archive, root):
    """Extracts the layers of an OCI archive, and returns its configuration."""
    with tarfile.open(archive) as tar:
        def blob(descriptor):
            return tar.extractfile("blobs/" + descriptor["digest"].replace(":", "/")).read()
        manifest = json.loads(blob(json.load(tar.extractfile("index.json"))["manifests"][0]))
        root.mkdir()
        for layer in manifest["layers"]:
            subprocess.run(["tar", "-xz", "--numeric-owner", "-C", root], input=blob(layer), check=True)
        return json.loads(blob(manifest["config"]))["config"]


def documents(path):
    return list(yaml.safe_load_all((KUBERNETES / path).read_text()))


class Case(unittest.TestCase):
    token = None

    def start(self, container):
        self.addCleanup(container.start().stop, signal.SIGKILL)
        return container

    def wait_healthy(self, *containers):
        for container in containers:
            wait_for(lambda: f"{container.name} is healthy: {container.log()}", container.is_healthy, PATIENCE, 0.2)

    def output(self, container, *command):
        done = container.run(*command)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        return done.stdout

    def succeed(self, container, method, path, body=None, port=8087):
        responses = [None]

        def attempt():
            responses[0] = response = container.call(method, path, body, self.token, port)
            return response if response and response.status == 200 else None
        return wait_for(lambda: f"{method} {path}: {responses[0] and responses[0].json}\n{container.log()}", attempt,
                        PATIENCE)

    def start_postgres(self, name, user, password, *databases):
        server = self.enterContext(Postgres(start=False, listen_addresses=engine.add_server(name), max_connections=100))
        server.port = 5432
        with open(f"{server.data}/pg_hba.conf", "a") as rules:
            rules.write("host all all samenet scram-sha-256\n")
        server.start()
        server.query(f"CREATE ROLE {user} LOGIN PASSWORD '{password}'")
        for database in databases:
            server.query(f"CREATE DATABASE {database} OWNER {user}")
        return server


class Image(Case):
    def read_token(self, node):
        self.token = wait_for("the token", lambda: re.search(r"^(eyJ\S+)\n", node.log(), re.M), PATIENCE)[1]

    def test_sources_suffice_for_the_build(self):
        context = [line[1:] for line in (ROOT / ".dockerignore").read_text().splitlines() if line.startswith("!")]
        copy = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        stage = INSTRUCTIONS[:[words for _, words in INSTRUCTIONS].index("packages AS files")]
        for source in (name for verb, words in stage if verb == "COPY" for name in words.split()[:-1]):
            self.assertTrue(any(f"{source}/".startswith(f"{allowed}/") for allowed in context), source)
            (copy / source).parent.mkdir(parents=True, exist_ok=True)
            tool("cp", "-R", str(ROOT / source), str(copy / source))
        tool("meson", "setup", "-Dtests=false", str(copy / "build"), str(copy), CC="clang-22")
        tool(str(copy / "tests/python"), "-c", "import runpy, sys; runpy.run_path(sys.argv[1])",
             str(copy / "deploy/training.py"))

    def test_packages_are_listed(self):
        """Each package with a file in the image is one that the Containerfile installs, or a library."""
        rows = [line.split() for line in (ROOT / "deploy/packages.txt").read_text().splitlines()]
        groups = re.findall(r'\$1 == "(\w+)"', (ROOT / "Containerfile").read_text())
        listed = {row[1] for row in rows if row[0] in groups}
        present = {re.sub(r"-\d+$", "", name) for name in os.listdir(engine.root / "var/lib/dpkg/status.d")}
        self.assertIn("libc6", present)
        self.assertIn("liblua5.4", present)
        self.assertEqual({name for name in present - listed if not name.startswith(("lib", "zlib"))}, set())

    def test_contents(self):
        shell = Container(engine, "shell")
        self.assertEqual(self.output(shell, "id", "-u"), "10001\n")
        self.assertIn("Read-only", shell.run("touch", "/tmp/file").stderr)
        self.assertIn("BEGIN CERTIFICATE", self.output(shell, "cat", "/etc/ssl/certs/ca-certificates.crt"))
        self.assertEqual(self.output(shell, "cat", "/etc/machine-id"), "")
        self.assertEqual(shell.run(*engine.config["Healthcheck"]["Test"][1:]).returncode, 1)
        self.assertLess(int(tool("du", "-sm", str(engine.root)).split()[0]), 80)

    def test_development_backup_and_restore(self):
        mounts = {"/data": engine.volume("dev", "/data"), "/backups": engine.volume("dev-backups", "/backups")}
        node = self.start(Container(engine, "dev", ["serve", "--dev"], mounts=mounts))
        self.wait_healthy(node)
        self.assertEqual(node.call("PATCH", ADA, ONE).status, 401)
        self.read_token(node)
        self.succeed(node, "PATCH", ADA, ONE)
        (mounts["/data"] / "token").write_text(self.token)
        (mounts["/data"] / "towns.csv").write_text("id,name\nlodz,Łódź\n", "cp1250")
        self.output(node, "globalstate", "import", "towns.csv", "--type", "town", "--encoding", "WINDOWS-1250",
                    "--token-file", "token")
        self.output(node, "globalstate", "backup", "/backups/one")
        self.assertEqual(node.stop(), 0)

        restored = Container(engine, "dev", ["serve", "--dev"],
                             mounts={**mounts, "/data": engine.volume("dev-restored", "/data")})
        self.output(restored, "globalstate", "restore", "/backups/one")
        tool("cp", "-p", *map(str, mounts["/data"].glob("dev.*")), str(restored.mounts["/data"]))
        self.wait_healthy(self.start(restored))
        self.assertEqual(self.succeed(restored, "GET", "/state/town/lodz").json["state"], {"name": "Łódź"})

    def test_volume_on_another_host(self):
        """A new container continues the writer id of its SQLite volume, unless the host's machine id has changed."""
        machine, secrets = HOME / "machine-id", engine.volume("solo-secrets", "/secrets")
        node = Container(engine, "solo", None, {
            "GS_REGION": "solo", "GS_KEY_FILE": "/secrets/solo.key", "GS_TRUST_FILE": "/secrets/trust",
            "JWT_SECRET_FILE": "/secrets/jwt-secret"}, {"/secrets": secrets, "/etc/machine-id:ro": machine})
        machine.touch()
        self.output(node, "/usr/lib/globalstate/demo-secrets.sh", "/secrets", "solo")
        self.token = (secrets / "admin-token").read_text().strip()
        for digit, writer_ids in (("1", 1), ("1", 1), ("2", 2)):
            machine.write_text(digit * 32)
            self.assertEqual(len(self.succeed(self.start(node), "PATCH", ADA, ONE).json["vectorClock"]), writer_ids)
            self.assertEqual(node.stop(), 0)

    def test_memory_limit(self):
        """The default cache size follows a cgroup v2 limit, so 12 MB of state do not fit."""
        (HOME / "sys/fs/cgroup").mkdir(parents=True)
        (HOME / "sys/fs/cgroup/memory.max").write_text(f"{8 << 20}\n")
        node = self.start(Container(engine, "small", ["serve", "--dev"], mounts={"/sys:ro": HOME / "sys"}))
        self.wait_healthy(node)
        self.read_token(node)
        for number in range(200):
            text = {"ops": [{"op": "set", "path": "/text", "value": "x" * 60000}]}
            self.succeed(node, "PATCH", f"/state/page/{number}", text)
        evictions = re.compile(rb'^gs_cache_evictions_total\{level="l1"\} [1-9]', re.M)
        wait_for("evictions", lambda: evictions.search(self.succeed(node, "GET", "/metrics").json), PATIENCE)


class Compose(Case):
    services = yaml.safe_load((ROOT / "deploy/compose.yaml").read_text())["services"]

    def container(self, name):
        service, mounts = self.services[name], {}
        for source, target in (volume.split(":", 1) for volume in service["volumes"]):
            mounts[target] = HOME / "shm" if source == "/dev/shm" else engine.volume(source, target.split(":")[0])
        container = Container(engine, name, service.get("command"), service.get("environment"), mounts,
                              service.get("entrypoint"))
        container.port = int(service["ports"][0].split(":")[-1]) if "ports" in service else None
        return container

    def start_servers(self, secrets):
        self.databases = {}
        for name, service in self.services.items():
            if "/postgres:" in service["image"]:
                user, file = (service["environment"]["POSTGRES_" + key] for key in ("USER", "PASSWORD_FILE"))
                password = (secrets / os.path.basename(file)).read_text()
                self.databases[name] = self.start_postgres(name, user, password, user, "restored")
            elif "/redis:" in service["image"]:
                command = [*service["command"], "--bind", engine.add_server(name), "--protected-mode", "no"]
                self.addCleanup(self.enterContext(subprocess.Popen(command, stdout=subprocess.DEVNULL)).kill)

    def write(self, node):
        """Writes once, and returns the region's writer ids."""
        self.succeed(node, "PATCH", ADA, ONE, node.port)
        clock = self.succeed(node, "GET", ADA, port=node.port).json["vectorClock"]
        return [name for name in clock if name.startswith(node.name)]

    def test_three_regions(self):
        secrets, setup = engine.volume("secrets", "/secrets"), self.container("secrets")
        self.output(setup)
        trust = (secrets / "trust").read_text()
        self.output(setup)
        self.assertEqual((secrets / "trust").read_text(), trust)
        self.token = (secrets / "admin-token").read_text().strip()
        self.start_servers(secrets)
        eu, us, ap = nodes = [self.start(self.container(name)) for name in ("eu-west", "us-east", "ap-south")]
        self.wait_healthy(*nodes)
        for node in nodes:
            self.assertEqual(self.write(node), [node.name])
            wait_for("the link to Redis", lambda: f" addr={engine.addresses[node.name]}:" in tool(
                "redis-cli", "-h", engine.addresses[node.name + "-redis"], "CLIENT", "LIST"), PATIENCE)
            self.assertNotRegex(node.log(), "secret_readable|no_witness")
        status = ("globalstate", "status", "--token-file", "/secrets/admin-token")
        wait_for("convergence", lambda: "CONVERGED: all 3 regions" in eu.run(*status).stdout, PATIENCE)
        self.output(eu, "globalstate", "backup", "/data/backup")

        # A new container keeps the writer id, although no other region can confirm that the store is current.
        self.assertEqual((us.stop(), ap.stop()), (0, 0))
        for number in (signal.SIGTERM, signal.SIGKILL):
            eu.stop(number)
            # A node exits if the old session retains its lock for long, and this engine has no restart policy.
            wait_for("the end of the session", lambda: ["advisory"] not in self.databases["eu-west-postgres"].query(
                "SELECT locktype FROM pg_locks"), PATIENCE)
            self.wait_healthy(self.start(eu))
            self.assertEqual(self.write(eu), ["eu-west"])

        # A restored store lacks the last two writes, so the node must not continue under that id.
        eu.stop()
        eu.environment += ["DATABASE_URL=postgres://globalstate@eu-west-postgres/restored", "GS_DATA_DIR=/data/new",
                           "GS_START_WAIT=100"]
        self.output(eu, "globalstate", "restore", "/data/backup")
        self.start(eu)
        wait_for("the wait for a peer", lambda: "serves no state until a peer connects" in eu.log(), PATIENCE)
        self.start(us)
        self.assertEqual(len(self.write(eu)), 2)


class Kubernetes(Case):
    """Applies the few Kustomize features in use itself. deploy/kubernetes/validate.sh runs the real Kustomize."""
    pod = documents("processes/statefulset.yaml")[0]["spec"]["template"]
    settings = dict(re.findall(r"^(\w+)=(.*)$", (KUBERNETES / "processes/settings.env").read_text(), re.M))
    proxy = documents("proxy/proxy.yaml")[0]["spec"]["template"]["spec"]["containers"][0]

    def make_secret(self, name, database):
        """Creates the files that the kubelet would mount, with their owner and mode, behind symbolic links."""
        spec, path = self.pod["spec"], HOME / "secrets" / name / "..data"
        path.mkdir(parents=True)
        program = str(engine.root / "usr/bin/globalstate")
        (path / "trust").write_text(tool(program, "keygen", "--region", self.settings["GS_REGION"], "--out",
                                         str(path / "key")))
        (path / "jwt-secret").write_text("a key of at least thirty-two bytes")
        (path / "database-url").write_text(f"postgres://game:password@{database}")
        self.token = tool(program, "token", "--secret-file", str(path / "jwt-secret"), "--subject", "operator",
                          "--scopes", "admin").strip()
        for file in path.iterdir():
            os.chown(file, 0, spec["securityContext"]["fsGroup"])
            file.chmod(next(volume["secret"]["defaultMode"] for volume in spec["volumes"] if "secret" in volume))
            (path.parent / file.name).symlink_to(f"..data/{file.name}")
        return path.parent

    def make_empty_dir(self, name):
        """Unlike a Docker volume, an emptyDir belongs to root."""
        path = HOME / "empty" / name
        path.mkdir(parents=True)
        os.chown(path, 0, self.pod["spec"]["securityContext"]["fsGroup"])
        path.chmod(0o2777)
        return path

    def start_pods(self, suffix, database, **settings):
        (spec,) = self.pod["spec"]["containers"]
        self.assertEqual(self.pod["spec"]["securityContext"]["runAsUser"], engine.uid)
        secret, pods = self.make_secret("globalstate" + suffix, database), []
        # The long lease prevents a takeover on a busy machine.
        environment = {**self.settings, **settings, "GS_LEASE": "60000", **{
            item["name"]: (secret / item["valueFrom"]["secretKeyRef"]["key"]).read_text() for item in spec["env"]}}
        for index in range(2):
            name = f"globalstate{suffix}-{index}"
            mounts = {mount["mountPath"]: secret if mount["name"] == "secrets" else self.make_empty_dir(
                f"{name}-{mount['name']}") for mount in spec["volumeMounts"]}
            pods.append(self.start(Container(engine, name, spec["args"], environment, mounts)))
            labels = {**self.pod["metadata"]["labels"], "apps.kubernetes.io/pod-index": str(index)}
            for service in documents("processes/services.yaml"):
                if service["spec"]["selector"].items() <= labels.items():
                    engine.name(service["metadata"]["name"] + suffix, engine.addresses[name])
        return pods

    def wait_probes(self, *pods):
        (spec,) = self.pod["spec"]["containers"]
        ports = {port["name"]: port["containerPort"] for port in spec["ports"]}
        for pod in pods:
            for probe in (spec[kind + "Probe"]["httpGet"] for kind in ("startup", "liveness", "readiness")):
                self.succeed(pod, "GET", probe["path"], port=ports[probe["port"]])
            self.assertNotIn("secret_readable", pod.log())

    def start_proxy(self, name, **patch):
        variables = {item["name"]: item.get("value") for item in self.proxy["env"] + patch.get("env", [])}
        return self.start(Container(engine, name, (self.proxy | patch)["args"],
                                    {key: value for key, value in variables.items() if value},
                                    {"/tmp": self.make_empty_dir(name)}, self.proxy["command"]))

    def test_region(self):
        self.start_postgres("database", "game", "password", "region")
        pods = self.start_pods("", "database/region")
        proxy = self.start_proxy("proxy")
        self.wait_probes(*pods)
        first = "ab".index(self.succeed(proxy, "PATCH", ADA, ONE).getheader("Served-By"))
        self.wait_healthy(*pods)

        # Another region dials the gossip Services of both processes, and accepts no connection itself.
        secret = pods[0].mounts["/secrets"]
        seeds = [f"{service['metadata']['name']}:{service['spec']['ports'][0]['port']}"
                 for service in documents("processes/services.yaml") if service["spec"].get("type") == "LoadBalancer"]
        peer = Container(engine, "peer", None, {**self.settings, "GS_REGION": "us-east", "GS_KEY_FILE": "key",
                                                "GS_STANDBY": "off", "GS_SEEDS": ",".join(seeds)}, {"/secrets": secret})
        with open(secret / "trust", "a") as trust:
            trust.write(self.output(peer, "globalstate", "keygen", "--region", "us-east", "--out", "key"))
        for pod in pods:
            pod.signal(signal.SIGHUP)
            wait_for("the reload", lambda: "trust_read" in pod.log(), PATIENCE)
        self.succeed(self.start(peer), "GET", ADA)

        # The successor continues under the same writer id, and the replaced pod returns with an empty directory.
        self.assertEqual(pods[first].stop(), 0)
        response = self.succeed(proxy, "PATCH", "/state/player/bob", ONE)
        self.assertEqual((response.getheader("Served-By"), list(response.json["vectorClock"])),
                         ("ba"[first], ["eu-west"]))
        self.succeed(peer, "GET", "/state/player/bob")
        for path in pods[first].mounts["/data"].iterdir():
            shutil.rmtree(path) if path.is_dir() else path.unlink()
        self.wait_probes(self.start(pods[first]))
        entries = wait_for("audit entries", lambda: [
            entry for entry in self.succeed(proxy, "GET", "/audit").json["entries"] if entry["subject"] == "operator"],
            PATIENCE)
        self.assertEqual({entry["address"] for entry in entries}, {HOST})
        self.check_backup_job(secret)

        # The proxy finishes an open request after SIGTERM.
        connection = http.client.HTTPConnection(engine.addresses["proxy"], 8087, timeout=PATIENCE)
        self.addCleanup(connection.close)
        connection.request("PATCH", ADA, headers={"Authorization": "Bearer " + self.token, "Expect": "100-continue",
                                                  "Content-Type": "application/json",
                                                  "Content-Length": len(json.dumps(ONE))})
        connection.sock.recv(1, socket.MSG_PEEK)
        proxy.signal(signal.SIGTERM)
        wait_for("the proxy stops listening", lambda: not proxy.call("GET", "/health/live"), PATIENCE)
        connection.send(json.dumps(ONE).encode())
        self.assertEqual(connection.getresponse().status, 200)
        connection.close()
        self.assertEqual(proxy.process.wait(PATIENCE), 0)

    def check_backup_job(self, secret):
        template = documents("processes/backups.yaml")[1]["spec"]["jobTemplate"]
        (spec,) = template["spec"]["template"]["spec"]["containers"]
        environment = {item["name"]: item.get("value") or (secret / "database-url").read_text() for item in spec["env"]}
        mounts = {mount["mountPath"]: secret if mount["name"] == "secrets" else self.make_empty_dir(
            "job-" + mount["name"]) for mount in spec["volumeMounts"]}
        old = [f"2020010{day}T030000Z" for day in range(1, 9)]
        job = Container(engine, "job", None, self.settings | environment, mounts, spec["command"])
        self.output(job, "mkdir", *(f"/backups/{name}" for name in (*old, old[0] + ".part", "lost+found")))
        self.output(job)
        *retained, new, other = sorted(os.listdir(mounts["/backups"]))
        self.assertEqual((retained, other), (old[2:], "lost+found"))
        self.output(job, "globalstate", "backup", "--check", "/backups/" + new)

    def test_shards(self):
        (overlay,) = documents("shards/kustomization.yaml")
        shards = [documents(f"shards/{name}/kustomization.yaml")[0] for name in overlay["resources"] if name.isdigit()]
        self.start_postgres("databases", "game", "password", *(f"shard{index}" for index in range(len(shards))))
        pods = []
        for index, shard in enumerate(shards):
            self.assertEqual(set(re.findall(r"globalstate-\w+", str(shard["patches"]))),
                             {"globalstate" + shard["nameSuffix"]})
            settings = dict(literal.split("=") for literal in shard["configMapGenerator"][0]["literals"])
            pods += self.start_pods(shard["nameSuffix"], f"databases/shard{index}", **settings)
        (patch,) = documents(f"shards/{overlay['patches'][0]['path']}")[0]["spec"]["template"]["spec"]["containers"]
        patch.pop("name")
        router = self.start_proxy("router", **patch)
        self.wait_probes(*pods)
        served = {self.succeed(router, "PATCH", f"/state/player/p{number}", ONE).getheader("Shard")
                  for number in range(12)}
        self.assertEqual(served, {"0/3", "1/3", "2/3"})


def run_in_sandbox(source, cases):
    global engine
    os.umask(0o022)
    with open(source, "rb") as content:  # the mount can hide its path
        tool("mount", "-t", "tmpfs", "-o", "mode=755", "containers", "/run")
        copy = pathlib.Path("/run", os.path.basename(source))
        copy.write_bytes(content.read())
    copy.chmod(0o755)
    root, tempfile.tempdir = pathlib.Path("/run/image"), "/run"
    if copy.suffix == ".tar":
        config = unpack(copy, root)
        assert config["Healthcheck"]["Test"] == declared_config()["Healthcheck"]["Test"], config
    else:
        config = declared_config()
        tool("bash", str(ROOT / "deploy/container/assemble.sh"), str(copy), str(root))
    engine = Engine(root, config)
    unittest.main(argv=[sys.argv[0], *cases])


def main(source, *cases):
    if source == "--inside":
        return run_in_sandbox(cases[0], cases[1:])
    if reason := sandbox.missing():
        print(f"skipped: it needs {reason}")
        return 77
    with tempfile.TemporaryDirectory() as folder:
        if source == "--build":
            source = subprocess.run([ROOT / "deploy/image.sh", folder], stdout=subprocess.PIPE, text=True,
                                    check=True).stdout.removesuffix("\n")
        return sandbox.run([sys.executable, __file__, "--inside", source, *cases])


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
