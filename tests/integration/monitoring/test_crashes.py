"""A crash leaves a report, and stored work cannot keep a region down. The cases follow runbook.md, "Crashes".

usage: test_crashes.py GLOBALSTATE CRASHING SANITIZERS [CLASS...]

CRASHING is built from tests/support/planted_crashes.c. SANITIZERS is "none" in an ordinary build.
"""
import contextlib
import datetime
import json
import os
import pathlib
import re
import resource
import signal
import subprocess
import sys
import time
import unittest

from support import forwarder
from support.backends import action, apply, revision_of, schema
from support.builders import assign, increment
from support.cluster import REGIONS, Cluster, Node, assert_equal_digests, assert_replicated
from support.notes import stored_notes
from support.players import player, put_schema, succeed
from support.postgres import Postgres
from support.standbys import EVENT, SHORT_LEASE, add_process, start_active
from support.waits import wait_for_progress

PROGRAM, CRASHING, SANITIZERS = (sys.argv.pop(1) for _ in range(3))
EU, US, AP = REGIONS
TWICE, FOUR_TIMES = "has crashed this node twice in a row", "have crashed this node four times"
SET = """function run(ctx, a) -- strict: accept
  for i = 1, a.count or 1 do
    ctx.schedule("hero", a.id, "secret-key" .. i, "tick", {id = a.id, fault = a.fault}, ctx.now + (a.delay or 0))
  end
end"""
COUNT = 'ctx.change("hero", a.id, {{op = "increment", path = "/ticks", by = 1}})'
TICK = f"function run(ctx, a) if a.fault then ctx.reject(a.fault) end {COUNT} end -- strict: accept"
FIXED = f"function run(ctx, a) {COUNT} end -- strict: accept"
ASSERTION = "plant_assertion"
handles_faults = unittest.skipUnless(SANITIZERS == "none", "a sanitizer reports faults itself")
resource.setrlimit(resource.RLIMIT_CORE, (0, 0))


class Planted(Node):
    program = CRASHING

    def command(self):
        return [*super().command()[:-2], os.path.abspath(self.program), "serve"]


def logged(node, event):
    lines = [json.loads(line) for line in node.log().splitlines() if line.startswith("{")]
    return [line for line in lines if line["event"] == event]


def await_crash(node, number=signal.SIGABRT):
    node.wait(60, expected=(-number,))
    return logged(node, "crash")[-1]


def send(node, *request):
    """Sends a request whose response a crash may prevent."""
    with contextlib.suppress(OSError, EOFError):
        succeed(node.call(*request))


def restart_into_crash(node, number=signal.SIGABRT):
    node.start(wait=False)
    return await_crash(node, number)


def define(node, name, source):
    succeed(node.call("PUT", "/actions/" + name, {"source": source, "players": True}))


def install(node):
    put_schema(node, "hero", {"writes": "home"})
    wait_for_progress("homes", lambda: node.call("GET", "/state/hero/x/home").json.get("agreed"))
    define(node, "set", SET)
    define(node, "tick", TICK)


def schedule(node, id, **args):
    succeed(node.call_linked("PATCH", "/state/hero/" + id, {"ops": [assign("/name", "n")]}))
    succeed(node.call("POST", "/actions/set", {"id": id, **args}))


def timers(node, id):
    return succeed(node.call("GET", "/timers?limit=1000&type=hero&id=" + id)).json["items"]


def await_failures(node, id):
    """Returns the reasons, once all timers of the hero have failed."""
    wait_for_progress("failures", lambda: all(timer["failures"] for timer in timers(node, id)))
    return [timer["lastError"]["detail"] for timer in timers(node, id)]


def await_first_run(node, id):
    wait_for_progress("an attempt", lambda: all(timer["failures"] for timer in timers(node, id)))
    assert not timers(node, id), timers(node, id)


def await_ticks(node, id, count=1):
    wait_for_progress(f"{count} runs", lambda: node.state("hero/" + id).get("ticks") == count)


def problems(node):
    return [problem["code"] for problem in node.call("GET", "/health").json["problems"]]


