Op:
  description: >-
    An operation on one field or on the whole aggregate. The operations of an event are applied in order and atomically:
    either all of them take effect or none does.
  oneOf:
    - {$ref: "#/components/schemas/OpSet"}
    - {$ref: "#/components/schemas/OpUnset"}
    - {$ref: "#/components/schemas/OpIncrement"}
    - {$ref: "#/components/schemas/OpElement"}
    - {$ref: "#/components/schemas/OpMax"}
    - {$ref: "#/components/schemas/OpScore"}
    - {$ref: "#/components/schemas/OpReset"}
    - {$ref: "#/components/schemas/OpStrike"}
    - {$ref: "#/components/schemas/OpObserve"}
    - {$ref: "#/components/schemas/OpCreate"}
    - {$ref: "#/components/schemas/OpTransfer"}
    - {$ref: "#/components/schemas/OpRequire"}
    - {$ref: "#/components/schemas/OpExpire"}
    - {$ref: "#/components/schemas/OpInsert"}
    - {$ref: "#/components/schemas/OpDelete"}
    - {$ref: "#/components/schemas/OpAppend"}
    - {$ref: "#/components/schemas/OpUpdate"}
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
      strike: "#/components/schemas/OpStrike"
      observe: "#/components/schemas/OpObserve"
      create: "#/components/schemas/OpCreate"
      transfer: "#/components/schemas/OpTransfer"
      require: "#/components/schemas/OpRequire"
      expire: "#/components/schemas/OpExpire"
      insert: "#/components/schemas/OpInsert"
      delete: "#/components/schemas/OpDelete"
      append: "#/components/schemas/OpAppend"
      update: "#/components/schemas/OpUpdate"
      enable: "#/components/schemas/OpFlag"
      disable: "#/components/schemas/OpFlag"
      takeover: "#/components/schemas/OpTakeover"
      draw: "#/components/schemas/OpDraw"
Pointer:
  type: string
  description: >-
    The JSON Pointer (RFC 6901) of a field. The empty string refers to the whole state; a `set` on it replaces the state
    in the same way as a PUT.
  example: /gold
FieldType:
  type: string
  description: The type of a field, which determines its operations and how concurrent changes are merged.
  enum: [map, list, set, set_rw, bounded_counter, counter, leaderboard, max, min, flag_ew, flag_dw, hyperloglog, mvregister, register, log]
OpSet:
  type: object
  description: Writes a value. An object is written as a map, and existing keys that are not in the object are removed.
  additionalProperties: false
  required: [op, path, value]
  properties:
    op: {type: string, enum: [set]}
    path: {$ref: "#/components/schemas/Pointer"}
    value: {description: "Any JSON value."}
OpUnset:
  type: object
  description: >-
    Removes a field. Only the changes that the writing region has already applied are removed, so a concurrent write in
    another region is preserved.
  additionalProperties: false
  required: [op, path]
  properties:
    op: {type: string, enum: [unset]}
    path: {$ref: "#/components/schemas/Pointer"}
    force:
      type: boolean
      description: >-
        If `true`, the operation also removes bounded counters that are above their bound, as a DELETE does.
        Without `force`, such an operation is rejected with `rights_left`. A counter at 0 still counts toward its map's
        `maxSize`. To remove a used-up counter without reading it, send the `increment` and an `unset` in one write, and
        after `rights_left` send the `increment` alone.
OpIncrement:
  type: object
  description: |
    Adds `by` to a counter. `by` can be negative. A region can subtract from a bounded counter only the amount for which
    it holds rights.

    If a region holds too few rights, it requests more from other regions. When rights are plentiful, it receives an
    equal share, not just the amount that it needs, so that its next write need not wait.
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
        Makes the increment a grant (a one-time increment) with this name. The counter applies each name once, no matter
        how often or in which regions it is sent. A name remains used after the counter is removed. Names that end in a
        number need the least storage. On a bounded counter, `once` requires `by` to be greater than 0.

        If the node does not know yet whether every region's release supports grants, the write waits a few seconds. A
        repeated grant is omitted from the event's `ops`. The response to a retried `POST /events` also includes `ops`.
      example: daily-2026-01-31
