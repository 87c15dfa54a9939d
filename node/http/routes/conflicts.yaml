/conflicts:
  get:
    operationId: listConflicts
    tags: [state]
    x-scope: state:read
    summary: The conflict ledger of this region, newest first
    description: |
      Each entry is a meeting of concurrent writes that this region has seen, of the aggregates that the token covers.
      The ledger keeps the newest 10,000 (16 MiB at most).
    parameters:
      - {name: type, in: query, description: Only of aggregates of this type., schema: {type: string, pattern: "^[A-Za-z0-9_.:-]{1,128}$"}}
      - &actor {name: actor, in: query, description: "Only where one of the values is this subject's. Needs the scope `events:read`, too.", schema: {type: string}}
      - &eventType {name: eventType, in: query, description: "Only where an event of this type wrote one of the values. Needs the scope `events:read`, too.", schema: {type: string, pattern: "^[A-Za-z0-9_.:-]{1,128}$"}}
      - &from {name: from, in: query, description: "What met from this time on: RFC 3339.", x-form: time, schema: {type: string}}
      - &to {name: to, in: query, description: "What met up to this time: RFC 3339.", x-form: time, schema: {type: string}}
      - &limit {$ref: "#/components/parameters/Limit"}
      - &cursor {name: cursor, in: query, description: "`next` of the page before; good as long as the node runs.", schema: {type: string, pattern: "^[1-9][0-9]{0,17}$"}}
    responses: &ledger
      "200":
        description: A page.
        content: {application/json: {schema: {$ref: "#/components/schemas/Ledger"}}}
/state/{type}/{id}/conflicts:
  parameters: [{$ref: "#/components/parameters/AggregateType"}, {$ref: "#/components/parameters/AggregateId"}]
  get:
    operationId: getStateConflicts
    tags: [state]
    x-scope: state:read
    summary: The conflicts of one aggregate, newest first
    parameters: [*actor, *eventType, *from, *to, *limit, *cursor]
    responses: *ledger
    x-problems: [volatile_type]

# The documents that it takes and gives.
Ledger:
  type: object
  additionalProperties: false
  required: [conflicts, next, recorded]
  properties:
    conflicts: {type: array, items: {$ref: "#/components/schemas/LedgerEntry"}}
    next: {type: string, nullable: true, description: "`cursor` of the next page; null on the last one."}
    recorded: {allOf: [{$ref: "#/components/schemas/Count"}], description: "Entries ever, of all aggregates; restarts do not change it."}
LedgerEntry:
  type: object
  description: Concurrent writes to one field, or one request that was carried out twice, met in this region.
  additionalProperties: false
  required: [aggregateType, aggregateId, path, type, rule, winner, losers, detectedAt, window, number, recordedBy]
  properties:
    aggregateType: {$ref: "#/components/schemas/Name"}
    aggregateId: {$ref: "#/components/schemas/Name"}
    path: {type: string, description: JSON Pointer of the field.}
    type: {type: string, description: "Type of the field; `event` where one request was carried out in two regions.", example: register}
    rule:
      type: string
      description: >-
        What decided which value is shown. `crossed_requests`: requests with one Idempotency-Key crossed in two regions, both
        count, the values are the ids of their events, the earlier one first; `crossed_keys`: so did two with different bodies.
      example: last_writer_wins
    winner: {$ref: "#/components/schemas/LedgerValue"}
    losers: {type: array, minItems: 1, items: {$ref: "#/components/schemas/LedgerValue"}}
    detectedAt: {$ref: "#/components/schemas/Time"}
    window:
      type: object
      description: From the first of the writes to the last; meanwhile neither writer knew of the other.
      additionalProperties: false
      required: [ms, from, to]
      properties:
        ms: {$ref: "#/components/schemas/Count"}
        from: {$ref: "#/components/schemas/Time"}
        to: {$ref: "#/components/schemas/Time"}
    number: {$ref: "#/components/schemas/Count"}
    recordedBy: {$ref: "#/components/schemas/Region"}
LedgerValue:
  type: object
  additionalProperties: false
  required: [value, region, seq, vectorClock]
  properties:
    value: {description: "Any JSON value; null for a whole field of another type, and for one of more than 4 KiB."}
    type: {type: string, description: "The other type, where the two differ."}
    valueBytes: {allOf: [{$ref: "#/components/schemas/Count"}], description: Size of a value that is too large to be kept here.}
    region: {$ref: "#/components/schemas/Region"}
    seq: {$ref: "#/components/schemas/Count"}
    timestamp: {$ref: "#/components/schemas/Time"}
    vectorClock:
      type: object
      nullable: true
      description: What the writer had of the aggregate, this write included; null if that is too long ago.
      additionalProperties: {$ref: "#/components/schemas/Count"}
