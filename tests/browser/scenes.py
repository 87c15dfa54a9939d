"""What there is to see on the dashboard: a game that goes on, large things, and regions in trouble."""
from __future__ import annotations

import functools
import gzip
import itertools
import json
import os
import shutil
import threading
from typing import Any

from support.cluster import REGIONS, Cluster, Node, token, wait_for
from support.forwarder import Network
from support.postgres import Postgres
from support.timed_node import TimedNode

TRACE = os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "data", "battles.jsonl.gz")
RPG = os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..", "examples", "rpg", "backend")
EU, US, AP = REGIONS
PLACES = {"eu-west": "53.3,-6.3 Dublin", "us-east": "39.0,-77.5 Virginia", "ap-south": "19.1,72.9 Mumbai"}
SECONDS = 120
AT_ONCE = 1000


@functools.cache
def postgres() -> Postgres:
    """The server of all scenes. It ends with this process."""
    return Postgres(max_connections=300)


class PostgresNode(Node):
    """A node with its own database in that server."""

    def __init__(self, cluster: Cluster, region: str) -> None:
        super().__init__(cluster, region)
        self.database = "region_" + os.urandom(6).hex()
        self.extra["DATABASE_URL"] = postgres().create(self.database)


class TimedPostgresNode(TimedNode, PostgresNode):
    pass


def event(name: str, kind: str, *ops: dict[str, Any]) -> dict[str, Any]:
    return {"aggregateType": name.split("/")[0], "aggregateId": name.split("/")[1], "eventType": kind, "ops": ops}


def gain(by: int) -> dict[str, Any]:
    return {"op": "increment", "path": "/gold", "by": by}


def send(node: Node, method: str, path: str, body: dict[str, Any], status: int, subject: str = "tester") -> None:
    """Sends a write, and repeats it while the node is too busy."""
    client, key = node.client(token(subject), timeout=SECONDS), {"Idempotency-Key": os.urandom(8).hex()}

    def taken() -> bool:
        answer = client.call(method, path, body, key)
        assert answer.status in (status, 503), answer
        return bool(answer.status == status)
    wait_for(f"{method} {path} succeeds", taken, SECONDS)
    client.close()


def post(node: Node, events: list[dict[str, Any]], subject: str = "tester") -> None:
    send(node, "POST", "/events", {"events": events}, 201, subject)


def battles(cluster: Cluster, over: threading.Event) -> None:
    """The recorded battles, each region its own, until `over`."""
    with gzip.open(TRACE, "rt", encoding="utf-8") as file:
        events = [json.loads(line) for line in itertools.islice(file, 30000)]
    shares: list[list[dict[str, Any]]] = [[] for _ in REGIONS]
    for one in events:
        shares[one.pop("region")].append(one)
    flows = [itertools.cycle(share) for share in shares]
    while not over.wait(0.25):
        for number, node in enumerate(cluster):
            post(node, list(itertools.islice(flows[number], 8)), f"arena-{number + 1}")


def board(node: Node, members: int) -> None:
    """season/winter, where player-N has the rank N."""
    post(node, [event("season/winter", "season.opened", {"op": "set", "path": "/name", "value": "Winter"},
                      {"op": "create", "path": "/banned", "type": "set_rw"})])
    for first in range(1, members + 1, AT_ONCE):
        post(node, [event("season/winter", "round.scored", *(
            {"op": "score", "path": "/board", "member": f"player-{n}", "to": 7 * (members - n)}
            for n in range(first, min(members + 1, first + AT_ONCE))))])


def items(node: Node, count: int) -> None:
    """item/i0000001 and so on."""
    for first in range(1, count + 1, AT_ONCE):
        post(node, [event(f"item/i{n:07}", "item.made", {"op": "set", "path": "/level", "value": n % 80})
                    for n in range(first, min(count + 1, first + AT_ONCE))])


def exploit(node: Node) -> None:
    """Of honest miners, mallory gains far too much; and a service fails at one of their events."""
    node.call("PUT", "/subscriptions/payouts", {"types": ["miner"], "from": "now", "retries": 0, "ackSeconds": 600})
    for number in range(20):
        post(node, [event(f"miner/m{number}", "ore.sold", gain(40 + number + n)) for n in range(3)], f"m{number}")
    post(node, [event("miner/mallory", "ore.sold", gain(48000))], "mallory")
    work = node.call("POST", "/subscriptions/payouts/take", {"limit": 1, "waitMs": 10000}).json
    node.call("POST", "/subscriptions/payouts/done", {"lease": work["lease"], "failed": [work["events"][0]["eventId"]]})


def price_rise(node: Node) -> None:
    """Thirty prices of 1 set a baseline, which five ordinary prices then exceed."""
    for number, price in enumerate([1] * 30 + [400, 500, 600, 700, 800]):
        post(node, [event(f"listing/l{number}", "item.listed", {"op": "set", "path": "/price", "value": price})])


def alone(cluster: Cluster, by: int) -> None:
    """eu-west writes where it knows of nobody whom it would have to ask."""
    node = cluster[EU]
    node.extra["GS_TRUST_FILE"] = os.path.join(cluster.directory, "solo")
    cluster.write(node.extra["GS_TRUST_FILE"], node.trust_line + "\n")
    node.start()
    post(node, [event("player/ada", "quest.done", gain(by))])
    node.stop()
    del node.extra["GS_TRUST_FILE"]


