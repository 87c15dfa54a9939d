// The dashboard behind a router. test_dashboard_shards.py stops shard 1 at the word "stop", and starts it at "start".
import assert from "node:assert/strict";
import { browser, confirm, eventually, fail, heading, leave, look, request, see, settings, submit, tell, visit } from "./harness.mjs";

const { node, single, ids, split, splitIds, token } = settings;
const statuses = (path) => Promise.all([0, 1, 2].map(async (shard) =>
  (await fetch(`${node}${path}?shard=${shard}`, { headers: { Authorization: `Bearer ${token}` } })).status));
const name = (shard, value) => request("PATCH", `/state/player/${ids[shard]}`, { ops: [{ op: "set", path: "/name", value }] });
const selected = (page, shard) => page.waitForFunction((index) => document.querySelector("select.shard")?.selectedIndex === index, shard);
const row = (page, shard) => page.getByRole("row").filter({ has: page.getByRole("rowheader", { name: `Shard ${shard}` }) });

async function browse(page) {
  await page.goto(`${node}/#/state/player`);
  await see(page, "Ada of 0");
  await page.getByLabel("Shard", { exact: true }).selectOption({ index: 1 });
  await see(page, "Ada of 1");
  await page.getByText("live", { exact: true }).waitFor();
  await page.getByLabel("ID or ID prefix").fill(ids[2]);
  await page.getByRole("button", { name: "Open", exact: true }).click();
  await selected(page, 2);
  await see(page, "Ada of 2");
}

/** The tab displays shard 2, and the player's aggregate and event are in another one. */
async function undoInAnotherShard(page) {
  await name(0, "Eve of 0");
  await page.goto(`${node}/#/players/${ids[0]}`);
  await page.getByRole("row").filter({ hasText: "Eve of 0" }).getByRole("link", { name: "state.patch" }).click();
  await page.getByRole("button", { name: "Undo …" }).click();
  await confirm(page, "Undo");
  assert.equal((await request("GET", `/state/player/${ids[0]}`)).state.name, "Ada of 0");
  await page.goto(`${node}/#/state/player/${ids[2]}`);
  await see(page, "Ada of 2");
}

async function banWhileOneIsDown(page) {
  const ban = `/subjects/player:${ids[2]}/ban`;
  await tell("stop");
  await page.getByRole("button", { name: "Ban …" }).click();
  await submit(page, "Ban");
  await see(page, "succeeded in shards 0 and 2 and failed in shard 1");
  await look(page, "ban");
  await tell("start");
  await confirm(page, "Ban");
  await eventually(() => statuses(ban), [200, 200, 200]);
  await request("DELETE", `${ban}?shard=0`, {});
  await page.getByRole("button", { name: "Unban …" }).click();
  await confirm(page, "Unban");
  await eventually(() => statuses(ban), [404, 404, 404]);
}

async function applySchema(page) {
  await page.goto(`${node}/#/rules/player`);
  await page.getByLabel("Schema (JSON)").fill('{"fields":{"/gold":{"type":"counter"}}}');
  await page.getByRole("button", { name: "Apply …" }).click();
  await see(page, "sent to all 3 shards");
  await confirm(page, "Apply");
  await eventually(() => statuses("/schema/player"), [200, 200, 200]);
}

async function overviewWhileTheSelectedOneIsDown(page) {
  await page.goto(`${node}/#/shards`);
  await row(page, 1).getByText("ok", { exact: true }).waitFor();
  await tell("stop");
  await page.getByRole("button", { name: "Open shard 1" }).click();
  await heading(page, "Shard 1 is unavailable");
  await page.getByRole("link", { name: "Shards" }).click();
  await row(page, 1).getByText("unreachable").waitFor();
  await row(page, 2).getByText("ok", { exact: true }).waitFor();
  await look(page, "shards");
  await page.setViewportSize({ width: 390, height: 800 });
  await look(page, "shards", 390);
}

async function withoutTheRouter() {
  const page = await visit(`${single}/#token=${token}`);
  await see(page, "shard 2 of 3");
  await page.goto(`${single}/#/state/player/${ids[2]}`);
  await page.getByRole("button", { name: "Ban …" }).click();
  await see(page, "reaches only shard 2");
  assert.equal(await page.getByRole("link", { name: "Shards" }).count(), 0);
  await leave(page);
}

async function eraseAfterASplit() {
  const [whole, partial] = splitIds.map((id) => `/state/player/${id}`);
  await request("PUT", whole, { name: "Eve" }, split);
  await request("POST", `${partial}/erase`, { reason: "only in its owner" }, split);
  const page = await visit(`${split}/?shard=0#token=${token}`);
  await selected(page, 0);
  await page.goto(`${split}/?shard=0#${whole}`);
  await page.getByRole("button", { name: "Erase" }).click();
  await page.getByRole("dialog").getByLabel(`Enter ${splitIds[0]} to confirm`).fill(splitIds[0]);
  await confirm(page, "Erase permanently", "ticket 4711");
  await see(page, "The removal from disk is complete");
  assert.equal((await request("GET", `${whole}/erase?shard=1`, undefined, split)).status, "completed");
  await page.goto(`${split}/?shard=0#${partial}`);
  await see(page, "The erasure is not confirmed by shard 1");
  await leave(page);
}

for (const shard of [0, 1, 2]) await name(shard, `Ada of ${shard}`);
const page = await visit(`${node}/?shard=0#token=${token}`);
await selected(page, 0);
for (const scenario of [browse, undoInAnotherShard, banWhileOneIsDown, applySchema, overviewWhileTheSelectedOneIsDown]) await scenario(page).catch(fail);
await leave(page);
await withoutTheRouter().catch(fail);
await eraseAfterASplit().catch(fail);
await browser.close();
process.exit(0);
