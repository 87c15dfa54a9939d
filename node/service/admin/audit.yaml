/audit:
  get:
    operationId: listAudit
    x-lane: worker
    tags: [operations]
    x-scope: audit:read
    x-aggregates: filtered
    summary: List audit log entries
    description: >-
      Returns the audit log of this region, newest entry first. Each successful write, administrative change and export
      has its own entry, except writes to volatile types. Reads, dry runs and rejected requests are combined into summary
      entries, one for each subject, action, outcome and minute. The audit log does not contain the events themselves;
      the event history has them, with their actors.
      A request with `Audit-Reason` always has its own entry, whose `time` is the `timestamp` of its first event, if any.
      If a crash or an overflow has lost the entry of a write,
      the node derives one from the event, with the action `audit.derived (EVENT_TYPE)`, the address `unknown`, and the
      event's id as `requestId`. An entry `audit.lost` counts the other entries that overflowed. To investigate a leaked
      token, request its `subject` in every region and shard.

      A token with aggregate patterns receives the entries whose `target` is an aggregate or a whole type that it covers,
      and its own subject's entries whose `target` is absent or has one segment, such as `/events`. For such a token, and
      with `aggregate` or `hasReason`, a request scans at most 10,000 entries, so a page can be empty although `next` is not null.
    parameters:
      - {name: subject, in: query, description: "Returns only entries of this subject. An empty value does not filter. For `player:PLAYER_ID`, a page can be empty although `next` is not null.", schema: {type: string}}
      - name: target
        in: query
        description: >-
          Returns only entries whose request path starts with this prefix, such as `/state/player/ada`. Summary entries
          have no path. A prefix that begins with `/state/` also finds writes whose path does not name the aggregate,
          such as `POST /events`. Such a request is listed once for each matching aggregate that it wrote.
        schema: {type: string}
      - name: aggregate
        in: query
        description: An aggregate as `TYPE/ID`. Unlike `target`, which it excludes, it matches no longer ids.
        schema: {type: string, pattern: "^[A-Za-z0-9_.:-]{1,128}/[A-Za-z0-9_.:-]{1,128}$"}
      - {name: hasReason, in: query, description: "Returns only entries with a `reason`.", schema: {type: boolean, default: false}}
      - {name: kind, in: query, schema: {type: string, enum: [write, admin, read, refusal]}}
      - {name: since, in: query, description: "Returns only entries from this time on (RFC 3339).", x-form: time, schema: {type: string}}
      - {name: until, in: query, description: "Returns only entries up to this time (RFC 3339).", x-form: time, schema: {type: string}}
      - {name: actor, in: query, description: "An alias of `subject`, under the name that the history and conflict endpoints use. An empty value does not filter.", schema: {type: string}}
      - name: from
        in: query
        description: An alias of `since`, under the name that the history and conflict endpoints use.
        x-form: time
        schema: {type: string}
      - name: to
        in: query
        description: An alias of `until`, under the name that the history and conflict endpoints use.
        x-form: time
        schema: {type: string}
      - {$ref: "#/components/parameters/Limit"}
      - {name: cursor, in: query, description: "The `next` value of the previous page.", schema: {type: string, pattern: "^[1-9][0-9]{0,17}$"}}
    responses:
      "200":
        description: A page of audit log entries.
        content: {application/json: {schema: {$ref: "#/components/schemas/AuditPage"}}}

# The documents that it takes and gives.
AuditPage:
  type: object
  additionalProperties: false
  required: [entries, next]
  properties:
    entries: {type: array, items: {$ref: "#/components/schemas/AuditEntry"}}
    next: {type: string, nullable: true, description: "The `cursor` value for the next page, or null on the last page."}
    rejections:
      type: array
      maxItems: 20
      items: {$ref: "#/components/schemas/RejectedCall"}
      description: >-
        If `subject` is a player, the last calls by or for that player that this node has rejected, newest first. It is
        absent if there are none, with `cursor`, `target` or another `kind` than `refusal`, and for a token with aggregate
        patterns. The node keeps 8 MiB of them in memory. An erasure removes those that mention its player or aggregate.
RejectedCall:
  type: object
  description: The rejected calls of one player that have the same action, code and reason.
  additionalProperties: false
  required: [time, lastTime, count, action, code]
  properties:
    time: {allOf: [{$ref: "#/components/schemas/Time"}], description: "The time of the first call."}
    lastTime: {allOf: [{$ref: "#/components/schemas/Time"}], description: "The time of the last call."}
    count: {$ref: "#/components/schemas/Count"}
    action: {$ref: "#/components/schemas/Name"}
    code: {type: string, description: "The problem code."}
    reason: {type: string, description: "The text from `ctx.reject` or a failed `require`."}
    detail: {type: string, description: "That of the last call. It needs the scope `state:read`, and with `rule_failed` the scope `admin`."}
    aggregate: {type: string, description: "With `rule_violated`, the aggregate that `detail` is about, as `type/id`."}
AuditEntry:
  type: object
  additionalProperties: false
  required: [number, time, lastTime, kind, subject, address, action, status, count]
  properties:
    number: {$ref: "#/components/schemas/Count"}
    time: {allOf: [{$ref: "#/components/schemas/Time"}], description: "The time of the request. For a summary entry, the time of the first request."}
    lastTime: {allOf: [{$ref: "#/components/schemas/Time"}], description: "For a summary entry, the time of the most recent request."}
    kind: {type: string, enum: [write, admin, read, refusal]}
    subject: {type: string, description: "The subject of the token. Empty if the request had no valid token."}
    address: {type: string, description: "The client's IP address. For a summary entry, the address of the most recent request."}
    action:
      type: string
      description: >-
        The HTTP method and route. The text also includes the violated rules for `rule_violated`, the new region for an
        ownership transfer, and the reason for a retirement. That of a dry run or a preview ends with `(dry run)`.
      example: "PUT /state/{}/{}"
    target: {type: string, description: "The request path, or the path of the written aggregate that matched the `target` parameter."}
    status: {type: integer}
    code: {type: string, description: "The problem code, if the request was rejected."}
    requestId: {type: string}
    traceparent: {type: string, description: "The `traceparent` header of the request, if it had a valid one. Summary entries have none."}
    reason: {type: string, description: "The decoded `Audit-Reason` header of the request, if it had one."}
    count: {allOf: [{$ref: "#/components/schemas/Count"}], description: "The number of requests that this entry represents."}
