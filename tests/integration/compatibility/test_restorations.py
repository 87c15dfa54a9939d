"""An aggregate that an earlier release has deleted on expiry returns, if another region had renewed it.

usage: test_restorations.py GLOBALSTATE [BUILD_FOLDER] [CLASS]      Release07 needs the folder"""
import os
import sys
import tarfile
import time
import unittest
from pathlib import Path

from released import ShiftedNode
from restorations import AP, ARCHIVE, EU, PAIRS, RENEWED_UNTIL, US, event_types
from support.builders import op
from support.cluster import Cluster, Node, assert_equal_digests, wait_for
from support.forwarder import Network
from support.postgres import Postgres
from support.releases import BY_VERSION

PROGRAM = sys.argv.pop(1)
BUILD = Path(sys.argv.pop(1)) if len(sys.argv) > 1 and Path(sys.argv[1]).is_dir() else Path()
STATE = {"name": "ada", "pot": 500}
SETTINGS = {"GS_ACK_INTERVAL": "200", "GS_START_WAIT": "200"}


def assert_restored(cluster: Cluster, expected: dict[str, tuple[object, str | None]]) -> None:
    """`expected` has the state and the expiry time of each aggregate."""
    def read(node: Node) -> dict[str, tuple[object, str | None]]:
        answers = {name: node.call("GET", "/state/" + name).json for name in expected}
        return {name: (answer.get("state"), answer.get("expiresAt")) for name, answer in answers.items()}

    wait_for(lambda: f"the restorations: {[read(node) for node in cluster]}",
             lambda: all(read(node) == expected for node in cluster), 90)
    cluster.wait_converged()
    assert_equal_digests(*cluster)


class Archived(unittest.TestCase):
    def test_the_restorations_of_0_6_are_finished(self) -> None:
        with Postgres() as server, Cluster(PROGRAM, start=False, node_type=ShiftedNode, GS_ADVERTISE_ADDR="off",
                                           GS_CLOSE_AFTER="200", **SETTINGS) as cluster:
            with tarfile.open(ARCHIVE) as archive:
                archive.extractall(cluster.directory)
            # A replay ignores events that are two hours old, so only the notes can carry the pending work.
            cluster.clock_offset = int(Path(cluster.trust_file).stat().st_mtime + 7200 - time.time())
            cluster[US].extra["DATABASE_URL"] = server.create(US)
            server.load(str(Path(cluster[US].directory, "dump.sql")), US)
            cluster[AP].extra["GS_MAX_SKEW"] = "10800000"  # It accepts the new time without a peer.
            cluster[AP].start_alone()  # It has neither the deletions nor the renewals, so it announces those expiries.
            wait_for("the announcements", lambda: all(
                "gs.expiry.announced" in event_types(cluster[AP], f"apart/{region}") for region, _ in PAIRS), 60)
            for region, _ in PAIRS:
                cluster[region].start()
                cluster.wait_converged()
            stages = {"repair": ({**STATE, "score": 7}, None), "queued": (STATE, RENEWED_UNTIL),
                      "apart": ({**STATE, "pot": 520}, RENEWED_UNTIL)}
            assert_restored(cluster, {f"{stage}/{region}": result for stage, result in stages.items()
                                      for region, _ in PAIRS})


class Release07(unittest.TestCase):
    def test_a_deletion_that_0_7_has_stored_while_the_third_region_had_never_started(self) -> None:
        with Cluster(BY_VERSION["0.7.0"].program(BUILD), network=Network(), start=False, **SETTINGS) as cluster:
            started = cluster[EU], cluster[US]
            for node in started:
                node.start()
            names = {region: "match/" + region for region, _ in PAIRS}
            for region, name in names.items():
                cluster[region].write(name, op("set", "/name", value="ada"), op("increment", "/pot", by=500),
                                      op("expire", inSeconds=3600))
            cluster.wait_converged()
            cluster.network.cut_all()
            for deleting, renewing in PAIRS:
                cluster[deleting].write(names[deleting], op("expire", inSeconds=1))
                wait_for("the expiry", lambda: "gs.expired" in event_types(cluster[deleting], names[deleting]))
                cluster[renewing].write(names[deleting], op("expire", at=RENEWED_UNTIL))
            for node in started:
                node.stop()
            cluster.program = os.path.abspath(PROGRAM)
            cluster.network.heal()
            cluster.start()
            assert_restored(cluster, {name: (STATE, RENEWED_UNTIL) for name in names.values()})
            self.assertIn("gs.rollback", event_types(cluster[US], names[EU]))


if __name__ == "__main__":
    unittest.main()
