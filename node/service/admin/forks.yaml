/forks:
  get:
    operationId: listForks
    x-lane: worker
    tags: [cluster]
    x-scope: sync:read
    x-aggregates: filtered
    x-filter: ["/imports/refused/*"]
    summary: List forks
    description: |
      A *fork* exists when one origin has signed two different events with the same sequence number, so that its history
      has two *branches*. This can happen if a region is cloned, or is restored from a backup and started while it
      cannot reach its peers. Every region then stops accepting events from that origin. Events that depend on a branch
      that a region has not applied wait in that region until an operator resolves the fork. The forked region continues
      under a new origin.

      A fork is `located` once two regions with different branches have found the point where the histories diverge.
      From then on, each entry of `branches` is identified by the hash of its first log batch after that point. Until
      then, `branches` lists the two log batches that prove the fork.

      `imports` reports the events that this region writes again after a fork is resolved, a lost disk is found, or
      the region returns from a suspension. `imports.refused` lists those that it has not applied, 1,000 at a time.
      A search by actor or aggregate requires the `events:read` scope for all aggregates, and omits erased events.
    parameters:
      - {name: offset, in: query, description: "The number of entries of `imports.refused` to skip.", schema: {type: integer, minimum: 0}}
      - {name: allRegions, in: query, description: "Also lists the writes that other regions have lost in suspensions.", schema: {type: boolean, default: false}}
      - {name: idempotencyKey, in: query, description: "Lists only the events of the request with this `Idempotency-Key`.", schema: {type: string}}
      - {name: actor, in: query, description: "Lists only this subject's events. An empty value does not filter. A player's subject, `player:SUB` or `player:PLAYER_ID`, includes the calls that servers made for that player. With `idempotencyKey`, it is the subject that sent the key, and defaults to the token's subject.", schema: {type: string}}
      - {name: aggregateType, in: query, description: "Lists only the events that change an aggregate of this type.", schema: {type: string}}
      - {name: aggregateId, in: query, description: "Lists only the events that change an aggregate with this id.", schema: {type: string}}
    responses:
      "200":
        description: All forks, both resolved and unresolved.
        content: {application/json: {schema: {$ref: "#/components/schemas/Forks"}}}
/forks/{forkOrigin}:
  parameters: [{$ref: "#/components/parameters/ForkOrigin"}]
  get:
    operationId: getFork
    x-lane: worker
    tags: [cluster]
    x-scope: sync:read
    x-aggregates: none
    summary: Get a fork
    responses:
      "200":
        description: The requested fork.
        content: {application/json: {schema: {$ref: "#/components/schemas/Fork"}}}
    x-problems: [not_found]
/forks/{forkOrigin}/refused:
  parameters: [{$ref: "#/components/parameters/ForkOrigin"}]
  delete:
    operationId: dismissLostWrites
    x-lane: worker
    tags: [cluster]
    x-scope: admin
    x-aggregates: unrestricted
    summary: Dismiss lost writes
    description: |
      Removes events from this region's `imports.refused` without applying them. `forkOrigin` is the part of their
      `eventId` before the hyphen. Events that are retried automatically remain, and so do those in a retired region's log.
      Writes that a suspension has lost are dismissed in all regions, by any region that lists them.
    parameters: [{name: through, in: query, description: "The `seq` of the last event to dismiss. By default, all are dismissed.", schema: {type: integer, minimum: 1, default: 9007199254740991}}]
    responses: {"204": {description: The events are no longer listed.}}
