// The browser's part of screenshot.py.   usage: node screenshot.mjs ADDRESS OUT.png
import { chromium } from "playwright-core";

const [address, path] = process.argv.slice(2);
const browser = await chromium.launch({ executablePath: "/usr/bin/chromium", args: ["--no-sandbox", "--disable-lcd-text"] });
const page = await browser.newPage({ viewport: { width: 1280, height: 720 }, colorScheme: "light", reducedMotion: "reduce" });
page.setDefaultTimeout(120_000);
await page.goto(address);
await page.locator(".chart .span").getByText(/^[3-9]\d s ago$/).waitFor();
await page.getByRole("heading", { name: "3 regions are up to date" }).waitFor();
await page.screenshot({ path });
await browser.close();
