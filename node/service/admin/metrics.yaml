/metrics:
  get:
    operationId: getMetrics
    x-lane: monitoring
    tags: [operations]
    x-aggregates: public
    summary: Get Prometheus metrics
    responses:
      "200":
        description: >-
          The metrics in the Prometheus text format, version 0.0.4. Each metric has a type and a help text. Metric names
          and labels are stable across releases.
        content: {text/plain: {schema: {type: string}, example: "gs_commits_total 812\n"}}
