/violations:
  get:
    operationId: listViolations
    x-lane: worker
    tags: [rules]
    x-scope: audit:read
    x-aggregates: filtered
    summary: List cross-region violations
    description: |
      Returns events that were valid in their own region but violate a rule in combination with concurrent events,
      oldest first. If two events are valid separately and invalid together, the later one is reported. Events are
      ordered by timestamp and then by region, so every region reports the same event. The list orders the events of one
      millisecond by the text of their ids. The list also has the duplicates of retried requests that were spent before
      their cancellation, under the rule `duplicate`.

      An event is evaluated only when no earlier event can still arrive. An unavailable region therefore delays the
      detection of violations, but this delay does not block reads or writes.

      In rare cases, an event arrives after events with later timestamps have been evaluated. Its source can be a new
      region, a region that was retired before it ever connected, or a region with a replaced disk and a slow clock. The
      nodes then evaluate the later events again, but do not withdraw violations that they have already recorded.

      If a region loses its disk, violations among its earlier writes appear in this list late. The regions must first
      agree on which of those writes survived, which takes at least `GS_CLOSE_AFTER` milliseconds (30 seconds by
      default).

      An event that the nodes could not validate is `flagged` with the rule `unvalidated`.

      A *compensation* is the automatic rollback of a violating event. It merges with concurrent writes like any other
      write. If a compensation restores a field while another region sets that field, the two writes conflict. If a
      compensation adds an element back to a set while another region concurrently removes that element, the element
      stays in the set.
    parameters:
      - {name: type, in: query, description: "The aggregate type to filter by.", schema: {$ref: "#/components/schemas/Name"}}
      - {name: id, in: query, description: "The aggregate ID to filter by. Use it together with `type`.", schema: {$ref: "#/components/schemas/Name"}}
      - name: region
        in: query
        description: A region name. Returns only events that were written in that region, by any incarnation.
        schema: {$ref: "#/components/schemas/Region"}
      - {name: actor, in: query, description: "Returns only events that this subject wrote. An empty value does not filter.", schema: {type: string}}
      - {name: since, in: query, description: "Returns only events from this time on (RFC 3339).", x-form: time, schema: {type: string}}
      - {$ref: "#/components/parameters/Limit"}
      - {name: cursor, in: query, description: "The `next` value of the previous page.", schema: {$ref: "#/components/schemas/Name"}}
    responses:
      "200":
        description: A page of violations.
        content: {application/json: {schema: {$ref: "#/components/schemas/ViolationPage"}}}

# The documents that it gives.
ViolationPage:
  type: object
  additionalProperties: false
  required: [items, next]
  properties:
    items: {type: array, items: {$ref: "#/components/schemas/EventViolation"}}
    next: {type: string, nullable: true, description: "The `cursor` value for the next page, or null on the last page."}
EventViolation:
  type: object
  additionalProperties: false
  required: [eventId, eventType, aggregateType, aggregateId, region, actor, timestamp, done, violations]
  properties:
    eventId: {type: string}
    eventType: {type: string}
    aggregateType: {$ref: "#/components/schemas/Name"}
    aggregateId: {$ref: "#/components/schemas/Name"}
    region: {$ref: "#/components/schemas/Region"}
    actor: {type: string}
    timestamp: {$ref: "#/components/schemas/Time"}
    done:
      type: string
      enum: [flagged, compensated]
      description: >-
        The action that was taken, according to the schema's `onRemoteBreach` setting. `flagged` means that the event
        remains in effect. `compensated` means that one `gs.rollback` event has rolled it back in every aggregate that
        it changed.
    reason:
      type: string
      description: >-
        The reason why the event could not be compensated. Present only if `done` is `flagged`, and the schema requests
        compensation or the event is a duplicate.
    violations: {type: array, items: {$ref: "#/components/schemas/Violation"}}
