/timers:
  get:
    operationId: listTimers
    x-current-state: true
    tags: [actions]
    x-scope: admin
    x-aggregates: unrestricted
    summary: List timers
    description: >-
      Returns the timers in this region's replica, ordered by `type/id/key`. Only the region that has tried to fire a
      timer, normally its home, reports `failures` and `lastError`. It does not keep them across a restart.
    parameters:
      - {name: type, in: query, description: "Lists only the timers of this aggregate type.", schema: {$ref: "#/components/schemas/Name"}}
      - {name: id, in: query, description: "Lists only the timers of this aggregate. It requires `type`.", schema: {$ref: "#/components/schemas/Name"}}
      - {name: player, in: query, description: "A player id. Lists only the timers that calls of this player have set.", schema: {type: string, pattern: "^pl_[0-9a-f]{32}$"}}
      - {$ref: "#/components/parameters/Limit"}
      - {name: cursor, in: query, description: "The `next` value of the previous page.", schema: {type: string}}
    responses:
      "200":
        description: A page of timers.
        content: {application/json: {schema: {$ref: "#/components/schemas/TimerList"}}}
/timers/{type}/{id}/{key}:
  parameters:
    - {$ref: "#/components/parameters/AggregateType"}
    - {$ref: "#/components/parameters/AggregateId"}
    - {name: key, in: path, required: true, description: "The timer's key.", schema: {$ref: "#/components/schemas/Name"}, example: regen}
  delete:
    operationId: deleteTimer
    x-current-state: true
    tags: [actions]
    x-scope: admin
    x-aggregates: aggregate
    summary: Remove a timer
    description: >-
      Removes the timer with an event of type `gs.timer.deleted`. Like any write to the aggregate, the request first
      makes this region the home, so a timer either fires or is removed.
    parameters:
      - {name: at, in: query, description: "The timer's `at`. The request is rejected with status 412 unless the timer is still set to this time.", schema: {type: integer, format: int64, minimum: 0}}
      - {$ref: "#/components/parameters/Wait"}
      - {$ref: "#/components/parameters/Home"}
    responses:
      "204":
        description: The timer is removed and will not fire.
        headers: {Home: {$ref: "#/components/headers/Home"}}
    x-problems: [not_found, precondition_failed, home_unreachable, region_retired, draining, starting, store_outcome_unknown]

Timer:
  type: object
  additionalProperties: false
  required: [aggregateType, aggregateId, key, action, args, at, dueAt, player, home, failures, lastError]
  properties:
    aggregateType: {$ref: "#/components/schemas/Name"}
    aggregateId: {$ref: "#/components/schemas/Name"}
    key: {$ref: "#/components/schemas/Name"}
    action: {$ref: "#/components/schemas/Name"}
    args: {type: object, additionalProperties: true}
    at: {type: integer, format: int64, description: "The time from `ctx.schedule`, in milliseconds since 1970. `dueAt` is the same time as text."}
    dueAt: {$ref: "#/components/schemas/Time"}
    player: {type: string, nullable: true, description: "The `ctx.player` of the call that set the timer."}
    home: {type: string, nullable: true, description: "The region that fires the timer. Null if the type no longer has homes."}
    failures: {type: integer, description: "The number of failed attempts in this region."}
    lastError:
      type: object
      nullable: true
      additionalProperties: false
      required: [code, detail]
      properties:
        code: {type: string}
        detail: {type: string}
TimerChanges:
  type: array
  description: >-
    The timers that a stored event or a planned rollback sets or removes, in order. Absent if there are none. When a
    timer fires, an event with the actor `gs.timer` removes it or sets it again.
  items:
    type: object
    additionalProperties: false
    required: [key, change]
    properties:
      key: {$ref: "#/components/schemas/Name"}
      change: {type: string, enum: [set, removed], description: "With `set`, the item also has `action` and `dueAt`."}
      action: {$ref: "#/components/schemas/Name"}
      dueAt: {$ref: "#/components/schemas/Time"}
TimerList:
  type: object
  additionalProperties: false
  required: [items, total, next]
  properties:
    items: {type: array, items: {$ref: "#/components/schemas/Timer"}}
    total: {type: integer, description: "The number of all timers, regardless of the filters."}
    next: {type: string, nullable: true, description: "The `cursor` value for the next page, or null on the last page."}
