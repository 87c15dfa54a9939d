// Ban and audit log act on the player whose aggregate is displayed, and the player's page exports and erases her.
import assert from "node:assert/strict";
import { readFile } from "node:fs/promises";
import { confirm, eventually, go, heading, leave, look, request, see, settings, visit } from "./harness.mjs";

const { node, token, shots } = settings;
const MIA = "auth0|mia", MAX = "max", CLUB = "/state/club/chess", VIEWPORT = { width: 1280, height: 720 };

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
  await request("PUT", CLUB, { members: [playerId, MAX], letters: { first: { text: "Call me", gold: 5 }, second: { text: "Hello" } } });
  await request("PUT", `/state/locker/${MAX}`, { name: "Max" });
  for (const sub of [MIA, MAX]) await expectCode(undefined, sub, CLUB, { ops: [{ op: "set", path: "/motto", value: sub.length }] });
  const { aggregateId: id } = await request("POST", "/state/avatar", { owner: playerId });
  await request("PUT", `/state/alias/${playerId}`, { avatar: id });
  return { playerId, id };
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

/** The player is erased in one region, and support then removes her entry from the club in another. */
async function exportAndErase(page, id, playerId) {
  const names = (at, label) => at.getByRole("list", { name: label }).locator(".name").allTextContents();
  await go(page, `/state/avatar/${id}`);
  await page.getByRole("link", { name: "Player", exact: true }).click();
  await heading(page, MIA);
  await press(page, "Export");
  const [file] = await Promise.all([page.waitForEvent("download"), confirm(page, "Download")]);
  const { parts } = JSON.parse(await readFile(await file.path(), "utf8")), own = parts.filter((part) => part.subject);
  assert.deepEqual(parts.flatMap((part) => part.state ?? []), [{ avatar: id }, { owner: playerId }]);
  assert.deepEqual(new Set(own.flatMap((part) => part.events).map((event) => event.actor)), new Set([`player:${MIA}`]));
  assert.ok(own.flatMap((part) => part.audit).some((entry) => entry.target === CLUB));
  await press(page, "Erase");
  await eventually(() => names(page, "Will be erased"), [`alias ${playerId}`, `avatar ${id}`]);
  assert.deepEqual(await names(page, "Shared"), ["club chess"]);
  await page.getByLabel("to confirm").fill("erase");
  await page.screenshot({ path: `${shots}/erase-player.png` });
  await confirm(page, "Erase permanently", "ticket 4711");
  await see(page, "has completed the removal");
  await eventually(actorsOfClub, new Set(["tester", "(erased)", `player:${MAX}`]));
  await expectCode("forbidden", MIA, `/state/avatar/${id}`);

  const us = settings.regions["us-east"];
  await eventually(async () => (await request("GET", `/players/${playerId}/erase`, undefined, us)).status, "completed");
  const other = await visit(`${us}/#token=${token}`, { viewport: VIEWPORT });
  await other.getByRole("navigation", { name: "Pages" }).waitFor();
  await go(other, `/players//${encodeURIComponent(MIA)}`);
  await see(other, "ticket 4711");
  await look(other, "erased-player");
  await other.getByRole("list", { name: "Shared" }).getByRole("link", { name: "club chess" }).click();
  await other.getByRole("button", { name: "Edit motto" }).click();
  await other.getByLabel("Operation").selectOption({ label: "Remove the field" });
  await confirm(other, "Apply", "ticket 4711");
  await other.getByRole("button", { name: "Edit letters/first", exact: true }).click();
  await confirm(other, "Remove the field", "ticket 4711");
  await eventually(async () => (await request("GET", CLUB)).state, { members: [playerId, MAX], letters: { second: { text: "Hello" } } });
  await leave(other);
}

export async function players() {
  const { playerId, id } = await createPlayers();
  const page = await visit(`${node}/#token=${token}`, { viewport: VIEWPORT });
  await page.getByRole("navigation", { name: "Pages" }).waitFor();
  await groupProposesNobody(page, playerId);
  await banAndUnban(page, `/state/locker/${MAX}`, MAX, MIA);
  await banAndUnban(page, `/state/avatar/${id}`, MIA, MAX);
  await auditLog(page);
  await exportAndErase(page, id, playerId);
  await leave(page);
}
