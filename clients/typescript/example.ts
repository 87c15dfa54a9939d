// Players win battles, and everybody sees it at once. Stop the node meanwhile, and start it again: nothing is lost.
// README.md says how to install globalstate. Then: tsc; node example.js
import { GlobalState } from "globalstate";

interface Player {
    gold: number;
    wins: number;
}

// Addresses of regions, the nearest first.
const regions = JSON.parse(process.env["REGIONS"] ?? '["http://localhost:8087"]');
const gs = new GlobalState({ regions, token: process.env["TOKEN"] ?? "" });

const players = gs.subscribe<Player>({ aggregates: [{ type: "player", id: "*" }] }, {
    change: ({ aggregateId, state, events }) =>
        console.log(aggregateId, "has", state?.gold, "gold after", events.map((event) => event.eventType).join(", ")),
    lost: (cause) => console.log("connecting again:", cause.message),
});
await players.ready;

const day = Date.now();
for (let battle = 1; battle <= 30; battle++) {
    const once = `${day}-${battle}`; // a name lets it count once in all regions, also if the first one is lost meanwhile
    const ada = await gs.patchState<Player>("player", "ada", {
        eventType: "battle.won",
        ops: [{ op: "increment", path: "/gold", by: 10, once }, { op: "increment", path: "/wins", by: 1, once }],
    });
    console.log("battle", battle, "won, ada has", ada?.state.gold);
    await new Promise((resolve) => setTimeout(resolve, 100));
}

const ada = await gs.getState<Player>("player", "ada");
while (players.states.get("player/ada")?.state.gold !== ada?.state.gold) {
    await new Promise((resolve) => setTimeout(resolve, 10));
}
console.log("ada ends with", ada?.state);
players.close();
