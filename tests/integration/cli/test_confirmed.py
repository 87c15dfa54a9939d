"""A write does what its preview has displayed, or is rejected: `Preview-Tag`, and the commands that preview and write.

usage: test_confirmed.py GLOBALSTATE [TEST…]
"""
import http.client
import http.server
import os
import pathlib
import pty
import subprocess
import sys
import tempfile
import threading
import unittest

from support.backends import action, apply, revision_of, write_folder
from support.builders import assign, event, increment
from support.cluster import Cluster, clean_environment, wait_for
from support.forwarder import Network
from support.players import succeed

PROGRAM = sys.argv.pop(1)
EU, US, AP = "eu-west", "us-east", "ap-south"


def on_terminal(node, words, meanwhile, port=None):
    """Calls `meanwhile` while the command waits for its confirmation. Returns the status and the later output."""
    keyboard, terminal = pty.openpty()
    command = [PROGRAM, *words, "--url", f"http://127.0.0.1:{port or node.http_port}",
               "--token-file", node.cluster.token_file]
    with subprocess.Popen(command, stdin=terminal, stdout=terminal, stderr=terminal, env=clean_environment()) as child:
        os.close(terminal)
        output = b""
        try:
            while b"[y/N]" not in output:
                output += os.read(keyboard, 4096)
            meanwhile()
            os.write(keyboard, b"y\n")
            output = b""
            while part := os.read(keyboard, 4096):
                output += part
        except OSError:  # the command has ended
            pass
        finally:
            os.close(keyboard)
    return child.returncode, output.decode()


class OneRegion(unittest.TestCase):
    def setUp(self):
        self.node = self.enterContext(Cluster(PROGRAM, regions=[EU]))[EU]

    def write(self, name, *ops, kind="played"):
        return succeed(self.node.call("POST", "/events", event(name, *ops, eventType=kind))).json["eventId"]

    def intercept(self, request, meanwhile):
        """Returns the port of a proxy that calls `meanwhile` before it forwards the first such request."""
        port, pending = self.node.http_port, [meanwhile]

        class Proxy(http.server.BaseHTTPRequestHandler):
            def do_GET(self):
                body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
                if f"{self.command} {self.path}" == request and pending:
                    pending.pop()()
                connection = http.client.HTTPConnection("127.0.0.1", port)
                connection.request(self.command, self.path, body, dict(self.headers))
                response = connection.getresponse()
                self.send_response_only(response.status)
                for name, value in response.getheaders():
                    if name.lower() not in ("connection", "transfer-encoding"):
                        self.send_header(name, value)
                self.end_headers()
                self.wfile.write(response.read())
                connection.close()
            do_POST = do_PUT = do_GET

        server = self.enterContext(http.server.ThreadingHTTPServer(("127.0.0.1", 0), Proxy))
        threading.Thread(target=server.serve_forever, daemon=True).start()
        self.addCleanup(server.shutdown)
        return server.server_port

    def test_only_the_displayed_facts_count(self):
        for number, (later, status) in enumerate((
                (increment("/gold", 7), 200), (increment("/gold", -7), 200), (assign("/other", 1), 200),
                (increment("/gold", -120), 412), (increment("/box", -1), 412), (assign("/title", "duke"), 412))):
            for route in ("/rollback", "/state/hero/{}/rollback"):
                with self.subTest(later=later, route=route):
                    id = f"{number}-{len(route)}"
                    path = route.format(id)
                    self.write("hero/" + id, increment("/gold", 100), assign("/title", "page"))
                    body = {"events": [self.write("hero/" + id, increment("/gold", 50), increment("/box", 1),
                                                  assign("/title", "knight"))]}
                    headers = {"If-Match": self.node.call("POST", path + "?dryRun=true", body).headers["preview-tag"],
                               "Idempotency-Key": id, "Prefer": "retry"}
                    self.write("hero/" + id, later)
                    before = self.node.state("hero/" + id)
                    for _ in range(2):  # a retry gets the same result
                        response = self.node.call("POST", path, body, headers)
                        self.assertEqual({201: 200}.get(response.status, response.status), status, response)
                    self.assertEqual(self.node.state("hero/" + id)["gold"], before["gold"] - 50 * (status == 200))

    def test_rollback_command(self):
        words = ["rollback", "--since", "2020-01-01T00:00:00Z", "--reason", "r", "--event-type"]
        self.write("hero/a", increment("/box", 1), increment("/gold", 5), kind="first")
        status, output = on_terminal(self.node, [*words, "first"], lambda: self.write("hero/a", increment("/box", -1)))
        self.assertEqual((status, self.node.state("hero/a")), (1, {"box": 0, "gold": 5}))
        self.assertRegex(output, "(?s)/box: 0 -> -1.* on 1 aggregates.*preview is outdated")

        self.write("hero/b", increment("/gold", 10))
        self.write("hero/b", increment("/gold", 5), kind="second")
        status, output = on_terminal(self.node, [*words, "second"], lambda: self.write("hero/b", increment("/gold", 2)))
        self.assertEqual((status, self.node.state("hero/b")), (0, {"gold": 12}), output)

        self.write("hero/c", increment("/box", 1), kind="third")
        port = self.intercept("POST /rollback?consequences=false", lambda: self.write("hero/c", increment("/box", -1)))
        status, output = on_terminal(self.node, [*words, "third"], lambda: None, port)
        self.assertEqual((status, self.node.state("hero/c")), (1, {"box": 0}))
        self.assertIn("preview is outdated", output)

    def test_schema_apply(self):
        def files(number):
            return {"till.json": {"fields": {"/n": {"type": "counter", "max": number}}},
                    "actions/ring.lua": action(f"return {number}")}

        def put(path, body):
            return lambda: succeed(self.node.call("PUT", path, body))

        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()), "game")
        revision_of(apply(self.node, files(1)))
        for number, (meanwhile, status) in enumerate((
                (put("/schema/till", {"closed": True}), 1), (put("/actions/ring", {"source": action("return 0")}), 1),
                (lambda: apply(self.node, files(99)), 1), (lambda: apply(self.node, files(5)), 0),
                (lambda: self.write("till/a", increment("/n", 1)), 0)), start=2):
            write_folder(folder, files(number))
            url = f"http://127.0.0.1:{self.intercept('POST /revisions', meanwhile)}"
            done = self.node.cluster.run("schema", "apply", str(folder), "--url", url, "--token-file",
                                         self.node.cluster.token_file)
            self.assertEqual((done.returncode, "another change" in done.stderr), (status, status == 1), done)
            self.assertEqual(self.node.call("GET", "/schema/till").json == files(number)["till.json"], status == 0)


