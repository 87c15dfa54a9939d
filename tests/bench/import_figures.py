"""Rows a second of `globalstate import`, and, in turns with it, what POST /events takes of the same changes.

usage: import_figures.py GLOBALSTATE [--rows N] [--rounds N] [--schema]

A row has an id and five small fields. POST /events gets bodies that were written before, 1,000 events each, over as
many connections as the import has: the client does nothing but send them and read the answers. The import is the whole
command, with both its passes through the file. Each turn writes new aggregates. `--schema`: two of the fields are
counters. Prints each turn, the medians, and what the import takes of a processor and of memory."""
import argparse
import json
import os
import random
import re
import resource
import statistics
import subprocess
import tempfile
import threading
import time

from support.cluster import Cluster, Node, clean_environment
from support.http_client import token

REGION, BATCH, CONNECTIONS = "eu-west", 1000, 4
SCHEMA = {"fields": {"/gold": {"type": "counter"}, "/level": {"type": "counter"}}}
Row = tuple[str, str, int, int, float, bool]
NAMES = ("name", "gold", "level", "rate", "open")


def make_rows(count: int) -> list[Row]:
    chance = random.Random(1)
    return [(f"player-{i}", f"Player {chance.randrange(10**6)}", chance.randrange(10**5), chance.randrange(80),
             chance.randrange(10**4) / 100 + 0.001, chance.random() < 0.5) for i in range(count)]


def write_table(path: str, rows: list[Row]) -> None:
    with open(path, "w", encoding="utf-8") as file:
        file.write(",".join(("id", *NAMES)) + "\r\n")
        file.writelines(",".join(str(cell) for cell in row) + "\r\n" for row in rows)


def bodies(kind: str, rows: list[Row]) -> list[bytes]:
    def event(row: Row) -> dict[str, object]:
        return {"aggregateType": kind, "aggregateId": row[0], "eventType": "state.import",
                "ops": [{"op": "set", "path": "/" + name, "value": value} for name, value in zip(NAMES, row[1:])]}
    return [json.dumps({"events": [event(row) for row in rows[first:first + BATCH]]}, separators=(",", ":")).encode()
            for first in range(0, len(rows), BATCH)]


def post(node: Node, texts: list[bytes]) -> float:
    """Seconds."""
    bearer = token()

    def send(number: int) -> None:
        client = node.client(bearer)
        connection = client.open()
        for text in texts[number::CONNECTIONS]:
            head = (f"POST /events HTTP/1.1\r\nHost: x\r\nAuthorization: Bearer {bearer}\r\n"
                    f"Content-Type: application/json\r\nContent-Length: {len(text)}\r\n\r\n")
            connection.send(head.encode() + text)
            answer = connection.read("POST")
            assert answer.status == 201, answer
        connection.close()

    threads = [threading.Thread(target=send, args=(number,)) for number in range(CONNECTIONS)]
    begun = time.monotonic()
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()
    return time.monotonic() - begun


def cpu_of_children() -> float:
    usage = resource.getrusage(resource.RUSAGE_CHILDREN)
    return usage.ru_utime + usage.ru_stime


def run_import(program: str, node: Node, token_file: str, path: str, kind: str) -> tuple[float, float, float]:
    """Seconds, and what the command took of a processor (seconds) and of memory (MiB)."""
    begun, cpu, memory = time.monotonic(), cpu_of_children(), 0
    with tempfile.TemporaryFile("w+") as said:
        process = subprocess.Popen([program, "import", path, "--type", kind, "--url",
                                    f"http://127.0.0.1:{node.http_port}", "--token-file", token_file],
                                   env=clean_environment(), stdout=said, stderr=subprocess.DEVNULL)
        while process.poll() is None:
            with open(f"/proc/{process.pid}/status", encoding="ascii") as status:
                found = re.search(r"VmHWM:\s+(\d+)", status.read())
            memory = max(memory, int(found[1]) if found else 0)
            time.sleep(0.01)
        seconds = time.monotonic() - begun
        said.seek(0)
        text = said.read()
    assert re.search(r"^\d+ rows written to \S+, 0 rejected$", text, re.M), text
    return seconds, cpu_of_children() - cpu, memory / 1024


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("program")
    parser.add_argument("--rows", type=int, default=200000)
    parser.add_argument("--rounds", type=int, default=5)
    parser.add_argument("--schema", action="store_true")
    arguments = parser.parse_args()
    rows = make_rows(arguments.rows)
    rates: dict[str, list[float]] = {"POST /events": [], "import": []}
    memory = cpu = 0.0
    with tempfile.TemporaryDirectory() as folder, \
            Cluster(arguments.program, regions=[REGION], GS_RATE_ADDRESS="0", GS_RATE_SUBJECT="0") as cluster:
        node, path = cluster[REGION], os.path.join(folder, "players.csv")
        write_table(path, rows)
        for number in range(arguments.rounds):
            for way in sorted(rates, reverse=number % 2 == 0):
                kind = f"{way[:4].strip().lower()}{number}"
                if arguments.schema:
                    node.call("PUT", "/schema/" + kind, SCHEMA)
                if way == "import":
                    seconds, cpu, used = run_import(arguments.program, node, cluster.token_file, path, kind)
                    memory = max(memory, used)
                else:
                    seconds = post(node, bodies(kind, rows))
                rates[way].append(len(rows) / seconds)
                print(f"  {way}: {rates[way][-1]:,.0f} rows/s", flush=True)
        size = os.path.getsize(path) / 2**20
    posted, imported = (statistics.median(rates[way]) for way in ("POST /events", "import"))
    print(f"{len(rows):,} rows, {size:.1f} MiB: POST /events {posted:,.0f} rows/s, import {imported:,.0f} rows/s "
          f"({100 * imported / posted:.0f} %), which takes {1e6 * cpu / len(rows):.1f} us of a processor a row, and "
          f"{memory:.0f} MiB")


if __name__ == "__main__":
    main()
