/state/{type}/{id}/entries:
  parameters: [{$ref: "#/components/parameters/AggregateType"}, {$ref: "#/components/parameters/AggregateId"}]
  get:
    operationId: getEntries
    tags: [state]
    x-scope: state:read
    x-aggregates: aggregate
    summary: List a collection's entries
    description: >-
      Returns a page of a leaderboard, set, map or list. Specify at most one of `from` (with `limit`), `top`, `around`
      (with `n`) and `members`. The cost of a request depends on the size of the response, not on the size of the
      collection.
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
      - {$ref: "#/components/parameters/IfMatchRead"}
      - {$ref: "#/components/parameters/IfNoneMatchRead"}
    responses:
      "200":
        description: A page of entries, in the order of the collection. The page is empty if the field does not exist.
        headers: {Cache-Status: {$ref: "#/components/headers/CacheStatus"}, ETag: {$ref: "#/components/headers/ETag"}}
        content: {application/json: {schema: {$ref: "#/components/schemas/Entries"}}}
      "304":
        description: The aggregate has not changed.
        headers: {Cache-Status: {$ref: "#/components/headers/CacheStatus"}, ETag: {$ref: "#/components/headers/ETag"}}
    x-problems: [not_found, precondition_failed, type_mismatch]
