"""Expected failures of declared types."""
from expected_failures.entry import expected_failure
from expected_failures.stage import BOUNDED, NAME, earn, expect, op


@expected_failure(
    "A write that is concurrent with a deletion recreates a field with its type from before the schema.",
    wrong={"gold": 5, "is bounded": False})
def old_type_returns(stage):
    stage.write(earn(5))
    stage.declare(BOUNDED)
    with stage.partition():
        stage.delete()
        stage.write(earn(5), region="us")
    body = stage.read()
    expect({**body["state"], "is bounded": "/gold" in body.get("rights", {})}, {"gold": 5, "is bounded": True})


@expected_failure(
    "The history lists a forced unset with a decrement that the client did not request.",
    wrong=[["increment", -5], ["unset", None]])
def forced_unset_lists_decrement(stage):
    stage.declare(BOUNDED)
    stage.write(NAME, earn(5))
    identifier = stage.write(op("unset", "/gold", force=True))["eventId"]
    event = next(each for each in stage.history() if each["eventId"] == identifier)
    expect([[each["op"], each.get("by")] for each in event["ops"]], [["unset", None]])


@expected_failure(
    "A write to a field's new name, in a region that lacks the rename, creates a second field.",
    wrong={"coins": 5, "gold": 100}, is_slow=True)
def concurrent_rename_splits_field(stage):
    stage.write(earn(100))
    with stage.partition():
        stage.declare({"/coins": {"type": "counter", "was": "/gold"}})
        stage.write(op("increment", "/coins", by=5), region="us")
    expect(stage.state(), {"coins": 105})


@expected_failure(
    "An aggregate becomes invisible if another region has concurrently made its type volatile.",
    wrong=None, is_slow=True)
def volatile_schema_hides_concurrent_aggregate(stage):
    with stage.partition():
        stage.declare({}, lifetime={"kind": "volatile", "ttlSeconds": 3600})
        stage.write(NAME, region="us")
    expect(stage.send("GET", stage.path, region="us").json.get("state"), {"name": "ada"})
