/cluster:
  get:
    operationId: getCluster
    tags: [cluster]
    x-scope: sync:read
    summary: This node and its peers
    responses:
      "200":
        description: As this node sees it.
        content: {application/json: {schema: {$ref: "#/components/schemas/Cluster"}}}
/cluster/confirm-disk:
  post:
    operationId: confirmDisk
    tags: [cluster]
    x-scope: admin
    summary: Confirm that this region's disk holds all that the region wrote
    description: |
      For a region whose `/health` names `disk_unconfirmed`: it started after a reboot while another region was
      unreachable. It takes over the rights and homes of its earlier incarnation without waiting for that region. Confirm
      only the disk that the region last ran on: with an older copy, rights can be spent twice. Repeat the request until
      `done` is true.
    responses:
      "200":
        description: The confirmation is accepted.
        content: {application/json: {schema: {$ref: "#/components/schemas/DiskConfirmed"}}}
    x-problems: [not_found, region_too_old, region_retired, starting]
/peers:
  get:
    operationId: getPeers
    tags: [cluster]
    x-scope: sync:read
    summary: The other regions
    responses:
      "200":
        description: As this node sees them.
        content: {application/json: {schema: {$ref: "#/components/schemas/Peers"}}}
/peers/{region}/retire:
  parameters: [{$ref: "#/components/parameters/PeerRegion"}]
  post:
    operationId: retirePeer
    tags: [cluster]
    x-scope: admin
    summary: Retire a region for good
    description: |
      The decision is an event in the log: every region counts without the retired one once it has that, and closes what
      the retired region has written at one point, the same everywhere. What it writes afterwards is not taken. Its rights
      of bounded counters pass to `rightsTo`, or to the region that is asked. There is no way back but a new key.
    requestBody:
      required: false
      content:
        application/json:
          schema: {$ref: "#/components/schemas/Retire"}
          example: {rightsTo: us-east, reason: "the data centre is closed"}
    responses:
      "200":
        description: It is decided.
        content: {application/json: {schema: {$ref: "#/components/schemas/Retired"}}}
    x-problems: [not_found, region_retired, starting, store_outcome_unknown]

# The documents that it takes and gives.
Cluster:
  type: object
  additionalProperties: false
  required: [region, origin, started, retired, location, vector, origins, closed, stable, counters, log, peers]
  properties:
    region: {$ref: "#/components/schemas/Region"}
    origin: {type: string, pattern: "^[0-9a-f]{32}$", description: Names this life of the node's log.}
    started: {type: boolean, description: Writes are taken.}
    retired: {type: boolean, description: "This region has been retired for good: it takes no writes."}
    location: &location {type: string, nullable: true, description: "Its `GS_LOCATION`: latitude and longitude in degrees, and the place.", example: "53.3,-6.3 Dublin"}
    vector: {$ref: "#/components/schemas/VectorClock"}
    origins:
      type: object
      description: "What the names in this answer's vectors stand for. A name may pass to a region's next life here before it does elsewhere; an origin stays."
      additionalProperties: {type: string, pattern: "^[0-9a-f]{32}$"}
    closed: {type: array, description: "Lives that are over and that every region has whole: no vector lists them.", items: {type: string, pattern: "^[0-9a-f]{32}$"}}
    stable: {allOf: [{$ref: "#/components/schemas/VectorClock"}], description: "What every live region has applied, by the log: nobody can still meet it for the first time."}
    counters:
      type: object
      description: Since the process started.
      additionalProperties: {$ref: "#/components/schemas/Count"}
    log:
      type: object
      description: "Why old events and deleted aggregates are still remembered: what a region has not acknowledged stays."
      additionalProperties: false
      required: [gone, acknowledged]
      properties:
        gone: {allOf: [{$ref: "#/components/schemas/Count"}], description: "The log is whole after this record; before it, records may be gone (`GS_RETENTION`)."}
        acknowledged:
          type: array
          description: "Each other region that counts, by the applied log alone."
          items:
            type: object
            additionalProperties: false
            required: [region, heard, lacks, vector]
            properties:
              region: {$ref: "#/components/schemas/Region"}
              heard: {type: boolean, description: "False: nothing that it wrote has come here yet; until then no record is removed."}
              lacks: {allOf: [{$ref: "#/components/schemas/Count"}], description: "Events that this region has stored and that one has not acknowledged."}
              vector: {allOf: [{$ref: "#/components/schemas/VectorClock"}], description: What it has acknowledged.}
    peers: {type: array, items: {$ref: "#/components/schemas/Peer"}}
Peers:
  type: object
  additionalProperties: false
  required: [peers]
  properties:
    peers: {type: array, items: {$ref: "#/components/schemas/Peer"}}
Peer:
  type: object
  additionalProperties: false
  required: [region, address, state, retired, reach, via, silentMs, addresses, version, notice, location, roundTripMs, lag, vector]
  properties:
    region: {$ref: "#/components/schemas/Region"}
    address: {type: string, description: "Where its link comes from or goes to; without a link, where it says that it can be dialed, or empty."}
    state:
      type: string
      enum: [alive, suspect, dead, left]
      description: >-
        alive: it was heard lately, here or through another region. suspect: it is silent, and no region that was asked brings an answer of it.
        dead: a suspicion has lasted for 2 to 8 s (longer while this node doubts itself), or it was never met; it is alive again as soon as it speaks.
        left: it was stopped in good order, or retired.
    retired: {type: boolean, description: "For good, by an operator's decision."}
    reach:
      type: string
      enum: [direct, oneWay, indirect, none]
      description: >-
        direct: heard on its link. oneWay: heard on its link, but it answers none of our heartbeats. indirect: alive, but only other regions reach it.
    via: {type: string, nullable: true, description: "With indirect, the region that brought its last answer."}
    silentMs: {type: integer, nullable: true, minimum: 0, description: Since its last sign of life.}
    addresses: {type: array, maxItems: 4, description: "Where it says that it can be dialed (its GS_ADVERTISE_ADDR).", items: {type: string}}
    version: {type: string, nullable: true, description: "Of its program, as it has declared itself; null: before 0.2, or not heard yet."}
    notice: {type: string, nullable: true, description: "What stands between its version and this region's, in a sentence."}
    enforcesSchemas: {type: boolean, description: "Present, and `false`, for a region that is known to run a version before 0.2."}
    location: *location
    roundTripMs: {type: number, nullable: true, minimum: 0}
    lag:
      type: object
      description: What the peer has not acknowledged yet.
      additionalProperties: false
      required: [events, bytes, seconds]
      properties:
        events: {$ref: "#/components/schemas/Count"}
        bytes: {$ref: "#/components/schemas/Count"}
        seconds: {type: number, minimum: 0}
    vector: {$ref: "#/components/schemas/VectorClock"}
DiskConfirmed:
  type: object
  additionalProperties: false
  required: [done]
  properties:
    done: {type: boolean, description: The rights and homes have been taken over.}
Retire:
  type: object
  additionalProperties: false
  properties:
    rightsTo: {allOf: [{$ref: "#/components/schemas/Region"}], description: "Who gets its rights of bounded counters; the region that is asked, if this is not given."}
    reason: {type: string, minLength: 1, maxLength: 1024, description: Kept in the history.}
Retired:
  type: object
  additionalProperties: false
  required: [region, state, rightsTo]
  properties:
    region: {$ref: "#/components/schemas/Region"}
    state: {type: string, enum: [left]}
    rightsTo: {$ref: "#/components/schemas/Region"}
