"""Plants data that does not belong to player/ada in every place that the API can return it from.

Every planted name and value matches FOREIGN, so a test can recognize it in any response."""
import hashlib
import os
import re
import sqlite3
import struct
import time

from support.builders import change, op
from support.cluster import wait_for
from support.http_client import token

FOREIGN = re.compile(r"foreign[a-z]*")
ADA, OTHER = "player/ada", "player/foreignplayer"
SCHEMA = {"fields": {"/gold": {"type": "counter", "max": 100, "index": True}, "/board": {"type": "leaderboard"}}}


def lasting_token(subject, **claims):
    return token(subject, exp=int(time.time()) + 86400, **claims)


OPERATOR = lasting_token("foreignoperator")  # writes only what ada must not see
SERVER = lasting_token("server")  # also writes player/ada, so its name is part of her history


def call(node, method, path, body=None, bearer=OPERATOR):
    headers = {"Audit-Reason": "foreignreason"} if bearer == OPERATOR else {}
    answer = node.call(method, path, body, headers, bearer)
    assert answer.status < 300, (method, path, answer)
    return answer.json if answer.body else None


def plant_aggregates(cluster):
    first = next(iter(cluster))
    call(first, "PUT", "/schema/player", SCHEMA)
    call(first, "PUT", "/schema/foreigntype", {"fields": {"/foreignfield": {"type": "counter"}}})
    call(first, "PUT", "/schema/foreignsession", {"lifetime": {"kind": "volatile", "ttlSeconds": 3600}})
    cluster.wait_converged()
    for node in cluster:
        call(node, "POST", "/subjects/foreigncheater/ban", {"reason": "foreignreason"})
        call(node, "POST", "/state/player/foreignerased/erase", {"reason": "foreignreason"})
        call(node, "PUT", "/state/foreigntype/ada", {"foreignname": node.region})
        call(node, "PUT", "/state/foreignsession/s", {"foreignname": 1})
        call(node, "PUT", f"/state/{ADA}-foreignneighbor", {"foreignname": node.region})
        call(node, "POST", "/events", {"eventType": "foreignevent", "data": {"mail": "foreignmail"}, **change(
            OTHER, op("score", "/board", member="foreignmember", to=1), op("set", "/foreignname", value=0))})
        call(node, "POST", "/events", {"eventType": "traded", "changes": [
            change(ADA, op("increment", "/gold", by=1), op("score", "/board", member="ada", to=1)),
            change(OTHER, op("increment", "/foreignfield", by=1))]}, SERVER)
    cluster.wait_converged()


def plant_conflicts_and_violations(cluster):
    cluster.network.cut_all()
    for node in cluster:
        for aggregate, field, bearer in ((OTHER, "/foreignname", OPERATOR), (ADA, "/name", SERVER)):
            ops = [op("set", field, value=node.region), op("increment", "/gold", by=40)]
            call(node, "PATCH", "/state/" + aggregate, {"ops": ops}, bearer)
    cluster.network.heal()
    cluster.wait_linked()
    for node in cluster:
        for path, member in (("/conflicts", "conflicts"), ("/violations", "items")):
            wait_for(f"{path} of both players in {node.region}", lambda: {"ada", "foreignplayer"} <= {
                item["aggregateId"] for item in call(node, "GET", path)[member]}, 60)


def plant_difference(cluster, node):
    """Edits a checkpoint in the node's database, so that a sync job reports the values of a foreign aggregate."""
    writes = [{"eventType": "foreignevent", **change("foreigntype/foreignhot", op("increment", "/n", by=1))}] * 100
    call(node, "PUT", "/state/foreigntype/foreignhot", {"hand": "foreignwood"})
    database = sqlite3.connect(os.path.join(node.directory, "data", "globalstate.db"))
    newest = "SELECT version, position, updated, state FROM aggregate_states WHERE id = 'foreignhot' ORDER BY 1 DESC"
    for _ in range(4):
        call(node, "POST", "/events", {"events": writes})
    wait_for("a checkpoint", lambda: database.execute(newest).fetchall(), 60)
    cluster.wait_converged()
    node.stop()
    version, position, updated, state = database.execute(newest).fetchall()[0]
    state = state.replace(b"foreignwood", b"foreigngold")
    head = b"foreigntype/foreignhot\0" + struct.pack(">QQQ", version, position, updated)
    digest = hashlib.blake2b(head + b"\0" + state, digest_size=16, person=b"gs-state-row-v1").digest()
    database.execute("UPDATE aggregate_states SET state = ?, hash = ? WHERE id = 'foreignhot' AND version = ?",
                     (state, digest, version))
    database.commit()
    database.close()
    node.start()
    cluster.wait_linked()
    cluster.wait_converged()


def plant_jobs(node):
    """Returns the identifiers of a sync job, a backtest, a lease and the region."""
    sync = call(node, "POST", "/sync", {"mode": "verify", "aggregateTypes": ["player", "foreigntype"]})["syncId"]
    wait_for("the sync job", lambda: call(node, "GET", "/sync/" + sync)["finishedAt"], 60)
    check = call(node, "POST", "/rules/check", {"type": "player", "schema": {"closed": True}})["checkId"]
    wait_for("the backtest", lambda: call(node, "GET", "/rules/checks/" + check)["finishedAt"], 60)
    queue = "/subscriptions/foreignqueue-" + node.region
    call(node, "PUT", queue, {"types": ["player"], "from": "start", "retries": 0, "ackSeconds": 3600})
    taken = call(node, "POST", queue + "/take", {"limit": 1})
    call(node, "POST", queue + "/done", {"lease": taken["lease"], "failed": [taken["events"][0]["eventId"]]})
    lease = call(node, "POST", queue + "/take", {"limit": 1})["lease"]
    return {"sync": sync, "check": check, "lease": lease, "region": node.region}


def plant_quarantine(cluster):
    """The last region writes alone with a clock that is far ahead. Returns the identifier of the quarantined batch."""
    *others, ahead = cluster
    for node in others:
        node.stop()
    ahead.set_clock(3600)
    call(ahead, "PATCH", "/state/" + OTHER, {"ops": [op("set", "/foreignlate", value=1)]})
    for node in others:
        node.start()

    def find():
        return next((item["id"] for item in call(others[0], "GET", "/quarantine")["items"]), None)
    return wait_for("a quarantined batch", find, 60)
