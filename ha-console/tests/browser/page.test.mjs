// The page as an operator uses it: by clicks and keys, in headless Chromium.

/** @import { Page } from "playwright-core" */
/** @import { Scene } from "./harness.mjs" */

import assert from "node:assert/strict";
import { after, describe, it } from "node:test";

import {
  act,
  items,
  openStage,
  picture,
  region,
  row,
  sampled,
  shop,
  shows,
  until,
  visit,
} from "./harness.mjs";

const TOKEN = "0123456789abcdef";
/** Each sample has the test against injected markup. */
const AS_TEXT = "shows stored text as text, everywhere";
const VIEWS = [
  "Overview",
  "Timeline",
  "Nodes",
  "Elections",
  "Locks",
  "Partitions",
  "Work-sets",
  "Jobs",
  "Groups",
  "Slots",
  "Registries",
  "Rate limits",
];

const stage = await openStage();
after(() => stage.close());

/**
 * Defines a test with its own platform and page. Any script error fails it.
 * @param {string} name
 * @param {{token?: string, payloads?: boolean, crashes?: boolean, below?: string, two_stores?: boolean}}
 *   setup With a token, the page is logged in.
 * @param {(page: Page, scene: Scene) => Promise<void>} body
 */
function test(name, setup, body) {
  it(name, name === AS_TEXT ? {} : sampled(name), async () => {
    const scene = await stage.scene(setup);
    const { page, faults } = await stage.open(scene.url + (setup.token ? `#login=${setup.token}` : ""));
    try {
      await shows(page.getByRole("status", { name: "Connection" }), "Live");
      await body(page, scene);
    } finally {
      await page.context().close();
      await scene.end();
      assert.deepEqual(faults, []);
    }
  });
}

/**
 * Starts a task on each node in order, waiting until the page shows the previous one.
 * @param {Page} page
 * @param {Scene} scene
 * @param {[task: string, name: string, fields?: object]} task
 * @param {string[]} nodes
 */
async function inTurn(page, scene, task, nodes) {
  for (const node of nodes) {
    await scene.begin(node, ...task);
    await shows(page.getByRole("main"), node);
  }
}

/** @type {(page: Page, scene: Scene, path: string) => Promise<unknown>} */
const goTo = (page, scene, path) => page.goto(`${scene.url}#/${path}`);

/** How many pixels of the page or of a table are cut off. @param {Page} page */
const overflow = (page) =>
  page
    .locator("html, .scroll")
    .evaluateAll((all) => Math.max(...all.map((box) => box.scrollWidth - box.clientWidth)));

/**
 * Shows the dead letters of `mails`, after these items have died in this order.
 * @param {Page} page
 * @param {Scene} scene
 * @param {Record<string, string>} reasons
 */
async function deadLetters(page, scene, reasons) {
  await scene.begin("worker", "work", "mails", { millis: 0 });
  await goTo(page, scene, "work-sets/mails");
  for (const [at, [id, fail]] of Object.entries(reasons).entries()) {
    await scene.play("add", { node: "api", name: "mails", items: items({ [id]: { fail } }) });
    await page.getByRole("link", { name: `Dead ${at + 1}` }).waitFor();
  }
  const list = region(page, "Items");
  /** @type {(ids: string) => Promise<void>} */
  const lists = (ids) =>
    until(ids, async () => (await list.locator("a.name[href*=item]").allInnerTexts()).join("") === ids);
  return { list, lists };
}

/** Two hosts of 40 characters that differ only in the middle. */
const LONG_HOSTS = ["01", "02"].map((number) => `payments-worker-${number}.eu-west-1.example.org`);

