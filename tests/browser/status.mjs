// Headings, proofs, sign-in and figures are true. test_dashboard_status.py runs one scene at a time, and acts on `tell`.
import assert from "node:assert/strict";
import { browser, eventually, fail, go, heading, leave, look, request, see, settings, submit, tell, visit } from "./harness.mjs";

const { node, token, tokens } = settings;
const open = (address, bearer = token) => visit(`${address}/#token=${bearer}`, { viewport: { width: 1280, height: 720 } });
const links = (page) => page.getByRole("navigation", { name: "Pages" }).getByRole("link").allTextContents();
const verify = (page) => page.getByRole("button", { name: "Verify convergence" }).click();
const proof = (page, text) => see(page.getByRole("region", { name: "Verification" }), text);
const remedy = (page, text) => see(page.locator(".hero"), text);

async function lookAt(page, name) {
  for (const colorScheme of ["dark", "light"]) {
    await page.emulateMedia({ colorScheme });
    await look(page, `status-${name}`, 1280, colorScheme);
  }
}

/** Changes the node's responses, for states that take long to reach. */
const alter = (page, path, change) => page.route(`**${path}`, async (route) => {
  const json = await (await route.fetch()).json();
  change(json);
  await route.fulfill({ json });
});

async function signIn() {
  const page = await open(node, "%zz"), enter = async (text) => {
    await page.getByLabel("Token").fill(text);
    await page.getByRole("button", { name: "Sign in" }).click();
  };
  await see(page, "This token cannot sign in");
  await enter("a.ü€.c");
  await see(page, "special characters");
  await enter(tokens.player);
  await see(page, "It is a player token");
  await page.reload();
  await see(page, "It is a player token");
  await lookAt(page, "sign-in");
  for (const name of ["own", "reader"]) {
    await enter(tokens[name]);
    await eventually(() => links(page), ["Node", "Players", "Aggregates", "Events", "Conflicts", "Subscriptions", "Analytics"]);
    await page.reload();
    await heading(page, "Node");
    await page.getByRole("button", { name: "Sign out" }).click();
    await eventually(() => links(page), ["Node", "Conflicts"]);
  }
  await enter(tokens.agent);
  await see(page, "agent@example.org");
  await go(page, "/state/hero/ada");
  await page.getByRole("button", { name: "Grant" }).waitFor();
  assert.equal(await page.getByRole("button", { name: "Erase" }).count(), 0);
  await page.getByRole("button", { name: "Sign out" }).click();
  await enter(tokens.admin);
  await page.getByRole("button", { name: "Erase" }).waitFor();
  assert.equal((await links(page)).length, 12);
  await leave(page);
}

