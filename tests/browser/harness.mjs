// What all browser scenarios share. test_dashboard.py passes the settings as JSON, and acts on the words that `tell`
// writes: "isolate" disconnects ap-south, "cut" also writes on both sides, "heal" reconnects it, "forked", "ahead" and "suspended" start a faulty cluster,
// "over" stops it. "standby" starts a region with a standby, "hand over" stops its active process, and "no standby" stops the region.
// "deploy" deploys a revision with the action `ring`.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { createInterface } from "node:readline";
import { setTimeout as sleep } from "node:timers/promises";
import { stripVTControlCharacters } from "node:util";
import { chromium } from "playwright-core";

export const settings = JSON.parse(process.argv[2]);
const { node, token, shots } = settings;
export const axe = readFileSync(new URL("node_modules/axe-core/axe.min.js", import.meta.url), "utf8");
const answers = createInterface({ input: process.stdin })[Symbol.asyncIterator]();
export const MARKUP = "<img src=x onerror=alert(1)>";
const PATIENCE_MS = 60_000;

export async function tell(word) {
  console.log(word);
  return (await answers.next()).value;
}

/** On a busy machine a node can be unavailable for a moment. A request that it has not executed is sent again. */
export async function request(method, path, body, to = node) {
  const headers = { Authorization: `Bearer ${token}`, "Content-Type": "application/json", Wait: "10000" };
  for (const end = Date.now() + PATIENCE_MS; ; await sleep(500)) {
    const answer = await fetch(to + path, { method, headers, body: typeof body === "object" ? JSON.stringify(body) : body });
    if (answer.ok) return answer.status === 204 ? null : answer.json();
    const { code } = await answer.json();
    assert.ok(["overloaded", "store_unavailable"].includes(code) && Date.now() < end, `${method} ${path}: ${answer.status} ${code}`);
  }
}

// Without --disable-gpu, Chromium emulates a GPU in software, which multiplies the CPU time of every frame.
export const browser = await chromium.launch({ executablePath: "/usr/bin/chromium", args: ["--no-sandbox", "--disable-gpu"] });

/** A renderer that stalls also stalls the waits for it, so the test ends when no page has asked for anything for this long. */
const stalled = setTimeout(() => { console.error("FAILED: the browser has stalled"); process.exit(1); }, 240_000);

/** Runs in the page. It delays each request and each response by a random time, as a busy machine does. */
function delayRequests(mostMs) {
  const send = fetch, pause = () => new Promise((resolve) => globalThis.setTimeout(resolve, Math.random() ** 3 * mostMs));
  globalThis.fetch = async (...words) => {
    await pause();
    return send(...words).finally(pause);
  };
}

/** A page that fails the test when it logs an error or asks anybody but its node. Animations are off by default, because they repaint the map continuously. */
export async function visit(address, options = {}) {
  const context = await browser.newContext({ viewport: { width: 1280, height: 900 }, colorScheme: "light", reducedMotion: "reduce", ...options });
  const page = await context.newPage();
  const host = new URL(address).hostname;
  page.setDefaultTimeout(PATIENCE_MS);
  page.faults = [];
  page.on("pageerror", (error) => page.faults.push(String(error)));
  page.on("console", (message) => { if (message.type() === "error" && !/Failed to load resource/.test(message.text())) page.faults.push(message.text()); });
  page.on("request", (one) => {
    stalled.refresh();
    const url = new URL(one.url());
    if (url.hostname !== host) page.faults.push(`asks ${url}`);
    if (one.url().includes(token)) page.faults.push("the token is in a request line");
  });
  page.on("response", (one) => { if (one.status() >= 500) page.serverError = `${one.status()} for ${one.request().method()} ${new URL(one.url()).pathname}`; });
  if (process.env.DELAY_MS) await page.addInitScript(delayRequests, Number(process.env.DELAY_MS));
  await page.goto(address);
  return page;
}

export async function leave(page) {
  assert.deepEqual(page.faults, []);
  await page.context().close();
}

