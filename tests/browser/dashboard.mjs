// The scenarios of an operator on a live cluster, and the order in which all scenarios run.
import assert from "node:assert/strict";
import { MARKUP, axe, browser, confirm, eventually, fail, go, heading, leave, look, reasonsOf, request, see, settings, submit, tell, visit, withSlowNode } from "./harness.mjs";
import { actions } from "./actions.mjs";
import { confirmed } from "./confirmed.mjs";
import { lost } from "./lost.mjs";
import { playerPage } from "./player_page.mjs";
import { players } from "./players.mjs";
import { presentation } from "./presentation.mjs";
import { raid } from "./raid.mjs";
import { support } from "./support.mjs";
import { theft } from "./theft.mjs";

const { node, open, token, reader, watcher: watcherToken, shots, pairs, only } = settings;
/** Each with what it says once all of it is there. */
const PAGES = {
  "": "writes/s", "state/combat": "battle-0000", "state/player/ada": "counter", "state/combat/battle-0000": "counter",
  "state/sword/excalibur": "Arthur", "state/offer": "o8", events: "Load earlier events", troubles: "Compare the regions at that time", "rules/hero": "Backtest",
  sync: "Remote digest", analytics: "times the baseline", "subscriptions/payouts": "Redeliver", audit: "arena-1", now: "Reads by cache level",
};
/** How soon it paints is measured by tests/bench/dashboard_figures.py. */
async function measure() {
  const page = await visit(`${node}/#token=${token}`, { reducedMotion: "no-preference" });
  await heading(page, "3 regions are up to date");
  await page.waitForFunction(() => document.getAnimations().some((one) => one.animationName === "flow"));
  const size = await page.evaluate(() =>
    performance.getEntriesByType("resource").filter((one) => one.name.includes("/dashboard/")).reduce((sum, one) => sum + one.transferSize, 0));
  assert.ok(size > 0 && size < 300 * 1024, `${size} bytes`);
  await leave(page);
}

async function firstSight() {
  const page = await visit(`${node}/#token=${token}`);
  await heading(page, "3 regions are up to date");
  assert.ok(!page.url().includes("token"), page.url());
  await see(page, "Mumbai");
  await page.getByRole("button", { name: "Verify convergence" }).click();
  await see(page, "Converged: all regions have identical state");
  await page.screenshot({ path: `${shots}/world.png`, fullPage: true });
  return page;
}

/** A sword's home is seen, and moved by keyboard, once that is said again. */
async function home(page) {
  const decides = async () => (await request("GET", "/state/sword/excalibur/home")).region;
  const panel = page.getByRole("region", { name: "Home" }), dialog = page.getByRole("dialog");
  await go(page, "/state/sword/excalibur");
  await panel.getByText(/^Home \(owner region\): us-east since \d/).waitFor();
  await panel.getByLabel("New home").selectOption("ap-south");
  await panel.getByLabel("New home").focus();
  await page.keyboard.press("Tab");
  await page.keyboard.press("Enter");
  await dialog.getByText("Ownership moves to ap-south").waitFor();
  await page.screenshot({ path: `${shots}/home.png` });
  assert.equal(await decides(), "us-east"); // not before it is said
  const sent = page.waitForRequest((each) => each.method() === "POST" && each.url().endsWith("/home"));
  await confirm(page, "Transfer ownership", "the tournament is in Mumbai");
  assert.equal((await sent).headers().home, "borrow"); // like every write, and a transfer still moves the home
  assert.deepEqual(await reasonsOf("/state/sword/excalibur/home", "admin"), ["the tournament is in Mumbai"]);
  await panel.getByRole("status").getByText("Ownership was transferred to ap-south.").waitFor();
  await panel.getByText(/^Home \(owner region\): ap-south since \d/).waitFor();
  assert.equal(await decides(), "ap-south");
}

