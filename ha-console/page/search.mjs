// Search for objects and registry entries by name, and the list of keyboard shortcuts.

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
  ...ALL_KINDS.map(
    (kind) => /** @type {[string, string]} */ ([`g ${KINDS[kind].key}`, KINDS[kind].title.toLowerCase()]),
  ),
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
  /** @type {{name: string, what: string, address: () => string}[][]} */
  const ranks = [[], [], []];
  /** @type {(name: string, what: string, address: () => string) => void} */
  const add = (name, what, address) => {
    const rank = name.toLowerCase().startsWith(start) ? Number(name.length > start.length) : 2;
    ranks[rank].push({ name, what, address });
  };
  if (!start) return [];
  for (const kind of ALL_KINDS) {
    const names = platform.names(kind);
    for (const name of kind === "node" ? new Set([...names.map(machineOf), ...names]) : names) {
      if (matches(name)) add(name, KINDS[kind].one, () => href(kind, name));
    }
  }
  for (const [name, { publishers }] of platform.things.registry) {
    for (const { node, entries } of publishers) {
      for (const { key } of entries.filter((entry) => matches(entry.key))) {
        add(key, `entry of ${node} in ${name}`, () => href("registry", name, { q: key }));
      }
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
    location.hash = shown[chosen].address();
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
  const results = shown.map(({ name, what, address }, index) => {
    const props = {
      id: `result-${index}`,
      role: "option",
      href: address(),
      "aria-selected": String(index === chosen),
    };
    return h("a", props, h("span.name", null, name), h("span.faint", null, what));
  });
  const more =
    found.length > SHOWN
      ? `${number(found.length - SHOWN)} more; type on`
      : "↑ ↓ choose, Enter opens, Esc closes";
  const hint = query.trim() && found.length === 0 ? "No name matches." : more;
  render(dialog, field, h("div", { id: "results", role: "listbox" }, results), h("p.faint", null, hint));
}
