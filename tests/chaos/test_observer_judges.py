"""Each judge of the observers accepts a correct history, and fails when that history is corrupted or empty."""
import copy
import unittest
from typing import Any

from history import OK, REJECTED, UNKNOWN, Entry
from observer_judges import JUDGES, judge
from support.builders import Json, increment, op

PAID, EXPIRED, RENEWED, COPIES, SNAPSHOTS, ERASED = JUDGES


def time(second: int) -> str:
    return f"1970-01-01T00:00:{second:02}.000Z"


def event(id: str, aggregate: str, *ops: Json, kind: str = "state.patch", second: int = 0) -> Json:
    type, name = aggregate.split("/")
    return {"eventId": id, "aggregateType": type, "aggregateId": name, "eventType": kind, "ops": list(ops),
            "timestamp": time(second)}


def write(name: str, aggregate: str, until: int = 0, second: int = 0) -> Json:
    expiry = [op("expire", at=time(until))] if until else []
    return event(name, aggregate, increment(f"/receipts/{name}"), *expiry, second=second)


class Judges(unittest.TestCase):
    def setUp(self) -> None:
        """The match a is renewed, expires and gives its id to b. A suspension loses a purchase and a renewal. The
        region us joins with a snapshot, while an account is erased."""
        self.entries: list[Entry] = []
        for name, operation, aggregate, host in (
                ("i", "invest", "player/p", ""), ("lost", "buy", "player/p", ""), ("a", "open", "match/m", "a"),
                ("r", "renew", "match/m", "a"), ("listed", "keep", "match/m", "a"), ("b", "open", "match/m", "b")):
            arguments = {"write": name, "aggregate": aggregate, "safe": name == "i", "host": host}
            self.add("game", operation, arguments, attempts=[""])
        self.add("game", "bid", {"write": "late", "aggregate": "match/m", "host": "a"}, outcome=REJECTED, attempts=[""])
        self.add("operator", "suspend")
        self.lost = write("lost", "player/p")
        self.expiry = event("end", "match/m", op("unset", ""), kind="gs.expired", second=6)
        events = [write("i", "player/p"), write("i-timer", "player/p"), write("a", "match/m", 4),
                  write("r", "match/m", 6, 2), self.expiry, write("b", "match/m", 59, 7)]
        self.add("feed", "receive", events=[self.lost])
        self.add("feed", "reset")
        self.taken = {client: self.add(client, "receive", events=copy.deepcopy(each))["events"] for client, each in (
            ("feed", events), ("all", events * 2), ("own", events), ("expiries", [self.expiry]), ("sql", events))}
        self.read = self.add("expiries", "read-final", eventId="end", source="eu", state={"receipts": {"a": 1, "r": 1}})
        self.add("operator", "start-empty", region="us")
        self.add("support", "erase", {"account": "account/1"})
        self.add("operator", "snapshot", region="us")
        self.add("support", "read-account", {"account": "account/1"}, region="us", status=200)
        self.add("support", "read-account", {"account": "account/1"}, region="us", status=410, outcome=UNKNOWN)
        self.states = {"player/p": {"receipts": {"i": 1, "i-timer": 1}}, "match/m": {"receipts": {"b": 1}}}
        self.final = self.add("administrator", "read-all", states=self.states, accounts=[], snapshots=0,
                              lost=["/receipts/listed"], workers=["all", "own", "expiries"])
        self.add("administrator", "read-all", region="us", states=self.states, accounts=[], snapshots=1, lost=[],
                 workers=["own"])

    def remove(self, operation: str) -> None:
        self.entries = [entry for entry in self.entries if entry.operation != operation]

    def add(self, client: str, operation: str, arguments: Any = None, region: str = "eu", **result: Any) -> Json:
        second = len(self.entries)
        self.entries.append(Entry(client, region, operation, arguments or {}, second, second + 0.5,
                                  {"outcome": OK, **result}))
        return self.entries[-1].result

    def assert_rejected(self, name: str, words: str) -> None:
        self.assertIn(words, "\n".join(judge(self.entries)[name].violations))

    def test_the_correct_history_passes_and_an_empty_one_fails(self) -> None:
        self.assertEqual({name: verdict for name, verdict in judge(self.entries).items() if not verdict.passed}, {})
        self.assertFalse(any(verdict.passed for verdict in judge([]).values()))

    def test_a_call_under_a_second_event_id(self) -> None:
        self.taken["all"].append({**self.taken["all"][0], "eventId": "retry"})
        self.assert_rejected(PAID, "acted 2 times for i,")

    def test_a_lost_call(self) -> None:
        self.taken["own"].append(self.lost)
        self.assert_rejected(PAID, "acted 1 times for lost,")

    def test_a_timer_that_is_withheld(self) -> None:
        del self.taken["own"][1]
        self.assert_rejected(PAID, "acted 0 times for i-timer,")

    def test_the_loss_of_a_call_that_two_regions_stored(self) -> None:
        del self.states["player/p"]["receipts"]["i"]
        self.assert_rejected(PAID, "i counts 0 times")
        self.assert_rejected(PAID, "the timer of i ran 1 times")

    def test_a_payout_that_a_worker_has_missed(self) -> None:
        self.taken["all"][:] = self.taken["all"][1:6]
        self.assert_rejected(PAID, "all in eu acted 0 times for i,")

    def test_a_second_report_of_an_expiry(self) -> None:
        self.taken["expiries"].append({**self.expiry, "eventId": "again"})
        self.assert_rejected(EXPIRED, "paid ['again'] in excess")
        self.taken["feed"].insert(5, {**self.expiry, "eventId": "again"})
        self.assert_rejected(EXPIRED, "again reports the expiry of match/m again")

    def test_an_expiry_that_is_withheld(self) -> None:
        self.taken["expiries"].clear()
        self.assert_rejected(EXPIRED, "missed the expiries ['end']")

    def test_a_deletion_without_a_report(self) -> None:
        del self.states["match/m"]
        self.assert_rejected(EXPIRED, "without gs.expired")

    def test_a_wrong_final_state(self) -> None:
        for receipts in ({"a": 1}, {"a": 1, "r": 2}, {"a": 1, "r": 1, "late": 1}, None):
            self.read["state"]["receipts"] = receipts
            self.assert_rejected(EXPIRED, "but the writes are")

    def test_a_history_without_a_reused_id_proves_nothing(self) -> None:
        self.taken["feed"].pop()
        self.assertFalse(judge(self.entries)[EXPIRED].passed)

    def test_an_expiry_before_the_renewed_time(self) -> None:
        self.taken["feed"][4]["timestamp"] = time(4)
        self.assert_rejected(RENEWED, "was renewed until 6")

    def test_a_renewal_that_arrives_after_the_deletion(self) -> None:
        self.taken["feed"].append(self.taken["feed"].pop(3))
        self.assert_rejected(RENEWED, "r is in another life")

    def test_a_lost_renewal_that_is_not_listed(self) -> None:
        self.final["lost"].clear()
        self.assert_rejected(RENEWED, "listed counts 0 times")

    def test_a_lost_renewal_of_an_acting_region(self) -> None:
        self.remove("suspend")
        self.assert_rejected(RENEWED, "listed counts 0 times")

    def test_a_rejected_bid_that_counts(self) -> None:
        self.taken["feed"].insert(4, write("late", "match/m"))
        self.assert_rejected(RENEWED, "late counts 1 times")

    def test_a_late_write_that_is_never_deleted(self) -> None:
        for source in ("feed", "all", "sql"):
            self.taken[source].append(write("x", "auction/a"))
            self.assert_rejected(COPIES, f"{source} in eu has auction/a")

    def test_a_snapshot_that_does_not_finish(self) -> None:
        self.remove("snapshot")
        self.assert_rejected(SNAPSHOTS, "of us did not finish")

    def test_a_snapshot_of_a_region_that_has_its_disk(self) -> None:
        self.final["snapshots"] = 1
        self.assert_rejected(SNAPSHOTS, "eu loaded 1 snapshots")

    def test_a_snapshot_without_an_erasure_proves_nothing(self) -> None:
        self.remove("erase")
        self.assertFalse(judge(self.entries)[SNAPSHOTS].passed)

    def test_an_erased_account_that_reappears(self) -> None:
        self.add("support", "read-account", {"account": "account/1"}, region="us", status=200)
        self.assert_rejected(ERASED, "us served the erased account/1")
        self.final["accounts"].append("account/1")
        self.assert_rejected(ERASED, "eu finally has")


if __name__ == "__main__":
    unittest.main()
