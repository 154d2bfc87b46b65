// The components that all views share.

/** @import { Child, Children } from "./dom.mjs" */
/** @import { Candidate, Holder, Kind, Member, Problem, Reports } from "./types.mjs" */

import { h } from "./dom.mjs";
import { SECOND, dateAndClock, matcher, number, span, withoutColours } from "./format.mjs";
import { asOf, knowledge, look, platform } from "./live.mjs";
import { KINDS, href, parameter, withParameters } from "./route.mjs";

/** @typedef {"good" | "warn" | "bad" | "info" | "idle"} Tone */

/**
 * @template Row
 * @typedef {[heading: string, cell: (row: Row, name: string) => Child, classes?: string]} Column
 *   The class `number` right-aligns a column. On a phone, `extra` hides it and `long` puts it on
 *   its own line.
 */

/** Rows per table page: few enough to draw within milliseconds. */
const PAGE = 50;

export const NONE = h("span.faint", null, "–");

/**
 * Shows a name, as a link if it has an `address`. Its length decides where it may wrap.
 * @param {string} name
 * @param {string} [address]
 */
export function nameOf(name, address) {
  const length = name.length > 20 ? "lengthy" : name.length > 12 && "medium";
  return h(address ? "a.name" : "span.name", { href: address, class: length }, name);
}

/**
 * @param {Kind} kind
 * @param {string} name
 */
export function link(kind, name) {
  return nameOf(name, href(kind, name));
}

/**
 * @param {string} workSet
 * @param {string} id
 */
export function itemLink(workSet, id) {
  return nameOf(id, href("work-set", workSet, { item: id }));
}

/** Links to the first few nodes. @param {readonly {node: string}[]} nodes */
export function nodeLinks(nodes, most = 3) {
  if (nodes.length === 0) return NONE;
  const links = nodes.slice(0, most).map(({ node }, index) => [index > 0 && ", ", link("node", node)]);
  return [links, nodes.length > most && faint(` and ${number(nodes.length - most)} more`)];
}

/** @param {Children} children */
export function faint(...children) {
  return h("span.faint", null, children);
}

/**
 * @param {Tone} tone
 * @param {string} text
 */
export function badge(tone, text) {
  return h("span.badge", { class: tone }, text);
}

/**
 * The state badge of an object. If the data is stale, it shows the state as a past one.
 * @param {Kind} kind
 * @param {[Tone, string]} state
 */
export function stateBadge(kind, [tone, text]) {
  return knowledge(kind) === "unknown" ? h("span.badge.unknown", null, `was: ${text}`) : badge(tone, text);
}

/**
 * Shows the time elapsed since `since`.
 * @param {Kind} kind
 * @param {number | null | undefined} since
 */
export function age(kind, since) {
  return since ? h("time", { title: dateAndClock(since) }, span(asOf(kind) - since)) : NONE;
}

/**
 * Shows a past or future time relative to now.
 * @param {Kind} kind
 * @param {number | null | undefined} time
 */
export function when(kind, time) {
  if (!time) return NONE;
  const ahead = time - asOf(kind);
  const text = ahead > 0 ? `in ${span(ahead)}` : `${span(-ahead)} ago`;
  return h("time", { title: dateAndClock(time) }, Math.abs(ahead) < SECOND ? "now" : text);
}

/** Shows a failure reason. @param {string | null | undefined} text */
export function reason(text) {
  return text ? h("span.reason", null, withoutColours(text)) : NONE;
}

/** @param {string | number} value */
export function token(value) {
  return h("span.token", null, value);
}

/**
 * @param {Child} title
 * @param {{above?: Child, beside?: Child, actions?: Child}} [parts]
 */
export function heading(title, { above, beside, actions } = {}) {
  return h(
    "header.heading",
    null,
    h("div", null, above && h("p.above", null, above), h("div.title", null, h("h1", null, title), beside)),
    h("div.actions", null, actions),
  );
}

/**
 * @param {string} title
 * @param {Child} content
 * @param {Child} [aside] Shown to the right of the title.
 */
