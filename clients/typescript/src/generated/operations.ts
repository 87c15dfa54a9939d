// Generated from the OpenAPI document by generate.py. Do not edit.
import type { Int } from "../api.js";
import type * as Api from "./schemas.js";

export interface Operations {
    /** Get the dashboard page: `GET /`. */
    getDashboard: { arguments: { ifNoneMatch?: string | undefined; prefer?: string | undefined }; result: string
        | undefined };
    /** List all actions with their statistics: `GET /actions`. */
    listActions: { arguments: { prefer?: string | undefined }; result: Api.Actions };
    /** Delete an action: `DELETE /actions/{action}`. */
    deleteAction: { arguments: { action: string; prefer?: string | undefined }; result: undefined };
    /** Get an action's definition: `GET /actions/{action}`. */
    getAction: { arguments: { action: string; prefer?: string | undefined }; result: Api.ActionDefinition };
    /** Call an action: `POST /actions/{action}`. */
    callAction: { arguments: { action: string; idempotencyKey?: string | null | undefined; replayOnly?: "true" | "false"
        | undefined; wait?: number | undefined; storedIn?: number | undefined; home?: "borrow" | "claim" | undefined;
        player?: string | undefined; dryRun?: "true" | "false" | undefined; each?: Api.Name | undefined; run?: string
        | undefined; skipRules?: "true" | "false" | undefined; idempotencyRegion?: string | undefined; prefer?: string
        | undefined; body?: { [key: string]: unknown } }; result: Api.ActionOutcome };
    /** Create or replace an action: `PUT /actions/{action}`. */
    putAction: { arguments: { action: string; dryRun?: "true" | "false" | undefined; prefer?: string | undefined;
        body: Api.ActionDefinition }; result: Api.ActionStored };
    /** List an action's recent failures: `GET /actions/{action}/errors`. */
    listActionErrors: { arguments: { action: string; prefer?: string | undefined }; result: Api.ActionErrors };
    /** Get event statistics: `GET /analytics/events`. */
    getEventAnalytics: { arguments: { window?: "1m" | "1h" | "24h" | undefined; scope?: "region" | "cluster"
        | undefined; prefer?: string | undefined }; result: Api.EventAnalytics };
    /** Get the load of the last hour: `GET /analytics/load`. */
    getLoadAnalytics: { arguments: { prefer?: string | undefined }; result: Api.LoadAnalytics };
    /** List slow requests, and the most read and awaited aggregates: `GET /analytics/requests`. */
    getRequestAnalytics: { arguments: { prefer?: string | undefined }; result: Api.RequestAnalytics };
    /** Get state change statistics: `GET /analytics/state`. */
    getStateAnalytics: { arguments: { type?: Api.Name | undefined; window?: "1m" | "1h" | "24h" | undefined;
        scope?: "region" | "cluster" | undefined; prefer?: string | undefined }; result: Api.StateAnalytics };
    /** Get the stored bytes and their growth, by type and by table: `GET /analytics/storage`. */
    getStorageAnalytics: { arguments: { prefer?: string | undefined }; result: Api.StorageAnalytics };
    /** List audit log entries: `GET /audit`. */
    listAudit: { arguments: { subject?: string | undefined; target?: string | undefined; aggregate?: string | undefined;
        hasReason?: boolean | undefined; kind?: "write" | "admin" | "read" | "refusal" | undefined; since?: string
        | undefined; until?: string | undefined; actor?: string | undefined; from?: string | undefined; to?: string
        | undefined; limit?: number | undefined; cursor?: string | undefined; prefer?: string | undefined };
        result: Api.AuditPage };
    /** List active bans: `GET /bans`. */
    listBans: { arguments: { limit?: number | undefined; cursor?: Api.Name | undefined; prefer?: string | undefined };
        result: Api.BanList };
    /** Get this node's replication status: `GET /cluster`. */
    getCluster: { arguments: { prefer?: string | undefined }; result: Api.Cluster };
    /** Confirm the disk is current: `POST /cluster/confirm-disk`. */
    confirmDisk: { arguments: { prefer?: string | undefined }; result: Api.DiskConfirmed };
    /** Get the state digest: `GET /cluster/digest`. */
    getClusterDigest: { arguments: { prefer?: string | undefined }; result: Api.Digest };
    /** Bring drained regions back: `DELETE /cluster/drain`. */
    endDrain: { arguments: { region?: string | undefined; prefer?: string | undefined }; result: Api.DrainsLeft };
    /** Drain this region before a planned stop: `POST /cluster/drain`. */
    drainRegion: { arguments: { prefer?: string | undefined; body?: Api.DrainRequest }; result: Api.Drain };
    /** Let this fenced region continue without its peers: `POST /cluster/unfence`. */
    unfenceRegion: { arguments: { prefer?: string | undefined }; result: Api.Unfenced };
    /** List conflicts: `GET /conflicts`. */
    listConflicts: { arguments: { type?: string | undefined; actor?: string | undefined; eventType?: string | undefined;
        from?: string | undefined; to?: string | undefined; limit?: number | undefined; cursor?: string | undefined;
        prefer?: string | undefined }; result: Api.Ledger };
    /** Get a dashboard file: `GET /dashboard/{file}`. */
    getDashboardFile: { arguments: { file: string; ifNoneMatch?: string | undefined; prefer?: string | undefined };
        result: string | undefined };
    /** Check the setup and health of all regions: `GET /doctor`. */
    getDoctor: { arguments: { prefer?: string | undefined }; result: Api.Diagnosis };
    /** List erasures: `GET /erasures`. */
    listErasures: { arguments: { type?: Api.Name | undefined; since?: string | undefined; limit?: number | undefined;
        cursor?: Api.Name | undefined; prefer?: string | undefined }; result: Api.ErasureList };
    /** Read the event feed: `GET /events`. */
    getFeed: { arguments: { since?: string | undefined; type?: string | undefined; id?: string | undefined;
        wait?: number | undefined; actor?: string | undefined; prefer?: string | undefined; limit?: number | undefined
        }; result: Api.Feed };
    /** Write events: `POST /events`. */
    postEvents: { arguments: { idempotencyKey?: string | null | undefined; replayOnly?: "true" | "false" | undefined;
        wait?: number | undefined; storedIn?: number | undefined; home?: "borrow" | "claim" | undefined;
        idempotencyRegion?: string | undefined; prefer?: string | undefined; body: Api.NewEvents };
        result: Api.WrittenEvents | Api.EventBatch };
    /** List an aggregate's events: `GET /events/{type}/{id}`. */
    getHistory: { arguments: { type: Api.Name; id: Api.Name; from?: string | undefined; to?: string | undefined;
        actor?: string | undefined; eventType?: string | undefined; ops?: "true" | "false" | undefined; order?: "asc"
        | "desc" | undefined; limit?: number | undefined; cursor?: string | undefined; prefer?: string | undefined };
        result: Api.History };
    /** List forks: `GET /forks`. */
    listForks: { arguments: { offset?: number | undefined; allRegions?: boolean | undefined; idempotencyKey?: string
        | null | undefined; actor?: string | undefined; aggregateType?: string | undefined; aggregateId?: string
        | undefined; prefer?: string | undefined }; result: Api.Forks };
    /** Dismiss matching lost writes: `POST /forks/refused/dismiss`. */
    dismissMatchingLostWrites: { arguments: { dryRun?: "true" | "false" | undefined; eventId?: string | undefined;
        actor?: string | undefined; aggregateType?: string | undefined; aggregateId?: string | undefined;
        cursor?: number | undefined; prefer?: string | undefined }; result: Api.LostWriteOutcomes };
    /** Repeat lost writes: `POST /forks/refused/repeat`. */
    repeatLostWrites: { arguments: { ifMatch?: string | undefined; dryRun?: "true" | "false" | undefined;
        confirm?: "true" | "false" | undefined; eventId?: string | undefined; actor?: string | undefined;
        aggregateType?: string | undefined; aggregateId?: string | undefined; cursor?: number | undefined;
        prefer?: string | undefined }; result: Api.LostWriteOutcomes };
    /** Get a fork: `GET /forks/{forkOrigin}`. */
    getFork: { arguments: { forkOrigin: string; prefer?: string | undefined }; result: Api.Fork };
    /** Resolve a fork: `POST /forks/{forkOrigin}/decide`. */
    decideFork: { arguments: { forkOrigin: string; prefer?: string | undefined; body: Api.ForkChoice };
        result: Api.ForkDecided };
    /** Dismiss lost writes: `DELETE /forks/{forkOrigin}/refused`. */
    dismissLostWrites: { arguments: { forkOrigin: string; through?: number | undefined; prefer?: string | undefined };
        result: undefined };
    /** Get the node's health: `GET /health`. */
    getHealth: { arguments: { prefer?: string | undefined }; result: Api.Health };
    /** Probe liveness: `GET /health/live`. */
    getHealthLive: { arguments: { prefer?: string | undefined }; result: Api.Level };
    /** Probe readiness: `GET /health/ready`. */
    getHealthReady: { arguments: { standby?: "true" | "false" | undefined; players?: "true" | "false" | undefined;
        prefer?: string | undefined }; result: Api.Level };
    /** Search all events: `GET /history`. */
    findHistory: { arguments: { actor?: string | undefined; subject?: string | undefined; eventId?: string | undefined;
        eventType?: string | undefined; type?: string | undefined; from?: string | undefined; to?: string | undefined;
        order?: "asc" | "desc" | undefined; limit?: number | undefined; cursor?: string | undefined; prefer?: string
        | undefined }; result: Api.FoundEvents };
    /** Get the token's subject, and its player ID or permissions: `GET /me`. */
    getMe: { arguments: { prefer?: string | undefined }; result: Api.Me };
    /** Get Prometheus metrics: `GET /metrics`. */
    getMetrics: { arguments: { prefer?: string | undefined }; result: string };
    /** Get this OpenAPI document: `GET /openapi.json`. */
    getOpenApi: { arguments: { ifNoneMatch?: string | undefined; prefer?: string | undefined }; result: Api.Free
        | undefined };
    /** Get the OpenAPI document for game servers: `GET /openapi/game-servers.json`. */
    getServerOpenApi: { arguments: { ifNoneMatch?: string | undefined; prefer?: string | undefined }; result: Api.Free
        | undefined };
    /** List the peer regions: `GET /peers`. */
    getPeers: { arguments: { prefer?: string | undefined }; result: Api.Peers };
    /** Retire a region permanently: `POST /peers/{region}/retire`. */
    retirePeer: { arguments: { region: string; stopped?: "true" | "false" | undefined; prefer?: string | undefined;
        body?: Api.Retire }; result: Api.Retired };
    /** Suspend a failed region until it returns: `POST /peers/{region}/suspend`. */
    suspendPeer: { arguments: { region: string; stopped?: "true" | "false" | undefined; force?: "true" | "false"
        | undefined; prefer?: string | undefined }; result: Api.Suspension };
    /** Preview a player's erasure, or get its progress: `GET /players/{player}/erase`. */
    getPlayerErasure: { arguments: { player: string; prefer?: string | undefined }; result: Api.PlayerErasure };
    /** Erase a player in all regions: `POST /players/{player}/erase`. */
    erasePlayer: { arguments: { player: string; ifMatch?: string | undefined; wait?: number | undefined; prefer?: string
        | undefined; body: Api.EraseRequest }; result: Api.PlayerErasure };
    /** Export a player's data: `GET /players/{player}/export`. */
    exportPlayer: { arguments: { player: string; cursor?: string | undefined; prefer?: string | undefined };
        result: Api.PlayerExport };
    /** Get a public aggregate: `GET /public/{type}/{id}`. */
    getPublic: { arguments: { type: Api.Name; id: Api.Name; ifNoneMatch?: string | undefined; fields?: string | string[]
        | undefined; prefer?: string | undefined }; result: Api.PublicState | undefined };
    /** List a public collection's entries: `GET /public/{type}/{id}/entries`. */
    getPublicEntries: { arguments: { type: Api.Name; id: Api.Name; path?: string | undefined; from?: number | undefined;
        limit?: number | undefined; top?: number | undefined; around?: string | undefined; n?: number | undefined;
        members?: string | string[] | undefined; separator?: string | undefined; minScore?: Int | undefined;
        maxScore?: Int | undefined; last?: number | undefined; order?: "asc" | "desc" | undefined; cursor?: string
        | undefined; since?: string | undefined; ifNoneMatch?: string | undefined; prefer?: string | undefined };
        result: Api.Entries | undefined };
    /** List quarantined items: `GET /quarantine`. */
    listQuarantine: { arguments: { prefer?: string | undefined }; result: Api.Quarantine };
    /** Get a quarantined item: `GET /quarantine/{heldId}`. */
    getQuarantined: { arguments: { heldId: string; prefer?: string | undefined }; result: Api.Held };
    /** Release a quarantined log batch: `POST /quarantine/{heldId}/release`. */
    releaseQuarantined: { arguments: { heldId: string; prefer?: string | undefined; body: Api.Release };
        result: Api.Released };
    /** List deployments of revisions: `GET /revisions`. */
    listRevisions: { arguments: { prefer?: string | undefined }; result: Api.Revisions };
    /** Switch to an uploaded revision: `POST /revisions`. */
    deployRevision: { arguments: { ifMatch?: string | undefined; prefer?: string | undefined;
        body: Api.RevisionDeployment }; result: undefined };
    /** Upload a part of a revision: `POST /revisions/parts`. */
    storeRevisionPart: { arguments: { prefer?: string | undefined; body: Api.RevisionPart }; result: {
        part: Api.RevisionPartName } };
    /** Get a part of a revision: `GET /revisions/parts/{part}`. */
    getRevisionPart: { arguments: { part: Api.RevisionPartName; prefer?: string | undefined }; result: Api.RevisionPart
        };
    /** Cancel events on all their aggregates: `POST /rollback`. */
    rollBackEvents: { arguments: { dryRun?: "true" | "false" | undefined; consequences?: "true" | "false" | undefined;
        differences?: "all" | undefined; ifMatch?: string | undefined; idempotencyKey?: string | null | undefined;
        wait?: number | undefined; storedIn?: number | undefined; home?: "borrow" | "claim" | undefined;
        idempotencyRegion?: string | undefined; prefer?: string | undefined; body: Api.EventsRollback };
        result: Api.EventsRollbackResult };
    /** Find the consequences of canceling many events: `POST /rollback/consequences`. */
    findRollbackConsequences: { arguments: { prefer?: string | undefined; body: Api.ConsequencesRequest };
        result: Api.Consequences };
    /** Backtest a schema: `POST /rules/check`. */
    checkRules: { arguments: { prefer?: string | undefined; body: Api.NewRulesCheck }; result: Api.RulesCheck };
    /** Cancel a backtest: `DELETE /rules/checks/{checkId}`. */
    deleteCheck: { arguments: { checkId: string; prefer?: string | undefined }; result: Api.RulesCheck };
    /** Get a backtest: `GET /rules/checks/{checkId}`. */
    getCheck: { arguments: { checkId: string; prefer?: string | undefined }; result: Api.RulesCheck };
    /** List all schemas: `GET /schema`. */
    listSchemas: { arguments: { prefer?: string | undefined }; result: Api.Schemas };
    /** Delete a schema: `DELETE /schema/{type}`. */
    deleteSchema: { arguments: { type: Api.Name; ifMatch?: string | undefined; force?: "true" | "false" | undefined;
        prefer?: string | undefined }; result: undefined };
    /** Get a type's schema: `GET /schema/{type}`. */
    getSchema: { arguments: { type: Api.Name; prefer?: string | undefined }; result: Api.Schema };
    /** Create or replace a schema: `PUT /schema/{type}`. */
    putSchema: { arguments: { type: Api.Name; ifMatch?: string | undefined; ifNoneMatch?: "*" | undefined;
        dryRun?: "true" | "false" | undefined; force?: "true" | "false" | undefined; prefer?: string | undefined;
        body: Api.Schema }; result: Api.SchemaSet };
    /** List aggregate types: `GET /state`. */
    listTypes: { arguments: { moment?: "now" | undefined; prefer?: string | undefined }; result: Api.TypeList };
    /** Read several aggregates consistently: `POST /state/read`. */
    readStates: { arguments: { fields?: string | string[] | undefined; outline?: number | undefined; prefer?: string
        | undefined; body: Api.StateRead }; result: Api.StateCut };
    /** List or query aggregates: `GET /state/{type}`. */
    listStates: { arguments: { type: Api.Name; where?: string | string[] | undefined; order?: string | undefined;
        prefix?: Api.Name | undefined; count?: "true" | "false" | undefined; ids?: "true" | "false" | undefined;
        usedNames?: "true" | "false" | undefined; moment?: string | undefined; limit?: number | undefined;
        cursor?: string | undefined; fields?: string | string[] | undefined; outline?: number | undefined;
        prefer?: string | undefined }; result: Api.StateList | { count: number } };
    /** Create an aggregate under a new ID: `POST /state/{type}`. */
    createState: { arguments: { type: Api.Name; prefix?: string | undefined; idempotencyKey?: string | null | undefined;
        replayOnly?: "true" | "false" | undefined; wait?: number | undefined; storedIn?: number | undefined;
        home?: "borrow" | "claim" | undefined; fields?: string | string[] | undefined; prefer?: string | undefined;
        idempotencyRegion?: string | undefined; body: object }; result: Api.State | undefined };
    /** Delete an aggregate: `DELETE /state/{type}/{id}`. */
    deleteState: { arguments: { type: Api.Name; id: Api.Name; baseVersion?: string | undefined; ifMatch?: string
        | undefined; ifNoneMatch?: "*" | undefined; idempotencyKey?: string | null | undefined; replayOnly?: "true"
        | "false" | undefined; wait?: number | undefined; storedIn?: number | undefined; home?: "borrow" | "claim"
        | undefined; idempotencyRegion?: string | undefined; prefer?: string | undefined }; result: undefined };
    /** Get an aggregate: `GET /state/{type}/{id}`. */
    getState: { arguments: { type: Api.Name; id: Api.Name; ifMatch?: string | undefined; ifNoneMatch?: string
        | undefined; at?: string | undefined; atVersion?: Api.Count | undefined; as?: Api.Region | undefined;
        newest?: "true" | "false" | undefined; fields?: string | string[] | undefined; outline?: number | undefined;
        prefer?: string | undefined }; result: Api.StateShown | undefined };
    /** Apply operations to an aggregate: `PATCH /state/{type}/{id}`. */
    patchState: { arguments: { type: Api.Name; id: Api.Name; ifMatch?: string | undefined; ifNoneMatch?: "*"
        | undefined; idempotencyKey?: string | null | undefined; replayOnly?: "true" | "false" | undefined;
        wait?: number | undefined; storedIn?: number | undefined; home?: "borrow" | "claim" | undefined; fields?: string
        | string[] | undefined; prefer?: string | undefined; idempotencyRegion?: string | undefined; body: Api.Patch };
        result: Api.PatchedState | undefined };
    /** Create or replace an aggregate: `PUT /state/{type}/{id}`. */
    putState: { arguments: { type: Api.Name; id: Api.Name; ifMatch?: string | undefined; ifNoneMatch?: "*" | undefined;
        idempotencyKey?: string | null | undefined; replayOnly?: "true" | "false" | undefined; wait?: number
        | undefined; storedIn?: number | undefined; home?: "borrow" | "claim" | undefined; baseVersion?: string
        | undefined; fields?: string | string[] | undefined; prefer?: string | undefined; idempotencyRegion?: string
        | undefined; body: object }; result: Api.State | undefined };
    /** List an aggregate's conflicts: `GET /state/{type}/{id}/conflicts`. */
    getStateConflicts: { arguments: { type: Api.Name; id: Api.Name; actor?: string | undefined; eventType?: string
        | undefined; from?: string | undefined; to?: string | undefined; limit?: number | undefined; cursor?: string
        | undefined; prefer?: string | undefined }; result: Api.Ledger };
    /** List a collection's entries: `GET /state/{type}/{id}/entries`. */
    getEntries: { arguments: { type: Api.Name; id: Api.Name; path?: string | undefined; from?: number | undefined;
        limit?: number | undefined; top?: number | undefined; around?: string | undefined; n?: number | undefined;
        members?: string | string[] | undefined; separator?: string | undefined; minScore?: Int | undefined;
        maxScore?: Int | undefined; last?: number | undefined; order?: "asc" | "desc" | undefined; cursor?: string
        | undefined; since?: string | undefined; at?: string | undefined; atVersion?: Api.Count | undefined;
        season?: Int | undefined; ifMatch?: string | undefined; ifNoneMatch?: string | undefined; prefer?: string
        | undefined }; result: Api.Entries | undefined };
    /** Get the progress of an erasure: `GET /state/{type}/{id}/erase`. */
    getErasure: { arguments: { type: Api.Name; id: Api.Name; prefer?: string | undefined }; result: Api.ErasureProgress
        };
    /** Erase one aggregate in all regions: `POST /state/{type}/{id}/erase`. */
    eraseState: { arguments: { type: Api.Name; id: Api.Name; wait?: number | undefined; storedIn?: number | undefined;
        home?: "borrow" | "claim" | undefined; prefer?: string | undefined; body: Api.EraseRequest };
        result: Api.Erasure };
    /** Export one aggregate's data: `GET /state/{type}/{id}/export`. */
    exportState: { arguments: { type: Api.Name; id: Api.Name; limit?: number | undefined; cursor?: string | undefined;
        prefer?: string | undefined }; result: Api.StateExport };
    /** Get an aggregate's owner region: `GET /state/{type}/{id}/home`. */
    getStateHome: { arguments: { type: Api.Name; id: Api.Name; pools?: "true" | "false" | undefined; prefer?: string
        | undefined }; result: Api.Home };
    /** Transfer ownership of an aggregate: `POST /state/{type}/{id}/home`. */
    moveStateHome: { arguments: { type: Api.Name; id: Api.Name; ifMatch?: string | undefined; ifNoneMatch?: "*"
        | undefined; wait?: number | undefined; prefer?: string | undefined; body: { region: Api.Region } };
        result: Api.Home };
    /** Roll back an aggregate: `POST /state/{type}/{id}/rollback`. */
    rollBackState: { arguments: { type: Api.Name; id: Api.Name; dryRun?: "true" | "false" | undefined; ifMatch?: string
        | undefined; idempotencyKey?: string | null | undefined; replayOnly?: "true" | "false" | undefined;
        wait?: number | undefined; storedIn?: number | undefined; home?: "borrow" | "claim" | undefined;
        idempotencyRegion?: string | undefined; prefer?: string | undefined; body: Api.Rollback };
        result: Api.RollbackShown | Api.PastEvent | undefined };
    /** Get an aggregate's cleanup status: `GET /state/{type}/{id}/stability`. */
    getStateStability: { arguments: { type: Api.Name; id: Api.Name; prefer?: string | undefined }; result: Api.Stability
        };
    /** Create a WebSocket ticket: `POST /stream/ticket`. */
    postStreamTicket: { arguments: { prefer?: string | undefined }; result: Api.StreamTicket };
    /** Lift a ban: `DELETE /subjects/{subject}/ban`. */
    unbanSubject: { arguments: { subject: string; ifMatch?: string | undefined; prefer?: string | undefined;
        body?: Api.UnbanRequest }; result: undefined };
    /** Get a subject's ban: `GET /subjects/{subject}/ban`. */
    getBan: { arguments: { subject: string; prefer?: string | undefined }; result: Api.Ban };
    /** Ban a subject: `POST /subjects/{subject}/ban`. */
    banSubject: { arguments: { subject: string; ifMatch?: string | undefined; ifNoneMatch?: string | undefined;
        prefer?: string | undefined; body: Api.BanRequest }; result: Api.Ban };
    /** Get the progress of a subject's erasure: `GET /subjects/{subject}/erase`. */
    getSubjectErasure: { arguments: { subject: string; prefer?: string | undefined }; result: Api.SubjectErasureProgress
        };
    /** Erase a subject: `POST /subjects/{subject}/erase`. */
    eraseSubject: { arguments: { subject: string; prefer?: string | undefined; body?: Api.SubjectErase };
        result: Api.SubjectErased };
    /** Export a subject's data: `GET /subjects/{subject}/export`. */
    exportSubject: { arguments: { subject: string; limit?: number | undefined; cursor?: string | undefined;
        prefer?: string | undefined }; result: Api.SubjectExport };
    /** List subscriptions: `GET /subscriptions`. */
    listSubscriptions: { arguments: { prefer?: string | undefined }; result: Api.SubscriptionList };
    /** Delete a subscription: `DELETE /subscriptions/{subscription}`. */
    deleteSubscription: { arguments: { subscription: Api.Name; forget?: boolean | undefined; prefer?: string | undefined
        }; result: undefined };
    /** Get a subscription: `GET /subscriptions/{subscription}`. */
    getSubscription: { arguments: { subscription: Api.Name; prefer?: string | undefined }; result: Api.Subscription };
    /** Create or update a subscription: `PUT /subscriptions/{subscription}`. */
    putSubscription: { arguments: { subscription: Api.Name; prefer?: string | undefined; body: Api.SubscriptionSettings
        }; result: Api.Subscription };
    /** Acknowledge leased events: `POST /subscriptions/{subscription}/done`. */
    finishEvents: { arguments: { subscription: Api.Name; prefer?: string | undefined; body: Api.DoneRequest };
        result: undefined };
    /** List parked (dead-lettered) events: `GET /subscriptions/{subscription}/parked`. */
    listParkedEvents: { arguments: { subscription: Api.Name; prefer?: string | undefined }; result: Api.ParkedEvents };
    /** Retry parked (dead-lettered) events: `POST /subscriptions/{subscription}/parked/retry`. */
    retryParkedEvents: { arguments: { subscription: Api.Name; prefer?: string | undefined; body?: Api.RetryRequest };
        result: Api.RetriedEvents };
    /** Resume a subscription that a gap has stopped: `POST /subscriptions/{subscription}/resume`. */
    resumeSubscription: { arguments: { subscription: Api.Name; prefer?: string | undefined; body?: Api.ResumeRequest };
        result: Api.Subscription };
    /** Poll a subscription for events: `POST /subscriptions/{subscription}/take`. */
    takeEvents: { arguments: { subscription: Api.Name; prefer?: string | undefined; body?: Api.TakeRequest };
        result: Api.TakenEvents };
    /** List sync jobs: `GET /sync`. */
    listSyncs: { arguments: { prefer?: string | undefined }; result: Api.SyncList };
    /** Start a sync job: `POST /sync`. */
    postSync: { arguments: { prefer?: string | undefined; body?: Api.NewSync }; result: Api.Sync };
    /** Cancel a sync job: `DELETE /sync/{syncId}`. */
    deleteSync: { arguments: { syncId: string; prefer?: string | undefined }; result: Api.Sync };
    /** Get a sync job: `GET /sync/{syncId}`. */
    getSync: { arguments: { syncId: string; watch?: string | undefined; prefer?: string | undefined }; result: Api.Sync
        };
    /** List timers: `GET /timers`. */
    listTimers: { arguments: { type?: Api.Name | undefined; id?: Api.Name | undefined; player?: string | undefined;
        limit?: number | undefined; cursor?: string | undefined; prefer?: string | undefined }; result: Api.TimerList };
    /** Remove a timer: `DELETE /timers/{type}/{id}/{key}`. */
    deleteTimer: { arguments: { type: Api.Name; id: Api.Name; key: Api.Name; at?: Int | undefined; wait?: number
        | undefined; home?: "borrow" | "claim" | undefined; prefer?: string | undefined }; result: undefined };
    /** List cross-region violations: `GET /violations`. */
    listViolations: { arguments: { type?: Api.Name | undefined; id?: Api.Name | undefined; region?: Api.Region
        | undefined; actor?: string | undefined; since?: string | undefined; limit?: number | undefined;
        cursor?: Api.Name | undefined; prefer?: string | undefined }; result: Api.ViolationPage };
}

