"""Generates steps with player ids, and with `{me}` in the rules for a map, both kinds of set and a leaderboard."""
from generate import Draws, Steps
from support.players import player_id
from vocabulary import WORDS, Op, op

OWN = player_id(WORDS[0])
SUBS = (*[WORDS[0]] * 4, WORDS[1], OWN)  # the last one has registered another player's id as its `sub`
PATHS = ("/bag/{me}", "/items/{me}", "/bans/{me}", "/board/{me}")
OPS = ["increment", "unset", "add", "remove", "score", "set"]


def any_op(draws: Draws, sub: str) -> Op:
    rng = draws.rng
    name = rng.choice([*[player_id(sub)] * 4, OWN, sub])
    return rng.choice([
        op("increment", "/bag/" + name, by=2), op("unset", "/bag/" + name),
        op("add", "/items", value=name), op("remove", rng.choice(("/items", "/bans", "/board")), value=name),
        op("score", "/board", member=name, **{rng.choice(("to", "by", "max")): rng.randint(1, 900)}),
        rng.choice([op("set", "/items", value=[name]), op("unset", "/board"), op("set", "/bag", value={name: 1})])])


def own_key_steps(draws: Draws) -> Steps:
    write = {path: {"who": [draws.rng.choice(("/items", "*"))], "ops": OPS} for path in PATHS}
    schema = draws.world.schema(draws.key)
    if not (schema.has_homes or schema.ttl):
        write["/items/{me}"]["ops"] = ["unset", *["remove"] * bool(schema.field(("items",)))]
    yield from draws.schema(lambda document: document.update(access={"read": ["/items"], "write": write}))
    yield draws.step("patch", on=draws.key, ops=[op("add", "/items", value=OWN)])
    for sub in draws.rng.choices(SUBS, k=4):
        yield draws.step("patch", on=draws.key, player=sub, ops=[any_op(draws, sub)], **draws.transport())
    yield draws.step("player_read", on=draws.key, player=draws.rng.choice(SUBS))
