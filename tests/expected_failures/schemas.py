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
