// Nodes, and machines, which group all nodes named `MACHINE/…`.

/** @import { Child } from "../dom.mjs" */
/** @import { Holding } from "../holdings.mjs" */
/** @import { Column, Tone } from "../parts.mjs" */
/** @import { Item, Kind, Task } from "../types.mjs" */

import { actionButton } from "../actions.mjs";
import { h } from "../dom.mjs";
import { departures, worstProblem } from "../findings.mjs";
import { SECOND, counted, isOf, machineOf, matcher, number, sorted, span } from "../format.mjs";
import { holdings, outlastsDrain } from "../holdings.mjs";
import { drainOf, knowledge, look, lookUp, platform } from "../live.mjs";
import {
  NONE,
  age,
  card,
  facts,
  faint,
  filterField,
  heading,
  itemLink,
  link,
  nameOf,
  problemsCard,
  reason,
  stateBadge,
  table,
  token,
  unless,
  watched,
} from "../parts.mjs";
import { ALL_KINDS, KINDS, href, parameter } from "../route.mjs";
import { eventsCard } from "./timeline.mjs";

/** @type {[Kind, string][]} */
const NOUNS = [
  ["election", "election"],
  ["job", "job"],
  ["partitions", "partition"],
  ["slots", "slot"],
  ["lock", "lock"],
  ["group", "group"],
  ["registry", "registry"],
];

export function list() {
  const drained = platform.last.frame.commands
    .filter(({ action }) => action === "drain")
    .map(({ name }) => name);
  const absent = drained.filter((name) => !platform.names("node").some((node) => isOf(node, name)));
  const names = sorted(new Set([...platform.names("node"), ...departures().keys(), ...absent]));
  const none = names.length > 0 ? "Nothing matches." : unless("node", "No node is connected.");
  return [
    heading("Nodes", {
      beside: faint(number(platform.things.node.size)),
      actions: filterField("Filter nodes"),
    }),
    h("section.card", null, nodeTable(names.filter(matcher(parameter("q"))), none)),
  ];
}

/**
 * @param {string[]} names
 * @param {string} none
 */
function nodeTable(names, none) {
  /** @type {Map<string, Holding[]>} */
  const byNode = new Map(names.map((name) => [name, []]));
  for (const holding of holdings((node) => byNode.has(node))) byNode.get(holding.node)?.push(holding);
  /** @type {(name: string, waits: boolean) => Child} */
  const having = (name, waits) =>
    summary(byNode.get(name)?.filter((holding) => holding.waits === waits) ?? []);
  /** @type {Column<string>[]} */
  const columns = [
    ["Node", (name) => watched("node", name)],
    ["State", (name) => stateBadge("node", stateOf(name, platform.things.node.has(name)))],
    ["Holds", (name) => having(name, false)],
    ["Waits for", (name) => having(name, true), "extra"],
    ["Connected for", (name) => age("node", platform.things.node.get(name)?.since), "number extra"],
  ];
  return table(names, columns, { none, key: String });
}

/** Shows the name of a single holding, or a count of several. @param {Holding[]} held */
function summary(held) {
  const phrases = NOUNS.flatMap(([kind, noun]) => {
    const own = held.filter((holding) => holding.kind === kind && holding.count > 0);
    const count = own.reduce((total, holding) => total + holding.count, 0);
    if (count === 0) return [];
    return [
      own.length === 1 && kind !== "partitions"
        ? [faint(noun, " "), link(kind, own[0].name)]
        : counted(count, noun),
    ];
  });
  return phrases.length > 0 ? phrases.map((phrase, index) => [index > 0 && faint(" · "), phrase]) : NONE;
}

/** @type {(name: string, isConnected: boolean) => [Tone, string]} */
function stateOf(name, isConnected) {
  const worst = worstProblem({ problems: platform.things.node.get(name)?.problems ?? [] });
  if (worst && !drainOf(name)) return worst;
  if (drainOf(name)) return ["info", isConnected ? "drained" : "drained, away"];
  if (isConnected) return ["good", "connected"];
  return knowledge("node") === "loading" ? ["idle", "reading"] : ["warn", "not connected"];
}

