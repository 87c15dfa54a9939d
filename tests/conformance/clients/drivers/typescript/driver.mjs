// Runs the commands of the conformance suite on the TypeScript client.
import { createInterface } from "node:readline";
import { GlobalState, NoAnswer, op, playerId, Problem } from "globalstate";
import WebSocket from "ws";

let gs;
let token;
const running = new Map();
const write = (line) => process.stdout.write(JSON.stringify(line) + "\n");
const valueOf = (item) => item?.state?.n?.toString() ?? null;
const clientOf = (shard) => (shard === undefined ? gs : gs.shard(shard));
let release;

/** Makes a command that runs on its client, or on each shard. */
const onShards = (task) => (command, signal) => (command.each
    ? gs.eachShard((...part) => task(command, ...part), { saved: command.saved, signal })
    : task(command, clientOf(command.shard), { cursor: command.since }, signal));

const commands = {
    open(command) {
        token = command.token;
        const requests = command.webSocket === false ? "http" : "websocket";
        const { regions, timeoutMs: timeout } = command;
        const shards = command.autoShards ? "auto" : command.shards;
        gs = new GlobalState({ regions, shards, token: () => token, timeout, WebSocket, requests });
    },
    async increment({ type, aggregate, by, key, once, shard, borrow, claim }, signal) {
        const ops = [op.increment("/n", BigInt(by), { once })];
        const options = { idempotencyKey: key, home: borrow ? "borrow" : claim ? "claim" : undefined, signal };
        return { value: valueOf(await clientOf(shard).patchState(type, aggregate, ops, options)) };
    },
    async set({ type, aggregate, value }) {
        return { value: valueOf(await gs.patchState(type, aggregate, [op.set("/n", BigInt(value))])) };
    },
    async append({ type, aggregate, returnState }) {
        const prefer = returnState ? "return=representation" : undefined;
        const result = await gs.patchState(type, aggregate, [op.append("/log", 1)], { prefer });
        const omitted = result.stateOmitted === true;
        try {
            return { omitted, readable: true, value: valueOf(result) };
        } catch {
            return { omitted, readable: false };
        }
    },
    async get({ type, aggregate, shard }, signal) {
        return { value: valueOf(await clientOf(shard).getState(type, aggregate, { signal })) };
    },
    async copy({ type, aggregate, to }) {
        await gs.putState(type, to, (await gs.getState(type, aggregate)).state);
    },
    async create({ type, value, prefix, key, shard }) {
        const created = await clientOf(shard).createState(type, { n: BigInt(value) }, { prefix, idempotencyKey: key });
        return { aggregate: created.aggregateId };
    },
    async read({ type, aggregates }) {
        return { values: (await gs.readStates(aggregates.map((id) => ({ type, id })))).map(valueOf) };
    },
    async event({ type, aggregates, by, batch }) {
        const ops = [op.increment("/n", BigInt(by))];
        const changes = aggregates.map((aggregateId) => ({ aggregateType: type, aggregateId, ops }));
        const events = changes.map((change) => ({ eventType: "test", ...change }));
        await gs.postEvents(batch ? { events } : { eventType: "test", changes });
    },
    async action({ name, type, aggregate, by, key, player, dryRun, shard }, signal) {
        const args = by === undefined ? undefined : { type, id: aggregate, by: BigInt(by) };
        const { result, eventId = "", resultGone, event } =
            await clientOf(shard).callAction(name, args, { idempotencyKey: key, player, dryRun, signal });
        return { value: valueOf({ state: result }), eventId, resultGone, hasEvent: event !== undefined };
    },
    discover: async () => ({ shards: await gs.discoverShards() }),
    shardOf: ({ aggregate }) => ({ shard: gs.shardOf(aggregate) }),
    playerId: ({ subject }) => ({ playerId: playerId(subject) }),
    me: async () => ({ me: await gs.getMe() }),
    token(command) {
        token = command.token;
    },
    causal(command) {
        if (command.token !== undefined) {
            clientOf(command.shard).causalToken = command.token || undefined;
        }
        return { token: clientOf(command.shard).causalToken ?? "" };
    },
    request: onShards(async ({ id, method, path, body, cursorName }, client, position, signal) => {
        do {
            const query = { [cursorName]: position.cursor };
            const page = (await client.request(method, path, { query, body: body && JSON.parse(body), signal })).body;
            position.cursor = page.next;
            write({ id, event: "page", page, position });
        } while (cursorName && position.cursor);
    }),
    release: () => release(),
    listen: onShards(({ id, type, content, aggregates = ["*"] }, client, position, signal) => new Promise((_, end) => {
        const selectors = aggregates.map((each) => ({ type, id: each }));
        const live = client.subscribe({ aggregates: selectors, content, since: position.cursor }, {
            snapshot(items) {
                const values = Object.fromEntries(items.map((item) => [item.aggregateId, valueOf(item)]));
                write({ id, event: "snapshot", values, cursor: live.cursor });
            },
            change(change) {
                const { aggregateId: aggregate, events, merged, cursor } = change;
                const eventIds = events.map(({ eventId }) => eventId);
                write({ id, event: "change", aggregate, value: valueOf(change), eventIds, merged, cursor });
            },
            reset: () => write({ id, event: "reset" }),
            error(error) {
                position.cursor = live.cursor;
                end(error);
            },
        });
        signal.addEventListener("abort", () => {
            live.close();
            end(signal.reason);
        });
    })),
    async work({ id, subscription, shard, holds }, signal) {
        const seen = new Set();
        await clientOf(shard).work(subscription, ({ eventId, eventType }) => {
            const failed = eventType === "fail" && !seen.has(eventId);
            seen.add(eventId);
            write({ id, event: "handled", eventId, failed });
            if (failed) {
                throw new Error("the first delivery fails");
            }
            return holds || eventType === "hold" ? new Promise((resolve) => (release = resolve)) : undefined;
        }, { signal, error: ({ code, detail }) => code && write({ id, event: "error", code, detail }) });
        signal.throwIfAborted();
    },
    cancel({ call }) {
        running.get(call)?.abort();
    },
    async load({ type, aggregates, count, concurrency }) {
        let next = 0;
        await Promise.all(Array.from({ length: concurrency }, async () => {
            while (next < count) {
                await gs.patchState(type, `a${next++ % aggregates}`, [op.increment("/n", 1)]);
            }
        }));
    },
};

function outcomeOf(error, signal) {
    if (signal.aborted && error === signal.reason) {
        return { outcome: "canceled" };
    }
    if (error instanceof NoAnswer) {
        return error.mayHaveCounted ? { outcome: "uncertain", key: error.idempotencyKey } : { outcome: "not_sent" };
    }
    if (error.status === undefined) {
        throw error;
    }
    const { status, code, reason } = error;
    return { outcome: "rejected", status, code: error instanceof Problem ? code : "", reason };
}

createInterface({ input: process.stdin }).on("close", () => process.exit(0)).on("line", async (line) => {
    const command = JSON.parse(line);
    const controller = new AbortController();
    running.set(command.id, controller);
    try {
        write({ id: command.id, outcome: "ok", ...await commands[command.do](command, controller.signal) });
    } catch (error) {
        write({ id: command.id, ...outcomeOf(error, controller.signal) });
    }
    running.delete(command.id);
});
