// The page's copy of the platform state. Polls the console for frames, and queries items.

/** @import { Change, Gap, Kind, Message, Problem, Reports, Unreadable, WorkSet } from "./types.mjs" */

import { MINUTE, SECOND, isOf, sorted } from "./format.mjs";

/** The pause between a frame and the next request. */
const PAUSE = 400;
/** After this long without a frame, the console is considered unreachable. */
const SILENCE = 4 * SECOND;
/** A tab hidden for this long stops polling, so that the console stops reading for it. */
const HIDDEN_FOR = 30 * SECOND;
export const SAMPLED_FOR = 5 * MINUTE;

/** The platform state received over one connection. */
class Picture {
  /** @type {{[K in Kind]: Map<string, Reports[K]>}} */
  things = {
    node: new Map(),
    election: new Map(),
    lock: new Map(),
    partitions: new Map(),
    "work-set": new Map(),
    job: new Map(),
    group: new Map(),
    slots: new Map(),
    registry: new Map(),
    "rate-limit": new Map(),
  };
  /** Objects whose records cannot be read. @type {Map<string, Unreadable>} */
  unreadable = new Map();
  /** The problems of `hactl status --check`, by object. @type {Map<string, Problem[]>} */
  problems = new Map();
  /** Oldest first. @type {Change[]} */
  changes = [];
  /** @type {Gap[]} */
  gaps = [];
  /** @type {Map<Kind, string[]>} */
  #names = new Map();

  /** @param {Message} message */
  constructor(message) {
    this.last = message;
  }

  /** @param {Message} message */
  apply(message) {
    this.last = message;
    const { things, problems, events, horizons } = message.frame;
    for (const [kind, name, report] of things) this.#put(kind, name, report);
    for (const [kind, name, own] of problems) {
      if (own.length > 0) this.problems.set(`${kind} ${name}`, own);
      else this.problems.delete(`${kind} ${name}`);
    }
    for (const event of events) {
      if ("why" in event) this.gaps.push(event);
      else this.changes.push(event);
    }
    /** @param {Change | Gap} event */
    const isKept = (event) => event.at >= horizons[isAlwaysWatched(event.kind) ? 0 : 1];
    this.changes = this.changes.filter(isKept);
    this.gaps = this.gaps.filter(isKept);
    if (events.length > 0) this.changes.sort((one, other) => one.at - other.at);
  }

  /** The sorted names of a kind. @param {Kind} kind */
  names(kind) {
    const names = this.#names.get(kind) ?? sorted(this.things[kind].keys());
    this.#names.set(kind, names);
    return names;
  }

  /**
   * @param {Kind} kind
   * @param {string} name
   * @param {object | null} report
   */
  #put(kind, name, report) {
    /** @type {Map<string, object>} */
    const things = this.things[kind];
    const before = things.size;
    this.unreadable.delete(`${kind} ${name}`);
    if (report && "unreadable" in report) {
      this.unreadable.set(`${kind} ${name}`, /** @type {Unreadable} */ (report));
    }
    if (report && !("unreadable" in report)) things.set(name, report);
    else things.delete(name);
    if (things.size !== before) this.#names.delete(kind);
  }
}

/** Views run only after this is set. @type {Picture} */
export let platform;

export const connection = {
  isOpen: false,
  needsToken: false,
  /** Whether the console has rejected the token of this tab, and no other one has been given since. */
  hadWrongToken: false,
  /** Why the last frame request failed. */
  failure: "",
  /** Whether that was an answer of the console, which has no store yet or shuts down. */
  isUnavailable: false,
  heardAt: 0,
};

/** Unlike a cookie, a tab's storage is not shared with other ports of the same host. */
export const TOKEN = "ha-console-token";

/** @typedef {{at: number, ready: number, ended: number, total: number}} Sample */
/** @type {Map<string, Sample[]>} */
export const samples = new Map();

/** @type {AbortController | undefined} */
let polling;
/** @type {() => void} */
let notify;
let hiddenAt = 0;

