/history:
  get:
    operationId: findHistory
    x-lane: worker
    tags: [events]
    x-scope: events:read
    x-aggregates: filtered
    summary: Search all events
    description: >-
      Finds events by actor, event type, aggregate type and time. Events are sorted by the order in which this region
      applied them, newest first by default. The cost of a request depends on the size of the response, not on the
      length of the history. If the node has to scan very many events, it ends the page early. A page can therefore be
      empty without being the last one: continue until `next` is null.
    parameters:
      - &actor {name: actor, in: query, description: "Returns only events that this subject wrote. An empty value does not filter.", schema: {type: string}}
      - {name: subject, in: query, description: "Like `actor`, but a player's subject includes the calls that servers and timers made for that player. An empty value does not filter.", schema: {type: string}}
      - {name: eventId, in: query, description: "An event's id. Returns only that event, if it matches the other filters.", schema: {type: string}}
      - &eventType {name: eventType, in: query, description: "The event type to filter by.", schema: {type: string, pattern: "^[A-Za-z0-9_.:-]{1,128}$"}}
      - {name: type, in: query, description: "The aggregate type to filter by.", schema: {type: string, pattern: "^[A-Za-z0-9_.:-]{1,128}$"}}
      - {name: from, in: query, description: "Returns only events from this time on (RFC 3339).", x-form: time, schema: {type: string}}
      - {name: to, in: query, description: "Returns only events up to this time (RFC 3339).", x-form: time, schema: {type: string}}
      - name: order
        in: query
        description: "The sort order: `desc` for newest first, or `asc` for oldest first."
        schema: {type: string, enum: [asc, desc], default: desc}
      - {$ref: "#/components/parameters/Limit"}
      - name: cursor
        in: query
        description: The `next` value of the previous page. Use the same filters as for that page.
        schema: {type: string, pattern: "^[1-9][0-9]{0,17}([.][0-9]{1,18})?$"}
    responses:
      "200":
        description: A page of events.
        content: {application/json: {schema: {$ref: "#/components/schemas/FoundEvents"}}}
    x-problems: [index_not_ready]
/events/{type}/{id}:
  parameters: [{$ref: "#/components/parameters/AggregateType"}, {$ref: "#/components/parameters/AggregateId"}]
  get:
    operationId: getHistory
    tags: [events]
    x-scope: events:read
    x-aggregates: aggregate
    summary: List an aggregate's events
    description: >-
      Returns the events of the aggregate in the order in which this region applied them. Each event includes the
      version and the vector clock that the aggregate had after the event.
    parameters:
      - {name: from, in: query, description: "The start of the range, as a version or a time (RFC 3339).", x-form: version-or-time, schema: {type: string}}
      - name: to
        in: query
        description: The inclusive end of the range, as a version or a time (RFC 3339).
        x-form: version-or-time
        schema: {type: string}
      - *actor
      - *eventType
      - {name: ops, in: query, description: "If `false`, each event's `ops` is empty.", schema: {type: string, enum: ["true", "false"]}}
      - name: order
        in: query
        description: "The sort order: `asc` for oldest first, or `desc` for newest first."
        schema: {type: string, enum: [asc, desc], default: asc}
      - {$ref: "#/components/parameters/Limit"}
      - {name: cursor, in: query, description: "The `next` value of the previous page.", schema: {type: string, pattern: "^v[0-9]{1,18}$"}}
    responses:
      "200":
        description: A page of events.
        content: {application/json: {schema: {$ref: "#/components/schemas/History"}}}
    x-problems: [not_found, gone, volatile_type, index_not_ready]

# The documents that it takes and gives.
FoundEvents:
  type: object
  additionalProperties: false
  required: [events, next]
  properties:
    events: {type: array, items: {$ref: "#/components/schemas/FeedEvent"}}
    next: {type: string, nullable: true, description: "The `cursor` value for the next page, or null on the last page."}
History:
  type: object
  additionalProperties: false
  required: [events, next, gone]
  properties:
    events: {type: array, items: {$ref: "#/components/schemas/PastEvent"}}
    gone:
      allOf: [{$ref: "#/components/schemas/Count"}]
      description: The number of the aggregate's oldest events that retention (`GS_RETENTION`) has removed.
    next: {type: string, nullable: true, description: "The `cursor` value for the next page, or null on the last page."}
Feed:
  type: object
  additionalProperties: false
  required: [events, next, more]
  properties:
    events:
      type: array
      items: {$ref: "#/components/schemas/FeedEvent"}
    cursors: {type: array, items: {type: string}, description: "The cursor after each event. Present only if the request has `Prefer: cursors`."}
    next: {type: string, description: "The `since` value for the next request, which can be sent immediately or at any later time."}
    more: {type: boolean, description: "True if more events are already available."}
    undone:
      type: boolean
      description: >-
        Present and true if `since` may cover events that a suspension or a fork has removed, such as a timer's run or a
        retried write. They can come again under other ids, so a copy of the states must be built anew.
