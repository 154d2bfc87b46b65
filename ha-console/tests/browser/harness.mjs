// Starts Chromium and the scene server. `xtask/src/console.rs` sets the environment variables.

/** @import { Locator, Page } from "playwright-core" */

import assert from "node:assert/strict";
import { execFile, spawn } from "node:child_process";
import { createHash } from "node:crypto";
import { once } from "node:events";
import { readFile, writeFile } from "node:fs/promises";
import { createRequire } from "node:module";
import { createServer } from "node:net";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { setTimeout as sleep } from "node:timers/promises";

/** The timeout for steps that take a second on an idle machine. */
export const PATIENCE = 30_000 * Number(process.env.HA_TEST_PATIENCE ?? 2);

/** @param {string} name */
function variable(name) {
  const value = process.env[name];
  assert.ok(value, `${name} is not set; run this with \`cargo xtask ci console\``);
  return value;
}

/** Whether the slow tests run too, as in `cargo xtask ci --full`. */
export const IS_FULL = Boolean(process.env.HA_TEST_ALL);
/** The options of a test that only the full tier runs. */
export const SLOW = { skip: !IS_FULL && "needs HA_TEST_ALL" };

/**
 * The options of a test that a merge samples. With `HA_TEST_SAMPLE=1/5@TEXT` only a fifth of such
 * tests run, which the text chooses.
 * @param {string} name
 */
export function sampled(name) {
  const [share, text] = (process.env.HA_TEST_SAMPLE ?? "1/1@").split("@");
  const draw = createHash("sha256").update(`${text} ${name}`).digest().readUInt32BE();
  const isChosen = IS_FULL || draw % Number(share.replace("1/", "")) === 0;
  return { skip: !isChosen && "not in this sample" };
}

/**
 * Starts a program of the workspace.
 * @param {string} name
 * @param {string[]} args
 */
export function launch(name, ...args) {
  const child = spawn(join(variable("HA_TEST_PROGRAMS"), name), args, { stdio: ["pipe", "pipe", "inherit"] });
  const exited = once(child, "exit");
  /** @type {string[]} */
  const lines = [];
  createInterface(child.stdout).on("line", (line) => lines.push(line));
  return { child, lines, exited };
}

/**
 * Runs `hactl` to its end.
 * @param {string[]} args
 * @returns {Promise<{code: number | null, stdout: string, stderr: string}>}
 */
export function hactlRun(args, input = "") {
  return new Promise((resolve) => {
    const child = execFile(join(variable("HA_TEST_PROGRAMS"), "hactl"), args, (_, stdout, stderr) =>
      resolve({ code: child.exitCode, stdout, stderr }),
    );
    // A command that fails does not read all of its input.
    child.stdin?.on("error", () => {}).end(input);
  });
}

/**
 * Starts a program of the workspace, and waits for its first line.
 * @param {string} name
 * @param {string[]} args
 */
export async function start(name, ...args) {
  const { child, lines, exited } = launch(name, ...args);
  await until(`the first line of ${name}`, () => lines.length > 0 || child.exitCode !== null);
  assert.ok(lines.length > 0, `${name} has ended with ${child.exitCode}`);
  return { child, lines, exited };
}

export async function freePort() {
  const server = createServer().listen(0, "127.0.0.1");
  await once(server, "listening");
  const { port } = /** @type {import("node:net").AddressInfo} */ (server.address());
  await once(server.close(), "close");
  return port;
}

/**
 * Starts nginx with one server, and waits until it answers.
 * @param {string} folder
 * @param {number} port
 * @param {string} locations
 */
export async function startNginx(folder, port, locations) {
  const paths = ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"].map(
    (it) => `${it}_temp_path ${folder}/${it};`,
  );
  const [settings, server] = [
    join(folder, "nginx.conf"),
    `server { listen 127.0.0.1:${port}; ${locations} }`,
  ];
  const http = `http { access_log off; ${paths.join(" ")} ${server} }`;
  await writeFile(settings, `daemon off; master_process off; pid ${folder}/pid; events {} ${http}`);
  const nginx = spawn(variable("HA_TEST_NGINX"), ["-e", "stderr", "-c", settings], { stdio: "inherit" });
  await until("nginx", () => fetch(`http://127.0.0.1:${port}/`).catch(() => false));
  return nginx;
}

