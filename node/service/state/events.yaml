/events:
  get:
    operationId: getFeed
    tags: [events]
    x-scope: events:read
    x-aggregates: filtered
    summary: Read the event feed
    description: |
      Returns the events of all regions in the order in which this region applied them. Each response has a cursor in
      `next`. Pass it as `since` to continue without gaps or duplicates.

      A cursor is also valid in another region. That region first catches up with the events that the cursor covers and
      then returns the events that it does not cover. In this case, the most recently returned events may be repeated.

      With `Accept: text/event-stream`, the response is a stream of server-sent events. Each message contains one event
      and has the event's cursor as its `id`. Send `Last-Event-ID` to resume. If the token expires or is revoked, or its
      subject is banned, the stream closes with an `end` event that has the code `unauthorized` or `banned`.
      A stream opened with `since=now` first sends an `id` line without data, so a browser can resume even before the
      first event. Where a page would have `undone`, the stream begins with an `undone` event whose data is
      `{"undone":true}`.
    parameters:
      - name: since
        in: query
        description: >-
          The `next` value of an earlier response, or `now` for the end of the feed. If omitted, the feed starts at the
          first event. If retention has removed old events, it starts at the first event from which the feed is
          complete.
        schema: {type: string, pattern: "^(now|[1-9][0-9]{0,17}[.][0-9]{1,18}([.][0-9a-f]{8}[.][A-Za-z0-9_-]+)?)?$"}
      - {name: type, in: query, description: "The aggregate type to filter by.", schema: {type: string, pattern: "^[A-Za-z0-9_.:-]{1,128}$"}}
      - name: id
        in: query
        description: The aggregate ID to filter by. Use it together with `type`.
        schema: {type: string, pattern: "^[A-Za-z0-9_.:-]{1,128}$"}
      - name: wait
        in: query
        description: >-
          Enables long polling. If no events are available, the node waits up to this many milliseconds for one before
          it responds.
        schema: {type: integer, minimum: 0, maximum: 60000, default: 0}
      - {name: actor, in: query, description: "Returns only events that this subject wrote. An empty value does not filter.", schema: {type: string}}
      - {name: Prefer, in: header, description: "With the value `cursors`, the response also includes the cursor after each event.", schema: {type: string}}
      - {$ref: "#/components/parameters/Limit"}
    responses:
      "200":
        description: The next events and the cursor from which to continue.
        content:
          application/json: {schema: {$ref: "#/components/schemas/Feed"}}
          text/event-stream: {schema: {type: string}}
    x-problems: [gone]
  post:
    operationId: postEvents
    tags: [events]
    x-scope: events:write
    x-aggregates: named
    summary: Write events
    parameters: [{$ref: "#/components/parameters/IdempotencyKey"}, {$ref: "#/components/parameters/ReplayOnly"}, {$ref: "#/components/parameters/Wait"}, {$ref: "#/components/parameters/StoredIn"}, {$ref: "#/components/parameters/Home"}]
    requestBody:
      required: true
      content:
        application/json:
          schema: {$ref: "#/components/schemas/NewEvents"}
          examples:
            one:
              summary: One event on one aggregate
              value: {aggregateType: player, aggregateId: ada, eventType: battle.won, ops: [{op: increment, path: /wins, by: 1}]}
            several:
              summary: A trade that changes two players atomically
              value:
                eventType: trade.settled
                changes:
                  - {aggregateType: player, aggregateId: ada, ops: [{op: increment, path: /gold, by: -30}]}
                  - {aggregateType: player, aggregateId: bob, ops: [{op: increment, path: /gold, by: 30}]}
            batch:
              summary: A batch of independent events
              value:
                events:
                  - {aggregateType: player, aggregateId: ada, eventType: battle.won, ops: [{op: increment, path: /wins, by: 1}]}
                  - {aggregateType: player, aggregateId: bob, eventType: battle.lost, expectedVersion: 1000000}
    responses:
      "200":
        description: >-
          No event was written, because each one is a retry or has a `once` name that is already used. For a retry,
          the body has the original events.
        headers: {Already-Applied: {$ref: "#/components/headers/AlreadyApplied"}, Idempotency-Replayed: {$ref: "#/components/headers/Replayed"}, Home: {$ref: "#/components/headers/Home"}}
        content: {application/json: {schema: {$ref: "#/components/schemas/WrittenEvents"}}}
      "201":
        description: The events were written.
        headers: {Already-Applied: {$ref: "#/components/headers/AlreadyApplied"}, Idempotency-Replayed: {$ref: "#/components/headers/Replayed"}, Newly-Written: {$ref: "#/components/headers/NewlyWritten"}, Home: {$ref: "#/components/headers/Home"}}
        content: {application/json: {schema: {$ref: "#/components/schemas/WrittenEvents"}}}
      "207":
        description: >-
          Some events of the batch were rejected. In the response, a problem document takes the place of each rejected
          event.
        headers: {Already-Applied: {$ref: "#/components/headers/AlreadyApplied"}, Idempotency-Replayed: {$ref: "#/components/headers/Replayed"}, Newly-Written: {$ref: "#/components/headers/NewlyWritten"}, Home: {$ref: "#/components/headers/Home"}, Retry-After: {$ref: "#/components/headers/RetryUnreachable"}}
        content: {application/json: {schema: {$ref: "#/components/schemas/EventBatch"}}}
    x-problems: [cross_shard, erased, version_conflict, idempotency_key_reused, too_large, invalid_path, type_mismatch, counter_overflow, insufficient_rights, home_unreachable, rights_left, not_yet_stored, unknown_op, wrong_season, guard_failed, rule_violated, rule_failed, volatile_type, region_retired, draining, starting, store_outcome_unknown]

