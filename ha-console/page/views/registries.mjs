// Registries, with their entries and the nodes that publish them.

/** @import { Column } from "../parts.mjs" */
/** @import { Registry, RegistryEntry } from "../types.mjs" */

import { counted, matcher, number } from "../format.mjs";
import {
  card,
  detailView,
  facts,
  faint,
  filterField,
  link,
  listView,
  nameOf,
  nodeLinks,
  reason,
  table,
} from "../parts.mjs";
import { parameter } from "../route.mjs";
import { eventsOf } from "./timeline.mjs";

/** @param {Registry} registry */
const countOf = ({ publishers }) => publishers.reduce((total, { count }) => total + count, 0);

export function list() {
  /** @type {Column<Registry>[]} */
  const columns = [
    ["Entries", (registry) => number(countOf(registry)), "number"],
    ["Nodes", ({ publishers }) => nodeLinks(publishers)],
  ];
  return listView("registry", columns, {
    words: ({ publishers }) => publishers.map(({ node }) => node).join(" "),
  });
}

/** @param {string} name */
export function detail(name) {
  const view = detailView("registry", name, (registry) => {
    const all = registry.publishers.flatMap(({ node, entries }) => entries.map((entry) => ({ node, entry })));
    const matches = matcher(parameter("q"));
    const rows = all.filter(({ node, entry }) => matches(`${entry.key} ${node}`));
    /** @type {Column<{node: string, entry: RegistryEntry}>[]} */
    const columns = [
      ["Key", ({ entry }) => nameOf(entry.key)],
      ["Node", ({ node }) => link("node", node)],
      [
        "Value",
        ({ entry }) => (entry.text ? reason(entry.text) : faint(counted(entry.bytes, "byte"))),
        "long",
      ],
    ];
    const content = [
      facts([
        ["Entries", number(countOf(registry))],
        all.length < countOf(registry) && ["Listed here", `the first ${number(all.length)}`],
        ["Nodes", number(registry.publishers.length)],
        !registry.shows_values && ["Values", "hidden without --show-payloads"],
      ]),
      card(
        "Entries",
        table(rows, columns, { none: "Nothing matches." }),
        filterField("Filter by key or node"),
      ),
    ];
    return { content };
  });
  return [view, eventsOf("registry", name)];
}
