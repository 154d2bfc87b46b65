// Judges each thing, and so answers "is all well?". The README lists these rules.

/** @import { Tone } from "./parts.mjs" */
/** @import { Election, Group, Job, Kind, Lock, Partitions, Run, WorkSet } from "./types.mjs" */

import { MINUTE, SECOND, counted, isOf, machineOf, number, span } from "./format.mjs";
import { asOf, knowledge, now, platform } from "./live.mjs";
import { memberState } from "./parts.mjs";

/** A wait that is longer than this deserves a look: for a lock, or of an item for a worker. */
const LONG_WAIT = 5 * MINUTE;
/** A job may begin this much after its time. */
const LATE = MINUTE;
/** A node that has left is shown for so long. */
const MISSED_FOR = 5 * MINUTE;

/** @typedef {[tone: Tone, state: string, explanation?: string]} Verdict With an explanation, the overview lists it. */
/** @typedef {{tone: Tone, kind: Kind, name: string, text: string}} Finding */

/** @type {(election: Election) => Verdict} */
export function judgeElection({ leader, candidates, last_term: last }) {
  if (leader) return ["good", "has a leader"];
  const vanished = typeof last === "object" && last?.vanished?.node;
  if (candidates.length > 0)
    return ["warn", "electing", `has no leader yet; ${counted(candidates.length, "candidate")}`];
  if (vanished) return ["bad", "no leader", `has no leader: ${vanished} has vanished, and no node stands`];
  // The store keeps an election for good, also one that no service uses any more.
  return ["idle", "vacant", "is vacant: its last leader has resigned, and no node stands"];
}

/** @type {(lock: Lock) => Verdict} */
export function judgeLock({ holders, waiters }) {
  if (waiters.length === 0) return ["good", "held"];
  const [state, waited] = [
    `${number(waiters.length)} waiting`,
    asOf("lock") - (waiters[0].since ?? Infinity),
  ];
  if (waited < LONG_WAIT) return ["info", state];
  return [
    "warn",
    state,
    `has kept ${waiters[0].node} waiting for ${span(waited)}; ${holders[0]?.node} holds it`,
  ];
}

/** @type {(partitions: Partitions) => Verdict} */
export function judgePartitions({ count, members, owners, unassigned }) {
  const present = new Set(members.map(({ node }) => node));
  const absent = owners.filter(({ node }) => !present.has(node));
  const idle = absent.reduce((sum, owner) => sum + owner.assigned.length + owner.revoking.length, unassigned);
  if (members.length === 0) return ["bad", "no member", "have no member, so none of them runs"];
  if (idle > 0)
    return ["warn", "incomplete", `have ${number(idle)} of ${number(count)} without a live owner`];
  return owners.some(({ revoking }) => revoking.length > 0) ? ["info", "moving"] : ["good", "assigned"];
}

/** @type {(workSet: WorkSet) => Verdict} */
export function judgeWorkSet({ paused, ready, claimed, dead, since, workers }) {
  const waited = asOf("work-set") - (since ?? Infinity);
  const letters = dead > 0 ? `; it has ${counted(dead, "dead letter")}` : "";
  if (paused)
    return [
      dead > 0 ? "warn" : "info",
      "paused",
      `is paused, with ${counted(ready, "ready item")}${letters}`,
    ];
  if (workers === 0 && ready + claimed > 0) {
    return ["bad", "no worker", `has ${counted(ready + claimed, "open item")} and no worker${letters}`];
  }
  if (waited >= LONG_WAIT)
    return ["warn", "behind", `has an item that has waited for ${span(waited)}${letters}`];
  if (dead > 0) return ["warn", "dead letters", `has ${counted(dead, "dead letter")}`];
  return ready + claimed > 0 ? ["good", "working"] : ["good", "idle"];
}

/** When the page first saw each report. @type {WeakMap<Job, number>} */
const seenAt = new WeakMap();

/**
 * A report takes several requests. A run that ends between two of them looks cut short, until the
 * next report.
 * @param {Job} job
 */
function hasLasted(job) {
  if (!seenAt.has(job)) seenAt.set(job, now());
  return now() - (seenAt.get(job) ?? 0) >= 2 * SECOND;
}

