"""Recognizes the differences that allowed.py lists.

A matcher gets a Step and its differences. It removes its own kind of difference from the step's observations, and
returns whether there was any. All that remains must be equal.
"""
import functools
import re

from comparison import ABSENT, overlap
from observer import MIRROR
from step import objects, pairs

ENTRY_MEMBERS = ("id", "ids", "time", "after", "before", "restoredAt")


def members(pattern):
    """Members that only the new program has."""
    def remove(step, differences):
        paths = {each.path for each in differences if each.old == ABSENT and re.fullmatch(pattern, each.path)}
        for path, _, new in pairs(step.old, step.new) if paths else ():
            for name in [name for name in new if f"{path}/{name}" in paths]:
                del new[name]
        return bool(paths)
    return remove


def outcome(applies):
    """For a request with another status or state, which leaves nothing to compare."""
    @functools.wraps(applies)
    def remove(step, _):
        if not applies(step):
            return False
        step.old.clear()
        step.new.clear()
        return True
    return remove


def bare(ops):
    return [{name: value for name, value in each.items() if name not in ENTRY_MEMBERS} for each in ops]


def operations(field):
    """For other operations on one field. Its resulting value, and all other operations, must be equal."""
    def matcher(applies):
        def remove(step, _):
            found = False
            for place, *owners in step.operation_lists():
                old, new = (bare(each for each in owner["ops"] if each.get("path") == field) for owner in owners)
                if old != new and applies(step, place, old, new):
                    found = True
                    for owner in owners:
                        owner["ops"] = [each for each in owner["ops"] if each.get("path") != field]
            return found
        return remove
    return matcher


def names(ops):
    return {each["op"] for each in ops}


def written_values(ops):
    return [value for each in ops for value in each.get("values", [each["value"]] if "value" in each else [])]


def is_best(operation):
    return operation["op"] in ("max", "min") or operation["op"] == "score" and bool({"max", "min"} & set(operation))


def history(step):
    return step.episode.events[step.id]


def is_smaller_edit(step, old, new):
    is_inferred = step.is_rollback or any((each["op"], each["path"]) == ("set", "/chat") for each in step.sent_ops())
    return is_inferred and "delete" in names(old) and all(value in written_values(old) for value in written_values(new))


@operations("/chat")
def untouched_entries(step, place, old, new):
    """Each value that is new in the log must still be appended."""
    before = [value for state in step.episode.states.values() if isinstance((state or {}).get("chat"), list)
              for value in state["chat"]]
    sent = written_values(each for each in step.sent_ops() if each["op"] == "append")
    return is_smaller_edit(step, old, new) and "update" not in names(new) and all(
        value in before + sent + written_values(new) for value in written_values(old))


@operations("/chat")
def inferred_update(step, place, old, new):
    return "/arguments" not in place and "update" in names(new) and is_smaller_edit(step, old, new)


@outcome
def edit_with_old_base(step):
    if step.request.method != "PUT" or "Base-Version" not in step.request.headers:
        return False
    if step.codes[0] != "version_conflict" == step.codes[1]:
        return "has an entry that this write edits" in step.new["response"]["body"]["detail"]
    rewrites = {"delete", "append"} <= names(each for each in objects(step.old) if "op" in each)
    return rewrites and step.codes[0] == step.codes[1] and step.differing_fields() == {"/chat"}


@outcome
def emptied_log(step):
    return step.episode.has_diverged and step.id and step.differing_fields() == {"/chat"} and \
        [state.get("chat") for state in step.results()] == [[], None]


@operations("/chat")
def update_for_check(step, place, old, new):
    keep = {name: value for name, value in step.episode.schema.get("fields", {}).get("/chat", {}).items()
            if name == "keep"}
    replaced = [part for each in old for part in ([each] if each["op"] != "update" else [
        {"op": "delete", "path": "/chat", "count": 1},
        {"op": "append", "path": "/chat", "values": [each["value"]], **keep}])]
    return "/arguments" in place and step.episode.schema["check"] == MIRROR and new == replaced


def second_best(step, _):
    """An operation may leave `ops` only if the new program lists it as an attempt."""
    attempts = [each for owner in objects(step.new) for each in owner.get("attempts", []) if is_best(each)]
    found = False
    for _, old, new in step.operation_lists():
        for each in attempts:
            if old["ops"].count(each) > new["ops"].count(each):
                found = True
                del old["ops"][-1 - old["ops"][::-1].index(each)]
                if "attempts" in old and each in new.get("attempts", []):
                    new["attempts"].remove(each)
    if found:
        for _, old, new in step.operation_lists():
            if "attempts" not in old and all(map(is_best, new.get("attempts", []))):
                new.pop("attempts", None)
    return found


