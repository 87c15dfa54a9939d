/history:
  get:
    operationId: findHistory
    tags: [events]
    x-scope: events:read
    summary: Events of all aggregates, by who wrote them, what they are, and when
    description: |
      In the order in which this region applied them, newest first. An answer costs what it shows, however long the history
      is: a page that had to look at very many events ends early, and may be empty without being the last.
    parameters:
      - &actor {name: actor, in: query, description: Only what this subject wrote., schema: {type: string}}
      - &eventType {name: eventType, in: query, description: Only events of this type., schema: {type: string, pattern: "^[A-Za-z0-9_.:-]{1,128}$"}}
      - {name: type, in: query, description: Only what changed aggregates of this type., schema: {type: string, pattern: "^[A-Za-z0-9_.:-]{1,128}$"}}
      - {name: from, in: query, description: "From this time on: RFC 3339.", x-form: time, schema: {type: string}}
      - {name: to, in: query, description: "Up to this time: RFC 3339.", x-form: time, schema: {type: string}}
      - {name: order, in: query, description: Newest or oldest first., schema: {type: string, enum: [asc, desc], default: desc}}
      - {$ref: "#/components/parameters/Limit"}
      - {name: cursor, in: query, description: "`next` of the page before, with the same filters.", schema: {type: string, pattern: "^[1-9][0-9]{0,17}([.][0-9]{1,18})?$"}}
    responses:
      "200":
        description: A page.
        content: {application/json: {schema: {$ref: "#/components/schemas/FoundEvents"}}}
    x-problems: [index_not_ready]
/events/{type}/{id}:
  parameters: [{$ref: "#/components/parameters/AggregateType"}, {$ref: "#/components/parameters/AggregateId"}]
  get:
    operationId: getHistory
    tags: [events]
    x-scope: events:read
    summary: The history of an aggregate
    description: Its events in the order in which this region applied them, each with the version and the vector clock that it made.
    parameters:
      - {name: from, in: query, description: "First event: a version, or a time (RFC 3339).", x-form: version-or-time, schema: {type: string}}
      - {name: to, in: query, description: "Last event, itself included: a version, or a time (RFC 3339).", x-form: version-or-time, schema: {type: string}}
      - *actor
      - *eventType
      - {name: order, in: query, description: Oldest or newest first., schema: {type: string, enum: [asc, desc], default: asc}}
      - {$ref: "#/components/parameters/Limit"}
      - {name: cursor, in: query, description: "`next` of the page before.", schema: {type: string, pattern: "^v[0-9]{1,18}$"}}
    responses:
      "200":
        description: A page.
        content: {application/json: {schema: {$ref: "#/components/schemas/History"}}}
    x-problems: [not_found, gone, volatile_type, index_not_ready]

# The documents that it takes and gives.
FoundEvents:
  type: object
  additionalProperties: false
  required: [events, next]
  properties:
    events: {type: array, items: {$ref: "#/components/schemas/FeedEvent"}}
    next: {type: string, nullable: true, description: "`cursor` of the next page; null on the last one."}
History:
  type: object
  additionalProperties: false
  required: [events, next, gone]
  properties:
    events: {type: array, items: {$ref: "#/components/schemas/PastEvent"}}
    gone: {allOf: [{$ref: "#/components/schemas/Count"}], description: "So many of its first events are no longer kept (`GS_RETENTION`)."}
    next: {type: string, nullable: true, description: "`cursor` of the next page; null on the last one."}
Feed:
  type: object
  additionalProperties: false
  required: [events, next, more]
  properties:
    events:
      type: array
      items: {$ref: "#/components/schemas/FeedEvent"}
    cursors: {type: array, items: {type: string}, description: "With `Prefer: cursors`: the cursor after each of the events."}
    next: {type: string, description: "`since` of the next request, now or any time later."}
    more: {type: boolean, description: There is more already.}
FeedEvent:
  oneOf:
    - {$ref: "#/components/schemas/PastEvent"}
    - {$ref: "#/components/schemas/PastEventOverSeveral"}
Signature:
  type: string
  description: Of the batch that holds the event, by its origin, checked now.
  enum: [valid, invalid, unknown_key]
PastEvent:
  type: object
  additionalProperties: false
  required: [eventId, aggregateType, aggregateId, eventType, version, vectorClock, region, seq, timestamp, actor, ops, data, signature, position]
  properties:
    eventId: {type: string}
    aggregateType: {$ref: "#/components/schemas/Name"}
    aggregateId: {$ref: "#/components/schemas/Name"}
    eventType: {$ref: "#/components/schemas/Name"}
    version: {$ref: "#/components/schemas/Count"}
    vectorClock: {$ref: "#/components/schemas/VectorClock"}
    region: {$ref: "#/components/schemas/Region"}
    seq: {$ref: "#/components/schemas/Count"}
    timestamp: {$ref: "#/components/schemas/Time"}
    actor: {type: string}
    ops: {$ref: "#/components/schemas/Ops"}
    data: {$ref: "#/components/schemas/Free"}
    metadata: {$ref: "#/components/schemas/Free"}
    dataErased: {type: boolean, description: What the client had sent beside the operations was erased.}
    alsoChanged:
      type: array
      description: Other aggregates that the same event changed, as far as the token may see them.
      items:
        type: object
        additionalProperties: false
        required: [aggregateType, aggregateId]
        properties:
          aggregateType: {$ref: "#/components/schemas/Name"}
          aggregateId: {$ref: "#/components/schemas/Name"}
    signature: {$ref: "#/components/schemas/Signature"}
    position: {allOf: [{$ref: "#/components/schemas/Count"}], description: Of its batch in this region's log.}
PastEventOverSeveral:
  type: object
  additionalProperties: false
  required: [eventId, eventType, changes, region, seq, timestamp, actor, data, signature, position]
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
    dataErased: {type: boolean}
    signature: {$ref: "#/components/schemas/Signature"}
    position: {$ref: "#/components/schemas/Count"}
PastState:
  type: object
  description: A state as it was. One of `at` and `atVersion` says when.
  additionalProperties: false
  required: [aggregateType, aggregateId, version, vectorClock, state, conflicts, updatedAt, region, exists, final, currentVersion]
  properties:
    aggregateType: {$ref: "#/components/schemas/Name"}
    aggregateId: {$ref: "#/components/schemas/Name"}
    version: {allOf: [{$ref: "#/components/schemas/Count"}], description: Events that are in it.}
    vectorClock: {$ref: "#/components/schemas/VectorClock"}
    state: {$ref: "#/components/schemas/Free"}
    conflicts: {type: array, items: {$ref: "#/components/schemas/Conflict"}}
    rights: {$ref: "#/components/schemas/Rights"}
    sizes: {$ref: "#/components/schemas/Sizes"}
    updatedAt: {$ref: "#/components/schemas/Time"}
    expiresAt: {allOf: [{$ref: "#/components/schemas/Time"}], description: "When it was to disappear, if it was."}
    region: {$ref: "#/components/schemas/Region"}
    at: {$ref: "#/components/schemas/Time"}
    atVersion: {$ref: "#/components/schemas/Count"}
    as: {allOf: [{$ref: "#/components/schemas/Region"}], description: The region that had it so.}
    types: {type: object, additionalProperties: {type: string}, description: "With `outline`: the type of each field, by JSON Pointer."}
    exists: {type: boolean, description: "False: it was deleted then."}
    final: {type: boolean, description: "False: earlier events may still arrive, and change what this time shows."}
    currentVersion: {$ref: "#/components/schemas/Count"}
