"""Public state: read without a token, kept by caches in front, and never older there than its schema allows.

A mock of a cache hears what the node tells it; then a real Varnish runs with deploy/varnish.vcl, and the node's calls
to it go through the mock, which can lose them.

usage: test_edge.py GLOBALSTATE
"""
import http.server
import json
import os
import pathlib
import subprocess
import sys
import tempfile
import threading
import time
import unittest

from support.cluster import REGIONS, Client, Cluster, wait_for
from support.ports import free_port
from support.waits import in_time, within

PROGRAM = sys.argv.pop(1)
VCL = pathlib.Path(__file__).parents[3] / "deploy" / "varnish.vcl"
EU, US, _ = REGIONS
AGE = 4
NEWS = {"public": {"maxAgeSeconds": AGE}}
# An answer is as old as the moment at which the node wrote it, and a busy machine needs time to bring it over.
ON_THE_WAY = 1


def call(port, *args, **options):
    client = Client(port, bearer="-")
    try:
        return client.call(*args, **options)
    finally:
        client.close()


class Cache:
    """Stands where GS_PURGE_URL leads. `refuse`: answers 503; `forward`: a port that hears the same, or None."""

    def __init__(self):
        self.port, self.refuse, self.forward, self.calls = free_port(), False, None, []
        self.retry_after = None
        cache = self

        class Handler(http.server.BaseHTTPRequestHandler):
            def do_POST(self):
                body = self.rfile.read(int(self.headers["Content-Length"]))
                cache.calls.append((time.monotonic(), json.loads(body), self.headers, self.path))
                status = 503 if cache.refuse else 200
                if cache.forward is not None and not cache.refuse:
                    status = call(cache.forward, "POST", "/purge", body, {
                        "Surrogate-Key": self.headers["Surrogate-Key"]}).status
                self.send_response(status)
                if cache.retry_after is not None:
                    self.send_header("Retry-After", cache.retry_after)
                self.send_header("Content-Length", "0")
                self.end_headers()

            def log_message(self, *_):
                pass

        self.server = http.server.ThreadingHTTPServer(("127.0.0.1", self.port), Handler)
        threading.Thread(target=self.server.serve_forever, daemon=True).start()
        self.url = f"http://127.0.0.1:{self.port}/purge"

    def keys(self):
        return [key for call in self.calls for key in call[1]["keys"]]

    def close(self):
        self.server.shutdown()
        self.server.server_close()


class Varnish:
    """A real one, in a folder of its own, with the operator's example."""

    def __init__(self, node_port):
        self.directory = tempfile.TemporaryDirectory(prefix="gs-varnish-")
        self.port, self.purge_port = free_port(), free_port()
        text = VCL.read_text(encoding="utf-8")
        assert text.count('"8087"') == 1
        vcl = pathlib.Path(self.directory.name, "edge.vcl")
        vcl.write_text(text.replace('"8087"', f'"{node_port}"'), encoding="utf-8")
        os.chmod(self.directory.name, 0o755)
        self.process = subprocess.Popen(
            ["varnishd", "-F", "-j", "none", "-f", vcl, "-n", os.path.join(self.directory.name, "work"), "-T", "none",
             "-a", f"127.0.0.1:{self.port}", "-a", f"purge=127.0.0.1:{self.purge_port}",
             "-s", "malloc,32m", "-p", "thread_pool_min=10"],
            env={**os.environ, "PATH": os.environ["PATH"] + ":/usr/sbin"}, stdin=subprocess.DEVNULL,
            stdout=subprocess.DEVNULL, stderr=subprocess.PIPE)
        wait_for("Varnish answers", self.answers)

    def answers(self):
        assert self.process.poll() is None, self.process.stderr.read()
        try:
            return call(self.port, "GET", "/").status == 404
        except OSError:
            return False

    def close(self):
        self.process.terminate()
        self.process.wait(15)
        self.process.stderr.close()
        self.directory.cleanup()


