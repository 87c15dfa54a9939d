// What people see of a live cluster. test_dashboard.py starts this, and answers what it writes to stdout: "cut" takes
// ap-south off the network, "heal" brings it back; "forked" and "ahead" start regions in trouble, "over" ends them.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { createInterface } from "node:readline";
import { chromium } from "playwright-core";

const { node, open, token, reader, watcher: watcherToken, shots, pairs } = JSON.parse(process.argv[2]);
const axe = readFileSync(new URL("node_modules/axe-core/axe.min.js", import.meta.url), "utf8");
const answers = createInterface({ input: process.stdin })[Symbol.asyncIterator]();
/** Each with what it says once all of it is there. */
const PAGES = {
  "": "writes/s", "state/combat": "battle-0000", "state/player/ada": "counter", "state/combat/battle-0000": "counter",
  "state/sword/excalibur": "Arthur", "state/offer": "o8", events: "there are earlier ones", troubles: "What each region saw", "rules/hero": "Try on the past",
  sync: "Digest there", analytics: "miner mallory", "subscriptions/payouts": "Try them again", audit: "arena-1", now: "Where reads are answered",
};
const MARKUP = "<img src=x onerror=alert(1)>";

async function tell(word) {
  console.log(word);
  return (await answers.next()).value;
}

async function request(method, path, body, to = node) {
  const answer = await fetch(to + path, { method, headers: { Authorization: `Bearer ${token}`, "Content-Type": "application/json" }, body: typeof body === "object" ? JSON.stringify(body) : body });
  assert.ok(answer.ok, `${method} ${path}: ${answer.status}`);
  return answer.json();
}

const browser = await chromium.launch({ executablePath: "/usr/bin/chromium", args: ["--no-sandbox"] });

/** A renderer that stalls also stalls the waits for it, so the test ends when no page has asked for anything for this long. */
const stalled = setTimeout(() => { console.error("the browser has stalled"); process.exit(1); }, 240_000);

/** A page that fails the test when it logs an error or asks anybody but its node. */
async function visit(address, options = {}) {
  const context = await browser.newContext({ viewport: { width: 1280, height: 900 }, colorScheme: "light", ...options });
  const page = await context.newPage();
  const host = new URL(address).hostname;
  page.setDefaultTimeout(60000);
  page.faults = [];
  page.on("pageerror", (error) => page.faults.push(String(error)));
  page.on("console", (message) => { if (message.type() === "error" && !/Failed to load resource/.test(message.text())) page.faults.push(message.text()); });
  page.on("request", (one) => {
    stalled.refresh();
    const url = new URL(one.url());
    if (url.hostname !== host) page.faults.push(`asks ${url}`);
    if (one.url().includes(token)) page.faults.push("the token is in a request line");
  });
  await page.goto(address);
  return page;
}

async function leave(page) {
  assert.deepEqual(page.faults, []);
  await page.context().close();
}

const see = (page, text) => page.getByText(text).first().waitFor();
const heading = (page, name) => page.getByRole("heading", { level: 1, name }).waitFor();

/** How soon it paints is measured by tests/bench/dashboard_figures.py. */
async function measure() {
  const page = await visit(`${node}/#token=${token}`);
  await heading(page, "3 regions, one state");
  const size = await page.evaluate(() =>
    performance.getEntriesByType("resource").filter((one) => one.name.includes("/dashboard/")).reduce((sum, one) => sum + one.transferSize, 0));
  assert.ok(size > 0 && size < 300 * 1024, `${size} bytes`);
  await leave(page);
}

async function firstSight() {
  const page = await visit(`${node}/#token=${token}`);
  await heading(page, "3 regions, one state");
  assert.ok(!page.url().includes("token"), page.url());
  await see(page, "Mumbai");
  await page.getByRole("button", { name: "Prove it" }).click();
  await see(page, "Proved: the states are the same, bit for bit");
  await page.screenshot({ path: `${shots}/world.png`, fullPage: true });
  return page;
}

/** A sword's home is seen, and moved by keyboard, once that is said again. */
async function home(page) {
  const decides = async () => (await request("GET", "/state/sword/excalibur/home")).region;
  const panel = page.getByRole("region", { name: "Home" }), dialog = page.getByRole("dialog");
  await page.goto(`${node}/#/state/sword/excalibur`);
  await panel.getByText(/^Home us-east since \d/).waitFor();
  await panel.getByLabel("Move it to").selectOption("ap-south");
  await panel.getByLabel("Move it to").focus();
  await page.keyboard.press("Tab");
  await page.keyboard.press("Enter");
  await dialog.getByText("ap-south decides about it from then on, instead of us-east").waitFor();
  await page.screenshot({ path: `${shots}/home.png` });
  assert.equal(await decides(), "us-east"); // not before it is said
  await dialog.getByRole("button", { name: "Make ap-south its home" }).click();
  await panel.getByRole("status").getByText("ap-south is its home now.").waitFor();
  await panel.getByText(/^Home ap-south since \d/).waitFor();
  assert.equal(await decides(), "ap-south");
}

