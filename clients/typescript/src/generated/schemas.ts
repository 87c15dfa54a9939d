// Generated from the OpenAPI document by generate.py. Do not edit.
import type { Int, Op as Operation } from "../api.js";

export type Op = Operation<Int>;
export type AbsentState = { aggregateType: Name; aggregateId: Name; alreadyApplied: AlreadyApplied };
export type Access = { read?: AccessRules; write?: { [key: string]: AccessWrite }; maxBytes?: number };
export type AccessRules = string[];
export type AccessWrite = { who: AccessRules; ops: string[] };
export type ActionDefinition = { source: string; players?: boolean; storedIn?: number; keys?: "integer" | "string";
    oneKeyForm?: boolean; redraw?: boolean; args?: { [key: string]: ActionValue }; result?: { [key: string]: ActionValue
    }; lib?: { [key: string]: string } };
export type ActionError = { time: Time; code: string; detail: string; aggregate?: string; actor: string; player: string
    | null; args: { [key: string]: unknown } | null; requestId: string | null; timer: string | null; revision: string
    | null; traceback: string; output: string };
export type ActionErrors = { items: ActionError[]; warnings?: ActionWarning[] };
export type ActionOutcome = { result?: unknown; eventId?: string; resultGone?: boolean; warning?: string;
    skipped?: boolean; dryRun?: boolean; steps?: number; output?: string; event?: { eventType: string; actor: string;
    changes: Array<{ aggregateType: string; aggregateId: string; ops: Array<{ [key: string]: unknown }> }>; data: {
    [key: string]: unknown }; metadata?: { [key: string]: unknown } } };
export type ActionStatistics = { calls: Int; rejections: Int; failures: Int; steps: Int; homeRejections?: Int;
    lastHomeError?: { time: Time; code: string; detail: string }; lastError?: { time: Time; code: string; detail: string
    } };
export type ActionStored = { name: string; changed: boolean; dryRun: boolean };
export type ActionSummary = { name: string; players: boolean; args?: { [key: string]: ActionValue }; result?: {
    [key: string]: ActionValue }; stats: ActionStatistics };
export type ActionValue = { value?: "string" | "integer" | "number" | "boolean" | "list" | "array" | "map" | "object";
    type?: "list" | "array" | "map" | "object"; items?: ActionValue; members?: { [key: string]: ActionValue };
    maxSize?: number; min?: Int; max?: Int; maxLength?: number; optional?: boolean };
export type ActionWarning = { time: Time; warning: string; actor: string; player: string | null; timer: string | null;
    revision: string | null };
export type Actions = { items: ActionSummary[] };
export type AlreadyApplied = boolean;
export type AnalyticsError = number;
export type AnalyticsFrom = Time;
export type AnalyticsRate = number;
export type AnalyticsSince = Time;
export type Anomaly = { aggregateType: Name; aggregateId: Name; actor: string; path?: string; eventType: string;
    measure: "size" | "sum" | "speed"; seen: number; expected: number; since: Time; score: number };
export type AppliedEvent = { once: ChangeName; alreadyApplied: boolean; eventType: Name; aggregateType: Name;
    aggregateId: Name; version: Count; vectorClock: VectorClock; ops: unknown[] };
export type AuditEntry = { number: Count; time: Time; lastTime: Time; kind: "write" | "admin" | "read" | "refusal";
    subject: string; address: string; action: string; target?: string; status: number; code?: string;
    requestId?: string; traceparent?: string; reason?: string; count: Count };
export type AuditPage = { entries: AuditEntry[]; next: string | null; rejections?: RejectedCall[] };
export type Ban = { subject: string; reason: string; until: string | null; bannedBy: string; bannedAt: Time;
    aggregateId: Name };
export type BanList = { items: Ban[]; next: string | null };
export type BanReason = string;
export type BanRequest = { reason: BanReason; until?: string | null };
export type BatchResult = Event | EventOverSeveral | AppliedEvent | RefusedEvent;
export type BatchedEvent = NewEvent | NewEventOverSeveral;
export type BrokenRules = Array<{ aggregateType: Name; aggregateId: Name; path: Pointer; rule: string; detail: string
    }>;
export type CancelledEvent = { eventId: string; version: Count; timestamp: Time; region: Region; eventType: Name;
    actor: string; alsoChanged: Array<{ aggregateType: Name; aggregateId: Name }> };
