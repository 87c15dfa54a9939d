"""A private PostgreSQL server for tests: a data directory, a Unix socket and a loopback port of its own.

    with Postgres() as server:                   # initdb, started, stopped and removed at the end
        url = server.url("database")             # over TCP; server.url("x", socket=True): over the Unix socket
        server.query("SELECT 1", "database")

usage: postgres.py COMMAND [ARGUMENT]…           runs COMMAND with TEST_POSTGRES_URL set to an empty server's socket

Debian's server refuses to run as root: there it runs as the user `postgres` that the package makes. It is stopped by
its process id, and ended by the kernel when this process dies.
"""
import atexit, contextlib, glob, os, pwd, shutil, signal, subprocess, sys, tempfile, time

from support.ports import free_port
from support.waits import wait_for_progress

START_SECONDS = 60
_running = []
_fresh = {}  # for each folder of programs, a template: a folder with a data directory as initdb leaves it
_own_templates = []


def binaries():
    """The folder of initdb and postgres: the newest that Debian's packages have installed, or one in PATH."""
    found = sorted(glob.glob("/usr/lib/postgresql/*/bin"), key=lambda path: int(path.split("/")[-2]))
    for folder in reversed(found):
        if os.path.exists(os.path.join(folder, "initdb")):
            return folder
    path = shutil.which("initdb")
    if path is None:
        raise RuntimeError("no PostgreSQL server is installed (package postgresql)")
    return os.path.dirname(os.path.realpath(path))


def _end_all():
    for server in list(_running):
        server.close()
    for folder in _own_templates:
        shutil.rmtree(folder, ignore_errors=True)


atexit.register(_end_all)


def is_open(folder):
    """Whether every user may pass through it; only root starts a server as somebody else."""
    while os.getuid() == 0 and folder != "/":
        if not os.path.isdir(folder) or not os.stat(folder).st_mode & 0o001:
            return False
        folder = os.path.dirname(folder)
    return True


def running_processes():
    """{process id: its parent's id}, without processes that have ended and only wait to be reaped."""
    found = {}
    for name in filter(str.isdigit, os.listdir("/proc")):
        try:
            with open(f"/proc/{name}/stat", "rb") as file:
                state, parent = file.read().rpartition(b")")[2].split()[:2]
        except (OSError, ValueError):
            continue
        if state != b"Z":
            found[int(name)] = int(parent)
    return found


