/:
  get:
    operationId: getDashboard
    tags: [operations]
    x-shared: true
    summary: The dashboard
    description: |
      A page for people: regions and links, figures, aggregates with their history, conflicts, syncs. It asks this node
      alone, with the token that stands behind `#token=` in its address; `docs/dashboard.md` shows it.
    parameters: [{$ref: "#/components/parameters/IfNoneMatchRead"}]
    responses:
      "200":
        description: The page.
        headers: &headers
          ETag: {$ref: "#/components/headers/PublicETag"}
          Vary: {$ref: "#/components/headers/VaryEncoding"}
          Content-Encoding: {$ref: "#/components/headers/ContentEncoding"}
        content: {text/html: {schema: {type: string}}}
      "304": &same
        description: The client has it already.
        headers: {ETag: {$ref: "#/components/headers/PublicETag"}, Vary: {$ref: "#/components/headers/VaryEncoding"}}
/dashboard/{file}:
  parameters: [{name: file, in: path, required: true, description: "A file's name.", schema: {type: string}, example: style.css}]
  get:
    operationId: getDashboardFile
    tags: [operations]
    x-shared: true
    summary: A file of the dashboard
    parameters: [{$ref: "#/components/parameters/IfNoneMatchRead"}]
    responses:
      "200":
        description: The file.
        headers: *headers
        content:
          text/javascript: {schema: {type: string}}
          text/css: {schema: {type: string}}
          text/html: {schema: {type: string}}
          text/plain: {schema: {type: string}}
          image/svg+xml: {schema: {type: string}}
      "304": *same
    x-problems: [not_found]
