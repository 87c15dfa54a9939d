openapi: 3.0.3
info:
  title: Global State
  version: "1.0"
  license: {name: Part of Global State, url: "https://spdx.org/licenses/"}
  description: |
    The state of one region's node: players, guilds, the world, kept as CRDTs and shared with all other regions.
    Game servers talk to the node of their own region only. A write is answered as soon as the region's disk has it.

    **Errors** are problem documents (RFC 9457, `application/problem+json`) with a stable `code`; nothing of a refused
    request is applied. Any path or method that is not listed here is answered 404 `unknown_route` or 405
    `method_not_allowed`; members and query parameters that are not listed are refused by name.

    **Retries**: send an `Idempotency-Key` with a write, and repeat the same request with the same key until it is
    answered. It is applied once.

    **Several regions**: every answer carries a `Causal-Token`, which stands for all that its node had then. Send it
    with a request to another region, and that region answers only when it has all of that, too.
servers:
  - {url: /, description: This node}
tags:
  - {name: state, description: Aggregates as they are now}
  - {name: events, description: Changes as they happen}
  - {name: rules, description: "What a game says of its own state"}
  - {name: analytics, description: "What changes, how fast, and what is odd"}
  - {name: cluster, description: "Other regions, and how far behind they are"}
  - {name: operations, description: "Health, metrics, and this document"}
components:
  securitySchemes:
    bearer:
      type: http
      scheme: bearer
      bearerFormat: JWT
      description: |
        A JSON Web Token, HS256 or EdDSA, with `sub`, `exp` and `scope` (names with spaces between: `state:read
        state:write events:read events:write sync:read sync:write audit:read admin`; `admin` is all of them), and
        optionally `aggregates`, patterns like `player/*` that limit which aggregates it may touch. `globalstate token`
        makes them.
