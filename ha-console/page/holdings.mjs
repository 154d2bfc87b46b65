// What each node holds and waits for. The store has no index by node, so the page builds one.

/** @import { Holder, Kind } from "./types.mjs" */

import { counted, partitionList } from "./format.mjs";
import { platform } from "./live.mjs";

/**
 * @typedef {object} Holding
 * @property {string} node
 * @property {Kind} kind
 * @property {string} name
 * @property {boolean} waits
 * @property {string} role
 * @property {number | null} since
 * @property {number} count The number of partitions, or 1 for other kinds.
 */

/**
 * Lists the holdings of the nodes that `isMeant` selects.
 * @param {(node: string) => boolean} isMeant
 */
export function holdings(isMeant) {
  /** @type {Holding[]} */
  const found = [];
  /** @type {(kind: Kind, name: string, who: {node: string, since?: number | null} | null, role: string, waits?: boolean, count?: number) => unknown} */
  const add = (kind, name, who, role, waits = false, count = 1) =>
    who &&
    isMeant(who.node) &&
    found.push({ node: who.node, kind, name, waits, role, since: who.since ?? null, count });
  const { things } = platform;
  for (const [name, { leader, candidates, two_stores: pair }] of things.election) {
    add("election", name, leader, "leads");
    if (pair?.possible_leader) {
      add("election", name, { node: pair.possible_leader }, "may lead through the other store");
    }
    candidates.forEach((candidate, index) => add("election", name, candidate, place(index, leader), true));
  }
  for (const [name, { holder, candidates, running }] of things.job) {
    add("job", name, holder, running ? "runs it" : "has its next run");
    candidates.forEach((candidate, index) => add("job", name, candidate, place(index, holder), true));
  }
  for (const [name, { owners, assignor, named }] of things.partitions) {
    for (const owner of owners.filter(({ node }) => isMeant(node))) {
      const owned = [...owner.assigned, ...owner.revoking];
      const role = `owns ${counted(owned.length, "partition")}: ${partitionList(owned, named, 4)}`;
      if (owned.length > 0) add("partitions", name, owner, role, false, owned.length);
    }
    add("partitions", name, assignor, "assigns", false, 0);
  }
  for (const [name, { holders }] of things.slots) {
    for (const [slot, holder] of Object.entries(holders)) add("slots", name, holder, `has slot ${slot}`);
  }
  for (const [name, { members }] of things.group) {
    for (const member of members) add("group", name, member, "is a member");
  }
  for (const [name, { publishers }] of things.registry) {
    for (const publisher of publishers.filter(({ node }) => isMeant(node))) {
      const keys = publisher.entries.slice(0, 3).map(({ key }) => key);
      const list = [...keys, ...(publisher.count > keys.length ? ["…"] : [])].join(", ");
      add("registry", name, publisher, `publishes ${counted(publisher.count, "entry")}: ${list}`);
    }
  }
  for (const [name, { holders, waiters }] of things.lock) {
    for (const holder of holders) {
      const role =
        typeof holder.share === "object" ? `holds ${counted(holder.share.permits, "permit")}` : "holds";
      add("lock", name, holder, holder.note ? `${role}: ${holder.note}` : role);
    }
    waiters.forEach((waiter, index) => add("lock", name, waiter, place(index, holders[0]), true));
  }
  return found;
}

/** Whether a drained node keeps this. @param {Holding} holding */
export function outlastsDrain({ kind }) {
  return kind === "lock" || kind === "registry";
}

/**
 * @param {number} index
 * @param {Holder | null | undefined} holder
 */
function place(index, holder) {
  return `${index === 0 ? "next" : `number ${index + 1}`} in line${holder ? `, behind ${holder.node}` : ""}`;
}
