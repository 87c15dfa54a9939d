"""Runs deploy/kubernetes in real pods, under writes. README.md lists the programs that this test needs.

usage: pods.py GLOBALSTATE [CASE…]
"""
import contextlib, http.client, json, os, pathlib, re, shutil, socket, subprocess, sys, tempfile, threading, time
import unittest

import yaml

import kube_cluster
from containers import ADA, KUBERNETES, ONE, ROOT, declared_config
from kube_cluster import HOME, HOST, KUBECONFIG, PATH, PATIENCE, PODS, Kubernetes, get, kubectl, write
from support import sandbox
from support.postgres import Postgres
from support.sandbox import tool
from support.waits import wait_for

PROGRAM = "/run/globalstate"
IMAGE = "localhost/globalstate"
BOTH = ["globalstate-0", "globalstate-1"]
MAINTENANCE = "deployment/globalstate-maintenance"
cluster = database = token = None


def call(host, method, path, body=None, **headers):
    """Returns the status and the body, or None and the error."""
    with contextlib.closing(http.client.HTTPConnection(host, 8087, timeout=30)) as connection:
        try:
            connection.request(method, path, body and json.dumps(body),
                               {"Authorization": "Bearer " + token, "Content-Type": "application/json", **headers})
            response = connection.getresponse()
            return response.status, response.read()
        except (OSError, http.client.HTTPException) as error:
            return None, error


def gold(host):
    status, body = call(host, "GET", ADA)
    return json.loads(body)["state"]["gold"] if status == 200 else None


def pods(name="globalstate"):
    return {pod["metadata"]["name"]: pod for pod in get("pods", "-l", "app.kubernetes.io/name=" + name)["items"]}


def identity(name):
    """Changes when the pod is replaced, is being deleted, or restarts its process."""
    pod = get("pod", name)
    return (pod["metadata"]["uid"], pod["metadata"].get("deletionTimestamp"),
            [status["restartCount"] for status in pod["status"].get("containerStatuses", [])])


def wait(what, condition):
    return wait_for(lambda: f"{what}\n{kubectl('get', 'pods')}", condition, PATIENCE, 1)


def active():
    return wait("an active process", lambda: [name for name, letter in zip(BOTH, "ab") if call(
        cluster.address("globalstate-" + letter), "GET", "/health/ready")[0] == 200])[0]


def create_database(name):
    database.query(f"CREATE DATABASE {name} OWNER game")
    return f"postgres://game@{HOST}:{database.port}/{name}"


def set_secret(name, database_name, trust="trust"):
    kubectl("create", "secret", "generic", name, "--from-literal=database-url=" + create_database(database_name),
            f"--from-file={HOME}/secret/key,{HOME}/secret/jwt-secret,trust={HOME}/secret/{trust}")


def apply(directory=KUBERNETES, tag="1", edit=lambda statefulset: None):
    """Changes only the image's name and the resource requests, unless `edit` changes more."""
    text = kubectl("kustomize", directory).replace("registry.example.com/globalstate:VERSION", f"{IMAGE}:{tag}")
    documents = list(yaml.safe_load_all(re.sub(r"(requests:\s+cpu:) \S+(\s+memory:) \S+", r"\1 50m\2 64Mi", text)))
    for document in documents:
        if document["kind"] == "StatefulSet":
            edit(document)
    kubectl("apply", "-f", "-", text=yaml.dump_all(documents))


def start_roll(timeout=PATIENCE):
    return subprocess.Popen([KUBERNETES / "roll.sh", "--kubeconfig", KUBECONFIG, "--timeout", str(timeout)], text=True,
                            env={"PATH": PATH, "HOME": HOME}, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)


def finish(process, status=0):
    """Returns the pods that roll.sh has replaced."""
    output = process.communicate()[0]
    assert process.returncode == status, output + kubectl("get", "pods")
    return re.findall(r"^replacing (\S+)$", output, re.M)


def roll():
    return finish(start_roll())


def restart():
    kubectl("rollout", "restart", "statefulset/globalstate")


def wait_rollout(name):
    kubectl("rollout", "status", name, f"--timeout={PATIENCE}s")


def back_up(suffix=""):
    kubectl("create", "job", "backup" + suffix, "--from=cronjob/globalstate-backup" + suffix)
    kubectl("wait", "--for=condition=Complete", "job/backup" + suffix, f"--timeout={PATIENCE}s")


def start_peer():
    """Starts another region, outside Kubernetes."""
    with open(cluster.logs / "peer.log", "wb") as log:
        cluster.processes.append(subprocess.Popen([PROGRAM, "serve"], cwd=HOME, stderr=log, env={
            "GS_REGION": "us-east", "GS_KEY_FILE": "peer.key", "GS_TRUST_FILE": "secret/trust",
            "JWT_SECRET_FILE": "secret/jwt-secret", "SERVER_ADDR": HOST + ":8087"}))


def accepts_gossip(letter):
    with socket.socket() as connection:
        return connection.connect_ex((cluster.address("globalstate-gossip-" + letter), 8089)) == 0


