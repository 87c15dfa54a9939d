// Plays the game in Chromium with a player in each region.   usage: node play.mjs URL SCREENSHOTS
import assert from "node:assert/strict";
import { chromium } from "playwright-core";
import { eventually, PATIENCE_MS } from "./waits.mjs";

const [address, shots] = process.argv.slice(2);
const MARKUP = "<img src=x onerror=alert(1)>";
const browser = await chromium.launch({ executablePath: "/usr/bin/chromium", args: ["--no-sandbox", "--disable-gpu"] });
const context = await browser.newContext({ viewport: { width: 1280, height: 720 } });
await context.addInitScript({ path: "noon.cjs" });
const faults = [];

const press = (page, name) => page.getByRole("button", { name, exact: true }).first().click();
const flip = (page, region) => page.getByRole("switch", { name: `Network of ${region}` }).click();
const see = (page, selector, text) => page.locator(selector).getByText(text).first().waitFor();
const texts = (page, selector, expected) => eventually(() => page.locator(selector).allTextContents(), expected);
const gold = (page, amount) => texts(page, "#gold", [String(amount)]);
const shoot = (page, name) => page.screenshot({ path: `${shots}/${name}.png`, fullPage: true });
const converged = (page) => see(page, "#convergence", "have converged");

async function signIn(name, guild, region) {
    const page = await context.newPage();
    page.setDefaultTimeout(PATIENCE_MS);
    page.on("pageerror", (error) => faults.push(String(error)));
    page.on("dialog", () => faults.push("a player's text ran as a script"));
    page.on("websocket", (socket) => page.socket = socket.url());
    await page.goto(address);
    await page.getByLabel("Name").fill(name);
    await page.getByRole("combobox", { name: "Guild" }).selectOption(guild);
    await page.getByRole("combobox", { name: "Region" }).selectOption(region);
    if (name === "Ada") {
        await shoot(page, "sign-in");
    }
    await press(page, "Sign in");
    await gold(page, 300);
    return page;
}

async function say(page, text) {
    await page.getByLabel("Message").fill(text);
    await press(page, "Send");
    await see(page, "#chat", text);
}

/** Returns the name of the item. */
async function digAndSell(page) {
    await press(page, "Dig for 50 gold");
    const name = await page.locator("#bag h3").textContent();
    await press(page, "Sell in 1 hour");
    await texts(page, "#bag h3", []);
    return name;
}

/** Repeats an action until it takes effect, because on a busy machine a transfer between regions can time out
 * and a notice can disappear unseen. */
async function pressUntil(page, name, selector, text) {
    await eventually(async () => {
        const button = page.getByRole("button", { name, exact: true });
        await button.evaluateAll((found) => found[0]?.click());
        await page.locator(selector).getByText(text).first().waitFor({ timeout: 5000 });
    }, undefined);
}

/** Sends a request to the player's node with the token that the page holds, and returns the problem code. */
function asPlayer(page, method, path, body) {
    return page.evaluate(async ([method, path, body]) => {
        const { token, region } = JSON.parse(sessionStorage.getItem("account"));
        const { url } = (await (await fetch("/network")).json()).find(({ name }) => name === region);
        const headers = { "Authorization": `Bearer ${token}`, "Content-Type": "application/json" };
        return (await (await fetch(url + path, { method, headers, body: JSON.stringify(body) })).json()).code;
    }, [method, path, body]);
}

const idOf = (page) => page.evaluate(() => JSON.parse(sessionStorage.getItem("account")).id);

// Sign-in, the daily reward and presence.
const ada = await signIn("Ada", "owls", "eu-west");
const bo = await signIn("Bo", "owls", "ap-south");
const eve = await signIn(MARKUP, "foxes", "us-east");
assert.match(ada.socket, /^ws:\/\/127\.0\.0\.1:\d+\/stream\?ticket=/);
await press(ada, "Claim 100 gold");
await gold(ada, 400);
await ada.reload();
await see(ada, "#purse", "Reward claimed");
await see(ada, "#members li:has-text('Ada')", "eu-west");
await see(ada, "#members li:has-text('Bo')", "ap-south");

// Chat, and what a player token cannot do.
await say(ada, "Anyone selling a crown?");
await see(bo, "#chat", "Anyone selling a crown?");
await say(eve, MARKUP);
const [adaId, boId] = [await idOf(ada), await idOf(bo)];
const chat = (value) => ({ ops: [{ op: "append", path: "/chat", value }] });
assert.deepEqual([
    await asPlayer(ada, "PATCH", `/state/player/${adaId}`, { ops: [{ op: "increment", path: "/gold", by: 1000 }] }),
    await asPlayer(ada, "GET", `/state/player/${boId}`),
    await asPlayer(ada, "PATCH", `/state/presence/${boId}`, { ops: [{ op: "set", path: "/region", value: "x" }] }),
    await asPlayer(eve, "GET", "/state/guild/owls"),
    await asPlayer(ada, "PATCH", "/state/guild/owls", chat({ from: boId, key: "1" })),
    await asPlayer(ada, "PATCH", `/state/player/${adaId}`, { ops: [{ op: "set", path: "/said/1", value: "x".repeat(201) }] }),
    await asPlayer(ada, "PATCH", "/state/guild/owls", chat({ from: adaId, text: "a copy in the guild" })),
    await asPlayer(ada, "PATCH", "/state/guild/owls", chat("no object")),
], [...Array(4).fill("forbidden"), ...Array(4).fill("rule_violated")]);

