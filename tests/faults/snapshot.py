"""A copy of a PostgreSQL server's files, which can take the server's place at the same address."""
import os
import shutil
import signal
from pathlib import Path


def mirror(source, target):
    """Makes the folder `target` equal to `source`. It copies only changed files, because a server has thousands."""
    def version(path):
        status = path.stat()
        return status.st_size, status.st_mtime_ns

    target.mkdir(mode=0o700, exist_ok=True)
    os.chown(target, source.stat().st_uid, -1)
    for name in set(os.listdir(target)) - set(os.listdir(source)):
        (shutil.rmtree if (target / name).is_dir() else os.remove)(target / name)
    for path in source.iterdir():
        copy = target / path.name
        if path.is_dir():
            mirror(path, copy)
        elif not copy.exists() or version(copy) != version(path):
            os.chown(shutil.copy2(path, copy), path.stat().st_uid, -1)


class Snapshot:
    """Restarts the server, and copies it meanwhile. This replaces the server's earlier snapshot."""

    def __init__(self, server):
        self.server, self.folder = server, Path(server.directory, "snapshot")
        server.stop(signal.SIGINT)
        mirror(Path(server.data), self.folder)
        server.start()

    def start(self, is_replica):
        """Starts the copy in place of the server, which has stopped. The promotion of a replica begins a new timeline,
        whereas a restored file system differs from the original only in what it lacks."""
        mirror(self.folder, Path(self.server.data))
        if is_replica:
            self.server.run("/bin/touch", self.server.data + "/standby.signal")
        self.server.start()
        if is_replica:
            self.server.query("SELECT pg_promote()")
