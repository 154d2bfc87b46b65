// Work-sets, with their rates and ages.

/** @import { Sample } from "../live.mjs" */
/** @import { Column } from "../parts.mjs" */
/** @import { WorkSet, WorkSetDetails } from "../types.mjs" */

import { actionButton } from "../actions.mjs";
import { h } from "../dom.mjs";
import { judgeWorkSet } from "../findings.mjs";
import { SECOND, counted, number, rate, span } from "../format.mjs";
import { lookUp, now, samples } from "../live.mjs";
import {
  NONE,
  age,
  card,
  detailView,
  empty,
  facts,
  faint,
  itemLink,
  listView,
  nodeLinks,
  stateBadge,
  table,
} from "../parts.mjs";
import { parameter } from "../route.mjs";
import { redriveButton } from "./dead-letters.mjs";
import { itemView, itemsCard } from "./items.mjs";

/** The window over which a rate is averaged. */
const RATE_OVER = 15 * SECOND;

export function list() {
  /** @type {Column<WorkSet>[]} */
  const columns = [
    ["State", (workSet) => stateBadge("work-set", judgeWorkSet(workSet))],
    ["Ready", (workSet) => atLeast(workSet, workSet.ready), "number"],
    ["Oldest", ({ since }) => age("work-set", since), "number extra"],
    ["Running", ({ claimed }) => number(claimed), "number extra"],
    ["Delayed", (workSet) => atLeast(workSet, workSet.delayed), "number extra"],
    ["Dead", ({ dead }) => (dead > 0 ? h("strong.problem", null, number(dead)) : "0"), "number"],
    ["Added", (_, name) => rateText(name, "total"), "number extra"],
    ["Ended", (_, name) => rateText(name, "ended"), "number extra"],
    ["Workers", ({ workers }) => number(workers), "number extra"],
  ];
  return listView("work-set", columns);
}

/** @type {(workSet: WorkSet, count: number) => string} */
function atLeast({ uncounted }, count) {
  return `${number(count)}${uncounted > 0 ? "+" : ""}`;
}

/**
 * The growth of a counter per second, up to the sample at `last`.
 *
 * The store counts only the done items that it still retains. If that count falls between two
 * samples, items were deleted or redriven, so that interval says nothing about the rate.
 * @param {Sample[]} series
 * @param {"total" | "ended"} sum
 */
function rateAt(series, sum, last = series.length - 1) {
  let [grown, time] = [0, 0];
  for (let index = last; index > 0 && series[last].at - series[index].at < RATE_OVER; index -= 1) {
    const [before, after] = [series[index - 1], series[index]];
    if (after.ended < before.ended || after.total < before.total) continue;
    grown += after[sum] - before[sum];
    time += after.at - before.at;
  }
  return time > 0 ? (grown * SECOND) / time : undefined;
}

/** @type {(name: string, sum: "total" | "ended") => import("../dom.mjs").Child} */
function rateText(name, sum) {
  const perSecond = rateAt(samples.get(name) ?? [], sum);
  return perSecond === undefined ? faint("?") : rate(perSecond);
}

/** @param {string} name */
export function detail(name) {
  if (parameter("item")) return itemView(name, parameter("item"));
  return detailView("work-set", name, (workSet) => {
    const series = samples.get(name) ?? [];
    const rates = (/** @type {"total" | "ended"} */ sum) =>
      series.map((_, index) => rateAt(series, sum, Math.min(Math.max(index, 1), series.length - 1)) ?? 0);
    const content = [
      h(
        "div.trends",
        null,
        trend(
          "Ready",
          atLeast(workSet, workSet.ready),
          series,
          series.map(({ ready }) => ready),
        ),
        trend("Added", rateText(name, "total"), series, rates("total")),
        trend("Ended", rateText(name, "ended"), series, rates("ended")),
      ),
      facts([
        ["Oldest ready item", age("work-set", workSet.since)],
        ["Running", number(workSet.claimed)],
        ["Delayed", atLeast(workSet, workSet.delayed)],
        workSet.queued > 0 && ["Waiting for their key", number(workSet.queued)],
        ["Dead letters", number(workSet.dead)],
        ["Done and remembered", number(workSet.done)],
        ["Workers", number(workSet.workers)],
      ]),
      limitedKeysCard(name),
      blockedKeysCard(name),
      interruptedKeysCard(name),
      keptItemsCard(name),
      itemsCard(name, workSet),
      card("Settings and nodes", settings(name)),
    ];
    return { state: judgeWorkSet(workSet), actions: pauseButton(name, workSet), content };
  });
}

/**
 * A number with its trend since the page was opened.
 * @param {string} title
 * @param {import("../dom.mjs").Child} figure
 * @param {Sample[]} series
 * @param {number[]} values
 */
