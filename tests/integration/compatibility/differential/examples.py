"""Fixed episodes, for each allowed difference and for what random episodes rarely or never do."""
from observer import IDS, MIRROR, MIRROR_OF_UPDATES, Request
from support.builders import assign, change, increment, op, patch, transaction
from support.players import player_id

PLAYER = {"subject": "ada", "scope": "player"}
MAIL = [{"id": 1, "gold": 3}, {"id": 2, "gold": 4}]


def begin(episode, **schema):
    episode.define(schema)
    episode.put({"name": "ada"})
    episode.listen("changes", content="changes")


def score(**value):
    return op("score", "/board", member="ada", **value)


def entries(episode):
    begin(episode, check=MIRROR)
    episode.patch(op("append", "/chat", values=MAIL), op("insert", "/log", index=0, value="a"))
    episode.send(Request("GET", episode.url() + "/entries?path=/chat&last=1"))


def ineffective_removal(episode):
    begin(episode, check=MIRROR)
    episode.write(Request("POST", "/events", transaction(
        change(episode.kind + "/ada", op("unset", "/absent")), change(episode.kind + "/bob", increment("/gold")))))


def edited_mail(episode, **schema):
    begin(episode, **schema)
    episode.patch(op("append", "/chat", values=MAIL))
    episode.put({"name": "ada", "chat": [{"id": 1, "gold": 5000}, MAIL[1]]})


def checked_mail(episode):
    edited_mail(episode, check=MIRROR)


def mail_checked_for_updates(episode):
    edited_mail(episode, check=MIRROR_OF_UPDATES)


def replaced_mail(episode):
    begin(episode)
    episode.patch(op("append", "/chat", values=MAIL))
    episode.patch(op("delete", "/chat", index=1), op("append", "/chat", value={"id": 2, "gold": 5000}))


def emptied_created_mail(episode):
    episode.patch(op("create", "/chat", type="log"), op("append", "/chat", values=MAIL))
    episode.put({"chat": [{"id": 1, "gold": 5000}, MAIL[1]]})
    assert episode.patch(op("delete", "/chat", index=0, count=2))["body"]["state"] == {"chat": []}


def emptied_mail(episode):
    edited_mail(episode)
    episode.patch(op("delete", "/chat", index=0, count=2))


def deleted_mail(episode):
    begin(episode, check=MIRROR)
    episode.patch(op("append", "/chat", values=MAIL))
    episode.patch(op("delete", "/chat", index=0))
    episode.roll_back(toVersion=2)


def edit_of_deleted_mail(episode):
    base = episode.patch(op("append", "/chat", values=MAIL))["headers"]["etag"]
    episode.patch(op("delete", "/chat", index=0))
    episode.put({"chat": [{"id": 1, "gold": 5}, MAIL[1]]}, headers={"Base-Version": base})


def emptied_board_with_old_base(episode):
    begin(episode, check=MIRROR)
    base = episode.patch(op("create", "/board", type="leaderboard"), score(to=1))["headers"]["etag"]
    episode.patch(op("unset", "/board"))
    episode.put({"board": []}, headers={"Base-Version": base})


def second_best_scores(episode):
    begin(episode, check=MIRROR)
    for points in (100, 60, 70, 50, 120):
        episode.patch(score(max=points), op("min", "/lap", by=-points))


def second_best_and_old_base(episode):
    base = episode.patch(op("max", "/best", by=9))["headers"]["etag"]
    episode.patch(op("max", "/best", by=5))
    episode.put({"name": "ada"}, headers={"Base-Version": base})


def number_with_max_length(episode):
    begin(episode, fields={"/name": {"type": "register", "maxLength": 4}})
    episode.patch(assign("/name", 7))


def max_length_after_number(episode):
    episode.patch(assign("/name", 7))
    episode.define({"fields": {"/name": {"type": "register", "maxLength": 4}}})


def number_for_string(episode):
    begin(episode, fields={"/name": {"type": "register", "maxLength": 4, "value": "string"}})
    assert episode.patch(assign("/name", 7))["status"] == 422


def long_text_in_array(episode):
    begin(episode, fields={"/name": {"type": "register", "maxLength": 4}})
    episode.patch(assign("/name", ["dorothea"]))


def begin_party(episode, marker, who="/items", path="/marker", ops=("set",)):
    begin(episode, fields={"/items": {"type": "set"}},
          access={"read": ["/items"], "write": {path: {"who": [who], "ops": list(ops)}}})
    episode.patch(op("add", "/items", value="ada"), assign("/marker", marker))


