/rollback/consequences:
  post:
    operationId: findRollbackConsequences
    tags: [events]
    x-scope: state:write
    x-aggregates: unrestricted
    summary: Find the consequences of canceling many events
    description: |
      Returns the `consequences` of `POST /rollback` for more events than one rollback can name. Its lists are complete,
      unless `uncertainOmitted` is present. It writes nothing.
      The result is the same after some or all of the events have been canceled, except that it omits
      dependent events that are canceled too. With shards, it must name its shard.
    requestBody:
      required: true
      content:
        application/json:
          schema: {$ref: "#/components/schemas/ConsequencesRequest"}
          example: {events: [], follow: true}
    responses:
      "200":
        description: The consequences.
        content: {application/json: {schema: {$ref: "#/components/schemas/Consequences"}}}
    x-problems: [not_found]

ConsequencesRequest:
  type: object
  additionalProperties: false
  required: [events]
  properties:
    events:
      type: array
      maxItems: 150000
      items: {$ref: "#/components/schemas/EventIdOrOffset"}
      description: >-
        The IDs (`eventId`) of the events. A number stands for the ID before it, with that number added to its last part.
    follow: {type: boolean, description: "As in `EventsRollback`."}
    keep: {$ref: "#/components/schemas/KeptEventTypes"}
    keepTimers: {type: boolean, description: "As in `EventsRollback`."}
    allUncertain: {type: boolean, description: "Lists all `uncertain` places instead of the first 25,000."}
EventIdOrOffset:
  description: An event's ID, or a number to add to the last part of the ID before it.
  oneOf: [{type: string}, {type: integer, format: int64, minimum: 1}]
KeptEventTypes:
  type: array
  maxItems: 64
  items: {$ref: "#/components/schemas/Name"}
  description: The types of events that stay in effect even if they are dependent.
Consequences:
  type: object
  description: >-
    What follows from canceling the events. The manual's page on rollbacks defines dependent events. If concurrent
    writes have together broken a bound, each one that counted on the canceled events and would break it is dependent.
    An event that depends only on what an unrelated rollback has canceled is not.
  additionalProperties: false
  required: [dependentTypes, dependents, brokenRules, pendingTimers, overwrites, otherPlayers, caveat]
  properties:
    dependentTypes:
      type: array
      description: The numbers of all dependent events, and of those that have `keptBecause`.
      items:
        type: object
        additionalProperties: false
        required: [eventType, count, kept]
        properties:
          eventType: {$ref: "#/components/schemas/Name"}
          count: {$ref: "#/components/schemas/Count"}
          kept: {$ref: "#/components/schemas/Count"}
    shortfalls:
      type: array
      description: With `follow`, the aggregates whose bounded counters prevent the rollback. Absent if there are none.
      items:
        type: object
        additionalProperties: false
        required: [aggregateType, aggregateId, obstacle]
        properties:
          aggregateType: {$ref: "#/components/schemas/Name"}
          aggregateId: {$ref: "#/components/schemas/Name"}
          obstacle: {$ref: "#/components/schemas/RollbackObstacle"}
    dependents:
      type: array
      description: The dependent events that were in effect before the request, oldest first.
      items: {$ref: "#/components/schemas/DependentEvent"}
    brokenRules: {$ref: "#/components/schemas/BrokenRules"}
    pendingTimers:
      type: array
      description: The timers that stay, although a canceled or dependent event has set them.
      items:
        type: object
        additionalProperties: false
        required: [aggregateType, aggregateId, key, action, dueAt]
        properties:
          aggregateType: {$ref: "#/components/schemas/Name"}
          aggregateId: {$ref: "#/components/schemas/Name"}
          key: {type: string}
          action: {type: string}
          dueAt: {$ref: "#/components/schemas/Time"}
    uncertain:
      type: array
      description: The places where an item can be lost, halved or doubled. Absent if there are none.
      items: {$ref: "#/components/schemas/UncertainPlace"}
    uncertainOmitted:
      allOf: [{$ref: "#/components/schemas/Count"}]
      description: The number of further places, which `POST /rollback/consequences` lists with `allUncertain`. Absent if 0.
    unmatchedKeep:
      type: array
      description: The types in `keep` that spare no event. Absent if there are none, or if the search ended early.
      items: {$ref: "#/components/schemas/Name"}
    overwrites:
      allOf: [{$ref: "#/components/schemas/Count"}]
      description: The number of later events that overwrote a canceled value. They stay in effect.
    otherPlayers:
      allOf: [{$ref: "#/components/schemas/Count"}]
      description: >-
        The number of players whose events are canceled, or whose player ids begin the ids of changed aggregates. The
        authors of the named events do not count.
    caveat: {type: string, description: "A sentence for people about what the log cannot show."}
    incomplete: {type: string, description: "Why the lists lack items. Absent if they are complete."}
UncertainPlace:
  type: object
  additionalProperties: false
  required: [aggregateType, aggregateId, path, reason]
  properties:
    aggregateType: {$ref: "#/components/schemas/Name"}
    aggregateId: {$ref: "#/components/schemas/Name"}
    path: {allOf: [{$ref: "#/components/schemas/Pointer"}], description: "The stored path. Empty for a timer or the whole aggregate."}
    timer: {type: string, description: "The key of the timer, if the place is one."}
    reason:
      type: string
      description: "`overwritten`, `removed`, `absent_object`, `aggregate_gone` or `deleted_aggregate`. Releases may add reasons."
    eventType:
      allOf: [{$ref: "#/components/schemas/Name"}]
      description: For `deleted_aggregate`, the type with which `keep` would spare the deletion.
DependentEvent:
  type: object
  additionalProperties: false
  required: [eventId, timestamp, eventType, actor, cause, aggregateType, aggregateId, path, changes]
  properties:
    eventId: {type: string}
    timestamp: {$ref: "#/components/schemas/Time"}
    eventType: {$ref: "#/components/schemas/Name"}
    actor: {type: string}
    player: {type: string, description: "The player id in the event's `metadata.player`, if it has one."}
    cause: {type: string, enum: [bound, absent, gain, timer], description: "Why it could not have happened."}
    aggregateType: {$ref: "#/components/schemas/Name"}
    aggregateId: {$ref: "#/components/schemas/Name"}
    path: {allOf: [{$ref: "#/components/schemas/Pointer"}], description: "The stored path of the cause. Empty for a timer."}
    timer: {type: string, description: "The key of the timer of the cause."}
    keptBecause:
      type: string
      enum: [migration, once, keep, erased, cross_shard, gone, too_large]
      description: >-
        Why `follow` leaves the event in effect. With `keep`, you listed its type, and with `migration`, it is part of a
        migration. With `once`, it has a `once` name, and neither a player nor a timer wrote it. The other values
        concern another aggregate that it changed, which is now in another shard (`cross_shard`), is `erased`, has no
        history from that event on (`gone`), or has it too far back (`too_large`).
    changes:
      type: array
      items:
        type: object
        additionalProperties: false
        required: [aggregateType, aggregateId]
        properties:
          aggregateType: {$ref: "#/components/schemas/Name"}
          aggregateId: {$ref: "#/components/schemas/Name"}
BrokenRules:
  type: array
  description: The field rules of the current schemas that aggregates break because of the rollback.
  items:
    type: object
    additionalProperties: false
    required: [aggregateType, aggregateId, path, rule, detail]
    properties:
      aggregateType: {$ref: "#/components/schemas/Name"}
      aggregateId: {$ref: "#/components/schemas/Name"}
      path: {$ref: "#/components/schemas/Pointer"}
      rule: {type: string}
      detail: {type: string}
