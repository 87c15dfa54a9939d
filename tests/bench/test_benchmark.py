"""The load generator reports what mock servers do to it, and the benchmark writes its table. No test limits a time.

usage: test_benchmark.py GLOBALSTATE LOAD [TEST]..."""
import contextlib
import itertools
import json
import os
import re
import socket
import struct
import subprocess
import sys
import tempfile
import threading
import time
import unittest

from benchmark_rows import ROWS
from benchmark_sides import RedisSide
from benchmark_table import FAILURES, compare, markers, summary, table

BEGIN, END = markers("small")
PROGRAM, LOAD = map(os.path.abspath, sys.argv[1:3])


def run_load(*arguments, patience=120):
    done = subprocess.run([LOAD, *map(str, arguments), "--patience", str(patience)], capture_output=True, text=True)
    assert done.returncode in (0, 1), done.stderr
    return {**json.loads(done.stdout), "status": done.returncode}


@contextlib.contextmanager
def mock(serve):
    """Calls serve(stream, number) on a thread for each connection; yields the port."""
    def connection(accepted, number):
        with contextlib.suppress(OSError, EOFError), accepted, accepted.makefile("rwb") as stream:
            serve(stream, number)

    def accept():
        with contextlib.suppress(OSError):
            for number in itertools.count():
                threading.Thread(target=connection, args=(listener.accept()[0], number), daemon=True).start()

    with socket.create_server(("127.0.0.1", 0)) as listener:
        thread = threading.Thread(target=accept)
        thread.start()
        try:
            yield listener.getsockname()[1]
        finally:
            listener.shutdown(socket.SHUT_RDWR)
            thread.join()


def read(stream, count):
    data = stream.read(count)
    if len(data) < count:
        raise EOFError
    return data


def read_head(stream):
    head = b""
    while not head.endswith(b"\r\n\r\n"):
        head += read(stream, 1)
    return head.decode()


