"""A client that follows all receipts on a live stream, and resumes at its cursor after every disconnect."""
import select
import time
from typing import Any, Dict, List, Set

from history import OK, Entry, History, now
from topology import HTTP_PORT, Region

from support.websocket import Closed, Refused, WebSocket

SILENCE_SECONDS = 15  # the listener reconnects after this time without a message


class Listener:
    def __init__(self, region: Region, token: str, history: History) -> None:
        self.name, self.region, self.token, self.history = f"{region.name}.listener", region, token, history
        self.cursor = ""
        self.received: Set[str] = set()  # the writes that are already in the history
        self.start = now()
        self.writes: List[str] = []

    def listen_forever(self) -> None:
        while True:
            with self.region.gate.held():
                try:
                    self.listen()
                except (OSError, EOFError, Refused, Closed):
                    pass
            self.record()
            time.sleep(0.4)

    def listen(self) -> None:
        with WebSocket(HTTP_PORT, self.token, timeout=5, host=self.region.proxy.machine.address) as stream:
            stream.subscribe("all", "receipt/*", content="changes", since=self.cursor or "now")
            last = now()
            while self.region.gate.is_open and now() - last < SILENCE_SECONDS:
                if stream.rest or select.select([stream.socket], [], [], 0.5)[0]:
                    if not self.handle(stream.receive()):
                        return
                    last = now()
                if now() - self.start > 1:
                    self.record()

    def handle(self, message: Dict[str, Any]) -> bool:
        """Returns whether the live query is still open."""
        if "change" in message:
            self.writes += [op["path"][1:] for op in message["change"].get("ops", [])]
            self.cursor = message["change"]["cursor"]
        elif "snapshot" in message and not message["snapshot"]["more"]:
            self.cursor = message["snapshot"]["cursor"]
        elif "reset" in message:
            self.record(reset=message["reset"]["reason"])
        elif "error" in message:
            self.record(code=message["error"]["code"])
        return "error" not in message

    def record(self, **result: str) -> None:
        """Adds the messages since the last call to the history, as one entry."""
        if self.writes or result:
            self.history.add(Entry(self.name, self.region.name, "listen", {}, self.start, now(),
                                   {"outcome": OK, "writes": self.writes, **result}))
        self.received.update(self.writes)
        self.start, self.writes = now(), []
