/cluster:
  get:
    operationId: getCluster
    x-lane: worker
    tags: [cluster]
    x-scope: sync:read
    x-aggregates: none
    summary: Get this node's replication status
    responses:
      "200":
        description: The status of this node and its view of its peers.
        content: {application/json: {schema: {$ref: "#/components/schemas/Cluster"}}}
/cluster/confirm-disk:
  post:
    operationId: confirmDisk
    x-lane: worker
    tags: [cluster]
    x-scope: admin
    x-aggregates: unrestricted
    summary: Confirm the disk is current
    description: |
      Use this request when `GET /health` reports `disk_unconfirmed`, which means that the node started after a reboot
      while another region was unreachable, or names it as the remedy of `catching_up`. The request confirms that the
      disk holds everything that this region wrote. The node then serves, and takes over the rights and homes of its
      previous incarnation without waiting for the unreachable regions. Repeat the request until `done` is true.

      Confirm only the disk on which the region last ran. If the disk is an older copy, rights can be spent twice.
    responses:
      "200":
        description: The confirmation was accepted.
        content: {application/json: {schema: {$ref: "#/components/schemas/DiskConfirmed"}}}
    x-problems: [not_found, region_retired, starting]
/cluster/drain:
  post:
    operationId: drainRegion
    tags: [cluster]
    x-scope: admin
    x-aggregates: unrestricted
    summary: Drain this region before a planned stop
    description: |
      The region stops accepting writes, and writes one event that lets the region `to` take over its homes, its rights
      of bounded counters, its grants and its share of new IDs when they are first needed. From then on, it rejects
      writes with `draining` and `GET /health/ready` fails. Reads and replication continue. The response arrives when
      every other region has that event and all earlier writes of this region. You can then stop the node.

      All members must be linked. The request is idempotent. The last writable region cannot be drained, and there is no
      read-only mode; to stop all play, block clients at the proxy. A drain remains safe even if the region crashes or
      is restored. After 20 seconds it fails with `not_yet_stored`; the drain then remains in effect, and repeating the
      request continues the wait.

      A restart of the node or `DELETE /cluster/drain` ends the drain. A takeover by a standby does not.
    requestBody:
      required: false
      content:
        application/json:
          schema: {$ref: "#/components/schemas/DrainRequest"}
          example: {to: us-east}
    responses:
      "200":
        description: The region is drained, and may be stopped.
        content: {application/json: {schema: {$ref: "#/components/schemas/Drain"}}}
    x-problems: [not_linked, last_region, drain_canceled, region_retired, not_yet_stored, starting]
  delete:
    operationId: endDrain
    tags: [cluster]
    x-scope: admin
    x-aggregates: unrestricted
    summary: Bring drained regions back
    description: |
      Any region accepts this request. A drain ends once all members are linked and the drained region has caught up.
      If all members are linked, the response waits for that, for at most 20 seconds. Otherwise the response lists the
      drain as `returning`, and the drain ends later without a further request.

      The returning region can use the homes and rights that no other region has taken over in the meantime.
    parameters:
      - name: region
        in: query
        description: The drained region to bring back. By default, all drains end.
        schema: {type: string}
    responses:
      "200":
        description: The drains have ended, or will end.
        content: {application/json: {schema: {$ref: "#/components/schemas/DrainsLeft"}}}
    x-problems: [region_retired, starting]
/cluster/unfence:
  post:
    operationId: unfenceRegion
    x-lane: worker
    tags: [cluster]
    x-scope: admin
    x-aggregates: unrestricted
    summary: Let this fenced region continue without its peers
    description: |
      A region with `GS_SUSPEND_AFTER` that reaches no peer is fenced: it rejects definitions (schemas, actions and
      subscriptions) and writes that need a home or rights. This request lifts the fence until a peer is reachable again
      or the node restarts.

      Send it only if the other regions are down. If they are running, they suspend this region, and every write that
      needs a home or rights and that this region acknowledges from now on is lost.
    responses:
      "200":
        description: The region is not fenced.
        content: {application/json: {schema: {$ref: "#/components/schemas/Unfenced"}}}
    x-problems: [suspension_refused]
