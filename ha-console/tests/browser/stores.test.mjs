// The console on real stores: it works on each, and shows the problems of `hactl status --check`.

/** @import { TestContext } from "node:test" */
/** @import { Page } from "playwright-core" */
/** @import { Scene } from "./harness.mjs" */

import assert from "node:assert/strict";
import { mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, describe, it } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";

import { agrees } from "./check.mjs";
import {
  SLOW,
  act,
  hactlRun,
  items,
  launch,
  openStage,
  picture,
  region,
  row,
  shop,
  shows,
  start,
  until,
  visit,
} from "./harness.mjs";

const TOKEN = "0123456789abcdef";

/** The options of a test on Kubernetes, which the usual build lacks. */
const KUBERNETES = { skip: !process.env.HA_TEST_KUBERNETES && "runs in the part `kubernetes-console`" };

/** The causes of `docs/reference/problems.md`, by the test that stages them. */
const CAUSES = {
  elections: ["no-leader", "electing", "unstable", "vacant", "no-failover"],
  partitions: ["no-member", "incomplete", "none-running", "not-stopping"],
  workSets: [
    "no-worker",
    "unclaimed",
    "behind",
    "retrying",
    "worker-away",
    "blocked-keys",
    "dead-letters",
    "paused",
  ],
  jobs: ["overdue", "overrunning", "failed", "cut-short"],
  tasks: ["failing", "restarted", "held-back", "unfit", "stalled"],
  others: ["long-wait", "not-ready", "partly-ready", "unreadable", "not-reporting"],
  redis: ["short-hold", "volatile", "recovering", "filling", "full"],
  etcd: ["read-only"],
  postgres: ["unsafe-store", "manual-failover", "unconfirmed", "no-majority"],
  zk: ["exposed"],
  kubernetes: ["missing", "silent", "throttled"],
  // It needs 100,000 commits.
  notStaged: ["crowded"],
};

const stage = await openStage();
after(() => stage.close());

/** Starts a scene that ends with the test. @type {(t: TestContext, setup: object) => Promise<Scene>} */
async function sceneOf(t, setup) {
  const scene = await stage.scene(setup);
  t.after(scene.end);
  return scene;
}

/**
 * Runs `hactl` on the store of a scene.
 * @type {(scene: Scene, line: string) => ReturnType<typeof hactlRun>}
 */
const hactl = (scene, line) => hactlRun([...scene.flags, ...line.split(" ")]);

/**
 * Waits until `hactl status` shows a text.
 * @type {(scene: Scene, subject: string, text: RegExp) => Promise<void>}
 */
const untilStatus = (scene, subject, text) =>
  until(`${text} in ${subject}`, async () => text.test((await hactl(scene, `status ${subject}`)).stdout));

/** The clock of the node `past` is two hours behind, so that what it does has lasted long. */
const PAST = -2 * 3_600;

/** @type {(t: TestContext, scene: Scene) => Promise<void>} */
async function breakElections(t, scene) {
  await scene.begin("a", "fail-terms", "abandoned", { times: 1, stays: false });
  // An election is unstable only in the first minute of a term.
  await scene.play("connect", { node: "future", clock: 3_600 });
  await scene.begin("future", "fail-terms", "flapping", { times: 3, stays: true });
  await hactl(scene, "run --lead finished -- true");

  await scene.begin("past", "lead", "stuck");
  await untilStatus(scene, "elections stuck", /leads/);
  await scene.play("connect", { node: "frozen", proxy: true });
  await scene.begin("frozen", "lead", "stuck");
  await untilStatus(scene, "elections stuck", /frozen/);
  await scene.play("cut", { node: "frozen" });
  await scene.play("stop", { node: "past", name: "stuck" });

  const second = await sceneOf(t, { store: "redis" });
  const lead = ["run", "--lead", "pair", "--second-url", String(second.store), "--"];
  const leader = await start(
    "hactl",
    "--quiet",
    ...scene.flags,
    ...lead,
    "sh",
    "-c",
    "echo began; exec sleep 3000",
  );
  t.after(() => leader.child.kill());
  await second.play("server", { gets: "kill" });
}

