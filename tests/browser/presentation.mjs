// What the pages display without being asked, what they leave out, and whether it fits.
import assert from "node:assert/strict";
import { confirm, eventually, go, heading, leave, look, request, see, settings, visit } from "./harness.mjs";

const { node, regions, operator } = settings;
const ORIGIN = /[0-9a-f]{12}/;

const gain = (path, by, to) => request("PATCH", path, { ops: [{ op: "increment", path: "/gold", by }], eventType: "gold.changed" }, to);

async function headerFits(page) {
  const boxes = await page.locator("#bar > *, #bar nav a").evaluateAll((all) => all.map((one) => {
    const range = document.createRange();
    range.selectNodeContents(one);
    const text = range.getBoundingClientRect();
    return { name: one.textContent, cut: one.scrollWidth > one.clientWidth, top: text.top, bottom: text.bottom, right: text.right, nested: one.children.length > 0 };
  }));
  assert.ok(boxes.some((one) => one.name === "operator@example.org") && boxes.some((one) => one.name === "Sign out"));
  assert.deepEqual(boxes.filter((one) => one.cut || one.right > 1280), []);
  const texts = boxes.filter((one) => !one.nested), middle = (texts[0].top + texts[0].bottom) / 2;
  assert.deepEqual(texts.filter((one) => one.top > middle || one.bottom < middle || one.bottom - one.top > 30), [], "all texts are in one line");
}

/** us-east spends gold that eu-west holds the rights for, so the nodes write a rights transfer. */
async function rightsAndInternalEvents(page) {
  const path = "/state/vault/v1", rows = page.locator("table.lines tbody tr");
  await request("PATCH", path, { ops: [{ op: "create", path: "/gold", type: "bounded_counter", initial: 90 }], eventType: "vault.opened" });
  await eventually(async () => (await request("GET", path, undefined, regions["us-east"])).state.gold, 90);
  await eventually(() => gain(path, -10, regions["us-east"]).then((one) => one.state.gold), 80);
  await eventually(async () => (await request("GET", path)).state.gold, 80);
  const held = (await request("GET", path)).rights["/gold"].regions, table = page.getByRole("region", { name: "Bounded counters" });
  await go(page, path);
  await eventually(() => table.locator("th, td").allTextContents(), ["Counter", "Minimum", "eu-west", "us-east", "gold", "0", String(held["eu-west"]), String(held["us-east"])]);

  await page.getByRole("button", { name: "gold", exact: true }).click();
  await page.getByRole("heading", { name: "2 events", exact: true }).waitFor();
  await page.getByLabel("Show rights transfers").check();
  await see(page.getByRole("list", { name: "Events" }), /transfer \d+ rights to us-east/);
  await see(page, "gs.rights.transfer by the node");
  await look(page, "rights");

  await go(page, "/events");
  await page.getByLabel("Aggregate type").fill("vault");
  await eventually(() => rows.locator("td:nth-child(3)").allTextContents(), ["gold.changed", "vault.opened"]);
  await page.getByLabel("Show internal events").check();
  await see(rows, /transfer \d+ rights to us-east/);
  assert.doesNotMatch((await rows.allTextContents()).join(" "), ORIGIN);
}

/** A pool names the region that chose the id, and long names push no column out of view. */
async function chosenIds(page) {
  const grant = { op: "increment", path: "/gold", by: 5, once: "welcome" }, ids = [];
  await request("PUT", "/schema/chest", { fields: { "/gold": { type: "bounded_counter", initial: 100 } } }, regions["us-east"]);
  for (let i = 0; i < 3; i++) ids.push((await request("POST", "/state/chest", { name: "Ada" }, regions["us-east"])).aggregateId);
  await request("POST", "/events", { eventType: "reward.".repeat(18), changes: ids.map((aggregateId) => ({ aggregateType: "chest", aggregateId, ops: [grant] })) }, regions["us-east"]);
  await eventually(async () => (await request("GET", `/state/chest/${ids[0]}`)).state.gold, 105);
  await go(page, `/state/chest/${ids[0]}`);
  await page.getByRole("columnheader", { name: "Pool (us-east)" }).waitFor();

  await go(page, "/events");
  await page.getByLabel("Aggregate type").fill("chest");
  await eventually(() => page.locator("table.lines tbody tr").count(), 4);
  assert.equal(await page.locator(".scroll:has(table.lines)").evaluate((box) => box.scrollWidth - box.clientWidth), 0);
  await look(page, "chosen-ids");
}

/** The example is copied with the clipboard, and then judges writes and a delete. */
async function luaExample(page) {
  await gain("/state/purse/p1", 5);
  await go(page, "/rules/purse");
  await page.locator(".example pre").selectText();
  await page.keyboard.press("Control+C");
  await page.getByRole("textbox", { name: /^Check function/ }).press("Control+V");
  await page.getByRole("textbox", { name: /^Schema/ }).fill('{"fields":{},"access":{"read":["/seats/0"]}}');
  await page.getByRole("button", { name: "Apply" }).click();
  await see(page, /^Warning: .*\/seats\/0/);
  await confirm(page, "Apply");
  await assert.rejects(gain("/state/purse/p1", 1000000), /422/);
  await gain("/state/purse/p1", 1);
  await request("PATCH", "/state/purse/p2", { ops: [{ op: "set", path: "/owner", value: "has no gold" }] });
  await request("DELETE", "/state/purse/p1");
}

