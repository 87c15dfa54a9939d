/:
  get:
    operationId: getDashboard
    x-lane: worker
    tags: [operations]
    x-aggregates: public
    x-shared: true
    summary: Get the dashboard page
    description: >-
      Returns the web dashboard, which displays regions and their connections, metrics, aggregates with their history,
      conflicts and sync jobs. The page sends requests only to this node and authenticates with the token that follows
      `#token=` in its URL. See `docs/operations/dashboard.md`.
    parameters: [{$ref: "#/components/parameters/IfNoneMatchRead"}]
    responses:
      "200":
        description: The HTML page of the dashboard.
        headers: &headers
          ETag: {$ref: "#/components/headers/PublicETag"}
          Vary: {$ref: "#/components/headers/VaryEncoding"}
          Content-Encoding: {$ref: "#/components/headers/ContentEncoding"}
        content: {text/html: {schema: {type: string}}}
      "304": &same
        description: The client's cached copy is current.
        headers: {ETag: {$ref: "#/components/headers/PublicETag"}, Vary: {$ref: "#/components/headers/VaryEncoding"}}
/dashboard/{file}:
  parameters: [{name: file, in: path, required: true, description: "The file name.", schema: {type: string}, example: style.css}]
  get:
    operationId: getDashboardFile
    x-lane: worker
    tags: [operations]
    x-aggregates: public
    x-shared: true
    summary: Get a dashboard file
    parameters: [{$ref: "#/components/parameters/IfNoneMatchRead"}]
    responses:
      "200":
        description: The contents of the file.
        headers: *headers
        content:
          text/javascript: {schema: {type: string}}
          text/css: {schema: {type: string}}
          text/html: {schema: {type: string}}
          text/plain: {schema: {type: string}}
          image/svg+xml: {schema: {type: string}}
      "304": *same
    x-problems: [not_found]
