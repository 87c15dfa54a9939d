"""Turns the benchmark's measurements into Markdown, and writes it between the markers of a page."""
from __future__ import annotations

import math
import statistics
from typing import Any

from benchmark_rows import Case, Row

BEGIN, END = "<!-- begin: tests/bench/run.sh -->\n", "<!-- end: tests/bench/run.sh -->\n"
FAILURES = {"errors": "error responses", "unanswered": "requests without a response",
            "rejectedClients": "clients rejected", "disconnectedClients": "clients disconnected",
            "unansweredClients": "clients left waiting", "unnotifiedClients": "clients not notified"}

Turn = dict[str, Any]  # the load generator's report, with "cpuSeconds" and, for the disk row, "diskBytes"
Results = dict[Case, list[Turn]]


def median(turns: list[Turn], name: str) -> float:
    """A percentile that falls among the failed requests is infinite."""
    return float(statistics.median(math.inf if turn[name] is None else turn[name] for turn in turns))


def divide(a: float, b: float) -> float:
    return a / b if b else math.nan


def cpu_us(case: Case, turns: list[Turn]) -> float:
    """A mean, because a median would omit deferred work that falls into only one turn."""
    return divide(1e6 * sum(turn["cpuSeconds"] for turn in turns), case.events * sum(t["successes"] for t in turns))


def failures(turns: list[Turn]) -> list[str]:
    """Totals of all turns."""
    totals = {words: sum(turn[name] for turn in turns) for name, words in FAILURES.items()}
    return [f"{count:,} {words}" for words, count in totals.items() if count]


def milliseconds(value: float) -> str:
    return f"{value:,.1f} ms" if math.isfinite(value) else "unbounded"


def rate(case: Case, turns: list[Turn]) -> str:
    return f"{round(case.events * median(turns, 'perSecond'), -2):,.0f}"


def disk_bytes(turns: list[Turn]) -> float:
    return divide(median(turns, "diskBytes"), median(turns, "successes"))


def figure(kind: str, case: Case, turns: list[Turn]) -> str:
    if kind == "clients":
        text = f"p99 {milliseconds(median(turns, 'p99Ms'))}, {median(turns, 'idleClientBytes') / 1000:.1f} KB"
    elif kind == "latency":
        text = f"p50 {milliseconds(median(turns, 'p50Ms'))}, p99 {milliseconds(median(turns, 'p99Ms'))}"
    elif kind == "disk":
        text = f"{disk_bytes(turns):,.0f} bytes"
    else:
        text = rate(case, turns) + ("/s" if case.events == 1 else " events/s")
    return "; ".join([text, *failures(turns)])


def compare(row: Row, results: Results) -> tuple[str, str]:
    """The cells for the ratio and the target. A failure on either side leaves the target unmet."""
    if row.target is None:
        return "", ""
    turns, baseline = results[row.case], results[row.baseline] if row.baseline else []
    ratio = None
    if row.kind == "clients":
        target = f"< {row.target:g} ms, < {row.idle_bytes / 1000:g} KB"
        met = median(turns, "p99Ms") < row.target and median(turns, "idleClientBytes") < row.idle_bytes
    elif row.kind == "disk":
        target, met = f"≤ {row.target:g}", disk_bytes(turns) <= row.target
    elif row.kind == "cpu":
        ratio = divide(cpu_us(row.case, turns), cpu_us(row.baseline or row.case, baseline))
        target, met = f"CPU ≤ {row.target:g}", ratio <= row.target
    else:
        ratio = divide(median(turns, "perSecond"), median(baseline, "perSecond"))
        target, met = f"≥ {row.target:g}", ratio >= row.target
    met = met and not failures(turns + baseline)
    return "" if ratio is None else f"{ratio:.2f}", f"{target}: {'met' if met else 'missed'}"


def table(rows: list[Row], results: Results) -> str:
    lines = ["| workload | Global State | CPU | baseline | CPU | ratio | target |", "|---|---|---|---|---|---|---|"]
    for row in rows:
        cells = [row.title]
        for case in (row.case, row.baseline):
            cells.append(figure(row.kind, case, results[case]) if case else "")
            cells.append(f"{cpu_us(case, results[case]):.0f} µs" if case and row.kind != "disk" else "")
        lines.append("| " + " | ".join([*cells, *compare(row, results)]) + " |")
    return "\n".join(lines) + "\n"


def summary(rows: dict[str, Row], results: Results) -> str:
    """The headline figures of the README."""
    def rate_of(name: str) -> str:
        return rate(rows[name].case, results[rows[name].case])

    clients = results[rows["http-clients"].case]
    return (f"- One node serves {rate_of('reads')} reads/s or {rate_of('writes')} durable writes/s to 64 HTTP clients,"
            f" and {rate_of('pipelined')} durable writes/s\n  over four WebSockets.\n"
            "- With 10,000 HTTP clients that send 15,000 requests/s in total, the p99 latency is "
            f"{milliseconds(median(clients, 'p99Ms'))}.\n"
            + ("  Failures: " + ", ".join(failures(clients)) + ".\n" if failures(clients) else ""))


def split_page(path: str) -> tuple[str, str]:
    """The text up to and including the first marker, and the text from the second marker on."""
    with open(path, encoding="utf-8") as file:
        before, begin, rest = file.read().partition(BEGIN)
    _, end, after = rest.partition(END)
    if not end:
        raise ValueError(f"{path} needs the lines {BEGIN.strip()} and {END.strip()}")
    return before + begin, end + after


def write_page(path: str, text: str) -> None:
    before, after = split_page(path)
    with open(path, "w", encoding="utf-8") as file:
        file.write(before + text + after)
