"""Three regions that release 0.6 has left with unfinished restorations of expired aggregates.

usage: restorations.py GLOBALSTATE_0_6      writes tests/data/released/3ccd942a/restorations.tar.gz

In each stage, eu-west (SQLite) and us-east (PostgreSQL) each delete an aggregate that the other one has renewed. The
aggregate is named STAGE/REGION after the deleting region. The third region, ap-south, stops after the first stage.

- `repair`: The restoration is written, and the other region has created the aggregate concurrently.
- `queued`: Both regions have both events, but the acknowledgment of ap-south is missing.
- `apart`: The deletion and the renewal are in different stores. The last write of ap-south is only in its own store.
"""
import os
import subprocess
import sys
import time
from datetime import datetime, timezone
from pathlib import Path

from support.builders import op
from support.cluster import REGIONS, Cluster, Node, wait_for
from support.forwarder import Network
from support.postgres import Postgres
from support.releases import BY_VERSION

ARCHIVE = BY_VERSION["0.6.0"].folder / "restorations.tar.gz"
EU, US, AP = REGIONS
PAIRS = ((EU, US), (US, EU))  # the deleting region, and the renewing one
EXPIRY_SECONDS = {"repair": 15, "queued": 75, "apart": 105}
RENEWED_UNTIL = "2100-01-01T00:00:00.000Z"


def event_types(node: Node, name: str) -> list[str]:
    return [event["eventType"] for event in node.call("GET", f"/events/{name}?limit=1000").json["events"]]


def await_event(cluster: Cluster, stage: str, event_type: str) -> None:
    for region, _ in PAIRS:
        wait_for(event_type, lambda: event_type in event_types(cluster[region], f"{stage}/{region}"), 120)


def renew_beside_deletion(cluster: Cluster, stage: str) -> None:
    cluster.network.cut_all()
    for deleting, renewing in PAIRS:
        cluster[renewing].write(f"{stage}/{deleting}", op("expire", at=RENEWED_UNTIL))
    await_event(cluster, stage, "gs.expired")


def reconnect(cluster: Cluster) -> None:
    cluster.network.heal()
    time.sleep(10)  # for the links and the acknowledgments
    cluster.wait_converged()


def write_stages(cluster: Cluster) -> None:
    begin = time.time()
    for stage, seconds in EXPIRY_SECONDS.items():
        at = datetime.fromtimestamp(begin + seconds, timezone.utc).strftime("%Y-%m-%dT%H:%M:%SZ")
        for region, _ in PAIRS:
            cluster[region].write(f"{stage}/{region}", op("set", "/name", value="ada"), op("increment", "/pot", by=500),
                                  op("expire", at=at))
    cluster.wait_converged()
    renew_beside_deletion(cluster, "repair")
    reconnect(cluster)
    cluster.network.cut_all()
    for region, _ in PAIRS:
        cluster[AP].write(f"apart/{region}", op("increment", "/pot", by=20))
    cluster[AP].stop()
    for deleting, renewing in PAIRS:
        cluster[renewing].write(f"repair/{deleting}", op("set", "/score", value=7))
    for region, _ in PAIRS:
        cluster[region].stop()
        cluster[region].extra["GS_DETECTION"] = "on"
        cluster[region].start()
    await_event(cluster, "repair", "gs.rollback")
    for stage in ("queued", "apart"):
        renew_beside_deletion(cluster, stage)
        if stage == "queued":
            reconnect(cluster)
    for region, _ in PAIRS:
        counts = [event_types(cluster[region], f"{stage}/{region}").count("gs.rollback") for stage in EXPIRY_SECONDS]
        assert counts == [1, 0, 0], counts
        cluster[region].stop()


def make(program: str) -> None:
    with Postgres() as server, Cluster(program, network=Network(), start=False, GS_DETECTION="off",
                                       GS_ACK_INTERVAL="200") as cluster:
        cluster[US].extra["DATABASE_URL"] = server.create(US)
        cluster.start()
        cluster.wait_linked()
        write_stages(cluster)
        dump = server.run("pg_dump", "-h", server.directory, "-p", str(server.port), "-U", "postgres", "--no-owner", US)
        lines = [line for line in dump.splitlines() if not line.startswith(("\\restrict", "\\unrestrict"))]
        Path(cluster[US].directory, "dump.sql").write_text("\n".join(lines) + "\n", encoding="utf-8")
        left_out = [f"--exclude={name}" for name in ("*.lock", "node.log", "audit.db*")]
        subprocess.run(["tar", "-C", cluster.directory, "--owner=0", "--group=0", *left_out, "-czf",
                        os.fspath(ARCHIVE), "trust", *REGIONS], check=True)


if __name__ == "__main__":
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    make(sys.argv[1])
