"""Regression scripts, each named after the fault that it excludes."""
import contextlib
import time

from expected_failures.stage import BOUNDED, NAME, REGIONS, Stage, earn, expect, op
from support.cluster import Cluster
from support.forwarder import Network
from support.waits import wait_for_progress

FIXED = {}
SLOW = set()  # the names of those that the default run omits


def script(function):
    FIXED[function.__name__] = function
    return function


def slow_script(function):
    SLOW.add(function.__name__)
    return script(function)


def prepend(*values):
    return op("insert", "/list", index=0, values=values)


def next_timestamp():
    """Gives the next write a later timestamp than earlier writes in any region."""
    time.sleep(0.01)


def expire(seconds):
    return {"op": "expire", "inSeconds": seconds}


@slow_script
def recreated_counter_has_old_rights(stage):
    stage.declare(BOUNDED)
    stage.write(earn(1), region="us")
    with stage.partition():
        stage.write(expire(1))
        stage.await_events("gs.expiry.announced")
        answer = stage.cluster["eu"].call("PATCH", stage.path, {"ops": [earn(10)]}, {"Idempotency-Key": stage.kind})
        expect(answer.json.get("code"), "overloaded")
    stage.call("PATCH", stage.path, {"ops": [earn(10)]}, {"Idempotency-Key": stage.kind})
    expect(stage.state(), {"gold": 10})


@slow_script
def recreated_counter_keeps_unreachable_share(stage):
    stage.declare(BOUNDED)
    stage.write(earn(500), region="us")
    with stage.partition():
        stage.delete()
        body = stage.send("PATCH", stage.path, {"ops": [earn(10)]}).json
        expect([body.get("code"), body.get("reason")], ["insufficient_rights", "unreachable"])
    stage.write(earn(10))
    expect(stage.state(), {"gold": 10})


@slow_script
def concurrent_rename_splits_field(stage):
    fields = {"/coins": {"type": "counter", "was": "/gold"}}
    stage.write(earn(100))
    with stage.partition():
        expect(stage.send("PUT", f"/schema/{stage.kind}", {"fields": fields}).json.get("code"), "not_linked")
    stage.declare(fields)
    stage.cluster["us"].write(f"{stage.kind}/a", op("increment", "/coins", by=5))
    expect(stage.state(), {"coins": 105, "gold": 105})


@slow_script
def volatile_schema_hides_concurrent_aggregate(stage):
    schema = {"fields": {}, "lifetime": {"kind": "volatile", "ttlSeconds": 3600}}
    with stage.partition():
        expect(stage.send("PUT", f"/schema/{stage.kind}", schema).json.get("code"), "not_linked")
        stage.write(NAME, region="us")
    expect(stage.send("GET", stage.path, region="us").json.get("state"), {"name": "ada"})


@script
def write_beside_deletion_never_expires(stage):
    stage.write(NAME, expire(3600))
    with stage.partition():
        stage.delete()
        stage.write(earn(5), region="us")
    expect("expiresAt" in stage.read(), True)


@slow_script
def write_outlives_late_expiry(stage):
    stage.write(NAME)
    with stage.partition():
        stage.write(earn(5), region="us")
        stage.write(expire(1))
        stage.await_events("gs.expiry.announced")
    expect(stage.send("GET", stage.path).json.get("state"), None)
    stage.write(NAME)
    expect(stage.state(), {"name": "ada"})


@slow_script
def cancellation_loses_to_earlier_expiry(stage):
    stage.write(NAME, expire(3600))
    with stage.partition():
        stage.write(expire(3600))
        next_timestamp()
        stage.write({"op": "expire", "at": None}, region="us")
    expect("expiresAt" in stage.read(), False)


@contextlib.contextmanager
def expiry_beside(stage, *ops):
    """The aggregate expires in eu, while us renews it with these operations. The block runs before the regions meet."""
    stage.write(expire(3600))
    with stage.partition():
        stage.write(expire(1))
        stage.await_events("gs.expiry.announced")
        stage.write(*ops, expire(3600), region="us")
        yield


