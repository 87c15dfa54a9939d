/rules/check:
  post:
    operationId: checkRules
    tags: [rules]
    x-scope: audit:read
    x-aggregates: named
    summary: Backtest a schema
    description: >-
      Reports which past events the given schema would have rejected. A backtest changes nothing, and still applies the
      violating events to its own states. The latest 16 results remain until the node stops or loses events. Each event
      in the time range is validated against the state at the time of the event, using only the rules for the fields
      that the event changes. A backtest that takes longer than three seconds continues as a background job.
    requestBody:
      required: true
      content:
        application/json:
          schema: {$ref: "#/components/schemas/NewRulesCheck"}
          example:
            type: hero
            schema: {fields: {/xp: {type: counter, maxGain: {by: 5000, perSeconds: 60}}}}
            since: "2026-01-31T00:00:00Z"
    responses:
      "200":
        description: The backtest has finished. The body has its results.
        content: {application/json: {schema: {$ref: "#/components/schemas/RulesCheck"}}}
      "202":
        description: The backtest continues as a background job.
        headers:
          Location: {description: "The path at which to poll the backtest.", required: true, schema: {type: string, pattern: "^/rules/checks/[0-9a-f]{16}$"}}
        content: {application/json: {schema: {$ref: "#/components/schemas/RulesCheck"}}}
    x-problems: [too_large, type_mismatch, invalid_path, gone]
/rules/checks/{checkId}:
  parameters:
    - name: checkId
      in: path
      required: true
      description: The ID of the backtest, as returned by `POST /rules/check`.
      schema: {type: string}
      example: 00000000000000aa
  get:
    operationId: getCheck
    tags: [rules]
    x-scope: audit:read
    x-aggregates: named
    summary: Get a backtest
    responses:
      "200":
        description: The progress of the backtest and its results so far.
        content: {application/json: {schema: {$ref: "#/components/schemas/RulesCheck"}}}
    x-problems: [not_found]
  delete:
    operationId: deleteCheck
    tags: [rules]
    x-scope: audit:read
    x-aggregates: named
    summary: Cancel a backtest
    description: The request has no effect on a backtest that has already ended.
    responses:
      "200":
        description: The current status of the backtest.
        content: {application/json: {schema: {$ref: "#/components/schemas/RulesCheck"}}}
    x-problems: [not_found]

# The documents that it takes and gives.
NewRulesCheck:
  type: object
  additionalProperties: false
  required: [type, schema]
  properties:
    type: {allOf: [{$ref: "#/components/schemas/Name"}], description: "The aggregate type whose events are validated."}
    schema: {$ref: "#/components/schemas/Schema"}
    since:
      type: string
      nullable: true
      description: >-
        The start of the time range (RFC 3339). If absent or null, the backtest starts at the oldest retained event.
    until: {type: string, nullable: true, description: "The inclusive end of the time range (RFC 3339)."}
    limit: {type: integer, minimum: 0, maximum: 1000, default: 100, description: "The maximum number of violating events to return in `first`."}
RulesCheck:
  type: object
  additionalProperties: false
  required: [checkId, aggregateType, status, startedAt, finishedAt, percent, error, events, breaches, unknown, first, actors]
  properties:
    checkId: {type: string, pattern: "^[0-9a-f]{16}$"}
    aggregateType: {$ref: "#/components/schemas/Name"}
    status: {type: string, enum: [running, completed, failed, cancelled]}
    startedAt: {$ref: "#/components/schemas/Time"}
    finishedAt: {type: string, nullable: true, description: "The time at which the backtest ended, or null while it is running."}
    percent: {type: integer, minimum: 0, maximum: 100, description: "The percentage of the relevant part of the log that has been read."}
    error: {type: string, nullable: true, description: "The reason for the failure, if the backtest failed."}
    events:
      allOf: [{$ref: "#/components/schemas/Count"}]
      description: The number of events read so far that are in the time range and changed an aggregate of the type.
    breaches: {allOf: [{$ref: "#/components/schemas/Count"}], description: "The number of those events that violate a rule."}
    unknown:
      allOf: [{$ref: "#/components/schemas/Count"}]
      description: The number of events that could not be validated because the state before them is no longer retained.
    first:
      type: array
      maxItems: 1000
      description: >-
        The first events that violate a rule, in the order in which this region applied them. The list has fewer than
        `limit` events if it would otherwise exceed 4 MiB. Empty while the backtest is running.
      items:
        type: object
        additionalProperties: false
        required: [event, violations]
        properties:
          event: {$ref: "#/components/schemas/FeedEvent"}
          violations: {type: array, items: {$ref: "#/components/schemas/Violation"}}
    actors:
      type: array
      maxItems: 1000
      description: >-
        The actors that wrote violating events, sorted by the number of such events in descending order. Empty while the
        backtest is running.
      items:
        type: object
        additionalProperties: false
        required: [actor, breaches]
        properties:
          actor: {type: string}
          breaches: {$ref: "#/components/schemas/Count"}
