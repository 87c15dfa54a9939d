// Tests the game servers of three regions on a clock that the test sets.   usage: node server.mjs GLOBALSTATE PORT
import assert from "node:assert/strict";
import { Bot } from "./dist/local/bots.js";
import { Cluster } from "./dist/local/cluster.js";
import { asRejection } from "./dist/server/errors.js";
import { Game } from "./dist/server/game.js";
import { recordSales } from "./dist/server/board.js";
import { issueToken } from "./dist/server/tokens.js";
import { eventually } from "./waits.mjs";

const DAY_MS = 86_400_000;
const cluster = new Cluster(process.argv[2], Number(process.argv[3]));
const stopping = new AbortController();
let now = Date.parse("2030-01-09T12:00:00Z");

const converged = () => eventually(async () => (await cluster.status()).map(({ missing }) => missing), [0, 0, 0]);

/** Returns the result of an action, or the reason for which it was rejected. */
const attempt = (game, player, action, input = {}) =>
    game.act(action, player.token, input).catch((error) => asRejection(error)?.reason ?? Promise.reject(error));

/** Like `attempt`, but retries if a transfer between regions has timed out. */
async function act(...args) {
    let result;
    await eventually(async () => /unreachable$/.test(result = await attempt(...args)), false);
    return result;
}

async function expectGold(games, player, amount) {
    for (const { gs } of games) {
        await eventually(async () => (await gs.getState("player", player.id)).state.gold, amount);
    }
}

