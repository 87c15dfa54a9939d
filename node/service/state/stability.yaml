/state/{type}/{id}/stability:
  parameters: [{$ref: "#/components/parameters/AggregateType"}, {$ref: "#/components/parameters/AggregateId"}]
  get:
    operationId: getStateStability
    tags: [state]
    x-scope: state:read
    x-aggregates: aggregate
    summary: Get an aggregate's cleanup status
    description: >-
      Explains why a node still retains tombstones (metadata about removed values) for an aggregate, which may itself be
      deleted. Tombstones are cleaned up once every origin that can still write has acknowledged all changes to the
      aggregate. An origin acknowledges changes through the log batches that it writes after applying them. The response
      lists the origins whose acknowledgment is missing.
    responses:
      "200":
        description: The cleanup status, according to this region's log.
        content: {application/json: {schema: {$ref: "#/components/schemas/Stability"}}}
    x-problems: [not_found, volatile_type]

# The documents that it takes and gives.
Stability:
  type: object
  additionalProperties: false
  required: [aggregateType, aggregateId, vectorClock, heldBackBy, stable, cleaned, undecidedForks]
  properties:
    aggregateType: {$ref: "#/components/schemas/Name"}
    aggregateId: {$ref: "#/components/schemas/Name"}
    vectorClock: {allOf: [{$ref: "#/components/schemas/VectorClock"}], description: "The vector clock of all writes to the aggregate, including its deletion."}
    heldBackBy:
      type: array
      items:
        type: object
        additionalProperties: false
        required: [region, linked, needed, shown]
        properties:
          region:
            allOf: [{$ref: "#/components/schemas/Region"}]
            description: >-
              The region whose acknowledgment is missing. An incarnation that has ended but is not closed yet appears as
              `region~XXXX`.
          linked:
            type: boolean
            description: >-
              True if that region is currently connected to this region. If it will never return, retire it with `POST
              /peers/{region}/retire`.
          needed: {allOf: [{$ref: "#/components/schemas/VectorClock"}], description: "The events that the region must acknowledge."}
          shown: {allOf: [{$ref: "#/components/schemas/VectorClock"}], description: "The part of `needed` that the region has acknowledged."}
    stable: {type: boolean, description: "True if no acknowledgment is missing."}
    cleaned:
      type: boolean
      description: >-
        True if the aggregate has been cleaned up since its last change. Cleanup happens after the aggregate becomes
        `stable` and all aggregates that changed before it have been cleaned up.
    undecidedForks:
      allOf: [{$ref: "#/components/schemas/Count"}]
      description: The number of unresolved forks (`GET /forks`). No cleanup happens while a fork is unresolved.