# The documents that it takes and gives.
NewEvents:
  description: An event on one aggregate, an event on several aggregates, or a batch of such events.
  oneOf:
    - {$ref: "#/components/schemas/NewEvent"}
    - {$ref: "#/components/schemas/NewEventOverSeveral"}
    - {$ref: "#/components/schemas/NewEventBatch"}
NewEvent:
  type: object
  additionalProperties: false
  required: [aggregateType, eventType]
  properties:
    aggregateType: {$ref: "#/components/schemas/Name"}
    aggregateId: {$ref: "#/components/schemas/Name"}
    prefix: {$ref: "#/components/schemas/NewIdPrefix"}
    eventType:
      allOf: [{$ref: "#/components/schemas/Name"}]
      description: >-
        Types that begin with `gs.` are reserved. A token with the `admin` scope may use `gs.import`, which skips
        `transitions`, `maxGain` and the check.
    ops: {$ref: "#/components/schemas/Ops"}
    once: {$ref: "#/components/schemas/ChangeName"}
    usedNames: {$ref: "#/components/schemas/UsedNames"}
    home:
      allOf: [{$ref: "#/components/schemas/Region"}]
      description: >-
        The region that becomes the aggregate's home if the event is written. The type must have `"writes":"home"`.
    data: {$ref: "#/components/schemas/Free"}
    metadata: {$ref: "#/components/schemas/Free"}
    expectedVersion: {$ref: "#/components/schemas/Count"}
NewEventOverSeveral:
  type: object
  description: >-
    An event that changes several aggregates atomically. In every region, all of its changes become visible together.
  additionalProperties: false
  required: [eventType, changes]
  properties:
    eventType: {$ref: "#/components/schemas/Name"}
    changes: {type: array, minItems: 1, maxItems: 256, items: {$ref: "#/components/schemas/NewChange"}}
    once: {allOf: [{$ref: "#/components/schemas/ChangeName"}], description: "Allowed only if `changes` has one item."}
    data: {$ref: "#/components/schemas/Free"}
    metadata: {$ref: "#/components/schemas/Free"}
NewChange:
  type: object
  additionalProperties: false
  required: [aggregateType]
  properties:
    aggregateType: {$ref: "#/components/schemas/Name"}
    aggregateId: {$ref: "#/components/schemas/Name"}
    prefix: {$ref: "#/components/schemas/NewIdPrefix"}
    ops: {$ref: "#/components/schemas/Ops"}
    expectedVersion: {$ref: "#/components/schemas/Count"}
NewIdPrefix:
  type: string
  pattern: "^[A-Za-z0-9_.:-]{0,96}$"
  description: >-
    Creates an aggregate whose ID is this prefix, which may be empty, followed by 32 characters that the node chooses.
    A change must have either `aggregateId` or `prefix`. The response has the ID, also for a retry. Such an event cannot
    have `once`, and its operations cannot refer to the new ID.
