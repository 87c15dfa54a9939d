"""Two regions as a released version has left them: eu-west in SQLite, us-east in PostgreSQL, and what each answered.

    with Postgres() as server, Released(program, server, "4ab509e") as cluster:  # both are ready, in the hour after
        cluster.expected["eu-west"]["/state/player/ada"]

usage: released.py VERSION GLOBALSTATE      writes tests/data/released/COMMIT/cluster.tar.gz with that release's program

The archive holds `trust`, `expected.json` and for each region its `key`, its `data` directory and, for PostgreSQL, a
`dump.sql`. No address is in it: nodes that are started from it dial nobody but each other. Since 0.8, the database has
the compact layout.
"""
import base64
import json
import os
import signal
import subprocess
import sys
import tarfile
import time

from features import write_features
from support.cluster import Cluster, Node, wait_for
from support.http_client import token
from support.postgres import Postgres
from support.releases import BY_VERSION, DATA
from support.timed_node import FAKETIME_SETTINGS

REGIONS = ("eu-west", "us-east")
PLAYERS = ("ada", "bob", "cid", "dot", "eva")
TYPES = ("player", "guild", "world", "board")
COMPACT_SINCE = "0.8.0"
SETTLE_SECONDS = 15  # for the events that nodes write by themselves, such as the positions of subscriptions
REPEATED = {"aggregateType": "player", "aggregateId": "ada", "eventType": "gift", "data": {"from": "bob"},
            "ops": [{"op": "increment", "path": "/gifts", "by": 1}]}


class ShiftedNode(Node):
    """Its clock has the constant offset of its cluster, which the successors of a split inherit."""

    def environment(self):
        return {**super().environment(), **FAKETIME_SETTINGS, "FAKETIME": f"{self.cluster.clock_offset:+d}s"}

    def call(self, method, path, body=None, headers=None, bearer=None):
        """Shifts the expiry time of the token like the clock."""
        if bearer != "":
            claims = json.loads(base64.urlsafe_b64decode((bearer or token()).split(".")[1] + "=="))
            bearer = token(**{**claims, "exp": claims["exp"] + self.cluster.clock_offset})
        return super().call(method, path, body, headers, bearer)


class Released(Cluster):
    def __init__(self, program, server, version, start=True, **settings):
        settings = {"GS_ADVERTISE_ADDR": "off", "GS_START_WAIT": "30000", **settings}  # the lives that there were
        super().__init__(program, regions=REGIONS, start=False, node_type=ShiftedNode, **settings)
        self.server = server
        try:
            with tarfile.open(os.path.join(DATA, version, "cluster.tar.gz")) as archive:
                archive.extractall(self.directory)
            with open(os.path.join(self.directory, "expected.json"), encoding="utf-8") as file:
                self.expected = json.load(file)
                made = os.fstat(file.fileno()).st_mtime
            self.set_time(made + 3600)  # on any date, idempotency keys are still valid and nothing has expired
            self["us-east"].extra["DATABASE_URL"] = server.create("us-east")
            server.load(os.path.join(self["us-east"].directory, "dump.sql"), "us-east")
            if start:
                self.start()
        except BaseException:
            self.close()
            raise

    def set_time(self, seconds):
        """Nodes that start from now on have a clock that shows this time at present."""
        self.clock_offset = int(seconds - time.time())
        self.write(self.token_file, token(exp=int(seconds) + 3600) + "\n")


def ask(node, path):
    answer = node.call("GET", path)
    return {"status": answer.status, "body": {key: value for key, value in answer.json.items() if key != "requestId"}}


def patch(node, aggregate, *ops, status=200, **more):
    answer = node.call("PATCH", "/state/" + aggregate, {"ops": list(ops), **more})
    assert answer.status == status, (aggregate, ops, answer)
    return answer


def op(name, path, **more):
    return {"op": name, "path": path, **more}


def write_players(cluster):
    """Each type of field, changed in both regions, some of it at the same time."""
    for turn in range(3):
        for number, player in enumerate(PLAYERS):
            for node in cluster:
                patch(node, "player/" + player, op("increment", "/gold", by=turn + number),
                      op("set", "/title", value=f"{node.region} é {turn}"), op("add", "/items", value=f"sword {turn}"),
                      op("max", "/best", by=10 * turn + number), op("enable", "/online"),
                      op("insert", "/log", index=0, value=turn), op("observe", "/met", value=node.region),
                      eventType="player.moved", data={"turn": turn, "text": "free \"form\""})
        cluster.wait_converged()


