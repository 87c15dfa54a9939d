"""Private process, mount, network and IPC namespaces for one run.

When the first process of the sandbox ends, the kernel ends all others and removes their mounts and networks. A run
therefore leaves nothing behind, even after `kill -9`, and several runs can use the same addresses and paths at once.
"""
import glob
import os
import shutil
import signal
import subprocess
from pathlib import Path
from typing import Dict, List, Optional

HOME = Path("/run/chaos")  # exists only inside the sandbox
LOGS = HOME / "logs"
POSTGRES_BIN = max(glob.glob("/usr/lib/postgresql/*/bin"), default="/usr/lib/postgresql")
FAKETIME = max(glob.glob("/usr/lib/*/faketime/libfaketimeMT.so.1"), default="")
PATH = f"{POSTGRES_BIN}:/usr/sbin:/usr/bin:/sbin:/bin"
TOOLS = ("unshare", "nsenter", "setpriv", "ip", "nft", "initdb", "patroni", "etcd", "haproxy", "redis-server")
UNSHARE = ["unshare", "--pid", "--fork", "--kill-child", "--mount-proc", "--net", "--ipc"]


def missing() -> Optional[str]:
    """Names a requirement that this machine does not meet."""
    tools = [tool for tool in TOOLS if not shutil.which(tool, path=PATH)] + ([] if FAKETIME else ["libfaketime"])
    if tools:
        return f"{', '.join(tools)} (deploy/packages.txt)"
    if os.getuid() != 0:
        return "root, to create namespaces and to start PostgreSQL as its own user"
    probe = "mount -t tmpfs probe /run && ip link add one type veth peer name two && nft list ruleset"
    tried = subprocess.run([*UNSHARE, "sh", "-c", probe], env={"PATH": PATH}, capture_output=True, text=True)
    return f"namespaces with tmpfs, veth and nftables: {tried.stderr.strip()}" if tried.returncode != 0 else None


def run(command: List[str]) -> int:
    """Runs a command in a new sandbox, and returns its exit status after every process in the sandbox has ended."""
    # The shell is the first process, and reaps orphans such as the servers that Patroni starts.
    shell = ["bash", "-c", '"$@" 2>&1; exit', "-", *command]
    keeper = subprocess.Popen(["setpriv", "--pdeathsig", "KILL", *UNSHARE, *shell], stdin=subprocess.DEVNULL,
                              stderr=subprocess.DEVNULL, start_new_session=True)
    received = []

    def end(number: int, _frame: object) -> None:
        received.append(number)
        try:
            os.kill(int(Path(f"/proc/{keeper.pid}/task/{keeper.pid}/children").read_text()), signal.SIGKILL)
        except (OSError, ValueError):  # the first process does not exist yet, or has ended
            keeper.kill()

    for number in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
        signal.signal(number, end)
    status = keeper.wait()
    return 128 + received[0] if received else int(status != 0)


def furnish(logs: Path, files: Dict[str, Path]) -> None:
    """Inside the sandbox: creates HOME with copies of `files`, and makes the directory `logs` visible as LOGS."""
    os.umask(0o022)
    contents = {name: path.read_bytes() for name, path in files.items()}
    os.chdir(logs)  # the mounts below may hide its path
    for directory in ("/run", "/dev/shm"):
        tool("mount", "-t", "tmpfs", "chaos", directory)
    LOGS.mkdir(parents=True)
    Path("/run/postgresql").mkdir()
    tool("mount", "--no-canonicalize", "--bind", ".", str(LOGS))
    os.chdir(HOME)
    for name, content in contents.items():
        (HOME / name).write_bytes(content)
        (HOME / name).chmod(0o755)


class ToolFailed(Exception):
    """A command exited with a status other than 0."""


def tool(*command: str, text: str = "", **environment: str) -> str:
    """Runs a command to its end with `text` as its input, and returns its output."""
    done = subprocess.run(command, input=text, env={"PATH": PATH, **environment}, capture_output=True, text=True)
    if done.returncode != 0:
        raise ToolFailed(f"{' '.join(command)}: status {done.returncode}: {done.stdout}{done.stderr}")
    return done.stdout
