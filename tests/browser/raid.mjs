// Support goes from a player's login name to an undone raid, whose loot the raider has already spent.
import assert from "node:assert/strict";
import { MARKUP, confirm, eventually, go, heading, leave, look, request, see, settings, tell, visit } from "./harness.mjs";

const { node, regions, token, agent } = settings;
const VICTIM = "bot7", RAIDER = "<i>bot23</i>", FAR = regions["us-east"];
const BASE = { writes: "home", access: { read: ["/owner"] }, fields: { "/gold": { type: "counter", min: 0 }, "/name": { type: "register", index: true } } };
const ACTIONS = {
  settle: `local id = ctx.create("base", {owner = ctx.player, name = args.name, gold = 1000, settledAt = ctx.now})
    ctx.schedule("base", id, "tax", "tax", {}, ctx.now + 86400000)
    return id`,
  raid: `ctx.change("base", args.foe, {{op = "increment", path = "/gold", by = -700}})
    ctx.change("base", args.base, {{op = "increment", path = "/gold", by = 700}})
    ctx.schedule("base", args.base, "return", "tax", {}, ctx.now + 3600000)
    return {loot = 700}`,
  build: `if args.busy then ctx.reject(args.busy) end
    ctx.change("base", args.base, {{op = "increment", path = "/gold", by = -args.price}, {op = "increment", path = "/towers", by = 1}})`,
  tax: "",
};

const act = async (sub, action, args, to = node) => (await fetch(`${to}/actions/${action}`, {
  method: "POST", body: JSON.stringify(args), headers: { Authorization: `Bearer ${settings.players[sub]}`, Wait: "10000" },
})).json();
const stateOf = async (id) => (await request("GET", `/state/base/${id}?newest=true`)).state;
const timersOf = async (id) => (await request("GET", `/timers?type=base&id=${id}`)).items.map((timer) => timer.key);
const loaded = (page) => page.getByText("Loading …").first().waitFor({ state: "detached" });
const rows = (page, name) => page.getByRole("region", { name, exact: true }).locator("tbody tr");

async function play() {
  await request("PUT", "/schema/base", BASE);
  await request("PUT", "/schema/mailbox", { access: { read: ["/owner"] } });
  for (const [name, body] of Object.entries(ACTIONS)) await request("PUT", `/actions/${name}`, { source: `function run(ctx, args) -- strict: accept\n${body}\nend`, players: true });
  for (const to of Object.values(regions)) await eventually(async () => (await request("GET", "/state/base/none/home", undefined, to)).agreed, true);
  const victim = (await act(VICTIM, "settle", { name: MARKUP })).result, raider = (await act(RAIDER, "settle", { name: VICTIM })).result;
  await request("PUT", `/state/mailbox/${victim}`, { owner: (await stateOf(victim)).owner });
  const { eventId } = await act(RAIDER, "raid", { base: raider, foe: victim, sentAt: Date.now(), taunt: MARKUP });
  assert.ok((await act(RAIDER, "build", { base: raider, price: 1500 })).eventId);
  for (let i = 0; i < 3; i++) assert.equal((await act(VICTIM, "build", { busy: MARKUP })).reason, MARKUP);
  assert.equal((await act(VICTIM, "build", { base: victim, price: 500 })).code, "rule_violated");
  await eventually(async () => (await act(VICTIM, "build", { busy: "far_away" }, FAR)).reason, "far_away");
  await eventually(async () => (await act(VICTIM, "build", { base: victim, price: 100 }, FAR)).code, undefined);
  await eventually(async () => (await stateOf(victim)).gold, 200);
  return { victim, raider, eventId };
}

async function search(page, text) {
  await page.getByRole("navigation", { name: "Pages" }).getByRole("link", { name: "Players" }).click();
  await page.getByLabel("Subject, player ID or indexed name").fill(text);
  await page.keyboard.press("Enter");
}