export type Change = { aggregateType: Name; aggregateId: Name; version: Count; vectorClock: VectorClock;
    once?: ChangeName; ops: Ops; timers?: TimerChanges; attempts?: Ops; stateOmitted?: StateOmitted; erased?: boolean };
export type ChangeName = string;
export type Check = { status: "ok" | "degraded" | "down" | "starting" | "off" | "suspect" | "wrong";
    [key: string]: unknown };
export type Cluster = { region: Region; origin: string; started: boolean; retired: boolean; membersAgreed: boolean;
    draining: boolean; drains: Drain[]; fenced: boolean; suspendAfterMs: Count; suspension: Suspension | null;
    location: string | null; vector: VectorClock; origins: { [key: string]: string }; closed: string[];
    stable: VectorClock; counters: { [key: string]: Count }; log: { gone: Count; acknowledged: Array<{ region: Region;
    heard: boolean; lacks: Count; vector: VectorClock }> }; peers: Peer[] };
export type Conflict = { aggregateType: Name; aggregateId: Name; path: string; type: string; rule: string;
    winner: ConflictValue; losers: ConflictValue[]; detectedAt: Time };
export type ConflictValue = { value: unknown; type?: string; region: Region; seq: Count; timestamp?: Time };
export type Consequences = { dependentTypes: Array<{ eventType: Name; count: Count; kept: Count }>; shortfalls?: Array<{
    aggregateType: Name; aggregateId: Name; obstacle: RollbackObstacle }>; dependents: DependentEvent[];
    brokenRules: BrokenRules; pendingTimers: Array<{ aggregateType: Name; aggregateId: Name; key: string;
    action: string; dueAt: Time }>; uncertain?: UncertainPlace[]; uncertainOmitted?: Count; unmatchedKeep?: Name[];
    overwrites: Count; otherPlayers: Count; caveat: string; incomplete?: string };
export type ConsequencesRequest = { events: EventIdOrOffset[]; follow?: boolean; keep?: KeptEventTypes;
    keepTimers?: boolean; allUncertain?: boolean };
export type Count = number;
export type DependentEvent = { eventId: string; timestamp: Time; eventType: Name; actor: string; player?: string;
    cause: "bound" | "absent" | "gain" | "timer"; aggregateType: Name; aggregateId: Name; path: Pointer; timer?: string;
    keptBecause?: "migration" | "once" | "keep" | "erased" | "cross_shard" | "gone" | "too_large"; changes: Array<{
    aggregateType: Name; aggregateId: Name }> };
export type Diagnosis = { regions: Array<{ region: Region; status: string; version: string | null; store: string | null;
    url: string | null; backupAgeSeconds: Int | null }>; findings: Array<{ code: string; regions: Region[];
    detail: string; consequence: string; remedy: string }> };
export type Digest = { region: Region; vector: VectorClock; root: Root; aggregates: Count; statement: DigestStatement };
export type DigestStatement = { cluster: string; key: string; root: Root; aggregates: Count; heads: Array<{
    origin: string; seq: Count; hash: string }>; signature: string };
export type DiskConfirmed = { done: boolean };
export type DoneRequest = { lease: string; failed?: string[]; released?: string[]; running?: string[] };
export type Drain = { region: Region; to: Region; since: string; returning: boolean };
export type DrainRequest = { to?: Region };
export type DrainsLeft = { drains: Drain[] };
export type Entries = { total: Count; season?: Count; entries: Entry[]; next?: Count; cursor?: string; older?: string;
    since?: string; more?: boolean; at?: string; atVersion?: Count; final?: boolean };
export type Entry = { rank?: Count; member?: string; score?: Int; key?: string; index?: Count; id?: string; time?: Time;
    value?: unknown };
export type EraseRequest = { reason: string };
export type Erasure = { aggregateType: Name; aggregateId: Name; reason: string; erasedBy: string; erasedAt: Time;
    needsAllShards?: boolean };
export type ErasureList = { items: Erasure[]; next: string | null };
export type ErasureProgress = { aggregateType: Name; aggregateId: Name; reason?: string; erasedBy?: string;
    erasedAt?: Time; region: Region; needsAllShards?: boolean; status: "running" | "completed" | "retained";
    waitsFor?: "second_region" | "snapshot"; awaitedRegions?: Region[]; eventsLeftOnDisk: Count; unsealedEvents: Count;
    detail?: string };
