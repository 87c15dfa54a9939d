import type { Op } from "./api.js";

/** The same, however often it is done, and in however many regions. A `set` may be an increment in disguise: of a
 * number on a counter, of an array on a list, of an object on what holds those. */
function isHarmless(op: Op): boolean {
    switch (op.op) {
        case "unset": case "add": case "remove": case "max": case "min": case "observe": case "enable": case "disable":
        case "reset": case "require": case "expire":
            return true;
        case "set":
            return op.value === null || typeof op.value === "string" || typeof op.value === "boolean";
        case "increment":
            return op.once !== undefined;
        default:
            return false;
    }
}

/** May a write go to a second region while it is not known what became of it in the first? `body` is that of a PATCH or
 * of POST /events. */
export function isRepeatable(body: unknown): boolean {
    const { once, ops, changes, events } = body as { once?: string; ops?: Op[]; changes?: unknown[]; events?: unknown[] };
    if ((body as { prefix?: string }).prefix !== undefined) {
        return false; // each region would create an aggregate of its own
    }
    return once !== undefined || (ops ?? []).every(isHarmless) && [...(changes ?? []), ...(events ?? [])].every(isRepeatable);
}
