"""Runs a client library of the previous release, with that release's conformance suite, against this node.

usage: test_released_clients.py GLOBALSTATE DRIVER [CASE...]

The library, the suite and the router come from git history. The suite gives the library every address, so the library
does not contact its default port."""
import os
import re
import subprocess
import sys
import tempfile
from pathlib import Path

from support.http_client import SECRET
from support.releases import PREVIOUS


def take_upgrade_steps(support):
    """The release's tests give each node a port for streams and a placeholder as its secret. The changelog says to
    replace both."""
    for path in support.glob("*.py"):
        text = re.sub(r"(\w+)\.http_port, \1\.stream_port, \1\.gossip_port = free_port\(\), .*",
                      r"\1.http_port = \1.stream_port = free_port(); \1.gossip_port = free_port()", path.read_text())
        text = re.sub(r"(?m)^SECRET = .*", f"SECRET = {SECRET!r}", text)
        path.write_text(re.sub(r' +"STREAM_ADDR": f.*\n', "", text))


def remove_races(suite):
    """One case needs a shard's events in one lease, so both regions must have them. A planted duplicate must be seen
    even if the regions have already canceled it."""
    once = """        self.assertEqual(self.stored(aggregate), 1, "a write must count exactly once")\n"""
    uncanceled = """        history = self.near.node.call("GET", f"/events/{self.type}/{aggregate}").json["events"]
        self.assertNotIn("gs.rollback", [event["eventType"] for event in history], "must count exactly once")\n"""
    for path, old, new in ((suite, once, once + uncanceled),
                           (suite.with_name("shard_cases.py"), 'event).json["eventId"]] = shard',
                            'event, {"Stored-In": "2"}).json["eventId"]] = shard')):
        assert old in path.read_text(), (path, old)
        path.write_text(path.read_text().replace(old, new))


def main(program, *arguments):
    with tempfile.TemporaryDirectory(prefix="gs-released-") as folder:
        PREVIOUS.extract(Path(folder))
        take_upgrade_steps(Path(folder, "tests/support"))
        suite = Path(folder, "tests/conformance/clients/test_clients.py")
        remove_races(suite)
        actions = suite.with_name("action_cases.py")  # Its players' action declares no arguments.
        actions.write_text(re.sub(r'("players": True, "source": """function run\(ctx, args\))', r"\1 -- strict: accept",
                                  actions.read_text()))
        return subprocess.call([sys.executable, suite, os.path.abspath(program), *arguments],
                               env={**os.environ, "PYTHONPATH": f"{folder}/tests"})


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]) if len(sys.argv) > 2 else __doc__)