/** While ap-south is away nobody else writes to what is at home there, and no other type gets homes. */
async function homeAway() {
  await request("PUT", "/schema/shield", { writes: "home" });
  for (const [width, colorScheme] of [[1280, "light"], [390, "dark"]]) {
    const page = await visit(`${node}/#token=${token}`, { viewport: { width, height: 844 }, colorScheme, bypassCSP: true, reducedMotion: "reduce" });
    await page.addScriptTag({ content: axe });
    await page.goto(`${node}/#/state/shield/aegis`);
    await see(page, "ap-south has not agreed yet. Start it, or mend the network to it; if it is gone for good, retire it");
    await look(page, "home-missing", width, colorScheme);
    await page.goto(`${node}/#/state/sword/excalibur`);
    await see(page, /^ap-south is out of reach/);
    await page.getByRole("slider", { name: "Version" }).focus();
    await page.keyboard.press("ArrowLeft");
    await page.getByRole("button", { name: /^Roll back to version/ }).click();
    await page.getByRole("dialog").getByRole("textbox").fill("it was not drawn");
    await page.getByRole("dialog").getByRole("button", { name: "Roll excalibur back" }).click();
    await page.getByRole("alert").getByText(/^Nothing was written: ap-south decides about this, and has not been heard since \d/).waitFor();
    await look(page, "home-away", width, colorScheme);
    await leave(page);
  }
}

async function cutAndHeal(page) {
  await page.goto(`${node}/#/`);
  await tell("cut");
  await heading(page, "ap-south is out of reach");
  await homeAway();
  await see(page, /Both sides' writes merge|both sides' writes merge/);
  await see(page, /events wait for its return/);
  await page.screenshot({ path: `${shots}/cut.png`, fullPage: true });
  await tell("heal");
  await heading(page, "3 regions, one state");
  await page.screenshot({ path: `${shots}/healed.png`, fullPage: true });
}

/** Both regions wrote the motto while they were apart: both values are there, and the other one can be chosen. */
async function settle(page) {
  await page.goto(`${node}/#/troubles`);
  const card = page.locator("article", { hasText: "guild red" }).first();
  await page.getByRole("searchbox", { name: "On any" }).fill("guild"); // the battles have conflicts, too
  await page.getByRole("searchbox", { name: "By whom" }).fill("tester");
  await card.getByText('"Onward"').waitFor();
  await card.getByText('"Forward"').waitFor();
  await page.getByRole("searchbox", { name: "On any" }).fill("player");
  await card.waitFor({ state: "detached" });
  await page.getByRole("searchbox", { name: "On any" }).fill("guild");
  await card.getByText('"Onward"').waitFor();
  await page.screenshot({ path: `${shots}/conflicts.png` });
  const before = (await request("GET", "/state/guild/red")).state.motto;
  await card.getByRole("button", { name: "Show this" }).click();
  await page.getByRole("dialog").getByText("in every region").waitFor();
  await page.getByRole("dialog").getByRole("button", { name: "Set motto to" }).click();
  await page.getByRole("dialog").waitFor({ state: "detached" });
  assert.notEqual((await request("GET", "/state/guild/red")).state.motto, before);
  await card.getByRole("link", { name: "What each region saw" }).click();
  await see(page, "1 field differs.");
  assert.deepEqual((await page.locator(".fields thead th").allTextContents()).slice(1, 3), ["ap-south", "eu-west"]);
  assert.deepEqual(await page.locator(".changed td.value").allTextContents(), ['"Onward"', '"Forward"']);
  await look(page, "regions");
  await page.getByRole("button", { name: "Now", exact: true }).click();
  await see(page, "Both regions show the same.");
}

async function confirm(page, button) {
  await page.getByRole("dialog").getByRole("textbox").fill("looked into it");
  await page.getByRole("dialog").getByRole("button", { name: button }).click();
  await page.getByRole("dialog").waitFor({ state: "detached" });
}

/** Each region put a gem into a bag that has room for one. */
async function brokenRule(page) {
  await page.goto(`${node}/#/troubles`);
  await page.locator("article", { hasText: "bag ada" }).getByRole("button", { name: "Take it back" }).click();
  await page.getByRole("dialog").waitFor();
  await page.screenshot({ path: `${shots}/violation.png` });
  await confirm(page, "Take this event back");
  assert.deepEqual((await request("GET", "/state/bag/ada")).state.items, ["gem of eu-west"]);
  await see(page, "It was taken back.");
}

