/metrics:
  get:
    operationId: getMetrics
    tags: [operations]
    summary: Figures for Prometheus
    responses:
      "200":
        description: >-
          The text format of Prometheus, version 0.0.4. Each figure comes with its type and a sentence. Names and labels
          stay as they are.
        content: {text/plain: {schema: {type: string}, example: "gs_commits_total 812\n"}}
