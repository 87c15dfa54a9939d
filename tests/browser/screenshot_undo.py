"""Makes the manual's picture of a rollback's preview, by running the scenario theft.mjs on one region.

usage: screenshot_undo.py BUILD [OUT.png]     (default: docs/operations/undo.png)"""
import json
import shutil
import subprocess
import sys
from pathlib import Path

from support import npm
from support.cluster import Cluster, token

HERE = Path(__file__).resolve().parent


def main(build: str, out: str = str(HERE.parents[1] / "docs/operations/undo.png")) -> None:
    folder = Path(build).resolve() / "tests" / "browser" / "tools"
    npm.install(str(HERE), str(folder), *(path.name for path in HERE.glob("*.mjs")))
    with Cluster(f"{build}/node/cli/globalstate", regions=["eu-west"]) as cluster:
        settings = {"node": f"http://127.0.0.1:{cluster['eu-west'].http_port}", "token": token("game-server"),
                    "shots": str(folder / "shots"), "regions": {}, "only": ["theft"]}
        subprocess.run(["node", "dashboard.mjs", json.dumps(settings)], cwd=folder, stdin=subprocess.DEVNULL,
                       stdout=subprocess.DEVNULL, check=True)
    shutil.copyfile(folder / "shots" / "undo.png", out)


if __name__ == "__main__":
    if len(sys.argv) not in (2, 3):
        sys.exit(__doc__)
    main(*sys.argv[1:])