/** A health condition that ends while the user types does not take the focus away. */
async function focusStays(page) {
  const actor = page.getByRole("searchbox", { name: "Actor" }), conditions = page.getByRole("region", { name: "Health conditions" });
  await page.evaluate(() => {
    const send = fetch;
    globalThis.problems = [{ code: "held", region: null, since: new Date().toISOString(), detail: "events are quarantined", remedy: "wait" }];
    globalThis.fetch = async (path, options) => {
      const response = await send(path, options);
      return path === "/health" ? Response.json({ ...await response.json(), problems: globalThis.problems }) : response;
    };
  });
  await go(page, "/troubles");
  await conditions.waitFor();
  await actor.focus();
  await page.evaluate(() => { globalThis.problems = []; });
  await page.keyboard.type("a");
  await conditions.waitFor({ state: "detached" });
  await page.keyboard.type("da");
  assert.equal(await actor.inputValue(), "ada");
}

/** The longest status of a peer does not widen the page on a phone. */
async function mapFits() {
  const page = await visit(`${node}/#token=${operator}`, { viewport: { width: 390, height: 844 }, reducedMotion: "reduce" });
  await page.evaluate(() => {
    const send = fetch;
    globalThis.fetch = async (path, options) => {
      const response = await send(path, options);
      if (path !== "/cluster" || !response.ok) return response;
      const cluster = await response.json();
      return Response.json({ ...cluster, peers: cluster.peers.map((peer) => ({ ...peer, reach: "indirect", via: "ap-south" })) });
    };
  });
  await see(page.locator(".regions tr").filter({ has: page.getByText("ap-south", { exact: true }) }), "reachable through ap-south");
  await look(page, "indirect", 390);
  await leave(page);
}

async function analytics(page) {
  const at = (step) => new Date(Date.now() + 5000 * step).toISOString();
  await page.route("**/analytics/state?window=1m*", async (route) => { // a real forecast needs two minutes of history
    const json = await (await route.fetch()).json();
    json.forecast.changesPerSecond = [1, 2, 3].map((step) => ({ at: at(step), expected: 0, low: 0, high: 4 * step }));
    await route.fulfill({ json });
  });
  await go(page, "/analytics");
  await see(page, "forecast 0/s (0/s to 12/s)");
  assert.ok(await page.locator(".chart .line.hue-0:not(.end)").evaluate((line) => line.getBBox().width) > 500, "the past is drawn at once");
  const cards = page.getByRole("region", { name: "Anomalies" }).locator(".cards > li");
  await see(cards, "Possible baseline change: listing · price");
  assert.equal(await cards.filter({ hasText: "listing" }).count(), 1);
  await see(cards.filter({ hasText: "miner mallory" }), "times the baseline");
  await look(page, "forecast");
  await page.unrouteAll({ behavior: "ignoreErrors" });
}

/** tests/integration/membership/test_suspend.py shows that a node reports these states. */
async function suspensions(page) {
  let shown = {};
  await page.route("**/cluster", async (route) => {
    const json = { ...await (await route.fetch()).json(), ...shown };
    const peer = json.peers.find((one) => one.region === "ap-south");
    if (json.suspension?.state === "suspended") Object.assign(peer, { suspended: true, state: "dead", reach: "none" });
    if (json.isCut) Object.assign(peer, { state: "dead", reach: "none" });
    if (json.isPair) json.peers = [peer];
    await route.fulfill({ json });
  });
  const during = (state) => ({ suspension: { region: "ap-south", state, heir: "us-east" } });
  await go(page, "/");
  shown = { isCut: true, suspendAfterMs: 0 }; // the unreachable region's own setting decides
  await see(page, /can lose its unreplicated writes. That can happen automatically/);
  shown = { isCut: true, isPair: true };
  await see(page, /when the connection is restored\.$/);
  shown = during("closing");
  await heading(page, "ap-south is being suspended");
  shown = during("suspended");
  await heading(page, "ap-south is suspended");
  await see(page, "us-east uses its homes and rights");
  await see(page.getByRole("table"), /^suspended$/);
  shown = { fenced: true };
  await heading(page, "eu-west is fenced");
  await page.unrouteAll({ behavior: "ignoreErrors" });
}

/** Equal digests cover only the events that both regions have. */
async function syncWithBacklog(page) {
  const sync = { ...await request("POST", "/sync", { dryRun: true }), dryRun: false, status: "completed" };
  const digest = "ab".repeat(32);
  for (const peer of sync.peers) Object.assign(peer, { localDigest: digest, remoteDigest: digest, lacking: { here: 0, there: 200 } });
  await page.route("**/sync", (route) => route.fulfill({ json: { items: [sync] } }));
  await go(page, "/sync");
  for (const text of [/^Convergence is not confirmed/, /with 200 more to replicate/, /^200 events$/]) await see(page, text);
  await page.unrouteAll({ behavior: "ignoreErrors" });
}

