"""Expected failures of rollbacks that follow dependent events."""
from expected_failures.entry import expected_failure
from expected_failures.stage import REGIONS, earn, expect
from support.builders import event, increment
from support.cluster import Cluster
from support.players import put_schema, succeed
from support.waits import wait_for_progress


@expected_failure(
    "If concurrent writes have together broken a bound, the later one is not dependent, although it needed the "
    "canceled amount too.",
    wrong={"gold": -95}, is_slow=True)
def follow_spares_concurrent_spending(stage):
    stage.declare({"/gold": {"type": "counter", "min": 0}})
    stage.write(earn(5))
    cheat = stage.write(earn(100))
    with stage.partition():
        for region in REGIONS:
            stage.write(earn(-100), region=region)
    stage.call("POST", "/rollback", {"events": [cheat["eventId"]], "follow": True})
    expect(stage.state(), {"gold": 5})


@expected_failure(
    "A rollback with `follow` never succeeds while a dependent timer recurs faster than the node plans the rollback.",
    wrong="outrun", runs_programs=True)
def recurring_timer_starves_follow(programs):
    """In the end, the timer runs every 10 ms. Each attempt replays 20,000 events, which takes many times as long."""
    with Cluster(programs.globalstate, regions=["eu"]) as cluster:
        node = cluster["eu"]
        put_schema(node, "mine", {"writes": "home"})
        wait_for_progress("the type has homes", lambda: node.call("GET", "/state/mine/a/home").json.get("agreed"))
        succeed(node.call("PUT", "/actions/dig", {"source": """function run(ctx, args)
            local visits = (ctx.read("mine", "a") or {}).visits
            ctx.change("mine", "a", {{op = "increment", path = visits == 20000 and "/gold" or "/stone", by = 1}})
            ctx.schedule("mine", "a", "job", "dig", args, ctx.now + (visits == 20000 and 1 or 500))
        end"""}))
        start = succeed(node.call("POST", "/actions/dig", {})).json["eventId"]
        for _ in range(40):
            succeed(node.call("POST", "/events", {"events": [event("mine/a", increment("/visits", 1))] * 500}))
        wait_for_progress("the timer runs quickly", lambda: "gold" in node.state("mine/a"))
        answer = node.client(timeout=300).call("POST", "/rollback", {"events": [start], "follow": True})
    # The attempts end when there have been too many, or when the timer has added too many dependent events.
    expect("outrun" if answer.json.get("code") in ("version_conflict", "too_large") else answer.status, 200)
