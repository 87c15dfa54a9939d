/state/read:
  post:
    operationId: readStates
    tags: [state]
    x-scope: state:read
    summary: Several aggregates at one point in time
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
        description: As they were together.
        content: {application/json: {schema: {$ref: "#/components/schemas/StateCut"}}}
    x-problems: [too_large]
