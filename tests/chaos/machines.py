"""Simulated machines. Each has a network namespace, an address and a disk (a tmpfs) of its own.

The sandbox's own namespace routes all packets between machines, and drops those of a partition. The clients run in that
namespace, so a partition never separates them from a machine.
"""
import contextlib
import errno
import os
import threading
from collections import Counter
from pathlib import Path
from typing import Iterator, List, Sequence, Tuple

from support.sandbox import HOME, tool

ROUTER = "10.77.0.254"
DISK_BYTES = 4 << 30
Route = Tuple[str, str]  # the addresses of a sender and a receiver


class Machine:
    def __init__(self, name: str, number: int) -> None:
        self.name, self.address, self.disk = name, f"10.77.0.{number}", HOME / name
        self.enter = ["nsenter", f"--net=/run/netns/{name}"]  # the prefix of a command that runs on this machine
        tool("ip", "-batch", "-", text=f"""netns add {name}
            link add veth{number} type veth peer name eth0 netns {name}
            address add {ROUTER} peer {self.address} dev veth{number}
            link set veth{number} up\n""")
        tool(*self.enter, "ip", "-batch", "-", text=f"""link set lo up
            address add {self.address} peer {ROUTER} dev eth0
            link set eth0 up
            route add default via {ROUTER}\n""")
        self.disk.mkdir()
        tool("mount", "-t", "tmpfs", "-o", f"size={DISK_BYTES}", name, str(self.disk))

    def signal(self, number: int) -> None:
        """Sends a signal to every process on this machine, including those that are forked meanwhile."""
        namespace, reached = os.stat(f"/run/netns/{self.name}").st_ino, {0}
        while True:
            before = len(reached)
            for pid in sorted({int(name) for name in os.listdir("/proc") if name.isdigit()} - reached):
                with contextlib.suppress(OSError):  # the process has ended
                    if os.stat(f"/proc/{pid}/ns/net").st_ino == namespace:
                        os.kill(pid, number)
                        reached.add(pid)
            if len(reached) == before:
                return

    @contextlib.contextmanager
    def full_disk(self) -> Iterator[None]:
        """Shrinks the disk to slightly more than its contents, and fills the rest. No existing file is changed."""
        usage = os.statvfs(self.disk)
        self.resize((usage.f_blocks - usage.f_bfree) * usage.f_frsize + (64 << 20))
        try:
            with open(self.disk / "filler", "wb", buffering=0) as filler:
                while True:
                    filler.write(bytes(1 << 20))
        except OSError as error:
            if error.errno != errno.ENOSPC:
                raise
        yield
        (self.disk / "filler").unlink()
        self.resize(DISK_BYTES)

    def resize(self, size: int) -> None:
        tool("mount", "-o", f"remount,size={size}", str(self.disk))


class Subnet:
    def __init__(self) -> None:
        self.lock = threading.Lock()
        self.machines: List[Machine] = []
        self.dropped: Counter[Route] = Counter()  # partitions may overlap
        Path("/proc/sys/net/ipv4/ip_forward").write_text("1")
        tool("ip", "link", "set", "lo", "up")
        tool("nft", "add table ip chaos; add chain ip chaos partitions { type filter hook forward priority 0; }")

    def add(self, name: str) -> Machine:
        self.machines.append(Machine(name, len(self.machines) + 1))
        return self.machines[-1]

    @contextlib.contextmanager
    def partition(self, senders: Sequence[Machine], receivers: Sequence[Machine], both_ways: bool) -> Iterator[None]:
        """Silently drops the packets from `senders` to `receivers`."""
        paths = [(sender.address, receiver.address) for sender in senders for receiver in receivers]
        paths += [(receiver, sender) for sender, receiver in paths if both_ways]
        self.change(paths, 1)
        yield
        self.change(paths, -1)

    def change(self, paths: List[Route], by: int) -> None:
        with self.lock:
            self.dropped.update(dict.fromkeys(paths, by))
            rules = [f"add rule ip chaos partitions ip saddr {sender} ip daddr {receiver} drop\n"
                     for sender, receiver in +self.dropped]
            tool("nft", "-f", "-", text="flush chain ip chaos partitions\n" + "".join(rules))
