openapi: 3.0.3
info:
  title: Global State
  version: "1.0"
  license: {name: Part of Global State, url: "https://spdx.org/licenses/"}
  description: |
    Global State replicates game state, such as players, guilds and worlds, between regions. Each region runs one node,
    which holds a full replica. A game server sends its requests to the node of its own region. By default, the node
    responds to a write as soon as the write is durable in that region, and replicates it asynchronously. Fields are
    conflict-free replicated data types (CRDTs), so concurrent writes in different regions merge to the same result.

    **Terms.**

    - An *aggregate* is an entity or document, addressed by a type and an ID, such as `player/ada`.
    - An *event* is one accepted write. It contains *operations* (`ops`), each of which usually changes one field.
    - A *subject* is the client identity in a token (the `sub` claim, or `player:SUB` for a player). An event records
      it as its `actor`.
    - A *bounded counter* never falls below its lower bound. A region's *rights* are its escrow share of the counter:
      the amount that the region can subtract without contacting another region.
    - A *grant* is a one-time increment of a counter, identified by a name (`once`).
    - A *home* is the owner region of an aggregate. Only types whose schema has `"writes":"home"` have homes.
    - A *volatile* aggregate is ephemeral: it exists only in memory and has no history.
    - The *conflict ledger* is a region's record of concurrent writes to the same field.
    - A *peer* is the node of another region. The *trust file* lists the public keys of all regions.
    - An *incarnation* is one continuous run of a region's log. A region starts a new incarnation when, for example, its
      disk is lost or restored from a backup. An *origin* is the ID under which one incarnation writes events.
    - A *log batch* is a sequence of events that one origin stored and signed together.

    **Errors.** An error response is a problem document (RFC 9457, `application/problem+json`) with a stable `code`. A
    write that returns an error is not applied, with three exceptions: after `not_yet_stored`, `store_outcome_unknown`
    or `shutting_down`, its outcome is uncertain. An unknown path returns 404
    `unknown_route`, and an unsupported method returns 405 `method_not_allowed`. An unknown body member or query
    parameter is rejected, and the error response names it.

    **Retries.** Send an `Idempotency-Key` header with each write. If no response arrives, repeat the same request with
    the same key. The write is applied only once.

    **Read-your-writes across regions.** Every response to an authenticated request has a `Causal-Token` header, which
    identifies the events that the node had applied at that time. If you send this token with a request to another
    region, that region processes the request only after it has applied the same events.

    **MessagePack.** Every operation that requires a token also accepts a body with `Content-Type: application/msgpack`
    (or `application/vnd.msgpack`, or `application/x-msgpack`). If `Accept` ranks that type above `application/json`,
    or ranks them equally and lists it first, JSON responses and problem documents are sent as `application/msgpack`.
    The schemas, limits and ETags are those of the JSON form, and an idempotency key matches a request in either
    encoding. Any valid encoding of a value is accepted. Malformed input, `bin`, `ext` and map keys that are not text
    return 400 `invalid_argument`.

    **WebSocket.** The most frequent operations can also be pipelined over a WebSocket. `POST /stream/ticket` describes
    the messages.

    **Problem codes.** The following table lists every problem code.
servers:
  - {url: /, description: "The node that serves this document"}
tags:
  - {name: state, description: "Read, write and query aggregates"}
  - {name: events, description: "Write events, read their history and consume them as they occur"}
  - {name: rules, description: "Define schemas, backtest them and list violations"}
  - {name: actions, description: "Define and call Lua functions that run in the node"}
  - {name: analytics, description: "Read change statistics, forecasts and anomalies"}
  - {name: cluster, description: "Monitor and manage replication between regions"}
  - {name: operations, description: "Monitor the node, read the audit log and manage subjects"}
components:
  securitySchemes:
    bearer:
      type: http
      scheme: bearer
      bearerFormat: JWT
      description: |
        A JSON Web Token signed with HS256 or EdDSA. Use `globalstate token` to create one. A token of the configured
        identity provider is signed with RS256, ES256 or EdDSA, and must name a configured issuer and audience. Such a
        token is a player token unless its `scope`, `scp` or `roles` claim has a scope that begins with
        `GS_JWKS_SCOPE_PREFIX`.

        A token must have the claims `sub` and `exp`. The claim `scope` is an array or a space-separated list of scopes:
        `state:read`, `state:write`, `events:read`, `events:write`, `events:consume`, `sync:read`, `sync:write`,
        `audit:read` and `admin`. The `admin` scope includes all the others. The claim `aud` must be absent or name
        `globalstate`, unless `GS_JWT_AUDIENCE` requires a value.

        The optional `aggregates` claim lists patterns such as `player/*`. A token with this claim *covers*, and can
        access, only the aggregates that match a pattern. `x-aggregates` states how each operation treats such a token.
