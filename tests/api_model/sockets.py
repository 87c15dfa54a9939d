"""Sends a request over a WebSocket, in one packet with a close frame or with live queries (docs/guides/live.md)."""
import time
from typing import Any, Sequence

from outcomes import Difference, expect, text
from support.websocket import CLOSE, TEXT, Closed, WebSocket

CLOSE_GRACE_SECONDS = 9.9  # a request before a close frame may wait for 10 s; the node's clock is rounded


def frame(**message: Any) -> bytes:
    return bytes(WebSocket.frame(TEXT, WebSocket.encode(message)))


def exchange_and_close(socket: WebSocket, request: dict[str, Any]) -> Any:
    start, responses = time.monotonic(), []
    socket.socket.sendall(frame(request=request) + WebSocket.frame(CLOSE, (1000).to_bytes(2, "big")))
    try:
        while True:
            responses.append(socket.response())
    except Closed as closed:
        expect("close frame: responses and close code", [len(responses), closed.code], [1, 1000])
    if responses[0]["status"] == 408 and time.monotonic() - start < CLOSE_GRACE_SECONDS:
        raise Difference("close frame: the request was canceled", text(responses[0]))
    return responses[0]


def exchange(socket: WebSocket, request: dict[str, Any], via: str, names: Sequence[str]) -> tuple[Any, dict[str, Any]]:
    """Returns the response and, for "socket+subscribe", the first live message of each aggregate in `names`."""
    if via == "socket+close":
        return exchange_and_close(socket, request), {}
    queries = {f"q{index}": name for index, name in enumerate(names) if via == "socket+subscribe"}
    socket.socket.sendall(frame(request=request) + b"".join(
        frame(subscribe={"id": query, "aggregates": [dict(zip(("type", "id"), name.split("/")))]})
        for query, name in queries.items()))
    first: dict[Any, Any] = {}
    while not first.keys() >= {request["id"], *queries}:
        message = socket.receive()
        first.setdefault(next(iter(message.values())).get("id"), message)
    return first[request["id"]]["response"], {name: first[query] for query, name in queries.items()}
