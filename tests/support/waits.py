"""Waits with a time limit.

The runner gives a test a second try only if WaitExpired, or the timeout of a socket or a process, is its only kind of
failure. WaitExpired is therefore reserved for failures that a slow machine explains and a wrong value does not.
"""
import contextlib
import os
import time

IS_UNTIMED = "TEST_UNTIMED" in os.environ


class WaitExpired(AssertionError):
    """Something was too slow, and no wrong value was observed."""


def _poll(error, what, condition, seconds, every):
    end = time.monotonic() + seconds
    while True:
        is_last = time.monotonic() >= end
        value = condition()
        if value:
            return value
        if is_last:
            raise error(f"not within {seconds} s: {what() if callable(what) else what}")
        time.sleep(every)


def wait_for(what, condition, seconds=30, every=0.05):
    """Returns the first true value of `condition()`. `what` is a text, or a function that returns one.

    A condition that stays false is a failed check, and the test gets no second try."""
    return _poll(AssertionError, what, condition, seconds, every)


def wait_for_progress(what, condition, seconds=30, every=0.05):
    """Like `wait_for`, but raises WaitExpired. A false condition must only mean "not yet", as with a process that is
    starting or with unequal vectors. Never compare state in it: assert the state after the wait."""
    return _poll(WaitExpired, what, condition, seconds, every)


def timed(case):
    """Marks a test case whose result depends on speed. The default run omits it, and the full run adds it."""
    return None if IS_UNTIMED else case


def _require_timed_run():
    assert not IS_UNTIMED, "this case depends on speed, so it needs @timed in a test of the default run"


def in_time(seconds, limit, what="the operation"):
    """Checks the duration of a wait that has ended, for tests that show that something does not block."""
    _require_timed_run()
    if seconds >= limit:
        raise WaitExpired(f"not within {limit} s: {what} took {seconds:.2f} s")


@contextlib.contextmanager
def within(limit):
    """For values that hold only until a time-to-live or a rate limit's interval of `limit` seconds has passed.

    Yields `expect(seen, wanted, later)`, which compares two values, or two lists item by item. `later` lists the values
    that are correct after the limit. Only such a value, seen after the limit, counts as an expired wait."""
    _require_timed_run()
    begun = time.monotonic()

    def expect(seen, wanted, later):
        if seen == wanted:
            return
        pairs = zip(seen, wanted, strict=True) if isinstance(wanted, list) else [(seen, wanted)]
        if all(value == expected or value in later for value, expected in pairs):
            in_time(time.monotonic() - begun, limit, f"reading {seen!r} instead of {wanted!r}")
        raise AssertionError(f"{seen!r} != {wanted!r}")

    yield expect