/** @param {string} name */
export function detail(name) {
  const isMeant = (/** @type {string} */ node) => isOf(node, name);
  const [processes, held] = [platform.names("node").filter(isMeant), holdings(isMeant)];
  const [process, machine] = [platform.things.node.get(name), machineOf(name)];
  if (process) look("node", name);
  const isMachine = processes.some((node) => node !== name);
  const above = [h("a", { href: href("node") }, "Nodes"), machine !== name && [" / ", link("node", machine)]];
  const beside = stateBadge("node", stateOf(name, processes.length > 0));
  return [
    heading(name, { above, beside, actions: drainButtons(name, processes.length > 0) }),
    problemsCard(processes.flatMap((node) => platform.things.node.get(node)?.problems ?? [])),
    process &&
      facts([
        ["Connected for", age("node", process.since)],
        ["Ttl", process.ttl_ms < 10 * SECOND ? `${process.ttl_ms / SECOND} s` : span(process.ttl_ms)],
        ["Process id", process.pid ?? NONE],
        ["Session", token(process.session)],
      ]),
    process && tasksCard(process.tasks, process.reports),
    isMachine && card("Processes", nodeTable(processes, "")),
    card(
      "Holds",
      holdingTable(
        held.filter(({ waits }) => !waits),
        "holds",
        isMachine,
      ),
    ),
    card(
      "Waits for",
      holdingTable(
        held.filter(({ waits }) => waits),
        "waits",
        isMachine,
      ),
    ),
    claims(isMeant),
    eventsCard(
      platform.changes.filter(({ node, from }) => isMeant(node) || (from !== null && isMeant(from))),
    ),
  ];
}

/** @type {Record<string, Tone | undefined>} */
const TASK_TONES = { running: "good", standby: "idle", starting: "info", failing: "bad" };

/**
 * @param {Task[]} tasks
 * @param {boolean} reports
 */
function tasksCard(tasks, reports) {
  /** @type {Column<Task>[]} */
  const columns = [
    ["Task", ({ name }) => nameOf(name)],
    ["State", ({ state }) => stateBadge("node", [TASK_TONES[state] ?? "warn", state.replace("-", " ")])],
    ["For", ({ since }) => age("node", since), "number"],
    ["Last failure", (task) => task.reason && reason(task.reason), "long"],
  ];
  const none = "This node runs a release that is too old to report its tasks. Stop it, and upgrade it.";
  return (
    (tasks.length > 0 || !reports) && card("Tasks", table(tasks, columns, { none, page: "tasks", size: 20 }))
  );
}

/**
 * @param {Holding[]} held
 * @param {string} page
 * @param {boolean} isMachine
 */
function holdingTable(held, page, isMachine) {
  /** @type {Column<Holding>[]} */
  const columns = [
    ["Kind", ({ kind }) => faint(KINDS[kind].one), "narrow"],
    ["Name", ({ kind, name }) => watched(kind, name)],
    ["Role", ({ role }) => role],
    ["For", ({ kind, since }) => age(kind, since), "number extra"],
  ];
  if (isMachine) columns.push(["Node", ({ node }) => link("node", node), "extra"]);
  const none = unless(ALL_KINDS.find((kind) => knowledge(kind) !== "live") ?? "node", "Nothing.");
  return table(held, columns, { none, page, size: 20 });
}

/**
 * The items that the node has claimed. Only the first few work-sets are read, at one query each.
 * @param {(node: string) => boolean} isMeant
 */
