/state/{type}/{id}:
  parameters: [{$ref: "#/components/parameters/AggregateType"}, {$ref: "#/components/parameters/AggregateId"}]
  get:
    operationId: getState
    tags: [state]
    x-scope: state:read
    summary: An aggregate as it is now, or as it was
    description: |
      With `Accept: text/event-stream` the answer goes on: the state as it is, then after each change, as server-sent
      events. Their `id` is a cursor of `GET /events`.
    parameters:
      - {$ref: "#/components/parameters/IfMatchRead"}
      - {$ref: "#/components/parameters/IfNoneMatchRead"}
      - {name: at, in: query, description: "As it was at this time: RFC 3339, or milliseconds since 1970.", x-form: time, schema: {type: string}, example: "2026-01-31T12:00:00Z"}
      - {name: atVersion, in: query, description: "As it was at this version.", schema: {$ref: "#/components/schemas/Count"}}
      - name: as
        in: query
        description: "With `at`: as this region had it, at the cut that its newest batch up to that time names."
        schema: {$ref: "#/components/schemas/Region"}
      - {name: newest, in: query, description: "`true` asks the aggregate's home, and answers with what it has written by now. Only types with `\"writes\":\"home\"` have one.", schema: {type: string, enum: ["true", "false"]}}
      - {$ref: "#/components/parameters/Fields"}
      - {$ref: "#/components/parameters/Outline"}
    responses:
      "200":
        description: The aggregate. A state of the past has no ETag.
        headers: {Cache-Status: {$ref: "#/components/headers/CacheStatus"}, ETag: {$ref: "#/components/headers/PresentETag"}}
        content:
          application/json: {schema: {$ref: "#/components/schemas/StateShown"}}
          text/event-stream: {schema: {type: string}}
      "304":
        description: The client has it already.
        headers: {Cache-Status: {$ref: "#/components/headers/CacheStatus"}, ETag: {$ref: "#/components/headers/ETag"}}
    x-problems: [not_found, gone, precondition_failed, volatile_type, home_unreachable]
  put:
    operationId: putState
    tags: [state]
    x-scope: state:write
    summary: Make the aggregate this
    description: |
      The body is the whole state. Only what differs from the current one becomes operations, so that what others
      change elsewhere at the same time survives. Counters become increments by the difference, sets gain and lose the
      elements that differ.
    parameters:
      - {$ref: "#/components/parameters/IfMatch"}
      - {$ref: "#/components/parameters/IfNoneMatch"}
      - {$ref: "#/components/parameters/IdempotencyKey"}
      - {$ref: "#/components/parameters/Wait"}
      - {$ref: "#/components/parameters/StoredIn"}
      - {$ref: "#/components/parameters/BaseVersion"}
      - {$ref: "#/components/parameters/Fields"}
      - {$ref: "#/components/parameters/Prefer"}
    requestBody:
      required: true
      content:
        application/json:
          schema: {$ref: "#/components/schemas/Free"}
          example: {name: Ada, level: 7, friends: [bob]}
    responses:
      "200":
        description: Changed, or it was this already.
        headers: {ETag: {$ref: "#/components/headers/ETag"}, Idempotency-Replayed: {$ref: "#/components/headers/Replayed"}, Home: {$ref: "#/components/headers/Home"}}
        content: {application/json: {schema: {$ref: "#/components/schemas/State"}}}
      "201":
        description: There was no such aggregate before.
        headers: {ETag: {$ref: "#/components/headers/ETag"}, Idempotency-Replayed: {$ref: "#/components/headers/Replayed"}, Home: {$ref: "#/components/headers/Home"}}
        content: {application/json: {schema: {$ref: "#/components/schemas/State"}}}
      "204":
        description: "Done. With an ETag: `Prefer: return=minimal` was sent, and the state is left out. Without: there is no aggregate. What the document changed since its `Base-Version` leaves nothing of it."
        headers: {ETag: {$ref: "#/components/headers/PresentETag"}, Preference-Applied: {$ref: "#/components/headers/PreferenceApplied"}, Idempotency-Replayed: {$ref: "#/components/headers/Replayed"}, Home: {$ref: "#/components/headers/Home"}}
    x-problems: [version_conflict, gone, idempotency_key_reused, precondition_failed, too_large, counter_overflow, insufficient_rights, home_unreachable, rights_left, rule_violated, rule_failed, volatile_type, not_yet_stored, region_retired, starting, store_outcome_unknown]
  patch:
    operationId: patchState
    tags: [state]
    x-scope: state:write
    summary: Change fields
    parameters:
      - {$ref: "#/components/parameters/IfMatch"}
      - {$ref: "#/components/parameters/IfNoneMatch"}
      - {$ref: "#/components/parameters/IdempotencyKey"}
      - {$ref: "#/components/parameters/Wait"}
      - {$ref: "#/components/parameters/StoredIn"}
      - {$ref: "#/components/parameters/Fields"}
      - {$ref: "#/components/parameters/Prefer"}
    requestBody:
      required: true
      content:
        application/json:
          schema: {$ref: "#/components/schemas/Patch"}
          example: {ops: [{op: increment, path: /gold, by: 100}, {op: add, path: /titles, value: champion}], eventType: loot.found}
    responses:
      "200":
        description: The state after it.
        headers: {ETag: {$ref: "#/components/headers/ETag"}, Idempotency-Replayed: {$ref: "#/components/headers/Replayed"}, Home: {$ref: "#/components/headers/Home"}}
        content: {application/json: {schema: {$ref: "#/components/schemas/State"}}}
      "204":
        description: "Done. With an ETag: `Prefer: return=minimal` was sent, and the state is left out. Without: there is no aggregate. Nothing was there, and the ops have made nothing."
        headers: {ETag: {$ref: "#/components/headers/PresentETag"}, Preference-Applied: {$ref: "#/components/headers/PreferenceApplied"}, Idempotency-Replayed: {$ref: "#/components/headers/Replayed"}, Home: {$ref: "#/components/headers/Home"}}
    x-problems: [version_conflict, idempotency_key_reused, precondition_failed, too_large, invalid_path, type_mismatch, counter_overflow, insufficient_rights, home_unreachable, rights_left, not_yet_stored, unknown_op, guard_failed, rule_violated, rule_failed, volatile_type, region_retired, region_too_old, starting, store_outcome_unknown]
  delete:
    operationId: deleteState
    tags: [state]
    x-scope: state:write
    summary: Take the aggregate away
    description: |
      What the node has seen of it goes, or, with `Base-Version`, what the client had read; a concurrent change survives.
      Of a bounded counter with rights left, each region spends what it holds when it hears of the deletion.
    parameters:
      - {$ref: "#/components/parameters/BaseVersion"}
      - {$ref: "#/components/parameters/IfMatch"}
      - {$ref: "#/components/parameters/IfNoneMatch"}
      - {$ref: "#/components/parameters/IdempotencyKey"}
      - {$ref: "#/components/parameters/Wait"}
      - {$ref: "#/components/parameters/StoredIn"}
    responses:
      "204":
        description: It is gone.
        headers: {Idempotency-Replayed: {$ref: "#/components/headers/Replayed"}, Home: {$ref: "#/components/headers/Home"}}
    x-problems: [home_unreachable, not_found, version_conflict, gone, idempotency_key_reused, precondition_failed, not_yet_stored, region_retired, starting, store_outcome_unknown, volatile_type]
