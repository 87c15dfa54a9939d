StateShown:
  description: The present state, or with `at` and `atVersion` a past one.
  oneOf: [{$ref: "#/components/schemas/State"}, {$ref: "#/components/schemas/PastState"}]
Entries:
  type: object
  additionalProperties: false
  required: [total, entries]
  properties:
    total: {allOf: [{$ref: "#/components/schemas/Count"}], description: "Of the whole collection."}
    season: {allOf: [{$ref: "#/components/schemas/Count"}], description: "Of a leaderboard that has been reset."}
    entries: {type: array, maxItems: 1000, items: {$ref: "#/components/schemas/Entry"}}
    next: {allOf: [{$ref: "#/components/schemas/Count"}], description: "`from` of the next page; absent where there is no more."}
  example:
    total: 50000
    entries: [{rank: 1, member: ada, score: 1200}, {rank: 2, member: bob, score: 900}]
    next: 3
Entry:
  type: object
  additionalProperties: false
  description: "Of a leaderboard `rank`, `member` and `score`; of a set `value`; of a map `key` and `value`; of a list, and of an array in a register, `index` and `value`."
  properties:
    rank: {allOf: [{$ref: "#/components/schemas/Count"}], description: "From 1 on. Equal scores have ranks of their own, in the order of the members."}
    member: {type: string}
    score: {type: integer, format: int64}
    key: {type: string}
    index: {allOf: [{$ref: "#/components/schemas/Count"}], description: "From 0 on, as `insert` and `delete` count."}
    value: {description: Any JSON value.}
Sizes:
  type: object
  description: "With `outline`: how many entries there are where some were left out, by JSON Pointer."
  additionalProperties: {$ref: "#/components/schemas/Count"}
State:
  type: object
  additionalProperties: false
  required: [aggregateType, aggregateId, version, vectorClock, state, conflicts, updatedAt, region]
  properties:
    aggregateType: {$ref: "#/components/schemas/Name"}
    aggregateId: {$ref: "#/components/schemas/Name"}
    version: {allOf: [{$ref: "#/components/schemas/Count"}], description: Events of this aggregate that this region has applied.}
    vectorClock: {$ref: "#/components/schemas/VectorClock"}
    state: {$ref: "#/components/schemas/Free"}
    conflicts:
      type: array
      description: Fields where values that were written concurrently stand side by side until one is overwritten.
      items: {$ref: "#/components/schemas/Conflict"}
    rights: {$ref: "#/components/schemas/Rights"}
    sizes: {$ref: "#/components/schemas/Sizes"}
    updatedAt: {$ref: "#/components/schemas/Time"}
    expiresAt: {allOf: [{$ref: "#/components/schemas/Time"}], description: "When it disappears: as the op `expire` has said, or for a volatile aggregate unless it is written before. Absent if it stays."}
    region: {$ref: "#/components/schemas/Region"}
    home:
      type: object
      additionalProperties: false
      required: [region]
      description: "The region that decides about it, if the type's schema says `\"writes\":\"home\"`."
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
  description: "Present if there are bounded counters: JSON Pointer of each → its bound, and how many rights to take from it each region holds. The value is the bound, all rights, and the pool."
  additionalProperties:
    type: object
    additionalProperties: false
    required: [bound, regions]
    properties:
      bound: {type: integer, format: int64}
      regions: {type: object, additionalProperties: {type: integer, format: int64}}
      pool: {type: integer, format: int64, description: "Given with `once`, and held by no region yet; absent if there is none."}
  example: {/gold: {bound: 0, regions: {eu-west: 50, us-east: 20}}}
Conflict:
  type: object
  description: Concurrent writes to one field.
  additionalProperties: false
  required: [aggregateType, aggregateId, path, type, rule, winner, losers, detectedAt]
  properties:
    aggregateType: {$ref: "#/components/schemas/Name"}
    aggregateId: {$ref: "#/components/schemas/Name"}
    path: {type: string, description: JSON Pointer of the field.}
    type: {type: string, description: Type of the field., example: register}
    rule: {type: string, description: What decided which one is shown., example: last_writer_wins}
    winner: {$ref: "#/components/schemas/ConflictValue"}
    losers: {type: array, minItems: 1, items: {$ref: "#/components/schemas/ConflictValue"}}
    detectedAt: {$ref: "#/components/schemas/Time"}
ConflictValue:
  type: object
  additionalProperties: false
  required: [value, region, seq]
  properties:
    value: {description: "Any JSON value; null for a whole field of another type."}
    type: {type: string, description: "The other type, where the two differ."}
    region: {$ref: "#/components/schemas/Region"}
    seq: {$ref: "#/components/schemas/Count"}
    timestamp: {$ref: "#/components/schemas/Time"}
StateList:
  type: object
  additionalProperties: false
  required: [items, next]
  properties:
    items: {type: array, items: {$ref: "#/components/schemas/State"}}
    next: {type: string, nullable: true, description: "`cursor` of the next page; null on the last one."}
StateKey:
  type: object
  additionalProperties: false
  description: The long names are taken, too.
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
      description: In the order asked for; null where there is no such aggregate.
      items: {type: object, nullable: true, allOf: [{$ref: "#/components/schemas/State"}]}