def restart(node, **settings):
    if node.process:
        node.stop()
    node.extra = settings
    node.start()


def resolve(report):
    offsets = [frame.split("+")[1] for frame in report["backtrace"] if frame.startswith("globalstate+")]
    return subprocess.run(["addr2line", "-fpie", CRASHING, *offsets], capture_output=True, text=True, check=True).stdout


class OneRegion(unittest.TestCase):
    def setUp(self):
        self.cluster = self.enterContext(Cluster(PROGRAM, regions=[EU], node_type=Planted))
        self.node = self.cluster[EU]
        install(self.node)


class Reports(OneRegion):
    def call_into_crash(self, fault, number):
        send(self.node, "POST", "/actions/tick", {"id": "secret-id", "fault": fault})
        return await_crash(self.node, number)

    @handles_faults
    def test_each_signal_is_reported_and_ends_the_process(self):
        node = self.node
        node.program = PROGRAM
        version = self.cluster.run("--version").stdout.split()[1]
        notes = subprocess.run(["readelf", "-n", PROGRAM], capture_output=True, text=True, check=True).stdout
        restart(node)
        for count, number in enumerate([signal.SIGSEGV, signal.SIGBUS, signal.SIGILL, signal.SIGFPE, signal.SIGABRT]):
            node.send_signal(number)
            report = await_crash(node, number)
            self.assertEqual([report[name] for name in ("level", "region", "signal", "version", "buildId")],
                             ["error", EU, number.name, version, re.search(r"Build ID: (\w+)", notes)[1]])
            self.assertIn("sent by another process", report["message"])
            self.assertAlmostEqual(datetime.datetime.fromisoformat(report["time"]).timestamp(), time.time(), delta=600)
            node.start()
            self.assertIn(report["message"], logged(node, "previous_crash")[count]["message"])
        node.kill()
        node.start()
        self.assertEqual(len(logged(node, "previous_crash")), 5)

    @handles_faults
    def test_the_backtrace_begins_at_the_faulty_line(self):
        report = self.call_into_crash("plant_null", signal.SIGSEGV)
        source = (pathlib.Path(__file__).parents[2] / "support/planted_crashes.c").read_text()
        line = source[:source.index("the planted fault")].count("\n") + 1
        self.assertRegex(resolve(report), rf"(?s)^plant\S* at \S+planted_crashes.c:{line}\b.*gs_calls_run.*main")
        self.assertIn("with SIGSEGV in the thread main, in a call of the action tick;", report["message"])
        self.assertNotIn("secret", json.dumps(report))

    @handles_faults
    def test_a_jump_to_an_invalid_address(self):
        report = self.call_into_crash("plant_jump", signal.SIGSEGV)
        self.assertEqual(report["backtrace"][0], "unknown+0x1")
        self.assertRegex(resolve(report), "^(plant|run_action)")

    @handles_faults
    def test_a_stack_overflow_in_the_main_thread_and_in_a_thread_of_a_library(self):
        self.assertRegex(resolve(self.call_into_crash("plant_overflow", signal.SIGSEGV)), "^overflow")
        self.node.start()
        send(self.node, "PUT", "/actions/other", {"source": "function run() end -- compile:plant_overflow"})
        report = await_crash(self.node, signal.SIGSEGV)
        self.assertNotEqual(report["thread"], "main")
        self.assertRegex(resolve(report), "^overflow")

    def test_a_failed_assertion_precedes_the_report(self):
        self.call_into_crash(ASSERTION, signal.SIGABRT)
        self.assertRegex(self.node.log(), r'Assertion .* failed.\n.*"event":"crash"')

    def test_a_blocked_log_does_not_hang_the_process_and_the_next_start_has_the_report(self):
        self.node.stop()
        reader, writer = os.pipe()
        self.addCleanup(os.close, reader)
        self.addCleanup(os.close, writer)
        os.set_blocking(writer, False)
        with contextlib.suppress(BlockingIOError):
            while True:
                os.write(writer, b"\n" * 4096)
        os.set_blocking(writer, True)
        with subprocess.Popen(self.node.command(), env=self.node.environment(), stderr=writer) as process:
            try:
                wait_for_progress("the node is ready", self.node.ready)
                send(self.node, "POST", "/actions/tick", {"id": "a", "fault": ASSERTION})
                self.assertEqual(process.wait(60), -signal.SIGABRT)
            finally:
                process.kill()
        self.node.start()
        self.assertRegex(logged(self.node, "previous_crash")[0]["message"], r"action tick;.* globalstate\+0x")

    def test_a_damaged_report_file_does_not_prevent_the_start(self):
        for content in (b"", b"0" * 32, b"\xff" * 9000, b"\0" * 40 + b"\n"):
            pathlib.Path(self.node.directory, "data/crash-report").write_bytes(content)
            restart(self.node)
        self.assertEqual(len(logged(self.node, "previous_crash")), 4)


