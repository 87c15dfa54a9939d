/state/{type}/{id}/entries:
  parameters: [{$ref: "#/components/parameters/AggregateType"}, {$ref: "#/components/parameters/AggregateId"}]
  get:
    operationId: getEntries
    tags: [state]
    x-scope: state:read
    summary: A page of a leaderboard, set, map or list
    description: |
      Of `from` (with `limit`), `top`, `around` (with `n`) and `members` one may be there. It costs what is answered: a
      leaderboard of a million members is no different from one of ten.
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
        description: Entries in order. A field that is not there has none.
        headers: {Cache-Status: {$ref: "#/components/headers/CacheStatus"}, ETag: {$ref: "#/components/headers/ETag"}}
        content: {application/json: {schema: {$ref: "#/components/schemas/Entries"}}}
      "304":
        description: Nothing of the aggregate has changed.
        headers: {Cache-Status: {$ref: "#/components/headers/CacheStatus"}, ETag: {$ref: "#/components/headers/ETag"}}
    x-problems: [not_found, precondition_failed, type_mismatch]
