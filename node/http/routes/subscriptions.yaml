/subscriptions:
  get:
    operationId: listSubscriptions
    tags: [events]
    x-scope: events:read
    summary: The named subscriptions of this region
    description: Those that are about nothing else than what the token may read.
    responses:
      "200":
        description: All of them, by name.
        content: {application/json: {schema: {$ref: "#/components/schemas/SubscriptionList"}}}
/subscriptions/{subscription}:
  parameters: [{$ref: "#/components/parameters/Subscription"}]
  get:
    operationId: getSubscription
    tags: [events]
    x-scope: events:read
    summary: What a subscription is for, and how far behind its workers are
    responses:
      "200":
        description: As it is now.
        content: {application/json: {schema: {$ref: "#/components/schemas/Subscription"}}}
    x-problems: [not_found]
  put:
    operationId: putSubscription
    tags: [events]
    x-scope: events:read
    summary: Make a named subscription, or change it
    description: |
      A service that works through the region's events like a queue: each event that concerns it goes to one of its
      workers, at least once. Send the same document at every start of the service: it changes nothing. `from` says where
      a new subscription begins, and moves one that is there only if it is another than before. In a region that does not
      have it yet, while another has, it goes on where that one stands. A token that is limited to some aggregates makes a
      subscription that is, too. `docs/subscriptions.md` has the whole story.
    requestBody:
      required: true
      content:
        application/json:
          schema: {$ref: "#/components/schemas/SubscriptionSettings"}
          example: {types: [player], eventTypes: [battle.won], from: now, retries: 5, ackSeconds: 30}
    responses:
      "200":
        description: It was there, and is as you say.
        content: {application/json: {schema: {$ref: "#/components/schemas/Subscription"}}}
      "201":
        description: It is made.
        content: {application/json: {schema: {$ref: "#/components/schemas/Subscription"}}}
    x-problems: [too_large, region_retired]
  delete:
    operationId: deleteSubscription
    tags: [events]
    x-scope: events:read
    summary: Remove a subscription from this region
    responses:
      "204":
        description: It is gone, with its place and its parked events. Those of other regions stay.
    x-problems: [not_found, region_retired]
/subscriptions/{subscription}/take:
  parameters: [{$ref: "#/components/parameters/Subscription"}]
  post:
    operationId: takeEvents
    tags: [events]
    x-scope: events:read
    summary: Events for one worker
    description: |
      They are this worker's for `ackSeconds`; then others get what it is not done with. Events of one aggregate come in
      order. With `waitMs` the answer comes as soon as there is an event.
    requestBody:
      required: false
      content:
        application/json:
          schema: {$ref: "#/components/schemas/TakeRequest"}
          example: {limit: 100, waitMs: 100}
    responses:
      "200":
        description: Events, or none.
        content: {application/json: {schema: {$ref: "#/components/schemas/TakenEvents"}}}
    x-problems: [not_found, region_retired]
/subscriptions/{subscription}/done:
  parameters: [{$ref: "#/components/parameters/Subscription"}]
  post:
    operationId: finishEvents
    tags: [events]
    x-scope: events:read
    summary: A worker is done with its events
    description: |
      Those in `failed` come again after a pause that doubles each time, and are parked once `retries` are used up. The
      others never come again. May be repeated.
    requestBody:
      required: true
      content:
        application/json:
          schema: {$ref: "#/components/schemas/DoneRequest"}
          example: {lease: "5fd2b1c09a7e3d445fd2b1c0", failed: []}
    responses:
      "204":
        description: It is stored.
    x-problems: [not_found, gone, region_retired]
/subscriptions/{subscription}/parked:
  parameters: [{$ref: "#/components/parameters/Subscription"}]
  get:
    operationId: listParkedEvents
    tags: [events]
    x-scope: events:read
    summary: Events that failed too often
    responses:
      "200":
        description: All of them, those first that were parked first.
        content: {application/json: {schema: {$ref: "#/components/schemas/ParkedEvents"}}}
    x-problems: [not_found]
