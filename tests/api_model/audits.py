"""Applies the invariants to what a region returns after a write, and after a partition."""
from typing import Any, Optional

import invariants
import logs
from invariants import Document, Intent, Name
from schemas import Schema
from state import State
from world import REGIONS, Event, World
from model import LEADERBOARD, LIST, LOG, SET, SET_RW
from values import pointer


def intent_of(schema: Schema, ops: list[dict[str, Any]], name: Optional[str], read: Document) -> Intent:
    if len(ops) == 1 and ops[0]["op"] == "set" and not ops[0]["path"]:
        return Intent([], name, read, schema.stored_document(ops[0]["value"]), schema.initial_paths())
    return Intent([(schema.stored(pointer(op["path"])), op) for op in ops if "path" in op], name,
                  implied=schema.initial_paths())


def document_of(schema: Schema, item: Optional[dict[str, Any]]) -> Document:
    return item and {name: value for name, value in item["state"].items() if name not in schema.aliases}


def paid_names(world: World, key: str, among: frozenset[Event]) -> set[Name]:
    """A rollback may have freed any name that it saw. The names of a volatile aggregate end with it."""
    events = () if world.schema(key).ttl else world.history(key, among)
    rollbacks = [event for event in events if event.kind == "rollback"]
    return {name for event in events if key in event.intents and all(other in event.saw for other in rollbacks)
            for name in event.intents[key].names()}


def hiding_fields(*states: State) -> set[str]:
    """A field with several types, or a log with hidden entries, can reveal a value that nobody has deleted."""
    return {path[0] for state in states for path in {record.path for record in state.alive if record.path}
            if len(state.types(path)) > 1 or logs.hidden(state, path)}


def without(document: Document, names: set[str]) -> Document:
    return {name: value for name, value in (document or {}).items() if name not in names}


def after_write(world: World, key: str, events: list[Event], before: State, item: Optional[dict[str, Any]]) -> None:
    """`events` are those that the request wrote."""
    intents, hiding = [event.intents[key] for event in events if key in event.intents], hiding_fields(before)
    old, new = without(before.document, hiding), without(document_of(world.schema(key), item), hiding)
    invariants.check_untouched(intents, old, new)
    if not intents:
        return
    invariants.check_payments(intents, paid_names(world, key, events[0].saw), old, new)
    if intents[0].saved is None:
        invariants.check_deletions(old, intents, new)
        return
    for path in invariants.leaves(old):
        if before.shown(path) in (LEADERBOARD, LIST, LOG, SET, SET_RW):
            invariants.check_saved_elements(intents[0], path, old, new, any(
                record.keep for record in before.records if record.path == path))


def after_merge(world: World, key: str, separated: list[Event], item: Optional[dict[str, Any]]) -> None:
    """`separated` are the aggregate's events from the time of the partition."""
    if any(key not in event.intents for event in separated):
        return  # a rollback, an expiry or an erasure may change any field
    common = world.known[REGIONS[0]] - set(separated)
    ends = [event.saw | {event} for event in separated if not any(event in other.saw for other in separated)]
    hiding = hiding_fields(*(world.state_of(key, among) for among in (common, world.events, *ends)))
    merged = without(document_of(world.schema(key), item), hiding)
    for among in (common, *ends):
        ours = without(world.state_of(key, among).document, hiding)
        concurrent = [event.intents[key] for event in separated if event not in among]
        invariants.check_deletions(ours, concurrent, merged)
        if among is common:
            invariants.check_untouched(concurrent, ours, merged)
            invariants.check_payments(concurrent, paid_names(world, key, common), ours, merged)
