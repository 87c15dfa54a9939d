"""A backend's folder for tests, and the commands that deploy it."""
import json
import pathlib
import re
import shutil
import subprocess
import tempfile
from typing import Any

from support.cluster import Cluster, Node


def write_folder(path: pathlib.Path, files: dict[str, Any]) -> None:
    """Replaces the folder. A file's content is bytes, text, or a value that is written as JSON."""
    shutil.rmtree(path, ignore_errors=True)
    for name, content in files.items():
        (path / name).parent.mkdir(parents=True, exist_ok=True)
        text = content if isinstance(content, (str, bytes)) else json.dumps(content)
        (path / name).write_bytes(text if isinstance(text, bytes) else text.encode())


def action(body: str, *libraries: str) -> str:
    head = "".join(f'local {name} = require("{name}")\n' for name in libraries)
    return f"{head}function run(ctx, args)\n{body}\nend\n"


def schema(node: Node, *words: str) -> subprocess.CompletedProcess[str]:
    cluster: Cluster = node.cluster
    done: subprocess.CompletedProcess[str] = cluster.run(
        "schema", *words, "--url", f"http://127.0.0.1:{node.http_port}", "--token-file", cluster.token_file,
        timeout=240)
    return done


def apply(node: Node, files: dict[str, Any], *flags: str) -> subprocess.CompletedProcess[str]:
    with tempfile.TemporaryDirectory() as folder:
        write_folder(pathlib.Path(folder) / "game", files)
        return schema(node, "apply", f"{folder}/game", *flags)


def revision_of(done: subprocess.CompletedProcess[str]) -> str:
    """The revision that a command has put in force."""
    found = re.search(r"^revision ([0-9a-f]{12}): in force$", done.stdout, re.MULTILINE)
    assert done.returncode == 0 and found, done
    return found[1]
