# Prometheus alert rules. They expect every node to be scraped as the job `globalstate`, as in prometheus.yml.
# runbook.md explains each alert. The `runbook` annotation links to its procedure, or else to the list of alerts.
#
# With GS_STANDBY, scrape each process directly. Give all processes of a region the same `instance` label, and different
# `process` labels. A standby reports gs_active 0, and a process without GS_STANDBY has no such metric.
#
# With GS_SHARD, scrape each node directly, not through the router, and give it the label `shard`. Shards are separate
# clusters, so every rule that combines series keeps that label.
#
# A `critical` alert means that players are affected or data is at risk. A `warning` needs attention soon.
groups:
  - name: globalstate
    rules:
      # Node health.
      - alert: GlobalStateDown
        expr: up{job="globalstate"} == 0 unless on (job, instance, shard) gs_active == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: >-
            {{ with $labels.shard }}Shard {{ . }}: {{ end }}Prometheus cannot scrape the node of {{ $labels.instance }}
          runbook: "runbook.md#a-node-is-down"
      - alert: GlobalStateNotReady
        expr: gs_ready == 0 unless gs_active == 0 unless gs_draining == 1
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: >-
            {{ with $labels.shard }}Shard {{ . }}: {{ end }}{{ $labels.instance }} is running but not ready for requests
          runbook: "runbook.md#alerts"
      - alert: GlobalStateRestarts
        expr: changes(process_start_time_seconds{job="globalstate"}[15m]) > 2
        labels: {severity: critical}
        annotations:
          summary: >-
            {{ with $labels.shard }}Shard {{ . }}: {{ end }}{{ $labels.instance }} restarted {{ $value }} times in 15
            minutes
          runbook: "runbook.md#a-node-is-down"
      - alert: GlobalStateClock
        expr: gs_clock_wrong == 1 or on (job, instance, shard) abs(gs_clock_ahead_seconds) > 10
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: >-
            {{ with $labels.shard }}Shard {{ . }}: {{ end }}The clock of {{ $labels.instance }} differs from the other
            regions' clocks
          runbook: "runbook.md#a-clock-is-wrong"
      - alert: GlobalStateOverload
        expr: rate(gs_core_calls_refused_total[5m]) > 1 or rate(gs_requests_shed_total[5m]) > 1
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: >-
            {{ with $labels.shard }}Shard {{ . }}: {{ end }}{{ $labels.instance }} is overloaded and rejects requests
          runbook: "runbook.md#requests-are-slow-or-fail"
      - alert: GlobalStateQueue
        expr: gs_queue_delay_seconds > 0.1
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: >-
            {{ with $labels.shard }}Shard {{ . }}: {{ end }}Requests to {{ $labels.instance }} queue for
            {{ $value | humanizeDuration }}
          runbook: "runbook.md#requests-are-slow-or-fail"
      # A standby rejects all requests, so a process counts only if it has been active for the whole window.
      - alert: GlobalStateErrors
        expr: >-
          sum by (job, instance, shard) (rate(gs_http_requests_total{status="5xx",route!~"/health.*"}[5m])
          unless on (job, instance, shard, process) min_over_time(gs_active[5m]) == 0)
          / sum by (job, instance, shard) (rate(gs_http_requests_total{route!~"/health.*"}[5m])) > 0.01
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: >-
            {{ with $labels.shard }}Shard {{ . }}: {{ end }}{{ $value | humanizePercentage }} of the requests to
            {{ $labels.instance }} fail with a 5xx status
          runbook: "runbook.md#requests-are-slow-or-fail"
      - alert: GlobalStateProblem
        expr: >-
          gs_problem{code!~"peer_lost|behind|refused|untrusted|held|clock_wrong|fork|damaged|store_away|disk_low|overloaded",
          code!~"subscription_gap|old_log|returning",
          code!~"redis_unavailable|differs|timers_overdue|home_unreachable|suspended|fenced|job_failing|writes_lost"} == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: >-
            {{ with $labels.shard }}Shard {{ . }}: {{ end }}{{ $labels.instance }} reports a health condition:
            {{ $labels.code }} {{ $labels.peer }}
          runbook: "runbook.md#alerts"

      # Standbys. gs_info supplies the region's name, so the first rule works with any `instance` labels.
      - alert: GlobalStateNoActive
        expr: >-
          sum by (job, region, shard) (gs_active * on (job, instance, shard, process) group_left (region) gs_info) == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: >-
            {{ with $labels.shard }}Shard {{ . }}: {{ end }}{{ $labels.region }} has standbys but no active process
          runbook: "runbook.md#a-region-has-no-active-process"
      - alert: GlobalStateNoStandby
        expr: gs_standbys == 0 and gs_active == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: >-
            {{ with $labels.shard }}Shard {{ . }}: {{ end }}{{ $labels.instance }} has no standby that could take over
          runbook: "runbook.md#a-region-has-no-standby"
      - alert: GlobalStateStandbyDown
        expr: up{job="globalstate"} == 0 and on (job, instance, shard) gs_active == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: >-
            {{ with $labels.shard }}Shard {{ . }}: {{ end }}Prometheus cannot scrape process {{ $labels.process }} of
            {{ $labels.instance }}
          runbook: "runbook.md#a-region-has-no-standby"

      # Shards.
      - alert: GlobalStateShardLabel
        expr: gs_shards{shard=""} > 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is one of {{ $value }} shards, but its scrape target has no label `shard`"
          runbook: "runbook.md#alerts"

      # Player behavior.
      - alert: GlobalStateAnomaly
        expr: increase(gs_anomalies_total[10m]) > 0
        labels: {severity: warning}
        annotations:
          summary: >-
            {{ with $labels.shard }}Shard {{ . }}: {{ end }}{{ $labels.instance }} detected unusually large gains or
            frequent changes
          runbook: "runbook.md#alerts"

      # Replication and subscriptions.
      - alert: GlobalStateUnreachable
        expr: gs_problem{code="peer_lost"} == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: >-
            {{ with $labels.shard }}Shard {{ . }}: {{ end }}{{ $labels.instance }} cannot reach {{ $labels.peer }}
          runbook: "runbook.md#a-region-is-unreachable"
      - alert: GlobalStateHomeUnreachable
        expr: gs_problem{code="home_unreachable"} == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: >-
            {{ with $labels.shard }}Shard {{ . }}: {{ end }}Writes in {{ $labels.instance }} fail if they need a home in
            {{ $labels.peer }}
          runbook: "runbook.md#writes-fail-for-lack-of-a-home"
      - alert: GlobalStateFenced
        expr: gs_problem{code="fenced"} == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: >-
            {{ with $labels.shard }}Shard {{ . }}: {{ end }}{{ $labels.instance }} is fenced, and rejects
            definitions and writes that need a home or rights
          runbook: "runbook.md#a-region-is-fenced"
      # Even a short suspension can lose writes, so this alert has no delay.
      - alert: GlobalStateSuspended
        expr: gs_suspension{state=~"suspended|returning"} == 1
        labels: {severity: warning}
        annotations:
          summary: >-
            {{ with $labels.shard }}Shard {{ . }}: {{ end }}{{ $labels.peer }} is suspended, and {{ $labels.heir }} uses
            its homes and rights
          runbook: "runbook.md#wait-suspend-or-retire"
      - alert: GlobalStateWritesLost
        expr: >-
          gs_fork_import_refused > 0
          and on (job, instance, shard, process) gs_problem{code=~"writes_lost|retired"} == 1
        labels: {severity: warning}
        annotations:
          summary: >-
            {{ with $labels.shard }}Shard {{ . }}: {{ end }}{{ $labels.instance }} lists {{ $value }} acknowledged writes
            that were not applied
          runbook: "runbook.md#review-the-writes-that-a-suspension-lost"
      - alert: GlobalStateUntrusted
        expr: gs_problem{code=~"refused|untrusted"} == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: >-
            {{ with $labels.shard }}Shard {{ . }}: {{ end }}Untrusted key: {{ $labels.instance }} cannot connect to
            {{ or $labels.peer `a peer` }}
          runbook: "runbook.md#a-region-is-unreachable"
      - alert: GlobalStateBehind
        expr: gs_problem{code="behind"} == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: >-
            {{ with $labels.shard }}Shard {{ . }}: {{ end }}{{ $labels.instance }} is missing events that
            {{ $labels.peer }} has
          runbook: "runbook.md#replication-lags"
      - alert: GlobalStateLag
        expr: gs_peer_lag_seconds > 30
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: >-
            {{ with $labels.shard }}Shard {{ . }}: {{ end }}Replication from {{ $labels.instance }} to
            {{ $labels.peer }} lags by {{ $value }} s
          runbook: "runbook.md#replication-lags"
      - alert: GlobalStateWorkers
        expr: gs_subscription_lag_seconds > 300
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: >-
            {{ with $labels.shard }}Shard {{ . }}: {{ end }}Subscription {{ $labels.subscription }} in
            {{ $labels.instance }} lags by {{ $value }} s
          runbook: "runbook.md#a-subscription-falls-behind"
      - alert: GlobalStateActionFails
        expr: rate(gs_action_failures_total[10m]) / rate(gs_action_calls_total[10m]) > 0.01
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: >-
            {{ with $labels.shard }}Shard {{ . }}: {{ end }}{{ $value | humanizePercentage }} of the calls of the action
            {{ $labels.action }} in {{ $labels.instance }} fail
          runbook: "actions.md#monitoring"
      - alert: GlobalStateTimersOverdue
        expr: gs_timers_overdue > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: >-
            {{ with $labels.shard }}Shard {{ . }}: {{ end }}{{ $labels.instance }} has {{ $value }} timers that are more
            than a minute late
          runbook: "runbook.md#timers-are-overdue"
      - alert: GlobalStateParked
        expr: gs_subscription_parked > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: >-
            {{ with $labels.shard }}Shard {{ . }}: {{ end }}Subscription {{ $labels.subscription }} in
            {{ $labels.instance }} has {{ $value }} dead-lettered events
          runbook: "runbook.md#a-subscription-falls-behind"
      - alert: GlobalStateEventsAtRisk
        expr: gs_subscription_retention_used_percent > 50
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: >-
            {{ with $labels.shard }}Shard {{ . }}: {{ end }}An unprocessed event of {{ $labels.subscription }} in
            {{ $labels.instance }} has reached {{ $value }}% of its retention period
          runbook: "runbook.md#a-subscription-falls-behind"
      - alert: GlobalStateEventsLost
        expr: gs_subscription_gap > 0
        labels: {severity: critical}
        annotations:
          summary: >-
            {{ with $labels.shard }}Shard {{ . }}: {{ end }}{{ $labels.instance }} has stopped
            {{ $labels.subscription }}, because it lacks unprocessed events
          runbook: "runbook.md#a-gap-stops-a-subscription"
      - alert: GlobalStateQuarantine
        expr: gs_quarantine_batches > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: >-
            {{ with $labels.shard }}Shard {{ . }}: {{ end }}{{ $labels.instance }} has quarantined {{ $value }} batches
            from other regions
          runbook: "runbook.md#replication-lags"
      - alert: GlobalStateFork
        expr: gs_forked_origins > 0
        labels: {severity: critical}
        annotations:
          summary: >-
            {{ with $labels.shard }}Shard {{ . }}: {{ end }}{{ $labels.instance }} detected a split brain: one region
            signed two histories
          runbook: "runbook.md#a-region-has-two-histories"

      # Storage.
      - alert: GlobalStateStoreAway
        expr: >-
          (gs_store_up == 0 or on (job, instance, shard, process) gs_breaker_state{path=~"history|load"} > 0)
          unless on (job, instance, shard, process) gs_active == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: >-
            {{ with $labels.shard }}Shard {{ . }}: {{ end }}The store of {{ $labels.instance }} is unavailable
          runbook: "runbook.md#the-store-is-unavailable"
      - alert: GlobalStateStoreWentBack
        expr: increase(gs_store_went_back_total[1h]) > 0
        labels: {severity: critical}
        annotations:
          summary: >-
            {{ with $labels.shard }}Shard {{ . }}: {{ end }}The database of {{ $labels.instance }} has lost acknowledged
            writes
          runbook: "runbook.md#the-database-lost-writes"
      - alert: GlobalStateStoreSlow
        expr: >-
          histogram_quantile(0.99, sum by (job, instance, shard, le) (rate(gs_store_commit_seconds_bucket[5m]))) > 0.1
          or on (job, instance, shard) gs_core_wait_seconds > 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: >-
            {{ with $labels.shard }}Shard {{ . }}: {{ end }}Writes in {{ $labels.instance }} wait
            {{ $value | humanizeDuration }} for the store
          runbook: "runbook.md#requests-are-slow-or-fail"
      - alert: GlobalStateJobFailing
        expr: gs_job_failing == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: >-
            {{ with $labels.shard }}Shard {{ . }}: {{ end }}The background job {{ $labels.name }} of
            {{ $labels.instance }} keeps failing
          runbook: "runbook.md#a-background-job-keeps-failing"
      - alert: GlobalStateRedis
        expr: gs_breaker_state{dependency="redis"} > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: >-
            {{ with $labels.shard }}Shard {{ . }}: {{ end }}{{ $labels.instance }} is bypassing Redis, which is
            unavailable or too slow
          runbook: "runbook.md#alerts"
      - alert: GlobalStateDiskFull
        expr: gs_disk_free_bytes / gs_disk_size_bytes < 0.1 and gs_disk_free_bytes < 2e10
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: >-
            {{ with $labels.shard }}Shard {{ . }}: {{ end }}Only {{ $value | humanizePercentage }} of the disk of
            {{ $labels.instance }} is free
          runbook: "runbook.md#the-disk-is-filling-up"
      - alert: GlobalStateDiskFills
        expr: >-
          predict_linear(gs_disk_free_bytes[6h], 2 * 86400) < 0 and gs_disk_free_bytes / gs_disk_size_bytes < 0.5
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: >-
            {{ with $labels.shard }}Shard {{ . }}: {{ end }}At the current rate, the disk of {{ $labels.instance }} will
            be full within two days
          runbook: "runbook.md#the-disk-is-filling-up"
      # 93,600 s are 26 hours. If there has been no backup, the age of the process counts.
      - alert: GlobalStateBackupOld
        expr: >-
          (gs_backup_age_seconds or time() - process_start_time_seconds{job="globalstate"}) > 93600
          unless gs_active == 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: >-
            {{ with $labels.shard }}Shard {{ . }}: {{ end }}{{ $labels.instance }} has had no successful backup for more
            than 26 hours
          runbook: "runbook.md#the-last-backup-is-too-old"
      - alert: GlobalStateNoProviderKeys
        expr: gs_jwks_keys == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: >-
            {{ with $labels.shard }}Shard {{ . }}: {{ end }}{{ $labels.instance }} has no key of the identity provider,
            so players cannot sign in
          runbook: "runbook.md#players-cannot-sign-in"
      - alert: GlobalStateDamaged
        expr: gs_problem{code="damaged"} == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: >-
            {{ with $labels.shard }}Shard {{ . }}: {{ end }}The store of {{ $labels.instance }} contains corrupted data
          runbook: "runbook.md#the-disk-has-damaged-records"
      - alert: GlobalStateRepaired
        expr: increase(gs_verify_repaired_total[1h]) > 0 or increase(gs_log_healed_total[1h]) > 0
        labels: {severity: warning}
        annotations:
          summary: >-
            {{ with $labels.shard }}Shard {{ . }}: {{ end }}{{ $labels.instance }} repaired corrupted data in memory or
            on disk
          runbook: "runbook.md#alerts"
      - alert: GlobalStateDiffers
        expr: gs_problem{code="differs"} == 1
        for: 10m
        labels: {severity: critical}
        annotations:
          summary: >-
            {{ with $labels.shard }}Shard {{ . }}: {{ end }}The states of {{ $labels.instance }} and
            {{ $labels.peer }} differ, and the repair failed
          runbook: "runbook.md#replicas-differ"
      - alert: GlobalStateUnverified
        expr: gs_verify_age_seconds > 3600
        labels: {severity: warning}
        annotations:
          summary: >-
            {{ with $labels.shard }}Shard {{ . }}: {{ end }}{{ $labels.instance }} has not compared its state with any
            peer for an hour
          runbook: "runbook.md#alerts"