async function texts() {
  const page = await open(node);
  await go(page, "/players/ada");
  await page.getByRole("button", { name: "Ban …" }).click();
  await page.getByRole("dialog").locator("[type=datetime-local]").evaluate((input) => { input.removeAttribute("min"); input.value = "2020-01-01T00:00"; });
  await submit(page, "Ban");
  await see(page, /the end of the ban must be in the future/i);
  await page.keyboard.press("Escape");
  await go(page, "/events");
  await page.getByLabel("Aggregate type").fill("two words");
  await see(page, /The value of "\w+" must be 1 to 128 letters, digits or characters of/);
  await request("PUT", "/actions/dig", { source: "function run() end" });
  await page.setViewportSize({ width: 390, height: 800 });
  await go(page, "/actions");
  const cells = page.getByRole("region", { name: "Actions", exact: true }).locator("td.figure");
  await eventually(() => cells.evaluateAll((all) => all.map((cell) => getComputedStyle(cell, "::before").content.replace(/[":]/g, "").trim())),
    ["Calls", "Rejections", "Failures", "No home", "Steps per call", "Share of cost"]);
  await look(page, "status-actions", 390);
  await leave(page);
}

async function figures() {
  await tell("write slowly");
  const page = await open(node), sum = (items) => items.reduce((all, one) => all + one.estimatedBytesPerDay, 0);
  await alter(page, "/analytics/requests", (json) => { json.slow = Array.from({ length: 9 }, (_, i) => ({ ...json.slow.find((one) => one.ms > 500), requestId: `r${i}` })); });
  await go(page, "/now");
  for (const text of ["PATCH /state/TYPE/ID", /^1 earlier request$/]) await see(page, text);
  const { intervals } = await request("GET", "/analytics/load"), { slow } = await request("GET", "/analytics/requests");
  const [p99, slowest] = [Math.max(...intervals.map((one) => one.writeP99)), Math.max(...slow.map((one) => one.ms))];
  assert.ok(p99 > 500 && p99 <= slowest + 0.1, `p99 is ${p99} ms, and the slowest request took ${slowest} ms`);

  await tell("later");
  await page.reload();
  const cells = page.getByRole("region", { name: "Storage by table" }).getByRole("row", { name: "write-ahead files" }).getByRole("cell");
  await eventually(() => cells.last().textContent(), "0 B");
  const { types, tables, audit } = await request("GET", "/analytics/storage");
  assert.ok(audit.estimatedBytesAtRetention >= audit.bytes);
  assert.ok(audit.estimatedBytesPerDay < 4e6, `a few audit entries grow by ${audit.estimatedBytesPerDay} bytes a day`);
  assert.ok(sum(types) <= sum(tables.filter((one) => one.kind === "history")), JSON.stringify({ types, tables }));
  await lookAt(page, "node");
  await page.unrouteAll({ behavior: "ignoreErrors" });
  await leave(page);
}

async function deadLetters() {
  const page = await open(node, settings.viewer), letters = page.locator(".failures li");
  await go(page, "/subscriptions/payouts");
  await see(page, "Showing 50 of 130 dead letters.");
  assert.equal(await page.getByRole("button", { name: "Redeliver" }).count(), 0);
  const retry = await fetch(`${node}/subscriptions/payouts/parked/retry`, { method: "POST", headers: { Authorization: `Bearer ${settings.viewer}` } });
  assert.equal(retry.status, 403);
  await page.getByRole("button", { name: "Show more" }).click();
  await eventually(() => letters.count(), 130);
  await letters.filter({ hasText: '{"receipt":"<b>129</b>"}' }).getByRole("link", { name: "bought" }).click();
  await see(page.locator("body[data-page=events]"), "h129");
  await page.goto(`${node}/#token=${token}`);
  await see(page, "tester");
  await go(page, "/subscriptions/payouts");
  await page.getByRole("button", { name: "Redeliver" }).waitFor();
  await lookAt(page, "dead-letters");
  await leave(page);
  const other = await open(settings.other);
  await go(other, "/subscriptions");
  await see(other, "Other regions have payouts (eu-west).");
  await leave(other);
  const limited = await fetch(`${settings.other}/subscriptions`, { headers: { Authorization: `Bearer ${settings.limited}` } });
  assert.deepEqual((await limited.json()).otherRegions, []);
}

async function stoppedRegion() {
  const page = await open(node);
  await heading(page, "3 regions are up to date");
  await verify(page);
  await proof(page, "Converged: all regions have identical state");
  await proof(page, /ended (just now|\d+ s ago)/);
  await lookAt(page, "converged");
  await tell("stop");
  await heading(page, "ap-south is stopped");
  await proof(page, "Outdated: all regions had identical state");
  await remedy(page, /^ap-south was stopped\. Start the region/);
  await lookAt(page, "stopped");
  await go(page, "/sync");
  await proof(page, "Outdated: all regions had identical state");
  await lookAt(page, "sync");
  await go(page, "/");
  await verify(page);
  await proof(page, "Convergence is not confirmed for ap-south");
  await tell("start");
  await heading(page, "3 regions are up to date");
  await proof(page, "Outdated: convergence was not confirmed for ap-south");
  await verify(page);
  await proof(page, "Converged: all regions");
  await page.clock.setFixedTime(Date.now() + 300_000);
  await proof(page, "Outdated: all regions had");
  await proof(page, "ended 5 min ago");
  await tell("kill");
  await heading(page, "ap-south is unreachable");
  await remedy(page, "Start the region");
  await tell("start");
  await leave(page);
}

/** tests/integration/monitoring shows that a node reports these conditions. */
async function otherConditions() {
  const page = await open(node), condition = (code, region) => ({ code, region, since: new Date().toISOString(), detail: `the cause is ${code}`, remedy: `end ${code}` });
  let problems = [], lag = { events: 0, seconds: 0 }, findings = [];
  await alter(page, "/health", (json) => Object.assign(json, { problems, status: problems.length > 0 ? "degraded" : "ok" }));
  await alter(page, "/cluster", (json) => Object.assign(json.peers.find((one) => one.region === "ap-south").lag, lag));
  await alter(page, "/doctor", (json) => {
    for (const one of json.regions) one.status = findings.some(({ regions }) => regions.includes(one.region)) ? "degraded" : "ok";
    json.findings = findings;
  });
  await heading(page, "3 regions are up to date");
  for (const [code, region, title] of [["behind", "us-east", "eu-west is catching up"], ["peer_failed", "us-east", "us-east cannot write"], ["store_away", null, "eu-west cannot write"], ["disk_low", null, "eu-west is degraded"]]) {
    problems = [condition(code, region)];
    await heading(page, title);
    await remedy(page, `End ${code}.`);
  }
  [problems, lag] = [[], { events: 3003, seconds: 35 }];
  await heading(page, "ap-south is catching up");
  await remedy(page, "3,003 events");
  [lag, findings] = [{}, [{ ...condition("disk_low"), regions: ["us-east"], consequence: "/health lists this as a problem" }]];
  await page.reload();
  await heading(page, "us-east is degraded");
  await remedy(page, "End disk_low.");
  await page.unrouteAll({ behavior: "ignoreErrors" });
  await leave(page);
}

async function failedShard() {
  const single = await open(settings.single);
  await heading(single, "2 regions are up to date in shard 0");
  await leave(single);
  const page = await visit(`${node}/?shard=0#token=${token}`, { viewport: { width: 1280, height: 720 } });
  await heading(page, "2 regions are up to date in all 2 shards");
  await verify(page);
  await proof(page, "Converged: all regions have identical state in all 2 shards");
  await tell("kill remote");
  await heading(page, "ap-south is unreachable in shard 1");
  await proof(page, "Outdated");
  await verify(page);
  await remedy(page, "Start the region");
  await proof(page, "Convergence is not confirmed for ap-south in shard 1");
  await lookAt(page, "shard");
  await go(page, "/shards");
  await see(page, "Start the region");
  await lookAt(page, "shards");
  await go(page, "/");
  await tell("kill local");
  await heading(page, "eu-west is unavailable in shard 1");
  await verify(page);
  await see(page, "The verification failed in shard 1");
  await leave(page);
}

const scenes = { staff: [signIn, texts, figures], regions: [deadLetters, stoppedRegion, otherConditions], shards: [failedShard] };
for (const scenario of scenes[settings.scene]) await scenario().catch(fail);
await browser.close();
process.exit(0);