/** The raider's base is named like the victim's login, so that search has two results. */
async function findTheVictim(page, victim) {
  for (const text of [`player:${VICTIM}`, (await stateOf(victim)).owner, MARKUP]) {
    await search(page, text);
    await heading(page, `player ${MARKUP}`);
    await see(page.locator("main header"), `player:${VICTIM}`);
  }
  await search(page, VICTIM);
  await eventually(() => rows(page, "Matches").count(), 2);
  await page.getByRole("link", { name: VICTIM, exact: true }).click();
  await eventually(() => rows(page, "Events").locator("td:nth-child(3)").allTextContents(), ["build", "raid", "state.put", "settle"]);
  await loaded(page);
  assert.deepEqual(await rows(page, "Aggregates").getByRole("link").allTextContents(), [`base ${victim}`, `mailbox ${victim}`]);
  assert.match(await rows(page, "Aggregates").first().textContent(), /settledAt (.*, )?\d\d:\d\d:\d\d/);
  assert.match(await rows(page, "Timers").textContent(), /tax.*in 24 h/);
  const [violated, busy, ...others] = await rows(page, "Rejected calls").allTextContents();
  assert.match(violated, new RegExp(`build.*rule_violated.*base ${victim}.*-200`));
  assert.ok(busy.includes("3 times") && busy.includes(`build${MARKUP}`) && others.length === 0, busy);
  await see(page, "This list is from eu-west");
  await see(page, "Open this page in the dashboard of us-east");
  await look(page, "player");
  const far = await visit(`${FAR}/#token=${token}`, { viewport: { width: 390, height: 844 }, colorScheme: "dark" });
  await search(far, `player:${VICTIM}`);
  await rows(far, "Rejected calls").getByText("far_away", { exact: true }).waitFor();
  await rows(far, "Events").first().waitFor();
  await look(far, "player", 390, "dark");
  await leave(far);
}

async function undoTheRaid(page, { victim, raider, eventId }) {
  const dialog = page.getByRole("dialog"), fact = (name) => page.getByRole("row").filter({ has: page.getByRole("rowheader", { name, exact: true }) });
  await page.getByRole("link", { name: "raid", exact: true }).click();
  await see(fact("ID"), eventId);
  await see(fact("Result"), '{"loot":700}');
  await see(fact("Actor"), RAIDER);
  assert.equal(await fact("Arguments").getByRole("link", { name: victim }).getAttribute("href"), `#/state/base/${encodeURIComponent(victim)}`);
  assert.equal(await fact("Arguments").locator("time").count(), 1);
  await look(page, "event");
  await page.getByRole("button", { name: "Undo …" }).click();
  await see(dialog, "1 later event could not have happened without it: 1 build.");
  await see(dialog, "700 gold (200 → −500)");
  await see(dialog, "The rollback leaves that event in effect.");
  await see(dialog, "leaves 1 rule broken");
  await dialog.getByLabel("Leave all timers as they are").check();
  await see(dialog, "leaves 1 timer of these events pending");
  await look(page, "preview");
  await dialog.getByLabel("Leave all timers as they are").uncheck();
  await dialog.getByLabel("Also cancel the dependent events").check();
  await see(dialog, "The rollback cancels 2 events");
  assert.doesNotMatch(await dialog.textContent(), /broken|pending/);
  await look(page, "preview-follow");
  assert.equal((await stateOf(victim)).gold, 200);
  await confirm(page, "Undo", "ticket 7");
  await see(page, "has canceled 2 events on 2 aggregates");
  await see(page, "Canceled by a rollback");
  await look(page, "undone");
  const [lost, won] = [await stateOf(victim), await stateOf(raider)];
  assert.deepEqual([lost.gold, lost.towers, won.gold, won.towers ?? 0], [900, 1, 1000, 0]);
  assert.deepEqual(await timersOf(raider), ["tax"]);
  await fact("Actor").getByRole("link").click();
  await heading(page, `player ${VICTIM}`); // the name of the raider's base
  await see(page.locator("main header"), `player:${RAIDER}`);
  await eventually(() => rows(page, "Events").locator("td:nth-child(3)").allTextContents(), ["gs.rollback", "build canceled", "raid canceled", "settle"]);
  await loaded(page);
  assert.equal(await page.locator("main img, main bdi i").count(), 0);
}

/** The page displays the raider. The test supplies a lost write, because a real one takes a suspension. */
async function banAndLostWrite(page, { raider }) {
  const write = { region: "us-east", eventId: "e-1", detail: "it was lost", eventType: "purchase", actor: "shop", timestamp: new Date().toISOString(), changes: [] };
  const { owner } = await stateOf(raider);
  await page.route((url) => url.pathname === "/forks" && url.searchParams.get("actor") === `player:${owner}`, (route) => route.fulfill({ json: { imports: { refused: [write] } } }));
  await request("POST", `/subjects/${encodeURIComponent(`player:${RAIDER}`)}/ban`, { reason: "unfair raids" });
  await page.getByRole("button", { name: "Refresh" }).click();
  await see(page, "purchase by shop");
  await see(page, "unfair raids");
}

