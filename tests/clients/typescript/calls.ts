// Arguments, integers, operations, tokens and workers, against a mock fetch.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { GlobalState, NoAnswer, type Op, op, type Options, parseJson, pointer, Problem, stringifyJson } from "globalstate";

type Sent = { method: string; url: string; headers: Record<string, string>; body: string | undefined };
type Reply = [number, object?] | Error;

const STATE = { aggregateType: "player", aggregateId: "ada", version: 1, vectorClock: {}, state: {} };
const problem = (status: number, code: string): Reply => [status, { status, code, detail: "test" }];
const failure = (cause: object): Error => new TypeError("fetch failed", { cause });
const lost = failure({ code: "ECONNRESET", syscall: "read" });
const gain = [op.increment("/gold", 1)];

/** A client of the regions "eu" and "us", whose requests get these replies and then a state. */
function mock(replies: (Reply | (() => Reply))[] = [], options: Partial<Options> = {}): [GlobalState, Sent[]] {
    const sent: Sent[] = [];
    const fetch = async (url: unknown, init?: RequestInit): Promise<Response> => {
        if (init?.body === '{"aggregates":[]}') { // the client asks for the region's name
            return new Response(null, { headers: { "Idempotency-Region": "mock" } });
        }
        sent.push({ ...init, url: String(url).replace("http://", "") } as Sent);
        const next = replies.shift() ?? [200, STATE];
        const reply = typeof next === "function" ? next() : next;
        if (reply instanceof Error) {
            throw reply;
        }
        return new Response(reply[1] ? stringifyJson(reply[1]) : null,
            { status: reply[0], headers: { "Content-Type": "application/json" } });
    };
    return [new GlobalState({ regions: ["http://eu", "http://us"], token: "t", fetch, ...options }), sent];
}
const hosts = (sent: Sent[]): string => sent.map(({ url }) => url.slice(0, 2)).join();

