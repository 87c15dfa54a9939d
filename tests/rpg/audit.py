"""Audits a finished game. It shares no code with the backend, and ignores the operations that the actions wrote.

A ledger replays the arguments and results of the recorded calls with its own prices, except those that a rollback has
canceled. Goods enter and leave it only as rewards, purchases and crafting, so equality with the final states shows that
mail and trades have conserved them.
"""
from collections import Counter, defaultdict

SHOP = {"iron": {"gold": -10, "iron": 1}, "wood": {"gold": -5, "wood": 1}, "box": {"gold": -25, "box": 1},
        "starter": {"gold": -20, "box": 5}}
RECIPES = {"sword": {"iron": -2, "wood": -1}, "bow": {"wood": -3}}
WORTH = {"sword": 12, "bow": 7, "relic": 40}
PRIZES = {"1": 300, "2": 200, "3": 100}
READ_ONLY = ("read", "ladder")
CONSERVED, ONCE, PRESENT, AGREED, EXPECTED = PROMISES = (
    "gold and items conserved", "each reward paid once", "acknowledged calls present once", "regions in agreement",
    "no unexpected response")
UNAVAILABLE = {"no_answer", "home_unreachable", "overloaded", "starting", "clock_wrong", "store_unavailable", "standby",
               "shutting_down", "request_timeout", "rate_limited", "not_caught_up", "store_outcome_unknown",
               "not_yet_stored"}


def goods_of(letter):
    goods = {"gold": letter.get("gold"), letter.get("stack"): letter.get("count"), letter.get("item"): 1}
    return {name: count for name, count in goods.items() if name and count}


def differences(what, expected, found):
    return [f"{what} {key}: expected {expected.get(key)}, found {found.get(key)}"
            for key in {*expected, *found} if expected.get(key) != found.get(key)]


class Ledger:
    """A method with the name of an action books one call of it."""

    def __init__(self, findings):
        self.findings, self.holdings, self.scores = findings, Counter(), Counter()
        self.letters, self.items, self.prizes, self.streaks = {}, {}, {}, {}
        self.rewards, self.boxes, self.surcharge = set(), Counter(), 0

    def check(self, promise, condition, text):
        if not condition:
            self.findings[promise].append(text)

    def book(self, player, goods, sign=1):
        for name, count in goods.items():
            self.holdings[player, name] += sign * count
            self.check(CONSERVED, self.holdings[player, name] >= 0, f"{player} has overspent {name}")

    def once(self, *reward):
        self.check(ONCE, reward not in self.rewards, f"{reward} occurred again")
        self.rewards.add(reward)

    def forge(self, player, item, kind):
        self.once("item", item)
        self.items[item] = kind
        self.book(player, {item: 1})

    def take_letter(self, player, args):
        key = (player, args["from"], args["letter"])
        self.check(ONCE, key in self.letters, f"the letter {key} was taken again")
        return self.letters.pop(key, ({}, 0))

    def sign_up(self, player, args, result):
        self.once("sign-up", player)
        self.book(player, {"gold": 200})

    def buy(self, player, args, result):
        if args["offer"] == "starter":
            self.once("starter", player)
        self.book(player, SHOP[args["offer"]])
        self.book(player, {"gold": -self.surcharge})

    def sell(self, player, args, result):
        self.book(player, {args["item"]: -1, "gold": WORTH.get(self.items.pop(args["item"], None), 0)})

    def craft(self, player, args, result):
        self.book(player, RECIPES[args["recipe"]])
        self.forge(player, result["item"], args["recipe"])

    def open_box(self, player, args, result):
        self.book(player, {"box": -1, "iron": "item" not in result})
        self.boxes[player] = 0 if "item" in result else self.boxes[player] + 1
        self.check(ONCE, self.boxes[player] < 5, f"{player} did not get the guaranteed relic")
        if "item" in result:
            self.forge(player, result["item"], "relic")

    def fight(self, player, args, result):
        self.check(CONSERVED, 11 <= result["gold"] <= 20, f"a fight paid {result}")
        self.check(CONSERVED, "item" not in args or self.holdings[player, args["item"]], f"{player} lacks {args}")
        self.book(player, {"gold": result["gold"]})
        self.scores[result["season"], player] += result["points"]

    def daily(self, player, args, result):
        self.once("daily", player, result["day"])
        streak = self.streaks[player, result["day"]] = self.streaks.get((player, result["day"] - 1), 0) + 1
        self.book(player, {"gold": 20 * min(streak, 7)})

    def mail_send(self, player, args, result):
        self.once("letter", player, result["letter"])
        self.book(player, goods_of(args), -1)
        self.letters[args["to"], player, result["letter"]] = (goods_of(args), args.get("price", 0))

    trade_offer = mail_send

    def mail_claim(self, player, args, result):
        goods, price = self.take_letter(player, args)
        self.check(CONSERVED, not price, f"{player} has not paid for {args}")
        self.book(player, goods)

    def trade_accept(self, player, args, result):
        goods, price = self.take_letter(player, args)
        self.book(player, {"gold": -price, **goods})
        self.letters[args["from"], player, result["reply"]] = ({"gold": price}, 0)

    def trade_decline(self, player, args, result):
        self.letters[args["from"], player, result["reply"]] = (self.take_letter(player, args)[0], 0)

    def trade_expire(self, player, args, result):
        for offer in result["returned"]:
            self.trade_decline(player, offer, offer)

    def guild_found(self, player, args, result):
        self.book(player, {"gold": -50})

    def season_end(self, player, args, result):
        self.once("end of season", args["season"])
        self.prizes.update({(winner, args["season"]): PRIZES[rank] for rank, winner in result["winners"].items()})

    def prize_claim(self, player, args, result):
        gold = self.prizes.pop((player, args["season"]), 0)
        self.check(ONCE, gold, f"{player} had no unclaimed prize of season {args['season']}")
        self.book(player, {"gold": gold})

    def compare(self, states):
        holdings = Counter()
        for hero in states["hero"].values():
            goods = {"gold": hero["gold"], **hero.get("bag", {}), **dict.fromkeys(hero.get("gear", []), 1)}
            holdings.update({(hero["player"], name): count for name, count in goods.items() if count})
        letters = {(box["player"], sender, int(number)): (goods_of(letter), letter.get("price", 0))
                   for box in states["mailbox"].values() for sender, sent in box.get("letters", {}).items()
                   for number, letter in sent.items()}
        prizes = {(box["player"], int(season)): gold
                  for box in states["mailbox"].values() for season, gold in box.get("prizes", {}).items()}
        scores = {(int(number), entry["member"]): entry["score"]
                  for number, season in states["season"].items() for entry in season.get("board", [])}
        self.findings[CONSERVED] += [
            *differences("holding", +self.holdings, holdings), *differences("letter", self.letters, letters),
            *differences("item", self.items, {name: item["kind"] for name, item in states["item"].items()})]
        self.findings[ONCE] += differences("prize", self.prizes, prizes) + differences("score", self.scores, scores)


