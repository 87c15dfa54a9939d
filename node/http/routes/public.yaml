/public/{type}/{id}:
  parameters: [{$ref: "#/components/parameters/AggregateType"}, {$ref: "#/components/parameters/AggregateId"}]
  get:
    operationId: getPublic
    tags: [state]
    x-shared: true
    summary: An aggregate of a public type, for caches in front
    description: |
      For types whose schema says `public`. The answer is the same for everybody, and a cache may give it to anybody, for
      `s-maxage` and `stale-while-revalidate` together: no longer than the schema's `maxAgeSeconds`.
    parameters:
      - {$ref: "#/components/parameters/IfNoneMatchRead"}
      - {$ref: "#/components/parameters/Fields"}
    responses:
      "200":
        description: Its state, without clocks and conflicts.
        headers: &cached
          ETag: {$ref: "#/components/headers/PublicETag"}
          Cache-Control: {$ref: "#/components/headers/CacheControl"}
          Surrogate-Key: {$ref: "#/components/headers/SurrogateKey"}
          Cache-Tag: {description: "The same keys, separated by a comma.", required: true, schema: {type: string}}
          CDN-Cache-Control: {description: "The lifetimes of `Cache-Control`, for CDNs.", required: true, schema: {type: string}}
          Access-Control-Allow-Origin: {description: Any page may read the answer., required: true, schema: {type: string, enum: ["*"]}}
        content: {application/json: {schema: {$ref: "#/components/schemas/PublicState"}}}
      "304":
        description: The cache has it already.
        headers: *cached
    x-problems: [not_found, overloaded, store_unavailable, out_of_memory, shutting_down]
/public/{type}/{id}/entries:
  parameters: [{$ref: "#/components/parameters/AggregateType"}, {$ref: "#/components/parameters/AggregateId"}]
  get:
    operationId: getPublicEntries
    tags: [state]
    x-shared: true
    summary: A page of a collection in an aggregate of a public type, for caches in front
    parameters:
      - {$ref: "#/components/parameters/EntriesPath"}
      - {$ref: "#/components/parameters/EntriesFrom"}
      - {$ref: "#/components/parameters/Limit"}
      - {$ref: "#/components/parameters/EntriesTop"}
      - {$ref: "#/components/parameters/EntriesAround"}
      - {$ref: "#/components/parameters/EntriesN"}
      - {$ref: "#/components/parameters/EntriesMembers"}
      - {$ref: "#/components/parameters/EntriesMinScore"}
      - {$ref: "#/components/parameters/EntriesMaxScore"}
      - {$ref: "#/components/parameters/IfNoneMatchRead"}
    responses:
      "200":
        description: Entries in order.
        headers: *cached
        content: {application/json: {schema: {$ref: "#/components/schemas/Entries"}}}
      "304":
        description: The cache has it already.
        headers: *cached
    x-problems: [not_found, type_mismatch, overloaded, store_unavailable, out_of_memory, shutting_down]

PublicState:
  type: object
  additionalProperties: false
  required: [aggregateType, aggregateId, state, updatedAt]
  properties:
    aggregateType: {$ref: "#/components/schemas/Name"}
    aggregateId: {$ref: "#/components/schemas/Name"}
    state: {$ref: "#/components/schemas/Free"}
    updatedAt: {$ref: "#/components/schemas/Time"}
  example:
    aggregateType: news
    aggregateId: today
    state: {title: The gates are open}
    updatedAt: "2026-01-31T12:00:00.123Z"
