// Ban, audit log, export and erasure act on the player whose aggregate is displayed. The player's token verifies each.
import assert from "node:assert/strict";
import { readFile } from "node:fs/promises";
import { confirm, eventually, go, heading, leave, request, see, settings, visit } from "./harness.mjs";

const { node, token, shots } = settings;
const MIA = "auth0|mia", MAX = "max", CLUB = "/state/club/chess";

const send = async (sub, path, body) => (await fetch(node + path, {
  method: body ? "PATCH" : "GET", body: JSON.stringify(body), headers: { Authorization: `Bearer ${settings.players[sub]}` },
})).json();
const expectCode = (code, ...call) => eventually(async () => (await send(...call)).code, code);
const press = (page, name) => page.getByRole("group", { name: "Actions" }).getByRole("button", { name }).click();
const actorsOfClub = async () => new Set((await request("GET", "/events/club/chess")).events.map((event) => event.actor));

/** The node chooses the ID of Mia's avatar. Only the server writes to it, so its page never sees her `sub`. */
async function createPlayers() {
  const { playerId } = await send(MIA, "/me");
  await request("PUT", "/schema/avatar", { access: { read: ["/owner"] } });
  await request("PUT", "/schema/locker", { access: { read: ["id"] } });
  await request("PUT", "/schema/club", { access: { read: ["/members"], write: { "/motto": { who: ["/members"], ops: ["set"] } } } });
  await request("PUT", CLUB, { members: [playerId, MAX] });
  await request("PUT", `/state/locker/${MAX}`, { name: "Max" });
  for (const sub of [MIA, MAX]) await expectCode(undefined, sub, CLUB, { ops: [{ op: "set", path: "/motto", value: sub.length }] });
  return { playerId, id: (await request("POST", "/state/avatar", { owner: playerId })).aggregateId };
}

async function banAndUnban(page, path, sub, other) {
  await go(page, path);
  await press(page, "Ban");
  await confirm(page, "Ban");
  await expectCode("banned", sub, path);
  await expectCode(undefined, other, CLUB);
  await page.getByRole("button", { name: "Unban" }).click();
  await confirm(page, "Unban");
  await expectCode(undefined, sub, path);
}

async function groupProposesNobody(page, playerId) {
  await go(page, CLUB);
  await press(page, "Ban");
  assert.equal(await page.getByLabel("Token subject").inputValue(), "");
  assert.equal(await page.locator(`datalist option[value="player:${playerId}"]`).count(), 1);
  await page.getByRole("button", { name: "Cancel" }).click();
}

async function auditLog(page) {
  await page.getByRole("link", { name: "Player's requests" }).click();
  await heading(page, "Audit log");
  await see(page, CLUB);
  assert.deepEqual(new Set(await page.locator("tbody th").allTextContents()), new Set([`player:${MIA}`]));
}

async function exportAndErase(page, id) {
  await go(page, `/state/avatar/${id}`);
  await press(page, "Export");
  const [file] = await Promise.all([page.waitForEvent("download"), confirm(page, "Download")]);
  const { player } = JSON.parse(await readFile(await file.path(), "utf8"));
  assert.deepEqual(new Set(player.events.map((event) => event.actor)), new Set([`player:${MIA}`]));
  assert.ok(player.audit.some((entry) => entry.target === CLUB));
  await press(page, "Erase");
  await page.getByLabel(`Enter ${id} to confirm`).fill(id);
  await page.screenshot({ path: `${shots}/erase-player.png` });
  await confirm(page, "Erase permanently");
  await eventually(actorsOfClub, new Set(["tester", "(erased)", `player:${MAX}`]));
  await expectCode("forbidden", MIA, `/state/avatar/${id}`);
}

export async function players() {
  const { playerId, id } = await createPlayers();
  const page = await visit(`${node}/#token=${token}`);
  await page.getByRole("navigation", { name: "Pages" }).waitFor();
  await groupProposesNobody(page, playerId);
  await banAndUnban(page, `/state/locker/${MAX}`, MAX, MIA);
  await banAndUnban(page, `/state/avatar/${id}`, MIA, MAX);
  await auditLog(page);
  await exportAndErase(page, id);
  await leave(page);
}
