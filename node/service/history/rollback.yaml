/state/{type}/{id}/rollback:
  parameters: [{$ref: "#/components/parameters/AggregateType"}, {$ref: "#/components/parameters/AggregateId"}]
  post:
    operationId: rollBackState
    tags: [state]
    x-scope: state:write
    x-aggregates: aggregate
    summary: Roll back an aggregate
    description: |
      Writes a new event of type `gs.rollback` that restores an earlier state of the aggregate or cancels selected
      events. The new event lists the events that it cancels. Nothing is removed from the history, and a rollback can
      itself be rolled back. Other aggregates that a canceled event changed are not affected. A grant name (`once`) that
      was unused in the target state can be used again.

      The state is then what the history gives without all canceled events. Canceling events by id is recorded even if
      nothing changes yet. The event's `data` lists them under `cancels`, and those that were already canceled under
      `confirms`. A rollback's increases count toward `maxGain`, as do canceled gains. If an erasure has removed the
      data of a later rollback, check in the history whether that one has already canceled the event. To find which
      events were concurrent, the node searches up to 256 MiB of the log, and otherwise reports an uncertain result.

      A rollback that changes a bounded counter or a list waits for every linked region to confirm it, and for any
      competing rollback or compensation. After 20 seconds it is rejected with `overloaded`. If concurrent events, such
      as the same rollback in a separated region, make the result wrong, the node corrects it once all regions have the
      rollback. That event has the type `gs.rollback`, and names the rollback in `data.repairs`.

      Without the scope `admin`, the response is `forbidden` if the result would break a rule of the schema, or if the
      rollback would bypass a `check`, `immutable`, `transitions` or `maxGain`.
      After a split, the response is `cross_shard` if a canceled event also changed an aggregate of another shard.

      The rollback event is written even if its only effect is to free grant names. If a second rollback undoes the
      first, those names count as used again. Amounts that the second rollback returns to a bounded counter go into the
      counter's pool, and are marked `"once":"gs.rollback"` in the event. To replace a bounded counter with a field of
      another type, a rollback must first obtain the rights of every region.

      If the aggregate has a home (owner region) that is reachable, a dry run first catches up with that region. The
      preview then includes the latest writes, as a read with `newest=true` does.
    parameters:
      - name: dryRun
        in: query
        description: If `true`, the response describes the effect of the rollback, and nothing is written.
        schema: {type: string, enum: ["true", "false"]}
      - {$ref: "#/components/parameters/IfMatchPreview"}
      - {$ref: "#/components/parameters/IdempotencyKey"}
      - {$ref: "#/components/parameters/ReplayOnly"}
      - {$ref: "#/components/parameters/Wait"}
      - {$ref: "#/components/parameters/StoredIn"}
      - {$ref: "#/components/parameters/Home"}
    requestBody:
      required: true
      content:
        application/json:
          schema: {$ref: "#/components/schemas/Rollback"}
          example: {toVersion: 1, reason: duplicated items}
    responses:
      "200":
        description: >-
          With `dryRun`, the rollback plan. Otherwise, the event that an earlier request with the same `Idempotency-Key`
          wrote.
        headers: {Preview-Tag: {$ref: "#/components/headers/PreviewTag"}, Idempotency-Replayed: {$ref: "#/components/headers/Replayed"}, Home: {$ref: "#/components/headers/Home"}}
        content: {application/json: {schema: {$ref: "#/components/schemas/RollbackShown"}}}
      "201":
        description: The rollback event that was written.
        content: {application/json: {schema: {$ref: "#/components/schemas/PastEvent"}}}
      "204":
        description: An earlier request with the same `Idempotency-Key` wrote an event that is no longer in the history.
        headers: {Idempotency-Replayed: {$ref: "#/components/headers/Replayed"}, Home: {$ref: "#/components/headers/Home"}}
    x-problems: [not_found, gone, cross_shard, already_rolled_back, wrong_season, precondition_failed, idempotency_key_reused, too_large, insufficient_rights, home_unreachable, not_yet_stored, region_retired, draining, volatile_type, store_outcome_unknown]

