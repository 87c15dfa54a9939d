"""Settings of a node, and the tokens that it must then accept or reject."""
from typing import NamedTuple

from folders import DevelopmentNode
from support.cluster import REGIONS, Cluster, Node
from support.http_client import token
from support.waits import wait_for_progress

ISSUER = "https://login.example"


class Case(NamedTuple):
    since: str
    settings: dict[str, str | None]
    claims: dict[str, str] | None = {}  # of the token with which the client writes; None for no token
    status: int | str = 201
    node_type: type = Node


CASES = {
    "issuer": Case("0.4.0", {"GS_JWT_ISSUER": ISSUER}, {"iss": ISSUER}),
    "other_issuer": Case("0.4.0", {"GS_JWT_ISSUER": ISSUER}, {"iss": ISSUER + "/"}, 401),
    **{f"{name}_{spelling}": Case("0.4.0", {setting: value}, {claim: value})
       for name, setting, claim in (("issuer", "GS_JWT_ISSUER", "iss"), ("audience", "GS_JWT_AUDIENCE", "aud"))
       for spelling, value in (("in_quotes", f'"{ISSUER}"'), ("with_space", ISSUER + " "), ("with_cr", ISSUER + "\r"))},
    "secret_with_space": Case("0.4.0", {"JWT_SECRET": "s" * 32 + " "}, {"secret": "s" * 32 + " "}),
    "secret_with_cr": Case("0.4.0", {"JWT_SECRET": "s" * 32 + "\r"}, {"secret": "s" * 32 + "\r"}),
    "empty_settings": Case("0.4.0", dict.fromkeys(("GS_JWT_ISSUER", "DATABASE_URL", "REDIS_URL", "GS_SEEDS"), "")),
    "unknown_setting": Case("0.4.0", {"GS_GAME_NAME": "rpg"}, status="exits with 2"),
    "no_streams": Case("0.4.0", {"STREAM_ADDR": "off"}),
    "small_cache": Case("0.4.0", {"GS_L1_BYTES": "16777216"}),
    "invalid_number": Case("0.4.0", {"GS_HTTP_THREADS": "many"}, status="exits with 2"),
    "development_without_token": Case("0.4.0", {"JWT_SECRET": None}, None, node_type=DevelopmentNode),
    "development_without_scopes": Case("0.4.0", {"JWT_SECRET": None}, {"scope": ""}, node_type=DevelopmentNode),
    "development_without_players": Case("0.6.0", {"JWT_SECRET": None, "GS_DEV_PLAYERS": "off"}, {"scope": ""},
                                        node_type=DevelopmentNode),
    "windows_line_ends": Case("0.5.0", {"GS_JWT_ISSUER": ISSUER + "\r", "GS_HTTP_THREADS": "24\r"}, {"iss": ISSUER}),
    "memory_budget": Case("0.5.0", {"GS_MEMORY_BYTES": "1073741824", "GS_AWAIT_PEER": "on"}),
}


def write(run, case):
    with Cluster(run.runner.program, REGIONS[:1], start=False, node_type=case.node_type, **case.settings) as cluster:
        node, = cluster
        node.start(wait=False)
        wait_for_progress("the node is ready, or exits", lambda: not node.alive() or node.ready())
        if not node.alive():
            return f"exits with {node.wait()}"
        bearer = "" if case.claims is None else token(**case.claims)
        return node.call("PUT", "/state/hero/ada", {"gold": 1}, bearer=bearer).status


def observe(run):
    seen = {name: write(run, case) for name, case in CASES.items() if run.includes(name, case.since)}
    for name, status in seen.items():
        run.expect(name, CASES[name].since, status, CASES[name].status)
    return seen
