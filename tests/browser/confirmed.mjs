// A confirmed action does what its dialog has displayed, or displays the new facts first. A dialog belongs to its page.
import assert from "node:assert/strict";
import { confirm, eventually, go, heading, leave, look, request, see, settings, submit, tell, visit, withSlowNode } from "./harness.mjs";

const { node, token, regions, shots } = settings, VIEWPORT = { width: 1280, height: 720 };
const add = (path, by) => ({ op: "increment", path, by }), set = (path, value) => ({ op: "set", path, value });
const write = (name, eventType, ...ops) => request("POST", "/events", { aggregateType: name.split("/")[0], aggregateId: name.split("/")[1], eventType, ops });
const stateOf = async (name, to) => (await request("GET", `/state/${name}`, undefined, to)).state;
const press = (page, name) => page.getByRole("button", { name }).click();
const cancel = (page) => page.getByRole("dialog").getByRole("button", { name: "Cancel" }).click();

async function picture(page, name) {
  for (const colorScheme of ["dark", "light"]) {
    await page.emulateMedia({ colorScheme });
    await page.screenshot({ path: `${shots}/confirmed-${name}-${colorScheme}.png` });
  }
  await look(page, `confirmed-${name}`);
}

/** Submits the dialog, which must stay open and display the new fact. */
async function expectNew(page, button, fact, name) {
  await submit(page, button);
  await see(page.getByRole("alert"), "Nothing was written, because the facts have changed.");
  await see(page.getByRole("dialog"), fact);
  await picture(page, name);
}

async function undo(page) {
  await request("PUT", "/schema/shopper", { fields: { "/gold": { type: "counter", min: 0 }, "/gems": { type: "counter" }, "/bag/*": { type: "counter", min: 0 } } });
  await write("shopper/bob", "joined", add("/gold", 100));
  const buy = async () => go(page, `/events/${(await write("shopper/bob", "bought", add("/gold", -10), add("/bag/box", 1))).eventId}`);
  await buy();
  await page.getByRole("button", { name: "Undo" }).waitFor();
  await withSlowNode(page, () => page.getByRole("button", { name: "Undo" }).dblclick());
  await see(page, "No later event depends on it.");
  await write("shopper/bob", "opened", add("/bag/box", -1), add("/gold", 25));
  await page.evaluate(() => { // a second click and a second Enter arrive as soon as the new facts appear
    const dialog = document.querySelector("dialog");
    new MutationObserver((_, observer) => {
      if (!dialog.querySelector("[role=alert]")) return;
      observer.disconnect();
      dialog.querySelector("button.danger").click();
      dialog.querySelector("form").requestSubmit();
    }).observe(dialog, { childList: true, subtree: true });
  });
  await expectNew(page, "Undo", "1 later event could not have happened without it", "undo");
  assert.equal(await page.locator("dialog").count(), 1);
  assert.equal(await page.getByRole("dialog").getByRole("alert").count(), 1);
  assert.deepEqual(await stateOf("shopper/bob"), { gold: 115, bag: { box: 0 } });
  await cancel(page);

  await buy();
  await press(page, "Undo");
  await see(page, "No later event depends on it.");
  await write("shopper/bob", "fought", add("/gold", 7), set("/level", 2));
  await confirm(page, "Undo");
  assert.deepEqual(await stateOf("shopper/bob"), { gold: 122, bag: { box: 0 }, level: 2 });
}

async function restore(page) {
  for (const by of [1, 2]) await write("shopper/kim", "fought", add("/gold", by));
  await go(page, "/state/shopper/kim");
  await page.getByRole("slider", { name: "Version" }).press("ArrowLeft");
  await press(page, /^Roll back to version/);
  await see(page, "reverts 1 event");
  await write("shopper/kim", "paid", add("/gems", 500));
  await expectNew(page, "Roll back", "reverts 2 events", "restore");
  assert.equal((await stateOf("shopper/kim")).gems, 500);
  await confirm(page, "Roll back");
  assert.deepEqual(await stateOf("shopper/kim"), { gold: 1 });
}

