/state/{type}/{id}/rollback:
  parameters: [{$ref: "#/components/parameters/AggregateType"}, {$ref: "#/components/parameters/AggregateId"}]
  post:
    operationId: rollBackState
    tags: [state]
    x-scope: state:write
    summary: Back to how it was
    description: |
      A new event, of type `gs.rollback`, leads from the state as it is to the state as it was, or to what it would be
      without some events, and names the events that it cancels. Nothing is taken out of history, and a rollback can be
      rolled back. Other aggregates that a cancelled event changed stay as they are. Two regions that cancel
      the same events at once cancel them once. While they cannot reach each other that does not hold for what is taken
      from a bounded_counter, and for what is put back into a list. A `once` name that was unused in the target state
      counts again.
    parameters:
      - {name: dryRun, in: query, description: "`true` shows what would happen, and does nothing.", schema: {type: string, enum: ["true", "false"]}}
      - {$ref: "#/components/parameters/IdempotencyKey"}
      - {$ref: "#/components/parameters/Wait"}
      - {$ref: "#/components/parameters/StoredIn"}
    requestBody:
      required: true
      content:
        application/json:
          schema: {$ref: "#/components/schemas/Rollback"}
          example: {toVersion: 1, reason: duplicated items}
    responses:
      "200":
        description: What would happen (`dryRun`), or the event that an earlier request with this key became.
        headers: {Idempotency-Replayed: {$ref: "#/components/headers/Replayed"}, Home: {$ref: "#/components/headers/Home"}}
        content: {application/json: {schema: {$ref: "#/components/schemas/RollbackShown"}}}
      "201":
        description: The event.
        content: {application/json: {schema: {$ref: "#/components/schemas/PastEvent"}}}
    x-problems: [not_found, gone, already_rolled_back, idempotency_key_reused, too_large, insufficient_rights, home_unreachable, not_yet_stored, region_retired, volatile_type]

# The documents that it takes and gives.
Rollback:
  type: object
  additionalProperties: false
  description: One of `toVersion`, `to` and `events`.
  properties:
    toVersion: {allOf: [{$ref: "#/components/schemas/Count"}], description: The version to go back to; 0 is before the first event.}
    to: {type: string, description: "A time (RFC 3339): back to before the first event that is stamped later."}
    events:
      type: array
      minItems: 1
      maxItems: 1000
      uniqueItems: true
      items: {type: string}
      description: Ids of events (`eventId`), among the last 1,000 of the aggregate. These are cancelled; what came later stays.
    reason: {type: string, minLength: 1, maxLength: 1000}
RollbackShown:
  description: With `dryRun` the plan, else the event.
  oneOf: [{$ref: "#/components/schemas/RollbackPlan"}, {$ref: "#/components/schemas/PastEvent"}]
RollbackPlan:
  type: object
  description: "`ops` is what the event would do."
  additionalProperties: false
  required: [dryRun, currentVersion, ops, cancels, before, after]
  properties:
    dryRun: {type: boolean}
    toVersion: {allOf: [{$ref: "#/components/schemas/Count"}], description: "Not with `events`."}
    currentVersion: {$ref: "#/components/schemas/Count"}
    ops: {$ref: "#/components/schemas/Ops"}
    cancels: {type: array, items: {$ref: "#/components/schemas/CancelledEvent"}}
    dependents:
      type: array
      items: {$ref: "#/components/schemas/CancelledEvent"}
      description: With `events`, the later ones that overwrote or took away what these had written. They stay.
    before: {$ref: "#/components/schemas/Free"}
    after: {$ref: "#/components/schemas/Free"}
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
      description: Other aggregates that share this event, as far as the token may see them. They stay as they are.
      items:
        type: object
        additionalProperties: false
        required: [aggregateType, aggregateId]
        properties:
          aggregateType: {$ref: "#/components/schemas/Name"}
          aggregateId: {$ref: "#/components/schemas/Name"}