/peers:
  get:
    operationId: getPeers
    x-lane: worker
    tags: [cluster]
    x-scope: sync:read
    x-aggregates: none
    summary: List the peer regions
    responses:
      "200":
        description: This node's view of its peers.
        content: {application/json: {schema: {$ref: "#/components/schemas/Peers"}}}
/peers/{region}/retire:
  parameters: [{$ref: "#/components/parameters/PeerRegion"}]
  post:
    operationId: retirePeer
    x-lane: worker
    tags: [cluster]
    x-scope: admin
    x-aggregates: unrestricted
    summary: Retire a region permanently
    description: |
      The retirement is replicated as an event in the log. Each region that applies the event stops counting the retired
      region as a cluster member. All regions end the retired region's history at the same event and accept none of its
      later writes. Its rights of bounded counters pass to `rightsTo`, or by default to the region that receives this
      request. A retirement cannot be undone: the region can rejoin only with a new key.

      Without `stopped`, the request fails with `not_linked` unless the region is drained.
    parameters: [{$ref: "#/components/parameters/Stopped"}]
    requestBody:
      required: false
      content:
        application/json:
          schema: {$ref: "#/components/schemas/Retire"}
          example: {rightsTo: us-east, reason: "the data centre is closed"}
    responses:
      "200":
        description: The region is retired.
        content: {application/json: {schema: {$ref: "#/components/schemas/Retired"}}}
    x-problems: [not_found, not_linked, region_retired, starting, store_outcome_unknown]
/peers/{region}/suspend:
  parameters: [{$ref: "#/components/parameters/PeerRegion"}]
  post:
    operationId: suspendPeer
    tags: [cluster]
    x-scope: admin
    x-aggregates: unrestricted
    summary: Suspend a failed region until it returns
    description: |
      The other regions vote, and then use the region's homes, rights, grants, timers and share of new IDs. The region
      returns by itself. Its unreplicated writes that needed a home or rights are then listed in `GET /forks`, and are
      not applied.

      The cluster must have three or more regions, and only the named one may have failed: no member reaches it, or it
      cannot write. The request waits 3.5 seconds before it reports the region as reachable, because the region may have
      just failed. If the region has set `GS_SUSPEND_AFTER`, the suspension waits until that period has passed.
      Otherwise nothing fences an unreachable region, so the request needs `stopped` unless the region is drained.

      The request is idempotent. After 20 seconds it fails with `not_yet_stored`; the proposal then stands, and
      repeating the request continues the wait.
    parameters:
      - $ref: "#/components/parameters/Stopped"
      - name: force
        in: query
        description: >-
          If `true`, this region votes although its earlier incarnation may have voted to suspend another region. If that
          suspension has happened, the named region cannot return with its store.
        schema: {type: string, enum: ["true", "false"]}
    responses:
      "200":
        description: The region is suspended.
        content: {application/json: {schema: {$ref: "#/components/schemas/Suspension"}}}
    x-problems: [not_found, suspension_refused, region_retired, not_yet_stored, starting]