@slow_script
def expiry_deletes_ended_season(stage):
    stage.write(NAME, op("score", "/board", member="ada", by=5))
    with expiry_beside(stage, op("reset", "/board", season=1)):
        pass
    entries = stage.call("GET", f"{stage.path}/entries?path=/board&season=0").json["entries"]
    expect([entry["member"] for entry in entries], ["ada"])


@slow_script
def write_without_effect_prevents_restoration(stage):
    stage.write(NAME)
    with expiry_beside(stage, op("set", "/level", value=1)):
        stage.write(op("unset", "/absent"))
    expect(stage.state(), {"name": "ada", "level": 1})


@slow_script
def renewed_aggregate_awaits_restoration(shared):
    with Cluster(shared.cluster.program, regions=(*REGIONS, "ap"), network=Network()) as cluster:
        cluster.wait_linked()
        cluster.wait_agreed()
        cluster["ap"].stop()
        stage = Stage(cluster, shared.kind)
        stage.write(NAME)
        with expiry_beside(stage):
            pass
        states = [stage.send("GET", stage.path, region=region).json.get("state") for region in REGIONS]
    expect(states, [{"name": "ada"}] * 2)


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
    stage.write(NAME, op("unset", "/items"))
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
    stage.await_events("gs.rollback", 3)
    expect(stage.state(), {"gold": 100})


@script
def repair_hides_its_doubt_about_a_grant(stage):
    """The PUT's base precedes the grant, but the history does not show that."""
    events = [stage.write(NAME, earn(-2), region="us")]
    base = stage.call("GET", stage.path, region="us").json["version"]
    events.append(stage.write(earn(2, once="gift"), region="us"))
    stage.call("POST", f"{stage.path}/rollback", {"events": [event["eventId"] for event in events]})
    rollback = stage.history()[-1]
    with stage.partition():
        stage.call("PUT", stage.path, {"name": "ada"}, {"Base-Version": str(base)}, region="us")
        stage.write(earn(16, once="gift"), region="us")
        stage.cancel(rollback)
    stage.await_events("gs.rollback", 3)
    expect([doubt["reason"] for event in stage.history() for doubt in event["data"].get("uncertain", [])
            if doubt["path"] == "/gold"], ["older_base"])


@script
def rollbacks_leave_zero_counter(stage):
    stage.write(NAME)
    events = {region: stage.write(earn(5), region=region) for region in REGIONS}
    with stage.partition():
        for region, event in events.items():
            stage.cancel(event, region)
    stage.await_events("gs.rollback", 3)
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
    stage.await_events("gs.rollback", 2)
    expect(stage.state().get("items", []), [])


@script
def recreation_on_empty_base_loses_initial(stage):
    stage.declare({"/gold": {"type": "bounded_counter", "initial": 100}})
    for document, gold in (({"name": "a"}, 100), ({"name": "b"}, 100), ({"gold": 150}, 150)):
        stage.call("PUT", stage.path, document, {"Base-Version": "0"})
        expect(stage.state().get("gold"), gold)
        stage.delete()


@script
def cancellation_without_effect_is_lost(stage):
    stage.declare(BOUNDED)
    earning = stage.write(earn(2), region="us")
    with stage.partition():
        stage.write(op("unset", "", force=True))
        stage.cancel(earning)


@script
def rollback_without_events_counts_as_write(stage):
    insertion, deletion = stage.write(NAME, prepend("a")), stage.write(op("delete", "/list", index=0))
    stage.cancel(insertion, "us")
    stage.call("POST", f"{stage.path}/rollback", {"events": [deletion["eventId"], stage.history()[-1]["eventId"]]},
               region="us")
    restoration = stage.history()[-1]
    stage.send("POST", f"{stage.path}/rollback", {"toVersion": 1})
    stage.cancel(restoration)
    expect(stage.send("GET", stage.path).status, 404)