describe("the page", { concurrency: 3 }, () => {
  test("says that all is well, and what happened when a machine died", {}, async (page, scene) => {
    await shows(region(page, "Health"), "No node is connected");
    await goTo(page, scene, "elections/timers");
    await inTurn(page, scene, ["lead", "timers"], ["box-1/api", "box-2/api"]);
    await visit(page, "Overview");
    await shows(region(page, "Health"), "All is well");

    await scene.play("kill", { node: "box-1/api" });
    await shows(region(page, "Health"), /No problem is known, but 1 machine is gone.*box-1 left/);
    await picture(page, "left");
    await page.getByRole("button", { name: "Dismiss box-1" }).click();
    await shows(region(page, "Health"), "All is well");
    await page.reload();
    await shows(region(page, "Health"), "All is well");
    await shows(row(region(page, "Leaders"), "timers"), "box-2/api");
    await visit(page, "Elections", "timers");
    await shows(row(region(page, "Terms"), "box-1/api"), "vanished");
    await shows(row(region(page, "Terms"), "box-2/api"), "goes on");

    await visit(page, "Timeline");
    await shows(region(page, "Events"), /box-2\/api took the lead of timers in term \d+, from box-1\/api/);
    const chart = page.getByRole("group", { name: "Timeline" });
    assert.equal(await chart.locator(".lane").count(), 2);
    for (const node of ["box-1/api", "box-2/api"])
      await shows(chart.locator(`[data-lane="${node}"] .term`), "leads timers");
    for (const mark of [".loss", ".hand-over"]) assert.ok(await chart.locator(mark).getAttribute("d"), mark);
    // A short timeline rescales on every redraw, so locate and click the mark in one step.
    await chart.evaluate((svg) => {
      const cross = /** @type {SVGPathElement} */ (svg.querySelector(".loss"));
      const { x, y } = cross.getPointAtLength(0).matrixTransform(cross.getScreenCTM() ?? undefined);
      const click = new MouseEvent("click", { bubbles: true, clientX: x, clientY: y });
      svg.ownerDocument.elementFromPoint(x, y)?.dispatchEvent(click);
    });
    await shows(region(page, "Events"), /Show all.*box-1\/api (left|vanished)/);

    await scene.play("kill", { node: "box-2/api" });
    await visit(page, "Overview");
    await shows(region(page, "Health"), "timers has no leader: box-2/api has vanished");
  });

  test("says that a leader crashed, and which node reported it", { crashes: true }, async (page, scene) => {
    await goTo(page, scene, "elections/timers");
    await inTurn(page, scene, ["lead", "timers"], ["box-1/api", "box-2/api"]);
    await scene.play("crash", { node: "box-1/api", reporter: "box-1/watcher" });
    await shows(row(region(page, "Terms"), "box-1/api"), /crashed.*reported by box-1\/watcher/);
    await visit(page, "Timeline");
    await shows(
      region(page, "Events"),
      "box-1/api crashed as the leader of timers, reported by box-1/watcher",
    );
  });

  test("shows the queue of a lock, and what each node holds and waits for", {}, async (page, scene) => {
    await goTo(page, scene, "locks/deploy");
    await shows(page.getByRole("main"), "No node holds this lock");
    await inTurn(page, scene, ["lock", "deploy", { note: "release 17" }], ["node-c", "node-b", "node-a"]);
    await shows(region(page, "Holders"), /node-c.*release 17/);
    await shows(region(page, "Queue"), /1node-b.*2node-a/);
    await region(page, "Queue").getByRole("link", { name: "node-a" }).click();
    await shows(region(page, "Waits for"), "number 2 in line, behind node-c");

    await scene.play("stop", { node: "node-c", name: "deploy" });
    await shows(region(page, "Waits for"), "next in line, behind node-b");
    await visit(page, "Nodes", "node-b");
    await shows(row(region(page, "Holds"), "deploy"), "holds: release 17");
    await shows(region(page, "Events"), "node-b got the lock deploy, from node-c");
  });

  test("shows the names of partitions as text, with their owners", {}, async (page, scene) => {
    await goTo(page, scene, "partitions/sensors");
    await scene.begin("box-1", "name", "sensors", { list: ["<b>disk</b>", "mail"] });
    await shows(row(region(page, "Names"), "box-1"), "<b>disk</b>");
    await shows(region(page, "Names").getByRole("row", { name: "mail" }), "no owner");
    await shows(row(region(page, "Owners"), "box-1"), "<b>disk</b>");
    await picture(page, "named-partitions");
    await page.getByLabel("Filter names").fill("other");
    await shows(region(page, "Names"), "Nothing matches.");
  });

  test("marks the partitions that have moved on its map", {}, async (page, scene) => {
    await goTo(page, scene, "partitions/sensors");
    await scene.begin("box-1", "own", "sensors", { of: 12 });
    await shows(row(region(page, "Owners"), "box-1"), "0–11");
    const [map, caption] = [
      page.getByRole("img", { name: "Map of 12" }),
      page.getByRole("status", { name: "Chosen" }),
    ];
    const pixels = () => map.evaluate((/** @type {HTMLCanvasElement} */ canvas) => canvas.toDataURL());
    const before = await pixels();

    await scene.begin("box-2", "own", "sensors", { of: 12 });
    await shows(page.getByRole("main"), "Moved in the last minute6");
    await shows(region(page, "Moves"), /box-2 got \d+ partitions? of sensors .*, from box-1/);
    assert.notEqual(await pixels(), before);
    await map.click({ position: { x: 10, y: 10 } });
    const captions = [];
    for (let partition = 0; partition < 12; partition += 1) {
      await shows(caption, `Partition ${partition} is on`);
      captions.push(await caption.innerText());
      await page.keyboard.press("ArrowRight");
    }
    assert.equal(captions.filter((text) => text.includes("is on box-2; it came from box-1")).length, 6);
  });

  test(
    "shows why a queue is stuck, and redrives, cancels and pauses",
    { token: TOKEN },
    async (page, scene) => {
      const add = (/** @type {object} */ added) =>
        scene.play("add", { node: "api", name: "mails", items: added });
      await add(
        items({
          "order-1": { fail: "550 no such mailbox" },
          "order-2": { fail: "timeout" },
          "order-3": { hang: true },
        }),
      );
      await shows(region(page, "Health"), "mails has 3 open items and no worker");
      await visit(page, "Work-sets", "mails");
      await shows(page.getByRole("main"), /Oldest ready item\d+\ss/);
      await shows(region(page, "Ended"), "0/s");

      await scene.begin("worker", "work", "mails", { millis: 10 });
      await shows(row(region(page, "Items"), "order-1"), "550 no such mailbox");
      await shows(region(page, "Ended"), /[1-9]\d*(\.\d)?\/s/);
      await picture(page, "work-set");
      await act(page, "Redrive order-1", /as if it had never failed/, /Done/);
      await row(page, "order-1").waitFor({ state: "detached" });
      await act(page, "Redrive all dead letters of mails", /Every dead letter/, /Done.*redriven: 1/);

      await visit(page, "Nodes", "worker", "order-3");
      await shows(region(page, "Payload"), "Hidden");
      await act(page, "Cancel order-3", /cannot be undone/, /Done.*a worker held it/);
      await shows(page.getByRole("main"), "order-3cancelled");

      await visit(page, "Work-sets", "mails");
      await act(page, "Pause mails", /No worker claims/, /Done/);
      await add(items({ "order-4": {} }));
      await visit(page, "Overview");
      await shows(region(page, "Health"), "mails is paused, with 1 ready item");
      await visit(page, "Work-sets", "mails");
      await act(page, "Resume mails", /1 ready item/, /Done/);
      await page.getByRole("link", { name: "Done" }).click();
      await shows(region(page, "Items"), /order-1.*order-2.*order-4/);
    },
  );

  test("filters dead letters, and redrives or deletes a selection", { token: TOKEN }, async (page, scene) => {
    const reasons = { b: "Timeout", c: "no such user", a: "timeout", d: "too large" };
    const { list, lists } = await deadLetters(page, scene, reasons);
    const filter = async (/** @type {string} */ text) => {
      await list.getByLabel("Text in the reason").fill(text);
      await page.keyboard.press("Enter");
    };
    await lists("dacb");
    await list.getByRole("link", { name: "Over a day" }).click();
    await shows(list, "Nothing matches");
    await list.getByRole("link", { name: "Last hour" }).click();
    await filter("TIMEOUT");
    await lists("ab");
    await picture(page, "dead-letters");
    await act(
      page,
      "Redrive matching dead letters of mails",
      /“TIMEOUT” in the reason.*2 now/,
      /redriven: 2/,
    );
    await filter("");
    await lists("dc");
    await list.getByLabel("Select d").check();
    await act(
      page,
      "Delete selected dead letters of mails",
      /selected item \(1\).*cannot be undone/,
      /deleted: 1/,
    );
    await lists("c");
    await list.getByRole("link", { name: "c", exact: true }).click();
    await shows(row(region(page, "Last attempts"), "worker"), /\d:\d\d.*workerfailedno such user/);
  });

  test(
    "deletes only the dead letters that its filter and its list show",
    { token: TOKEN },
    async (page, scene) => {
      const reasons = { a: "SMTP 550", b: "Timeout", c: "SMTP 421", d: "no SMTP server" };
      const { list, lists } = await deadLetters(page, scene, reasons);
      const [field, dialog] = [list.getByLabel("Text in the reason"), page.getByRole("dialog")];
      await field.pressSequentially("Timeout");
      await list.getByRole("link", { name: "Last hour" }).click();
      await act(
        page,
        "Delete matching dead letters of mails",
        /“Timeout” in the reason.*1 now/,
        /deleted: 1\)/,
      );
      assert.equal(await field.inputValue(), "Timeout");

      await field.fill("SMTP*");
      await lists("ca");
      await page.getByRole("button", { name: "Delete matching dead letters of mails" }).click();
      await shows(dialog, /matches “SMTP\*”.*2 now/);
      await scene.play("add", { node: "api", name: "mails", items: items({ e: { fail: "SMTP 554" } }) });
      await lists("eca");
      await dialog.getByRole("button", { name: "Delete matching" }).click();
      await shows(dialog.getByRole("status"), /Done.*deleted: 2\)/);
      await page.keyboard.press("Escape");
      await field.fill("");
      await lists("ed");
    },
  );

  test("says so if selected dead letters have gone meanwhile", { token: TOKEN }, async (page, scene) => {
    const { list, lists } = await deadLetters(page, scene, { a: "bad", b: "bad", c: "bad" });
    const dialog = page.getByRole("dialog");
    for (const [listed, ids, answer] of /** @type {const} */ ([
      ["cba", ["a"], /Refused.*none of these items is a dead letter any more/],
      ["cb", ["b", "c"], /Done.*redriven: 1 of 2/],
    ])) {
      await lists(listed);
      for (const id of ids) await list.getByLabel(`Select ${id}`).check();
      await page.getByRole("button", { name: "Redrive selected dead letters of mails" }).click();
      await scene.play("remove", { node: "api", name: "mails", ids: [ids[0]] });
      await dialog.getByRole("button", { name: "Redrive selected" }).click();
      await shows(dialog.getByRole("status"), answer);
      await page.keyboard.press("Escape");
    }
  });

  test("counts the permits of a semaphore, and says who gave their number", {}, async (page, scene) => {
    const main = page.getByRole("main");
    await goTo(page, scene, "locks/builds");
    for (const [at, weight] of [2, 1, 2, 1].entries()) {
      await inTurn(page, scene, ["permit", "builds", { of: 8, weight }], [`box-${at}`]);
    }
    await shows(main, /6 of 8 taken.*given by the callers/);
    for (const name of ["builds", "unused"])
      await scene.play("set-permits", { node: "box-0", name, permits: 6 });
    await shows(main, /6 of 6 taken.*set by an operator/);
    await picture(page, "semaphore");
    await visit(page, "Locks");
    await shows(row(page, "builds"), "semaphore, 6 of 6 taken");
    await visit(page, "Locks", "unused");
    await shows(main, /unusedfree.*0 of 6 taken/);
    await scene.play("pause-semaphore", { node: "box-0", name: "unused" });
    await shows(main, /unusedpaused/);
  });

  test(
    "shows one term with a gap while a leader has only its other store",
    { two_stores: true },
    async (page, scene) => {
      await goTo(page, scene, "elections/database");
      await inTurn(page, scene, ["lead", "database"], ["box-1"]);
      await shows(region(page, "Terms"), "goes on");
      await scene.play("cut", { node: "box-1" });
      await scene.play("expire", { node: "box-1" });
      await shows(
        page.getByRole("main"),
        /leader unknown.*box-1 has vanished, or leads through the other store/,
      );
      await shows(row(region(page, "Terms"), "box-1"), "may go on");
      await picture(page, "leader-unknown");

      await scene.play("heal", { node: "box-1" });
      await shows(region(page, "Terms"), "goes on");
      await visit(page, "Timeline");
      await shows(region(page, "Events"), /still leads database.*may still lead database through the other/);
      const events = await region(page, "Events").innerText();
      assert.equal(events.match(/took the lead/g)?.length, 1, events);
      assert.doesNotMatch(events, /vanished|no longer leads/);
      assert.equal(await page.locator(".lanes .doubt").count(), 1);
      await picture(page, "two-stores");
    },
  );

  test(
    "asks again before it ends a term without a failover",
    { token: TOKEN, two_stores: true },
    async (page, scene) => {
      await goTo(page, scene, "elections/database");
      await inTurn(page, scene, ["lead", "database"], ["box-1", "box-2"]);
      for (const node of ["box-1", "box-2"]) await scene.play("cut-second", { node });
      await shows(page.getByRole("main"), "no failover is possible now");
      const dialog = page.getByRole("dialog");
      await act(
        page,
        "Transfer database to box-2",
        /If both stores allow a failover/,
        /Refused.*Nothing has changed/,
      );

      await visit(page, "Nodes", "box-1");
      await act(page, "Drain box-1", /It leads database now/, /Refused/);
      await visit(page, "Elections", "database");
      await page.getByRole("button", { name: "Transfer database to box-2" }).click();
      await dialog.getByRole("button", { name: "Transfer" }).click();
      await shows(dialog.getByRole("status"), /Refused.*If you continue/);
      assert.doesNotMatch(await dialog.innerText(), /--/);
      await picture(page, "without-failover");
      await dialog.getByRole("button", { name: "Continue without failover" }).click();
      await shows(row(region(page, "Terms"), "box-1"), "handed over");
    },
  );

  test("transfers only the term that its dialog names", { token: TOKEN }, async (page, scene) => {
    await goTo(page, scene, "elections/timers");
    await inTurn(page, scene, ["lead", "timers"], ["box-1", "box-2"]);
    const dialog = page.getByRole("dialog");
    await page.getByRole("button", { name: "Transfer timers to box-2" }).click();
    await shows(dialog, "box-1 ends its work");
    for (const node of ["box-2", "box-1"]) await scene.play("leave", { node });
    await scene.begin("box-3", "lead", "timers");
    await shows(row(region(page, "Terms"), "box-3"), "goes on");
    await scene.begin("box-2", "lead", "timers");
    await shows(region(page, "Candidates"), "box-2");
    await dialog.getByRole("button", { name: "Transfer" }).click();
    await shows(dialog.getByRole("status"), /Refused.*"box-3" leads in a new term now/);
  });

  test("does not look logged in after a link with a wrong token", { token: TOKEN }, async (page, scene) => {
    await page.goto(`${scene.url}#login=${TOKEN.toUpperCase()}`);
    await shows(page.getByRole("alert"), /not logged in.*token of this tab was wrong/);
    await page.getByRole("button", { name: "Log in" }).waitFor();
    await page.goto(`${scene.url}#login=${TOKEN}`);
    await page.getByRole("alert").waitFor({ state: "detached" });
    await page.getByRole("button", { name: "Log out" }).waitFor();
  });

  test(
    "shows the entries of a registry with their nodes, and rate limits",
    { token: TOKEN },
    async (page, scene) => {
      await scene.begin("box-1", "publish", "services", {
        entries: { "billing/v2": "10.0.0.1:80", mail: "10.0.0.1:25" },
      });
      await scene.begin("box-1", "use", "geocoder", { times: 3 });
      await visit(page, "Registries");
      await shows(row(page, "services"), /2box-1/);
      await page.keyboard.press("/");
      await page.keyboard.type("billing");
      await shows(page.getByRole("option"), /billing\/v2.*entry of box-1 in services/);
      await picture(page, "search");
      await page.keyboard.press("Enter");
      await shows(row(region(page, "Entries"), "box-1"), /billing\/v2.*11 bytes/);
      assert.doesNotMatch(await page.getByRole("main").innerText(), /mail|10\.0\.0/);
      await picture(page, "registry");

      await visit(page, "Nodes", "box-1");
      await shows(row(region(page, "Holds"), "services"), "publishes 2 entries: billing/v2, mail");
      await act(
        page,
        "Drain box-1",
        /still hold registry services/,
        /drained, but it still holds registry "services"/,
      );
      await visit(page, "Rate limits", "geocoder");
      await shows(page.getByRole("main"), /Window1\sh.*Uses at the last call3/);
    },
  );

  test("shows a blocked key, and frees it by a redrive", { token: TOKEN }, async (page, scene) => {
    const steps = items({ "step-1": { fail: "no such host" }, "step-2": {} });
    await scene.play("add", { node: "api", name: "deployments", items: steps, key: "shop" });
    await scene.begin("worker", "work", "deployments", { millis: 0 });
    await shows(region(page, "Health"), "has 1 blocked key, such as shop");
    await visit(page, "Work-sets", "deployments");
    await page.getByRole("link", { name: "Queued 1" }).click();
    await shows(row(region(page, "Items"), "step-2"), "shop");
    await shows(row(region(page, "Blocked keys"), "step-1"), "shop");
    await act(page, "Redrive step-1", /as if it had never failed/, /Done/);
    await page.getByRole("link", { name: "Done" }).click();
    await shows(region(page, "Items"), /step-1.*step-2/);
  });

  test("shows what runs and waits for a limited key", {}, async (page, scene) => {
    const steps = items({ a: { hang: true }, b: { hang: true }, c: {}, d: {}, e: {} });
    await scene.play("add", { node: "api", name: "deployments", items: steps, key: "shop", limit: 2 });
    await scene.begin("worker", "work", "deployments", { millis: 0 });
    await visit(page, "Work-sets", "deployments");
    await shows(region(page, "Limited keys"), /shop\s*2\s*2\s*3/);
  });

  test("stays usable with eight pages of one browser", {}, async (page, scene) => {
    await scene.play("add", { node: "api", name: "mails", items: items({ "order-1": {} }) });
    const context = await stage.browser.newContext();
    for (let count = 0; count < 8; count += 1) {
      const other = await context.newPage();
      await goTo(other, scene, "work-sets/mails?state=ready");
      await shows(region(other, "Items"), "order-1");
    }
    await context.close();
    await shows(region(page, "Health"), "no worker");
  });

  test("shows why a job has failed, and runs and pauses it", { token: TOKEN }, async (page, scene) => {
    await scene.begin("box-1", "job", "nightly", { seconds: 365 * 86_400, failure: "disk full" });
    await visit(page, "Jobs", "nightly");
    await shows(page.getByRole("main"), /Next runin \d+/);
    await act(page, "Run nightly now", /outside the schedule/, /Done/);
    await shows(region(page, "Last runs"), /failed disk full.*box-1request/);
    await visit(page, "Overview");
    await shows(region(page, "Health"), "nightly has failed on box-1: disk full");
    await shows(region(page, "Your actions"), /Run nightly nowDone/);

    await visit(page, "Jobs", "nightly");
    await act(page, "Pause nightly", /No run starts/, /Done/);
    await shows(page.getByRole("main"), "after the pause");
    await act(page, "Resume nightly", /Runs begin again/, /Done/);
    await page.getByRole("button", { name: "Run nightly now" }).waitFor();
  });

  test(
    "transfers and drains after a login, and says what became of it",
    { token: TOKEN },
    async (page, scene) => {
      assert.ok(!page.url().includes(TOKEN));
      await page.getByRole("button", { name: "Log out" }).click();
      await goTo(page, scene, "elections/timers");
      await inTurn(page, scene, ["lead", "timers"], ["box-1/api", "box-2/api"]);
      const dialog = page.getByRole("dialog");
      await page.getByRole("button", { name: "Transfer timers to box-2/api" }).click();
      for (const [token, answer] of [
        ["0123456789abcdeF", "not the token"],
        [` ${TOKEN} `, "box-1/api ends its work"],
      ]) {
        await dialog.getByLabel("Token").fill(token);
        await page.keyboard.press("Enter");
        await shows(dialog, answer);
      }
      await picture(page, "action");
      await page.keyboard.press("Escape");
      await act(page, "Transfer timers to box-2/api", /steps down/, /Done.*box-2\/api leads timers/);
      await shows(row(region(page, "Terms"), "box-1/api"), "handed over");

      await visit(page, "Nodes", "box-2/api", "box-2");
      await act(page, "Drain box-2", /It leads timers now/, /Done.*no work left/);
      await visit(page, "Overview");
      await shows(row(region(page, "Leaders"), "timers"), "box-1/api");
      await region(page, "Health").getByRole("link", { name: "box-2" }).click();
      await act(page, "Undrain box-2", /campaigns in its elections again/, /Done/);

      await goTo(page, scene, "elections/ranked");
      await inTurn(page, scene, ["lead", "ranked", { priority: 9 }], ["high"]);
      await inTurn(page, scene, ["lead", "ranked", { priority: 1 }], ["low"]);
      await act(page, "Transfer ranked to low", /higher priority/, /Refused.*Nothing has changed/);
      await page.route("**/api/actions", (route) => route.abort());
      await act(page, "Transfer ranked to low", /higher priority/, /Outcome unknown/);
    },
  );

  test("shows the unknown as unknown, and marks the gap", { token: TOKEN }, async (page, scene) => {
    await goTo(page, scene, "elections/timers");
    await inTurn(page, scene, ["lead", "timers"], ["box-1", "box-2"]);
    await scene.play("cut");
    await shows(page.getByRole("alert"), "cannot read the store");
    await shows(page.getByRole("main"), "was: has a leader");
    assert.ok(await page.getByRole("button", { name: "Transfer timers to box-2" }).isDisabled());
    await visit(page, "Locks");
    await shows(page.getByRole("main"), "Unknown.");
    await visit(page, "Overview");
    await shows(region(page, "Health"), "The state is unknown");
    await picture(page, "unknown");

    await scene.play("kill", { node: "box-1" });
    await scene.play("heal");
    await shows(row(region(page, "Leaders"), "timers"), "box-2");
    await visit(page, "Timeline");
    await shows(region(page, "Events"), /Gap of .* the console could not see the store/);
    await shows(page.locator(".lanes .gap"), "could not see the store");

    await scene.end();
    await shows(page.getByRole("alert"), "The console does not respond");
    await shows(page.getByRole("status", { name: "Connection" }), "Unknown");
  });

  test(AS_TEXT, { token: TOKEN, payloads: true }, async (page, scene) => {
    const markup = `<img src=x onerror=alert(1)><b>"'&amp;?#%41`;
    const [text, shown] = [`${markup}\u202e\u001b`, `${markup}\\u{202e}\\u{1b}`];
    await scene.begin(text, "lead", text, { note: text });
    await scene.begin(text, "lock", text, { note: text });
    await scene.begin(text, "own", text, { of: 2 });
    await scene.begin(text, "slot", text, { of: 2 });
    await scene.begin(text, "member", text, { labels: { [text]: text } });
    // A key cannot have control characters.
    await scene.begin(text, "publish", text, { entries: { [markup]: text } });
    await scene.begin(text, "use", text, { times: 1 });
    await scene.begin(text, "job", text, { seconds: 1, failure: markup });
    await scene.play("add", {
      node: text,
      name: text,
      items: { [text]: [{ fail: markup }, 0, { header: text }] },
    });
    await scene.begin(text, "work", text, { millis: 0 });
    await scene.begin(text, "fail", text, { reason: text });
    const isText = async (within = page.getByRole("main")) => {
      await shows(within, shown);
      assert.equal(await page.locator("b, img:not(.brand img), body script").count(), 0);
      assert.ok(!(await page.locator("body").innerText()).includes("\u202e"));
    };
    for (const view of VIEWS) {
      await visit(page, view);
      await isText();
      if (VIEWS.indexOf(view) < 2) continue;
      await visit(page, view, shown);
      await isText(page.getByRole("heading", { level: 1 }));
    }
    await visit(page, "Nodes", shown);
    await isText(region(page, "Tasks"));
    await visit(page, "Registries", shown);
    await isText(region(page, "Entries").locator(".reason"));
    await visit(page, "Elections", shown);
    await isText(region(page, "Terms"));
    await visit(page, "Work-sets", shown);
    await region(page, "Items").getByRole("link", { name: shown }).first().click();
    await shows(region(page, "Payload"), `"fail": ${JSON.stringify(markup)}`);
    await isText(region(page, "Headers"));
    await isText(region(page, "Last attempts"));
    await page.getByRole("button", { name: "Redrive" }).click();
    await isText(page.getByRole("dialog"));
    await page.keyboard.press("Escape");
    await page.keyboard.press("/");
    await page.keyboard.type("onerror");
    await isText(page.getByRole("dialog"));
  });

  test(
    "works by keys alone, below a path of a service, and offers no change",
    { below: "/ops/ha" },
    async (page, scene) => {
      await shop(scene);
      await scene.play("hold", {
        node: "box-1/api",
        names: Array.from({ length: 120 }, (_, at) => `tenant/${at}`),
      });
      const press = async (/** @type {string[]} */ ...keys) => {
        for (const key of keys) await page.keyboard.press(key);
      };
      const title = page.getByRole("heading", { level: 1 });
      await press("g", "l");
      await shows(page.getByRole("main"), "1–50 of 122");
      await press("f");
      await page.keyboard.type("TENANT/11");
      await until("the filter", async () => (await page.locator("tbody tr").count()) === 11);
      await press("Escape", "j", "j", "j", "k", "Enter");
      await shows(title, "tenant/110");

      await press("/");
      await page.keyboard.type("box-2");
      await press("ArrowDown", "Enter");
      await shows(title, "box-2/api");
      await page.goto(page.url().replace("/ha#", "/ha/#"));
      await shows(title, "box-2/api");
      assert.equal(await page.getByRole("main").getByRole("button").count(), 0);

      const background = () =>
        page.locator("body").evaluate((body) => getComputedStyle(body).backgroundColor);
      const light = await background();
      await page.emulateMedia({ colorScheme: "dark" });
      assert.notEqual(await background(), light);
      await picture(page, "dark");
      await press("t");
      await page.reload();
      await shows(title, "box-2/api");
      assert.equal(await background(), light);
      await press("?");
      await shows(page.getByRole("dialog"), "filter this list");
    },
  );

  test("cuts off no column for long names, and keeps them apart on a phone", {}, async (page, scene) => {
    const election = "settlement-batch-director";
    await scene.begin("box-1", "lead", "timers");
    await goTo(page, scene, `elections/${election}`);
    await inTurn(page, scene, ["lead", election], LONG_HOSTS);
    for (const host of LONG_HOSTS)
      await scene.begin(host, "lock", `${election}-deployment`, { note: "release 17" });
    await scene.play("stop", { node: LONG_HOSTS[0], name: election });
    await shows(row(region(page, "Terms"), LONG_HOSTS[1]), "goes on");
    await scene.begin(LONG_HOSTS[0], "lead", election);
    for (const view of ["Elections", "Nodes", "Locks", "Overview"]) {
      await visit(page, view);
      await shows(view === "Overview" ? region(page, "Leaders") : page.locator("table"), "example.org");
      assert.equal(await overflow(page), 0, `${view} is too wide`);
      await picture(page, `long-names-${view}`);
    }

    await page.setViewportSize({ width: 360, height: 740 });
    for (const view of ["Overview", "Timeline"]) {
      await visit(page, view);
      const events = region(page, view === "Overview" ? "Latest changes" : "Events");
      await shows(events, "took the lead");
      await picture(page, `long-names-phone-${view}`);
      const labels = await page.locator(".lanes .label").allTextContents();
      assert.equal(new Set(labels).size, 3, labels.join(" "));
      // The text after a name continues on the name's last line, or below it.
      const jumps = await events.locator(".name").evaluateAll(
        (names) =>
          names.filter((name) => {
            if (!name.nextSibling) return false;
            const range = document.createRange();
            range.selectNode(name.nextSibling);
            return range.getBoundingClientRect().top < name.getBoundingClientRect().bottom - 25;
          }).length,
      );
      assert.equal(jumps, 0, view);
    }
  });

  test("fits the width of a phone", { token: TOKEN }, async (page, scene) => {
    await shop(scene);
    await scene.play("hold", { node: `box-1/${"n".repeat(120)}`, names: ["l".repeat(200)] });
    const reason = "the server of the provider has closed the connection (exit code 75)";
    await scene.begin("box-1/api", "fail", "bot", { reason });
    await scene.play("add", { node: "api", name: "mails", items: items({ "order-1": { fail: reason } }) });
    await page.setViewportSize({ width: 360, height: 740 });
    const details = [
      ["Nodes", "box-1/api"],
      ["Elections", "scheduler"],
      ["Locks", "deploy"],
      ["Partitions", "sensors"],
      ["Work-sets", "mails", "order-1"],
      ["Work-sets", "mails"],
      ["Jobs", "invoices"],
      ["Registries", "services"],
    ];
    for (const [view, ...names] of [...details, ...VIEWS.map((name) => [name])]) {
      await visit(page, view, ...names);
      await shows(
        page.getByRole("heading", { level: 1 }),
        view === "Overview" ? /./ : (names.at(-1) ?? view),
      );
      if (names.includes("mails") || (view === "Nodes" && names.length > 0)) {
        const box = await page.locator("td .reason", { hasText: reason }).first().boundingBox();
        assert.ok(box && box.width > 250, `the reason in ${names} has ${box?.width} pixels`);
        await picture(page, `phone-${names.at(-1)?.replace("/", "-")}`);
      }
      assert.equal(await overflow(page), 0, `${view} ${names} is too wide`);
      if (view === "Overview") await picture(page, "phone");
    }
  });
});
