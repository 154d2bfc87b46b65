// Compares the overview with `hactl status --check`.

/** @import { Page } from "playwright-core" */
/** @import { Problem } from "../../page/types.mjs" */

import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";

import { PATIENCE, hactlRun, visit } from "./harness.mjs";

/** Removes what differs between two reads: ages, and the memory that a server uses. @param {string} line */
const steady = (line) => line.replace(/ \(for [^)]*\)(?= \S+$)/, "").replace(/uses \d+ of/, "uses N of");

/**
 * Reads the title of the overview, and all pages of its problems, without a frame in between.
 * @param {Page} page
 */
function shown(page) {
  return page.evaluate(() => {
    const lines = [];
    for (const [label, parameter] of [
      ["Problems", "problems"],
      ["Needs no attention", "needs"],
    ]) {
      const all = (/** @type {string} */ selector) => [
        ...document.querySelectorAll(`.verdict [aria-label="${label}"] ${selector}`),
      ];
      for (let number = 1; number === 1 || all(".pager a:last-child[href]").length > 0; number += 1) {
        history.replaceState(null, "", `#/?${parameter}=${number}`);
        dispatchEvent(new Event("hashchange"));
        lines.push(
          ...all("li").map((it) => `${it.querySelector(".dot")?.getAttribute("title")} ${it.textContent}`),
        );
      }
    }
    return { title: document.querySelector("h1")?.textContent ?? "", lines };
  });
}

/** What the overview should show. @param {string[]} flags */
async function checked(flags) {
  const { code, stdout, stderr } = await hactlRun([...flags, "--json", "status", "--check"]);
  assert.ok(code === 0 || code === 1, stderr);
  /** @type {{problems: Problem[]}} */
  const { problems } = JSON.parse(stdout);
  const count = problems.filter(({ severity }) => severity !== "notice").length;
  assert.equal(code, Math.min(count, 1));
  return {
    title:
      count === 0
        ? /^(All is well|No node is connected|No problem is known)/
        : new RegExp(`^${count} problem`),
    lines: problems.map(
      (it) => `${it.severity} ${it.kind ?? "namespace"} ${it.name} ${it.message} ${it.cause}`,
    ),
    causes: new Set(problems.map(({ cause }) => cause)),
  };
}

/**
 * Waits until `hactl status --check` has each of `causes`, and the overview has exactly its problems.
 * @param {Page} page
 * @param {string[]} flags Those with which `hactl` reaches the store.
 * @param {string[]} causes
 */
export async function agrees(page, flags, causes) {
  await visit(page, "Overview");
  const deadline = performance.now() + PATIENCE;
  for (;;) {
    const check = await checked(flags);
    const { title, lines } = await shown(page);
    try {
      const missing = causes.filter((cause) => !check.causes.has(cause));
      assert.deepEqual(missing, [], `the check lacks ${missing.join(", ")}:\n${check.lines.join("\n")}`);
      assert.deepEqual(lines.map(steady).toSorted(), check.lines.map(steady).toSorted());
      return assert.match(title, check.title);
    } catch (error) {
      if (performance.now() > deadline) throw error;
    }
    await sleep(500);
  }
}
