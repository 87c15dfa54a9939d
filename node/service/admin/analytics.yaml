/analytics/state:
  get:
    operationId: getStateAnalytics
    x-lane: worker
    tags: [analytics]
    x-scope: events:read
    x-aggregates: filtered
    summary: Get state change statistics
    description: |
      Returns change counts and rates, the most active aggregates and actors, a forecast and anomalies for the last
      minute, hour or day. Events are assigned to the window by their timestamps. `error` gives the accuracy of the
      results. Internal types, whose names begin with `gs.`, are not counted. Neither are volatile types, because they
      have no events.

      For a token that is limited to some aggregates, the response includes only the types that the token covers
      completely.
    parameters:
      - name: type
        in: query
        description: The aggregate type to report on. If omitted, all types are included.
        schema: {$ref: "#/components/schemas/Name"}
      - &window
        name: window
        in: query
        description: The length of the time window, which ends now. Defaults to `1m`.
        schema: {type: string, enum: [1m, 1h, 24h]}
      - &scope
        name: scope
        in: query
        description: >-
          `region` (the default) counts the events that this region wrote. `cluster` counts the events of all regions,
          each event once.
        schema: {type: string, enum: [region, cluster]}
    responses:
      "200":
        description: The statistics for the window.
        content: {application/json: {schema: {$ref: "#/components/schemas/StateAnalytics"}}}
/analytics/events:
  get:
    operationId: getEventAnalytics
    x-lane: worker
    tags: [analytics]
    x-scope: events:read
    x-aggregates: unrestricted
    summary: Get event statistics
    description: >-
      Returns event counts by type and region, latencies, conflicts and cache hit rates. Events are counted as in `GET
      /analytics/state`. The statistics cover all events, so a token that is limited to some aggregates is rejected.
      Latencies, conflicts and cache hit rates always describe this region, regardless of `scope`.
    parameters:
      - *window
      - *scope
    responses:
      "200":
        description: The statistics for the window.
        content: {application/json: {schema: {$ref: "#/components/schemas/EventAnalytics"}}}

# The documents that it gives.
AnalyticsError:
  type: number
  minimum: 0
  description: The largest relative error of the counts and measurements in this response. 0 means that they are exact.
AnalyticsRate: {type: number, minimum: 0, description: "A rate per second."}
AnalyticsSince:
  allOf: [{$ref: "#/components/schemas/Time"}]
  description: The time from which the data is complete. Present only if the data covers less than the whole window.
AnalyticsFrom:
  allOf: [{$ref: "#/components/schemas/Time"}]
  description: >-
    The start of the counted period. Events with this timestamp or a later one are counted. The period is as long as the
    window, or up to one twelfth longer.
StateAnalytics:
  type: object
  additionalProperties: false
  required: [window, scope, from, type, aggregates, changed, changesPerSecond, logBytes, bytes, hottest, busiest, distinct, forecast, anomalies, error]
  properties:
    window: {type: string}
    scope: {type: string}
    from: {$ref: "#/components/schemas/AnalyticsFrom"}
    since: {$ref: "#/components/schemas/AnalyticsSince"}
    type: {type: string, nullable: true, description: "The requested aggregate type, or null for all types."}
    aggregates:
      type: integer
      format: int64
      nullable: true
      description: >-
        The current number of aggregates. Null if the token is limited to some aggregates and the request has no `type`.
    changed: {allOf: [{$ref: "#/components/schemas/Count"}], description: "The number of changes. An event that changes two aggregates counts as two changes."}
    changesPerSecond: {$ref: "#/components/schemas/AnalyticsRate"}
    logBytes: {allOf: [{$ref: "#/components/schemas/Count"}], description: "The total size of the changes in the log, including their events' `data`, before compression."}
    bytes:
      type: object
      description: >-
        The size of a change in the log, in bytes, excluding the event's `data`. The percentiles are null if there were
        no changes.
      additionalProperties: false
      required: [p50, p90, p99, max]
      properties:
        p50: &bytes {type: integer, format: int64, nullable: true}
        p90: *bytes
        p99: *bytes
        max: {$ref: "#/components/schemas/Count"}
    hottest:
      type: array
      description: >-
        The aggregates with the most changes, at most ten. An aggregate is listed only if its count is at least twice
        the margin of error. If more than 256 aggregates changed, `changes` and `bytes` are estimates.
      items:
        type: object
        additionalProperties: false
        required: [aggregateType, aggregateId, changes, bytes]
        properties:
          aggregateType: {$ref: "#/components/schemas/Name"}
          aggregateId: {$ref: "#/components/schemas/Name"}
          changes: {$ref: "#/components/schemas/Count"}
          bytes: {$ref: "#/components/schemas/Count"}
    busiest:
      type: array
      description: The actors that made the most changes. The list has the same limits and accuracy as `hottest`.
      items:
        type: object
        additionalProperties: false
        required: [actor, changes, bytes]
        properties:
          actor: {type: string}
          changes: {$ref: "#/components/schemas/Count"}
          bytes: {$ref: "#/components/schemas/Count"}
    distinct:
      type: object
      description: The number of distinct aggregates that changed and of distinct actors that changed them.
      additionalProperties: false
      required: [aggregates, actors]
      properties:
        aggregates: {$ref: "#/components/schemas/Count"}
        actors: {$ref: "#/components/schemas/Count"}
    forecast:
      type: object
      additionalProperties: false
      required: [changesPerSecond, error]
      properties:
        changesPerSecond: &steps
          type: array
          description: >-
            The forecast for the next twelve steps. A step is 5 seconds, 5 minutes or 1 hour long, depending on the
            window. Empty until there are 24 earlier steps.
          items: {$ref: "#/components/schemas/ForecastStep"}
        error: &missed {type: number, nullable: true, description: "The error of past one-step-ahead forecasts, relative to the mean."}
    anomalies: &anomalies {type: array, description: "The detected anomalies, with the largest deviation first.", items: {$ref: "#/components/schemas/Anomaly"}}
    error: {$ref: "#/components/schemas/AnalyticsError"}
