// A suspension has lost four writes. An operator previews, repeats, confirms and dismisses them, at 1280 by 720 pixels.
import assert from "node:assert/strict";
import { MARKUP, confirm, eventually, leave, look, reasonsOf, request, see, settings, submit, tell, visit } from "./harness.mjs";

const { token, shots } = settings;

export async function lost() {
  const there = await tell("suspended"), page = await visit(`${there}/#token=${token}`, { viewport: { width: 1280, height: 720 } });
  const dialog = page.getByRole("dialog"), cards = page.locator("[data-key=lost] article");
  const stateOf = async (id) => (await request("GET", `/state/hero/${id}`, undefined, there)).state;
  await page.getByRole("link", { name: "Conflicts" }).click();
  await see(page, "has not applied 4 acknowledged writes");
  await page.screenshot({ path: `${shots}/lost-list.png` });
  await page.getByLabel("ID", { exact: true }).fill("bob");
  await eventually(() => cards.count(), 1);
  await page.getByRole("button", { name: "Repeat these …" }).click();
  await see(dialog, "Repeat 1 lost write?");
  await dialog.getByRole("button", { name: "Cancel" }).click();
  await page.getByLabel("ID", { exact: true }).fill("");

  await page.getByRole("button", { name: "Repeat all …" }).click();
  for (const text of ["Repeat 2 to 4 of 4 lost writes?", "storedIn", "To repeat (2)", "Decided after an earlier write (2)"]) await see(dialog, text);
  await page.screenshot({ path: `${shots}/lost-preview.png` });
  await look(page, "lost");
  assert.deepEqual(await stateOf("ada"), { gold: 10, title: "Duke" });
  await confirm(page, "Repeat");
  await see(page, "Result: 1 unconfirmed, 1 rejected and 2 repeated.");
  await see(page, MARKUP);
  await eventually(() => cards.count(), 2);
  assert.deepEqual([await stateOf("ada"), await stateOf("bob")], [{ gold: 15, title: "Duke" }, { gold: 107 }]);
  await page.screenshot({ path: `${shots}/lost-result.png` });

  // Ada can afford the purchase only after the dialog has displayed its rejection.
  const pay = (by) => request("PATCH", "/state/hero/ada", { ops: [{ op: "increment", path: "/gold", by }] }, there);
  await cards.filter({ hasText: "is rejected" }).getByRole("button", { name: "Repeat …" }).click();
  await see(dialog, "Rejected (1)");
  await pay(100);
  await confirm(page, "Repeat");
  assert.equal((await stateOf("ada")).gold, 115);

  const promotion = cards.filter({ hasText: "promoted" }).getByRole("button", { name: "Repeat …" });
  await promotion.click();
  await see(dialog, "hero/ada/title");
  await request("PUT", "/schema/hero", { writes: "home", fields: { "/title": { type: "register", maxLength: 4 } } }, there);
  await submit(page, "Confirm and repeat");
  for (const text of ["the facts have changed", "Rejected (1)"]) await see(dialog, text);
  await page.screenshot({ path: `${shots}/lost-outdated.png` });
  await dialog.getByRole("button", { name: "Cancel" }).click();
  await request("PUT", "/schema/hero", { writes: "home" }, there);
  await pay(-100);

  await promotion.click();
  await see(dialog, "hero/ada/title");
  await confirm(page, "Confirm and repeat", "Ada has asked for it");
  await eventually(() => cards.count(), 1);
  await cards.getByRole("button", { name: "Dismiss …" }).click();
  await confirm(page, "Dismiss");
  await see(page, "No lost writes remain.");
  assert.deepEqual(await stateOf("ada"), { gold: 15, title: "Knight" });
  await eventually(async () => (await reasonsOf("/forks/refused/repeat", "admin", there)).at(-1), "Ada has asked for it");
  assert.equal(await page.locator("img[src=x]").count(), 0);
  await leave(page);
  await tell("over");
}
