/schema:
  get:
    operationId: listSchemas
    x-lane: worker
    tags: [rules]
    x-scope: state:read
    x-aggregates: filtered
    x-filter: ["/items/*"]
    summary: List all schemas
    responses:
      "200":
        description: The schemas of all types of which the token covers at least one aggregate, ordered by type.
        content: {application/json: {schema: {$ref: "#/components/schemas/Schemas"}}}
/schema/{type}:
  parameters: [{$ref: "#/components/parameters/AggregateType"}]
  get:
    operationId: getSchema
    x-lane: worker
    tags: [rules]
    x-scope: state:read
    x-aggregates: type
    summary: Get a type's schema
    responses:
      "200":
        description: The schema as it was submitted, with the status of its indexes and homes.
        headers: {ETag: {$ref: "#/components/headers/ETag"}}
        content: {application/json: {schema: {$ref: "#/components/schemas/Schema"}}}
    x-problems: [not_found]
  put:
    operationId: putSchema
    x-lane: worker
    tags: [rules]
    x-scope: admin
    x-aggregates: type
    summary: Create or replace a schema
    description: |
      A schema defines the fields of an aggregate type and the rules for their values. It takes effect in this region
      immediately, and in each other region when it arrives there. New fields are then created with the types that the
      schema specifies, and writes that violate the schema are rejected with 422 `rule_violated`.

      Existing aggregates are not modified. The response lists those that violate the new schema. A schema under which a
      renamed field would lose its value is rejected with 409 `rename_conflict`.

      A schema undoes an existing rename if it omits the field, points the field's `was` setting elsewhere, or declares
      two of the field's names as separate fields. Such a schema is accepted only if a complete scan finds no aggregate
      with that field. If `was` is set to the field's original name, the names that the field had in between are
      removed. If an aggregate already stores a value under the new name, all the field's names refer to that value.

      If the schema makes the type volatile or durable, or changes the names of a field, the node responds when all
      regions have stored it. While a region is unreachable, and not drained or suspended, the node rejects such a schema
      with 409 `not_linked`.
    parameters:
      - {$ref: "#/components/parameters/IfMatch"}
      - {$ref: "#/components/parameters/IfNoneMatch"}
      - name: dryRun
        in: query
        description: >-
          If `true`, the response lists the existing aggregates that violate the schema, and the schema is not stored.
        schema: {type: string, enum: ["true", "false"]}
      - name: force
        in: query
        description: >-
          If `true`, the schema is accepted even if it would cause 409 `rename_conflict` or `not_linked`. Values
          remain under their stored field names, and only reachable regions are awaited.
        schema: {type: string, enum: ["true", "false"]}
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
        description: The schema is in effect. With `dryRun`, the schema is acceptable but was not stored.
        content: {application/json: {schema: {$ref: "#/components/schemas/SchemaSet"}}}
    x-problems: [too_large, type_mismatch, invalid_path, precondition_failed, volatile_type, rename_conflict, home_unreachable, not_linked, not_yet_stored, region_retired, draining, starting, store_outcome_unknown]
  delete:
    operationId: deleteSchema
    x-lane: worker
    tags: [rules]
    x-scope: admin
    x-aggregates: type
    summary: Delete a schema
    parameters:
      - {$ref: "#/components/parameters/IfMatch"}
      - name: force
        in: query
        description: If `true`, the schema is deleted even if that would cause 409 `not_linked`.
        schema: {type: string, enum: ["true", "false"]}
    responses:
      "204":
        description: >-
          The schema was deleted. Existing fields retain their types, and renamed fields are accessible only under their
          stored names.
    x-problems: [not_found, precondition_failed, volatile_type, not_linked, not_yet_stored, region_retired, draining, starting, store_outcome_unknown]