async function test(games) {
    const [eu, us, ap] = games;
    const tick = () => Promise.all(games.map((game) => game.tick()));
    await tick();
    const [ada, bo, cy] = await Promise.all(games.map((game) => game.act("sign-in", "", { name: "A", guild: "owls" })));
    await converged();

    for (const input of [{ name: "", guild: "owls" }, { name: 7, guild: "owls" }, { name: "A", guild: "bats" }]) {
        assert.equal(await act(eu, {}, "sign-in", input), "bad_request");
    }
    assert.equal(await act(eu, { token: issueToken("another secret", ada.id) }, "dig"), "signed_out");
    assert.equal(await act(eu, { token: cluster.adminToken }, "dig"), "signed_out");

    // A reward that is claimed on both sides of a partition counts once. The next day has its own reward.
    cluster.network.isolate("ap-south");
    assert.deepEqual([await act(eu, ada, "reward"), await act(ap, ada, "reward"), await act(eu, ada, "reward")],
        [{ claimed: true }, { claimed: true }, { claimed: false }]);
    cluster.network.reconnect("ap-south");
    await converged();
    await expectGold(games, ada, 400);
    now += DAY_MS;
    await act(eu, ada, "reward");
    await expectGold(games, ada, 500);

    // Of two equal bids in different regions, one wins.
    const { item } = await act(eu, ada, "dig");
    await converged();
    assert.equal(await act(us, bo, "sell", { item, seconds: 60 }), "not_yours");
    await act(eu, ada, "sell", { item, seconds: 60 });
    assert.equal(await act(eu, ada, "sell", { item, seconds: 60 }), "already_listed");
    assert.equal(await act(eu, ada, "bid", { item, price: 10 }), "own_item");
    assert.equal(await act(us, bo, "bid", { item, price: 301 }), "insufficient");
    assert.equal(await act(us, bo, "bid", { item, price: -5 }), "bad_request");
    assert.equal(await act(us, bo, "end", { item }), "not_yours");
    const offer = { item, price: 80 };
    const results = await Promise.all([act(us, bo, "bid", offer), act(ap, cy, "bid", offer)]);
    assert.deepEqual(results.filter((result) => result !== "outbid"), [{}]);
    const [winner, loser] = results[0] === "outbid" ? [cy, bo] : [bo, cy];

    // An auction closes when its time is over.
    now += 61_000;
    assert.equal(await act(eu, loser, "bid", { item, price: 200 }), "auction_ended");
    await eventually(async () => (await tick(), (await eu.gs.getState("item", item)).state.owner), winner.id);
    await expectGold(games, ada, 530);
    await expectGold(games, winner, 220);
    await expectGold(games, loser, 300);

    // A new week empties the leaderboard. The prize is paid once, and only after every region has left the old week.
    const board = async () => (await eu.gs.getEntries("market", "main", "/bestSales", { top: 5 })).entries;
    await eventually(board, [{ rank: 1, member: ada.id, score: 80 }]);
    await converged();
    cluster.network.isolate("ap-south");
    now += 7 * DAY_MS;
    await tick();
    assert.deepEqual(await board(), []);
    await expectGold(games, ada, 530);
    cluster.network.reconnect("ap-south");
    await eventually(async () => (await tick(), (await eu.gs.getState("player", ada.id)).state.gold), 1030);
    await new Game(eu.gs, cluster.secret, () => now).tick(); // a restarted server
    await converged();
    await expectGold(games, ada, 1030);

    // A player who cannot pay for an item leaves no item behind.
    const count = async () => (await eu.gs.listStates("item")).items.length;
    const poor = await eu.act("sign-in", "", { name: "Poor", guild: "foxes" });
    for (let digs = 0; digs < 6; digs++) {
        await act(eu, poor, "dig");
    }
    assert.deepEqual([await act(eu, poor, "dig"), await count()], ["insufficient", 7]);

    // An erasure removes a player's name and messages, and her bid, lot and score stop no auction or prize.
    const zoe = await eu.act("sign-in", "", { name: "Zoe SECRET", guild: "owls" });
    await eu.gs.patchState("player", zoe.id, [{ op: "set", path: "/said/1", value: "SECRET message" }]);
    await eu.gs.patchState("guild", "owls", [{ op: "append", path: "/chat", value: { from: zoe.id, key: "1" } }]);
    const lots = [];
    for (const [seller, bidder] of [[zoe, ada], [zoe, ada], [ada, zoe]]) {
        lots.push(await act(eu, seller, "dig"));
        await act(eu, seller, "sell", { ...lots.at(-1), seconds: 60 });
        await act(eu, bidder, "bid", { ...lots.at(-1), price: 10 });
    }
    await act(eu, zoe, "end", lots[0]);
    await eventually(board, [{ rank: 1, member: zoe.id, score: 10 }]);
    assert.deepEqual(await act(eu, ada, "chat"), { lines: [{ from: zoe.id, text: "SECRET message" }] });
    const admin = (region, path, body) => fetch(region.url + path, { method: body ? "POST" : "GET", body: JSON.stringify(body),
        headers: { "Authorization": `Bearer ${cluster.adminToken}`, "Content-Type": "application/json" } });
    assert.match(await (await admin(cluster.regions[0], "/events?limit=1000")).text(), /SECRET/);
    assert.equal((await admin(cluster.regions[0], `/players/${zoe.id}/erase`, { reason: "ticket 1" })).status, 200);
    await converged();
    for (const region of cluster.regions) {
        assert.doesNotMatch(await (await admin(region, "/events?limit=1000")).text(), /SECRET/);
    }
    assert.deepEqual([await act(eu, ada, "chat"), await act(eu, zoe, "dig")], [{ lines: [] }, "no_such_player"]);
    assert.deepEqual(await act(us, bo, "bid", { ...lots[2], price: 20 }), {});
    await converged();
    now += 7 * DAY_MS;
    await eventually(async () => (await tick(), (await eu.gs.getState("item", lots[1].item)).state.owner), ada.id);
    await converged();
    await tick();

    // Bots sell items and bid on them.
    const bots = [await Bot.signIn(eu, "One", "owls"), await Bot.signIn(eu, "Two", "owls")];
    await eventually(async () => {
        for (const bot of bots) {
            await bot.takeTurn();
        }
        return (await eu.gs.listStates("item")).items.some(({ state }) => state.bidder !== undefined);
    }, true);
}

try {
    await Promise.race([cluster.start(), cluster.failure]);
    const games = await Promise.all(cluster.regions.map(async (region) =>
        new Game(await cluster.connect(region), cluster.secret, () => now)));
    const workers = Promise.all(games.map(({ gs }) => recordSales(gs, stopping.signal)));
    await Promise.race([test(games), workers, cluster.failure]);
} finally {
    stopping.abort();
    await cluster.stop();
}