/** The version before the undoing has the raid's timer, and more towers than the schema now allows. */
async function backToAVersion(page, { raider }) {
  const dialog = page.getByRole("dialog");
  await request("PUT", "/schema/base", { ...BASE, fields: { ...BASE.fields, "/towers": { type: "counter", max: 0 } } });
  await rows(page, "Aggregates").getByRole("link").click();
  await page.getByRole("button", { name: "Previous version" }).click();
  await page.getByRole("button", { name: /^Roll back to version/ }).click();
  await see(dialog, "The rollback changes 1 timer");
  await see(dialog, "leaves 1 rule broken");
  await dialog.getByLabel("Leave all timers as they are").check();
  await dialog.getByText("The rollback changes 1 timer").waitFor({ state: "detached" });
  await confirm(page, "Roll back");
  assert.equal((await stateOf(raider)).towers, 1);
  assert.deepEqual(await timersOf(raider), ["tax"]);
}

async function revisionInForce(page) {
  await tell("deploy");
  const { revision } = (await request("GET", "/revisions")).items.at(-1);
  await go(page, `/events/${(await request("POST", "/actions/ring", {})).eventId}`);
  await see(page, `${revision} (in force)`);
  await go(page, "/actions");
  await see(page, `Revision ${revision} is in force.`);
  await rows(page, "Recent failures").getByRole("link", { name: /^base pl_/ }).waitFor();
}

/** Only the mailbox is left, and no part of the page fails. */
async function erasedPlayer(page, { victim }) {
  const { owner } = await stateOf(victim);
  await request("POST", `/subjects/player:${VICTIM}/erase`, {});
  await request("POST", `/state/base/${victim}/erase`, { reason: "request" });
  await go(page, `/players/${owner}`);
  await eventually(() => rows(page, "Events").locator("td:nth-child(3)").allTextContents(), ["state.put"]);
  await loaded(page);
  assert.deepEqual([await rows(page, "Rejected calls").count(), await page.locator("[data-key=notes] .warn").allTextContents()], [0, []]);
  assert.doesNotMatch(await page.getByRole("main").textContent(), /bot7/);
}

/** The first event is beyond both the displayed rows and the first page. */
async function historyToItsBeginning(page) {
  const event = (eventType, path) => ({ eventType, aggregateType: "mine", aggregateId: "deep", ops: [{ op: "increment", path, by: 1 }] });
  await request("POST", "/events", { events: [event("opened", "/ore"), ...Array(600).fill(event("swept", "/dust")), ...Array(70).fill(event("dug", "/ore"))] });
  await go(page, "/state/mine/deep");
  await page.getByRole("button", { name: "ore", exact: true }).click();
  await page.getByRole("button", { name: "Show 10 earlier events" }).click();
  await page.getByRole("button", { name: "Load earlier events" }).click();
  await page.getByRole("link", { name: "opened" }).click();
  await heading(page, "event opened");
  await page.goBack();
  await see(page, "History of ore");
  await page.getByRole("button", { name: "All events" }).click();
  await see(page, "500 recent events");
  await go(page, "/players/deep"); // the aggregate has this `sub` as its ID
  await eventually(() => rows(page, "Events").count(), 25);
  await loaded(page);
  await page.getByRole("button", { name: "Load earlier events" }).click();
  await eventually(() => rows(page, "Events").count(), 50);
}

/** A token with aggregate patterns gets the parts that it may read. */
async function fewerParts() {
  const page = await visit(`${node}/#token=${agent}`);
  await search(page, VICTIM);
  await see(page, "rejected calls (audit:read without aggregate patterns)");
  await loaded(page);
  assert.equal(await page.locator("main tbody tr").count(), 0);
  await leave(page);
}

export async function raid() {
  const game = await play(), page = await visit(`${node}/#token=${token}`);
  await findTheVictim(page, game.victim);
  for (const scenario of [undoTheRaid, banAndLostWrite, backToAVersion, historyToItsBeginning, revisionInForce, erasedPlayer]) await scenario(page, game);
  await leave(page);
  await fewerParts();
}
