// Draws the timeline: one lane per node or machine, showing its presence, terms and events.

/** @import { Child } from "./dom.mjs" */
/** @import { Change, Gap } from "./types.mjs" */

import { h } from "./dom.mjs";
import { MINUTE, SECOND, abbreviate, clock } from "./format.mjs";
import { connection, isAlwaysWatched, knowledge, now, platform } from "./live.mjs";
import { ALL_KINDS, href } from "./route.mjs";

const AXIS = 26;
const RIGHT = 14;
/** The approximate width of a letter in a label. */
const LETTER = 6.6;
const STEPS = [1, 2, 5, 10, 15, 30, 60, 120, 300, 600, 900, 1_800].map((seconds) => seconds * SECOND);

/** A period without changes. @typedef {{since: number, until: number, names: string[]}} Stretch */

/**
 * @typedef {object} Scale
 * @property {number} since
 * @property {(time: number) => number} x
 * @property {(lane: string) => number | undefined} y
 */

/** The start time that makes a timeline cover everything the console has seen. */
export function earliest(most = 60 * MINUTE) {
  return Math.max(now() - most, Math.min(platform.last.frame.horizons[0], now() - 10 * SECOND));
}

/** Both past and ongoing gaps. */
export function allGaps() {
  const { coverage, horizons } = platform.last.frame;
  /** @type {Gap[]} */
  const gaps = [...platform.gaps, { kind: "lock", since: horizons[0], at: horizons[1], why: "unwatched" }];
  for (const kind of ALL_KINDS.filter((it) => knowledge(it) === "unknown")) {
    gaps.push({ kind, since: coverage[kind].read_at, at: now(), why: "away" });
  }
  return gaps.filter(({ since, at }) => at > since);
}

/**
 * @param {object} options
 * @param {string[]} options.lanes
 * @param {(node: string) => string} options.laneOf
 * @param {number} options.since
 * @param {Change[]} options.changes The events to mark.
 * @param {number} options.height The height of one lane.
 * @param {(lane: string, since: number, until: number) => void} [options.onPick]
 */
export function drawLanes({ lanes, laneOf, since, changes, height, onPick }) {
  const width = Math.max(200, innerWidth(document.querySelector("main")) - 34);
  const left = Math.min(
    width / (width < 500 ? 2.5 : 3.2),
    20 + LETTER * 1.1 * Math.max(...lanes.map((lane) => lane.length)),
  );
  const [rows, bottom] = [
    new Map(lanes.map((lane, row) => [lane, AXIS + (row + 0.5) * height])),
    AXIS + lanes.length * height,
  ];
  const perPixel = (now() - since) / (width - left - RIGHT);
  /** @type {Scale} */
  const scale = {
    since,
    x: (time) => Math.round(left + Math.max(0, time - since) / perPixel),
    y: (lane) => rows.get(lane),
  };
  const [presence, terms] = [stretches("node", laneOf, scale), stretches("election", laneOf, scale)];
  /** @param {string} lane */
  const drawLane = (lane) => {
    const y = scale.y(lane) ?? 0;
    const onclick = (/** @type {MouseEvent} */ { offsetX }) => {
      const time = since + (offsetX - left) * perPixel;
      if (offsetX > left) onPick?.(lane, Math.floor(time - 8 * perPixel), Math.ceil(time + 8 * perPixel));
    };
    return h(
      "g.lane",
      { key: lane, "data-lane": lane, onclick },
      h("rect.row", { x: 0, y: y - height / 2, width, height }),
      h(
        "a",
        { href: href("node", lane) },
        h("title", null, lane),
        h("text.label", { x: 4, y }, abbreviate(lane, lanes, Math.floor((left - 10) / 1.1 / LETTER))),
      ),
      h("path.absent", { d: `M${left} ${y}H${scale.x(now())}` }),
      h("path.present", {
        d: presence
          .get(lane)
          ?.map((it) => `M${scale.x(it.since)} ${y}H${scale.x(it.until)}`)
          .join(""),
      }),
      terms.get(lane)?.map((term) => drawTerm(term, y, scale)),
    );
  };
  /** A process joining or leaving a live machine gets no mark. @param {Change} change */
  const isRoutine = ({ kind, node, at }) => {
    if (kind !== "node" || laneOf(node) === node) return false;
    const isPresent = (/** @type {number} */ time) =>
      presence.get(laneOf(node))?.some((it) => it.since <= time && time <= it.until);
    return isPresent(at - 3 * perPixel) && isPresent(Math.min(now(), at + 3 * perPixel));
  };
  /** A node's dot would cover the label of a term seen before it. @param {Change} change */
  const isCovered = ({ kind, verb, node, at }) =>
    kind === "node" &&
    verb === "got" &&
    terms.get(laneOf(node))?.some((it) => it.since < at && at < it.until);
  const shown = changes.filter((change) => change.at >= since && !isRoutine(change) && !isCovered(change));
  return h(
    "svg.lanes",
    { width, height: bottom + 10, role: "group", "aria-label": "Timeline", class: onPick && "pickable" },
    h(
      "defs",
      null,
      h(
        "pattern",
        { id: "hatch", width: 7, height: 7, patternUnits: "userSpaceOnUse", patternTransform: "rotate(45)" },
        h("path", { d: "M3 0V7" }),
      ),
    ),
    drawAxis(scale, perPixel, bottom),
    lanes.map(drawLane),
    drawDoubts(laneOf, scale),
    drawGaps(scale, bottom),
    drawChanges(shown, laneOf, scale, height),
  );
}

