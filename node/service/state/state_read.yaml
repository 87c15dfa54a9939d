/state/read:
  post:
    operationId: readStates
    tags: [state]
    x-scope: state:read
    x-aggregates: named
    x-players: [fields, outline]
    summary: Read several aggregates consistently
    parameters:
      - {$ref: "#/components/parameters/Fields"}
      - {$ref: "#/components/parameters/Outline"}
    requestBody:
      required: true
      content:
        application/json:
          schema: {$ref: "#/components/schemas/StateRead"}
          example: {aggregates: [{type: player, id: ada}, {type: player, id: bob}]}
    responses:
      "200":
        description: The states of the requested aggregates, all read at the same point in time.
        content: {application/json: {schema: {$ref: "#/components/schemas/StateCut"}}}
    x-problems: [cross_shard, too_large]
