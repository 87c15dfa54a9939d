"""A PgBouncer of its own before a test's PostgreSQL server, on a loopback port.

    with PgBouncer(server, "transaction") as pooler:
        server.url("database", port=pooler.port)
"""
import os
import pwd
import shutil
import socket
import subprocess
import tempfile
import time

from support.postgres import free_port

SETTINGS = """[databases]
* = host=127.0.0.1 port={server}
[pgbouncer]
listen_addr = 127.0.0.1
listen_port = {port}
unix_socket_dir =
auth_type = any
pool_mode = {mode}
logfile = {directory}/log
"""


class PgBouncer:
    def __init__(self, server, mode):
        self.port, self.directory = free_port(), tempfile.mkdtemp(prefix="gs-pgbouncer-")
        path = os.path.join(self.directory, "settings")
        text = SETTINGS.format(server=server.port, port=self.port, mode=mode, directory=self.directory)
        # `any` takes whoever comes, under the name that the database's line gives.
        with open(path, "w", encoding="utf-8") as file:
            file.write(text.replace(f"port={server.port}", f"port={server.port} user=postgres"))
        guard = ["setpriv", "--pdeathsig", "KILL"]
        if os.getuid() == 0:  # it refuses to run as root
            owner = pwd.getpwnam("postgres")
            for name in (self.directory, path):
                os.chown(name, owner.pw_uid, owner.pw_gid)
            guard += [f"--reuid={owner.pw_uid}", f"--regid={owner.pw_gid}", "--clear-groups"]
        program = shutil.which("pgbouncer") or "/usr/sbin/pgbouncer"
        self.process = subprocess.Popen([*guard, program, path], stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL,
                                        stderr=subprocess.DEVNULL)
        self.wait_ready()

    def wait_ready(self):
        end = time.monotonic() + 20
        while True:
            try:
                socket.create_connection(("127.0.0.1", self.port), timeout=1).close()
                return
            except OSError:
                if self.process.poll() is not None or time.monotonic() > end:
                    with open(os.path.join(self.directory, "log"), encoding="utf-8") as log:
                        raise RuntimeError(f"pgbouncer does not start: {log.read()[-1000:]}") from None
                time.sleep(0.05)

    def close(self):
        self.process.kill()
        self.process.wait()
        shutil.rmtree(self.directory, ignore_errors=True)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.close()