/** While ap-south is away nobody else writes to what is at home there, and no other type gets homes. */
async function homeAway() {
  await assert.rejects(request("PUT", "/schema/shield", { writes: "home" }), /503 home_unreachable/);
  for (const [width, colorScheme] of [[1280, "light"], [390, "dark"]]) {
    const page = await visit(`${node}/#token=${token}`, { viewport: { width, height: 844 }, colorScheme, bypassCSP: true });
    await page.addScriptTag({ content: axe });
    await go(page, "/state/sword/excalibur");
    await see(page, /^ap-south is unavailable/);
    await page.getByRole("slider", { name: "Version" }).focus();
    await page.keyboard.press("ArrowLeft");
    await page.getByRole("button", { name: /^Roll back to version/ }).click();
    await submit(page, "Roll back");
    await page.getByRole("alert").getByText(/^Nothing was written: the home region ap-south has been unreachable since \d/).waitFor();
    await look(page, "home-away", width, colorScheme);
    await leave(page);
  }
}

async function cutAndHeal(page) {
  await go(page, "/");
  await tell("cut");
  await heading(page, "ap-south is unreachable");
  await see(page, "Writes that need a home in ap-south fail, so their players are locked out");
  await homeAway();
  await see(page, "Writes from both sides merge");
  await page.locator('table.regions tr[data-key="ap-south"] td.figure').nth(1).filter({ hasText: /^[1-9]/ }).waitFor(); // its lag
  await page.screenshot({ path: `${shots}/cut.png`, fullPage: true });
  await tell("heal");
  await heading(page, "3 regions are up to date");
  await page.screenshot({ path: `${shots}/healed.png`, fullPage: true });
}

/** Both regions wrote the motto while they were apart: both values are there, and the other one can be chosen. */
async function settle(page) {
  await go(page, "/troubles");
  const card = page.locator("article", { hasText: "guild red" }).first();
  await page.getByRole("searchbox", { name: "Aggregate type" }).fill("guild"); // the battles have conflicts, too
  await page.getByRole("searchbox", { name: "Actor" }).fill("tester");
  await card.getByText('"Onward"').waitFor();
  await card.getByText('"Forward"').waitFor();
  await page.getByRole("searchbox", { name: "Aggregate type" }).fill("player");
  await card.waitFor({ state: "detached" });
  await page.getByRole("searchbox", { name: "Aggregate type" }).fill("guild");
  await card.getByText('"Onward"').waitFor();
  await page.screenshot({ path: `${shots}/conflicts.png` });
  const before = (await request("GET", "/state/guild/red")).state.motto;
  await card.getByRole("button", { name: "Use this value" }).click();
  await page.getByRole("dialog").getByText("in every region").waitFor();
  await confirm(page, /^Set motto to/, "the guild voted");
  assert.deepEqual(await reasonsOf("/state/guild/red", "write"), ["the guild voted"]);
  assert.notEqual((await request("GET", "/state/guild/red")).state.motto, before);
  await card.getByRole("link", { name: "Compare the regions at that time" }).click();
  await see(page, "1 field differs.");
  assert.deepEqual((await page.locator(".fields thead th").allTextContents()).slice(1, 3), ["ap-south", "eu-west"]);
  assert.deepEqual(await page.locator(".changed td.value").allTextContents(), ['"Onward"', '"Forward"']);
  await look(page, "regions");
  await page.getByRole("button", { name: "Now", exact: true }).click();
  await see(page, "The two regions are identical.");
}

/** Each region put a gem into a bag that has room for one. */
async function brokenRule(page) {
  await go(page, "/troubles");
  await page.locator("article", { hasText: "bag ada" }).getByRole("button", { name: "Roll back" }).click();
  await page.getByRole("dialog").waitFor();
  await page.screenshot({ path: `${shots}/violation.png` });
  await confirm(page, "Roll back");
  assert.deepEqual((await request("GET", "/state/bag/ada")).state.items, ["gem of eu-west"]);
  await see(page, "The event was rolled back.");
}

/** Two histories, and a clock that was ahead: the buttons end them, and no gold is lost. */
async function inTrouble() {
  for (const [scene, button, sure, gold] of [["forked", "Keep this branch, import the other", "Keep this branch", "111"], ["ahead", "Release", "Release", "6"]]) {
    const there = await tell(scene), page = await visit(`${there}/#token=${token}`);
    await page.getByRole("link", { name: "Conflicts" }).click();
    const wanted = (scene === "forked" ? page.locator("li", { hasText: "applied here" }) : page).getByRole("button", { name: button }).first();
    await wanted.waitFor();
    await look(page, scene);
    await wanted.click();
    await page.getByRole("dialog").waitFor();
    const importer = page.getByLabel("Region that applied the other branch"); // unless the node has learned that
    if (await importer.count() > 0) await importer.selectOption("ap-south");
    await confirm(page, sure);
    await go(page, "/state/player/ada");
    await page.getByRole("cell", { name: gold, exact: true }).waitFor();
    await leave(page);
    await tell("over");
  }
}

