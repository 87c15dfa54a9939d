// Runs bots for a test, which decides where and when each one plays. Input and output are JSON Lines.
// The first input is { seed, logins: { NAME: Login } }. Each later one is a Turn with the bot's `name`, and its output
// is { name, reports }. The turns of different bots run concurrently.
import { createInterface } from "node:readline";
import type { Login } from "../client/session.js";
import { Bot, type Turn } from "./bot.js";

const bots = new Map<string, Bot>();
for await (const line of createInterface({ input: process.stdin })) {
    if (bots.size === 0) {
        const { seed, logins } = JSON.parse(line) as { seed: number; logins: Record<string, Login> };
        const players = Object.values(logins).map(({ player }) => player);
        Object.entries(logins).forEach(([name, login]) => bots.set(name, new Bot(name, login, players, seed)));
    } else {
        const { name, ...turn } = JSON.parse(line) as Turn & { name: string };
        void bots.get(name)?.play(turn).then((reports) => console.log(JSON.stringify({ name, reports })));
    }
}
process.exit(0);