@script
def stale_removal_of_restored_score_is_silent(stage):
    cheat = stage.write(NAME, op("score", "/board", member="a", by=16))
    base = stage.base()
    stage.write(op("score", "/board", member="a", max=4))
    stage.write(op("score", "/board", member="a", by=1))
    stage.call("PUT", stage.path, {"name": NAME["value"]}, base)
    stage.cancel(cheat)
    expect(stage.history()[-1]["data"].get("uncertain"), [{"path": "/board", "reason": "older_base"}])


@script
def replaced_aggregate_is_silent(stage):
    stage.write(op("set", "/bag/sword", value=1))
    deletion = stage.delete()
    stage.call("PUT", stage.path, {"name": "new"})
    stage.cancel(deletion)
    expect([stage.state(), stage.history()[-1]["data"].get("uncertain")],
           [{"name": "new"}, [{"path": "", "reason": "created_again"}]])


@script
def rollback_gives_removed_initial(stage):
    stage.declare({"/gold": {"type": "bounded_counter", "initial": 100}})
    stage.write(NAME, op("unset", "/gold", force=True))
    stage.write(op("unset", "/gold", force=True))
    deletion = stage.delete()
    stage.write(op("set", "/level", value=1))
    stage.cancel(deletion)
    expect(stage.state(), {"name": "ada", "level": 1})


@script
def spent_double_refund_is_silent(stage):
    stage.declare(BOUNDED)
    stage.write(earn(30))
    purchase = stage.write(earn(-30))
    with stage.partition():
        for region in REGIONS:
            stage.cancel(purchase, region)
            stage.write(earn(-30), region=region)
    stage.await_events("gs.rollback", 3)
    repair = [event for event in stage.history() if event["eventType"] == "gs.rollback"][2]
    expect([stage.state(), repair["data"].get("uncertain")], [{"gold": 0}, [{"path": "", "reason": "not_repaired"}]])


@slow_script
def concurrent_type_change_is_silent(stage):
    stage.write(NAME, op("add", "/gold", value="coin"))
    removal = stage.write(op("unset", "/gold"))
    with stage.partition():
        stage.write(earn(1), region="us")
        stage.cancel(removal)
        stage.write(op("unset", "/gold"))
    stage.await_events("gs.rollback", 2)
    repair = [event for event in stage.history() if event["eventType"] == "gs.rollback"][1]
    expect([stage.state()["gold"], repair["data"].get("uncertain")], [1, [{"path": "/gold", "reason": "type_changed"}]])


@script
def erased_rollback_is_silent(stage):
    stage.write(earn(100))
    trade = stage.call("POST", "/events", {"eventType": "traded", "changes": [
        {"aggregateType": stage.kind, "aggregateId": name, "ops": [earn(5)]} for name in "ab"]}).json
    request = {"events": [trade["eventId"]]}
    stage.call("POST", "/rollback", request)
    stage.call("POST", f"/state/{stage.kind}/b/erase", {"reason": "requested"})
    expect(stage.call("POST", f"{stage.path}/rollback?dryRun=true", request).json.get("uncertain"),
           [{"path": "", "reason": "missing_history"}])


@script
def rollback_forgets_event_that_was_canceled(stage):
    for route in (f"{stage.path}/rollback", "/rollback"):
        stage.write(earn(1))
        before = stage.state()
        ids = [stage.write(earn(100))["eventId"], stage.call("POST", "/events", {"eventType": "traded", "changes": [
            {"aggregateType": stage.kind, "aggregateId": name, "ops": [earn(20)]} for name in "ab"]}).json["eventId"]]
        first = stage.call("POST", route, {"events": ids[:1]}).json
        stage.call("POST", route, {"events": ids})
        expect(stage.history()[-1]["data"].get("confirms"), ids[:1])
        stage.cancel(first)
        expect(stage.state(), before)


@script
def restored_aggregate_loses_expiry_silently(stage):
    stage.write(NAME, {"op": "expire", "inSeconds": 3600})
    stage.cancel(stage.delete())
    expect(stage.history()[-1]["data"].get("uncertain"), [{"path": "", "reason": "expiry_kept"}])


