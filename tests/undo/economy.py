"""Plays one random economy, records its calls from the event feed, and compares a region with the model."""
import itertools
import random
from datetime import datetime

import census
import model
from backend import ACTIONS, BAG_SIZE, NEVER_MS, SERVER_ACTIONS, TIMER_ACTIONS
from support.players import player_id, succeed

HEROES = 4  # The first one belongs to the cheater.
EXPLOITS = ("mint", "mint", "forge", "counterfeit")
MOVES = {"pay": 9, "give": 6, "shop": 4, "fight": 3, "offer": 4, "buy": 6, "mail": 6, "claim": 9, "discard": 2,
         "parcel": 4, "hire": 2, "dismiss": 1, "reward": 2, "purchase": 1, "melt": 1, "clear": 1, "purge": 1,
         "brew": 2, "drink": 2, "summon": 2, "tip": 2, "equip": 1, "loot": 1}
# An economy has one theme, whose moves are frequent, so that they also depend on each other.
THEMES = ((), ("shop", "clear"), ("give", "purge"), ("offer", "buy"), ("mail", "claim", "discard"),
          ("parcel", "hire", "dismiss"), ("brew", "drink"), ("equip", "loot"),
          ("reward", "purchase", "tip", "summon", "melt"))
# The full game adds these moves, after which a rollback can lose, halve or double an item, and a second theme.
ITEM_THEMES = (("steal", "hand", "find", "swap", "rotate", "save"), ("craft", "insure", "lend", "acquire"),
               ("enter", "extract", "finish", "abandon"))
ITEM_MOVES = {move: 2 for theme in ITEM_THEMES for move in theme}
KEEPABLE = sorted({*MOVES, *ITEM_MOVES, *TIMER_ACTIONS})
REJECTIONS = ("guard_failed", "rule_violated", "insufficient_rights")
SPECIAL = {("brew", "potions"): ", at the maximum", ("clear", "bag"): ", as a whole", ("clear", "gear"): ", as a whole",
           ("wage", "timers"): ", recurring", ("convert", "silver"): ", in a migration"}


def expect(what, found, wanted):
    if isinstance(found, dict) and found != wanted:
        found, wanted = ({key: value for key, value in one.items() if other.get(key) != value}
                         for one, other in ((found, wanted), (wanted, found)))
    assert found == wanted, f"{what}: found {found}, but the model has {wanted}"


def name_of(item):
    return f"{item['aggregateType']}/{item['aggregateId']}"


