"""Expected failures of rollbacks."""
from expected_failures.entry import expected_failure
from expected_failures.stage import BOUNDED, NAME, earn, expect, op


@expected_failure(
    "A collection that a canceled event created or set to empty stays when its last element is removed.",
    wrong={"name": "ada", "items": []})
def rollback_keeps_created_collection(stage):
    stage.write(NAME, op("add", "/items", value="sword"))
    stage.cancel(stage.write(op("set", "/items", value=[])))
    stage.write(op("remove", "/items", value="sword"))
    expect(stage.state(), {"name": "ada"})


@expected_failure(
    "A PUT that repeats another region's share of a canceled bounded counter keeps the field, with the value 0.",
    wrong={"gold": 0, "level": 1})
def put_keeps_canceled_counter(stage):
    stage.declare(BOUNDED)
    events = [stage.write(NAME)["eventId"], stage.write(earn(3), region="us")["eventId"]]
    with stage.partition():
        for region in ("eu", "us"):
            stage.call("POST", f"{stage.path}/rollback", {"events": events}, region=region)
        stage.call("PUT", stage.path, {**stage.state(), "level": 1}, stage.base())
    expect(stage.state(), {"level": 1})