def creation_listed_last(step, _):
    """The operations, and the order of all except `create`, must be equal."""
    if step.request.method != "PUT" or "Base-Version" not in step.request.headers:
        return False
    found = False
    for _, old, new in step.operation_lists():
        moved = sorted(old["ops"], key=lambda each: each["op"] == "create")
        if old["ops"] != moved == new["ops"]:
            found, old["ops"] = True, moved
    return found


@outcome
def surviving_second_best(step):
    if "Base-Version" not in step.request.headers:
        return False
    fields = {each.get("path") for request, _ in step.episode.steps for each in objects(request.body)
              if "op" in each and is_best(each) and isinstance(each.get("path"), str)}
    return set() < step.differing_fields() <= fields


def violates_max_length(observation):
    """A player who may not read gets no path."""
    return sum(each.get("rule") == "maxLength" and each["path"] in ("/name", "")
               for each in objects(observation["response"]))


def sent_names(step):
    return [each.get("value") for each in step.sent_ops() if (each["op"], each["path"]) == ("set", "/name")]


def is_long_array(value):
    return isinstance(value, list) and sum(len(item) if isinstance(item, str) else 1 for item in value) > 4


def is_short_value(value):
    return isinstance(value, (int, float, list)) and not is_long_array(value)


@outcome
def short_value_accepted(step):
    is_sent = any(map(is_short_value, sent_names(step)))
    has_only_code = step.request.scope == "player" and step.codes == ("rule_violated", None)
    return is_sent and (has_only_code or violates_max_length(step.old) > violates_max_length(step.new))


def short_value_not_listed(step, _):
    """The aggregate's other violations, and all other contradictions, must be equal."""
    if not step.request.path.startswith("/schema/") or step.request.method != "PUT" or step.statuses != (200, 200):
        return False
    body, found = step.old["response"]["body"], False
    for item in list(body["contradictions"]):
        if is_short_value(step.episode.states[item["aggregateId"]].get("name")):
            kept = [each for each in item["violations"] if (each["rule"], each["path"]) != ("maxLength", "/name")]
            found, item["violations"] = found or kept != item["violations"], kept
            if not kept:
                body["contradictions"].remove(item)
                body["contradicting"] -= 1
    return found


@outcome
def long_array_rejected(step):
    is_sent = any(map(is_long_array, sent_names(step)))
    has_only_code = step.request.scope == "player" and step.codes == (None, "rule_violated")
    return is_sent and (has_only_code or violates_max_length(step.new) > violates_max_length(step.old))


def keys_removed_by_player(step):
    if step.request.scope != "player" or not step.id:
        return set()
    state = step.episode.states[step.id] or {}
    return {key for each in step.sent_ops() if each["op"] == "set" and isinstance(state.get(each["path"][1:]), dict)
            for key in state[each["path"][1:]] if not isinstance(each["value"], dict) or key not in each["value"]}


@outcome
def key_removal_accepted(step):
    keys = keys_removed_by_player(step)
    return step.statuses[0] == 403 != step.statuses[1] and keys and not any(key.startswith("pl_") for key in keys)


@outcome
def key_removal_rejected(step):
    return step.statuses[0] != 403 == step.statuses[1] and any(
        key.startswith("pl_") for key in keys_removed_by_player(step))


@outcome
def undeclared_key_removal_rejected(step):
    rules = step.episode.schema.get("access", {}).get("write", {})
    return step.statuses[0] != 403 == step.statuses[1] and keys_removed_by_player(step) and any(
        rules[each["path"]]["who"] == ["*"] and "unset" not in rules[each["path"]]["ops"]
        for each in step.sent_ops() if each["path"] in rules)


def hidden_operation(step, _):
    """The old program already replaced the detail with the title for a player who may not read."""
    old, new = (seen.get("response", {}).get("body", {}) for seen in (step.old, step.new))
    if step.request.scope != "player" or "field" not in old or "field" in new or old["detail"] != old["title"]:
        return False
    del old["field"]
    for violation in old.get("violations", []):
        violation["path"] = ""
    return True


@outcome
def deletion_of_nothing(step):
    return step.request.method == "DELETE" and "Base-Version" in step.request.headers and \
        step.statuses == (404, 204) and step.episode.states[step.id] is not None and not step.differing_fields()


@operations("/board")
def restored_best(step, place, old, new):
    return step.is_rollback and any(map(is_best, new)) and names(new) <= names(old) | {"remove"}


@outcome
def ended_season(step):
    return step.is_rollback and step.codes == ("already_rolled_back", "wrong_season") and any(
        "reset" in names(event["ops"]) for event in history(step))


