// A BullMQ worker with empty handlers. It takes the commands of ../library.rs.

import { createInterface } from "node:readline";
import { DelayedError, Queue, Worker } from "bullmq";

const server = new URL(process.argv[2]);
const connection = { host: server.hostname, port: Number(server.port) };

/**
 * @param {Queue} queue
 * @param {number} items
 */
async function fill(queue, items) {
  const jobs = Array.from({ length: items }, (_, number) => ({
    name: "item",
    data: number,
    opts: { jobId: `item-${String(number).padStart(8, "0")}` },
  }));
  for (let from = 0; from < items; from += 1000) {
    await queue.addBulk(jobs.slice(from, from + 1000));
  }
  return "ok";
}

/**
 * Only the emptying is timed, and not the opening and closing of the worker.
 * @param {string} name
 * @param {number} items
 * @param {number} concurrency
 */
async function drain(name, items, concurrency) {
  const worker = new Worker(name, async () => {}, { connection, concurrency, autorun: false });
  await worker.waitUntilReady();
  const started = performance.now();
  await new Promise((resolve, reject) => {
    let completed = 0;
    worker.on("completed", () => {
      completed += 1;
      if (completed === items) resolve(undefined);
    });
    worker.on("failed", (_job, error) => reject(error));
    worker.on("error", reject);
    worker.run().catch(reject);
  });
  const seconds = (performance.now() - started) / 1000;
  await worker.close();
  return `${items} ${seconds}`;
}

/**
 * @param {string} name
 * @param {number} polls
 * @param {number} concurrency
 */
async function poll(name, polls, concurrency) {
  let count = 0;
  /** @type {import("bullmq").Processor} */
  const delay = async (job, token) => {
    await job.moveToDelayed(Date.now() + 50, token);
    count += 1;
    if (count === polls) void worker.close();
    throw new DelayedError();
  };
  const worker = new Worker(name, delay, { connection, concurrency, autorun: false });
  const started = performance.now();
  await worker.run();
  await worker.close();
  return `${count} ${(performance.now() - started) / 1000}`;
}

/**
 * @param {string} name
 * @param {(queue: Queue) => Promise<string | number>} use
 */
async function withQueue(name, use) {
  const queue = new Queue(name, { connection });
  const answer = await use(queue);
  await queue.close();
  return String(answer);
}

/** @param {string} line */
async function run(line) {
  const [command, name, items, concurrency] = line.split(" ");
  switch (command) {
    case "connect":
      // Each queue and each worker has connections of its own.
      return "ok";
    case "fill":
      return withQueue(name, (queue) => fill(queue, Number(items)));
    case "drain":
      return drain(name, Number(items), Number(concurrency));
    case "poll":
      return poll(name, Number(items), Number(concurrency));
    case "completed":
      return withQueue(name, (queue) => queue.getCompletedCount());
    default:
      throw new Error(`unknown command ${line}`);
  }
}

for await (const line of createInterface({ input: process.stdin })) {
  console.log(await run(line));
}
