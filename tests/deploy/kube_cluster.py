"""A Kubernetes cluster of one machine. It must run inside the namespaces of tests/support/sandbox.py.

The control plane and DNS run in the sandbox, at HOST. The kubelet, containerd and kube-proxy run in a user namespace of
unprivileged ids, so they cannot change the host's kernel settings or cgroups. No network leads out of the sandbox.
"""
import hashlib
import json
import os
import secrets
import shutil
import socket
import subprocess
import threading
from pathlib import Path

from support import sandbox
from support.sandbox import ToolFailed, tool
from support.waits import wait_for_progress

HOME = Path("/run/pods")
PATH = f"{HOME}/bin:{sandbox.PATH}"
HOST, MACHINE = "10.77.0.1", "10.77.0.2"
SERVICES, PODS = "10.96.0.0/16", "10.88.0.0/16"
FIRST_ID = 200000
PATIENCE = 240
KUBECONFIG = str(HOME / "kubeconfig")
PROGRAMS = ("kube-apiserver", "kube-controller-manager", "kube-scheduler", "kube-proxy", "kubelet", "kubectl")
TOOLS = ("containerd", "ctr", "runc", "iptables", "/usr/lib/cni/ptp", "openssl", "busybox")
UNPRIVILEGED = ["setpriv", f"--reuid={FIRST_ID}", f"--regid={FIRST_ID}", "--clear-groups", "unshare", "--user"]
CONTAINERD = """version = 2
[plugins."io.containerd.grpc.v1.cri"]
disable_cgroup = true
disable_apparmor = true
restrict_oom_score_adj = true
disable_hugetlb_controller = true
sandbox_image = "localhost/pause:1"
containerd.snapshotter = "native"
cni.bin_dir = "/usr/lib/cni"
cni.conf_dir = "/run/pods/cni"
"""


def missing():
    """Names a requirement that this machine does not meet."""
    absent = [name for name in PROGRAMS if not shutil.which(name)]
    absent += [name for name in TOOLS if not shutil.which(name, path=sandbox.PATH)]
    if absent:
        return f"{', '.join(absent)} (tests/deploy/README.md)"
    if reason := sandbox.missing():
        return reason
    return "user namespaces" if subprocess.run([*UNPRIVILEGED, "true"], capture_output=True).returncode else None


def kubectl(*arguments, text=""):
    return tool("kubectl", *map(str, arguments), text=text, PATH=PATH, KUBECONFIG=KUBECONFIG, HOME=str(HOME))


def get(*arguments):
    return json.loads(kubectl("get", *arguments, "-o", "json"))


def write(name, document):
    path = HOME / name
    path.parent.mkdir(exist_ok=True)
    path.write_text(document if isinstance(document, str) else json.dumps(document))
    return str(path)


def retry(what, action):
    errors = []

    def attempt():
        try:
            return [action()]
        except ToolFailed as error:
            errors.append(error)
    return wait_for_progress(lambda: f"{what}: {errors[-1]}", attempt, PATIENCE, 1)[0]