class Readers:
    """Players that ask a cache for one aggregate, again and again, each with headers of its own."""

    def __init__(self, port, path, count=4):
        self.port, self.path, self.seen, self.stopping = port, path, [], False
        self.threads = [threading.Thread(target=self.run, args=(number,)) for number in range(count)]
        for thread in self.threads:
            thread.start()

    def run(self, number):
        client = Client(self.port, bearer=f"player-{number}")
        while not self.stopping:
            asked = time.monotonic()
            answer = client.call("GET", self.path, headers={"Cookie": f"player={number}"})
            hit = len(answer.headers["x-varnish"].split()) == 2
            self.seen.append((asked, answer.status, answer.json["state"]["number"], hit))
            time.sleep(0.002)
        client.close()

    def close(self):
        self.stopping = True
        for thread in self.threads:
            thread.join()


def write_numbers(node, path, seconds):
    """When each number was answered."""
    written, end = [], time.monotonic() + seconds
    while time.monotonic() < end:
        assert node.call("PUT", path, {"number": len(written)}).status in (200, 201)
        written.append(time.monotonic())
        time.sleep(0.1)
    return written


def greatest_age(written, seen):
    """How long ago the oldest answer was the present state."""
    return max((asked - written[number + 1] for asked, _, number, _ in seen
                if number + 1 < len(written) and written[number + 1] < asked), default=0)


