// Benchmarks the page with 200 nodes, 10,000 locks and 10,000 partitions.
//
// The arguments are stores: memory (the default), local, etcd, mysql, postgres, redis, zk. The output is
// read by `cargo xtask bench`. Each change is timed from before it is requested from the scene.

/** @import { Browser, Page } from "playwright-core" */
/** @import { Scene } from "./harness.mjs" */

import { readFile } from "node:fs/promises";
import { setTimeout as sleep } from "node:timers/promises";

import { PATIENCE, openStage, picture, until } from "./harness.mjs";

const NODES = Array.from({ length: 200 }, (_, at) => `box-${at}/worker`);
const LOCKS_OF_EACH = 50;
const PARTITIONS = 10_000;
const ROUNDS = 3;

/** @param {Scene} scene */
async function populate(scene) {
  for (const [at, node] of NODES.entries()) {
    const names = Array.from({ length: LOCKS_OF_EACH }, (_, own) => `tenant-${at * LOCKS_OF_EACH + own}`);
    await scene.play("hold", { node, names });
    await scene.begin(node, "lead", `shard-${at % 20}`);
  }
  for (const node of NODES) await scene.begin(node, "own", "sensors", { of: PARTITIONS });
}

/**
 * Waits inside the page. Playwright's selectors would block it longer than its own scripts do.
 * @param {Page} page
 * @param {string} selector
 * @param {RegExp} pattern
 */
function appears(page, selector, pattern, patience = PATIENCE) {
  const text = () => page.evaluate((it) => document.querySelector(it)?.textContent ?? "", selector);
  return until(`${pattern} in ${selector}`, async () => pattern.test(await text()), patience);
}

/** @type {(page: Page, path: string) => Promise<unknown>} */
const goTo = (page, path) => page.evaluate((it) => (location.hash = `#/${it}`), path);

/**
 * The changes of one round, each with its view, its action and the expected text.
 * @param {Scene} scene
 * @param {number} round
 * @returns {[what: string, path: string, change: () => Promise<unknown>, shown: RegExp][]}
 */
function changes(scene, round) {
  const [lock, other, leaving] = [`tenant-${round}`, NODES[100 + round], NODES[199 - round]];
  const changeHands = async () => {
    await scene.play("stop", { node: NODES[0], name: lock });
    await scene.play("hold", { node: other, names: [lock] });
  };
  // The overview and the timeline show no lock, so only a watch can detect these changes.
  const [unseen, holder, waiter] = [`tenant-${120 * LOCKS_OF_EACH + round}`, NODES[120], NODES[50]];
  const stepDown = () => scene.play("stop", { node: NODES[round], name: `shard-${round}` });
  return [
    ["a lock changes hands", "locks", changeHands, new RegExp(`${lock}${other}`)],
    ["a lock on no screen gets a waiter", "", () => scene.begin(waiter, "lock", unseen), /1 waiting/],
    [
      "a lock on no screen changes hands",
      "timeline",
      () => scene.play("stop", { node: holder, name: unseen }),
      new RegExp(`${waiter} got the lock ${unseen}`),
    ],
    [
      "a new lock",
      "",
      () => scene.play("hold", { node: other, names: [`new-${round}`] }),
      new RegExp(`Locks${(10_001 - round * 49).toLocaleString("en")}`),
    ],
    ["a leader steps down", "elections", stepDown, new RegExp(`${NODES[round]} stepped down`)],
    [
      "a node joins",
      "timeline",
      () => scene.play("hold", { node: `new-${round}`, names: [] }),
      new RegExp(`new-${round} connected`),
    ],
    [
      "partitions move",
      "partitions/sensors",
      () => scene.play("leave", { node: leaving }),
      new RegExp(`from ${leaving}`),
    ],
  ];
}

/** The peak resident memory of the tab, in MiB. @param {Browser} browser */
async function peakMemory(browser) {
  const { processInfo } = await (await browser.newBrowserCDPSession()).send("SystemInfo.getProcessInfo");
  const tabs = processInfo.filter(({ type }) => type === "renderer");
  const states = await Promise.all(tabs.map(({ id }) => readFile(`/proc/${id}/status`, "utf8")));
  return Math.max(...states.map((state) => Number(/VmHWM:\s*(\d+)/.exec(state)?.[1]))) / 1_024;
}

/** Tracks the longest task. The browser reports only those over 50 ms. @param {Page} page */
async function watchTasks(page) {
  const longest = await page.evaluateHandle(() => {
    const seen = { millis: 0, view: "" };
    const observer = new PerformanceObserver((tasks) => {
      for (const { duration } of tasks.getEntries()) {
        if (duration > seen.millis) Object.assign(seen, { millis: duration, view: location.hash });
      }
    });
    observer.observe({ type: "longtask", buffered: true });
    return seen;
  });
  return () => longest.jsonValue();
}

/** Opens every large view and types into the search. @param {Page} page */
async function browse(page) {
  for (const path of [
    "nodes",
    "nodes/box-7",
    "locks?q=tenant-99",
    "locks?page=100",
    "partitions",
    "timeline",
    "",
  ]) {
    await goTo(page, path);
    await sleep(1_000);
  }
  await page.keyboard.press("/");
  await page.keyboard.type("tenant-4711", { delay: 50 });
  await page.keyboard.press("Enter");
  await appears(page, "h1", /tenant-4711/);
}

/** @param {string} store */
async function measure(store) {
  const stage = await openStage();
  try {
    const scene = await stage.scene({ store });
    await populate(scene);
    const began = performance.now();
    const { page, faults } = await stage.open(`${scene.url}#/partitions/sensors`);
    const longestTask = await watchTasks(page);
    await appears(page, ".pulse", /Live/, 5 * PATIENCE);
    console.log(
      `${store}: the first browser has everything after ${Math.round(performance.now() - began)} ms`,
    );
    await appears(page, "main", /sensorsassigned.*Members200.*ready50/, 5 * PATIENCE);
    /** @type {Map<string, number[]>} */
    const times = new Map();
    for (let round = 0; round < ROUNDS; round += 1) {
      for (const [what, path, change, shown] of changes(scene, round)) {
        await goTo(page, path);
        await sleep(600 + 170 * round);
        const asked = performance.now();
        await Promise.all([change(), appears(page, "main", shown)]);
        times.set(what, [...(times.get(what) ?? []), Math.round(performance.now() - asked)]);
      }
    }
    await browse(page);
    const [task, memory] = [await longestTask(), await peakMemory(stage.browser)];
    if (faults.length > 0) throw new Error(faults.join("\n"));
    for (const [what, millis] of times) console.log(`${store}: ${what}: ${millis.join(", ")} ms`);
    console.log(
      `figure console_${store}_change ${Math.max(...[...times.values()].flat())} ms target <= 2000`,
    );
    if (task.view) console.log(`${store}: the longest task was in ${task.view}`);
    console.log(`figure console_${store}_blocked ${Math.max(50, Math.round(task.millis))} ms target <= 100`);
    console.log(`figure console_${store}_memory ${Math.round(memory)} MiB target < 300`);
    await goTo(page, "partitions/sensors");
    await picture(page, "large");
  } finally {
    await stage.close();
  }
}

for (const store of process.argv.length > 2 ? process.argv.slice(2) : ["memory"]) await measure(store);