/** @param {Scene} scene */
async function breakPartitions(scene) {
  await scene.play("connect", { node: "clinging", clock: PAST });
  await scene.begin("clinging", "cling", "clung");
  await scene.begin("a", "own", "deserted", { of: 2 });
  await scene.begin("drained", "own", "idle", { of: 2 });
  for (const name of ["clung", "deserted", "idle"])
    await untilStatus(scene, `partitions ${name}`, /[12] of [12] .*assigns/);
  await scene.play("stop", { node: "a", name: "deserted" });
  await Promise.all(["clinging", "drained"].map((node) => hactl(scene, `drain ${node} --wait 1s`)));
}

/** @param {Scene} scene */
async function breakWorkSets(scene) {
  /** @type {(name: string, payloads: Record<string, unknown>, more?: object) => Promise<unknown>} */
  const add = (name, payloads, more) =>
    scene.play("add", { node: "past", name, items: items(payloads), ...more });
  for (const name of ["unserved", "ignored", "retried", "stopped"]) await add(name, { a: {} });
  await scene.begin("past", "idle", "ignored");
  await scene.begin("a", "retry", "retried");
  await hactl(scene, "work-set pause stopped");
  await add("blocked", { a: { fail: "no such host" }, b: {} }, { key: "shop" });
  await scene.begin("a", "work", "blocked", { millis: 0 });

  await add("awaited", { a: { hang: true } });
  assert.equal((await hactl(scene, "work-set configure awaited --outage-tolerance 1h")).code, 0);
  await scene.play("connect", { node: "vanishing", proxy: true });
  await scene.begin("vanishing", "work", "awaited", { millis: 0 });
  await untilStatus(scene, "nodes vanishing", /claims a/);
  await scene.play("cut", { node: "vanishing" });
  await hactl(scene, "end vanishing --dead");
}

/** @param {Scene} scene */
async function breakJobs(scene) {
  await scene.begin("a", "job", "failing", { seconds: 1, failure: "disk full" });
  await scene.begin("past", "job", "endless", { seconds: 1, hangs: true });
  await scene.begin("past", "job", "interrupted", { seconds: 1, hangs: true });
  await untilStatus(scene, "jobs interrupted", /runs/);
  await scene.play("stop", { node: "past", name: "interrupted" });
}

/** @param {Scene} scene */
async function breakOthers(scene) {
  for (const state of CAUSES.tasks)
    await scene.begin(`task-${state}`, "fail", "bot", { reason: "exit code 3", state });
  await scene.play("hold", { node: "a", names: ["deploy"] });
  await scene.begin("past", "lock", "deploy");
  await scene.begin("a", "member", "loading", { labels: {}, ready: false });
  await scene.begin("a", "member", "standby", { labels: {}, ready: false });
  await scene.begin("past", "member", "standby", { labels: {} });
  await scene.play("put", { collection: ["lock", "corrupt"], name: "foreign", value: "?" });
  const registration = JSON.stringify({ ttl_ms: 600_000, process: {} });
  await scene.play("put", { collection: ["_ha", "nodes", "ancient"], name: "identity", value: registration });
}

/**
 * Opens `hactl console`. Returns a function that waits for some causes, and compares it with the check.
 * @param {TestContext} t
 * @param {Scene} scene
 * @returns {Promise<(...causes: string[]) => Promise<void>>}
 */
async function comparer(t, scene, flags = scene.flags) {
  const page = await stage.console(t, ["--quiet", ...flags]);
  return async (...causes) => {
    await agrees(page, flags, causes);
    await picture(page, `problem-${causes[0] ?? "none"}`);
  };
}

