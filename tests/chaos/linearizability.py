"""Decides whether the history of a register is linearizable, if every write has a value of its own.

The method is from Gibbons and Korach, "Testing Shared Memories" (1997), and needs no search. A write and the reads of
its value form a group. If one operation of the group ends before another starts, the register must hold the value for
the whole interval between the earliest end and the latest start. The history is linearizable unless a read ends before
its write starts, two such intervals overlap, or another group can only take effect inside such an interval.
"""
import bisect
import math
from typing import Dict, Iterator, List, NamedTuple, Optional


class Access(NamedTuple):
    value: Optional[str]  # None is the initial value
    start: float
    end: float  # infinite for a write with an unknown outcome


def violations(writes: List[Access], reads: List[Access]) -> Iterator[str]:
    groups: Dict[Optional[str], List[Access]] = {None: [Access(None, -math.inf, -math.inf)]}
    groups.update({write.value: [write] for write in writes})
    for read in reads:
        if read.value not in groups or read.end < groups[read.value][0].start:
            yield f"a read at {read.start} returned {read.value}, which had not been written"
        else:
            groups[read.value].append(read)
    zones = [(min(access.end for access in group), max(access.start for access in group), str(value))
             for value, group in groups.items()]
    held = sorted(zone for zone in zones if zone[0] < zone[1])
    for earlier, later in zip(held, held[1:]):
        if later[0] < earlier[1]:
            yield f"the register held both {earlier[2]} and {later[2]} at {later[0]}"
    beginnings = [zone[0] for zone in held]
    for earliest_end, latest_start, value in zones:
        index = bisect.bisect_left(beginnings, latest_start) - 1
        if latest_start <= earliest_end and index >= 0 and earliest_end < held[index][1]:
            yield f"a read at {held[index][1]} returned {held[index][2]}, although {value} had replaced that value"
