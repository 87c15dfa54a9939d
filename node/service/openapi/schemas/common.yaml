Name:
  type: string
  description: >-
    An identifier, such as an aggregate type, an aggregate ID or an event type. An aggregate cannot be created with `.`
    or `..` as its type or ID. If an earlier release created such an aggregate, `POST /events` can still change or
    delete it.
  pattern: "^[A-Za-z0-9_.:-]{1,128}$"
Region:
  type: string
  description: A region name. The form `region~XXXX` identifies an earlier incarnation of that region.
  pattern: "^[A-Za-z0-9_.~-]{1,80}$"
Time:
  type: string
  pattern: "^\\d{4}-\\d\\d-\\d\\dT\\d\\d:\\d\\d:\\d\\d\\.\\d{3}Z$"
  example: "2026-01-31T12:00:00.123Z"
Count:
  type: integer
  format: int64
  minimum: 0
VectorClock:
  type: object
  description: >-
    Maps each region to the sequence number of its last included event. Equal vector clocks imply equal state.
  additionalProperties: {$ref: "#/components/schemas/Count"}
  example: {eu-west: 812, us-east: 40}
Free:
  description: Any JSON object. 64-bit integers are preserved exactly.
  type: object
  additionalProperties: true
Problem:
  type: object
  description: A problem document (RFC 9457) that describes why a request failed.
  additionalProperties: false
  required: [type, title, status, code, detail, requestId]
  properties:
    type: {type: string, format: uri, description: "The prefix `urn:globalstate:problem:` followed by the problem code."}
    title: {type: string, description: "A short summary of the error. All problems with the same code have the same title."}
    status: {type: integer, minimum: 400, maximum: 599}
    code: {$ref: "#/components/schemas/ProblemCode"}
    detail: {type: string, description: "A human-readable explanation of this occurrence of the error."}
    field:
      type: string
      description: >-
        The part of the request that caused the error: a JSON Pointer into the body, or the name of a header, query
        parameter or path segment.
    line:
      type: integer
      description: The line at which an action failed to compile or run. `field` is then `/source` or `/lib/NAME`.
    traceback: {type: string, description: "In a dry run or on a development node, the calls that led to an action's error, one per line."}
    output: {type: string, description: "In a dry run or on a development node, what the action has printed."}
    requestId: {type: string}
    reason:
      type: string
      description: >-
        With `guard_failed`, the `reason` of the `require` that failed, if it has one. With `insufficient_rights`, it
        is `insufficient` if the counter's whole value in this region's replica is too small. Otherwise it is
        `unreachable`: another region holds the amount and is unreachable, or did not transfer it in time. Retry such a
        write after `Retry-After`, with the same `Idempotency-Key`.
    currentVersion:
      allOf: [{$ref: "#/components/schemas/Count"}]
      description: >-
        The current version of the aggregate. Returned with a version conflict (409) or a failed precondition (412).
    currentETag:
      type: string
      description: >-
        The current ETag of the aggregate, if the aggregate exists. Returned together with `currentVersion`, and also in
        the `ETag` header.
    oldest:
      type: object
      description: >-
        The oldest point of history that is still retained. Returned with status 410. It has a `version` for an
        aggregate and a `cursor` for the event feed. States earlier than `time` cannot be read.
      additionalProperties: false
      required: [time]
      properties:
        version: {$ref: "#/components/schemas/Count"}
        cursor: {type: string}
        time: {$ref: "#/components/schemas/Time"}
    behind:
      type: object
      description: >-
        The number of events that the causal token covers and this node has not applied yet. Returned with 409
        `not_caught_up`.
      additionalProperties: false
      required: [events, regions]
      properties:
        events: {$ref: "#/components/schemas/Count"}
        regions:
          type: object
          description: The number of missing events for each region. At most four regions are listed.
          additionalProperties: {$ref: "#/components/schemas/Count"}
    causalToken:
      type: string
      description: A token that covers all events of the request's causal token except the lost ones. Returned with 409 `causal_token_lost`.
    rights:
      type: object
      description: >-
        The rights that other regions hold, according to this region's replica. At most eight regions are listed.
        Returned with 409 `insufficient_rights`.
      additionalProperties: {$ref: "#/components/schemas/Count"}
    home:
      type: object
      description: The owner region that could not be reached, with 503 `home_unreachable`, or that this region lags far behind, with 503 `overloaded`.
      additionalProperties: false
      required: [region]
      properties:
        region: {type: string}
        heard:
          allOf: [{$ref: "#/components/schemas/Time"}]
          description: When this node last received a message from that region. Absent if it never has.
    shard:
      type: integer
      minimum: 0
      maximum: 63
      description: >-
        The shard that owns the request's aggregates, or else the shard that the request named. Returned with 421
        `wrong_shard`.
    shards:
      type: integer
      minimum: 1
      maximum: 64
      description: The number of shards. Returned with errors that concern shards, and with the errors of the router.
    created:
      type: array
      description: The aggregates whose IDs the node chose, in the order of the request. Returned with 504 `not_yet_stored`.
      items:
        type: object
        additionalProperties: false
        required: [aggregateType, aggregateId]
        properties:
          aggregateType: {$ref: "#/components/schemas/Name"}
          aggregateId: {$ref: "#/components/schemas/Name"}
    failover:
      type: string
      enum: [pending]
      description: >-
        The cluster suspends an unreachable region, so a retry is likely to succeed soon. Returned with `home_unreachable`,
        and with `insufficient_rights` whose `reason` is `unreachable`.
    load:
      type: boolean
      description: >-
        Present and true if `overloaded` is caused by load or by the request's deadline, and not by a fault of the region.
        Retry in the same region.
    retryAfterMs:
      allOf: [{$ref: "#/components/schemas/Count"}]
      description: The milliseconds to wait before a retry. Returned with `load`.
    storedIn:
      allOf: [{$ref: "#/components/schemas/Count"}]
      description: >-
        The number of regions that have the write on disk, including this region. Returned with 504 `not_yet_stored`.
    violations:
      type: array
      description: >-
        The violations that caused a 422 response. For `rule_violated`, the array lists all violations. For other codes,
        it has one entry.
      items: {$ref: "#/components/schemas/Violation"}
  example:
    type: urn:globalstate:problem:version_conflict
    title: the aggregate is not at the expected version
    status: 409
    code: version_conflict
    detail: the aggregate is at version 7, not 6
    field: /expectedVersion
    currentVersion: 7
    requestId: 5fd2b1c09a7e3d44
Violation:
  type: object
  additionalProperties: false
  required: [rule, path, detail]
  properties:
    rule: {type: string}
    path: {type: string, description: "The JSON Pointer of the field that violates the rule."}
    detail: {type: string}