async function grant(page) {
  await go(page, "/state/shopper/bob");
  await press(page, "Grant");
  const counter = page.getByRole("dialog").getByLabel("Counter");
  assert.equal(await counter.inputValue(), "");
  assert.deepEqual(await counter.locator("option").allTextContents(), ["Choose one", "bag/box", "gold", "bag/… (another name)", "gems"]);
  await counter.selectOption("bag/… (another name)");
  await page.getByLabel("Exact name").fill("relic/2");
  await page.getByLabel("Amount").fill("3");
  await picture(page, "grant");
  await confirm(page, "Grant");
  assert.deepEqual((await stateOf("shopper/bob")).bag, { box: 0, "relic/2": 3 });
}

async function back(page) {
  await go(page, "/state/shopper/kim");
  await press(page, "Grant");
  await page.getByRole("dialog").waitFor();
  await page.goBack();
  await heading(page, "shopper bob");
  assert.equal(await page.locator("dialog").count(), 0);

  await go(page, `/events/${(await write("shopper/kim", "fought", add("/gold", 1))).eventId}`);
  await page.getByRole("button", { name: "Undo" }).waitFor();
  const preview = page.waitForResponse(/dryRun/);
  await withSlowNode(page, async () => {
    await press(page, "Undo");
    await go(page, "/state/shopper/bob");
  });
  await preview;
  await press(page, "Grant"); // the late preview would cover this button, or keep its dialog from opening
  await see(page, "Grant to shopper bob");
  await cancel(page);
}

async function erase(page) {
  const id = "x".repeat(69);
  await write(`shopper/${id}`, "joined", add("/gold", 1));
  await go(page, `/state/shopper/${id}`);
  await press(page, "Erase");
  await page.getByLabel("Enter erase to confirm").fill("erase");
  await picture(page, "erase");
  await confirm(page, "Erase permanently");
  await see(page, "This aggregate was erased permanently.");
}

async function rules(page) {
  const editor = page.getByRole("textbox", { name: /^Schema/ }), verdict = page.getByRole("heading", { name: "1 of 1 event would have been rejected" });
  const capped = (max) => ({ fields: { "/size": { type: "counter", max } } }), stored = () => request("GET", "/schema/pond");
  await write("pond/a", "dug", add("/size", 50));
  await go(page, "/rules/pond");
  await see(page, "The type pond has no schema. This is only an example.");
  await picture(page, "example");
  await editor.fill(JSON.stringify(capped(10)));
  await press(page, "Backtest");
  await page.getByRole("region", { name: "Violations" }).getByRole("link").click();
  await heading(page, "pond a");
  await page.goBack();
  await verdict.waitFor();
  assert.equal(await editor.inputValue(), JSON.stringify(capped(10)));
  await picture(page, "draft");
  await editor.fill(JSON.stringify(capped(99)));
  await verdict.waitFor({ state: "detached" });

  await press(page, "Apply");
  await page.getByRole("dialog").waitFor();
  await request("PUT", "/schema/pond", capped(70));
  await expectNew(page, "Apply", "The stored schema has changed since you began.", "created");
  const theirs = { fields: { ...capped(70).fields, "/fish": { type: "set" } }, closed: true };
  await request("PUT", "/schema/pond", theirs);
  await expectNew(page, "Apply", "closed", "apply");
  assert.deepEqual(await page.getByRole("region", { name: "Changes" }).locator("tbody tr").allTextContents(), ["closedtrue–", 'fields › /fish{"type":"set"}–', "fields › /size › max7099"]);
  assert.deepEqual(await stored(), theirs);
  await confirm(page, "Apply");
  assert.deepEqual(await stored(), capped(99));
  await see(page, "This is the stored schema.");
  await editor.fill("{}");
  await press(page, "Discard the draft");
  assert.deepEqual(JSON.parse(await editor.inputValue()), capped(99));

  await press(page, "Delete");
  await page.getByRole("dialog").waitFor();
  await request("PUT", "/schema/pond", theirs);
  await expectNew(page, "Delete schema", "closed", "delete");
  await confirm(page, "Delete schema");
  await assert.rejects(stored(), /404/);
}

async function conflict(page) {
  const motto = (region, value) => request("PATCH", "/state/banner/blue", { ops: [set("/motto", value)] }, regions[region]);
  await tell("isolate");
  for (const region of ["eu-west", "ap-south"]) await motto(region, region);
  await tell("heal");
  await go(page, "/troubles");
  await page.getByRole("searchbox", { name: "Aggregate type" }).fill("banner");
  await page.locator("article", { hasText: "banner blue" }).getByRole("button", { name: "Use this value" }).click();
  await see(page, 'This replaces the current value "ap-south"');
  await motto("us-east", "newest");
  await eventually(() => stateOf("banner/blue"), { motto: "newest" });
  await expectNew(page, /^Set motto/, 'This replaces the current value "newest"', "conflict");
  assert.deepEqual(await stateOf("banner/blue"), { motto: "newest" });
  await confirm(page, /^Set motto/);
  assert.deepEqual(await stateOf("banner/blue"), { motto: "eu-west" });
}