# The documents that it takes and gives.
Schema:
  type: object
  additionalProperties: false
  properties:
    fields:
      type: object
      description: >-
        The field definitions by path, at most 256. In a path, `*` matches any name. An exact name takes precedence over
        `*`. A declared map holds only a map: `null` removes it, and the node rejects any other value. A write replaces
        a `null` or `[]` that is older than the schema, but you must unset any other old value first.
      additionalProperties: {$ref: "#/components/schemas/SchemaField"}
    closed: {type: boolean, description: "If `true`, writes to fields that the schema does not define are rejected, except for their removal."}
    lifetime:
      type: object
      additionalProperties: false
      required: [kind]
      description: >-
        Whether aggregates of this type are durable or volatile. Volatile aggregates exist only in memory and expire
        `ttlSeconds` after their last write. The kind can be changed only while the type has no aggregates.
      properties:
        kind: {type: string, enum: [durable, volatile]}
        ttlSeconds: {type: integer, minimum: 1, maximum: 86400, description: "The time to live in seconds. Required for volatile types."}
    writes:
      type: string
      enum: [anywhere, home]
      description: >-
        With `home`, each aggregate has one owner region (its home) at any moment. A write in another region waits until
        ownership has been transferred to that region. Writes also wait until all regions have confirmed the setting,
        so the node rejects a schema that adds it while a region is unreachable or suspended.
    expiry:
      type: string
      enum: [prompt, confirmed]
      description: >-
        Has no effect, because every expiry is confirmed: `gs.expired` follows when the other regions have acknowledged
        it. Only a stored schema can have `prompt`, and the node rejects a new schema with that value.
    homeFollows:
      type: string
      enum: [writer, player]
      description: >-
        Selects the writes that move a home. With `writer`, the default, every write does. `player` needs
        `"writes":"home"`. An aggregate then belongs to the player whose id or subject is its id, or whose `PLAYER_ID::`
        begins its id. Only that player's requests, a server's calls with that `player`, and a server's writes with
        `Home: claim` move its home. All other writes, including those of timers, act as with the header `Home: borrow`.
    check:
      type: string
      maxLength: 16384
      description: >-
        A Lua function that validates each write: `function check(before, after, event) … end`. To accept the write, the
        function returns nothing. To reject the write, it returns a string or a list of strings, each of which becomes a
        violation of the rule `check`. If the function raises an error, the write is rejected with 422 `rule_failed`.
        For a `max` or `min` that does not beat the current value, the check may run again with the attempt in `ops`; a
        rejection then discards only the attempts.
    onRemoteBreach:
      type: string
      enum: [flag, compensate]
      description: >-
        The action to take for an event that was valid in its own region but violates the schema in combination with
        concurrent writes in other regions. With `flag` (the default), the event remains in effect. With `compensate`,
        the event is rolled back automatically. In both cases, `GET /violations` lists the event. Later events are
        validated without a compensated one.
    personal:
      type: boolean
      description: >-
        By default, an erasure also removes the operations of this type's aggregates from the signed log, for which each
        change takes about 55 more bytes. With `false`, the events that are written meanwhile keep their operations
        until retention removes them. With `true`, the record of a violation keeps only the rule and the top-level
        field, instead of also numbers and map keys that have the form of an id.
    access: {$ref: "#/components/schemas/Access"}
    public:
      type: object
      additionalProperties: false
      required: [maxAgeSeconds]
      description: Makes the aggregates of this type readable without a token at `/public/{type}/{id}`.
      properties:
        maxAgeSeconds: {type: integer, minimum: 1, maximum: 86400, description: "The maximum age, in seconds, of a response that a shared cache serves."}
    storedAs:
      type: object
      description: >-
        Maps each name of a renamed field to the name under which its value is stored. Present if the schema has
        inherited names from earlier schemas. Ignored in requests.
      additionalProperties: {type: string}
    indexes:
      type: object
      description: The build status of each field's index in this region. Ignored in requests.
      additionalProperties: {$ref: "#/components/schemas/IndexProgress"}
    homes:
      type: object
      additionalProperties: false
      required: [agreed, missing]
      description: >-
        The confirmation status of `"writes":"home"`. Present only for types with that setting. Ignored in requests.
      properties:
        agreed:
          type: boolean
          description: >-
            True if all regions have confirmed the setting, so that each aggregate has a home. Until then, writes wait
            or fail.
        missing: {type: array, items: {$ref: "#/components/schemas/Region"}, description: "The regions that have not confirmed the setting yet."}
IndexProgress:
  type: object
  additionalProperties: false
  required: [ready, percent]
  properties:
    ready:
      type: boolean
      description: >-
        False while the index is being built. Queries that need the index are then rejected with 503 `index_not_ready`,
        unless an earlier index can serve them.
    percent: {type: integer, minimum: 0, maximum: 100}
    problem:
      type: string
      description: >-
        Present if the index could not be built because it exceeds the memory budget (`GS_INDEX_BYTES`). The node tries
        again after a schema change and after a restart.
