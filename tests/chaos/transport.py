"""One HTTP connection that reports failures as values, and never repeats a request."""
import http.client
import json
from typing import Any, Dict, NamedTuple, Optional

NOT_SENT, NO_RESPONSE = -1, 0  # values of Response.status
TIMEOUT_SECONDS = 5.0


class Response(NamedTuple):
    status: int
    headers: Dict[str, str]  # with names in lowercase
    body: Dict[str, Any]  # empty unless the body is a JSON object


class Connection:
    def __init__(self, address: str, port: int, timeout: float = TIMEOUT_SECONDS) -> None:
        self.http = http.client.HTTPConnection(address, port, timeout=timeout)

    def request(self, method: str, path: str, body: Any = None, headers: Optional[Dict[str, str]] = None) -> Response:
        try:
            if self.http.sock is None:
                self.http.connect()
        except OSError:
            self.http.close()
            return Response(NOT_SENT, {}, {})
        try:
            self.http.request(method, path, None if body is None else json.dumps(body).encode(),
                              {"Content-Type": "application/json", **(headers or {})})
            response = self.http.getresponse()
            text = response.read()
        except (OSError, http.client.HTTPException):
            self.http.close()
            return Response(NO_RESPONSE, {}, {})
        fields = {name.lower(): value for name, value in response.getheaders()}
        return Response(response.status, fields, json.loads(text) if text.startswith(b"{") else {})

    def __enter__(self) -> "Connection":
        return self

    def __exit__(self, *_: object) -> None:
        self.http.close()