export type Event = { eventId: string; aggregateType: Name; aggregateId: Name; eventType: Name; version: Count;
    vectorClock: VectorClock; region: Region; seq: Count; timestamp: Time; actor: string; ops: Ops; data: Free;
    metadata?: Free; once?: ChangeName; alreadyApplied?: AlreadyApplied; unchanged?: boolean };
export type EventAnalytics = { window: string; scope: string; from: AnalyticsFrom; since?: AnalyticsSince;
    events: Count; perSecond: AnalyticsRate; byType: Array<{ eventType: string; count: Count }>; byRegion: Array<{
    region: string; count: Count }>; latencyMs: { accepted: { p50: Int | null; p99: Int | null }; visible: Array<{
    region: string; p50: Int | null; p99: Int | null }> }; conflicts: { count: Count; byRule: Array<{ rule: string;
    count: Count }> }; cache: { l1HitRate: number | null; l2HitRate: number | null }; forecast: {
    perSecond: ForecastStep[]; error: number | null }; anomalies: Anomaly[]; error: AnalyticsError };
export type EventBatch = { events: BatchResult[] };
export type EventIdOrOffset = string | Int;
export type EventOverSeveral = { eventId: string; eventType: Name; changes: Change[]; region: Region; seq: Count;
    timestamp: Time; actor: string; data: Free; metadata?: Free; once?: ChangeName; alreadyApplied?: AlreadyApplied;
    unchanged?: boolean };
export type EventViolation = { eventId: string; eventType: string; aggregateType: Name; aggregateId: Name;
    region: Region; actor: string; timestamp: Time; done: "flagged" | "compensated"; reason?: string;
    violations: Violation[] };
export type EventsRollback = { events: string[]; reason?: string; follow?: boolean; keep?: KeptEventTypes;
    keepTimers?: boolean };
export type EventsRollbackResult = { eventId?: string; canceled: Count; consequences?: Consequences; goneUntil?: Time;
    aggregates: Array<{ aggregateType: Name; aggregateId: Name; keptSeasons?: Free[]; uncertain?: Free[];
    timers?: TimerChanges; obstacle?: RollbackObstacle; differences?: RollbackDifference[]; differencesOmitted?: Count;
    counters?: Array<{ path: Pointer; before: Int; after: Int }> }> };
export type Feed = { events: FeedEvent[]; cursors?: string[]; next: string; more: boolean; undone?: boolean };
export type FeedEvent = PastEvent | PastEventOverSeveral;
export type FieldType = "map" | "list" | "set" | "set_rw" | "bounded_counter" | "counter" | "leaderboard" | "max"
    | "min" | "flag_ew" | "flag_dw" | "hyperloglog" | "mvregister" | "register" | "log";
export type ForecastStep = { at: Time; expected: AnalyticsRate; low: AnalyticsRate; high: AnalyticsRate };
export type Fork = { origin: string; region: Region; state: "undecided" | "following" | "decided" | "unfit"
    | "forked_again"; appliedSeq: Count; located: boolean; pointSeq?: Count; branches: Array<{ hash: string;
    firstSeq: Count; lastSeq: Count; here: boolean; eventsHere: Count; alone?: boolean; heldBy?: Region }>;
    waiting: Array<{ region: Region; batches: Count; bytes: Count }>; agreed?: boolean; decisions?: Array<{
    pointSeq: Count; keep: string; others: "import" | "drop"; importer?: Region; region: Region; decidedAt: Time }> };
export type ForkChoice = { keep?: string; others: "import" | "drop"; importer?: Region; reason: string };
export type ForkDecided = { origin: string; pointSeq: Count; keep: string; others: "import" | "drop"; importer?: Region
    };
export type Forks = { items: Fork[]; imports: { written: Count; waiting: Count; refusedCount?: Count; refused: Array<{
    region: Region; seq: Count; eventId?: string; retried?: boolean; pending?: boolean; copy?: boolean; detail: string;
    timestamp?: Time; eventType?: string; actor?: string; repeatKey?: string; data?: Free; metadata?: Free;
    dataErased?: boolean; changes?: Array<{ aggregateType: string; aggregateId: string; once?: string; ops: Array<{
    [key: string]: unknown }>; timers?: TimerChanges }> }> } };
export type FoundEvents = { events: FeedEvent[]; next: string | null };
export type Free = { [key: string]: unknown };
export type Health = { status: "ok" | "degraded" | "down"; role?: "active" | "standby"; region: Region; shard?: Shard;
    version: string; checks: { [key: string]: Check }; problems: HealthProblem[]; notices?: HealthProblem[] };
