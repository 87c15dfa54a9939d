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
    await eventually(async () => (await tick(), (await eu.gs.getState("item", item)).state.owner.id), winner.id);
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