class Timers(OneRegion):
    def arm(self, id="secret-id", fault=ASSERTION, **args):
        """Stores a due timer, and stops the node before it has run."""
        restart(self.node, GS_TIMERS="off")
        schedule(self.node, id, fault=fault, **args)
        self.node.stop()
        self.node.extra = {}

    def disable(self, id="secret-id", **args):
        self.arm(id, **args)
        report, _ = restart_into_crash(self.node), restart_into_crash(self.node)
        self.node.start()
        self.assertIn(TWICE, await_failures(self.node, id)[0])
        return report

    def test_a_timer_fails_after_two_crashes_until_its_action_changes(self):
        node = self.node
        self.assertIn("in a timer of the action tick;", self.disable(delay=-120_000)["message"])
        self.assertNotIn("secret", "".join(str(logged(node, event)) for event in ("crash", "previous_crash")))
        self.assertNotIn(b"secret", stored_notes(node)["timer-crashes"])
        self.assertIn(TWICE, logged(node, "timer_disabled")[0]["message"])
        wait_for_progress("the metric", lambda: node.metric("gs_timers_failed_total") > 0)
        wait_for_progress("the last error", lambda: TWICE in node.call("GET", "/actions").body.decode())
        wait_for_progress("the condition", lambda: "timers_overdue" in problems(node))
        schedule(node, "innocent")
        await_ticks(node, "innocent")
        define(node, "tick", TICK)
        schedule(node, "secret-id", fault=ASSERTION)
        restart(node)
        self.assertIn(TWICE, await_failures(node, "secret-id")[0])
        define(node, "tick", FIXED)
        await_ticks(node, "secret-id")

    @handles_faults
    def test_a_timer_that_runs_out_of_memory_twice_is_disabled(self):
        self.assertRegex(self.disable(fault="plant_memory")["message"],
                         f"ran out of memory when it allocated {2 ** 63 - 1} bytes, .* in a timer of the action tick;")

    def test_a_disabled_timer_can_be_deleted_replaced_or_expire(self):
        node = self.node
        self.disable("ada")
        self.assertEqual(node.call("DELETE", "/timers/hero/ada/secret-key1").status, 204)
        self.assertEqual(timers(node, "ada"), [])
        schedule(node, "ada")
        await_first_run(node, "ada")
        schedule(node, "ada", fault=ASSERTION)
        await_failures(node, "ada")
        node.write("hero/ada", {"op": "expire", "inSeconds": 1})
        wait_for_progress("the deletion", lambda: node.metric("gs_timers") == 0)

    def test_many_timers_of_one_action_cost_four_crashes(self):
        node = self.node
        self.arm("ada", count=50)
        for _ in range(4):
            restart_into_crash(node)
        node.start()
        reasons = await_failures(node, "ada")
        self.assertGreaterEqual(sum(FOUR_TIMES in reason for reason in reasons), 48)
        define(node, "tick", FIXED)
        await_ticks(node, "ada", 50)

    def test_a_success_resets_the_count(self):
        node = self.node
        define(node, "tick", TICK.replace("ctx.reject(a.fault)", 'ctx.reject("plant_if_set")'))
        for _ in range(2):
            self.arm("ada")
            node.extra = {"TEST_PLANTED": ASSERTION}
            restart_into_crash(node)
            restart(node)
            await_first_run(node, "ada")
        node.stop()
        self.assertNotIn("timer-crashes", stored_notes(node))

    def test_a_kill_or_an_unrelated_crash_blames_no_timer(self):
        node = self.node
        self.arm("ada", fault="plant_if_set")
        for _ in range(2):
            node.extra = {"TEST_PLANTED": "plant_kill"}
            node.start(wait=False)
            node.wait(60, expected=(-signal.SIGKILL,))
        restart(node)
        await_first_run(node, "ada")
        for count in range(1, 4):
            schedule(node, "bob")
            await_ticks(node, "bob", count)
            node.send_signal(signal.SIGABRT)
            self.assertNotIn("action", await_crash(node)["message"])
            node.start()
        self.assertNotIn("timer-crashes", stored_notes(node))

    @handles_faults
    def test_a_timer_that_hangs_until_the_watchdog_aborts_the_node(self):
        node = self.node
        self.arm("ada", fault="plant_hang")
        for count in (1, 2):
            node.start(wait=False)
            wait_for_progress("the hang", lambda: node.log().count("planted hang") == count)
            node.send_signal(signal.SIGABRT)
            await_crash(node)
        node.start()
        self.assertIn(TWICE, await_failures(node, "ada")[0])

    def test_a_revision_with_another_library_runs_the_timer_and_its_rollback_does_not(self):
        node = self.node

        def deploy(fault, **more):
            body = f"local a = args if rules.fault then ctx.reject(rules.fault) end {COUNT}"
            return revision_of(apply(node, {
                "hero.json": {"writes": "home"}, "lib/rules.lua": f"return {{fault = {fault}}}",
                "actions/set.lua": SET, "actions/tick.lua": action(body, "rules"), **more}))

        faulty = deploy(f'"{ASSERTION}"')
        self.disable("ada")
        deploy(f'"{ASSERTION}"', **{"actions/unrelated.lua": action("return 1")})
        restart(node)
        self.assertIn(TWICE, await_failures(node, "ada")[0])
        deploy("false")
        await_ticks(node, "ada")
        revision_of(schema(node, "rollback", faulty))
        schedule(node, "ada", fault=ASSERTION)
        self.assertIn(TWICE, await_failures(node, "ada")[0])

    def test_without_timers_nothing_runs_and_nothing_is_lost(self):
        node = self.node
        restart(node, GS_TIMERS="off")
        schedule(node, "ada")
        node.write("hero/ada", {"op": "expire", "inSeconds": 1})
        wait_for_progress("the condition", lambda: "timers_off" in problems(node))
        wait_for_progress("the expiry", lambda: node.state("hero/ada") == {})
        self.assertEqual(node.call("GET", "/health/ready").status, 200)
        self.assertEqual(len(logged(node, "timers_off")), 1)
        self.assertEqual([timer["failures"] for timer in timers(node, "ada")], [0])
        restart(node)
        wait_for_progress("the run", lambda: node.metric("gs_timers_fired_total") == 1)
        self.assertNotIn("timers_off", problems(node))

    def test_without_timers_an_erasure_still_removes_the_players_timers(self):
        node = self.node
        restart(node, GS_TIMERS="off")
        node.write("hero/ada", assign("/name", "n"))
        succeed(node.call("POST", "/actions/set", {"id": "ada"}, None, player("leaves")))
        succeed(node.call("POST", "/subjects/player:leaves/erase", {}))
        wait_for_progress("the removal", lambda: node.metric("gs_timers_skipped_total") == 1)
        self.assertEqual(node.state("hero/ada"), {"name": "n"})


