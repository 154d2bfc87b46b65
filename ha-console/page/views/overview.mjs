// The landing page. It answers "is all well?".

/** @import { Child } from "../dom.mjs" */
/** @import { Finding } from "../findings.mjs" */
/** @import { Column } from "../parts.mjs" */
/** @import { Change, Command, Kind } from "../types.mjs" */

import { attemptsCard } from "../actions.mjs";
import { h } from "../dom.mjs";
import { departedMachines, dismiss, judgeElection, needsAttention } from "../findings.mjs";
import { MINUTE, SECOND, clock, counted, isOf, machineOf, number, sorted, span } from "../format.mjs";
import { holdings, outlastsDrain } from "../holdings.mjs";
import { drawLanes, earliest, legend } from "../lanes.mjs";
import { knowledge, lookAgain, now, platform } from "../live.mjs";
import {
  age,
  card,
  empty,
  faint,
  link,
  nameOf,
  paged,
  stateBadge,
  table,
  unless,
  watched,
} from "../parts.mjs";
import { ALL_KINDS, KINDS, href } from "../route.mjs";
import { sentence, toneOf } from "./timeline.mjs";

/** The maximum number of rows in each section. */
const ROWS = 6;
/** Nodes that join or leave within this window are grouped. */
const TOGETHER = 5 * SECOND;

/** @param {Finding[]} found */
export function overview(found) {
  const isStale = knowledge("node") === "unknown" || knowledge("election") === "unknown";
  return [
    verdict(found),
    h("div.tiles", null, tiles(found)),
    h("div.view", { class: isStale && "stale" }, machines(), h("div.columns", null, leaders(), latest())),
    attemptsCard(),
  ];
}

/**
 * Reports that all is well only if the problems and every kind are current.
 * @param {Finding[]} found
 * @param {number} departed The number of machines that have left.
 * @returns {[tone: string, title: string]}
 */
function judge(found, departed) {
  const states = new Set([...ALL_KINDS.map(knowledge), knowledge("problems")]);
  const problems = found.filter(needsAttention).length;
  if (states.has("unknown")) return ["unknown", "The state is unknown"];
  if (problems > 0)
    return [found[0].tone, `${counted(problems, "problem")} ${problems === 1 ? "needs" : "need"} attention`];
  if (states.has("loading")) return ["unknown", "Reading the store…"];
  if (platform.last.is_recovering) return ["warn", "The store grants nothing yet"];
  const gone = `${counted(departed, "machine")} ${departed === 1 ? "is" : "are"} gone`;
  if (departed > 0) return ["info", `No problem is known, but ${gone}`];
  return platform.things.node.size > 0 ? ["good", "All is well"] : ["idle", "No node is connected"];
}

/** @param {Finding[]} found */
function verdict(found) {
  const departed = knowledge("node") === "unknown" ? [] : [...departedMachines()];
  const [tone, title] = judge(found, departed.length);
  const sign =
    { good: "M9 17l5 5l9 -11", unknown: "M12 12.5a4 4 0 1 1 6 3.5c-1.4 .8 -2 1.4 -2 3M16 23.5v0" }[tone] ??
    "M16 9v9M16 23v0";
  const icon = h(
    "svg",
    { width: 32, height: 32, "aria-hidden": "true" },
    h("circle", { cx: 16, cy: 16, r: 16 }),
    h("path", { d: sign }),
  );
  const notices = found.filter((finding) => !needsAttention(finding));
  const drains = platform.last.frame.commands.filter(({ action }) => action === "drain");
  return h(
    "section.card.verdict",
    { class: tone, "aria-label": "Health" },
    h("header", null, icon, h("h1", null, title)),
    section("Problems", found.filter(needsAttention), findingLine, false),
    section("Left without a drain", departed, departureLine),
    section("Drained", knowledge("node") === "unknown" ? [] : drains, drainLine),
    section("Needs no attention", notices, findingLine),
  );
}

/**
 * One list of the verdict, with its own pages.
 * @template Row
 * @param {string} title
 * @param {Row[]} all
 * @param {(row: Row) => Child} line
 */
function section(title, all, line, showsTitle = true) {
  if (all.length === 0) return false;
  const { rows, pager } = paged(all, title.split(" ")[0].toLowerCase(), ROWS);
  return h(
    "div",
    { key: title, role: "group", "aria-label": title },
    showsTitle && h("h2.faint", null, title),
    h("ul.findings", null, rows.map(line)),
    pager,
  );
}

/** @param {Finding} finding */
function findingLine({ severity, cause, kind, name, tone, text }) {
  const subject = [
    faint(kind ? KINDS[kind].one : "namespace"),
    " ",
    kind ? watched(kind, name) : nameOf(name),
  ];
  return h(
    "li",
    { key: `${kind} ${name}` },
    h("span.dot", { class: tone, title: severity }),
    h("span", null, subject, " ", text, " ", h("span.tag", null, cause)),
  );
}

/** @param {[machine: string, at: number]} departure */
function departureLine([machine, at]) {
  const ago = now() - at < SECOND ? "just now" : `${span(now() - at)} ago`;
  const onclick = () => {
    dismiss(machine, at);
    lookAgain();
  };
  return h(
    "li",
    { key: machine },
    h("span.dot.warn"),
    h("span", null, link("node", machine), ` left ${ago}, and is not back`),
    h("button", { onclick, "aria-label": `Dismiss ${machine}` }, "Dismiss"),
  );
}

