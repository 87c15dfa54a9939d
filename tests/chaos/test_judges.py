"""Each judge accepts a correct history, and fails when that history is corrupted or empty."""
import contextlib, io, itertools, math, random, unittest

import faults
import linearizability
import report
from game import ACCOUNTS, GOLD, STOCK
from history import OK, REJECTED, UNKNOWN, Entry
from judges import JUDGES, judge
from linearizability import Access

REGIONS = ("eu", "us")
ONCE, CONSERVED, BOUNDS, SOLD, LINEAR, TOKENS, STREAMS, QUEUES, EQUAL, RESPONSES = JUDGES


class Judges(unittest.TestCase):
    def setUp(self):
        """A correct history. Operation N lasts from second N to N + 0.5."""
        self.entries = []
        self.write(1, "trade", {"from": "0", "to": "1", "gold": 30})
        self.write(2, "trade", {"from": "0", "to": "2", "gold": 5}, UNKNOWN)  # applied
        self.write(3, "trade", {"from": "0", "to": "3", "gold": 7}, UNKNOWN)  # not applied
        self.write(4, "spend", {"shop": "0", "amount": STOCK})
        self.write(5, "spend", {"shop": "0", "amount": 1}, REJECTED, status=409, code="insufficient_rights")
        self.write(6, "buy", {"item": "0"})
        self.write(7, "buy", {"item": "0"}, UNKNOWN)  # not applied
        self.write(8, "write-cell", {"cell": "c", "value": "old"})
        self.write(9, "write-cell", {"cell": "c", "value": "new"})
        self.write(10, "write-trail", {"step": 10})
        balances = [GOLD - 35, GOLD + 30, GOLD + 5] + [GOLD] * (len(ACCOUNTS) - 3)
        self.audit = self.add(11, "audit", {}, value=list(balances))
        self.stock = self.add(12, "read-stock", {"shop": "0"}, value=0)
        self.cell = self.add(13, "read-cell", {"cell": "c"}, value="new", process="a")
        self.trail = self.add(14, "read-trail", {"step": 10}, region="us", value=10)
        applied = [f"ada-{number}" for number in (1, 2, 4, 6, 8, 9, 10)]
        self.states = {}
        for region in REGIONS:
            self.heard = self.add(15, "listen", {}, region, writes=list(applied))["writes"]
            self.taken = self.add(16, "take", {}, region, writes=list(applied))["writes"]
            self.done = self.add(17, "done", {"writes": list(applied)}, region)
            self.states[region] = self.add(90, "read-all", {}, region, states={
                **{f"account/{name}": {"gold": gold} for name, gold in zip(ACCOUNTS, balances)},
                "shop/0": {"stock": 0}, "item/0": {"owner": "ada"}, "receipt/0": dict.fromkeys(applied, 1)})["states"]

    def add(self, second, operation, arguments, region="eu", **result):
        result = {"outcome": OK, "status": 200, **result}
        self.entries.append(Entry("ada", region, operation, arguments, second, second + 0.5, result))
        return result

    def write(self, second, operation, arguments, outcome=OK, **result):
        self.add(second, operation, {"write": f"ada-{second}", **arguments},
                 **{"outcome": outcome, "process": "a", "sent": second, "replayed": False, **result})

    def everywhere(self, aggregate, **fields):
        for states in self.states.values():
            states[aggregate].update(fields)

    def fails(self, name, text):
        verdict = judge(self.entries)[name]
        self.assertFalse(verdict.passed)
        self.assertIn(text, "\n".join(verdict.violations))
        return verdict

    def passes(self, name):
        verdict = judge(self.entries)[name]
        self.assertTrue(verdict.passed, (name, verdict))
        return verdict

    def test_a_correct_history(self):
        for name in JUDGES:
            self.passes(name)

    def test_a_history_without_cases(self):
        self.assertEqual([name for name, verdict in judge([]).items() if verdict.passed], [])
        idle = [entry for entry in self.entries if not entry.write and entry.operation != "read-cell"]
        self.assertEqual([name for name in (CONSERVED, BOUNDS, SOLD, LINEAR) if judge(idle)[name].cases], [])

    def test_a_restored_region_that_serves_too_early(self):
        self.add(20, "read-marks", {"marks": ["us-1"]}, outcome=REJECTED, status=503, value=[])
        read = self.add(21, "read-marks", {"marks": ["us-1"]}, value=["us-1"])
        self.passes(TOKENS)
        read["value"] = []
        self.fails(TOKENS, "before it had caught up")

    def test_a_lost_write(self):
        del self.states["us"]["receipt/0"]["ada-1"]
        self.assertEqual(self.fails(ONCE, "ada-1 was lost").counts, {"lost": 1})

    def test_doubled_writes(self):
        self.everywhere("receipt/0", **{"ada-1": 2, "ada-3": 2})
        self.assertEqual(self.fails(ONCE, "ada-3 was doubled").counts, {"doubled": 2})

    def test_a_rejected_write_that_is_applied(self):
        self.everywhere("receipt/0", **{"ada-5": 1})
        self.fails(ONCE, "ada-5 was applied although rejected")
        self.fails(BOUNDS, f"sold {STOCK + 1} of {STOCK}")

    def test_half_a_trade_in_an_audit(self):
        self.audit["value"][1] -= 30
        self.fails(CONSERVED, "read the balances")

    def test_a_trade_without_a_receipt(self):
        self.everywhere("account/0", gold=GOLD - 42)
        self.everywhere("account/3", gold=GOLD + 7)
        self.fails(CONSERVED, "has the balances")

    def test_negative_values(self):
        self.stock["value"] = self.audit["value"][0] = -1
        self.everywhere("account/0", gold=-1)
        for text in ("read [-1] at", "read [-1, ", "account 0 has -1 gold"):
            self.fails(BOUNDS, text)

    def test_an_oversold_shop(self):
        self.write(20, "spend", {"shop": "0", "amount": 1})
        self.everywhere("shop/0", stock=-1)
        self.fails(BOUNDS, "and has -1")

    def test_an_unknown_purchase_that_is_applied_too(self):
        self.everywhere("receipt/0", **{"ada-7": 1})
        self.fails(SOLD, "['ada-6', 'ada-7']")

    def test_the_wrong_owner(self):
        self.states["us"]["item/0"]["owner"] = "bob"
        self.fails(SOLD, "bob")

    def test_a_stale_read(self):
        self.cell["value"] = "old"
        self.fails(LINEAR, "although new had replaced")

    def test_a_read_of_a_rejected_write(self):
        self.write(12, "write-cell", {"cell": "c", "value": "rejected"}, REJECTED)
        self.cell["value"] = "rejected"
        self.fails(LINEAR, "had not been written")

    def test_an_unknown_write_takes_effect_late_but_once(self):
        self.write(0, "write-cell", {"cell": "c", "value": "late"}, UNKNOWN)
        self.add(20, "read-cell", {"cell": "c"}, value="late")
        self.passes(LINEAR)
        self.add(21, "read-cell", {"cell": "c"}, value="new")
        self.fails(LINEAR, "cell c")

    def test_only_a_replaced_process_may_return_stale_values(self):
        self.write(20, "write-cell", {"cell": "c", "value": "newest"}, process="b")
        read = self.add(21, "read-cell", {"cell": "c"}, value="new", process="a")
        self.write(22, "write-trail", {"step": 22}, process="b")
        self.assertEqual(list(self.passes(LINEAR).counts.values()), [1])
        read["value"] = "invented"
        self.fails(LINEAR, "had not been written")
        read.update(value="new", process="b")
        self.fails(LINEAR, "although newest had replaced")

    def test_reads_around_a_takeover_are_not_exempt(self):
        self.write(22, "write-trail", {"step": 22}, process="b")
        for process in "ab":
            self.cell.update(value="old", process=process)
            self.fails(LINEAR, "although new had replaced")

    def test_an_ignored_token(self):
        for value in (9, None):
            self.trail["value"] = value
            self.fails(TOKENS, "with the token of step 10")

    def test_a_gap_in_a_stream(self):
        self.heard.remove("ada-2")
        self.fails(STREAMS, "never received ada-2")

    def test_a_stream_out_of_order(self):
        self.heard.append("ada-1")
        self.passes(STREAMS)
        del self.heard[0]
        self.fails(STREAMS, "received ada-1 after a later write")

    def test_a_reset_stream(self):
        self.add(20, "listen", {}, writes=[], reset="history_gone")
        self.fails(STREAMS, "was reset")

    def test_a_delivered_write_that_disappears(self):
        self.heard.append("ada-3")
        self.taken.append("ada-3")
        for name in (STREAMS, QUEUES):
            self.fails(name, "ada-3, which is not in the final state")

    def test_an_event_that_no_worker_receives(self):
        self.taken.remove("ada-4")
        self.fails(QUEUES, "never received ada-4")

    def test_a_redelivery_after_an_acknowledgment(self):
        self.add(20, "take", {}, "us", writes=["ada-4"])
        self.fails(QUEUES, "after acknowledging it")
        self.done["outcome"] = UNKNOWN
        self.passes(QUEUES)

    def test_regions_that_differ(self):
        self.states["us"]["cell/c"] = {"value": "new"}
        self.fails(EQUAL, "cell/c differs")

    def test_a_region_without_a_final_state(self):
        self.entries.pop()
        self.fails(EQUAL, "'us': None")

    def test_unexpected_responses(self):
        for status, code in ((500, None), (409, "idempotency_key_reused")):
            self.done.update(status=status, code=code)
            self.fails(RESPONSES, f"returned {status}")

    def test_the_report(self):
        def printed(problems):
            with contextlib.redirect_stdout(io.StringIO()) as output:
                status = report.print_report(self.entries, [faults.Injected("kill", "eu", 2)], judge(self.entries),
                                             problems)
            return status, output.getvalue()
        self.assertEqual((printed([])[0], printed(["a crash"])[0]), (0, 1))
        self.assertIn("longest pause of writes: 3.0 s (eu, kill)", printed([])[1])
        del self.states["us"]["receipt/0"]["ada-1"]
        self.assertEqual(printed([])[0], 1)
        self.assertIn("6 acknowledged, 1 lost, 0 doubled", printed([])[1])