/forks/{forkOrigin}/decide:
  parameters: [{$ref: "#/components/parameters/ForkOrigin"}]
  post:
    operationId: decideFork
    x-lane: worker
    tags: [cluster]
    x-scope: admin
    x-aggregates: unrestricted
    summary: Resolve a fork
    description: |
      The decision is replicated as an event in the log and applies in every region. The chosen branch continues under
      the forked origin. A region that has applied another branch removes that branch from its log, together with every
      log batch that depends on it. The region then writes its own removed events again under a new origin, with the
      same actor, data, operations and `Idempotency-Key`. As a result, no write that the region acknowledged is lost or
      applied twice.

      `others` determines what happens to the events of the branch that is not chosen:

      - `import`: the region `importer`, which must have applied that branch, writes its events again. The events of
        both branches are then preserved, under two origins.
      - `drop`: the events are removed from the state. Regions that had stored them retain a copy on disk, outside the
        log.

      The import has these effects and limits:

      - Imported events get new ids, versions and timestamps.
      - Imported list insertions go to the end of the list. List deletions are only reported, not imported.
      - Events of aggregate types that have ever used homes (owner regions) are not imported. `GET /forks` lists them.
      - Events that were lost with a disk are not imported.

      A client may have read events that were written after the fork began. If that client continues from its feed
      cursor or causal token after the decision, it may miss events.

      Both branches may have spent the same rights of a bounded counter. An event that is written again therefore spends
      rights of the region that writes it, so no counter falls below its bound. If that region has too few rights, the
      event is listed in `imports.refused` and retried every ten seconds. Use the `transfer` operation to give the
      region more rights.

      If two operators concurrently choose different branches, neither branch is chosen, and `others` applies to both.

      An imported event keeps its `Idempotency-Key`. If a client retries the write before the event is imported, it
      receives 503 `store_outcome_unknown`.

      One of the branches may no longer exist in any region. If `globalstate forks` reports this while all regions are
      connected, decide with `--keep HASH --others drop`, where `HASH` identifies the remaining branch. Send the
      decision to a region that has applied that branch. If a node with the dropped branch appears later, restart it
      with an empty store.

      A fork cannot be decided if no log retains the conflicting events, or if a branch forks again after the decision.
      Revoke the forked region's key instead.
    requestBody:
      required: true
      content:
        application/json:
          schema: {$ref: "#/components/schemas/ForkChoice"}
          example: {others: drop, reason: "a test machine had a copy of the disk"}
    responses:
      "200":
        description: The decision is stored in this region.
        content: {application/json: {schema: {$ref: "#/components/schemas/ForkDecided"}}}
    x-problems: [not_found, not_located, already_decided]

# The documents that it takes and gives.
Forks:
  type: object
  additionalProperties: false
  required: [items, imports]
  properties:
    items: {type: array, items: {$ref: "#/components/schemas/Fork"}}
    imports:
      type: object
      additionalProperties: false
      required: [written, waiting, refused]
      properties:
        written: {allOf: [{$ref: "#/components/schemas/Count"}], description: "The number of events that this region has written again since the node started."}
        waiting:
          allOf: [{$ref: "#/components/schemas/Count"}]
          description: >-
            The number of events that remain to be written again. It includes rejected events that are retried
            automatically, but not those that only an operator can repeat.
        refusedCount: {allOf: [{$ref: "#/components/schemas/Count"}], description: "The number of entries on all pages of `refused`."}
        refused:
          description: The events that cannot be written again at present. Empty for a token with aggregate patterns.
          type: array
          maxItems: 1000
          items:
            type: object
            additionalProperties: false
            required: [region, seq, detail]
            properties:
              region: {$ref: "#/components/schemas/Region"}
              seq: {$ref: "#/components/schemas/Count"}
              eventId: {type: string, description: "The id that the response to the write had."}
              retried: {type: boolean, description: "True if a retry with the same `Idempotency-Key` has been processed since, so the write needs no repetition."}
              pending: {type: boolean, description: "Present and true if the node keeps trying to write the event, so it must not be repeated by hand."}
              copy: {type: boolean, description: "Present and true if the entry is listed only with `allRegions`, because it was copied from another region."}
              detail: {type: string, description: "The reason why the event cannot be written again at present."}
              timestamp: {$ref: "#/components/schemas/Time"}
              eventType: {type: string}
              actor: {type: string}
              repeatKey: {type: string, description: "Present with the event's data if the write had an `Idempotency-Key`. A token with the `admin` scope can send it as that header to repeat the write. The repetition and any retry by the original client are then applied only once."}
              data: {$ref: "#/components/schemas/Free"}
              metadata: {$ref: "#/components/schemas/Free"}
              dataErased: {type: boolean, description: "True if the event's `data` and `metadata` have been erased."}
              changes:
                type: array
                description: >-
                  The changes that the event made. `changes`, `timestamp`, `eventType`, `actor`, `data` and `metadata`
                  are returned only if the token has the `events:read` scope for all aggregates. A retired region omits
                  the last two, which its history has.
                items:
                  type: object
                  additionalProperties: false
                  required: [aggregateType, aggregateId, ops]
                  properties:
                    aggregateType: {type: string}
                    aggregateId: {type: string}
                    once: {type: string}
                    ops: {type: array, items: {type: object}}
                    timers: {$ref: "#/components/schemas/TimerChanges"}
