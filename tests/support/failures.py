"""Failures that the main thread may never see: an exception in another thread, and a node that has crashed.

After such a failure, the test program exits with status 1, even if all its cases pass or an exception handler
discards the error.
"""
import atexit
import os
import sys
import threading

_reasons: list[str] = []
_print_exception = threading.excepthook


def record(reason: str, details: str = "") -> None:
    """Fails the test program at its exit. tests/runner/outcome.py recognizes the line that this prints."""
    _reasons.append(reason)
    print(f"\n--- {reason}\n{details}", file=sys.stderr, flush=True)


def install() -> None:
    """Must precede the registration of other exit handlers, so that those run first."""
    threading.excepthook = _record_exception
    atexit.register(_exit_if_failed)


def _record_exception(arguments: threading.ExceptHookArgs) -> None:
    _reasons.append(f"a thread raised {arguments.exc_value!r:.300}")
    _print_exception(arguments)


def _exit_if_failed() -> None:
    if _reasons:
        try:
            print(f"FAILED: {'; '.join(_reasons)}", file=sys.stderr, flush=True)
            sys.stdout.flush()
        finally:
            os._exit(1)