export type HealthProblem = { code: string; region: string | null; since: Time; detail: string; remedy: string };
export type Held = { id: string; reason: "clock" | "claims" | "form" | "rights" | "fork" | "closed" | "closing";
    detail: string; releasable: boolean; region: Region; origin: string; firstSeq?: Count; lastSeq?: Count;
    appliedSeq?: Count; bytes: Count; heldAt?: Time; dueAt?: Time; branches?: Array<{ firstSeq: Count; lastSeq: Count;
    hash: string }>; record?: string };
export type Hidden = { usedNames: UsedNames; types: Array<{ type: string; bound?: Int; paths: string[] }>;
    timers: Count; seasons: Count; hyperloglogs: Count };
export type History = { events: PastEvent[]; gone: Count; next: string | null };
export type Home = { aggregateType: Name; aggregateId: Name; region: string | null; since: string | null;
    agreed: boolean; missing: Region[] };
export type IndexProgress = { ready: boolean; percent: number; problem?: string };
export type KeptEventTypes = Name[];
export type Ledger = { conflicts: LedgerEntry[]; next: string | null; recorded: Count };
export type LedgerEntry = { aggregateType: Name; aggregateId: Name; path: string; type: string; rule: string;
    winner: LedgerValue; losers: LedgerValue[]; detectedAt: Time; window: { ms: Count; from: Time; to: Time };
    number: Count; recordedBy: Region };
export type LedgerValue = { value: unknown; type?: string; valueBytes?: Count; region: Region; seq: Count;
    timestamp?: Time; vectorClock: { [key: string]: Count } | null };
export type Level = { status: "ok" | "starting" | "clock_wrong" | "draining" | "down" | "standby" | "shutting_down";
    role?: "active" | "standby"; region: Region; shard?: Shard; version: string; problems?: HealthProblem[] };
export type LoadAnalytics = { intervals: Array<{ end: Time; ms: Count; requests: Count; rejected: Count; failed: Count;
    localEvents: Count; remoteEvents: Count; lagEvents: Count; readP50: number | null; readP99: number | null;
    writeP50: number | null; writeP99: number | null; commitP99: number | null; waits: Waits }> };
export type LostWriteOutcomes = { items: Array<{ eventId: string; eventType?: string; actor?: string;
    aggregateType?: string; aggregateId?: string; outcome: "repeated" | "retried" | "dismissed" | "unconfirmed"
    | "rejected" | "postponed" | "dependent"; detail?: string }>; next?: Count; warning?: string };
export type Me = { subject: string; playerId?: string; scopes?: string[]; aggregates?: string[] };
export type Name = string;
export type NewChange = { aggregateType: Name; aggregateId?: Name; prefix?: NewIdPrefix; ops?: Ops;
    expectedVersion?: Count };
export type NewEvent = { aggregateType: Name; aggregateId?: Name; prefix?: NewIdPrefix; eventType: Name; ops?: Ops;
    once?: ChangeName; usedNames?: UsedNames; home?: Region; data?: Free; metadata?: Free; expectedVersion?: Count };
export type NewEventBatch = { atomic?: boolean; events: BatchedEvent[] };
export type NewEventOverSeveral = { eventType: Name; changes: NewChange[]; once?: ChangeName; data?: Free;
    metadata?: Free };
export type NewEvents = NewEvent | NewEventOverSeveral | NewEventBatch;
export type NewIdPrefix = string;
export type NewRulesCheck = { type: Name; schema: Schema; since?: string | null; until?: string | null; limit?: number
    };
export type NewSync = { mode?: "delta" | "verify" | "full"; regions?: string[]; aggregateTypes?: Name[];
    dryRun?: boolean; rateBytesPerSecond?: Int };
export type OmittedState = { aggregateType: Name; aggregateId: Name; version: Count; vectorClock: VectorClock;
    stateOmitted: boolean; alreadyApplied?: AlreadyApplied; updatedAt: Time; expiresAt?: Time; region: Region; home?: {
    region: Region } };
export type Ops = Op[];
export type ParkedEvents = { events: FeedEvent[]; parked: Array<{ eventId: string; attempts: number; parkedAt: Time }>
    };
