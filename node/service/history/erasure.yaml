/state/{type}/{id}/export:
  parameters: [{$ref: "#/components/parameters/AggregateType"}, {$ref: "#/components/parameters/AggregateId"}]
  get:
    operationId: exportState
    x-current-state: true
    tags: [operations]
    x-scope: admin
    x-aggregates: aggregate
    summary: Export one aggregate's data
    description: >-
      Returns everything that this region has about the aggregate, whichever subject wrote it: the state, the retained
      events with their `data` and `metadata`, the conflicts, the violations, and the audit log entries whose path names
      the aggregate. Each page continues all four lists. It has at most about 16 MiB of events, 1,000 conflicts and
      2,000 audit log entries, so most aggregates need one page. Continue until `next` is null.
    parameters:
      - {name: limit, in: query, description: "The maximum number of events on a page.", schema: {type: integer, minimum: 1, maximum: 100000, default: 50000}}
      - name: cursor
        in: query
        description: The `next` value of the previous page.
        schema: {type: string, pattern: "^([0-9]{0,18}_){4}(v[A-Za-z0-9_.:-]{0,128})?$"}
    responses:
      "200":
        description: A page of the aggregate's data.
        content: {application/json: {schema: {$ref: "#/components/schemas/StateExport"}}}
    x-problems: [not_found]
/state/{type}/{id}/erase:
  parameters: [{$ref: "#/components/parameters/AggregateType"}, {$ref: "#/components/parameters/AggregateId"}]
  post:
    operationId: eraseState
    x-current-state: true
    tags: [operations]
    x-scope: admin
    x-aggregates: aggregate
    summary: Erase one aggregate in all regions
    description: |
      Erases the aggregate permanently. The erasure is an event of type `gs.erase`, which replicates like any other. In
      each region that has received it, reads and writes of the aggregate return 410 `erased`, and no list, search,
      feed, subscription or live stream returns its values. Its events remain in the feed with `"erased":true` and
      without operations, `data` and `metadata`. Changes that those events made to other aggregates remain. A write that
      another region accepted concurrently has no effect on the aggregate.

      Each region then removes the values from its disk. Only the signed log keeps those of unsealed events, until
      `GS_RETENTION` removes them. A `GET` of this route counts such events.

      The request needs neither the aggregate's home nor any other region to be reachable. It also succeeds if this
      region has no such aggregate, because another region may have written it. The request is idempotent, and a
      repetition returns the first decision. The node's own types, which begin with `gs.`, cannot be erased.

      After a split, every shard's log has the aggregate's earlier events. Each shard then accepts the request for any
      id, and the response has `needsAllShards`. Send the request to every shard, with the `Shard` header.
    parameters:
      - {$ref: "#/components/parameters/Wait"}
      - {$ref: "#/components/parameters/StoredIn"}
      - {$ref: "#/components/parameters/Home"}
    requestBody:
      required: true
      content:
        application/json:
          schema: {$ref: "#/components/schemas/EraseRequest"}
          example: {reason: "deletion request, ticket 4711"}
    responses:
      "200":
        description: The aggregate is erased in this region, and the erasure is being replicated to the other regions.
        content: {application/json: {schema: {$ref: "#/components/schemas/Erasure"}}}
    x-problems: [region_retired, draining, not_yet_stored, starting, store_outcome_unknown]
  get:
    operationId: getErasure
    x-current-state: true
    tags: [operations]
    x-scope: admin
    x-aggregates: aggregate
    summary: Get the progress of an erasure
    description: >-
      Returns the decision and the progress of the removal from this region's disk. Each region removes its own copy, so
      send the request to every region. The status is 404 if this region has received no erasure of the aggregate.
    responses:
      "200":
        description: The aggregate is erased in this region.
        content: {application/json: {schema: {$ref: "#/components/schemas/ErasureProgress"}}}
    x-problems: [not_found]
/erasures:
  get:
    operationId: listErasures
    x-lane: worker
    tags: [operations]
    x-scope: admin
    x-aggregates: filtered
    summary: List erasures
    description: >-
      Returns the erasures that this region has received. Retention never removes them. Keep a copy of this list outside
      the cluster: after you restore all regions from backups, you must repeat the erasures that the backups lack. A
      request scans at most 100,000 erasures, so a filtered page can be empty although `next` is not null.
    parameters:
      - {name: type, in: query, description: "Returns only erasures of this aggregate type.", schema: {$ref: "#/components/schemas/Name"}}
      - {name: since, in: query, description: "Returns only erasures from this time on (RFC 3339).", x-form: time, schema: {type: string}}
      - {$ref: "#/components/parameters/Limit"}
      - {name: cursor, in: query, description: "The `next` value of the previous page.", schema: {$ref: "#/components/schemas/Name"}}
    responses:
      "200":
        description: A page of erasures.
        content: {application/json: {schema: {$ref: "#/components/schemas/ErasureList"}}}

