// Jobs, with their last and next runs.

/** @import { Column } from "../parts.mjs" */
/** @import { Job, Run } from "../types.mjs" */

import { actionButton } from "../actions.mjs";
import { h } from "../dom.mjs";
import { judgeJob, judgeRun } from "../findings.mjs";
import { SECOND, dateAndClock, span } from "../format.mjs";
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
  reason,
  stateBadge,
  table,
  when,
} from "../parts.mjs";

export function list() {
  /** @type {Column<Job>[]} */
  const columns = [
    ["State", (job) => stateBadge("job", judgeJob(job))],
    ["Last run", ({ last_run: run }) => when("job", run?.began), "extra"],
    ["Next run", nextRun],
    ["Last ten", outcomes, "extra"],
    ["Schedule", ({ schedule }) => schedule ?? NONE, "extra"],
    ["Held by", ({ holder }) => (holder ? link("node", holder.node) : NONE), "extra"],
  ];
  return listView("job", columns, { words: ({ holder }) => holder?.node ?? "" });
}

/** @param {Job} job */
function nextRun({ paused, request, next_due: due }) {
  if (paused) return faint("after the pause");
  return request ? "requested" : when("job", due);
}

/** One mark per run, with the newest on the right. @param {Job} job */
function outcomes({ history, running }) {
  const marks = history.map((run, index) => {
    const [tone, text] = judgeRun(run, running && index === 0);
    return h("span", { class: tone, title: `${dateAndClock(run.began)}: ${text}` });
  });
  return marks.length > 0 ? h("span.runs", null, marks.toReversed()) : NONE;
}

/** @param {string} name */
export function detail(name) {
  return detailView("job", name, (job) => {
    const content = [
      facts([
        ["Schedule", job.schedule ?? NONE],
        ["Next run", [nextRun(job), job.next_due !== null && h("small", null, dateAndClock(job.next_due))]],
        ["Last success", job.last_success ? when("job", job.last_success) : "never"],
        ["Held by", job.holder ? link("node", job.holder.node) : NONE],
        job.pause !== null && [
          "Paused",
          [when("job", job.pause.since), h("small", null, `by ${job.pause.by}`)],
        ],
      ]),
      card("Last runs", runs(job)),
      card(
        "Candidates",
        table(job.candidates, candidateColumns("job"), { none: "No other candidates.", size: 15 }),
      ),
    ];
    return {
      state: judgeJob(job),
      actions: job.paused ? resumeButton(name) : [runButton(name), pauseButton(name)],
      content,
    };
  });
}

/** @param {Job} job */
function runs({ history, running }) {
  const isRunning = (/** @type {Run} */ run) => running && run === history[0];
  /** @param {Run} run */
  const took = (run) => {
    if (!run.finished) return isRunning(run) ? age("job", run.began) : NONE;
    return run.finished - run.began < SECOND
      ? `${Math.max(0, run.finished - run.began)} ms`
      : span(run.finished - run.began);
  };
  /** @type {Column<Run>[]} */
  const columns = [
    ["Began", ({ began }) => h("time", null, dateAndClock(began)), "narrow"],
    [
      "Outcome",
      (run) => [
        isRunning(run) ? stateBadge("job", judgeRun(run, true)) : badge(...judgeRun(run, false)),
        " ",
        run.failure ? reason(run.failure) : null,
      ],
    ],
    ["Took", took, "number extra"],
    ["Node", ({ node }) => link("node", node), "extra"],
    ["Cause", ({ requested_by: by }) => faint(by === undefined ? "schedule" : "request"), "extra"],
  ];
  return table(history, columns, { none: "It has not run yet.", key: ({ token }) => String(token) });
}

/** @param {string} name */
function runButton(name) {
  return actionButton("job", {
    verb: "Run now",
    title: `Run ${name} now`,
    effects: [
      "One node starts a run outside the schedule.",
      "If a run is in progress, the new one waits for it to finish.",
    ],
    done: `A node has started a run of ${name}. Its outcome shows under "Last runs"`,
    request: { action: "run-job", name },
  });
}

/** @param {string} name */
function pauseButton(name) {
  return actionButton("job", {
    verb: "Pause",
    title: `Pause ${name}`,
    effects: [
      "No run starts until you resume the job. A pending request is withdrawn.",
      "A run in progress continues until it finishes.",
    ],
    done: `${name} is paused, and no run is in progress`,
    request: { action: "pause-job", name },
    isDrastic: true,
  });
}

/** @param {string} name */
function resumeButton(name) {
  return actionButton("job", {
    verb: "Resume",
    title: `Resume ${name}`,
    effects: [
      "Runs begin again.",
      "The most recent missed run starts immediately, unless the job skips late runs.",
    ],
    done: `${name} follows its schedule again`,
    request: { action: "resume-job", name },
  });
}
