"""The example's bots play under the faults of tests/chaos, and then with one region down. An audit follows.

The exit status is 0 without violations, 77 if this machine cannot run the faults, and 1 otherwise. The logs, the bots'
reports and the final states of a failed run remain in var/chaos/.
"""
import argparse, collections, json, os, shutil, sys, tempfile, time, traceback
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parents[1] / "chaos"))
import example, faults, phases
from administrator import Administrator
from audit import audit
from bots import Bots
from example import ROOT
from history import History
from patience import until
from support import sandbox
from topology import HTTP_PORT, PROGRAM, Topology
from workloads import RUSH_SECONDS
from world import FAST, World

RATE_AFTER_FAULTS = 15


class Clients:
    """The bots, as the injector of faults uses them."""
    busy_type = "hero"

    def __init__(self, cluster, bots, seed):
        self.cluster, self.bots, self.seed = cluster, bots, seed

    def rush(self, region):
        self.bots.rush_ends[region.name] = time.monotonic() + RUSH_SECONDS


def play(options, cluster):
    regions = {region.name: region for region in cluster.regions}
    world = World(PROGRAM, {name: (region.proxy.machine.address, HTTP_PORT) for name, region in regions.items()},
                  (sandbox.HOME / "jwt-secret").read_text())
    world.install(FAST)
    bots = Bots(options.folder / "examples/rpg", world, options.bots, options.rate, options.seed,
                {name: region.gate for name, region in regions.items()})
    injector = faults.Injector(Clients(cluster, bots, options.seed),
                               Administrator(cluster, History(sandbox.LOGS / "history.jsonl")),
                               options.fault or sorted(faults.KINDS))
    try:
        bots.sign_up()
        with bots.playing(bots.travel):
            injector.run(options.seconds)
        print("faults:", dict(sorted(collections.Counter(fault.kind for fault in injector.injected).items())))
        for region in cluster.regions:
            until(f"{region.name} recovers", region.active)
        bots.rate = RATE_AFTER_FAULTS
        phases.cover_economy(bots)
        victim = cluster.regions[options.seed % len(regions)]
        refusals = phases.outage(world, bots, victim.name, victim.without_processes(),
                                 min(2000, max(100, int(options.seconds))))
    finally:
        (sandbox.LOGS / "reports.jsonl").write_text("".join(json.dumps(report) + "\n" for report in bots.reports))
    final = world.collect()
    (sandbox.LOGS / "regions.json").write_text(json.dumps(final))
    return phases.print_report(bots.reports, final, {
        **audit(bots.reports, final), phases.AVAILABLE: refusals, "no crash": cluster.supervisor.crashes})


def run_inside(options):
    sandbox.furnish(options.inside, {"globalstate": options.program, "haproxy.cfg": ROOT / "deploy/haproxy.cfg",
                                     "patroni.yml": ROOT / "deploy/patroni.yml"})
    cluster, has_passed = Topology(), False
    try:
        cluster.start()
        has_passed = play(options, cluster)
    except Exception:
        print(f"the run did not finish: {traceback.format_exc()}{cluster.describe()}\n{cluster.supervisor.crashes}")
    print("PASSED" if has_passed else "FAILED", flush=True)
    os._exit(int(not has_passed))  # other threads may still be running


def main():
    def path(text):
        return Path(text).resolve()
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.ArgumentDefaultsHelpFormatter)
    parser.add_argument("program", type=path)
    parser.add_argument("--folder", type=path, default=ROOT / "var/rpg-build", help="where to build the example")
    parser.add_argument("--seed", type=int, default=1, help="selects the faults and the bots' moves")
    parser.add_argument("--seconds", type=float, default=120, help="how long to inject faults")
    parser.add_argument("--bots", type=int, default=2, help="bots per region")
    parser.add_argument("--rate", type=float, default=2, help="turns per second of each bot")
    parser.add_argument("--fault", action="append", choices=sorted(faults.KINDS), metavar="KIND",
                        help="inject only this kind; may be repeated")
    parser.add_argument("--inside", type=path, help=argparse.SUPPRESS)  # the log directory, inside the sandbox
    options = parser.parse_args()
    if options.inside:
        run_inside(options)
    if missing := sandbox.missing():
        print(f"skipped: it needs {missing}")
        return 77
    example.build(options.program, options.folder)
    (ROOT / "var/chaos").mkdir(parents=True, exist_ok=True)
    logs = tempfile.mkdtemp(prefix=f"rpg-{options.seed}-", dir=ROOT / "var/chaos")
    print(f"seed {options.seed}, {options.seconds:g} s of faults, logs in {logs}", flush=True)
    status = sandbox.run([sys.executable, __file__, *sys.argv[1:], f"--inside={logs}"])
    if status == 0:
        shutil.rmtree(logs)
    return status


if __name__ == "__main__":
    sys.exit(main())
