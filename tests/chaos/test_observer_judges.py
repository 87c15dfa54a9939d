"""Each judge of the observers accepts a correct history, and fails when that history is corrupted or empty."""
import copy
import unittest
from typing import Any

from history import OK, REJECTED, Entry
from observer_judges import JUDGES, judge
from support.builders import Json, assign, increment, op

PAID, VOID, FINAL, COPIES = JUDGES


def event(id: str, aggregate: str, *ops: Json, kind: str = "state.patch") -> Json:
    type, name = aggregate.split("/")
    return {"eventId": id, "aggregateType": type, "aggregateId": name, "eventType": kind, "ops": list(ops),
            "timestamp": "1970-01-01T00:00:00.000Z"}


class Judges(unittest.TestCase):
    def setUp(self) -> None:
        """The match m is renewed before a void expiry arrives. The auction a expires with one bid."""
        self.entries: list[Entry] = []
        for name, operation, aggregate in (("i", "invest", "player/p"), ("lost", "buy", "player/p"),
                                           ("m", "keep", "match/m"), ("a", "open", "auction/a"),
                                           ("b", "bid", "auction/a")):
            self.add("game", operation, {"write": name, "aggregate": aggregate, "safe": name == "i"}, attempts=[""])
        self.add("game", "bid", {"write": "late", "aggregate": "auction/a"}, outcome=REJECTED, attempts=[""])
        paid = [event(name, "player/p", increment(f"/receipts/{name}")) for name in ("i", "i-timer")]
        self.lost = event("lost", "player/p", increment("/receipts/lost"))
        self.void = event("void", "match/m", kind="gs.expired")
        self.renewal = event("m", "match/m", assign("/title", "m"), op("expire", at="1970-01-01T00:01:00.000Z"))
        expiry = event("end", "auction/a", op("unset", ""), kind="gs.expired")
        events = [*paid, self.renewal, event("a", "auction/a", increment("/receipts/a")), expiry]
        self.add("feed", "receive", events=[self.lost])
        self.add("feed", "reset")
        self.taken = {client: self.add(client, "receive", events=copy.deepcopy(each))["events"] for client, each in (
            ("feed", [*events, self.void]), ("all", events + paid), ("own", paid), ("expiries", [expiry]),
            ("lots", events[2:]), ("sql", events))}
        self.final = self.add("expiries", "read-final", aggregate="auction/a", final=True,
                              state={"receipts": {"a": 1, "b": 1}})
        self.states = self.add("administrator", "read-all", states={
            "player/p": {"receipts": {"i": 1, "i-timer": 1}}, "match/m": {"title": "m"}})["states"]

    def add(self, client: str, operation: str, arguments: Any = None, **result: Any) -> Json:
        second = len(self.entries)
        self.entries.append(Entry(client, "eu", operation, arguments or {}, second, second + 0.5,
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
        self.taken["own"].pop()
        self.assert_rejected(PAID, "acted 0 times for i-timer,")

    def test_the_loss_of_a_call_that_two_regions_stored(self) -> None:
        del self.states["player/p"]["receipts"]["i"]
        self.assert_rejected(PAID, "i counts 0 times")
        self.assert_rejected(PAID, "the timer of i ran 1 times")

    def test_a_void_expiry(self) -> None:
        self.taken["expiries"].append(self.void)
        self.assert_rejected(VOID, "void expiry void")

    def test_an_expiry_is_void_only_after_the_renewal_has_arrived(self) -> None:
        first = Entry("all", "eu", "receive", {}, -2, -1, {"outcome": OK, "events": [self.void]})
        self.entries.append(first)
        self.assertTrue(judge(self.entries)[VOID].passed)
        first.result["events"].append(self.renewal)
        self.assert_rejected(VOID, "void expiry void")

    def test_a_second_report_of_a_true_expiry_is_not_void(self) -> None:
        true = {**self.void, "eventId": "true", "timestamp": "1970-01-01T00:01:00.000Z"}
        self.entries.append(Entry("all", "eu", "receive", {}, 61, 62, {"outcome": OK, "events": [true, self.void]}))
        self.assertTrue(judge(self.entries)[VOID].passed)

    def test_a_history_without_a_void_expiry_proves_nothing(self) -> None:
        self.taken["feed"].pop()
        self.assertFalse(judge(self.entries)[VOID].passed)

    def test_a_wrong_final_state(self) -> None:
        for receipts in ({"a": 1}, {"a": 1, "b": 2}, {"a": 1, "b": 1, "late": 1}):
            self.final["state"]["receipts"] = receipts
            self.assert_rejected(FINAL, "the accepted writes are")

    def test_a_confirmed_expiry_without_a_final_state(self) -> None:
        del self.final["state"], self.final["final"]
        self.assert_rejected(FINAL, "the accepted writes are")

    def test_a_true_expiry_that_is_withheld(self) -> None:
        self.taken["expiries"].clear()
        self.assert_rejected(FINAL, "missed auction/a")

    def test_a_final_expiry_of_an_aggregate_that_exists(self) -> None:
        self.final["aggregate"] = "match/m"
        self.assert_rejected(FINAL, "match/m exists")
        self.assert_rejected(FINAL, "no final state of auction/a")

    def test_a_deletion_that_did_not_happen(self) -> None:
        self.taken["feed"][-1]["ops"].append(op("unset", ""))
        self.assert_rejected(COPIES, "feed in eu has match/m as None")
        self.add("feed", "receive", events=[event("revival", "match/m", assign("", {"title": "m"}))])
        self.assertTrue(judge(self.entries)[COPIES].passed)

    def test_a_late_write_that_is_never_deleted(self) -> None:
        for source in ("feed", "all", "lots", "sql"):
            self.taken[source].append(event("b", "auction/a", increment("/receipts/b")))
            self.assert_rejected(COPIES, f"{source} in eu has auction/a")


if __name__ == "__main__":
    unittest.main()
