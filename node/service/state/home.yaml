/state/{type}/{id}/home:
  parameters: [{$ref: "#/components/parameters/AggregateType"}, {$ref: "#/components/parameters/AggregateId"}]
  get:
    operationId: getStateHome
    tags: [state]
    x-scope: state:read
    x-aggregates: aggregate
    summary: Get an aggregate's owner region
    description: Returns the home (owner region) of the aggregate. The schema of the type must have `"writes":"home"`, unless `pools` is `true`.
    parameters:
      - name: pools
        in: query
        description: >-
          If `true`, `region` is the region that can spend the pools of the aggregate's bounded counters. It can do so
          only while `agreed` is true, which means that all regions have confirmed the cluster's members. `since` is
          null and `missing` is empty.
        schema: {type: string, enum: ["true", "false"]}
    responses:
      "200":
        description: The home of the aggregate, according to this region's replica.
        content: {application/json: {schema: {$ref: "#/components/schemas/Home"}}}
    x-problems: [not_found]
  post:
    operationId: moveStateHome
    x-current-state: true
    tags: [state]
    x-scope: admin
    x-aggregates: aggregate
    summary: Transfer ownership of an aggregate
    description: >-
      Makes the given region the home (owner region) of the aggregate. The region that receives the request first
      acquires ownership and then transfers it to the given region. Ownership also follows writes automatically, so the
      next write in a different region transfers it again. `If-Match` and `If-None-Match` are evaluated against the
      latest state of the aggregate immediately before the transfer.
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
        description: Ownership was transferred.
        headers: {Home: {$ref: "#/components/headers/Home"}}
        content: {application/json: {schema: {$ref: "#/components/schemas/Home"}}}
    x-problems: [not_found, precondition_failed, home_unreachable, region_retired, draining, starting, store_outcome_unknown]

Home:
  type: object
  additionalProperties: false
  required: [aggregateType, aggregateId, region, since, agreed, missing]
  properties:
    aggregateType: {$ref: "#/components/schemas/Name"}
    aggregateId: {$ref: "#/components/schemas/Name"}
    region:
      type: string
      nullable: true
      description: >-
        The region that owns the aggregate, or that would own it if it were written now. Null if the regions have not
        agreed on homes for the type yet.
    since:
      type: string
      format: date-time
      nullable: true
      description: >-
        The time at which the region became the owner. Null if the aggregate has not been written since homes were
        enabled for the type.
    agreed: {type: boolean, description: "True if all regions have confirmed that the type uses homes."}
    missing:
      type: array
      items: {$ref: "#/components/schemas/Region"}
      description: >-
        The regions that have not confirmed yet. Until all have confirmed, a region that has the schema accepts no write
        to the type.
