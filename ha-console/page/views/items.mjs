// The items of a work-set, and the page of one item.

/** @import { Child } from "../dom.mjs" */
/** @import { Column, Tone } from "../parts.mjs" */
/** @import { Item, ItemDetails, PastAttempt, WorkSet } from "../types.mjs" */

import { actionButton } from "../actions.mjs";
import { h } from "../dom.mjs";
import { counted, dateAndClock, number, withoutColours } from "../format.mjs";
import { lookUp, now } from "../live.mjs";
import {
  badge,
  card,
  empty,
  facts,
  faint,
  heading,
  itemLink,
  link,
  reason,
  stateBadge,
  table,
  tabs,
  unless,
  when,
} from "../parts.mjs";
import { href, parameter, withParameters } from "../route.mjs";
import { deadLetters, redriveButton, workerOf } from "./dead-letters.mjs";

/** @type {Record<string, [Tone, string]>} */
const STATES = {
  dead: ["bad", "dead letter"],
  claimed: ["info", "running"],
  ready: ["idle", "ready"],
  delayed: ["idle", "delayed"],
  queued: ["idle", "waits for its key"],
  done: ["good", "done"],
  cancelled: ["idle", "cancelled"],
};

/** @type {(label: string, count: number) => Child} */
const withCount = (label, count) => [label, " ", faint(number(count))];

/**
 * @param {string} name
 * @param {WorkSet} workSet
 */
export function itemsCard(name, workSet) {
  const state = Object.hasOwn(STATES, parameter("state")) ? parameter("state") : "dead";
  /** @type {[string, Child][]} */
  const choices = [
    ["dead", withCount("Dead", workSet.dead)],
    ["claimed", withCount("Running", workSet.claimed)],
    ["ready", withCount("Ready", workSet.ready)],
    ["delayed", withCount("Delayed", workSet.delayed)],
    ["done", "Done"],
    ["cancelled", "Cancelled"],
  ];
  if (workSet.queued > 0 || state === "queued") {
    choices.splice(4, 0, ["queued", withCount("Queued", workSet.queued)]);
  }
  /** @param {SubmitEvent & {target: HTMLFormElement}} event */
  const onsubmit = (event) => {
    event.preventDefault();
    location.hash = href("work-set", name, { item: event.target.querySelector("input")?.value.trim() ?? "" });
  };
  const finder = h(
    "form",
    { onsubmit },
    h("input.filter", {
      placeholder: "Open an item by its id",
      "aria-label": "Id of an item",
      required: true,
    }),
  );
  const list = state === "dead" ? deadLetters(name, workSet.dead) : page(name, state);
  return card("Items", [h("div.toolbar", null, tabs("state", choices, { after: "" })), list], finder);
}

/**
 * @param {string} name
 * @param {string} state
 */
function page(name, state) {
  const after = parameter("after") || null;
  /** @type {{value?: {items: Item[], next: string | null}, error?: string}} */
  const { value, error } = lookUp("items", { name, state, after });
  if (error || !value) return empty(error ? `Unknown: ${error}.` : unless("work-set", "Reading…"));
  /** @type {Record<string, Column<Item>>} */
  const own = {
    claimed: ["Worker", ({ worker }) => (worker?.node ? link("node", worker.node) : faint("has died"))],
    ready: ["Priority", ({ priority }) => priority, "number extra"],
    queued: ["Key", ({ key }) => key],
    delayed: ["Due", ({ due }) => when("work-set", due), "extra"],
  };
  /** @type {Column<Item>[]} */
  const columns = [
    ["Item", ({ id }) => itemLink(name, id)],
    ["Last failure", (item) => item.reason && reason(item.reason), "long"],
    ["Attempts", ({ attempts }) => number(attempts), "number extra"],
    own[state] ?? ["Ended", ({ ended }) => when("work-set", ended), "extra"],
    ["", (item) => itemButton(name, item.id, item.state), "number"],
  ];
  const none = value.next === null ? "None." : "None among the ids up to here. More follow.";
  const steps = [
    h("a.button", after === null ? null : { href: withParameters({ after: "" }) }, "First"),
    h("a.button", value.next === null ? null : { href: withParameters({ after: value.next }) }, "Next"),
  ];
  const pager =
    (after !== null || value.next !== null) && h("footer.pager", null, faint("in the order of ids"), steps);
  return [table(value.items, columns, { none, key: ({ id }) => id }), pager];
}

