// What a subscription tells of what comes over its connections, which are played here.
import assert from "node:assert/strict";
import { test } from "node:test";
import { GlobalState, type Handlers, Problem, type Subscribe, type Subscription } from "globalstate";

/** A connection whose other end is the test. */
class Connection {
    static last: Connection;
    static opened: () => void = () => {};
    static refuses: (url: string) => boolean = () => false;
    onopen: ((event: object) => void) | null = null;
    onmessage: ((event: object) => void) | null = null;
    onclose: ((event: object) => void) | null = null;
    onerror: ((event: object) => void) | null = null;
    readonly sent: { subscribe?: { id: string; since?: string; page?: string; show?: string[] }; unsubscribe?: string }[] = [];

    constructor(readonly url: string) {
        Connection.last = this;
        setTimeout(() => {
            if (Connection.refuses(url)) {
                this.onclose?.({ code: 1006, reason: "" });
                return;
            }
            this.onopen?.({});
            Connection.opened();
        }, 0);
    }
    send(data: string): void {
        this.sent.push(JSON.parse(data));
    }
    close(): void {}
    /** The node says something about the only subscription. */
    say(kind: string, body: object): void {
        this.onmessage?.({ data: JSON.stringify({ [kind]: { id: this.sent[0]?.subscribe?.id, ...body } }) });
    }
    /** It ends, and the client has made another one. */
    async end(code = 1006): Promise<Connection> {
        const next = opened();
        this.onclose?.({ code, reason: "" });
        return next;
    }
}
const opened = (): Promise<Connection> => new Promise((resolve) => {
    Connection.opened = () => resolve(Connection.last);
});

type Heard = { live: Subscription; connection: Connection; told: unknown[] };

async function follow(subscribe: Partial<Subscribe> = {}, more: Handlers = {}): Promise<Heard> {
    const told: unknown[] = [];
    const fetch = async (): Promise<Response> => new Response('{"ticket":"t-1"}',
        { status: 201, headers: { "Content-Type": "application/json" } });
    const gs = new GlobalState({ regions: ["https://eu.example"], token: "t", fetch, WebSocket: Connection });
    const connection = opened();
    const live = gs.subscribe({ aggregates: [{ type: "player", id: "*" }], ...subscribe }, {
        snapshot: (items) => told.push(items.map(({ aggregateId }) => aggregateId)),
        change: ({ aggregateId, state, events, merged }) =>
            told.push([aggregateId, state, events.map(({ eventId }) => eventId).join(), merged]),
        reset: ({ reason }) => told.push(reason),
        ...more,
    });
    return { live, connection: await connection, told };
}

const state = (aggregateId: string, vectorClock: object, gold: number): object =>
    ({ aggregateType: "player", aggregateId, version: 1, vectorClock, state: { gold } });
const change = (id: string, clock: object, gold: number, cursor: string, events: string[], merged = events.length): object =>
    ({ ...state(id, clock, gold), cursor, merged, events: events.map((eventId) => ({ eventId })) });

test("a failed handshake is retried at the same address", async () => {
    const urls: string[] = [];
    Connection.refuses = (url) => urls.push(url) < 3;
    const { live } = await follow();
    Connection.refuses = () => false;
    assert.deepEqual(urls, Array(3).fill("wss://eu.example/stream?ticket=t-1"));
    live.close();
});

test("the states come first, in pages, and changes keep them up to date", async () => {
    const { live, connection, told } = await follow();
    assert.equal(connection.url, "wss://eu.example/stream?ticket=t-1");
    connection.say("snapshot", { items: [state("ada", { eu: 1 }, 1)], more: true, cursor: "c1" });
    assert.equal(live.cursor, undefined);
    connection.say("snapshot", { items: [state("bob", { eu: 2 }, 2)], more: false, cursor: "c1" });
    await live.ready;
    connection.say("change", change("ada", { eu: 3 }, 5, "c2", ["e3"]));
    connection.say("change", { ...change("bob", { eu: 4 }, 0, "c3", ["e4"]), state: {}, deleted: true });
    assert.deepEqual(told, [["ada", "bob"], ["ada", { gold: 5 }, "e3", 1], ["bob", {}, "e4", 1]]);
    assert.deepEqual([...live.states].map(([name, item]) => [name, item.state]), [["player/ada", { gold: 5 }]]);
    assert.equal(live.cursor, "c3");
    live.close();
});

test("a new connection goes on at the cursor, and what comes again is not told again", async () => {
    const { live, connection, told } = await follow();
    connection.say("snapshot", { items: [state("ada", { eu: 1 }, 1)], more: false, cursor: "c1" });
    connection.say("change", change("ada", { eu: 2 }, 2, "c2", ["e2"]));
    connection.say("change", { ...change("bob", { eu: 3 }, 0, "c2", ["e3"]), state: {}, deleted: true });
    const next = await connection.end();
    assert.equal(next.sent[0]?.subscribe?.since, "c2");
    told.length = 0;
    next.say("change", change("ada", { eu: 2 }, 2, "c2", ["e2"]));
    next.say("change", { ...change("bob", { eu: 3 }, 0, "c2", ["e3"]), state: {}, deleted: true });
    next.say("change", change("ada", { eu: 2, us: 7 }, 9, "d1", ["e2", "u7"]));
    assert.deepEqual(told, [["ada", { gold: 9 }, "u7", 1]]);
    live.close();
});

