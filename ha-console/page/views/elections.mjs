// Elections, with their terms.

/** @import { Column, Tone } from "../parts.mjs" */
/** @import { Candidate, Election, Holder, Term } from "../types.mjs" */

import { actionButton } from "../actions.mjs";
import { judgeElection, possibleLeader } from "../findings.mjs";
import { dateAndClock, span } from "../format.mjs";
import { asOf } from "../live.mjs";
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
  reason,
  stateBadge,
  table,
  token,
} from "../parts.mjs";

export function list() {
  /** @type {Column<Election>[]} */
  const columns = [
    [
      "Leader",
      (it) => [
        it.leader && link("node", it.leader.node),
        " ",
        (!it.leader || it.two_stores?.can_fail_over === false) && stateBadge("election", judgeElection(it)),
      ],
    ],
    ["For", ({ leader }) => age("election", leader?.since), "number"],
    ["Term", ({ leader }) => (leader ? token(leader.token) : NONE), "number extra"],
    ["Candidates", ({ candidates }) => nodeLinks(candidates, 2), "extra"],
    ["Term before", lastTerm, "extra"],
  ];
  return listView("election", columns, { words: ({ leader }) => leader?.node ?? "" });
}

/** @param {Election} election */
function lastTerm(election) {
  const last = election.terms.at(election.leader || possibleLeader(election) ? 1 : 0);
  if (last) return [link("node", last.node), " ", ending(last)[1]];
  return faint(election.last_term === "first" ? "none" : "not recorded");
}

/** @param {string} name */
export function detail(name) {
  return detailView("election", name, (election) => {
    const { leader, address, candidates } = election;
    /** @type {Column<Candidate>[]} */
    const columns = [
      ...candidateColumns("election"),
      ["", (it) => leader && transferButton(name, election, leader, it), "number"],
    ];
    const content = [
      facts([
        ["Leader", leader ? link("node", leader.node) : absentLeader(election)],
        ["Term", leader ? token(leader.token) : NONE],
        ["Leads for", age("election", leader?.since)],
        ["Term before", lastTerm(election)],
        election.two_stores !== undefined && [
          "Stores",
          election.two_stores.can_fail_over ? "two" : "two; no failover is possible now",
        ],
        address !== null && ["Address", address],
        Boolean(leader?.note) && ["Note", leader?.note],
      ]),
      card(
        "Candidates",
        table(candidates, columns, { none: "No other candidates.", key: ({ node }) => node, size: 15 }),
        faint("in the order in which they try"),
      ),
      terms(election),
    ];
    return { state: judgeElection(election), content };
  });
}

/** @param {Election} election */
function absentLeader(election) {
  const node = possibleLeader(election);
  return node ? ["unknown: ", link("node", node), " has vanished, or leads through the other store"] : NONE;
}

/**
 * @param {string} name
 * @param {Election} election
 * @param {Holder} leader
 * @param {Candidate} candidate
 */
function transferButton(name, { two_stores: pair }, leader, { node, outranked_by: rival }) {
  const transfer = `${leader.node} ends its work and steps down. Then ${node} leads, in a new term.`;
  const effects = pair
    ? [
        `If both stores allow a failover, ${transfer}`,
        "Otherwise nothing changes, and the console says why. You can then end the term all the same.",
      ]
    : [transfer, "In between, no node leads."];
  const doomed = [
    `${rival} has a higher priority, and would take over again at once. So the console will refuse this.`,
  ];
  return actionButton("election", {
    verb: "Transfer",
    title: `Transfer ${name} to ${node}`,
    effects: rival ? doomed : effects,
    done: `${node} leads ${name}`,
    request: { action: "transfer", name, to: node, term: String(leader.token) },
  });
}

/** @param {Election} election */
function terms(election) {
  /** @param {Term} term */
  const endBadge = (term) => {
    if (term === election.terms[0] && possibleLeader(election))
      return stateBadge("election", ["warn", "may go on"]);
    return term.end === "ongoing" ? stateBadge("election", ending(term)) : badge(...ending(term));
  };
  /** @type {Column<Term>[]} */
  const columns = [
    ["Leader", ({ node }) => link("node", node)],
    ["From", ({ since }) => (since ? dateAndClock(since) : faint("not recorded"))],
    ["Lasted", (term) => length(term, election.terms[election.terms.indexOf(term) - 1]), "number extra"],
    ["Term", (term) => (term.token === null ? NONE : token(term.token)), "number extra"],
    ["End", endBadge],
    ["Reason", why, "long"],
  ];
  const content = table(election.terms, columns, { none: "No node has led yet.", page: "terms", size: 15 });
  return card("Terms", content, faint("the newest first"));
}

/** @param {Term} term */
function why(term) {
  if (term.crash) return ["reported by ", link("node", term.crash.reported_by)];
  return term.reason && reason(term.reason);
}

/**
 * A vanished leader records no end time, so the start of the next term is the upper bound.
 * @param {Term} term
 * @param {Term | undefined} next
 */
function length({ since, ended, end }, next) {
  const until = end === "ongoing" ? asOf("election") : ended;
  if (since && until) return span(until - since);
  return since && next?.since ? `up to ${span(next.since - since)}` : NONE;
}

/** @type {Record<string, [Tone, string] | undefined>} */
const ENDS = {
  ongoing: ["good", "goes on"],
  resigned: ["idle", "stepped down"],
  "handed-over": ["idle", "handed over"],
  drained: ["info", "was drained"],
  failed: ["bad", "failed"],
  vanished: ["bad", "vanished"],
};

/** @type {(term: Term) => [Tone, string]} */
function ending({ end, crash }) {
  if (crash) return ["bad", "crashed"];
  return ENDS[end] ?? ["idle", "ended"];
}
