Name:
  type: string
  description: No aggregate can be created with the type or id `.` or `..`.
  pattern: "^[A-Za-z0-9_.:-]{1,128}$"
Region:
  type: string
  description: A region, or `region~XXXX` for an earlier life of its node's log.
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
  description: Region → number of its last event in here. Equal clocks, equal state.
  additionalProperties: {$ref: "#/components/schemas/Count"}
  example: {eu-west: 812, us-east: 40}
Free:
  description: Any JSON object; integers are exact over 64 bits.
  type: object
  additionalProperties: true
Problem:
  type: object
  description: Why a request was refused (RFC 9457).
  additionalProperties: false
  required: [type, title, status, code, detail, requestId]
  properties:
    type: {type: string, format: uri, description: "`urn:globalstate:problem:` and the code."}
    title: {type: string, description: The same for every problem of the code.}
    status: {type: integer, minimum: 400, maximum: 599}
    code: {$ref: "#/components/schemas/ProblemCode"}
    detail: {type: string, description: "What is wrong here, for a person."}
    field: {type: string, description: "The culprit: a JSON Pointer into the body, or the name of a header, parameter or path segment."}
    requestId: {type: string}
    currentVersion: {allOf: [{$ref: "#/components/schemas/Count"}], description: "With 409 and 412: the version that the aggregate is at."}
    currentETag: {type: string, description: "… and its ETag, if it exists: the header ETag has it, too."}
    oldest:
      type: object
      description: "With 410: from where on the past is kept. An aggregate has a version, the feed a cursor; states of times before `time` cannot be shown."
      additionalProperties: false
      required: [time]
      properties:
        version: {$ref: "#/components/schemas/Count"}
        cursor: {type: string}
        time: {$ref: "#/components/schemas/Time"}
    behind:
      type: object
      description: "With 409 `not_caught_up`: events that the node lacks of what the token stands for."
      additionalProperties: false
      required: [events, regions]
      properties:
        events: {$ref: "#/components/schemas/Count"}
        regions: {type: object, description: "Of four regions at most.", additionalProperties: {$ref: "#/components/schemas/Count"}}
    rights:
      type: object
      description: "With 409 `insufficient_rights`: rights that other regions hold, as this one knows. Of eight regions at most."
      additionalProperties: {$ref: "#/components/schemas/Count"}
    storedIn: {allOf: [{$ref: "#/components/schemas/Count"}], description: "With 504 `not_yet_stored`: regions that have the write on disk, this one included."}
    violations:
      type: array
      description: "With 422: one, or, with `rule_violated`, all."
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
    path: {type: string, description: JSON Pointer.}
    detail: {type: string}
