"""The key set endpoint of an identity provider, on loopback."""
from __future__ import annotations

import http.server
import json
import ssl
import threading
import time
from typing import Any

ISSUER, AUDIENCE = "https://login.example/", "globalstate"


class KeyServer:
    """Sends `response` (status, headers, body) to every request. `fetches` has the monotonic time of each request."""

    def __init__(self, *keys: Any, tls: ssl.SSLContext | None = None) -> None:
        self.response: tuple[int, dict[str, str], bytes] | None = None
        self.fetches: list[float] = []
        self.responding = threading.Event()
        self.responding.set()
        self.publish(*keys)
        owner = self

        class Handler(http.server.BaseHTTPRequestHandler):
            def do_GET(self) -> None:
                response = owner.response
                owner.fetches.append(time.monotonic())
                owner.responding.wait()
                if response is None:
                    return
                try:
                    self.send_response(response[0])
                    for name, value in response[1].items():
                        self.send_header(name, value)
                    self.end_headers()
                    self.wfile.write(response[2])
                except OSError:
                    pass  # the node has rejected the response, or has stopped

            def log_message(self, *_: Any) -> None:
                pass

        self.server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler)
        if tls is not None:
            self.server.socket = tls.wrap_socket(self.server.socket, server_side=True)
        self.url = f"{'https' if tls else 'http'}://127.0.0.1:{self.server.server_port}/jwks"
        threading.Thread(target=self.server.serve_forever, args=(0.05,), daemon=True).start()

    def publish(self, *keys: Any) -> None:
        self.response = (200, {"Content-Type": "application/json"}, json.dumps({"keys": keys}).encode())

    def fail(self) -> None:
        """Closes every connection without a response."""
        self.response = None

    def settings(self) -> dict[str, str]:
        return {"JWT_JWKS_URL": self.url, "GS_JWKS_ISSUER": ISSUER, "GS_JWKS_AUDIENCE": AUDIENCE}

    def __enter__(self) -> KeyServer:
        return self

    def __exit__(self, *_: Any) -> None:
        self.responding.set()
        self.server.shutdown()
        self.server.server_close()
