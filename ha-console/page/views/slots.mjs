// Numbered slots and their holders.

/** @import { Column } from "../parts.mjs" */
/** @import { Holder, Slots } from "../types.mjs" */

import { number } from "../format.mjs";
import { card, detailView, holderColumns, listView, nodeLinks, table } from "../parts.mjs";
import { eventsOf } from "./timeline.mjs";

export function list() {
  /** @type {Column<Slots>[]} */
  const columns = [
    ["Held", ({ holders }) => number(Object.keys(holders).length), "number"],
    ["Holders", ({ holders }) => nodeLinks(Object.values(holders))],
  ];
  return listView("slots", columns);
}

/** @param {string} name */
export function detail(name) {
  /** @type {Column<Holder & {slot: string}>[]} */
  const columns = [["Slot", ({ slot }) => slot, "narrow"], ...holderColumns("slots")];
  const view = detailView("slots", name, ({ holders }) => {
    const rows = Object.entries(holders).map(([slot, holder]) => Object.assign({ slot }, holder));
    return { content: card("Holders", table(rows, columns, { none: "No slot is held." })) };
  });
  return [view, eventsOf("slots", name)];
}
