"""A minimal container engine for tests. It must run inside the namespaces of tests/support/sandbox.py.

A container has the image's user, environment and entry point, a read-only root, and its own processes, /dev/shm and
network address. The bridge that connects the containers leads nowhere else.
"""
import http.client, itertools, json, os, pathlib, shlex, subprocess
from signal import SIGTERM

from support.sandbox import PATH, tool

HOME = pathlib.Path("/run/engine")
HOST = "10.77.0.1"
PATIENCE = 120


class Engine:
    def __init__(self, root, config):
        """`root` is the image's file system, and `config` is the member `config` of its OCI configuration."""
        self.root, self.config, self.numbers, self.addresses = root, config, itertools.count(2), {}
        self.uid, self.gid = map(int, config["User"].split(":"))
        (HOME / "shm").mkdir(parents=True)
        (HOME / "shm").chmod(0o1777)
        (HOME / "hosts").write_text("127.0.0.1 localhost\n")
        (root / "etc/hosts").touch()
        # Without a fixed MAC address, the bridge adopts that of a new port, and running containers cannot reach it.
        tool("ip", "-batch", "-", text="link set lo up\nlink add name switch address 02:00:00:00:00:01 type bridge\n"
                                       f"link set switch up\naddress add {HOST}/24 dev switch\n")

    def name(self, name, address):
        """Makes a host name resolve in all containers."""
        self.addresses[name] = address
        with open(HOME / "hosts", "a") as hosts:
            hosts.write(f"{address} {name}\n")

    def add_server(self, name):
        """Returns a new address for a server that runs outside a container."""
        self.name(name, f"10.77.0.{next(self.numbers)}")
        tool("ip", "address", "add", self.addresses[name] + "/24", "dev", "switch")
        return self.addresses[name]

    def add_network(self, name):
        """Creates the network namespace of the containers called `name`."""
        number = next(self.numbers)
        self.name(name, f"10.77.0.{number}")
        tool("ip", "-batch", "-", text=f"netns add {name}\nlink add v{number} type veth peer name eth0 netns {name}\n"
                                       f"link set v{number} master switch up\n")
        tool("ip", "-n", name, "-batch", "-",
             text=f"link set lo up\nlink set eth0 up\naddress add {self.addresses[name]}/24 dev eth0\n")

    def volume(self, name, target):
        """A named volume. A new one gets the owner and mode of the image's directory, as in Docker."""
        path = HOME / "volumes" / name
        if not path.exists():
            path.parent.mkdir(exist_ok=True)
            tool("cp", "-a", f"{self.root}{target}", str(path))
        return path


class Container:
    def __init__(self, engine, name, arguments=None, environment=None, mounts=None, entrypoint=None):
        """`mounts` maps a path in the container, optionally followed by :ro, to a path outside it."""
        self.engine, self.name, self.process, self.log_path = engine, name, None, HOME / f"{name}.log"
        config = engine.config
        self.command = [*(entrypoint or config["Entrypoint"]), *(arguments or ([] if entrypoint else config["Cmd"]))]
        self.environment = [*config["Env"], *(f"{key}={value}" for key, value in (environment or {}).items())]
        anonymous = {path: engine.volume(f"{name}-anonymous", path) for path in config["Volumes"]}
        self.mounts = {"/etc/hosts:ro": HOME / "hosts", **anonymous, **(mounts or {})}
        if name not in engine.addresses:
            engine.add_network(name)

    def wrap(self, command):
        engine, root = self.engine, self.engine.root
        steps = [["mount", "--bind", "-o", "ro", root, root], ["mount", "-t", "proc", "proc", root / "proc"],
                 ["mount", "-t", "tmpfs", "-o", "mode=755", "dev", root / "dev"],
                 ["mkdir", "-m", "1777", root / "dev/shm"], ["cp", "-a", "/dev/null", "/dev/urandom", root / "dev"]]
        for target, source in self.mounts.items():
            target, _, mode = target.partition(":")
            steps.append(["mount", "--bind", "-o", mode or "rw", source, f"{root}{target}"])
        steps.append(["exec", "env", "-i", *self.environment, "/usr/bin/unshare", f"--root={root}",
                      f"--wd={engine.config['WorkingDir']}", f"--setuid={engine.uid}", f"--setgid={engine.gid}",
                      *command])
        script = "\n".join(shlex.join(map(str, step)) for step in steps)
        return ["nsenter", f"--net=/run/netns/{self.name}", "unshare", "--mount", "--pid", "--fork",
                "sh", "-ec", script]

    def start(self):
        with open(self.log_path, "wb") as log:
            self.process = subprocess.Popen(self.wrap(self.command), env={"PATH": PATH}, stdout=log, stderr=log)
        return self

    def run(self, *command):
        """Runs a command, or the container's own, to its end with the container's mounts, environment and network."""
        return subprocess.run(self.wrap(command or self.command), env={"PATH": PATH}, capture_output=True, text=True,
                              timeout=PATIENCE)

    def is_healthy(self):
        assert self.process.poll() is None, f"{self.name} has exited: {self.log()}"
        return self.run(*self.engine.config["Healthcheck"]["Test"][1:]).returncode == 0

    def signal(self, number):
        """Signals the container's first process."""
        if self.process.poll() is None:
            for child in pathlib.Path(f"/proc/{self.process.pid}/task/{self.process.pid}/children").read_text().split():
                os.kill(int(child), number)

    def stop(self, number=SIGTERM):
        self.signal(number)
        return self.process.wait(PATIENCE)

    def log(self):
        return self.log_path.read_text()

    def call(self, method, path, body=None, token=None, port=8087):
        """Returns the response with the additional member `json`, or None if the connection fails."""
        connection = http.client.HTTPConnection(self.engine.addresses[self.name], port, timeout=PATIENCE)
        headers = {"Content-Type": "application/json", **({"Authorization": "Bearer " + token} if token else {})}
        try:
            connection.request(method, path, body and json.dumps(body), headers)
            response = connection.getresponse()
            content = response.read()
            response.json = json.loads(content) if "json" in response.getheader("Content-Type", "") else content
            return response
        except (OSError, http.client.HTTPException):  # a new link can be unreachable at first
            return None
        finally:
            connection.close()