class Linearizability(unittest.TestCase):
    @staticmethod
    def has_an_order(writes, reads):
        for order in itertools.permutations([(True, write) for write in writes] + [(False, read) for read in reads]):
            value, moment = None, -math.inf
            for is_write, access in order:
                value, moment = access.value if is_write else value, max(moment, access.start)
                if access.end < moment or access.value != value:
                    break
            else:
                return True
        return False

    def test_agreement_with_an_exhaustive_search(self):
        generator, results = random.Random(1), []

        def access(value, may_be_unknown):
            start = generator.uniform(0, 6)
            is_unknown = may_be_unknown and generator.random() < 0.2
            return Access(value, start, math.inf if is_unknown else start + generator.uniform(0, 3))
        for _ in range(1000):
            writes = [access(value, True) for value in "xyz"]
            reads = [access(generator.choice([None, "x", "y", "z"]), False) for _ in range(3)]
            results.append(self.has_an_order(writes, reads))
            self.assertEqual(not list(linearizability.violations(writes, reads)), results[-1], (writes, reads))
        self.assertEqual(set(results), {True, False})


class Drawing(unittest.TestCase):
    def test_a_seed_determines_the_faults_and_includes_every_kind(self):
        def drawn(seed, has_patroni):
            return list(itertools.islice(faults.draw(seed, "eu", has_patroni, faults.KINDS), len(faults.KINDS)))
        self.assertEqual(drawn(1, True), drawn(1, True))
        self.assertNotEqual(drawn(1, True), drawn(2, True))
        self.assertEqual(set(drawn(1, True) + drawn(1, False)), set(faults.KINDS))


if __name__ == "__main__":
    unittest.main()
