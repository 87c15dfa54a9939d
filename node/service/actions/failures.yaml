/actions/{action}/errors:
  parameters:
    - name: action
      in: path
      required: true
      description: The action's name.
      schema: {type: string, pattern: "^[A-Za-z0-9_.:-]{1,128}$"}
      example: greet
  get:
    operationId: listActionErrors
    x-lane: worker
    tags: [actions]
    x-scope: admin
    x-aggregates: unrestricted
    x-current-state: true
    summary: List an action's recent failures
    description: >-
      Returns the last 20 failures on this node, including those of timers. Rejections and dry runs do not count. The
      node keeps 4 MiB of failures in memory. An erasure removes those that mention the erased player or aggregate.
    responses:
      "200":
        description: The failures, newest first.
        content: {application/json: {schema: {$ref: "#/components/schemas/ActionErrors"}}}
    x-problems: [not_found]

ActionErrors:
  type: object
  additionalProperties: false
  required: [items]
  properties:
    items: {type: array, items: {$ref: "#/components/schemas/ActionError"}}
    warnings:
      type: array
      description: The last 100 different warnings of any calls, newest first. It is absent if there are none.
      items: {$ref: "#/components/schemas/ActionWarning"}
ActionWarning:
  type: object
  description: A likely mistake in an action, with the last call that had it.
  additionalProperties: false
  required: [time, warning, actor, player, timer, revision]
  properties:
    time: {$ref: "#/components/schemas/Time"}
    warning: {type: string}
    actor: {type: string}
    player: {type: string, nullable: true}
    timer: {type: string, nullable: true}
    revision: {type: string, nullable: true}
ActionError:
  type: object
  additionalProperties: false
  required: [time, code, detail, actor, player, args, requestId, timer, revision, traceback, output]
  properties:
    time: {$ref: "#/components/schemas/Time"}
    code: {type: string}
    detail: {type: string}
    aggregate: {type: string, description: "With `rule_violated`, the aggregate that `detail` is about, as `type/id`."}
    actor: {type: string, description: "The subject of the caller's token, or `gs.timer`."}
    player: {type: string, nullable: true, description: "The call's `ctx.player`."}
    args: {type: object, nullable: true, additionalProperties: true, description: "Null if the arguments exceed 8 KiB as JSON."}
    requestId: {type: string, nullable: true, description: "Null for a timer."}
    timer: {type: string, nullable: true, description: "The timer that made the call, as `type/id/key`."}
    revision: {type: string, nullable: true, description: "Null if a single `PUT` stored the action."}
    traceback: {type: string, description: "The calls that led to the error, one per line. Empty if the function itself did not fail."}
    output: {type: string, description: "What the function has printed; at most 4 KiB."}
