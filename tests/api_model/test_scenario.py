"""A scenario discards only the differences that an expiry explains, and never reports a wrong state as a timeout."""
import itertools, types, unittest

from outcomes import Difference
from scenario import Scenario
from support.http_client import Answer
from support.waits import wait_for_progress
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


if __name__ == "__main__":
    unittest.main()
