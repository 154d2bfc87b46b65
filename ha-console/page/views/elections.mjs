// Elections, with their terms.

/** @import { Column } from "../parts.mjs" */
/** @import { Candidate, Election } from "../types.mjs" */

import { actionButton } from "../actions.mjs";
import { judgeElection } from "../findings.mjs";
import { clock, span } from "../format.mjs";
import { asOf, platform } from "../live.mjs";
import {
  NONE,
  age,
  badge,
  candidateColumns,
  card,
  detailView,
  facts,
  faint,
  link,
  listView,
  nodeLinks,
  stateBadge,
  table,
  token,
} from "../parts.mjs";

export function list() {
  /** @type {Column<Election>[]} */
  const columns = [
    [
      "Leader",
      (it) => (it.leader ? link("node", it.leader.node) : stateBadge("election", judgeElection(it))),
    ],
    ["For", ({ leader }) => age("election", leader?.since), "number"],
    ["Term", ({ leader }) => (leader ? token(leader.token) : NONE), "number extra"],
    ["Candidates", ({ candidates }) => nodeLinks(candidates, 2), "extra"],
    ["Term before", lastTerm, "extra"],
  ];
  return listView("election", columns, { words: ({ leader }) => leader?.node ?? "" });
}

/** @param {Election} election */
function lastTerm({ last_term: last }) {
  if (last === "first") return faint("none");
  if (last?.vanished) return [link("node", last.vanished.node), " vanished"];
  return last?.released ? [link("node", last.released.node), " stepped down"] : faint("not recorded");
}

/** @param {string} name */
export function detail(name) {
  return detailView("election", name, (election) => {
    const { leader, address, candidates } = election;
    /** @type {Column<Candidate>[]} */
    const columns = [
      ...candidateColumns("election"),
      ["", (it) => leader && transferButton(name, leader.node, it), "number"],
    ];
    const content = [
      facts([
        ["Leader", leader ? link("node", leader.node) : NONE],
        ["Term", leader ? token(leader.token) : NONE],
        ["Leads for", age("election", leader?.since)],
        ["Term before", lastTerm(election)],
        address !== null && ["Address", address],
        Boolean(leader?.note) && ["Note", leader?.note],
      ]),
      card(
        "Candidates",
        table(candidates, columns, { none: "No other node stands.", key: ({ node }) => node, size: 15 }),
        faint("in the order in which they try"),
      ),
      terms(name, election),
    ];
    return { state: judgeElection(election), content };
  });
}

/**
 * @param {string} name
 * @param {string} leader
 * @param {Candidate} candidate
 */
function transferButton(name, leader, { node, outranked_by: rival }) {
  const effects = [
    `${leader} ends its work and steps down. Then ${node} leads, in a new term.`,
    "In between, no node leads.",
  ];
  const doomed = [
    `${rival} has a higher priority, and would take over again at once. So the console will refuse this.`,
  ];
  return actionButton("election", {
    verb: "Transfer",
    title: `Transfer ${name} to ${node}`,
    effects: rival ? doomed : effects,
    done: `${node} leads ${name}`,
    request: { action: "transfer", name, to: node },
  });
}

/** @typedef {{token: string, node: string, since?: number | null, until?: number, end?: string}} Term */

/**
 * The terms that the console has seen, the newest first.
 * @param {string} name
 * @param {Election} election
 */
function terms(name, { leader }) {
  /** @type {Map<string, Term>} */
  const seen = new Map();
  for (const { kind, names, verb, node, token: term, at } of platform.changes) {
    if (kind !== "election" || names[0] !== name) continue;
    seen.set(term, {
      ...seen.get(term),
      token: term,
      node,
      ...(verb === "got" ? { since: at } : { until: at, end: verb }),
    });
  }
  if (leader)
    seen.set(String(leader.token), { token: String(leader.token), node: leader.node, since: leader.since });
  /** @type {Column<Term>[]} */
  const columns = [
    ["Term", (term) => token(term.token)],
    ["Leader", ({ node }) => link("node", node)],
    ["From", ({ since }) => (since ? clock(since) : faint("earlier")), "extra"],
    [
      "Lasted",
      ({ since, until }) => (since ? span((until ?? asOf("election")) - since) : NONE),
      "number extra",
    ],
    [
      "End",
      ({ end, until }) =>
        until ? [ending(end), faint(` ${clock(until)}`)] : stateBadge("election", ["good", "goes on"]),
    ],
  ];
  const content = table([...seen.values()].toReversed(), columns, {
    none: "The console has seen no term.",
    page: "terms",
    size: 15,
  });
  return card("Terms", content, faint("as this console saw them"));
}

/** @param {string | undefined} verb */
function ending(verb) {
  if (verb === "lost") return badge("bad", "vanished");
  return badge("idle", verb === "released" ? "stepped down" : "ended");
}