class Postgres:
    def __init__(self, start=True, clone_of=None, folder=None, **settings):
        self.bin, self.process, self.port = folder or binaries(), None, free_port()
        self.directory = self.make_directory()
        self.data = os.path.join(self.directory, "data")
        self.log_path = os.path.join(self.directory, "log")
        self.settings = {"max_connections": 60, "shared_buffers": "64MB", **settings}
        self.guard = ["setpriv", "--pdeathsig", "KILL"]
        self.user = pwd.getpwuid(os.getuid()).pw_name
        if os.getuid() == 0:
            self.user = "postgres"
            owner = pwd.getpwnam("postgres")
            self.guard += [f"--reuid={owner.pw_uid}", f"--regid={owner.pw_gid}", "--clear-groups"]
        _running.append(self)
        try:
            if clone_of is None:
                self.make_data()
            else:
                self.run("pg_basebackup", "-D", self.data, "-h", clone_of.directory, "-p", str(clone_of.port), "-U",
                         "postgres", "-R", "-X", "stream", "-c", "fast")
            if start:
                self.start()
        except BaseException:
            self.close()
            raise

    @staticmethod
    def make_directory():
        """One that the server's user owns and can reach, which root's own temporary folder may not be."""
        places = (tempfile.gettempdir(), "/tmp", "/var/lib/postgresql")
        place = next((place for place in places if is_open(place)), None)
        directory = tempfile.mkdtemp(prefix="gs-postgres-", dir=place)
        if os.getuid() == 0:
            owner = pwd.getpwnam("postgres")
            os.chown(directory, owner.pw_uid, owner.pw_gid)
        return directory

    def make_data(self):
        if self.bin not in _fresh:
            _fresh[self.bin] = self.shared_template() or self.make_template()
        self.run("/bin/cp", "-a", os.path.join(_fresh[self.bin], "data"), self.data)

    def make_template(self):
        folder = self.make_directory()
        _own_templates.append(folder)
        self.run("initdb", "-D", folder + "/data", "-U", "postgres", "-A", "trust", "-E", "UTF8", "--locale=C", "-N")
        return folder

    def shared_template(self):
        """The template of all tests of a run, in the folder that the runner removes. The first test makes it."""
        run = os.environ.get("TEST_RUN_FOLDER")
        if run != os.path.dirname(self.directory):
            return None
        shared = os.path.join(run, "initdb" + self.bin.replace("/", "-"))
        if not os.path.exists(shared):
            with contextlib.suppress(OSError):  # Another test may have been faster.
                os.rename(self.make_template(), shared)
        return shared

    def run(self, program, *arguments):
        done = subprocess.run([*self.guard, os.path.join(self.bin, program), *arguments], capture_output=True,
                              text=True, stdin=subprocess.DEVNULL, cwd=self.directory, env={"LC_ALL": "C"})
        if done.returncode != 0:
            raise RuntimeError(f"{program}: {done.stdout}{done.stderr}")
        return done.stdout

    def start(self, wait=True):
        options = [word for name, value in self.settings.items() for word in ("-c", f"{name}={value}")]
        with open(self.log_path, "ab") as log:
            self.process = subprocess.Popen(
                [*self.guard, os.path.join(self.bin, "postgres"), "-D", self.data, "-p", str(self.port), "-k",
                 self.directory, "-c", "listen_addresses=127.0.0.1", *options],
                stdin=subprocess.DEVNULL, stdout=log, stderr=log, cwd=self.directory, env={"LC_ALL": "C"})
        if wait:
            self.wait_ready()

    def wait_ready(self):
        end = time.monotonic() + START_SECONDS
        while True:
            if self.process.poll() is not None:
                raise RuntimeError(f"postgres ended: {self.log()[-2000:]}")
            done = subprocess.run([os.path.join(self.bin, "pg_isready"), "-q", "-h", self.directory, "-p",
                                   str(self.port)], env={"LC_ALL": "C"})
            if done.returncode == 0:
                return
            if time.monotonic() > end:
                raise TimeoutError(f"postgres does not start: {self.log()[-2000:]}")
            time.sleep(0.05)

    def log(self):
        with open(self.log_path, encoding="utf-8", errors="replace") as file:
            return file.read()

    def stop(self, number=signal.SIGQUIT):
        """SIGQUIT: at once, as in a crash; SIGINT: ends sessions and writes everything; SIGKILL: kill -9."""
        if self.process is not None:
            children = {child for child, parent in running_processes().items() if parent == self.process.pid}
            self.process.send_signal(number)
            self.process.wait(60)
            self.process = None
            # After kill -9 its children end by themselves, and a new server does not start until they have.
            if number == signal.SIGKILL:
                wait_for_progress("the server's children end", lambda: children.isdisjoint(running_processes()), 60)

    def set_niceness(self, niceness):
        """Applies to all of the server's processes, including later ones."""
        for pid, parent in running_processes().items():
            if self.process.pid in (pid, parent):
                with contextlib.suppress(OSError):
                    os.setpriority(os.PRIO_PROCESS, pid, niceness)

    def restart(self, number=signal.SIGQUIT):
        self.stop(number)
        self.start()

    def url(self, database="postgres", socket=False, user="postgres", port=None):
        if socket:
            return f"postgresql:///{database}?host={self.directory}&port={self.port}&user={user}"
        return f"postgresql://{user}@127.0.0.1:{port or self.port}/{database}"

    def query(self, sql, database="postgres"):
        """The answer's rows, as lists of text."""
        done = subprocess.run([os.path.join(self.bin, "psql"), "-X", "-q", "-A", "-t", "-F", "\t", "-v",
                               "ON_ERROR_STOP=1", "-d", self.url(database, socket=True), "-c", sql],
                              capture_output=True, text=True, stdin=subprocess.DEVNULL, env={"LC_ALL": "C.UTF-8"})
        if done.returncode != 0:
            raise RuntimeError(done.stderr)
        return [line.split("\t") for line in done.stdout.splitlines()]

    @contextlib.contextmanager
    def transaction(self, sql, database="postgres"):
        """Keeps a transaction open that has run `sql`, which must return no rows. Yields the session's process id.

        Taking several locks can deadlock with a writer of the node. If this session is the victim, it tries again."""
        command = [os.path.join(self.bin, "psql"), "-XqAt", "-v", "ON_ERROR_STOP=1", self.url(database, socket=True)]
        while True:
            with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.PIPE,
                                  text=True, env={}) as psql:
                print(f"BEGIN; SET search_path = global_state; {sql}; SELECT pg_backend_pid();",
                      file=psql.stdin, flush=True)
                if pid := psql.stdout.readline():
                    yield int(pid)
                    return
                error = psql.stderr.read()
            if "deadlock detected" not in error:
                raise RuntimeError(error)

    def dump_locks(self, database="postgres"):
        """A `transaction` with the locks that pg_dump takes."""
        tables = self.query("SELECT tablename FROM pg_tables WHERE schemaname = 'global_state'", database)
        return self.transaction(f"LOCK {', '.join(name for name, in tables)} IN ACCESS SHARE MODE", database)

    def load(self, path, database):
        """Runs the SQL of a file, as pg_dump writes it."""
        with open(path, "rb") as file:
            subprocess.run([os.path.join(self.bin, "psql"), "-X", "-q", "-v", "ON_ERROR_STOP=1", "-d",
                            self.url(database, socket=True)], stdin=file, stdout=subprocess.DEVNULL, check=True,
                           env={"LC_ALL": "C.UTF-8"})

    def create(self, database):
        self.query(f'CREATE DATABASE "{database}"')
        return self.url(database)

    def close(self):
        if self in _running:
            _running.remove(self)
        self.stop()
        shutil.rmtree(self.directory, ignore_errors=True)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.close()


def main():
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
    with Postgres() as server:
        done = subprocess.run(sys.argv[1:], env={**os.environ, "TEST_POSTGRES_URL": server.url(socket=True)})
    sys.exit(done.returncode if done.returncode >= 0 else 128 - done.returncode)


if __name__ == "__main__":
    main()
