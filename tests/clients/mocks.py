"""Regions that answer what a test tells them to, and remember what they were asked."""
import http.server, json, threading, time

STATE = {"aggregateType": "player", "aggregateId": "ada", "version": 1, "vectorClock": {}, "state": {"gold": 1}}
LOST = "lost"


def refusal(status, code, headers=None, **more):
    return status, {"code": code, "detail": "test", "status": status, **more}, headers or {}


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def answer(self):
        body = self.rfile.read(int(self.headers.get("Content-Length", 0))).decode()
        region = self.server.region
        if body == '{"aggregates":[]}':  # the client asks for the region's name
            reply = 200, {"items": []}, {"Idempotency-Region": "mock"}
        else:
            region.heard.append((self.command, self.path, dict(self.headers), body, time.monotonic()))
            reply = region.replies.pop(0) if region.replies else (200, STATE, {})
        if reply == LOST:
            self.close_connection = True
            return
        status, document, headers = reply
        text = b"" if status == 204 else json.dumps(document).encode()
        self.send_response(status)
        for name, value in {"ETag": '"e"', "Content-Type": "application/json", **headers}.items():
            self.send_header(name, value)
        self.send_header("Content-Length", str(len(text)))
        self.end_headers()
        self.wfile.write(text)

    do_GET = do_POST = do_PUT = do_PATCH = do_DELETE = answer

    def log_message(self, *_):
        pass


class Region:
    """Gives these replies, (status, document, headers) or LOST; then that all is well."""

    def __init__(self, test, *replies):
        self.replies, self.heard = list(replies), []
        self.server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler)
        self.server.daemon_threads = True
        self.server.region = self
        self.url = f"http://127.0.0.1:{self.server.server_port}"
        threading.Thread(target=self.server.serve_forever, args=(0.05,), daemon=True).start()
        test.addCleanup(self.close)

    def close(self):
        self.server.shutdown()
        self.server.server_close()

    def sent(self, header):
        """What each request had in this header."""
        return [headers.get(header) for _, _, headers, _, _ in self.heard]