@outcome
def removed_bounded_counter(step):
    """Only the new program gives up a counter's amount before it removes the field."""
    if not step.is_rollback or not any({"op": "unset", "path": ""} in event["ops"] for event in history(step)):
        return False
    old, new = (seen["response"]["body"].get("ops", []) for seen in (step.old, step.new))
    return any(each["op"] == "increment" and each["by"] < 0 and each not in old for each in new
               if any(other["op"] == "unset" and overlap(other["path"], each["path"]) for other in old))


@outcome
def recreated_bounded_counter(step):
    """One change writes a field, removes it by force and writes it again, and the field's value differs."""
    ops = step.sent_ops()
    paths = [each["path"] for each in ops]
    fields = {each["path"].split("/")[1] for index, each in enumerate(ops)
              if each.get("force") and each["path"] in set(paths[:index]) & set(paths[index + 1:])}
    return any(old.get(name) != new.get(name) for place, old, new in pairs(step.old, step.new)
               if place.endswith(("/state", "/after")) for name in fields)


def rewritten_fields(step):
    """The differing fields that the canceled event and a later request have both written."""
    events = step.episode.new_events[step.id]
    ids = [event["eventId"] for event in history(step)]
    canceled, *later = events[ids.index(step.request.body["events"][0]):]
    groups = canceled["ops"], [each for event in later for each in event["ops"] + event.get("attempts", [])]
    return {field for field in step.differing_fields()
            if all(any(overlap(field, each.get("path", "/")) for each in ops) for ops in groups)}


@outcome
def later_writes_kept(step):
    if not step.is_rollback or "events" not in step.request.body:
        return False
    return set() < step.differing_fields() == rewritten_fields(step)


@outcome
def grant_paid_once(step):
    """Only the old program repeats an earlier grant, on a field that is or was a bounded counter."""
    def grants(events):
        return {(event["aggregateId"], each["path"], each["once"]) for event in objects(events)
                if "aggregateId" in event for each in event.get("ops", []) if "once" in each}
    repeated = (grants(step.old) - grants(step.new)) & grants(step.episode.events)
    return any((each["op"], each.get("path"), each.get("type")) == ("create", path, "bounded_counter")
               for id, path, _ in repeated for each in objects([step.episode.events[id], step.old]) if "op" in each)


@outcome
def cancellation_recorded(step):
    """The new program cancels an event without any operation."""
    if not step.is_rollback or "events" not in step.request.body or step.codes != ("already_rolled_back", None):
        return False
    body = step.new["response"]["body"]
    return body["ops"] == [] and len(body.get("data", body)["cancels"]) == 1


@outcome
def initial_amount_given_again(step):
    """A PUT with `Base-Version: 0` re-creates a deleted aggregate, and only fields with an initial amount differ."""
    if step.request.method != "PUT" or (step.request.headers or {}).get("Base-Version") != "0" or not step.id:
        return False
    given = {path for path, rule in step.episode.schema.get("fields", {}).items() if rule.get("initial")}
    fields, (_, new) = step.differing_fields(), step.results()
    return history(step) and fields and fields <= given and all(field[1:] in new for field in fields)


def given_fields(step):
    """The fields that the canceled event gave their initial amount."""
    return {each["path"] for event in history(step) if event["eventId"] in step.request.body["events"]
            for each in event["ops"] if each.get("once", "").startswith("initial")}


@outcome
def initial_amount_kept(step):
    """Only fields differ that the canceled event gave their initial amount, and the new program still has them."""
    if not step.is_rollback or "events" not in step.request.body or step.statuses[1] >= 300:
        return False
    given = given_fields(step)
    if step.codes[0] == "insufficient_rights":
        return step.old["response"]["body"]["field"] in given
    fields, (_, new) = step.differing_fields(), step.results()
    return fields and fields <= given and all(field[1:] in new for field in fields)


@outcome
def initial_amount_and_later_writes_kept(step):
    """Each differing field has the fault of `initial_amount_kept` or of `later_writes_kept`, and both faults occur."""
    if not step.is_rollback or "events" not in step.request.body or max(step.statuses) >= 300:
        return False
    fields, rewritten, (_, new) = step.differing_fields(), rewritten_fields(step), step.results()
    others = fields - rewritten
    return rewritten and others and others <= given_fields(step) and all(field[1:] in new for field in others)


@outcome
def zero_counter_removed(step):
    """Only counters differ that the canceled event wrote, and only the old program still has them, at 0."""
    if not step.is_rollback or "events" not in step.request.body or max(step.statuses) >= 300:
        return False
    written = {each["path"] for event in history(step) if event["eventId"] in step.request.body["events"]
               for each in event["ops"] if each["op"] == "increment"}
    fields, (old, new) = step.differing_fields(), step.results()
    return fields and fields <= written and all(old.get(field[1:]) == 0 and field[1:] not in new for field in fields)