/** @param {Command} drain */
function drainLine({ name, since }) {
  const kept = holdings((node) => isOf(node, name)).filter((it) => outlastsDrain(it) && !it.waits);
  const rest = kept.length > 0 && [
    `, and still holds ${KINDS[kept[0].kind].one} `,
    link(kept[0].kind, kept[0].name),
    kept.length > 1 && ` and ${number(kept.length - 1)} more`,
  ];
  const text = [link("node", name), ` has been drained for ${span(now() - since)}`, rest];
  return h("li", { key: name }, h("span.dot.info"), h("span", null, text));
}

/** @type {<T>(things: Map<string, T>, count: (report: T) => number | boolean) => number} */
function sum(things, count) {
  let total = 0;
  for (const report of things.values()) total += Number(count(report));
  return total;
}

/** @param {Finding[]} found */
function tiles(found) {
  const { node, election, lock, partitions, job, "work-set": workSets } = platform.things;
  /** @type {[Kind, number, string][]} */
  const figures = [
    ["node", node.size, `on ${counted(new Set(Array.from(node.keys(), machineOf)).size, "machine")}`],
    ["election", election.size, `${number(sum(election, (it) => it.leader !== null))} with a leader`],
    ["lock", lock.size, `${number(sum(lock, (it) => it.waiters.length))} waiting`],
    [
      "partitions",
      sum(partitions, (it) => it.count),
      `${number(sum(partitions, (it) => it.unassigned))} unassigned`,
    ],
    [
      "work-set",
      workSets.size,
      `${number(sum(workSets, (it) => it.ready))} ready, ${number(sum(workSets, (it) => it.dead))} dead`,
    ],
    ["job", job.size, `${number(sum(job, (it) => it.running))} running`],
  ];
  return figures.map(([kind, figure, note]) => {
    const [value, below] = {
      live: [number(figure), note],
      loading: ["…", "reading"],
      unknown: ["?", "unknown"],
    }[knowledge(kind)];
    const tone = found.find((finding) => finding.kind === kind)?.tone ?? "good";
    const isKnown = knowledge(kind) === "live" && knowledge("problems") === "live";
    const title = h("span", null, h("span.dot", { class: isKnown ? tone : "unknown" }), KINDS[kind].title);
    return h("a.tile", { href: href(kind) }, title, h("strong", null, value), faint(below));
  });
}

/** The timeline with one lane per machine, ordered by most recent event. */
function machines() {
  const since = earliest(15 * MINUTE);
  const changes = platform.changes.filter(({ at }) => at >= since);
  const eventful = changes.filter(({ kind }) => kind === "node" || kind === "election").toReversed();
  const all = [...new Set([...eventful.map(({ node }) => node), ...platform.names("node")].map(machineOf))];
  const lanes = sorted(all.slice(0, ROWS));
  if (lanes.length === 0) return false;
  const chart = h(
    "div.chart",
    null,
    drawLanes({ lanes, laneOf: machineOf, since, changes, height: 42 }),
    legend(),
  );
  const some = all.length > ROWS && faint(`${ROWS} of ${number(all.length)} machines · `);
  return card("Machines", chart, [some, h("a", { href: "#/timeline" }, "Whole timeline")]);
}

/** @param {string} name */
const leaderOf = (name) => platform.things.election.get(name)?.leader;

/** @param {string} name */
function leader(name) {
  const election = platform.things.election.get(name);
  return election?.leader
    ? link("node", election.leader.node)
    : election && stateBadge("election", judgeElection(election));
}

function leaders() {
  /** @type {Column<string>[]} */
  const columns = [
    ["Election", (name) => watched("election", name)],
    ["Leader", leader],
    ["For", (name) => age("election", leaderOf(name)?.since), "number"],
  ];
  const none = unless("election", "This namespace has no elections.");
  return card(
    "Leaders",
    table(platform.names("election"), columns, { none, key: String, page: "leaders", size: ROWS }),
  );
}

/**
 * The latest events, except those of locks, runs and members, which change constantly. Nodes of one
 * machine that join or leave together share a line.
 */
function latest() {
  /** @type {Map<unknown, Change[]>} */
  const lines = new Map();
  for (const change of platform.changes.toReversed()) {
    const { kind, verb, node, at } = change;
    if (kind !== "node" && kind !== "election" && (kind !== "partitions" || verb !== "got")) continue;
    const key = kind === "node" ? `${verb} ${machineOf(node)}` : change;
    const line = lines.get(key);
    if (line && line[0].at - at < TOGETHER) line.push(change);
    else if (line || lines.size === ROWS) break;
    else lines.set(key, [change]);
  }
  const items = Array.from(lines.values(), ([change, ...others]) => {
    const verb = change.verb === "got" ? "connected" : "left";
    const together = [`${others.length + 1} nodes of `, link("node", machineOf(change.node)), ` ${verb}`];
    const text = h("span", null, others.length > 0 ? together : sentence(change, false));
    return h(
      "li",
      null,
      h("time.faint", null, clock(change.at)),
      h("span.dot", { class: toneOf(change) }),
      text,
    );
  });
  const calm = `No node, leader or partition has changed since ${clock(platform.last.frame.horizons[0])}.`;
  return card("Latest changes", items.length > 0 ? h("ul.findings", null, items) : empty(calm));
}