export type PastEvent = { eventId: string; aggregateType: Name; aggregateId: Name; eventType: Name; version: Count;
    vectorClock: VectorClock; region: Region; seq: Count; timestamp: Time; actor: string; once?: ChangeName; ops: Ops;
    timers?: TimerChanges; attempts?: Ops; data: Free; metadata?: Free; stateOmitted?: StateOmitted; erased?: boolean;
    dataErased?: boolean; dataWithheld?: boolean; alsoChanged?: Array<{ aggregateType: Name; aggregateId: Name }>;
    signature: Signature; position: Count };
export type PastEventOverSeveral = { eventId: string; eventType: Name; changes: Change[]; region: Region; seq: Count;
    timestamp: Time; actor: string; data: Free; metadata?: Free; dataErased?: boolean; dataWithheld?: boolean;
    signature: Signature; position: Count };
export type PastState = { aggregateType: Name; aggregateId: Name; version: Count; vectorClock: VectorClock; state: Free;
    conflicts: Conflict[]; rights?: Rights; sizes?: Sizes; updatedAt: Time; expiresAt?: Time; region: Region; at?: Time;
    atVersion?: Count; as?: Region; types?: { [key: string]: string }; expired?: { state: Free; sizes?: Sizes;
    final: boolean }; exists: boolean; final: boolean; currentVersion: Count };
export type Patch = { ops: Ops; once?: ChangeName; eventType?: Name; data?: Free; metadata?: Free;
    expectedVersion?: Count };
export type PatchedState = State | OmittedState | AbsentState;
export type Peer = { region: Region; address: string; state: "alive" | "suspect" | "dead" | "left"; retired: boolean;
    suspended: boolean; reach: "direct" | "oneWay" | "indirect" | "none"; via: string | null; silentMs: number | null;
    addresses: string[]; version: string | null; notice: string | null; enforcesSchemas?: boolean; location: string
    | null; roundTripMs: number | null; lag: { events: Count; bytes: Count; seconds: number }; vector: VectorClock };
export type Peers = { peers: Peer[] };
export type PlayerErasure = { player: string; region: Region; needsAllShards?: boolean; status: "present" | "running"
    | "retained" | "completed"; unsealedEvents: Count; wasSplit: boolean; erasures: Array<{ reason: string;
    erasedBy: string; erasedAt: Time }>; own: Array<{ aggregateType: Name; aggregateId: Name; removal: "erase"
    | "delete"; blocksSignUp: boolean; status: "present" | "running" | "retained" | "completed" }>; shared: Array<{
    aggregateType: Name; aggregateId: Name }>; gaps: string[] };
export type PlayerExport = { player: string; region: Region; needsAllShards?: boolean; shared: Array<{
    aggregateType: Name; aggregateId: Name }>; gaps: string[]; parts: PlayerExportPart[]; next: string | null };
export type PlayerExportPart = StateExport | SubjectExport;
export type Pointer = string;
export type Problem = { type: string; title: string; status: number; code: ProblemCode; detail: string; field?: string;
    line?: number; traceback?: string; output?: string; requestId: string; reason?: string; currentVersion?: Count;
    currentETag?: string; oldest?: { version?: Count; cursor?: string; time: Time }; behind?: { events: Count;
    regions: { [key: string]: Count } }; causalToken?: string; rights?: { [key: string]: Count }; home?: {
    region: string; heard?: Time }; shard?: number; shards?: number; created?: Array<{ aggregateType: Name;
    aggregateId: Name }>; failover?: "pending"; load?: boolean; retryAfterMs?: Count; storedIn?: Count;
    violations?: Violation[] };
export type ProblemCode = "bad_request" | "invalid_argument" | "malformed_json" | "duplicate_key" | "invalid_utf8"
    | "too_deep" | "number_out_of_range" | "malformed_encoding" | "shard_required" | "unauthorized" | "forbidden"
    | "banned" | "not_found" | "unknown_route" | "method_not_allowed" | "request_timeout" | "version_conflict"
    | "not_caught_up" | "causal_token_lost" | "not_releasable" | "not_located" | "already_decided" | "wrong_season"
    | "already_rolled_back" | "idempotency_key_reused" | "insufficient_rights" | "region_retired" | "not_linked"
    | "last_region" | "drain_canceled" | "suspension_refused" | "rights_left" | "home_unreachable" | "region_too_old"
    | "rename_conflict" | "gone" | "erased" | "length_required" | "precondition_failed" | "unsupported_media_type"
    | "expectation_failed" | "wrong_shard" | "wrong_region" | "upgrade_required" | "too_large" | "invalid_path"
    | "type_mismatch" | "counter_overflow" | "unknown_op" | "guard_failed" | "rule_violated" | "rule_failed"
    | "volatile_type" | "not_indexed" | "cross_shard" | "rate_limited" | "head_too_large" | "unknown_method"
    | "overloaded" | "index_not_ready" | "starting" | "draining" | "clock_wrong" | "store_unavailable"
    | "store_outcome_unknown" | "out_of_memory" | "shutting_down" | "standby" | "not_yet_stored"
    | "http_version_not_supported" | "unknown_format_version" | "bad_signature" | "broken_chain" | "sequence_gap"
    | "untrusted_origin" | "origin_closed" | "closing_unproved" | "overspent" | "over_claim" | "clock_skew"
    | "wrong_cluster" | "store_went_back" | "corrupt" | "handshake_failed" | "closed" | "unsupported" | "forked_origin";
