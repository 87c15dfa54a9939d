/stream/ticket:
  post:
    operationId: postStreamTicket
    x-lane: worker
    tags: [events]
    x-scope: state:read
    x-aggregates: none
    x-players: []
    summary: Create a WebSocket ticket
    description: |
      Browsers cannot send an `Authorization` header with a WebSocket handshake. A browser therefore requests a ticket
      and connects to `/stream?ticket=TICKET` at the same address. A ticket is valid for one connection within
      30 seconds and has the permissions of the token that requested it.

      On the connection, the message `{"subscribe":{…}}` starts a live query. It requires `id` and `aggregates`. Its
      optional members are `content`, either `since` or `page`, `fields` and `show`. `fields` selects only the changes
      that affect the given paths. `show` lists 1 to 100 JSON Pointers and limits each state to these fields, like the
      `fields` parameter of a read. See `docs/guides/live.md` for all messages. States need the scope `state:read`, and
      operations need `events:read`.

      If one event changes several aggregates, its `change` messages are sent consecutively. An aggregate is left out if
      its part of the event was already merged into an earlier message. If the connection ends between these messages,
      the whole event is resent. If the connection ends a second time within the same event, delivery continues with the
      first message that the client has not received.

      If the connection ends while the initial states are loading, send the cursor of the last `snapshot` that had
      `"resumable":true` as `page`. Within one region, `version` grows by `merged` from one change to the next, unless
      the client has missed events. When a client resumes in another region, that region does not resend events that the
      cursor covers. The `version` of an aggregate still counts those events, so it can grow by more than `merged`
      although the client has missed nothing.

      If an aggregate changed several times while a listener was behind, the node rebuilds the intermediate states from
      the log. It sends only the latest state if the state is 64 KiB or larger, or if rebuilding would exceed about
      2,000 events per second.

      **Expiry.** The announcement of an expiry is a change with `"deleted":true`. So is `gs.expired`. Late writes to the
      hidden aggregate cause no message, and the next change counts them in `merged`. If a renewal revives the
      aggregate, the change has the whole `state` instead of `ops`. In a region that already has the renewal, the
      announcement is a change without operations.

      **Requests.** The message `{"request":{"id":7,"method":"GET","path":"/state/player/ada?fields=/gold"}}` is
      answered by `{"response":{"id":7,"status":200,"headers":{…},"body":{…}}}`. `id` is an integer or a string. The
      optional member `headers` maps names to strings, and the optional `body` is a JSON value. A request without a
      valid `id` gets an `error` message. The connection serves `/state/{type}/{id}`, its `entries`, `/state/{type}`,
      `POST /state/read`, `POST /events`, `POST /actions/{action}`, and `take` and `done` of a subscription,
      exactly as over HTTP. Other routes
      return 404 `unknown_route`. `Accept`, `Content-Type` and `X-Forwarded-For` are ignored, and an `Authorization`
      header with another token than the connection's returns 403.

      Responses arrive in any order. Requests that name the same aggregate, in their path or body, take effect in the
      order sent. The node stops reading while 1,024 requests or 8 MiB, including unsent responses, are in progress. If
      the node is overloaded, requests wait; they return 503 `overloaded` only after five seconds without progress. When
      the connection breaks, requests that have not started are discarded, so retry all unanswered writes with their
      idempotency keys. Requests that precede a close frame are finished or answered. The node takes up to 10 seconds
      for them. Those that are still waiting then get 408, and are not applied.

      **Token renewal.** `{"token":"JWT"}` replaces the token for all later messages. The subject must be the same. The
      node sends the notice `token_expires` 30 seconds before an expiry. The reply is
      `{"notice":{"code":"token_accepted","at":TIME}}`, where `at` is the new expiry, or an `error` message, after which
      the old token remains in use. Each live query that the new token does not permit ends with an `error` message that
      has its `id`. If the new token covers more aggregates, subscribe again to receive their states. On a connection
      that was opened with a ticket, requests return 401 until a token has been accepted.

      **Players.** A live query of a player names at most 100 aggregates, each by its id. It ends with an `error` message
      whose code is `forbidden` as soon as the player may not read one of them. A player who resumes at a cursor receives
      a `reset` message and then the current states. A player may send `subscribe` and `unsubscribe` at twice
      `GS_RATE_PLAYER`. The node pauses reading when a player's input exceeds 32 KiB times that rate, or 1 MiB per
      second if that is more.

      **Liveness.** The node pings after 25 idle seconds, and closes a connection whose client acknowledges no TCP
      packet for 45 seconds. It requires no pong, so a sleeping browser tab stays connected. On Linux before 6.15,
      detecting a vanished client with a full receive buffer can take four minutes.

      **MessagePack.** With the subprotocol `globalstate.msgpack`, every message in both directions is a binary frame
      that holds one MessagePack value of the same shape.
    responses:
      "201":
        description: The ticket was created.
        content: {application/json: {schema: {$ref: "#/components/schemas/StreamTicket"}}}

# The documents that it takes and gives.
StreamTicket:
  type: object
  additionalProperties: false
  required: [ticket, expiresAt]
  properties:
    ticket: {type: string}
    expiresAt: {$ref: "#/components/schemas/Time"}