def write_others(cluster):
    first, second = cluster["eu-west"], cluster["us-east"]
    patch(first, "guild/red", op("create", "/stock", type="bounded_counter", bound=0, initial=10),
          op("set", "/a", value={"b": {"c": [1, 2.5, None]}}))
    patch(first, "guild/red", op("transfer", "/stock", to="us-east", by=4))
    cluster.wait_converged()
    patch(second, "guild/red", op("increment", "/stock", by=-3))
    for number, player in enumerate(PLAYERS):
        patch(second, "board/top", op("score", "/all", member=player, by=number * 100))
    both = {"eventType": "trade.settled", "changes": [
        {"aggregateType": "player", "aggregateId": "ada", "ops": [op("increment", "/gold", by=-2)]},
        {"aggregateType": "player", "aggregateId": "bob", "ops": [op("increment", "/gold", by=2)]}]}
    assert first.call("POST", "/events", both).status == 201
    assert first.call("PUT", "/state/world/old", {"weather": "rain"}).status == 201
    cluster.wait_converged()
    assert second.call("DELETE", "/state/world/old").status in (200, 204)
    assert second.call("POST", "/state/player/eva/rollback", {"toVersion": 2, "reason": "cheated"}).status == 201
    assert first.call("POST", "/events", REPEATED, headers={"Idempotency-Key": "kept"}).status == 201


def answers(node, more):
    paths = ["/conflicts?limit=1000", "/events?limit=1000", *more]
    for type in TYPES:
        page = ask(node, f"/state/{type}?limit=500")["body"]
        for item in page["items"]:
            name = f"{type}/{item['aggregateId']}"
            paths += [f"/state/{name}", f"/state/{name}?atVersion=1", f"/events/{name}?limit=1000"]
    paths += ["/state/world/old", *(f"/state/{type}?limit=500" for type in TYPES)]
    return {path: ask(node, path) for path in paths}


def convert(node):
    """The conversion seals the log, so the archive has sealed segments as well as later rows."""
    node.stop(signal.SIGTERM)
    done = node.cluster.run("compact", "--yes", **node.environment())
    assert done.returncode == 0, done
    node.start()
    node.cluster.wait_linked()


def make(release, program):
    path = release.folder / "cluster.tar.gz"
    with Postgres() as server, Cluster(program, regions=REGIONS, start=False, GS_ADVERTISE_ADDR="off") as cluster:
        cluster["us-east"].extra["DATABASE_URL"] = server.create("us-east")
        cluster.start()
        cluster.wait_linked()
        write_players(cluster)
        write_others(cluster)
        if release.is_at_least(COMPACT_SINCE):
            convert(cluster["us-east"])
        more = write_features(release, cluster)
        time.sleep(SETTLE_SECONDS)
        cluster.wait_converged()
        wait_for("all is projected", lambda: ask(cluster["us-east"], "/events/player/ada?limit=1")["status"] == 200)
        expected = {node.region: answers(node, more) for node in cluster}
        vector = cluster["eu-west"].status()["vector"]
        for node in cluster:
            node.stop(signal.SIGTERM)
        dump = server.run("pg_dump", "-h", server.directory, "-p", str(server.port), "-U", "postgres", "--no-owner",
                          "us-east")
        # Marks that only the newest psql knows.
        lines = [line for line in dump.splitlines() if not line.startswith(("\\restrict", "\\unrestrict"))]
        cluster.write(os.path.join(cluster["us-east"].directory, "dump.sql"), "\n".join(lines) + "\n")
        cluster.write(os.path.join(cluster.directory, "expected.json"),
                      json.dumps({**expected, "vector": vector}, ensure_ascii=False))
        os.makedirs(os.path.dirname(os.path.abspath(path)), exist_ok=True)
        left_out = [f"--exclude={name}" for name in ("*.lock", "node.log", "audit.db*")]
        subprocess.run(["tar", "-C", cluster.directory, "--owner=0", "--group=0", *left_out, "-czf",
                        os.path.abspath(path), "trust", "expected.json", *REGIONS], check=True)


if __name__ == "__main__":
    if len(sys.argv) != 3 or sys.argv[1] not in BY_VERSION:
        sys.exit(__doc__)
    make(BY_VERSION[sys.argv[1]], sys.argv[2])