@script
def preview_hides_overdraft(stage):
    stage.declare(BOUNDED)
    earning = stage.write(earn(100))
    stage.write(earn(-85))
    preview = stage.call("POST", f"{stage.path}/rollback?dryRun=true", {"events": [earning["eventId"]]}).json
    expect(preview.get("obstacle", {}).get("code"), "insufficient_rights")


@script
def retry_repeats_canceled_rollback(stage):
    stage.write(earn(1))
    request = ("POST", "/rollback", {"events": [stage.write(earn(100))["eventId"]]}, {"Idempotency-Key": stage.kind})
    first = stage.call(*request).json
    stage.cancel(first)
    expect([stage.call(*request, region=region).json for region in REGIONS], [first, first])
    expect(stage.state(), {"gold": 101})
    expect(stage.send(*request[:2], {"events": [first["eventId"]]}, request[3]).json["code"], "idempotency_key_reused")


@script
def rollback_leaves_rights_of_renewed_counter(stage):
    stage.declare(BOUNDED)
    earning = stage.write(earn(2), region="us")
    with stage.partition():
        stage.cancel(earning)
        expect(stage.send("PATCH", stage.path, {"ops": [earn(48)]}).json.get("reason"), "unreachable")
        stage.write(earn(48), region="us")
    wait_for_progress("the old share is removed", lambda: stage.state() == {"gold": 48})


@script
def put_keeps_canceled_counter(stage):
    stage.declare(BOUNDED)
    events = [stage.write(NAME)["eventId"], stage.write(earn(3), region="us")["eventId"]]
    with stage.partition():
        for region in ("eu", "us"):
            stage.call("POST", f"{stage.path}/rollback", {"events": events}, region=region)
        answer = stage.send("PUT", stage.path, {**stage.state(), "level": 1}, stage.base())
        expect(answer.json.get("reason"), "unreachable")
        stage.write(op("set", "/level", value=1))
    expect(stage.state(), {"level": 1})


@script
def rollback_loses_second_unset(stage):
    stage.declare(BOUNDED)
    earning = stage.write(NAME, earn(2), region="us")
    with stage.partition():
        stage.write(earn(16))
        removals = [stage.write(op("unset", "/gold", force=True)) for _ in range(2)]
    stage.await_events("gs.rights.spent")
    stage.call("POST", f"{stage.path}/rollback", {"events": [earning["eventId"], removals[0]["eventId"]]})
    expect(stage.send("GET", stage.path).status, 404)


@script
def type_conflict_hides_restored_value_silently(stage):
    stage.write(NAME, op("set", "/gold", value="none"))
    with stage.partition():
        removal = stage.write(op("unset", "/gold"), region="us")
        creation = stage.write(earn(2), region="us")
        stage.write(op("set", "/gold", value="some"))
    stage.write(earn(4))
    rollback = stage.call("POST", f"{stage.path}/rollback", {"events": [removal["eventId"], creation["eventId"]]}).json
    expect(rollback["data"].get("uncertain"), [{"path": "/gold", "reason": "type_changed"}])


@script
def restored_set_stays_when_empty(stage):
    stage.declare({"/bans": {"type": "set_rw"}})
    stage.write(NAME, op("add", "/bans", value="a"), op("add", "/bans", value="b"))
    stage.cancel(stage.write(op("unset", "/bans")))
    stage.write(op("remove", "/bans", value="a"), op("remove", "/bans", value="b"))
    expect(stage.state(), {"name": "ada"})


@script
def repeated_grant_leaves_zero_counter(stage):
    stage.declare(BOUNDED)
    stage.write(NAME)
    grant = stage.write(earn(8, once="gift"))
    stage.write(op("unset", "/gold", force=True))
    stage.cancel(grant)
    rollback = stage.history()[-1]
    stage.write(earn(16, once="gift"))
    stage.cancel(rollback)
    expect(stage.state(), {"name": "ada"})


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
def retry_omits_renamed_grant(stage):
    def grant():
        return stage.write(earn(25, once="daily"), headers={"Idempotency-Key": stage.kind})

    stage.declare({"/gold": {"type": "counter", "was": "/coins"}})
    grant()
    stage.call("DELETE", f"/schema/{stage.kind}")
    expect([each["once"] for each in grant()["ops"]], ["daily"])


