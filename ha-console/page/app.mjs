// The page shell: navigation, keyboard shortcuts and view selection.

/** @import { Child } from "./dom.mjs" */
/** @import { Finding } from "./findings.mjs" */
/** @import { Kind } from "./types.mjs" */

import { askForToken, loginButton, takeTokenFromLink } from "./actions.mjs";
import { h, render, visible } from "./dom.mjs";
import { findings, needsAttention } from "./findings.mjs";
import { clock, number } from "./format.mjs";
import { connection, endOfView, follow, knowledge, now, platform } from "./live.mjs";
import { empty, heading } from "./parts.mjs";
import { ALL_KINDS, KINDS, href, route } from "./route.mjs";
import { openKeys, openSearch } from "./search.mjs";
import * as elections from "./views/elections.mjs";
import * as groups from "./views/groups.mjs";
import * as jobs from "./views/jobs.mjs";
import * as locks from "./views/locks.mjs";
import * as nodes from "./views/nodes.mjs";
import { overview } from "./views/overview.mjs";
import * as partitions from "./views/partitions.mjs";
import * as rateLimits from "./views/rate-limits.mjs";
import * as registries from "./views/registries.mjs";
import * as slots from "./views/slots.mjs";
import { timeline } from "./views/timeline.mjs";
import * as workSets from "./views/work-sets.mjs";

/** @type {Record<Kind, {list: () => Child, detail: (name: string) => Child}>} */
const VIEWS = {
  node: nodes,
  election: elections,
  lock: locks,
  partitions,
  "work-set": workSets,
  job: jobs,
  group: groups,
  slots,
  registry: registries,
  "rate-limit": rateLimits,
};

/** The minimum time between redraws, in milliseconds, unless the user acts. */
const REDRAW = 200;
const WRONG_TOKEN = "The token of this tab was wrong, or is out of date.";
const THEME = "ha-console-theme";

const root = /** @type {HTMLElement} */ (document.querySelector("#app"));
let timer = 0;
let lastKey = "";

function draw() {
  clearTimeout(timer);
  timer = 0;
  try {
    if (!document.hidden) drawPage();
  } catch (error) {
    // Replace the previous view, which would otherwise look current.
    const home = h("a", { href: "#/" }, "Go to the overview");
    render(root, h("main", null, empty(`This view has a defect: ${error}. `, home)));
    reportError(error);
  }
}

function drawPage() {
  if (connection.needsToken) {
    const why = connection.hadWrongToken ? WRONG_TOKEN : "This console needs its token.";
    const text = `${why} Open the link that the console has printed, or `;
    const button = h("button.primary", { onclick: () => askForToken() }, "Log in");
    return render(root, h("main", null, empty(text, button)));
  }
  if (!platform) {
    const { failure, isUnavailable } = connection;
    const why = isUnavailable ? `Not ready: ${failure}` : `The console does not respond (${failure})`;
    return render(root, h("main", null, empty(failure ? `${why}. This page keeps trying.` : "Connecting…")));
  }
  const { path, name } = route();
  const [kind, found] = [ALL_KINDS.find((it) => KINDS[it].path === path), findings()];
  // The node view depends on every kind; the overview checks each kind separately.
  const isStale = (kind && kind !== "node" ? [kind] : ALL_KINDS).some((it) => knowledge(it) === "unknown");
  const content = h(
    "div.view",
    { key: `${path}/${name}`, class: isStale && kind && "stale" },
    view(kind, found),
  );
  const isLoggedOut = connection.hadWrongToken && platform.last.allows_changes;
  const banners = [notice(), isLoggedOut && banner("You are not logged in.", WRONG_TOKEN)];
  render(root, topBar(), navigation(path, found), h("main", { tabindex: -1 }, banners, content));
  const problems = found.filter(needsAttention).length;
  const title = name || (kind ? KINDS[kind].title : path && "Timeline") || "Overview";
  document.title = visible(`${problems > 0 ? `(${problems}) ` : ""}${title} · ${platform.last.namespace}`);
  endOfView();
}

/**
 * @param {Kind | undefined} kind
 * @param {Finding[]} found
 */
function view(kind, found) {
  const { path, name } = route();
  if (kind) return name ? VIEWS[kind].detail(name) : VIEWS[kind].list();
  if (path === "timeline") return timeline();
  return path === ""
    ? overview(found)
    : [heading("No such page"), empty(h("a", { href: "#/" }, "Go to the overview"))];
}

function topBar() {
  const states = new Set(ALL_KINDS.map(knowledge));
  const state = states.has("unknown") ? "Unknown" : states.has("loading") ? "Reading" : "Live";
  const { namespace, backend } = platform.last;
  const logo = h("img", { src: "?icon", alt: "", width: 24, height: 24 });
  const halfDisc = [h("circle", { cx: 8, cy: 8, r: 6.5 }), h("path", { d: "M8 1.5a6.5 6.5 0 0 1 0 13z" })];
  return h(
    "header.top",
    null,
    h(
      "a.brand",
      { href: "#/" },
      logo,
      h("strong", null, namespace),
      h("span.faint.extra", null, `on ${backend}`),
    ),
    h("button.search", { onclick: openSearch }, "Search", h("kbd.extra", { "aria-hidden": "true" }, "/")),
    h("span.pulse", { class: state.toLowerCase(), role: "status", "aria-label": "Connection" }, state),
    loginButton(),
    h(
      "button.icon",
      { onclick: switchTheme, "aria-label": "Dark or light" },
      h("svg", { width: 16, height: 16 }, halfDisc),
    ),
    h("button.icon.extra", { onclick: openKeys, "aria-label": "Keys" }, "?"),
  );
}