/** A standby names the active process, and its page continues after a hand-over, which leaves no standby. */
async function standby() {
  const [active, waiting] = (await tell("standby")).split(" ");
  const first = await visit(`${active}/#token=${token}`), page = await visit(`${waiting}/#token=${token}`);
  const healthy = /^The active process of eu-west is process \d+ on host .* Standbys: 1\.$/;
  await see(first, healthy);
  await leave(first);
  await heading(page, "This process is a standby");
  await see(page, healthy);
  await look(page, "standby");
  await tell("hand over");
  await heading(page, "One region");
  await see(page, "eu-west has no standby");
  await look(page, "no-standby");
  await leave(page);
  await tell("no standby");
}

/** A board of 50,000 is 2 MB. It is turned page by page and followed, and no answer is large. */
async function large() {
  const page = await visit(`${open}/#/state/season`), entries = page.getByRole("region", { name: "Entries" });
  await see(page, "50,000 entries");
  await page.getByRole("link", { name: "winter" }).click();
  await entries.getByText("1 to 15 of 50,000").waitFor();
  await see(page, "remove-wins set"); // which no event that is loaded says
  await entries.getByRole("button", { name: "Next page" }).click();
  await entries.getByRole("row", { name: "16 player-16" }).waitFor();
  await entries.getByLabel("Find by name").fill("player-31337");
  await entries.getByRole("row", { name: "31,337 player-31337" }).waitFor();
  await request("PATCH", "/state/season/winter?fields=/name", '{"ops":[{"op":"score","path":"/board","member":"ada","to":999999},{"op":"set","path":"/seed","value":9007199254740993}]}', open);
  await entries.getByRole("row", { name: "31,338 player-31337" }).waitFor();
  await see(page, "ada 999,999");
  await see(page, "9,007,199,254,740,993");
  await look(page, "board");
  await page.setViewportSize({ width: 390, height: 844 });
  await look(page, "board", 390);
  const most = await page.evaluate(() => Math.max(...performance.getEntriesByType("resource").map((one) => one.decodedBodySize)));
  assert.ok(most < 200_000, `an answer of ${most} bytes`);
  await page.locator(".field", { hasText: "board" }).click();
  await entries.getByLabel("Find by name").fill("ada");
  await entries.getByRole("button", { name: "Lowest first" }).click();
  await entries.getByRole("row", { name: "50,001 ada" }).waitFor();
  await request("PATCH", "/state/season/winter?fields=/name", '{"ops":[{"op":"reset","path":"/board","season":1}]}', open);
  await entries.getByLabel("Season").fill("0");
  await entries.getByLabel("Season").blur();
  await entries.getByText("(final)").waitFor();
  await entries.getByRole("row", { name: "50,001 ada" }).waitFor();
  await leave(page);
}

async function longList() {
  const page = await visit(`${open}/#/state/item`);
  for (const [by, id, where] of [[1400, "i0000700", "401 to 700 of 700"], [-1400, "i0000001", "1 to 300 of 700"]]) {
    await page.waitForFunction(([by, id]) => { scrollBy(0, by); return document.querySelector(`[data-key="${id}"]`) !== null; }, [by, id], { polling: 100 });
    await see(page, where);
    assert.equal(await page.locator("tbody tr").count(), 300);
  }
  await leave(page);
}