describe("the console shows the problems of `hactl status --check`", { concurrency: 2 }, () => {
  it("for each cause of the manual that can be staged", async () => {
    const manual = await readFile(new URL("../../../docs/reference/problems.md", import.meta.url), "utf8");
    const rows = manual.matchAll(/^\| `([a-z-]+)` \| (?:critical|warning|notice) \|/gm);
    assert.deepEqual(new Set(Array.from(rows, ([, cause]) => cause)), new Set(Object.values(CAUSES).flat()));
  });

  it("of recipes and tasks", async (t) => {
    const scene = await sceneOf(t, { store: "etcd", ttl: 600 });
    const shown = await comparer(t, scene);
    await scene.play("connect", { node: "past", clock: PAST });
    await scene.play("connect", { node: "a" });
    await Promise.all([
      breakElections(t, scene),
      breakPartitions(scene),
      breakWorkSets(scene),
      breakJobs(scene),
    ]);
    // Some features are refused beside the old node, so it comes last.
    await breakOthers(scene);
    const { elections, partitions, workSets, jobs, tasks, others } = CAUSES;
    await shown(...elections, ...partitions, ...workSets, ...jobs, ...tasks, ...others);
  });

  it("of a Redis that fills up", async (t) => {
    const scene = await sceneOf(t, {
      store: "redis",
      first: { command: ["CONFIG", "SET", "maxmemory", "8mb"] },
    });
    const shown = await comparer(t, scene);
    /** @type {(prefix: string, count: number) => ReturnType<typeof hactlRun>} */
    const add = (prefix, count) => {
      const lines = Array.from({ length: count }, (_, at) => ({
        id: prefix + at,
        payload: "x".repeat(20_000),
      }));
      return hactlRun(
        [...scene.flags, "work-set", "add", "mails"],
        lines.map((line) => JSON.stringify(line)).join("\n"),
      );
    };
    await shown();
    assert.equal((await add("a", 170)).code, 0);
    await shown("filling");
    assert.match(
      (await add("b", 400)).stderr,
      /stopped after \d+ new items and 0 known ones, plus an unknown part of/,
    );
    await shown("full");
  });

  it("of the set-up of Redis, and of its restart", async (t) => {
    const scene = await sceneOf(t, { store: "redis" });
    const shown = await comparer(t, scene);
    await scene.play("add", { node: "a", name: "mails", items: items({ a: {} }) });
    const run = ["--ttl", "60s", "work-set", "run", "other", "--", "true"];
    const longer = launch("hactl", "--quiet", ...scene.flags, ...run);
    t.after(() => longer.child.kill());
    await scene.play("server", { gets: { command: ["CONFIG", "SET", "appendonly", "no"] } });
    await shown("short-hold", "volatile");
    for (const gets of ["kill", "restart"]) await scene.play("server", { gets });
    await shown("recovering");
  });

  it("of an alarm of etcd", SLOW, async (t) => {
    const scene = await sceneOf(t, { store: "etcd" });
    const shown = await comparer(t, scene);
    const body = JSON.stringify({ action: "ACTIVATE", memberID: 1, alarm: "CORRUPT" });
    const alarm = `${String(scene.store).replace("etcd:", "http:")}/v3/maintenance/alarm`;
    assert.ok((await fetch(alarm, { method: "POST", body })).ok);
    await shown(...CAUSES.etcd);
  });

  it("of a PostgreSQL that has always had a standby", SLOW, async (t) => {
    const scene = await sceneOf(t, { store: "postgres", first: "add-standby" });
    await scene.play("connect", { node: "a" });
    await (
      await comparer(t, scene)
    )("unsafe-store");
  });

  it("of a PostgreSQL that gets a standby, or is restored", SLOW, async (t) => {
    const scene = await sceneOf(t, { store: "postgres" });
    await scene.play("hold", { node: "a", names: ["deploy"] });
    await scene.play("leave", { node: "a" });
    const shown = await comparer(t, scene);
    await scene.play("server", { gets: "add-standby" });
    await shown("manual-failover");
    // The server finds the record of another one, as after a promotion or a restore.
    for (const [change, cause] of [
      ["timeline = 'other', started = 'epoch', members = '{x, y, z}'", "no-majority"],
      ["system = 1", "unconfirmed"],
    ]) {
      await scene.play("server", { gets: { sql: `update ha.replication set ${change}` } });
      await shown(cause);
    }
  });

  it("of a namespace on ZooKeeper that was created before its login", SLOW, async (t) => {
    const scene = await sceneOf(t, { store: "zk" });
    await scene.play("hold", { node: "a", names: ["deploy"] });
    const folder = await mkdtemp(join(tmpdir(), "ha-console-"));
    t.after(() => rm(folder, { recursive: true }));
    await writeFile(join(folder, "password"), "secret", { mode: 0o600 });
    const url = String(scene.store).replace("//", "//app@");
    const flags = ["--url", url, "--namespace", "shop", "--password-file", join(folder, "password")];
    await (
      await comparer(t, scene, flags)
    )(...CAUSES.zk);
  });

  it("of Kubernetes", KUBERNETES, async (t) => {
    const scene = await sceneOf(t, { store: "kubernetes" });
    const flags = ["--url", String(scene.store), "--namespace", "new"];
    const shown = await comparer(t, scene, flags);
    await shown("missing");

    const lock = ["--ttl", "4s", "run", "--lock", "deploy", "--", "sh", "-c", "echo; exec sleep 3000"];
    (await start("hactl", "--quiet", ...flags, ...lock)).child.kill("SIGKILL");
    await shown("silent");

    // Each commit rewrites the whole state.
    const put = (/** @type {number} */ at) =>
      hactlRun([...flags, "store", "put", "padding", String(at % 5), String(at).padEnd(60_000)]);
    const stop = new AbortController();
    const writing = (async () => {
      for (let at = 0; !stop.signal.aborted; at += 1) await put(at);
    })();
    await shown("throttled").finally(() => stop.abort());
    await writing;
  });
});

