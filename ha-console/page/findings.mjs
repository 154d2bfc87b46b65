// Presents problems and states. The page finds no problem by itself: the rules are in `ha-core`.

/** @import { Tone } from "./parts.mjs" */
/** @import { Election, Group, Job, Judged, Kind, Lock, Partitions, Problem, Run, WorkSet } from "./types.mjs" */

import { MINUTE, isOf, machineOf, number, span, withoutColours } from "./format.mjs";
import { knowledge, now, platform } from "./live.mjs";
import { toneOfProblem } from "./parts.mjs";

/** How long a node is still shown after it has left. */
const MISSED_FOR = 5 * MINUTE;
/** The prefix of the keys under which a tab stores the departures that it has dismissed. */
const DISMISSED = "ha-console-dismissed ";

/** @typedef {[tone: Tone, state: string]} Verdict */
/** @typedef {Problem & {tone: Tone, text: string}} Finding */

/** An object's worst problem. @type {(thing: Judged) => Verdict | undefined} */
export function worstProblem({ problems: [worst] }) {
  return worst && [toneOfProblem(worst), worst.cause.replaceAll("-", " ")];
}

/** The node that has vanished, or leads through its other store. @param {Election} election */
export function possibleLeader(election) {
  return election.two_stores?.possible_leader ?? null;
}

/** @type {(election: Election) => Verdict} */
export function judgeElection(election) {
  if (possibleLeader(election)) return [worstProblem(election)?.[0] ?? "info", "leader unknown"];
  return worstProblem(election) ?? (election.leader ? ["good", "has a leader"] : ["info", "changing"]);
}

/** @type {(lock: Lock) => Verdict} */
export function judgeLock(lock) {
  if (lock.paused) return ["info", "paused"];
  if (lock.waiters.length === 0) return lock.holders.length > 0 ? ["good", "held"] : ["idle", "free"];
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
 * The machines whose last node left without a drain, with their departure times. That is no problem of
 * `hactl status --check`, because the store keeps no record of a node that has left.
 */
export function departedMachines() {
  const machines = new Set(Array.from(platform.things.node.keys(), machineOf));
  // The default node name is `HOST-PID`, so it changes on a restart.
  const unnamed = [...platform.things.node].filter(([node, { pid }]) => node.endsWith(`-${pid}`));
  const hosts = new Set(unnamed.map(([node]) => node.replace(/-\d+$/, "")));
  const drains = platform.last.frame.commands.filter(({ action }) => action === "drain");
  /** @type {Map<string, number>} */
  const left = new Map();
  for (const [node, at] of departures()) {
    const name = machineOf(node);
    const isBack = machines.has(name) || hosts.has(name.replace(/-\d+$/, ""));
    const isDismissed = at <= Number(sessionStorage.getItem(DISMISSED + name));
    if (isBack || isDismissed || drains.some((drain) => isOf(node, drain.name))) continue;
    left.set(name, Math.max(at, left.get(name) ?? 0));
  }
  return left;
}

/** Hides a departure in this tab. @type {(machine: string, at: number) => void} */
export function dismiss(machine, at) {
  sessionStorage.setItem(DISMISSED + machine, String(at));
}

/** @type {(problem: Problem) => Finding} */
function describe(problem) {
  const age = problem.since === null ? "" : ` (for ${span(now() - problem.since)})`;
  return { ...problem, tone: toneOfProblem(problem), text: withoutColours(problem.message) + age };
}

/** @type {(finding: Finding) => boolean} */
export const needsAttention = ({ severity }) => severity !== "notice";

/** Returns the problems of `hactl status --check`, worst first, except those that may be out of date. */
export function findings() {
  if (knowledge("problems") === "unknown") return [];
  const order = ["bad", "warn", "info", "idle"];
  const all = [...platform.problems.keys()].toSorted().flatMap((key) => platform.problems.get(key) ?? []);
  const known = all.filter(({ kind }) => knowledge(kind ?? "node") !== "unknown");
  return known.map(describe).toSorted((one, other) => order.indexOf(one.tone) - order.indexOf(other.tone));
}
