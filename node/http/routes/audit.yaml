/audit:
  get:
    operationId: listAudit
    tags: [operations]
    x-scope: audit:read
    summary: Who did what, newest first
    description: |
      Each write and each administrative call that was answered with success, and sums of reads and refusals: one entry
      a subject, action, outcome and minute. The events themselves are in history, with their actors.
    parameters:
      - {name: subject, in: query, description: Of this subject., schema: {type: string}}
      - {name: target, in: query, description: "Of paths that begin so: `/state/player/ada`. Sums have no path.", schema: {type: string}}
      - {name: kind, in: query, schema: {type: string, enum: [write, admin, read, refusal]}}
      - {name: since, in: query, description: "From this time on: RFC 3339.", x-form: time, schema: {type: string}}
      - {name: until, in: query, description: "Up to this time: RFC 3339.", x-form: time, schema: {type: string}}
      - {name: actor, in: query, description: "`subject`, as history and conflicts name it.", schema: {type: string}}
      - {name: from, in: query, description: "`since`, as history and conflicts name it.", x-form: time, schema: {type: string}}
      - {name: to, in: query, description: "`until`, as history and conflicts name it.", x-form: time, schema: {type: string}}
      - {$ref: "#/components/parameters/Limit"}
      - {name: cursor, in: query, description: "`next` of the page before.", schema: {type: string, pattern: "^[1-9][0-9]{0,17}$"}}
    responses:
      "200":
        description: A page.
        content: {application/json: {schema: {$ref: "#/components/schemas/AuditPage"}}}

# The documents that it takes and gives.
AuditPage:
  type: object
  additionalProperties: false
  required: [entries, next]
  properties:
    entries: {type: array, items: {$ref: "#/components/schemas/AuditEntry"}}
    next: {type: string, nullable: true, description: "`cursor` of the next page; null on the last one."}
AuditEntry:
  type: object
  additionalProperties: false
  required: [number, time, lastTime, kind, subject, address, action, status, count]
  properties:
    number: {$ref: "#/components/schemas/Count"}
    time: {allOf: [{$ref: "#/components/schemas/Time"}], description: "Of a sum, when it began."}
    lastTime: {allOf: [{$ref: "#/components/schemas/Time"}], description: "Of a sum, when it last grew."}
    kind: {type: string, enum: [write, admin, read, refusal]}
    subject: {type: string, description: Of the token; empty where there was no good one.}
    address: {type: string, description: "The client's; of a sum, the last one's."}
    action: {type: string, description: "Method and route; with `rule_violated` the rules, too; of a home that is moved the region, of a retirement the reason.", example: "PUT /state/{}/{}"}
    target: {type: string, description: The path.}
    status: {type: integer}
    code: {type: string, description: Why it was refused.}
    requestId: {type: string}
    count: {allOf: [{$ref: "#/components/schemas/Count"}], description: Requests that the entry stands for.}
