// Runs the whole game on this machine until it receives a stop signal. ../start.sh describes the options.
import { once } from "node:events";
import { resolve } from "node:path";
import { parseArgs } from "node:util";
import { Game, repeat } from "../server/game.js";
import { Bot } from "./bots.js";
import { Cluster } from "./cluster.js";
import { createWebServer } from "./web.js";

const BOTS = [["Bot Maeve", "owls"], ["Bot Wyatt", "foxes"], ["Bot Asha", "owls"]] as const;
const BOT_TURN_MS = 4000;
const STOP_SIGNALS = ["SIGINT", "SIGTERM", "SIGHUP"];

async function play(cluster: Cluster, port: number, withBots: boolean, signal: AbortSignal): Promise<void> {
    await cluster.start();
    const games = new Map<string, Game>();
    const tasks: Promise<void>[] = [];
    for (const [index, region] of cluster.regions.entries()) {
        const game = new Game(await cluster.connect(region), cluster.secret);
        await game.tick();
        games.set(region.name, game);
        const [name, guild] = BOTS[index] ?? BOTS[0];
        if (withBots) {
            const bot = await Bot.signIn(game, name, guild);
            tasks.push(repeat(BOT_TURN_MS, signal, () => bot.takeTurn()));
        }
    }
    await once(createWebServer(cluster, games).listen(port, "127.0.0.1"), "listening");
    console.log(`Dashboard: ${cluster.regions[0]?.url}/#token=${cluster.adminToken}`);
    console.log(`Play at http://127.0.0.1:${port}/ (Ctrl-C stops the game and deletes its data)`);
    await Promise.all([...tasks, ...[...games.values()].map((game) => game.run(signal))]);
}

async function main(): Promise<void> {
    const { values } = parseArgs({
        options: { "program": { type: "string" }, "port": { type: "string" }, "no-bots": { type: "boolean" } },
    });
    const port = Number(values.port ?? 8200);
    if (values.program === undefined || !Number.isInteger(port) || port < 1 || port > 65_526) {
        throw new Error("expected --program PATH, and a --port from 1 to 65526, such as --port 8200");
    }
    const stopping = new AbortController();
    const interrupted = new Promise((done) => STOP_SIGNALS.forEach((name) => process.on(name, done)));
    const cluster = new Cluster(resolve(values.program), port);
    try {
        await Promise.race([interrupted, cluster.failure, play(cluster, port, !values["no-bots"], stopping.signal)]);
    } finally {
        stopping.abort();
        await cluster.stop();
    }
}

await main().then(() => process.exit(0), (error: Error) => {
    console.error(`market: ${error.message}`);
    process.exit(1);
});