EraseRequest:
  type: object
  additionalProperties: false
  required: [reason]
  properties:
    reason:
      type: string
      minLength: 1
      maxLength: 1024
      description: The reason, in at most 1,024 bytes. It is retained permanently, so it must not contain personal data.
Erasure:
  type: object
  additionalProperties: false
  required: [aggregateType, aggregateId, reason, erasedBy, erasedAt]
  properties:
    aggregateType: {$ref: "#/components/schemas/Name"}
    aggregateId: {$ref: "#/components/schemas/Name"}
    reason: {type: string}
    erasedBy: {type: string, description: "The subject that requested the erasure. Empty if its event was lost and a region repeated it."}
    erasedAt: {$ref: "#/components/schemas/Time"}
    needsAllShards: &needsAllShards
      type: boolean
      description: Present and true after a split. The response covers one shard, and every shard needs the erasure.
ErasureProgress:
  type: object
  description: "`reason`, `erasedBy` and `erasedAt` are absent until the `gs.erase` event itself has arrived."
  additionalProperties: false
  required: [aggregateType, aggregateId, region, status, eventsLeftOnDisk, unsealedEvents]
  properties:
    aggregateType: {$ref: "#/components/schemas/Name"}
    aggregateId: {$ref: "#/components/schemas/Name"}
    reason: {type: string}
    erasedBy: {type: string}
    erasedAt: {$ref: "#/components/schemas/Time"}
    region: {$ref: "#/components/schemas/Region"}
    needsAllShards: *needsAllShards
    status:
      type: string
      enum: [running, completed, retained]
      description: >-
        `completed` when this region's disk has no value of the aggregate. The removal ends with `retained` instead if
        `unsealedEvents` is not 0. The status returns to `running` for a moment if a concurrent write arrives later.
    waitsFor:
      type: string
      enum: [second_region, snapshot]
      description: >-
        Present while the removal is postponed. With `second_region`, one of `awaitedRegions` must first receive the
        erasure and this region's writes around it. With `snapshot`, that region is loading a snapshot that may precede
        the erasure.
    awaitedRegions: {type: array, description: "Present with `waitsFor`.", items: {$ref: "#/components/schemas/Region"}}
    eventsLeftOnDisk:
      allOf: [{$ref: "#/components/schemas/Count"}]
      description: The number of events whose operations on the aggregate are still in this region's log.
    unsealedEvents:
      allOf: [{$ref: "#/components/schemas/Count"}]
      description: >-
        The number of those events that only retention removes, because their signed bytes hold the values. They were
        written under `"personal":false`, or by a release before 0.9 without `"personal":true`. It is a lower bound if
        retention keeps some of them for the sake of another type.
    detail: {type: string, description: "Present if `unsealedEvents` is not 0, which it explains."}
ErasureList:
  type: object
  additionalProperties: false
  required: [items, next]
  properties:
    items: {type: array, items: {$ref: "#/components/schemas/Erasure"}}
    next: {type: string, nullable: true, description: "The `cursor` value for the next page, or null on the last page."}
StateExport:
  type: object
  additionalProperties: false
  required: [aggregateType, aggregateId, region, events, conflicts, violations, audit, next]
  properties:
    aggregateType: {$ref: "#/components/schemas/Name"}
    aggregateId: {$ref: "#/components/schemas/Name"}
    region: {$ref: "#/components/schemas/Region"}
    version: {allOf: [{$ref: "#/components/schemas/Count"}], description: "The version of `state`. Only on the first page."}
    state: {type: object, nullable: true, additionalProperties: true, description: "The current state, or null if the aggregate is deleted. Only on the first page."}
    timers: {type: array, description: "The pending timers. Only on the first page, and absent if there are none.", items: {$ref: "#/components/schemas/Timer"}}
    events: {type: array, description: "Oldest first.", items: {$ref: "#/components/schemas/PastEvent"}}
    conflicts: {type: array, description: "Newest first.", items: {$ref: "#/components/schemas/LedgerEntry"}}
    violations: {type: array, description: "Oldest first.", items: {$ref: "#/components/schemas/EventViolation"}}
    audit: {type: array, items: {$ref: "#/components/schemas/AuditEntry"}}
    next: {type: string, nullable: true, description: "The `cursor` value for the next page, or null on the last page."}
