#!/usr/bin/env python3
"""Each alert of deploy/prometheus fires while its trouble lasts, not before and not after, and says what it should.

usage: alerts.py SOURCE

Prometheus' own promtool checks the rules, the example of a configuration, and what the rules make of the series below.
"""
import json
import os
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile

import yaml

NODE = 'job="globalstate",instance="eu"'
A, B = ',process="a"', ',process="b"'
PHASE = 20  # minutes: all is well, the trouble, all is well


def gauge(name, well, trouble, labels="", phase=PHASE):
    """A series that has one value while all is well, and another one while it is not."""
    return f"{name}{{{NODE}{labels}}}", f"{well}x{phase - 1} {trouble}x{phase - 1} {well}x{phase - 1}"


def problem(code, peer=""):
    """A series that is there only while the trouble lasts."""
    return f'gs_problem{{{NODE},code="{code}",peer="{peer}"}}', f"_x{PHASE} 1x{PHASE - 1} _x{PHASE}"


def counter(name, step, labels="", phase=PHASE):
    """One that grows by `step` a minute while the trouble lasts."""
    return (f"{name}{{{NODE}{labels}}}",
            f"0x{phase - 1} {step}+{step}x{phase - 1} {step * phase}x{phase - 1}")


# alert: (the series, what it says, minutes a phase)
CASES = {
    "GlobalStateDown": ([gauge("up", 1, 0)], "Prometheus cannot scrape the node of eu"),
    "GlobalStateNotReady": ([gauge("gs_ready", 1, 0)], "eu is running but not ready for requests"),
    "GlobalStateRestarts": ([(f"process_start_time_seconds{{{NODE}}}", "10x19 20+10x19 210x19")],
                            "eu restarted 15 times in 15 minutes"),
    "GlobalStateClock": ([gauge("gs_clock_wrong", 0, 0), gauge("gs_clock_ahead_seconds", 0.2, -12)],
                         "The clock of eu differs from the other regions' clocks"),
    "GlobalStateOverload": ([counter("gs_core_calls_refused_total", 120)],
                            "eu is overloaded and rejects requests"),
    "GlobalStateQueue": ([gauge("gs_queue_delay_seconds", 0.02, 0.15)],
                         "Requests to eu queue for 150ms"),
    "GlobalStateErrors": ([counter("gs_http_requests_total", 60, ',status="5xx"'),
                           (f'gs_http_requests_total{{{NODE},status="2xx"}}', "0+540x59")],
                          "10% of the requests to eu fail with a 5xx status"),
    "GlobalStateProblem": ([problem("versions", "us")], "eu reports a health condition: versions us"),
    "GlobalStateNoActive": ([gauge("gs_active", 1, 0, A), gauge("gs_active", 0, 0, B),
                             *(gauge("gs_info", 1, 1, process + ',region="eu"') for process in (A, B))],
                            "eu has standbys but no active process"),
    "GlobalStateNoStandby": ([gauge("gs_active", 1, 1), gauge("gs_standbys", 1, 0)],
                             "eu has no standby that could take over"),
    "GlobalStateStandbyDown": ([gauge("gs_active", 1, 1, A), gauge("up", 1, 0, B)],
                               "Prometheus cannot scrape process b of eu"),
    "GlobalStateBackupOld": ([gauge("gs_backup_age_seconds", 90000, 94000)],
                             "eu has had no successful backup for more than 26 hours"),
    "GlobalStateNoProviderKeys": ([gauge("gs_jwks_keys", 2, 0)],
                                  "eu has no key of the identity provider, so players cannot sign in"),
    "GlobalStateShardLabel": ([gauge("gs_shards", 1, 3)],
                              "eu is one of 3 shards, but its scrape target has no label `shard`"),
    "GlobalStateAnomaly": ([counter("gs_anomalies_total", 1)],
                           "eu detected unusually large gains or frequent changes"),
    "GlobalStateUnreachable": ([problem("peer_lost", "us")], "eu cannot reach us"),
    "GlobalStateHomeUnreachable": ([problem("home_unreachable", "us")], "Writes in eu fail if they need a home in us"),
    "GlobalStateFenced": ([problem("fenced")],
                          "eu is fenced, and rejects definitions and writes that need a home or rights"),
    "GlobalStateSuspended": ([gauge("gs_suspension", 0, 1, ',peer="ap",heir="us",state="suspended"')],
                             "ap is suspended, and us uses its homes and rights"),
    "GlobalStateWritesLost": ([problem("writes_lost", "eu"), gauge("gs_fork_import_refused", 0, 3)],
                              "eu lists 3 acknowledged writes that were not applied"),
    "GlobalStateUntrusted": ([problem("untrusted")], "Untrusted key: eu cannot connect to a peer"),
    "GlobalStateBehind": ([problem("behind", "us")], "eu is missing events that us has"),
    "GlobalStateLag": ([gauge("gs_peer_lag_seconds", 0.1, 31, ',peer="us"')], "Replication from eu to us lags by 31 s"),
    "GlobalStateWorkers": ([gauge("gs_subscription_lag_seconds", 2, 301, ',subscription="mail"')],
                           "Subscription mail in eu lags by 301 s"),
    "GlobalStateActionFails": ([counter("gs_action_failures_total", 3, ',action="buy"'),
                                counter("gs_action_calls_total", 60, ',action="buy"')],
                               "5% of the calls of the action buy in eu fail"),
    "GlobalStateTimersOverdue": ([gauge("gs_timers_overdue", 0, 4)],
                                 "eu has 4 timers that are more than a minute late"),
    "GlobalStateParked": ([gauge("gs_subscription_parked", 0, 3, ',subscription="mail"')],
                          "Subscription mail in eu has 3 dead-lettered events"),
    "GlobalStateEventsAtRisk": ([gauge("gs_subscription_retention_used_percent", 2, 51, ',subscription="mail"')],
                                "An unprocessed event of mail in eu has reached 51% of its retention period"),
    "GlobalStateEventsLost": ([gauge("gs_subscription_gap", 0, 3, ',subscription="mail"')],
                              "eu has stopped mail, because it lacks unprocessed events"),
    "GlobalStateQuarantine": ([gauge("gs_quarantine_batches", 0, 3)],
                              "eu has quarantined 3 batches from other regions"),
    "GlobalStateFork": ([gauge("gs_forked_origins", 0, 1)],
                        "eu detected a split brain: one region signed two histories"),
    "GlobalStateStoreAway": ([gauge("gs_store_up", 1, 1), gauge("gs_breaker_state", 0, 2, ',path="history"')],
                             "The store of eu is unavailable"),
    "GlobalStateStoreWentBack": ([counter("gs_store_went_back_total", 1, phase=100)],
                                 "The database of eu has lost acknowledged writes", 100),
    "GlobalStateStoreSlow": ([counter("gs_store_commit_seconds_bucket", 0, ',le="0.1"'),
                              counter("gs_store_commit_seconds_bucket", 60, ',le="0.5"'),
                              counter("gs_store_commit_seconds_bucket", 60, ',le="+Inf"')],
                             "Writes in eu wait 496ms for the store"),
    "GlobalStateRedis": ([gauge("gs_breaker_state", 0, 2, ',dependency="redis"')],
                         "eu is bypassing Redis, which is unavailable or too slow"),
    "GlobalStateDiskFull": ([gauge("gs_disk_size_bytes", 100, 100), gauge("gs_disk_free_bytes", 60, 5)],
                            "Only 5% of the disk of eu is free"),
    "GlobalStateDiskFills": ([gauge("gs_disk_size_bytes", 1000, 1000, phase=200),
                              (f"gs_disk_free_bytes{{{NODE}}}", "480x199 480-0.5x199 480x199")],
                             "At the current rate, the disk of eu will be full within two days", 200),
    "GlobalStateJobFailing": ([gauge("gs_job_failing", 0, 1, ',name="erasure"')],
                              "The background job erasure of eu keeps failing"),
    "GlobalStateDamaged": ([problem("damaged")], "The store of eu contains corrupted data"),
    "GlobalStateRepaired": ([counter("gs_log_healed_total", 1, phase=100),
                             counter("gs_verify_repaired_total", 0, phase=100)],
                            "eu repaired corrupted data in memory or on disk", 100),
    "GlobalStateDiffers": ([problem("differs", "us")], "The states of eu and us differ, and the repair failed"),
    "GlobalStateUnverified": ([gauge("gs_verify_age_seconds", 300, 3700)],
                              "eu has not compared its state with any peer for an hour"),
}