/** Two histories, and a clock that was ahead: the buttons end them, and no gold is lost. */
async function inTrouble() {
  for (const [scene, button, sure, gold] of [["forked", "Keep this, write the other's again", "Keep it, and write", "111"], ["ahead", "Apply them now", "Apply them in every region", "6"]]) {
    const there = await tell(scene), page = await visit(`${there}/#token=${token}`);
    await page.getByRole("link", { name: "Conflicts" }).click();
    const wanted = (scene === "forked" ? page.locator("li", { hasText: "applied here" }) : page).getByRole("button", { name: button }).first();
    await wanted.waitFor();
    await look(page, scene);
    await wanted.click();
    await page.getByRole("dialog").waitFor();
    const importer = page.getByLabel("Which region has applied the other branch?"); // unless the node has learned that
    if (await importer.count() > 0) await importer.selectOption("ap-south");
    await confirm(page, sure);
    await page.goto(`${there}/#/state/player/ada`);
    await page.getByRole("cell", { name: gold, exact: true }).waitFor();
    await leave(page);
    await tell("over");
  }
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
    for (const path of streams ? ["state/item/i0000001", "state/item", "events"] : ["state/item/i0000001"]) {
      await page.goto(`${open}/#/${path}`);
      await page.getByText(streams ? "live" : "every 2 seconds", { exact: true }).waitFor();
      const value = `seen ${path.length} ${streams}`;
      await request("PATCH", "/state/item/i0000001", { ops: [{ op: "set", path: "/level", value }] }, open);
      await request("PATCH", "/state/item/i0000001", { ops: [{ op: "increment", path: "/n", by: 1 }] }, open); // reads show the first by now
      await see(page, value);
    }
    await page.getByRole("link", { name: "To the content" }).press("Enter");
    assert.deepEqual(await page.evaluate(() => [document.activeElement.id, location.hash.startsWith("#/")]), ["page", true]);
    await leave(page);
  }
}

async function whyAndBack(page) {
  await page.goto(`${node}/#/state`);
  await page.getByRole("link", { name: "hero" }).click();
  await page.getByRole("searchbox").fill("e");
  await page.getByRole("link", { name: "eve", exact: true }).click();
  await see(page, "live");
  await see(page, MARKUP);
  assert.equal(await page.locator("main img").count(), 0);
  await page.getByRole("button", { name: "gold", exact: true }).click();
  await see(page, "Why is gold");
  await see(page, "The 2 events behind it");
  await request("PATCH", "/state/hero/eve", { ops: [{ op: "increment", path: "/gold", by: 1000 }], eventType: "chest.opened" });
  await see(page, "The 3 events behind it");
  await see(page, "+1000");
  await page.getByRole("slider", { name: "Version" }).focus();
  await page.keyboard.press("ArrowLeft");
  await see(page, "1 field differs.");
  await page.screenshot({ path: `${shots}/then.png`, fullPage: true });
  await page.getByRole("button", { name: /^Roll back to version/ }).click();
  const dialog = page.getByRole("dialog");
  await dialog.getByText("It cancels 1 event").waitFor();
  await dialog.getByRole("textbox").fill("the chest was a mistake");
  await page.screenshot({ path: `${shots}/rollback.png` });
  assert.equal((await request("GET", "/state/hero/eve")).state.gold, 1070); // not before it is said
  await dialog.getByRole("button", { name: "Roll eve back" }).click();
  await dialog.waitFor({ state: "detached" });
  assert.equal((await request("GET", "/state/hero/eve")).state.gold, 70);
  await see(page, "The 4 events behind it");
  await page.waitForFunction(() => document.querySelector("[type=range]").value === "4"); // it was moved by hand
}

/** A rule is tried on the past, put in force, and taken away. */
async function rule(page) {
  const chest = { ops: [{ op: "increment", path: "/gold", by: 1000 }], eventType: "chest.opened" };
  await page.goto(`${node}/#/rules/hero`);
  const fields = page.getByRole("textbox", { name: /^Fields/ });
  await fields.fill('{"fields":{"/gold":{"type":"cuonter"}}}');
  await page.getByRole("button", { name: "Try on the past" }).click();
  await see(page, "fields › /gold › type: must be");
  await fields.fill('{"fields":{"/gold":{"type":"counter","max":500}}}');
  await page.getByRole("button", { name: "Try on the past" }).click();
  await see(page, "1 of 4 events would have been refused");
  await see(page, "gold is 1070; the maximum is 500");
  await page.screenshot({ path: `${shots}/rule.png`, fullPage: true });
  await request("PATCH", "/state/hero/eve", chest); // trying changes nothing
  await page.getByRole("button", { name: "Put in force" }).click();
  await page.getByRole("dialog").getByText("1 aggregate of 1 does not keep to it.").waitFor();
  await page.getByRole("dialog").getByRole("button", { name: "Use them in every region" }).click();
  await page.getByRole("dialog").waitFor({ state: "detached" });
  await assert.rejects(request("PATCH", "/state/hero/eve", chest), /422/);
  await page.getByRole("button", { name: "Take away" }).click();
  await page.getByRole("dialog").getByRole("button", { name: "Take the rules away" }).click();
  await page.getByRole("dialog").waitFor({ state: "detached" });
  await request("PATCH", "/state/hero/eve", chest);
}

