// The scenarios of support staff on a player's page: edit, grant, ban and delete, each with a reason.
import assert from "node:assert/strict";
import { readFile } from "node:fs/promises";
import { MARKUP, confirm, eventually, go, leave, look, reasonsOf, request, see, settings, submit, visit } from "./harness.mjs";

const { node, regions, token, reader, agent, player, shots } = settings;
const ZOE = "/state/account/zoe";
const REASON = `100% für 返金 🎁 ${MARKUP}`;

const patch = (path, ops, to) => request("PATCH", path, { ops }, to);
const stateOf = async (to) => (await request("GET", ZOE, undefined, to)).state;
const statusOf = async (url, bearer = token) => (await fetch(url, { headers: { Authorization: `Bearer ${bearer}` } })).status;
const everywhere = (read, expected) => Promise.all(Object.values(regions).map((to) => eventually(() => read(to), expected)));
const alert = (page, text) => page.getByRole("dialog").getByRole("alert").getByText(text).waitFor();
const cancel = (page) => page.getByRole("dialog").getByRole("button", { name: "Cancel" }).click();
const actions = (page) => page.getByRole("group", { name: "Actions" });

/** Waits until the page displays the node's current version, so that the next edit starts from it. */
async function current(page, path = ZOE) {
  await see(page.locator("header.top"), `version ${(await request("GET", path)).version},`);
}

/** Opens the edit dialog of a field and fills it in. `inputs` are by label. */
async function fillEdit(page, field, operation, inputs) {
  await page.getByRole("button", { name: `Edit ${field}`, exact: true }).click();
  const dialog = page.getByRole("dialog");
  if (operation) await dialog.getByLabel("Operation").selectOption(operation);
  for (const [name, text] of Object.entries(inputs)) await dialog.getByRole("textbox", { name }).fill(text);
}

async function createPlayer() {
  await request("PUT", "/schema/account", { fields: { "/level": { type: "max", max: 80 }, "/gold": { type: "bounded_counter", min: 0 } } });
  await patch(ZOE, [
    { op: "set", path: "/name", value: "Zoe" }, { op: "set", path: "/seed", value: 1 }, { op: "max", path: "/level", by: 9 },
    { op: "increment", path: "/gold", by: 100 }, { op: "increment", path: "/xp", by: 50 }, { op: "increment", path: "/bag/iron", by: 3 },
    { op: "enable", path: "/muted" }, { op: "add", path: "/items", value: "sword" }, { op: "insert", path: "/deck", index: 0, values: [7, 8] },
    { op: "score", path: "/rivals", member: "ada", to: 10 }, { op: "score", path: "/rivals", member: "bob", to: 5 },
    { op: "create", path: "/title", type: "mvregister" }, { op: "set", path: "/title", value: "Novice" }, { op: "observe", path: "/visitors", value: "ada" }]);
  await everywhere((to) => statusOf(to + ZOE), 200);
}

async function editEachType(page) {
  await see(page, "distinct count");
  assert.equal(await page.getByRole("button", { name: "Edit visitors" }).count(), 0);
  const edits = [
    ["name", null, { "New value": `Zoë\n${MARKUP}` }], ["level", null, { "New value": "4" }], ["title", null, { "New value": "Knight" }],
    ["gold", null, { "New value": "70" }], ["xp", "Add or subtract", { Amount: "-20" }], ["bag/iron", null, { "New value": "1,000" }], ["muted", null, {}],
    ["items", null, { Element: "shield" }], ["items", "Remove an element", { Element: "sword" }],
    ["deck", null, { Element: "9" }], ["deck", "Remove an element", { Position: "1" }],
    ["rivals", null, { Member: "ada", Amount: "5" }], ["rivals", "Remove a member", { Member: "bob" }]];
  for (const [field, operation, inputs] of edits) {
    await current(page);
    await fillEdit(page, field, operation, inputs);
    if (field === "name") await look(page, "edit");
    await confirm(page, field === "muted" ? "Turn off" : "Apply", `${REASON} ${field}`);
  }
  await everywhere(stateOf, { name: `Zoë\n${MARKUP}`, seed: 1, level: 4, title: ["Knight"], gold: 70, xp: 30, bag: { iron: 1000 }, muted: false,
    items: ["shield"], deck: [8, 9], rivals: [{ member: "ada", score: 15 }], visitors: 1 });
  assert.deepEqual(await reasonsOf(ZOE, "write"), edits.map(([field]) => `${REASON} ${field}`));
  const { version } = await request("GET", ZOE), { types } = await request("GET", `${ZOE}?atVersion=${version}&outline=10`);
  assert.deepEqual([types["/gold"], types["/bag/iron"], types["/level"], types["/title"]], ["bounded_counter", "counter", "max", "mvregister"]);
}

