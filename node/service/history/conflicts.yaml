/conflicts:
  get:
    operationId: listConflicts
    x-lane: worker
    tags: [state]
    x-scope: state:read
    x-aggregates: filtered
    summary: List conflicts
    description: >-
      Returns the conflict ledger of this region, newest entry first. Each entry records concurrent writes that this
      region detected. Only aggregates that the token covers are included. The ledger retains the newest 10,000 entries,
      up to a total of 16 MiB.
    parameters:
      - {name: type, in: query, description: "The aggregate type to filter by.", schema: {type: string, pattern: "^[A-Za-z0-9_.:-]{1,128}$"}}
      - &actor
        name: actor
        in: query
        description: >-
          Returns only conflicts in which this subject wrote one of the values. This filter also requires the
          `events:read` scope. An empty value does not filter.
        schema: {type: string}
      - &eventType
        name: eventType
        in: query
        description: >-
          The event type to filter by. Returns only conflicts in which an event of this type wrote one of the values.
          This filter also requires the `events:read` scope.
        schema: {type: string, pattern: "^[A-Za-z0-9_.:-]{1,128}$"}
      - &from
        name: from
        in: query
        description: Returns only conflicts whose latest write was made at or after this time (RFC 3339).
        x-form: time
        schema: {type: string}
      - &to
        name: to
        in: query
        description: Returns only conflicts whose latest write was made at or before this time (RFC 3339).
        x-form: time
        schema: {type: string}
      - &limit {$ref: "#/components/parameters/Limit"}
      - &cursor
        name: cursor
        in: query
        description: The `next` value of the previous page. It is valid until the node restarts.
        schema: {type: string, pattern: "^[1-9][0-9]{0,17}$"}
    responses: &ledger
      "200":
        description: A page of conflicts, newest first.
        content: {application/json: {schema: {$ref: "#/components/schemas/Ledger"}}}
/state/{type}/{id}/conflicts:
  parameters: [{$ref: "#/components/parameters/AggregateType"}, {$ref: "#/components/parameters/AggregateId"}]
  get:
    operationId: getStateConflicts
    tags: [state]
    x-scope: state:read
    x-aggregates: aggregate
    summary: List an aggregate's conflicts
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
    next: {type: string, nullable: true, description: "The `cursor` value for the next page, or null on the last page."}
    recorded:
      allOf: [{$ref: "#/components/schemas/Count"}]
      description: >-
        The total number of conflicts that this region has ever recorded, for all aggregates. A restart does not reset
        it. For a token with aggregate patterns, this is the number of entries in the response.
LedgerEntry:
  type: object
  description: >-
    A conflict that this region detected: either concurrent writes to one field, or one request that was executed in two
    regions.
  additionalProperties: false
  required: [aggregateType, aggregateId, path, type, rule, winner, losers, detectedAt, window, number, recordedBy]
  properties:
    aggregateType: {$ref: "#/components/schemas/Name"}
    aggregateId: {$ref: "#/components/schemas/Name"}
    path: {type: string, description: "The JSON Pointer of the field."}
    type: {type: string, description: "The type of the field, or `event` if the conflict is between whole events.", example: register}
    rule:
      type: string
      description: |
        The conflict resolution rule that chose the winning value. Two values report a duplicate request instead:

        - `crossed_requests`: two regions concurrently executed the same request with the same `Idempotency-Key`.
        - `crossed_keys`: two regions concurrently executed different requests with the same `Idempotency-Key`.

        The values of the entry are the two event IDs, the earlier one first. With `crossed_requests`, the earlier
        event is canceled. With `crossed_keys`, both events stay in effect.

        `reused_id` comes only from releases before 0.9, in which a write could replace an expired aggregate that another
        region had renewed. The winner's value is the ID of the deletion, and the loser's is the ID of the renewal.
      example: last_writer_wins
    winner: {$ref: "#/components/schemas/LedgerValue"}
    losers: {type: array, minItems: 1, items: {$ref: "#/components/schemas/LedgerValue"}}
    detectedAt: {$ref: "#/components/schemas/Time"}
    window:
      type: object
      description: >-
        The interval from the first to the last of the conflicting writes. During this interval, neither region had
        received the other's write.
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
    value:
      description: >-
        The value that was written. Null if the value is larger than 4 KiB, or if this side of the conflict is a whole
        field of a different type.
    type: {type: string, description: "The field type on this side of the conflict. Present only if the types differ."}
    valueBytes:
      allOf: [{$ref: "#/components/schemas/Count"}]
      description: The size of the value in bytes. Present only if the value is too large for the ledger.
    region: {$ref: "#/components/schemas/Region"}
    seq: {$ref: "#/components/schemas/Count"}
    timestamp: {$ref: "#/components/schemas/Time"}
    vectorClock:
      type: object
      nullable: true
      description: >-
        The vector clock of the aggregate in the writing region, including this write. Null if the write is too old for
        the clock to be available. A write is too old once its region has recorded 4,096 later updates from other
        regions.
      additionalProperties: {$ref: "#/components/schemas/Count"}
