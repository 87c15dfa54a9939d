"""`globalstate status` compares origins by id, because regions rename an incarnation at different times.

usage: test_status_origins.py GLOBALSTATE
"""
import contextlib
import http.server
import json
import subprocess
import sys
import threading
import unittest

PROGRAM = sys.argv.pop(1)
EU, EU_EARLIER, US = "e1" * 16, "e0" * 16, "a5" * 16


@contextlib.contextmanager
def region(*answers):
    """The URL of a node that gives these answers to GET /cluster in turn, and then repeats the last one."""
    left = list(answers)

    class Handler(http.server.BaseHTTPRequestHandler):
        def do_GET(self):
            answer = {} if self.path != "/cluster" else left.pop(0) if len(left) > 1 else left[0]
            body = json.dumps(answer).encode()
            self.send_response(200)
            self.send_header("Content-Length", str(len(body)))
            self.end_headers()
            self.wfile.write(body)

        def log_message(self, *_):
            pass

    with http.server.HTTPServer(("127.0.0.1", 0), Handler) as server:
        threading.Thread(target=server.serve_forever, args=(0.02,), daemon=True).start()
        try:
            yield f"http://127.0.0.1:{server.server_port}"
        finally:
            server.shutdown()


def eu(vector, origins=None, closed=()):
    return {"region": "eu", "vector": vector, "origins": origins or {"eu": EU, "us": US}, "closed": closed, "peers": []}


def us(vector, origins=None):
    return {**eu(vector, origins), "region": "us"}


class StatusOrigins(unittest.TestCase):
    def lacking(self, *regions, wait=0):
        """Each region is a list of answers. The result is a set of (region, of, events)."""
        with contextlib.ExitStack() as stack:
            urls = [word for answers in regions for word in ("--url", stack.enter_context(region(*answers)))]
            done = subprocess.run([PROGRAM, "status", "--json", "--wait", str(wait), *urls], capture_output=True,
                                  text=True, timeout=100, check=False)
        lacking = {(lack["region"], lack["of"], lack["events"]) for lack in json.loads(done.stdout)["lacking"]}
        self.assertEqual(done.returncode, 1 if lacking else 0, done)
        return lacking

    def check(self, one, other, *expected):
        self.assertEqual(self.lacking([one], [other]), set(expected))
        self.assertEqual(self.lacking([other], [one]), set(expected))

    def test_same_incarnations(self):
        self.check(eu({"eu": 2, "us": 1}), us({"eu": 2, "us": 1}))
        self.check(eu({"eu": 5, "us": 1}), us({"eu": 2, "us": 3}), ("us", "eu", 3), ("eu", "us", 2))

    def test_a_peer_that_is_down_can_have_unknown_events(self):
        def seen(drains=(), **peer):
            return self.lacking([{**eu({"eu": 2}), "drains": drains,
                                  "peers": [{"region": "us", "vector": {"eu": 2}, **peer}]}])

        for state in ("suspect", "dead", "left"):
            self.assertEqual(seen(state=state), {("us", None, 0)})
        for harmless in ({"state": "alive"}, {"state": "dead", "suspended": True}, {"state": "dead", "retired": True},
                         {"state": "left", "drains": [{"region": "us"}]}):
            self.assertEqual(seen(**harmless), set())

    def test_new_incarnation(self):
        origins = {"eu": EU, "eu~e0e0": EU_EARLIER}
        new = eu({"eu": 2, "eu~e0e0": 7}, origins)
        self.check(new, us({"eu": 2, "eu~e0e0": 7}, origins))
        self.check(new, us({"eu": 7}, {"eu": EU_EARLIER}), ("us", "eu", 2))

    def test_closed_incarnation(self):
        self.check(eu({"eu": 2}, closed=[EU_EARLIER]), us({"eu": 2, "eu~e0e0": 7}, {"eu": EU, "eu~e0e0": EU_EARLIER}))

    def test_a_response_may_be_larger_and_deeper_than_a_value(self):
        extras = {"large": [0] * 300_000, "deep": json.loads("[" * 20 + "]" * 20)}
        self.check({**eu({"eu": 5}), **extras}, us({"eu": 2}), ("us", "eu", 3))

    def test_first_events_arrive_while_it_waits(self):
        answers = [eu({"eu": 2}, {"eu": EU}), eu({"eu": 2, "us": 1})]
        self.assertEqual(self.lacking(answers, [us({"eu": 2, "us": 1})], wait=60), set())


if __name__ == "__main__":
    unittest.main()
