// The Actions page counts the outcomes of calls, and lists, filters and deletes timers.
import assert from "node:assert/strict";
import { MARKUP, confirm, eventually, leave, look, request, see, settings, visit } from "./harness.mjs";

const { open } = settings;
const send = (method, path, body) => request(method, path, body, open);
const DIG = `function run(ctx, args) -- strict: accept
  if args.tired then ctx.reject("tired") end
  if args.broken then error("${MARKUP}") end
end`;
const SOW = `function run(ctx, args)
  ctx.change("farm", args.id, {{op = "set", path = "/crop", value = "rye"}})
  for i = 1, args.count do ctx.schedule("farm", args.id, "field" .. i, "harvest", {}, ctx.now + args.ms) end
end`;

async function play() {
  await send("PUT", "/schema/farm", { writes: "home" });
  await send("PUT", "/actions/dig", { source: DIG, players: true });
  await send("PUT", "/actions/sow", { source: SOW });
  await send("PUT", "/actions/harvest", { source: "function run() error('no barn') end" });
  for (const args of [{}, {}, { tired: true }, { tired: true }, { broken: true }]) {
    const call = async () => (await fetch(`${open}/actions/dig`, { method: "POST", headers: { "Content-Type": "application/json" }, body: JSON.stringify(args) })).status;
    await eventually(call, args.tired || args.broken ? 422 : 200);
  }
  await send("POST", "/actions/sow", { id: "ada", count: 1, ms: 0 });
  await send("POST", "/actions/sow", { id: "bob", count: 2, ms: 86_400_000 });
}

export async function actions() {
  const page = await visit(`${open}/#/actions`);
  const rows = (name) => page.getByRole("region", { name, exact: true }).locator("tbody tr");
  const dig = () => rows("Actions").first().locator("th, td").allTextContents();
  await see(page, "There are no actions");
  await play();
  await eventually(async () => (await dig()).slice(0, 6), ["dig", "players and servers", "5", "2", "1", "0"]);
  const [steps, , error] = (await dig()).slice(6), { items } = await send("GET", "/actions");
  assert.equal(Number(steps.replace(",", "")), Math.round(items[0].stats.steps / 5));
  assert.ok(error.includes(`line 3: ${MARKUP}`), error);
  await rows("Recent failures").getByText(`line 3: ${MARKUP}`).waitFor();
  await rows("Recent failures").getByText('{"broken":true}').waitFor();
  await rows("Actions").filter({ hasText: "harvest" }).getByRole("button").click();
  await rows("Recent failures").getByText("timer farm/ada/field1").first().waitFor();
  await see(page, "3 pending timers");
  await rows("Timers").getByText("no barn").waitFor();
  await look(page, "actions");
  await page.setViewportSize({ width: 390, height: 800 });
  await page.emulateMedia({ colorScheme: "dark" });
  await look(page, "actions", 390, "dark");

  await send("POST", "/actions/sow", { id: "kim", count: 51, ms: 86_400_000 });
  await page.getByRole("button", { name: "Next page" }).click();
  await eventually(() => rows("Timers").count(), 4);
  await page.getByLabel("Type or aggregate").fill("farm/ada");
  await eventually(() => rows("Timers").count(), 1);
  await page.getByRole("button", { name: "Delete" }).click();
  await confirm(page, "Delete");
  await see(page, "No timers match");
  assert.equal((await send("GET", "/timers")).total, 53);
  await leave(page);
}
