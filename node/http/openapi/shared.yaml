parameters:
  AggregateType:
    {name: type, in: path, required: true, description: "Kind of aggregate.", schema: {$ref: "#/components/schemas/Name"}, example: player}
  AggregateId:
    {name: id, in: path, required: true, description: "Which one.", schema: {$ref: "#/components/schemas/Name"}, example: ada}
  PeerRegion:
    {name: region, in: path, required: true, description: "Another region, as the trust file names it.", schema: {type: string, pattern: "^[A-Za-z0-9_.-]{1,64}$"}, example: ap-south}
  HeldId:
    {name: heldId, in: path, required: true, description: "`id` of an item of the quarantine.", schema: {type: string, pattern: "^[A-Za-z0-9_.:-]{1,128}$"}}
  Subject:
    {name: subject, in: path, required: true, description: "Of tokens: the `sub` of those that wrote, percent-encoded.", schema: {type: string, minLength: 1, maxLength: 256}}
  ForkOrigin:
    {name: forkOrigin, in: path, required: true, description: "`origin` of a fork.", schema: {type: string, pattern: "^[A-Za-z0-9_.:-]{1,128}$"}}
  Subscription:
    {name: subscription, in: path, required: true, description: "Your name for it.", schema: {$ref: "#/components/schemas/Name"}, example: mail}
  Limit:
    {name: limit, in: query, description: "Items on a page.", schema: {type: integer, minimum: 1, maximum: 1000, default: 100}}
  Fields:
    name: fields
    in: query
    description: |
      JSON Pointers with commas between: of each `state` in the answer these fields only, and conflicts and rights of them.
      What is not there is left out.
    schema: {type: string}
    example: /name,/bag/iron
  Outline:
    name: outline
    in: query
    description: |
      Of every object and array in a `state` the first so many entries; `sizes` names those that have more. A state of the
      past also gets `types`. Not for server-sent events.
    schema: {type: integer, minimum: 1, maximum: 1000}
    example: 10
  EntriesPath:
    name: path
    in: query
    description: JSON Pointer of the leaderboard, set, map or list. Without it, the fields of the state themselves.
    schema: {type: string}
    example: /board
  EntriesFrom:
    {name: from, in: query, description: "The first to show: a rank in a leaderboard, a place elsewhere, from 1 on.", schema: {type: integer, minimum: 1, default: 1}}
  EntriesTop:
    {name: top, in: query, description: "So many, from the first on.", schema: {type: integer, minimum: 1, maximum: 1000}, example: 10}
  EntriesAround:
    name: around
    in: query
    description: |
      A member of a leaderboard, a key of a map, an element of a set: `n` entries with this one in the middle, or nearer to
      an end where the collection ends. None if it is not there.
    schema: {type: string}
    example: ada
  EntriesN:
    {name: n, in: query, description: "With `around`: how many entries, that one included.", schema: {type: integer, minimum: 1, maximum: 1000, default: 10}}
  EntriesMembers:
    name: members
    in: query
    description: |
      These alone, at most 1000, with commas between, in the order of the collection. Those that are not there are left
      out. (One whose name has a comma is found by `around`, with `n=1`.)
    schema: {type: string}
    example: ada,bob
  EntriesMinScore:
    {name: minScore, in: query, description: "Of a leaderboard, members with this score or more.", x-form: score, schema: {type: integer, format: int64}}
  EntriesMaxScore:
    {name: maxScore, in: query, description: "Of a leaderboard, members with this score or less.", x-form: score, schema: {type: integer, format: int64}}
  Prefer:
    name: Prefer
    in: header
    description: "`return=minimal`: the answer has no state, which saves the node writing it down. Other wishes are ignored."
    schema: {type: string}
  RequestId:
    name: X-Request-Id
    in: header
    description: The client's own name for the request; the answer repeats it. Without one, or with a bad one, the node makes one.
    schema: {type: string, pattern: "^[A-Za-z0-9._-]{1,64}$"}
  CausalToken:
    name: Causal-Token
    in: header
    description: |
      The Causal-Token of an earlier answer, from any region. The request is carried out at or after that point, or
      refused (409 `not_caught_up`).
    schema: {type: string, pattern: "^[A-Za-z0-9_-]{2,8192}$"}
  CausalWait:
    name: Causal-Wait
    in: header
    description: Milliseconds to wait for what the Causal-Token stands for; more than 10000 are cut to that.
    schema: {type: integer, minimum: 0, maximum: 999999999, default: 1000}
  Wait:
    name: Wait
    in: header
    description: |
      Milliseconds that the write may wait for other regions: for rights of bounded counters that they hold, and for
      `Stored-In`; more than 10000 are cut to that. For the home of an aggregate a write waits 3000 at least.
    schema: {type: integer, minimum: 0, maximum: 999999999, default: 1000}
  StoredIn:
    name: Stored-In
    in: header
    description: |
      Regions that must have the write on disk before it is answered, this one included. If they do not have it in time,
      the answer is 504 `not_yet_stored`; the write stands all the same.
    schema: {type: integer, minimum: 1, maximum: 999, default: 1}
  IdempotencyKey:
    name: Idempotency-Key
    in: header
    description: Names this request. Sent again with the same key, it is applied once, and answered as the first time.
    schema: {type: string, minLength: 1, maxLength: 255}
    example: trade-17
  IfMatch:
    name: If-Match
    in: header
    description: An ETag or several, or `*`. The write is refused (412) unless the aggregate is at one of them, or exists.
    schema: {type: string}
  IfNoneMatch:
    name: If-None-Match
    in: header
    description: "`*`: the write is refused (412) if the aggregate exists."
    schema: {type: string, enum: ["*"]}
  BaseVersion:
    name: Base-Version
    in: header
    description: |
      The ETag of the state that the client read, in whatever region; `0` if there was none; or its version, which counts
      in the region that gave it. If the aggregate has gone on since, the write is about what was read, and nothing of
      what others wrote goes: a field that both have written is in the conflict ledger. A name that has become of another
      type is refused (409), with the current ETag. A region that lacks what was seen waits for it, as for a
      `Causal-Token`.
    schema: {type: string}
    example: "0"
  IfMatchRead:
    name: If-Match
    in: header
    description: ETags, or `*`. The answer is a refusal (412) unless one of them is the current one.
    schema: {type: string}
  IfNoneMatchRead:
    name: If-None-Match
    in: header
    description: ETags that the client has, or `*`. If one of them is the current one, the answer is 304 without a body.
    schema: {type: string}
