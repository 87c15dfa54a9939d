"""Nodes whose clocks tests set, by libfaketime."""
import glob
import os

from support.cluster import Node

LIBRARY = "".join(glob.glob("/usr/lib/*/faketime/libfaketimeMT.so.1"))
assert LIBRARY, "libfaketime is missing: deploy/packages.txt"
FAKETIME_SETTINGS = {"LD_PRELOAD": LIBRARY, "FAKETIME_DONT_FAKE_MONOTONIC": "1",
                     "FAKETIME_FORCE_MONOTONIC_FIX": "0"}  # with it timed waits end at once, and threads spin


class TimedNode(Node):
    """Its clock is what the file `clock` says, as an offset from ours."""

    def set_clock(self, seconds):
        path = os.path.join(self.directory, "clock")
        with open(path + ".new", "w", encoding="ascii") as file:
            file.write(f"{seconds:+d}s\n")
        os.replace(path + ".new", path)  # the node reads it all the time

    def environment(self):
        path = os.path.join(self.directory, "clock")
        if not os.path.exists(path):
            self.set_clock(0)
        return {**super().environment(), **FAKETIME_SETTINGS, "FAKETIME_TIMESTAMP_FILE": path, "FAKETIME_NO_CACHE": "1"}
