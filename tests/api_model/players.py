"""The reads of a game client: `player_read` with a player token, and `public_read` without any token."""
import access
from outcomes import expect
from session import Session, Step, expect_refusal, expect_status
from support.websocket import WebSocket


def player_read(session: Session, step: Step) -> None:
    """Every way to read gives the same permission and the same state."""
    key, region, actor = step["on"], step["in"], "player:" + step["player"]
    state, path = session.world.state(key, region), "/state/" + session.name(key)
    is_allowed = access.may_read(session.world.schema(key), state, session.address(key)["aggregateId"], step["player"])
    single, entries, several, ticket, earlier = (session.regions.call(region, *request, actor=actor) for request in (
        ("GET", path), ("GET", path + "/entries"), ("POST", "/state/read", {"aggregates": [session.address(key)]}),
        ("POST", "/stream/ticket"), ("GET", path + "?atVersion=1")))
    expect_refusal("player: past", earlier.status, earlier.json, ["forbidden"])
    expect_status("player: ticket", ticket, 200, 201)
    with WebSocket(session.regions.cluster[region].http_port, path="/stream?ticket=" + ticket.json["ticket"],
                   headers={"Authorization": None}, timeout=60) as socket:
        socket.subscribe("s", session.name(key))
        message = socket.receive()
    if not is_allowed:
        for answer in (single, entries, several):
            expect_refusal("player: read", answer.status, answer.json, ["forbidden"])
        expect("player: live query", message.get("error", {}).get("code", message), "forbidden")
        return
    for answer in (single, entries):
        expect_status("player: read", answer, 200 if state.exists else 404)
    expect_status("player: read of several", several, 200)
    expect("player: live query", list(message), ["snapshot"], str(message))
    for item in (single.json if state.exists else None, *several.json["items"],
                 *(message["snapshot"]["items"] or [None])):
        expect("player: state", item and item["state"], session.shown(key, region))
        expect("player: private members", sorted({"conflicts", "rights"} & set(item or {})), [])
    session.took_effect(key, "player")


def public_read(session: Session, step: Step) -> None:
    key, region = step["on"], step["in"]
    session.verify("read", key, region)  # public routes take no causal token
    shown = session.shown(key, region) if "public" in session.world.schema(key).document else None
    path, anonymous = "/public/" + session.name(key), {"Authorization": "", "Causal-Token": ""}
    state, entries = session.get(region, path, anonymous), session.get(region, path + "/entries", anonymous)
    for answer in (state, entries):
        expect_status("public read", answer, 404 if shown is None else 200)
    if shown is not None:
        expect("public read: state", state.json["state"], shown)
        expect("public read: entries", entries.json["entries"],
               session.get(region, f"/state/{session.name(key)}/entries").json["entries"])
