// The address of each view: `#/locks`, `#/locks/deploy`, `#/work-sets/mails?item=order-17`.

/** @import { Kind } from "./types.mjs" */

/**
 * Pressing `g` and then `key` opens the list of a kind.
 * @type {Record<Kind, {path: string, one: string, title: string, key: string}>}
 */
export const KINDS = {
  node: { path: "nodes", one: "node", title: "Nodes", key: "n" },
  election: { path: "elections", one: "election", title: "Elections", key: "e" },
  lock: { path: "locks", one: "lock", title: "Locks", key: "l" },
  partitions: { path: "partitions", one: "partitions", title: "Partitions", key: "p" },
  "work-set": { path: "work-sets", one: "work-set", title: "Work-sets", key: "w" },
  job: { path: "jobs", one: "job", title: "Jobs", key: "j" },
  group: { path: "groups", one: "group", title: "Groups", key: "g" },
  slots: { path: "slots", one: "slots", title: "Slots", key: "s" },
  registry: { path: "registries", one: "registry", title: "Registries", key: "r" },
  "rate-limit": { path: "rate-limits", one: "rate limit", title: "Rate limits", key: "a" },
};

export const ALL_KINDS = /** @type {Kind[]} */ (Object.keys(KINDS));

/** Parses the current route from the address bar. */
export function route() {
  const [, path = "", name = "", query = ""] = /^#\/([^/?]*)\/?([^?]*)\??(.*)$/.exec(location.hash) ?? [];
  return { path, name: decode(name), query: new URLSearchParams(query) };
}

/** @param {string} text */
function decode(text) {
  try {
    return decodeURIComponent(text);
  } catch {
    // A hand-typed address can contain a lone percent sign.
    return text;
  }
}

/**
 * @param {Kind} kind
 * @param {string} [name]
 * @param {Record<string, string>} [query]
 */
export function href(kind, name, query) {
  const path = name === undefined ? "" : `/${encodeURIComponent(name).replaceAll("%2F", "/")}`;
  return `#/${KINDS[kind].path}${path}${query ? `?${new URLSearchParams(query)}` : ""}`;
}

/** A parameter of the current view, or an empty string. @param {string} name */
export function parameter(name) {
  return route().query.get(name) ?? "";
}

/**
 * The address of the current view with changed parameters. An empty value removes one.
 * @param {Record<string, string | number>} changes
 */
export function withParameters(changes) {
  const { query } = route();
  for (const [name, value] of Object.entries(changes)) {
    if (value === "") query.delete(name);
    else query.set(name, String(value));
  }
  return `${location.hash.split("?", 1)[0] || "#/"}${query.size > 0 ? `?${query}` : ""}`;
}
