"""A run that receives a signal leaves no process, mount or namespace behind.

usage: test_interrupted.py GLOBALSTATE"""
import contextlib, glob, os, pathlib, shutil, signal, subprocess, sys, unittest

from support import sandbox

HERE = pathlib.Path(__file__).resolve().parent
from support.waits import wait_for

PROGRAM = sys.argv.pop(1)


def family(pid):
    """The process and its descendants, each with its command line."""
    found = {}
    with contextlib.suppress(OSError):
        found[pid] = pathlib.Path(f"/proc/{pid}/cmdline").read_bytes()
        for path in glob.glob(f"/proc/{pid}/task/*/children"):
            with contextlib.suppress(OSError):
                for child in pathlib.Path(path).read_text().split():
                    found.update(family(child))
    return found


class Interrupted(unittest.TestCase):
    def interrupt(self, number):
        """Returns the exit status, and a function that lists the run's remaining processes."""
        run = self.enterContext(subprocess.Popen([HERE / "run.sh", "--program", PROGRAM], stdout=subprocess.PIPE,
                                                 text=True))
        self.addCleanup(run.kill)
        logs = run.stdout.readline().rstrip("\n").split("logs in ")[1]
        self.addCleanup(shutil.rmtree, logs)
        wait_for("etcd runs", lambda: any(line.startswith(b"etcd") for line in family(run.pid).values()), 300)
        members = family(run.pid)
        run.send_signal(number)
        status = run.wait()
        self.assertTrue(os.path.exists(f"{logs}/eu-west-etcd.log"))
        self.assertNotIn(str(sandbox.HOME), pathlib.Path("/proc/self/mounts").read_text())
        self.assertFalse(os.path.exists("/run/netns/eu-west-a"))
        return status, lambda: [line for pid, line in members.items() if line and family(pid).get(pid) == line]

    def test_sigterm(self):
        status, remaining = self.interrupt(signal.SIGTERM)
        self.assertEqual(status, 143)
        wait_for(lambda: f"{remaining()} end", lambda: not remaining(), 300)

    def test_sigkill(self):
        _, remaining = self.interrupt(signal.SIGKILL)
        wait_for(lambda: f"{remaining()} end", lambda: not remaining(), 300)


if __name__ == "__main__":
    if sandbox.missing():
        print(f"skipped: it needs {sandbox.missing()}")
        sys.exit(77)
    unittest.main()