ForecastStep:
  type: object
  additionalProperties: false
  required: [at, expected, low, high]
  properties:
    at: {$ref: "#/components/schemas/Time"}
    expected: {$ref: "#/components/schemas/AnalyticsRate"}
    low: {allOf: [{$ref: "#/components/schemas/AnalyticsRate"}], description: "The lower limit of the 90% prediction interval."}
    high: {allOf: [{$ref: "#/components/schemas/AnalyticsRate"}], description: "The upper limit of the 90% prediction interval."}
Anomaly:
  type: object
  description: Reports that an actor gained or changed far more than is usual. An anomaly is not proof of cheating.
  additionalProperties: false
  required: [aggregateType, aggregateId, actor, eventType, measure, seen, expected, since, score]
  properties:
    aggregateType: {$ref: "#/components/schemas/Name"}
    aggregateId: {$ref: "#/components/schemas/Name"}
    actor: {type: string}
    path: {type: string, description: "The JSON Pointer of the field. Absent if `measure` is `speed`."}
    eventType: {type: string, description: "The type of the event in which the anomaly was detected."}
    measure:
      type: string
      enum: [size, sum, speed]
      description: |
        The quantity that was measured:

        - `size`: the change that a single event made to the field.
        - `sum`: the total that the actor gained or lost in the field in one day.
        - `speed`: the number of events in which the actor changed aggregates of this type within ten seconds.
    seen: {type: number}
    expected: {type: number, description: "The largest value that is considered normal."}
    since: {$ref: "#/components/schemas/Time"}
    score: {type: number, description: "The ratio of `seen` to `expected`."}
EventAnalytics:
  type: object
  additionalProperties: false
  required: [window, scope, from, events, perSecond, byType, byRegion, latencyMs, conflicts, cache, forecast, anomalies, error]
  properties:
    window: {type: string}
    scope: {type: string}
    from: {$ref: "#/components/schemas/AnalyticsFrom"}
    since: {$ref: "#/components/schemas/AnalyticsSince"}
    events: {$ref: "#/components/schemas/Count"}
    perSecond: {$ref: "#/components/schemas/AnalyticsRate"}
    byType:
      type: array
      items:
        type: object
        additionalProperties: false
        required: [eventType, count]
        properties:
          eventType: {type: string}
          count: {$ref: "#/components/schemas/Count"}
    byRegion:
      type: array
      items:
        type: object
        additionalProperties: false
        required: [region, count]
        properties:
          region: {type: string}
          count: {$ref: "#/components/schemas/Count"}
    latencyMs:
      type: object
      additionalProperties: false
      required: [accepted, visible]
      properties:
        accepted:
          type: object
          description: The time from accepting an event in this region until the event is on disk.
          additionalProperties: false
          required: [p50, p99]
          properties:
            p50: &ms {type: integer, format: int64, nullable: true}
            p99: *ms
        visible:
          type: array
          description: >-
            The replication latency from each other region: the time from accepting an event there until the event is on
            disk here. The measurement uses the clocks of both regions.
          items:
            type: object
            additionalProperties: false
            required: [region, p50, p99]
            properties:
              region: {type: string}
              p50: *ms
              p99: *ms
    conflicts:
      type: object
      description: The conflicts recorded in this region's conflict ledger (`GET /conflicts`).
      additionalProperties: false
      required: [count, byRule]
      properties:
        count: {$ref: "#/components/schemas/Count"}
        byRule:
          type: array
          items:
            type: object
            additionalProperties: false
            required: [rule, count]
            properties:
              rule: {type: string}
              count: {$ref: "#/components/schemas/Count"}
    cache:
      type: object
      description: >-
        The cache hit rates. `l1HitRate` is the fraction of reads served from the node's memory. `l2HitRate` is the
        fraction of the remaining reads served from Redis. A rate is null if there were no such reads.
      additionalProperties: false
      required: [l1HitRate, l2HitRate]
      properties:
        l1HitRate: &part {type: number, minimum: 0, maximum: 1, nullable: true}
        l2HitRate: *part
    forecast:
      type: object
      additionalProperties: false
      required: [perSecond, error]
      properties:
        perSecond: *steps
        error: *missed
    anomalies: *anomalies
    error: {$ref: "#/components/schemas/AnalyticsError"}
