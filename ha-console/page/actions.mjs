// The login, and the dialog that previews an action and then shows its outcome.

/** @import { Child } from "./dom.mjs" */
/** @import { Tone } from "./parts.mjs" */
/** @import { Kind } from "./types.mjs" */

import { h, render } from "./dom.mjs";
import { clock } from "./format.mjs";
import { TOKEN, knowledge, lookAgain, now, platform, post, reconnect } from "./live.mjs";
import { badge, card, faint, table } from "./parts.mjs";

/**
 * @typedef {object} Action
 * @property {string} verb The label of its button.
 * @property {string} title
 * @property {string[]} effects What will happen.
 * @property {string} done The message shown on success.
 * @property {(detail: string) => string} [doneExcept] Replaces it if a detail needs attention.
 * @property {object} request
 * @property {boolean} [isDrastic]
 */

/**
 * @typedef {object} Attempt
 * @property {Action} action
 * @property {number} at
 * @property {keyof typeof ANSWERS} answer
 * @property {string | null} [detail]
 * @property {boolean} [can_confirm] Whether the action was refused only because no node could take over.
 */

/** @type {Record<"pending" | "done" | "refused" | "unknown", [Tone, string]>} */
const ANSWERS = {
  pending: ["info", "Under way"],
  done: ["good", "Done"],
  refused: ["bad", "Refused"],
  unknown: ["warn", "Outcome unknown"],
};

const dialog = document.body.appendChild(document.createElement("dialog"));
dialog.setAttribute("aria-labelledby", "dialog-title");
dialog.addEventListener("close", () => {
  if (!dialog.open) showing = undefined;
});

/** The actions of this tab, newest first. @type {Attempt[]} */
const attempts = [];
/** @type {Attempt | undefined} */
let showing;

/** Takes the token from a link that ends in `#login=TOKEN`, and removes it from the address. */
export function takeTokenFromLink() {
  const token = /^#login=(.+)/.exec(location.hash)?.[1];
  if (!token) return;
  sessionStorage.setItem(TOKEN, token);
  history.replaceState(null, "", "#/");
  reconnect();
}

export function loginButton() {
  if (!platform.last.allows_changes)
    return h("span.mode", { title: "Changes need --allow-changes" }, "Read-only");
  if (!sessionStorage.getItem(TOKEN)) return h("button", { onclick: () => askForToken() }, "Log in");
  return h("button", { onclick: logOut }, "Log out");
}

function logOut() {
  sessionStorage.removeItem(TOKEN);
  lookAgain();
}

/**
 * The button of an action, on a console that allows changes.
 * @param {Kind} kind The action is not offered while the state of this kind is unknown.
 * @param {Action} action
 */
export function actionButton(kind, action) {
  const onclick = () => (sessionStorage.getItem(TOKEN) ? propose(action) : askForToken(action));
  const props = {
    onclick,
    disabled: knowledge(kind) === "unknown",
    "aria-label": action.title,
    key: action.verb,
  };
  return platform.last.allows_changes && h("button", props, action.verb);
}

/**
 * @param {string} title
 * @param {Child} content
 * @param {Child} buttons
 * @param {() => unknown} submit
 */
function open(title, content, buttons, submit) {
  const onsubmit = (/** @type {Event} */ event) => {
    event.preventDefault();
    submit();
  };
  dialog.replaceChildren();
  render(
    dialog,
    h("form", { onsubmit }, h("h2", { id: "dialog-title" }, title), content, h("footer", null, buttons)),
  );
  if (!dialog.open) dialog.showModal();
  /** @type {HTMLElement | null} */ (dialog.querySelector("input, button"))?.focus();
}

/** @param {string} label */
function closeButton(label) {
  return h("button", { type: "button", onclick: () => dialog.close() }, label);
}

/**
 * @param {Action} [action] The action to propose after the login.
 * @param {string} [problem]
 */