test("a connection that is lost among the first pages begins again", async () => {
    const { live, connection, told } = await follow();
    connection.say("snapshot", { items: [state("ada", { eu: 1 }, 1)], more: true, cursor: "c1" });
    const next = await connection.end();
    assert.equal(next.sent[0]?.subscribe?.since, undefined);
    next.say("snapshot", { items: [state("bob", { eu: 1 }, 1)], more: false, cursor: "c1" });
    assert.deepEqual(told, [["bob"]]);
    live.close();
});

test("pages that the node can resume continue on the next connection", async () => {
    const { live, connection, told } = await follow({ show: ["/gold"] });
    connection.say("snapshot", { items: [state("ada", { eu: 1 }, 1)], more: true, resumable: true, cursor: "p1" });
    const next = await connection.end();
    assert.deepEqual([next.sent[0]?.subscribe?.page, next.sent[0]?.subscribe?.show], ["p1", ["/gold"]]);
    next.say("snapshot", { items: [state("bob", { eu: 1 }, 1)], more: false, cursor: "c1" });
    assert.deepEqual(told, [["ada", "bob"]]);
    assert.equal((await next.end()).sent[0]?.subscribe?.since, "c1");
    live.close();
});

test("pages begin again after a reset, and at a node that cannot resume them", async () => {
    for (const [kind, body] of [["reset", { reason: "history_gone" }], ["error", { field: "/page" }]] as const) {
        const { live, connection, told } = await follow();
        connection.say("snapshot", { items: [state("ada", { eu: 1 }, 1)], more: true, resumable: true, cursor: "p1" });
        const next = await connection.end();
        next.say(kind, body);
        assert.deepEqual(next.sent.map(({ subscribe }) => subscribe?.page), kind === "error" ? ["p1", undefined] : ["p1"]);
        next.say("snapshot", { items: [state("bob", { eu: 1 }, 1)], more: false, cursor: "c1" });
        assert.deepEqual(told.at(-1), ["bob"]);
        live.close();
    }
});

test("a reset is told, and the states after it are all there are", async () => {
    const { live, connection, told } = await follow({ since: "old" });
    await live.ready;
    assert.equal(connection.sent[0]?.subscribe?.since, "old");
    connection.say("change", change("ada", { eu: 1 }, 1, "c1", ["e1"]));
    connection.say("reset", { reason: "history_gone" });
    connection.say("snapshot", { items: [state("bob", { eu: 9 }, 9)], more: false, cursor: "c9" });
    assert.deepEqual(told.slice(1), ["history_gone", ["bob"]]);
    assert.deepEqual([...live.states.keys()], ["player/bob"]);
    live.close();
});

test("no cursor leads back to volatile states: they come anew", async () => {
    const { live, connection } = await follow();
    connection.say("snapshot", { items: [state("ada", {}, 1)], more: false, cursor: "c1" });
    assert.equal((await connection.end()).sent[0]?.subscribe?.since, undefined);
    live.close();
});

test("a snapshot may have no states", async () => {
    const { live, connection } = await follow({ content: "none" });
    const items = [{ aggregateType: "player", aggregateId: "ada", version: 1, vectorClock: { eu: 1 } }];
    connection.say("snapshot", { items, more: false, cursor: "c1" });
    assert.equal(live.cursor, "c1");
    live.close();
});

test("operations come once, whatever the order in which regions tell them", async () => {
    const { live, connection, told } = await follow({ content: "changes" });
    connection.say("snapshot", { items: [], more: false, cursor: "c1" });
    connection.say("change", change("ada", { us: 1 }, 0, "c1", ["u1"]));
    const next = await connection.end();
    told.length = 0;
    next.say("change", change("ada", { eu: 1 }, 0, "c1", ["e1"]));
    next.say("change", { ...change("ada", { eu: 1, us: 1 }, 0, "d1", ["u1"]), version: 2 });
    assert.deepEqual(told.map((line) => (line as string[])[2]), ["e1"]);
    live.close();
});

test("a region that has begun a new life counts from 1 again, and is heard", async () => {
    const renamed = [{ "eu~491c": 800, eu: 1 }, { "eu~491c": 800, eu: 2 }];
    for (const content of ["state", "changes"] as const) {
        for (const clocks of [renamed, [{ eu: 1 }, { eu: 2 }]]) {
            const { live, connection, told } = await follow({ content });
            connection.say("snapshot", { items: [state("ada", { eu: 800 }, 1)], more: false, cursor: "c1" });
            for (const n of [0, 1, 1]) {
                connection.say("change", { ...change("ada", clocks[n] ?? {}, n, "c2", [`n${n}`]), version: 2 + n });
            }
            live.close();
            assert.deepEqual(told.slice(1).map((line) => (line as string[])[2]), ["n0", "n1"]);
        }
    }
});

test("a refusal ends the subscription", async () => {
    const errors: Error[] = [];
    const { connection } = await follow({}, { error: (error) => errors.push(error) });
    connection.say("error", { code: "invalid_argument", detail: "no such cursor", field: "/since" });
    assert.ok(errors[0] instanceof Problem && errors[0].field === "/since");
    const { live, connection: other } = await follow();
    other.say("error", { code: "forbidden", detail: "no" });
    await assert.rejects(live.ready, /forbidden/);
});
