"""The histories in which release 0.8 has reused expired ids read as they did in that release.

usage: test_reuses.py GLOBALSTATE"""
import json
import sys
import tarfile
import unittest
from pathlib import Path

from reuses import ARCHIVE, observe
from support.cluster import Cluster, assert_equal_digests

PROGRAM = sys.argv.pop(1)


class Archived(unittest.TestCase):
    maxDiff = None

    def test_past_states_and_deliveries_stay(self) -> None:
        with Cluster(PROGRAM, start=False, GS_ADVERTISE_ADDR="off", GS_ACK_INTERVAL="200") as cluster:
            with tarfile.open(ARCHIVE) as archive:
                archive.extractall(cluster.directory)
            expected = json.loads(Path(cluster.directory, "expected.json").read_text(encoding="utf-8"))
            cluster.start()
            seen = observe(cluster)
            self.assertEqual({name: (expected.get(name), seen.get(name)) for name in {*expected, *seen}
                              if expected.get(name) != seen.get(name)}, {})
            assert_equal_digests(*cluster)


if __name__ == "__main__":
    unittest.main()
