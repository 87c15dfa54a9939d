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
