"""A private redis-server for tests, on a Unix socket in a folder of its own.

    with Redis(maxmemory="4mb") as server:       # started, ended by its process id, removed
        server.url                               # for REDIS_URL
        server.run("DBSIZE")                     # what redis-cli prints

The kernel ends it when this process dies.
"""
import os
import shutil
import signal
import subprocess
import tempfile
import time
from typing import Optional

START_SECONDS = 20


class Redis:
    def __init__(self, **settings: str) -> None:
        self.directory = tempfile.mkdtemp(prefix="gs-redis-")
        self.socket = os.path.join(self.directory, "socket")
        self.url = "unix://" + self.socket
        self.settings = {"port": "0", "unixsocket": self.socket, "dir": self.directory, "save": "",
                         "appendonly": "no", "logfile": os.path.join(self.directory, "log"), **settings}
        self.process: Optional[subprocess.Popen[bytes]] = None
        self.start()

    def start(self) -> None:
        options = [word for name, value in self.settings.items() for word in ("--" + name, value)]
        self.process = subprocess.Popen(["setpriv", "--pdeathsig", "KILL", "redis-server", *options],
                                        stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL)
        end = time.monotonic() + START_SECONDS
        while not os.path.exists(self.socket) or self.run("PING") != "PONG":
            if time.monotonic() > end:
                raise TimeoutError("redis-server does not start")
            time.sleep(0.02)

    def run(self, *words: str) -> str:
        done = subprocess.run(["redis-cli", "-s", self.socket, *words], capture_output=True, text=True, timeout=30)
        return done.stdout.strip()

    def signal(self, number: int) -> None:
        assert self.process is not None
        self.process.send_signal(number)

    def kill(self) -> None:
        """kill -9; what it held is gone."""
        if self.process is not None:
            self.signal(signal.SIGKILL)
            self.process.wait()
            self.process = None
        if os.path.exists(self.socket):
            os.unlink(self.socket)

    def __enter__(self) -> "Redis":
        return self

    def __exit__(self, *_: object) -> None:
        self.kill()
        shutil.rmtree(self.directory, ignore_errors=True)