/** The second edit also shows that the condition on the old value is exact. */
async function exactIntegers(page) {
  for (const [field, digits] of [["seed", "9007199254740993"], ["seed", "-9223372036854775807"], ["xp", "9007199254740995"], ["xp", "9007199254740997"]]) {
    await current(page);
    await fillEdit(page, field, null, { "New value": digits });
    await confirm(page, "Apply");
    const text = await (await fetch(node + ZOE, { headers: { Authorization: `Bearer ${token}` } })).text();
    assert.match(text, new RegExp(`"${field}":${digits}[,}]`));
  }
}

async function noLostUpdate(page) {
  for (const [field, op, expected] of [["name", { op: "set", value: "Zoe II" }, "Zoe II"], ["gold", { op: "increment", by: 5 }, 75]]) {
    await current(page);
    await fillEdit(page, field, null, { "New value": "1" });
    await patch(ZOE, [{ ...op, path: `/${field}` }], regions["us-east"]);
    await eventually(async () => (await stateOf())[field], expected);
    await submit(page, "Apply");
    await alert(page, "the field changed after this dialog was opened");
    await cancel(page);
    assert.equal((await stateOf())[field], expected);
  }
}

async function clearErrors(page) {
  await current(page);
  const { version } = await request("GET", ZOE);
  for (const [field, text, reason, error] of [
    ["xp", "1.5", "typo", "Enter a whole number."], ["xp", "9223372036854775808", "typo", "64-bit"], ["seed", "{", "typo", "not valid JSON"],
    ["level", "99", "typo", /violates the schema: level .*80/], ["xp", "1", "  ", "Enter a reason."], ["xp", "1", "é".repeat(513), "The limit is 1024."]]) {
    await fillEdit(page, field, null, { "New value": text });
    await submit(page, "Apply", reason);
    await alert(page, error);
    assert.equal(await page.getByRole("dialog").getByRole("textbox", { name: "New value" }).inputValue(), text);
    await cancel(page);
  }
  assert.equal((await request("GET", ZOE)).version, version);
}

async function fillGrant(page, amount) {
  await actions(page).getByRole("button", { name: "Grant" }).click();
  await page.getByRole("dialog").getByLabel("Counter").selectOption("gold");
  await page.getByRole("dialog").getByLabel("Amount").fill(amount);
}

/** A double click, and a retry after a response that was lost, each grant once. A new dialog grants again. */
async function grantOnce(page) {
  await fillGrant(page, "1000");
  await page.getByRole("dialog").getByLabel("Reason").fill("compensation");
  await page.screenshot({ path: `${shots}/grant.png` });
  await page.getByRole("dialog").locator("form").evaluate((form) => { form.requestSubmit(); form.requestSubmit(); });
  await see(page, "The grant was applied.");
  assert.equal((await stateOf()).gold, 1075);

  await fillGrant(page, "1000");
  await page.route(`**${ZOE}`, async (route) => { await route.fetch(); await route.abort(); }, { times: 1 });
  await submit(page, "Grant", "second compensation");
  await alert(page, "It is safe to submit it again");
  assert.equal((await stateOf()).gold, 2075);
  await page.getByRole("dialog").getByLabel("Amount").fill("2000");
  await submit(page, "Grant", "second compensation");
  await alert(page, "An earlier attempt with other values was applied.");
  await page.getByRole("dialog").getByLabel("Amount").fill("1000");
  await confirm(page, "Grant", "second compensation");
  await everywhere(async (to) => (await stateOf(to)).gold, 2075);
  assert.deepEqual((await reasonsOf(ZOE, "write")).slice(-3), ["compensation", "second compensation", "second compensation"]);
}

async function banAndUnban(page) {
  await actions(page).getByRole("button", { name: "Ban" }).click();
  await page.getByLabel("Token subject").fill("zoe"); // her token is not a player token
  await page.screenshot({ path: `${shots}/ban.png` });
  await confirm(page, "Ban", REASON);
  await everywhere((to) => statusOf(to + ZOE, player), 403);
  await page.reload();
  const notice = page.getByRole("region", { name: "Ban of zoe" });
  await notice.getByText(REASON).waitFor();
  await look(page, "player");
  await notice.getByRole("button", { name: "Unban" }).click();
  await confirm(page, "Unban", "appeal granted");
  await notice.waitFor({ state: "detached" });
  await everywhere((to) => statusOf(to + ZOE, player), 200);
  assert.deepEqual(await reasonsOf("/subjects/zoe/ban", "admin"), [REASON, "appeal granted"]);
}