# Series that describe a standby, or a region without any backup: (alert, series, whether it fires in the second phase).
STANDBY = gauge("gs_active", 0, 0, B)
LONG_RUNNING = gauge("process_start_time_seconds", -100000, -100000, B)
FURTHER_CASES = [
    ("GlobalStateDown", [gauge("gs_active", 1, 1, A), gauge("up", 0, 0, B)], False),
    ("GlobalStateDown", [gauge("gs_active", 0, 0, A), gauge("up", 0, 0, B)], True),
    ("GlobalStateNotReady", [STANDBY, gauge("gs_ready", 0, 0, B)], False),
    ("GlobalStateNotReady", [gauge("gs_ready", 0, 0), gauge("gs_draining", 1, 1)], False),
    ("GlobalStateNotReady", [STANDBY, gauge("gs_active", 1, 1, A), gauge("gs_ready", 0, 0, A)], True),
    ("GlobalStateErrors", [STANDBY, counter("gs_http_requests_total", 60, B + ',status="5xx"')], False),
    ("GlobalStateErrors", [STANDBY, counter("gs_http_requests_total", 60, A + ',status="5xx"')], True),
    ("GlobalStateStoreAway", [STANDBY, gauge("gs_store_up", 0, 0, B)], False),
    ("GlobalStateStoreAway", [STANDBY, gauge("gs_store_up", 0, 0, B), gauge("gs_store_up", 1, 1, A),
                              gauge("gs_breaker_state", 2, 2, A + ',path="load"')], True),
    ("GlobalStateNoStandby", [STANDBY, gauge("gs_standbys", 0, 0, B)], False),
    ("GlobalStateBackupOld", [LONG_RUNNING], True),
    ("GlobalStateBackupOld", [gauge("process_start_time_seconds", 0, 0)], False),
    ("GlobalStateBackupOld", [LONG_RUNNING, gauge("gs_backup_age_seconds", 60, 60, B)], False),
    ("GlobalStateBackupOld", [LONG_RUNNING, STANDBY], False),
]

