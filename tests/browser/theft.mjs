// Eve steals from Ada, and the goods reach three more players, all through a game server. Support undoes the theft.
import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { readFileSync } from "node:fs";
import { MARKUP, confirm, eventually, go, heading, leave, look, request, see, settings, visit } from "./harness.mjs";

const { node, token, shots } = settings;
const NAMES = ["Ada", "Boris", "Chen", "Dana", "EveWolf"];
const idOf = (name) => `pl_${createHash("sha256").update(`login-${name}`).digest("hex").slice(0, 32)}`;
const RIFLE = { item: "Long Rifle", value: 250000 }, AMULET = { item: "Jade Amulet", value: 40000 };
const SCHEMA = { fields: { "/clan": { type: "register", index: true }, "/name": { type: "register", index: true }, "/gold": { type: "counter", min: 0 } } };

const set = (path, value) => ({ op: "set", path, value }), unset = (path) => ({ op: "unset", path }), gold = (by) => ({ op: "increment", path: "/gold", by });
const pet = (op) => ({ op, path: "/pets", value: "Snow Fox" });
const stateOf = async (name) => (await request("GET", `/state/hunter/${idOf(name)}`)).state;
const cells = (page) => page.getByRole("region", { name: "Losses and gains" }).locator("tbody tr").evaluateAll((rows) => rows.map((row) => [...row.cells].map((cell) => cell.innerText.replaceAll("\u00a0", " "))));

/** The keys of `changes` are players, or else duels. */
async function write(player, eventType, changes) {
  const keyOf = (name) => (NAMES.includes(name) ? { aggregateType: "hunter", aggregateId: idOf(name) } : { aggregateType: "duel", aggregateId: name });
  return (await request("POST", "/events", { eventType, metadata: { player: idOf(player) }, changes: Object.entries(changes).map(([name, ops]) => ({ ...keyOf(name), ops })) })).eventId;
}

async function play() {
  await request("PUT", "/schema/hunter", SCHEMA);
  for (const name of NAMES) await write(name, "join", { [name]: [set("/name", name), set("/clan", "North"), set("/stash", {}), gold(5000)] });
  await write("Ada", "loot", { Ada: [set("/stash/r1", RIFLE), set("/stash/a7", AMULET), set("/hand", "Iron Sword"), pet("add")] });
  await write("EveWolf", "steal", {
    Ada: [unset("/stash/r1"), unset("/stash/a7"), unset("/hand"), pet("remove"), gold(-900)],
    EveWolf: [set("/stash/r1", RIFLE), set("/stash/a7", AMULET), set("/hand", "Iron Sword"), pet("add"), gold(900)] });
  await write("Boris", "buy", { EveWolf: [unset("/stash/r1"), gold(3000)], Boris: [set("/stash/r1", RIFLE), gold(-3000)] });
  await write("Chen", "buy", { Boris: [unset("/stash/r1"), gold(4200)], Chen: [set("/stash/r1", RIFLE), gold(-4200)] });
  await write("EveWolf", "gift", { EveWolf: [unset("/stash/a7"), pet("remove")], Dana: [set("/stash/a7", AMULET), pet("add")] });
  await write("Ada", "equip", { Ada: [set("/hand", "Wooden Club")] });
}

async function findTheThief(page) {
  const search = async (text) => {
    await page.getByLabel("Subject, player ID or indexed name").fill(text);
    await page.keyboard.press("Enter");
  };
  await page.getByRole("navigation", { name: "Pages" }).getByRole("link", { name: "Players" }).click();
  await search("evewolf");
  await see(page, "No player was found for “evewolf”.");
  assert.equal(await page.getByRole("button", { name: "Ban …" }).count(), 0);
  await page.screenshot({ path: `${shots}/theft-search.png` });
  await search("EveWolf");
  await heading(page, "player EveWolf");
  await see(page, "no rejected calls, no pending timers and no lost writes");
  await page.getByRole("button", { name: "Ban …" }).waitFor();
  assert.match(await page.title(), /^EveWolf – /);
  assert.deepEqual(await page.getByRole("heading", { level: 2 }).allTextContents(), ["Aggregates", "Audit entries of staff and servers", "Events"]);
  await page.screenshot({ path: `${shots}/theft-player.png` });
}

async function assertButtonsInView(page) {
  for (const name of ["Cancel", "Undo"]) {
    assert.ok(await page.getByRole("dialog").getByRole("button", { name, exact: true }).evaluate((button) => {
      const { x, bottom } = button.getBoundingClientRect();
      return document.elementFromPoint(x + 10, bottom - 2) === button;
    }), `${name} is out of view`);
  }
}

