"""One script for each entry of failures.py, under the entry's name. Each script asserts the right result."""
from expected_failures.stage import expect, op

SCRIPTS = {}
NAME = op("set", "/name", value="ada")  # keeps the aggregate in existence
BOUNDED = {"/gold": {"type": "bounded_counter"}}


def script(function):
    SCRIPTS[function.__name__] = function
    return function


def earn(amount, **members):
    return op("increment", "/gold", by=amount, **members)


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
def write_beside_deletion_never_expires(stage):
    stage.write(NAME, {"op": "expire", "inSeconds": 3600})
    with stage.partition():
        stage.delete()
        stage.write(earn(5), region="us")
    expect("expiresAt" in stage.read(), True)


@script
def rollback_keeps_created_collection(stage):
    stage.write(NAME, op("add", "/items", value="sword"))
    stage.cancel(stage.write(op("set", "/items", value=[])))
    stage.write(op("remove", "/items", value="sword"))
    expect(stage.state(), {"name": "ada"})


@script
def put_keeps_canceled_counter(stage):
    stage.declare(BOUNDED)
    events = [stage.write(NAME)["eventId"], stage.write(earn(3), region="us")["eventId"]]
    with stage.partition():
        for region in ("eu", "us"):
            stage.call("POST", f"{stage.path}/rollback", {"events": events}, region=region)
        stage.call("PUT", stage.path, {**stage.state(), "level": 1}, stage.base())
    expect(stage.state(), {"level": 1})
