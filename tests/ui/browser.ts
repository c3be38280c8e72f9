// Drives the console in Chromium. A test fails on any violation of the content security policy, any
// error in the browser's console, and any request to another origin.
import assert from "node:assert/strict";
import { existsSync, mkdirSync, readFileSync } from "node:fs";
import { delimiter, join } from "node:path";
import { after, test } from "node:test";
import axe from "axe-core";
import { type Browser, type BrowserContextOptions, chromium, type Locator, type Page } from "playwright-core";
import type { Shop } from "./world.ts";

const TIMEOUT_MS = 60_000;
/** If set, the directory for a picture of every page that the tests audit, and of every failure. */
const SCREENSHOTS = process.env.SCREENSHOTS;

function findChromium(): string {
  const candidates = (process.env.PATH ?? "").split(delimiter).map((directory) => join(directory, "chromium"));
  const found = process.env.CHROMIUM ?? candidates.find((path) => existsSync(path));
  if (!found) throw new Error("chromium is not on PATH; run ./dev install chromium, or set CHROMIUM");
  return found;
}

let browser: Promise<Browser> | undefined;
after(async () => (await browser)?.close());

export class Console {
  readonly page: Page;
  readonly origin: string;
  problems: string[] = [];
  private readonly expected = new Set<string>();
  private readonly origins = new Set<string>();

  constructor(page: Page, origin: string) {
    this.page = page;
    this.origin = origin;
    this.allowOrigin(origin);
    page.on("pageerror", (error) => this.problems.push(`exception: ${error.stack}`));
    page.on("dialog", (dialog) => this.problems.push(`dialog: ${dialog.message()}`));
    page.on("request", (request) => {
      if (!this.origins.has(new URL(request.url()).origin)) this.problems.push(`outside request: ${request.url()}`);
    });
    page.on("console", (message) => {
      const failure = /^Failed to load resource: .*?(?:status of (\d+)|(net)::)/.exec(message.text());
      if (message.type() !== "error" || (failure && this.expected.has(failure[1] ?? failure[2]))) return;
      this.problems.push(`console: ${message.text()} (${message.location().url})`);
    });
  }

  allowOrigin(origin: string) {
    this.origins.add(origin);
  }

  /** Chromium logs every response with an error status. `net` stands for no response. */
  expectFailures(...statuses: (number | "net")[]) {
    for (const status of statuses) this.expected.add(String(status));
  }

  open = (path: string) => this.page.goto(`${this.origin}/ui${path}`);
  region = (name: string | RegExp) => this.page.getByRole("region", { name, exact: true });
  button = (name: string | RegExp, within: Page | Locator = this.page) =>
    within.getByRole("button", { name, exact: true });
  link = (name: string | RegExp, within: Page | Locator = this.page) => within.getByRole("link", { name, exact: true });
  field = (name: string, within: Page | Locator = this.page) => within.getByLabel(name, { exact: true });
  rows = (table: string) => this.page.getByRole("table", { name: table, exact: true }).locator("tbody tr");

  get dialog() {
    return this.page.getByRole("dialog");
  }
  get heading() {
    return this.page.getByRole("heading", { level: 1 });
  }
  get main() {
    return this.page.getByRole("main");
  }

  /** Waits until the element contains each of the texts. */
  async sees(where: Locator, ...texts: (string | RegExp)[]) {
    for (const text of texts) await where.filter({ hasText: text }).first().waitFor();
  }

  async counts(items: Locator, count: number) {
    if (count > 0) await items.nth(count - 1).waitFor();
    await items.nth(count).waitFor({ state: "detached" });
  }

  async enter(field: string, text: string) {
    await this.field(field).fill(text);
    await this.field(field).press("Enter");
  }

  /** Presses a button of the open dialog, and waits until the dialog has closed. */
  async confirm(name: string | RegExp) {
    await this.button(name, this.dialog).click();
    await this.dialog.waitFor({ state: "detached" });
  }

  async act(name: string) {
    await this.button(name).click();
    await this.confirm(name);
  }

  async download(button: Locator): Promise<Buffer> {
    const [file] = await Promise.all([this.page.waitForEvent("download"), button.click()]);
    return readFileSync(await file.path());
  }

  async screenshot(name: string) {
    if (!SCREENSHOTS) return;
    mkdirSync(SCREENSHOTS, { recursive: true });
    const path = join(SCREENSHOTS, `${name.toLowerCase().replaceAll(/\W+/g, "-")}.png`);
    await this.page.screenshot({ path, fullPage: (await this.dialog.count()) === 0 });
  }

  /** Checks the loaded page against WCAG 2.1 AA, and that it fits the window's width. */
  async audit(name: string) {
    await this.counts(this.page.getByRole("status", { name: "Loading" }), 0);
    await this.screenshot(name);
    const overflow = await this.page.evaluate(() => document.documentElement.scrollWidth - innerWidth);
    assert.ok(overflow <= 0, `${name} is ${overflow} px wider than the window`);
    await this.page.evaluate(axe.source);
    const { violations } = (await this.page.evaluate(
      `axe.run({ preload: false, resultTypes: ["violations"], runOnly: ["wcag2a", "wcag2aa", "wcag21a", "wcag21aa"] })`,
    )) as axe.AxeResults;
    for (const { id, nodes } of violations)
      this.problems.push(`${name} violates ${id}: ${nodes[0].html} ${nodes[0].failureSummary}`);
  }
}

/** Defines a test with a browser profile of its own. */
export function consoleTest(
  name: string,
  shop: Shop,
  body: (ui: Console) => Promise<void>,
  options: BrowserContextOptions = {},
) {
  test(name, async () => {
    browser ??= chromium.launch({
      executablePath: findChromium(),
      args: [
        "--disable-gpu",
        "--disable-quic",
        "--no-first-run",
        "--disable-background-networking",
        "--disable-component-update",
        "--disable-sync",
        "--no-proxy-server",
        "--host-resolver-rules=MAP *.example.com 127.0.0.1",
      ],
    });
    const context = await (
      await browser
    ).newContext({ viewport: { width: 1440, height: 900 }, reducedMotion: "reduce", ...options });
    context.setDefaultTimeout(TIMEOUT_MS);
    await context.addInitScript(() =>
      addEventListener("securitypolicyviolation", (event) =>
        console.error(`policy violation: ${event.violatedDirective}`),
      ),
    );
    const ui = new Console(await context.newPage(), shop.adminUrl);
    try {
      await body(ui);
    } catch (error) {
      await ui.screenshot(`failed ${name}`);
      throw new Error(
        [error, ...ui.problems, `page: ${(await ui.page.locator("body").innerText()).slice(0, 2000)}`].join("\n"),
        { cause: error },
      );
    } finally {
      await context.close();
    }
    assert.deepEqual(ui.problems, []);
  });
}
