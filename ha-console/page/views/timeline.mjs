// The full timeline, and the event list that other views also use.

/** @import { Child } from "../dom.mjs" */
/** @import { Column } from "../parts.mjs" */
/** @import { Change, Gap } from "../types.mjs" */

import { h } from "../dom.mjs";
import { MINUTE, clock, counted, matcher, number, ranges, sorted, span } from "../format.mjs";
import { allGaps, drawLanes, earliest, legend, merged } from "../lanes.mjs";
import { isAlwaysWatched, now, platform } from "../live.mjs";
import { card, empty, faint, filterField, heading, link, paged, table, tabs, token } from "../parts.mjs";
import { parameter, withParameters } from "../route.mjs";

const LANES = 40;

export function timeline() {
  const minutes = Number(parameter("minutes"));
  const since = minutes > 0 ? now() - Math.min(minutes, 60) * MINUTE : earliest();
  const matches = matcher(parameter("q"));
  const recent = platform.changes.filter(({ at }) => at >= since);
  const changes = parameter("q")
    ? recent.filter(({ node, names }) => matches(`${node} ${names.join(" ")}`))
    : recent;
  const nodes = new Set([...platform.names("node").filter(matches), ...changes.map(({ node }) => node)]);
  const { rows: lanes, pager } = paged(sorted(nodes), "lanes", LANES);
  const chart = lanes.length > 0 && drawLanes({ lanes, laneOf: String, since, changes, height: 32, onPick });
  const spans = tabs("minutes", [
    ["", "All"],
    ["1", "1 min"],
    ["5", "5 min"],
    ["15", "15 min"],
    ["60", "1 h"],
  ]);
  return [
    heading("Timeline", { actions: [spans, filterField("Filter by node or name")] }),
    h(
      "section.card",
      null,
      chart ? [h("div.chart", null, chart, legend()), pager] : empty("No node to show."),
    ),
    pickedEvents(changes, since),
  ];
}

/** @type {(lane: string, from: number, to: number) => void} */
function onPick(lane, from, to) {
  location.hash = withParameters({ lane, from, to, events: "" });
  document.querySelector('[aria-label="Events"]')?.scrollIntoView({ block: "nearest", behavior: "smooth" });
}

/**
 * The events near the clicked point of a lane, or all events if there is no selection.
 * @param {Change[]} changes
 * @param {number} since
 */
function pickedEvents(changes, since) {
  const [lane, from, to] = [parameter("lane"), Number(parameter("from")), Number(parameter("to"))];
  if (!lane) return eventsCard([...changes, ...listedGaps().filter(({ at }) => at >= since)]);
  const all = h("a", { href: withParameters({ lane: "", from: "", to: "" }) }, "Show all");
  const near = changes.filter(
    ({ node, from: previous, at }) => [node, previous].includes(lane) && at >= from && at <= to,
  );
  return eventsCard(near, { aside: [faint(`${lane}, ${clock(from)} to ${clock(to)} · `), all] });
}

function listedGaps() {
  const gaps = allGaps().filter(({ since, at }) => at - since >= 1_000);
  return [
    ...merged(gaps.filter(({ kind }) => isAlwaysWatched(kind))),
    ...merged(gaps.filter(({ why }) => why === "unwatched")),
  ];
}

/**
 * @param {(Change | Gap)[]} events Oldest first.
 * @param {{title?: string, aside?: Child, size?: number}} [options]
 */
export function eventsCard(events, { title = "Events", aside, size = 15 } = {}) {
  /** @type {Column<Change | Gap>[]} */
  const columns = [
    ["Seen at", ({ at }) => h("time.faint", null, clock(at)), "narrow"],
    [
      "Event",
      (event) => [h("span.dot", { class: toneOf(event) }), "why" in event ? gapText(event) : sentence(event)],
    ],
  ];
  const newest = events.toSorted((one, other) => one.at - other.at).toReversed();
  const none = `None since ${clock(platform.last.frame.horizons[0])}, when the record of this console begins.`;
  return card(title, table(newest, columns, { none, page: "events", size }), aside);
}

/**
 * The events of one object.
 * @param {Change["kind"]} kind
 * @param {string} name
 * @param {string} [title]
 */
export function eventsOf(kind, name, title) {
  return eventsCard(
    platform.changes.filter((change) => change.kind === kind && change.names.includes(name)),
    { title },
  );
}

/** @param {Change | Gap} event */
export function toneOf(event) {
  if ("why" in event || event.verb === "unseen") return "unknown";
  if (event.verb === "seen") return "info";
  if (event.verb === "got") return event.kind === "election" ? "info" : "good";
  return event.verb === "lost" || event.kind === "node" ? "bad" : "idle";
}

/** @param {Gap} gap */
function gapText({ since, at, why }) {
  const what =
    why === "away" ? "the console could not see the store" : "only nodes and elections are on record";
  return faint(`Gap of ${span(at - since)} from ${clock(since)}: ${what}`);
}

/** @param {Change} change */
export function sentence(change, namesTerm = true) {
  const { node, from } = change;
  return [
    link("node", node),
    " ",
    predicate(change, namesTerm),
    from !== null && [", from ", link("node", from)],
  ];
}

/** @type {(change: Change, namesTerm: boolean) => Child} */
function predicate({ kind, verb, names, count, parts, token: term, reported_by: reporter }, namesTerm) {
  const [got, thing] = [verb === "got", link(kind, names[0])];
  switch (kind) {
    case "node":
      return got ? "connected" : "left";
    case "election":
      if (verb === "got") return ["took the lead of ", thing, namesTerm && [" in term ", token(term)]];
      if (verb === "unseen") return ["has left this store, and may still lead ", thing, " through the other"];
      if (verb === "seen") return ["is back in this store, and still leads ", thing];
      if (reporter) return ["crashed as the leader of ", thing, ", reported by ", link("node", reporter)];
      return [
        { lost: "vanished as the leader of ", released: "stepped down from ", ended: "no longer leads " }[
          verb
        ],
        thing,
      ];
    case "job":
      return [count > 1 ? `began ${number(count)} runs of ` : "began a run of ", thing];
    case "group":
      return [got ? "joined the group " : "left the group ", thing];
    case "registry":
      return [got ? "began to publish in " : "no longer publishes in ", thing];
    case "lock": {
      const links = names.map((name, index) => [index > 0 && ", ", link("lock", name)]);
      const what = count > 1 ? `${counted(count, "lock")}: ` : "the lock ";
      return [got ? "got " : "no longer holds ", what, links, count > names.length && ", …"];
    }
    default: {
      const what = counted(count, kind === "slots" ? "slot" : "partition");
      // The number of a name may since have gone to another name.
      const isNamed = kind === "partitions" && platform.things.partitions.get(names[0])?.named;
      const numbers = !isNamed && faint(` (${ranges(parts, 4)})`);
      return [got ? "got " : "no longer has ", `${what} of `, thing, numbers];
    }
  }
}
