"""Expected failures of expiry."""
from expected_failures.entry import expected_failure
from expected_failures.stage import earn, expect, op
from support.waits import wait_for_progress


@expected_failure(
    "The removal of a player from a volatile aggregate is lost if the aggregate expires before it has replicated.",
    wrong=["bob"], is_slow=True)
def volatile_removal_expires_unreplicated(stage):
    def refresh():
        stage.write(earn(1), region="us")

    stage.declare({}, lifetime={"kind": "volatile", "ttlSeconds": 6}, access={"read": ["/players"]})
    stage.write(op("add", "/players", value="ada"), op("add", "/players", value="bob"))
    wait_for_progress("us has the players", lambda: stage.send("GET", stage.path, region="us").status == 200)
    with stage.partition():
        stage.write(op("remove", "/players", value="bob"))
        wait_for_progress("the state expires in eu", lambda: refresh() or stage.send("GET", stage.path).status == 404)
    wait_for_progress("eu has the state of us", lambda: refresh() or stage.send("GET", stage.path).status == 200)
    expect([player for player in stage.state().get("players", []) if player == "bob"], [])
