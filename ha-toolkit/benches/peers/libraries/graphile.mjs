// A graphile-worker with empty handlers. It takes the commands of ../library.rs.

import { createInterface } from "node:readline";
import { setTimeout as sleep } from "node:timers/promises";
import { Logger, makeWorkerUtils, run } from "graphile-worker";

/** A worker that has had no item for this many milliseconds takes the queue for empty. */
const IDLE = 500;
/** The milliseconds between the start of one item and the next addition. */
const PAUSE = 20;

const connectionString = process.argv[2];
const logger = new Logger(() => () => {});
const client = await makeWorkerUtils({ connectionString, logger });

/** Whether the last `fill` has used named queues. */
let hasKeys = false;

/** Seconds since 1970. */
const now = () => (performance.timeOrigin + performance.now()) / 1000;

/**
 * Starts a worker with the settings from the page "Performance" of its documentation.
 * @param {string} queue
 * @param {number} concurrentJobs
 * @param {() => void} handler
 */
function start(queue, concurrentJobs, handler) {
  const fastest = { localQueue: { size: 500 }, completeJobBatchDelay: 0, failJobBatchDelay: 0 };
  // With a local queue, several jobs of one named queue run at once. So keys get the defaults, but
  // the last jobs must not wait two seconds for a poll.
  const batching = hasKeys ? { pollInterval: 100 } : fastest;
  const worker = { connectionString, concurrentJobs, maxPoolSize: concurrentJobs + 1, ...batching };
  return run({ preset: { worker }, taskList: { [queue]: handler }, logger, noHandleSignals: true });
}

/**
 * @param {string} identifier
 * @param {number} items
 * @param {number} keys The number of named queues, which run their jobs one at a time; 0 for none.
 */
async function fill(identifier, items, keys) {
  hasKeys = keys > 0;
  const job = (/** @type {number} */ number) => ({
    identifier,
    payload: { number },
    queueName: keys > 0 ? `key-${number % keys}` : undefined,
  });
  await client.addJobs(Array.from({ length: items }, (_, number) => job(number)));
  // So the dead rows of earlier rounds do not slow it down.
  await client.withPgClient((pg) => pg.query("vacuum analyze graphile_worker._private_jobs"));
  return "ok";
}

/**
 * @param {string} queue
 * @param {number} concurrency
 */
async function work(queue, concurrency) {
  let [calls, first, last] = [0, 0, 0];
  const worker = await start(queue, concurrency, () => {
    calls += 1;
    last = now();
    first ||= last;
  });
  for (let before = -1; calls !== before; ) {
    before = calls;
    await sleep(IDLE);
  }
  await worker.stop();
  return `${calls} ${first} ${last}`;
}

/**
 * @param {string} queue
 * @param {number} items
 */
async function wake(queue, items) {
  /** @type {(at: number) => void} */
  let started;
  const worker = await start(queue, 24, () => started(now()));
  await sleep(IDLE);
  const seconds = [];
  for (let number = 0; number < items; number += 1) {
    /** @type {Promise<number>} */
    const handled = new Promise((resolve) => (started = resolve));
    const added = now();
    await client.addJob(queue, { number });
    seconds.push((await handled) - added);
    await sleep(PAUSE);
  }
  await worker.stop();
  return seconds.join(" ");
}

/** It deletes a job when that is complete. */
async function left() {
  const { rows } = await client.withPgClient((pg) => pg.query("select count(*) from graphile_worker.jobs"));
  return String(rows[0].count);
}

/** @param {string} line */
async function obey(line) {
  const [command, queue, count, keys = 0] = line.split(" ");
  switch (command) {
    case "connect":
      await client.migrate();
      return "ok";
    case "fill":
      return fill(queue, Number(count), Number(keys));
    case "work":
      return work(queue, Number(count));
    case "wake":
      return wake(queue, Number(count));
    case "left":
      return left();
    default:
      throw new Error(`unknown command ${line}`);
  }
}

for await (const line of createInterface({ input: process.stdin })) {
  console.log(await obey(line));
}
await client.release();