headers:
  RequestId:
    {description: Names this request in answers and logs., required: true, schema: {type: string, pattern: "^[A-Za-z0-9._-]{1,64}$"}, example: 5fd2b1c09a7e3d44}
  ETag:
    {description: "Names exactly this state: equal in all regions that have the same changes of the aggregate. Every region takes it as a `Base-Version`.", required: true, schema: {type: string, pattern: "^\"[0-9a-f]{32}([.][A-Za-z0-9_-]+)?\"$"}}
  CacheStatus:
    {description: "Where the state came from: `l1` this process, `l2` Redis, `l3` the region's store (RFC 9211).", schema: {type: string, pattern: "^globalstate; hit; detail=l[123]$"}}
  PublicETag:
    {description: Names exactly these bytes., required: true, schema: {type: string, pattern: "^\"[0-9a-f]{32}\"$"}}
  VaryEncoding:
    {description: Caches keep the packed form apart., required: true, schema: {type: string}, example: Accept-Encoding}
  ContentEncoding:
    {description: "`gzip`, for those who take it.", schema: {type: string, enum: [gzip]}}
  CacheControl:
    {description: How long caches may give the answer to others., required: true, schema: {type: string}, example: "public, s-maxage=4, stale-while-revalidate=1, max-age=0, must-revalidate"}
  SurrogateKey:
    {description: "What the answer is of, for caches that forget by key: its type, and type and id.", required: true, schema: {type: string}, example: news news/today}
  PresentETag:
    {description: "Names exactly this state, where it is the present one.", schema: {type: string, pattern: "^\"[0-9a-f]{32}([.][A-Za-z0-9_-]+)?\"$"}}
  CausalToken:
    {description: Stands for all that the node has; to be sent along with later requests to any region., schema: {type: string, pattern: "^[A-Za-z0-9_-]{2,8192}$"}}
  RateLimit-Limit:
    {description: "Requests a second that the subject (or the address) may make; absent when there is no limit.", schema: {type: integer, minimum: 1}}
  RateLimit-Remaining:
    {description: How many of them are left now., schema: {type: integer, minimum: 0}}
  RateLimit-Reset:
    {description: Seconds until all are there again., schema: {type: integer, minimum: 0}}
  PreferenceApplied:
    {description: The answer has no state., schema: {type: string, enum: ["return=minimal"]}}
  Replayed:
    {description: The Idempotency-Key was known; nothing was applied again., schema: {type: string, enum: ["true"]}}
  NewlyWritten:
    {description: "Of a batch that is repeated: so many events that were refused for the moment (503) before are written now.", schema: {type: integer, minimum: 1}}
  Home:
    {description: "The region that has decided, where what was written has a home; several are separated by commas.", schema: {type: string}}
  RetryAfter:
    {description: Seconds to wait before the next try., required: true, schema: {type: integer, minimum: 1}}
  Authenticate:
    {description: "What is missing; with `error=\"invalid_token\"` (RFC 6750) where the token that was sent is not good.", required: true, schema: {type: string, enum: [Bearer, "Bearer error=\"invalid_token\""]}}
