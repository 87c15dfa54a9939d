"""The phases that follow the faults of a run, and its report."""
from collections import Counter

from support.players import player_id
from support.waits import wait_for
from world import PATIENCE

AVAILABLE = "local play during an outage"
ECONOMY = {"buy", "sell", "craft", "open_box", "fight", "daily", "mail_send", "mail_claim", "trade_offer",
           "trade_accept", "trade_decline", "guild_found", "prize_claim"}


def written(reports):
    return Counter({report["eventId"]: report["action"] for report in reports if "eventId" in report}.values())


def cover_economy(bots):
    """Plays until every action that moves goods has succeeded, so that the audit has cases of each."""
    with bots.playing(bots.travel) as new:
        wait_for(lambda: f"calls of {ECONOMY - set(written(bots.reports))}",
                 lambda: new() and ECONOMY <= set(written(bots.reports)), PATIENCE, every=0.3)


def play_locally(bots, names, writes):
    """Returns the calls that failed for any other reason than a rule of the game."""
    def refused():
        return [str(report) for report in new() if report["outcome"] != "ok" and report["code"] != "guard_failed"]
    with bots.playing(bots.stay, names) as new:
        wait_for(f"{writes} writes", lambda: refused() or written(new()).total() >= writes, PATIENCE, every=0.3)
    return refused()


def outage(world, bots, region, down, writes):
    """`region` takes the calendar, and its bots act last. The others then play inside the context `down`."""
    world.await_members()
    world.replicate()
    bots.go_home()
    world.move_calendar(region)
    survivors = [name for name, residence in bots.residence.items() if residence != region]
    violations = play_locally(bots, [name for name in bots.residence if name not in survivors], writes // 4)
    world.replicate()
    accounts = world.states(region, "account")
    for name, residence in bots.residence.items():
        if world.home(residence, "hero/" + accounts[player_id(name)]["hero"]) != residence:
            violations.append(f"the home of {name} has left {residence}")
    with down:
        return violations + play_locally(bots, survivors, writes)


def print_report(reports, regions, findings):
    """Returns whether the run has passed."""
    events = next(iter(regions.values()))["events"]
    print("events:", dict(sorted(Counter(event["action"] for event in events).items())))
    print("failures:", dict(Counter(report["code"] for report in reports if "code" in report)))
    print(f"attempts: {len(reports)}; acknowledged writes: {written(reports).total()}; "
          f"unknown outcomes: {sum(report['outcome'] == 'unknown' for report in reports)}; "
          f"recognized retries: {sum(report.get('replayed', False) for report in reports)}; "
          f"in double clicks: {sum(bool(report['second']) for report in reports)}")
    for promise, violations in findings.items():
        print(f"{promise:32} {f'{len(violations)} VIOLATIONS' if violations else 'ok'}")
        for violation in violations[:5]:
            print(f"    {violation:.700}")
    return not any(findings.values())
