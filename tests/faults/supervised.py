"""A node that runs with the preloaded library, and that is started again when a fault has ended it, as by systemd."""
import os
import shutil
import signal
import subprocess
import tempfile
import time

from support.cluster import Node
from support.waits import wait_for_progress

PATIENCE = int(os.environ.get("TEST_PATIENCE", "120"))
RESTART_SECONDS = 0.3
POLL_SECONDS = 0.1


def is_temporary(response):
    """Whether a client would repeat the request. The status 207 reports a batch that has failed in part."""
    return response is None or response.status >= 500 or response.status in (207, 409, 429)


class SupervisedNode(Node):
    """The faults affect the folder `disk`, which has the data directory and the backups."""

    is_exposed = False  # whether `serve` runs with the library

    @property
    def disk(self):
        return os.path.join(os.path.realpath(self.directory), "disk")

    @property
    def data(self):
        return os.path.join(self.disk, "data")

    @property
    def store(self):
        return self.environment().get("DATABASE_URL", f"sqlite:{self.data}/globalstate.db")

    def environment(self):
        return {**super().environment(), "GS_DATA_DIR": self.data}

    def exposure(self):
        """The words before a command that load the library into the program, but not into `setpriv`."""
        libraries = f"{self.cluster.library} {self.environment().get('LD_PRELOAD', '')}"
        return ["env", f"LD_PRELOAD={libraries}", f"FAULT_PLAN={self.cluster.plan.folder}", f"FAULT_DISK={self.disk}"]

    def command(self):
        *guard, program, serve = super().command()
        return [*guard, *(self.exposure() if self.is_exposed else []), program, serve]

    def launch(self):
        self.start(wait=False)
        return self

    def fault_statuses(self):
        """The exit statuses that the fault explains."""
        plan = self.cluster.plan
        return () if not plan or not plan.is_reached else (1, -signal.SIGKILL) if plan.fault.ends_process else (1,)

    def collect(self, expected=()):
        """Takes the exit status of a process that has ended, or is about to. On a busy machine, a process can lose
        its lease without a fault."""
        expected += (1,) if "GS_LEASE" in self.extra else ()
        self.process.wait(PATIENCE)
        self.wait(expected=(*expected, *(self.fault_statuses() if self.is_exposed else ())))
        if self.is_exposed:
            self.finish_fault()

    def kill(self):
        if self.process is not None:
            self.send_signal(signal.SIGKILL)
            self.collect()

    def finish_fault(self):
        """Does what the library cannot do when the fault ends the machine. A reboot empties the witness directory."""
        plan = self.cluster.plan
        if plan.is_reached and plan.fault.ends_machine and not self.cluster.has_replaced_machine:
            self.cluster.has_replaced_machine = True
            self.kill()
            self.extra["GS_WITNESS_DIR"] = tempfile.mkdtemp(dir=self.cluster.witness)
            if plan.fault.loses_directory:
                self.delete_data()

    def delete_data(self):
        if os.path.exists(self.data):
            shutil.rmtree(self.data)

    def supervise(self):
        if self.process is not None and not self.alive():
            self.collect()
            time.sleep(RESTART_SECONDS)
            self.launch()

    def run(self, *words, is_exposed=False):
        """Runs a command of the program with the node's settings. Only the fault may end it with a signal."""
        done = subprocess.run([*(self.exposure() if is_exposed else []), self.cluster.program, *words],
                              env=self.environment(), stdin=subprocess.DEVNULL, capture_output=True, text=True,
                              timeout=2 * PATIENCE)
        if is_exposed:
            assert done.returncode in (0, *self.fault_statuses()), f"{words[0]}: {done.returncode}: {done.stderr}"
            self.finish_fault()
        assert done.returncode >= 0 or is_exposed, f"{words[0]} has crashed: {done.stderr}"
        return done

    def must_run(self, *words):
        done = self.run(*words)
        assert done.returncode == 0, f"{' '.join(words)}: {done.returncode}: {done.stdout[-1000:]}{done.stderr}"
        return done

    def run_client(self, *words):
        """Runs a command that uses the API."""
        self.cluster.supervise()
        return self.run(*words, "--url", f"http://127.0.0.1:{self.http_port}")

    def insist_on_command(self, *words):
        results = []

        def succeeds():
            results[:] = [self.run_client(*words)]
            return results[0].returncode == 0
        wait_for_progress(lambda: f"{' '.join(words)} succeeds: {results[0].stderr}", succeeds, PATIENCE, 0.5)

    def probe(self, method, path, body=None, headers=None):
        """The response, or None if the connection fails."""
        try:
            return self.call(method, path, body, headers, bearer="")
        except (OSError, EOFError):
            return None

    def ask(self, method, path, body=None, headers=None):
        """Repeats a request until its response is final, and returns that."""
        responses = []

        def is_final():
            self.cluster.supervise()
            responses[:] = [self.probe(method, path, body, headers)]
            return not is_temporary(responses[0])
        wait_for_progress(lambda: f"{method} {path} in {self.region}: {responses[0] and responses[0].body[:600]}",
                          is_final, PATIENCE, POLL_SECONDS)
        return responses[0]

    def insist(self, method, path, body=None, headers=None):
        """Like `ask`, but asserts success and returns the body."""
        response = self.ask(method, path, body, headers)
        assert response.status < 300, f"{method} {path} in {self.region}: {response.status} {response.body[:600]}"
        return response.json if response.body else None

    def listing(self, kind, query=""):
        """The states of a type, by id."""
        page = self.insist("GET", f"/state/{kind}?limit=1000{query}")
        return {item["aggregateId"]: item["state"] for item in page["items"]}

    def wait_serving(self):
        self.insist("GET", "/health/ready")
        return self

    def serves_or_refuses(self):
        """Starts the node once. Returns True when it is ready, and False if it exits with status 1."""
        self.launch()
        wait_for_progress(f"{self.region} is ready or exits", lambda: not self.alive() or self.ready(), PATIENCE)
        if self.alive():
            return True
        self.collect(expected=(1,))
        return False
