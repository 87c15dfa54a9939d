/actions:
  get:
    operationId: listActions
    x-lane: worker
    tags: [actions]
    x-scope: admin
    x-aggregates: unrestricted
    x-current-state: true
    summary: List all actions with their statistics
    responses:
      "200":
        description: All actions, ordered by name, without their sources.
        content: {application/json: {schema: {$ref: "#/components/schemas/Actions"}}}
/actions/{action}:
  parameters:
    - name: action
      in: path
      required: true
      description: The action's name, which is also the type of its events. It must not begin with `gs.` or `state.`.
      schema: {type: string, pattern: "^[A-Za-z0-9_.:-]{1,128}$"}
      example: greet
  get:
    operationId: getAction
    x-lane: worker
    tags: [actions]
    x-scope: admin
    x-aggregates: unrestricted
    x-current-state: true
    summary: Get an action's definition
    responses:
      "200":
        description: The definition as it was submitted.
        content: {application/json: {schema: {$ref: "#/components/schemas/ActionDefinition"}}}
    x-problems: [not_found]
  put:
    operationId: putAction
    x-lane: worker
    tags: [actions]
    x-scope: admin
    x-aggregates: unrestricted
    x-current-state: true
    summary: Create or replace an action
    description: |
      Compiles and stores a Lua function. It takes effect in this region immediately, and in each other region when it
      arrives there. If regions store different definitions concurrently, one whole definition wins everywhere.

      The node rejects a changed definition that does not compile, or that has an error for which `schema apply` stops.
      It compares the code with the stored schemas, but not with tables or other actions. The problem's `field` is a
      member of the definition. For `/source` and `/lib/NAME`, it also has the `line`. A definition has at most 512 KiB,
      and a region accepts at most 1,000 actions.
    parameters:
      - name: dryRun
        in: query
        description: >-
          If `true`, the definition is validated, but not stored. With `Prefer: handling=lenient`, its code is only
          compiled.
        schema: {type: string, enum: ["true", "false"]}
    requestBody:
      required: true
      content:
        application/json:
          schema: {$ref: "#/components/schemas/ActionDefinition"}
          example:
            source: |
              function run(ctx, args)
                ctx.change("player", args.id, {{op = "increment", path = "/greetings", by = 1}})
                return {text = "Hello, " .. args.id}
              end
            args: {id: {value: string, maxLength: 32}}
    responses:
      "200":
        description: The definition is in effect. With `dryRun`, it is valid but was not stored.
        content: {application/json: {schema: {$ref: "#/components/schemas/ActionStored"}}}
    x-problems: [too_large, region_retired, draining, store_outcome_unknown]
  post:
    operationId: callAction
    tags: [actions]
    x-scope: events:write
    x-aggregates: unrestricted
    x-players: [replayOnly]
    summary: Call an action
    description: |
      Runs the action in this region, and writes at most one event. A server's token also needs the scope `state:read`.

      A player token can call only an action that has `players`. The `access` rules do not restrict what the function
      reads or changes. A problem that a player receives has no details except its `code` and `reason`.

      A retry with the `Idempotency-Key` of a call that wrote returns that call's result, even if the action has changed
      or was deleted. Retry only in the same region. A call that wrote nothing does not record its key. The exceptions
      are the rejection of an attempt with `Prefer: retry`, and a rejection by the heir of the region that the call
      names. A region that accepts no writes, such as a drained one, also rejects dry runs and calls that would only
      read. In a fenced region, a call that rejects or fails after reading a type with homes gets 503 `draining`
      instead, so that the client tries another region.
    parameters:
      - {$ref: "#/components/parameters/IdempotencyKey"}
      - {$ref: "#/components/parameters/ReplayOnly"}
      - {$ref: "#/components/parameters/Wait"}
      - {$ref: "#/components/parameters/StoredIn"}
      - {$ref: "#/components/parameters/Home"}
      - name: player
        in: query
        description: >-
          A player id, which is `pl_` and 32 hexadecimal digits. The function receives it as `ctx.player`. If that player
          is banned, the call is rejected with 403 `banned`.
        schema: {type: string}
      - name: dryRun
        in: query
        description: If `true`, the response shows the event, and nothing is written. The `Idempotency-Key` is ignored.
        schema: {type: string, enum: ["true", "false"]}
      - name: each
        in: query
        description: The type of the aggregate that the argument `id` names. It needs `run`.
        schema: {$ref: "#/components/schemas/Name"}
      - name: run
        in: query
        description: >-
          The name of a migration's run. A successful call records it in the aggregate, unless its result has
          `"again":true`. Later calls of this action with that name are `skipped`. A rollback of the event removes the
          record.
        schema: {type: string, pattern: "^[A-Za-z0-9_.:-]{1,64}$"}
      - name: skipRules
        in: query
        description: >-
          If `true`, the migration's event has the type `gs.import`, so that `transitions`, `maxGain` and the check do
          not apply. It needs `run` and the scope `admin`.
        schema: {type: string, enum: ["true", "false"]}
    requestBody:
      required: false
      content:
        application/json:
          schema: {type: object, additionalProperties: true, description: "The arguments by name."}
          example: {id: bob}
    responses:
      "200":
        description: The function has returned, and its changes are written.
        headers: {Idempotency-Replayed: {$ref: "#/components/headers/Replayed"}, Home: {$ref: "#/components/headers/Home"}}
        content: {application/json: {schema: {$ref: "#/components/schemas/ActionOutcome"}}}
    x-problems: [not_found, cross_shard, erased, idempotency_key_reused, too_large, invalid_path, type_mismatch, counter_overflow, insufficient_rights, home_unreachable, rights_left, not_yet_stored, wrong_season, guard_failed, rule_violated, rule_failed, volatile_type, region_retired, draining, store_outcome_unknown]
  delete:
    operationId: deleteAction
    x-lane: worker
    tags: [actions]
    x-scope: admin
    x-aggregates: unrestricted
    x-current-state: true
    summary: Delete an action
    responses:
      "204":
        description: The action was deleted. Its events remain, and retries of its calls still return their results.
    x-problems: [not_found, region_retired, draining, store_outcome_unknown]