/** Looks at each kind of object, and changes some. @type {(page: Page, scene: Scene) => Promise<void>} */
async function operate(page, scene) {
  await shop(scene);
  await scene.play("add", {
    node: "box-1/api",
    name: "mails",
    items: items({ "order-1": { fail: "bounced" } }),
  });
  await agrees(page, scene.flags, ["dead-letters"]);
  for (const [view, name, text] of [
    ["Locks", "deploy", "release 17"],
    ["Partitions", "sensors", "box-3/worker"],
    ["Jobs", "invoices", "succeeded"],
    ["Groups", "api", "version=17"],
    ["Slots", "licences", "box-3/api"],
    ["Registries", "services", "api/box-3"],
    ["Rate limits", "geocoder", "Uses at the last call6"],
    ["Work-sets", "mails", "bounced"],
  ]) {
    await visit(page, view, name);
    await shows(page.getByRole("main"), text);
  }
  await act(page, "Redrive all dead letters of mails", /Every dead letter/, /Done.*redriven: 1/);

  await visit(page, "Elections", "scheduler");
  const successor = await region(page, "Candidates").getByRole("link").first().innerText();
  await act(page, `Transfer scheduler to ${successor}`, /steps down/, /Done/);
  await shows(row(region(page, "Terms"), successor), "goes on");
  await visit(page, "Nodes", successor);
  await act(page, `Drain ${successor}`, /It leads scheduler now/, /Done.*still .*lock "deploy"/);
  await visit(page, "Overview");
  await shows(region(page, "Health"), "All is well");
}

describe("the console inside a Rust service", { concurrency: 2 }, () => {
  const stores = {
    local: {},
    etcd: SLOW,
    redis: SLOW,
    postgres: SLOW,
    mysql: SLOW,
    zk: SLOW,
    kubernetes: KUBERNETES,
  };
  for (const [store, options] of Object.entries(stores)) {
    it(`works on ${store}`, options, async (t) => {
      const scene = await sceneOf(t, { store, token: TOKEN, below: "/ops/ha" });
      assert.equal(await (await fetch(new URL("/", scene.url))).text(), "the service");
      const { page, faults } = await stage.open(`${scene.url}#login=${TOKEN}`);
      t.after(() => page.context().close());
      await operate(page, scene);
      assert.deepEqual(faults, []);
    });
  }
});

describe("an election on two stores", () => {
  it(
    "has one term with a gap, if the store of the console is away for longer than a ttl",
    SLOW,
    async (t) => {
      const [scene, other] = [await sceneOf(t, { store: "redis" }), await sceneOf(t, { store: "etcd" })];
      const page = await stage.console(t, ["--quiet", ...scene.flags]);
      await shows(region(page, "Health"), "No node is connected");
      const lead = [
        "--node",
        "box-1",
        "run",
        "--lead",
        "database",
        "--second-url",
        String(other.store),
        "--",
      ];
      const leader = await start(
        "hactl",
        "--quiet",
        ...scene.flags,
        ...lead,
        "sh",
        "-c",
        "echo began; exec sleep 3000",
      );
      t.after(() => leader.child.kill());
      await visit(page, "Timeline");
      await shows(region(page, "Events"), "took the lead");

      await scene.play("server", { gets: "kill" });
      await sleep(15_000);
      await scene.play("server", { gets: "restart" });
      await shows(region(page, "Events"), /still leads database.*Gap of/);
      const events = await region(page, "Events").innerText();
      assert.equal(events.match(/took the lead/g)?.length, 1, events);
      assert.doesNotMatch(events, /vanished|no longer leads/);
      assert.deepEqual(leader.lines, ["began"]);
      await picture(page, "two-real-stores");
    },
  );
});
