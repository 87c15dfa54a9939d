/forks/refused/repeat:
  post:
    operationId: repeatLostWrites
    tags: [cluster]
    x-scope: admin
    x-aggregates: unrestricted
    x-current-state: true
    summary: Repeat lost writes
    description: |
      Repeats the matching entries of `imports.refused` in their original order, under the current state and rules. The
      call of an action runs again. Each write keeps its actor and its `Idempotency-Key`, so it takes effect once, even if
      you send this request twice or to two regions, or if the client retries later. Entries that are `repeated` or
      `retried` leave the list in all regions.

      Without `confirm`, a write is repeated only with the meaning that it had:

      - No write may overwrite a later change, restore what was removed later, or reach an aggregate that was deleted or
        has expired since, even if its id is in use again. An aggregate that only became empty does not count as
        deleted.
      - An append with `keep` needs a log without later entries, and a score needs its season.
      - A call must make exactly the same changes, without a random draw.
      - A dependent write needs aggregates that nobody else has changed since. That is a PUT, a removal, or a write with
        `require`, a version, an ETag, `create`, an index, a leaderboard's `max` or `min`, or a `set` of anything but a
        register. All writes of release 0.8 count as dependent.

      A write is also `unconfirmed` if it had no `Idempotency-Key`, is a day old, or belongs to an atomic batch. The
      node never repeats rollbacks, definitions, and edits of list or log entries. Each write waits for its home, so for
      a long list, begin in the heir, which has most of the homes.

      One request handles at most 1,000 entries, for about 2 s. If the response has `next`, send that as `cursor`.

      A dry run with `eventId`, and without `confirm`, has a `Preview-Tag` that covers the `outcome` and its `detail`.
    parameters:
      - {$ref: "#/components/parameters/IfMatchPreview"}
      - {name: dryRun, in: query, description: "If `true`, nothing changes. A write whose outcome depends on an earlier one is then `dependent`, unless `eventId` selects it.", schema: {type: string, enum: ["true", "false"]}}
      - {name: confirm, in: query, description: "If `true`, the write `eventId` is repeated even if it would be `unconfirmed`.", schema: {type: string, enum: ["true", "false"]}}
      - {$ref: "#/components/parameters/LostEventId"}
      - {$ref: "#/components/parameters/LostActor"}
      - {$ref: "#/components/parameters/LostType"}
      - {$ref: "#/components/parameters/LostId"}
      - {$ref: "#/components/parameters/LostCursor"}
    responses:
      "200":
        description: The outcome of each write.
        headers: {Preview-Tag: {$ref: "#/components/headers/PreviewTag"}}
        content: {application/json: {schema: {$ref: "#/components/schemas/LostWriteOutcomes"}}}
    x-problems: [precondition_failed]
/forks/refused/dismiss:
  post:
    operationId: dismissMatchingLostWrites
    tags: [cluster]
    x-scope: admin
    x-aggregates: unrestricted
    summary: Dismiss matching lost writes
    description: |
      Removes the matching entries of `imports.refused` in all regions, without applying them. If the response has
      `next`, send that as `cursor`.
    parameters:
      - {name: dryRun, in: query, description: "If `true`, the response lists the entries, and nothing changes.", schema: {type: string, enum: ["true", "false"]}}
      - {$ref: "#/components/parameters/LostEventId"}
      - {$ref: "#/components/parameters/LostActor"}
      - {$ref: "#/components/parameters/LostType"}
      - {$ref: "#/components/parameters/LostId"}
      - {$ref: "#/components/parameters/LostCursor"}
    responses:
      "200":
        description: The dismissed writes.
        content: {application/json: {schema: {$ref: "#/components/schemas/LostWriteOutcomes"}}}

LostWriteOutcomes:
  type: object
  additionalProperties: false
  required: [items]
  properties:
    items:
      type: array
      maxItems: 1000
      items:
        type: object
        additionalProperties: false
        required: [eventId, outcome]
        properties:
          eventId: {type: string, description: "The id of the lost event."}
          eventType: {type: string, description: "This member and the next three are omitted after an erasure."}
          actor: {type: string}
          aggregateType: {type: string, description: "The type of the event's first aggregate."}
          aggregateId: {type: string}
          outcome:
            type: string
            enum: [repeated, retried, dismissed, unconfirmed, rejected, postponed, dependent]
            description: |
              The first three remove the entry from the list.

              - `repeated`: the node has applied the write.
              - `retried`: a retry or an earlier repetition has used its key or its `once` name.
              - `dismissed`: the write stays lost.
              - `unconfirmed`: a retry may have been applied, or the write could have another meaning now.
              - `rejected`: the current state or rules forbid the write, or the node cannot repeat its kind.
              - `postponed`: send the request again later, or to the region that `detail` names.
              - `dependent`: only in a dry run. An earlier lost write decides which of the other outcomes it gets.
          detail: {type: string, description: "The reason for the outcome."}
    next: {allOf: [{$ref: "#/components/schemas/Count"}], description: "Present if more entries match."}
    warning: {type: string, description: "What to consider before you repeat writes."}