/** The page has opened on changes: the reasons are there as text, and no reads are. */
async function auditLog(page) {
  await actions(page).getByRole("link", { name: "Audit log" }).click();
  await page.getByRole("cell", { name: `${REASON} name`, exact: true }).waitFor();
  assert.equal(await page.locator("main img").count(), 0);
  await look(page, "audit-reasons");
  await page.getByLabel("path prefix").fill("/subjects/");
  await eventually(() => page.locator("tbody td:nth-child(3)").allTextContents(), ["DELETE", "POST"]);
  await page.getByLabel("path prefix").fill("");
  await see(page, "arena-1");
  assert.equal(await page.getByRole("cell", { name: /^GET/ }).count(), 0);
  await page.getByRole("button", { name: "Reads" }).click();
  await page.getByRole("cell", { name: "GET /audit" }).first().waitFor();
}

/** A token is offered what its scopes and patterns allow (`agent` is an admin for accounts only), and past versions are read-only. */
async function permissions() {
  const last = ["Delete …", "Export …", "Erase …"];
  for (const [bearer, expected] of [[reader, []], [agent, ["Grant …", ...last]], [token, ["Grant …", "Ban …", ...last]]]) {
    const page = await visit(`${node}/#token=${bearer}`);
    await page.getByRole("navigation", { name: "Pages" }).waitFor();
    await go(page, ZOE);
    await see(page, "distinct count");
    await eventually(() => actions(page).getByRole("button").allTextContents(), expected);
    assert.equal(await page.getByRole("button", { name: "Edit name" }).count(), bearer === reader ? 0 : 1);
    if (bearer === agent) {
      await page.getByRole("button", { name: "Previous version" }).click();
      await eventually(() => page.getByRole("button", { name: /^(Edit|Grant|Delete)/ }).count(), 0);
    }
    await leave(page);
  }
}

/** An edit from a dialog that was opened before the deletion does not create the player again. */
async function deletePlayer(page) {
  const late = await visit(`${node}/#token=${token}`);
  await late.getByRole("navigation", { name: "Pages" }).waitFor();
  await go(late, ZOE);
  await fillGrant(late, "5");
  await go(page, ZOE);
  await actions(page).getByRole("button", { name: "Delete" }).click();
  await page.getByRole("dialog").getByRole("button", { name: "Delete zoe" }).click(); // without a reason
  assert.equal(await statusOf(node + ZOE), 200);
  await confirm(page, "Delete zoe", "account closed");
  await everywhere((to) => statusOf(to + ZOE), 404);
  await see(page, "This aggregate is deleted.");
  assert.equal((await reasonsOf(ZOE, "write")).at(-1), "account closed");
  await submit(late, "Grant");
  await alert(late, "was deleted after this dialog was opened");
  assert.equal(await statusOf(node + ZOE), 404);
  await leave(late);
}

async function editVolatile(page) {
  await request("PUT", "/schema/presence", { fields: {}, lifetime: { kind: "volatile", ttlSeconds: 600 } });
  await patch("/state/presence/zoe", [{ op: "set", path: "/zone", value: "cave" }]);
  await go(page, "/state/presence/zoe");
  await fillEdit(page, "zone", null, { "New value": "town" });
  await confirm(page, "Apply", "stuck in a wall");
  assert.equal((await request("GET", "/state/presence/zoe")).state.zone, "town");
  assert.deepEqual(await reasonsOf("/state/presence/zoe", "write"), ["stuck in a wall"]);
}

async function exportAndErase(page) {
  const path = "/state/account/eve";
  await patch(path, [{ op: "set", path: "/name", value: "Evelyn" }]);
  await go(page, path);
  await actions(page).getByRole("button", { name: "Export" }).click();
  const [file] = await Promise.all([page.waitForEvent("download"), confirm(page, "Download", "access request")]);
  assert.deepEqual(JSON.parse(await readFile(await file.path(), "utf8")).state, { name: "Evelyn" });
  await actions(page).getByRole("button", { name: "Erase" }).click();
  const confirmation = page.getByRole("dialog").getByLabel("Enter eve to confirm");
  await confirmation.fill("zoe");
  await submit(page, "Erase permanently", "ticket 4711");
  await alert(page, "Enter eve");
  await confirmation.fill("eve");
  await confirm(page, "Erase permanently", "ticket 4711");
  await everywhere((to) => statusOf(to + path), 410);
  await see(page, "This aggregate was erased permanently.");
  await see(page, "The removal from disk is complete");
  assert.equal(await page.getByText("Evelyn").count(), 0);
}

export async function support() {
  await createPlayer();
  const page = await visit(`${node}/#token=${token}`);
  await page.getByRole("navigation", { name: "Pages" }).waitFor();
  await go(page, ZOE);
  for (const scenario of [editEachType, exactIntegers, noLostUpdate, clearErrors, grantOnce, banAndUnban, auditLog, permissions, deletePlayer, editVolatile, exportAndErase]) await scenario(page);
  await leave(page);
}
