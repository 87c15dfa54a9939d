/bans:
  get:
    operationId: listBans
    x-lane: worker
    tags: [operations]
    x-scope: admin
    x-aggregates: unrestricted
    summary: List active bans
    description: >-
      Returns the active bans that this region has received, ordered by subject. Lifted and expired bans are not listed.
    parameters:
      - {$ref: "#/components/parameters/Limit"}
      - {name: cursor, in: query, description: "The `next` value of the previous page.", schema: {$ref: "#/components/schemas/Name"}}
    responses:
      "200":
        description: A page of bans.
        content: {application/json: {schema: {$ref: "#/components/schemas/BanList"}}}
/subjects/{subject}/ban:
  parameters: [{$ref: "#/components/parameters/Subject"}]
  get:
    operationId: getBan
    x-lane: worker
    tags: [operations]
    x-scope: events:read
    x-aggregates: unrestricted
    summary: Get a subject's ban
    description: >-
      If `player:SUB` or `player:PLAYER_ID` has no ban of its own, this returns another ban that blocks the player.
      Without the scope `audit:read`, the reason is empty.
    responses:
      "200":
        description: The subject is banned. The body has the time and the reason of the ban.
        headers: {Preview-Tag: {$ref: "#/components/headers/PreviewTag"}}
        content: {application/json: {schema: {$ref: "#/components/schemas/Ban"}}}
    x-problems: [not_found]
  post:
    operationId: banSubject
    x-lane: worker
    tags: [operations]
    x-scope: admin
    x-aggregates: unrestricted
    summary: Ban a subject
    description: |
      As soon as a region receives the ban, it rejects every request that is authenticated as this subject with 403
      `banned`. The subject's earlier writes remain. A new ban replaces an existing ban of the same subject. A caller
      cannot ban its own subject. If all administrators are banned, create a token for a new subject. A region accepts
      at most 100,000 active bans.

      To ban a player, use the subject `player:SUB` or `player:PLAYER_ID`. A subject without the prefix blocks both
      a server with that subject and the player with that `sub` or id. These are separate bans, and each blocks the player.

      If one region bans a subject while another region concurrently lifts the ban, the later action takes effect in all
      regions. The other action is recorded in the conflict ledger.
    parameters:
      - {$ref: "#/components/parameters/IfMatchPreview"}
      - {name: If-None-Match, in: header, description: "With `*`, the request does not replace a different ban of the subject.", schema: {type: string}}
    requestBody:
      required: true
      content:
        application/json:
          schema: {$ref: "#/components/schemas/BanRequest"}
          example: {reason: "speed hack, case 4711", until: "2099-01-31T12:00:00Z"}
    responses:
      "200":
        description: The ban is active in this region and is being replicated to the other regions.
        content: {application/json: {schema: {$ref: "#/components/schemas/Ban"}}}
    x-problems: [precondition_failed, too_large, region_retired, draining]
  delete:
    operationId: unbanSubject
    x-lane: worker
    tags: [operations]
    x-scope: admin
    x-aggregates: unrestricted
    summary: Lift a ban
    description: Lifts the ban that a GET of this path returns. A ban without the prefix `player:` is lifted only under its own subject.
    parameters: [{$ref: "#/components/parameters/IfMatchPreview"}]
    requestBody:
      required: false
      content:
        application/json:
          schema: {$ref: "#/components/schemas/UnbanRequest"}
          example: {reason: "it was his brother"}
    responses:
      "204":
        description: The ban is lifted in this region, and the change is being replicated to the other regions.
    x-problems: [not_found, precondition_failed, region_retired, draining]

# The documents that it takes and gives.
BanReason: {type: string, minLength: 1, maxLength: 1024, description: "A human-readable reason of at most 1,024 bytes. It is recorded in the history."}
BanRequest:
  type: object
  additionalProperties: false
  required: [reason]
  properties:
    reason: {$ref: "#/components/schemas/BanReason"}
    until:
      type: string
      nullable: true
      description: >-
        The time (RFC 3339) at which the ban expires in all regions. It must be in the future. If absent or null, the
        ban lasts until it is lifted.
UnbanRequest:
  type: object
  additionalProperties: false
  properties:
    reason: {$ref: "#/components/schemas/BanReason"}
Ban:
  type: object
  additionalProperties: false
  required: [subject, reason, until, bannedBy, bannedAt, aggregateId]
  properties:
    subject: {type: string}
    reason: {type: string}
    until: {type: string, nullable: true, description: "The time at which the ban expires, or null if the ban lasts until it is lifted."}
    bannedBy: {type: string, description: "The subject that issued the ban."}
    bannedAt: {$ref: "#/components/schemas/Time"}
    aggregateId:
      allOf: [{$ref: "#/components/schemas/Name"}]
      description: >-
        The ID of the internal aggregate that stores the ban. `GET /events/gs.ban/{aggregateId}` returns the subject's
        complete ban history.
BanList:
  type: object
  additionalProperties: false
  required: [items, next]
  properties:
    items: {type: array, items: {$ref: "#/components/schemas/Ban"}}
    next: {type: string, nullable: true, description: "The `cursor` value for the next page, or null on the last page."}