/** @param {Element | null} element */
function innerWidth(element) {
  if (!element) return 800;
  return element.clientWidth - 2 * Number.parseFloat(getComputedStyle(element).paddingLeft);
}

/** @type {(text: string, pixels: number) => string} */
function clip(text, pixels) {
  const most = Math.floor(pixels / LETTER);
  if (text.length <= most) return text;
  return most < 4 ? "" : `${text.slice(0, most - 1)}…`;
}

/**
 * Reconstructs the history of each lane by undoing events backwards from the present.
 * @param {"node" | "election"} kind
 * @param {(node: string) => string} laneOf
 * @param {Scale} scale
 */
function stretches(kind, laneOf, { since, x, y }) {
  /** @type {Map<string, {until: number, names: Set<string>, past: Stretch[]}>} */
  const lanes = new Map();
  const start = Math.max(since, platform.last.frame.horizons[0]);
  /** @param {string} node */
  const stateOf = (node) => {
    const state = lanes.get(laneOf(node)) ?? { until: now(), names: new Set(), past: [] };
    return y(laneOf(node)) === undefined ? undefined : lanes.set(laneOf(node), state).get(laneOf(node));
  };
  /** @type {(state: NonNullable<ReturnType<typeof stateOf>>, at: number) => void} */
  const cut = (state, at) => {
    // Merge a stretch that is too short to see into the previous one.
    if (state.names.size > 0 && x(state.until) - x(at) < 2 && at > start) return;
    if (state.names.size > 0) state.past.push({ since: at, until: state.until, names: [...state.names] });
    state.until = at;
  };
  if (kind === "node") for (const node of platform.things.node.keys()) stateOf(node)?.names.add(node);
  else
    for (const [name, { leader }] of platform.things.election)
      if (leader) stateOf(leader.node)?.names.add(name);
  for (const change of platform.changes.filter((it) => it.kind === kind && it.at >= start).toReversed()) {
    const state = stateOf(change.node);
    if (!state) continue;
    cut(state, change.at);
    if (change.verb === "got" || change.verb === "seen") state.names.delete(change.names[0]);
    else state.names.add(change.names[0]);
    if (state.names.size === 0 && state.until > change.at) {
      state.past.push({ since: change.at, until: state.until, names: change.names });
      state.until = change.at;
    }
  }
  for (const state of lanes.values()) cut(state, start);
  return new Map(Array.from(lanes, ([lane, { past }]) => [lane, past]));
}

/** @type {(term: Stretch, y: number, scale: Scale) => Child} */
function drawTerm({ since, until, names }, y, { x }) {
  const [width, text] = [Math.max(2, x(until) - x(since) - 1), `leads ${names.toSorted().join(", ")}`];
  return h(
    "g.term",
    null,
    h("title", null, `${text}, ${clock(since)} to ${clock(until)}`),
    h("rect", { x: x(since), y: y - 9, width, height: 18, rx: 4 }),
    h("text", { x: x(since) + 9, y }, clip(text, width - 16)),
  );
}

/**
 * Hatches the periods in which a leader may have led through its other store.
 * @type {(laneOf: (node: string) => string, scale: Scale) => Child}
 */
function drawDoubts(laneOf, { since, x, y }) {
  const changes = platform.changes.filter(({ kind }) => kind === "election");
  return changes.map(({ verb, node, names: [name], at }, index) => {
    const middle = y(laneOf(node));
    if (verb !== "unseen" || middle === undefined) return false;
    const until = changes.find((later, place) => place > index && later.names[0] === name)?.at ?? now();
    const box = { x: x(at), y: middle - 9, width: Math.max(1, x(until) - x(at)), height: 18 };
    const title = h("title", null, `${node} may have led ${name} through the other store`);
    return until > since && h("g.doubt", null, title, h("rect.veil", box), h("rect.hatch", box));
  });
}

/** @type {(scale: Scale, perPixel: number, bottom: number) => Child} */
function drawAxis({ since, x }, perPixel, bottom) {
  const step = STEPS.find((it) => it / perPixel >= 84) ?? 60 * MINUTE;
  const ticks = [];
  for (let time = Math.ceil(since / step) * step; time <= now(); time += step) ticks.push(time);
  const labels = ticks.filter((time) => x(now()) - x(time) > 44);
  return h(
    "g.axis",
    null,
    h("path", { d: [...ticks, now()].map((time) => `M${x(time)} ${AXIS - 4}V${bottom}`).join("") }),
    labels.map((time) => h("text", { x: x(time), y: 12 }, clock(time).slice(0, step < MINUTE ? 8 : 5))),
    h("text", { x: x(now()), y: 12 }, connection.isOpen ? "now" : "last"),
  );
}

