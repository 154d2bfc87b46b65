// Partitions as a map: a cell for each, in the colour of its owner. Named ones are a table.

/** @import { Child } from "../dom.mjs" */
/** @import { Column } from "../parts.mjs" */
/** @import { Change, Owner, Partitions } from "../types.mjs" */

import { h, visible } from "../dom.mjs";
import { judgePartitions } from "../findings.mjs";
import { MINUTE, clock, counted, matcher, number, partitionList, sorted } from "../format.mjs";
import { now, platform } from "../live.mjs";
import {
  NONE,
  card,
  detailView,
  facts,
  faint,
  filterField,
  link,
  listView,
  memberState,
  stateBadge,
  table,
} from "../parts.mjs";
import { parameter, withParameters } from "../route.mjs";
import { eventsCard } from "./timeline.mjs";

/** How long a partition stays marked as moved. */
const MOVED_FOR = MINUTE;
/** The number of cells on one page of the map. */
const CELLS = 16_384;
/** A map with more cells is painted after the rest of the page. */
const LARGE = 2_000;
/** Red is reserved for problems. Further nodes reuse these hues, rotated and in other shades. */
const HUES = [255, 170, 310, 85, 215, 350, 130, 55];
/** The minimum cell size, in pixels, at which a cell shows its number. */
const LABELLED = 30;

/** The colour of marks and numbers on top of an owner's colour, in both themes. */
const DARK = "#10141c";

/** A node keeps its colours when others join or leave. @type {Map<string, [string, string]>} */
const colours = new Map();

/** @param {string} node */
function colourOf(node, isPale = false) {
  let pair = colours.get(node);
  if (!pair) {
    const [turn, hue] = [Math.floor(colours.size / HUES.length), HUES[colours.size % HUES.length]];
    const colour = `${[0.75, 0.85, 0.66][turn % 3]} 0.11 ${hue + 17 * turn}`;
    pair = [`oklch(${colour})`, `oklch(${colour} / 0.35)`];
    colours.set(node, pair);
  }
  return pair[Number(isPale)];
}

/** The owners in name order, which also assigns colours. @param {Partitions} partitions */
function ownersOf({ owners }) {
  const byName = new Map(owners.map((owner) => [owner.node, owner]));
  return sorted(byName.keys()).flatMap((node) => (colourOf(node) && byName.get(node)) || []);
}

export function list() {
  /** @type {Column<Partitions>[]} */
  const columns = [
    ["State", (partitions) => stateBadge("partitions", judgePartitions(partitions))],
    ["Count", ({ count }) => number(count), "number"],
    ["Members", ({ members }) => number(members.length), "number extra"],
    ["Shares", shares, "extra wide"],
  ];
  return listView("partitions", columns);
}

/** @param {Partitions} partitions */
function shares(partitions) {
  let sum = 0;
  const edge = () => `${(100 * sum) / Math.max(1, partitions.count)}%`;
  const stops = ownersOf(partitions).map(({ node, assigned, revoking }) => {
    const from = edge();
    sum += assigned.length + revoking.length;
    return `${colourOf(node)} ${from} ${edge()}`;
  });
  return h("span.shares", {
    style: `background-image: linear-gradient(90deg, ${[...stops, `transparent ${edge()} 100%`].join()})`,
  });
}

/** @param {string} name */
export function detail(name) {
  const changes = platform.changes.filter(({ kind, names }) => kind === "partitions" && names[0] === name);
  const view = detailView("partitions", name, (partitions) => {
    const { count, assignor, members, unassigned } = partitions;
    /** @type {Map<number, Change>} */
    const moves = new Map();
    for (const change of changes.filter(({ at, from }) => from !== null && now() - at < MOVED_FOR)) {
      for (const part of change.parts) moves.set(part, change);
    }
    const content = [
      facts([
        ["Partitions", number(count)],
        ["Unassigned", number(unassigned)],
        ["Moved in the last minute", number(moves.size)],
        ["Members", number(members.length)],
        ["Assignor", assignor ? link("node", assignor.node) : NONE],
      ]),
      partitions.named ? nameCard(partitions) : count > 0 && mapCard(partitions, moves),
      card("Owners", ownerTable(partitions)),
    ];
    return { state: judgePartitions(partitions), content };
  });
  const chosen = chosenPartition();
  const moves = changes.filter(({ verb, parts }) =>
    chosen === undefined ? verb === "got" : parts.includes(chosen),
  );
  return [
    view,
    eventsCard(moves, { title: chosen === undefined ? "Moves" : `Moves of partition ${chosen}` }),
  ];
}

/** @param {number | ""} partition */
function choose(partition) {
  location.replace(withParameters({ partition, events: "" }));
}

function chosenPartition() {
  return /^\d+$/.test(parameter("partition")) ? Number(parameter("partition")) : undefined;
}

