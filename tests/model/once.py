"""What counts once, as SEMANTICS.md ("Counters, exactly") has it: lines of places, each with a turn.

A line is a tuple of steps (end, turn, amount), sorted by their ends, which are points (seq, index); a step goes from
behind the one before to its end. Lines are kept by key: (0, id) for a series, (1, origin) for what was taken back."""

import hashlib
import re


def place_of(name):
    """> the series is what comes before its last digits, at most nine, and how many these are"""
    series, digits = re.fullmatch(r"(.*?)([0-9]{0,9})", name, re.S).groups()
    return (0, hashlib.blake2b(bytes([len(digits)]) + series.encode(), digest_size=16).digest()), int(digits or 0) + 1


def derived(key, tag, number):
    """> its first 10 bytes, 0, a tag and a big-endian uint32"""
    return 0, key[1][:10] + bytes([0, tag]) + number.to_bytes(4, "big")


def generation(key, uses):
    """> Tag 1: the series of a bounded counter's grants under a name that has counted that often before"""
    return derived(key, 1, uses) if uses else key


def are_markers(lines):
    """> Tag 2: markers"""
    return all(key[0] == 0 and key in [derived(key, 2, number) for number in range(5)] for key in lines)


def usage(name, lines, grants=None):
    """(used, uses) of a name in a counter with these lines, or in the bounded counter beside it with these grants.
    > A name is *used* while its place is on, or uses + reservations > releases."""
    key, place = place_of(name)
    turn = step_at(lines.get(key, ()), (place, 0))[1]
    uses, on, first = (turn + 1) // 2, turn % 2 == 1, 0
    if grants is not None:
        uses, on, first = 0, False, 2
        while is_on(step_at(grants.get(generation(key, uses), ()), (place, 0))):
            uses += 1
    releases, reservations = (step_at(lines.get(derived(key, 2, first + i), ()), (place, 0))[1] // 2 for i in (0, 1))
    return on or uses + reservations > releases, uses


def step_at(line, point):
    return next((step for step in line if step[0] >= point), (None, 0, 0))


def is_on(step):
    return step[1] % 2 == 1


def single(place, turn, amount):
    """A series where one place has a turn."""
    return squeeze([((place - 1, 0), 0, 0), ((place, 0), turn, amount)][place == 1:])


def squeeze(steps):
    """A series' neighbours that say the same are one step; what lies behind the last turn says nothing."""
    out = []
    for step in steps:
        if out and out[-1][1:] == step[1:]:
            out.pop()
        out.append(step)
    while out and out[-1][1] == 0:
        out.pop()
    return tuple(out)


def join_line(key, a, b):
    """> per place the greater turn; of a name, of equal turns the greater amount"""
    ends = sorted({step[0] for step in a + b})
    if key[0] == 0:
        return squeeze([(end, *max(step_at(a, end)[1:], step_at(b, end)[1:])) for end in ends])
    totals = {}
    for end, _, total in a + b:
        totals[end] = max(total, totals.get(end, total))
    return tuple((end, max(step_at(a, end)[1], step_at(b, end)[1]), totals[end]) for end in ends)


def join(all_lines):
    out = {}
    for lines in all_lines:
        for key, line in lines.items():
            out[key] = join_line(key, out.get(key, ()), line)
    return out


def places(line):
    """(how many places, step) of each step of a series."""
    return [(step[0][0] - before[0][0], step) for before, step in zip((((0, 0), 0, 0),) + line, line)]


def added(lines):
    """> the amounts of all places that are on"""
    return sum(count * step[2] for key, line in lines.items() if key[0] == 0
               for count, step in places(line) if is_on(step))


def taken_away(lines):
    """> unset: each place of a series that it sees on gets the next turn"""
    found = {key: squeeze([(end, turn + 1, amount) if turn % 2 else (end, 0, 0) for end, turn, amount in line])
             for key, line in lines.items() if key[0] == 0}
    return {key: line for key, line in found.items() if line}


def effect(lines):
    """What a change did whose places had the turn before."""
    total = 0
    for key, line in lines.items():
        if key[0] == 0:
            total += sum(count * step[2] * (1 if is_on(step) else -1) for count, step in places(line) if step[1])
        else:
            total += sum((before[2] - step[2]) * (1 if is_on(step) else -1)
                         for before, step in zip((((0, 0), 0, 0),) + line, line) if step[1])
    return total