@script
def stale_put_renews_presence(stage):
    creations = [op("create", "/bag", type="map"), op("create", "/items", type="set")]
    stage.write(NAME, *creations, op("set", "/bag/iron", value=1), op("add", "/items", value="a"))
    base = stage.base()
    stage.write(op("unset", "/bag"), op("unset", "/items"), op("set", "/bag/wood", value=1))
    expect(stage.call("PUT", stage.path, {"name": "ada", "bag": {}, "items": []}, base).json["state"],
           {"name": "ada", "bag": {"wood": 1}, "items": []})
    stage.write(op("unset", "/bag/wood"))
    expect(stage.state(), {"name": "ada", "items": []})


@script
def stale_put_rejects_move_in_list(stage):
    stage.write(prepend(*"abcd"))
    base = stage.base()
    stage.write(op("delete", "/list", index=2))
    expect(stage.send("PUT", stage.path, {"list": list("cab")}, base).json.get("code"), "version_conflict")
    expect(stage.call("PUT", stage.path, {"list": list("dab")}, base).json["state"], {"list": list("dab")})


@script
def stale_put_revives_entry_beside_move(stage):
    stage.write(op("append", "/chat", values=list("abcd")))
    base = stage.base()
    stage.write(op("delete", "/chat", index=2))
    for chat in ("dca", "baC"):
        expect(stage.send("PUT", stage.path, {"chat": list(chat)}, base).json.get("code"), "version_conflict")


@script
def stale_put_deletes_update_with_its_field(stage):
    stage.write(NAME, op("append", "/box/mail", values=["a", "b"]))
    ids = stage.history()[0]["ops"][1]["ids"]
    base = stage.base()
    stage.write(op("update", "/box/mail", id=ids[0], value="x"))
    for document in ({}, {"box": {}}, {"box": 1}, {"box": {"mail": []}}):
        expect(stage.send("PUT", stage.path, document, base).json.get("code"), "version_conflict")
    expect(stage.call("PUT", stage.path, {"box": {"mail": ["a"]}}, base).json["state"], {"box": {"mail": ["x"]}})


@script
def retry_lists_grant_that_was_skipped(stage):
    def grant():
        ops = [op("increment", path, by=25, once="daily") for path in ("/xp", "/gold")]
        return [each["path"] for each in stage.write(*ops, headers={"Idempotency-Key": stage.kind})["ops"]]

    stage.declare({"/gold": {"type": "counter", "was": "/coins"}})
    stage.write(earn(25, once="daily"))
    expect(grant(), ["/xp"])
    stage.call("DELETE", f"/schema/{stage.kind}")
    expect(grant(), ["/xp"])


@script
def compensations_leave_grant(stage):
    stage.declare({"/gold": {"type": "bounded_counter", "max": 90}}, onRemoteBreach="compensate")
    stage.write(earn(71))
    with stage.partition():
        for region in REGIONS:
            stage.write(earn(5), region=region)
        next_timestamp()
        for region in REGIONS:
            stage.write(earn(10, once="daily"), region=region)
    stage.await_events("gs.rollback", 2)
    wait_for_progress("the grant is reverted", lambda: stage.state() == {"gold": 81})


@slow_script
def rollback_restores_canceled_timer(stage):
    def call(schedules):
        return stage.call("POST", f"/actions/{stage.kind}", {"type": stage.kind, "schedules": schedules}).json

    stage.declare({}, writes="home")
    wait_for_progress("the type has homes", lambda: stage.send("GET", f"{stage.path}/home").json.get("agreed"))
    stage.call("PUT", f"/actions/{stage.kind}", {"source": """function run(ctx, args)
        ctx.change(args.type, "a", {{op = "increment", path = "/calls", by = 1}})
        if args.schedules then ctx.schedule(args.type, "a", "job", args.type, args, ctx.now + 86400000)
        else ctx.cancel(args.type, "a", "job") end
    end"""})
    call(True)
    removal = call(False)
    call(False)
    expect("attempts" in stage.history()[-1], False)
    stage.cancel(removal)
    expect([timer["key"] for timer in stage.call("GET", f"/timers?type={stage.kind}").json["items"]], [])


