"""The dashboard's summaries, sign-in and figures.   usage: test_dashboard_status.py GLOBALSTATE FOLDER

Installs the packages of package-lock.json into FOLDER, and saves screenshots in FOLDER/shots."""
import contextlib
import json
import socket
import subprocess
import sys
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any

from provider.issuer import Issuer
from scenes import AP, EU, US, PostgresNode, TimedPostgresNode, event, gain, post
from support import npm
from support.cluster import Cluster, Node, token, wait_for
from support.key_server import KeyServer
from support.shard_cluster import ShardCluster

PROGRAM, FOLDER = (str(Path(path).resolve()) for path in sys.argv[1:3])
LASTING = 2 ** 31
Scene = tuple[dict[str, Any], dict[str, Callable[[], object]]]


def url(node: Node) -> str:
    return f"http://127.0.0.1:{node.http_port}"


def fail_purchases(node: Node, count: int) -> None:
    node.call("PUT", "/subscriptions/payouts", {"types": ["hero"], "from": "now", "retries": 0, "storedIn": 1})
    post(node, [{**event(f"hero/h{n}", "bought", gain(1)), "data": {"receipt": f"<b>{n}</b>"}} for n in range(count)])
    while count > 0:
        work = node.call("POST", "/subscriptions/payouts/take", {"limit": count, "waitMs": 10000}).json
        failed = [one["eventId"] for one in work["events"]]
        node.call("POST", "/subscriptions/payouts/done", {"lease": work["lease"], "failed": failed})
        count -= len(failed)


def write_slowly(node: Node) -> None:
    """The write takes little more than the lower bound of the histogram's bucket from 0.5 to 2.5 seconds."""
    body = json.dumps({"ops": [gain(1)]}).encode()
    with socket.create_connection(("127.0.0.1", node.http_port)) as link:
        link.sendall(f"PATCH /state/hero/slow HTTP/1.1\r\nHost: localhost\r\nAuthorization: Bearer {token()}\r\n"
                     f"Content-Type: application/json\r\nContent-Length: {len(body)}\r\n\r\n".encode())
        time.sleep(0.6)
        link.sendall(body)
        assert link.recv(12) == b"HTTP/1.1 200"


def regions(stack: contextlib.ExitStack) -> Scene:
    cluster = stack.enter_context(Cluster(PROGRAM, node_type=PostgresNode))
    cluster.wait_linked()
    fail_purchases(cluster[EU], 130)
    return ({"node": url(cluster[EU]), "other": url(cluster[US]), "limited": token(aggregates=["bag/*"]),
             "viewer": token("viewer", "state:read events:read", exp=LASTING)},
            {"stop": cluster[AP].stop, "kill": cluster[AP].kill, "start": cluster[AP].start})


def shards(stack: contextlib.ExitStack) -> Scene:
    sharded = stack.enter_context(ShardCluster(PROGRAM, shards=2, regions=[EU, AP], node_type=PostgresNode))
    return ({"node": sharded.routers[EU].url, "single": url(sharded.shards[0][EU])},
            {"kill remote": sharded.shards[1][AP].kill, "kill local": sharded.shards[1][EU].kill})


def staff(stack: contextlib.ExitStack) -> Scene:
    issuer = stack.enter_context(Issuer(PROGRAM, "dashboard"))
    provider = stack.enter_context(KeyServer(issuer.key("key", "ES256")))
    node = stack.enter_context(Cluster(PROGRAM, [EU], node_type=TimedPostgresNode, GS_RETENTION="hero=7d",
                                       GS_JWKS_SCOPE_PREFIX="globalstate.", **provider.settings()))[EU]
    tokens = {name: issuer.token("key", sub=f"{name}@example.org", **claims) for name, claims in {
        "admin": {"scope": "openid globalstate.admin"}, "player": {"scope": "openid admin"},
        "reader": {"scope": ["admin", "globalstate.state:read", "globalstate.events:read"]},
        "agent": {"roles": ["globalstate.state:read", "globalstate.state:write"], "aggregates": ["hero/a*"]}}.items()}
    wait_for("the provider's keys", lambda: node.call("GET", "/me", bearer=tokens["admin"]).status == 200)
    node.call("GET", "/analytics/storage")
    post(node, [event("hero/" + name, "joined", gain(1)) for name in ("ada", "bob")])
    return ({"node": url(node), "tokens": {**tokens, "own": token("own", ["state:read", "events:read"])}},
            {"write slowly": lambda: write_slowly(node), "later": lambda: node.set_clock(780)})


def main() -> int:
    npm.install(str(Path(__file__).resolve().parent), FOLDER, "harness.mjs", "status.mjs")
    Path(FOLDER, "shots").mkdir(exist_ok=True)
    for scene in (staff, regions, shards):
        with contextlib.ExitStack() as stack:
            settings, steps = scene(stack)
            settings |= {"scene": scene.__name__, "shots": f"{FOLDER}/shots", "token": token(exp=LASTING)}
            with subprocess.Popen(["node", "status.mjs", json.dumps(settings)], cwd=FOLDER, text=True,
                                  stdin=subprocess.PIPE, stdout=subprocess.PIPE) as browser:
                for line in browser.stdout or ():
                    steps[line.strip()]()
                    print("done", file=browser.stdin, flush=True)
        if browser.returncode != 0:
            return 1
    return 0


if __name__ == "__main__":
    sys.exit(main())
