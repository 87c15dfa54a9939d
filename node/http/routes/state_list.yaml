/state:
  get:
    operationId: listTypes
    tags: [state]
    x-scope: state:read
    summary: Which types there are
    description: |
      With the number of their aggregates: at most 1,000 types, those of which the token covers every aggregate.
    responses:
      "200":
        description: All of them, durable ones first.
        content: {application/json: {schema: {$ref: "#/components/schemas/TypeList"}}}
/state/{type}:
  parameters: [{$ref: "#/components/parameters/AggregateType"}]
  get:
    operationId: listStates
    tags: [state]
    x-scope: state:read
    summary: All aggregates of a type, or those that you look for
    description: |
      In the order of their ids, unless `order` says otherwise. `where` and `order` need fields whose schema says
      `"index":true`; all else is refused (422 `not_indexed`).
    parameters:
      - name: where
        in: query
        description: |
          A field, an operator and what to compare with: `/price:lte:100`. There may be several: all must hold. `eq`, `lt`,
          `lte`, `gt` and `gte` compare a value with one of its kind, `has` finds an element of a set, list or array. A
          text in quotes is a text, also if it looks like a number.
        schema: {type: array, items: {type: string}}
        example: ["/price:lte:100"]
      - name: order
        in: query
        description: "A field, from its least value up; with `-` before it from the greatest down. Who has none comes last, equal ones are in the order of their ids."
        schema: {type: string}
        example: -/price
      - {name: prefix, in: query, description: "Only ids that begin so. A token that covers just these is enough.", schema: {$ref: "#/components/schemas/Name"}, example: eu-}
      - {name: count, in: query, description: "`true`: only how many there are.", schema: {type: string, enum: ["true", "false"]}}
      - {$ref: "#/components/parameters/Limit"}
      - {name: cursor, in: query, description: "`next` of the page before, in the same order.", schema: {type: string, pattern: "^[A-Za-z0-9_.:-]+$"}}
      - {$ref: "#/components/parameters/Fields"}
      - {$ref: "#/components/parameters/Outline"}
    responses:
      "200":
        description: "A page. With `count=true` it is `{\"count\":12}` instead."
        content:
          application/json:
            schema: {$ref: "#/components/schemas/StateList"}
            x-counted: {type: object, additionalProperties: false, required: [count], properties: {count: {type: integer, minimum: 0}}}
    x-problems: [not_indexed, index_not_ready]
TypeList:
  type: object
  additionalProperties: false
  required: [types]
  properties:
    truncated: {type: boolean, description: "Present if there are more than 1,000 types."}
    types:
      type: array
      maxItems: 1000
      items:
        type: object
        additionalProperties: false
        required: [aggregateType, aggregates, volatile]
        properties:
          aggregateType: {$ref: "#/components/schemas/Name"}
          aggregates: {$ref: "#/components/schemas/Count"}
          volatile: {type: boolean, description: Kept in memory alone.}
