"""The steps `erase` and `export`, and what the routes of an erased aggregate return (personal-data.md)."""
from outcomes import Skip, expect
from past import history
from session import Session, Step, actor_of, expect_refusal, expect_status

HIDDEN = ("/state/{}", "/state/{}?atVersion=1", "/state/{}/entries?path=/chat", "/state/{}/conflicts",
          "/state/{}/entries?path=/board&season=0", "/state/{}/export", "/events/{}")


def erase(session: Session, step: Step) -> None:
    key, region, world = step["on"], step["in"], session.world
    if world.schema(key).ttl:
        raise Skip("a volatile aggregate has no history")
    answer = session.regions.call(region, "POST", f"/state/{session.name(key)}/erase", {"reason": "request"},
                                  actor=actor_of(step))
    expect_status("erasure", answer, 200)
    if world.history(key, world.known[region]):
        session.took_effect(key, "erasure")
    world.tick()
    world.add(world.draft("erasure", region, {key: []}))
    check_hidden(session, step)


def check_hidden(session: Session, step: Step) -> None:
    """Takes the place of any read or rollback of an erased aggregate."""
    key, region = step["on"], step["in"]
    requests = [("GET", path, None) for path in HIDDEN]
    requests += [("POST", "/state/{}/rollback", {"toVersion": 1})] * (region != session.regions.drained)
    for method, path, body in requests:
        answer = session.regions.call(region, method, path.format(session.name(key)), body)
        expect_refusal(f"erased: {path}", answer.status, answer.json, ["erased"])
    progress = session.get(region, f"/state/{session.name(key)}/erase")
    expect_status("erasure: progress", progress, 200)
    expect("erasure: events that it cannot remove", progress.json["unsealedEvents"], 0)
    kind = key.split("/")[0]
    listed = session.pages("erasures", region, f"/erasures?type={session.name(kind)}", "items")
    expect("erasures", sorted(map(session.key_of, listed)),
           [each for each in session.keys_of(kind) if session.world.is_erased(each, region)])


def export(session: Session, step: Step) -> None:
    key, region = step["on"], step["in"]
    events = [item["eventId"] for item, event in history(session, step) if event]
    if not events or session.has_expired(key, region):
        raise Skip("the aggregate has no events, or its deletion may not be written yet")
    answer = session.get(region, f"/state/{session.name(key)}/export")
    expect_status("export", answer, 200)
    expect("export: state", answer.json["state"], session.shown(key, region))
    expect("export: events", [item["eventId"] for item in answer.json["events"]
                              if session.identify(item, region, "export")], events)
