"""Settings of a node, and the tokens that it must then accept or reject."""
from typing import NamedTuple

from folders import DevelopmentNode
from support.cluster import REGIONS, Cluster, Node
from support.http_client import token
from support.waits import wait_for_progress

ISSUER = "https://login.example"


class Case(NamedTuple):
    settings: dict[str, str | None]
    claims: dict[str, str] | None = {}  # of the token with which the client writes; None for no token
    status: int | str = 201
    node_type: type = Node


CASES = {
    "issuer": Case({"GS_JWT_ISSUER": ISSUER}, {"iss": ISSUER}),
    "other_issuer": Case({"GS_JWT_ISSUER": ISSUER}, {"iss": ISSUER + "/"}, 401),
    "empty_settings": Case(dict.fromkeys(("GS_JWT_ISSUER", "DATABASE_URL", "REDIS_URL", "GS_SEEDS"), "")),
    "unknown_setting": Case({"GS_GAME_NAME": "rpg"}, status="exits with 2"),
    "no_streams": Case({"STREAM_ADDR": "off"}),
    "small_cache": Case({"GS_L1_BYTES": "16777216"}),
    "invalid_number": Case({"GS_HTTP_THREADS": "many"}, status="exits with 2"),
    "development_without_token": Case({"JWT_SECRET": None}, None, node_type=DevelopmentNode),
    "development_without_scopes": Case({"JWT_SECRET": None}, {"scope": ""}, 403, node_type=DevelopmentNode),
    "windows_line_ends": Case({"GS_JWT_ISSUER": ISSUER + "\r", "GS_HTTP_THREADS": "24\r"}, {"iss": ISSUER}),
    "memory_budget": Case({"GS_MEMORY_BYTES": "1073741824", "GS_AWAIT_PEER": "on"}),
}


def write(run, case):
    with Cluster(run.runner, REGIONS[:1], start=False, node_type=case.node_type, **case.settings) as cluster:
        node, = cluster
        node.start(wait=False)
        wait_for_progress("the node is ready, or exits", lambda: not node.alive() or node.ready())
        if not node.alive():
            return f"exits with {node.wait()}"
        bearer = "" if case.claims is None else token(**case.claims)
        return node.call("PUT", "/state/hero/ada", {"gold": 1}, bearer=bearer).status


def observe(run):
    seen = {name: write(run, case) for name, case in CASES.items()}
    for name, status in seen.items():
        run.expect(name, status, CASES[name].status)
    return seen
