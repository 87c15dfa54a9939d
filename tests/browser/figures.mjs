// The browser's part of tests/bench/dashboard_figures.py.
import { readFileSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { chromium } from "playwright-core";

const { node, token, pid, rows, seconds } = JSON.parse(process.argv[2]);
const browser = await chromium.launch({ executablePath: "/usr/bin/chromium", args: ["--no-sandbox", "--enable-precise-memory-info", "--js-flags=--expose-gc"] });
const part = (values, share) => Math.round(values.toSorted((a, b) => a - b)[Math.floor(values.length * share)]);
const kilobytes = (page) => page.evaluate(() => Math.round(performance.getEntries().reduce((sum, one) => sum + (one.transferSize ?? 0), 0) / 1000));

/** With an empty cache. */
async function visit() {
  const page = await browser.newPage({ viewport: { width: 1280, height: 900 } });
  await page.goto(`${node}/#token=${token}`);
  await page.getByRole("heading", { name: /up to date|One region/ }).waitFor();
  return page;
}

async function firstSight() {
  const paints = [], maps = [];
  let size;
  for (let i = 0; i < 7; i++) {
    const page = await visit();
    maps.push(await page.evaluate(() => performance.now()));
    paints.push(await (await page.waitForFunction(() => performance.getEntriesByName("first-contentful-paint")[0]?.startTime)).jsonValue());
    size = await kilobytes(page);
    await page.close();
  }
  console.log(`first paint ${part(paints, 0.5)} ms (slowest of 7: ${part(paints, 0.99)}), the map ${part(maps, 0.5)} ms, ${size} KB`);
}

/** A tick is a hundredth of a second. */
async function load(name) {
  const ticks = () => readFileSync(`/proc/${pid}/stat`, "ascii").split(") ")[1].split(" ").slice(11, 13).reduce((sum, one) => sum + Number(one), 0);
  await sleep(4000);
  const before = ticks();
  await sleep(seconds * 1000);
  console.log(`${name}: the node takes ${((ticks() - before) / seconds).toFixed(2)} % of a core`);
}

async function board(page) {
  await page.evaluate(() => performance.clearResourceTimings());
  const begun = performance.now();
  await page.goto(`${node}/#/state/season/winter`);
  const text = await page.getByText(/^1 to 15 of/).textContent(), ms = Math.round(performance.now() - begun);
  await page.getByText("live", { exact: true }).waitFor();
  console.log(`a leaderboard, ${text}: ${ms} ms, ${await kilobytes(page)} KB`);
}

async function scroll(page) {
  await page.goto(`${node}/#/state/item`);
  await page.locator(".whereabouts").waitFor();
  for (const until of [rows / 10, rows]) {
    const { times, where, heap, held } = await page.evaluate(async (until) => {
      const last = () => Number(document.querySelector("tbody").lastChild.dataset.key.slice(1)), times = [];
      while (last() < until) {
        const before = last(), begun = performance.now();
        scrollTo(0, 1e9);
        while (last() === before) await new Promise(requestAnimationFrame);
        times.push(performance.now() - begun);
      }
      globalThis.gc();
      return { times, where: document.querySelector(".whereabouts").textContent, heap: performance.memory.usedJSHeapSize, held: document.querySelectorAll("tbody tr").length };
    }, until);
    console.log(`at ${where}: the next 100 rows in ${part(times, 0.5)} ms (p99 ${part(times, 0.99)}), ${held} rows held, heap ${(heap / 1e6).toFixed(1)} MB`);
  }
}

await firstSight();
await load("no page");
const page = await visit();
await board(page);
for (const path of ["", "now", "state/item", "state/season/winter", "events", "troubles", "sync", "analytics"]) {
  await page.goto(`${node}/#/${path}`);
  await load(`#/${path}`);
}
await scroll(page);
await browser.close();
