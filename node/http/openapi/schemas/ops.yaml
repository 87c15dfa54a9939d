Op:
  description: One change of one field, or a word on the whole aggregate. Several apply in order, all or none.
  oneOf:
    - {$ref: "#/components/schemas/OpSet"}
    - {$ref: "#/components/schemas/OpUnset"}
    - {$ref: "#/components/schemas/OpIncrement"}
    - {$ref: "#/components/schemas/OpElement"}
    - {$ref: "#/components/schemas/OpMax"}
    - {$ref: "#/components/schemas/OpScore"}
    - {$ref: "#/components/schemas/OpReset"}
    - {$ref: "#/components/schemas/OpObserve"}
    - {$ref: "#/components/schemas/OpCreate"}
    - {$ref: "#/components/schemas/OpTransfer"}
    - {$ref: "#/components/schemas/OpRequire"}
    - {$ref: "#/components/schemas/OpExpire"}
    - {$ref: "#/components/schemas/OpInsert"}
    - {$ref: "#/components/schemas/OpDelete"}
    - {$ref: "#/components/schemas/OpFlag"}
    - {$ref: "#/components/schemas/OpTakeover"}
    - {$ref: "#/components/schemas/OpDraw"}
  discriminator:
    propertyName: op
    mapping:
      set: "#/components/schemas/OpSet"
      unset: "#/components/schemas/OpUnset"
      increment: "#/components/schemas/OpIncrement"
      add: "#/components/schemas/OpElement"
      remove: "#/components/schemas/OpElement"
      max: "#/components/schemas/OpMax"
      min: "#/components/schemas/OpMax"
      score: "#/components/schemas/OpScore"
      reset: "#/components/schemas/OpReset"
      observe: "#/components/schemas/OpObserve"
      create: "#/components/schemas/OpCreate"
      transfer: "#/components/schemas/OpTransfer"
      require: "#/components/schemas/OpRequire"
      expire: "#/components/schemas/OpExpire"
      insert: "#/components/schemas/OpInsert"
      delete: "#/components/schemas/OpDelete"
      enable: "#/components/schemas/OpFlag"
      disable: "#/components/schemas/OpFlag"
      takeover: "#/components/schemas/OpTakeover"
      draw: "#/components/schemas/OpDraw"
Pointer:
  type: string
  description: "JSON Pointer (RFC 6901) of a field; empty for the whole document, which `set` replaces as a PUT does."
  example: /gold
OpSet:
  type: object
  description: Writes a value; an object is taken as a map, whose other keys go.
  additionalProperties: false
  required: [op, path, value]
  properties:
    op: {type: string, enum: [set]}
    path: {$ref: "#/components/schemas/Pointer"}
    value: {description: Any JSON value.}
OpUnset:
  type: object
  description: Takes away what the writer had seen there.
  additionalProperties: false
  required: [op, path]
  properties:
    op: {type: string, enum: [unset]}
    path: {$ref: "#/components/schemas/Pointer"}
    force:
      type: boolean
      description: >-
        `true` also drops bounded counters above their bound, as DELETE does: each region gives up its share when it hears
        of it. Otherwise such an unset is refused (`rights_left`).
OpIncrement:
  type: object
  description: Adds to a counter; negative too. From a bounded_counter only what the region holds rights for is taken.
  additionalProperties: false
  required: [op, path, by]
  properties:
    op: {type: string, enum: [increment]}
    path: {$ref: "#/components/schemas/Pointer"}
    by: {type: integer, format: int64}
    once:
      type: string
      minLength: 1
      maxLength: 256
      description: |
        A name under which the increment counts once for this counter, wherever and however often it is sent. A counter
        that is taken away takes its names with it: they do not count again. Names that end in a number are the cheapest.
        Of a bounded_counter only for more than 0.
      example: daily-2026-01-31
OpElement:
  type: object
  description: Adds an element to a set, or removes it from there; `remove` also takes a member off a leaderboard.
  additionalProperties: false
  required: [op, path, value]
  properties:
    op: {type: string, enum: [add, remove]}
    path: {$ref: "#/components/schemas/Pointer"}
    value: {description: A scalar.}
OpMax:
  type: object
  description: Keeps the greatest number that was ever given, or with `min` the least.
  additionalProperties: false
  required: [op, path, by]
  properties:
    op: {type: string, enum: [max, min]}
    path: {$ref: "#/components/schemas/Pointer"}
    by: {type: number}
OpScore:
  type: object
  description: Sets the score of a leaderboard's member (`to`), or adds to it (`by`); one of the two.
  additionalProperties: false
  required: [op, path, member]
  properties:
    op: {type: string, enum: [score]}
    path: {$ref: "#/components/schemas/Pointer"}
    member: {type: string, description: At most 256 bytes.}
    to: {type: integer, format: int64}
    by: {type: integer, format: int64}
OpReset:
  type: object
  description: Begins a season of a leaderboard, without members. Scores that other regions write before they hear of it belong to the season before. Nothing happens if it is in this season; an earlier one is refused.
  additionalProperties: false
  required: [op, path, season]
  properties:
    op: {type: string, enum: [reset]}
    path: {$ref: "#/components/schemas/Pointer"}
    season: {type: integer, format: int64, minimum: 1, maximum: 4294967295}