# The documents that it takes and gives.
Rollback:
  type: object
  additionalProperties: false
  description: The target of the rollback. Specify exactly one of `toVersion`, `to` and `events`.
  properties:
    toVersion: {allOf: [{$ref: "#/components/schemas/Count"}], description: "The version to restore. Version 0 is the state before the first event."}
    to: {type: string, description: "A time (RFC 3339). The rollback restores the state before the first event that has a later timestamp."}
    events:
      type: array
      minItems: 1
      maxItems: 1000
      uniqueItems: true
      items: {type: string}
      description: >-
        The IDs (`eventId`) of the events to cancel. They must be among the last 100,000 events of the aggregate. Later
        events remain in effect.
    reason: {type: string, minLength: 1, maxLength: 1000}
    keepTimers: {type: boolean, description: "As in `EventsRollback`."}
RollbackShown:
  description: The rollback plan for a dry run, or otherwise the rollback event.
  oneOf: [{$ref: "#/components/schemas/RollbackPlan"}, {$ref: "#/components/schemas/PastEvent"}]
RollbackPlan:
  type: object
  description: The result of a dry run. `ops` lists the operations that the rollback event would contain.
  additionalProperties: false
  required: [dryRun, currentVersion, ops, cancels, before, after]
  properties:
    dryRun: {type: boolean}
    toVersion: {allOf: [{$ref: "#/components/schemas/Count"}], description: "The version that would be restored. Absent if the request has `events`."}
    currentVersion: {$ref: "#/components/schemas/Count"}
    ops: {$ref: "#/components/schemas/Ops"}
    timers: {$ref: "#/components/schemas/TimerChanges"}
    cancels: {type: array, items: {$ref: "#/components/schemas/CancelledEvent"}}
    dependents:
      type: array
      items: {$ref: "#/components/schemas/CancelledEvent"}
      description: >-
        If the request has `events`, the later events that overwrote or removed values written by those events, or that
        those events had made ineffective. These later events remain in effect.
    keptSeasons:
      type: array
      description: >-
        What the rollback cannot undo, up to 32 items: changes to the `table` of an ended season, and the `number` that
        a reset gave a leaderboard. The `data` of the rollback event has the same member.
      items:
        type: object
        additionalProperties: false
        required: [path, season, kept]
        properties:
          path: {$ref: "#/components/schemas/Pointer"}
          season: {$ref: "#/components/schemas/Count"}
          kept: {type: string, enum: [table, number]}
    uncertain: {$ref: "#/components/schemas/RollbackUncertain"}
    obstacle: {$ref: "#/components/schemas/RollbackObstacle"}
    brokenRules: {$ref: "#/components/schemas/BrokenRules"}
    before: {$ref: "#/components/schemas/Free"}
    after: {$ref: "#/components/schemas/Free"}
RollbackObstacle:
  type: object
  description: In a dry run, the reason why the node would reject the request.
  additionalProperties: false
  required: [code, detail]
  properties:
    code: {$ref: "#/components/schemas/ProblemCode"}
    detail: {type: string}
RollbackUncertain:
  type: array
  description: >-
    The fields for which the history allows more than one result, up to 32. The `data` of the rollback event has the same
    member. The dry run for one aggregate adds all places where a canceled change is not fully reversed. The manual's page
    on rollbacks lists the reasons.
  items:
    type: object
    additionalProperties: false
    required: [path, reason]
    properties:
      path: {$ref: "#/components/schemas/Pointer"}
      reason: {type: string}
CancelledEvent:
  type: object
  additionalProperties: false
  required: [eventId, version, timestamp, region, eventType, actor, alsoChanged]
  properties:
    eventId: {type: string}
    version: {$ref: "#/components/schemas/Count"}
    timestamp: {$ref: "#/components/schemas/Time"}
    region: {$ref: "#/components/schemas/Region"}
    eventType: {$ref: "#/components/schemas/Name"}
    actor: {type: string}
    alsoChanged:
      type: array
      description: >-
        The other aggregates that this event changed. Only aggregates that the token covers are listed. The rollback
        does not change them.
      items:
        type: object
        additionalProperties: false
        required: [aggregateType, aggregateId]
        properties:
          aggregateType: {$ref: "#/components/schemas/Name"}
          aggregateId: {$ref: "#/components/schemas/Name"}