ActionDefinition:
  type: object
  additionalProperties: false
  required: [source]
  properties:
    source: {type: string, description: "Lua code that defines `function run(ctx, args) … end`."}
    players: {type: boolean, description: "If `true`, player tokens may call the action."}
    storedIn:
      type: integer
      minimum: 1
      maximum: 999
      description: >-
        Each call and each retry waits as if it had this `Stored-In` header, unless its own is greater. A cluster with
        fewer regions uses their number. Dry runs and timers do not wait.
    keys:
      type: string
      enum: [integer, string]
      description: >-
        How `pairs`, `next`, `table.copy` and `ctx.entries` present a map's key such as `"7"`. Loops visit integers in
        numeric order, but `ctx.entries` keeps the order of texts. The default is a string, with a warning. A map whose schema declares
        integer keys always has them.
    oneKeyForm:
      type: boolean
      description: >-
        Optional, and can only be `true`: 7 and `"7"` are one key in every action. The node adds it to each new definition.
        A stored action without it fails when it assigns through a key's other form.
    redraw:
      type: boolean
      description: >-
        If `true`, the call after a failed one draws other random numbers, so a player can reroll an outcome that fails.
    args:
      type: object
      description: >-
        The arguments by name, at most 64. If this member is present, a call with a missing, invalid or undeclared
        argument is rejected with 400 before the function runs.
      additionalProperties: {$ref: "#/components/schemas/ActionValue"}
    result:
      type: object
      description: The members of the result by name, for generated clients. The node does not validate results.
      additionalProperties: {$ref: "#/components/schemas/ActionValue"}
    lib:
      type: object
      description: The sources of libraries by name. Top-level code loads one with `require("NAME")`.
      additionalProperties: {type: string}
