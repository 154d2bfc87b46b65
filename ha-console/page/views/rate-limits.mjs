// Rate limits, as their latest callers have left them.

/** @import { Column } from "../parts.mjs" */
/** @import { RateLimit } from "../types.mjs" */

import { SECOND, number, span } from "../format.mjs";
import { NONE, detailView, facts, faint, listView } from "../parts.mjs";

/** @param {RateLimit} limit */
function windowOf({ window_ms: millis }) {
  if (millis === null) return NONE;
  return millis % SECOND === 0 ? span(millis) : `${number(millis)} ms`;
}

export function list() {
  /** @type {Column<RateLimit>[]} */
  const columns = [
    ["Window", windowOf, "number"],
    ["Uses at the last call", ({ uses }) => number(uses), "number"],
  ];
  return listView("rate-limit", columns);
}

/** @param {string} name */
export function detail(name) {
  return detailView("rate-limit", name, (limit) => ({
    content: [
      facts([
        ["Window", windowOf(limit)],
        ["Uses at the last call", number(limit.uses)],
      ]),
      faint("Some of these uses may have left the window since. Only the callers know how many they allow."),
    ],
  }));
}