/**
 * @param {string} path
 * @param {Finding[]} found
 */
function navigation(path, found) {
  /** @type {(to: string, label: string, count?: Child) => Child} */
  const entry = (to, label, count) =>
    h("a", { href: to, "aria-current": to === `#/${path}` && "page" }, label, count);
  const kinds = ALL_KINDS.map((kind) => {
    const worst = found.find((finding) => finding.kind === kind)?.tone;
    const count = { live: number(platform.things[kind].size), loading: "…", unknown: "?" }[knowledge(kind)];
    const sign = (worst === "bad" || worst === "warn") && h("span.dot", { class: worst });
    return entry(href(kind), KINDS[kind].title, h("span.count", null, sign, count));
  });
  return h(
    "nav.side",
    { "aria-label": "Views" },
    entry("#/", "Overview"),
    entry("#/timeline", "Timeline"),
    h("hr"),
    kinds,
  );
}

/** @type {(title: string, text: Child) => Child} */
const banner = (title, text) => h("p.notice", { role: "alert" }, h("strong", null, title), " ", text);

/** Explains why the page is out of date. */
function notice() {
  const { frame, is_recovering: isRecovering } = platform.last;
  if (!connection.isOpen) {
    const title = connection.failure ? "The console does not respond." : "Reconnecting.";
    return banner(title, [
      `This page shows the state of ${clock(now())}, and keeps trying.`,
      h("small", null, connection.failure),
    ]);
  }
  const away = ALL_KINDS.filter((kind) => knowledge(kind) === "unknown");
  if (away.length > 0) {
    const { read_at: readAt, problem } = frame.coverage[away[0]];
    const what =
      away.length === ALL_KINDS.length ? "the store" : away.map((kind) => KINDS[kind].path).join(", ");
    return banner(`The console cannot read ${what}.`, [
      `Greyed-out data is from ${clock(readAt)}.`,
      h("small", null, problem),
    ]);
  }
  if (knowledge("problems") === "unknown") {
    return banner("The console cannot check for problems.", h("small", null, frame.check.problem));
  }
  return (
    isRecovering &&
    banner(
      "The store holds back new grants.",
      "It is new, or may have lost data. That lasts for up to the longest ttl.",
    )
  );
}

function switchTheme() {
  const { dataset } = document.documentElement;
  const isDark = dataset.theme
    ? dataset.theme === "dark"
    : matchMedia("(prefers-color-scheme: dark)").matches;
  dataset.theme = isDark ? "light" : "dark";
  localStorage.setItem(THEME, dataset.theme);
  draw();
}

/** Moves the focus to the first link of another row. @param {number} step */
function moveRow(step) {
  const rows = [...root.querySelectorAll("main tbody tr, main .findings li")].filter((row) =>
    row.querySelector("a"),
  );
  const at = rows.findIndex((row) => row.contains(document.activeElement));
  rows[Math.max(0, at + step)]?.querySelector("a")?.focus();
}

/** @param {KeyboardEvent} event */
function onKey(event) {
  const { key, target } = event;
  if (key === "Escape" && target instanceof HTMLInputElement && root.contains(target)) target.blur();
  const isField = target instanceof HTMLInputElement && target.type !== "checkbox";
  const isTyping = isField || document.querySelector("dialog[open]");
  if (!platform || isTyping || event.ctrlKey || event.metaKey || event.altKey) return;
  const paths = new Map([
    ["o", ""],
    ["t", "timeline"],
    ...ALL_KINDS.map((kind) => /** @type {const} */ ([KINDS[kind].key, KINDS[kind].path])),
  ]);
  const path = lastKey === "g" ? paths.get(key) : undefined;
  lastKey = path === undefined ? key : "";
  /** @type {Record<string, (() => unknown) | undefined>} */
  const commands = {
    "/": openSearch,
    "?": openKeys,
    f: () => /** @type {HTMLElement | null} */ (root.querySelector(".filter"))?.focus(),
    j: () => moveRow(1),
    k: () => moveRow(-1),
    t: switchTheme,
  };
  const command = path === undefined ? commands[key] : () => (location.hash = `#/${path}`);
  if (!command) return;
  event.preventDefault();
  command();
}

/** @param {Event} event */
function onNavigation(event) {
  takeTokenFromLink();
  draw();
  const isOtherView =
    event instanceof HashChangeEvent && event.oldURL.split("?")[0] !== event.newURL.split("?")[0];
  if (!isOtherView) return;
  // These steps need the layout of the new view, so they run in a separate task.
  const focused = document.activeElement;
  setTimeout(() => {
    if (document.activeElement === focused) root.querySelector("main")?.focus({ preventScroll: true });
    scrollTo(0, 0);
    root.querySelector(".side [aria-current]")?.scrollIntoView({ block: "nearest", inline: "center" });
  });
}

root.replaceChildren();
const theme = localStorage.getItem(THEME);
if (theme) document.documentElement.dataset.theme = theme;
takeTokenFromLink();
addEventListener("hashchange", onNavigation);
addEventListener("resize", draw);
addEventListener("keydown", onKey);
draw();
follow(() => {
  timer ||= window.setTimeout(draw, REDRAW);
});
