/rollback:
  post:
    operationId: rollBackEvents
    tags: [events]
    x-scope: state:write
    x-aggregates: unrestricted
    summary: Cancel events on all their aggregates
    description: |
      Cancels events on every aggregate that they changed, with one atomic event of type `gs.rollback`. If one side of a
      trade cannot be undone, the node rejects the request and changes nothing. On each aggregate, the effect is that of
      `POST /state/{type}/{id}/rollback` with `events`.

      It skips each aggregate on which all of the events are already canceled. With shards, it must name its shard.
      A dry run uses this region's replica, and does not check that homes and rights are reachable. The response is
      `version_conflict` if other writes kept invalidating the plan.

      A dry run's `Preview-Tag` covers the differences, the timers, the dependent events, and the numbers of broken rules,
      pending timers and uncertain places. Of a counter it covers the amount of the change, and whether the result is
      negative. Send the same body and `consequences` with the write. If nothing is left to cancel, the tag is ignored.
    parameters:
      - name: dryRun
        in: query
        description: If `true`, the response describes the effect of the rollback, and nothing is written.
        schema: {type: string, enum: ["true", "false"]}
      - name: consequences
        in: query
        description: If `false`, the response has no `consequences`, which saves their search unless `follow` needs it.
        schema: {type: string, enum: ["true", "false"]}
      - name: differences
        in: query
        description: If `all`, a dry run lists every difference. Otherwise each aggregate has an equal share of 256 KiB for them.
        schema: {type: string, enum: [all]}
      - {$ref: "#/components/parameters/IfMatchPreview"}
      - {$ref: "#/components/parameters/IdempotencyKey"}
      - {$ref: "#/components/parameters/Wait"}
      - {$ref: "#/components/parameters/StoredIn"}
      - {$ref: "#/components/parameters/Home"}
    requestBody:
      required: true
      content:
        application/json:
          schema: {$ref: "#/components/schemas/EventsRollback"}
          example: {events: [], reason: duplicated items}
    responses:
      "200":
        description: The result, which has an `eventId` if the node wrote an event. A replayed result lists only the names of the aggregates.
        headers: {Preview-Tag: {$ref: "#/components/headers/PreviewTag"}, Idempotency-Replayed: {$ref: "#/components/headers/Replayed"}, Home: {$ref: "#/components/headers/Home"}}
        content: {application/json: {schema: {$ref: "#/components/schemas/EventsRollbackResult"}}}
    x-problems: [not_found, gone, erased, cross_shard, precondition_failed, idempotency_key_reused, too_large, insufficient_rights, version_conflict, home_unreachable, not_yet_stored, region_retired, draining, store_outcome_unknown]

EventsRollback:
  type: object
  additionalProperties: false
  required: [events]
  properties:
    events:
      type: array
      maxItems: 1000
      uniqueItems: true
      items: {type: string}
      description: >-
        The IDs (`eventId`) of the events to cancel. Together they may have changed 256 aggregates. Of the event types
        that begin with `gs.`, only `gs.import` and `gs.rollback` can be canceled.
    reason: {type: string, minLength: 1, maxLength: 1000}
    follow:
      type: boolean
      description: >-
        Also cancels the dependent events, except those with `keptBecause`. They count toward the limits of `events`.
    keep: {$ref: "#/components/schemas/KeptEventTypes"}
    keepTimers:
      type: boolean
      description: >-
        Leaves all timers as they are, so a timer whose run is canceled does not run again. The `data` of the rollback
        event then has `keptTimers`.
EventsRollbackResult:
  type: object
  additionalProperties: false
  required: [canceled, aggregates]
  properties:
    eventId: {type: string, description: "The ID of the rollback event."}
    canceled: {allOf: [{$ref: "#/components/schemas/Count"}], description: "The number of the events that were not canceled before."}
    consequences:
      allOf: [{$ref: "#/components/schemas/Consequences"}]
      description: Each list has at most 1,000 items. A replayed result has those that remain.
    goneUntil:
      allOf: [{$ref: "#/components/schemas/Time"}]
      description: In a dry run, the time up to which this region's history may lack events. Absent if it is complete.
    aggregates:
      type: array
      description: The aggregates that the rollback changes, or that prevent it.
      items:
        type: object
        additionalProperties: false
        required: [aggregateType, aggregateId]
        properties:
          aggregateType: {$ref: "#/components/schemas/Name"}
          aggregateId: {$ref: "#/components/schemas/Name"}
          keptSeasons: {type: array, items: {$ref: "#/components/schemas/Free"}, description: "As in `RollbackPlan`."}
          uncertain: {type: array, items: {$ref: "#/components/schemas/Free"}, description: "As in `RollbackPlan`."}
          timers: {$ref: "#/components/schemas/TimerChanges"}
          obstacle: {$ref: "#/components/schemas/RollbackObstacle"}
          differences:
            type: array
            description: In a dry run, what would appear, disappear and change. Absent unless the token has `state:read`.
            items: {$ref: "#/components/schemas/RollbackDifference"}
          differencesOmitted:
            allOf: [{$ref: "#/components/schemas/Count"}]
            description: The number of differences that only `differences=all` lists. Absent if the list is complete.
          counters:
            type: array
            description: In a dry run, the counters that would change, by their stored paths. A missing counter counts as 0.
            items:
              type: object
              additionalProperties: false
              required: [path, before, after]
              properties:
                path: {$ref: "#/components/schemas/Pointer"}
                before: {type: integer, format: int64}
                after: {type: integer, format: int64}
RollbackDifference:
  type: object
  description: >-
    A value that a rollback changes. Without `before` it appears, and without `after` it disappears. An object that
    appears or disappears is one difference, and so is a list of which only the order changes.
  additionalProperties: false
  required: [path]
  properties:
    path: {allOf: [{$ref: "#/components/schemas/Pointer"}], description: "The stored path. Empty for the whole aggregate."}
    before: {description: "The current value."}
    after: {description: "The value after the rollback."}
    element: {type: boolean, description: "True if the value is one element of the set, list, log or leaderboard at `path`."}
