"""One script for each entry of failures.py, under the entry's name. Each script asserts the right result."""
import time

from expected_failures.stage import REGIONS, expect, op
from support.waits import wait_for_progress

SCRIPTS = {}
NAME = op("set", "/name", value="ada")  # keeps the aggregate in existence
BOUNDED = {"/gold": {"type": "bounded_counter"}}


def script(function):
    SCRIPTS[function.__name__] = function
    return function


def earn(amount, **members):
    return op("increment", "/gold", by=amount, **members)


def prepend(*values):
    return op("insert", "/list", index=0, values=values)


def next_timestamp():
    """Gives the next write a later timestamp than earlier writes in any region."""
    time.sleep(0.01)


@script
def second_rollback_keeps_amount(stage):
    stage.write(earn(100))
    cheat = stage.write(earn(9000), op("add", "/items", value="crown"))
    stage.cancel(stage.delete())
    stage.cancel(cheat)
    expect(stage.state(), {"gold": 100})


@script
def second_rollback_restores_canceled_event(stage):
    stage.write(earn(100))
    cheat = stage.write(earn(9000))
    deletion = stage.delete()
    stage.cancel(cheat)
    stage.cancel(deletion)
    expect(stage.state(), {"gold": 100})


@script
def rollback_confuses_equal_neighbors(stage):
    _, second, third = (stage.write(prepend(value)) for value in "abb")
    stage.cancel(third)
    stage.cancel(second)
    expect(stage.state(), {"list": ["a"]})


@script
def rollback_misorders_list(stage):
    stage.write(NAME, prepend("a"))
    removal = stage.write(op("unset", "/list"))
    stage.write(prepend("b"))
    stage.cancel(removal)
    expect(stage.state()["list"], ["b", "a"])


@script
def rollback_loses_attempt(stage):
    cheat = stage.write(op("max", "/best", by=8))
    with stage.partition():
        stage.write(NAME, op("max", "/best", by=8), region="us")
        next_timestamp()
        stage.write(op("unset", "/best"))
    stage.cancel(cheat)
    expect(stage.state().get("best"), 8)


@script
def rollback_revives_unset_element(stage):
    stage.declare({"/items": {"type": "set_rw"}})
    with stage.partition():
        removal = stage.write(NAME, op("remove", "/items", value="a"))
        stage.write(op("add", "/items", value="a"), region="us")
    stage.write(op("unset", "/items"))
    stage.cancel(removal)
    expect(stage.state().get("items"), None)


@script
def rollback_miscounts_removed_counter(stage):
    stage.declare(BOUNDED)
    with stage.partition():
        stage.write(NAME, earn(4), region="us")
        cheat = stage.write(earn(1))
        stage.write(op("unset", "/gold", force=True))
    wait_for_progress("the counter has the concurrent amount", lambda: stage.state().get("gold") == 4)
    stage.cancel(cheat)
    expect(stage.state().get("gold"), 4)


@script
def rollback_applies_twice(stage):
    stage.declare(BOUNDED)
    stage.write(earn(100))
    purchase = stage.write(earn(-30))
    with stage.partition():
        for region in REGIONS:
            stage.cancel(purchase, region)
    expect(stage.state(), {"gold": 100})


@script
def rollbacks_leave_zero_counter(stage):
    stage.write(NAME)
    events = {region: stage.write(earn(5), region=region) for region in REGIONS}
    with stage.partition():
        for region, event in events.items():
            stage.cancel(event, region)
    expect(stage.state().get("gold"), None)


@script
def rollback_keeps_number_notation(stage):
    stage.write(op("set", "/level", value=3.0))
    stage.cancel(stage.write(NAME, op("set", "/level", value=3)))
    expect(stage.state(), {"level": 3.0})


@script
def separate_rollbacks_keep_grant(stage):
    stage.declare(BOUNDED)
    stage.write(earn(100))
    with stage.partition():
        grants = [stage.write(earn(5, once="daily"), region=region) for region in REGIONS]
    for grant in grants:
        stage.cancel(grant)
    expect(stage.state(), {"gold": 100})


@script
def rollback_overrides_concurrent_removal(stage):
    stage.write(NAME, op("add", "/items", value="a"))
    with stage.partition():
        stage.cancel(stage.write(op("remove", "/items", value="a")))
        stage.write(op("remove", "/items", value="a"), region="us")
    expect(stage.state().get("items", []), [])


@script
def stale_put_keeps_emptied_collection(stage):
    stage.write(NAME, op("create", "/chat", type="log"), op("append", "/chat", values=["a", "b"]))
    base = stage.base()
    stage.write(op("unset", "/chat"))
    stage.call("PUT", stage.path, {"name": "ada", "chat": ["x"]}, base)
    stage.write(op("delete", "/chat", index=0))
    expect(stage.state().get("chat"), None)


@script
def stale_put_rejects_move(stage):
    stage.write(op("append", "/chat", values=["a", "b", "c", "d"]))
    base = stage.base()
    stage.write(op("delete", "/chat", index=2))
    body = stage.send("PUT", stage.path, {"chat": ["b", "a"]}, base).json
    expect(body.get("code") or body["state"], {"chat": ["b", "a"]})


@script
def stale_put_deletes_update(stage):
    stage.write(op("append", "/chat", values=["a", "b"]))
    ids = stage.history()[0]["ops"][0]["ids"]
    base = stage.base()
    stage.write(op("update", "/chat", id=ids[0], value="x"))
    body = stage.send("PUT", stage.path, {"chat": ["b"]}, base).json
    expect(body.get("code") or body["state"], "version_conflict")


@script
def old_type_returns(stage):
    stage.write(earn(5))
    stage.declare(BOUNDED)
    with stage.partition():
        stage.delete()
        stage.write(earn(5), region="us")
    body = stage.read()
    expect({**body["state"], "is bounded": "/gold" in body.get("rights", {})}, {"gold": 5, "is bounded": True})


@script
def forced_unset_lists_decrement(stage):
    stage.declare(BOUNDED)
    stage.write(NAME, earn(5))
    identifier = stage.write(op("unset", "/gold", force=True))["eventId"]
    event = next(each for each in stage.history() if each["eventId"] == identifier)
    expect([[each["op"], each.get("by")] for each in event["ops"]], [["unset", None]])


@script
def retry_omits_renamed_grant(stage):
    def grant():
        return stage.write(earn(25, once="daily"), headers={"Idempotency-Key": stage.kind})

    stage.declare({"/gold": {"type": "counter", "was": "/coins"}})
    grant()
    stage.call("DELETE", f"/schema/{stage.kind}")
    expect([each["once"] for each in grant()["ops"]], ["daily"])


@script
def recreated_counter_has_old_rights(stage):
    stage.declare(BOUNDED)
    stage.write(earn(1), region="us")
    with stage.partition():
        stage.write({"op": "expire", "inSeconds": 1})
        stage.await_events("gs.expired")
        stage.write(earn(10))
        expect(stage.state(), {"gold": 10})


@script
def write_beside_deletion_never_expires(stage):
    stage.write(NAME, {"op": "expire", "inSeconds": 3600})
    with stage.partition():
        stage.delete()
        stage.write(earn(5), region="us")
    expect("expiresAt" in stage.read(), True)