class Writer(threading.Thread):
    """Increments one counter through the proxies, and repeats a failed write with its idempotency key."""

    def __init__(self, host):
        super().__init__(daemon=True)
        self.host, self.count, self.failures, self.pause, self.stopping = host, 0, [], 0, threading.Event()
        self.start()

    def run(self):
        while not self.stopping.wait(0.1):
            begun = time.monotonic()
            while (response := call(self.host, "PATCH", ADA, ONE, **{"Idempotency-Key": str(begun)}))[0] != 200:
                self.failures.append(response)
                time.sleep(0.2)
            self.count, self.pause = self.count + 1, max(self.pause, time.monotonic() - begun)

    def wait_progress(self):
        target = self.count + 10
        wait("writes", lambda: self.count >= target)


class Region(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        set_secret("globalstate", "region")
        cluster.add_volume("backups", 10001)
        apply(edit=lambda statefulset: statefulset["spec"].pop("updateStrategy"))  # as in release 0.3
        wait_rollout("deployment/globalstate-proxy")
        wait("one ready pod", lambda: get("statefulset/globalstate")["status"].get("readyReplicas"))
        before = list(map(identity, BOTH))
        apply()
        assert finish(start_roll(timeout=1), status=1) == [] and list(map(identity, BOTH)) == before

        # The active process is not ready until it has reached its peer, but other regions can already dial it.
        wait("a gossip Service accepts connections", lambda: any(map(accepts_gossip, "ab")))
        start_peer()
        kubectl("set", "env", "statefulset/globalstate", f"GS_SEEDS={HOST}:8089")
        assert sorted(roll()) == BOTH
        cls.host = cluster.address("globalstate")
        wait("the first write", lambda: call(cls.host, "PATCH", ADA, ONE)[0] == 200)

    @contextlib.contextmanager
    def writes(self, may_fail=False):
        before, writer = gold(self.host), Writer(self.host)
        self.addCleanup(writer.stopping.set)
        writer.wait_progress()
        yield writer
        writer.wait_progress()
        writer.stopping.set()
        writer.join(PATIENCE)
        print(f"{writer.count} writes, {len(writer.failures)} retries, longest {writer.pause:.1f} s", flush=True)
        self.assertEqual(gold(self.host), before + writer.count)
        if not may_fail:
            self.assertEqual(writer.failures, [])

    def activate_pod_1(self):
        """A RollingUpdate would stop this pod first."""
        if active() != BOTH[1]:
            kubectl("delete", "pod", BOTH[0])
            roll()
        self.assertEqual(active(), BOTH[1])
        return identity(BOTH[1])

    def test_new_image(self):
        with self.writes():
            first = active()
            apply(tag="2")
            self.assertEqual(roll(), [*set(BOTH) - {first}, first])
            wait_rollout("deployment/globalstate-proxy")
            wait("the old proxies end", lambda: len(pods("globalstate-proxy")) == 2)
        self.assertEqual({pod["spec"]["containers"][0]["image"] for pod in pods().values()}, {IMAGE + ":2"})
        self.assertNotIn("FailedPreStopHook", kubectl("get", "events"))

    def test_second_rollout_during_the_first(self):
        with self.writes():
            self.activate_pod_1()
            standby = identity(BOTH[0])[0]
            restart()
            first = start_roll()
            wait("a new pod 0", lambda: pods().get(BOTH[0], {}).get("metadata", {}).get("uid", standby) != standby)
            restart()
            self.assertEqual(set(roll() + finish(first)), set(BOTH))

    def test_rollout_while_the_standby_is_pending(self):
        with self.writes():
            survivor = self.activate_pod_1()
            kubectl("cordon", "machine")
            self.addCleanup(kubectl, "uncordon", "machine")
            kubectl("delete", "pod", BOTH[0])
            restart()
            finish(start_roll(timeout=6), status=1)
            self.assertEqual((identity(BOTH[1]), get("pod", BOTH[0])["status"]["phase"]), (survivor, "Pending"))
            kubectl("uncordon", "machine")
            self.assertEqual(roll(), [BOTH[1]])

    def test_bad_setting_is_undone(self):
        with self.writes():
            first = active()
            survivor, standby = identity(first), list(set(BOTH) - {first})
            kubectl("set", "env", "statefulset/globalstate", "GS_LEASE=never")
            self.assertEqual(finish(start_roll(timeout=15), status=1), standby)
            kubectl("set", "env", "statefulset/globalstate", "GS_LEASE-")
            self.assertEqual((roll(), identity(first)), (standby, survivor))

    def test_kill(self):
        with self.writes(may_fail=True) as writer:
            cluster.signal(active(), "SIGKILL")
            writer.wait_progress()
            roll()

    def test_lost_pod_is_deleted_by_force(self):
        """The frozen pod is still Ready when the rollout begins, as is a pod on a machine that has just failed."""
        with self.writes(may_fail=True):
            lost = active()
            (other,) = set(BOTH) - {lost}
            survivor = identity(other)
            restart()
            cluster.signal(lost, "SIGSTOP")
            finish(start_roll(timeout=1), status=1)
            self.assertEqual(identity(other), survivor)
            kubectl("delete", "pod", lost, "--force", "--grace-period=0")
            self.assertEqual(roll(), [other])

    def test_restore(self):
        """Follows docs/operations/containers.md."""
        with self.writes():
            back_up()
        self.assertRegex(call(self.host, "GET", "/metrics")[1], rb"\ngs_backup_age_seconds \d")
        latest = gold(self.host)
        wait("the peer has the writes that the backup lacks", lambda: gold(HOST) == latest)

        kubectl("scale", "statefulset/globalstate", "--replicas=0")
        kubectl("wait", "--for=delete", "pod", *BOTH, f"--timeout={PATIENCE}s")
        kubectl("patch", "secret", "globalstate", "-p",
                json.dumps({"stringData": {"database-url": create_database("restored")}}))
        kubectl("scale", MAINTENANCE, "--replicas=1")
        wait_rollout(MAINTENANCE)
        (name,) = kubectl("exec", MAINTENANCE, "--", "ls", "/backups").split()
        (pod,) = pods("globalstate-maintenance")
        kubectl("cp", f"{pod}:/backups/{name}", HOME / "copy")
        kubectl("cp", HOME / "copy", f"{pod}:/backups/copy")
        kubectl("exec", MAINTENANCE, "--", "globalstate", "backup", "--check", "/backups/copy")
        kubectl("exec", MAINTENANCE, "--", "globalstate", "restore", "/backups/copy")
        self.assertGreater(int(database.query("SELECT count(*) FROM global_state.delta_log", "restored")[0][0]), 10)
        kubectl("scale", MAINTENANCE, "--replicas=0")
        kubectl("scale", "statefulset/globalstate", "--replicas=2")
        self.assertEqual(wait_for("the first read", lambda: gold(self.host), PATIENCE), latest)
        roll()
        with self.writes():
            self.assertEqual([identity(name)[2] for name in BOTH], [[0], [0]])
        wait("the peer has the new writes", lambda: gold(HOST) == gold(self.host))


class Shards(unittest.TestCase):
    def test_rollout_and_backup(self):
        kubectl("delete", "statefulsets,deployments,secrets,poddisruptionbudgets", "--all", "--cascade=foreground")
        for index in range(3):
            set_secret(f"globalstate-s{index}", f"shard{index}", trust="alone")
            cluster.add_volume(f"backups-s{index}", 10001)
        apply(KUBERNETES / "shards")
        self.assertEqual(roll(), [])
        wait_rollout("deployment/globalstate-proxy")
        wait("a write", lambda: call(cluster.address("globalstate"), "PATCH", ADA, ONE)[0] == 200)
        kubectl("rollout", "restart", "statefulset/globalstate-s1")
        self.assertCountEqual(roll(), ["globalstate-s1-0", "globalstate-s1-1"])
        back_up("-s1")


def run_in_sandbox(logs, program, *cases):
    global cluster, database, token
    os.umask(0o022)
    tool("mount", "-t", "tmpfs", "-o", "mode=755", "pods", "/run")
    tool("install", program, PROGRAM)
    tempfile.tempdir = "/run"
    cluster = Kubernetes(pathlib.Path(logs))
    tool("bash", str(ROOT / "deploy/container/assemble.sh"), PROGRAM, "/run/image")
    cluster.load_image("/run/image", [IMAGE + ":1", IMAGE + ":2"], declared_config())
    kubectl("label", "namespace", "default", "pod-security.kubernetes.io/enforce=restricted")
    secret = write("secret/jwt-secret", "a key of at least thirty-two bytes")
    own, peer = (tool(PROGRAM, "keygen", "--region", region, "--out", str(HOME / key))
                 for region, key in (("eu-west", "secret/key"), ("us-east", "peer.key")))
    write("secret/trust", own + peer)
    write("secret/alone", own)
    token = tool(PROGRAM, "token", "--secret-file", secret, "--subject", "operator", "--scopes", "admin").strip()
    database = Postgres(start=False, listen_addresses=HOST, max_connections=100)
    with open(f"{database.data}/pg_hba.conf", "a") as rules:
        rules.write(f"host all game {PODS} trust\n")
    database.start()
    database.query("CREATE ROLE game LOGIN")
    if unittest.main(argv=[sys.argv[0], *cases], verbosity=2, failfast=True, exit=False).result.wasSuccessful():
        return 0
    (cluster.logs / "events.log").write_text(kubectl("get", "events"))
    (cluster.logs / "pods.log").write_text(cluster.run("find /var/log/pods -type f -exec tail -v -n 200 {} +"))
    return 1


def main(*arguments):
    if arguments[0] == "--inside":
        return run_in_sandbox(*arguments[1:])
    if reason := kube_cluster.missing():
        print(f"skipped: it needs {reason}")
        return 77
    logs = tempfile.mkdtemp(prefix="gs-pods-")
    status = sandbox.run([sys.executable, __file__, "--inside", logs, *arguments])
    if status == 0:
        shutil.rmtree(logs)
    else:
        print(f"The logs are in {logs}.")
    return status


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