/**
 * @param {string} name
 * @param {string} id
 */
export function itemView(name, id) {
  /** @type {{value?: ItemDetails | null, error?: string}} */
  const { value: item, error } = lookUp("item", { name, id });
  const above = [h("a", { href: href("work-set") }, "Work-sets"), " / ", link("work-set", name)];
  if (error || !item) {
    const absent =
      item === null ? "There is no such item. It was never added, was removed, or has expired." : "Reading…";
    return [
      heading(id, { above }),
      h("section.card", null, empty(error ? `Unknown: ${error}.` : unless("work-set", absent))),
    ];
  }
  const state = item.state === "ready" && (item.due ?? 0) > now() ? "delayed" : item.state;
  return [
    heading(id, {
      above,
      beside: stateBadge("work-set", STATES[state]),
      actions: itemButton(name, id, state),
    }),
    facts([
      item.key !== null && ["Key", item.key],
      ["Attempts", number(item.attempts)],
      ["Failures", number(item.failures)],
      ["Abandoned by a worker", counted(item.abandonments, "time")],
      ["Priority", item.priority],
      state === "delayed" && ["Due", when("work-set", item.due)],
    ]),
    item.reason && card("Last failure", h("pre", null, withoutColours(item.reason))),
    item.history.length > 0 && attemptsCard(item.history),
    content(item),
  ];
}

/** @param {PastAttempt[]} history */
function attemptsCard(history) {
  /** @type {Column<PastAttempt>[]} */
  const columns = [
    ["No.", (attempt) => attempt.number, "narrow"],
    ["Ended", ({ time }) => dateAndClock(time)],
    ["Worker", workerOf],
    ["End", ({ end }) => badge(end === "postponed" ? "idle" : "bad", end)],
    ["Reason", (attempt) => reason(attempt.reason), "long"],
  ];
  return card("Last attempts", table(history, columns, { none: "" }), faint("the newest first"));
}

/** @param {ItemDetails} item */
function content({ content: stored }) {
  if (!stored) return card("Payload", empty("Hidden. A console shows payloads only with --show-payloads."));
  const headers = Object.entries(stored.headers);
  return [
    stored.payload !== null && card("Payload", h("pre", null, indent(stored.payload))),
    stored.result !== null && card("Result", h("pre", null, indent(stored.result))),
    headers.length > 0 &&
      card("Headers", h("pre", null, headers.map((header) => header.join(": ")).join("\n"))),
  ];
}

/** Indents JSON without parsing it, which would round large numbers. @param {string} json */
function indent(json) {
  let depth = 0;
  const newLine = () => `\n${"  ".repeat(Math.max(0, Math.min(depth, 20)))}`;
  return json.replace(/"(?:[^"\\]|\\.)*"|\{\}|\[\]|[{}[\],:]/g, (piece) => {
    if (piece === "{" || piece === "[") depth += 1;
    if (piece === "}" || piece === "]") depth -= 1;
    if (piece.length > 1) return piece;
    if (piece === ":") return ": ";
    return "}]".includes(piece) ? newLine() + piece : piece + newLine();
  });
}

/**
 * @param {string} name
 * @param {string} id
 * @param {string} state
 */
function itemButton(name, id, state) {
  if (state === "done" || state === "cancelled") return false;
  if (state === "dead") return redriveButton(name, id);
  return actionButton("work-set", {
    verb: "Cancel item",
    title: `Cancel ${id}`,
    effects: [
      "The item ends without a result, and its payload is deleted. This cannot be undone.",
      "If a worker runs it, the worker loses its claim. Work that it has already done is not undone.",
    ],
    done: `${id} is cancelled`,
    request: { action: "cancel", name, id },
    isDrastic: true,
  });
}