/** Opens another page of the dashboard. Unlike `page.goto`, this returns only when the previous page's elements are gone. */
export const go = (page, path) => page.evaluate((hash) => location.hash === hash || new Promise((resolve) => {
  addEventListener("hashchange", () => resolve(), { once: true });
  location.hash = hash;
}), `#${path}`);

/** Runs `act` while the page's new requests wait, as they do for a slow node. */
export async function withSlowNode(page, act) {
  const release = await page.evaluateHandle(() => {
    const send = fetch, { promise, resolve } = Promise.withResolvers();
    globalThis.fetch = (...words) => promise.then(() => send(...words));
    return resolve;
  });
  await act();
  await release.evaluate((resolve) => resolve());
}

export const see = (page, text) => page.getByText(text).filter({ visible: true }).first().waitFor();
export const heading = (page, name) => page.getByRole("heading", { level: 1, name }).waitFor();

/** Polls until `read` returns the expected value. */
export async function eventually(read, expected) {
  for (const end = Date.now() + PATIENCE_MS; ; await sleep(100)) {
    try {
      return assert.deepEqual(await read(), expected);
    } catch (error) {
      if (Date.now() > end) throw error;
    }
  }
}

/** Enters a reason and presses the dialog's button. */
export async function submit(page, button, reason = "looked into it") {
  await page.getByRole("dialog").getByLabel("Reason").fill(reason);
  await page.getByRole("dialog").getByRole("button", { name: button, exact: true }).click();
}

/** Submits the dialog, which must close. After status 503 it submits again, as a user would, with the same Idempotency-Key. */
export async function confirm(page, button, reason) {
  for (const end = Date.now() + PATIENCE_MS; ; await sleep(500)) {
    page.serverError = "";
    await submit(page, button, reason);
    await page.locator("dialog:not(:has([role=alert]))").waitFor({ state: "detached" });
    const [error] = await page.locator("dialog [role=alert]").allTextContents();
    if (error === undefined) return;
    assert.ok(/^503 for (?!GET)/.test(page.serverError) && Date.now() < end, `the dialog displays: ${error}`);
  }
}

/** The reasons of the audit entries for a path, oldest first. */
export async function reasonsOf(path, kind, to = node) {
  const { entries } = await request("GET", `/audit?kind=${kind}&target=${encodeURIComponent(path)}`, undefined, to);
  return entries.filter((one) => one.status !== 503).flatMap((one) => one.reason ?? []).reverse();
}

/** Nothing serious for those who cannot see it or use no mouse, and no page is wider than a phone. */
export async function look(page, name, width = 1280, colorScheme = "light") {
  if (!await page.evaluate(() => "axe" in globalThis)) await page.evaluate(axe);
  await page.screenshot({ path: `${shots}/${name}-${width}-${colorScheme}.png`, fullPage: true });
  const { violations } = await page.evaluate(() => globalThis.axe.run(document, { resultTypes: ["violations"] }));
  const grave = violations.filter((one) => ["serious", "critical"].includes(one.impact));
  assert.deepEqual(grave.map((one) => `${one.id}: ${one.nodes[0].html} ${one.nodes[0].failureSummary}`), [], `${name} at ${width}, ${colorScheme}`);
  const wide = await page.evaluate(() => document.documentElement.scrollWidth);
  assert.ok(wide <= width, `${name} is ${wide} wide, on ${width}`);
}

/** Ends the test with one line that names the scenario, the reason and what the open pages display instead. */
export async function fail(error) {
  console.error(error);
  const places = [...String(error.stack).matchAll(/at (?:async )?(\w+) \(.*\/(?!harness)(\w+\.mjs:\d+)/g)].map(([, name, line]) => `${name} (${line})`);
  const pages = browser.contexts().flatMap((context) => context.pages()).map(async (page) => {
    const texts = await page.locator("h1, [role=alert]").allTextContents().catch(() => []);
    return [new URL(page.url()).hash, ...texts, page.serverError].filter(Boolean).join(", ");
  });
  const reason = stripVTControlCharacters(error.message).replace(/\s+/g, " ").slice(0, 300);
  console.error(`FAILED: ${places.slice(0, 2).join(" in ")}: ${reason} Open pages: ${(await Promise.all(pages)).join("; ")}`);
  await browser.close();
  process.exit(1);
}