# The documents that it takes and gives.
Cluster:
  type: object
  additionalProperties: false
  required: [region, origin, started, retired, membersAgreed, draining, drains, fenced, suspendAfterMs, suspension, location, vector, origins, closed, stable, counters, log, peers]
  properties:
    region: {$ref: "#/components/schemas/Region"}
    origin: {type: string, pattern: "^[0-9a-f]{32}$", description: "The ID of this node's current incarnation."}
    started: {type: boolean, description: "True if the node has finished starting and accepts writes."}
    retired: {type: boolean, description: "True if this region is permanently retired and therefore rejects writes."}
    membersAgreed:
      type: boolean
      description: >-
        True if every member has confirmed the current set of members, as far as this region knows. The regions agree at
        the start and after each change of the members, which includes a new incarnation. Until then, no region can
        create a home or spend undrawn grants. An unreachable region does not end an agreement.
    draining: {type: boolean, description: "True if this region is drained and therefore rejects writes."}
    drains: &drains
      type: array
      description: The regions that are drained, including this one.
      items: {$ref: "#/components/schemas/Drain"}
    fenced: {type: boolean, description: "True if this region is fenced and therefore rejects definitions and writes that need a home or rights."}
    suspendAfterMs:
      allOf: [{$ref: "#/components/schemas/Count"}]
      description: The value of `GS_SUSPEND_AFTER` that this region has declared to the others, or 0 if none is in effect.
    suspension:
      type: object
      nullable: true
      allOf: [{$ref: "#/components/schemas/Suspension"}]
      description: The suspension that is proposed or in effect, which may be that of this region.
    location: &location
      type: string
      nullable: true
      description: "The region's `GS_LOCATION` setting: latitude and longitude in degrees, followed by a place name."
      example: "53.3,-6.3 Dublin"
    vector: {$ref: "#/components/schemas/VectorClock"}
    origins:
      type: object
      description: >-
        Maps each region name in this response's vector clocks to its origin. When a region starts a new incarnation,
        nodes reassign its name to the new origin at different times. An origin always identifies the same incarnation.
      additionalProperties: {type: string, pattern: "^[0-9a-f]{32}$"}
    closed:
      type: array
      description: >-
        The origins of incarnations that have ended and whose events every region has received. Vector clocks no longer
        list them.
      items: {type: string, pattern: "^[0-9a-f]{32}$"}
    stable:
      allOf: [{$ref: "#/components/schemas/VectorClock"}]
      description: >-
        The events that every active region has applied, according to the log. No region can still receive one of these
        events for the first time.
    counters:
      type: object
      description: Counters that accumulate from the start of the process.
      additionalProperties: {$ref: "#/components/schemas/Count"}
    log:
      type: object
      description: >-
        Explains why old events and deleted aggregates are still retained. Data is not removed until every region has
        acknowledged it.
      additionalProperties: false
      required: [gone, acknowledged]
      properties:
        gone:
          allOf: [{$ref: "#/components/schemas/Count"}]
          description: >-
            The log position after which the log is complete. Retention (`GS_RETENTION`) may have removed earlier
            records.
        acknowledged:
          type: array
          description: >-
            The acknowledgments of each other cluster member, derived only from the log that this region has applied.
          items:
            type: object
            additionalProperties: false
            required: [region, heard, lacks, vector]
            properties:
              region: {$ref: "#/components/schemas/Region"}
              heard:
                type: boolean
                description: >-
                  False if this region has not received any event from that region yet. No log record is removed until
                  it has.
              lacks:
                allOf: [{$ref: "#/components/schemas/Count"}]
                description: The number of events that this region has stored and that region has not acknowledged.
              vector: {allOf: [{$ref: "#/components/schemas/VectorClock"}], description: "The events that the region has acknowledged."}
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
  required: [region, address, state, retired, suspended, reach, via, silentMs, addresses, version, notice, location, roundTripMs, lag, vector]
  properties:
    region: {$ref: "#/components/schemas/Region"}
    address:
      type: string
      description: >-
        The remote address of the connection to the peer. If there is no connection, this is the peer's advertised
        address, or empty if none is known.
    state:
      type: string
      enum: [alive, suspect, dead, left]
      description: |
        The state of the peer, according to this node's failure detector:

        - `alive`: a message from the peer arrived recently, directly or through another region.
        - `suspect`: the peer does not respond, either directly or to probes through other regions.
        - `dead`: the peer has been suspect for 2 to 8 seconds, or has never been reached. The timeout is longer while
          this node has signs that the fault is local. The peer becomes `alive` again as soon as a message from it
          arrives.
        - `left`: the peer shut down cleanly or was retired.
    retired: {type: boolean, description: "True if an operator has permanently retired the region."}
    suspended: {type: boolean, description: "True from the vote that suspends the region until it has returned."}
    reach:
      type: string
      enum: [direct, oneWay, indirect, none]
      description: |
        How this node reaches the peer:

        - `direct`: messages from the peer arrive over the direct connection.
        - `oneWay`: messages arrive over the direct connection, but the peer does not respond to this node's heartbeats.
        - `indirect`: the peer is alive, but only other regions can reach it.
        - `none`: the peer is unreachable or has left.
    via: {type: string, nullable: true, description: "The region that relayed the peer's last response, if `reach` is `indirect`."}
    silentMs: {type: integer, nullable: true, minimum: 0, description: "The time in milliseconds since this node last had evidence that the peer was alive."}
    addresses:
      type: array
      maxItems: 4
      description: The addresses that the peer advertises for connections (its `GS_ADVERTISE_ADDR` setting).
      items: {type: string}
    version:
      type: string
      nullable: true
      description: >-
        The software version that the peer reports. Null if the peer has not reported its version yet.
    notice:
      type: string
      nullable: true
      description: >-
        A sentence that describes an incompatibility between the peer's version and this node's version, or null if
        there is none.
    enforcesSchemas: {type: boolean, description: "Never present, because every peer enforces schemas."}
    location: *location
    roundTripMs: {type: number, nullable: true, minimum: 0}
    lag:
      type: object
      description: "The replication lag: the events that the peer has not acknowledged yet."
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
    done: {type: boolean, description: "True once the node has taken over the rights and homes."}