def signature(call):
    return call["player"], call["action"], tuple(sorted(call["args"].items()))


def compare_calls(reports, events):
    """Every event of a player must belong to one acknowledged call, or to one call with an unknown outcome."""
    unexplained = {event["id"]: event for event in events if event["player"] and event["action"] != "trade_expire"}
    calls, unknown = defaultdict(list), Counter()
    for report in reports:
        if report["action"] not in READ_ONLY:
            calls[report["key"]].append(report)
    for attempts in calls.values():
        acknowledged = [each for each in attempts if each["outcome"] == "ok" and
                        ("eventId" in each or each["action"] != "sign_up")]
        if not acknowledged:
            unknown[signature(attempts[0])] += attempts[-1]["outcome"] == "unknown"
            continue
        event = unexplained.pop(acknowledged[0].get("eventId"), None)
        for each in acknowledged:
            if event is None or (event["id"], signature(event)) != (each.get("eventId"), signature(each)) or \
                    not each["resultGone"] and event.get("result") != each["result"]:
                yield f"the call {each} has the event {event}"
    for call, count in (Counter(map(signature, unexplained.values())) - unknown).items():
        yield f"{count} events of {call} belong to no call, or to a rejected one"


def audit(reports, regions, codes=(), surcharges=None):
    """Returns the violations of each promise. `reports` come from the bots, and `regions` from World.collect. `codes`
    are further errors that the run explains. `surcharges` has the gold that each revision adds to the shop's prices."""
    findings, first = {promise: [] for promise in PROMISES}, next(iter(regions.values()))
    ledger = Ledger(findings)
    for event in first["events"]:
        ledger.surcharge = surcharges[event["revision"]] if surcharges else 0
        if hasattr(ledger, event["action"]) and not event["canceled"]:
            getattr(ledger, event["action"])(event["player"], event["args"], event.get("result"))
    ledger.compare(first["states"])
    ledger.check(ONCE, first["timers"] == len(first["states"]["hero"]) + 1, f"{first['timers']} timers remain")
    findings[PRESENT] += compare_calls(reports, first["events"])
    for name, region in regions.items():
        findings[AGREED] += [f"{name} differs in its {part}" for part in ("digest", "states", "timers")
                             if region[part] != first[part]]
        findings[AGREED] += differences(f"in {name}, event", *(
            {event["id"]: event for event in each["events"]} for each in (first, region)))
    findings[EXPECTED] += [str(report) for report in reports if report["outcome"] != "ok" and
                           report["code"] not in {"guard_failed", *UNAVAILABLE, *codes}]
    return findings
