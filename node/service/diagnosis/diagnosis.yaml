/doctor:
  get:
    operationId: getDoctor
    tags: [operations]
    x-scope: admin
    x-aggregates: unrestricted
    summary: Check the setup and health of all regions
    description: >-
      The node asks each linked region for a report, waits up to three seconds, and compares the reports. A sound
      cluster has no findings. `globalstate doctor` prints this response.
    responses:
      "200":
        description: The regions, beginning with this one, and the findings.
        content: {application/json: {schema: {$ref: "#/components/schemas/Diagnosis"}}}
/analytics/load:
  get:
    operationId: getLoadAnalytics
    x-lane: worker
    tags: [analytics]
    x-scope: any
    x-aggregates: none
    summary: Get the load of the last hour
    description: The figures cover this process's requests for state and events, in intervals of about ten seconds.
    responses:
      "200":
        description: The intervals, oldest first.
        content: {application/json: {schema: {$ref: "#/components/schemas/LoadAnalytics"}}}
/analytics/requests:
  get:
    operationId: getRequestAnalytics
    x-lane: worker
    tags: [analytics]
    x-scope: events:read
    x-current-state: false
    x-aggregates: unrestricted
    summary: List slow requests, and the most read and awaited aggregates
    responses:
      "200":
        description: The requests that this process has served in the last hour.
        content: {application/json: {schema: {$ref: "#/components/schemas/RequestAnalytics"}}}
/analytics/storage:
  get:
    operationId: getStorageAnalytics
    x-lane: worker
    tags: [analytics]
    x-scope: events:read
    x-aggregates: unrestricted
    summary: Get the stored bytes and their growth, by type and by table
    description: >-
      The node measures the tables, and reads a sample of the log for up to a second. It reuses the sample for an
      hour, unless 3% of the log's records are new or removed. An estimate of growth is null until it covers ten
      minutes, and covers at most the last day.
    responses:
      "200":
        description: The sizes in this region.
        content: {application/json: {schema: {$ref: "#/components/schemas/StorageAnalytics"}}}

Diagnosis:
  type: object
  additionalProperties: false
  required: [regions, findings]
  properties:
    regions:
      type: array
      items:
        type: object
        description: The members other than `region` and `status` are null if the region has sent no report.
        additionalProperties: false
        required: [region, status, version, store, url, backupAgeSeconds]
        properties:
          region: {$ref: "#/components/schemas/Region"}
          status: {type: string, description: "The `status` of the region's `/health`, or `unknown`."}
          version: {type: string, nullable: true}
          store: {type: string, nullable: true, description: "The storage engine, such as `postgres`."}
          url: {type: string, nullable: true, description: "The region's `GS_PUBLIC_URL`."}
          backupAgeSeconds: {type: integer, format: int64, nullable: true, description: "Null without a backup."}
    findings:
      type: array
      items:
        type: object
        additionalProperties: false
        required: [code, regions, detail, consequence, remedy]
        properties:
          code: {type: string, description: "A stable identifier, such as `settings_differ` or that of a health condition."}
          regions: {type: array, items: {$ref: "#/components/schemas/Region"}}
          detail: {type: string}
          consequence: {type: string}
          remedy: {type: string}
Waits:
  type: object
  description: >-
    Milliseconds by kind, as in the header `Server-Timing`: `queue`, `load`, `home`, `rights`, `causal`, `lua`, `commit`,
    `regions`, `work` and `client`. Times below 0.1 ms are omitted.
  additionalProperties: {type: number}
LoadAnalytics:
  type: object
  additionalProperties: false
  required: [intervals]
  properties:
    intervals:
      type: array
      items:
        type: object
        additionalProperties: false
        required: [end, ms, requests, rejected, failed, localEvents, remoteEvents, lagEvents, readP50, readP99, writeP50,
                   writeP99, commitP99, waits]
        properties:
          end: {$ref: "#/components/schemas/Time"}
          ms: {allOf: [&count {$ref: "#/components/schemas/Count"}], description: "The length of the interval."}
          requests: *count
          rejected: {allOf: [*count], description: "The responses with a status from 400 to 499."}
          failed: {allOf: [*count], description: "The responses with a status from 500."}
          localEvents: *count
          remoteEvents: *count
          lagEvents: {allOf: [*count], description: "The most events that any peer lacked at the end."}
          readP50: &latency {type: number, nullable: true, description: "Milliseconds, estimated from a histogram, and at most the interval's longest duration; null without samples."}
          readP99: *latency
          writeP50: *latency
          writeP99: *latency
          commitP99: *latency
          waits: {$ref: "#/components/schemas/Waits"}
