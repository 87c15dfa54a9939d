# Rules for Prometheus, which scrapes /metrics of every region's node as the job `globalstate` (prometheus.yml beside
# this file). What each means and what to type is in operations.md, under its name.
#
# severity: critical: players notice, or data is at stake; warning: it will be, if nobody looks.
groups:
  - name: globalstate
    rules:
      # The node itself.
      - alert: GlobalStateDown
        expr: up{job="globalstate"} == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "the node at {{ $labels.instance }} does not answer"
          runbook: "operations.md#globalstatedown"
      - alert: GlobalStateNotReady
        expr: gs_ready == 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} runs, and should get no requests"
          runbook: "operations.md#globalstatenotready"
      - alert: GlobalStateRestarts
        expr: changes(process_start_time_seconds{job="globalstate"}[15m]) > 2
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} was started {{ $value }} times in 15 minutes"
          runbook: "operations.md#globalstaterestarts"
      - alert: GlobalStateClock
        expr: gs_clock_wrong == 1 or on (job, instance) abs(gs_clock_ahead_seconds) > 10
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "the clock of {{ $labels.instance }} is not that of the other regions"
          runbook: "operations.md#globalstateclock"
      - alert: GlobalStateOverload
        expr: rate(gs_core_calls_refused_total[5m]) > 1
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} refuses requests because others wait too long"
          runbook: "operations.md#globalstateoverload"
      - alert: GlobalStateErrors
        expr: >-
          sum by (job, instance) (rate(gs_http_requests_total{status="5xx",route!~"/health.*"}[5m]))
          / sum by (job, instance) (rate(gs_http_requests_total{route!~"/health.*"}[5m])) > 0.01
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} answers {{ $value | humanizePercentage }} of its requests with a 5xx"
          runbook: "operations.md#globalstateerrors"
      - alert: GlobalStateProblem
        expr: >-
          gs_problem{code!~"peer_lost|behind|refused|untrusted|held|clock_wrong|fork|damaged|store_away|disk_low",
          code!="redis_unavailable"} == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} names a problem: {{ $labels.code }} {{ $labels.peer }}"
          runbook: "operations.md#globalstateproblem"

      # What players do.
      - alert: GlobalStateAnomaly
        expr: increase(gs_anomalies_total[10m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "somebody at {{ $labels.instance }} gains or changes far more than is usual"
          runbook: "operations.md#globalstateanomaly"

      # Between regions.
      - alert: GlobalStateUnreachable
        expr: gs_problem{code="peer_lost"} == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} does not hear of {{ $labels.peer }}"
          runbook: "operations.md#globalstateunreachable"
      - alert: GlobalStateUntrusted
        expr: gs_problem{code=~"refused|untrusted"} == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} and {{ or $labels.peer `another region` }} do not trust each other"
          runbook: "operations.md#globalstateuntrusted"
      - alert: GlobalStateBehind
        expr: gs_problem{code="behind"} == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} lacks events that {{ $labels.peer }} has"
          runbook: "operations.md#globalstatebehind"
      - alert: GlobalStateLag
        expr: gs_peer_lag_seconds > 30
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.peer }} lacks writes of {{ $labels.instance }} for {{ $value }} s"
          runbook: "operations.md#globalstatelag"
      - alert: GlobalStateWorkers
        expr: gs_subscription_lag_seconds > 300
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "the workers of {{ $labels.subscription }} at {{ $labels.instance }} are {{ $value }} s behind"
          runbook: "operations.md#globalstateworkers"
      - alert: GlobalStateParked
        expr: gs_subscription_parked > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} events of {{ $labels.subscription }} at {{ $labels.instance }} failed too often"
          runbook: "operations.md#globalstateparked"
      - alert: GlobalStateEventsAtRisk
        expr: gs_subscription_retention_used_percent > 50
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.subscription }} at {{ $labels.instance }} has events at {{ $value }}% of retention"
          runbook: "operations.md#globalstateeventsatrisk"
      - alert: GlobalStateEventsLost
        expr: gs_subscription_gone > min_over_time(gs_subscription_gone[1h])
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has removed events that {{ $labels.subscription }} had not finished"
          runbook: "operations.md#globalstateeventslost"
      - alert: GlobalStateQuarantine
        expr: gs_quarantine_batches > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} holds back {{ $value }} batches of another region"
          runbook: "operations.md#globalstatequarantine"
      - alert: GlobalStateFork
        expr: gs_forked_origins > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} knows two histories of one region, and takes nothing more of either"
          runbook: "operations.md#globalstatefork"

      # What it stores, and where.
      - alert: GlobalStateStoreAway
        expr: gs_store_up == 0 or on (job, instance) gs_breaker_state{path=~"history|load"} > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} cannot reach its store"
          runbook: "operations.md#globalstatestoreaway"
      - alert: GlobalStateStoreWentBack
        expr: increase(gs_store_went_back_total[1h]) > 0
        labels: {severity: critical}
        annotations:
          summary: "the database of {{ $labels.instance }} has lost acknowledged writes"
          runbook: "operations.md#globalstatestorewentback"
      - alert: GlobalStateStoreSlow
        expr: >-
          histogram_quantile(0.99, sum by (job, instance, le) (rate(gs_store_commit_seconds_bucket[5m]))) > 0.1
          or on (job, instance) gs_core_wait_seconds > 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "writes of {{ $labels.instance }} wait {{ $value | humanizeDuration }} for its store"
          runbook: "operations.md#globalstatestoreslow"
      - alert: GlobalStateRedis
        expr: gs_breaker_state{dependency="redis"} > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} does without Redis, which is away or too slow"
          runbook: "operations.md#globalstateredis"
      - alert: GlobalStateDiskFull
        expr: gs_disk_free_bytes / gs_disk_size_bytes < 0.1 and gs_disk_free_bytes < 2e10
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has {{ $value | humanizePercentage }} of its disk left"
          runbook: "operations.md#globalstatediskfull"
      - alert: GlobalStateDiskFills
        expr: >-
          predict_linear(gs_disk_free_bytes[6h], 2 * 86400) < 0 and gs_disk_free_bytes / gs_disk_size_bytes < 0.5
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "the disk of {{ $labels.instance }} is full within two days if it goes on like this"
          runbook: "operations.md#globalstatediskfills"
      - alert: GlobalStateDamaged
        expr: gs_problem{code="damaged"} == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "records on the disk of {{ $labels.instance }} are damaged"
          runbook: "operations.md#globalstatedamaged"
      - alert: GlobalStateRepaired
        expr: increase(gs_verify_repaired_total[1h]) > 0 or increase(gs_log_healed_total[1h]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} had damaged memory or a damaged disk, and has put it right"
          runbook: "operations.md#globalstaterepaired"
      - alert: GlobalStateDiffers
        expr: >-
          sum by (job) (increase(gs_verify_differing_total[1h])) > 0
          unless sum by (job) (increase(gs_verify_repaired_total[1h])) > 0
        for: 10m
        labels: {severity: critical}
        annotations:
          summary: "regions hold different states, and none has repaired itself"
          runbook: "operations.md#globalstatediffers"
      - alert: GlobalStateUnverified
        expr: gs_verify_age_seconds > 3600
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has compared its state with nobody for an hour"
          runbook: "operations.md#globalstateunverified"