class Economy:
    """`send(subject, path, body)` posts a request of a player, or of a server if the subject is None. `draw_delay`
    takes the random generator and the call's number, and returns the milliseconds until a timer fires."""

    def __init__(self, tag, seed, send, draw_delay, pause_ms, cheater=None, is_full=True):
        self.tag, self.rng, self.send = tag, random.Random(seed), send
        self.draw_delay, self.pause_ms = draw_delay, pause_ms
        self.heroes = [f"{tag}::h{number}" for number in range(HEROES)]
        self.subjects = [cheater or f"{tag}-0", *(f"{tag}-{number}" for number in range(1, HEROES))]
        self.moves = {**MOVES, **dict.fromkeys(self.rng.choice(THEMES), 25)}
        self.is_full, self.shared = is_full, [f"{tag}::s{number}" for number in range(2)]
        if is_full:
            self.moves.update({**ITEM_MOVES, **dict.fromkeys(self.rng.choice(ITEM_THEMES), 25)})
            self.moves["enter"] *= 2
        self.numbers, self.last = itertools.count(), 0
        self.history, self.erased, self.bag_size = [], set(), BAG_SIZE
        self.is_banned = False

    def call(self, action, me, to=0, query=""):
        number = next(self.numbers)
        args = {"me": self.heroes[me], "to": self.heroes[to], "n": number, "pick": self.rng.randrange(120),
                "share": self.rng.choice((30, 60, 80, 90, 100))}
        args.update(shared=self.shared[args["pick"] % 5 == 0], pause=self.pause_ms)
        if action in ("parcel", "hire"):
            args.update(delay=self.draw_delay(self.rng, number) if self.rng.random() < 0.8 else NEVER_MS)
        elif action == "convert":
            args["id"] = args["me"]
        elif action == "purchase" and self.rng.random() < 0.5:
            query = "?player=" + player_id(self.subjects[me])
        response = self.send(None if action in SERVER_ACTIONS else self.subjects[me], f"/actions/{action}{query}", args)
        assert response.status == 200 or response.json["code"] in REJECTIONS, (action, args, response, response.body)

    def open(self):
        for hero in range(HEROES):
            self.call("join", hero)
            if self.is_full:
                self.call("outfit", hero)

    def draw_kept_types(self):
        """Kept events that spend gems can make the rollback impossible."""
        frequent = self.rng.choices(list(self.moves), list(self.moves.values()))
        return sorted({*frequent, *self.rng.choice((("summon", "tip"), self.rng.sample(KEEPABLE, 2)))})

    def cheat(self):
        self.call(self.rng.choice(EXPLOITS), 0)
        self.last = 0

    def play(self, count):
        """The recipient of one move often makes the next, so that chains form."""
        for action in self.rng.choices(list(self.moves), list(self.moves.values()), k=count):
            heroes = [number for number in range(self.is_banned, HEROES)
                      if "hero/" + self.heroes[number] not in self.erased]
            me = self.last if self.last in heroes and self.rng.random() < 0.6 else self.rng.choice(heroes)
            to = self.rng.choice([number for number in heroes if number != me])
            self.call(action, me, to)
            self.last = to if action in ("pay", "give", "mail", "tip", "brew", "steal", "hand", "lend") else me

    def migrate(self):
        for hero in range(HEROES):
            self.call("convert", hero, query="?each=hero&run=silver")

    def record(self, event):
        """Homes order the events of each aggregate, so the order of the feed decides among equal timestamps."""
        ms = round(datetime.fromisoformat(event["timestamp"]).timestamp() * 1000)
        kind, data = event["eventType"], event["data"]
        if kind == "gs.rollback":
            self.history.append(model.Rollback(event["eventId"], ms, set(data.get("cancels", ()))))
        elif kind == "gs.expired":
            effects = model.end_match(name_of(event), "replace")
            self.history.append(model.Call(event["eventId"], ms, kind, event["actor"], self.bag_size, effects))
        elif kind in ACTIONS:
            effects = model.effects_of(event["eventId"], kind, data["args"], data.get("result") or {})
            self.history.append(model.Call(event["eventId"], ms, kind, event["actor"], self.bag_size, effects))
        else:
            assert not kind.startswith("gs.timer"), event
        self.history.sort(key=lambda each: each.ms)

    def calls(self):
        return [each for each in self.history if isinstance(each, model.Call)]

    def read(self, timers):
        """Returns a region's state in the form of the model. `timers` is the result of `list_timers`."""
        names = [name for name in (f"season/{self.tag}", *(f"{kind}/{hero}" for hero in self.heroes
                                                           for kind in ("hero", "mailbox"))) if name not in self.erased]
        names += [f"{kind}/{id}" for kind in ("match", "relic") for id in self.shared]
        keys = [dict(zip(("aggregateType", "aggregateId"), name.split("/"))) for name in names]
        state = {}
        for name, item in zip(names, succeed(self.send(None, "/state/read", {"aggregates": keys})).json["items"]):
            for field, value in (item["state"] if item else {}).items():
                if field == "board":
                    state.update({(name, entry["member"]): entry["score"] for entry in value})
                elif field in ("stall", "letters"):
                    state[name, field] = {entry["n"]: entry for entry in value}
                    assert len(state[name, field]) == len(value), f"{name} has an entry twice: {value}"
                elif field in ("last", "saved", "owner"):
                    state.setdefault((name, "notes"), {})[field] = value
                elif field == "stash":
                    state.update({(name, "stash/" + key): members for key, members in value.items()})
                else:
                    state[name, field] = dict.fromkeys(value, True) if isinstance(value, list) else value
            state[name, "timers"] = timers.get(name, {})
        heroes = [hero for hero in self.heroes if "hero/" + hero not in self.erased]
        used = succeed(self.send(None, "/actions/names", {"me": heroes[0], "n": 0, "pick": 0, "heroes": heroes}))
        state.update({("hero/" + hero, "names"): {"daily": True} for hero in used.json["result"]})
        return state

    def check_state(self, timers, outcome, is_lawful, places):
        """`is_lawful` says that nothing but the followed rollback can have broken a rule of the game. `places`
        are the uncertain ones of all rollbacks. Returns the numbers of wrong items."""
        def comparable(state):  # The model does not tell an absent field from an empty one. The rollback law does.
            return {field: {key: timer[1] for key, timer in value.items()} if field[1] == "timers" else value
                    for field, value in state.items() if value and field[1] != "runs"}

        state = self.read(timers)
        expect("the state", comparable(state), comparable(outcome.state))
        expect("the canceled events", model.canceled_in(self.history), outcome.canceled)
        setters = {timer[1]["n"] for call in self.calls() if call.id in outcome.canceled and call.action != "wage"
                   for verb, field, _, timer in call.effects if verb == "put" and field[1] == "timers"}
        if is_lawful:
            expect("the broken bounds", model.broken_bounds(state, self.bag_size), set())
            expect("the duplicated items", model.duplicates(state), [])
            expect("the timers of canceled events",
                   [key for key, (_, args) in model.timers_of(state).items() if args["n"] in setters], [])
        return census.count_items(places | {(name,) for name in self.erased}, self.history, state)

    def describe(self):
        return "\n".join(f"  {each.id} rollback of {sorted(each.cancels)}" if isinstance(each, model.Rollback) else
                         f"  {each.id} {each.action} by {each.actor}: " + ", ".join(
                             f"{verb} {field[0].replace(self.tag + '::', '')}/{field[1]} {member or ''} {value!s:.30}"
                             for verb, field, member, value in each.effects) for each in self.history)


class Feed:
    """Passes each new event of a region to its economy."""

    def __init__(self, get):
        self.get, self.cursor = get, ""

    def read(self, economies):
        by_tag, page = {economy.tag: economy for economy in economies}, {"more": True}
        while page["more"]:
            page = succeed(self.get(f"/events?limit=500{self.cursor and '&since=' + self.cursor}")).json
            self.cursor = page["next"]
            for event in page["events"]:
                if economy := by_tag.get(event.get("changes", [event])[0]["aggregateId"].split("::")[0]):
                    economy.record(event)


def list_timers(get):
    """Returns the time and the arguments of each timer, by aggregate and key."""
    timers, cursor = {}, ""
    while cursor is not None:
        page = succeed(get(f"/timers?limit=500{cursor and '&cursor=' + cursor}")).json
        for timer in page["items"]:
            timers.setdefault(name_of(timer), {})[timer["key"]] = (timer["at"], timer["args"])
        cursor = page["next"]
    return timers


def count_dependents(counts, outcome, economy):
    """Counts an event only under a cause that is its only one."""
    for call in economy.calls():
        if dependent := outcome.dependents.get(call.id):
            causes = {(cause, field[1].split("/")[0]) for cause, field in dependent.causes}
            counts["dependent events"] += 1
            counts.update(f"only cause: {cause} of {name}{SPECIAL.get((call.action, name), '')}"
                          for cause, name in causes if len(causes) == 1)
            counts.update(f"kept: {reason}" for reason in dependent.kept_because)