/** The timers by which the page looks again never fire here: only the stream can tell of a change. Without a stream they do. */
async function byTheStream() {
  for (const streams of [true, false]) {
    const page = await visit(`${open}/health/live`);
    if (streams) await page.addInitScript(() => { const set = setTimeout; globalThis.setTimeout = (call, ms) => set(call, [2000, 30_000].includes(ms) ? 1e9 : ms); });
    else await page.routeWebSocket(/stream/, (socket) => socket.close());
    await page.goto(`${open}/#/state/item/i0000001`);
    for (const path of streams ? ["state/item/i0000001", "state/item", "events"] : ["state/item/i0000001"]) {
      await go(page, `/${path}`);
      await page.getByText(streams ? "live" : "polling", { exact: true }).waitFor();
      const value = `seen ${path.length} ${streams}`;
      await request("PATCH", "/state/item/i0000001", { ops: [{ op: "set", path: "/level", value }] }, open);
      await request("PATCH", "/state/item/i0000001", { ops: [{ op: "increment", path: "/n", by: 1 }] }, open); // reads show the first by now
      await see(page, value);
    }
    await page.getByRole("link", { name: "Skip to content" }).press("Enter");
    assert.deepEqual(await page.evaluate(() => [document.activeElement.id, location.hash.startsWith("#/")]), ["page", true]);
    await leave(page);
  }
}

async function whyAndBack(page) {
  const events = (count) => page.getByRole("heading", { name: `${count} events`, exact: true }).waitFor();
  await go(page, "/state");
  await page.getByRole("link", { name: "hero" }).click();
  await page.getByRole("link", { name: "hero" }).and(page.locator("[aria-current]")).waitFor();
  await page.getByRole("searchbox").fill("e");
  await page.getByRole("link", { name: "eve", exact: true }).click();
  await see(page, "live");
  await see(page, MARKUP);
  assert.equal(await page.locator("main img").count(), 0);
  await page.getByRole("button", { name: "gold", exact: true }).click();
  await see(page, "History of gold");
  await events(2);
  await request("PATCH", "/state/hero/eve", { ops: [{ op: "increment", path: "/gold", by: 1000 }], eventType: "chest.opened" });
  await events(3);
  await see(page, "+1000");
  await page.getByRole("slider", { name: "Version" }).focus();
  await page.keyboard.press("ArrowLeft");
  await see(page, "1 field differs.");
  await page.screenshot({ path: `${shots}/then.png`, fullPage: true });
  await page.getByRole("button", { name: /^Roll back to version/ }).click();
  const dialog = page.getByRole("dialog");
  await dialog.getByText("reverts 1 event").waitFor();
  await dialog.getByRole("textbox").fill("the chest was a mistake");
  await page.screenshot({ path: `${shots}/rollback.png` });
  assert.equal((await request("GET", "/state/hero/eve")).state.gold, 1070); // not before it is said
  await dialog.getByRole("button", { name: "Roll back" }).click();
  await dialog.waitFor({ state: "detached" });
  assert.equal((await request("GET", "/state/hero/eve")).state.gold, 70);
  assert.deepEqual(await reasonsOf("/state/hero/eve/rollback", "write"), ["the chest was a mistake"]);
  await events(4);
  await page.waitForFunction(() => document.querySelector("[type=range]").value === "4"); // it was moved by hand
}

/** A rule is tried on the past, put in force, and taken away. */
async function rule(page) {
  const chest = { ops: [{ op: "increment", path: "/gold", by: 1000 }], eventType: "chest.opened" };
  await go(page, "/rules/hero");
  const fields = page.getByRole("textbox", { name: /^Schema/ });
  await fields.fill('{"fields":{"/gold":{"type":"cuonter"}}}');
  await page.getByRole("button", { name: "Backtest" }).click();
  await see(page, /^fields › \/gold › type: \S/);
  await fields.fill('{"fields":{"/gold":{"type":"counter","max":500}}}');
  await page.getByRole("button", { name: "Backtest" }).click();
  await see(page, "1 of 4 events would have been rejected");
  await see(page, /^gold .*1070.*500/);
  await page.screenshot({ path: `${shots}/rule.png`, fullPage: true });
  await request("PATCH", "/state/hero/eve", chest); // trying changes nothing
  await page.getByRole("button", { name: "Apply" }).click();
  await page.getByRole("dialog").getByText("1 of 1 aggregate violates the schema.").waitFor();
  await confirm(page, "Apply", "cap the gold");
  await assert.rejects(request("PATCH", "/state/hero/eve", chest), /422/);
  await page.getByRole("button", { name: "Delete" }).click();
  await confirm(page, "Delete schema", "the cap was too low");
  assert.deepEqual(await reasonsOf("/schema/hero", "admin"), ["cap the gold", "the cap was too low"]);
  await request("PATCH", "/state/hero/eve", chest);
}