OpElement:
  type: object
  description: >-
    Adds an element to a set (`add`) or removes an element from a set (`remove`). `remove` also removes a member from a
    leaderboard.
  additionalProperties: false
  required: [op, path, value]
  properties:
    op: {type: string, enum: [add, remove]}
    path: {$ref: "#/components/schemas/Pointer"}
    value: {description: "The element, which must be a scalar value."}
OpMax:
  type: object
  description: >-
    Updates a field that stores the largest (`max`) or smallest (`min`) number ever written to it. `by` is the new
    number.
  additionalProperties: false
  required: [op, path, by]
  properties:
    op: {type: string, enum: [max, min]}
    path: {$ref: "#/components/schemas/Pointer"}
    by: {type: number}
OpScore:
  type: object
  description: >-
    Changes the score of a leaderboard member. Specify exactly one of `to`, `by`, `max` and `min`. Of concurrent `max`
    operations the greatest counts, and of concurrent `min` operations the smallest. If `to`, `max` and `min` are mixed,
    the kind of the latest operation applies. Increments that the writer had not received are added to the result.
  additionalProperties: false
  required: [op, path, member]
  properties:
    op: {type: string, enum: [score]}
    path: {$ref: "#/components/schemas/Pointer"}
    member: {type: string, description: "The name of the member, at most 256 bytes long."}
    to: {type: integer, format: int64, description: "Sets the score."}
    by: {type: integer, format: int64, description: "Adds to the score."}
    max: {type: integer, format: int64, description: "Sets the score if the member has none or a smaller one."}
    min: {type: integer, format: int64, description: "Sets the score if the member has none or a greater one."}
    season:
      type: integer
      format: int64
      minimum: 0
      maximum: 4294967295
      description: The event is rejected with `wrong_season` unless the leaderboard is in this season.
OpStrike:
  type: object
  description: >-
    Permanently removes a member from the table of an ended season, including scores that arrive later. The current
    season does not change. If the season has not ended, the event is rejected with `wrong_season`.
  additionalProperties: false
  required: [op, path, member, season]
  properties:
    op: {type: string, enum: [strike]}
    path: {$ref: "#/components/schemas/Pointer"}
    member: {type: string}
    season: {type: integer, format: int64, minimum: 0, maximum: 4294967295}
OpReset:
  type: object
  description: >-
    Starts a new, empty season of a leaderboard. Scores that other regions write before they receive the reset belong to
    the previous season. A reset to the current season has no effect, and a reset to an earlier season is rejected.
    Season 0 precedes the first reset. A date such as 20260401 is a good number. If a PUT arrives after the reset, but
    its `Base-Version` comes from a read before the reset, the PUT's changes to the leaderboard are ignored.
  additionalProperties: false
  required: [op, path, season]
  properties:
    op: {type: string, enum: [reset]}
    path: {$ref: "#/components/schemas/Pointer"}
    season: {type: integer, format: int64, minimum: 1, maximum: 4294967295}
OpObserve:
  type: object
  description: Adds a value to a `hyperloglog` field, which estimates the number of distinct values added to it.
  additionalProperties: false
  required: [op, path, value]
  properties:
    op: {type: string, enum: [observe]}
    path: {$ref: "#/components/schemas/Pointer"}
    value: {description: "The value to count, which must be a scalar."}
OpCreate:
  type: object
  description: >-
    Creates an empty field of the given type. The operation has no effect if a field of that type already exists at the
    path. For a bounded counter, it also sets the bound and the initial value.
  additionalProperties: false
  required: [op, path, type]
  properties:
    op: {type: string, enum: [create]}
    path: {$ref: "#/components/schemas/Pointer"}
    type: {type: string, example: bounded_counter}
    bound: {type: integer, format: int64, description: "The lower bound of a bounded counter. The value never falls below it. Defaults to 0."}
    initial: {type: integer, format: int64, description: "The initial value of a bounded counter. Defaults to the bound."}
OpTransfer:
  type: object
  description: Transfers rights of a bounded counter from this region to another region.
  additionalProperties: false
  required: [op, path, to, by]
  properties:
    op: {type: string, enum: [transfer]}
    path: {$ref: "#/components/schemas/Pointer"}
    to: {type: string, description: "The recipient: a region name, or an origin in hexadecimal.", example: us-east}
    by: {type: integer, format: int64, minimum: 1}
