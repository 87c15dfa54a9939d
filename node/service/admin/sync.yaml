/cluster/digest:
  get:
    operationId: getClusterDigest
    x-lane: worker
    tags: [cluster]
    x-scope: sync:read
    x-aggregates: none
    summary: Get the state digest
    description: >-
      Returns the root hash of this node's digest tree (a Merkle tree over all aggregates) for the vector clock that is
      stored on disk. Regions with equal vector clocks have equal root hashes. `statement` is signed with the region's
      key and can be verified later with the trust file.
    responses:
      "200":
        description: The root hash and the vector clock for which it was computed.
        content: {application/json: {schema: {$ref: "#/components/schemas/Digest"}}}
/sync:
  get:
    operationId: listSyncs
    x-lane: worker
    tags: [cluster]
    x-scope: sync:read
    x-aggregates: filtered
    x-filter: ["/items/*/aggregateTypes/*", "/items/*/peers/*/differences/*"]
    summary: List sync jobs
    responses:
      "200":
        description: The running and most recent sync jobs, newest first. At most 64 jobs are listed.
        content: {application/json: {schema: {$ref: "#/components/schemas/SyncList"}}}
  post:
    operationId: postSync
    x-lane: worker
    tags: [cluster]
    x-scope: sync:write
    x-aggregates: named
    x-filter: ["/aggregateTypes/*", "/peers/*/differences/*"]
    summary: Start a sync job
    description: |
      A sync job runs anti-entropy between this region and other regions. `mode` selects what the job does:

      - `delta` exchanges missing events with each region immediately and then compares digests.
      - `verify` compares the digest trees of both regions for the events that both have. It reports each aggregate and
        field that differs, and which region's state does not match its own history. Each region then rebuilds its
        incorrect aggregates from its own signed log, and the job compares again. A repair never copies state from
        another region. If many events are missing, the job exchanges them first. This mode is the default.
      - `full` runs `verify`, and also replaces damaged records of this region's log with copies from other regions.

      If a job with the same mode and scope is already running, the request returns that job. With `dryRun`, the job
      changes nothing and estimates the required work in `plan`.

      A token with aggregate patterns can start a `full` job only for `aggregateTypes` that it covers completely.
    requestBody:
      required: false
      content:
        application/json:
          schema: {$ref: "#/components/schemas/NewSync"}
          examples:
            delta: {summary: "Exchange events with all regions", value: {mode: delta}}
            verify: {summary: "Verify that player aggregates have converged", value: {mode: verify, aggregateTypes: [player]}}
            plan: {summary: "Estimate the cost of a full sync", value: {mode: full, dryRun: true}}
    responses:
      "202":
        description: The sync job was accepted and runs in the background.
        headers:
          Location: {description: "The path at which to poll the sync job.", required: true, schema: {type: string, pattern: "^/sync/[0-9a-f]{16}$"}}
        content: {application/json: {schema: {$ref: "#/components/schemas/Sync"}}}
/sync/{syncId}:
  parameters:
    - name: syncId
      in: path
      required: true
      description: The ID of the sync job, as returned by `POST /sync`.
      schema: {type: string}
      example: 00000000000000aa
  get:
    operationId: getSync
    x-lane: worker-without-query
    tags: [cluster]
    x-scope: sync:read
    x-aggregates: filtered
    x-filter: ["/aggregateTypes/*", "/peers/*/differences/*"]
    summary: Get a sync job
    parameters:
      - name: watch
        in: query
        description: >-
          With any value other than `false`, the response is a stream of server-sent events. The node sends a `progress`
          event with the job whenever the job changes, and a `done` event with its final status. If the token expires or
          is revoked, the stream closes with an `end` event that has the code `unauthorized`. If the token's subject is
          banned, the code is `banned`.
        schema: {type: string}
    responses:
      "200":
        description: >-
          The progress of the sync job and its results so far. With `watch`, a stream of updates until the job ends.
        content:
          application/json: {schema: {$ref: "#/components/schemas/Sync"}}
          text/event-stream: {schema: {type: string}}
    x-problems: [not_found]
  delete:
    operationId: deleteSync
    x-lane: worker
    tags: [cluster]
    x-scope: sync:write
    x-aggregates: unrestricted
    summary: Cancel a sync job
    description: The request has no effect on a job that has already ended.
    responses:
      "200":
        description: The current status of the sync job.
        content: {application/json: {schema: {$ref: "#/components/schemas/Sync"}}}
    x-problems: [not_found]

# The documents that it takes and gives.
Root:
  {type: string, pattern: "^[0-9a-f]{64}$", description: "The root hash of a digest tree, in hexadecimal."}
