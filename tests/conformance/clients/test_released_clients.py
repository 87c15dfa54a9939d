"""Runs a client library of an earlier release, with that release's conformance suite, against this node.

usage: test_released_clients.py GLOBALSTATE VERSION|previous DRIVER [CASE...]

The library, the suite and the router come from git history. The suite gives the library every address, so the library
does not contact its default port."""
import os
import shlex
import subprocess
import sys
import tempfile
from pathlib import Path

from support.releases import BY_VERSION, PREVIOUS, ROOT


def use_mono_launcher(driver):
    """The C# driver of release 0.3 exits through Mono's unreliable shutdown. The library itself stays unchanged."""
    script, source = driver / "build.sh", driver / "Driver.cs"
    if "MonoLauncher" not in script.read_text():
        launcher = " -main:MonoLauncher " + shlex.quote(str(ROOT / "tests/support/MonoLauncher.cs"))
        script.write_text(script.read_text().replace('"$here/Driver.cs"', '"$here/Driver.cs"' + launcher))
        source.write_text(source.read_text().replace("Environment.Exit(0);", ""))


def main(program, version, *arguments):
    release = PREVIOUS if version == "previous" else BY_VERSION[version]
    with tempfile.TemporaryDirectory(prefix="gs-released-") as folder:
        release.extract(Path(folder))
        suite, = Path(folder).glob("tests/conformance/**/test_clients.py")
        use_mono_launcher(suite.parent / "drivers/csharp")
        return subprocess.call([sys.executable, suite, os.path.abspath(program), *arguments],
                               env={**os.environ, "PYTHONPATH": f"{folder}/tests"})


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]) if len(sys.argv) > 3 else __doc__)
