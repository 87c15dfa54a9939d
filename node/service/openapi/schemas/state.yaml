StateShown:
  description: The current state of an aggregate, or a past state if the request has `at` or `atVersion`.
  oneOf: [{$ref: "#/components/schemas/State"}, {$ref: "#/components/schemas/PastState"}]
PatchedState:
  oneOf: [{$ref: "#/components/schemas/State"}, {$ref: "#/components/schemas/OmittedState"}, {$ref: "#/components/schemas/AbsentState"}]
OmittedState:
  type: object
  description: >-
    The result of a change that has only `score` and `append` operations, apart from conditions, if the `State` would
    exceed 64 KiB. A request with `Prefer: return=representation` or `fields` gets the `State`.
  additionalProperties: false
  required: [aggregateType, aggregateId, version, vectorClock, stateOmitted, updatedAt, region]
  properties:
    aggregateType: {$ref: "#/components/schemas/Name"}
    aggregateId: {$ref: "#/components/schemas/Name"}
    version: {$ref: "#/components/schemas/Count"}
    vectorClock: {$ref: "#/components/schemas/VectorClock"}
    stateOmitted: {type: boolean, description: "Always `true`."}
    alreadyApplied: {$ref: "#/components/schemas/AlreadyApplied"}
    updatedAt: {$ref: "#/components/schemas/Time"}
    expiresAt: {$ref: "#/components/schemas/Time"}
    region: {$ref: "#/components/schemas/Region"}
    home: {type: object, additionalProperties: false, required: [region], properties: {region: {$ref: "#/components/schemas/Region"}}}
AbsentState:
  type: object
  description: The result of a change with `once` if the aggregate does not exist, for example because it was deleted.
  additionalProperties: false
  required: [aggregateType, aggregateId, alreadyApplied]
  properties:
    aggregateType: {$ref: "#/components/schemas/Name"}
    aggregateId: {$ref: "#/components/schemas/Name"}
    alreadyApplied: {$ref: "#/components/schemas/AlreadyApplied"}
Entries:
  type: object
  additionalProperties: false
  required: [total, entries]
  properties:
    total: {allOf: [{$ref: "#/components/schemas/Count"}], description: "The number of entries in the whole collection."}
    season: {allOf: [{$ref: "#/components/schemas/Count"}], description: "The requested season, or else the current season of a leaderboard that has been reset."}
    entries: {type: array, maxItems: 1000, items: {$ref: "#/components/schemas/Entry"}}
    next: {allOf: [{$ref: "#/components/schemas/Count"}], description: "The `from` value for the next page. Absent on the last page."}
    cursor: {type: string, description: "The `cursor` value for the next page. Absent on the last page."}
    older: {type: string, description: "With `last`, the `cursor` that reads the earlier entries in descending order. Absent if there are none."}
    since: {type: string, description: "For a log, the `since` value that returns what is new after this read."}
    more: {type: boolean, description: "Present if a request with `since` has left out new entries because of `limit`."}
    at: {type: string, description: "The time that the request named."}
    atVersion: {allOf: [{$ref: "#/components/schemas/Count"}], description: "The version that the request named."}
    final:
      type: boolean
      description: >-
        Present with `at`, `atVersion` and `season`. If `true`, no event can still arrive that changes the result. A
        season is final once every region has acknowledged a later season, and is then the same in every region.
  example:
    total: 50000
    entries: [{rank: 1, member: ada, score: 1200}, {rank: 2, member: bob, score: 900}]
    next: 3