/** Aggregates by what they hold, and events by who wrote them. */
async function find(page) {
  const items = page.locator("table.list tbody th");
  await go(page, "/state/offer");
  await page.getByRole("button", { name: "Filter" }).click();
  await page.getByRole("combobox", { name: "Field" }).selectOption("price");
  await withSlowNode(page, async () => { // no change may undo the previous one
    await page.getByLabel("Operator").selectOption("is at most");
    await page.getByRole("searchbox", { name: "Value" }).fill("30");
    await page.getByLabel("Sort by").selectOption("price, descending");
  });
  await eventually(() => items.allTextContents(), ["o3", "o2", "o1"]);
  await page.getByRole("button", { name: "Add filter" }).click();
  await page.getByRole("combobox", { name: "And field" }).selectOption("tags");
  await page.getByRole("searchbox", { name: "Value" }).nth(1).fill("rare");
  await eventually(() => items.allTextContents(), ["o2"]);
  await page.screenshot({ path: `${shots}/found.png`, fullPage: true });
  await go(page, "/events");
  await page.getByRole("searchbox", { name: "Event type" }).fill("shop.bought");
  await page.waitForFunction(() => document.querySelectorAll("table.lines tbody tr").length === 1);
  assert.match(await page.locator("table.lines tbody tr").textContent(), /hero eve/);
  await page.screenshot({ path: `${shots}/events.png`, fullPage: true });
  await page.getByRole("searchbox", { name: "Actor" }).fill("nobody");
  await see(page, "No events match.");
}

async function everybody() {
  const looks = [[[1280, "light"], [390, "dark"]], [[1280, "dark"], [390, "light"]]];
  for (const [width, colorScheme] of pairs.flatMap((half) => looks[half])) {
    const page = await visit(`${node}/#token=${token}`, { viewport: { width, height: width > 400 ? 900 : 844 }, colorScheme, bypassCSP: true });
    await page.addScriptTag({ content: axe });
    for (const [path, text] of Object.entries(PAGES)) {
      await go(page, `/${path}`);
      await see(page.getByRole("main"), text);
      await look(page, path.replaceAll("/", "-") || "world", width, colorScheme);
      if (path !== "state/combat/battle-0000") continue;
      const [outer, inner] = await Promise.all([0, 1].map((depth) => page.locator(`.depth-${depth} .field`).first().boundingBox()));
      assert.ok(inner.x > outer.x, "fields are shown as a tree");
    }
    await leave(page);
  }
}

async function fewerRights() {
  const page = await visit(`${node}/#token=${reader}`);
  await page.getByRole("navigation", { name: "Pages" }).getByRole("link", { name: "Aggregates" }).click();
  const links = await page.getByRole("navigation", { name: "Pages" }).getByRole("link").allTextContents();
  assert.deepEqual(links, ["Node", "Aggregates", "Conflicts"]);
  await go(page, "/state/hero/eve");
  await see(page, "The history requires a token with the scope events:read.");
  assert.equal(await page.getByRole("button", { name: /Roll back/ }).count(), 0);
  await leave(page);
  const watcher = await visit(`${node}/#token=${watcherToken}`);
  await heading(watcher, "3 regions are up to date");
  await go(watcher, "/state/sword/excalibur");
  await see(watcher, /^Home \(owner region\): ap-south/);
  assert.equal(await watcher.getByLabel("New home").count(), 0);
  await leave(watcher);
  const stranger = await visit(`${node}/`);
  await heading(stranger, "Sign in");
  await leave(stranger);
  const local = await visit(`${open}/`);
  await heading(local, "One region");
  await leave(local);
}

async function operator() {
  await measure();
  const page = await firstSight();
  for (const scenario of [home, cutAndHeal, settle, brokenRule, whyAndBack, rule, find]) await scenario(page);
  await leave(page);
  await everybody();
  await fewerRights();
}

async function run(...groups) {
  for (const group of groups) if (only.length === 0 || only.includes(group.name)) await group().catch(fail);
}

await run(support, players, presentation, operator);
await tell("end writes"); // The other groups need no writes in the background.
await run(raid, theft, large, longList, byTheStream, actions, inTrouble, lost, playerPage, confirmed, standby);
await browser.close();
process.exit(0);
