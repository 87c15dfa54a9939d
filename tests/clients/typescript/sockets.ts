// Requests and token renewal on the WebSocket, against a mock node.
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { GlobalState, op, type RegionAddress } from "globalstate";

type Request = { id: number; method: string; path: string; headers?: Record<string, string> };
type Message = { request?: Request; token?: string; subscribe?: { id: string } };
type Behavior = (message: Message, socket: { reply(message: object): true; drop(): true }) => boolean;

const STATE = { aggregateType: "player", aggregateId: "ada", version: 1, vectorClock: {}, state: {} };
const gain = [op.increment("/gold", 1)];

/** `log` lists what the node received. `behavior` returns true for the messages that it has handled itself. */
function mock(t: TestContext, behavior: Behavior | "unreachable" = () => false,
    region: string | RegionAddress = "http://eu:8087") {
    t.mock.method(Date, "now", () => 1e12); // no deadline passes, however slow the machine is
    const node = { log: [] as string[], keys: new Set<unknown>(), token: "t1", url: "" };
    class WebSocket {
        onopen: ((event: object) => void) | null = null;
        onmessage: ((event: object) => void) | null = null;
        onclose: ((event: object) => void) | null = null;
        onerror: ((event: object) => void) | null = null;
        constructor(url: string) {
            node.url = url;
            queueMicrotask(() => behavior === "unreachable" ? this.onerror?.({}) : this.onopen?.({}));
        }
        send(data: string): void {
            const message: Message = JSON.parse(data);
            const { request, token } = message;
            node.log.push(`ws ${request?.method ?? token ?? Object.keys(message)}`);
            node.keys.add(request?.headers?.["Idempotency-Key"]);
            if (behavior !== "unreachable" && !behavior(message, this) && (request ?? token)) {
                this.reply(request ? { response: { id: request.id, status: 200, headers: { etag: "e" }, body: STATE } }
                    : { notice: { code: "token_accepted" } });
            }
        }
        reply(message: object): true {
            queueMicrotask(() => this.onmessage?.({ data: JSON.stringify(message) }));
            return true;
        }
        drop(): true {
            queueMicrotask(() => this.onclose?.({ code: 1006, reason: "" }));
            return true;
        }
        close(): void {}
    }
    const fetch = async (url: unknown, init?: RequestInit): Promise<Response> => {
        const headers = new Headers(init?.headers);
        const ticket = String(url).endsWith("/stream/ticket");
        node.log.push(ticket ? "ticket" : `${new URL(String(url)).hostname} ${init?.method} ${headers.get("Authorization")}`);
        const text = async (): Promise<string> => JSON.stringify(ticket ? { ticket: "x" } : STATE);
        return { status: 200, headers: new Headers({ "Content-Type": "application/json" }), text } as Response;
    };
    const gs = new GlobalState({ regions: [region, "http://us"], token: () => node.token, fetch, WebSocket, requests: "websocket" });
    t.after(() => gs.close());
    return { gs, node };
}

test("concurrent calls share one connection, and a new token precedes the next request", async (t) => {
    const { gs, node } = mock(t);
    const [ada] = await Promise.all([gs.getState("player", "ada"), gs.patchState("player", "ada", gain)]);
    assert.equal(ada?.etag, "e");
    node.token = "t2";
    await gs.getState("player", "ada");
    await gs.api.getCluster();
    assert.deepEqual(node.log, ["ticket", "ws t1", "ws POST", "ws GET", "ws PATCH", "ws t2", "ws GET", "eu GET Bearer t2"]);
});

test("no request runs with the old token after the node has rejected the new one", async (t) => {
    const { gs, node } = mock(t, ({ token }, socket) => token === "t2" && socket.reply({ error: { code: "forbidden" } }));
    await gs.getState("player", "ada");
    node.token = "t2";
    await gs.patchState("player", "ada", gain);
    assert.deepEqual(node.log.slice(4), ["ws t2", "eu PATCH Bearer t2"]);
});

test("a live query renews a token that expires", async (t) => {
    let renewed: () => void;
    const { gs, node } = mock(t, ({ request, token }, socket) => {
        if (request) {
            node.token = "t2";
            queueMicrotask(() => socket.reply({ notice: { code: "token_expires" } }));
        }
        if (token === "t2") {
            renewed();
        }
        return false;
    });
    gs.subscribe({ aggregates: [{ type: "player", id: "*" }] });
    await new Promise<void>((resolve) => (renewed = resolve));
    assert.deepEqual(node.log, ["ticket", "ws subscribe", "ws t1", "ws POST", "ws t2"]);
});

test("a write on a connection that ends is retried in the same region with the same key", async (t) => {
    let drops = 1;
    const { gs, node } = mock(t, ({ request }, socket) => request?.method === "PATCH" && drops-- > 0 && socket.drop());
    await gs.patchState("player", "ada", gain);
    assert.deepEqual(node.log.filter((line) => line.includes("PATCH")), ["ws PATCH", "ws PATCH"]);
    assert.equal([...node.keys].filter(Boolean).length, 1);
});

test("calls use HTTP if the WebSocket rejects its first messages", async (t) => {
    const { gs, node } = mock(t, (_, socket) => socket.reply({ error: { code: "invalid_argument" } }));
    await gs.getState("player", "ada");
    await gs.getState("player", "ada");
    assert.deepEqual(node.log.slice(3), ["eu GET Bearer t1", "eu GET Bearer t1"]);
});

test("an error without a close ends the attempt to connect, and does not suspend the region for calls", async (t) => {
    const { gs, node } = mock(t, "unreachable");
    await gs.getState("player", "ada");
    await gs.getState("player", "ada");
    assert.deepEqual(node.log, ["ticket", "eu GET Bearer t1", "eu GET Bearer t1"]);
    const cause = await new Promise<Error>((lost) => gs.subscribe({ aggregates: [] }, { lost }));
    assert.match(cause.message, /failed/);
});

test("the default stream address keeps the port and the path of the URL", async (t) => {
    const { gs, node } = mock(t, undefined, "http://eu:9087/gs/");
    await gs.patchState("player", "ada", gain);
    assert.deepEqual([node.url, node.log.at(-1)], ["ws://eu:9087/gs/stream?ticket=x", "ws PATCH"]);
});

test("calls and live queries work with the AbortSignal of React Native", async (t) => {
    for (const name of ["throwIfAborted", "reason"]) {
        const member = Object.getOwnPropertyDescriptor(AbortSignal.prototype, name) as PropertyDescriptor;
        t.after(() => Object.defineProperty(AbortSignal.prototype, name, member));
        assert.ok(Reflect.deleteProperty(AbortSignal.prototype, name));
    }
    const stop = new AbortController();
    const { gs } = mock(t, ({ subscribe, request }, socket) => {
        if (request?.method === "PATCH") {
            stop.abort();
            return true;
        }
        return subscribe !== undefined && socket.reply({ snapshot: { ...subscribe, items: [], more: false } });
    });
    const options = { signal: stop.signal };
    await gs.subscribe({ aggregates: [] }).ready;
    assert.equal((await gs.getState("player", "ada", options))?.version, 1);
    await assert.rejects(gs.patchState("player", "ada", gain, options), { name: "AbortError" });
    await assert.rejects(gs.getState("player", "ada", options), { name: "AbortError" });
});