FeedEvent:
  oneOf:
    - {$ref: "#/components/schemas/PastEvent"}
    - {$ref: "#/components/schemas/PastEventOverSeveral"}
Signature:
  type: string
  description: >-
    The result of verifying the origin's signature on the log batch that contains the event. The signature is verified
    when the event is read from the log. In PostgreSQL's compact layout, a page of history reads most older events from
    their rows in `event_store`. Their signature was verified when the region stored them, and `globalstate verify`
    compares those rows with the log.
  enum: [valid, invalid, unknown_key]
StateOmitted:
  type: boolean
  description: >-
    Only in the feed and for workers. Present and true if `ops` would end with a `set` of the whole state, as after
    the renewal of an aggregate that a release before 0.9 had reported as expired, but the state exceeds 4 MiB. Read it
    with `atVersion` instead.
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
    once: {$ref: "#/components/schemas/ChangeName"}
    ops: {$ref: "#/components/schemas/Ops"}
    timers: {$ref: "#/components/schemas/TimerChanges"}
    attempts:
      allOf: [{$ref: "#/components/schemas/Ops"}]
      description: >-
        The operations that changed nothing, such as a score below the member's best.
        They take effect if a rollback cancels the event that made them ineffective.
    data: {$ref: "#/components/schemas/Free"}
    metadata: {$ref: "#/components/schemas/Free"}
    stateOmitted: {$ref: "#/components/schemas/StateOmitted"}
    erased: {type: boolean, description: "True if the aggregate has been erased. `ops` is then empty."}
    dataErased: {type: boolean, description: "True if the event's `data` and `metadata` have been erased."}
    dataWithheld:
      type: boolean
      description: >-
        True if the token may not read the event's `data` and `metadata`, because the event also changed an aggregate
        outside the token's patterns. In the event of a ban, it means that the reason is empty, because the token lacks
        the scope `audit:read`.
    alsoChanged:
      type: array
      description: The other aggregates that this event changed. Only aggregates that the token covers are listed.
      items:
        type: object
        additionalProperties: false
        required: [aggregateType, aggregateId]
        properties:
          aggregateType: {$ref: "#/components/schemas/Name"}
          aggregateId: {$ref: "#/components/schemas/Name"}
    signature: {$ref: "#/components/schemas/Signature"}
    position: {allOf: [{$ref: "#/components/schemas/Count"}], description: "The position of the event's log batch in this region's log."}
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
    dataWithheld: {type: boolean}
    signature: {$ref: "#/components/schemas/Signature"}
    position: {$ref: "#/components/schemas/Count"}
PastState:
  type: object
  description: A past state of an aggregate. Either `at` or `atVersion` identifies the point in time.
  additionalProperties: false
  required: [aggregateType, aggregateId, version, vectorClock, state, conflicts, updatedAt, region, exists, final, currentVersion]
  properties:
    aggregateType: {$ref: "#/components/schemas/Name"}
    aggregateId: {$ref: "#/components/schemas/Name"}
    version: {allOf: [{$ref: "#/components/schemas/Count"}], description: "The number of events that this state includes."}
    vectorClock: {$ref: "#/components/schemas/VectorClock"}
    state: {$ref: "#/components/schemas/Free"}
    conflicts: {type: array, items: {$ref: "#/components/schemas/Conflict"}}
    rights: {$ref: "#/components/schemas/Rights"}
    sizes: {$ref: "#/components/schemas/Sizes"}
    updatedAt: {$ref: "#/components/schemas/Time"}
    expiresAt: {allOf: [{$ref: "#/components/schemas/Time"}], description: "The expiry time that the aggregate had at that point, if any."}
    region: {$ref: "#/components/schemas/Region"}
    at: {$ref: "#/components/schemas/Time"}
    atVersion: {$ref: "#/components/schemas/Count"}
    as: {allOf: [{$ref: "#/components/schemas/Region"}], description: "The region whose view of the aggregate this state represents."}
    types:
      type: object
      additionalProperties: {type: string}
      description: Maps the JSON Pointer of each field to its type. Present only if the request has `outline`.
    expired:
      type: object
      description: >-
        The state with which the aggregate has expired, including writes that arrived after this version. Present only
        with `atVersion`, if an expiry hides or has deleted the aggregate at that version, no renewal has overridden it,
        and retention has not removed the preceding state.
      additionalProperties: false
      required: [state, final]
      properties:
        state: {$ref: "#/components/schemas/Free"}
        sizes: {$ref: "#/components/schemas/Sizes"}
        final: {type: boolean, description: "False until the aggregate is deleted, because writes and renewals may still arrive."}
    exists: {type: boolean, description: "False if the aggregate was in a deleted state at that point."}
    final: {type: boolean, description: "False if events with earlier timestamps may still arrive and change the state for this point in time."}
    currentVersion: {$ref: "#/components/schemas/Count"}
