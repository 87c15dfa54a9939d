// What all browser scenarios share. test_dashboard.py passes the settings as JSON, and acts on the words that `tell`
// writes: "cut" disconnects ap-south, "heal" reconnects it, "forked" and "ahead" start a faulty cluster, "over" stops it.
// "standby" starts a region with a standby, "hand over" stops its active process, and "no standby" stops the region.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { createInterface } from "node:readline";
import { setTimeout as sleep } from "node:timers/promises";
import { chromium } from "playwright-core";

export const settings = JSON.parse(process.argv[2]);
const { node, token, shots } = settings;
export const axe = readFileSync(new URL("node_modules/axe-core/axe.min.js", import.meta.url), "utf8");
const answers = createInterface({ input: process.stdin })[Symbol.asyncIterator]();
export const MARKUP = "<img src=x onerror=alert(1)>";

export async function tell(word) {
  console.log(word);
  return (await answers.next()).value;
}

export async function request(method, path, body, to = node) {
  const answer = await fetch(to + path, { method, headers: { Authorization: `Bearer ${token}`, "Content-Type": "application/json" }, body: typeof body === "object" ? JSON.stringify(body) : body });
  assert.ok(answer.ok, `${method} ${path}: ${answer.status}`);
  return answer.status === 204 ? null : answer.json();
}

export const browser = await chromium.launch({ executablePath: "/usr/bin/chromium", args: ["--no-sandbox"] });

/** A renderer that stalls also stalls the waits for it, so the test ends when no page has asked for anything for this long. */
const stalled = setTimeout(() => { console.error("the browser has stalled"); process.exit(1); }, 240_000);

/** A page that fails the test when it logs an error or asks anybody but its node. */
export async function visit(address, options = {}) {
  const context = await browser.newContext({ viewport: { width: 1280, height: 900 }, colorScheme: "light", ...options });
  const page = await context.newPage();
  const host = new URL(address).hostname;
  page.setDefaultTimeout(60000);
  page.faults = [];
  page.on("pageerror", (error) => page.faults.push(String(error)));
  page.on("console", (message) => { if (message.type() === "error" && !/Failed to load resource/.test(message.text())) page.faults.push(message.text()); });
  page.on("request", (one) => {
    stalled.refresh();
    const url = new URL(one.url());
    if (url.hostname !== host) page.faults.push(`asks ${url}`);
    if (one.url().includes(token)) page.faults.push("the token is in a request line");
  });
  await page.goto(address);
  return page;
}

export async function leave(page) {
  assert.deepEqual(page.faults, []);
  await page.context().close();
}

export const see = (page, text) => page.getByText(text).first().waitFor();
export const heading = (page, name) => page.getByRole("heading", { level: 1, name }).waitFor();

/** Polls until `read` returns the expected value. */
export async function eventually(read, expected) {
  for (const end = Date.now() + 60_000; ; await sleep(100)) {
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

export async function confirm(page, button, reason) {
  await submit(page, button, reason);
  await page.getByRole("dialog").waitFor({ state: "detached" });
}

/** The reasons of the audit entries for a path, oldest first. */
export async function reasonsOf(path, kind) {
  const { entries } = await request("GET", `/audit?kind=${kind}&target=${encodeURIComponent(path)}`);
  return entries.flatMap((one) => one.reason ?? []).reverse();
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