async function timer(page) {
  const source = "function run(ctx, a) ctx.change('kiln', 'a', {{op = 'increment', path = '/n', by = 1}}) ctx.schedule('kiln', 'a', 'done', 'fire', {}, a.at) end";
  const fire = (year) => request("POST", "/actions/fire", { at: Date.UTC(year, 5) }), left = async () => (await request("GET", "/timers?type=kiln")).items.length;
  await request("PUT", "/schema/kiln", { writes: "home" });
  await request("PUT", "/actions/fire", { source });
  const year = new Date().getFullYear() + 1;
  await fire(year);
  await go(page, "/actions");
  for (const anyway of [false, true]) {
    await page.getByRole("row", { name: "kiln/a" }).getByRole("button", { name: "Delete" }).click();
    assert.doesNotMatch(await page.getByRole("dialog").textContent(), /home/);
    await fire(year + 1 + Number(anyway));
    if (anyway) await page.getByLabel("even if it has been set again").check();
    else await expectNew(page, "Delete", String(year + 1), "timer");
    assert.equal(await left(), 1);
    await write("kiln/a", "stoked", add("/n", 1));
    await confirm(page, "Delete");
    assert.equal(await left(), 0);
    if (!anyway) await fire(year);
  }
}

async function player(page) {
  for (const type of ["diary", "album"]) await request("PUT", `/schema/${type}`, { access: { read: ["id"] } });
  await write("diary/zelphine", "wrote", set("/text", "a"));
  await go(page, "/players/zelphine");
  await press(page, "Erase");
  await see(page, "Every region erases 1 aggregate");
  await write("diary/zelphine", "wrote", set("/text", "b"));
  await write("album/zelphine", "wrote", set("/text", "c"));
  await page.getByLabel("to confirm").fill("erase");
  await expectNew(page, "Erase permanently", "Every region erases 2 aggregates", "player");
  assert.deepEqual(await stateOf("album/zelphine"), { text: "c" });
  await write("diary/zelphine", "wrote", set("/text", "d"));
  await confirm(page, "Erase permanently");
  await assert.rejects(stateOf("album/zelphine"), /410/);
}

async function redeliver(page) {
  const path = "/subscriptions/parcels", parked = async () => (await request("GET", `${path}/parked`)).parked.map((one) => one.eventId);
  async function fail(id) {
    const { eventId } = await write(`parcel/${id}`, "sent", add("/n", 1)), { lease } = await request("POST", `${path}/take`, { waitMs: 20000 });
    await request("POST", `${path}/done`, { lease, failed: [eventId] });
    return eventId;
  }
  await request("PUT", path, { types: ["parcel"], from: "start", retries: 0 });
  await fail("a");
  await go(page, path);
  await press(page, "Redeliver");
  await see(page, "Redeliver 1 event");
  const later = await fail("b");
  await confirm(page, "Redeliver");
  assert.deepEqual(await parked(), [later]);
}

async function bans(page) {
  const path = "/subjects/player:kim/ban";
  await go(page, "/state/shopper/kim");
  await press(page, "Ban");
  await request("POST", path, { reason: "fraud" });
  await expectNew(page, "Ban", "Reason: fraud", "ban");
  assert.equal((await request("GET", path)).reason, "fraud");
  await confirm(page, "Ban", "spam");
  await press(page, "Unban");
  await see(page.getByRole("dialog"), "Reason: spam");
  await request("POST", path, { reason: "fraud again" });
  await expectNew(page, "Unban", "Reason: fraud again", "unban");
  assert.equal((await request("GET", path)).reason, "fraud again");
  await confirm(page, "Unban");
}

export async function confirmed() {
  const page = await visit(`${node}/#token=${token}`, { viewport: VIEWPORT });
  for (const scenario of [undo, restore, bans, grant, back, erase, rules, timer, player, redeliver, conflict]) await scenario(page);
  await leave(page);
}