/**
 * @param {string} what
 * @param {() => unknown} holds
 */
export async function until(what, holds, patience = PATIENCE) {
  const deadline = performance.now() + patience;
  while (!(await holds())) {
    assert.ok(performance.now() < deadline, `waited in vain for ${what}`);
    await sleep(25);
  }
}

/**
 * Waits until an element shows the given text.
 * @param {Locator} within
 * @param {string | RegExp} text
 */
export async function shows(within, text) {
  try {
    await within.filter({ hasText: text }).first().waitFor();
  } catch (cause) {
    throw new Error(`expected ${text} in: ${await within.allInnerTexts()}`, { cause });
  }
}

/**
 * @param {string} url
 * @param {object} body
 * @returns {Promise<any>}
 */
async function post(url, body) {
  const headers = { "content-type": "application/json" };
  const response = await fetch(url, { method: "POST", headers, body: JSON.stringify(body) });
  const text = await response.text();
  assert.ok(response.ok, `${JSON.stringify(body).slice(0, 200)}: ${text}`);
  return JSON.parse(text);
}

/** A test platform run by `scenes/`, which defines the steps and tasks. */
export class Scene {
  /**
   * @param {string} control
   * @param {{url: string, store: string | null}} started
   */
  constructor(control, { url, store }) {
    this.control = control;
    this.url = url;
    this.store = store;
  }

  /** @type {(step: string, fields?: object) => Promise<any>} */
  play = (step, fields) => post(this.control, { do: step, ...fields });

  /** @type {(node: string, task: string, name: string, fields?: object) => Promise<unknown>} */
  begin = (node, task, name, fields) => this.play("begin", { node, name, task: { is: task, ...fields } });

  end = () => fetch(this.control, { method: "DELETE" });

  /** The flags with which `hactl` reaches this platform. */
  get flags() {
    return ["--url", String(this.store), "--namespace", "shop"];
  }
}

/**
 * The field `items` of the step `add`.
 * @type {(payloads: Record<string, unknown>, seconds?: number) => object}
 */
export const items = (payloads, seconds = 0) =>
  Object.fromEntries(Object.entries(payloads).map(([id, payload]) => [id, [payload, seconds, {}]]));

/** Sets up a platform with objects of every kind. @param {Scene} scene */
export async function shop(scene) {
  for (const box of ["box-1", "box-2", "box-3"]) {
    await scene.begin(`${box}/api`, "lead", "scheduler");
    await scene.begin(`${box}/api`, "lock", "deploy", { note: "release 17" });
    await scene.begin(`${box}/api`, "member", "api", { labels: { version: "17" } });
    await scene.begin(`${box}/api`, "slot", "licences", { of: 4 });
    await scene.begin(`${box}/api`, "publish", "services", { entries: { [`api/${box}`]: "10.0.0.1:80" } });
    await scene.begin(`${box}/api`, "use", "geocoder", { times: 2 });
    await scene.begin(`${box}/worker`, "own", "sensors", { of: 64 });
    await scene.begin(`${box}/worker`, "permit", "backups", { of: 2 });
    await scene.begin(`${box}/worker`, "work", "mails", { millis: 20 });
    await scene.begin(`${box}/worker`, "job", "invoices", { seconds: 2 });
  }
}

