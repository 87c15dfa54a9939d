"""The `schema` step, which sets or deletes a type's schema."""
import access
from outcomes import Skip, expect
from schemas import Schema
from session import Session, Step, expect_refusal, expect_status


def next_schema(session: Session, step: Step) -> Schema:
    world, old, document = session.world, session.world.schemas[step["type"]], step["schema"]
    keys = session.keys_of(step["type"])
    existing = [key for key in keys if world.state(key, step["in"]).exists]
    has_history = any(world.history(key, world.events) for key in keys)
    renames_again = any(field.get("was", "")[1:] in old.aliases for field in Schema(document).fields.values())
    new = Schema(document, old if existing or renames_again else None)
    if not world.is_linked:
        raise Skip("a schema change while the regions are separated, which test_schema_everywhere.py covers")
    if document is None and not old.document:
        raise Skip("there is no schema to delete")
    if has_history and not existing and (old.aliases or new.ttl != old.ttl):
        raise Skip("the type has only deleted aggregates")
    if has_history and new.ttl != old.ttl and new.ttl and old.ttl:
        raise Skip("a new time to live for existing aggregates")
    stored_names = {record.path[0] for key in keys for event in world.history(key, world.events)
                    for record in event.changes[key] if record.path}
    if stored_names & {path[0] for path in new.gain_paths() - old.gain_paths()}:
        raise Skip("`maxGain` for a counter with earlier gains")
    if stored_names & new.aliases.keys():
        raise Skip("an aggregate has or had a field of its own under the new name")
    if document and any((stored,) not in new.fields or new.aliases.get(alias, stored) != stored
                        for alias, stored in old.aliases.items()):
        raise Skip("the schema points a name elsewhere, or has none of a renamed field's names")
    return new


def set_schema(session: Session, step: Step) -> None:
    kind, region, world = step["type"], step["in"], session.world
    new, path = next_schema(session, step), "/schema/" + session.name(kind)
    answer = session.regions.call(region, "PUT" if step["schema"] else "DELETE", path, step["schema"])
    if access.is_rejected(new):
        expect_refusal("schema", answer.status, answer.json, ["invalid_argument"])
        return
    if new.ttl != world.schemas[kind].ttl and any(world.state(key, region).exists for key in session.keys_of(kind)):
        expect_refusal("schema", answer.status, answer.json if answer.body else {}, ["volatile_type"])
        return
    expect_status("schema", answer, 200 if step["schema"] else 204)
    for listener in session.listeners.values():
        if listener.targets(world.schemas[kind].aliases) != listener.targets(new.aliases):
            listener.retargeted.add(kind)
    world.schemas[kind] = new
    session.aliases_ever[kind].update(new.aliases)
    session.regions.synchronise()
    for each in session.regions.running():
        if new.has_homes:
            session.regions.wait(f"{each} agrees on the homes of {kind}",
                                 lambda: session.get(each, path).json["homes"]["agreed"])
    shown = session.get(region, path).json if step["schema"] else {}
    expect("schema: document", {name: shown.get(name) for name in new.document}, new.document)
    for key in session.keys_of(kind):
        session.verify("after a schema change", key, region)
