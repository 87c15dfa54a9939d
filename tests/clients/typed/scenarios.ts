// The scenarios of test_output.py. Scenarios.cs has the same ones.
import assert from "node:assert/strict";
import { GlobalState } from "globalstate";
import WebSocket from "ws";
import { TypedClient } from "./generated/schema.js";
import * as hostile from "./Hostile.System/schema.js";

const [scenario, url = ""] = process.argv.slice(2);
const client = new GlobalState({ regions: [url], token: process.env["TOKEN"] ?? "", WebSocket });
const ODD = 2n ** 53n + 1n, MAX = 2n ** 63n - 1n;
const { states: { hero: heroes }, actions } = new TypedClient(client);

async function writeAndRead(): Promise<void> {
    assert.equal(await heroes.get("ada"), null);
    await heroes.patch("ada", (hero) => [
        hero.require({ exists: false }), hero.name.set("Ada"), hero.coins.increment(5), hero.xp.increment(MAX - ODD),
        hero.seed.set(-MAX - 1n), hero.level.set(3), hero.speed.set(1.5), hero.brave.set(true), hero.loose.set([1]),
        hero.titles.set("Dame"), hero.best.max(ODD), hero.best.max(1), hero.lap.min(ODD), hero.lap.min(MAX),
        hero.online.enable(), hero.trusted.disable(), hero.tags.set(["7", "x"]), hero.tags.remove("x"),
        hero.friends.add(ODD), hero.route.insert(0, "b"), hero.route.insert(0, "a"), hero.route.delete({ index: 0 }),
        hero.chat.append("old"), hero.chat.append("hi", { keep: 1 }), hero.board.reset(1),
        hero.board.score("bob", { to: ODD }), hero.board.score("eve", { by: 1 }), hero.board.remove("eve"),
        hero.visitors.observe("bob"), hero.settings.at("keys").at("a/b").set(1), hero.bag.at("a/b~c").increment(2),
        hero.bag.label.set("mine"), hero.quests.main.chapter.increment(1), hero.quests.main.stage.set("open"),
        hero.quests.at("side").kills.at("rat").increment(3), hero.quests.at("gone").set({ kills: { bat: 1 } }),
    ]);
    const [line] = (await heroes.entries("ada", (hero) => hero.chat, { last: 1 })).entries;
    assert(line?.value === "hi");
    await heroes.patch("ada", (hero) => [hero.chat.update(line.id, "edited"), hero.quests.at("gone").unset()]);
    assert.deepEqual((await heroes.entries("ada", (hero) => hero.board)).entries.map((e) => [e.rank, e.score]),
        [[1, ODD]]);
    assert.equal((await heroes.entries("ada", (hero) => hero.friends)).entries[0]?.value, ODD);
    assert.equal((await heroes.entries("ada", (hero) => hero.bag)).entries[0]?.key, "a/b~c");
    await assert.rejects(heroes.patch("ada", (hero) => hero.coins.require({ min: 6, reason: "poor" })),
        { reason: "poor" });

    const read = await heroes.get("ada");
    assert(read !== null);
    const { name, seed, level = 0, quests } = read.state;
    assert.deepEqual([name.length, seed, quests?.["side"]?.kills?.["rat"]], [3, -MAX - 1n, 3]);
    await heroes.put("ada", { ...read.state, level: level + 1, coins: 6 }, { baseVersion: read.etag });
    for (const isRepeated of [false, true]) {
        const saved = await heroes.patch("ada", heroes.fields.coins.increment(1), { once: "gift", fields: ["/level"] });
        assert.deepEqual([saved?.alreadyApplied, saved?.state], [isRepeated, { level: 4 }]);
    }
}