async function previewWithDependents(page, count) {
  await page.getByRole("button", { name: "Undo …" }).click();
  await page.getByLabel("Also cancel the dependent events").check();
  await see(page, `The rollback cancels ${count} events`);
}

async function undoTheTheft(page) {
  const rifle = "stash/r1: item Long Rifle, value 250,000", amulet = "stash/a7: item Jade Amulet, value 40,000";
  const uncertain = page.getByRole("region", { name: "Uncertain places" });
  await page.getByRole("link", { name: "steal", exact: true }).click();
  await previewWithDependents(page, 4);
  await page.screenshot({ path: `${shots}/undo.png` });
  assert.deepEqual(await cells(page), [
    ["Ada hunter", "", `900 gold (4,100 → 5,000)\npets: Snow Fox\n${amulet}\n${rifle}`],
    ["Boris hunter", "1,200 gold (6,200 → 5,000)", ""],
    ["Chen hunter", rifle, "4,200 gold (800 → 5,000)"],
    ["Dana hunter", `pets: Snow Fox\n${amulet}`, ""],
    ["EveWolf hunter", "3,900 gold (8,900 → 5,000)\nhand: Iron Sword", ""]]);
  assert.match(await page.getByRole("dialog").textContent(), /1 uncertain place.*Ada’s hunter, hand.*Loses.*buy by Boris via .* stash\/r1.* in EveWolf’s hunter/);
  assert.doesNotMatch(await page.getByRole("dialog").textContent(), /pl_/);
  await assertButtonsInView(page);
  await look(page, "theft");
  await confirm(page, "Undo");
  await see(page, "has canceled 4 events on 5 aggregates");
  await see(uncertain, "Ada’s hunter, hand");
  await page.screenshot({ path: `${shots}/theft-result.png` });
  for (const name of NAMES) {
    const goods = name === "Ada" ? { stash: { r1: RIFLE, a7: AMULET }, pets: ["Snow Fox"], hand: "Wooden Club" } : { stash: {} };
    assert.deepEqual(await stateOf(name), { name, clan: "North", gold: 5000, ...goods });
  }
}

/** Two players have the same markup as their name, lists are cut, and the winner of a duel keeps the prize. */
async function longPreview(page) {
  const many = (path, count, value) => Array.from({ length: count }, (_, index) => set(`${path}/${index}`, value)), dialog = page.getByRole("dialog");
  await write("Dana", "challenge", { first: [set("/host", "Dana")], Dana: [set("/name", MARKUP), set("/seen", {})], EveWolf: [set("/name", MARKUP)] });
  const cheat = await write("EveWolf", "cheat", { first: [set("/guest", "Eve")], Dana: many("/seen", 30, 1),
    EveWolf: [set(`/${MARKUP}`, { [MARKUP]: MARKUP }), ...many("/stash", 30, "x".repeat(4000))] });
  await write("Dana", "visit", { Dana: many("/seen", 30, 2) });
  await write("Dana", "finish", { first: [unset("")], Dana: [gold(77)] });
  await go(page, `/events/${cheat}`);
  await previewWithDependents(page, 2);
  await page.screenshot({ path: `${shots}/theft-long.png` });
  assert.equal(await dialog.evaluate((one) => one.scrollTop), 0);
  for (const text of ["77 gold", "duel · finish events", "and 27 more", "more changes in the download", `${MARKUP}: ${MARKUP}`, idOf("Dana").slice(0, 9)]) await see(dialog, text);
  assert.equal(await page.locator("img[src=x]").count(), 0);
  await assertButtonsInView(page);
  const [file] = await Promise.all([page.waitForEvent("download"), dialog.getByRole("button", { name: "Download" }).click()]);
  assert.equal(JSON.parse(readFileSync(await file.path(), "utf8")).aggregates.find((one) => one.aggregateId === idOf("EveWolf")).differences.length, 31);
  await dialog.getByLabel("Keep the finish events").check();
  await see(dialog, "The rollback cancels 1 event,");
  await page.setViewportSize({ width: 390, height: 844 });
  await assertButtonsInView(page);
  await page.screenshot({ path: `${shots}/theft-phone.png` });
  await confirm(page, "Undo");
  assert.equal((await stateOf("Dana")).gold, 5077);
}

export async function theft() {
  await play();
  await eventually(async () => (await request("GET", `/state/hunter?where=${encodeURIComponent('/name:eq:"EveWolf"')}`)).items.length, 1);
  const page = await visit(`${node}/#token=${token}`, { viewport: { width: 1280, height: 720 } });
  for (const scenario of [findTheThief, undoTheTheft, longPreview]) await scenario(page);
  await leave(page);
}