export type PublicState = { aggregateType: Name; aggregateId: Name; state: Free; updatedAt: Time };
export type Quarantine = { items: Held[] };
export type RefusedEvent = { error: Problem };
export type Region = string;
export type RejectedCall = { time: Time; lastTime: Time; count: Count; action: Name; code: string; reason?: string;
    detail?: string; aggregate?: string };
export type Release = { reason: string };
export type Released = { id: string; released: boolean };
export type RequestAnalytics = { slow: Array<{ time: Time; requestId: string; traceId: string | null; method: string;
    route: string; action: string | null; status: number; ms: number; waits: Waits; aggregates: Array<{
    aggregateType: Name; aggregateId: Name }>; regions: Region[] }>; mostRead: Array<{ aggregateType: Name;
    aggregateId: Name; estimatedReads: Count }>; mostAwaited: Array<{ aggregateType: Name; aggregateId: Name;
    estimatedWaitMs: Count }> };
export type ResumeRequest = { acceptGap?: boolean };
export type Retire = { rightsTo?: Region; reason?: string };
export type Retired = { region: Region; state: "left"; rightsTo: Region };
export type RetriedEvents = { retried: Count; parked: Count };
export type RetryRequest = { events?: string[] };
export type RevisionDeployment = { manifest: RevisionPartName; returnsTo?: string; exclusive?: boolean; force?: boolean;
    removeActions?: Name[]; removeSchemas?: Name[]; removeTables?: Name[] };
export type RevisionPart = { bytes: string };
export type RevisionPartName = string;
export type Revisions = { supported: boolean; items: Array<{ revision: string; time: Time; author: string; kind: "apply"
    | "rollback" | "baseline"; current: boolean; key: string; previous: string; manifest: RevisionPartName }>; tables: {
    [key: string]: RevisionPartName[] } };
export type Rights = { [key: string]: { bound: Int; regions: { [key: string]: Int }; pool?: Int } };
export type Rollback = { toVersion?: Count; to?: string; events?: string[]; reason?: string; keepTimers?: boolean };
export type RollbackDifference = { path: Pointer; before?: unknown; after?: unknown; element?: boolean };
export type RollbackObstacle = { code: ProblemCode; detail: string };
export type RollbackPlan = { dryRun: boolean; toVersion?: Count; currentVersion: Count; ops: Ops; timers?: TimerChanges;
    cancels: CancelledEvent[]; dependents?: CancelledEvent[]; keptSeasons?: Array<{ path: Pointer; season: Count;
    kept: "table" | "number" }>; uncertain?: RollbackUncertain; obstacle?: RollbackObstacle; brokenRules?: BrokenRules;
    before: Free; after: Free };
export type RollbackShown = RollbackPlan | PastEvent;
export type RollbackUncertain = Array<{ path: Pointer; reason: string }>;
export type Root = string;
export type RulesCheck = { checkId: string; aggregateType: Name; status: "running" | "completed" | "failed"
    | "cancelled"; startedAt: Time; finishedAt: string | null; percent: number; error: string | null; events: Count;
    breaches: Count; unknown: Count; first: Array<{ event: FeedEvent; violations: Violation[] }>; actors: Array<{
    actor: string; breaches: Count }> };
export type Schema = { fields?: { [key: string]: SchemaField }; closed?: boolean; lifetime?: { kind: "durable"
    | "volatile"; ttlSeconds?: number }; writes?: "anywhere" | "home"; expiry?: "prompt" | "confirmed";
    homeFollows?: "writer" | "player"; check?: string; onRemoteBreach?: "flag" | "compensate"; personal?: boolean;
    access?: Access; public?: { maxAgeSeconds: number }; storedAs?: { [key: string]: string }; indexes?: {
    [key: string]: IndexProgress }; homes?: { agreed: boolean; missing: Region[] } };