// An auction across three regions: the outbid player gets a refund, and the seller gets the price.
const relic = await digAndSell(ada);
await gold(ada, 350);
await pressUntil(eve, "Bid 10", "#lots", "You have the highest bid");
await gold(eve, 290);
await see(bo, "#lots", `10 by ${MARKUP}`);
await pressUntil(bo, "Bid 60", "#lots", "You have the highest bid");
await gold(eve, 300);
await pressUntil(ada, "Accept 60", "#lots", "Nothing is for sale");
await gold(ada, 410);
await gold(bo, 240);
await texts(bo, "#bag h3", [relic]);
await texts(eve, "#board li > *", ["1", "Ada", "60"]);

// During a partition, ap-south serves old and new players, and rejects only a bid on another region's item.
await digAndSell(ada);
await see(bo, "#lots", "Seller: Ada");
await pressUntil(bo, "Sell in 1 hour", "#lots", "Seller: Bo");
await flip(bo, "ap-south");
await see(bo, "#convergence", "partitioned");
await pressUntil(bo, "Bid 10", "#notices", "belongs to a region that is unreachable");
await press(bo, "Claim 100 gold");
await gold(bo, 340);
await say(bo, "Can you still hear me?");
await say(ada, "Bo has gone quiet.");
await press(ada, "Withdraw");
const cy = await signIn("Cy", "owls", "ap-south");
await press(cy, "Dig for 50 gold");
await gold(cy, 250);
await cy.locator("#lots .card", { hasText: "Seller: Bo" }).getByRole("button", { name: "Bid 50" }).click();
await see(bo, "#lots", "50 by Cy");
await shoot(bo, "partition");
await press(bo, "Accept 50");
await gold(bo, 390);
await texts(bo, "#board li > *", ["1", "Ada", "60", "2", "Bo", "50"]);
await pressUntil(cy, "Travel to eu-west", "#notices", "has not been replicated");
await see(ada, "#regions .isolated", "behind");
await texts(ada, "#members li", ["Ada eu-west"]); // Bo's presence expires
await texts(ada, "#board li > *", ["1", "Ada", "60"]);
await texts(ada, "#chat li", ["Ada Anyone selling a crown?", "Ada Bo has gone quiet."]);

// After the partition, all regions display the same.
await flip(ada, "ap-south");
await converged(ada);
for (const page of [ada, bo, cy]) {
    await texts(page, "#chat li",
        ["Ada Anyone selling a crown?", "Bo Can you still hear me?", "Ada Bo has gone quiet."]);
    await texts(page, "#board li > *", ["1", "Ada", "60", "2", "Bo", "50"]);
    await texts(page, "#lots li", ["Nothing is for sale."]);
}
await press(cy, "Travel to eu-west");
await see(ada, "#members li:has-text('Cy')", "eu-west");
await gold(cy, 200);
await eventually(() => cy.locator("#bag .card").count(), 2);

await cy.setViewportSize({ width: 375, height: 700 });
await shoot(cy, "phone");
assert.equal(await cy.evaluate(() => document.documentElement.scrollWidth), 375);
await press(cy, "Sign out");
await cy.getByRole("button", { name: "Sign in" }).waitFor();
await texts(eve, "#name", [MARKUP]);
for (const page of [ada, bo, eve]) {
    assert.equal(await page.locator("img").count(), 0);
}

// Invalid HTTP requests.
const post = async (path, body, type = "application/json") =>
    (await fetch(address + path, { method: "POST", headers: { "Content-Type": type }, body })).status;
assert.deepEqual([
    await post("game/eu-west/sign-in", "{"), await post("game/eu-west/sign-in", "null"),
    await post("game/eu-west/sign-in", JSON.stringify({ name: "x".repeat(2000), guild: "owls" })),
    await post("network/eu-west", '{"isolated":true}', "text/plain"), await post("network/eu-west", "{}"),
    await post("game/eu-west/dig", "{}"), await post("game/atlantis/dig", "{}"), await post("server/game.js", "{}"),
], [400, 400, 400, 400, 400, 401, 404, 404]);

assert.deepEqual(faults, []);
await browser.close();