# Rejections and rare failures cause no alert, and overdue timers cause only one.
FURTHER_CASES += [
    ("GlobalStateActionFails", [counter("gs_action_calls_total", 600), counter("gs_action_rejections_total", 500),
                                counter("gs_action_failures_total", 1)], False),
    ("GlobalStateProblem", [problem("timers_overdue")], False),
    ("GlobalStateProblem", [problem("home_unreachable", "us")], False),
    ("GlobalStateProblem", [problem("fenced"), problem("suspended", "us")], False),
    ("GlobalStateProblem", [problem("job_failing")], False),
    ("GlobalStateProblem", [problem("subscription_gap")], False),
    ("GlobalStateProblem", [problem("old_log")], False),
    ("GlobalStateWritesLost", [gauge("gs_fork_import_refused", 0, 3)], False),
    ("GlobalStateProblem", [problem("writes_lost", "eu")], False),
    ("GlobalStateProblem", [problem("unfenced")], True),
    ("GlobalStateSuspended", [gauge("gs_suspension", 0, 1, ',peer="ap",heir="us",state="voting"')], False),
]

# Requests that are rejected for their deadline are an overload too, unless they are rare.
FURTHER_CASES += [
    ("GlobalStateOverload", [counter("gs_core_calls_refused_total", 0), counter("gs_requests_shed_total", 120)], True),
    ("GlobalStateOverload", [counter("gs_core_calls_refused_total", 0), counter("gs_requests_shed_total", 30)], False),
]

# Two shards of one region: the healthy shard must not hide the other one's condition.
ZERO, ONE = ',shard="0"', ',shard="1"'
FURTHER_CASES += [
    ("GlobalStateDown", [gauge("gs_active", 1, 1, ZERO), gauge("up", 0, 0, ONE)], True),
    ("GlobalStateStandbyDown", [gauge("gs_active", 1, 1, ZERO), gauge("up", 0, 0, ONE)], False),
    ("GlobalStateNoActive", [gauge("gs_active", 1, 1, ZERO), gauge("gs_active", 0, 0, ONE),
                             *(gauge("gs_info", 1, 1, shard + ',region="eu"') for shard in (ZERO, ONE))], True),
    ("GlobalStateErrors", [counter("gs_http_requests_total", 60, ONE + ',status="5xx"'),
                           counter("gs_http_requests_total", 60000, ZERO + ',status="2xx"')], True),
    ("GlobalStateStoreAway", [gauge("gs_active", 0, 0, ZERO), gauge("gs_store_up", 0, 0, ONE)], True),
    ("GlobalStateDiffers", [counter("gs_verify_repaired_total", 1), problem("differs", "us")], True),
    ("GlobalStateShardLabel", [gauge("gs_shards", 2, 2, ZERO)], False),
]


def in_shard(series, summary):
    """The same case in shard 0, whose alert must name that shard."""
    return [(name.replace(NODE, NODE + ZERO), values) for name, values in series], "Shard 0: " + summary


