// Follows aggregates for a test, and writes one line for each thing it hears; `stop` on stdin ends it.
// usage: node listener.js REGIONS TOKEN SUBSCRIBE
import { GlobalState, type Subscribe } from "globalstate";
import WebSocket from "ws";

const [regions = "", token = "", subscribe = ""] = process.argv.slice(2);
const gs = new GlobalState({ regions: JSON.parse(regions), token, WebSocket });
const say = (what: object): boolean => process.stdout.write(JSON.stringify(what) + "\n");

const live = gs.subscribe(JSON.parse(subscribe) as Subscribe, {
    snapshot: (items) => say({ snapshot: { items } }),
    change: (change) => say({ change }),
    reset: (reset) => say({ reset }),
    lost: (cause) => say({ lost: cause.message }),
    error: (error) => say({ error }),
});
process.stdin.on("data", () => {
    say({ states: Object.fromEntries([...live.states].map(([name, { state }]) => [name, state])) });
    live.close();
    process.stdin.destroy();
});