/** Aggregates by what they hold, and events by who wrote them. */
async function find(page) {
  const items = page.locator("table.list tbody th");
  await page.goto(`${node}/#/state/offer`);
  await page.getByRole("button", { name: "Find by what they hold" }).click();
  await page.getByLabel("Only where").selectOption("price");
  await page.getByLabel("How").selectOption("is at most");
  await page.getByRole("searchbox", { name: "What" }).fill("30");
  await page.getByLabel("In the order of").selectOption("price, greatest first");
  await page.waitForFunction(() => document.querySelector("table.list tbody th")?.textContent === "o3");
  assert.deepEqual(await items.allTextContents(), ["o3", "o2", "o1"]);
  await page.getByRole("button", { name: "And …" }).click();
  await page.getByRole("combobox", { name: "and" }).selectOption("tags");
  await page.getByRole("searchbox", { name: "What" }).nth(1).fill("rare");
  await page.waitForFunction(() => document.querySelectorAll("table.list tbody th").length === 1);
  assert.deepEqual(await items.allTextContents(), ["o2"]);
  await page.screenshot({ path: `${shots}/found.png`, fullPage: true });
  await page.goto(`${node}/#/events`);
  await page.getByRole("searchbox", { name: "What" }).fill("shop.bought");
  await page.waitForFunction(() => document.querySelectorAll("table.lines tbody tr").length === 1);
  assert.match(await page.locator("table.lines tbody tr").textContent(), /hero eve/);
  await page.screenshot({ path: `${shots}/events.png`, fullPage: true });
  await page.getByRole("searchbox", { name: "Who" }).fill("nobody");
  await see(page, "There is none.");
}

/** Nothing serious for those who cannot see it or use no mouse, and no page is wider than a phone. */
async function look(page, name, width = 1280, colorScheme = "light") {
  if (!await page.evaluate(() => "axe" in globalThis)) await page.evaluate(axe);
  await page.screenshot({ path: `${shots}/${name}-${width}-${colorScheme}.png`, fullPage: true });
  const { violations } = await page.evaluate(() => globalThis.axe.run(document, { resultTypes: ["violations"] }));
  const grave = violations.filter((one) => ["serious", "critical"].includes(one.impact));
  assert.deepEqual(grave.map((one) => `${one.id}: ${one.nodes[0].html} ${one.nodes[0].failureSummary}`), [], `${name} at ${width}, ${colorScheme}`);
  const wide = await page.evaluate(() => document.documentElement.scrollWidth);
  assert.ok(wide <= width, `${name} is ${wide} wide, on ${width}`);
}

async function everybody() {
  const looks = [[[1280, "light"], [390, "dark"]], [[1280, "dark"], [390, "light"]]];
  for (const [width, colorScheme] of pairs.flatMap((half) => looks[half])) {
    const page = await visit(`${node}/#token=${token}`, { viewport: { width, height: width > 400 ? 900 : 844 }, colorScheme, bypassCSP: true, reducedMotion: "reduce" });
    await page.addScriptTag({ content: axe });
    for (const [path, text] of Object.entries(PAGES)) {
      await page.evaluate((hash) => location.hash === hash || new Promise((resolve) => { addEventListener("hashchange", () => resolve()); location.hash = hash; }), `#/${path}`);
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
  assert.deepEqual(links, ["Now", "Aggregates", "Conflicts"]);
  await page.goto(`${node}/#/state/hero/eve`);
  await see(page, "Who wrote what needs a token with events:read.");
  assert.equal(await page.getByRole("button", { name: /Roll back/ }).count(), 0);
  await leave(page);
  const watcher = await visit(`${node}/#token=${watcherToken}`);
  await heading(watcher, "3 regions, one state");
  await watcher.goto(`${node}/#/state/sword/excalibur`);
  await see(watcher, /^Home ap-south/);
  assert.equal(await watcher.getByLabel("Move it to").count(), 0);
  await leave(watcher);
  const stranger = await visit(`${node}/`);
  await heading(stranger, "Sign in");
  await leave(stranger);
  const local = await visit(`${open}/`);
  await heading(local, "One region");
  await leave(local);
}

await measure();
const page = await firstSight();
await home(page);
await cutAndHeal(page);
await settle(page);
await brokenRule(page);
await whyAndBack(page);
await rule(page);
await find(page);
await leave(page);
await everybody();
await fewerRights();
await large();
await longList();
await byTheStream();
await inTrouble();
await browser.close();
process.exit(0);