/subscriptions/{subscription}/parked/retry:
  parameters: [{$ref: "#/components/parameters/Subscription"}]
  post:
    operationId: retryParkedEvents
    tags: [events]
    x-scope: events:read
    summary: Give parked events to workers again
    requestBody:
      required: false
      content:
        application/json:
          schema: {$ref: "#/components/schemas/RetryRequest"}
          example: {events: []}
    responses:
      "200":
        description: They are given out next, as if they had never been tried.
        content: {application/json: {schema: {$ref: "#/components/schemas/RetriedEvents"}}}
    x-problems: [not_found, region_retired]

# The documents that it takes and gives.
SubscriptionSettings:
  type: object
  additionalProperties: false
  properties:
    types: {type: array, minItems: 1, maxItems: 64, items: {$ref: "#/components/schemas/Name"}, description: "Events that change aggregates of these types; absent: of all but the nodes' own."}
    eventTypes: {type: array, minItems: 1, maxItems: 64, items: {$ref: "#/components/schemas/Name"}, description: "Only events of these types; absent: all."}
    from: {type: string, default: now, description: "`now`, `start` (the first event that the region keeps), or a cursor of the feed or of a stream."}
    retries: {type: integer, minimum: 0, maximum: 100, default: 5, description: After the first attempt.}
    ackSeconds: {type: integer, minimum: 1, maximum: 86400, default: 30, description: For so long a worker has its events.}
Subscription:
  type: object
  additionalProperties: false
  required: [name, from, retries, ackSeconds, lag, leased, parked, gone]
  properties:
    name: {$ref: "#/components/schemas/Name"}
    types: {type: array, items: {$ref: "#/components/schemas/Name"}}
    eventTypes: {type: array, items: {$ref: "#/components/schemas/Name"}}
    from: {type: string}
    retries: {type: integer}
    ackSeconds: {type: integer}
    lag:
      type: object
      description: Events that no worker is done with yet, parked ones apart, and how old the oldest is.
      additionalProperties: false
      required: [events, seconds]
      properties:
        events: {$ref: "#/components/schemas/Count"}
        seconds: {$ref: "#/components/schemas/Count"}
        more: {type: boolean, description: "There are more: they are still being counted."}
    leased: {allOf: [{$ref: "#/components/schemas/Count"}], description: Events that workers have now.}
    parked: {allOf: [{$ref: "#/components/schemas/Count"}], description: Events that failed too often.}
    gone: {allOf: [{$ref: "#/components/schemas/Count"}], description: "Events that the region no longer kept when their turn came, whether they concerned the subscription or not."}
SubscriptionList:
  type: object
  additionalProperties: false
  required: [items]
  properties:
    items: {type: array, items: {$ref: "#/components/schemas/Subscription"}}
TakeRequest:
  type: object
  additionalProperties: false
  properties:
    limit: {type: integer, minimum: 1, maximum: 1000, default: 100}
    waitMs: {type: integer, minimum: 0, default: 0, description: "Milliseconds to wait for the first event; more than 60000 are cut to that."}
TakenEvents:
  type: object
  additionalProperties: false
  required: [events, lease]
  properties:
    events: {type: array, items: {$ref: "#/components/schemas/FeedEvent"}}
    lease: {type: string, nullable: true, description: "For `done`; null if there are no events."}
    until: {allOf: [{$ref: "#/components/schemas/Time"}], description: Then others may get them.}
DoneRequest:
  type: object
  additionalProperties: false
  required: [lease]
  properties:
    lease: {type: string}
    failed: {type: array, items: {type: string}, description: "`eventId` of each event that did not work out."}
ParkedEvents:
  type: object
  additionalProperties: false
  required: [events, parked]
  properties:
    events: {type: array, items: {$ref: "#/components/schemas/FeedEvent"}, description: "As the feed has them, up to 4 MiB; without those that the region no longer keeps."}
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
RetryRequest:
  type: object
  additionalProperties: false
  properties:
    events: {type: array, items: {type: string}, description: "`eventId` of those to try again; absent: all."}
RetriedEvents:
  type: object
  additionalProperties: false
  required: [retried, parked]
  properties:
    retried: {$ref: "#/components/schemas/Count"}
    gone: {allOf: [{$ref: "#/components/schemas/Count"}], description: "Events that were not retried because retention has removed them; absent: none."}
    parked: {allOf: [{$ref: "#/components/schemas/Count"}], description: "What is still parked: there may have been no room for all."}