class Kubernetes:
    def __init__(self, logs):
        self.logs, self.processes, self.addresses = logs, [], {}
        (HOME / "bin").mkdir(parents=True)
        for name in PROGRAMS:  # the unprivileged ids may have no access to their directory
            (HOME / "bin" / name).touch()
            tool("mount", "--bind", shutil.which(name), str(HOME / "bin" / name))
        self.make_machine()
        self.start_control_plane()
        self.start_machine()
        threading.Thread(target=self.serve_names, daemon=True).start()

    def start(self, *command, on_machine=False):
        with open(self.logs / f"{command[0]}.log", "wb") as log:
            self.processes.append(subprocess.Popen([*(self.enter if on_machine else ()), *command], env={"PATH": PATH},
                                                   cwd=HOME, stdout=log, stderr=log))

    def run(self, script):
        """Runs shell commands on the machine."""
        return tool(*self.enter, "sh", "-ec", script, PATH=PATH)

    def make_machine(self):
        script = "echo; read _; exec unshare --net --ipc --uts --pid --fork --mount-proc bash -c 'echo; cat; exit'"
        first = subprocess.Popen([*UNPRIVILEGED, "sh", "-c", script], env={"PATH": PATH}, cwd="/", bufsize=0,
                                 stdin=subprocess.PIPE, stdout=subprocess.PIPE)
        self.processes.append(first)
        first.stdout.readline()
        for name in ("uid_map", "gid_map"):
            Path(f"/proc/{first.pid}/{name}").write_text(f"0 {FIRST_ID} 65536")
        first.stdin.write(b"\n")
        first.stdout.readline()
        pid = Path(f"/proc/{first.pid}/task/{first.pid}/children").read_text().strip()
        self.enter = ["nsenter", "--target", pid, "--user", "--net", "--ipc", "--uts", "--pid", "--mount"]
        os.chown("/run", FIRST_ID, FIRST_ID)  # the sandbox's own tmpfs
        tool("ip", "-batch", "-", text=f"""link set lo up
            link add name machine type veth peer name eth0 netns {pid}
            address add {HOST}/24 dev machine
            link set machine up
            route add {SERVICES} via {MACHINE}
            route add {PODS} via {MACHINE}\n""")
        self.run(f"""hostname machine
            for path in /var/log /var/lib /opt /dev/shm; do mount -t tmpfs machine $path; done
            mount --make-rshared /
            ip link set lo up
            ip link set eth0 up
            ip address add {MACHINE}/24 dev eth0
            ip route add default via {HOST}
            echo 1 >/proc/sys/net/ipv4/ip_forward""")

    def start_control_plane(self):
        token, key = secrets.token_hex(16), write("accounts.key", tool("openssl", "genrsa", "2048"))
        write("kubeconfig", {
            "apiVersion": "v1", "kind": "Config", "current-context": "test",
            "clusters": [{"name": "test", "cluster": {"server": f"https://{HOST}:6443",
                                                      "certificate-authority": f"{HOME}/apiserver.crt"}}],
            "users": [{"name": "test", "user": {"token": token}}],
            "contexts": [{"name": "test", "context": {"cluster": "test", "user": "test"}}]})
        self.start("etcd")
        self.start("kube-apiserver", "--etcd-servers=http://127.0.0.1:2379", f"--bind-address={HOST}",
                   f"--advertise-address={HOST}", f"--cert-dir={HOME}", f"--service-cluster-ip-range={SERVICES}",
                   "--token-auth-file", write("tokens", f"{token},admin,admin,system:masters"),
                   "--service-account-issuer=test", f"--service-account-key-file={key}",
                   f"--service-account-signing-key-file={key}", "--kubelet-preferred-address-types=InternalIP")
        retry("the API server", lambda: kubectl("get", "--raw", "/readyz"))
        common = (f"--kubeconfig={KUBECONFIG}", "--leader-elect=false", "--secure-port=0")
        self.start("kube-scheduler", *common)
        self.start("kube-controller-manager", *common, f"--flex-volume-plugin-dir={HOME}/plugins")

    def start_machine(self):
        write("cni/pods.conflist", {"cniVersion": "0.4.0", "name": "pods", "plugins": [
            {"type": "ptp", "ipam": {"type": "host-local", "subnet": PODS, "routes": [{"dst": "0.0.0.0/0"}]}}]})
        self.start("containerd", "--config", write("containerd.toml", CONTAINERD), on_machine=True)
        retry("containerd", lambda: self.run("ctr version"))
        self.start("kubelet", f"--kubeconfig={KUBECONFIG}", f"--node-ip={MACHINE}", "--config", write("kubelet.json", {
            "apiVersion": "kubelet.config.k8s.io/v1beta1", "kind": "KubeletConfiguration",
            "featureGates": {"KubeletInUserNamespace": True}, "cgroupsPerQOS": False, "enforceNodeAllocatable": [],
            "failSwapOn": False, "localStorageCapacityIsolation": False, "oomScoreAdj": 0, "maxOpenFiles": 20000,
            "authentication": {"anonymous": {"enabled": True}, "webhook": {"enabled": False}},
            "authorization": {"mode": "AlwaysAllow"}, "volumePluginDir": "/var/lib/plugins",
            "clusterDNS": [HOST], "resolvConf": ""}), on_machine=True)
        retry("the machine", lambda: kubectl("wait", "--for=condition=Ready", "node/machine"))
        self.start("kube-proxy", f"--kubeconfig={KUBECONFIG}", "--proxy-mode=iptables", "--oom-score-adj=0",
                   "--conntrack-max-per-core=0", "--conntrack-tcp-timeout-established=0",
                   "--conntrack-tcp-timeout-close-wait=0", on_machine=True)

    def load_image(self, root, tags, config):
        """Imports the file system `root`, which must have `sleep` because it also serves as the pause image."""
        layer = Path(write("archive/layer.tar", ""))
        tool("tar", "-cf", str(layer), "--numeric-owner", "-C", str(root), ".")
        common = {"os": "linux", "architecture": get("node/machine")["status"]["nodeInfo"]["architecture"], "rootfs": {
            "type": "layers", "diff_ids": ["sha256:" + hashlib.sha256(layer.read_bytes()).hexdigest()]}}
        write("archive/image.json", {**common, "config": config})
        write("archive/pause.json", {**common, "config": {"Entrypoint": ["/usr/bin/sleep", "365d"]}})
        write("archive/manifest.json", [
            {"Config": "image.json", "RepoTags": tags, "Layers": [layer.name]},
            {"Config": "pause.json", "RepoTags": ["localhost/pause:1"], "Layers": [layer.name]}])
        self.run(f"tar -c -C {layer.parent} . | ctr -n k8s.io images import --snapshotter native -")

    def add_volume(self, name, owner):
        self.run(f"install -d -o {owner} /var/lib/volumes/{name}")
        kubectl("create", "-f", "-", text=json.dumps({
            "apiVersion": "v1", "kind": "PersistentVolume", "metadata": {"name": name}, "spec": {
                "capacity": {"storage": "1Ti"}, "accessModes": ["ReadWriteOnce"],
                "hostPath": {"path": f"/var/lib/volumes/{name}"}}}))

    def signal(self, pod, name):
        container = get("pod", pod)["status"]["containerStatuses"][0]["containerID"].split("//")[1]
        self.run(f"ctr -n k8s.io tasks kill --signal {name} {container}")

    def address(self, service):
        """The cluster address of a Service, or None."""
        if service not in self.addresses:
            self.addresses = {item["metadata"]["name"]: item["spec"]["clusterIP"] for item in get("services")["items"]}
        return self.addresses.get(service)

    def serve_names(self):
        """Resolves the first label of a DNS query as the name of a Service."""
        with socket.socket(type=socket.SOCK_DGRAM) as server:
            server.bind((HOST, 53))
            while True:
                query, client = server.recvfrom(512)
                question = query[12:query.index(0, 12) + 5]
                address = question.endswith(b"\0\1\0\1") and self.address(question[1:1 + question[0]].decode())
                answer = b"\xc0\x0c\0\1\0\1\0\0\0\5\0\4" + socket.inet_aton(address) if address else b""
                header = query[:2] + b"\x81\x80\0\1\0" + bytes([bool(answer)]) + bytes(4)
                server.sendto(header + question + answer, client)