def marker_without_label(episode):
    begin_party(episode, {"x": 1, "label": "here"})
    episode.patch(assign("/marker", {"x": 2}), **PLAYER)


def marker_with_rule_for_keys(episode):
    begin_party(episode, {"x": 1, "label": "here"}, path="/marker/*")
    assert episode.patch(assign("/marker", {"x": 2}), **PLAYER)["status"] == 403
    assert episode.patch(assign("/marker/x", 2), **PLAYER)["status"] == 200


def marker_without_other_player(episode):
    begin_party(episode, {"x": 1, player_id("bob"): "here"})
    episode.patch(assign("/marker", {"x": 2}), **PLAYER)


def public_marker_without_label(episode):
    begin_party(episode, {"x": 1, "label": "here"}, "*")
    episode.patch(assign("/marker", {"x": 2}), **PLAYER)


def public_marker_with_unset(episode):
    begin_party(episode, {"x": 1, "label": "here"}, "*", ops=("set", "unset"))
    assert episode.patch(assign("/marker", {"x": 2}), **PLAYER)["status"] == 200


def error_of_blind_writer(episode):
    begin(episode, access={"read": ["/owner"], "write": {"": {"who": ["*"], "ops": ["increment"]}}})
    episode.patch(increment("/name"), **PLAYER)


def deletion_with_old_base(episode):
    begin(episode)
    episode.send(Request("DELETE", episode.url(), None, {"Base-Version": "0"}))


def restored_best_score(episode):
    episode.patch(score(max=1))
    episode.patch(score(max=2))
    episode.cancel(1)


def rollback_across_seasons(episode):
    episode.patch(score(to=1))
    episode.patch(op("reset", "/board", season=1))
    episode.roll_back(toVersion=1)


def rollback_in_ended_season(episode):
    episode.patch(score(to=1))
    episode.patch(op("reset", "/board", season=1))
    episode.cancel(0)


def rollback_of_deletion(episode):
    begin(episode)
    episode.send(Request("DELETE", episode.url()))
    episode.patch(op("create", "/stock", type="bounded_counter", initial=5))
    episode.roll_back(toVersion=1)


def canceled_record(episode):
    for points in (10, 900, 50):
        episode.patch(op("max", "/best", by=points))
    episode.cancel(1)


def grant_after_change_of_type(episode):
    grant = increment("/gold", once="daily")
    episode.patch(grant)
    episode.patch(op("unset", "/gold"), op("create", "/gold", type="bounded_counter"))
    episode.patch(grant)


def recreated_bounded_counter(episode):
    create = op("create", "/gems", type="bounded_counter", initial=5)
    episode.patch(create)
    episode.patch(increment("/gems", 10, once="daily"), op("unset", "/gems", force=True), create)


def renamed_and_indexed(episode):
    begin(episode, check=MIRROR, public={"maxAgeSeconds": 5}, fields={
        "/title": {"type": "register", "was": "/name"}, "/gold": {"type": "counter", "index": True}})
    episode.patch(assign("/title", "Ada"), increment("/gold", 5))
    for path in (f"/state/{episode.kind}?where=/gold:gte:5", f"/public/{episode.kind}/ada"):
        assert episode.send(Request("GET", path))["status"] == 200


def struck_score(episode):
    begin(episode, check=MIRROR)
    for each in (score(to=1), op("reset", "/board", season=1), op("strike", "/board", member="ada", season=0)):
        assert episode.patch(each)["status"] == 200
    episode.send(Request("GET", episode.url() + "/entries?path=/board&season=0"))


def canceled_overwritten_value(episode):
    for name in "abc":
        episode.patch(op("set", "/name", value=name))
    episode.cancel(1)


def preview_of_overwritten_value(episode):
    for name in "abc":
        episode.patch(op("set", "/name", value=name))
    episode.send(Request("POST", episode.url() + "/rollback?dryRun=true",
                         {"events": [episode.events["ada"][1]["eventId"]]}))


def canceled_creation(episode):
    episode.define({"fields": {"/gems": {"type": "bounded_counter", "initial": 20}}})
    episode.patch(op("set", "/name", value="ada"))
    episode.patch(op("set", "/level", value=1))
    episode.cancel(0)


def recreation_from_version_0(episode):
    episode.define({"fields": {"/gems": {"type": "bounded_counter", "initial": 20}}})
    episode.patch(op("set", "/name", value="ada"))
    episode.send(Request("DELETE", episode.url()))
    episode.send(Request("PUT", episode.url(), {"level": 1}, {"Base-Version": "0"}))


def restoration_without_expiry(episode):
    episode.patch(op("set", "/name", value="ada"), {"op": "expire", "inSeconds": 86400})
    episode.send(Request("DELETE", episode.url()))
    episode.roll_back(toVersion=1)


