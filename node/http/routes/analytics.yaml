/analytics/state:
  get:
    operationId: getStateAnalytics
    tags: [analytics]
    x-scope: events:read
    summary: What changes, how fast, and what is odd
    description: |
      Figures of the last minute, hour or day, by the clocks of events. Counts are exact but for `error`. What the nodes
      write for themselves (types that begin with `gs.`) is not counted, nor are volatile types, which have no events.

      A token that is limited to some aggregates learns of the types of which it may see every one.
    parameters:
      - {name: type, in: query, description: "Changes to aggregates of this type; without it, of all types.", schema: {$ref: "#/components/schemas/Name"}}
      - &window {name: window, in: query, description: "How far back; `1m` if it is not said.", schema: {type: string, enum: [1m, 1h, 24h]}}
      - &scope {name: scope, in: query, description: "What this region wrote (`region`, if it is not said), or all regions, each event once.", schema: {type: string, enum: [region, cluster]}}
    responses:
      "200":
        description: The figures.
        content: {application/json: {schema: {$ref: "#/components/schemas/StateAnalytics"}}}
/analytics/events:
  get:
    operationId: getEventAnalytics
    tags: [analytics]
    x-scope: events:read
    summary: How many events, of what type, from where, and how fast
    description: |
      As `/analytics/state`, but over all events, so a token that is limited to some aggregates is refused. Delays,
      conflicts and caches are this region's own in either scope.
    parameters:
      - *window
      - *scope
    responses:
      "200":
        description: The figures.
        content: {application/json: {schema: {$ref: "#/components/schemas/EventAnalytics"}}}

# The documents that it gives.
AnalyticsError:
  type: number
  minimum: 0
  description: The largest relative error of what is counted or measured here. 0 is exact.
AnalyticsRate: {type: number, minimum: 0, description: A second.}
AnalyticsSince:
  allOf: [{$ref: "#/components/schemas/Time"}]
  description: "Only where less than the window is covered: from then on everything is."
AnalyticsFrom:
  allOf: [{$ref: "#/components/schemas/Time"}]
  description: "The counts are of events stamped from then on: the window's length ago, or up to a twelfth of it more."
StateAnalytics:
  type: object
  additionalProperties: false
  required: [window, scope, from, type, aggregates, changed, changesPerSecond, bytes, hottest, busiest, distinct, forecast, anomalies, error]
  properties:
    window: {type: string}
    scope: {type: string}
    from: {$ref: "#/components/schemas/AnalyticsFrom"}
    since: {$ref: "#/components/schemas/AnalyticsSince"}
    type: {type: string, nullable: true, description: "Null: all."}
    aggregates: {type: integer, format: int64, nullable: true, description: "How many there are now; null to a limited token that names no type."}
    changed: {allOf: [{$ref: "#/components/schemas/Count"}], description: "Changes; an event that changes two aggregates counts twice."}
    changesPerSecond: {$ref: "#/components/schemas/AnalyticsRate"}
    bytes:
      type: object
      description: What a change takes in the log, without the event's `data`. Null where nothing changed.
      additionalProperties: false
      required: [p50, p90, p99, max]
      properties:
        p50: &bytes {type: integer, format: int64, nullable: true}
        p90: *bytes
        p99: *bytes
        max: {$ref: "#/components/schemas/Count"}
    hottest:
      type: array
      description: "Aggregates by their changes: at most ten, and only those whose count is at least twice its margin of error. Beyond 256 aggregates, `changes` and `bytes` are estimates."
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
      description: Who made the changes, likewise.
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
      description: How many different ones.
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
          description: "The next twelve steps, of 5 seconds, 5 minutes or an hour; none while there is too little to tell them from."
          items: {$ref: "#/components/schemas/ForecastStep"}
        error: &missed {type: number, nullable: true, description: "How far such forecasts were off, one step ahead, relative to the mean."}
    anomalies: &anomalies {type: array, description: "The furthest from usual first.", items: {$ref: "#/components/schemas/Anomaly"}}
    error: {$ref: "#/components/schemas/AnalyticsError"}
ForecastStep:
  type: object
  additionalProperties: false
  required: [at, expected, low, high]
  properties:
    at: {$ref: "#/components/schemas/Time"}
    expected: {$ref: "#/components/schemas/AnalyticsRate"}
    low: {allOf: [{$ref: "#/components/schemas/AnalyticsRate"}], description: Nine of ten steps were above this.}
    high: {allOf: [{$ref: "#/components/schemas/AnalyticsRate"}], description: … and below this.}
Anomaly:
  type: object
  description: Somebody gains or changes far more than is usual. Not a proof of anything.
  additionalProperties: false
  required: [aggregateType, aggregateId, actor, eventType, measure, seen, expected, since, score]
  properties:
    aggregateType: {$ref: "#/components/schemas/Name"}
    aggregateId: {$ref: "#/components/schemas/Name"}
    actor: {type: string}
    path: {type: string, description: "The field; absent with `speed`."}
    eventType: {type: string, description: Of the event that it was noticed at.}
    measure:
      type: string
      enum: [size, sum, speed]
      description: |
        `size`: what one event did to the field. `sum`: what this subject gained or lost there in a day. `speed`: in how
        many events it changed aggregates of this type in ten seconds.
    seen: {type: number}
    expected: {type: number, description: The most that is usual.}
    since: {$ref: "#/components/schemas/Time"}
    score: {type: number, description: "`seen` is so many times `expected`."}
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
          description: From taking an event of this region to having it on disk.
          additionalProperties: false
          required: [p50, p99]
          properties:
            p50: &ms {type: integer, format: int64, nullable: true}
            p99: *ms
        visible:
          type: array
          description: "From taking an event in another region to having it on disk here, by both regions' clocks."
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
      description: "That the ledger of this region has (`GET /conflicts`)."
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
      description: "The share of reads that were answered from this process's memory, and, of the others, from Redis. Null: there were none."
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
