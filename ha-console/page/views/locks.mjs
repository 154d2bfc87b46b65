// Mutexes, read-write locks and semaphores, with their queues.

/** @import { Column } from "../parts.mjs" */
/** @import { Lock, QueueEntry } from "../types.mjs" */

import { judgeLock } from "../findings.mjs";
import { counted, number } from "../format.mjs";
import {
  NONE,
  age,
  card,
  detailView,
  facts,
  faint,
  holderColumns,
  listView,
  nodeLinks,
  stateBadge,
  table,
  tabs,
} from "../parts.mjs";
import { parameter } from "../route.mjs";
import { eventsOf } from "./timeline.mjs";

export function list() {
  /** @type {Column<Lock>[]} */
  const columns = [
    ["Holder", ({ holders }) => nodeLinks(holders, 2)],
    ["For", ({ holders }) => age("lock", holders[0]?.since), "number extra"],
    [
      "Queue",
      (lock) => (lock.waiters.length > 0 || lock.paused ? stateBadge("lock", judgeLock(lock)) : NONE),
    ],
    ["Kind", (lock) => faint(kindOf(lock), typeof lock.kind === "object" && `, ${permits(lock)}`), "extra"],
    ["Note", ({ holders }) => holders[0]?.note ?? NONE, "extra"],
  ];
  return listView("lock", columns, {
    words: ({ holders }) => holders.map(({ node, note }) => `${node} ${note ?? ""}`).join(" "),
    only: parameter("show") === "contended" ? ({ waiters }) => waiters.length > 0 : undefined,
    tabs: tabs("show", [
      ["", "All"],
      ["contended", "With a queue"],
    ]),
  });
}

/** @param {Lock} lock */
function kindOf({ kind }) {
  if (typeof kind === "object") return "semaphore";
  return kind === "mutex" ? "mutex" : "read-write lock";
}

/** After its number was lowered, a semaphore can have more taken than it has. @param {Lock} lock */
function permits({ kind, holders }) {
  const taken = holders.reduce((sum, { share }) => sum + (typeof share === "object" ? share.permits : 0), 0);
  // The store does not know the number of a paused semaphore without callers.
  const limit = typeof kind === "object" && kind.semaphore > 0 ? ` of ${number(kind.semaphore)}` : "";
  return `${number(taken)}${limit} taken`;
}

/** @param {QueueEntry} entry */
function shareOf({ share }) {
  if (typeof share === "object") return counted(share.permits, "permit");
  return share === "read" ? "read" : "write";
}

/** @param {string} name */
export function detail(name) {
  const view = detailView("lock", name, (lock) => {
    /** @type {Column<QueueEntry>[]} */
    const columns = holderColumns("lock");
    if (lock.kind !== "mutex") columns.splice(1, 0, ["Share", shareOf]);
    /** @type {Column<QueueEntry>} */
    const place = ["Place", (waiter) => lock.waiters.indexOf(waiter) + 1, "narrow"];
    const content = [
      facts([
        ["Kind", kindOf(lock)],
        typeof lock.kind === "object" && ["Permits", permits(lock)],
        typeof lock.kind === "object" && [
          "Their number",
          lock.permits_are_set ? "set by an operator" : "given by the callers",
        ],
        ["Holders", lock.holders.length],
        ["Waiters", lock.waiters.length],
      ]),
      card(
        "Holders",
        table(lock.holders, columns, { none: "None.", page: "holders", size: 15 }),
        faint("times are measured from the request"),
      ),
      card("Queue", table(lock.waiters, [place, ...columns], { none: "No node waits.", size: 15 })),
    ];
    return { state: judgeLock(lock), content };
  });
  return [view, eventsOf("lock", name)];
}