OpRequire:
  type: object
  description: >-
    A precondition for the whole event. If any of the given conditions is false, the event is rejected with
    `guard_failed` and changes nothing. The conditions are evaluated after the preceding operations of the event. For
    `min` and `max`, a missing field of an existing aggregate counts as its `initial` value in the schema. Any other
    missing field counts as 0. `{"op":"require","path":"","exists":true}` keeps a mistyped id from creating an
    aggregate.
  additionalProperties: false
  required: [op, path]
  properties:
    op: {type: string, enum: [require]}
    path: {$ref: "#/components/schemas/Pointer"}
    min: {type: number}
    max: {type: number}
    equals: {description: "The JSON value that the field must equal."}
    exists: {type: boolean}
    contains: {description: "A value that the field must contain: an element of a set or list, a member of a leaderboard, or a key of an object."}
    reason:
      type: string
      minLength: 1
      maxLength: 256
      description: The game's own error code, at most 256 bytes. If a condition is false, the problem has it in `reason`.
OpExpire:
  type: object
  description: |
    Schedules the deletion of the aggregate in all regions. Specify exactly one of `inSeconds` and `at`; `"at":null`
    cancels the expiry. The history always records the expiry as `at`. If the aggregate does not exist, the event is
    rejected with `guard_failed`. From the expiry time on, all reads and writes treat the aggregate as absent, even
    before its deletion. Of concurrent `expire` operations, the later one wins. A fenced region rejects the operation
    if the aggregate already has an expiry time.

    The region that set the expiry time writes `gs.expiry.announced`. A renewal or cancellation that any region has
    accepted in time brings the whole aggregate back. When every region that has started and is not drained, suspended
    or retired has acknowledged the announcement, one `gs.expired` event deletes the data, with all late writes. A home,
    or the only such region, skips the announcement. An aggregate that is erased before its deletion gets no
    `gs.expired`.

    A write that would create the aggregate again waits for that deletion, for 3 seconds or a longer `Wait`, and then
    fails with `overloaded`. Until all regions have discarded their rights of the aggregate's bounded counters, it
    waits too, and then fails with `insufficient_rights`.
  additionalProperties: false
  required: [op]
  properties:
    op: {type: string, enum: [expire]}
    inSeconds: {type: integer, format: int64, minimum: 1, maximum: 3153600000}
    at: {type: string, nullable: true, description: "The expiry time (RFC 3339), or null to cancel the expiry.", example: "2026-01-31T12:00:00Z"}
OpTakeover:
  type: object
  description: >-
    Takes over the rights of a bounded counter from an origin that is drained or will never write again. Nodes write
    this operation automatically, and it appears in the history.
  additionalProperties: false
  required: [op, path, from, by]
  properties:
    op: {type: string, enum: [takeover]}
    path: {$ref: "#/components/schemas/Pointer"}
    from: {type: string, description: "The origin that held the rights, in hexadecimal."}
    by: {type: integer, format: int64, minimum: 1}
OpDraw:
  type: object
  description: >-
    Converts part of a bounded counter's pool into rights of this region. The pool holds the amounts granted with
    `once`. Nodes write this operation automatically, and it appears in the history.
  additionalProperties: false
  required: [op, path, by]
  properties:
    op: {type: string, enum: [draw]}
    path: {$ref: "#/components/schemas/Pointer"}
    by: {type: integer, format: int64, minimum: 1}
OpFlag:
  type: object
  description: Sets a flag to true (`enable`) or false (`disable`).
  additionalProperties: false
  required: [op, path]
  properties:
    op: {type: string, enum: [enable, disable]}
    path: {$ref: "#/components/schemas/Pointer"}
OpInsert:
  type: object
  description: >-
    Inserts one value (`value`) or several values (`values`) into a list, starting at `index`. If the field does not
    exist, the operation creates the list. In the history, the operation has `values` and no `index`.
  additionalProperties: false
  required: [op, path]
  properties:
    op: {type: string, enum: [insert]}
    path: {$ref: "#/components/schemas/Pointer"}
    index:
      type: integer
      format: int64
      minimum: 0
      description: >-
        The zero-based position of the first inserted value, at most the length of the list. Required in requests.
    value: {description: "Any JSON value."}
    values: {type: array, minItems: 1, items: {description: "Any JSON value."}}
    ids: {type: array, items: {type: string}, description: "Only in the history. The ids of the inserted elements."}
    after: {type: string, description: "Only in the history. The element that the values follow, which may be a deleted one."}
    before: {type: string, description: "Only in the history. The element that the values precede, which may be a deleted one."}