function claims(isMeant) {
  const busy = [...platform.things["work-set"]]
    .filter(([, { claimed }]) => claimed > 0)
    .map(([name]) => name);
  const answers = busy
    .slice(0, 8)
    .map((name) => ({ name, ...lookUp("items", { name, state: "claimed", limit: 500 }, 3 * SECOND) }));
  const rows = answers.flatMap(({ name, value }) => {
    const items = /** @type {Item[]} */ (value?.items ?? []);
    return items.filter(({ worker }) => worker?.node && isMeant(worker.node)).map(({ id }) => ({ name, id }));
  });
  const isPartial = busy.length > answers.length || answers.some(({ value, error }) => error || value?.next);
  /** @type {Column<{name: string, id: string}>[]} */
  const columns = [
    ["Work-set", ({ name }) => link("work-set", name)],
    ["Item", ({ name, id }) => itemLink(name, id)],
  ];
  const content = table(rows, columns, {
    none: "None among the claims that were read.",
    page: "claims",
    size: 10,
  });
  return (
    (rows.length > 0 || isPartial) &&
    card("Works on", content, isPartial && faint("not all claims were read"))
  );
}

/**
 * @param {string} name
 * @param {boolean} isConnected
 */
function drainButtons(name, isConnected) {
  const drained = drainOf(name)?.name;
  if (drained !== undefined) {
    return actionButton("node", {
      verb: "Undrain",
      title: `Undrain ${drained}`,
      effects: [`${drained} campaigns in its elections again, and gets jobs, slots, partitions and items.`],
      done: `${drained} takes work again`,
      request: { action: "undrain", name: drained },
    });
  }
  if (!isConnected) return false;
  // `hactl` names workers and short commands `MACHINE/TASK/PID`.
  const task = /^(.+\/.+)\/\d+$/.exec(name)?.[1];
  if (task) return [drainButton(task, "Drain this task"), drainButton(name, "Drain only this process", true)];
  // The library's default is `HOST-PID`, with one more number for each further coordinator.
  const pid = platform.things.node.get(name)?.pid;
  return drainButton(name, "Drain", new RegExp(`-${pid}(\\D\\d+)?$`).test(name));
}

/**
 * @param {string} name
 * @param {string} verb
 * @param {boolean} [hasProcessId] Whether a restart may change the name.
 */
function drainButton(name, verb, hasProcessId) {
  const isMeant = (/** @type {string} */ node) => isOf(node, name);
  const [processes, held] = [
    platform.names("node").filter(isMeant),
    holdings(isMeant).filter((it) => !it.waits),
  ];
  const led = held.filter(({ kind }) => kind === "election").map((holding) => holding.name);
  const hasSuccessor = (/** @type {string} */ election) =>
    platform.things.election.get(election)?.candidates.some(({ node }) => !isMeant(node));
  const orphaned = led.filter((election) => !hasSuccessor(election));
  const kept = held.filter(outlastsDrain).map((holding) => `${KINDS[holding.kind].one} ${holding.name}`);
  const more = kept.length > 3 ? ` and ${number(kept.length - 3)} more` : "";
  const effects = [
    `${name} (${counted(processes.length, "node")}) gives up its leaderships, jobs, slots and partitions, and gets no new ones.`,
    led.length > 0 && `It leads ${led.join(", ")} now.`,
    orphaned.length > 0 && `No other node campaigns in ${orphaned.join(", ")}, so there will be no leader.`,
    "It finishes the items and the runs that it has started, and keeps its locks and its entries in registries.",
    kept.length > 0 && `So it will still hold ${kept.slice(0, 3).join(", ")}${more}.`,
    hasProcessId
      ? "The drain covers only this name. If its number is a process id, a restarted process is not drained."
      : `The drain stays until you undo it, also across restarts. It covers each node named ${name} or ${name}/…`,
  ];
  return actionButton("node", {
    verb,
    title: `Drain ${name}`,
    effects: effects.filter((effect) => effect !== false),
    done: `${name} has no work left, and can be shut down`,
    doneExcept: (rest) => `${name} is drained, but ${rest}`,
    request: { action: "drain", name },
    isDrastic: true,
  });
}