def forked(program: str) -> Cluster:
    """eu-west's disk was put back: us-east has 11 gold of one history, ap-south 101 of the other."""
    cluster = Cluster(program, start=False, node_type=PostgresNode, GS_ACK_INTERVAL="200")
    data, copy = os.path.join(cluster[EU].directory, "data"), os.path.join(cluster.directory, "copy")
    alone(cluster, 1)
    shutil.copytree(data, copy)
    database = cluster[EU].database
    postgres().query(f"CREATE DATABASE {database}_copy TEMPLATE {database}")
    for region, by in ((US, 10), (AP, 100)):
        alone(cluster, by)
        cluster[EU].start(wait=False)
        cluster[region].start()
        wait_for(f"{region} has it", lambda: cluster[region].call("GET", "/state/player/ada").json.get("state") == {
            "gold": 1 + by}, SECONDS)
        if region == US:
            cluster[EU].stop()
            cluster[US].stop()
            shutil.rmtree(data)
            shutil.copytree(copy, data)
            cluster[EU].extra["DATABASE_URL"] += "_copy"
            cluster[EU].reboot()
    cluster[US].start()
    return cluster


def suspended(program: str) -> Cluster:
    """A suspension of ap-south has lost two rewards, a title that has changed since, and a purchase that Ada can no
    longer afford."""
    network = Network()
    cluster = Cluster(program, network=network, node_type=PostgresNode, GS_ACK_INTERVAL="200", GS_CLOSE_AFTER="1000")
    lost, heir = cluster[AP], cluster[US]

    def title(text: str) -> dict[str, Any]:
        return {"op": "set", "path": "/title", "value": text}

    cluster.wait_linked()
    send(lost, "PUT", "/schema/hero", {"writes": "home"}, 200)
    wait_for("homes", lambda: lost.call("GET", "/state/hero/ada/home").json.get("agreed"), SECONDS)
    send(lost, "PUT", "/actions/buy", {"source": """function run(ctx, a)
        if ctx.read("hero", "ada").gold < 60 then ctx.reject("<img src=x onerror=alert(1)>") end
        ctx.change("hero", "ada", {{op = "increment", path = "/gold", by = -60}}) end"""}, 200)
    post(lost, [event("hero/" + name, "joined", gain(100)) for name in ("ada", "bob")])
    cluster.wait_converged(SECONDS)
    network.isolate(AP)
    for key, (path, body) in enumerate((("/events", event("hero/ada", "quest.done", gain(5))), ("/actions/buy", {}),
                                        ("/events", event("hero/ada", "promoted", title("Knight"))),
                                        ("/events", event("hero/bob", "quest.done", gain(7))))):
        assert lost.call("POST", path, body, {"Idempotency-Key": str(key)}).status in (200, 201)
    wait_for("the suspension", lambda: heir.call("POST", f"/peers/{AP}/suspend?stopped=true").status == 200, SECONDS)
    post(heir, [event("hero/ada", "promoted", title("Duke"), gain(-90))])
    network.heal()
    wait_for("the list", lambda: heir.call("GET", "/forks?allRegions=true").json["imports"]["refused"], SECONDS)
    return cluster


def rpg(program: str) -> Cluster:
    """The RPG, and the starter's schema as the type `novice`. A suspension of ap-south has lost a server's 100 gold for
    Bob Stone (max). Ada (bot7) plays on."""
    network = Network()
    cluster = Cluster(program, network=network, node_type=PostgresNode, GS_ACK_INTERVAL="200", GS_CLOSE_AFTER="1000")
    lost, heir, starter = cluster[AP], cluster[US], os.path.join(cluster.directory, "starter")
    cluster.wait_linked()
    for words in (["init", starter], ["schema", "apply", RPG, "--url", f"http://127.0.0.1:{lost.http_port}",
                                      "--token-file", cluster.token_file]):
        done = cluster.run(*words)
        assert done.returncode == 0, done
    with open(os.path.join(starter, "hero.json"), encoding="utf-8") as file:
        send(lost, "PUT", "/schema/novice", json.load(file), 200)

    def sign_up(sub: str, name: str) -> str:
        return str(wait_for(f"{name} has a hero", lambda: lost.call(
            "POST", "/actions/sign_up", {"name": name}, bearer=token(sub, "player")).json.get("result"),
            SECONDS)["hero"])

    sign_up("bot7", "Ada")
    bob = sign_up("max", "Bob Stone")
    post(lost, [event("hero/" + bob, "prize.due", gain(1))], "game-7")
    cluster.wait_converged(SECONDS)
    network.isolate(AP)
    post(lost, [event("hero/" + bob, "prize.paid", gain(100))], "game-7")
    wait_for("the suspension", lambda: heir.call("POST", f"/peers/{AP}/suspend?stopped=true").status == 200, SECONDS)
    network.heal()
    wait_for("the list", lambda: heir.call("GET", "/forks?allRegions=true").json["imports"]["refused"], SECONDS)
    return cluster


def ahead(program: str) -> Cluster:
    """us-east holds back 5 gold, which eu-west wrote by a clock that was half an hour ahead."""
    cluster = Cluster(program, regions=(EU, US), node_type=TimedPostgresNode, GS_ACK_INTERVAL="200")
    post(cluster[EU], [event("player/ada", "quest.done", gain(1))])
    cluster.wait_converged(SECONDS)
    cluster[US].stop()
    cluster[EU].set_clock(1800)
    bearer = token(exp=2 ** 31)
    wait_for("nobody tells it the time", lambda: cluster[EU].call(
        "PATCH", "/state/player/ada", {"ops": [gain(5)]}, bearer=bearer).status == 200, SECONDS)
    cluster[US].start()
    return cluster