/** @param {Partitions} partitions */
function ownerTable(partitions) {
  const members = new Map(partitions.members.map((member) => [member.node, member]));
  /** @type {(node: string) => Child} */
  const state = (node) => {
    const member = members.get(node);
    return stateBadge("partitions", member ? memberState(member) : ["warn", "not a member"]);
  };
  /** @type {Column<Owner>[]} */
  const columns = [
    [
      "Node",
      ({ node }) => [h("span.swatch", { style: `background: ${colourOf(node)}` }), link("node", node)],
    ],
    ["State", ({ node }) => state(node)],
    ["Owns", ({ assigned }) => number(assigned.length), "number"],
    ["Gives up", ({ revoking }) => (revoking.length > 0 ? number(revoking.length) : NONE), "number extra"],
    ["Standby", ({ standby }) => (standby.length > 0 ? number(standby.length) : NONE), "number extra"],
    ["Partitions", ({ assigned }) => faint(partitionList(assigned, partitions.named, 6)), "extra"],
  ];
  return table(ownersOf(partitions), columns, {
    none: "No node owns a partition.",
    key: ({ node }) => node,
    size: 20,
  });
}

/** Each name with its owner. Those without one come first. @param {Partitions} partitions */
function nameCard({ named, owners }) {
  /** @type {Map<string, {node: string, note: string}>} */
  const owned = new Map();
  /** @type {(numbers: number[], node: string, note: string) => void} */
  const add = (numbers, node, note) => {
    for (const name of numbers.flatMap((it) => named?.names[it] ?? [])) owned.set(name, { node, note });
  };
  for (const { node, assigned, revoking, live } of owners) {
    add(assigned, node, live ? "" : " is away");
    add(revoking, node, " gives it up");
  }
  /** @type {(name: string) => Child} */
  const owner = (name) => {
    const it = owned.get(name);
    return it ? [link("node", it.node), faint(it.note)] : stateBadge("partitions", ["warn", "no owner"]);
  };
  /** @type {Column<string>[]} */
  const columns = [
    ["Name", (name) => name],
    ["Owner", owner],
  ];
  const [all, matches] = [[...(named?.unassigned ?? []), ...sorted(owned.keys())], matcher(parameter("q"))];
  const shown = all.filter((name) => matches(`${name} ${owned.get(name)?.node ?? ""}`));
  const none = all.length > 0 ? "Nothing matches." : "The list has no names.";
  const rows = table(shown, columns, { none, key: (name) => name, page: "names", size: 20 });
  return card("Names", rows, filterField("Filter names"));
}

/** @typedef {{node: string, state: "on" | "kept for" | "being given up by"}} Cell */

/**
 * @param {Partitions} partitions
 * @param {Map<number, Change>} moves
 */
function mapCard(partitions, moves) {
  const [chosen, { count }] = [chosenPartition(), partitions];
  const first = Math.floor(Math.min(chosen ?? 0, count - 1) / CELLS) * CELLS;
  /** @type {(Cell | undefined)[]} */
  const cells = Array.from({ length: Math.min(CELLS, count - first) });
  /** @type {(numbers: number[], cell: Cell) => void} */
  const fill = (numbers, cell) => {
    for (const partition of numbers) if (partition - first in cells) cells[partition - first] = cell;
  };
  for (const { node, assigned, revoking, live } of ownersOf(partitions)) {
    fill(assigned, { node, state: live ? "on" : "kept for" });
    fill(revoking, { node, state: "being given up by" });
  }
  /** @type {(partition: number, name: (node: string) => Child) => Child[]} */
  const describe = (partition, name) => {
    const [cell, move] = [cells[partition - first], moves.get(partition)];
    if (partition >= count) return [`There is no partition ${partition}`];
    const owner = cell ? [`is ${cell.state} `, name(cell.node)] : ["has no owner"];
    return [
      `Partition ${partition} `,
      ...owner,
      ...(move?.from ? ["; it came from ", name(move.from), ` at ${clock(move.at)}`] : []),
    ];
  };
  const caption =
    chosen === undefined
      ? faint("Click a cell, or use the arrow keys.")
      : describe(chosen, (node) => link("node", node));
  const key = [
    ["moved", "moved in the last minute"],
    ["revoked", "being given up, or its owner is away"],
    ["free", "no owner"],
  ];
  const legend = h(
    "ul.legend",
    null,
    key.map(([sign, text]) => h("li", null, h("span.swatch", { class: sign }), text)),
  );
  const pages = count > CELLS && [
    first > 0 && h("a.button", { href: withParameters({ partition: first - CELLS }) }, "Previous"),
    first + CELLS < count && h("a.button", { href: withParameters({ partition: first + CELLS }) }, "Next"),
  ];
  const map = canvas({
    cells,
    first,
    count,
    moves,
    title: (partition) => visible(describe(partition, String).join("")),
  });
  return card(
    "Map",
    h(
      "div.chart",
      null,
      map,
      h("div.caption", null, h("p", { role: "status", "aria-label": "Chosen partition" }, caption), legend),
    ),
    pages,
  );
}

/**
 * @typedef {object} Chart
 * @property {(Cell | undefined)[]} cells
 * @property {number} first The partition of the first cell.
 * @property {number} count
 * @property {Map<number, Change>} moves
 * @property {(partition: number) => string} title
 */

