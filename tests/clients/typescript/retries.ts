// What the client does when answers are late, lost or refusals: before regions that say what they are told to.
import assert from "node:assert/strict";
import { createServer, type IncomingMessage } from "node:http";
import type { AddressInfo } from "node:net";
import { type TestContext, test } from "node:test";
import { GlobalState, NoAnswer, type Op, type Options, Problem } from "globalstate";

type Reply = { status?: number; body?: object; headers?: Record<string, string> } | "lost" | "silence";
type Heard = { method: string; url: string; headers: IncomingMessage["headers"]; body: string; at: number };

const STATE = { aggregateType: "player", aggregateId: "ada", version: 1, vectorClock: {}, state: { gold: 1 } };
const refusal = (status: number, code: string, more: object = {}, headers = {}): Reply =>
    ({ status, body: { code, detail: "test", status, ...more }, headers });

/** A region that gives these answers, then that all is well. */
async function region(t: TestContext, ...replies: Reply[]): Promise<{ url: string; heard: Heard[] }> {
    const heard: Heard[] = [];
    const server = createServer(async (request, response) => {
        let body = "";
        for await (const piece of request) {
            body += piece;
        }
        if (body === '{"aggregates":[]}' && !("causal-token" in request.headers)) { // asks for the region's name
            response.writeHead(204, { "Idempotency-Region": "mock" }).end();
            return;
        }
        heard.push({ method: request.method ?? "", url: request.url ?? "", headers: request.headers, body, at: Date.now() });
        const reply = replies.shift() ?? {};
        if (reply === "lost") {
            request.socket.destroy();
        } else if (reply !== "silence") {
            const type = `application/${(reply.status ?? 200) >= 400 ? "problem+" : ""}json`;
            response.writeHead(reply.status ?? 200, { "Content-Type": type, "ETag": '"e"', ...reply.headers });
            response.end(JSON.stringify(reply.body ?? STATE));
        }
    });
    await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
    t.after(() => {
        server.closeAllConnections();
        server.close();
    });
    return { url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`, heard };
}

/** An address where nobody listens any more. */
async function gone(): Promise<{ url: string }> {
    const server = createServer();
    await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
    const { port } = server.address() as AddressInfo;
    await new Promise((resolve) => server.close(resolve));
    return { url: `http://127.0.0.1:${port}` };
}

const client = (regions: { url: string }[], more: Partial<Options> = {}): GlobalState =>
    new GlobalState({ regions: regions.map(({ url }) => url), token: "t", requests: "http", ...more });
const increment: Op[] = [{ op: "increment", path: "/gold", by: 1 }];

test("a write whose answer was lost is repeated where it went, under its key", async (t) => {
    const [near, far] = [await region(t, "lost", refusal(503, "shutting_down"), "lost"), await region(t)];
    const answer = await client([near, far]).patchState("player", "ada", increment);
    assert.equal(answer?.etag, '"e"');
    assert.equal(near.heard.length, 4);
    assert.equal(far.heard.length, 0);
    assert.equal(new Set(near.heard.map(({ headers }) => headers["idempotency-key"])).size, 1);
    assert.ok(near.heard[0]?.headers["idempotency-key"]);
    assert.deepEqual(JSON.parse(near.heard[3]?.body ?? ""), { ops: increment });
});

test("… or anywhere, if it is the same in however many regions it is done", async (t) => {
    const [near, far] = [await region(t, "lost", "lost"), await region(t)];
    await client([near, far]).patchState("player", "ada",
        [{ op: "increment", path: "/gold", by: 1, once: "w-1" }, { op: "add", path: "/items", value: "sword" }]);
    assert.deepEqual([near.heard.length, far.heard.length], [1, 1]);
    assert.equal(near.heard[0]?.headers["idempotency-key"], far.heard[0]?.headers["idempotency-key"]);
    await client([near, far]).patchState("player", "ada", [{ op: "set", path: "/gold", value: 3 }]);
    assert.deepEqual([near.heard.length, far.heard.length], [3, 1]);
});

test("an event that creates an aggregate is retried only in its region", async (t) => {
    const [near, far] = [await region(t, "lost"), await region(t)];
    await client([near, far]).postEvents({ events: [{ eventType: "drop", aggregateType: "item", prefix: "" }] });
    assert.deepEqual([near.heard.length, far.heard.length], [2, 0]);
});

test("two writes have two keys", async (t) => {
    const near = await region(t);
    const gs = client([near]);
    await gs.patchState("player", "ada", increment);
    await gs.patchState("player", "ada", increment);
    assert.notEqual(near.heard[0]?.headers["idempotency-key"], near.heard[1]?.headers["idempotency-key"]);
});

test("what was surely not written goes to the next region, and so does what comes after", async (t) => {
    const [near, far] = [await region(t, refusal(503, "starting", {}, { "Retry-After": "60" })), await region(t)];
    const gs = client([near, far]);
    await gs.patchState("player", "ada", increment);
    await gs.getState("player", "ada");
    assert.deepEqual([near.heard.length, far.heard.length], [1, 2]);
    await client([await gone(), far]).patchState("player", "ada", increment);
    assert.equal(far.heard.length, 3);
});

test("a read asks the next region when the first is lost", async (t) => {
    const [near, far] = [await region(t, "lost"), await region(t)];
    assert.deepEqual((await client([near, far]).getState("player", "ada"))?.state, { gold: 1 });
    assert.deepEqual([near.heard.length, far.heard.length], [1, 1]);
});

test("Retry-After is kept", async (t) => {
    const near = await region(t, refusal(429, "rate_limited", {}, { "Retry-After": "1" }));
    await client([near]).getState("player", "ada");
    assert.ok((near.heard[1]?.at ?? 0) - (near.heard[0]?.at ?? 0) >= 1000);
});

test("a refusal that stays is not repeated", async (t) => {
    const near = await region(t, refusal(409, "version_conflict", { currentVersion: 7 }));
    await assert.rejects(client([near]).patchState("player", "ada", { ops: [], expectedVersion: 6 }),
        (error) => error instanceof Problem && error.code === "version_conflict" && error.currentVersion === 7);
    assert.equal(near.heard.length, 1);
});

test("without a key a lost write is not repeated, and its caller told so", async (t) => {
    const near = await region(t, "lost");
    await assert.rejects(client([near]).patchState("player", "ada", increment, { idempotencyKey: null }),
        (error) => error instanceof NoAnswer && error.mayHaveCounted);
    assert.equal(near.heard.length, 1);
});

test("in the end there is no answer", async (t) => {
    const near = await region(t, "silence", "silence");
    const gs = client([near], { timeout: 300 });
    await assert.rejects(gs.patchState("player", "ada", increment, { idempotencyKey: "mine" }),
        (error) => error instanceof NoAnswer && error.mayHaveCounted && error.idempotencyKey === "mine");
    await assert.rejects(gs.getState("player", "ada"), (error) => error instanceof NoAnswer && !error.mayHaveCounted);
});

test("a volatile type gets no key", async (t) => {
    const near = await region(t, refusal(422, "volatile_type", { field: "Idempotency-Key" }));
    const gs = client([near]);
    await gs.putState("position", "ada", { x: 1 });
    await gs.putState("position", "ada", { x: 2 });
    assert.deepEqual(near.heard.map(({ headers }) => "idempotency-key" in headers), [true, false, false]);
});

test("another region gets to know all that was answered", async (t) => {
    const told = (token: string): Reply => ({ headers: { "Causal-Token": token } });
    const near = await region(t, told("n1"), told("n2"), refusal(503, "shutting_down", {}, { "Retry-After": "60" }));
    const far = await region(t, refusal(409, "not_caught_up", {}, { "Causal-Token": "f0" }), told("f1"), told("f2"));
    const gs = client([near, far]);
    await gs.patchState("player", "ada", increment);
    await gs.patchState("player", "ada", increment);
    await gs.getState("player", "ada");
    await gs.getState("player", "ada");
    assert.deepEqual(near.heard.map(({ headers }) => headers["causal-token"]), [undefined, undefined, undefined]);
    assert.deepEqual(far.heard.map(({ headers }) => headers["causal-token"]), ["n2", "n2", undefined]);
    assert.equal(gs.causalToken, "f2");
});

test("answers that overtake each other are all known to the next region", async (t) => {
    const told = (token: string): Reply => ({ headers: { "Causal-Token": token } });
    const [near, far] = [await region(t, told("a"), told("b"), refusal(503, "shutting_down")), await region(t)];
    const gs = client([near, far]);
    await Promise.all([gs.getState("player", "ada"), gs.getState("player", "bob")]);
    await gs.getState("player", "ada");
    assert.deepEqual(far.heard.map(({ headers }) => headers["causal-token"]).sort(), ["a", "b"]);
    assert.deepEqual(far.heard.map(({ url }) => url), ["/state/read", "/state/player/ada"]);
});

test("a region may wait as long as it is told to", async (t) => {
    const near = await region(t, "silence");
    const begun = Date.now();
    await assert.rejects(client([near], { timeout: 100 }).getFeed("1.0", { wait: 400, type: "player" }), NoAnswer);
    assert.ok(Date.now() - begun >= 400);
    assert.equal(near.heard[0]?.url, "/events?since=1.0&wait=400&type=player");
});

test("a caller's signal ends the waiting", async (t) => {
    const near = await region(t, "silence");
    const end = new AbortController();
    setTimeout(() => end.abort(new Error("enough")), 50);
    await assert.rejects(client([near]).getState("player", "ada", { signal: end.signal }), /enough/);
});

test("a lost token is reported once, and not_caught_up is retried", async (t) => {
    const near = await region(t, refusal(409, "not_caught_up", { causalToken: "other" }),
        refusal(409, "causal_token_lost", { causalToken: "rest" }));
    const gs = client([near]);
    gs.causalToken = "lost";
    await assert.rejects(gs.patchState("player", "ada", increment), { code: "causal_token_lost" });
    await gs.patchState("player", "ada", increment);
    assert.deepEqual(near.heard.map(({ headers }) => headers["causal-token"]), ["lost", "lost", "rest"]);
});

test("a browser sends a deadline only with a token", async (t) => {
    Object.assign(globalThis, { origin: "https://game.example" });
    t.after(() => Reflect.deleteProperty(globalThis, "origin"));
    const near = await region(t, {});
    const [player, visitor] = [client([near]), client([near], { token: "" })];
    for (const gs of [player, visitor]) {
        await gs.getState("player", "ada");
    }
    assert.deepEqual(near.heard.map(({ headers }) => "prefer" in headers), [true, false]);
});
