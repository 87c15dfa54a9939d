/stream/ticket:
  post:
    operationId: postStreamTicket
    tags: [events]
    x-scope: state:read
    summary: A ticket for a page that opens a WebSocket
    description: |
      Browsers cannot send a token with a WebSocket. Connect to `/stream?ticket=TICKET` at the node's `STREAM_ADDR`
      instead: once, within 30 seconds, with the rights of the token that asked for it. `docs/live.md` has the messages.

      A subscription (`{"subscribe":{…}}`) has `id` and `aggregates`, and may have `content`, `since` or `page`,
      `fields` (only changes that touch these paths) and `show` (1 to 100 JSON Pointers: states have only these fields,
      as with the parameter `fields` of a read).
    responses:
      "201":
        description: Made.
        content: {application/json: {schema: {$ref: "#/components/schemas/StreamTicket"}}}

# The documents that it takes and gives.
StreamTicket:
  type: object
  additionalProperties: false
  required: [ticket, expiresAt]
  properties:
    ticket: {type: string}
    expiresAt: {$ref: "#/components/schemas/Time"}
