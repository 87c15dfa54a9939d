/state/{type}/{id}:
  parameters: [{$ref: "#/components/parameters/AggregateType"}, {$ref: "#/components/parameters/AggregateId"}]
  get:
    operationId: getState
    tags: [state]
    x-scope: state:read
    x-aggregates: aggregate
    x-players: [fields, outline]
    summary: Get an aggregate
    description: |
      Returns the current state of the aggregate, or a past state if the request has `at` or `atVersion`.

      With `Accept: text/event-stream`, the response is a stream of server-sent events. The first event has the current
      state, and each later event has the state after a change. The `id` of each event is a cursor for `GET /events`. To
      resume, send it as `Last-Event-ID`. The state is `null` after a deletion, and `fields` limits the stream to
      changes of those fields. In a browser, use `fetch`, because `EventSource` cannot send a token.
    parameters:
      - {$ref: "#/components/parameters/IfMatchRead"}
      - {$ref: "#/components/parameters/IfNoneMatchRead"}
      - name: at
        in: query
        description: Returns the state at this time, given in RFC 3339 format or as milliseconds since the Unix epoch.
        x-form: time
        schema: {type: string}
        example: "2026-01-31T12:00:00Z"
      - {name: atVersion, in: query, description: "Returns the state at this version.", schema: {$ref: "#/components/schemas/Count"}}
      - name: as
        in: query
        description: >-
          A region name. Returns the state as it was in that region, and requires `at`. The state includes the events
          that the named region had applied when it wrote its last log batch up to that time, in any incarnation.
        schema: {$ref: "#/components/schemas/Region"}
      - name: newest
        in: query
        description: >-
          If `true`, the node first contacts the aggregate's home (owner region), so the response includes every write
          that the home has made so far. Only types with `"writes":"home"` have homes.
        schema: {type: string, enum: ["true", "false"]}
      - {$ref: "#/components/parameters/Fields"}
      - {$ref: "#/components/parameters/Outline"}
    responses:
      "200":
        description: The state of the aggregate. A past state has no ETag.
        headers: {Cache-Status: {$ref: "#/components/headers/CacheStatus"}, ETag: {$ref: "#/components/headers/PresentETag"}}
        content:
          application/json: {schema: {$ref: "#/components/schemas/StateShown"}}
          text/event-stream: {schema: {type: string}}
      "304":
        description: The client's cached copy is current.
        headers: {Cache-Status: {$ref: "#/components/headers/CacheStatus"}, ETag: {$ref: "#/components/headers/ETag"}}
    x-problems: [not_found, gone, precondition_failed, volatile_type, home_unreachable, draining]
  put:
    operationId: putState
    tags: [state]
    x-scope: state:write
    x-aggregates: aggregate
    summary: Create or replace an aggregate
    description: >-
      The body is the complete new state. The node compares it with the current state and writes only the differences,
      so concurrent changes to other fields in other regions are preserved. A counter is incremented by the difference
      between the two values. In a set, only the elements that differ are added or removed.
    parameters:
      - {$ref: "#/components/parameters/IfMatch"}
      - {$ref: "#/components/parameters/IfNoneMatch"}
      - {$ref: "#/components/parameters/IdempotencyKey"}
      - {$ref: "#/components/parameters/ReplayOnly"}
      - {$ref: "#/components/parameters/Wait"}
      - {$ref: "#/components/parameters/StoredIn"}
      - {$ref: "#/components/parameters/Home"}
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
        description: The aggregate was updated, or it already had this state.
        headers: {ETag: {$ref: "#/components/headers/ETag"}, Idempotency-Replayed: {$ref: "#/components/headers/Replayed"}, Home: {$ref: "#/components/headers/Home"}}
        content: {application/json: {schema: {$ref: "#/components/schemas/State"}}}
      "201":
        description: The aggregate was created.
        headers: {ETag: {$ref: "#/components/headers/ETag"}, Idempotency-Replayed: {$ref: "#/components/headers/Replayed"}, Home: {$ref: "#/components/headers/Home"}}
        content: {application/json: {schema: {$ref: "#/components/schemas/State"}}}
      "204":
        description: >-
          The write succeeded, and the response has no body. If the response has an ETag, the state was omitted because
          of `Prefer: return=minimal`. If it has no ETag, the aggregate does not exist after the write, because merging
          the changes since `Base-Version` left no fields.
        headers: {ETag: {$ref: "#/components/headers/PresentETag"}, Preference-Applied: {$ref: "#/components/headers/PreferenceApplied"}, Idempotency-Replayed: {$ref: "#/components/headers/Replayed"}, Home: {$ref: "#/components/headers/Home"}}
    x-problems: [version_conflict, gone, idempotency_key_reused, precondition_failed, too_large, counter_overflow, insufficient_rights, home_unreachable, rights_left, rule_violated, rule_failed, volatile_type, not_yet_stored, region_retired, draining, starting, store_outcome_unknown]
  patch:
    operationId: patchState
    tags: [state]
    x-scope: state:write
    x-aggregates: aggregate
    x-players: [fields, replayOnly]
    summary: Apply operations to an aggregate
    parameters:
      - {$ref: "#/components/parameters/IfMatch"}
      - {$ref: "#/components/parameters/IfNoneMatch"}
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
          schema: {$ref: "#/components/schemas/Patch"}
          example: {ops: [{op: increment, path: /gold, by: 100}, {op: add, path: /titles, value: champion}], eventType: loot.found}
    responses:
      "200":
        description: The state of the aggregate after the write. The response to a score or an append omits a large state.
        headers: {ETag: {$ref: "#/components/headers/PresentETag"}, Already-Applied: {$ref: "#/components/headers/AlreadyApplied"}, Idempotency-Replayed: {$ref: "#/components/headers/Replayed"}, Home: {$ref: "#/components/headers/Home"}}
        content: {application/json: {schema: {$ref: "#/components/schemas/PatchedState"}}}
      "204":
        description: >-
          The write succeeded, and the response has no body. If the response has an ETag, the state was omitted because
          of `Prefer: return=minimal`. If it has no ETag, the aggregate did not exist and the operations did not create
          it. In that case, a change with `once` returns 200 instead. A player who may not read the aggregate always
          gets 204 without an ETag.
        headers: {ETag: {$ref: "#/components/headers/PresentETag"}, Preference-Applied: {$ref: "#/components/headers/PreferenceApplied"}, Already-Applied: {$ref: "#/components/headers/AlreadyApplied"}, Idempotency-Replayed: {$ref: "#/components/headers/Replayed"}, Home: {$ref: "#/components/headers/Home"}}
    x-problems: [version_conflict, idempotency_key_reused, precondition_failed, too_large, invalid_path, type_mismatch, counter_overflow, insufficient_rights, home_unreachable, rights_left, not_yet_stored, unknown_op, wrong_season, guard_failed, rule_violated, rule_failed, volatile_type, region_retired, draining, starting, store_outcome_unknown]
  delete:
    operationId: deleteState
    tags: [state]
    x-scope: state:write
    x-aggregates: aggregate
    summary: Delete an aggregate
    description: |
      Deletes the state that this node has applied or, with `Base-Version`, the state that the client read. Concurrent
      changes are preserved. If other regions hold rights of a bounded counter, the node first collects those rights. If
      they do not arrive within a quarter of the `Wait` timeout plus two round trips (for undrawn grants, the whole
      timeout), or the request has `Base-Version`, each region gives up its own rights when it receives the deletion.

      If a client writes to a deleted bounded counter, the node first waits until the reachable regions have given up
      their rights, at most for the `Wait` timeout. It then starts a new counter. If an unreachable region still holds
      rights, the old counter stays in use: an increment adds to the remaining rights, and a `create` operation has no
      effect. These rules also apply after an `unset` with `force`. To remove and re-create a counter in one event, a
      region must first obtain the rights of every region.
    parameters:
      - {$ref: "#/components/parameters/BaseVersion"}
      - {$ref: "#/components/parameters/IfMatch"}
      - {$ref: "#/components/parameters/IfNoneMatch"}
      - {$ref: "#/components/parameters/IdempotencyKey"}
      - {$ref: "#/components/parameters/ReplayOnly"}
      - {$ref: "#/components/parameters/Wait"}
      - {$ref: "#/components/parameters/StoredIn"}
      - {$ref: "#/components/parameters/Home"}
    responses:
      "204":
        description: The aggregate was deleted.
        headers: {Idempotency-Replayed: {$ref: "#/components/headers/Replayed"}, Home: {$ref: "#/components/headers/Home"}}
    x-problems: [home_unreachable, not_found, version_conflict, gone, idempotency_key_reused, precondition_failed, not_yet_stored, region_retired, draining, starting, store_outcome_unknown, volatile_type]