class LostWrites(unittest.TestCase):
    def test_a_write_that_was_previewed_as_rejected_is_not_repeated(self):
        network = Network()
        cluster = self.enterContext(Cluster(PROGRAM, network=network, GS_ACK_INTERVAL="200", GS_CLOSE_AFTER="1000"))
        lost, heir = cluster[AP], cluster[US]
        cluster.wait_linked()
        schema = {"writes": "home", "fields": {"/gold": {"type": "counter", "min": 0}}}
        succeed(lost.call("PUT", "/schema/hero", schema))
        wait_for("homes", lambda: lost.call("GET", "/state/hero/a/home").json.get("agreed"))

        def pay(node, id, by, key):
            succeed(node.call_linked("POST", "/events", event("hero/" + id, increment("/gold", by)),
                                     {"Idempotency-Key": key}))

        for id in "ab":
            pay(lost, id, 100, id)
        cluster.wait_converged()
        network.isolate(AP)
        pay(lost, "a", -60, "purchase")
        pay(lost, "b", 7, "prize")
        wait_for("the suspension", lambda: heir.call("POST", f"/peers/{AP}/suspend?stopped=true").status == 200, 120)
        pay(heir, "a", -90, "tax")
        network.heal()
        wait_for("the list", lambda: heir.call("GET", "/forks?allRegions=true").json["imports"]["refusedCount"] == 2,
                 120)
        status, output = on_terminal(heir, ["forks", "repeat"], lambda: pay(heir, "a", 500, "gift"))
        self.assertEqual((status, heir.state("hero/a")["gold"], heir.state("hero/b")["gold"]), (0, 510, 107), output)


if __name__ == "__main__":
    unittest.main()
