parameters:
  AggregateType:
    {name: type, in: path, required: true, description: "The aggregate type.", schema: {$ref: "#/components/schemas/Name"}, example: player}
  AggregateId:
    {name: id, in: path, required: true, description: "The aggregate ID.", schema: {$ref: "#/components/schemas/Name"}, example: ada}
  PeerRegion:
    name: region
    in: path
    required: true
    description: The name of another region, as listed in the trust file.
    schema: {type: string, pattern: "^[A-Za-z0-9_.-]{1,64}$"}
    example: ap-south
  HeldId:
    {name: heldId, in: path, required: true, description: "The `id` of a quarantined item.", schema: {type: string, pattern: "^[A-Za-z0-9_.:-]{1,128}$"}}
  Subject:
    name: subject
    in: path
    required: true
    description: >-
      The subject (the `sub` claim of a client's token), percent-encoded. Encode the subjects `.` and `..` as `%2E` and
      `%2E%2E`.
    schema: {type: string, minLength: 1, maxLength: 256}
  ForkOrigin:
    {name: forkOrigin, in: path, required: true, description: "The `origin` of the fork.", schema: {type: string, pattern: "^[A-Za-z0-9_.:-]{1,128}$"}}
  LostEventId:
    {name: eventId, in: query, description: "The `eventId` of a lost write. Only that write matches.", schema: {type: string, pattern: "^[0-9a-f]{32}-[0-9]{1,20}$"}}
  LostActor:
    {name: actor, in: query, description: "A subject's name. Only its writes match, as in `GET /forks`.", schema: {type: string, pattern: "^.+$"}}
  LostType:
    {name: aggregateType, in: query, description: "An aggregate type. Only the writes that change it match.", schema: {type: string, pattern: "^.+$"}}
  LostId:
    {name: aggregateId, in: query, description: "An aggregate id. Only the writes that change it match.", schema: {type: string, pattern: "^.+$"}}
  LostCursor:
    {name: cursor, in: query, description: "The `next` of this node's previous response.", schema: {type: integer, minimum: 0}}
  Subscription:
    name: subscription
    in: path
    required: true
    description: The name of the subscription, chosen by the client.
    schema: {$ref: "#/components/schemas/Name"}
    example: mail
  Limit:
    {name: limit, in: query, description: "The maximum number of items on a page.", schema: {type: integer, minimum: 1, maximum: 1000, default: 100}}
  Fields:
    name: fields
    in: query
    description: >-
      A comma-separated list of JSON Pointers. Each `state` in the response contains only these fields, and `conflicts`
      and `rights` are limited to the same fields. Fields that do not exist are omitted.
    schema: {type: string}
    example: /name,/bag/iron
  Outline:
    name: outline
    in: query
    description: >-
      Truncates every object and array in a `state` to this number of entries. `sizes` in the response gives the full
      size of each truncated one. For a past state, the response also includes `types`. Not supported with server-sent
      events.
    schema: {type: integer, minimum: 1, maximum: 1000}
    example: 10
  EntriesPath:
    name: path
    in: query
    description: >-
      The JSON Pointer of the leaderboard, set, map, list or log. If omitted, the entries are the top-level fields of
      the state.
    schema: {type: string}
    example: /board
  EntriesFrom:
    name: from
    in: query
    description: The position of the first entry to return, starting at 1. In a leaderboard, the position is the rank.
    schema: {type: integer, minimum: 1, default: 1}
  EntriesTop:
    name: top
    in: query
    description: Returns this number of entries from the start of the collection.
    schema: {type: integer, minimum: 1, maximum: 1000}
    example: 10
  EntriesAround:
    name: around
    in: query
    description: >-
      A leaderboard member, map key or set element. Returns `n` entries centered on it; near either end of the
      collection, the range shifts to fit. Returns no entries if the collection does not contain it.
    schema: {type: string}
    example: ada
  EntriesN:
    name: n
    in: query
    description: The number of entries to return with `around`, including the entry that `around` names.
    schema: {type: integer, minimum: 1, maximum: 1000, default: 10}
  EntriesMembers:
    name: members
    in: query
    description: >-
      A comma-separated list of at most 1,000 members. Returns only their entries, in the order of the collection.
      Members that do not exist are omitted. If a name can contain a comma, also send `separator`.
    schema: {type: string}
    example: ada,bob
  EntriesSeparator:
    name: separator
    in: query
    description: The ASCII character that separates the names in `members`, instead of a comma.
    schema: {type: string}
    example: ","
  EntriesLast:
    name: last
    in: query
    description: Returns this number of entries from the end of a log or list, oldest first.
    schema: {type: integer, minimum: 1, maximum: 1000}
    example: 20
  EntriesOrder:
    name: order
    in: query
    description: >-
      The order of a leaderboard. With `asc`, rank 1 is the lowest score. The default is `desc`, or the order of the
      `cursor`. Members with equal scores are ordered by name in both cases. For a log or list, the default is
      `asc`, and `desc` reads from the end backward. `from` and `next` then count from the end, but `index` still counts
      from the start.
    schema: {type: string, enum: [asc, desc]}
  EntriesSince:
    name: since
    in: query
    description: >-
      The `since` of an earlier page of a log, from any region, or `0` to start. Returns up to `limit` entries that were
      appended, updated or restored after that read, including late entries with earlier times.
    schema: {type: string}
  EntriesCursor:
    name: cursor
    in: query
    description: >-
      The `cursor` of the previous page. An entry that has not moved is on exactly one page, even if other entries are
      added or removed between the requests. Repeat the other parameters, except `from` and `around`. If the cursor's
      element and its neighbors were deleted from a list and purged, the status is 410: read the list again.
    schema: {type: string}
  EntriesMinScore:
    name: minScore
    in: query
    description: Returns only leaderboard members with at least this score.
    x-form: score
    schema: {type: integer, format: int64}
  EntriesMaxScore:
    {name: maxScore, in: query, description: "Returns only leaderboard members with at most this score.", x-form: score, schema: {type: integer, format: int64}}
  Prefer:
    name: Prefer
    in: header
    description: >-
      Preferences (RFC 7240), separated by commas. With `deadline=MS`, the client waits this many milliseconds from the
      request's arrival, and the node rejects the request with `overloaded` if it expects to take longer. A long poll
      that has begun ignores the deadline. With `room`, an empty `POST /state/read` is rejected in that way if new
      writes are rejected or would wait long. With `return=minimal`, the response to a write of a state omits the state.
      With `return=representation`, the response to a score or an append includes a state above 64 KiB. With `retry`,
      which marks an attempt after one with an unknown outcome, the node records a final rejection under the
      `Idempotency-Key`. Unknown or invalid preferences are ignored.
    schema: {type: string}
  RequestId:
    name: X-Request-Id
    in: header
    description: >-
      A request ID chosen by the client, which the response repeats. If the header is missing or invalid, the node
      generates an ID.
    schema: {type: string, pattern: "^[A-Za-z0-9._-]{1,64}$"}
  Traceparent:
    name: traceparent
    in: header
    description: >-
      The caller's [W3C Trace Context](https://www.w3.org/TR/trace-context/#traceparent-header). The node records it in
      the request's log line, if `GS_HTTP_LOG` selects the request, and in the request's audit entry, unless that is a
      summary entry. A header that is invalid or repeated is ignored. Of a version after `00`, the first four fields are
      recorded. The header is not part of the request that an `Idempotency-Key` identifies.
    schema: {type: string}
    example: 00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01
  ShardHeader:
    name: Shard
    in: header
    description: >-
      The shard that the request is for, as `I` or `I/N`. The router of a deployment with shards forwards the request
      to this shard. A node of another shard returns 421 `wrong_shard`. A node without `GS_SHARD` ignores the header.
    schema: {type: string, pattern: "^[0-9]{1,2}(/[0-9]{1,2})?$"}
  Shard:
    name: shard
    in: query
    description: >-
      The number of the shard that the request is for, as an alternative to the `Shard` header. A node without
      `GS_SHARD` accepts only 0.
    schema: {type: integer, minimum: 0, maximum: 63}
  AuditReason:
    name: Audit-Reason
    in: header
    description: |
      Why the request is made. The text is stored as `reason` in the request's audit entry, in this region only. It is
      UTF-8 without NUL, 1 to 1024 bytes after percent-decoding; a browser sends `encodeURIComponent(text)`. A percent sign
      must be written as `%25`, and `+` is a plus sign. The header is not part of the request that an `Idempotency-Key`
      identifies. A token without a write scope may send it 10 times per second (429 `rate_limited`). While the audit
      log is unusable, further writes with a reason get 503 `store_unavailable`.
    schema: {type: string, minLength: 1, maxLength: 3072}
    example: Refund%20for%20ticket%204711
  CausalToken:
    name: Causal-Token
    in: header
    description: >-
      The `Causal-Token` of an earlier response from any region. The node processes the request only after it has
      applied all events that the token covers. If the node does not catch up within `Causal-Wait`, it returns 409
      `not_caught_up`. If some of the events were lost, it returns 409 `causal_token_lost`. A retired region that lacks
      some returns 409 `region_retired`, and a fenced one 503 `draining`. A token of another shard returns 400.
    schema: {type: string, pattern: "^[A-Za-z0-9_-]{2,8194}$"}
  CausalWait:
    name: Causal-Wait
    in: header
    description: >-
      The maximum time, in milliseconds, to wait for the events that `Causal-Token` covers. Values above 10,000 are
      treated as 10,000.
    schema: {type: integer, minimum: 0, maximum: 999999999, default: 1000}
  Wait:
    name: Wait
    in: header
    description: >-
      The maximum time, in milliseconds, that the write waits for other regions, either to transfer rights of a bounded
      counter or to satisfy `Stored-In`. Values above 10,000 are treated as 10,000. The timeout for the ownership
      transfer of an aggregate with a home is this value or 3,000, whichever is greater.

      In a new cluster, a write that may grant an amount also waits up to 5 s for the regions to agree on the membership.
      This header can extend that wait, and `Wait: 0` disables it.
    schema: {type: integer, minimum: 0, maximum: 999999999, default: 1000}
  Stopped:
    name: stopped
    in: query
    description: >-
      With `true`, you state that the region is stopped, and accept that its unreplicated writes can be lost. If it is
      only cut off, it keeps acknowledging writes that are lost too.
    schema: {type: string, enum: ["true", "false"]}
  StoredIn:
    name: Stored-In
    in: header
    description: |
      The number of regions, including this one, that must have the write on disk before the node responds. If that
      number is not reached within `Wait`, the response is 504 `not_yet_stored`, and the outcome is uncertain. A cluster
      with fewer regions uses their number.

      The node trusts each region's latest acknowledgment. A region that has lost its disk is therefore still counted
      until it reconnects or is reported to have a new disk. A region that replaces its log with a snapshot has no
      copy of the write until it has loaded the snapshot.
    schema: {type: integer, minimum: 1, maximum: 999, default: 1}
  Home:
    name: Home
    in: header
    description: |
      With `borrow`, each home that the write obtains from another region returns there, in the commit that holds the
      write. It also returns if the write fails. With `claim`, the homes of all aggregates of a successful write stay in
      this region, even if the schema has `"homeFollows":"player"`, and those of a rejected write return. A concurrent
      write that does not borrow ends a loan, and keeps the home. A borrowing region never runs the aggregate's timers.
      It takes from a pool only what it spends, but the rights that it adds to a bounded counter stay in its region. A
      new aggregate's home returns to the region to which its id is assigned.

      The header has no effect on aggregates without homes. `claim` has no effect with a player token, and moves no home
      in a dry run, in a retry that returns an earlier result, or if the change's `once` name is already used. Each event
      of a batch that is not atomic claims separately.
    schema: {type: string, enum: [borrow, claim]}
  ReplayOnly:
    name: replayOnly
    in: query
    description: >-
      If `true`, the node writes nothing. It returns the earlier result for the `Idempotency-Key`, or 503 `starting` if
      it has none. A proxy adds this parameter while the node is not ready.
    schema: {type: string, enum: ["true", "false"]}
  IdempotencyKey:
    name: Idempotency-Key
    in: header
    description: |
      A unique key that makes the request safe to retry. If the request is repeated with the same key, the write is
      applied only once and the response reports the original result. Another region recognizes the key as soon as the
      write has replicated to it. This also applies to a write that did not change the state. If the aggregate has been
      erased, a retry on a `/state` route returns 204.

      Keys are not recorded for volatile types. A write to a volatile aggregate is therefore rejected with
      `volatile_type` if it has a key and is unsafe to repeat. The unsafe operations are `insert`, `delete`, `score`
      with `by`, and `increment` without `once`. An `increment` with `once`, or a `reset`, is also unsafe after a `set`,
      `unset` or `score` of the same field. All other writes accept a key. In a client library, turn off the generated
      key for a batch that is not atomic and has an unsafe write.
    schema: {type: string, minLength: 1, maxLength: 255}
    example: trade-17
  IdempotencyRegion:
    name: Idempotency-Region
    in: header
    description: >-
      The only region that may apply a write that has an `Idempotency-Key`. Another region returns the earlier result for
      the key, or 421 `wrong_region` if it has none. Send the same name with every attempt, so that a load balancer that
      changes the region cannot cause a second write. While the named region is suspended, and after it is retired, its
      heir takes its place. `POST /state/read` with this header and no aggregates finds the heir. Until a new
      incarnation has caught up with a peer, a write that names its region gets 503 if its key is unknown. That applies
      after `globalstate restore`, if the node's own records show that events are missing, or if the store was already
      in use with `GS_SUSPEND_AFTER` and at least three regions.
    schema: {type: string}
  IfMatch:
    name: If-Match
    in: header
    description: >-
      One or more ETags, or `*`. The write is rejected with status 412 unless one of the ETags is the current one. With
      `*`, the write is rejected unless the aggregate exists.
    schema: {type: string}
  IfMatchPreview:
    name: If-Match
    in: header
    description: >-
      The `Preview-Tag` of one or more previews. The request is rejected with status 412, and writes nothing, unless one of
      them is the tag that a new preview would have.
    schema: {type: string}
  IfNoneMatch:
    name: If-None-Match
    in: header
    description: With `*`, the write is rejected with status 412 if the aggregate already exists.
    schema: {type: string, enum: ["*"]}
  BaseVersion:
    name: Base-Version
    in: header
    description: |
      Identifies the state on which the client based this write. The value is one of the following:

      - The ETag that the client read. An ETag is valid in every region.
      - The version that the client read. A version is valid only in the region that returned it.
      - `0`, if the aggregate did not exist.

      If the aggregate has changed since then, the node applies only the client's changes relative to that state and
      preserves the changes of other writers. The fields merge like concurrent writes: the differences of a counter add
      up, and a register that both sides wrote is recorded in the conflict ledger. If another writer has changed the type
      of a written field, or a rollback has restored a value that the write removes, the write is rejected with status
      409 and the current ETag. A region that has not yet received the base state waits for it, as it does for a
      `Causal-Token`.
    schema: {type: string}
    example: "0"
  IfMatchRead:
    name: If-Match
    in: header
    description: >-
      One or more ETags, or `*`. The request is rejected with status 412 unless one of them matches the current ETag.
    schema: {type: string}
  IfNoneMatchRead:
    name: If-None-Match
    in: header
    description: >-
      One or more ETags that the client has cached, or `*`. If one of them matches the current ETag, the response is 304
      and has no body.
    schema: {type: string}
headers:
  Shard:
    description: The shard that this node serves and the number of shards, as `I/N`. Present only with `GS_SHARD`.
    schema: {type: string, pattern: "^[0-9]{1,2}/[0-9]{1,2}$"}
    example: 1/3
  IdempotencyRegion:
    description: The name of the region that responded, for the request header of the same name.
    schema: {type: string}
    example: eu-west
  ServerTiming:
    description: >-
      The milliseconds that the request spent in each kind of wait, and in total. A response to a player has no such
      header, and neither has one that waited for nothing.
    schema: {type: string}
    example: "queue;dur=0.2, home;dur=104.8, commit;dur=2.1, total;dur=107.3"
  RequestId:
    description: The ID of this request, as it appears in responses and logs.
    required: true
    schema: {type: string, pattern: "^[A-Za-z0-9._-]{1,64}$"}
    example: 5fd2b1c09a7e3d44
  ETag:
    description: >-
      Identifies this exact state. Regions that have applied the same changes to the aggregate return the same ETag, and
      every region accepts it as a `Base-Version`. If a schema renames a field of the aggregate, the ETag changes and
      the earlier one no longer matches `If-None-Match`. It still matches `If-Match` and `Base-Version`.
    required: true
    schema: {type: string, pattern: "^\"[0-9a-f]{32}([.][A-Za-z0-9_-]+)?\"$"}
  CacheStatus:
    description: >-
      The tier that supplied the state (RFC 9211): `l1` is the node's memory, `l2` is Redis and `l3` is the region's
      database.
    schema: {type: string, pattern: "^globalstate; hit; detail=l[123]$"}
  PreviewTag:
    description: In a preview, identifies what the write would do. Send it as `If-Match` of that write.
    schema: {type: string, pattern: "^\"[0-9a-f]{32}\"$"}
  PublicETag:
    {description: "Identifies the exact bytes of the response body.", required: true, schema: {type: string, pattern: "^\"[0-9a-f]{32}\"$"}}
  VaryEncoding:
    description: Instructs caches to store compressed and uncompressed responses separately.
    required: true
    schema: {type: string}
    example: Accept-Encoding
  ContentEncoding:
    {description: "`gzip` if the response is compressed, which requires that the client accepts gzip.", schema: {type: string, enum: [gzip]}}
  CacheControl:
    description: Specifies how long shared caches may serve the response.
    required: true
    schema: {type: string}
    example: "public, s-maxage=4, stale-while-revalidate=1, max-age=0, must-revalidate"
  SurrogateKey:
    description: "The keys by which a cache can purge this response: the aggregate type, and the type with the ID."
    required: true
    schema: {type: string}
    example: news news/today
  CreatedPath:
    description: The path of the aggregate that `POST /state/{type}` has created.
    schema: {type: string}
  PresentETag:
    description: >-
      Identifies this exact state. Present only if the response refers to the current state of an existing aggregate.
    schema: {type: string, pattern: "^\"[0-9a-f]{32}([.][A-Za-z0-9_-]+)?\"$"}
  CausalToken:
    description: >-
      Identifies all events that the node has applied. Send it with a later request to any region for read-your-writes
      consistency.
    schema: {type: string, pattern: "^[A-Za-z0-9_-]{2,8194}$"}
  RateLimit-Limit:
    description: >-
      The number of requests per second allowed for the subject or the client address. Absent if no rate limit applies.
    schema: {type: integer, minimum: 1}
  RateLimit-Remaining:
    {description: "The number of requests that the client can still make before it is rate limited.", schema: {type: integer, minimum: 0}}
  RateLimit-Reset:
    {description: "The number of seconds until the full request quota is available again.", schema: {type: integer, minimum: 0}}
  PreferenceApplied:
    {description: "Present if the state was omitted because the request had `Prefer: return=minimal`.", schema: {type: string, enum: ["return=minimal"]}}
  Replayed:
    {description: "Present if the `Idempotency-Key` had been used before. The original write was not applied again.", schema: {type: string, enum: ["true"]}}
  AlreadyApplied:
    description: >-
      Present if the request had `once` beside `ops`, and equal to `alreadyApplied` in the body. For a batch, it is true
      if every accepted event with `once` was already applied.
    schema: {type: string, enum: ["true", "false"]}
  RetryUnreachable:
    description: The number of seconds to wait before retrying. Present if a problem has the `reason` `unreachable`.
    schema: {type: integer, minimum: 1}
  NewlyWritten:
    description: >-
      For a retried batch, the number of events that failed temporarily (503) in an earlier attempt and were written by
      this one.
    schema: {type: integer, minimum: 1}
  Home:
    description: >-
      The owner region that executed the write. Present only if a written aggregate has a home. Multiple regions are
      separated by commas. For a retried write, the header names the region that executed the original request.
    schema: {type: string}
  RetryAfter:
    {description: "The number of seconds to wait before retrying.", required: true, schema: {type: integer, minimum: 1}}
  Authenticate:
    description: >-
      The authentication challenge (RFC 6750). It includes `error="invalid_token"` if the request had an invalid token.
    required: true
    schema: {type: string, enum: [Bearer, "Bearer error=\"invalid_token\""]}