test("every operation of the OpenAPI document has a method that sends its route and parameters", async () => {
    type Parameter = { $ref?: string; name: string; in: string };
    const document = JSON.parse(readFileSync("openapi.json", "utf8"));
    const paths: Record<string, Record<string, { operationId: string; parameters: Parameter[] }>> = document.paths;
    for (const [path, item] of Object.entries(paths)) {
        for (const [method, { operationId, parameters }] of Object.entries(item)) {
            if (method === "parameters") {
                continue;
            }
            const [gs, sent] = mock();
            const call = (gs.api as unknown as Record<string, (args: object) => Promise<unknown>>)[operationId];
            assert.ok(call, `the client lacks ${operationId}: run ninja -C build reference`);
            const all = parameters.map((each): Parameter => document.components.parameters[each.$ref?.split("/")[3] ?? ""] ?? each)
                .filter(({ name }) => !["Causal-Token", "Shard", "shard"].includes(name));
            const names = all.map(({ name }) => name.replace(/^X-|-/g, "").replace(/^./, (first) => first.toLowerCase()));
            await call(Object.fromEntries([...names, ...path.match(/(?<=\{)\w+/g) ?? []].map((name) => [name, "7"])));
            const url = new URL(`http://${sent[0]?.url}`);
            const headers = new Headers(sent[0]?.headers);
            assert.deepEqual([sent[0]?.method, url.pathname], [method.toUpperCase(), path.replace(/\{\w+\}/g, "7")]);
            for (const { name, in: place } of all.filter((each) => each.in !== "path")) {
                const value = place === "query" ? url.searchParams.get(name) : headers.get(name);
                assert.equal(name === "Prefer" ? value?.replace(/, deadline=\d+$/, "") : value, "7", name);
            }
        }
    }
});

test("every operation that an application can send has a builder", () => {
    const { mapping } = JSON.parse(readFileSync("openapi.json", "utf8")).components.schemas.Op.discriminator;
    assert.deepEqual(Object.keys(op).sort(), Object.keys(mapping).filter((name) => !/^(takeover|draw)$/.test(name)).sort());
    for (const [name, build] of Object.entries(op)) {
        assert.equal((build as () => Op)().op, name);
    }
});

test("options reach the request, and an unknown option is reported", async () => {
    const [gs, sent] = mock();
    await gs.listStates("item", { where: ["/a=1", "/b>2"], order: "-/b", prefix: "x y" });
    await gs.getState("player", "a/b", { atVersion: 3, fields: ["/a", "/b"] });
    await gs.patchState("board", "1", gain, { fields: ["/gold"], prefer: "return=minimal" });
    await gs.request("GET", "/state/item", { query: { where: ["a", "b"] } });
    assert.deepEqual(sent.map(({ url }) => decodeURIComponent(url)), ["eu/state/item?where=/a=1&where=/b>2&order=-/b&prefix=x y",
        "eu/state/player/a/b?atVersion=3&fields=/a,/b", "eu/state/board/1?fields=/gold", "eu/state/item?where=a&where=b"]);
    assert.equal(sent[2]?.headers["Prefer"], "return=minimal, deadline=4000");
    await assert.rejects(gs.api.listStates({ type: "item", ...{ atVersion: 1 } as object }), /has no option "atVersion"/);
    await assert.rejects(gs.api.getSchema({} as { type: string }), /requires "type"/);
    await assert.rejects(gs.patchState("a", "b", gain, { idempotencyKey: "a\nb" }), /Idempotency-Key must be/);
    await assert.rejects(gs.getState("player", "ada", { storedIn: 2 } as object), /getState has no option "storedIn"/);
    await assert.rejects(gs.listStates("item", { atVersion: 1 } as object), /listStates has no option "atVersion"/);
    await assert.rejects(gs.patchState("a", "b", gain, { baseVersion: "e" } as object), TypeError);
    assert.equal(sent.length, 4);
});

test("integers keep their value, and everything else is plain JSON", () => {
    const text = '{"a":[9007199254740991,9007199254740992,-9223372036854775808],"b":"\\" 76561198012345679",' +
        '"c":0.12345678901234568,"d":1e+300,"e":"\\\\","f":9223372036854775807}';
    assert.deepEqual(parseJson(text), {
        a: [2 ** 53 - 1, 2n ** 53n, -(2n ** 63n)], b: '" 76561198012345679', c: 0.12345678901234568, d: 1e300, e: "\\",
        f: 2n ** 63n - 1n,
    });
    assert.equal(stringifyJson(parseJson(text)), text);
    assert.equal(stringifyJson([-1e20, NaN]), "[-1e+20,null]");
    assert.equal(parseJson("12345678901234567890.5"), 12345678901234567000);
    Object.assign(BigInt.prototype, { toJSON: () => "text" });
    assert.equal(stringifyJson({ n: 1n, at: new Date(0) }), '{"n":1,"at":"1970-01-01T00:00:00.000Z"}');
    Reflect.deleteProperty(BigInt.prototype, "toJSON");
});

test("a write fails over after a failed TLS handshake, but not after an error on an open connection", async (t) => {
    t.mock.method(Date, "now", () => 1e12); // the suspension of a region does not end, however slow the machine is
    const handshakes = ["DEPTH_ZERO_SELF_SIGNED_CERT", "CERT_HAS_EXPIRED", "ERR_TLS_CERT_ALTNAME_INVALID",
        "UNABLE_TO_VERIFY_LEAF_SIGNATURE", "ERR_SSL_WRONG_VERSION_NUMBER", "ERR_SSL_SSLV3_ALERT_HANDSHAKE_FAILURE"];
    const later = [{ code: "ERR_SSL_DECRYPTION_FAILED_OR_BAD_RECORD_MAC" }, { code: "EHOSTUNREACH", syscall: "read" }];
    for (const [causes, expected] of [[handshakes.map((code) => ({ code })), "eu,us"], [later, "eu,eu"]] as const) {
        for (const cause of causes) {
            const [gs, sent] = mock([failure(cause)]);
            await gs.patchState("player", "ada", gain);
            assert.equal(hosts(sent), expected, cause.code);
        }
    }
});

test("an uncertain write stays uncertain after a 403, and is resent to its region", async () => {
    const [gs, sent] = mock([lost, problem(403, "forbidden"), problem(503, "starting"), [200, STATE]]);
    const error = await gs.patchState("player", "ada", gain).catch((thrown: unknown) => thrown);
    assert.ok(error instanceof NoAnswer && error.mayHaveCounted && error.idempotencyKey);
    await gs.patchState("player", "ada", gain, { idempotencyKey: error.idempotencyKey });
    assert.equal(hosts(sent), "eu,eu,eu,eu");
});

test("a created state and an operation on one region do not fail over", async () => {
    const [gs, sent] = mock([lost, [201, STATE], problem(503, "draining")]);
    await gs.createState("player", { once: "not a name" });
    await gs.api.drainRegion({ body: {} });
    await gs.api.getCluster({ via: "http://us" });
    assert.equal(hosts(sent), "eu,eu,eu,eu,us");
});

test("a 401 is retried only with another token", async () => {
    const tokens = ["old", "new"];
    const expired = problem(401, "token_expired");
    const [gs, sent] = mock([expired, [200, STATE], expired], { token: async () => tokens.shift() ?? "new" });
    await gs.getState("player", "ada");
    await assert.rejects(gs.getState("player", "ada"), Problem);
    assert.deepEqual(sent.map(({ headers }) => headers["Authorization"]), ["Bearer old", "Bearer new", "Bearer new"]);
});

test("waitMs extends the timeout of a take", async () => {
    const fetch = (_: unknown, init?: RequestInit): Promise<Response> =>
        new Promise((_resolve, reject) => init?.signal?.addEventListener("abort", reject));
    const begun = Date.now();
    await assert.rejects(mock([], { fetch, timeout: 50 })[0].request("POST", "/subscriptions/a/take", { body: { waitMs: 300 } }));
    assert.ok(Date.now() - begun >= 300);
});

test("a worker keeps the order of an aggregate, survives failures, and acknowledges only what it handled", async () => {
    const stop = new AbortController();
    const taken = (lease: string, ...ids: string[]): Reply =>
        [200, { lease, events: ids.map((eventId) => ({ eventId, aggregateType: "player", aggregateId: eventId[0] })) }];
    const [gs, sent] = mock([lost, [200, { lease: null, events: [] }], taken("1", "a1", "b1", "a2"), problem(410, "gone"),
        taken("2", "c1", "d1"), [204]]);
    const handled: string[] = [];
    await gs.work("mail", ({ eventId }) => {
        handled.push(eventId);
        assert.notEqual(eventId, "a1");
        if (eventId === "c1") {
            stop.abort();
        }
    }, { signal: stop.signal });
    assert.deepEqual(handled, ["a1", "b1", "c1"]);
    assert.deepEqual(sent.filter(({ url }) => url.endsWith("done")).map(({ body }) => body),
        ['{"lease":"1","failed":["a1","a2"]}', '{"lease":"2","failed":["d1"]}']);
    assert.doesNotMatch(hosts(sent), /us/);
    await assert.rejects(mock([problem(404, "not_found")])[0].work("mail", () => {}), /not_found/);
});

test("a client with shards names the shard of each route that has an id, and rejects the others", async () => {
    const [gs, sent] = mock([], { shards: 64 });
    const id = "realm7::ada";
    assert.deepEqual([gs.shardCount, gs.shardOf(id), gs.shardOf("123456789")], [64, gs.shardOf("realm7"), 0x26]);
    await gs.getHistory("player", id);
    await gs.api.getPublic({ type: "player", id });
    await gs.api.getErasure({ type: "player", id });
    await gs.request("POST", "/events?x=1", { body: { events: [{ changes: [{ aggregateId: id }] }] } });
    await gs.postEvents({ eventType: "e", changes: ["a", id].map((prefix) => ({ aggregateType: "item", prefix })) });
    await gs.request("POST", "/state/player?prefix=realm7%3A%3A", { body: {} });
    await gs.shard(0).shard(gs.shardOf(id)).listStates("player");
    for (const call of [() => gs.listStates("player"), () => gs.getFeed(), () => gs.request("GET", "/schema/a")]) {
        await assert.rejects(call, { name: "Problem", code: "shard_required" });
    }
    assert.deepEqual(sent.map(({ headers }) => headers["Shard"]), Array(7).fill(String(gs.shardOf(id))));
    assert.throws(() => gs.shard(64), RangeError);
    for (const token of ["plain", "64:a", "1:a,2:"]) {
        assert.throws(() => (gs.causalToken = token), /0:TOKEN/);
    }
    assert.equal(gs.causalToken, undefined);
    for (const shards of [0, 1.5, 65]) {
        assert.throws(() => mock([], { shards }), /shards: must be/);
    }
});

test("a client without shards is its own shard 0, and names no shard", async () => {
    const [gs, sent] = mock();
    await gs.listStates("player");
    assert.deepEqual([gs.shard(0) === gs, gs.shardOf("ada"), gs.shardCount], [true, 0, 1]);
    assert.equal(sent[0]?.headers["Shard"], undefined);
});

test("a pointer escapes its names", () => {
    assert.equal(pointer("members", "a/b~1", ""), "/members/a~1b~01/");
});

test("a misspelled option does not turn a dry run into a call", async () => {
    const [gs, sent] = mock();
    await assert.rejects(gs.callAction("buy", {}, { dryrun: true } as object), /callAction has no option "dryrun"/);
    assert.deepEqual(sent, []);
});

test("a resent action stays uncertain if no token selects its shard", async () => {
    const [gs, sent] = mock([lost, problem(404, "not_found")], {
        shards: 4, token: () => sent.length < 2 ? "a.eyJzdWIiOiJhZGEifQ.c" : Promise.reject(new Error("offline")),
    });
    for (let call = 0; call < 2; call++) {
        await assert.rejects(gs.callAction("buy", {}, { idempotencyKey: "k" }), { mayHaveCounted: true });
    }
    assert.equal(hosts(sent), "eu,eu");
});