class Edge(unittest.TestCase):
    def setUp(self):
        self.cache = Cache()
        self.addCleanup(self.cache.close)

    def open(self, **options):
        cluster = Cluster(PROGRAM, GS_PURGE_URL=self.cache.url, **options)
        self.addCleanup(cluster.close)
        return cluster

    def test_what_anybody_may_read(self):
        with self.open(regions=[EU], GS_CORS_ORIGINS="https://play.example") as cluster:
            node = cluster[EU]
            self.assertEqual(node.call("PUT", "/state/news/today", {"title": "Open"}).status, 201)
            unknown = node.call("GET", "/public/news/today", bearer="")
            self.assertEqual(unknown.status, 404)
            self.assertEqual(node.call("PUT", "/schema/news", NEWS).status, 200)
            first = node.call("GET", "/public/news/today", bearer="")
            self.assertEqual({name: value for name, value in first.json.items() if name != "updatedAt"}, {
                "aggregateType": "news", "aggregateId": "today", "state": {"title": "Open"}})
            self.assertEqual(first.headers["cache-control"],
                             "public, s-maxage=3, stale-while-revalidate=1, max-age=0, must-revalidate")
            self.assertEqual([first.headers[name] for name in ("cdn-cache-control", "cache-tag")],
                             ["max-age=3, stale-while-revalidate=1", "news,news/today"])
            self.assertEqual(first.headers["access-control-allow-origin"], "*")
            self.assertEqual(first.headers["surrogate-key"], "news news/today")
            other = node.call("GET", "/public/news/today", headers={
                "Origin": "https://play.example", "X-Request-Id": "mine", "Causal-Wait": "1"})
            for answer in (first, other):
                del answer.headers["date"]
            self.assertEqual((other.headers, other.body), (first.headers, first.body))
            tag = {"If-None-Match": "W/" + first.headers["etag"]}
            same = node.call("GET", "/public/news/today", headers=tag, bearer="")
            self.assertEqual((same.status, same.body, same.headers["cache-control"]),
                             (304, b"", first.headers["cache-control"]))
            head = node.call("HEAD", "/public/news/today", bearer="")
            self.assertEqual((head.status, head.headers["etag"], head.headers["content-length"]),
                             (200, first.headers["etag"], str(len(first.body))))
            for path in ("news/tomorrow", "player/ada", "gs.schema/news", "news/" + "x" * 500, "news/a%20b"):
                answer = node.call("GET", "/public/" + path, bearer="")
                self.assertEqual((answer.status, {**answer.json, "requestId": ""}),
                                 (404, {**unknown.json, "requestId": ""}), path)
            self.assertEqual(node.call("PUT", "/state/news/today", {"title": "Closed"}).status, 200)
            self.assertEqual(node.call("GET", "/public/news/today", headers=tag, bearer="").status, 200)
            for public in ({}, {"maxAgeSeconds": 0}, {"maxAgeSeconds": 86401}, {"maxAgeSeconds": 1, "x": 1}, True):
                self.assertEqual(node.call("PUT", "/schema/news", {"public": public}).status, 400, public)
            node.kill()
            node.start()
            self.assertEqual(node.call("GET", "/public/news/today", bearer="").json["state"], {"title": "Closed"})
            self.assertEqual(node.call("DELETE", "/schema/news").status, 204)
            self.assertEqual(node.call("GET", "/public/news/today", bearer="").status, 404)

    def test_a_bad_address_stops_the_start(self):
        with self.open(regions=[EU], start=False) as cluster:
            for url in ("cache.example", "ftp://127.0.0.1/", "http://", "localhost:80/purge"):
                cluster[EU].extra["GS_PURGE_URL"] = url
                cluster[EU].start(wait=False)
                self.assertEqual(cluster[EU].wait(), 2, url)
                line = json.loads(cluster[EU].log().splitlines()[-1])
                self.assertIn("GS_PURGE_URL: ", line["message"])

    def test_a_cache_is_told_of_changes(self):
        with self.open(regions=[EU, US]) as cluster:
            cluster.wait_linked()
            for region in (EU, US):
                self.assertEqual(cluster[region].call("PUT", "/state/player/ada", {"n": 1}).status // 100, 2)
            self.assertEqual(cluster[EU].call("PUT", "/schema/news", NEWS).status, 200)
            wait_for("the other region has the schema", lambda: cluster[US].call("GET", "/schema/news").status == 200)
            self.assertEqual(self.cache.keys(), [])
            events = [{"aggregateType": "news", "aggregateId": id, "eventType": "x", "ops": [
                {"op": "increment", "path": "/n", "by": 1}]} for id in ("a", "b") * 50]
            self.assertEqual(cluster[EU].call("POST", "/events", {"events": events}).status, 201)
            wait_for("both regions tell", lambda: min(map(self.cache.keys().count, ("news/a", "news/b"))) >= 2)
            wait_for("and repeat it", lambda: min(map(self.cache.keys().count, ("news/a", "news/b"))) >= 4)
            self.assertLess(len(self.cache.keys()), 20)
            for _, body, headers, path in self.cache.calls:
                self.assertEqual((body, path), ({"keys": headers["Surrogate-Key"].split()}, "/purge"))
            self.assertEqual(cluster[EU].call("GET", "/public/news/a", bearer="").json["state"], {"n": 50})
            self.cache.calls.clear()
            self.cache.refuse = True
            self.assertEqual(cluster[EU].call("DELETE", "/state/news/a").status, 204)
            wait_for("tries", lambda: len(self.cache.calls) >= 6)
            self.assertEqual(set(self.cache.keys()), {"news/a"})
            # Two regions try: the third pause of each is longer than the first.
            self.assertGreater(self.cache.calls[-1][0] - self.cache.calls[0][0], 0.25)
            self.assertEqual(cluster[EU].call("PUT", "/state/news/c", {"n": 1}).status, 201)
            self.cache.refuse = False
            self.cache.calls.clear()
            wait_for("it hears all of it", lambda: sorted(set(self.cache.keys())) == ["news/a", "news/c"])
            wait_for("the log says so", lambda: "purge_failed" in cluster[EU].log() and
                     "purge_back" in cluster[EU].log())
            self.cache.calls.clear()
            self.assertEqual(cluster[EU].call("DELETE", "/schema/news").status, 204)
            wait_for("the whole type", lambda: self.cache.keys().count("news") >= 2)

    def test_more_changes_than_are_remembered(self):
        with self.open(regions=[EU]) as cluster:
            self.assertEqual(cluster[EU].call("PUT", "/schema/news", NEWS).status, 200)
            self.cache.refuse = True
            for first in range(0, 10500, 500):
                events = [{"aggregateType": "news", "aggregateId": str(first + more), "eventType": "x", "ops": [
                    {"op": "enable", "path": "/on"}]} for more in range(500)]
                self.assertEqual(cluster[EU].call("POST", "/events", {"events": events}).status, 201)
            self.cache.refuse = False
            self.cache.calls.clear()
            wait_for("the whole type", lambda: "news" in self.cache.keys())
            self.assertLessEqual(len(set(self.cache.keys())), 10001)
            self.assertLess(max(len(call[2]["Surrogate-Key"]) for call in self.cache.calls), 4001)
            self.assertEqual(max(len(call[1]["keys"]) for call in self.cache.calls), 256)

    def test_a_cdn_gets_its_key_and_its_pause(self):
        self.cache.refuse, self.cache.retry_after = True, "2"
        with self.open(regions=[EU], GS_PURGE_HEADER="Fastly-Key: secret") as cluster:
            self.assertEqual(cluster[EU].call("PUT", "/schema/news", NEWS).status, 200)
            self.assertEqual(cluster[EU].call("PUT", "/state/news/today", {"n": 1}).status, 201)
            wait_for("a second try", lambda: len(self.cache.calls) >= 2)
            self.assertGreaterEqual(self.cache.calls[1][0] - self.cache.calls[0][0], 2)
            self.assertEqual(self.cache.calls[0][2]["Fastly-Key"], "secret")

    def test_behind_varnish(self):
        with self.open(regions=[EU]) as cluster:
            node = cluster[EU]
            self.assertEqual(node.call("PUT", "/schema/news", NEWS).status, 200)
            self.assertEqual(node.call("PUT", "/state/news/today", {"number": 0}).status, 201)
            varnish = Varnish(node.http_port)
            self.addCleanup(varnish.close)
            for path, status in (("/state/news/today", 404), ("/public/news/none", 404), ("/metrics", 404)):
                self.assertEqual(call(varnish.port, "GET", path, bearer=node.client().bearer).status, status)
            self.assertEqual(call(varnish.port, "POST", "/purge", b"", {"Surrogate-Key": "news"}).status, 403)
            self.assertNotIn("stale", call(varnish.port, "GET", "/public/news/today").headers["cache-control"])
            for told in (True, False):
                self.cache.forward = varnish.purge_port if told else None
                readers = Readers(varnish.port, "/public/news/today")
                try:
                    written = write_numbers(node, "/state/news/today", 2 * AGE)
                finally:
                    readers.close()
                hits = sum(hit for *_, hit in readers.seen) / len(readers.seen)
                age = greatest_age(written, readers.seen)
                print(f"told: {told}, {len(readers.seen)} answers, {hits:.1%} hits, at most {age:.3f} s old")
                self.assertEqual({status for _, status, _, _ in readers.seen}, {200})
                in_time(age, ON_THE_WAY if told else AGE + ON_THE_WAY, "showing a change")
                self.assertGreater(hits, 0.8)
                if not told:
                    self.assertGreater(age, ON_THE_WAY, "the cache kept nothing: the test shows nothing")
            self.look_now_and_then(node, varnish)

    def look_now_and_then(self, node, varnish):
        """Nobody asks while an answer ages: the one that is fetched meanwhile comes too late for who asks first."""
        def number():
            return call(varnish.port, "GET", "/public/news/rare").json["state"]["number"]

        self.assertEqual(node.call("PUT", "/state/news/rare", {"number": 1}).status, 201)
        with within(AGE - 1) as expect:  # the part of the age for which the cache does not revalidate
            self.assertEqual(number(), 1)
            fetched = time.monotonic()
            self.assertEqual(node.call("PUT", "/state/news/rare", {"number": 2}).status, 200)
            time.sleep(0.1)
            expect(number(), 1, later=[2])
        time.sleep(fetched + AGE + 0.1 - time.monotonic())
        self.assertEqual(number(), 2)


if __name__ == "__main__":
    unittest.main(verbosity=2)