def canceled_rewritten_creation(episode):
    """Bob gets only the second event. His state is therefore the right result of canceling Ada's first one."""
    episode.define({"fields": {"/gems": {"type": "bounded_counter", "min": 0, "initial": 20}}})
    episode.put({"name": "ada"})
    second = patch(assign("/name", "dorothea"), op("enable", "/lock"), assign("/name", "ada"))
    for id in IDS:
        episode.send(Request("PATCH", episode.url(id), second))
    episode.send(Request("POST", episode.url() + "/rollback?dryRun=true",
                         {"events": [episode.events["ada"][0]["eventId"]]}))
    episode.cancel(0)
    states = [episode.new.node.state(f"{episode.kind}/{id}") for id in IDS]
    assert states == [{"gems": 20, "lock": True, "name": "ada"}] * 2, states


def preview_of_overdraft(episode):
    episode.patch(op("create", "/stock", type="bounded_counter", initial=5))
    episode.patch(increment("/stock", 10))
    episode.patch(increment("/stock", -12))
    episode.send(Request("POST", episode.url() + "/rollback?dryRun=true",
                         {"events": [episode.events["ada"][1]["eventId"]]}))


def canceled_bounded_counter(episode):
    episode.define({"fields": {"/gems": {"type": "bounded_counter"}}})
    episode.patch(op("set", "/name", value="ada"))
    for amount in (5, 66):
        episode.patch(increment("/gems", amount))
    for index in (1, 2):
        episode.cancel(index)


def restored_notation(episode):
    episode.patch(op("set", "/level", value=3.0))
    episode.patch(op("set", "/level", value=3), op("set", "/name", value="ada"))
    episode.roll_back(toVersion=1)


def canceled_deletion_before_recreation(episode):
    episode.define({"fields": {"/gems": {"type": "bounded_counter", "initial": 20}}})
    episode.patch(op("set", "/name", value="ada"))
    episode.send(Request("DELETE", episode.url()))
    episode.patch(op("set", "/level", value=1))
    episode.cancel(1)


def canceled_before_deletion_with_old_base(episode):
    base = episode.patch(assign("/name", "ada"))["headers"]["etag"]
    episode.patch(op("append", "/chat", values=MAIL))
    episode.patch(assign("/owner", "cleo"))
    episode.roll_back(toVersion=2)
    episode.send(Request("DELETE", episode.url(), None, {"Base-Version": base}))
    episode.cancel(3)


def rollback_to_equal_counter(episode):
    episode.patch(increment("/gold", 5), op("set", "/name", value="ada"))
    for change_between in (op("unset", "/gold"), op("set", "/name", value="bob")):
        episode.patch(change_between)
        episode.roll_back(toVersion=1)


def rollback_of_restored_event(episode):
    episode.put({"name": "ada"})
    episode.patch(op("create", "/gems", type="bounded_counter", initial=42))
    for index in (1, 2, 1):
        episode.cancel(index)


def restored_equal_element(episode):
    episode.patch(op("insert", "/log", index=0, values=["a", "a", "b"]))
    episode.patch(op("delete", "/log", index=0))
    episode.cancel(1)


def preview_of_changed_type(episode):
    episode.patch(increment("/bag/iron", -20))
    episode.patch(op("unset", "/bag/iron", force=True), op("create", "/bag/iron", type="bounded_counter", initial=5))
    episode.put({"bag": {"iron": 10}})
    episode.send(Request("POST", episode.url() + "/rollback?dryRun=true",
                         {"events": [episode.events["ada"][1]["eventId"]]}))


def preview_of_items(episode):
    episode.put({"name": "ada"})
    episode.send(Request("POST", "/rollback?dryRun=true", {"events": [episode.events["ada"][0]["eventId"]]}))


def preview_before_deletion(episode):
    episode.put({"name": "ada"})
    episode.patch(op("create", "/stock", type="bounded_counter", initial=20),
                  op("increment", "/stock", by=25, once="daily"))
    episode.send(Request("DELETE", episode.url()))
    episode.patch(op("set", "/level", value=1))
    episode.send(Request("POST", episode.url() + "/rollback?dryRun=true",
                         {"events": [episode.events["ada"][1]["eventId"]]}))


def restored_remove_wins_set(episode):
    episode.define({"fields": {"/bans": {"type": "set_rw"}}})
    episode.patch(op("add", "/bans", value="bob"), op("set", "/name", value="ada"))
    episode.patch(op("unset", "/bans"))
    episode.roll_back(toVersion=1)
