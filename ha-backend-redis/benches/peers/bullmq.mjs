// A BullMQ worker with empty handlers. For each line of the input it fills a new queue, empties it,
// and prints the items per second. Only the emptying is timed.
//
// Arguments: host, port, items, concurrency.

import { createInterface } from "node:readline";
import { Queue, Worker } from "bullmq";

const [host, ...numbers] = process.argv.slice(-4);
const [port, items, concurrency] = numbers.map(Number);
const connection = { host, port };

/** @param {Queue} queue */
async function fill(queue) {
  const jobs = Array.from({ length: items }, (_, number) => ({
    name: "item",
    data: number,
    opts: { jobId: `item-${String(number).padStart(8, "0")}` },
  }));
  for (let from = 0; from < items; from += 1000) {
    await queue.addBulk(jobs.slice(from, from + 1000));
  }
}

/**
 * Returns the seconds until all items are completed.
 * @param {string} name
 */
async function drain(name) {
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
  return seconds;
}

for await (const round of createInterface({ input: process.stdin })) {
  const queue = new Queue(`items-${round}`, { connection });
  await fill(queue);
  const seconds = await drain(queue.name);
  const completed = await queue.getCompletedCount();
  if (completed !== items) throw new Error(`${completed} of ${items} items are completed`);
  await queue.close();
  console.log(items / seconds);
}