@script
def preview_or_rejected_rollback_deletes_hidden_aggregate(stage):
    def roll_back(goal, query=""):
        return stage.send("POST", f"{stage.path}/rollback{query}", goal).json

    first = stage.write(NAME, earn(5))
    for batch in range(24):  # The names, and not the values, are too large for one event.
        stage.write(op("set", f"/{batch:0120}", value={f"{key:0120}": 1 for key in range(250)}))
    with stage.partition():
        stage.write(expire(1))
        stage.await_events("gs.expiry.announced")
        announcement = stage.history()[-1]
        preview = roll_back({"toVersion": first["version"]}, "?dryRun=true")
        expect([preview["before"], preview["after"]], [{}, {"name": "ada", "gold": 5}])
        expect(stage.history()[-1]["eventId"], announcement["eventId"])
    stage.await_events("gs.expired")
    expect(roll_back({"events": [stage.history()[-1]["eventId"]]}).get("code"), "too_large")
    expect(roll_back({"toVersion": first["version"]}).get("eventType"), "gs.rollback")
    expect([stage.state(), stage.read().get("expiresAt")], [preview["after"], None])


def places_after(stage, event):
    stage.cancel(event)
    return [[each["path"], each["reason"]] for each in stage.history()[-1]["data"].get("uncertain", [])]


@script
def rollback_keeps_created_collection(stage):
    stage.write(NAME, op("add", "/items", value="sword"))
    expect(places_after(stage, stage.write(op("set", "/items", value=[]))), [["/items", "creation_kept"]])
    stage.write(op("unset", "/items"))
    creation = stage.write(op("set", "/bag", value={}), op("create", "/keys", type="set"))
    stage.write(op("set", "/bag/a", value=1), op("add", "/keys", value="red"))
    expect(places_after(stage, creation), [["/bag", "creation_kept"], ["/keys", "creation_kept"]])


@script
def stale_put_keeps_restored_value(stage):
    stage.declare({"/list": {"type": "list"}, "/log": {"type": "log"}, "/set": {"type": "set"}})
    stage.write(NAME, earn(5), op("set", "/title", value="sir"), op("score", "/board", member="a", to=1),
                op("score", "/board", member="b", to=2),
                *(op("set", path, value=["a", "b"]) for path in ("/list", "/log", "/set")))
    whole = stage.state()
    documents = [{key: value for key, value in whole.items() if key != name} for name in ("gold", "title", "set")]
    for document in [*documents, *({**whole, name: whole[name][:1]} for name in ("list", "log", "set", "board")), None]:
        base, request = stage.base(), ("PUT", stage.path, document) if document else ("DELETE", stage.path, None)
        stage.call(*request)
        stage.cancel(stage.history()[-1])
        answer = stage.send(*request, base)
        expect([document, answer.status, stage.state()], [document, 409, whole])
        expect(answer.json["code"], "version_conflict")
    base = stage.base()
    stage.cancel(stage.write(op("remove", "/set", value="a")))
    stage.call("PUT", stage.path, {**documents[1], "set": ["a"]}, base)
    expect(stage.state(), {**documents[1], "set": ["a"]})


@script
def stale_put_removes_newer_attempt(stage):
    visit = op("observe", "/visitors", value="bob")
    stage.write(NAME)
    first = stage.write(visit)
    base = stage.base()
    stage.write(visit)
    stage.call("PUT", stage.path, {"name": "ada"}, base)
    expect(places_after(stage, first), [["/visitors", "older_base"]])


@script
def stale_put_removes_newer_element(stage):
    """The real state equals the base again, so the PUT looks like one with a current base."""
    stage.declare({"/list": {"type": "list"}})
    stage.write(NAME, prepend(1))
    base = stage.base()
    stage.write(prepend(2))
    deletion = stage.write(op("delete", "/list", index=0))
    stage.call("PUT", stage.path, {"name": "ada"}, base)
    expect(places_after(stage, deletion), [["/list", "older_base"]])


