"""Builds and controls the driver of a client library. README.md defines the protocol."""
import contextlib
import itertools
import json
import os
import subprocess
import threading

from support.waits import WaitExpired

DRIVERS = os.path.join(os.path.dirname(os.path.abspath(__file__)), "drivers")
WAIT_SECONDS = 90


def build(name, directory):
    """Returns the path of the driver program. An absolute path as `name` is a driver that is already built."""
    if os.path.isabs(name):
        return name
    subprocess.run(["bash", os.path.join(DRIVERS, name, "build.sh"), directory], check=True, stdin=subprocess.DEVNULL)
    return os.path.join(directory, "driver")


class Call:
    """One command. `events` grows until `outcome` is set."""

    def __init__(self, driver, command):
        self.driver, self.command, self.events, self.outcome = driver, command, [], None

    def wait(self, condition, seconds=WAIT_SECONDS):
        """Waits until the condition holds or the call has ended. Returns whether the condition holds."""
        with self.driver.changed:
            self.driver.changed.wait_for(lambda: condition() or self.outcome or self.driver.ended, seconds)
            assert self.outcome or not self.driver.ended, f"the driver ended during {self.command}"
            return condition()

    def expect(self, what, condition, seconds=WAIT_SECONDS):
        if not self.wait(condition, seconds):
            error = AssertionError if self.outcome else WaitExpired
            raise error(f"no {what} for {self.command}; outcome {self.outcome}, last events {self.events[-5:]}")

    def result(self, seconds=WAIT_SECONDS):
        self.expect("result", lambda: self.outcome, seconds)
        return self.outcome

    def ok(self, seconds=WAIT_SECONDS):
        assert self.result(seconds)["outcome"] == "ok", f"{self.command} ended with {self.outcome}"
        return self.outcome

    def value(self):
        value = self.ok()["value"]
        return None if value is None else int(value)

    def of_kind(self, kind):
        return [event for event in self.events if event["event"] == kind]

    def cancel(self):
        self.driver.start("cancel", call=self.command["id"]).ok()
        return self.result()


class Driver:
    """A driver process with one client."""

    def __init__(self, program, **environment):
        self.process = subprocess.Popen([program], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True,
                                        env={**os.environ, **environment})
        self.calls, self.ids, self.changed, self.ended = {}, itertools.count(1), threading.Condition(), False
        self.reader = threading.Thread(target=self.read, daemon=True)
        self.reader.start()

    def start(self, do, **members):
        call = Call(self, {"id": next(self.ids), "do": do, **members})
        self.calls[call.command["id"]] = call
        self.process.stdin.write(json.dumps(call.command) + "\n")
        self.process.stdin.flush()
        return call

    def read(self):
        try:
            for line in self.process.stdout:
                message = json.loads(line)
                with self.changed:
                    call = self.calls[message["id"]]
                    if "outcome" in message:
                        assert call.outcome is None, f"a second result: {line}"
                        call.outcome = message
                    else:
                        call.events.append(message)
                    self.changed.notify_all()
        finally:
            with self.changed:
                self.ended = True
                self.changed.notify_all()

    def close(self):
        try:
            with contextlib.suppress(BrokenPipeError):  # The status of a driver that has ended says more.
                self.process.stdin.close()
            status = self.process.wait(WAIT_SECONDS)
            assert status == 0, f"the driver exited with status {status}"
        finally:
            self.process.kill()
            self.process.wait()
            self.reader.join()
            self.process.stdout.close()