OpDelete:
  type: object
  description: >-
    Deletes `count` elements from a list or log, starting at `index`. `count` defaults to 1. With `id` instead, it
    deletes that entry, and fails with `guard_failed` if the entry does not exist. In the history, the operation has
    `count` and `ids`.
  additionalProperties: false
  required: [op, path]
  properties:
    op: {type: string, enum: [delete]}
    path: {$ref: "#/components/schemas/Pointer"}
    index: {type: integer, format: int64, minimum: 0, description: "The zero-based position of the first element to delete. A request needs `index` or `id`."}
    count: {type: integer, format: int64, minimum: 1}
    id: {type: string, description: "The `id` of the entry to delete."}
    ids: {type: array, items: {type: string}, description: "Only in the history. The ids of the deleted entries."}
OpUpdate:
  type: object
  description: >-
    Replaces the value of a log entry, which keeps its id, time and position. The operation fails with `guard_failed` if
    the entry does not exist. Of concurrent updates, the last one wins, and no conflict is recorded. A concurrent
    deletion wins over all of them.
  additionalProperties: false
  required: [op, path, id, value]
  properties:
    op: {type: string, enum: [update]}
    path: {$ref: "#/components/schemas/Pointer"}
    id: {type: string, description: "The `id` of the entry."}
    value: {description: "Any JSON value."}
OpAppend:
  type: object
  description: >-
    Appends one value (`value`) or several values (`values`) to a log. If the field does not exist, the operation creates
    the log. Entries are ordered by the clocks of their events, in the same way in every region. In the history, the
    operation has `values`, and the `keep` that applied.
  additionalProperties: false
  required: [op, path]
  properties:
    op: {type: string, enum: [append]}
    path: {$ref: "#/components/schemas/Pointer"}
    value: {description: "Any JSON value."}
    values: {type: array, minItems: 1, items: {description: "Any JSON value."}}
    keep:
      type: integer
      format: int64
      minimum: 1
      maximum: 4294967295
      description: >-
        Drops all but this number of the newest entries, including older entries that arrive later from other regions.
        If the field's schema also has `keep`, the smaller number applies.
    ids: {type: array, items: {type: string}, description: "In the history, the ids of the entries. Ignored in requests."}
    time: {type: string, description: "In the history, the time of the entries. Ignored in requests."}
    restoredAt:
      type: string
      description: Only in the history of a rollback. The entries return to the position of this time, their original one.
Ops:
  type: array
  maxItems: 1000
  items: {$ref: "#/components/schemas/Op"}
  example: [{op: increment, path: /gold, by: 100}, {op: add, path: /titles, value: champion}]
ChangeName:
  type: string
  minLength: 1
  maxLength: 256
  description: |
    Names the whole change to one aggregate, in at most 256 bytes. If the name is already used for this aggregate, the
    region writes no event and returns `"alreadyApplied":true`. The name is evaluated before all preconditions and
    operations. It stays used after the aggregate is deleted or expires, and only a manual rollback frees it. Names of
    changes are separate from the `once` names of single increments.

    Unless the type has homes, two regions can both apply the change. Its increments then count once, and an element
    that was removed in the meantime can return. For such a type, only these operations are allowed: `increment` (above
    0 for a bounded counter), `add`, `max`, `min`, `enable`, `disable`, `require`, and `set` of a register.
AlreadyApplied:
  type: boolean
  description: >-
    Present if the request had `once` beside `ops`. True if the name was already used, so that no event was written. A
    retry with the same `Idempotency-Key` returns the original value.
Patch:
  type: object
  additionalProperties: false
  required: [ops]
  properties:
    ops: {$ref: "#/components/schemas/Ops"}
    once: {$ref: "#/components/schemas/ChangeName"}
    eventType: {allOf: [{$ref: "#/components/schemas/Name"}], description: "The type of the resulting event. Defaults to `state.patch`."}
    data: {$ref: "#/components/schemas/Free"}
    metadata: {$ref: "#/components/schemas/Free"}
    expectedVersion:
      allOf: [{$ref: "#/components/schemas/Count"}]
      description: >-
        The write is rejected with status 409 unless the aggregate is at this version. Version 0 means that the
        aggregate has never been written.