ActionValue:
  type: object
  description: The rules for an argument or a member of a result. A scalar has those of a register in a schema. Lists and objects nest five levels deep.
  additionalProperties: false
  properties:
    value: {type: string, enum: [string, integer, number, boolean, list, array, map, object], description: "If nothing declares the kind, any JSON value is allowed."}
    type: {type: string, enum: [list, array, map, object], description: "The same as `value`."}
    items: {$ref: "#/components/schemas/ActionValue"}
    members:
      type: object
      description: The members of an object by name. `*` stands for any other name. `items` declares a list instead.
      additionalProperties: {$ref: "#/components/schemas/ActionValue"}
    maxSize: {type: integer, minimum: 1, description: "The maximum number of elements of a list or an object."}
    min: {type: number}
    max: {type: number}
    maxLength: {type: integer, minimum: 1, description: "The maximum number of characters of a string."}
    optional: {type: boolean, description: "If `true`, the value may be absent or null."}
ActionOutcome:
  type: object
  additionalProperties: false
  properties:
    result: {description: "What the function returned, or null. It is absent only with `resultGone`."}
    eventId: {type: string, description: "The ID of the event. It is absent if the call wrote nothing."}
    resultGone:
      type: boolean
      description: >-
        The call has written, but its result is unavailable. Either it is a retry and this region lacks the original
        event's data, or the result exceeds a player's budget of unsent bytes.
    warning: {type: string, description: "The likely mistakes in the action, one per line, such as a timer for an unknown action. Players do not receive them."}
    skipped: {type: boolean, description: "With `run`: the function did not run, because the aggregate has that name or does not exist."}
    dryRun: {type: boolean}
    steps: {type: integer, description: "With `dryRun`, the cost of the call in steps of the Lua sandbox."}
    output: {type: string, description: "With `dryRun`, what the function has printed, if anything; at most 4 KiB."}
    event:
      type: object
      description: With `dryRun`, the event that the call would write, if any.
      additionalProperties: false
      required: [eventType, actor, changes, data]
      properties:
        eventType: {type: string}
        actor: {type: string}
        changes:
          type: array
          items:
            type: object
            additionalProperties: false
            required: [aggregateType, aggregateId, ops]
            properties:
              aggregateType: {type: string}
              aggregateId: {type: string}
              ops: {type: array, items: {type: object, additionalProperties: true}}
        data: {type: object, additionalProperties: true, description: "The members `args` and `result`."}
        metadata: {type: object, additionalProperties: true, description: "The member `player`, in a call for a player."}
ActionStored:
  type: object
  additionalProperties: false
  required: [name, changed, dryRun]
  properties:
    name: {type: string}
    changed: {type: boolean, description: "If `false`, the region already had this definition, and wrote nothing."}
    dryRun: {type: boolean}
Actions:
  type: object
  additionalProperties: false
  required: [items]
  properties:
    items: {type: array, items: {$ref: "#/components/schemas/ActionSummary"}}
ActionSummary:
  type: object
  additionalProperties: false
  required: [name, players, stats]
  properties:
    name: {type: string}
    players: {type: boolean}
    args: {type: object, additionalProperties: {$ref: "#/components/schemas/ActionValue"}}
    result: {type: object, additionalProperties: {$ref: "#/components/schemas/ActionValue"}}
    stats: {$ref: "#/components/schemas/ActionStatistics"}
ActionStatistics:
  type: object
  description: >-
    The calls on this node since it started, including those by timers. Dry runs and replayed results do not count.
  additionalProperties: false
  required: [calls, rejections, failures, steps]
  properties:
    calls: {type: integer, format: int64, description: "All calls, whatever their outcome."}
    rejections: {type: integer, format: int64, description: "Unsuccessful calls that are not failures, such as those that `ctx.reject` ended."}
    failures: {type: integer, format: int64, description: "Calls in which the function raised an error, exceeded a limit or produced an invalid write."}
    steps: {type: integer, format: int64, description: "The total cost of the calls, in steps of the Lua sandbox."}
    homeRejections: {type: integer, format: int64, description: "The rejections with the code `home_unreachable`. Absent if there were none."}
    lastHomeError:
      type: object
      description: The most recent of those rejections.
      additionalProperties: false
      required: [time, code, detail]
      properties:
        time: {$ref: "#/components/schemas/Time"}
        code: {type: string}
        detail: {type: string}
    lastError:
      type: object
      description: The most recent failure.
      additionalProperties: false
      required: [time, code, detail]
      properties:
        time: {$ref: "#/components/schemas/Time"}
        code: {type: string}
        detail: {type: string}
