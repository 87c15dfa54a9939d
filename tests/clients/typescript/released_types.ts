// Programs that use the generated types of release 0.3 still compile.
import type { Api, GlobalState } from "globalstate";

export function listIds(body: Api.NewEvents): string[] {
    return "events" in body ? body.events.flatMap(listIds)
        : "changes" in body ? body.changes.map((change) => change.aggregateId) : [body.aggregateId];
}

export async function write(gs: GlobalState, event: Api.NewEvent): Promise<Api.RollbackShown | Api.PastEvent> {
    await gs.postEvents(event);
    await gs.call("postEvents", { body: event });
    return (await gs.call("rollBackState", { type: "hero", id: "ada", body: { toVersion: 1 } })).body;
}

// The same operation accepts a prefix.
export const craft = (gs: GlobalState) => gs.call("postEvents", {
    body: { events: [{ eventType: "craft", changes: [{ aggregateType: "gem", prefix: "" }] }] } });

// NewSync always has a mode, although the operation needs none.
export const modeOf = (sync: Api.NewSync): string => sync.mode;
export const sync = (gs: GlobalState, body: Api.NewSync) =>
    [gs.call("postSync", { body }), gs.call("postSync", { body: { dryRun: true } })];
