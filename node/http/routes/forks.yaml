/forks:
  get:
    operationId: listForks
    tags: [cluster]
    x-scope: sync:read
    summary: Origins that have signed two histories
    description: |
      A region that was cloned, or put back and started where it could ask nobody, may have signed two different events
      under one number. Every region then stops taking that origin, and what builds on a branch that a region has not
      applied waits there, until an operator decides. The region itself goes on as a new origin.

      `branches` are named by the hash of their first batch after the point where the histories part, once two regions
      that hold different ones have found it (`located`); before, they are the two batches that prove the fork.
      `imports` are events that this region writes again after a decision.
    responses:
      "200":
        description: All of them, decided or not.
        content: {application/json: {schema: {$ref: "#/components/schemas/Forks"}}}
/forks/{forkOrigin}:
  parameters: [{$ref: "#/components/parameters/ForkOrigin"}]
  get:
    operationId: getFork
    tags: [cluster]
    x-scope: sync:read
    summary: One of them
    responses:
      "200":
        description: The fork.
        content: {application/json: {schema: {$ref: "#/components/schemas/Fork"}}}
    x-problems: [not_found]
/forks/{forkOrigin}/decide:
  parameters: [{$ref: "#/components/parameters/ForkOrigin"}]
  post:
    operationId: decideFork
    tags: [cluster]
    x-scope: admin
    summary: Keep one branch, and say what becomes of the others
    description: |
      The decision is an event in the log, and holds in every region. The branch that is kept goes on under the origin.
      Regions that have applied another one take it out of their logs, with every batch that depends on it, and write
      their own events among those again, as new events of a new origin, with the same actor, data, operations and
      Idempotency-Key: nothing that they acknowledged is lost, and nothing counts twice.

      `others: import`: the events of the branch that is not kept are written again, too, by the region `importer`, which
      must have applied it. Both branches are then kept, under two origins. `others: drop`: they are gone from the state
      (they stay on the disks that had them, as notes).

      Bounded counters: both branches may have spent the same rights. What is written again spends the rights of the region
      that writes it; what these do not suffice for is not written but shown under `imports.refused`, and tried again
      every ten seconds: give that region rights with `transfer`. No counter passes its bound.

      If two operators keep different branches at once, neither is kept: both are treated as `others`.
    requestBody:
      required: true
      content:
        application/json:
          schema: {$ref: "#/components/schemas/ForkChoice"}
          example: {others: drop, reason: "a test machine had a copy of the disk"}
    responses:
      "200":
        description: It is decided, and stored here.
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
        written: {allOf: [{$ref: "#/components/schemas/Count"}], description: Since the node started.}
        waiting: {allOf: [{$ref: "#/components/schemas/Count"}], description: "Includes refused events that are tried again, but not those that only an operator can repeat."}
        refused:
          type: array
          maxItems: 1000
          items:
            type: object
            additionalProperties: false
            required: [region, seq, detail]
            properties:
              region: {$ref: "#/components/schemas/Region"}
              seq: {$ref: "#/components/schemas/Count"}
              detail: {type: string, description: Why it cannot be written again now.}
              timestamp: {$ref: "#/components/schemas/Time"}
              eventType: {type: string}
              actor: {type: string}
              changes:
                type: array
                description: What it did. This and the three before it are for tokens with `events:read` of all aggregates.
                items:
                  type: object
                  additionalProperties: false
                  required: [aggregateType, aggregateId, ops]
                  properties:
                    aggregateType: {type: string}
                    aggregateId: {type: string}
                    ops: {type: array, items: {type: object}}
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
        `following` a decision is being carried out here; `decided` it is; `unfit` this region's history parts from the
        kept one elsewhere: start it anew with an empty store; `forked_again` the kept branch has forked further on:
        revoke the key.
    appliedSeq: {allOf: [{$ref: "#/components/schemas/Count"}], description: How far it is applied here.}
    located: {type: boolean, description: Whether it is known where the histories part.}
    pointSeq: {allOf: [{$ref: "#/components/schemas/Count"}], description: The last event that they have in common.}
    branches:
      type: array
      items:
        type: object
        additionalProperties: false
        required: [hash, firstSeq, lastSeq, here, eventsHere]
        properties:
          hash: {type: string, pattern: "^[0-9a-f]{64}$"}
          firstSeq: {allOf: [{$ref: "#/components/schemas/Count"}], description: Of the batch with this hash.}
          lastSeq: {allOf: [{$ref: "#/components/schemas/Count"}], description: Of the batch with this hash.}
          here: {type: boolean, description: Whether this region has applied it.}
          eventsHere: {allOf: [{$ref: "#/components/schemas/Count"}], description: "How many of its events this region has applied."}
          alone: {type: boolean, description: "It is not located, and no region has another branch: this one can be kept, with `others: drop`."}
          heldBy: {allOf: [{$ref: "#/components/schemas/Region"}], description: A region that is known to have applied it.}
    waiting:
      type: array
      description: Regions whose batches wait here for a branch that is not applied here.
      items:
        type: object
        additionalProperties: false
        required: [region, batches, bytes]
        properties:
          region: {$ref: "#/components/schemas/Region"}
          batches: {$ref: "#/components/schemas/Count"}
          bytes: {$ref: "#/components/schemas/Count"}
    agreed: {type: boolean, description: "False: operators have decided differently, and no branch is kept."}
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
          region: {allOf: [{$ref: "#/components/schemas/Region"}], description: Where it was decided.}
          decidedAt: {$ref: "#/components/schemas/Time"}
ForkChoice:
  type: object
  additionalProperties: false
  required: [others, reason]
  properties:
    keep: {type: string, pattern: "^[0-9a-f]{64}$", description: "`hash` of a branch; without it, the one with the lower hash."}
    others: {type: string, enum: [import, drop]}
    importer: {allOf: [{$ref: "#/components/schemas/Region"}], description: "Without it, a region that is known to have applied the other branch."}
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
