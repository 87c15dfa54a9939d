// Connects the page's forms and buttons to the game server and the session. Each browser tab is a separate player.
import { Problem } from "globalstate";
import type { RegionStatus } from "../local/cluster.js";
import { byId, el, update } from "./dom.js";
import { type Account, Session } from "./session.js";
import { showGame, showRegions } from "./views.js";

const POLL_MS = 1000;
const NOTICE_MS = 8000;

let regions: RegionStatus[] = [];
let session: Session | undefined;

function show(): void {
    byId("sign-in").hidden = session !== undefined;
    byId("game").hidden = byId("account").hidden = session === undefined;
    showRegions(regions, session?.account.region);
    if (session !== undefined) {
        showGame(session);
    }
}

function notify(text: string): void {
    const notice = byId("notices").appendChild(el("p", {}, text));
    setTimeout(() => notice.remove(), NOTICE_MS);
}

function report(error: unknown): void {
    if (error instanceof Problem && error.status === 401) { // the token has expired, or the game was restarted
        enter(undefined);
    } else {
        notify(error instanceof Problem ? error.violations?.[0]?.detail ?? error.detail : (error as Error).message);
    }
}

async function post<T>(path: string, input: object): Promise<T> {
    const response = await fetch(path, {
        method: "POST", body: JSON.stringify(input),
        headers: { "Content-Type": "application/json", "Authorization": `Bearer ${session?.account.token}` },
    });
    const body = await response.json();
    if (!response.ok) {
        throw new Error(body.message);
    }
    return body;
}

/** Connects to the account's region, or signs out. */
function enter(account: Account | undefined): void {
    const region = regions.find(({ name }) => name === account?.region);
    session?.close();
    const next = account && region && new Session(account, region, () => post(`/game/${account.region}/chat`, {}), show,
        (error) => session === next && report(error));
    session = next;
    sessionStorage.setItem("account", JSON.stringify(account ?? null));
    show();
}

async function perform(action: string, input: { region: string }): Promise<void> {
    if (action === "switch") {
        await post(`/network/${input.region}`, input);
        await readRegions();
    } else if (action === "sign-out") {
        enter(undefined);
    } else if (session !== undefined && action === "travel") {
        await post(`/game/${input.region}/arrive`, {});
        enter({ ...session.account, region: input.region });
    } else if (session !== undefined) {
        await post(`/game/${session.account.region}/${action}`, input);
    }
}

async function readRegions(): Promise<void> {
    regions = await (await fetch("/network")).json();
    show();
}

async function poll(): Promise<void> {
    await readRegions().catch(() => update(byId("convergence"), ["The game server is not responding."]));
    setTimeout(poll, POLL_MS);
}

function onSubmit(id: string, handler: (fields: Record<string, string>, form: HTMLFormElement) => Promise<void>): void {
    const form = byId<HTMLFormElement>(id);
    form.addEventListener("submit", (event) => {
        event.preventDefault();
        handler(Object.fromEntries(new FormData(form)) as Record<string, string>, form).catch(report);
    });
}

onSubmit("sign-in", async ({ name = "", guild, region = "" }) => {
    enter({ ...await post<Account>(`/game/${region}/sign-in`, { name: name.trim(), guild }), region });
});
onSubmit("say", async ({ text = "" }, form) => {
    form.reset();
    await session?.say(text);
});
document.addEventListener("click", ({ target }) => {
    const { action, input = "{}" } = (target as Element).closest("button")?.dataset ?? {};
    if (action !== undefined) {
        perform(action, JSON.parse(input)).catch(report);
    }
});

await poll();
enter(JSON.parse(sessionStorage.getItem("account") ?? "null") ?? undefined);