async function callActions(): Promise<void> {
    for (const isRepeated of [false, true]) {
        const { result, replayed } = await actions.train({ hero: "ada", by: ODD }, { idempotencyKey: "first" });
        assert.deepEqual([result.gained, result.note, replayed], [ODD, undefined, isRepeated]);
    }
    await assert.rejects(actions.train({ hero: "ada", by: 1, note: "no" }), { reason: "lazy" });
    assert.deepEqual((await actions["shop.echo"]({ a: [MAX] })).result, { a: [MAX] });
    assert.equal((await actions.rest()).result, null);
    const { result } = await actions.report({ seats: [{ kills: 2, note: 1 }], loot: { best: [1], ada: ["gem"] } });
    const kills: number[] = result.seats.map((seat) => seat.kills);
    assert.deepEqual([kills, result.loot?.["ada"], result.grid], [[2], ["gem"], [[]]]);
}

async function queryAndFollow(): Promise<void> {
    const { aggregateId: id } = await heroes.create({ name: "Bob", xp: MAX - 1n, tags: ["7"] }, { prefix: "new-" });
    await client.postEvents({ eventType: "met", changes: [
        heroes.change(id, (hero) => hero.expire({ inSeconds: 9999 })),
        heroes.changeNew("other-", (hero) => hero.name.set("Eve")),
    ] });
    const found = await heroes.list({ where: [["/xp", "gte", MAX], ["/tags", "has", "7"]] });
    assert.deepEqual(found.items.map((item) => item.state.name), ["Ada"]);
    assert.deepEqual((await heroes.list({ order: "-/name" })).items.map((item) => item.state.name),
        ["Eve", "Bob", "Ada"]);
    assert.deepEqual((await heroes.getMany([id, "nobody"])).map((item) => item?.state.name), ["Bob", undefined]);
    assert.deepEqual(await heroes.getMany([]), []);
    let report: (name: string | undefined) => void;
    const reported = new Promise((resolve) => (report = resolve));
    const live = heroes.subscribe({ prefix: "new-" }, {
        change: (change) => report(change.deleted ? "deleted" : change.state?.name.trim()),
    });
    await live.ready;
    assert.deepEqual([...live.states.values()].map((item) => item.state.xp), [MAX - 1n]);
    assert(await heroes.delete(id));
    assert.equal(await reported, "deleted");
}

function membersOf(field: object): { path: string }[] {
    const hasWildcard = "at" in field && !(field instanceof hostile.UndeclaredField);
    const wildcard = hasWildcard ? [(field as hostile.UndeclaredField).at("*")] : [];
    return [...Object.values(field).filter((member) => member instanceof hostile.Field), ...wildcard];
}

function describe(type: string, field: { path: string }): string[][] {
    return [[type, field.path, field.constructor.name],
        ...membersOf(field).flatMap((member) => describe(type, member))];
}

async function useHostileNames({ states, actions }: hostile.TypedClient): Promise<void> {
    const patched = await states.hostile.patch("patched", (fields) =>
        membersOf(fields).map((field) => (field as hostile.RegisterField<string>).set(field.path)));
    assert(patched !== null);
    assert.deepEqual([patched.state.__proto__, patched.state["a\nb"]], ["/__proto__", "/a\nb"]);
    await states.hostile.put("copied", { gold: "members of Object.prototype can be omitted" });
    await states.hostile.put("copied", patched.state);
    assert.deepEqual([states.hostile.fields.set_.path, states.hostile.fields.set__.path], ["/set", "/set_"]);
    assert(Object.hasOwn(actions, "__proto__"));
}

if (scenario === "game") {
    await writeAndRead();
    await callActions();
    await queryAndFollow();
    console.log("passed");
} else if (scenario === "hostile") {
    await useHostileNames(new hostile.TypedClient(client));
    console.log("passed");
} else if (scenario === "fields") {
    const states: object = new hostile.TypedClient(client).states;
    console.log(JSON.stringify(Object.values(states).flatMap(({ type, fields }) => describe(type, fields))));
} else {
    await import("./manual.js");
}
client.close();
