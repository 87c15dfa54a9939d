/revisions:
  get:
    operationId: listRevisions
    x-lane: worker
    tags: [actions]
    x-scope: admin
    x-aggregates: unrestricted
    x-current-state: true
    summary: List deployments of revisions
    responses:
      "200":
        description: The history, oldest first, and the tables in force. The tag covers all schemas, actions and tables.
        headers: {Preview-Tag: {$ref: "#/components/headers/PreviewTag"}}
        content: {application/json: {schema: {$ref: "#/components/schemas/Revisions"}}}
  post:
    operationId: deployRevision
    x-lane: worker
    tags: [actions]
    x-scope: admin
    x-aggregates: unrestricted
    x-current-state: true
    summary: Switch to an uploaded revision
    description: >-
      Puts the definitions of a manifest in force atomically. `globalstate schema apply` and `schema rollback` send this
      request after they have validated each action with a dry run and stored the parts. Except in a rollback, the
      node rejects a manifest whose own code has an error, as `PUT /actions/{name}` does.
    parameters:
      - {$ref: "#/components/parameters/IfMatchPreview"}
    requestBody:
      required: true
      content:
        application/json:
          schema: {$ref: "#/components/schemas/RevisionDeployment"}
          example: {manifest: "c3a5f1e8b9bca69dcaa3aaf1ceeb01b6"}
    responses:
      "204":
        description: The revision is in force in this region, and in each other region when its event arrives there.
    x-problems: [not_found, too_large, precondition_failed, rename_conflict, home_unreachable, not_linked, not_yet_stored, region_retired, draining, store_outcome_unknown]
/revisions/parts:
  post:
    operationId: storeRevisionPart
    x-lane: worker
    tags: [actions]
    x-scope: admin
    x-aggregates: unrestricted
    x-current-state: true
    summary: Upload a part of a revision
    description: A part has no effect until a deployment names it. Without one, it is deleted after about an hour.
    requestBody:
      required: true
      content:
        application/json:
          schema: {$ref: "#/components/schemas/RevisionPart"}
          example: {bytes: "gahyZXZpc2lvbqwwMDAwMDAwMDAwMDA="}
    responses:
      "200":
        description: The part is stored.
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [part]
              properties: {part: {$ref: "#/components/schemas/RevisionPartName"}}
    x-problems: [region_retired, draining, store_outcome_unknown]
/revisions/parts/{part}:
  parameters:
    - {name: part, in: path, required: true, description: "The part's name.", schema: {$ref: "#/components/schemas/RevisionPartName"}, example: "c3a5f1e8b9bca69dcaa3aaf1ceeb01b6"}
  get:
    operationId: getRevisionPart
    x-lane: worker
    tags: [actions]
    x-scope: admin
    x-aggregates: unrestricted
    x-current-state: true
    summary: Get a part of a revision
    responses:
      "200":
        description: The part.
        content: {application/json: {schema: {$ref: "#/components/schemas/RevisionPart"}}}
    x-problems: [not_found]

RevisionPartName:
  type: string
  description: The BLAKE2b hash of a part's bytes.
  pattern: "^[0-9a-f]{32}$"
RevisionPart:
  type: object
  additionalProperties: false
  required: [bytes]
  properties:
    bytes: {type: string, description: "Base64."}
RevisionDeployment:
  type: object
  additionalProperties: false
  required: [manifest]
  properties:
    manifest: {$ref: "#/components/schemas/RevisionPartName"}
    returnsTo: {type: string, description: "For a rollback, the `key` of the deployment that it restores."}
    exclusive: {type: boolean, description: "Actions and tables that the deployment lacks are not in force, even if a concurrent one adds them."}
    force: {type: boolean, description: "As in `PUT /schema/{type}`."}
    removeActions: {type: array, items: {$ref: "#/components/schemas/Name"}}
    removeSchemas: {type: array, items: {$ref: "#/components/schemas/Name"}}
    removeTables: {type: array, items: {$ref: "#/components/schemas/Name"}}
Revisions:
  type: object
  additionalProperties: false
  required: [supported, items, tables]
  properties:
    supported: {type: boolean, description: "Always true."}
    items:
      type: array
      items:
        type: object
        additionalProperties: false
        required: [revision, time, author, kind, current, key, previous, manifest]
        properties:
          revision: {type: string, description: "The id, which follows from the folder's contents."}
          time: {$ref: "#/components/schemas/Time"}
          author: {type: string, description: "The subject of the token."}
          kind: {type: string, enum: [apply, rollback, baseline], description: "A `baseline` records the definitions from before the first revision."}
          current: {type: boolean}
          key: {type: string, description: "Identifies the deployment."}
          previous: {type: string, description: "The `key` to which a rollback returns, or empty."}
          manifest: {$ref: "#/components/schemas/RevisionPartName"}
    tables:
      type: object
      description: The parts of each table.
      additionalProperties: {type: array, items: {$ref: "#/components/schemas/RevisionPartName"}}