def send(stream, data):
    """In two parts, so that the client can receive incomplete messages."""
    for part in (data[:len(data) // 2], data[len(data) // 2:]):
        stream.write(part)
        stream.flush()


def compact(value):
    return json.dumps(value, separators=(",", ":")).encode()


def state(path, version=1):
    return {"aggregateId": path.rpartition("/")[2], "version": version, "state": {"gold": 1}}


def http(respond):
    """respond(connection, request, path) returns (status, body), or None for no response. Request 0 is the warm-up."""
    def serve(stream, number):
        for request in itertools.count():
            head = read_head(stream)
            read(stream, sum(map(int, re.findall(r"Content-Length: (\d+)", head))))
            if response := respond(number, request, head.split()[1]):
                body = compact(response[1])
                send(stream, b"HTTP/1.1 %d X\r\ncontent-length: %d\r\n\r\n%s" % (response[0], len(body), body))
    return mock(serve)


def read_frame(stream):
    size = read(stream, 2)[1] & 127
    size = struct.unpack(">H", read(stream, 2))[0] if size == 126 else size
    mask = read(stream, 4)
    return json.loads(bytes(byte ^ mask[i % 4] for i, byte in enumerate(read(stream, size))))


def send_frame(stream, message):
    text = compact(message)
    send(stream, (bytes([0x81, len(text)]) if len(text) < 126 else struct.pack(">BBH", 0x81, 126, len(text))) + text)


def send_response(stream, request, status=200, version=1):
    send_frame(stream, {"response": {"id": request["id"], "status": status, "headers": {"ETag": "x" * 100},
                                     "body": state(request["path"], version)}})


def upgrade(stream):
    read_head(stream)
    send(stream, b"HTTP/1.1 101 Switching Protocols\r\n\r\n")


class LoadGenerator(unittest.TestCase):
    def expect(self, report, **expected):
        expected = {**dict.fromkeys(FAILURES, 0), **expected}
        self.assertEqual({name: report[name] for name in expected}, expected)

    def test_stall_delays_every_request_that_was_due(self):
        def respond(_, request, path):
            time.sleep(1 if request == 1 else 0)
            return 200, state(path)
        with http(respond) as port:
            report = run_load("http", port, "--clients", 1, "--rate", 100, "--seconds", 0.2)
        self.expect(report, requests=20, successes=20, status=0)
        self.assertGreaterEqual(report["p50Ms"], 800)  # Only one request was in flight during the stall.

    def test_each_period_has_the_latencies_of_its_own_responses(self):
        def respond(_, request, path):
            time.sleep(1 if request == 1 else 0)
            return 200, state(path)
        with http(respond) as port:
            report = run_load("http", port, "--clients", 1, "--rate", 100, "--seconds", 0.2, "--periods", 2)
        self.assertEqual(report["periodP99Ms"], [None, report["maxMs"]])

    def test_unanswered_clients_are_counted(self):
        with http(lambda _, request, path: (200, state(path)) if request == 0 else None) as port:
            report = run_load("http", port, "--clients", 3, "--rate", 300, "--requests", 30, patience=0.3)
        self.expect(report, requests=30, successes=0, unanswered=30, unansweredClients=3, p50Ms=None, status=1)

    def test_disconnected_client_counts_in_the_percentiles(self):
        def respond(number, request, path):
            if number == 0 and request == 3:
                raise EOFError
            return 200, state(path)
        with http(respond) as port:
            report = run_load("http", port, "--clients", 4, "--rate", 400, "--requests", 40)
        self.expect(report, successes=32, unanswered=8, disconnectedClients=1, p99Ms=None, status=1)
        self.assertIsNotNone(report["p50Ms"])

    def test_rejected_clients_are_counted(self):
        with socket.socket() as bound:  # It does not listen.
            bound.bind(("127.0.0.1", 0))
            report = run_load("http", bound.getsockname()[1], "--clients", 3, "--rate", 300, "--requests", 6)
        self.expect(report, rejectedClients=3, unanswered=6, status=1)
        with http(lambda *_: (503, {})) as port:
            self.expect(run_load("websocket", port, "--clients", 2, "--requests", 5), rejectedClients=2, unanswered=5)

    def test_error_status_or_wrong_content_is_no_success(self):
        def respond(_, request, path):
            return [(200, state(path)), (503, state(path)), (200, state(path + "1")), (200, {})][request % 4]
        with http(respond) as port:
            report = run_load("http", port, "--clients", 1, "--requests", 20)
        self.expect(report, successes=5, errors=15, p50Ms=None, status=1)

    def test_pipelined_responses_are_matched_by_id(self):
        def serve(stream, _):
            upgrade(stream)
            send_response(stream, read_frame(stream)["request"])
            while True:
                requests = [read_frame(stream)["request"] for _ in range(4)]
                for status, request in zip((200, 200, 429, 200), reversed(requests)):
                    send_response(stream, request, status)
        with mock(serve) as port:
            report = run_load("websocket", port, "--clients", 1, "--depth", 4, "--requests", 12, "--keyed")
        self.expect(report, successes=9, errors=3, status=1)

    def test_listener_must_be_notified_of_its_last_write(self):
        def notifying(last):
            def serve(stream, _):
                upgrade(stream)
                player = read_frame(stream)["subscribe"]["aggregates"][0]["id"]
                send_frame(stream, {"snapshot": {"id": "me", "items": [], "more": False}})
                for version in itertools.count():
                    send_response(stream, read_frame(stream)["request"], version=version)
                    if 0 < version <= last:
                        send_frame(stream, {"change": {"id": "me", **state(player, version)}})
            return mock(serve)
        arguments = ("--clients", 1, "--listen", "--requests", 3)
        with notifying(3) as port:
            self.expect(run_load("websocket", port, *arguments), successes=3, changes=3, status=0)
        with notifying(2) as port:
            # A loaded machine can also exhaust this patience earlier, which is a different failure.
            report = run_load("websocket", port, *arguments, patience=0.5)
        self.assertEqual(report["status"], 1)
        self.assertTrue(report["unnotifiedClients"] or report["unanswered"])

    def test_separate_listener_must_be_notified_of_every_write(self):
        def run(merged, patience):
            def serve(stream, _):
                upgrade(stream)
                read_frame(stream)
                send_frame(stream, {"snapshot": {"id": "me", "items": [], "more": False}})
                send_frame(stream, {"change": {"id": "me", **state("p0"), "merged": merged}})
                read(stream, 1)
            with mock(serve) as listener, http(lambda _, __, path: (200, state(path))) as port:
                return run_load("http", port, "--listener", listener, "--clients", 1, "--requests", 3, "--items", 9,
                                patience=patience)
        self.expect(run(3, 120), successes=3, changes=1, status=0)
        report = run(2, 0.5)
        self.assertTrue(report["unnotifiedClients"] or report["unanswered"])

    def test_redis_and_postgres_must_both_succeed(self):
        with contextlib.ExitStack() as stack:
            side = RedisSide(stack, history=True)
            arguments = (*side.target(), "--clients", 2, "--players", 1, "--requests", 10)
            self.expect(run_load(*arguments, "--writes", 0), errors=10)  # The player does not exist yet.
            self.expect(run_load(*arguments, "--fill"), successes=1)
            self.expect(run_load(*arguments, "--writes", 0), successes=10)
            self.expect(run_load(*arguments), successes=10)
            self.assertEqual((side.redis.run("HGET", "player:p0", "gold"), side.stored_writes()), ("11", 11))
            side.redis.run("HSET", "player:p0", "gold", "text")
            self.expect(run_load(*arguments), errors=10)
            side.redis.run("HSET", "player:p0", "gold", "1")
            side.postgres.query("ALTER TABLE history ADD CHECK (false) NOT VALID")
            self.expect(run_load(*arguments), errors=10)


def turn(per_second, **members):
    return {**dict.fromkeys(FAILURES, 0), "perSecond": per_second, "successes": 1000, "cpuSeconds": 0.02, "p50Ms": 1,
            "p99Ms": 9, "idleClientBytes": 2000, "diskBytes": 400000, **members}


class Table(unittest.TestCase):
    def line(self, name, turns, baseline=()):
        row = ROWS[name]
        results = {row.case: turns, row.baseline: list(baseline)}
        return table([row], results).splitlines()[2].split(" | ", 1)[1] + f" {compare(row, results)[1]} |"

    def test_medians_ratios_and_targets(self):
        redis = [turn(10000)] * 3
        self.assertEqual(self.line("writes", [turn(9000, cpuSeconds=0.08), turn(100), turn(6000)], redis),
                         "6,000/s | 40 µs | 10,000/s | 20 µs | 0.60 | ≥ 0.5: met |")
        self.assertIn("0.60 | ≥ 0.8: missed", self.line("reads", [turn(6000)], redis))
        self.assertIn("1.50 | CPU ≤ 1.3: missed", self.line("million", [turn(10000, cpuSeconds=0.03)], redis))
        self.assertEqual(self.line("disk", [turn(1)]), "400 bytes |  |  |  |  | ≤ 350: missed |")

    def test_failure_in_one_round_is_not_hidden_by_the_median(self):
        self.assertIn(": met", self.line("websocket-clients", [turn(1)] * 3))
        self.assertIn(": missed", self.line("websocket-clients", [turn(1, idleClientBytes=20000)]))
        self.assertEqual(self.line("websocket-clients", [turn(1), turn(1, p99Ms=None, unansweredClients=7), turn(1)]),
                         "p99 9.0 ms, 2.0 KB; 7 clients left waiting | 20 µs |  |  |  | < 25 ms, < 20 KB: missed |")

    def test_three_runs_give_the_median_of_each_number(self):
        runs = [f"| p99 of 8, 16 clients | {rate}/s | {ms} ms |\n" for rate, ms in
                (("980", "9.5"), ("12,000", "10.25"), ("1,100", "100.0"))]
        self.assertEqual(summary(runs), "| p99 of 8, 16 clients | 1,100/s | 10.25 ms |\n\n"
                                        "Each figure is the median of three runs.\n")
        self.assertEqual(summary(runs[:1]), runs[0])
        failed = runs[0] + "\nFailures: 7 error responses.\n"
        self.assertEqual(summary([runs[1], failed, runs[2]]), failed)
        with self.assertRaisesRegex(ValueError, "differ in more than their numbers"):
            summary([*runs[:2], runs[2].replace("100.0 ms", "unbounded")])

    def test_every_row_is_rendered(self):
        results = {case: [turn(4200)] for row in ROWS.values() for case in (row.case, row.baseline) if case}
        self.assertEqual([line.count("|") for line in table(list(ROWS.values()), results).splitlines()],
                         [7] * (len(ROWS) + 2))

    def test_run_replaces_only_the_text_between_the_markers(self):
        with tempfile.NamedTemporaryFile("w+", encoding="utf-8") as page:
            page.write(f"before\n{BEGIN}outdated\n{END}after\n")
            page.flush()
            done = subprocess.run([sys.executable, os.path.join(os.path.dirname(__file__), "benchmark.py"), "--program",
                                   PROGRAM, "--load", LOAD, "--rows", "writes", "--rounds", "1", "--seconds", "0.2",
                                   "--patience", "120", "--page", page.name], capture_output=True, text=True)
            page.seek(0)
            self.assertEqual(page.read(), f"before\n{BEGIN}{done.stdout[:-1]}{END}after\n", done.stderr)
        # On a loaded machine, the node may reject writes as overload; the table and the exit status must then agree.
        self.assertRegex(done.stdout, r"\| writes \| [\d,]+/s[^|]* \| \d+ µs \| [\d,]+/s \| \d+ µs \| [\d.]+ \|\n")
        self.assertEqual(done.returncode, int("error responses" in done.stdout), done.stderr)


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1] + sys.argv[3:], verbosity=2)
