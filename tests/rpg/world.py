"""The operator of the game: installs the backend in running regions, and collects what the audit needs."""
import contextlib, re, shutil, subprocess, tempfile, time
from pathlib import Path

from example import ROOT
from support.http_client import SECRET, Client, token
from support.waits import wait_for, wait_for_progress

BACKEND = ROOT / "examples/rpg/backend"
TYPES = sorted(path.stem for path in BACKEND.glob("*.json"))
TIMER_ACTIONS = ("season_end", "trade_expire")
PATIENCE = 300
FOREVER = 10 ** 12  # milliseconds
# For the bots, because a region with peers cannot advance its clock.
FAST = {"energy_point": 300, "day": 4000, "season": 5000, "trade_offer": 4000, "chat_pause": 200}


@contextlib.contextmanager
def edited_backend(durations, *edits):
    """A copy of the backend. An edit is a file's name, a text in it, and its replacement."""
    with tempfile.TemporaryDirectory() as temporary:
        folder = shutil.copytree(BACKEND, Path(temporary, "backend"))
        if durations:
            (folder / "lib/durations.lua").write_text(
                "return {%s}\n" % ", ".join(f"{name} = {value}" for name, value in durations.items()))
        for name, old, new in edits:
            source = (folder / name).read_text()
            assert old in source, f"{name} lacks {old}"
            (folder / name).write_text(source.replace(old, new))
        yield folder


class World:
    """`addresses` has the host and port of each region."""

    def __init__(self, program, addresses, secret=SECRET):
        self.program, self.addresses, self.secret, self.regions = program, addresses, secret, list(addresses)
        self.admin = self.token("operator", "admin")

    @classmethod
    def of(cls, cluster):
        return cls(cluster.program, {node.region: ("127.0.0.1", node.http_port) for node in cluster})

    def token(self, subject, scope):
        return token(subject, scope, self.secret, exp=int(time.time()) + 7 * 86400)

    def url(self, region):
        return "http://%s:%d" % self.addresses[region]

    def request(self, region, method, path, body=None):
        """Repeats a request while the region is unavailable."""
        host, port = self.addresses[region]

        def attempt():
            with contextlib.suppress(OSError, EOFError), contextlib.closing(Client(port, self.admin, 60, host)) as link:
                response = link.call(method, path, body)
                return response if response.status not in (429, 502, 503, 504) else None
        response = wait_for_progress(f"{method} {path} in {region}", attempt, PATIENCE, every=0.2)
        assert response.status < 300 or (method, response.status) == ("DELETE", 404), (method, path, response)
        return response.json if response.body else None

    def everywhere(self, path):
        return [self.request(region, "GET", path) for region in self.regions]

    def replicate(self):
        """Waits until every region has the events that any region has now."""
        wanted = [item for status in self.everywhere("/cluster") for item in status["vector"].items()]
        wait_for_progress("replication", lambda: all(
            status["vector"].get(origin, 0) >= count
            for status in self.everywhere("/cluster") for origin, count in wanted), PATIENCE, every=0.1)

    def await_members(self):
        wait_for_progress("agreement on the members", lambda: all(
            status["membersAgreed"] for status in self.everywhere("/cluster")), PATIENCE, every=0.2)

    def schema(self, region, *words):
        """Runs `schema apply` or `schema rollback`, and returns the revision that is then in force."""
        with tempfile.NamedTemporaryFile("w") as token_file:
            print(self.admin, file=token_file, flush=True)
            done = subprocess.run([self.program, "schema", *words, "--url", self.url(region),
                                   "--token-file", token_file.name], capture_output=True, text=True)
        assert done.returncode == 0, done.stdout[-1000:] + done.stderr
        return re.search(r"^revision (\w+): in force$", done.stdout, re.MULTILINE)[1]

    def install(self, durations=None, *edits):
        """Deploys the backend, opens its world, and returns the revision."""
        if len(self.regions) > 1:
            self.await_members()
        with edited_backend(durations, *edits) as folder:
            revision = self.schema(self.regions[0], "apply", folder, "--strict")
        self.replicate()
        for kind in ("account", "calendar", "hero"):
            wait_for_progress(f"the homes of {kind}", lambda: all(
                schema["homes"]["agreed"] for schema in self.everywhere(f"/schema/{kind}")), PATIENCE)
        self.request(self.regions[0], "POST", "/actions/open_world", {})
        self.replicate()
        return revision

    def home(self, region, aggregate):
        return self.request(region, "GET", f"/state/{aggregate}")["home"]["region"]

    def move_calendar(self, region):
        self.request(region, "POST", "/state/calendar/world/home", {"region": region})
        wait_for("the calendar has moved", lambda: self.home(region, "calendar/world") == region, PATIENCE)

    def states(self, region, kind):
        found, cursor = {}, ""
        while cursor is not None:
            page = self.request(region, "GET", f"/state/{kind}?limit=200{cursor and '&cursor=' + cursor}")
            found.update({item["aggregateId"]: item["state"] for item in page["items"]})
            cursor = page["next"]
        return found

    def events(self, region):
        """The events of actions, in the region's order, with only the gold of their operations."""
        found, canceled, page = [], set(), {"more": True, "next": ""}
        while page["more"]:
            page = self.request(region, "GET", f"/events?limit=500{page['next'] and '&since=' + page['next']}")
            found += [{"id": event["eventId"], "action": event["eventType"], **event["data"],
                       "player": event["metadata"].get("player"), "revision": event["metadata"]["revision"],
                       "gold": sum(op.get("by", 0) for op in event.get("ops", []) if op.get("path") == "/gold")}
                      for event in page["events"] if (BACKEND / f"actions/{event['eventType']}.lua").exists()]
            canceled.update(name for event in page["events"] if event["eventType"] == "gs.rollback"
                            for name in event["data"].get("cancels", ()))
        return [{**event, "canceled": event["id"] in canceled} for event in found]

    def collect(self):
        """Stops the timers by deleting their actions, and returns each region's data at one common vector."""
        for name in TIMER_ACTIONS:
            self.request(self.regions[0], "DELETE", f"/actions/{name}")

        def attempt():
            self.replicate()
            before = self.everywhere("/cluster/digest")
            found = {region: {"states": {kind: self.states(region, kind) for kind in TYPES},
                              "timers": self.request(region, "GET", "/timers")["total"],
                              "events": self.events(region), "digest": digest["root"]}
                     for region, digest in zip(self.regions, before)}
            after = self.everywhere("/cluster/digest")
            return all(digest["vector"] == before[0]["vector"] for digest in before + after) and found
        return wait_for_progress("the regions stop writing", attempt, PATIENCE, every=0.5)


class ChangingWorld(World):
    """Origins are renamed and closed during the run, so their names in `GET /cluster` cannot show convergence."""

    def replicate(self) -> None:
        urls = [word for region in self.regions for word in ("--url", self.url(region))]
        with tempfile.NamedTemporaryFile("w") as token:
            print(self.admin, file=token, flush=True)
            done = subprocess.run([self.program, "status", *urls, "--token-file", token.name, "--wait", "60"],
                                  capture_output=True, text=True)
        assert done.returncode == 0, done.stdout + done.stderr