class Regions(unittest.TestCase):
    def start(self, regions, **options):
        cluster = self.enterContext(Cluster(PROGRAM, regions=regions, node_type=Planted, **options))
        cluster.wait_linked()
        return cluster

    def test_an_heir_disables_the_timer_too(self):
        cluster = self.start(REGIONS)
        home, heir = cluster[EU], cluster[US]
        install(home)
        restart(home, GS_TIMERS="off")
        schedule(home, "ada", fault=ASSERTION)
        cluster.wait_converged()
        self.assertEqual(timers(heir, "ada")[0]["home"], EU)
        home.stop()
        home.extra = {}
        restart_into_crash(home)
        wait_for_progress("the outage", lambda: all(node.peer(EU)["reach"] != "direct" for node in (heir, cluster[AP])))
        cluster.run("suspend", EU, "--stopped", "--url", f"http://127.0.0.1:{heir.http_port}",
                    "--token-file", cluster.token_file)
        await_crash(heir)
        restart_into_crash(heir)
        heir.start()
        self.assertIn(TWICE, await_failures(heir, "ada")[0])
        self.assertEqual(heir.call_linked("DELETE", "/timers/hero/ada/secret-key1").status, 204)

    def test_standbys_share_the_count(self):
        with Postgres() as server, Cluster(PROGRAM, regions=[EU], node_type=Planted, start=False, GS_STANDBY="on",
                                           GS_LEASE=SHORT_LEASE, DATABASE_URL=server.url()) as cluster:
            first = start_active(cluster[EU])
            install(first)
            restart(first, GS_TIMERS="off")
            schedule(first, "ada", fault=ASSERTION)
            first.stop()
            first.extra = {}
            second = add_process(first, "second")
            for process in (first, second, first):
                restart_into_crash(process)
            start_active(second)
            self.assertIn(TWICE, await_failures(second, "ada")[0])

    def test_a_check_that_crashes_on_a_write_and_on_a_replicated_event(self):
        cluster = self.start([EU, US], network=forwarder.Network())
        node, peer = cluster[EU], cluster[US]
        peer.program = PROGRAM
        restart(peer)
        put_schema(node, "item", {"check": "function check() end"})
        cluster.wait_converged()
        write = {"eventType": "check." + ASSERTION, "ops": [increment("/n", 1)]}
        send(node, "PATCH", "/state/item/secret-id", write)
        self.assertIn("thread main, in the check of the type item;", await_crash(node)["message"])
        cluster.network.isolate(EU)
        node.start()
        node.write("item/secret-id", increment("/n", 1))
        time.sleep(0.01)  # Only the later of two concurrent events is checked again, and they could share a timestamp.
        succeed(peer.call("PATCH", "/state/item/secret-id", write))
        put_schema(peer, "item", {})
        cluster.network.heal()
        for report in (await_crash(node), restart_into_crash(node)):
            self.assertIn("thread pool, in the check of the type item;", report["message"])
        restart(node, GS_DETECTION="off")
        wait_for_progress("the condition", lambda: "detection_off" in problems(node))
        succeed(node.call("PATCH", "/state/item/secret-id", write))
        assert_replicated("item/secret-id", {"n": 3}, node, peer)

    def test_a_snapshot_passes_a_replicated_event_that_crashes_the_node(self):
        cluster = self.start([EU, US], network=forwarder.Network())
        node, peer = cluster[EU], cluster[US]
        peer.program = PROGRAM
        restart(peer)
        for _ in range(4):  # so that a snapshot is smaller than the log
            succeed(peer.call("POST", "/events", {"events": [EVENT] * 1000}))
        cluster.wait_converged()
        peer.write("item/secret-id", increment("/n", 1), eventType="apply." + ASSERTION)
        self.assertRegex(await_crash(node)["message"], f"in a batch of the region {US} that begins with event [1-9]")
        restart_into_crash(node)
        cluster.network.isolate(EU)
        node.start()
        node.write("item/local", increment("/n", 1))
        node.stop()
        cluster.network.heal()
        os.rename(node.directory + "/data", node.directory + "/old")
        restart(node, GS_BOOTSTRAP_EVENTS="1")
        assert_replicated("item/secret-id", {"n": 1}, node, peer)
        assert_equal_digests(node, peer)


if __name__ == "__main__":
    unittest.main()