export function card(title, content, aside) {
  const header = h("header", null, h("h2", null, title), aside && h("div.aside", null, aside));
  return h("section.card", { key: title, "aria-label": title }, header, content);
}

/** @param {Children} text */
export function empty(...text) {
  return h("p.empty", null, text);
}

/** @param {([string, Child] | false)[]} pairs */
export function facts(pairs) {
  const items = pairs.map((pair) => pair && h("div", null, h("dt", null, pair[0]), h("dd", null, pair[1])));
  return h("dl.facts", null, items);
}

/**
 * Links that choose the value of a parameter. The first choice is the default.
 * @param {string} name
 * @param {[value: string, label: Child][]} choices
 * @param {Record<string, string>} [resets] Other parameters that a choice changes.
 */
export function tabs(name, choices, resets = { page: "" }) {
  const chosen = choices.some(([value]) => value === parameter(name)) ? parameter(name) : choices[0][0];
  const links = choices.map(([value, label]) =>
    h(
      "a",
      { href: withParameters({ ...resets, [name]: value }), "aria-current": value === chosen && "true" },
      label,
    ),
  );
  return h("nav.tabs", { "aria-label": name }, links);
}

/** @param {{target: HTMLInputElement}} event */
function onFilter({ target }) {
  history.replaceState(null, "", withParameters({ q: target.value, page: "" }));
  dispatchEvent(new Event("hashchange"));
}

/** The field for the parameter `q`. @param {string} label */
export function filterField(label) {
  return h("input.filter", {
    type: "search",
    placeholder: label,
    "aria-label": label,
    value: parameter("q"),
    oninput: onFilter,
  });
}

/**
 * Returns the rows of the page selected by the parameter `name`, and the pagination links.
 * @template Row
 * @param {readonly Row[]} rows
 */
export function paged(rows, name = "page", size = PAGE) {
  const last = Math.max(1, Math.ceil(rows.length / size));
  const page = Math.min(Math.max(1, Number.parseInt(parameter(name), 10) || 1), last);
  const [first, end] = [(page - 1) * size, Math.min(page * size, rows.length)];
  /** @type {(label: string, to: number) => Child} */
  const step = (label, to) =>
    h("a.button", to >= 1 && to <= last ? { href: withParameters({ [name]: to }) } : null, label);
  const place = faint(`${number(first + 1)}–${number(end)} of ${number(rows.length)}`);
  const pager =
    last > 1 && h("footer.pager", null, place, step("Previous", page - 1), step("Next", page + 1));
  return { rows: rows.slice(first, end), pager };
}

/**
 * @template Row
 * @param {readonly Row[]} all
 * @param {Column<Row>[]} columns
 * @param {{none: Child, key?: (row: Row) => string, page?: string, size?: number}} options
 */
export function table(all, columns, { none, key, page, size }) {
  if (all.length === 0) return empty(none);
  const { rows, pager } = paged(all, page, size);
  const headings = columns.map(([text, , classes]) => h("th", { class: classes, scope: "col" }, text));
  /** @param {Row} row */
  const cells = (row) =>
    columns.map(([, cell, classes]) => h("td", { class: classes }, cell(row, key?.(row) ?? "")));
  const body = rows.map((row) => h("tr", { key: key?.(row) }, cells(row)));
  const grid = h("table", null, h("thead", null, h("tr", null, headings)), h("tbody", null, body));
  return [h("div.scroll", null, grid), pager];
}

/**
 * The placeholder for an empty list. It says "none" only if the data is current.
 * @param {Kind} kind
 * @param {string} none
 */
export function unless(kind, none) {
  return { live: none, loading: "Reading…", unknown: "Unknown." }[knowledge(kind)];
}

/**
 * The list view of all objects of a kind.
 * @template {Kind} K
 * @param {K} kind
 * @param {Column<Reports[K]>[]} columns The columns after the name. A cell also receives the name.
 * @param {{words?: (report: Reports[K]) => string, only?: (report: Reports[K]) => boolean, tabs?: Child}} [options]
 * `words` is the text that the filter searches besides the name.
 */
