/health:
  get:
    operationId: getHealth
    x-lane: monitoring
    tags: [operations]
    x-aggregates: public
    summary: Get the node's health
    description: |
      While the store is unavailable, the status is `degraded` and `checks.store.loadBreaker` is `open`. Reads of event
      history have a separate circuit breaker. If a write to an aggregate is waiting to commit, reads return the cached
      state from before that write, or 503 if none is cached.
    responses:
      "200":
        description: The node is running. Its status is `ok` or `degraded`.
        content: {application/json: {schema: {$ref: "#/components/schemas/Health"}}}
      "503":
        description: The node is down because its event loop is not responding.
        content: {application/json: {schema: {$ref: "#/components/schemas/Health"}}}
/health/live:
  get:
    operationId: getHealthLive
    x-lane: monitoring
    tags: [operations]
    x-aggregates: public
    summary: Probe liveness
    responses:
      "200": &level
        description: The probe succeeded.
        content: {application/json: {schema: {$ref: "#/components/schemas/Level"}}}
      "503":
        description: The node's event loop is not responding. Restart the process.
        content: {application/json: {schema: {$ref: "#/components/schemas/Level"}}}
/health/ready:
  get:
    operationId: getHealthReady
    x-lane: monitoring
    tags: [operations]
    x-aggregates: public
    summary: Probe readiness
    description: |
      After a start, the node returns 503 with the status `starting` until it has the events that its reachable peers
      had when they connected. `checks.core.missingEvents` of `GET /health` shows the progress. A node is also not ready
      while its store is unavailable, its clock is wrong, no peer trusts it, or it is retired or drained.

      With `GS_STANDBY=on`, a standby returns 503 with the status `standby`. During a hand-over, the successor returns
      200 and holds requests until it is active, and the old process returns 503 with the status `shutting_down`. An
      active process that cannot renew its lease returns 503 with the health condition `store_away`.
    parameters:
      - name: standby
        in: query
        description: If `true`, a standby returns 200 if it could take over. Use this for a Kubernetes readiness probe.
        schema: {type: string, enum: ["true", "false"]}
      - name: players
        in: query
        description: >-
          If `true`, a fenced region returns 503 with the status `draining`, because it rejects writes that need a home
          or rights. Use this for a load balancer that chooses between regions.
        schema: {type: string, enum: ["true", "false"]}
    responses:
      "200": *level
      "503":
        description: The node is not ready. Do not route requests to it.
        content: {application/json: {schema: {$ref: "#/components/schemas/Level"}}}

# The documents that it takes and gives.
Shard:
  type: object
  description: The shard that this node serves. Present only with `GS_SHARD`.
  additionalProperties: false
  required: [index, count]
  properties:
    index: {type: integer, minimum: 0, maximum: 63}
    count: {type: integer, minimum: 1, maximum: 64, description: "The number of shards."}
    split:
      type: string
      description: >-
        The value of `GS_SPLIT` with which an empty region joins this shard. The text before the first colon is the name
        of the split. Present only if a split created the shard, and the process has opened its store.
Level:
  type: object
  additionalProperties: false
  required: [status, region, version]
  properties:
    status: {type: string, enum: [ok, starting, clock_wrong, draining, down, standby, shutting_down]}
    role: &role
      type: string
      enum: [active, standby]
      description: The role of this process. Present only with `GS_STANDBY=on`.
    region: {$ref: "#/components/schemas/Region"}
    shard: {$ref: "#/components/schemas/Shard"}
    version: {type: string, description: "The software version of the node."}
    problems:
      type: array
      description: The health conditions that make the node not ready. Returned only by `GET /health/ready`.
      items: {$ref: "#/components/schemas/HealthProblem"}
Health:
  type: object
  additionalProperties: false
  required: [status, region, version, checks, problems]
  properties:
    status: {type: string, enum: [ok, degraded, down]}
    role: *role
    region: {$ref: "#/components/schemas/Region"}
    shard: {$ref: "#/components/schemas/Shard"}
    version: {type: string, description: "The software version of the node."}
    checks:
      type: object
      description: >-
        The status of each component and dependency of the node, by name. With `GS_STANDBY=on`, `lease` has the
        `holder` (process id and host, or null), the `epoch`, which each takeover increments, and the number of
        `standbys`. Its status is `down` if the active process cannot renew the lease, or if a standby could not take over.
      additionalProperties: {$ref: "#/components/schemas/Check"}
    problems:
      type: array
      description: The active health conditions. The node also logs a message when a condition begins and when it ends.
      items: {$ref: "#/components/schemas/HealthProblem"}
    notices:
      type: array
      description: The health conditions that do not change `status`, such as `overloaded`. Absent if there are none.
      items: {$ref: "#/components/schemas/HealthProblem"}
HealthProblem:
  type: object
  additionalProperties: false
  required: [code, region, since, detail, remedy]
  properties:
    code: {type: string, description: "A stable identifier of the health condition, such as `held`, `peer_lost`, `refused` or `retired`."}
    region: {type: string, nullable: true, description: "The region that the condition concerns, or null for this region."}
    since: {$ref: "#/components/schemas/Time"}
    detail: {type: string}
    remedy: {type: string, description: "The recommended action."}
Check:
  type: object
  description: The status of one component or dependency, with additional measurements that are specific to it.
  additionalProperties: true
  required: [status]
  properties:
    status: {type: string, enum: [ok, degraded, down, starting, "off", suspect, wrong]}
