"""Draws the schemas and requests of an episode, with only the features of the previous release."""
import copy
from types import SimpleNamespace

from access import is_rejected
from observer import IDS, MIRROR, MIRROR_OF_UPDATES, Request
from schemas import Schema
from state import ABSENT, lookup
from support.builders import change, event, op, patch, transaction
from support.players import player_id
from values import pointer
from vocabulary import FIELDS, GAIN, RULES, VALUE_RULES, WORDS, Vocabulary

STEPS = 30
PLAYER_OPS = ("set", "unset", "increment", "add", "remove", "enable", "disable", "max", "min", "score", "insert",
              "append", "delete", "observe")
ODD_VALUES = (None, True, -1, 0, 2.5, "", "é\"", "/gold", [], [1, "two"], ["dorothea"], {},
              {"x": 1}, {"x": 2, "y": {"z": 3}})
ACTION = """local limits = require("limits")
function run(ctx, args) -- strict: accept
  local before = ctx.read(args.kind, args.id)
  if #args.ops > limits.ops then ctx.reject("too_many") end
  ctx.change(args.kind, args.id, args.ops)
  return {before = before, player = ctx.player, actor = ctx.actor}
end"""


class Generator:
    def __init__(self, episode, rng):
        self.episode, self.rng = episode, rng
        self.etags = {id: ["0"] for id in IDS}
        # Each episode favors a few fields, so that its operations depend on each other.
        self.favorites = [rng.choice(("/board", "/chat", "/log", "/gems")), *rng.sample(sorted(FIELDS), 2)]

    def some(self, items, share):
        return [item for item in items if self.rng.random() < share]

    def access(self):
        ops = PLAYER_OPS + ("update",)
        write = {path: {"who": self.rng.choice((["*"], ["*"], ["id"], ["/owner", "/items"])),
                        "ops": self.some(ops, 0.8) or ["set"]} for path in self.some(("", *self.favorites), 0.7)}
        write["/votes/{me}"] = {"who": ["*"], "ops": ["set"]}
        access = {"read": self.rng.choice((["*"], ["*"], ["id"], ["/owner", "/items"])), "write": write}
        return self.access() if is_rejected(Schema({"access": access})) else access

    def schema(self, access):
        types = {"/bag/*" if path.startswith("/bag/") else path: kind for path, kind in FIELDS.items()}
        fields = {path: {"type": types[path]} for path in self.some(types, self.rng.choice((0, 0.7, 1, 1)))}
        rules = [*RULES.items(), ("/xp", GAIN), ("/gems", {"min": 0, "initial": 20}), ("/chat", {"keep": 4}),
                 ("/level", {"value": "number"}), *VALUE_RULES.items()]
        for path, rule in self.some(rules, 0.6) + self.some([("/name", {"required": True})], 0.1):
            fields.get(path, {}).update(rule)
        if self.rng.random() < 0.5:
            fields["/slots"] = {"type": "map", "keys": "integer"}
        schema = {"fields": fields, "access": access, "closed": bool(fields) and self.rng.random() < 0.2}
        schema["closed"] &= not is_rejected(Schema(schema))
        if self.rng.random() < 0.7:
            schema["check"] = self.rng.choice((MIRROR, MIRROR_OF_UPDATES))
        if self.rng.random() < 0.3:
            schema["expiry"] = "confirmed"
        return schema

    def vocabulary(self, id):
        season = max((each["season"] for one in self.episode.events[id] for each in one.get("ops", [])
                      if each["op"] == "reset"), default=0)
        state = SimpleNamespace(document=self.episode.states[id], seasons={("board",): season})
        return Vocabulary(self.rng, state, Schema(self.episode.schema))

    def ops(self, id):
        rng, vocabulary = self.rng, self.vocabulary(id)
        ops = vocabulary.ops() if rng.random() < 0.5 else vocabulary.change(rng.choice(self.favorites))
        for each in (each for each in ops if "entry" in each):
            entries = self.get(f"{self.episode.url(id)}/entries?path={each['path']}")["body"].get("entries", [])
            each["id"] = dict(enumerate(entries)).get(each.pop("entry"), {}).get("id", "unknown")
        ops += self.some([op("set", "/slots/" + rng.choice(("9", "10", "-1", "09", "left")), value="axe")], 0.08)
        return ops + self.some([op("expire", inSeconds=86400), op("transfer", "/gems", to="nowhere", by=1),
                                op("set", "/name", value=rng.choice(ODD_VALUES)),
                                op("set", "/free", value=rng.choice(ODD_VALUES))], 0.02)

    def headers(self, id, *preconditions):
        return dict(self.some([("Prefer", "return=minimal"), *(
            (name, self.rng.choice(self.etags[id][-3:])) for name in ("If-Match", *preconditions))], 0.08))

    def base(self, id, document):
        """The header Base-Version, unless the document removes a bounded counter, which ends at an unknown time."""
        removes = any(lookup(document, pointer(path)) is ABSENT for path in self.episode.rights[id])
        return [] if removes else ["Base-Version"]

    def members(self):
        return dict(self.some([("eventType", "played"), ("data", {"text": "é", "n": [1, 2.5]}),
                               ("metadata", {"match": "m1"}), ("once", f"quest-{self.rng.randint(1, 2)}")], 0.2))

    def get(self, path, **caller):
        return self.episode.send(Request("GET", path, **caller))

    def patch(self, id):
        return Request("PATCH", self.episode.url(id), patch(*self.ops(id), **self.members()), self.headers(id))

    def put(self, id):
        document = self.vocabulary(id).document(*self.some(self.favorites, 0.4))
        return Request("PUT", self.episode.url(id), document, self.headers(id, *self.base(id, document) * 2))

    def delete(self, id):
        return Request("DELETE", self.episode.url(id), None, self.headers(id, *self.base(id, {})))

    def event(self, id):
        return Request("POST", "/events", event(f"{self.episode.kind}/{id}", *self.ops(id), **self.members()))

    def transaction(self, _):
        return Request("POST", "/events",
                       transaction(*(change(f"{self.episode.kind}/{id}", *self.ops(id)) for id in IDS)))

    def batch(self, _):
        """No aggregate occurs twice, because a stream may or may not merge its changes."""
        return Request("POST", "/events",
                       {"events": [self.event(id).body for id in IDS], "atomic": self.rng.random() < 0.5})

    def rollback(self, id):
        target = self.rng.choice(self.episode.events[id][-4:] or [{"version": 1, "eventId": "unknown"}])
        if self.rng.random() < 0.25:  # only a preview, because a stream may merge several rollbacks
            return Request("POST", "/rollback?dryRun=true",
                           {"events": [target["eventId"]], "follow": self.rng.random() < 0.5})
        return Request("POST", self.episode.url(id) + "/rollback" + self.rng.choice(("", "", "?dryRun=true")),
                       self.rng.choice(({"toVersion": target["version"]}, {"events": [target["eventId"]]})))

    def player(self, id):
        vote = op("set", "/votes/" + player_id("ada"), value="yes")
        return Request("PATCH", self.episode.url(id), patch(*self.some([vote], 0.15) or self.ops(id)),
                       subject=self.rng.choice(IDS), scope="player")

    def action(self, id):
        return Request("POST", "/actions/" + self.episode.kind,
                       {"kind": self.episode.kind, "id": id, "ops": self.ops(id)},
                       scope=self.rng.choice(("admin", "player")))

    def invalid(self, id):
        """A request with one mistake. A few of them happen to be valid."""
        rng, request = self.rng, self.rng.choice((self.patch, self.event))(id)
        body = copy.deepcopy(request.body)
        part = rng.choice([body, *body["ops"] * 2])
        name = rng.choice([*part, "misspelled"])
        if rng.random() < 0.3:
            part.pop(name, None)
        else:
            part[name] = rng.choice(ODD_VALUES + (3.0,))
        return request._replace(**rng.choice([{"body": body}] * 10 + [
            {"body": '{"ops":['}, {"scope": "state:read"}, {"headers": {"Content-Type": "text/csv"}},
            {"path": request.path + "%20"}, {"headers": {"Wait": "soon"}}]))

    def read(self, id):
        rng, url = self.rng, self.episode.url(id)
        entries = f"{url}/entries?path={rng.choice([*self.favorites, '/items', '/bag'])}"
        return Request("GET", rng.choice((
            url, f"{url}?outline=1", f"{url}?atVersion={rng.randint(0, len(self.episode.events[id]) + 1)}", entries,
            entries + rng.choice(("&top=2", "&last=2", "&season=0", f"&around={rng.choice(WORDS)}&n=1")),
            f"/state/{self.episode.kind}", f"/schema/{self.episode.kind}")),
            subject="ada", scope=rng.choice(("admin", "admin", "player")))

    def step(self):
        rng, episode = self.rng, self.episode
        weights = {self.patch: 10, self.put: 5, self.delete: 0.7, self.event: 3, self.transaction: 1.5, self.batch: 1.5,
                   self.rollback: 2.5, self.player: 4, self.action: 2, self.invalid: 3, self.read: 4}
        draw, = rng.choices(list(weights), list(weights.values()))
        id, = rng.choices(IDS, (5, 1))
        request = draw(id)
        if is_repeated := rng.random() < 0.07:
            request = request._replace(headers={**request.headers, "Idempotency-Key": f"k{rng.getrandbits(64)}"})
        response = (episode.send if draw in (self.read, self.rollback) else episode.write)(request)
        if is_repeated and not episode.has_diverged:
            episode.send(request)
        if "etag" in response["headers"] and request.path == episode.url(id):
            self.etags[id].append(response["headers"]["etag"])

    def play(self):
        episode, access = self.episode, self.access()
        if self.rng.random() < 0.9:
            episode.define(self.schema(access))
        episode.send(Request("PUT", "/actions/" + episode.kind,
                             {"players": True, "source": ACTION, "lib": {"limits": "return {ops = 2}"}}))
        episode.put({"name": "ada"})
        episode.listen("changes", content="changes")
        episode.listen("states", content="state")
        if episode.schema and access["read"] == ["*"]:
            episode.listen("player", "player", content=self.rng.choice(("changes", "state")))
        for number in range(STEPS):
            self.step()
            if episode.has_diverged:
                return
            # The previous release cannot write below a `null` or `[]` that a new schema declares as a map.
            has_null = any(state.get(name, {}) in (None, []) for state in episode.states.values() if state
                           for name in ("bag", "slots"))
            if number == STEPS // 2 and self.rng.random() < 0.3 and not has_null:
                episode.define(self.schema(access))
