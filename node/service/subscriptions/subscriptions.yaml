/subscriptions:
  get:
    operationId: listSubscriptions
    x-lane: worker
    tags: [events]
    x-scope: events:read
    x-aggregates: filtered
    summary: List subscriptions
    description: >-
      Returns the subscriptions of this region. A subscription is listed only if the token can read all aggregates that
      the subscription covers.
    responses:
      "200":
        description: The subscriptions, ordered by name.
        content: {application/json: {schema: {$ref: "#/components/schemas/SubscriptionList"}}}
/subscriptions/{subscription}:
  parameters: [{$ref: "#/components/parameters/Subscription"}]
  get:
    operationId: getSubscription
    x-lane: worker
    tags: [events]
    x-scope: events:read
    x-aggregates: named
    summary: Get a subscription
    responses:
      "200":
        description: The settings and the current lag of the subscription.
        content: {application/json: {schema: {$ref: "#/components/schemas/Subscription"}}}
    x-problems: [not_found]
  put:
    operationId: putSubscription
    x-lane: worker
    tags: [events]
    x-scope: events:consume
    x-aggregates: named
    summary: Create or update a subscription
    description: |
      A subscription is a durable work queue (a consumer group) over the events of this region. Each matching event is
      delivered to one of the subscription's workers, at least once. The request is idempotent, so a service can send it
      every time it starts.

      `from` sets the start position of a new subscription. An existing subscription is repositioned only if `from`
      differs from its previous value. If the subscription exists in another region but not yet in this one, it
      continues from its position in the other region. A subscription that is created with a token limited to some
      aggregates is limited to the same aggregates, and each worker's token must allow at least those. See
      `docs/guides/subscriptions.md`.
    requestBody:
      required: true
      content:
        application/json:
          schema: {$ref: "#/components/schemas/SubscriptionSettings"}
          example: {types: [player], eventTypes: [battle.won], from: now, retries: 5, ackSeconds: 30}
    responses:
      "200":
        description: The subscription already existed and now has the given settings.
        content: {application/json: {schema: {$ref: "#/components/schemas/Subscription"}}}
      "201":
        description: The subscription was created.
        content: {application/json: {schema: {$ref: "#/components/schemas/Subscription"}}}
    x-problems: [too_large, gone, region_retired]
  delete:
    operationId: deleteSubscription
    x-lane: worker
    tags: [events]
    x-scope: events:consume
    x-aggregates: named
    summary: Delete a subscription
    parameters:
      - name: forget
        in: query
        description: >-
          If true, the next PUT in this region begins at its `from` instead of the position of another region. Until
          then, the subscription does not exist in this region.
        schema: {type: boolean, default: false}
    responses:
      "204":
        description: >-
          The subscription was deleted in this region, including its position and its parked (dead-lettered) events.
          Other regions are not affected.
    x-problems: [not_found, region_retired]
/subscriptions/{subscription}/take:
  parameters: [{$ref: "#/components/parameters/Subscription"}]
  post:
    operationId: takeEvents
    tags: [events]
    x-scope: events:consume
    x-aggregates: named
    summary: Poll a subscription for events
    description: >-
      Leases the returned events to the calling worker for `ackSeconds`. Events that are not acknowledged within that
      time are delivered again, possibly to another worker. The events of one aggregate are delivered in order. With
      `waitMs`, the request waits for events and returns as soon as one is available. It also waits up to a second
      for another region to store the next event (`storedIn`).
    requestBody:
      required: false
      content:
        application/json:
          schema: {$ref: "#/components/schemas/TakeRequest"}
          example: {limit: 100, waitMs: 100}
    responses:
      "200":
        description: The leased events. The list is empty if no events are available.
        content: {application/json: {schema: {$ref: "#/components/schemas/TakenEvents"}}}
    x-problems: [not_found, gone, region_retired]
/subscriptions/{subscription}/done:
  parameters: [{$ref: "#/components/parameters/Subscription"}]
  post:
    operationId: finishEvents
    tags: [events]
    x-scope: events:consume
    x-aggregates: named
    summary: Acknowledge leased events
    description: >-
      Acknowledges all events of the lease except those listed in `failed`, `released` or `running`. Acknowledged
      events are not delivered again in this region. Failed events are delivered again with exponential backoff and are
      parked (dead-lettered) when their `retries` are exhausted. If leases keep expiring, the last retry delivers each
      event alone, so an event that crashes workers cannot cause others to be parked. The request is idempotent.
    requestBody:
      required: true
      content:
        application/json:
          schema: {$ref: "#/components/schemas/DoneRequest"}
          example: {lease: "5fd2b1c09a7e3d445fd2b1c0", failed: []}
    responses:
      "204":
        description: The acknowledgment was stored.
    x-problems: [not_found, gone, region_retired]