/** tests/integration/membership/test_return.py shows that a node lists such entries. */
async function lostWrites(page) {
  const entry = { region: "eu-west", seq: 7, eventId: "ab-7", retried: false, detail: "the event was lost in a suspension" };
  const changes = [{ aggregateType: "town", aggregateId: "t1", ops: [{ op: "increment", path: "/gold", by: -30 }],
    timers: [{ key: "roof", change: "set", action: "finish", dueAt: "2026-01-02T00:00:00.000Z" }] }];
  const whole = { ...entry, eventId: "ab-8", timestamp: "2026-01-01T00:00:00.000Z", eventType: "build", actor: "server", changes, data: { args: { receipt: "<b>4711</b>" } } };
  await page.route("**/forks?allRegions=true", (route) => route.fulfill({ json: { items: [], imports: { written: 0, waiting: 0, refusedCount: 2, refused: [entry, whole] } } }));
  await go(page, "/troubles");
  for (const text of [/has not applied 2 acknowledged writes/, /^ab-7$/, /^build by server/, /gold −30, timer roof set to run finish/, /"<b>4711<\/b>"/]) await see(page, text);
  await page.unrouteAll({ behavior: "ignoreErrors" });
}

/** From its first drawing on, each chart has a line or says why it has none. */
async function charts() {
  const page = await visit(`${settings.open}/#/now`);
  const first = await (await page.waitForFunction(() => {
    const all = [...document.querySelectorAll(".chart")];
    return all.length > 0 && all.map((one) => (one.querySelector(".no-data") ? "text" : one.querySelector(".line:not(.end)").getBBox().width));
  })).jsonValue();
  assert.deepEqual(first.slice(0, 2), [1000, 1000]);
  assert.ok(first[2] > 0, "the writes before the visit are drawn");
  await leave(page);
}

/** An operator who has been paged sees the findings, the regions and the waits without scrolling. */
async function paged() {
  const page = await visit(`${node}/#token=${operator}`, { viewport: { width: 1280, height: 720 } });
  const markup = "<img src=x>", isAboveFold = async (locator) => assert.ok(await locator.evaluate((one) => one.getBoundingClientRect().bottom) <= 720);
  await heading(page, "3 regions are up to date");
  const groups = await page.getByRole("navigation", { name: "Pages" }).getByRole("group").evaluateAll((all) => all.map((one) => one.ariaLabel));
  assert.deepEqual(groups, ["Health", "Data", "Game logic", "Reports"]);
  await page.route("**/doctor", async (route) => {
    const json = await (await route.fetch()).json();
    json.findings.push({ code: "type_unknown", regions: ["us-east"], detail: `names the type ${markup}`, consequence: "it is ignored", remedy: "correct the name" });
    await route.fulfill({ json });
  });
  await page.reload();
  const findings = page.getByRole("region", { name: "Findings" });
  await findings.getByText(`Names the type ${markup}`).click();
  await see(findings, "Correct the name.");
  assert.equal(await findings.getByText("No backup has been made").count(), 1, "for all three regions");
  assert.equal(await page.getByRole("region", { name: "Regions" }).getByText("ok", { exact: true }).count(), 3);
  await isAboveFold(findings);
  await look(page, "paged-cluster");

  await request("PATCH", "/state/chest/huge", { ops: [{ op: "set", path: "/notes", value: "x".repeat(900_000) }] });
  await page.route("**/analytics/requests", async (route) => {
    const json = await (await route.fetch()).json();
    json.slow.unshift({ time: new Date().toISOString(), requestId: "r", traceId: null, method: "PATCH", route: "/state/{}/{}", action: null, status: 200,
      ms: 490, waits: { commit: 10, home: 480 }, aggregates: [{ aggregateType: "chest", aggregateId: markup }], regions: ["ap-south"] });
    await route.fulfill({ json });
  });
  await go(page, "/now");
  await see(page.getByRole("region", { name: "Slow requests", exact: true }), "Waiting for a home, 480 ms (ap-south)");
  await see(page.getByRole("region", { name: "Largest" }), "chest huge");
  await see(page.getByRole("region", { name: "Storage by type" }), "combat");
  await see(page.getByRole("region", { name: "Where the time goes" }), "Waiting for the commit");
  await isAboveFold(page.getByRole("row").filter({ hasText: "480 ms" }));
  assert.equal(await page.locator("main img").count(), 0);
  await look(page, "paged-node");
  await page.unrouteAll({ behavior: "ignoreErrors" });
  await request("DELETE", "/state/chest/huge");
  await leave(page);
}

export async function presentation() {
  const page = await visit(`${node}/#token=${operator}`, { permissions: ["clipboard-read", "clipboard-write"] });
  await page.getByRole("link", { name: "Audit" }).waitFor();
  for (const scenario of [headerFits, rightsAndInternalEvents, chosenIds, luaExample, analytics, suspensions, syncWithBacklog, lostWrites, focusStays, mapFits, charts, paged]) await scenario(page);
  await leave(page);
}
