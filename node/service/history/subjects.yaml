/subjects/{subject}/export:
  parameters: [{$ref: "#/components/parameters/Subject"}]
  get:
    operationId: exportSubject
    x-lane: worker
    x-current-state: true
    tags: [operations]
    x-scope: admin
    x-aggregates: filtered
    summary: Export a subject's data
    description: >-
      Returns everything that this region has recorded about the subject. The events that the subject wrote come first,
      in the order in which this region applied them. The subject's audit log entries follow, newest first. Each page is
      limited in entries, bytes and scanned events, so a page can be empty without being the last one. Continue until
      `next` is null. A token with aggregate patterns receives the audit log entries that `GET /audit` returns to it.
    parameters:
      - {$ref: "#/components/parameters/Limit"}
      - name: cursor
        in: query
        description: The `next` value of the previous page.
        schema: {type: string, pattern: "^(e[1-9][0-9]{0,17}[.][0-9]{1,18}|a[0-9]{1,18})$"}
    responses:
      "200":
        description: A page of events and audit log entries.
        content: {application/json: {schema: {$ref: "#/components/schemas/SubjectExport"}}}
/subjects/{subject}/erase:
  parameters: [{$ref: "#/components/parameters/Subject"}]
  post:
    operationId: eraseSubject
    x-current-state: true
    tags: [operations]
    x-scope: admin
    x-aggregates: unrestricted
    summary: Erase a subject
    description: |
      All regions show `(erased)` instead of the subject in the events and audit entries that exist so far, and remove
      its name and address from the audit log and the SQL tables. The signed log keeps the actor until retention purges
      the events. A player can be named as `player:SUB` or `player:PLAYER_ID`. The player's pending timers are canceled.
      If such a timer had work to do for other players, do that work in another call. The subject's recorded failures
      and rejected calls are removed, and its violations are omitted. A subject cannot erase itself.

      All regions also erase the `data` and `metadata` of the subject's events. Their operations are not
      erased, because the state is derived from them. Signatures and hash chains remain valid, and the history marks the
      events with `dataErased`. The request can be repeated.

      The request waits up to five seconds for the removal from this region's disk, which continues in any case. To wait
      longer, repeat the request with `next` as `cursor` until `next` is null.
    requestBody:
      required: false
      content:
        application/json:
          schema: {$ref: "#/components/schemas/SubjectErase"}
          example: {}
    responses:
      "200":
        description: The subject is erased.
        content: {application/json: {schema: {$ref: "#/components/schemas/SubjectErased"}}}
    x-problems: [region_retired, draining]
  get:
    operationId: getSubjectErasure
    x-current-state: true
    tags: [operations]
    x-scope: admin
    x-aggregates: unrestricted
    summary: Get the progress of a subject's erasure
    description: >-
      Returns the progress of the removal from this region's disk. Each region removes its own copy, so send the request
      to every region. The status is 404 if this region has received no erasure of the subject.
    responses:
      "200":
        description: The subject is erased in this region.
        content: {application/json: {schema: {$ref: "#/components/schemas/SubjectErasureProgress"}}}
    x-problems: [not_found]

# The documents that it takes and gives.
SubjectExport:
  type: object
  additionalProperties: false
  required: [subject, events, audit, next]
  properties:
    subject: {type: string}
    events:
      type: array
      items: {$ref: "#/components/schemas/FeedEvent"}
    timers: {type: array, description: "The pending timers of a player. Only on the first page, and absent if there are none.", items: {$ref: "#/components/schemas/Timer"}}
    audit: {type: array, items: {$ref: "#/components/schemas/AuditEntry"}}
    next: {type: string, nullable: true, description: "The `cursor` value for the next page, or null on the last page."}
SubjectErase:
  type: object
  additionalProperties: false
  properties:
    cursor: {type: string, description: "The `next` value of the previous response. With it, the request only waits."}
    hideActor: {type: boolean, description: "It must not be false, because an erasure always hides the actor."}
SubjectErased:
  type: object
  additionalProperties: false
  required: [subject, events, erased, records, lookedThrough, of, next]
  properties:
    subject: {type: string}
    actorHidden: {type: boolean, description: "Whether this request has hidden the actor."}
    events: {allOf: [{$ref: "#/components/schemas/Count"}], description: "The number of the subject's events in this region. Like the next two numbers, it is 0 until `next` is null."}
    erased: {allOf: [{$ref: "#/components/schemas/Count"}], description: "The number of those events whose data was erased."}
    records: {allOf: [{$ref: "#/components/schemas/Count"}], description: "The number of log records that were rewritten."}
    lookedThrough: {allOf: [{$ref: "#/components/schemas/Count"}], description: "The number of log records scanned or skipped so far."}
    of: {allOf: [{$ref: "#/components/schemas/Count"}], description: "The total number of log records."}
    next: {type: string, nullable: true, description: "The `cursor` value for the next request, or null when this region has completed the removal."}
SubjectErasureProgress:
  type: object
  additionalProperties: false
  required: [subject, region, status]
  properties:
    subject: {type: string}
    region: {type: string}
    status: {type: string, enum: [running, completed], description: "The status of the subject's latest erasure in this region."}