Entry:
  type: object
  additionalProperties: false
  description: >-
    One entry of a collection. A leaderboard entry has `rank`, `member` and `score`. A set entry has `value`. A map
    entry has `key` and `value`. An entry of a list, a log or an array in a register has `index` and `value`.
  properties:
    rank:
      allOf: [{$ref: "#/components/schemas/Count"}]
      description: The rank, starting at 1. Members with equal scores get distinct ranks and are ordered by name.
    member: {type: string}
    score: {type: integer, format: int64}
    key: {type: string}
    index: {allOf: [{$ref: "#/components/schemas/Count"}], description: "The zero-based position, as used by the `insert` and `delete` operations."}
    id: {type: string, description: "The opaque id of a log entry or list element. It is the same in every region."}
    time: {allOf: [{$ref: "#/components/schemas/Time"}], description: "The time at which a node appended the log entry."}
    value: {description: "Any JSON value."}
Sizes:
  type: object
  description: Maps the JSON Pointer of each object or array that `outline` truncated to its total number of entries.
  additionalProperties: {$ref: "#/components/schemas/Count"}
State:
  type: object
  additionalProperties: false
  required: [aggregateType, aggregateId, version, vectorClock, state, updatedAt, region]
  properties:
    aggregateType: {$ref: "#/components/schemas/Name"}
    aggregateId: {$ref: "#/components/schemas/Name"}
    version: {allOf: [{$ref: "#/components/schemas/Count"}], description: "The number of events of this aggregate that this region has applied."}
    vectorClock: {$ref: "#/components/schemas/VectorClock"}
    state: {$ref: "#/components/schemas/Free"}
    conflicts:
      type: array
      description: >-
        The fields that currently hold concurrently written values. A conflict is listed until the field is overwritten.
        Absent only in a response to a player token, which also has no `rights`.
      items: {$ref: "#/components/schemas/Conflict"}
    rights: {$ref: "#/components/schemas/Rights"}
    sizes: {$ref: "#/components/schemas/Sizes"}
    alreadyApplied: {$ref: "#/components/schemas/AlreadyApplied"}
    updatedAt: {$ref: "#/components/schemas/Time"}
    expiresAt:
      allOf: [{$ref: "#/components/schemas/Time"}]
      description: >-
        The time at which the aggregate expires, as set by the `expire` operation. A volatile aggregate expires at this
        time unless it is written again first. Absent if the aggregate does not expire.
    region: {$ref: "#/components/schemas/Region"}
    home:
      type: object
      additionalProperties: false
      required: [region]
      description: The owner region of the aggregate. Present only if the schema of the type has `"writes":"home"`.
      properties: {region: {$ref: "#/components/schemas/Region"}}
  example:
    aggregateType: player
    aggregateId: ada
    version: 17
    vectorClock: {eu-west: 812, us-east: 40}
    state: {name: Ada, gold: 70, items: [sword]}
    conflicts: []
    updatedAt: "2026-01-31T12:00:00.123Z"
    region: eu-west
Rights:
  type: object
  description: >-
    Maps the JSON Pointer of each bounded counter to its bound and to the rights (escrow share) that each region holds.
    The value of a counter is the sum of its bound, the rights of all regions and its pool. Present only if the
    aggregate has bounded counters.
  additionalProperties:
    type: object
    additionalProperties: false
    required: [bound, regions]
    properties:
      bound: {type: integer, format: int64}
      regions: {type: object, additionalProperties: {type: integer, format: int64}}
      pool:
        type: integer
        format: int64
        description: >-
          The amount that was granted with `once` and that no region holds as rights yet. Absent if the pool is empty.
  example: {/gold: {bound: 0, regions: {eu-west: 50, us-east: 20}}}
Conflict:
  type: object
  description: A conflict between concurrent writes to one field.
  additionalProperties: false
  required: [aggregateType, aggregateId, path, type, rule, winner, losers, detectedAt]
  properties:
    aggregateType: {$ref: "#/components/schemas/Name"}
    aggregateId: {$ref: "#/components/schemas/Name"}
    path: {type: string, description: "The JSON Pointer of the field."}
    type: {type: string, description: "The type of the field.", example: register}
    rule: {type: string, description: "The conflict resolution rule that chose the winning value.", example: last_writer_wins}
    winner: {$ref: "#/components/schemas/ConflictValue"}
    losers: {type: array, minItems: 1, items: {$ref: "#/components/schemas/ConflictValue"}}
    detectedAt: {$ref: "#/components/schemas/Time"}