NewEventBatch:
  type: object
  description: >-
    A batch of events, which are applied in order. By default, each event succeeds or fails independently. With
    `atomic`, either all events are applied or none is.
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
    - {$ref: "#/components/schemas/AppliedEvent"}
    - {$ref: "#/components/schemas/EventBatch"}
Event:
  type: object
  additionalProperties: false
  required: [eventId, aggregateType, aggregateId, eventType, version, vectorClock, region, seq, timestamp, actor, ops, data]
  properties:
    eventId: {type: string, description: "An opaque ID that is unique in the cluster."}
    aggregateType: {$ref: "#/components/schemas/Name"}
    aggregateId: {$ref: "#/components/schemas/Name"}
    eventType: {$ref: "#/components/schemas/Name"}
    version: {$ref: "#/components/schemas/Count"}
    vectorClock: {$ref: "#/components/schemas/VectorClock"}
    region: {$ref: "#/components/schemas/Region"}
    seq: {$ref: "#/components/schemas/Count"}
    timestamp: {$ref: "#/components/schemas/Time"}
    actor: {type: string, description: "The subject of the token that wrote the event."}
    ops:
      allOf: [{$ref: "#/components/schemas/Ops"}]
      description: >-
        The operations of the request, except for `once` increments whose name had already been used. If a client
        retries a write whose event is no longer in the region's history, all of its `once` increments are listed, even
        those that had no effect.
    data: {$ref: "#/components/schemas/Free"}
    metadata: {$ref: "#/components/schemas/Free"}
    once: {$ref: "#/components/schemas/ChangeName"}
    alreadyApplied: {$ref: "#/components/schemas/AlreadyApplied"}
    unchanged: {type: boolean, description: "Present and true if there was nothing to change, so that no event was written."}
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
    once: {$ref: "#/components/schemas/ChangeName"}
    alreadyApplied: {$ref: "#/components/schemas/AlreadyApplied"}
    unchanged: {type: boolean}
AppliedEvent:
  type: object
  description: The result for an event whose `once` name was already used. No event was written, so `ops` is empty.
  additionalProperties: false
  required: [once, alreadyApplied, eventType, aggregateType, aggregateId, version, vectorClock, ops]
  properties:
    once: {$ref: "#/components/schemas/ChangeName"}
    alreadyApplied: {type: boolean, description: Always true.}
    eventType: {$ref: "#/components/schemas/Name"}
    aggregateType: {$ref: "#/components/schemas/Name"}
    aggregateId: {$ref: "#/components/schemas/Name"}
    version: {$ref: "#/components/schemas/Count"}
    vectorClock: {$ref: "#/components/schemas/VectorClock"}
    ops: {type: array, maxItems: 0, items: {}}
Change:
  type: object
  additionalProperties: false
  required: [aggregateType, aggregateId, version, vectorClock, ops]
  properties:
    aggregateType: {$ref: "#/components/schemas/Name"}
    aggregateId: {$ref: "#/components/schemas/Name"}
    version: {$ref: "#/components/schemas/Count"}
    vectorClock: {$ref: "#/components/schemas/VectorClock"}
    once: {$ref: "#/components/schemas/ChangeName"}
    ops: {$ref: "#/components/schemas/Ops"}
    timers: {$ref: "#/components/schemas/TimerChanges"}
    attempts: {allOf: [{$ref: "#/components/schemas/Ops"}], description: "In a stored event, the operations that changed nothing."}
    stateOmitted: {$ref: "#/components/schemas/StateOmitted"}
    erased: {type: boolean, description: "True if the aggregate has been erased. `ops` is then empty."}
EventBatch:
  type: object
  additionalProperties: false
  required: [events]
  properties:
    events:
      type: array
      description: The result of each event, in the order of the request.
      items: {$ref: "#/components/schemas/BatchResult"}
BatchResult:
  oneOf:
    - {$ref: "#/components/schemas/Event"}
    - {$ref: "#/components/schemas/EventOverSeveral"}
    - {$ref: "#/components/schemas/AppliedEvent"}
    - {$ref: "#/components/schemas/RefusedEvent"}
RefusedEvent:
  type: object
  additionalProperties: false
  required: [error]
  properties:
    error: {$ref: "#/components/schemas/Problem"}