/** @type {(job: Job) => Verdict} */
export function judgeJob(job) {
  const ended = job.history.at(job.running ? 1 : 0);
  const late = asOf("job") - (job.next_due ?? Infinity);
  if (job.paused) return ["info", "paused", "is paused"];
  if (job.running) return ["good", "running"];
  if (late > LATE) return ["bad", "overdue", `is overdue by ${span(late)}`];
  if (ended?.failure !== undefined) return ["bad", "failed", `has failed on ${ended.node}: ${ended.failure}`];
  if (ended && !ended.finished)
    return hasLasted(job) ? ["warn", "cut short", `was cut short on ${ended.node}`] : ["idle", "ending"];
  return job.request ? ["info", "requested"] : ["good", "scheduled"];
}

/** @type {(run: Run, isRunning: boolean) => [Tone, string]} */
export function judgeRun(run, isRunning) {
  if (isRunning) return ["info", "running"];
  if (run.failure !== undefined) return ["bad", run.timed_out ? "timed out" : "failed"];
  return run.finished ? ["good", "succeeded"] : ["warn", "cut short"];
}

/** @type {(group: Group) => Verdict} */
export function judgeGroup({ members }) {
  const unready = members.filter((member) => memberState(member)[0] === "warn").length;
  if (unready === 0) return members.length > 0 ? ["good", "ready"] : ["idle", "empty"];
  return ["warn", "not ready", `has ${number(unready)} of ${counted(members.length, "member")} not ready`];
}

/**
 * The nodes that have left lately and are not back, each with the time. Scripts come and go, so a
 * node does not count if its stay was short and it had nothing but locks and runs.
 */
export function departures() {
  /** @type {Map<string, number>} */
  const left = new Map();
  const passing = new Map(left);
  for (const { kind, verb, node, at } of platform.changes) {
    if (kind === "node" && verb === "got") passing.set(node, at);
    else if (kind === "node" && now() - at < MISSED_FOR) left.set(node, at);
  }
  for (const { kind, node } of left.size > 0 ? platform.changes : []) {
    if (kind !== "node" && kind !== "lock" && kind !== "job") passing.delete(node);
  }
  for (const [node, at] of left) {
    if (platform.things.node.has(node) || at - (passing.get(node) ?? 0) < MINUTE) left.delete(node);
  }
  return left;
}

/**
 * A process that ends is routine, so only a whole machine that is gone is a warning.
 * @returns {Finding[]}
 */
function aboutNodes() {
  const machines = new Set(Array.from(platform.things.node.keys(), machineOf));
  // The default name of a node is `HOST-PID`, so it has another one after a restart.
  const unnamed = [...platform.things.node].filter(([node, { pid }]) => node.endsWith(`-${pid}`));
  const hosts = new Set(unnamed.map(([node]) => node.replace(/-\d+$/, "")));
  const drains = platform.last.frame.commands.filter(({ action }) => action === "drain");
  /** @type {Map<string, Finding>} */
  const found = new Map();
  for (const [node, at] of departures()) {
    const name = machineOf(node);
    const isBack = machines.has(name) || hosts.has(name.replace(/-\d+$/, ""));
    if (isBack || drains.some((drain) => isOf(node, drain.name))) continue;
    const ago = now() - at < SECOND ? "just now" : `${span(now() - at)} ago`;
    found.set(name, { tone: "warn", kind: "node", name, text: `left ${ago}, and is not back` });
  }
  for (const { name, since } of drains) {
    found.set(name, {
      tone: "info",
      kind: "node",
      name,
      text: `has been drained for ${span(now() - since)}`,
    });
  }
  return [...found.values()];
}

/** All that deserves attention, the worst first. A kind that is unknown has no findings. */
export function findings() {
  const found = aboutNodes();
  /** @type {<T>(kind: Kind, things: Map<string, T>, judge: (report: T) => Verdict) => void} */
  const add = (kind, things, judge) => {
    for (const [name, report] of things) {
      const [tone, , text] = judge(report);
      if (text) found.push({ tone, kind, name, text });
    }
  };
  const { things, unreadable } = platform;
  add("election", things.election, judgeElection);
  add("partitions", things.partitions, judgePartitions);
  add("work-set", things["work-set"], judgeWorkSet);
  add("job", things.job, judgeJob);
  add("lock", things.lock, judgeLock);
  add("group", things.group, judgeGroup);
  for (const [kind, name, error] of unreadable.values())
    found.push({ tone: "bad", kind, name, text: `is unreadable: ${error}` });
  const order = ["bad", "warn", "info", "idle"];
  const known = found.filter(({ kind }) => knowledge(kind) !== "unknown");
  return known.toSorted((one, other) => order.indexOf(one.tone) - order.indexOf(other.tone));
}