/**
 * A gap in nodes or elections covers all lanes. Other gaps are drawn as a strip below them.
 * @type {(scale: Scale, bottom: number) => Child}
 */
function drawGaps({ since, x }, bottom) {
  const start = platform.last.frame.horizons[0];
  /** @type {(from: number, to: number, isWhole: boolean, text: string) => Child} */
  const gap = (from, to, isWhole, text) => {
    const place = {
      x: x(from),
      width: Math.max(1, x(to) - x(from)),
      y: isWhole ? AXIS : bottom + 3,
      height: isWhole ? bottom - AXIS : 6,
    };
    return (
      to > since &&
      h(
        "g",
        { class: isWhole ? "gap" : "strip" },
        h("title", null, text),
        h("rect.veil", place),
        h("rect.hatch", place),
      )
    );
  };
  return [
    gap(since, start, true, "Before the record of this console"),
    merged(allGaps().filter(({ kind }) => isAlwaysWatched(kind))).map((it) =>
      gap(it.since, it.at, true, "The console could not see the store"),
    ),
    merged(allGaps().filter(({ kind }) => !isAlwaysWatched(kind))).map((it) =>
      gap(it.since, it.at, false, "Only nodes and elections are on record"),
    ),
  ];
}

/** Merges overlapping gaps. @param {Gap[]} gaps */
export function merged(gaps) {
  /** @type {Gap[]} */
  const joined = [];
  for (const gap of gaps.toSorted((one, other) => one.since - other.since)) {
    const last = joined.at(-1);
    if (last && gap.since <= last.at) last.at = Math.max(last.at, gap.at);
    else joined.push({ ...gap });
  }
  return joined;
}

/**
 * Draws all marks of one type as one path, so thousands of events need only a few elements.
 * @type {(changes: Change[], laneOf: (node: string) => string, scale: Scale, height: number) => Child}
 */
function drawChanges(changes, laneOf, { x, y }, height) {
  /** @type {Record<string, Set<string>>} */
  const paths = {
    move: new Set(),
    "hand-over": new Set(),
    grant: new Set(),
    end: new Set(),
    join: new Set(),
    loss: new Set(),
  };
  const beside = Math.min(15, height / 2 - 3);
  for (const { kind, verb, node, from, at } of changes) {
    const [here, there, time] = [y(laneOf(node)), from === null ? undefined : y(laneOf(from)), x(at)];
    if (here === undefined) continue;
    if (there !== undefined && there !== here) {
      paths[kind === "election" ? "hand-over" : "move"].add(arrow(time, there, here));
    }
    const coarse = time - (time % 3);
    if (verb === "lost" || (kind === "node" && verb !== "got"))
      paths.loss.add(`M${time - 4} ${here - 4}l8 8m0 -8l-8 8`);
    else if (kind === "node") paths.join.add(`M${time} ${here}h0`);
    else if (kind === "election") continue;
    else if (verb === "got") paths.grant.add(`M${coarse} ${here - beside}v4`);
    else paths.end.add(`M${coarse} ${here + beside}v-4`);
  }
  return h(
    "g.marks",
    null,
    Object.entries(paths).map(([name, path]) => h("path", { class: name, d: [...path].join("") })),
  );
}

/** An arrow between two lanes. @type {(x: number, from: number, to: number) => string} */
function arrow(x, from, to) {
  const down = Math.sign(to - from);
  const [start, end] = [from + 9 * down, to - 10 * down];
  return `M${x} ${start}V${end}m-4 ${-5 * down}l4 ${5 * down}l4 ${-5 * down}`;
}

/** Explains the marks. */
export function legend() {
  /** @type {[string, Child][]} */
  const signs = [
    ["connected", h("path.present", { d: "M1 7H19" })],
    ["leads", h("g.term", null, h("rect", { x: 1, y: 1, width: 18, height: 12, rx: 3 }))],
    ["left or lost", h("path.loss", { d: "M6 3l8 8m0 -8l-8 8" })],
    ["hand-over", h("path.hand-over", { d: "M10 1V13m-4 -5l4 5l4 -5" })],
    ["other grant", h("path.grant", { d: "M7 4v6M13 4v6" })],
    ["its end", h("path.end", { d: "M7 4v6M13 4v6" })],
    ["not seen", h("rect.hatch", { x: 1, y: 1, width: 18, height: 12 })],
  ];
  return h(
    "ul.legend",
    null,
    signs.map(([text, sign]) =>
      h("li", null, h("svg.lanes", { width: 20, height: 14, "aria-hidden": "true" }, sign), text),
    ),
  );
}
