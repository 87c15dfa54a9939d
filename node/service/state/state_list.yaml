/state:
  get:
    operationId: listTypes
    tags: [state]
    x-scope: state:read
    x-aggregates: filtered
    summary: List aggregate types
    description: >-
      Returns at most 1,000 aggregate types, each with its number of aggregates. A type is listed only if the token
      covers all of its aggregates.
    parameters:
      - name: moment
        in: query
        description: >-
          Returns the current position of this region's log as `moment`, for `GET /state/{type}`. The list then includes
          every type that has aggregates at that moment, and may include types without any.
        schema: {type: string, enum: [now]}
    responses:
      "200":
        description: The aggregate types. Durable types are listed before volatile types.
        content: {application/json: {schema: {$ref: "#/components/schemas/TypeList"}}}
/state/{type}:
  parameters: [{$ref: "#/components/parameters/AggregateType"}]
  get:
    operationId: listStates
    tags: [state]
    x-scope: state:read
    x-aggregates: type
    summary: List or query aggregates
    description: >-
      Aggregates are ordered by ID unless the request has `order`. `where` and `order` can use only fields that have
      `"index":true` in the schema. Other fields are rejected with 422 `not_indexed`. A query waits up to one second for
      an index that is being built, and then fails with `index_not_ready`. At worst, its cost is proportional to the
      matches of its most selective filter. At most 64 queries over more than 10,000 aggregates run at once; further
      ones get `overloaded`.
    parameters:
      - name: where
        in: query
        description: >-
          A filter that consists of a field, an operator and a value, such as `/price:lte:100`. If the parameter is
          repeated, all filters must match. The operators `eq`, `lt`, `lte`, `gt` and `gte` compare values of the same
          JSON type. The operator `has` matches an element of a set, list or array. A value in double quotes is always a
          string, even if it looks like a number. To find the strings that begin with "ad", combine `gte:ad` and
          `lt:ae`.
        schema: {type: array, items: {type: string}}
        example: ["/price:lte:100"]
      - name: order
        in: query
        description: >-
          The field to sort by, in ascending order. Prefix the field with `-` for descending order. Aggregates without a
          value in the field come last, and aggregates with equal values are ordered by ID.
        schema: {type: string}
        example: -/price
      - name: prefix
        in: query
        description: The ID prefix to filter by. The token needs to cover only the aggregates with this prefix.
        schema: {$ref: "#/components/schemas/Name"}
        example: eu-
      - name: count
        in: query
        description: If `true`, the response has only the number of matching aggregates.
        schema: {type: string, enum: ["true", "false"]}
      - name: ids
        in: query
        description: >-
          If `true`, the response has `ids`, and `items` is empty, so the node loads no state. It cannot be combined with
          `where` or `order`.
        schema: {type: string, enum: ["true", "false"]}
      - name: usedNames
        in: query
        description: If `true`, the response also lists the `once` names that each aggregate has used.
        schema: {type: string, enum: ["true", "false"]}
      - name: moment
        in: query
        description: >-
          A value from `GET /state?moment=now` in the same region. All pages then have the states of that moment, except
          in a volatile type. Aggregates that have changed since are out of order and lack `home`, and those that were
          erased or have expired since may be missing. A page can be empty without being the last one. Only `limit` and
          `cursor` can be added. The request fails with `gone` if retention has removed later events of the type, or if
          the region has begun a new incarnation.
        schema: {type: string}
      - {$ref: "#/components/parameters/Limit"}
      - name: cursor
        in: query
        description: The `next` value of the previous page. Use the same `order` as for that page.
        schema: {type: string, pattern: "^[A-Za-z0-9_.:-]+$"}
      - {$ref: "#/components/parameters/Fields"}
      - {$ref: "#/components/parameters/Outline"}
    responses:
      "200":
        description: A page of aggregates. With `count=true`, the body is an object such as `{"count":12}` instead.
        content:
          application/json:
            schema: {$ref: "#/components/schemas/StateList"}
            x-counted: {type: object, additionalProperties: false, required: [count], properties: {count: {type: integer, minimum: 0}}}
    x-problems: [not_indexed, index_not_ready, too_large, gone]
  post:
    operationId: createState
    tags: [state]
    x-scope: state:write
    x-aggregates: type
    summary: Create an aggregate under a new ID
    description: |
      The body is the state, as for a PUT. The node chooses an ID of 32 hexadecimal digits with at least 96 random bits.
      This region is the aggregate's home and decides about its grants, so neither the request nor spending the
      `initial` values needs another region. This requires that the regions have agreed on their members
      (`membersAgreed` in `GET /cluster`) and on the type's homes.

      A retry with the same `Idempotency-Key` returns the same ID in every region that has received the first write. The
      node does not record writes to a volatile type, so it derives their ID from the token's subject and the key. The
      type `read` cannot use this route, because `POST /state/read` reads several aggregates.
    parameters:
      - name: prefix
        in: query
        description: >-
          Up to 96 letters, digits and characters of `_.:-` to put before the ID, such as `eu-`. The token needs to
          cover only the aggregates with this prefix.
        schema: {type: string, pattern: "^[A-Za-z0-9_.:-]{0,96}$"}
        example: eu-
      - {$ref: "#/components/parameters/IdempotencyKey"}
      - {$ref: "#/components/parameters/ReplayOnly"}
      - {$ref: "#/components/parameters/Wait"}
      - {$ref: "#/components/parameters/StoredIn"}
      - {$ref: "#/components/parameters/Home"}
      - {$ref: "#/components/parameters/Fields"}
      - {$ref: "#/components/parameters/Prefer"}
    requestBody:
      required: true
      content:
        application/json:
          schema: {$ref: "#/components/schemas/Free"}
          example: {name: Ada, level: 1}
    responses:
      "200":
        description: The request is a retry. The body is the aggregate's current state.
        headers: &created
          Location: &new_path {description: "The path of the aggregate.", required: true, schema: {type: string, pattern: "^/state/[^/]+/[^/]*[0-9a-f]{32}$"}}
          ETag: {$ref: "#/components/headers/ETag"}
          Idempotency-Replayed: {$ref: "#/components/headers/Replayed"}
          Home: {$ref: "#/components/headers/Home"}
        content: {application/json: {schema: {$ref: "#/components/schemas/State"}}}
      "201":
        description: The aggregate was created.
        headers: *created
        content: {application/json: {schema: {$ref: "#/components/schemas/State"}}}
      "204":
        description: >-
          The response has no body, either because of `Prefer: return=minimal`, or because the request is a retry and
          the aggregate has been deleted. In the second case, the response has no ETag.
        headers: {Location: *new_path, ETag: {$ref: "#/components/headers/PresentETag"}, Preference-Applied: {$ref: "#/components/headers/PreferenceApplied"}, Idempotency-Replayed: {$ref: "#/components/headers/Replayed"}, Home: {$ref: "#/components/headers/Home"}}
    x-problems: [idempotency_key_reused, too_large, home_unreachable, rule_violated, rule_failed, volatile_type, not_yet_stored, region_retired, draining, starting, store_outcome_unknown]
TypeList:
  type: object
  additionalProperties: false
  required: [types]
  properties:
    moment: {type: string, description: "Present with `moment=now`."}
    truncated: {type: boolean, description: "Present and true if there are more than 1,000 types."}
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
          volatile: {type: boolean, description: "True if aggregates of this type exist only in memory."}
