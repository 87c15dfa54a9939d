"""Turns the benchmark's measurements into Markdown, and writes it between the markers of a page."""
from __future__ import annotations

import math
import re
import statistics
from typing import Any

from benchmark_rows import Case, Row

FAILURES = {"errors": "error responses", "unanswered": "requests without a response",
            "rejectedClients": "clients rejected", "disconnectedClients": "clients disconnected",
            "unansweredClients": "clients left waiting", "unnotifiedClients": "clients not notified"}
NUMBER = re.compile(r"(-?\d+(?:,\d{3})*(?:\.\d+)?)")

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
    label = "CPU: " if row.kind == "cpu" else ""
    return "" if ratio is None else f"{label}{ratio:.2f}", f"{target}: {'met' if met else 'missed'}"


def table(rows: list[Row], results: Results) -> str:
    lines = ["| workload | Global State | CPU | baseline | CPU | ratio |", "|---|---|---|---|---|---|"]
    for row in rows:
        cells = [row.title]
        for case in (row.case, row.baseline):
            cells.append(figure(row.kind, case, results[case]) if case else "")
            cells.append(f"{cpu_us(case, results[case]):.0f} µs" if case and row.kind != "disk" else "")
        lines.append("| " + " | ".join([*cells, compare(row, results)[0]]) + " |")
    return "\n".join(lines) + "\n"


def targets(rows: list[Row], results: Results) -> str:
    """For the developer who runs the benchmark. The manual has no targets."""
    return "".join(f"{row.title}: {compare(row, results)[1]}\n" for row in rows if row.target is not None)


def summary(runs: list[str]) -> str:
    """One run's block, or that of three runs with the median of each number. A run with failures replaces them all."""
    assert len(runs) in (1, 3)
    failed = [text for text in runs if "Failures: " in text]
    if failed or len(runs) == 1:
        return (failed or runs)[0]
    parts = [NUMBER.split(text) for text in runs]
    if any(other[::2] != parts[0][::2] for other in parts):
        raise ValueError("the runs differ in more than their numbers:\n" + "\n".join(runs))
    block = parts[0].copy()
    block[1::2] = [sorted(numbers, key=lambda number: float(number.replace(",", "")))[1]
                   for numbers in zip(*(other[1::2] for other in parts))]
    return "".join(block) + "\nEach figure is the median of three runs.\n"


def markers(row: str = "") -> tuple[str, str]:
    """The lines that surround a generated block. The block of README.md belongs to no row."""
    command = "tests/bench/run.sh" + (f" --rows {row}" if row else "")
    return f"<!-- begin: {command} -->\n", f"<!-- end: {command} -->\n"


def split_page(path: str, row: str = "") -> tuple[str, str, str]:
    """The text up to and including the first marker, the block, and the text from the second marker on."""
    begin, end = markers(row)
    with open(path, encoding="utf-8") as file:
        before, _, rest = file.read().partition(begin)
    block, found, after = rest.partition(end)
    if not found:
        raise ValueError(f"{path} needs the lines {begin.strip()} and {end.strip()}")
    return before + begin, block, end + after


def stated_conditions(path: str) -> str:
    """The version and the machine that the page's introduction names. Blocks name only other ones."""
    with open(path, encoding="utf-8") as file:
        return file.read().partition("The figures were measured ")[2].partition(". ")[0]


def write_page(path: str, text: str, row: str = "") -> None:
    before, _, after = split_page(path, row)
    with open(path, "w", encoding="utf-8") as file:
        file.write(before + text + after)