function trend(title, figure, series, values) {
  const [length, top] = [Math.max(SECOND, now() - (series[0]?.at ?? now())), Math.max(1, ...values)];
  const points = series.map(
    ({ at }, index) => `${(100 * (at - series[0].at)) / length} ${38 - (34 * values[index]) / top}`,
  );
  const line = points.length > 1 ? `M${points.join("L")}H100` : "";
  const paths = line && [h("path.area", { d: `${line}V40H0z` }), h("path.line", { d: line })];
  const chart = h(
    "svg",
    { viewBox: "0 0 100 40", preserveAspectRatio: "none", "aria-hidden": "true" },
    paths,
  );
  return h(
    "section.tile.trend",
    { "aria-label": title },
    h("span", null, title, faint(`last ${span(length)}`)),
    h("strong", null, figure),
    chart,
  );
}

/** @type {(name: string) => {value?: WorkSetDetails | null, error?: string}} */
const details = (name) => lookUp("work-set", { name }, 5 * SECOND);

/** @param {string} name */
function limitedKeysCard(name) {
  const keys = details(name).value?.limited_keys ?? [];
  /** @type {Column<(typeof keys)[number]>[]} */
  const columns = [
    ["Key", ({ key }) => key],
    ["Limit", ({ limit }) => (limit === 0 ? "paused" : number(limit)), "number"],
    ["Running", ({ running }) => number(running), "number"],
    ["Waiting", ({ waiting }) => number(waiting), "number"],
  ];
  return keys.length > 0 && card("Limited keys", table(keys, columns, { none: "", key: ({ key }) => key }));
}

/** @param {string} name */
function blockedKeysCard(name) {
  const blocked = details(name).value?.blocked_keys ?? [];
  /** @type {Column<{key: string, id: string}>[]} */
  const columns = [
    ["Key", ({ key }) => key],
    ["Dead letter", ({ id }) => itemLink(name, id)],
    ["", ({ id }) => redriveButton(name, id), "number"],
  ];
  const hint = faint("their items wait until the dead letter is redriven or deleted");
  return (
    blocked.length > 0 &&
    card("Blocked keys", table(blocked, columns, { none: "", key: ({ id }) => id }), hint)
  );
}

/** @param {string} name */
function interruptedKeysCard(name) {
  const keys = details(name).value?.interrupted_keys ?? [];
  /** @type {Column<(typeof keys)[number]>[]} */
  const columns = [
    ["Key", ({ key }) => key],
    ["Cancelled item", ({ id }) => id],
    ["Worker", ({ worker }) => worker.node ?? worker.session],
  ];
  const rows = table(keys, columns, { none: "", key: ({ key }) => key });
  return keys.length > 0 && card("Interrupted keys", rows, faint("their items wait until that handler ends"));
}

/** @param {string} name */
function keptItemsCard(name) {
  const workers = details(name).value?.workers.filter(({ kept }) => kept !== undefined) ?? [];
  /** @type {Column<(typeof workers)[number]>[]} */
  const columns = [
    ["Worker", ({ node, session }) => node ?? session],
    ["Keeps", ({ kept }) => number(kept ?? 0), "number"],
    ["At most", (worker) => number(worker.keep_limit ?? 0), "number"],
  ];
  const rows = table(workers, columns, { none: "", key: ({ session }) => session });
  return workers.length > 0 && card("Kept items", rows, faint("they stay claimed between their polls"));
}

/** @param {string} name */
function settings(name) {
  const { value, error } = details(name);
  if (error || !value) return empty(error ? `Unknown: ${error}.` : "Reading…");
  const stored = value.settings;
  return facts([
    stored === null && ["Settings", h("strong.problem", null, "unreadable, so no worker claims")],
    ["Most running", stored?.max_running ?? NONE],
    ["Rate limit", stored?.rate_limit ?? NONE],
    stored?.keys !== undefined && [
      "A dead letter",
      stored.keys === "block" ? "blocks its key" : "does not block its key",
    ],
    stored?.default_key_limit !== undefined && ["Most running for a key", stored.default_key_limit],
    stored?.outage_tolerance_ms !== undefined && ["Outage tolerance", span(stored.outage_tolerance_ms)],
    [
      "Dead letters are kept",
      stored?.dead_retention_ms ? `for ${span(stored.dead_retention_ms)}` : "for good",
    ],
    [
      "Nodes that add or claim",
      nodeLinks(
        value.workers.flatMap(({ node }) => (node === null ? [] : [{ node }])),
        6,
      ),
    ],
  ]);
}

/**
 * @param {string} name
 * @param {WorkSet} workSet
 */
function pauseButton(name, { paused, workers, ready }) {
  if (paused) {
    return actionButton("work-set", {
      verb: "Resume",
      title: `Resume ${name}`,
      effects: [`The workers claim again. They find ${counted(ready, "ready item")}.`],
      done: `The workers of ${name} may claim again`,
      request: { action: "resume", name },
    });
  }
  return actionButton("work-set", {
    verb: "Pause",
    title: `Pause ${name}`,
    effects: [
      `No worker claims an item until you resume. The work-set has ${counted(workers, "worker")}.`,
      "Running items continue until they finish, and new ones can still be added.",
    ],
    done: `Every worker of ${name} has stopped claiming`,
    request: { action: "pause", name },
    isDrastic: true,
  });
}