/subscriptions/{subscription}/parked:
  parameters: [{$ref: "#/components/parameters/Subscription"}]
  get:
    operationId: listParkedEvents
    x-lane: worker
    tags: [events]
    x-scope: events:read
    x-aggregates: named
    summary: List parked (dead-lettered) events
    responses:
      "200":
        description: The events that exhausted their retries, in the order in which they were parked.
        content: {application/json: {schema: {$ref: "#/components/schemas/ParkedEvents"}}}
    x-problems: [not_found]
/subscriptions/{subscription}/parked/retry:
  parameters: [{$ref: "#/components/parameters/Subscription"}]
  post:
    operationId: retryParkedEvents
    x-lane: worker
    tags: [events]
    x-scope: events:consume
    x-aggregates: named
    summary: Retry parked (dead-lettered) events
    requestBody:
      required: false
      content:
        application/json:
          schema: {$ref: "#/components/schemas/RetryRequest"}
          example: {events: []}
    responses:
      "200":
        description: The events will be delivered next, and their attempt counts are reset.
        content: {application/json: {schema: {$ref: "#/components/schemas/RetriedEvents"}}}
    x-problems: [not_found, gone, region_retired]
/subscriptions/{subscription}/resume:
  parameters: [{$ref: "#/components/parameters/Subscription"}]
  post:
    operationId: resumeSubscription
    x-lane: worker
    tags: [events]
    x-scope: events:consume
    x-aggregates: named
    summary: Resume a subscription that a gap has stopped
    description: >-
      If this region lacks events that the subscription may not have processed, the subscription shows `gap`, and the
      requests that would change it get 410 `gone`. This request continues at the position of the region that delivered
      the events last. It gets 410 too while that position leaves a gap. Without a gap, it changes nothing.
    requestBody:
      required: false
      content:
        application/json:
          schema: {$ref: "#/components/schemas/ResumeRequest"}
          example: {acceptGap: false}
    responses:
      "200":
        description: The subscription delivers events.
        content: {application/json: {schema: {$ref: "#/components/schemas/Subscription"}}}
    x-problems: [not_found, gone, region_retired]

# The documents that it takes and gives.
SubscriptionSettings:
  type: object
  additionalProperties: false
  properties:
    types:
      type: array
      minItems: 1
      maxItems: 64
      items: {$ref: "#/components/schemas/Name"}
      description: >-
        Delivers only events that change aggregates of these types. Defaults to all types except the internal `gs.`
        types.
    eventTypes:
      type: array
      minItems: 1
      maxItems: 64
      items: {$ref: "#/components/schemas/Name"}
      description: >-
        Delivers only events of these event types. Defaults to all event types except the steps of an expiry that
        `gs.expired` reports, whose types begin with `gs.expiry.`.
    regions: {$ref: "#/components/schemas/SubscriptionRegions"}
    from:
      type: string
      default: now
      description: >-
        The start position: `now`, `start` (the oldest event that the region retains), or a cursor from the event feed
        or a live stream.
    retries:
      type: integer
      minimum: 0
      maximum: 100
      default: 5
      description: The number of times that a failed event is delivered again after the first attempt.
    ackSeconds:
      type: integer
      minimum: 1
      maximum: 86400
      default: 30
      description: "The lease duration: the number of seconds that a worker has to acknowledge its events."
    storedIn:
      type: integer
      minimum: 1
      maximum: 999
      default: 2
      description: >-
        Delivers an event only when this many regions have stored it. Regions that are drained, suspended or retired, or
        have never started, are not awaited. With 2, a worker receives no event that the loss or suspension of one
        region can undo. With 1, workers continue while their region is cut off.
SubscriptionRegions:
  description: >-
    Delivers only events that were written in these regions; `own` is the region that serves the request. Defaults to
    all regions. A region that is added continues from the position of the region that delivered its events last.
  oneOf:
    - {type: string, enum: [own]}
    - {type: array, minItems: 1, maxItems: 64, items: {type: string}}
