/state/{type}/{id}/entries:
  parameters: [{$ref: "#/components/parameters/AggregateType"}, {$ref: "#/components/parameters/AggregateId"}]
  get:
    operationId: getEntries
    tags: [state]
    x-scope: state:read
    x-aggregates: aggregate
    x-players: [path, top, around, "n", members, from, limit, minScore, maxScore, last, order, cursor, since]
    summary: List a collection's entries
    description: >-
      Returns a page of a leaderboard, set, map, list or log. Specify at most one of `from`, `cursor` or `since` (with `limit`),
      `top`, `last`, `around` (with `n`) and `members`. The cost of a request depends on the size of the response, not
      on the size of the collection. The exceptions are `at`, `atVersion` and the first read of a `season`, which
      rebuild the aggregate from its history. Responses to these three parameters have no ETag.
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
      - name: at
        in: query
        description: Returns the entries at this time, given in RFC 3339 format or as milliseconds since the Unix epoch.
        x-form: time
        schema: {type: string}
      - {name: atVersion, in: query, description: "Returns the entries at this version.", schema: {$ref: "#/components/schemas/Count"}}
      - name: season
        in: query
        description: >-
          Returns a leaderboard as this season left it, including scores that arrived after the reset. Season 0 is the
          time before the first reset. A season is available for as long as its history is retained.
        schema: {type: integer, format: int64, minimum: 0, maximum: 4294967295}
      - {$ref: "#/components/parameters/IfMatchRead"}
      - {$ref: "#/components/parameters/IfNoneMatchRead"}
    responses:
      "200":
        description: A page of entries, in the order of the collection. The page is empty if the field does not exist.
        headers: {Cache-Status: {$ref: "#/components/headers/CacheStatus"}, ETag: {$ref: "#/components/headers/PresentETag"}}
        content: {application/json: {schema: {$ref: "#/components/schemas/Entries"}}}
      "304":
        description: The aggregate has not changed.
        headers: {Cache-Status: {$ref: "#/components/headers/CacheStatus"}, ETag: {$ref: "#/components/headers/ETag"}}
    x-problems: [not_found, gone, precondition_failed, type_mismatch, volatile_type]
