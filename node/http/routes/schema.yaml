/schema:
  get:
    operationId: listSchemas
    tags: [rules]
    x-scope: state:read
    summary: All schemas
    responses:
      "200":
        description: In the order of their types.
        content: {application/json: {schema: {$ref: "#/components/schemas/Schemas"}}}
/schema/{type}:
  parameters: [{$ref: "#/components/parameters/AggregateType"}]
  get:
    operationId: getSchema
    tags: [rules]
    x-scope: state:read
    summary: The schema of a type
    responses:
      "200":
        description: As it was sent, and how far its indexes and homes are.
        headers: {ETag: {$ref: "#/components/headers/ETag"}}
        content: {application/json: {schema: {$ref: "#/components/schemas/Schema"}}}
    x-problems: [not_found]
  put:
    operationId: putSchema
    tags: [rules]
    x-scope: admin
    summary: Say what a type's fields are, and may be
    description: |
      From then on this region, and each other one that has heard of it, makes fields of the types that the schema says,
      and refuses writes that break it (422 `rule_violated`). What is there stays as it is; the answer lists what the schema
      would refuse of it. A schema under which a renamed field would lose its value is refused (409 `rename_conflict`).
    parameters:
      - {$ref: "#/components/parameters/IfMatch"}
      - {$ref: "#/components/parameters/IfNoneMatch"}
      - {name: dryRun, in: query, description: "`true` only lists what the schema would refuse.", schema: {type: string, enum: ["true", "false"]}}
      - {name: force, in: query, description: "`true` goes ahead where the answer would be 409 `rename_conflict`. Values stay under their stored names.", schema: {type: string, enum: ["true", "false"]}}
    requestBody:
      required: true
      content:
        application/json:
          schema: {$ref: "#/components/schemas/Schema"}
          example:
            fields:
              /name: {type: register, value: string, maxLength: 32, required: true}
              /gold: {type: bounded_counter, min: 0}
              /bag/*: {type: bounded_counter, min: 0}
            closed: true
    responses:
      "200":
        description: It is in force, or, with `dryRun`, would be.
        content: {application/json: {schema: {$ref: "#/components/schemas/SchemaSet"}}}
    x-problems: [too_large, type_mismatch, invalid_path, precondition_failed, volatile_type, rename_conflict, region_too_old, region_retired, starting, store_outcome_unknown]
  delete:
    operationId: deleteSchema
    tags: [rules]
    x-scope: admin
    summary: Let the type be without a schema
    parameters:
      - {$ref: "#/components/parameters/IfMatch"}
    responses:
      "204":
        description: It has none. Fields keep the types that they have, and renamed fields have only their stored names.
    x-problems: [not_found, precondition_failed, volatile_type, region_retired, starting, store_outcome_unknown]

# The documents that it takes and gives.
Schema:
  type: object
  additionalProperties: false
  properties:
    fields:
      type: object
      description: By path, 256 at most; `*` stands for any name. The exact name goes before it.
      additionalProperties: {$ref: "#/components/schemas/SchemaField"}
    closed: {type: boolean, description: "`true`: fields that are not named are refused."}
    lifetime:
      type: object
      additionalProperties: false
      required: [kind]
      description: "`volatile`: its aggregates live in memory alone, and disappear `ttlSeconds` after their last write. Neither can become the other while there are any."
      properties:
        kind: {type: string, enum: [durable, volatile]}
        ttlSeconds: {type: integer, minimum: 1, maximum: 86400, description: "Of volatile types, which need it."}
    writes:
      type: string
      enum: [anywhere, home]
      description: |
        `home`: each aggregate has one region that decides about it at any moment. A write that comes to another region
        waits until that region is its home. It takes effect when all regions have agreed: `homes` names those that have
        not.
    check:
      type: string
      maxLength: 16384
      description: |
        A function in Lua that judges each write: `function check(before, after, event) … end`. It returns nothing, a
        text, or a list of texts, which become violations of the rule `check`. One that fails refuses the write, too
        (422 `rule_failed`).
    onRemoteBreach:
      type: string
      enum: [flag, compensate]
      description: |
        What becomes of an event that was right where it was written, and breaks the schema together with what other
        regions wrote. `flag`, if absent: it stays. `compensate`: it is taken back. `GET /violations` has both.
    public:
      type: object
      additionalProperties: false
      required: [maxAgeSeconds]
      description: Anybody may read its aggregates at `/public/{type}/{id}`, without a token.
      properties:
        maxAgeSeconds: {type: integer, minimum: 1, maximum: 86400, description: "How old an answer of a cache in front may be."}
    storedAs:
      type: object
      description: Of a schema that has inherited names from earlier ones, the stored name for each name of a renamed field. A PUT may have it, and it counts for nothing.
      additionalProperties: {type: string}
    indexes:
      type: object
      description: How far the index of each field is in this region. A PUT may have it, and it counts for nothing.
      additionalProperties: {$ref: "#/components/schemas/IndexProgress"}
    homes:
      type: object
      additionalProperties: false
      required: [agreed, missing]
      description: Of a type that says `"writes":"home"`. A PUT may have it, and it counts for nothing.
      properties:
        agreed: {type: boolean, description: "Each aggregate has its home. Until then writes go on in all regions."}
        missing: {type: array, items: {$ref: "#/components/schemas/Region"}, description: Regions that have not agreed yet.}
IndexProgress:
  type: object
  additionalProperties: false
  required: [ready, percent]
  properties:
    ready: {type: boolean, description: "`false`: it is being built, and questions to it are refused (503 `index_not_ready`) unless an earlier one answers them."}
    percent: {type: integer, minimum: 0, maximum: 100}
    problem: {type: string, description: "Why there is none: no room for it. It is tried again when a schema changes, and after a start."}
SchemaField:
  type: object
  additionalProperties: false
  required: [type]
  properties:
    type: {type: string, enum: [map, list, set, set_rw, bounded_counter, counter, leaderboard, max, min, flag_ew, flag_dw, hyperloglog, mvregister, register]}
    value: {type: string, enum: [string, integer, number, boolean], description: What a register or a maximum holds.}
    required: {type: boolean, description: Whoever creates the aggregate must give it; nobody takes it away.}
    immutable: {type: boolean, description: "Once there, it stays as it is."}
    maxLength: {type: integer, minimum: 1, description: "Of a text, in characters."}
    maxSize: {type: integer, minimum: 1, description: Elements.}
    min: {type: number}
    max: {type: number}
    initial: {type: integer, format: int64, description: "Of a bounded_counter: what it begins with, counted once however many regions make it."}
    was: {type: string, description: "The previous name of this field of the root. Clients may use each name that the field has had, and there is no copy."}
    index:
      type: boolean
      description: "`true`: aggregates are found by it: `GET /state/{type}?where=/price:lte:100&order=-/price`. Of fields with a name of their own that hold one value, or elements that are values; 16 at most."
    maxGain:
      type: object
      description: A counter may gain so much in so many seconds, in all regions together, as far as this one has heard.
      additionalProperties: false
      required: [by, perSeconds]
      properties: {by: {type: integer, minimum: 0}, perSeconds: {type: integer, minimum: 1, maximum: 86400}}
    transitions:
      type: object
      description: "What may follow each text. The empty text stands for a field that is not there."
      additionalProperties: {type: array, items: {type: string}}
Schemas:
  type: object
  additionalProperties: false
  required: [items]
  properties:
    items:
      type: array
      items:
        type: object
        additionalProperties: false
        required: [aggregateType, schema]
        properties:
          aggregateType: {$ref: "#/components/schemas/Name"}
          schema: {$ref: "#/components/schemas/Schema"}
SchemaSet:
  type: object
  additionalProperties: false
  required: [aggregateType, schema, dryRun, checked, complete, contradicting, contradictions]
  properties:
    aggregateType: {$ref: "#/components/schemas/Name"}
    schema: {$ref: "#/components/schemas/Schema"}
    dryRun: {type: boolean}
    checked: {allOf: [{$ref: "#/components/schemas/Count"}], description: Aggregates that were held against it.}
    complete: {type: boolean, description: "`false`: there are more, and time was up."}
    contradicting: {allOf: [{$ref: "#/components/schemas/Count"}], description: Those that it would refuse.}
    warnings:
      type: array
      description: Present if regions run a version that does not enforce schemas. They accept writes that break this one.
      items:
        type: object
        additionalProperties: false
        required: [code, region, detail]
        properties:
          code: {type: string, enum: [region_too_old]}
          region: {$ref: "#/components/schemas/Region"}
          detail: {type: string}
    contradictions:
      type: array
      maxItems: 100
      description: The first of them.
      items:
        type: object
        additionalProperties: false
        required: [aggregateId, violations]
        properties:
          aggregateId: {$ref: "#/components/schemas/Name"}
          violations: {type: array, items: {$ref: "#/components/schemas/Violation"}}
