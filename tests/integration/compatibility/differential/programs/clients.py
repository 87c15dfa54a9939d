"""What a client does after an error, as the manual teaches it."""
from support.builders import increment
from support.cluster import REGIONS, Cluster
from support.forwarder import Network
from support.http_client import token
from support.players import player, succeed
from support.releases import VERSION
from support.waits import wait_for

OPPONENTS, PLAYERS, DRAWS_MAX = 8, 12, 250  # A player misses the free opponent with a probability of (7/8)^250.
MATCH = """function run(ctx)
  ctx.change("arena", "main", {{op = "require", path = {"free", ctx.random(%d)}, exists = true},
                               {op = "increment", path = "/matches", by = 1}})
end""" % OPPONENTS


def read(node, subject, causal_token):
    headers = {"Causal-Token": causal_token, "Causal-Wait": "0"} if causal_token else {}
    return node.call("GET", "/state/hero/ada", headers=headers, bearer=token(subject, "state:read")).json


def replace_token(node, causal_token):
    """One call fails with `causal_token_lost`, and the client continues with its `causalToken`."""
    first = read(node, "replaces", causal_token)
    return [first.get("code"), read(node, "replaces", first.get("causalToken")).get("state")]


def replace_token_in_parallel_calls(node, causal_token):
    """Two calls had left with the token. Each is then repeated with the token that the client has by then."""
    for problem in [read(node, "parallel", causal_token) for _ in range(2)]:
        if problem.get("code") == "causal_token_lost":
            causal_token = problem["causalToken"]
    return [read(node, "parallel", causal_token).get("state") for _ in range(2)]


RECOVERIES = {replace_token: ["causal_token_lost", {"gold": 1}], replace_token_in_parallel_calls: [{"gold": 1}] * 2}


def lose_write(cluster):
    """Returns the causal token of a write that was lost with its region, once the other region has closed that log."""
    heir, lost = cluster
    cluster.wait_linked()
    lost.write("hero/ada", increment("/gold"))
    cluster.wait_converged()
    cluster.network.isolate(lost.region)
    causal_token = lost.write("hero/ada", increment("/gold")).headers["causal-token"]
    origin = lost.status()["origin"]
    lost.kill()
    statement = "?stopped=true" if heir.call("GET", "/health").json["version"] == VERSION else ""
    succeed(heir.call("POST", f"/peers/{lost.region}/retire{statement}", {}))
    wait_for("the end of the lost log", lambda: "closed" in heir.state("gs.origin/" + origin))
    wait_for("the loss is reported", lambda: "causalToken" in read(heir, "operator", causal_token))
    return causal_token


def all_find_an_opponent(node, name):
    succeed(node.call("PUT", "/actions/" + name, {"players": True, "source": MATCH, "redraw": True}))
    return all(any(node.call("POST", "/actions/" + name, {}, bearer=player(f"{name}{number}")).status == 200
                   for _ in range(DRAWS_MAX)) for number in range(PLAYERS))


def observe(run):
    seen = {}
    with Cluster(run.runner, REGIONS[:2], Network(), GS_ACK_INTERVAL="200", GS_CLOSE_AFTER="500",
                 GS_RATE_PLAYER="0", GS_PLAYER_CPU_MS="0") as cluster:
        node, causal_token = cluster[REGIONS[0]], lose_write(cluster)
        for recover, intended in RECOVERIES.items():
            seen[recover.__name__] = recover(node, causal_token)
            run.expect(recover.__name__, seen[recover.__name__], intended)
        succeed(node.call("PUT", "/state/arena/main", {"free": {"1": True}}))
        seen["redraw"] = all_find_an_opponent(node, "redraw")
        run.expect("redraw", seen["redraw"], True)
    return seen
