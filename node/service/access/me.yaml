/me:
  get:
    operationId: getMe
    tags: [operations]
    x-scope: any
    x-aggregates: none
    x-players: []
    summary: Get the token's subject, and its player ID or permissions
    description: >-
      A game server can send a player's token to verify it. Every shard returns the same identity, so the request does
      not need to name a shard. A region that is catching up rejects player tokens with 503.
    responses:
      "200":
        description: The token is valid, and its subject is not banned.
        content: {application/json: {schema: {$ref: "#/components/schemas/Me"}}}
    x-problems: [starting]

Me:
  type: object
  additionalProperties: false
  required: [subject]
  properties:
    subject: {type: string, description: "The subject in events and the audit log. For a player, it is `player:` followed by the `sub` claim."}
    playerId:
      type: string
      pattern: "^pl_[0-9a-f]{32}$"
      description: >-
        Only for a player token: `pl_` followed by the first 32 hexadecimal digits of the SHA-256 of the `sub` claim.
    scopes:
      type: array
      items: {type: string}
      description: The scopes that the node grants, including those that `admin` implies. Absent for a player token.
    aggregates:
      type: array
      items: {type: string}
      description: The token's aggregate patterns. Absent if they do not restrict it.
