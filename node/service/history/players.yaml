/players/{player}/export:
  parameters:
    - &player {name: player, in: path, required: true, description: "The player id, or the `sub` claim of the player's token, percent-encoded.", schema: {type: string, minLength: 1, maxLength: 256}, example: ada}
  get:
    operationId: exportPlayer
    x-current-state: true
    tags: [operations]
    x-scope: admin
    x-aggregates: unrestricted
    summary: Export a player's data
    description: >-
      Returns the exports of the player's own aggregates and subject, and lists the shared aggregates. A page ends
      after 16 MiB or 1,000 parts, so most players need one request. Continue until `next` is null.
    parameters:
      - name: cursor
        in: query
        description: The `next` value of the previous page.
        schema: {type: string, pattern: "^[A-Za-z0-9_.:/-]*~[A-Za-z0-9_.:-]*$"}
    responses:
      "200":
        description: A page of the player's data.
        content: {application/json: {schema: {$ref: "#/components/schemas/PlayerExport"}}}
    x-problems: [not_found, index_not_ready, not_indexed, too_large]
/players/{player}/erase:
  parameters: [*player]
  get:
    operationId: getPlayerErasure
    x-current-state: true
    tags: [operations]
    x-scope: admin
    x-aggregates: unrestricted
    summary: Preview a player's erasure, or get its progress
    description: >-
      Lists the player's own and shared aggregates, and reports this region's progress. An aggregate belongs to a player
      if its id or its `read` rules name the player, and its access rules name nobody else. The rule `id` allows further
      readers. The lists of an erasure replicate, and are retained permanently.
    responses:
      "200":
        description: The player's aggregates and erasures. The tag covers the own aggregates that are `present`.
        headers: {Preview-Tag: {$ref: "#/components/headers/PreviewTag"}}
        content: {application/json: {schema: {$ref: "#/components/schemas/PlayerErasure"}}}
    x-problems: [not_found, index_not_ready, not_indexed, too_large]
  post:
    operationId: erasePlayer
    x-current-state: true
    tags: [operations]
    x-scope: admin
    x-aggregates: unrestricted
    summary: Erase a player in all regions
    description: >-
      Erases the player's own aggregates and subject, and changes no shared aggregate. Repeat the request if it fails.
      If the player has signed up again since an erasure with the same reason, the request is rejected. Give another
      reason to erase the new aggregates. The node also refuses while an index is being built, while the home of an
      aggregate that can change its owner is unreachable, and for a player whose lists exceed 900 KiB (about 20,000
      aggregates).
    parameters:
      - {$ref: "#/components/parameters/IfMatchPreview"}
      - {$ref: "#/components/parameters/Wait"}
    requestBody:
      required: true
      content:
        application/json:
          schema: {$ref: "#/components/schemas/EraseRequest"}
          example: {reason: "deletion request, ticket 4711"}
    responses:
      "200":
        description: The player is erased in this region, and the erasure is being replicated to the other regions.
        headers: {Preview-Tag: {$ref: "#/components/headers/PreviewTag"}}
        content: {application/json: {schema: {$ref: "#/components/schemas/PlayerErasure"}}}
    x-problems: [not_found, index_not_ready, not_indexed, too_large, precondition_failed, home_unreachable, region_retired, draining, starting, store_outcome_unknown]

PlayerExport:
  type: object
  additionalProperties: false
  required: [player, region, shared, gaps, parts, next]
  properties:
    player: &playerId {type: string, description: "The player id."}
    region: {$ref: "#/components/schemas/Region"}
    needsAllShards: &shards {type: boolean, description: "Present and true with shards. The response covers one shard, so send the request to each."}
    shared: &shared
      type: array
      description: The other aggregates that the player has written to, or whose id names the player.
      items:
        type: object
        additionalProperties: false
        required: [aggregateType, aggregateId]
        properties:
          aggregateType: {$ref: "#/components/schemas/Name"}
          aggregateId: {$ref: "#/components/schemas/Name"}
    gaps: &gaps {type: array, description: "Sentences that say what the response cannot cover, as after retention or a split.", items: {type: string}}
    parts:
      type: array
      description: >-
        The pages of each own aggregate's export, and then those of the subject's. Ignore their `next`. To protect other
        players, only the subject's pages have a player's name, `data`, `metadata`, timers and audit entries.
      items: {$ref: "#/components/schemas/PlayerExportPart"}
    next: {type: string, nullable: true, description: "The `cursor` value for the next page, or null on the last page."}
PlayerExportPart:
  oneOf: [{$ref: "#/components/schemas/StateExport"}, {$ref: "#/components/schemas/SubjectExport"}]
PlayerErasure:
  type: object
  additionalProperties: false
  required: [player, region, status, unsealedEvents, wasSplit, erasures, own, shared, gaps]
  properties:
    player: *playerId
    region: {$ref: "#/components/schemas/Region"}
    needsAllShards: *shards
    status: &status
      type: string
      enum: [present, running, retained, completed]
      description: >-
        `present` if this region has data that no erasure covers. Otherwise the progress, as for an aggregate. The
        player has the first of these values that an own aggregate or the subject has.
    unsealedEvents: {allOf: [{$ref: "#/components/schemas/Count"}], description: "The sum over the own aggregates. Unless it is 0, the erasure ends as `retained`."}
    wasSplit: {type: boolean, description: "If true, also send the erasure of each erased aggregate to every other shard."}
    erasures:
      type: array
      items:
        type: object
        additionalProperties: false
        required: [reason, erasedBy, erasedAt]
        properties:
          reason: {type: string}
          erasedBy: {type: string}
          erasedAt: {$ref: "#/components/schemas/Time"}
    own:
      type: array
      items:
        type: object
        additionalProperties: false
        required: [aggregateType, aggregateId, removal, blocksSignUp, status]
        properties:
          aggregateType: {$ref: "#/components/schemas/Name"}
          aggregateId: {$ref: "#/components/schemas/Name"}
          removal:
            type: string
            enum: [erase, delete]
            description: "`delete` for a volatile aggregate, and for an account that has only ever held the ids of own aggregates."
          blocksSignUp: {type: boolean, description: "True if the erased id is the player's, who can then never have this aggregate again."}
          status: *status
    shared: *shared
    gaps: *gaps