Subscription:
  type: object
  additionalProperties: false
  required: [name, from, retries, ackSeconds, storedIn, lag, leased, parked, gone]
  properties:
    name: {$ref: "#/components/schemas/Name"}
    types: {type: array, items: {$ref: "#/components/schemas/Name"}}
    eventTypes: {type: array, items: {$ref: "#/components/schemas/Name"}}
    regions: {$ref: "#/components/schemas/SubscriptionRegions"}
    from: {type: string}
    retries: {type: integer}
    ackSeconds: {type: integer}
    storedIn: {type: integer}
    lag:
      type: object
      description: >-
        The number of unacknowledged events, excluding parked events, and the age of the oldest one in seconds.
      additionalProperties: false
      required: [events, seconds]
      properties:
        events: {$ref: "#/components/schemas/Count"}
        seconds: {$ref: "#/components/schemas/Count"}
        more: {type: boolean, description: "True if the node is still counting, so that the actual number of events is higher."}
        awaitsRegions: {type: boolean, description: "True if `storedIn` holds back the next event, and so all later ones."}
    leased: {allOf: [{$ref: "#/components/schemas/Count"}], description: "The number of events that are currently leased to workers."}
    parked:
      allOf: [{$ref: "#/components/schemas/Count"}]
      description: The number of events that are parked (dead-lettered) because they exhausted their retries.
    gone:
      allOf: [{$ref: "#/components/schemas/Count"}]
      description: The sum of the accepted gaps, and so an upper bound of the matching events that were skipped.
    gap:
      allOf: [{$ref: "#/components/schemas/Count"}]
      description: >-
        Present while missing events stop the subscription. The number is an upper bound, because the region cannot tell
        which of them match.
SubscriptionList:
  type: object
  additionalProperties: false
  required: [items]
  properties:
    items: {type: array, items: {$ref: "#/components/schemas/Subscription"}}
    otherRegions:
      type: array
      description: The subscriptions that other regions have. Empty for a token with aggregate patterns.
      items:
        type: object
        additionalProperties: false
        required: [name, region]
        properties: {name: {type: string}, region: {$ref: "#/components/schemas/Region"}}
TakeRequest:
  type: object
  additionalProperties: false
  properties:
    limit: {type: integer, minimum: 1, maximum: 1000, default: 100}
    waitMs:
      type: integer
      minimum: 0
      default: 0
      description: >-
        The maximum time, in milliseconds, to wait for the first event. Values above 60,000 are treated as 60,000.
TakenEvents:
  type: object
  additionalProperties: false
  required: [events, lease]
  properties:
    events: {type: array, items: {$ref: "#/components/schemas/FeedEvent"}}
    lease: {type: string, nullable: true, description: "The lease ID to send with the acknowledgment (`done`). Null if there are no events."}
    until: {allOf: [{$ref: "#/components/schemas/Time"}], description: "The time at which the lease expires and the events can be delivered to other workers."}
    ackSeconds: {type: integer, description: "The duration of the lease. Absent if there are no events."}
    waitedMs: {type: integer, description: "The time from the arrival of the request to the start of the lease. Absent if there are no events."}
DoneRequest:
  type: object
  additionalProperties: false
  required: [lease]
  properties:
    lease: {type: string}
    failed: {type: array, items: {type: string}, description: "The `eventId` of each event that the worker failed to process."}
    released:
      type: array
      items: {type: string}
      description: The events that the worker has not started. They are available again at once, and use no retry.
    running:
      type: array
      items: {type: string}
      description: >-
        The events that the worker is still processing. They stay in the lease, which is renewed for `ackSeconds` and
        needs another `done`.
ParkedEvents:
  type: object
  additionalProperties: false
  required: [events, parked]
  properties:
    events:
      type: array
      items: {$ref: "#/components/schemas/FeedEvent"}
      description: >-
        The parked events in the format of the event feed, up to a total of 4 MiB. Events that the region no longer
        retains are omitted.
    parked:
      type: array
      items:
        type: object
        additionalProperties: false
        required: [eventId, attempts, parkedAt]
        properties:
          eventId: {type: string}
          attempts: {type: integer}
          parkedAt: {$ref: "#/components/schemas/Time"}
ResumeRequest:
  type: object
  additionalProperties: false
  properties:
    acceptGap: {type: boolean, default: false, description: "If true, the subscription skips the missing events instead."}
RetryRequest:
  type: object
  additionalProperties: false
  properties:
    events: {type: array, items: {type: string}, description: "The `eventId` of each event to retry. Defaults to all parked events."}
RetriedEvents:
  type: object
  additionalProperties: false
  required: [retried, parked]
  properties:
    retried: {$ref: "#/components/schemas/Count"}
    parked:
      allOf: [{$ref: "#/components/schemas/Count"}]
      description: >-
        The number of events that are still parked. Requested events remain parked if the subscription has no capacity
        for them.