OpObserve:
  type: object
  description: Counts a value in a hyperloglog, which shows about how many distinct ones it was given.
  additionalProperties: false
  required: [op, path, value]
  properties:
    op: {type: string, enum: [observe]}
    path: {$ref: "#/components/schemas/Pointer"}
    value: {description: A scalar.}
OpCreate:
  type: object
  description: Makes a field of a type, empty, where none is; nothing if one of that type is there. A bounded_counter with its bound and first value.
  additionalProperties: false
  required: [op, path, type]
  properties:
    op: {type: string, enum: [create]}
    path: {$ref: "#/components/schemas/Pointer"}
    type: {type: string, example: bounded_counter}
    bound: {type: integer, format: int64, description: "Of a bounded_counter: the value never passes below it; 0 if absent."}
    initial: {type: integer, format: int64, description: "Of a bounded_counter: the value to begin with; the bound if absent."}
OpTransfer:
  type: object
  description: Gives rights of a bounded counter that this region holds to another region.
  additionalProperties: false
  required: [op, path, to, by]
  properties:
    op: {type: string, enum: [transfer]}
    path: {$ref: "#/components/schemas/Pointer"}
    to: {type: string, description: "A region's name, or an origin in hexadecimal.", example: us-east}
    by: {type: integer, format: int64, minimum: 1}
OpRequire:
  type: object
  description: |
    A condition that the whole event stands on: if one of its members does not hold, nothing of the event is done
    (`guard_failed`). It sees what the ops before it make. A field that is not there is 0 for `min` and `max`.
  additionalProperties: false
  required: [op, path]
  properties:
    op: {type: string, enum: [require]}
    path: {$ref: "#/components/schemas/Pointer"}
    min: {type: number}
    max: {type: number}
    equals: {description: Any JSON value.}
    exists: {type: boolean}
    contains: {description: "An element of a set or a list, a member of a leaderboard, a key of an object."}
OpExpire:
  type: object
  description: |
    Says when the aggregate among whose ops it stands is deleted, everywhere: in so many seconds, or at a time; `null`
    takes the moment away. One of the two is given; history shows `at`. The aggregate must be there (`guard_failed`).
    From that time on it is absent for every read and write, also before its deletion (`gs.expired`) is written.
  additionalProperties: false
  required: [op]
  properties:
    op: {type: string, enum: [expire]}
    inSeconds: {type: integer, format: int64, minimum: 1, maximum: 3153600000}
    at: {type: string, nullable: true, description: "A time (RFC 3339).", example: "2026-01-31T12:00:00Z"}
OpTakeover:
  type: object
  description: Takes the rights of a bounded counter from an origin that will never write again. Nodes do so by themselves; history shows it.
  additionalProperties: false
  required: [op, path, from, by]
  properties:
    op: {type: string, enum: [takeover]}
    path: {$ref: "#/components/schemas/Pointer"}
    from: {type: string, description: "The origin, in hexadecimal."}
    by: {type: integer, format: int64, minimum: 1}
OpDraw:
  type: object
  description: Makes rights of the region out of what a bounded counter was given with `once`. Nodes do so by themselves; history shows it.
  additionalProperties: false
  required: [op, path, by]
  properties:
    op: {type: string, enum: [draw]}
    path: {$ref: "#/components/schemas/Pointer"}
    by: {type: integer, format: int64, minimum: 1}
OpFlag:
  type: object
  description: Raises a flag, or lowers it.
  additionalProperties: false
  required: [op, path]
  properties:
    op: {type: string, enum: [enable, disable]}
    path: {$ref: "#/components/schemas/Pointer"}
OpInsert:
  type: object
  description: >-
    Puts one value (`value`) or several (`values`) into a list, the first of them at `index`; on an absent name it makes the list.
    History shows `values` and no index.
  additionalProperties: false
  required: [op, path]
  properties:
    op: {type: string, enum: [insert]}
    path: {$ref: "#/components/schemas/Pointer"}
    index: {type: integer, format: int64, minimum: 0, description: At most the length of the list. Must be given.}
    value: {description: Any JSON value.}
    values: {type: array, minItems: 1, items: {description: Any JSON value.}}
OpDelete:
  type: object
  description: Takes `count` elements (1 if it is absent) out of a list, from `index` on. History shows `count` and no index.
  additionalProperties: false
  required: [op, path]
  properties:
    op: {type: string, enum: [delete]}
    path: {$ref: "#/components/schemas/Pointer"}
    index: {type: integer, format: int64, minimum: 0, description: Must be given.}
    count: {type: integer, format: int64, minimum: 1}
Ops:
  type: array
  maxItems: 1000
  items: {$ref: "#/components/schemas/Op"}
  example: [{op: increment, path: /gold, by: 100}, {op: add, path: /titles, value: champion}]
Patch:
  type: object
  additionalProperties: false
  required: [ops]
  properties:
    ops: {$ref: "#/components/schemas/Ops"}
    eventType: {allOf: [{$ref: "#/components/schemas/Name"}], description: "`state.patch` if absent."}
    data: {$ref: "#/components/schemas/Free"}
    metadata: {$ref: "#/components/schemas/Free"}
    expectedVersion: {allOf: [{$ref: "#/components/schemas/Count"}], description: "Refused (409) unless the aggregate is at this version; 0: never written."}
