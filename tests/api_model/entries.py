"""The steps `entries` and `new_entries`: every way to read a part of a collection, now or in the past."""
from typing import Any
from urllib.parse import urlencode

import logs
from entry_ids import without_ids
from outcomes import Skip, expect
from past import point_in_past
from session import Session, Step, expect_status
from state import Path, State, lookup
from model import LEADERBOARD, LIST, LOG, MAP, SET, SET_RW
from values import pointer

Row = dict[str, Any]
NAMED_KINDS = (LEADERBOARD, MAP, SET, SET_RW)
KINDS_OF = {"order": (LEADERBOARD, LIST, LOG), "minScore": (LEADERBOARD,), "maxScore": (LEADERBOARD,),
            "season": (LEADERBOARD,), "last": (LIST, LOG), "around": NAMED_KINDS, "members": NAMED_KINDS}
PARAMETERS = ("path", "from", "limit", "top", "separator", *KINDS_OF)


def rows_of(state: State, path: Path, step: Step) -> list[Row]:
    kind, value = state.shown(path), lookup(state.document, path)
    if kind == LEADERBOARD:
        ranked = sorted(value, key=lambda row: row["score"]) if step.get("order") == "asc" else value
        return [{"rank": index + 1, **row} for index, row in enumerate(ranked)]
    if kind in (LIST, LOG):
        rows = [{"index": index, "value": element} for index, element in enumerate(value)]
        return rows[::-1] if step.get("order") == "desc" else rows
    if kind == MAP:
        return [{"key": name, "value": value[name]} for name in sorted(value)]
    return [{"value": element} for element in value] if kind else []


def selected(rows: list[Row], step: Step) -> list[Row]:
    """The rows of all pages together."""
    names = [row.get("member", row.get("key", row.get("value"))) for row in rows]
    if "members" in step:
        return [row for row, name in zip(rows, names) if name in step["members"].split(step.get("separator", ","))]
    if "around" in step:
        if step["around"] not in names:
            return []
        return rows[max(0, min(names.index(step["around"]) - step["neighbors"] // 2, len(rows) - step["neighbors"])):][
            :step["neighbors"]]
    if "last" in step:
        return rows[-step["last"]:]
    if "minScore" in step:
        return [row for row in rows if step["minScore"] <= row["score"] <= step["maxScore"]]
    return rows[step.get("from", 1) - 1:step.get("top")]


def entries(session: Session, step: Step) -> None:
    key, region, world = step["on"], step["in"], session.world
    state, path = world.state(key, region), world.schema(key).stored(pointer(step["path"]))
    query = {name: step[name] for name in PARAMETERS if name in step}
    query.update({"n": step["neighbors"]} if "around" in step else {})
    if "after" in step:
        item, state = point_in_past(session, {**step, "do": "past"}, step["after"])
        query.update({"at": item["timestamp"]} if step.get("byTime") else {"atVersion": item["version"]})
    kind, exists = state.shown(path), state.exists
    if kind not in (None, LIST, LOG, *NAMED_KINDS) or any(
            kind not in KINDS_OF[name] for name in KINDS_OF.keys() & step):
        raise Skip("not a collection that has this kind of read")
    if "after" in step and not exists or "season" in step and (
            world.schema(key).ttl or step["season"] > state.seasons.get(path, 0)):
        raise Skip("entries of a state that does not exist")
    season = step.get("season", state.seasons.get(path)) if kind == LEADERBOARD else None
    if "season" in step:
        state = state.table(path, step["season"])

    def get(parameters: dict[str, Any]) -> dict[str, Any]:
        answer = session.get(region, f"/state/{session.name(key)}/entries?{urlencode(parameters)}")
        expect_status("entries", answer, 200 if exists else 404)
        return {**answer.json, "entries": without_ids(session, key, state, path, answer.json.get("entries", []))}

    page, rows = get(query), rows_of(state, path, step)
    if not exists:
        return
    wanted, limit, where = selected(rows, step), step.get("limit", len(rows)), f"{key} in {region}"
    expect("entries", [page["total"], page.get("season"), page["entries"]], [len(rows), season, wanted[:limit]], where)
    if "limit" in step:
        expect("entries: next", page.get("next"), rows.index(wanted[limit]) + 1 if wanted[limit:] else None, where)
    if wanted[limit:]:
        rest = {name: value for name, value in query.items() if name not in ("from", "limit")}
        expect("entries: after a cursor", get({**rest, "cursor": page["cursor"]})["entries"], wanted[limit:], where)
    if "last" in step and rows[:-step["last"]]:
        rest = {name: value for name, value in query.items() if name != "last"}
        expect("entries: older", get({**rest, "cursor": page["older"]})["entries"], rows[:-step["last"]][::-1], where)


def new_entries(session: Session, step: Step) -> None:
    """Reads what was appended to the chat, restored or updated since the last such step, in any region."""
    key, region, world, path = step["on"], step["in"], session.world, ("chat",)
    state, (token, covered) = world.state(key, region), session.log_reads.get(key, ("0", frozenset()))
    if state.shown(path) != LOG or world.schema(key).ttl or not covered <= world.known[region]:
        raise Skip("no durable log, or the last read saw what this region lacks")
    earlier, seen, page = world.state_of(key, covered).known, [], {"since": token, "more": True}
    while page.get("more") and len(seen) <= len(state.value(path)):
        query = urlencode({"path": "/chat", "since": page["since"], "limit": step["limit"]})
        answer = session.get(region, f"/state/{session.name(key)}/entries?{query}")
        expect_status("new entries", answer, 200)
        page = answer.json
        seen += without_ids(session, key, state, path, page["entries"])
        indexes = [row["index"] for row in page["entries"]]
        expect("new entries: order within a page", indexes, sorted(indexes))
    seen.sort(key=lambda row: row["index"])
    expect("new entries", seen, [row for row, entry in zip(rows_of(state, path, step), logs.visible(state, path))
                                 if logs.last_write(state, entry).dot not in earlier])
    session.log_reads[key] = page["since"], world.known[region]