def panel_group(folder):
    """The Grafana panels separate two shards of a region, and count the region only while both are up."""
    panels = json.loads((folder / "../grafana/globalstate.json").read_text(encoding="utf-8"))["panels"]
    queries = {panel["title"]: panel["targets"][0]["expr"] for panel in panels if panel.get("targets")}
    series = [gauge("up", 1, 1, ZERO), gauge("up", 1, 0, ONE), gauge("gs_ready", 1, 1, ZERO),
              (f"gs_ready{{{NODE}{ONE}}}", f"1x{PHASE - 1} stale"),
              gauge("gs_backup_age_seconds", 5, 5, ZERO), gauge("gs_backup_age_seconds", 7, 7, ONE)]
    ages = {'{instance="eu"%s}' % shard: age for shard, age in ((ZERO, 5), (ONE, 7))}
    cases = [("Regions up", ".*", 1, {"{}": 1}), ("Regions up", ".*", 2, {"{}": 0}),
             ("Regions ready", ".*", 1, {"{}": 1}), ("Regions ready", ".*", 2, {"{}": 0}),
             ("Time since last backup", ".*", 1, ages),
             ("Time since last backup", "1", 1, {'{instance="eu",shard="1"}': 7})]
    return {"interval": "1m", "input_series": [{"series": name, "values": values} for name, values in series],
            "promql_expr_test": [{"expr": queries[title].replace("$region", ".*").replace("$shard", shard),
                                  "eval_time": f"{number * PHASE - 1}m",
                                  "exp_samples": [{"labels": key, "value": value} for key, value in samples.items()]}
                                 for title, shard, number, samples in cases]}


def labels_of(series):
    return {name: value for name, value in re.findall(r'(\w+)="([^"]*)"', series) if value and name != "le"}


def group(rule, series, summary, phase=PHASE):
    """A test of promtool: what holds at the end of each phase."""
    alert = {"exp_labels": {**labels_of(series[-1][0]), **rule["labels"]},
             "exp_annotations": {"summary": summary, "runbook": rule["annotations"]["runbook"]}}
    kept = re.search(r"sum by \(([\w, ]+)\) \(", rule["expr"])
    if kept:
        alert["exp_labels"] = {name: value for name, value in alert["exp_labels"].items()
                               if name in (*kept[1].split(", "), "severity")}
    return {"interval": "1m", "input_series": [{"series": name, "values": values} for name, values in series],
            "alert_rule_test": [{"alertname": rule["alert"], "eval_time": f"{number * phase - 1}m",
                                 "exp_alerts": [alert] if number == 2 else []} for number in (1, 2, 3)]}


def further_group(name, series, fires):
    return {"interval": "1m", "input_series": [{"series": one, "values": values} for one, values in series],
            "promql_expr_test": [{"expr": f'count(ALERTS{{alertname="{name}",alertstate="firing"}})',
                                  "eval_time": f"{2 * PHASE - 1}m",
                                  "exp_samples": [{"labels": "{}", "value": 1}] if fires else []}]}


def run(*arguments):
    done = subprocess.run(["promtool", *arguments], capture_output=True, text=True, check=False,
                          env={**os.environ, "GOGC": "800"})  # By default, much of its time goes to garbage collection.
    if done.returncode != 0:
        sys.exit(f"promtool {' '.join(map(str, arguments))}:\n{done.stdout}{done.stderr}")


def main():
    if shutil.which("promtool") is None:
        sys.exit("alerts.py: promtool is missing: deploy/packages.txt names its package")
    folder = pathlib.Path(sys.argv[1]).resolve() / "deploy/prometheus"
    rules = [rule for group in yaml.safe_load((folder / "alerts.yml").read_text(encoding="utf-8"))["groups"]
             for rule in group["rules"]]
    names = {rule["alert"] for rule in rules}
    if names != set(CASES):
        sys.exit(f"alerts.py: without a case, or without a rule: {sorted(names ^ set(CASES))}")
    unnamed = [rule["alert"] for rule in rules
               if 'shard=""' not in rule["expr"] and "$labels.shard" not in rule["annotations"]["summary"]]
    if unnamed:
        sys.exit(f"alerts.py: these summaries do not name the shard: {unnamed}")
    run("check", "rules", folder / "alerts.yml")
    run("check", "config", folder / "prometheus.yml")
    with tempfile.TemporaryDirectory() as place:
        tests = pathlib.Path(place, "tests.yml")
        groups = [group(rule, *CASES[rule["alert"]]) for rule in rules]
        groups += [group(rule, *in_shard(*CASES[rule["alert"]])) for rule in rules
                   if ", shard" in rule["expr"] and len(CASES[rule["alert"]]) == 2]  # the long cases are slow
        groups += [further_group(*case) for case in FURTHER_CASES] + [panel_group(folder)]
        tests.write_text(yaml.safe_dump({"rule_files": [str(folder / "alerts.yml")], "evaluation_interval": "1m",
                                         "tests": groups}), encoding="utf-8")
        run("test", "rules", tests)


if __name__ == "__main__":
    main()