export function listView(kind, columns, { words, only, tabs: choices } = {}) {
  /** @type {Map<string, Reports[K]>} */
  const things = platform.things[kind];
  const { title, one } = KINDS[kind];
  const reportOf = (/** @type {string} */ name) => /** @type {Reports[K]} */ (things.get(name));
  const [query, matches] = [parameter("q"), matcher(parameter("q"))];
  let names = platform.names(kind);
  if (only) names = names.filter((name) => only(reportOf(name)));
  if (query) names = names.filter((name) => matches(`${name} ${words?.(reportOf(name)) ?? ""}`));
  /** @type {Column<string>[]} */
  const named = columns.map(([text, cell, classes]) => [text, (name) => cell(reportOf(name), name), classes]);
  const none =
    things.size > 0 ? "Nothing matches." : unless(kind, `This namespace has no ${title.toLowerCase()}.`);
  return [
    heading(title, {
      beside: faint(number(things.size)),
      actions: [choices, filterField(`Filter ${title.toLowerCase()}`)],
    }),
    h(
      "section.card",
      null,
      table(names, [[one, (name) => watched(kind, name)], ...named], { none, key: String }),
    ),
  ];
}

/**
 * Links to an object whose state is shown next to it, and marks the object as visible.
 * @param {Kind} kind
 * @param {string} name
 */
export function watched(kind, name) {
  look(kind, name);
  return link(kind, name);
}

/**
 * The detail view of one object, or a notice that it does not exist.
 * @template {Kind} K
 * @param {K} kind
 * @param {string} name
 * @param {(report: Reports[K]) => {state?: [Tone, string], actions?: Child, content: Child}} describe
 */
export function detailView(kind, name, describe) {
  look(kind, name);
  const report = /** @type {Map<string, Reports[K]>} */ (platform.things[kind]).get(name);
  const above = h("a", { href: href(kind) }, KINDS[kind].title);
  if (!report) {
    const absent =
      kind === "lock" ? "No node holds this lock or waits for it." : "The store has nothing with this name.";
    const text = platform.unreadable.get(`${kind} ${name}`)?.unreadable ?? unless(kind, absent);
    return [heading(name, { above }), h("section.card", null, empty(text))];
  }
  const { state, actions, content } = describe(report);
  return [
    heading(name, { above, beside: state && stateBadge(kind, state), actions }),
    problemsCard(report.problems),
    content,
  ];
}

/**
 * @param {Problem} problem
 * @returns {Tone}
 */
export function toneOfProblem({ severity, cause }) {
  if (severity === "notice") return cause === "vacant" ? "idle" : "info";
  return severity === "warning" ? "warn" : "bad";
}

/** The problems card on an object's detail page. @param {Problem[]} problems */
export function problemsCard(problems) {
  const items = problems
    .filter(({ severity }) => severity !== "notice")
    .map((it) =>
      h("li", null, h("span.dot", { class: toneOfProblem(it) }), reason(`${it.name} ${it.message}`)),
    );
  return items.length > 0 && card("Problems", h("ul.findings", null, items));
}

/**
 * @param {Kind} kind
 * @returns {Column<Holder>[]}
 */
export function holderColumns(kind) {
  return [
    ["Node", ({ node }) => link("node", node)],
    ["For", ({ since }) => age(kind, since), "number"],
    ["Token", (holder) => token(holder.token), "number extra"],
    ["Note", ({ note }) => note ?? NONE],
  ];
}

/**
 * @param {Kind} kind
 * @returns {Column<Candidate>[]}
 */
export function candidateColumns(kind) {
  return [
    ["Node", ({ node }) => link("node", node)],
    ["Priority", ({ priority }) => priority, "number"],
    ["Stands for", ({ since }) => age(kind, since), "number"],
  ];
}

/**
 * @param {Member} member
 * @returns {[Tone, string]}
 */
export function memberState({ status, ready }) {
  if (status.toLowerCase() === "drained") return ["info", "drained"];
  return ready ? ["good", "ready"] : ["warn", "not ready"];
}
