"""Waits with a time limit. The runner gives a test a second try only if WaitExpired, or the time-out of a socket or a
process, is its only kind of failure. A wrong value must therefore be reported by an assertion, not by this module."""
import contextlib
import time


class WaitExpired(AssertionError):
    """Something did not happen within its time limit."""


def wait_for(what, condition, seconds=30, every=0.05):
    """Returns the first true value of `condition()`. `what` is a text, or a function that returns one."""
    end = time.monotonic() + seconds
    while True:
        value = condition()
        if value:
            return value
        if time.monotonic() > end:
            raise WaitExpired(f"not within {seconds} s: {what() if callable(what) else what}")
        time.sleep(every)


def in_time(seconds, limit, what="the operation"):
    """Checks the duration of a wait that has ended, for tests that show that something does not block."""
    if seconds >= limit:
        raise WaitExpired(f"not within {limit} s: {what} took {seconds:.2f} s")


@contextlib.contextmanager
def within(limit):
    """For checks that hold only until a time-to-live or a rate limit's interval of `limit` seconds has passed.
    A failure after that time is reported as an expired wait. An earlier failure is reported as it is."""
    begun = time.monotonic()
    try:
        yield
    except Exception as error:
        seconds = time.monotonic() - begun
        if seconds < limit:
            raise
        raise WaitExpired(f"not within {limit} s: failed after {seconds:.2f} s with {error!r}") from None
