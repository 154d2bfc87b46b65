// Collects the problems of all objects to answer "is all well?". The rules are in `ha-core`.

/** @import { Tone } from "./parts.mjs" */
/** @import { Election, Group, Job, Judged, Kind, Lock, Partitions, Problem, Run, WorkSet } from "./types.mjs" */

import { MINUTE, SECOND, isOf, machineOf, number, span, withoutColours } from "./format.mjs";
import { asOf, knowledge, now, platform } from "./live.mjs";
import { toneOfProblem } from "./parts.mjs";

/** How long a node is still shown after it has left. */
const MISSED_FOR = 5 * MINUTE;

/** @typedef {[tone: Tone, state: string]} Verdict */
/** @typedef {{tone: Tone, kind: Kind, name: string, text: string}} Finding */

/** An object's worst problem. @type {(thing: Judged) => Verdict | undefined} */
export function worstProblem({ problems: [worst] }) {
  return worst && [toneOfProblem(worst), worst.cause.replaceAll("-", " ")];
}

/** @type {(election: Election) => Verdict} */
export function judgeElection(election) {
  return worstProblem(election) ?? (election.leader ? ["good", "has a leader"] : ["info", "changing"]);
}

/** @type {(lock: Lock) => Verdict} */
export function judgeLock(lock) {
  if (lock.waiters.length === 0) return ["good", "held"];
  return [worstProblem(lock)?.[0] ?? "info", `${number(lock.waiters.length)} waiting`];
}

/** @type {(partitions: Partitions) => Verdict} */
export function judgePartitions(partitions) {
  const isMoving = partitions.owners.some(({ revoking }) => revoking.length > 0);
  return worstProblem(partitions) ?? (isMoving ? ["info", "moving"] : ["good", "assigned"]);
}

/** @type {(workSet: WorkSet) => Verdict} */
export function judgeWorkSet(workSet) {
  const worst = worstProblem(workSet);
  if (worst && workSet.paused) return [worst[0], "paused"];
  return worst ?? ["good", workSet.ready + workSet.claimed > 0 ? "working" : "idle"];
}

/** @type {(job: Job) => Verdict} */
export function judgeJob(job) {
  if (job.running) return [worstProblem(job)?.[0] ?? "good", "running"];
  return worstProblem(job) ?? (job.request ? ["info", "requested"] : ["good", "scheduled"]);
}

/** @type {(run: Run, isRunning: boolean) => [Tone, string]} */
export function judgeRun(run, isRunning) {
  if (isRunning) return ["info", "running"];
  if (run.failure !== undefined) return ["bad", run.timed_out ? "timed out" : "failed"];
  return run.finished ? ["good", "succeeded"] : ["warn", "cut short"];
}

/** @type {(group: Group) => Verdict} */
export function judgeGroup(group) {
  return worstProblem(group) ?? (group.members.length > 0 ? ["good", "ready"] : ["idle", "empty"]);
}

/**
 * The nodes that left recently and have not returned, with their departure times. To skip scripts,
 * this ignores short-lived nodes that held only locks and job runs.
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
 * Finds departed nodes, which the rules cannot see because the store keeps no record of them.
 * Process exits are routine, so only the loss of a whole machine is a warning.
 * @returns {Finding[]}
 */
function aboutNodes() {
  const machines = new Set(Array.from(platform.things.node.keys(), machineOf));
  // The default node name is `HOST-PID`, so it changes on a restart.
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

/** @type {(problem: Problem) => Finding} */
function describe(problem) {
  const { kind, name, message, since } = problem;
  const age = since === null ? "" : ` (for ${span(asOf(kind) - since)})`;
  return { tone: toneOfProblem(problem), kind, name, text: withoutColours(message) + age };
}

/** @type {(finding: Finding) => boolean} */
export const needsAttention = ({ tone }) => tone === "bad" || tone === "warn";

/** Returns all findings, worst first. A kind whose state is unknown has none. */
export function findings() {
  const found = aboutNodes();
  for (const things of [...Object.values(platform.things), platform.unreadable]) {
    for (const { problems } of things.values()) for (const problem of problems) found.push(describe(problem));
  }
  const order = ["bad", "warn", "info", "idle"];
  const known = found.filter(({ kind }) => knowledge(kind) !== "unknown");
  return known.toSorted((one, other) => order.indexOf(one.tone) - order.indexOf(other.tone));
}