ConflictValue:
  type: object
  additionalProperties: false
  required: [value, region, seq]
  properties:
    value: {description: "The value that was written. Null if this side of the conflict is a whole field of a different type."}
    type: {type: string, description: "The field type on this side of the conflict. Present only if the types differ."}
    region: {$ref: "#/components/schemas/Region"}
    seq: {$ref: "#/components/schemas/Count"}
    timestamp: {$ref: "#/components/schemas/Time"}
StateList:
  type: object
  additionalProperties: false
  required: [items, next]
  properties:
    items: {type: array, items: {$ref: "#/components/schemas/State"}}
    next: {type: string, nullable: true, description: "The `cursor` value for the next page, or null on the last page."}
    ids: {type: array, items: {$ref: "#/components/schemas/Name"}, description: "Present with `ids=true`."}
    usedNames:
      type: array
      description: Present with `usedNames=true`. Has one element for each element of `items`, in the same order.
      items: {$ref: "#/components/schemas/UsedNames"}
    hidden:
      type: array
      description: Present with `moment`. Has one element for each element of `items`, in the same order.
      items: {$ref: "#/components/schemas/Hidden"}
    erased:
      allOf: [{$ref: "#/components/schemas/Count"}]
      description: Present with `moment`. The number of aggregates that this page omits because they were erased since.
Hidden:
  type: object
  description: What an aggregate has beyond its state. `seasons` counts its leaderboards that have had a `reset`.
  additionalProperties: false
  required: [usedNames, types, timers, seasons, hyperloglogs]
  properties:
    usedNames: {$ref: "#/components/schemas/UsedNames"}
    types:
      type: array
      description: The fields that the schema does not declare, except maps and registers.
      items:
        type: object
        additionalProperties: false
        required: [type, paths]
        properties:
          type: {type: string}
          bound: {type: integer, format: int64, description: "The bound of these bounded counters, unless it is 0."}
          paths: {type: array, items: {type: string}}
    timers: {$ref: "#/components/schemas/Count"}
    seasons: {$ref: "#/components/schemas/Count"}
    hyperloglogs: {$ref: "#/components/schemas/Count"}
UsedNames:
  type: array
  description: >-
    The used `once` names of an aggregate, as `GET /state/{type}` returns them. An event with this list makes the names
    used in its own aggregate, without changing a value. Such an event cannot have `once`.
  items:
    type: object
    required: [path, names]
    properties:
      path: {type: string, description: "The JSON Pointer of a counter, or an empty string for the names of changes."}
      names: {type: string, description: "Opaque text. The node stores hashes of the names, not the names themselves."}
StateKey:
  type: object
  additionalProperties: false
  description: >-
    Identifies an aggregate by `type` and `id`. `aggregateType` and `aggregateId` are accepted as alternative names.
  properties:
    type: {$ref: "#/components/schemas/Name"}
    id: {$ref: "#/components/schemas/Name"}
    aggregateType: {$ref: "#/components/schemas/Name"}
    aggregateId: {$ref: "#/components/schemas/Name"}
StateRead:
  type: object
  additionalProperties: false
  required: [aggregates]
  properties:
    aggregates: {type: array, maxItems: 1000, items: {$ref: "#/components/schemas/StateKey"}}
StateCut:
  type: object
  additionalProperties: false
  required: [items]
  properties:
    items:
      type: array
      description: The aggregates in the order of the request. An item is null if the aggregate does not exist.
      items: {type: object, nullable: true, allOf: [{$ref: "#/components/schemas/State"}]}
    failover:
      type: string
      enum: [heir, pending]
      description: >-
        Returned only for a read of no aggregates whose `Idempotency-Region` names another region. With `heir`, this
        region now applies the writes that name that region. With `pending`, a third region does, or a suspension is
        expected. It is absent if the named region is the one to retry in.
