"""Defines an action for each call, from the body of its function."""
import itertools
import unittest

from support.players import succeed

NUMBERS = itertools.count()
ACCEPT = "--[[ -- strict: accept ]] "  # for a mistake that is the subject of a test; it accepts the whole line
PRELUDE = ("local function set(path, value) return {op = 'set', path = path, value = value} end "
           "local function add(path, by) return {op = 'increment', path = path, by = by} end ")


def define(node, body, **members):
    """Returns the path of a new action, whose body begins in line 1. Without `args`, players may pass anything."""
    path = f"/actions/a{next(NUMBERS)}"
    accept = ACCEPT if members.get("players") and "args" not in members else ""
    succeed(node.call("PUT", path, {"source": f"{PRELUDE}function run(ctx, args) {accept}{body} end", **members}))
    return path


def history(node, aggregate):
    return succeed(node.call("GET", f"/events/{aggregate}")).json["events"]


class Case(unittest.TestCase):
    headers = None

    def run_body(self, body, args=None, query=""):
        return self.node.call("POST", define(self.node, body) + query, args or {}, self.headers)

    def result(self, *arguments, **options):
        return succeed(self.run_body(*arguments, **options)).json["result"]

    def assert_problem(self, response, code, words=""):
        self.assertEqual(response.json.get("code"), code, response)
        self.assertIn(words, response.json["detail"])
