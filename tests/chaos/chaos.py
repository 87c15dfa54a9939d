"""Injects faults into three regions under load, then judges the clients' history.

The exit status is 0 if the run found no violation, 1 if it found one or the regions did not recover, 2 for wrong
arguments, and 77 if this machine cannot run the suite. The logs of a failed run remain in var/chaos/.
"""
import argparse
import os
import random
import shutil
import sys
import tempfile
import traceback
from pathlib import Path

import faults
import judges
import report
from support import sandbox
from administrator import Administrator
from history import History
from topology import Topology
from workloads import Load

ROOT = Path(__file__).resolve().parents[2]


def positive(text: str) -> float:
    if not 0 < float(text) < float("inf"):
        raise argparse.ArgumentTypeError("must be a positive number")
    return float(text)


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="tests/chaos/run.sh", description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--seed", type=int, default=random.randrange(1, 1_000_000), metavar="N",
                        help="selects the faults and the clients' requests (default: random)")
    parser.add_argument("--seconds", type=positive, default=120, metavar="S",
                        help="how long to inject faults (default: 120)")
    parser.add_argument("--history", type=Path, metavar="FILE", help="write the clients' history here, as JSON Lines")
    parser.add_argument("--rate", type=positive, default=1, metavar="FACTOR", help="multiplies the clients' rates")
    parser.add_argument("--fault", action="append", choices=sorted(faults.KINDS), metavar="KIND",
                        help="inject only this kind; may be repeated: " + ", ".join(sorted(faults.KINDS)))
    parser.add_argument("--keep", action="store_true", help="keep the logs of a successful run too")
    parser.add_argument("--program", type=Path, default=ROOT / "build/node/cli/globalstate", metavar="FILE",
                        help="test this program instead of building one")
    parser.add_argument("--inside", type=Path, help=argparse.SUPPRESS)  # the log directory, inside the sandbox
    options = parser.parse_args()
    if not os.access(options.program, os.X_OK):
        parser.error(f"{options.program} is not a program")
    if options.history and not options.inside:
        try:
            options.history.write_text("")
        except OSError as error:
            parser.error(f"cannot write {options.history}: {error.strerror}")
    return options


def run(options: argparse.Namespace) -> int:
    """Performs one run inside the sandbox, and returns its exit status."""
    sandbox.furnish(options.inside, {"globalstate": options.program, "haproxy.cfg": ROOT / "deploy/haproxy.cfg",
                                     "patroni.yml": ROOT / "deploy/patroni.yml"})
    history = History(sandbox.LOGS / "history.jsonl")
    cluster = Topology()
    cluster.start()
    administrator = Administrator(cluster, history)
    administrator.set_up()
    load = Load(cluster, history, options.seed, options.rate)
    load.start()
    injector = faults.Injector(load, administrator, options.fault or sorted(faults.KINDS))
    problems = []
    try:
        injector.run(options.seconds)
        load.wait_for_progress()
        load.stop_writers()
        administrator.settle(load)
    except Exception:  # the history up to this point is still judged
        problems.append(f"the run did not finish: {traceback.format_exc()}{cluster.describe()}")
    entries = history.close()
    problems += load.errors + cluster.supervisor.crashes
    if not injector.injected:
        problems.append("no fault was injected")
    return report.print_report(entries, injector.injected, judges.judge(entries), problems)


def main() -> int:
    options = parse_arguments()
    if options.inside:
        status = run(options)
        sys.stdout.flush()
        os._exit(status)  # client threads may still be running
    missing = sandbox.missing()
    if missing:
        print(f"skipped: it needs {missing}")
        return 77
    (ROOT / "var/chaos").mkdir(parents=True, exist_ok=True)
    logs = Path(tempfile.mkdtemp(prefix=f"seed-{options.seed}-", dir=ROOT / "var/chaos"))
    print(f"seed {options.seed}, {options.seconds:g} s of faults, logs in {logs}", flush=True)
    status = sandbox.run([sys.executable, __file__, *sys.argv[1:], f"--seed={options.seed}", f"--inside={logs}"])
    if options.history and (logs / "history.jsonl").exists():
        with open(logs / "history.jsonl", "rb") as source, open(options.history, "wb") as target:
            shutil.copyfileobj(source, target)
    if status == 0 and not options.keep:
        shutil.rmtree(logs)
    else:
        print(f"the logs and the history are in {logs}")
    return status


if __name__ == "__main__":
    sys.exit(main())
