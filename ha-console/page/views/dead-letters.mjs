// The dead letters of a work-set: filtering, selection and bulk actions.

/** @import { Column } from "../parts.mjs" */
/** @import { Item, PastAttempt } from "../types.mjs" */

import { actionButton } from "../actions.mjs";
import { h } from "../dom.mjs";
import { HOUR, SECOND, counted, number } from "../format.mjs";
import { lookUp, platform } from "../live.mjs";
import { NONE, empty, faint, link, reason, table, tabs, token, unless, when } from "../parts.mjs";
import { href, parameter, withParameters } from "../route.mjs";

/** @typedef {{text?: string, newer_than_ms?: number, older_than_ms?: number, ids?: string[]}} Filter */

/** The values of the parameter `age`. @type {[value: string, label: string, filter: Filter][]} */
const AGES = [
  ["", "Any age", {}],
  ["hour", "Last hour", { newer_than_ms: HOUR }],
  ["day", "Last day", { newer_than_ms: 24 * HOUR }],
  ["over-day", "Over a day", { older_than_ms: 24 * HOUR }],
  ["over-week", "Over a week", { older_than_ms: 7 * 24 * HOUR }],
];

/** The selected ids and the address of their page. Only visible items stay selected. */
let selection = { page: "", ids: /** @type {string[]} */ ([]) };

/**
 * @param {string} name
 * @param {number} dead The number of dead letters in the work-set.
 */
export function deadLetters(name, dead) {
  const [text, after] = [parameter("reason"), parameter("after") || null];
  const [age, ageLabel, byAge] = AGES.find(([value]) => value === parameter("age")) ?? AGES[0];
  const filter = { ...byAge, ...(text && { text }) };
  // Each query scans all dead letters.
  const pause = Math.max(1.5 * SECOND, dead / 5);
  /** @type {{value?: {matching: number, items: Item[], next: string | null}, error?: string}} */
  const { value, error } = lookUp("dead-letters", { name, filter, after }, pause);
  const isShown = (/** @type {string} */ id) =>
    selection.page === location.hash && value?.items.some((it) => it.id === id);
  selection = { page: location.hash, ids: selection.ids.filter(isShown) };
  const fields = (dead > 0 || text !== "" || age !== "") && filterFields(text);
  if (error || !value) return [fields, empty(error ? `Unknown: ${error}.` : unless("work-set", "Reading…"))];
  const conditions = [text && `“${text}” in the reason`, age && `age: ${ageLabel.toLowerCase()}`].filter(
    Boolean,
  );
  const buttons =
    selection.ids.length > 0
      ? changeButtons(
          name,
          { ids: selection.ids },
          "selected",
          `Each selected item (${selection.ids.length})`,
        )
      : value.matching > 0 && changeButtons(name, filter, ...scope(conditions, value.matching));
  const steps = [
    h("a.button", after === null ? null : { href: withParameters({ after: "" }) }, "Newest"),
    h("a.button", value.next === null ? null : { href: withParameters({ after: value.next }) }, "Older"),
  ];
  const count = faint(
    `${number(value.matching)} of ${counted(Math.max(dead, value.matching), "dead letter")}`,
  );
  return [
    fields,
    fields && h("div.toolbar", { key: "changes" }, count, h("div.actions", null, buttons)),
    table(value.items, columns(name), { none: dead > 0 ? "Nothing matches." : "None.", key: ({ id }) => id }),
    (after !== null || value.next !== null) && h("footer.pager", null, faint("the newest first"), steps),
  ];
}

/**
 * Describes the items that a filter matches, for a button and its dialog.
 * @type {(conditions: unknown[], count: number) => [string, string]}
 */
function scope(conditions, count) {
  if (conditions.length === 0) return ["all", `Every dead letter (${number(count)} now)`];
  return ["matching", `Every dead letter with ${conditions.join(" and ")} (${number(count)} now)`];
}

/** @param {SubmitEvent & {target: HTMLFormElement}} event */
function onSubmit(event) {
  event.preventDefault();
  location.hash = withParameters({
    reason: event.target.querySelector("input")?.value.trim() ?? "",
    after: "",
  });
}

/** @param {string} text */
function filterFields(text) {
  const label = "Text in the reason";
  const field = h("input.filter", { type: "search", placeholder: label, "aria-label": label, value: text });
  const ages = AGES.map(([value, name]) => /** @type {[string, string]} */ ([value, name]));
  return h(
    "div.toolbar",
    { key: "filter" },
    h("form.actions", { onsubmit: onSubmit }, field, h("button", null, "Filter")),
    tabs("age", ages, { after: "" }),
  );
}

/**
 * @param {string} name
 * @returns {Column<Item>[]}
 */
function columns(name) {
  /** @type {Column<Item>[]} */
  const shown = [
    ["Item", ({ id }) => h("a.name", { href: href("work-set", name, { item: id }) }, id)],
    ["Last failure", (item) => reason(item.reason), "long"],
    ["Worker", ({ history: [last] }) => (last ? workerOf(last) : NONE), "extra"],
    ["Attempts", ({ attempts }) => number(attempts), "number extra"],
    ["Died", ({ ended }) => when("work-set", ended)],
    ["", ({ id }) => redriveButton(name, id), "number extra"],
  ];
  return platform.last.allows_changes ? [["", ({ id }) => tickBox(id), "narrow"], ...shown] : shown;
}

/** @param {string} id */
function tickBox(id) {
  const checked = selection.ids.includes(id);
  const onchange = () => {
    selection.ids = checked ? selection.ids.filter((other) => other !== id) : [...selection.ids, id];
    dispatchEvent(new Event("hashchange"));
  };
  return h("input", { type: "checkbox", "aria-label": `Select ${id}`, checked, onchange });
}

/** @param {PastAttempt} attempt */
export function workerOf({ node, session }) {
  return node === null ? faint("session ", token(session)) : link("node", node);
}

/**
 * @param {string} name
 * @param {string} id
 */
export function redriveButton(name, id) {
  return actionButton("work-set", {
    verb: "Redrive",
    title: `Redrive ${id}`,
    effects: [`The item becomes ready in ${name}, as if it had never failed. A worker runs it again.`],
    done: `${id} was made ready again`,
    request: { action: "redrive", name, id },
  });
}

/**
 * @param {string} name
 * @param {Filter} filter
 * @param {string} word The text used on the buttons.
 * @param {string} subject Begins the sentence of each dialog.
 */
function changeButtons(name, filter, word, subject) {
  return [
    actionButton("work-set", {
      verb: `Redrive ${word}`,
      title: `Redrive ${word} dead letters of ${name}`,
      effects: [`${subject} will become ready, as if it had never failed.`, "The workers run them again."],
      done: `The dead letters of ${name} were made ready again`,
      request: { action: "redrive-dead-letters", name, filter },
      isDrastic: true,
    }),
    actionButton("work-set", {
      verb: `Delete ${word}`,
      title: `Delete ${word} dead letters of ${name}`,
      effects: [
        `${subject} will be deleted, with its payload. This cannot be undone.`,
        "An item that is no longer a dead letter stays.",
      ],
      done: `The dead letters of ${name} were deleted`,
      request: { action: "delete-dead-letters", name, filter },
      isDrastic: true,
    }),
  ];
}
