/public/{type}/{id}:
  parameters: [{$ref: "#/components/parameters/AggregateType"}, {$ref: "#/components/parameters/AggregateId"}]
  get:
    operationId: getPublic
    x-current-state: true
    tags: [state]
    x-aggregates: public
    x-shared: true
    summary: Get a public aggregate
    description: >-
      Returns an aggregate without authentication, if the schema of its type has `public`. The response is the same for
      all clients, so a CDN or another shared cache can serve it. The cache lifetime, which is the sum of `s-maxage` and
      `stale-while-revalidate`, does not exceed the schema's `maxAgeSeconds`. Browsers always revalidate the response,
      whose `ETag` is equal in all regions. It has no replication metadata and no writer's identity.
    parameters:
      - {$ref: "#/components/parameters/IfNoneMatchRead"}
      - {$ref: "#/components/parameters/Fields"}
    responses:
      "200":
        description: The state of the aggregate, without vector clock and conflicts.
        headers: &cached
          ETag: {$ref: "#/components/headers/PublicETag"}
          Cache-Control: {$ref: "#/components/headers/CacheControl"}
          Surrogate-Key: {$ref: "#/components/headers/SurrogateKey"}
          Cache-Tag: {description: "The keys of `Surrogate-Key`, separated by a comma.", required: true, schema: {type: string}}
          CDN-Cache-Control: {description: "The cache lifetimes of `Cache-Control`, repeated for CDNs.", required: true, schema: {type: string}}
          Access-Control-Allow-Origin:
            description: Allows web pages of any origin to read the response.
            required: true
            schema: {type: string, enum: ["*"]}
        content: {application/json: {schema: {$ref: "#/components/schemas/PublicState"}}}
      "304":
        description: The cached copy is current.
        headers: *cached
    x-problems: [not_found, erased, overloaded, store_unavailable, out_of_memory, shutting_down, standby]
/public/{type}/{id}/entries:
  parameters: [{$ref: "#/components/parameters/AggregateType"}, {$ref: "#/components/parameters/AggregateId"}]
  get:
    operationId: getPublicEntries
    x-current-state: true
    tags: [state]
    x-aggregates: public
    x-shared: true
    summary: List a public collection's entries
    parameters:
      - {$ref: "#/components/parameters/EntriesPath"}
      - {$ref: "#/components/parameters/EntriesFrom"}
      - {$ref: "#/components/parameters/Limit"}
      - {$ref: "#/components/parameters/EntriesTop"}
      - {$ref: "#/components/parameters/EntriesAround"}
      - {$ref: "#/components/parameters/EntriesN"}
      - {$ref: "#/components/parameters/EntriesMembers"}
      - {$ref: "#/components/parameters/EntriesSeparator"}
      - {$ref: "#/components/parameters/EntriesMinScore"}
      - {$ref: "#/components/parameters/EntriesMaxScore"}
      - {$ref: "#/components/parameters/EntriesLast"}
      - {$ref: "#/components/parameters/EntriesOrder"}
      - {$ref: "#/components/parameters/EntriesCursor"}
      - {$ref: "#/components/parameters/EntriesSince"}
      - {$ref: "#/components/parameters/IfNoneMatchRead"}
    responses:
      "200":
        description: A page of entries, in the order of the collection. Shared caches can serve this response.
        headers: *cached
        content: {application/json: {schema: {$ref: "#/components/schemas/Entries"}}}
      "304":
        description: The cached copy is current.
        headers: *cached
    x-problems: [not_found, erased, type_mismatch, overloaded, store_unavailable, out_of_memory, shutting_down, standby]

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
