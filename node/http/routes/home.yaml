/state/{type}/{id}/home:
  parameters: [{$ref: "#/components/parameters/AggregateType"}, {$ref: "#/components/parameters/AggregateId"}]
  get:
    operationId: getStateHome
    tags: [state]
    x-scope: state:read
    summary: The region that decides about an aggregate
    description: Of a type whose schema says `"writes":"home"`.
    responses:
      "200":
        description: Its home, as this region knows it.
        content: {application/json: {schema: {$ref: "#/components/schemas/Home"}}}
    x-problems: [not_found]
  post:
    operationId: moveStateHome
    tags: [state]
    x-scope: admin
    summary: Make another region the home of an aggregate
    description: |
      The region that is asked takes the home over, and gives it to the other one. Homes follow their use by themselves:
      the next write in a third region brings it there. `If-Match` and `If-None-Match` are compared with the aggregate's
      newest state just before the move.
    parameters: [{$ref: "#/components/parameters/IfMatch"}, {$ref: "#/components/parameters/IfNoneMatch"}, {$ref: "#/components/parameters/Wait"}]
    requestBody:
      required: true
      content:
        application/json:
          schema:
            type: object
            additionalProperties: false
            required: [region]
            properties: {region: {$ref: "#/components/schemas/Region"}}
          example: {region: eu-west}
    responses:
      "200":
        description: It is decided.
        content: {application/json: {schema: {$ref: "#/components/schemas/Home"}}}
    x-problems: [not_found, precondition_failed, home_unreachable, region_retired, starting, store_outcome_unknown]

Home:
  type: object
  additionalProperties: false
  required: [aggregateType, aggregateId, region, since, agreed, missing]
  properties:
    aggregateType: {$ref: "#/components/schemas/Name"}
    aggregateId: {$ref: "#/components/schemas/Name"}
    region: {type: string, nullable: true, description: "The region that decides about it, or that would if it were written to now; null: it is not agreed yet."}
    since: {type: string, format: date-time, nullable: true, description: "When it became that; null: nobody has written to it since the type has homes."}
    agreed: {type: boolean, description: "All regions keep to the homes of the type."}
    missing: {type: array, items: {$ref: "#/components/schemas/Region"}, description: "Regions that have not agreed yet: until they have, writes go on in all regions."}
