"""Reports the failures of the tests' HTTP client as values, and never repeats a request."""
import contextlib
from typing import Any, Dict, NamedTuple, Optional

from support.http_client import Client

NOT_SENT, NO_RESPONSE = -1, 0  # values of Response.status
TIMEOUT_SECONDS = 5.0


class Response(NamedTuple):
    status: int
    headers: Dict[str, str]  # with names in lowercase
    body: Dict[str, Any]  # empty unless the body is a JSON object


def attempt(client: Client, method: str, path: str, body: Any = None, headers: Optional[Dict[str, str]] = None,
            bearer: Optional[str] = None) -> Response:
    try:
        client.connect()
    except OSError:
        return Response(NOT_SENT, {}, {})
    try:
        answer = client.call(method, path, body, headers, bearer)
    except (OSError, EOFError):
        return Response(NO_RESPONSE, {}, {})
    return Response(answer.status, answer.headers, answer.json if answer.body.startswith(b"{") else {})


def probe(address: str, port: int, path: str) -> Response:
    """One GET without a token, on a connection of its own."""
    with contextlib.closing(Client(port, timeout=TIMEOUT_SECONDS, host=address)) as client:
        return attempt(client, "GET", path, bearer="")
