// The console client. It has only the player's token, and connects directly to a node.
import { createInterface } from "node:readline";
import { setTimeout as sleep } from "node:timers/promises";
import { playerId, Problem } from "globalstate";
import { readRegions } from "../local/files.js";
import { issueToken, subjectOf } from "../local/provider.js";
import { COMMANDS } from "./commands.js";
import { type Login, Session } from "./session.js";

const USAGES = ["login NAME [REGION]", "travel REGION", ...Object.keys(COMMANDS), "help", "quit"];
const HOME_ATTEMPTS = 30;
const regions = readRegions();
const regionNames = [...regions.keys()].join(", ");
const isInteractive = process.stdin.isTTY;
const input = createInterface({ input: process.stdin, ...isInteractive && { output: process.stdout } });
let game: Session | undefined;

/** Other players' text must not reach the terminal as control characters. */
function print(line: string): void {
    console.log(line.replace(/\p{Cc}/gu, " "));
}

/** Switches to a region, and signs up unless the player has a hero. */
async function enter(login: Login, name: string, region: string): Promise<string> {
    const url = regions.get(region);
    if (url === undefined) {
        throw new Error(`the regions are ${regionNames}`);
    }
    const next = new Session(login, [...new Set([url, ...regions.values()])]);
    next.client.causalToken = game?.client.causalToken; // The new region first catches up with what was shown here.
    try {
        await next.actions.sign_up({ name });
    } catch (error) {
        next.client.close();
        throw error;
    }
    game?.client.close();
    game = next;
    if (isInteractive) {
        next.states.mailbox.subscribe(await next.heroId(), { change: () => {
            print("(Your mailbox has changed.)");
            input.prompt(true);
        } });
    }
    return `${(await next.hero()).name} is in ${region}.`;
}

async function execute(verb: string, words: string[]): Promise<unknown> {
    const usage = USAGES.find((each) => each.split(" ")[0] === verb);
    if (usage === undefined || verb === "help") {
        return [...USAGES, `GOODS is, for example, 30gold, 2iron, sword or nothing. The regions are ${regionNames}.`];
    }
    if (words.length < usage.split(" ").filter((word) => !word.startsWith("[")).length - 1) {
        return `Usage: ${usage}`;
    }
    const [first = "", region = "eu-west"] = words;
    if (verb === "login") {
        return enter({ player: playerId(subjectOf(first)), token: issueToken(first) }, first, region);
    }
    if (game === undefined) {
        return "Log in first, for example with: login Ada";
    }
    return verb === "travel" ? enter(game.login, "", first) : COMMANDS[usage]?.(game, ...words);
}

/** A call that fails with `home_unreachable` has written nothing, so the console waits for the suspension. */
async function respond(verb: string, words: string[]): Promise<string[]> {
    for (let attempt = 1; ; attempt++) {
        try {
            const output = await execute(verb, words);
            return Array.isArray(output) ? output : [typeof output === "string" ? output : "Done."];
        } catch (error) {
            if (!(error instanceof Problem)) {
                return [`Error: ${(error as Error).message}`];
            }
            if (error.code !== "home_unreachable" || attempt === HOME_ATTEMPTS) {
                return [`Rejected: ${error.reason ?? error.code}`];
            }
        }
        await sleep(1000);
    }
}

if (isInteractive) {
    print("Start with `login NAME`. `help` lists the commands.");
    input.prompt();
}
for await (const line of input) {
    const [verb, ...words] = line.trim().split(/\s+/);
    if (verb === "quit") {
        break;
    }
    if (verb) {
        (await respond(verb, words)).forEach(print);
    }
    if (isInteractive) {
        input.prompt();
    }
}
input.close();
game?.client.close();