/** Starts both programs. `close` ends them. */
export async function openStage() {
  /** @type {typeof import("playwright-core")} */
  const { chromium } = createRequire(join(variable("HA_TEST_NPM"), "index.js"))("playwright-core");
  // Disable name resolution, so that Chromium can reach only loopback.
  const args = [
    "--disable-gpu",
    "--disable-quic",
    "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1",
  ];
  const browser = await chromium.launch({ executablePath: variable("HA_TEST_CHROMIUM"), args });
  const scenes = await start("examples/console_scenes");
  const [address] = scenes.lines;
  return {
    browser,
    /** @param {object} [setup] */
    async scene(setup = {}) {
      const started = await post(address, setup);
      return new Scene(`${address}/${started.number}`, started);
    },
    /**
     * Opens a page. `faults` collects its errors and cross-origin requests.
     * @param {string} url
     * @param {import("playwright-core").BrowserContextOptions} [options]
     */
    async open(url, options) {
      const page = await browser.newPage({ viewport: { width: 1280, height: 800 }, ...options });
      page.setDefaultTimeout(PATIENCE);
      /** @type {string[]} */
      const faults = [];
      page.on("pageerror", (error) => faults.push(String(error.stack)));
      page.on("dialog", (dialog) => faults.push(`a script has opened a dialog: ${dialog.message()}`));
      page.on("console", (line) => {
        if (line.type() === "error" && !line.text().startsWith("Failed to load")) faults.push(line.text());
      });
      page.on("request", (request) => {
        if (new URL(request.url()).origin !== new URL(url).origin) faults.push(`asked for ${request.url()}`);
      });
      if (process.env.HA_TEST_PAGE_FROM_DISK) await loadFromDisk(page);
      await page.goto(url);
      return { page, faults };
    },
    /**
     * Starts `hactl console`, and opens its link. Both end with the test, which fails on a script error.
     * @param {import("node:test").TestContext} t
     * @param {string[]} flags
     */
    async console(t, flags) {
      const hactl = await start("hactl", ...flags, "console", "--listen", "0", "--allow-changes");
      t.after(() => hactl.child.kill());
      const { page, faults } = await this.open(hactl.lines[0]);
      t.after(async () => {
        await page.context().close();
        assert.deepEqual(faults, []);
      });
      return page;
    },
    async close() {
      scenes.child.stdin.end();
      await Promise.all([browser.close(), scenes.exited]);
    },
  };
}

/** Loads scripts and styles from disk, so edits need no rebuild. @param {Page} page */
async function loadFromDisk(page) {
  await page.route(/\.mjs$|\?style$/, async (route) => {
    const file = /(views\/)?[\w-]+\.mjs$/.exec(route.request().url())?.[0] ?? "style.css";
    const body = await readFile(new URL(`../../page/${file}`, import.meta.url));
    await route.fulfill({ body, contentType: file.endsWith(".css") ? "text/css" : "text/javascript" });
  });
}

/**
 * Saves a screenshot for manual review.
 * @param {Page} page
 * @param {string} name
 */
export async function picture(page, name) {
  await page.screenshot({ path: join(variable("HA_TEST_PICTURES"), `${name}.png`), fullPage: true });
}

/** @type {(page: Page, name: string) => Locator} */
export const region = (page, name) => page.getByRole("region", { name, exact: true });

/** Finds a row by its link. @type {(within: Page | Locator, name: string) => Locator} */
export function row(within, name) {
  const page = "goto" in within ? within : within.page();
  return within.getByRole("row").filter({ has: page.getByRole("link", { name, exact: true }) });
}

/**
 * Clicks an entry of the navigation, and then the links with these names.
 * @param {Page} page
 * @param {string} view
 * @param {string[]} names
 */
export async function visit(page, view, ...names) {
  await page.getByRole("navigation", { name: "Views" }).getByRole("link", { name: view }).click();
  for (const name of names)
    await page.getByRole("main").getByRole("link", { name, exact: true }).first().click();
}

/**
 * Clicks the button of an action, confirms it, and dismisses the result.
 * @param {Page} page
 * @param {string} title
 * @param {RegExp} promise The text expected in the confirmation dialog.
 * @param {RegExp} answer
 */
export async function act(page, title, promise, answer) {
  const dialog = page.getByRole("dialog");
  await page.getByRole("button", { name: title, exact: true }).click();
  await shows(dialog, promise);
  await dialog.getByRole("button").last().click();
  await shows(dialog.getByRole("status"), answer);
  await dialog.getByRole("button", { name: "Close" }).click();
}
