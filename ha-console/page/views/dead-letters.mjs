// The dead letters of a work-set: filtering, selection and bulk actions.

/** @import { Column } from "../parts.mjs" */
/** @import { Item, PastAttempt } from "../types.mjs" */

import { actionButton } from "../actions.mjs";
import { h } from "../dom.mjs";
import { HOUR, SECOND, counted, number } from "../format.mjs";
import { lookAgain, lookUp, platform } from "../live.mjs";
import { NONE, empty, faint, itemLink, link, reason, table, tabs, token, unless, when } from "../parts.mjs";
import { parameter, withParameters } from "../route.mjs";

/**
 * @typedef {object} Filter
 * @property {string} [text]
 * @property {string} [pattern]
 * @property {number} [newer_than_ms]
 * @property {number} [older_than_ms]
 * @property {string[]} [ids]
 * @property {number} [as_of] The time of the list that the page shows.
 */

/** @typedef {{matching: number, items: Item[], next: string | null, as_of: number}} Page */

/** Each query scans all dead letters, so it waits for a pause of this length in the typing. */
const TYPING = 300;
/** The timer that ends with that pause, or 0. */
let typing = 0;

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
  const [text, after] = [parameter("reason").trim(), parameter("after") || null];
  const [age, ageLabel, byAge] = AGES.find(([value]) => value === parameter("age")) ?? AGES[0];
  const isPattern = /[*?]/.test(text);
  const filter = { ...byAge, ...(text && (isPattern ? { pattern: text } : { text })) };
  const pause = Math.max(1.5 * SECOND, dead / 5);
  /** @type {{value?: Page, error?: string}} */
  const { value, error } = typing ? {} : lookUp("dead-letters", { name, filter, after }, pause);
  const isShown = (/** @type {string} */ id) =>
    selection.page === location.hash && value?.items.some((it) => it.id === id);
  selection = { page: location.hash, ids: selection.ids.filter(isShown) };
  const fields = (dead > 0 || text !== "" || age !== "") && filterFields();
  if (error || !value) return [fields, empty(error ? `Unknown: ${error}.` : unless("work-set", "Reading…"))];
  const byReason = isPattern ? `a reason that matches “${text}”` : `“${text}” in the reason`;
  const conditions = [text && byReason, age && `age: ${ageLabel.toLowerCase()}`].filter(Boolean);
  const buttons = bulkButtons(name, filter, conditions, value);
  const hint = isPattern ? " A pattern must match the whole reason, also in its case." : "";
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
    table(value.items, columns(name), {
      none: dead > 0 ? `Nothing matches.${hint}` : "None.",
      key: ({ id }) => id,
    }),
    (after !== null || value.next !== null) && h("footer.pager", null, faint("the newest first"), steps),
  ];
}

/**
 * The buttons for the selected items, or else for all that the filter has found. They leave out an
 * item that dies after `page` was read.
 * @param {string} name
 * @param {Filter} filter
 * @param {string[]} conditions The filter, in words.
 * @param {Page} page
 */
function bulkButtons(name, filter, conditions, { matching, items, as_of: readAt }) {
  const { ids } = selection;
  if (ids.length > 0) {
    return changeButtons(name, { ids }, ids.length, "selected", `Each selected item (${ids.length})`);
  }
  if (matching === 0) return false;
  // The clock of a worker may be ahead.
  const shown = { ...filter, as_of: Math.max(readAt, ...items.map(({ ended }) => ended ?? 0)) };
  const which = conditions.length > 0 ? ` with ${conditions.join(" and ")}` : "";
  const subject = `Every dead letter${which} (${number(matching)} now)`;
  return changeButtons(name, shown, matching, which ? "matching" : "all", subject);
}

/**
 * Puts each keystroke into the address, so that the list and the buttons never have another filter
 * than the field.
 * @param {{target: HTMLInputElement}} event
 */
function onInput({ target }) {
  clearTimeout(typing);
  typing = window.setTimeout(() => {
    typing = 0;
    lookAgain();
  }, TYPING);
  history.replaceState(null, "", withParameters({ reason: target.value, after: "" }));
  dispatchEvent(new Event("hashchange"));
}

function filterFields() {
  const field = h("input.filter", {
    type: "search",
    placeholder: "Reason: text, or SMTP*",
    "aria-label": "Text in the reason",
    value: parameter("reason"),
    oninput: onInput,
  });
  const ages = AGES.map(([value, name]) => /** @type {[string, string]} */ ([value, name]));
  return h("div.toolbar", { key: "filter" }, h("div.actions", null, field), tabs("age", ages, { after: "" }));
}

/**
 * @param {string} name
 * @returns {Column<Item>[]}
 */
function columns(name) {
  /** @type {Column<Item>[]} */
  const shown = [
    ["Item", ({ id }) => itemLink(name, id)],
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
 * @param {number} shown The number of items that the filter has found.
 * @param {string} word The text used on the buttons.
 * @param {string} subject Begins the sentence of each dialog.
 */
function changeButtons(name, filter, shown, word, subject) {
  return [
    actionButton("work-set", {
      verb: `Redrive ${word}`,
      title: `Redrive ${word} dead letters of ${name}`,
      effects: [`${subject} will become ready, as if it had never failed.`, "The workers run them again."],
      done: `The dead letters of ${name} were made ready again`,
      request: { action: "redrive-dead-letters", name, filter, shown },
      isDrastic: true,
    }),
    actionButton("work-set", {
      verb: `Delete ${word}`,
      title: `Delete ${word} dead letters of ${name}`,
      effects: [
        `${subject} will be deleted, with its payload. This cannot be undone.`,
        "An item that is no longer a dead letter stays, and so does one that has died since.",
      ],
      done: `The dead letters of ${name} were deleted`,
      request: { action: "delete-dead-letters", name, filter, shown },
      isDrastic: true,
    }),
  ];
}