@outcome
def notation_restored(step):
    """The results have equal values, and only the new program rewrites a number."""
    if not step.is_rollback or step.statuses[1] >= 300 or step.codes[0] not in (None, "already_rolled_back"):
        return False
    old, new = step.results()
    return old == new and any(isinstance(old[name], float) != isinstance(new[name], float) for name in new)


@outcome
def recreation_kept(step):
    """The canceled event deleted the aggregate, and a later one created it as a whole or with initial amounts."""
    if not step.is_rollback or "events" not in step.request.body:
        return False
    events = history(step)
    canceled, *later = events[[event["eventId"] for event in events].index(step.request.body["events"][0]):]
    return {"op": "unset", "path": ""} in canceled["ops"] and any(
        each.get("path") == "" and each["op"] == "set" or each.get("once", "").startswith("initial")
        for event in later for each in event["ops"])


@outcome
def survivors_kept(step):
    """Only the old program deletes an aggregate that has survived a DELETE with `Base-Version`."""
    if not step.is_rollback or "events" not in step.request.body or max(step.statuses) >= 300:
        return False
    has_survived = any(request.method == "DELETE" and "Base-Version" in request.headers and
                       seen.get("history", {}).get(step.id) and "state" in seen["states"][step.id]
                       for request, seen in step.episode.steps)
    old, new = ({"op": "unset", "path": ""} in seen["response"]["body"]["ops"] for seen in (step.old, step.new))
    return has_survived and old and not new


def increment_by_zero(step, _):
    found = False
    for _, old, new in step.operation_lists() if step.is_rollback else ():
        needless = [each for each in old["ops"] if each["op"] == "increment" and each["by"] == 0]
        kept = [each for each in old["ops"] if each not in needless or each in new["ops"]]
        found, old["ops"] = found or kept != old["ops"], kept
    return found


@outcome
def restored_event_canceled(step):
    """Only the new program cancels an event whose earlier rollback is canceled."""
    if not step.is_rollback or "events" not in step.request.body or step.codes != ("already_rolled_back", None):
        return False
    cancels = {event["eventId"]: event["data"].get("cancels", []) for event in history(step)}
    return any(step.request.body["events"][0] in cancels.get(id, []) for ids in cancels.values() for id in ids)


def place_among_equals(step, _):
    """Only the neighbors of a restored element may differ, and the list has its value twice."""
    found = False
    for _, *owners in step.operation_lists() if step.is_rollback else ():
        for old, new in zip(*(owner["ops"] for owner in owners)):
            if old["op"] == new["op"] == "insert" and any(
                    next(step.results()).get(old["path"][1:], []).count(value) > 1 for value in old["values"]):
                found |= any([each.pop(name, None) for each in (old, new) for name in ("after", "before")])
    return found


def places_named(step, differences):
    """The preview for one aggregate must still have the same items with the released reasons."""
    reasons = ("overwritten", "removed", "absent_object", "aggregate_gone")
    has_any = members(r"/response/body/consequences/(uncertain|dependents/\d+/player)")(step, differences)
    for path, _, new in list(pairs(step.old, step.new)):
        if path == "/response/body" and new.get("dryRun") and "uncertain" in new:
            released = [each for each in new["uncertain"] if each["reason"] not in reasons]
            has_any |= released != new.pop("uncertain")
            new.update({"uncertain": released} if released else {})
    return has_any


def dependent_on_type(step, _):
    """Only a preview that reports a changed type may list further events."""
    if not step.is_rollback or step.statuses != (200, 200):
        return False
    old, new = (seen["response"]["body"] for seen in (step.old, step.new))
    if all(each["reason"] != "type_changed" for each in new.get("uncertain", [])):
        return False
    versions = [event["version"] for event in old.get("dependents", [])]
    extra = [event for event in new.get("dependents", []) if event["version"] not in versions]
    for event in extra:
        new["dependents"].remove(event)
    return bool(extra)


def dependent_deletion(step, _):
    if not step.is_rollback or step.statuses != (200, 200):
        return False
    old, new = (seen["response"]["body"] for seen in (step.old, step.new))
    versions = [event["version"] for event in old.get("dependents", [])]
    extra = [event for event in new.get("dependents", [])
             if event["version"] not in versions and event["eventType"] == "state.delete"]
    for event in extra:
        new["dependents"].remove(event)
    return bool(extra)


@operations("/bans")
def set_without_presence(step, place, old, new):
    return step.is_rollback and new and old == [{"op": "create", "path": "/bans", "type": "set_rw"}, *new]
