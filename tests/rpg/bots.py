"""Runs the example's bots, and decides where and when each one plays."""
import concurrent.futures, contextlib, json, queue, random, subprocess, threading, time

from audit import READ_ONLY
from support.players import player_id
from world import PATIENCE

IMPATIENT_MS = 4000


class Bots:
    """Each bot plays at most `rate` turns per second. It holds a region's entry in `gates` while it plays there."""

    def __init__(self, example, world, per_region, rate, seed, gates=None):
        self.world, self.rate, self.gates = world, rate, gates or {}
        self.residence = {f"Bot {number}": region for number, region in enumerate(world.regions * per_region)}
        self.location, self.reports, self.rush_ends = dict(self.residence), [], dict.fromkeys(world.regions, 0)
        self.random = {name: random.Random(f"{seed} {name}") for name in self.residence}
        self.replies, self.lock = {name: queue.Queue() for name in self.residence}, threading.Lock()
        self.process = subprocess.Popen(["node", example / "dist/bots/main.js"], text=True, stdin=subprocess.PIPE,
                                        stdout=subprocess.PIPE)
        self.send(seed=seed, logins={name: {"player": player_id(name), "token": world.token(name, "player")}
                                     for name in self.residence})
        threading.Thread(target=self.receive, daemon=True).start()

    def close(self):
        self.process.stdin.close()
        self.process.wait()

    def send(self, **message):
        with self.lock:
            print(json.dumps(message), file=self.process.stdin, flush=True)

    def receive(self):
        with self.process.stdout as lines:
            for reply in map(json.loads, lines):
                self.replies[reply["name"]].put(reply["reports"])
        for replies in self.replies.values():
            replies.put(None)

    def turn(self, name, second=None, timeout=1000 * PATIENCE, **options):
        """With `second`, the bot double-clicks, and sends the second call to that region."""
        region = self.location[name]
        with contextlib.ExitStack() as gates:
            for used in sorted({region, second} & set(self.gates)):
                gates.enter_context(self.gates[used].held())
            self.send(name=name, url=self.world.url(region), secondUrl=second and self.world.url(second),
                      timeout=timeout, **options)
            reports = self.replies[name].get()
        assert reports is not None, "the bots' process has exited"
        reports = [{**report, "player": player_id(name), "region": region, "second": second, "time": time.time()}
                   for report in reports]
        with self.lock:
            self.reports.extend(reports)
        return reports

    def until_success(self, name, **options):
        deadline = time.monotonic() + PATIENCE
        while not any(report["outcome"] == "ok" and report["action"] not in READ_ONLY
                      for report in self.turn(name, **options)):
            assert time.monotonic() < deadline, f"{name} cannot write: {self.reports[-1]}"
            time.sleep(0.05)

    def sign_up(self):
        for name, draw in self.random.items():
            self.until_success(name, second=draw.choice(self.world.regions), signUp=True)
        self.world.replicate()

    def go_home(self):
        self.location.update(self.residence)
        for name in self.residence:
            self.until_success(name)

    def travel(self, name):
        draw = self.random[name]
        in_service = [region for region in self.world.regions if not self.gates or self.gates[region].is_open]
        if draw.random() < 0.1:
            self.location[name] = draw.choice(in_service)
        second = draw.choice(in_service) if draw.random() < 0.2 else None
        self.turn(name, second, IMPATIENT_MS, retry=draw.random() < 0.2)

    def stay(self, name):
        draw = self.random[name]
        self.turn(name, self.location[name] if draw.random() < 0.2 else None, retry=draw.random() < 0.2)

    @contextlib.contextmanager
    def playing(self, behavior, names=None):
        """The bots repeat `travel` or `stay` during the block. Yields a function that returns the new reports."""
        stop, first = threading.Event(), len(self.reports)

        def loop(name):
            due = 0
            while not stop.wait(0.04):
                if not self.rush_ends[self.location[name]] < time.monotonic() < due:
                    behavior(name)
                    due = time.monotonic() + 1 / self.rate

        def new_reports():
            for ended in (each for each in loops if each.done()):
                ended.result()
            return self.reports[first:]

        with concurrent.futures.ThreadPoolExecutor(len(self.residence)) as pool:
            loops = [pool.submit(loop, name) for name in names or self.residence]
            try:
                yield new_reports
            finally:
                stop.set()
        new_reports()