/** The method, the path, the query parameters, the headers, and whether the request has a body. */
export const ROUTES = {
    getDashboard: ["GET", "/", [], ["If-None-Match", "Prefer"], false],
    listActions: ["GET", "/actions", [], ["Prefer"], false],
    deleteAction: ["DELETE", "/actions/{action}", [], ["Prefer"], false],
    getAction: ["GET", "/actions/{action}", [], ["Prefer"], false],
    callAction: ["POST", "/actions/{action}", ["replayOnly", "player", "dryRun", "each", "run", "skipRules"],
        ["Idempotency-Key", "Wait", "Stored-In", "Home", "Idempotency-Region", "Prefer"], true],
    putAction: ["PUT", "/actions/{action}", ["dryRun"], ["Prefer"], true],
    listActionErrors: ["GET", "/actions/{action}/errors", [], ["Prefer"], false],
    getEventAnalytics: ["GET", "/analytics/events", ["window", "scope"], ["Prefer"], false],
    getLoadAnalytics: ["GET", "/analytics/load", [], ["Prefer"], false],
    getRequestAnalytics: ["GET", "/analytics/requests", [], ["Prefer"], false],
    getStateAnalytics: ["GET", "/analytics/state", ["type", "window", "scope"], ["Prefer"], false],
    getStorageAnalytics: ["GET", "/analytics/storage", [], ["Prefer"], false],
    listAudit: ["GET", "/audit", ["subject", "target", "aggregate", "hasReason", "kind", "since", "until", "actor",
        "from", "to", "limit", "cursor"], ["Prefer"], false],
    listBans: ["GET", "/bans", ["limit", "cursor"], ["Prefer"], false],
    getCluster: ["GET", "/cluster", [], ["Prefer"], false],
    confirmDisk: ["POST", "/cluster/confirm-disk", [], ["Prefer"], false],
    getClusterDigest: ["GET", "/cluster/digest", [], ["Prefer"], false],
    endDrain: ["DELETE", "/cluster/drain", ["region"], ["Prefer"], false],
    drainRegion: ["POST", "/cluster/drain", [], ["Prefer"], true],
    unfenceRegion: ["POST", "/cluster/unfence", [], ["Prefer"], false],
    listConflicts: ["GET", "/conflicts", ["type", "actor", "eventType", "from", "to", "limit", "cursor"], ["Prefer"],
        false],
    getDashboardFile: ["GET", "/dashboard/{file}", [], ["If-None-Match", "Prefer"], false],
    getDoctor: ["GET", "/doctor", [], ["Prefer"], false],
    listErasures: ["GET", "/erasures", ["type", "since", "limit", "cursor"], ["Prefer"], false],
    getFeed: ["GET", "/events", ["since", "type", "id", "wait", "actor", "limit"], ["Prefer"], false],
    postEvents: ["POST", "/events", ["replayOnly"], ["Idempotency-Key", "Wait", "Stored-In", "Home",
        "Idempotency-Region", "Prefer"], true],
    getHistory: ["GET", "/events/{type}/{id}", ["from", "to", "actor", "eventType", "ops", "order", "limit", "cursor"],
        ["Prefer"], false],
    listForks: ["GET", "/forks", ["offset", "allRegions", "idempotencyKey", "actor", "aggregateType", "aggregateId"],
        ["Prefer"], false],
    dismissMatchingLostWrites: ["POST", "/forks/refused/dismiss", ["dryRun", "eventId", "actor", "aggregateType",
        "aggregateId", "cursor"], ["Prefer"], false],
    repeatLostWrites: ["POST", "/forks/refused/repeat", ["dryRun", "confirm", "eventId", "actor", "aggregateType",
        "aggregateId", "cursor"], ["If-Match", "Prefer"], false],
    getFork: ["GET", "/forks/{forkOrigin}", [], ["Prefer"], false],
    decideFork: ["POST", "/forks/{forkOrigin}/decide", [], ["Prefer"], true],
    dismissLostWrites: ["DELETE", "/forks/{forkOrigin}/refused", ["through"], ["Prefer"], false],
    getHealth: ["GET", "/health", [], ["Prefer"], false],
    getHealthLive: ["GET", "/health/live", [], ["Prefer"], false],
    getHealthReady: ["GET", "/health/ready", ["standby", "players"], ["Prefer"], false],
    findHistory: ["GET", "/history", ["actor", "subject", "eventId", "eventType", "type", "from", "to", "order",
        "limit", "cursor"], ["Prefer"], false],
    getMe: ["GET", "/me", [], ["Prefer"], false],
    getMetrics: ["GET", "/metrics", [], ["Prefer"], false],
    getOpenApi: ["GET", "/openapi.json", [], ["If-None-Match", "Prefer"], false],
    getServerOpenApi: ["GET", "/openapi/game-servers.json", [], ["If-None-Match", "Prefer"], false],
    getPeers: ["GET", "/peers", [], ["Prefer"], false],
    retirePeer: ["POST", "/peers/{region}/retire", ["stopped"], ["Prefer"], true],
    suspendPeer: ["POST", "/peers/{region}/suspend", ["stopped", "force"], ["Prefer"], false],
    getPlayerErasure: ["GET", "/players/{player}/erase", [], ["Prefer"], false],
    erasePlayer: ["POST", "/players/{player}/erase", [], ["If-Match", "Wait", "Prefer"], true],
    exportPlayer: ["GET", "/players/{player}/export", ["cursor"], ["Prefer"], false],
    getPublic: ["GET", "/public/{type}/{id}", ["fields"], ["If-None-Match", "Prefer"], false],
    getPublicEntries: ["GET", "/public/{type}/{id}/entries", ["path", "from", "limit", "top", "around", "n", "members",
        "separator", "minScore", "maxScore", "last", "order", "cursor", "since"], ["If-None-Match", "Prefer"], false],
    listQuarantine: ["GET", "/quarantine", [], ["Prefer"], false],
    getQuarantined: ["GET", "/quarantine/{heldId}", [], ["Prefer"], false],
    releaseQuarantined: ["POST", "/quarantine/{heldId}/release", [], ["Prefer"], true],
    listRevisions: ["GET", "/revisions", [], ["Prefer"], false],
    deployRevision: ["POST", "/revisions", [], ["If-Match", "Prefer"], true],
    storeRevisionPart: ["POST", "/revisions/parts", [], ["Prefer"], true],
    getRevisionPart: ["GET", "/revisions/parts/{part}", [], ["Prefer"], false],
    rollBackEvents: ["POST", "/rollback", ["dryRun", "consequences", "differences"], ["If-Match", "Idempotency-Key",
        "Wait", "Stored-In", "Home", "Idempotency-Region", "Prefer"], true],
    findRollbackConsequences: ["POST", "/rollback/consequences", [], ["Prefer"], true],
    checkRules: ["POST", "/rules/check", [], ["Prefer"], true],
    deleteCheck: ["DELETE", "/rules/checks/{checkId}", [], ["Prefer"], false],
    getCheck: ["GET", "/rules/checks/{checkId}", [], ["Prefer"], false],
    listSchemas: ["GET", "/schema", [], ["Prefer"], false],
    deleteSchema: ["DELETE", "/schema/{type}", ["force"], ["If-Match", "Prefer"], false],
    getSchema: ["GET", "/schema/{type}", [], ["Prefer"], false],
    putSchema: ["PUT", "/schema/{type}", ["dryRun", "force"], ["If-Match", "If-None-Match", "Prefer"], true],
    listTypes: ["GET", "/state", ["moment"], ["Prefer"], false],
    readStates: ["POST", "/state/read", ["fields", "outline"], ["Prefer"], true],
    listStates: ["GET", "/state/{type}", ["where", "order", "prefix", "count", "ids", "usedNames", "moment", "limit",
        "cursor", "fields", "outline"], ["Prefer"], false],
    createState: ["POST", "/state/{type}", ["prefix", "replayOnly", "fields"], ["Idempotency-Key", "Wait", "Stored-In",
        "Home", "Prefer", "Idempotency-Region"], true],
    deleteState: ["DELETE", "/state/{type}/{id}", ["replayOnly"], ["Base-Version", "If-Match", "If-None-Match",
        "Idempotency-Key", "Wait", "Stored-In", "Home", "Idempotency-Region", "Prefer"], false],
    getState: ["GET", "/state/{type}/{id}", ["at", "atVersion", "as", "newest", "fields", "outline"], ["If-Match",
        "If-None-Match", "Prefer"], false],
    patchState: ["PATCH", "/state/{type}/{id}", ["replayOnly", "fields"], ["If-Match", "If-None-Match",
        "Idempotency-Key", "Wait", "Stored-In", "Home", "Prefer", "Idempotency-Region"], true],
    putState: ["PUT", "/state/{type}/{id}", ["replayOnly", "fields"], ["If-Match", "If-None-Match", "Idempotency-Key",
        "Wait", "Stored-In", "Home", "Base-Version", "Prefer", "Idempotency-Region"], true],
    getStateConflicts: ["GET", "/state/{type}/{id}/conflicts", ["actor", "eventType", "from", "to", "limit", "cursor"],
        ["Prefer"], false],
    getEntries: ["GET", "/state/{type}/{id}/entries", ["path", "from", "limit", "top", "around", "n", "members",
        "separator", "minScore", "maxScore", "last", "order", "cursor", "since", "at", "atVersion", "season"],
        ["If-Match", "If-None-Match", "Prefer"], false],
    getErasure: ["GET", "/state/{type}/{id}/erase", [], ["Prefer"], false],
    eraseState: ["POST", "/state/{type}/{id}/erase", [], ["Wait", "Stored-In", "Home", "Prefer"], true],
    exportState: ["GET", "/state/{type}/{id}/export", ["limit", "cursor"], ["Prefer"], false],
    getStateHome: ["GET", "/state/{type}/{id}/home", ["pools"], ["Prefer"], false],
    moveStateHome: ["POST", "/state/{type}/{id}/home", [], ["If-Match", "If-None-Match", "Wait", "Prefer"], true],
    rollBackState: ["POST", "/state/{type}/{id}/rollback", ["dryRun", "replayOnly"], ["If-Match", "Idempotency-Key",
        "Wait", "Stored-In", "Home", "Idempotency-Region", "Prefer"], true],
    getStateStability: ["GET", "/state/{type}/{id}/stability", [], ["Prefer"], false],
    postStreamTicket: ["POST", "/stream/ticket", [], ["Prefer"], false],
    unbanSubject: ["DELETE", "/subjects/{subject}/ban", [], ["If-Match", "Prefer"], true],
    getBan: ["GET", "/subjects/{subject}/ban", [], ["Prefer"], false],
    banSubject: ["POST", "/subjects/{subject}/ban", [], ["If-Match", "If-None-Match", "Prefer"], true],
    getSubjectErasure: ["GET", "/subjects/{subject}/erase", [], ["Prefer"], false],
    eraseSubject: ["POST", "/subjects/{subject}/erase", [], ["Prefer"], true],
    exportSubject: ["GET", "/subjects/{subject}/export", ["limit", "cursor"], ["Prefer"], false],
    listSubscriptions: ["GET", "/subscriptions", [], ["Prefer"], false],
    deleteSubscription: ["DELETE", "/subscriptions/{subscription}", ["forget"], ["Prefer"], false],
    getSubscription: ["GET", "/subscriptions/{subscription}", [], ["Prefer"], false],
    putSubscription: ["PUT", "/subscriptions/{subscription}", [], ["Prefer"], true],
    finishEvents: ["POST", "/subscriptions/{subscription}/done", [], ["Prefer"], true],
    listParkedEvents: ["GET", "/subscriptions/{subscription}/parked", [], ["Prefer"], false],
    retryParkedEvents: ["POST", "/subscriptions/{subscription}/parked/retry", [], ["Prefer"], true],
    resumeSubscription: ["POST", "/subscriptions/{subscription}/resume", [], ["Prefer"], true],
    takeEvents: ["POST", "/subscriptions/{subscription}/take", [], ["Prefer"], true],
    listSyncs: ["GET", "/sync", [], ["Prefer"], false],
    postSync: ["POST", "/sync", [], ["Prefer"], true],
    deleteSync: ["DELETE", "/sync/{syncId}", [], ["Prefer"], false],
    getSync: ["GET", "/sync/{syncId}", ["watch"], ["Prefer"], false],
    listTimers: ["GET", "/timers", ["type", "id", "player", "limit", "cursor"], ["Prefer"], false],
    deleteTimer: ["DELETE", "/timers/{type}/{id}/{key}", ["at"], ["Wait", "Home", "Prefer"], false],
    listViolations: ["GET", "/violations", ["type", "id", "region", "actor", "since", "limit", "cursor"], ["Prefer"],
        false],
} as const;