Digest:
  type: object
  additionalProperties: false
  required: [region, vector, root, aggregates, statement]
  properties:
    region: {$ref: "#/components/schemas/Region"}
    vector: {$ref: "#/components/schemas/VectorClock"}
    root: {$ref: "#/components/schemas/Root"}
    aggregates: {$ref: "#/components/schemas/Count"}
    statement: {$ref: "#/components/schemas/DigestStatement"}
DigestStatement:
  type: object
  description: >-
    A region's signed statement that its state had this root hash after it had applied exactly the events up to `heads`.
  additionalProperties: false
  required: [cluster, key, root, aggregates, heads, signature]
  properties:
    cluster: {type: string, pattern: "^[0-9a-f]{32}$", description: "The ID of the cluster."}
    key: {type: string, pattern: "^[A-Za-z0-9+/]{43}=$", description: "The public key of the signing region, as listed in the trust file."}
    root: {$ref: "#/components/schemas/Root"}
    aggregates: {$ref: "#/components/schemas/Count"}
    heads:
      type: array
      items:
        type: object
        additionalProperties: false
        required: [origin, seq, hash]
        properties:
          origin: {type: string, pattern: "^[0-9a-f]{32}$"}
          seq: {$ref: "#/components/schemas/Count"}
          hash: {type: string, pattern: "^[0-9a-f]{64}$", description: "The hash of the log batch that ends at `seq`."}
    signature: {type: string, pattern: "^[0-9a-f]{128}$", description: "The Ed25519 signature. `gossip/FORMAT.md` specifies the signed bytes."}
NewSync:
  type: object
  additionalProperties: false
  properties:
    mode: {type: string, enum: [delta, verify, full], default: verify}
    regions: {type: array, minItems: 1, maxItems: 256, description: "The regions to sync with. Defaults to all other regions.", items: {type: string}}
    aggregateTypes:
      type: array
      minItems: 1
      maxItems: 32
      description: Limits a `verify` or `full` job to these aggregate types.
      items: {$ref: "#/components/schemas/Name"}
    dryRun: {type: boolean, default: false}
    rateBytesPerSecond:
      type: integer
      format: int64
      minimum: 0
      default: 0
      description: >-
        The bandwidth limit for fetching events, in bytes per second before compression. A burst of up to 4 MB is
        allowed before the limit takes effect. 0 means no limit.
SyncStatus:
  {type: string, enum: [queued, running, completed, failed, cancelled]}
SyncList:
  type: object
  additionalProperties: false
  required: [items]
  properties:
    items: {type: array, items: {$ref: "#/components/schemas/Sync"}}
Sync:
  type: object
  additionalProperties: false
  required: [syncId, mode, status, startedAt, finishedAt, dryRun, scheduled, resumed, rateBytesPerSecond, regions, aggregateTypes, progress, converged, log, error, peers]
  properties:
    syncId: {type: string, pattern: "^[0-9a-f]{16}$"}
    mode:
      type: string
      enum: [delta, verify, full, bootstrap, history]
      description: |
        The mode of the job. `delta`, `verify` and `full` are described under `POST /sync`. A node starts the other two
        modes automatically:

        - `bootstrap`: an empty node loads a snapshot from a peer and then the log after the snapshot.
        - `history`: after a bootstrap, the node fetches every log batch before the snapshot once and verifies that the
          batches lead to the snapshot. It does not store them.
    status: {$ref: "#/components/schemas/SyncStatus"}
    startedAt: {$ref: "#/components/schemas/Time"}
    finishedAt: {type: string, nullable: true, description: "The time at which the job ended, or null while it is running."}
    dryRun: {type: boolean}
    scheduled: {type: boolean, description: "True if the node started the job on its schedule (`GS_VERIFY_INTERVAL`)."}
    resumed: {allOf: [{$ref: "#/components/schemas/Count"}], description: "The number of times that the job was resumed after a restart of the node."}
    rateBytesPerSecond: {$ref: "#/components/schemas/Count"}
    regions: {type: array, items: {$ref: "#/components/schemas/Region"}}
    aggregateTypes:
      type: array
      description: The aggregate types that the job covers. Empty if it covers all types. Types of which the token covers no aggregate are omitted.
      items: {$ref: "#/components/schemas/Name"}
    progress:
      type: object
      additionalProperties: false
      required: [percent, etaSeconds]
      properties:
        percent: {type: integer, minimum: 0, maximum: 100, description: "The progress of the job. The value never decreases."}
        etaSeconds: {type: number, nullable: true, minimum: 0}
    converged:
      type: boolean
      description: >-
        True if this region and each region of the job have exchanged all events that they had when the job started, and
        their states are equal.
    log:
      type: object
      nullable: true
      additionalProperties: false
      description: >-
        The result of the log scan of a `full` job. `healed` is the number of damaged records that were repaired.
        `damaged` is the number of records that are still damaged, which makes the job fail. Null until this region's
        whole log has been read, in other modes, and if the log cannot be scanned.
      required: [healed, damaged]
      properties:
        healed: {$ref: "#/components/schemas/Count"}
        damaged: {$ref: "#/components/schemas/Count"}
    error: {type: string, nullable: true, description: "Why the job has failed. If several regions have failed, it names the first."}
    peers: {type: array, items: {$ref: "#/components/schemas/SyncPeer"}}