RequestAnalytics:
  type: object
  additionalProperties: false
  required: [slow, mostRead, mostAwaited]
  properties:
    slow:
      type: array
      description: The five slowest requests of each minute that took 50 ms or more, beginning with the latest minute.
      items:
        type: object
        additionalProperties: false
        required: [time, requestId, traceId, method, route, action, status, ms, waits, aggregates, regions]
        properties:
          time: {$ref: "#/components/schemas/Time"}
          requestId: {type: string}
          traceId: {type: string, nullable: true, description: "The trace id of the request's `traceparent`."}
          method: {type: string}
          route: {type: string, description: "The path, with `{}` for each parameter."}
          action: {type: string, nullable: true}
          status: {type: integer}
          ms: {type: number, description: "The duration, without the time that a long poll was idle."}
          waits: {$ref: "#/components/schemas/Waits"}
          aggregates:
            type: array
            description: Up to three of the request's aggregates, beginning with the one whose home or rights it awaited.
            items:
              type: object
              additionalProperties: false
              required: [aggregateType, aggregateId]
              properties: {aggregateType: &name {$ref: "#/components/schemas/Name"}, aggregateId: *name}
          regions:
            type: array
            description: The regions that it awaited for a home, for rights or for `Stored-In`.
            items: {$ref: "#/components/schemas/Region"}
    mostRead:
      type: array
      description: Up to ten aggregates, ranked by a random sample of one read in 16.
      items:
        type: object
        additionalProperties: false
        required: [aggregateType, aggregateId, estimatedReads]
        properties: {aggregateType: *name, aggregateId: *name, estimatedReads: *count}
    mostAwaited:
      type: array
      description: Up to ten aggregates, ranked by the time that requests have waited for their homes and rights.
      items:
        type: object
        additionalProperties: false
        required: [aggregateType, aggregateId, estimatedWaitMs]
        properties: {aggregateType: *name, aggregateId: *name, estimatedWaitMs: *count}
StorageAnalytics:
  type: object
  additionalProperties: false
  required: [bytes, estimatedBytesAtRetention, types, audit, tables, largest]
  properties:
    bytes: {allOf: [*count], description: "The size of all tables and files."}
    estimatedBytesAtRetention: &retained
      type: integer
      format: int64
      nullable: true
      description: The size once the retention period is full, at the current growth. Null if data is retained forever.
    types:
      type: array
      description: The types' shares of the tables and files of the kind `history`, largest first. Their growth adds up to at most that of those tables and files.
      items:
        type: object
        additionalProperties: false
        required: [aggregateType, estimatedBytes, estimatedBytesPerDay, retentionSeconds, estimatedBytesAtRetention]
        properties:
          aggregateType: {type: string, nullable: true, description: "Null for the internal types and those beyond 64."}
          estimatedBytes: *count
          estimatedBytesPerDay: &optional {type: integer, format: int64, nullable: true}
          retentionSeconds: *optional
          estimatedBytesAtRetention: *retained
    audit:
      type: object
      additionalProperties: false
      required: [bytes, estimatedBytesPerDay, retentionSeconds, estimatedBytesAtRetention]
      properties: {bytes: *count, estimatedBytesPerDay: *optional, retentionSeconds: *optional, estimatedBytesAtRetention: *retained}
    tables:
      type: array
      description: PostgreSQL's tables, each with its partitions and indexes, and the node's files. SQLite's write-ahead files are one item, which has no growth.
      items:
        type: object
        additionalProperties: false
        required: [name, file, kind, bytes, estimatedBytesPerDay]
        properties:
          name: {type: string}
          file: {type: boolean}
          kind: {type: string, enum: [history, audit, states, other]}
          bytes: *count
          estimatedBytesPerDay: *optional
    largest:
      type: array
      description: The largest of the aggregates that have been in memory since the node started.
      items:
        type: object
        additionalProperties: false
        required: [aggregateType, aggregateId, memoryBytes]
        properties: {aggregateType: *name, aggregateId: *name, memoryBytes: *count}
