/openapi.json:
  get:
    operationId: getOpenApi
    x-lane: worker
    tags: [operations]
    x-aggregates: public
    summary: Get this OpenAPI document
    parameters: [{$ref: "#/components/parameters/IfNoneMatchRead"}]
    responses:
      "200":
        description: The OpenAPI 3.0 document.
        headers: {ETag: {$ref: "#/components/headers/ETag"}}
        content: {application/json: {schema: {$ref: "#/components/schemas/Free"}}}
      "304":
        description: The client's cached copy is current.
        headers: {ETag: {$ref: "#/components/headers/ETag"}}
/openapi/game-servers.json:
  get:
    operationId: getServerOpenApi
    x-lane: worker
    tags: [operations]
    x-aggregates: public
    summary: Get the OpenAPI document for game servers
    description: >-
      A small part of this document, from which to generate a client. Its responses have no alternatives, and accept the
      members and values that later releases add.
    parameters: [{$ref: "#/components/parameters/IfNoneMatchRead"}]
    responses:
      "200":
        description: The OpenAPI 3.0 document.
        headers: {ETag: {$ref: "#/components/headers/ETag"}}
        content: {application/json: {schema: {$ref: "#/components/schemas/Free"}}}
      "304":
        description: The client's cached copy is current.
        headers: {ETag: {$ref: "#/components/headers/ETag"}}