SchemaField:
  type: object
  additionalProperties: false
  required: [type]
  properties:
    type: {$ref: "#/components/schemas/FieldType"}
    value: {type: string, enum: [string, integer, number, boolean], description: "The required value type of a `register`, `mvregister`, `max` or `min` field. An `integer` field stores `3.0` as `3`."}
    required: {type: boolean, description: "If `true`, the write that creates the aggregate must set this field, and the field cannot be removed. Below `*`, that applies to each entry, which can be removed as a whole."}
    immutable: {type: boolean, description: "If `true`, the field cannot be changed after it has been set."}
    maxLength: {type: integer, minimum: 1, description: "The maximum number of characters in a register, or in each element of a set, list, log or mvregister. An element must be a string or null. So must a register's value, unless the register also has `maxBytes`; the length of an array is then the sum of its strings and member names. A `set_rw` stores removed values too, so the limits also apply to `remove`."}
    maxBytes: {type: integer, minimum: 1, description: "The maximum size, as compact JSON, of a register, of each element of a set, list, log or mvregister, or of a map with all its nested fields."}
    maxSize: {type: integer, minimum: 1, description: "The maximum number of elements in a collection."}
    keys: {type: string, enum: [integer], description: "Requires each new key of a map to be an integer in its shortest form, such as `\"7\"`. Actions and typed clients then see them as integers."}
    ties: {type: string, enum: [first], description: "Ranks equal scores of a leaderboard by who reached them first, instead of by name. Scores that were written before you set it come first."}
    keep: {type: integer, minimum: 1, description: "The number of entries that a log retains. Each append drops the older ones."}
    min: {type: number}
    max: {type: number, description: "The largest value. The node rejects a write that exceeds it, instead of capping the value."}
    initial:
      type: integer
      format: int64
      description: >-
        The initial value of a bounded counter. It is applied once, even if several regions create the aggregate
        concurrently. It defaults to `min`. The creating write may spend it, or set another value; of two such values,
        the larger counts. A PUT that omits the counter keeps it. In an aggregate that is older than the setting, the
        counter is absent until its first write, which starts from this value.
    was: {type: string, description: "The previous name of this top-level field. The value is not copied, and clients can use any name that the field has had. The names survive later renames and the removal of `was`. If you delete the schema or declare only the original name, the newer names stop working until you declare them again. The history, `rights` and `conflicts` show the original name."}
    index:
      type: boolean
      description: >-
        If `true`, aggregates can be filtered and sorted by this field, as in `GET
        /state/{type}?where=/price:lte:100&order=-/price`. The path of the field must not contain `*`, and the field
        must hold a single value or a collection of values. A type can have at most 16 indexes. The node builds an index
        in the background after its declaration, a restart or a rename.
    maxGain:
      type: object
      description: >-
        Limits the increase of a counter to `by` within `perSeconds` seconds. The limit applies to the total of all
        regions, based on the writes that the validating region has received.
        After a restart, the node recomputes the gains from up to about a million recent events. For this purpose, the
        type's events are retained for the whole window, even if `GS_RETENTION` is shorter. A region that was
        initialized from a peer's snapshot does not count the gains that precede the snapshot.
      additionalProperties: false
      required: [by, perSeconds]
      properties: {by: {type: integer, minimum: 0}, perSeconds: {type: integer, minimum: 1, maximum: 86400}}
    transitions:
      type: object
      description: >-
        Maps each string value of the field to the values that may follow it. The empty string represents a missing
        field.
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
    checked: {allOf: [{$ref: "#/components/schemas/Count"}], description: "The number of existing aggregates that were validated against the schema."}
    complete: {type: boolean, description: "False if the limit of ten seconds was reached before all aggregates were validated."}
    contradicting: {allOf: [{$ref: "#/components/schemas/Count"}], description: "The number of validated aggregates that violate the schema."}
    warnings:
      type: array
      description: >-
        Present if the schema may not have the intended effect.
        `access_rule_ineffective` describes an access rule that may admit nobody; its `region` is the
        region that responds. `access_rule_shared_map` describes a rule that may let several players set a whole map.
      items:
        type: object
        additionalProperties: false
        required: [code, region, detail]
        properties:
          code: {type: string, enum: [access_rule_ineffective, access_rule_shared_map]}
          region: {$ref: "#/components/schemas/Region"}
          detail: {type: string}
    contradictions:
      type: array
      maxItems: 100
      description: The first 100 aggregates that violate the schema.
      items:
        type: object
        additionalProperties: false
        required: [aggregateId, violations]
        properties:
          aggregateId: {$ref: "#/components/schemas/Name"}
          violations: {type: array, items: {$ref: "#/components/schemas/Violation"}}
Access:
  type: object
  additionalProperties: false
  description: The permissions of player tokens. Without this member, players can neither read nor write the type.
  properties:
    read:
      allOf: [{$ref: "#/components/schemas/AccessRules"}]
      description: The players who may read the whole current state of an aggregate and receive its live changes.
    write:
      type: object
      maxProperties: 64
      description: >-
        Maps a JSON Pointer to the writes that players may make at or below that path. A name of `*` in the pointer
        matches any name. The rules are evaluated against the state before the write. If a rule for a map admits `"*"`,
        every undeclared key of that map counts as a player's, so another player's `set` cannot remove it.
      additionalProperties: {$ref: "#/components/schemas/AccessWrite"}
    maxBytes:
      type: integer
      minimum: 0
      maximum: 4294967295
      description: >-
        The size, in bytes of compact JSON, to which players can grow the state of an aggregate. It overrides
        `GS_PLAYER_AGGREGATE_BYTES`, and also limits the players' own entries in collections. 0 removes
        the limit.
  example:
    read: [/owner, /members]
    write: {/settings: {who: [/owner], ops: [set, unset]}}
AccessRules:
  type: array
  maxItems: 16
  description: >-
    A player is admitted if any rule matches the player id or the `sub` claim of the token. `*` matches every player.
    `id` matches the id of the aggregate. A JSON Pointer matches the text of a register, an element of a set or of an
    array in a register, or a key of a map.
  items: {type: string}
AccessWrite:
  type: object
  additionalProperties: false
  required: [who, ops]
  properties:
    who: {$ref: "#/components/schemas/AccessRules"}
    ops:
      type: array
      minItems: 1
      maxItems: 64
      description: The names of the allowed operations. `expire`, `transfer`, `create` and `reset` cannot be allowed.
      items: {type: string}
