"""Expected failures of rollbacks."""
from expected_failures.entry import expected_failure
from expected_failures.stage import NAME, earn, expect, op


@expected_failure(
    "A collection that a canceled event created or set to empty stays when its last element is removed.",
    wrong={"name": "ada", "items": []})
def rollback_keeps_created_collection(stage):
    stage.write(NAME, op("add", "/items", value="sword"))
    stage.cancel(stage.write(op("set", "/items", value=[])))
    stage.write(op("remove", "/items", value="sword"))
    expect(stage.state(), {"name": "ada"})


@expected_failure(
    "A PUT whose `Base-Version` is older than a rollback does not remove the value that the rollback has restored, "
    "although its base had that value.",
    wrong={"name": "ada", "items": ["sword"], "level": 1})
def stale_put_keeps_restored_value(stage):
    stage.write(NAME, op("add", "/items", value="sword"))
    base = stage.base()
    stage.cancel(stage.write(op("remove", "/items", value="sword")))
    stage.call("PUT", stage.path, {"name": "ada", "level": 1}, base)
    expect(stage.state(), {"name": "ada", "level": 1})


@expected_failure(
    "If a PUT removes a field, and its `Base-Version` lacks only attempts, a rollback treats that base as current. The "
    "PUT then also removes what those attempts would have written.",
    wrong={"name": "ada"})
def stale_put_removes_newer_attempt(stage):
    visit = op("observe", "/visitors", value="bob")
    stage.write(NAME)
    first = stage.write(visit)
    base = stage.base()
    stage.write(visit)
    stage.call("PUT", stage.path, {"name": "ada"}, base)
    stage.cancel(first)
    expect(stage.state(), {"name": "ada", "visitors": 1})


@expected_failure(
    "Without the canceled events, an aggregate would have lost its last field after the `Base-Version` of a PUT. The "
    "rollback treats that PUT as the aggregate's creation, and gives a removed bounded counter its starting value.",
    wrong={"gold": 100, "level": 1})
def rollback_gives_stale_put_initial(stage):
    stage.declare({"/gold": {"type": "bounded_counter", "initial": 100}})
    stage.write(earn(1))
    naming = stage.write(NAME)
    document, base = stage.state(), stage.base()
    stage.write(op("unset", "/gold", force=True))
    stage.call("PUT", stage.path, {**document, "level": 1}, base)
    stage.cancel(naming)
    expect(stage.state(), {"level": 1})
