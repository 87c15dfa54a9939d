"""Server processes, and a supervisor that restarts them after they exit, as systemd would."""
import contextlib
import signal
import subprocess
import threading
import time
from typing import Dict, Iterator, List, Optional

from machines import Machine
from support.sandbox import LOGS, PATH

RESTART_SECONDS = 1.0
CRASHES = (signal.SIGSEGV, signal.SIGABRT, signal.SIGBUS, signal.SIGILL, signal.SIGFPE, signal.SIGPIPE)


class Service:
    """One server on a machine. Its output goes to LOGS/NAME.log."""

    def __init__(self, name: str, machine: Machine, command: List[str], environment: Dict[str, str]) -> None:
        self.name, self.machine, self.command, self.environment = name, machine, command, environment
        self.lock = threading.RLock()
        self.process: Optional[subprocess.Popen[bytes]] = None
        self.is_wanted = False
        self.crashes: List[str] = []
        self.expected_failure: Optional[bytes] = None  # if set, an exit with an error requires this text in the log
        self.log_start = 0  # the offset at which the output of the current process begins

    def start(self) -> None:
        """Starts the process unless it is running, and enables restarts."""
        with self.lock:
            self.is_wanted = True
            if self.is_running():
                return
            with open(LOGS / f"{self.name}.log", "ab") as log:
                self.log_start = log.tell()
                self.process = subprocess.Popen([*self.machine.enter, *self.command], stdout=log, stderr=log,
                                                env={"PATH": PATH, **self.environment})

    def is_running(self) -> bool:
        with self.lock:
            if self.process is not None and (status := self.process.poll()) is not None:
                self.process = None
                with open(LOGS / f"{self.name}.log", "a", encoding="utf-8") as log:
                    print(f"chaos: {time.strftime('%T', time.gmtime())} the process exited with {status}", file=log)
                if -status in CRASHES:
                    self.crashes.append(f"{self.name} crashed with {signal.Signals(-status).name}")
                elif status > 0 and not self.may_fail():
                    self.crashes.append(f"{self.name} exited with status {status} for an unexpected reason")
            return self.process is not None

    def may_fail(self) -> bool:
        return (self.expected_failure is None
                or self.expected_failure in (LOGS / f"{self.name}.log").read_bytes()[self.log_start:])

    def signal(self, number: int) -> None:
        with self.lock:
            if self.process is not None:
                self.process.send_signal(number)

    @contextlib.contextmanager
    def without_restarts(self) -> Iterator[None]:
        with self.lock:
            self.is_wanted = False
        yield
        self.start()

    @contextlib.contextmanager
    def killed(self) -> Iterator[None]:
        """Ends the process with `kill -9`, and starts it again after the block."""
        with self.without_restarts():
            with self.lock:
                if self.process is not None:
                    self.process.kill()
                    self.process.wait()
            yield


class Supervisor:
    def __init__(self) -> None:
        self.services: List[Service] = []
        threading.Thread(target=self.restart_forever, daemon=True).start()

    def add(self, name: str, machine: Machine, command: List[str], **environment: str) -> Service:
        self.services.append(Service(name, machine, command, environment))
        return self.services[-1]

    def restart_forever(self) -> None:
        while True:
            time.sleep(RESTART_SECONDS)
            for service in list(self.services):
                with service.lock:
                    if service.is_wanted:
                        service.start()

    @property
    def crashes(self) -> List[str]:
        return [crash for service in self.services for crash in service.crashes]
