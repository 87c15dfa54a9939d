// Support finds players of the RPG by name, and sees their lost writes, reasons and bans, at 1280 by 720 pixels.
import assert from "node:assert/strict";
import { MARKUP, confirm, eventually, go, heading, leave, look, request, see, settings, tell, visit } from "./harness.mjs";

const { token, helper, players } = settings;
const VIEWPORT = { width: 1280, height: 720 }, REASON = `ticket 12 ${MARKUP}`;

const rows = (page, name) => page.getByRole("region", { name, exact: true }).locator("tbody tr");
const press = (page, name) => page.getByRole("group", { name: "Actions" }).getByRole("button", { name }).click();
const loaded = (page) => page.getByText("Loading …").first().waitFor({ state: "detached" });
const me = async (sub, node) => (await fetch(`${node}/me`, { headers: { Authorization: `Bearer ${players[sub]}` } })).json();
const gain = (by) => ({ ops: [{ op: "increment", path: "/gold", by }] });

async function inBothThemes(page, name) {
  for (const colorScheme of ["dark", "light"]) {
    await page.emulateMedia({ colorScheme });
    await look(page, name, VIEWPORT.width, colorScheme);
  }
}

async function search(page, text) {
  await go(page, "/players");
  await page.getByLabel("Subject, player ID or indexed name").fill(text);
  await page.keyboard.press("Enter");
}

async function findByName(page, node) {
  await request("PUT", `/state/novice/${(await me("auth0|mia", node)).playerId}`, { name: "Mia" }, node);
  await request("PUT", "/schema/pilot", { fields: { "/name": { type: "register", index: true }, "/nick": { type: "register" } } }, node);
  await request("PUT", "/state/pilot/u42", { name: "Grace" }, node);
  for (const [text, name] of [["Ada", "Ada"], ["MIA", "Mia"], ["grace", "Grace"], ["Bot7", "Ada"], ["bob stone", "Bob Stone"]]) {
    await search(page, text);
    await heading(page, `player ${name}`);
  }
  await search(page, "Nobody");
  await see(page, /covers .*\/name of hero/);
  await see(page, "does not cover /nick of pilot, because the index is missing");
  await inBothThemes(page, "search-missing");
  await request("PUT", "/state/pilot/u43", { name: "ada" }, node);
  await search(page, "ADA");
  await eventually(() => rows(page, "Matches").count(), 2);
  await inBothThemes(page, "search-matches");
}

/** Many later writes do not displace the grant, and its event has its own reason among those of other grants. */
async function grantWithReason(page, node) {
  await search(page, "Bob Stone");
  await see(page.locator("[data-key=lost]"), "prize.paid by game-7");
  await rows(page, "Aggregates").getByRole("link", { name: /^hero/ }).click();
  await heading(page, "hero Bob Stone");
  const hero = `/state/hero/${await page.locator("main header code").textContent()}`;
  await inBothThemes(page, "named-hero");
  await press(page, "Erase");
  await see(page.getByRole("dialog"), "Enter Bob Stone to confirm");
  await inBothThemes(page, "named-erase");
  await page.getByRole("button", { name: "Cancel" }).click();
  for (const reason of [REASON, "ticket 13"]) {
    await press(page, "Grant");
    await see(page.getByRole("dialog"), "Grant to hero Bob Stone");
    await page.getByRole("dialog").getByLabel("Counter").evaluate((field) => { field.value = field.tagName === "SELECT" ? "/gold" : "gold"; });
    await page.getByRole("dialog").getByLabel("Amount").fill("500");
    await confirm(page, "Grant", reason);
  }
  for (let i = 0; i < 21; i++) await request("PATCH", hero, gain(1), node);
  await search(page, "Bob Stone");
  await eventually(async () => (await rows(page, "Audit entries").locator("td:last-child").allTextContents()).filter(Boolean), ["ticket 13", REASON]);
  await see(page, /lacks the requests that (eu-west and ap-south|ap-south and eu-west) served/);
  await loaded(page);
  await inBothThemes(page, "complete-player");
  await rows(page, "Audit entries").last().getByRole("link", { name: "support.grant" }).click();
  await see(page.getByRole("row", { name: /^Reason/ }), REASON);
  await inBothThemes(page, "event-reason");
}

/** Follows the event's page. */
async function changesHaveNoReads(page, node) {
  const actions = () => rows(page, "Entries").locator("td:nth-child(3)").allTextContents();
  await page.getByRole("button", { name: "Undo …" }).click();
  await confirm(page, "Undo", "wrong player");
  await go(page, `/events/${(await request("GET", "/history?eventType=prize.due", undefined, node)).events[0].eventId}`);
  await see(page, "the dashboard of ap-south shows it");
  for (const path of ["/timers", "/actions", "/state/pilot/u42/export"]) await request("GET", path, undefined, node);
  await go(page, "/audit");
  await see(page, "wrong player");
  assert.equal(await rows(page, "Entries").filter({ hasText: "/rollback" }).count(), 1);
  assert.deepEqual((await actions()).filter((action) => /GET|dry run/.test(action)), []);
  await inBothThemes(page, "audit-changes");
  await page.getByRole("button", { name: "Reads" }).click();
  await see(page, "POST /rollback (dry run)");
}

/** The type has no access rules, so only its ID suggests the player. */
async function banByAggregate(page, node) {
  for (const id of ["bot7", "bot70"]) await request("PATCH", `/state/player/${id}`, gain(1), node);
  await go(page, "/state/player/bot7");
  await press(page, "Ban");
  assert.equal(await page.getByLabel("Token subject").inputValue(), "player:bot7");
  await inBothThemes(page, "ban-dialog");
  await confirm(page, "Ban", "speed hack");
  assert.equal((await me("bot7", node)).code, "banned");
  await page.getByRole("link", { name: "Audit log" }).click();
  await eventually(() => rows(page, "Entries").locator("td:nth-child(4)").allTextContents(), ["/state/player/bot7"]);
}

async function withoutAdmin(node) {
  const page = await visit(`${node}/#token=${helper}`, { viewport: VIEWPORT });
  await page.getByRole("navigation", { name: "Pages" }).waitFor();
  await search(page, "bot7");
  await see(page, "player:bot7 is banned");
  await see(page, "scopes do not show");
  assert.deepEqual([await page.locator("main .warn").count(), await page.getByRole("button", { name: /ban/i }).count()], [0, 0]);
  assert.doesNotMatch(await page.getByRole("main").textContent(), /speed hack/);
  await inBothThemes(page, "banned-without-admin");
  await leave(page);
}

export async function playerPage() {
  const node = await tell("rpg"), page = await visit(`${node}/#token=${token}`, { viewport: VIEWPORT });
  await page.getByRole("navigation", { name: "Pages" }).waitFor();
  for (const scenario of [findByName, grantWithReason, changesHaveNoReads, banByAggregate]) await scenario(page, node);
  await leave(page);
  await withoutAdmin(node);
  await tell("over");
}
