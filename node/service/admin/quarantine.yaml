/quarantine:
  get:
    operationId: listQuarantine
    x-lane: worker
    tags: [cluster]
    x-scope: sync:read
    x-aggregates: none
    summary: List quarantined items
    description: >-
      The quarantine contains log batches that another region has signed but that this node must not apply, either
      temporarily or permanently. Events that depend on a quarantined batch wait. Other writes of other regions continue
      to be applied.
    responses:
      "200":
        description: All quarantined items.
        content: {application/json: {schema: {$ref: "#/components/schemas/Quarantine"}}}
/quarantine/{heldId}:
  parameters: [{$ref: "#/components/parameters/HeldId"}]
  get:
    operationId: getQuarantined
    x-lane: worker
    tags: [cluster]
    x-scope: sync:read
    x-aggregates: filtered
    x-filter: ["/record"]
    summary: Get a quarantined item
    responses:
      "200":
        description: The item, including its signed bytes in `record`.
        content: {application/json: {schema: {$ref: "#/components/schemas/Held"}}}
    x-problems: [not_found]
/quarantine/{heldId}/release:
  parameters: [{$ref: "#/components/parameters/HeldId"}]
  post:
    operationId: releaseQuarantined
    x-lane: worker
    tags: [cluster]
    x-scope: admin
    x-aggregates: unrestricted
    summary: Release a quarantined log batch
    description: >-
      Applies a quarantined log batch despite the reason for its quarantine. The release is replicated as an event in
      the log, and each region applies the batch when it receives that event. Only batches with the reason `clock` or
      `rights` can be released.
    requestBody:
      required: true
      content:
        application/json:
          schema: {$ref: "#/components/schemas/Release"}
          example: {reason: "its clock was set right, the writes are genuine"}
    responses:
      "200":
        description: The log batch was released.
        content: {application/json: {schema: {$ref: "#/components/schemas/Released"}}}
    x-problems: [not_found, not_releasable, region_retired, draining]

# The documents that it takes and gives.
Quarantine:
  type: object
  additionalProperties: false
  required: [items]
  properties:
    items: {type: array, items: {$ref: "#/components/schemas/Held"}}
Held:
  type: object
  additionalProperties: false
  required: [id, reason, detail, releasable, region, origin, bytes]
  properties:
    id: {type: string, pattern: "^[0-9a-f]{32}$"}
    reason:
      type: string
      enum: [clock, claims, form, rights, fork, closed, closing]
      description: |
        The reason for the quarantine:

        - `clock`: the timestamp of the batch is too far in the future. The batch is applied when it becomes due.
        - `claims`: the batch refers to changes that its origin had not received.
        - `form`: the batch violates the format.
        - `rights`: the batch spends rights that its origin does not hold.
        - `fork`: the origin has signed two different histories.
        - `closed`: the batch, or a batch that it depends on, comes after the point at which its origin was closed.
        - `closing`: the batch declares where an origin ends, but its dependencies do not support that declaration yet.
          The node validates the batch again later.
    detail: {type: string}
    releasable: {type: boolean}
    region: {$ref: "#/components/schemas/Region"}
    origin: {type: string, pattern: "^[0-9a-f]{32}$"}
    firstSeq: {$ref: "#/components/schemas/Count"}
    lastSeq: {$ref: "#/components/schemas/Count"}
    appliedSeq:
      allOf: [{$ref: "#/components/schemas/Count"}]
      description: For a fork, the sequence number of the last event of the origin that this region has applied.
    bytes: {$ref: "#/components/schemas/Count"}
    heldAt: {$ref: "#/components/schemas/Time"}
    dueAt: {$ref: "#/components/schemas/Time"}
    branches:
      type: array
      description: For a fork, the two log batches that contradict each other.
      items:
        type: object
        additionalProperties: false
        required: [firstSeq, lastSeq, hash]
        properties:
          firstSeq: {$ref: "#/components/schemas/Count"}
          lastSeq: {$ref: "#/components/schemas/Count"}
          hash: {type: string, pattern: "^[0-9a-f]{64}$"}
    record: {type: string, description: "The signed bytes of the log batch, or the proof of a fork, in Base64. Returned only when a single item is requested with a token that has no aggregate patterns. A batch that defines an action also needs the scope `admin`."}
Release:
  type: object
  additionalProperties: false
  required: [reason]
  properties:
    reason: {type: string, minLength: 1, maxLength: 1024}
Released:
  type: object
  additionalProperties: false
  required: [id, released]
  properties:
    id: {type: string, pattern: "^[0-9a-f]{32}$"}
    released: {type: boolean}
