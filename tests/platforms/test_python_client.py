"""Generates a Python client from the node's OpenAPI document for game servers, and runs python_client_cases.py with it.

usage: test_python_client.py GLOBALSTATE [TEST…]

The generator is TypeSpec's, from npm. Node.js, Python and its modules are from conda-forge."""
import os
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

from platforms import host
from support import npm
from support.cluster import Cluster

SYSTEM = "The generator of Python clients"
HERE = Path(__file__).resolve().parent
EMITTER = "@typespec/http-client-python"
PACKAGES = ["python=3.12", "nodejs=26", "azure-core", "black", "docutils", "isodate", "jinja2", "pyyaml", "tomli"]


def install_runtimes(prefix: Path) -> None:
    record = prefix / "complete"
    if record.exists() and record.read_text(encoding="ascii").split() == PACKAGES:
        return
    if not shutil.which("micromamba"):
        host.unavailable(SYSTEM, "this machine lacks micromamba, which downloads its runtimes")
    shutil.rmtree(prefix, ignore_errors=True)
    try:
        host.run("micromamba", "create", "--yes", "--prefix", prefix, "--override-channels", "--channel", "conda-forge",
                 *PACKAGES)
    except AssertionError as error:
        host.unavailable(SYSTEM, f"the download stopped with: {str(error).splitlines()[-1]}")
    record.write_text(" ".join(PACKAGES), encoding="ascii")


def generate(document: bytes, python: Path, tools: Path, folder: Path) -> Path:
    """Returns the folder that contains the package `globalstate`."""
    npm.install(str(HERE / "typespec"), str(tools))
    emitter, programs = tools / "node_modules" / EMITTER, tools / "node_modules/.bin"
    # Without this environment, the emitter would download its Python modules from PyPI.
    host.run(python, "-m", "venv", "--system-site-packages", "--without-pip", emitter / "venv")
    (folder / "document.json").write_bytes(document)
    host.run(programs / "tsp-openapi3", folder / "document.json", "--output-dir", folder)
    host.run("env", "-C", tools, programs / "tsp", "compile", folder / "main.tsp", "--emit", EMITTER,
             "--option", EMITTER + ".flavor=azure", "--output-dir", folder, PYTHONPATH=str(emitter / "generator"))
    return folder / EMITTER


def main(program: str, *arguments: str) -> int:
    with Cluster(program, regions=["eu-west"]) as cluster:
        document = cluster["eu-west"].call("GET", "/openapi/game-servers.json", bearer="").body
    with host.cache("python-client") as cache:
        install_runtimes(cache / "conda")
        python, tools, path = cache / "conda/bin/python", cache / "typespec", os.environ["PATH"]
        os.environ["PATH"] = f"{python.parent}:{path}"
        tools.mkdir(exist_ok=True)
        with tempfile.TemporaryDirectory(dir=tools) as folder:  # TypeSpec finds its libraries in a parent folder.
            client = generate(document, python, tools, Path(folder))
            return subprocess.call([python, HERE / "python_client_cases.py", program, *arguments],
                                   env={**os.environ, "PATH": path, "PYTHONPATH": f"{client}:{HERE.parent}"})


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]) if len(sys.argv) > 1 else __doc__)
