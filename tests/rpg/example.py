"""Builds a copy of the example with its own script. Several tests can share the copy."""
import fcntl, hashlib, os, shutil
from pathlib import Path

from support import npm

ROOT = Path(__file__).resolve().parents[2]
FOLDERS = ("examples/rpg", "clients/typescript", "deploy")


def sources():
    for top in FOLDERS:
        for folder, children, names in os.walk(ROOT / top):
            children[:] = [name for name in children if name not in ("node_modules", "dist", "__pycache__")]
            if Path(folder) != ROOT / "examples/rpg/generated":
                yield from (Path(folder, name) for name in names)


def build(program, folder):
    """`folder` stands for the root of the repository. Returns the example's folder in it."""
    os.environ.pop("GLOBALSTATE_REPO", None)
    if os.path.exists(npm.CERTIFICATES):
        os.environ.setdefault("NODE_EXTRA_CA_CERTS", npm.CERTIFICATES)
    folder.mkdir(parents=True, exist_ok=True)
    paths, stamp = sorted(sources()), folder / "sources"
    digest = hashlib.sha256(b"".join(bytes(path) + path.read_bytes() for path in paths)).hexdigest()
    with open(folder / "lock", "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not stamp.exists() or stamp.read_text() != digest:
            for old in (path for top in FOLDERS for path in (folder / top).glob("*")):
                if old.is_dir() and old.name not in ("node_modules", "dist"):
                    shutil.rmtree(old)
            for path in paths:
                copy = folder / path.relative_to(ROOT)
                copy.parent.mkdir(parents=True, exist_ok=True)
                shutil.copy(path, copy)
            npm.add_addresses(str(folder / "examples/rpg/package-lock.json"))
            stamp.write_text(digest)
        npm.run(str(folder), "examples/rpg/build.sh", str(program))
    return folder / "examples/rpg"
