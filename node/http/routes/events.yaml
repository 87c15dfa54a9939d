/events:
  get:
    operationId: getFeed
    tags: [events]
    x-scope: events:read
    summary: Everything that this region applied
    description: |
      All events, of all regions, in the order in which this one applied them. Each answer has a cursor; asked again
      with it, the feed goes on there, and skips and repeats nothing. In another region, it goes on with what the cursor
      does not stand for, once that region has what it does; events that were shown last may come again.

      With `Accept: text/event-stream` the answer goes on: server-sent events, each an event of the feed with its cursor
      as `id`; `Last-Event-ID` resumes. When the token ends, an `end` event with the code `unauthorized` or `banned` is
      the last one.
    parameters:
      - name: since
        in: query
        description: "`next` of an earlier answer; `now` for the end of the feed. Without it, the feed begins at the first event, or, where old ones are no longer kept, at the first from which on it is whole."
        schema: {type: string, pattern: "^(now|[1-9][0-9]{0,17}[.][0-9]{1,18}([.][0-9a-f]{8}[.][A-Za-z0-9_-]+)?)?$"}
      - {name: type, in: query, description: Only what changed aggregates of this type., schema: {type: string, pattern: "^[A-Za-z0-9_.:-]{1,128}$"}}
      - {name: id, in: query, description: "With `type`: only what changed this aggregate.", schema: {type: string, pattern: "^[A-Za-z0-9_.:-]{1,128}$"}}
      - {name: wait, in: query, description: "Milliseconds that an answer without events is held back for the next one.", schema: {type: integer, minimum: 0, maximum: 60000, default: 0}}
      - {name: actor, in: query, description: Only what this subject wrote., schema: {type: string}}
      - {name: Prefer, in: header, description: "`cursors`: the answer also has the cursor after each event.", schema: {type: string}}
      - {$ref: "#/components/parameters/Limit"}
    responses:
      "200":
        description: The next events, and where to go on.
        content:
          application/json: {schema: {$ref: "#/components/schemas/Feed"}}
          text/event-stream: {schema: {type: string}}
    x-problems: [gone]
  post:
    operationId: postEvents
    tags: [events]
    x-scope: events:write
    summary: Write events
    parameters: [{$ref: "#/components/parameters/IdempotencyKey"}, {$ref: "#/components/parameters/Wait"}, {$ref: "#/components/parameters/StoredIn"}]
    requestBody:
      required: true
      content:
        application/json:
          schema: {$ref: "#/components/schemas/NewEvents"}
          examples:
            one:
              summary: One event
              value: {aggregateType: player, aggregateId: ada, eventType: battle.won, ops: [{op: increment, path: /wins, by: 1}]}
            several:
              summary: A trade, both players at once
              value:
                eventType: trade.settled
                changes:
                  - {aggregateType: player, aggregateId: ada, ops: [{op: increment, path: /gold, by: -30}]}
                  - {aggregateType: player, aggregateId: bob, ops: [{op: increment, path: /gold, by: 30}]}
            batch:
              summary: A batch
              value:
                events:
                  - {aggregateType: player, aggregateId: ada, eventType: battle.won, ops: [{op: increment, path: /wins, by: 1}]}
                  - {aggregateType: player, aggregateId: bob, eventType: battle.lost, expectedVersion: 1000000}
    responses:
      "200":
        description: All of it was applied before; the same events again.
        headers: {Idempotency-Replayed: {$ref: "#/components/headers/Replayed"}, Home: {$ref: "#/components/headers/Home"}}
        content: {application/json: {schema: {$ref: "#/components/schemas/WrittenEvents"}}}
      "201":
        description: Written.
        headers: {Idempotency-Replayed: {$ref: "#/components/headers/Replayed"}, Newly-Written: {$ref: "#/components/headers/NewlyWritten"}, Home: {$ref: "#/components/headers/Home"}}
        content: {application/json: {schema: {$ref: "#/components/schemas/WrittenEvents"}}}
      "207":
        description: Some events of the batch were refused; each has its problem in its place.
        headers: {Idempotency-Replayed: {$ref: "#/components/headers/Replayed"}, Newly-Written: {$ref: "#/components/headers/NewlyWritten"}, Home: {$ref: "#/components/headers/Home"}}
        content: {application/json: {schema: {$ref: "#/components/schemas/EventBatch"}}}
    x-problems: [version_conflict, idempotency_key_reused, too_large, invalid_path, type_mismatch, counter_overflow, insufficient_rights, home_unreachable, rights_left, not_yet_stored, unknown_op, guard_failed, rule_violated, rule_failed, volatile_type, region_retired, region_too_old, starting, store_outcome_unknown]

# The documents that it takes and gives.
NewEvents:
  description: One event on one aggregate, one on several, or a batch of those.
  oneOf:
    - {$ref: "#/components/schemas/NewEvent"}
    - {$ref: "#/components/schemas/NewEventOverSeveral"}
    - {$ref: "#/components/schemas/NewEventBatch"}