@script
def rollback_gives_stale_put_initial(stage):
    stage.declare({"/gold": {"type": "bounded_counter", "initial": 100}})
    stage.write(earn(1))
    naming = stage.write(NAME)
    document, base = stage.state(), stage.base()
    stage.write(op("unset", "/gold", force=True))
    stage.call("PUT", stage.path, {**document, "level": 1}, base)
    expect(places_after(stage, naming), [["/gold", "older_base"]])


@script
def rollback_ignores_long_attempt(stage):
    long = "x" * 2000
    ops = op("remove", "/items", value=long), op("observe", "/visitors", value=long)
    stage.write(NAME, op("add", "/items", value=long))
    expect(places_after(stage, stage.write(*ops)), [])
    first = stage.write(*ops)
    stage.write(*ops)
    expect([places_after(stage, first), stage.state().get("visitors")], [[["/items", "long_value"]], 1])


@script
def follow_spares_concurrent_spending(stage):
    """Both regions use up what a cheat has gained below a minimum, a maximum and a size."""
    stage.declare({"/gold": {"type": "counter", "min": 0}, "/load": {"type": "counter", "max": 10},
                   "/bag": {"type": "set", "maxSize": 1}, "/gems": {"type": "counter", "min": 0}})
    stage.write(earn(5), op("increment", "/load", by=10), op("add", "/bag", value="rock"),
                op("increment", "/gems", by=1))
    cheat = stage.write(earn(100), op("increment", "/load", by=-10), op("remove", "/bag", value="rock"))
    with stage.partition():
        for region in REGIONS:
            for each in (earn(-100), op("increment", "/load", by=10), op("add", "/bag", value=region),
                         op("increment", "/gems", by=-1)):
                stage.write(each, region=region)
    stage.call("POST", "/rollback", {"events": [cheat["eventId"]], "follow": True})
    expect(stage.state(), {"gold": 5, "load": 10, "bag": ["rock"], "gems": -1})


@script
def cursor_of_lost_element_skips_entries(stage):
    stage.write(NAME)
    with stage.partition():
        stage.write(prepend(1, 2, 3))
        stage.write(prepend(4, 5, 6), region="us")
        for order in ("asc", "desc"):
            path = f"{stage.path}/entries?path=/list&limit=1&order={order}"
            answer = stage.send("GET", f"{path}&cursor={stage.call('GET', path).json['cursor']}", region="us")
            expect([answer.status, answer.json.get("code")], [410, "gone"])


@script
def rollback_leaves_zero_score(stage):
    stage.write(NAME, op("score", "/board", member="b", to=1))
    events = [stage.write(op("score", "/board", member="a", by=5), region=region) for region in REGIONS]
    for event in events:
        stage.cancel(event)
    expect(stage.state()["board"], [{"member": "b", "score": 1}])


@script
def retry_of_erased_event_is_rejected(stage):
    stage.declare({}, personal=True)
    request, key = {"ops": [earn(5)]}, {"Idempotency-Key": stage.kind}
    with stage.partition():
        stage.call("PATCH", stage.path, request, key)
        stage.call("POST", f"{stage.path}/erase", {"reason": "requested"})
    expect([stage.send("PATCH", path, request, key, region="us").status
            for path in (stage.path, f"/state/{stage.kind}/b")], [204, 409])


@slow_script
def concurrent_compensations_leave_zero_counter(stage):
    stage.declare({"/items": {"type": "set", "maxSize": 2}}, onRemoteBreach="compensate")
    stage.write(NAME)
    with stage.partition():
        for item, region in zip("abcd", REGIONS * 2):
            stage.write(op("add", "/items", value=item), *[earn(3)] * (item in "cd"), region=region)
            next_timestamp()
    wait_for_progress("the counter is removed", lambda: stage.state() == {"name": "ada", "items": ["a", "b"]})


@slow_script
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