export function askForToken(action, problem) {
  const content = [
    h("p", null, "Enter the token of this console. This tab keeps it until you log out or close it."),
    h("input", {
      type: "password",
      "aria-label": "Token",
      placeholder: "Token",
      required: true,
      autocomplete: "current-password",
    }),
    problem && h("p.problem", { role: "alert" }, `Not logged in: ${problem}.`),
  ];
  open("Log in", content, [closeButton("Back"), h("button.primary", null, "Log in")], async () => {
    const token = dialog.querySelector("input")?.value.trim() ?? "";
    if (!/^[!-~]+$/.test(token)) return askForToken(action, "a token contains only visible ASCII characters");
    const { status, body } = await post("login", {}, { token });
    if (status !== 204) return askForToken(action, body.error);
    sessionStorage.setItem(TOKEN, token);
    reconnect();
    lookAgain();
    return action ? propose(action) : dialog.close();
  });
}

/** @param {Action} action */
function propose(action) {
  const effects = h(
    "ul",
    null,
    action.effects.map((effect) => h("li", null, effect)),
  );
  const confirm = h("button", { class: action.isDrastic ? "drastic" : "primary" }, action.verb);
  open(`${action.title}?`, effects, [closeButton("Back"), confirm], () => perform(action));
}

/** @param {Action} action */
async function perform(action) {
  /** @type {Attempt} */
  const attempt = { action, at: now(), answer: "pending" };
  attempts.unshift(attempt);
  show(attempt);
  const { status, body } = await post("actions", action.request);
  // A rejected request had no effect. Any other failure may have come after the change.
  const isRejected = status >= 400 && status < 500;
  Object.assign(
    attempt,
    status === 200 ? body : { answer: isRejected ? "refused" : "unknown", detail: body.error },
  );
  if (status === 401) sessionStorage.removeItem(TOKEN);
  lookAgain();
  // Any outcome other than a plain "done" needs attention, even if its dialog has been closed.
  const isWanted = showing === attempt || (!dialog.open && answerOf(attempt)[0] !== "good");
  if (isWanted && status === 401) askForToken(action, body.error);
  else if (isWanted) show(attempt);
}

/** @param {Attempt} attempt */
function show(attempt) {
  const { action, can_confirm: canConfirm } = attempt;
  const content = h(
    "div.outcome",
    { role: "status" },
    badge(...answerOf(attempt)),
    h("p", null, explain(attempt)),
    canConfirm && h("p", null, "If you continue, the term ends, and no node leads until one can take over."),
  );
  const confirmed = { ...action, request: { ...action.request, without_failover: true } };
  const buttons = [
    closeButton("Close"),
    canConfirm && h("button.drastic", null, "Continue without failover"),
  ];
  open(action.title, content, buttons, () => (canConfirm ? perform(confirmed) : dialog.close()));
  showing = attempt;
}

/** @type {(attempt: Attempt) => [Tone, string]} */
function answerOf({ action, answer, detail }) {
  return answer === "done" && detail && action.doneExcept ? ["warn", "Done"] : ANSWERS[answer];
}

/** @param {Attempt} attempt */
function explain({ action, answer, detail }) {
  if (answer === "done" && detail && action.doneExcept) return `${action.doneExcept(detail)}.`;
  return {
    pending: "The console waits up to 30 s for the nodes. The action continues if you close this.",
    done: `${action.done}${detail ? ` (${detail})` : ""}.`,
    refused: `Nothing has changed: ${detail}.`,
    unknown: `It may still take effect: ${detail}.`,
  }[answer];
}

/** Lists the actions made in this tab, if there are any. */
export function attemptsCard() {
  /** @type {import("./parts.mjs").Column<Attempt>[]} */
  const columns = [
    ["Time", ({ at }) => faint(clock(at)), "extra"],
    ["Action", ({ action }) => action.title],
    ["Answer", (attempt) => badge(...answerOf(attempt))],
    ["Details", explain, "extra"],
  ];
  return (
    attempts.length > 0 &&
    card("Your actions", table(attempts, columns, { none: "", page: "actions", size: 5 }))
  );
}