/** Polls the console forever. @param {() => void} onChange */
export function follow(onChange) {
  notify = onChange;
  document.addEventListener("visibilitychange", () => {
    hiddenAt = performance.now();
    if (!document.hidden) supervise();
  });
  setInterval(supervise, SECOND);
  void connect();
}

function supervise() {
  const isResting = document.hidden && performance.now() - hiddenAt > HIDDEN_FOR;
  if (polling && isResting) disconnect("");
  else if (polling && performance.now() - connection.heardAt > SILENCE) disconnect("its answer is late");
  else if (!polling && !isResting) void connect();
  notify();
}

/** Connects at once, after a login. */
export function reconnect() {
  if (!connection.needsToken) return;
  disconnect("");
  void connect();
}

/** Polls until a request fails. That may lose a frame, so the next connection starts over. */
async function connect() {
  /** Replaces the old state once it is complete. @type {Picture | undefined} */
  let fresh;
  polling = new AbortController();
  const { signal } = polling;
  connection.heardAt = performance.now();
  while (!signal.aborted) {
    const token = sessionStorage.getItem(TOKEN);
    const poll = { browser: fresh?.last.browser };
    const { status, body, isOfProxy } = await post("frame", poll, { token, signal });
    if (signal.aborted) return;
    connection.needsToken = status === 401 && !isOfProxy;
    connection.isUnavailable = status === 503 && !isOfProxy;
    if (token) noteToken(token, connection.needsToken ? false : body.is_logged_in);
    if (status !== 200 || !body.frame) return disconnect(body.error);
    fresh = receive(fresh, body);
    if (fresh.last.frame.is_complete) await new Promise((resolve) => setTimeout(resolve, PAUSE));
  }
}

/**
 * Forgets a wrong token, unless the tab has got another one meanwhile.
 * @param {string} token
 * @param {boolean | undefined} isRight Unknown if the console has not answered.
 */
function noteToken(token, isRight) {
  if (isRight === undefined || token !== sessionStorage.getItem(TOKEN)) return;
  connection.hadWrongToken = !isRight;
  if (!isRight) sessionStorage.removeItem(TOKEN);
}

/**
 * Applies `message` to the state. Returns a new state if the console has forgotten this page.
 * @param {Picture | undefined} before
 * @param {Message} message
 */
function receive(before, message) {
  const picture = before?.last.browser === message.browser ? before : new Picture(message);
  connection.heardAt = performance.now();
  picture.apply(message);
  if (picture !== platform && !message.frame.is_complete) return picture;
  if (picture !== platform) reported = "";
  platform = picture;
  Object.assign(connection, { isOpen: true, failure: "" });
  sampleWorkSets();
  notify();
  return picture;
}

/** @param {string} failure */
function disconnect(failure) {
  polling?.abort();
  polling = undefined;
  samples.clear();
  Object.assign(connection, { isOpen: false, failure });
  notify();
}

/** @param {Kind} kind */
export function isAlwaysWatched(kind) {
  return kind === "node" || kind === "election";
}

/** The time on the console's clock. It does not advance while the console is unreachable. */
export function now() {
  return platform.last.now;
}

/**
 * Whether the page has current data for a kind, or a current list of problems.
 * @param {Kind | "problems"} subject
 * @returns {"live" | "loading" | "unknown"}
 */
export function knowledge(subject) {
  const { check, coverage } = platform.last.frame;
  const { state } = subject === "problems" ? check : coverage[subject];
  if (!connection.isOpen || state === "away") return "unknown";
  return state === "live" ? "live" : "loading";
}

/** When the data shown for a kind was last current. Ages end there. @param {Kind} kind */
export function asOf(kind) {
  return knowledge(kind) === "unknown" ? platform.last.frame.coverage[kind].read_at : now();
}

/** The drain command for a node, by node name or machine name. @param {string} node */
export function drainOf(node) {
  const drains = platform.last.frame.commands.filter(
    ({ action, name }) => action === "drain" && isOf(node, name),
  );
  return drains.toSorted((one, other) => one.name.length - other.name.length).at(0);
}