DrainRequest:
  type: object
  additionalProperties: false
  properties:
    to:
      allOf: [{$ref: "#/components/schemas/Region"}]
      description: >-
        The region that takes over. The default is the region with the shortest round trip that is not drained.
Drain:
  type: object
  additionalProperties: false
  required: [region, to, since, returning]
  properties:
    region: {$ref: "#/components/schemas/Region"}
    to:
      allOf: [{$ref: "#/components/schemas/Region"}]
      description: >-
        The region that may take over the homes and rights. If the region named in the request has been drained since,
        this is the region at the end of that chain.
    since: {type: string, format: date-time, description: "The time at which the drain began."}
    returning: {type: boolean, description: "True if the drain will end once all members are linked."}
DrainsLeft:
  type: object
  additionalProperties: false
  required: [drains]
  properties:
    drains: *drains
Suspension:
  type: object
  additionalProperties: false
  required: [region, state, heir, awaiting, since]
  properties:
    region: {$ref: "#/components/schemas/Region"}
    state:
      type: string
      enum: [voting, closing, suspended, returning]
      description: |
        - `voting`: the suspension is proposed, and is aborted if the region recovers.
        - `closing`: the other regions are agreeing on the region's last event.
        - `suspended`: the heir uses the region's homes and rights.
        - `returning`: the region has recovered, and is catching up.
    heir: {allOf: [{$ref: "#/components/schemas/Region"}], description: "The region that takes over the homes and rights."}
    awaiting: {type: string, nullable: true, description: "While `voting` or `closing`, a region whose vote is missing."}
    since: {type: string, format: date-time, description: "The time of the proposal."}
Unfenced:
  type: object
  additionalProperties: false
  required: [wasFenced]
  properties:
    wasFenced: {type: boolean, description: "False if there was no fence to lift."}
Retire:
  type: object
  additionalProperties: false
  properties:
    rightsTo:
      allOf: [{$ref: "#/components/schemas/Region"}]
      description: >-
        The region that inherits the retired region's rights of bounded counters. Defaults to the region that receives
        the request.
    reason: {type: string, minLength: 1, maxLength: 1024, description: "The reason for the retirement. It is recorded in the history."}
Retired:
  type: object
  additionalProperties: false
  required: [region, state, rightsTo]
  properties:
    region: {$ref: "#/components/schemas/Region"}
    state: {type: string, enum: [left]}
    rightsTo: {$ref: "#/components/schemas/Region"}