export type SchemaField = { type: FieldType; value?: "string" | "integer" | "number" | "boolean"; required?: boolean;
    immutable?: boolean; maxLength?: number; maxBytes?: number; maxSize?: number; keys?: "integer"; ties?: "first";
    keep?: number; min?: Int; max?: Int; initial?: Int; was?: string; index?: boolean; maxGain?: { by: number;
    perSeconds: number }; transitions?: { [key: string]: string[] } };
export type SchemaSet = { aggregateType: Name; schema: Schema; dryRun: boolean; checked: Count; complete: boolean;
    contradicting: Count; warnings?: Array<{ code: "access_rule_ineffective" | "access_rule_shared_map"; region: Region;
    detail: string }>; contradictions: Array<{ aggregateId: Name; violations: Violation[] }> };
export type Schemas = { items: Array<{ aggregateType: Name; schema: Schema }> };
export type Shard = { index: number; count: number; split?: string };
export type Signature = "valid" | "invalid" | "unknown_key";
export type Sizes = { [key: string]: Count };
export type Stability = { aggregateType: Name; aggregateId: Name; vectorClock: VectorClock; heldBackBy: Array<{
    region: Region; linked: boolean; needed: VectorClock; shown: VectorClock }>; stable: boolean; cleaned: boolean;
    undecidedForks: Count };
export type State = { aggregateType: Name; aggregateId: Name; version: Count; vectorClock: VectorClock; state: Free;
    conflicts?: Conflict[]; rights?: Rights; sizes?: Sizes; alreadyApplied?: AlreadyApplied; updatedAt: Time;
    expiresAt?: Time; region: Region; home?: { region: Region } };
export type StateAnalytics = { window: string; scope: string; from: AnalyticsFrom; since?: AnalyticsSince; type: string
    | null; aggregates: Int | null; changed: Count; changesPerSecond: AnalyticsRate; logBytes: Count; bytes: { p50: Int
    | null; p90: Int | null; p99: Int | null; max: Count }; hottest: Array<{ aggregateType: Name; aggregateId: Name;
    changes: Count; bytes: Count }>; busiest: Array<{ actor: string; changes: Count; bytes: Count }>; distinct: {
    aggregates: Count; actors: Count }; forecast: { changesPerSecond: ForecastStep[]; error: number | null };
    anomalies: Anomaly[]; error: AnalyticsError };
export type StateCut = { items: Array<State | null>; failover?: "heir" | "pending" };
export type StateExport = { aggregateType: Name; aggregateId: Name; region: Region; version?: Count; state?: {
    [key: string]: unknown } | null; timers?: Timer[]; events: PastEvent[]; conflicts: LedgerEntry[];
    violations: EventViolation[]; audit: AuditEntry[]; next: string | null };
export type StateKey = { type?: Name; id?: Name; aggregateType?: Name; aggregateId?: Name };
export type StateList = { items: State[]; next: string | null; ids?: Name[]; usedNames?: UsedNames[]; hidden?: Hidden[];
    erased?: Count };
export type StateOmitted = boolean;
export type StateRead = { aggregates: StateKey[] };
export type StateShown = State | PastState;
export type StorageAnalytics = { bytes: Count; estimatedBytesAtRetention: Int | null; types: Array<{
    aggregateType: string | null; estimatedBytes: Count; estimatedBytesPerDay: Int | null; retentionSeconds: Int | null;
    estimatedBytesAtRetention: Int | null }>; audit: { bytes: Count; estimatedBytesPerDay: Int | null;
    retentionSeconds: Int | null; estimatedBytesAtRetention: Int | null }; tables: Array<{ name: string; file: boolean;
    kind: "history" | "audit" | "states" | "other"; bytes: Count; estimatedBytesPerDay: Int | null }>; largest: Array<{
    aggregateType: Name; aggregateId: Name; memoryBytes: Count }> };
export type StreamTicket = { ticket: string; expiresAt: Time };
export type SubjectErase = { cursor?: string; hideActor?: boolean };
export type SubjectErased = { subject: string; actorHidden?: boolean; events: Count; erased: Count; records: Count;
    lookedThrough: Count; of: Count; next: string | null };