Fork:
  type: object
  additionalProperties: false
  required: [origin, region, state, appliedSeq, located, branches, waiting]
  properties:
    origin: {type: string, pattern: "^[0-9a-f]{32}$"}
    region: {$ref: "#/components/schemas/Region"}
    state:
      type: string
      enum: [undecided, following, decided, unfit, forked_again]
      description: |
        The state of the fork in this region:

        - `undecided`: no operator has chosen a branch yet.
        - `following`: this region is applying the decision.
        - `decided`: this region has applied the decision.
        - `unfit`: this region's history diverges from the chosen branch at a different point. Restart the region with
          an empty database.
        - `forked_again`: the chosen branch has forked again at a later event. Revoke the key of the forked region.
    appliedSeq:
      allOf: [{$ref: "#/components/schemas/Count"}]
      description: The sequence number of the last event of this origin that this region has applied.
    located: {type: boolean, description: "True if the point where the histories diverge has been found."}
    pointSeq: {allOf: [{$ref: "#/components/schemas/Count"}], description: "The sequence number of the last event that the branches have in common."}
    branches:
      type: array
      items:
        type: object
        additionalProperties: false
        required: [hash, firstSeq, lastSeq, here, eventsHere]
        properties:
          hash: {type: string, pattern: "^[0-9a-f]{64}$"}
          firstSeq: {allOf: [{$ref: "#/components/schemas/Count"}], description: "The first sequence number in the log batch that `hash` identifies."}
          lastSeq: {allOf: [{$ref: "#/components/schemas/Count"}], description: "The last sequence number in the log batch that `hash` identifies."}
          here: {type: boolean, description: "True if this region has applied the branch."}
          eventsHere: {allOf: [{$ref: "#/components/schemas/Count"}], description: "The number of events of the branch that this region has applied."}
          alone:
            type: boolean
            description: >-
              Present and true if the fork is not located and no region has a different branch. This branch can then be
              chosen with `others: drop`.
          heldBy: {allOf: [{$ref: "#/components/schemas/Region"}], description: "A region that is known to have applied the branch."}
    waiting:
      type: array
      description: >-
        The regions whose log batches are waiting in this region because they depend on a branch that this region has
        not applied.
      items:
        type: object
        additionalProperties: false
        required: [region, batches, bytes]
        properties:
          region: {$ref: "#/components/schemas/Region"}
          batches: {$ref: "#/components/schemas/Count"}
          bytes: {$ref: "#/components/schemas/Count"}
    agreed: {type: boolean, description: "False if operators made conflicting decisions, in which case no branch is chosen."}
    decisions:
      type: array
      maxItems: 4
      items:
        type: object
        additionalProperties: false
        required: [pointSeq, keep, others, region, decidedAt]
        properties:
          pointSeq: {$ref: "#/components/schemas/Count"}
          keep: {type: string, pattern: "^[0-9a-f]{64}$"}
          others: {type: string, enum: [import, drop]}
          importer: {$ref: "#/components/schemas/Region"}
          region: {allOf: [{$ref: "#/components/schemas/Region"}], description: "The region in which the decision was made."}
          decidedAt: {$ref: "#/components/schemas/Time"}
ForkChoice:
  type: object
  additionalProperties: false
  required: [others, reason]
  properties:
    keep: {type: string, pattern: "^[0-9a-f]{64}$", description: "The `hash` of the branch to choose. Defaults to the branch with the lower hash."}
    others: {type: string, enum: [import, drop]}
    importer:
      allOf: [{$ref: "#/components/schemas/Region"}]
      description: >-
        The region that writes the events of the other branch again. Defaults to a region that is known to have applied
        that branch.
    reason: {type: string, minLength: 1, maxLength: 1024}
ForkDecided:
  type: object
  additionalProperties: false
  required: [origin, pointSeq, keep, others]
  properties:
    origin: {type: string, pattern: "^[0-9a-f]{32}$"}
    pointSeq: {$ref: "#/components/schemas/Count"}
    keep: {type: string, pattern: "^[0-9a-f]{64}$"}
    others: {type: string, enum: [import, drop]}
    importer: {$ref: "#/components/schemas/Region"}
