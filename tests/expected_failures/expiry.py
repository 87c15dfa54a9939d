"""Expected failures of expiry."""
import contextlib
import time

from expected_failures.entry import expected_failure
from expected_failures.stage import NAME, REGIONS, Stage, earn, expect, op
from support.cluster import Cluster
from support.forwarder import Network
from support.waits import wait_for_progress

HOUR = {"op": "expire", "inSeconds": 3600}
SOON = {"op": "expire", "inSeconds": 1}
NEVER = {"op": "expire", "at": None}


@expected_failure(
    "A write that is concurrent with the deletion of an expiring aggregate never expires.",
    wrong=False)
def write_beside_deletion_never_expires(stage):
    stage.write(NAME, HOUR)
    with stage.partition():
        stage.delete()
        stage.write(earn(5), region="us")
    expect("expiresAt" in stage.read(), True)


@expected_failure(
    "A write outlives an expiry time that its region receives only after it has passed, and never expires.",
    wrong={"gold": 5}, is_slow=True)
def write_outlives_late_expiry(stage):
    stage.write(NAME)
    with stage.partition():
        stage.write(earn(5), region="us")
        stage.write(SOON)
        stage.await_events("gs.expired")
    expect(stage.send("GET", stage.path).json.get("state"), None)


@expected_failure(
    "A cancellation of an expiry loses to an earlier, concurrent `expire`.",
    wrong=True, is_slow=True)
def cancellation_loses_to_earlier_expiry(stage):
    stage.write(NAME, HOUR)
    with stage.partition():
        stage.write(HOUR)
        time.sleep(0.01)  # The cancellation gets the later timestamp.
        stage.write(NEVER, region="us")
    expect("expiresAt" in stage.read(), False)


@contextlib.contextmanager
def deletion_beside(stage, *ops):
    """The aggregate expires in eu, while us renews it with these operations. The block runs before the regions meet."""
    stage.write(HOUR)
    with stage.partition():
        stage.write(SOON)
        stage.await_events("gs.expired")
        stage.write(*ops, HOUR, region="us")
        yield


@expected_failure(
    "A region that lacks a renewal deletes the scores of the season that the renewing write has ended.",
    wrong=[], is_slow=True)
def expiry_deletes_ended_season(stage):
    stage.write(NAME, op("score", "/board", member="ada", by=5))
    with deletion_beside(stage, op("reset", "/board", season=1)):
        pass
    stage.await_events("gs.rollback")
    entries = stage.call("GET", f"{stage.path}/entries?path=/board&season=0").json["entries"]
    expect([entry["member"] for entry in entries], ["ada"])


@expected_failure(
    "A write without effect in the deleting region prevents the restoration of a renewed aggregate.",
    wrong={"level": 1}, is_slow=True)
def write_without_effect_prevents_restoration(stage):
    stage.write(NAME)
    with deletion_beside(stage, op("set", "/level", value=1)):
        stage.write(op("unset", "/absent"))
    # A region restores in the order of its deletions, so the restoration of a second aggregate ends the wait.
    later = Stage(stage.cluster, stage.kind + "-later")
    later.write(NAME)
    with deletion_beside(later):
        pass
    later.await_events("gs.rollback")
    expect(stage.state(), {"name": "ada", "level": 1})


@expected_failure(
    "A region that lacks a renewal deletes the aggregate everywhere. Its data is missing until every region has "
    "acknowledged the renewal.",
    wrong=None, runs_programs=True)
def renewed_aggregate_awaits_restoration(programs):
    with Cluster(programs.globalstate, regions=(*REGIONS, "ap"), network=Network()) as cluster:
        cluster.wait_linked()
        cluster.wait_agreed()
        cluster["ap"].stop()
        stage = Stage(cluster, "match")
        stage.write(NAME)
        with deletion_beside(stage):
            pass
        state = stage.send("GET", stage.path, region="us").json.get("state")
    expect(state, {"name": "ada"})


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