/** @type {(element: HTMLCanvasElement, cells: number) => {size: number, columns: number}} */
function gridOf(element, cells) {
  const size = Math.max(5, Math.min(44, Math.floor(Math.sqrt((element.clientWidth * 420) / cells))));
  const columns = Math.max(1, Math.floor(element.clientWidth / size));
  return { size: size >= LABELLED ? element.clientWidth / columns : size, columns };
}

/** @param {Chart} chart */
function canvas(chart) {
  const { cells, first, count } = chart;
  /** @param {MouseEvent & {target: HTMLCanvasElement}} event */
  const under = ({ target, offsetX, offsetY }) => {
    const { size, columns } = gridOf(target, cells.length);
    const index = Math.floor(offsetY / size) * columns + Math.floor(offsetX / size);
    return offsetX < size * columns && index < cells.length ? first + index : "";
  };
  /** @param {KeyboardEvent & {target: HTMLCanvasElement}} event */
  const onkeydown = (event) => {
    const { columns } = gridOf(event.target, cells.length);
    const step = { ArrowLeft: -1, ArrowRight: 1, ArrowUp: -columns, ArrowDown: columns }[event.key];
    if (step === undefined) return;
    event.preventDefault();
    choose(Math.max(0, Math.min(count - 1, (chosenPartition() ?? -step) + step)));
  };
  return h("canvas.map", {
    tabindex: 0,
    role: "img",
    "aria-label": `Map of ${counted(count, "partition")}`,
    // Paint a large map in a separate task, so that the page stays responsive.
    draw: (element) => (cells.length > LARGE ? paintLater(element, chart) : paint(element, chart)),
    onclick: (event) => choose(under(event)),
    onmousemove: (event) => {
      const partition = under(event);
      event.target.title = partition === "" ? "" : chart.title(partition);
    },
    onkeydown,
  });
}

/** @type {(element: HTMLCanvasElement, chart: Chart) => void} */
function paintLater(element, chart) {
  requestAnimationFrame(() => setTimeout(() => element.isConnected && paint(element, chart)));
}

/** What each canvas shows. @type {WeakMap<HTMLCanvasElement, string>} */
const painted = new WeakMap();

/**
 * @param {HTMLCanvasElement} element
 * @param {Chart} chart
 */
function paint(element, { cells, first, moves }) {
  const [{ size, columns }, context] = [gridOf(element, cells.length), element.getContext("2d")];
  const { color: ink, borderTopColor: free } = getComputedStyle(element);
  const chosen = (chosenPartition() ?? -1) - first;
  // Setting a colour parses it, so the cells of one colour are filled together.
  /** @type {Map<string, number[]>} */
  const byColour = new Map();
  cells.forEach((cell, index) => {
    const colour = cell ? colourOf(cell.node, cell.state !== "on") : free;
    if (!byColour.get(colour)?.push(index)) byColour.set(colour, [index]);
  });
  const moved = [...moves.keys()].map((partition) => partition - first).filter((index) => index in cells);
  const picture = JSON.stringify([
    element.clientWidth,
    devicePixelRatio,
    ink,
    first,
    chosen,
    moved,
    ...byColour,
  ]);
  if (!context || painted.get(element) === picture) return;
  painted.set(element, picture);

  const height = Math.ceil(Math.ceil(cells.length / columns) * size);
  element.style.height = `${height}px`;
  [element.width, element.height] = [element.clientWidth * devicePixelRatio, height * devicePixelRatio];
  context.scale(devicePixelRatio, devicePixelRatio);
  const [side, isLabelled] = [Math.floor(size) - (size > 16 ? 3 : 1), size >= LABELLED];
  const x = (/** @type {number} */ index) => Math.round((index % columns) * size);
  const y = (/** @type {number} */ index) => Math.round(Math.floor(index / columns) * size);
  /** @type {(left: number, top: number, width: number, radius: number) => void} */
  const square = (left, top, width, radius) => {
    if (!isLabelled) return context.fillRect(left, top, width, width);
    context.beginPath();
    context.roundRect(left, top, width, width, radius);
    context.fill();
  };
  for (const [colour, indices] of byColour) {
    context.fillStyle = colour;
    for (const index of indices) square(x(index), y(index), side, 5);
  }
  context.fillStyle = DARK;
  const mark = isLabelled ? 6 : Math.max(2, Math.round(side / 3));
  const inset = isLabelled ? 4 : Math.floor((side - mark) / 2);
  for (const index of moved) square(x(index) + side - mark - inset, y(index) + inset, mark, 3);
  Object.assign(context, {
    font: "500 12px system-ui, sans-serif",
    textAlign: "center",
    textBaseline: "middle",
  });
  for (const [index, cell] of isLabelled ? cells.entries() : []) {
    context.fillStyle = cell?.state === "on" ? DARK : ink;
    context.fillText(String(first + index), x(index) + side / 2, y(index) + side / 2 + 1);
  }
  Object.assign(context, { strokeStyle: ink, lineWidth: 2 });
  if (chosen in cells) context.strokeRect(x(chosen) + 1, y(chosen) + 1, side - 2, side - 2);
}
