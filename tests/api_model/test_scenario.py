"""A scenario discards only the differences that an expiry explains, and never reports a wrong state as a timeout.
The invariants and the coverage check fail when they should."""
import itertools, types, unittest

import invariants
import rounds
from invariants import Intent
from outcomes import Difference
from predict import predict
from scenario import Scenario
from state import Interval, Period
from support.http_client import Answer
from support.waits import wait_for_progress
from usage import Usage
from world import KEYS, REGIONS


def new_scenario():
    """Its regions show a state for every aggregate, although the model has none."""
    return Scenario(types.SimpleNamespace(
        origins={region: region.encode() for region in REGIONS}, serials=itertools.count(1), stopped=None,
        call=lambda *_: Answer(200, {}, b'{"state": {"n": 2}}'),
        wait=lambda what, condition: wait_for_progress(what, condition, 0)))


def play(action, expiring):
    """Plays a step on the first aggregate, during which the aggregate `expiring` expires."""
    def step():
        scenario.world.expiries = lambda: [(types.SimpleNamespace(earliest=0), expiring, REGIONS[0])]
        action(scenario.session)

    scenario = new_scenario()
    scenario.attempt(step, involved=[KEYS[0]])
    return scenario


def raising(error):
    def action(_session):
        raise error
    return action


class Outcomes(unittest.TestCase):
    def test_the_expiry_of_the_aggregate_explains_a_difference(self):
        scenario = play(raising(Difference("state", "")), KEYS[0])
        self.assertIsNone(scenario.difference)
        self.assertIsNotNone(scenario.undetermined)

    def test_no_expiry_explains_a_closed_connection(self):
        self.assertEqual(play(raising(EOFError()), KEYS[0]).difference.kind, "a node closed a connection")

    def test_a_lasting_wrong_state_counts_while_another_aggregate_expires(self):
        difference = play(lambda session: session.settle("write", KEYS[0], REGIONS), KEYS[1]).difference
        self.assertEqual((difference.kind, difference.is_timeout), ("write: state", False))

    def test_an_expiry_counts_that_passes_while_another_scenario_prepares_a_join(self):
        def write(region, *ops):
            world.add(predict(world, region, {KEYS[0]: list(ops)}, Period(0)).event)

        def delay(_step):
            soon.earliest = soon.latest = 0

        first, second = new_scenario(), new_scenario()
        world, regions, soon = first.world, first.regions, Interval(2e10, 2e10)
        regions.groups, regions.drained, regions.join = (REGIONS[:1], REGIONS[1:]), None, lambda: None
        write("eu", {"op": "set", "path": "/n", "value": 1}, {"op": "expire", "when": Interval(3e10, 3e10)})
        world.regroup(regions.groups)
        write("us", {"op": "set", "path": "/n", "value": 2})
        write("eu", {"op": "expire", "when": soon})
        second.before_fault = delay
        first.after_fault = second.after_fault = lambda *_: None
        rounds.inject(regions, [first, second], {"do": "join"})
        self.assertEqual([world.state(KEYS[0], region).exists for region in REGIONS], [False, True, True])


class Invariants(unittest.TestCase):
    GRANT = Intent([(("gold",), {"op": "increment", "by": 5, "once": "daily"})])

    def judge(self, kind, check, right, wrong):
        check(right)
        self.assertRaisesRegex(Difference, kind, check, wrong)

    def test_an_untouched_field_stays(self):
        self.judge(invariants.UNTOUCHED, lambda after: invariants.check_untouched([self.GRANT], {"n": 1}, after),
                   {"n": 1, "gold": 5}, {"gold": 5})

    def test_a_save_restores_no_entry(self):
        save = Intent([], read={"mail": [1, 2]}, saved={"mail": [9, 2]})
        self.judge(invariants.RETURNED,
                   lambda after: invariants.check_saved_elements(save, ("mail",), {"mail": [1]}, after, False),
                   {"mail": [9]}, {"mail": [9, 2]})

    def test_only_a_concurrent_write_brings_an_element_back(self):
        add = Intent([(("items",), {"op": "add", "value": "ada"})])
        self.judge(invariants.RETURNED, lambda merged: invariants.check_deletions({"items": []}, [add], merged),
                   {"items": ["ada"]}, {"items": ["ada", "bob"]})

    def test_a_name_pays_once(self):
        self.judge(invariants.PAID_TWICE, lambda after: invariants.check_payments([self.GRANT] * 2, set(), {}, after),
                   {"gold": 5}, {"gold": 10})


class Coverage(unittest.TestCase):
    def test_a_new_route_or_operation_is_reported_until_it_is_used(self):
        route = {"operationId": "", "tags": [], "parameters": []}
        usage = Usage({
            "paths": {"/state/{type}/{id}/entries": {"get": route},
                      "/mail/{id}": {"post": {**route, "x-scope": "state:write"}}},
            "components": {"schemas": {"FieldType": {"enum": []}, "Swap": {"properties": {"op": {}}},
                                       "Op": {"discriminator": {"mapping": {"swap": "#/components/schemas/Swap"}}}}}})
        self.assertEqual(usage.unused(), ["POST /mail/{id}", "op swap op"])
        usage.note("POST", "/mail/7", {"ops": [{"op": "swap"}]})
        self.assertEqual(usage.unused(), [])


if __name__ == "__main__":
    unittest.main()