function sampleWorkSets() {
  const workSets = knowledge("work-set") === "live" ? platform.things["work-set"] : new Map();
  for (const name of samples.keys()) if (!workSets.has(name)) samples.delete(name);
  for (const [name, { ready, ended, total }] of /** @type {Map<string, WorkSet>} */ (workSets)) {
    const series = samples.get(name) ?? [];
    samples.set(name, series);
    if (now() - (series.at(-1)?.at ?? 0) >= SECOND) series.push({ at: now(), ready, ended, total });
    while (now() - series[0].at > SAMPLED_FOR) series.shift();
  }
}

/**
 * Sends a POST request to the console and returns the response.
 * @param {string} path
 * @param {object} body
 * @param {{token?: string | null, signal?: AbortSignal}} [options]
 * @returns {Promise<{status: number, body: any, isOfProxy?: boolean}>} The status is 0 if there was no response.
 */
export async function post(path, body, options = {}) {
  const { token = sessionStorage.getItem(TOKEN), signal = AbortSignal.timeout(2 * MINUTE) } = options;
  // An authenticating proxy needs the `Authorization` header for itself.
  const headers = { "content-type": "application/json", ...(token && { "x-console-token": token }) };
  /** @type {RequestInit} */
  const request = { method: "POST", headers, body: JSON.stringify(body), signal, redirect: "manual" };
  try {
    const response = await fetch(new URL(`api/${path}`, import.meta.url), request);
    // The console always responds with JSON and never redirects.
    const isLogin = response.type === "opaqueredirect" || response.status === 401;
    const error = isLogin
      ? "a proxy asks for a login; reload the page"
      : `the answer has status ${response.status}`;
    const json = await response.json().catch(() => undefined);
    return { status: response.status, body: json ?? { error }, isOfProxy: !json };
  } catch {
    return { status: 0, body: { error: "the console does not respond" } };
  }
}

/** @type {Map<string, [Kind, string]>} */
const onScreen = new Map();
let reported = "";

/**
 * Marks an object as visible in the current view. The console reads visible ones most often.
 * @param {Kind} kind
 * @param {string} name
 */
export function look(kind, name) {
  onScreen.set(`${kind} ${name}`, [kind, name]);
}

/** @typedef {{value?: any, error?: string, dueAt: number, isUsed: boolean}} Lookup */
/** @type {Map<string, Lookup>} */
const lookups = new Map();

/**
 * Returns the latest result of a query. The page repeats the query while a view shows it.
 * @param {"work-set" | "items" | "dead-letters" | "item"} path
 * @param {object} query
 * @param {number} pause The delay between a response and the next request.
 * @returns {{value?: any, error?: string}}
 */
export function lookUp(path, query, pause = 1.5 * SECOND) {
  const key = JSON.stringify([path, query]);
  const lookup = lookups.get(key) ?? { dueAt: 0, isUsed: true };
  lookups.set(key, lookup);
  lookup.isUsed = true;
  if (lookup.dueAt <= performance.now() && knowledge("work-set") !== "unknown") {
    void refresh(lookup, post(path, query), pause);
  }
  return lookup;
}

/**
 * @param {Lookup} lookup
 * @param {ReturnType<typeof post>} request
 * @param {number} pause
 */
async function refresh(lookup, request, pause) {
  const began = performance.now();
  lookup.dueAt = Infinity;
  const { status, body } = await request;
  Object.assign(lookup, status === 200 ? { value: body, error: undefined } : { error: body.error });
  // Back off if the store is slow.
  lookup.dueAt = performance.now() + Math.max(pause, 4 * (performance.now() - began));
  notify();
}

/** Reloads all visible items after an action has changed some. */
export function lookAgain() {
  for (const lookup of lookups.values()) if (lookup.dueAt < Infinity) lookup.dueAt = 0;
  notify();
}

/** Reports the visible objects to the console, and drops queries that the view did not use. */
export function endOfView() {
  const things = [...onScreen.values()];
  const report = JSON.stringify(things);
  onScreen.clear();
  if (connection.isOpen && report !== reported) {
    reported = report;
    void post("look", { browser: platform.last.browser, things });
  }
  for (const [key, lookup] of lookups) {
    if (!lookup.isUsed) lookups.delete(key);
    lookup.isUsed = false;
  }
}