SyncPeer:
  type: object
  additionalProperties: false
  required: [region, status, stage, percent, etaSeconds, rangesCompared, aggregatesDiffering, aggregatesRepaired, localDigest, remoteDigest, vector, statement, differences, eventsSent, eventsReceived, bytesSent, bytesReceived, bytesPerSecond, converged, error]
  properties:
    region: {$ref: "#/components/schemas/Region"}
    status: {$ref: "#/components/schemas/SyncStatus"}
    stage: {type: string, enum: [linking, asking for a snapshot, fetching states, fetching what a start needs, waiting for a second region's word, installing, exchanging events, comparing roots, descending, examining, repairing here, repairing there, checking again, waiting for events, verifying the log behind the snapshot, done]}
    percent: {type: integer, minimum: 0, maximum: 100}
    etaSeconds: {type: number, nullable: true, minimum: 0}
    rangesCompared: {allOf: [{$ref: "#/components/schemas/Count"}], description: "The number of digest tree nodes that were compared."}
    aggregatesDiffering: {$ref: "#/components/schemas/Count"}
    aggregatesRepaired: {$ref: "#/components/schemas/Count"}
    localDigest: {type: string, nullable: true, pattern: "^[0-9a-f]{64}$"}
    remoteDigest: {type: string, nullable: true, pattern: "^[0-9a-f]{64}$"}
    vector: {allOf: [{$ref: "#/components/schemas/VectorClock"}], description: "The vector clock for which both digests were computed."}
    statement:
      type: object
      nullable: true
      allOf: [{$ref: "#/components/schemas/DigestStatement"}]
      description: The peer's signed statement for `remoteDigest`.
    differences: {type: array, description: "The aggregates that differ, at most 100.", items: {$ref: "#/components/schemas/SyncDifference"}}
    eventsSent: {$ref: "#/components/schemas/Count"}
    eventsReceived: {$ref: "#/components/schemas/Count"}
    bytesSent:
      allOf: [{$ref: "#/components/schemas/Count"}]
      description: All bytes sent over the connection to the peer during the job, measured before encryption.
    bytesReceived: {$ref: "#/components/schemas/Count"}
    bytesPerSecond: {$ref: "#/components/schemas/Count"}
    lacking:
      type: object
      description: >-
        The number of events that are still missing, of those that the other side had when the comparison started.
        `here` counts the events missing in this region, and `there` counts those missing in the peer.
      additionalProperties: false
      required: [here, there]
      properties:
        here: {$ref: "#/components/schemas/Count"}
        there: {$ref: "#/components/schemas/Count"}
    converged:
      type: boolean
      description: >-
        True if the states are equal at `vector` and each side has all events that the other side had when the job
        started.
    error: {type: string, nullable: true}
    plan:
      type: object
      description: The estimated work. Present only for a dry run.
      additionalProperties: false
      required: [method, eventsToReceive, eventsToSend, bytes]
      properties:
        method:
          type: string
          enum: [none, log, tree, snapshot]
          description: >-
            The method that the job would use. `none` means that there is nothing to transfer, `log` transfers the
            missing events, `tree` compares digests first, and `snapshot` transfers the state to an empty region.
        eventsToReceive: {$ref: "#/components/schemas/Count"}
        eventsToSend: {$ref: "#/components/schemas/Count"}
        bytes:
          allOf: [{$ref: "#/components/schemas/Count"}]
          description: >-
            The estimated number of bytes to transfer. For the method `tree`, the estimate assumes that no aggregates
            differ.
SyncDifference:
  type: object
  additionalProperties: false
  required: [aggregateType, aggregateId, fault, repaired, fields]
  properties:
    aggregateType: {$ref: "#/components/schemas/Name"}
    aggregateId: {$ref: "#/components/schemas/Name"}
    fault:
      type: string
      enum: [local, remote, both, log]
      description: >-
        The side whose state does not match its own history: `local`, `remote` or `both`. `log` means that this region's
        log could not be read.
    repaired: {type: boolean}
    fields:
      type: array
      items:
        type: object
        additionalProperties: false
        required: [path, local, remote]
        properties:
          path: {type: string, description: "The JSON Pointer of the field that differs. Empty if the values are equal but their histories differ."}
          local: {description: "The value in this region. Null if the value is missing or too long to include."}
          remote: {description: "The value in the peer region. Null if the value is missing or too long to include."}
