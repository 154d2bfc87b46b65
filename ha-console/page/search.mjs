// Search for objects by name, and the list of keyboard shortcuts.

/** @import { Kind } from "./types.mjs" */

import { h, render } from "./dom.mjs";
import { machineOf, matcher, number } from "./format.mjs";
import { platform } from "./live.mjs";
import { ALL_KINDS, KINDS, href } from "./route.mjs";

const SHOWN = 12;

/** @type {[string, string][]} */
const KEYS = [
  ["/", "search"],
  ["f", "filter this list"],
  ["j k", "next and previous row"],
  ["g o", "overview"],
  ["g t", "timeline"],
  ["g n", "nodes"],
  ["g e", "elections"],
  ["g l", "locks"],
  ["g p", "partitions"],
  ["g w", "work-sets"],
  ["g j", "jobs"],
  ["g g", "groups"],
  ["g s", "slots"],
  ["t", "dark or light"],
  ["?", "these keys"],
];

const dialog = document.body.appendChild(document.createElement("dialog"));
dialog.className = "palette";
dialog.addEventListener("click", ({ target }) => {
  if (target === dialog || (target instanceof Element && target.closest("a"))) dialog.close();
});

export function openSearch() {
  dialog.replaceChildren();
  dialog.setAttribute("aria-label", "Search");
  showResults("", 0);
  dialog.showModal();
}

export function openKeys() {
  const rows = KEYS.map(([keys, effect]) =>
    h(
      "div",
      null,
      h(
        "dt",
        null,
        keys.split(" ").map((key) => h("kbd", null, key)),
      ),
      h("dd", null, effect),
    ),
  );
  dialog.setAttribute("aria-label", "Keys");
  render(dialog, h("h2", null, "Keys"), h("dl.keys", null, rows));
  dialog.showModal();
}

/**
 * An exact name comes first, then a name that begins with the query.
 * @param {string} query
 */
function find(query) {
  const [matches, start] = [matcher(query), query.trim().toLowerCase()];
  /** @type {[Kind, string][][]} */
  const ranks = [[], [], []];
  for (const kind of start ? ALL_KINDS : []) {
    const names = platform.names(kind);
    for (const name of kind === "node" ? new Set([...names.map(machineOf), ...names]) : names) {
      if (!matches(name)) continue;
      const rank = name.toLowerCase().startsWith(start) ? Number(name.length > start.length) : 2;
      ranks[rank].push([kind, name]);
    }
  }
  return ranks.flat();
}

/**
 * @param {string} query
 * @param {number} chosen
 */
function showResults(query, chosen) {
  const found = find(query);
  const shown = found.slice(0, SHOWN);
  /** @param {KeyboardEvent} event */
  const onkeydown = (event) => {
    const step = { ArrowDown: 1, ArrowUp: shown.length - 1 }[event.key];
    if (shown.length === 0 || (step === undefined && event.key !== "Enter")) return;
    event.preventDefault();
    if (step !== undefined) return showResults(query, (chosen + step) % shown.length);
    location.hash = href(...shown[chosen]);
    dialog.close();
  };
  const field = h("input", {
    role: "combobox",
    placeholder: "Search nodes, elections, locks, work-sets, jobs…",
    "aria-label": "Search",
    "aria-controls": "results",
    "aria-expanded": "true",
    "aria-activedescendant": shown.length > 0 && `result-${chosen}`,
    oninput: (/** @type {{target: HTMLInputElement}} */ { target }) => showResults(target.value, 0),
    onkeydown,
  });
  const results = shown.map(([kind, name], index) => {
    const props = {
      id: `result-${index}`,
      role: "option",
      href: href(kind, name),
      "aria-selected": String(index === chosen),
    };
    return h("a", props, h("span.name", null, name), h("span.faint", null, KINDS[kind].one));
  });
  const more =
    found.length > SHOWN
      ? `${number(found.length - SHOWN)} more; type on`
      : "↑ ↓ choose, Enter opens, Esc closes";
  const hint = query.trim() && found.length === 0 ? "No name matches." : more;
  render(dialog, field, h("div", { id: "results", role: "listbox" }, results), h("p.faint", null, hint));
}