NewEvent:
  type: object
  additionalProperties: false
  required: [aggregateType, aggregateId, eventType]
  properties:
    aggregateType: {$ref: "#/components/schemas/Name"}
    aggregateId: {$ref: "#/components/schemas/Name"}
    eventType: {$ref: "#/components/schemas/Name"}
    ops: {$ref: "#/components/schemas/Ops"}
    data: {$ref: "#/components/schemas/Free"}
    metadata: {$ref: "#/components/schemas/Free"}
    expectedVersion: {$ref: "#/components/schemas/Count"}
NewEventOverSeveral:
  type: object
  description: All changes become visible together, in every region.
  additionalProperties: false
  required: [eventType, changes]
  properties:
    eventType: {$ref: "#/components/schemas/Name"}
    changes: {type: array, minItems: 1, maxItems: 256, items: {$ref: "#/components/schemas/NewChange"}}
    data: {$ref: "#/components/schemas/Free"}
    metadata: {$ref: "#/components/schemas/Free"}
NewChange:
  type: object
  additionalProperties: false
  required: [aggregateType, aggregateId]
  properties:
    aggregateType: {$ref: "#/components/schemas/Name"}
    aggregateId: {$ref: "#/components/schemas/Name"}
    ops: {$ref: "#/components/schemas/Ops"}
    expectedVersion: {$ref: "#/components/schemas/Count"}
NewEventBatch:
  type: object
  description: Applied in order, each event on its own; with `atomic`, all or none.
  additionalProperties: false
  required: [events]
  properties:
    atomic: {type: boolean, default: false}
    events:
      type: array
      minItems: 1
      maxItems: 1000
      items: {$ref: "#/components/schemas/BatchedEvent"}
BatchedEvent:
  oneOf:
    - {$ref: "#/components/schemas/NewEvent"}
    - {$ref: "#/components/schemas/NewEventOverSeveral"}
WrittenEvents:
  oneOf:
    - {$ref: "#/components/schemas/Event"}
    - {$ref: "#/components/schemas/EventOverSeveral"}
    - {$ref: "#/components/schemas/EventBatch"}
Event:
  type: object
  additionalProperties: false
  required: [eventId, aggregateType, aggregateId, eventType, version, vectorClock, region, seq, timestamp, actor, ops, data]
  properties:
    eventId: {type: string, description: Opaque; unique in the cluster.}
    aggregateType: {$ref: "#/components/schemas/Name"}
    aggregateId: {$ref: "#/components/schemas/Name"}
    eventType: {$ref: "#/components/schemas/Name"}
    version: {$ref: "#/components/schemas/Count"}
    vectorClock: {$ref: "#/components/schemas/VectorClock"}
    region: {$ref: "#/components/schemas/Region"}
    seq: {$ref: "#/components/schemas/Count"}
    timestamp: {$ref: "#/components/schemas/Time"}
    actor: {type: string, description: Subject of the token that wrote it.}
    ops: {allOf: [{$ref: "#/components/schemas/Ops"}], description: "As sent, without the `once` increments that did not count."}
    data: {$ref: "#/components/schemas/Free"}
    metadata: {$ref: "#/components/schemas/Free"}
    unchanged: {type: boolean, description: There was nothing to do.}
EventOverSeveral:
  type: object
  additionalProperties: false
  required: [eventId, eventType, changes, region, seq, timestamp, actor, data]
  properties:
    eventId: {type: string}
    eventType: {$ref: "#/components/schemas/Name"}
    changes: {type: array, items: {$ref: "#/components/schemas/Change"}}
    region: {$ref: "#/components/schemas/Region"}
    seq: {$ref: "#/components/schemas/Count"}
    timestamp: {$ref: "#/components/schemas/Time"}
    actor: {type: string}
    data: {$ref: "#/components/schemas/Free"}
    metadata: {$ref: "#/components/schemas/Free"}
    unchanged: {type: boolean}
Change:
  type: object
  additionalProperties: false
  required: [aggregateType, aggregateId, version, vectorClock, ops]
  properties:
    aggregateType: {$ref: "#/components/schemas/Name"}
    aggregateId: {$ref: "#/components/schemas/Name"}
    version: {$ref: "#/components/schemas/Count"}
    vectorClock: {$ref: "#/components/schemas/VectorClock"}
    ops: {$ref: "#/components/schemas/Ops"}
EventBatch:
  type: object
  additionalProperties: false
  required: [events]
  properties:
    events:
      type: array
      description: In the order sent.
      items: {$ref: "#/components/schemas/BatchResult"}
BatchResult:
  oneOf:
    - {$ref: "#/components/schemas/Event"}
    - {$ref: "#/components/schemas/EventOverSeveral"}
    - {$ref: "#/components/schemas/RefusedEvent"}
RefusedEvent:
  type: object
  additionalProperties: false
  required: [error]
  properties:
    error: {$ref: "#/components/schemas/Problem"}