export type SubjectErasureProgress = { subject: string; region: string; status: "running" | "completed" };
export type SubjectExport = { subject: string; events: FeedEvent[]; timers?: Timer[]; audit: AuditEntry[]; next: string
    | null };
export type Subscription = { name: Name; types?: Name[]; eventTypes?: Name[]; regions?: SubscriptionRegions;
    from: string; retries: number; ackSeconds: number; storedIn: number; lag: { events: Count; seconds: Count;
    more?: boolean; awaitsRegions?: boolean }; leased: Count; parked: Count; gone: Count; gap?: Count };
export type SubscriptionList = { items: Subscription[]; otherRegions?: Array<{ name: string; region: Region }> };
export type SubscriptionRegions = "own" | string[];
export type SubscriptionSettings = { types?: Name[]; eventTypes?: Name[]; regions?: SubscriptionRegions; from?: string;
    retries?: number; ackSeconds?: number; storedIn?: number };
export type Suspension = { region: Region; state: "voting" | "closing" | "suspended" | "returning"; heir: Region;
    awaiting: string | null; since: string };
export type Sync = { syncId: string; mode: "delta" | "verify" | "full" | "bootstrap" | "history"; status: SyncStatus;
    startedAt: Time; finishedAt: string | null; dryRun: boolean; scheduled: boolean; resumed: Count;
    rateBytesPerSecond: Count; regions: Region[]; aggregateTypes: Name[]; progress: { percent: number;
    etaSeconds: number | null }; converged: boolean; log: { healed: Count; damaged: Count } | null; error: string
    | null; peers: SyncPeer[] };
export type SyncDifference = { aggregateType: Name; aggregateId: Name; fault: "local" | "remote" | "both" | "log";
    repaired: boolean; fields: Array<{ path: string; local: unknown; remote: unknown }> };
export type SyncList = { items: Sync[] };
export type SyncPeer = { region: Region; status: SyncStatus; stage: "linking" | "asking for a snapshot"
    | "fetching states" | "fetching what a start needs" | "waiting for a second region's word" | "installing"
    | "exchanging events" | "comparing roots" | "descending" | "examining" | "repairing here" | "repairing there"
    | "checking again" | "waiting for events" | "verifying the log behind the snapshot" | "done"; percent: number;
    etaSeconds: number | null; rangesCompared: Count; aggregatesDiffering: Count; aggregatesRepaired: Count;
    localDigest: string | null; remoteDigest: string | null; vector: VectorClock; statement: DigestStatement | null;
    differences: SyncDifference[]; eventsSent: Count; eventsReceived: Count; bytesSent: Count; bytesReceived: Count;
    bytesPerSecond: Count; lacking?: { here: Count; there: Count }; converged: boolean; error: string | null; plan?: {
    method: "none" | "log" | "tree" | "snapshot"; eventsToReceive: Count; eventsToSend: Count; bytes: Count } };
export type SyncStatus = "queued" | "running" | "completed" | "failed" | "cancelled";
export type TakeRequest = { limit?: number; waitMs?: number };
export type TakenEvents = { events: FeedEvent[]; lease: string | null; until?: Time; ackSeconds?: number;
    waitedMs?: number };
export type Time = string;
export type Timer = { aggregateType: Name; aggregateId: Name; key: Name; action: Name; args: { [key: string]: unknown };
    at: Int; dueAt: Time; player: string | null; home: string | null; failures: number; lastError: { code: string;
    detail: string } | null };
export type TimerChanges = Array<{ key: Name; change: "set" | "removed"; action?: Name; dueAt?: Time }>;
export type TimerList = { items: Timer[]; total: number; next: string | null };
export type TypeList = { moment?: string; truncated?: boolean; types: Array<{ aggregateType: Name; aggregates: Count;
    volatile: boolean }> };
export type UnbanRequest = { reason?: BanReason };
export type UncertainPlace = { aggregateType: Name; aggregateId: Name; path: Pointer; timer?: string; reason: string;
    eventType?: Name };
export type Unfenced = { wasFenced: boolean };
export type UsedNames = Array<{ path: string; names: string }>;
export type VectorClock = { [key: string]: Count };
export type Violation = { rule: string; path: string; detail: string };
export type ViolationPage = { items: EventViolation[]; next: string | null };
export type Waits = { [key: string]: number };
export type WrittenEvents = Event | EventOverSeveral | AppliedEvent | EventBatch;
