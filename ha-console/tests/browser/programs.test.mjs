// The two programs that serve the page: `hactl console` and `platform --console`.

import assert from "node:assert/strict";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, describe, it } from "node:test";

import {
  IS_FULL,
  PATIENCE,
  act,
  freePort,
  hactlRun,
  launch,
  openStage,
  picture,
  region,
  row,
  shows,
  start,
  startNginx,
  until,
  visit,
} from "./harness.mjs";

const stage = await openStage();
const folder = await mkdtemp(join(tmpdir(), "ha-console-"));
after(async () => {
  await stage.close();
  await rm(folder, { recursive: true, maxRetries: 5 });
});

describe("hactl console", { concurrency: true }, () => {
  it("prints a link that logs in, makes changes, and ends by a signal while a page is open", async (t) => {
    const scene = await stage.scene({ store: "local" });
    await scene.play("add", { node: "api", name: "mails", items: { "order-1": [{ to: "ann" }, 0, {}] } });
    const hactl = await start(
      "hactl",
      ...scene.flags,
      "console",
      "--listen",
      "0",
      "--allow-changes",
      "--show-payloads",
    );
    t.after(() => hactl.child.kill());
    assert.match(hactl.lines[0], /^http:\/\/127\.0\.0\.1:\d+\/#login=[0-9a-f]{32}$/);

    const { page, faults } = await stage.open(hactl.lines[0]);
    await visit(page, "Work-sets", "mails", "Ready 1", "order-1");
    await shows(region(page, "Payload"), '"to": "ann"');
    await act(page, "Cancel order-1", /cannot be undone/, /Done/);
    hactl.child.kill("SIGTERM");
    assert.deepEqual(await hactl.exited, [0, null]);
    await shows(page.getByRole("alert"), "The console does not respond");
    assert.deepEqual(faults, []);
    await page.close();
  });

  it("says why the leader's command crashes, and who has led before the console began", async (t) => {
    const store = ["--url", `local://${folder}/crash.db`, "--node", "box-1"];
    const run = ["run", "--lead", "bot", "--restart", "--", "sh", "-c", "echo began; exit 3"];
    const node = await start("hactl", "--quiet", ...store, ...run);
    t.after(() => node.child.kill());
    await until("a second term", () => node.lines.length > 3);
    const hactl = await start("hactl", ...store, "console", "--listen", "0");
    t.after(() => hactl.child.kill());
    const { page, faults } = await stage.open(hactl.lines[0]);
    await shows(region(page, "Health"), /needs? attention.*box-1\/bot .* bot: .*exit code 3/);
    await picture(page, "crash-loop");
    await visit(page, "Nodes", "box-1/bot");
    await shows(region(page, "Tasks"), /bot.*exit code 3/);
    await visit(page, "Elections", "bot");
    await shows(region(page, "Terms"), /box-1\/bot.*failed.*exit code 3/);
    assert.deepEqual(faults, []);
    await page.close();
  });

  it("names the lock that a drained node still holds", async (t) => {
    const store = ["--url", `local://${folder}/drain.db`, "--node", "box-1"];
    const run = ["run", "--lock", "deploy", "--", "sh", "-c", "echo began; exec sleep 3000"];
    const node = await start("hactl", "--quiet", ...store, ...run);
    t.after(() => node.child.kill());
    const page = await stage.console(t, store);
    await visit(page, "Nodes");
    await shows(page.locator("table"), "lock deploy");
    await page.getByRole("link", { name: /^box-1\/deploy/ }).click();
    await page.getByRole("link", { name: "box-1", exact: true }).click();
    await act(
      page,
      "Drain box-1",
      /still hold lock deploy/,
      /^Donebox-1 is drained, but it still holds lock "deploy"\.$/,
    );
    await visit(page, "Overview");
    await shows(region(page, "Health"), /box-1 has been drained for .*, and still holds lock deploy/);
    await picture(page, "drained");
  });

  it("drains a worker so that it stays drained after a restart", async (t) => {
    const store = ["--quiet", "--url", `local://${folder}/worker.db`, "--node", "box-1"];
    const startWorker = () => launch("hactl", ...store, "work-set", "run", "mails", "--", "true");
    let worker = startWorker();
    t.after(() => worker.child.kill());
    const page = await stage.console(t, store);
    await visit(page, "Nodes", `box-1/mails/${worker.child.pid}`);
    await picture(page, "worker");
    await act(page, "Drain box-1/mails", /also across restarts/, /Done/);
    worker.child.kill();
    await worker.exited;

    await hactlRun([...store, "work-set", "add", "mails", "order-1"]);
    worker = startWorker();
    await visit(page, "Nodes");
    await shows(row(page, `box-1/mails/${worker.child.pid}`), "drained");
    await visit(page, "Work-sets", "mails", "Ready 1");
    await shows(region(page, "Items"), "order-1");
    await visit(page, "Nodes", `box-1/mails/${worker.child.pid}`);
    await act(page, "Undrain box-1/mails", /gets jobs/, /Done/);
    await visit(page, "Work-sets", "mails", "Done");
    await shows(region(page, "Items"), "order-1");
  });

  it("opens the view of an address once its store is there", async (t) => {
    const scene = await stage.scene({ store: "redis" });
    t.after(scene.end);
    await scene.play("server", { gets: "kill" });
    const port = await freePort();
    const hactl = launch("hactl", "--quiet", ...scene.flags, "console", "--public", "--listen", String(port));
    t.after(() => hactl.child.kill());
    await until("the port", () => fetch(`http://127.0.0.1:${port}/`).catch(() => false));
    const { page, faults } = await stage.open(`http://127.0.0.1:${port}/#/locks/deploy`);
    await shows(page.getByRole("main"), /waits for the store.*keeps trying/);
    await picture(page, "waiting");
    await scene.play("server", { gets: "restart" });
    await shows(page.getByRole("main"), /deploy.*No node holds this lock/);
    assert.deepEqual(faults, []);
    await page.close();
  });

  it("lets an operator log in behind nginx, with a password and below a path", async (t) => {
    const [port, token] = [await freePort(), "0123456789abcdef"];
    await writeFile(join(folder, "proxied-token"), token);
    await writeFile(join(folder, "users"), "ops:{PLAIN}secret\n");
    const flags = ["--listen", "0", "--allow-changes", "--token-file", join(folder, "proxied-token")];
    const hactl = await start(
      "hactl",
      "--url",
      `local://${folder}/proxied.db`,
      "console",
      ...flags,
      "--host",
      `127.0.0.1:${port}`,
    );
    t.after(() => hactl.child.kill());
    const place = `auth_basic ha; auth_basic_user_file ${folder}/users; proxy_pass ${hactl.lines[0]};`;
    const nginx = await startNginx(folder, port, `location /ha/ { ${place} }`);
    t.after(() => nginx.kill());

    const httpCredentials = { username: "ops", password: "secret" };
    const { page, faults } = await stage.open(`http://127.0.0.1:${port}/ha/`, { httpCredentials });
    await shows(page.locator("main"), "This console needs its token");
    await page.getByRole("button", { name: "Log in" }).click();
    for (const [given, answer] of [
      [token.toUpperCase(), "not the token"],
      [token, "Log out"],
    ]) {
      await page.getByRole("dialog").getByLabel("Token").fill(given);
      await page.keyboard.press("Enter");
      await shows(page.locator("body"), answer);
    }
    assert.deepEqual(faults, []);
    await page.close();
  });

  it("prints no token of a file, and has none if it is public", async (t) => {
    const [file, token] = [join(folder, "token"), "0123456789abcdef"];
    await writeFile(file, `${token}\r\n`);
    const serve = ["--url", `local://${folder}/hactl.db`, "--json", "console", "--listen", ":0"];
    for (const [flags, status] of /** @type {const} */ ([
      [["--public"], 403],
      [["--token-file", file], 204],
      [["--allow-changes", "--token-file", file], 204],
    ])) {
      const hactl = await start("hactl", ...serve, ...flags);
      t.after(() => hactl.child.kill());
      const { url } = JSON.parse(hactl.lines[0]);
      assert.match(url, /^http:\/\/127\.0\.0\.1:\d+\/$/);
      const answer = await fetch(`${url}api/login`, {
        method: "POST",
        headers: { authorization: `Bearer ${token}` },
      });
      assert.equal(answer.status, status);
    }
  });
});

describe("platform --console", () => {
  it("waits for a browser, which then sees a box die", async (t) => {
    const flags = ["--console", "--json", "--patience", "10", "--output", join(folder, "run")];
    const platform = await start("platform", ...flags, "--url", `local://${folder}/platform.db`);
    t.after(async () => {
      platform.child.kill("SIGINT");
      await platform.exited;
    });
    const options = { viewport: { width: 1200, height: 720 }, deviceScaleFactor: 1.5 };
    const { page, faults } = await stage.open(JSON.parse(platform.lines[0]).console, options);
    const fault = (/** @type {string} */ name) =>
      platform.lines.find((line) => line.includes(`"fault":"${name}"`));
    await until("the death of a box", () => fault("killed"));
    const { node: dead } = JSON.parse(String(fault("killed")));
    await shows(region(page, "Health"), `${dead} left`);
    await shows(row(region(page, "Leaders"), "timers"), new RegExp(`timers(?!${dead})box-`));
    await shows(region(page, "Health"), new RegExp(`${dead} left ([4-9]|\\d\\d)`));
    await picture(page, "platform");

    if (IS_FULL) {
      await until("the verdict", () => platform.lines.at(-1)?.includes('"checks"'), 5 * PATIENCE);
      await page.reload();
      await visit(page, "Timeline");
      await shows(page.getByRole("group", { name: "Timeline" }), `${dead}/timers`);
      await picture(page, "timeline");
      platform.child.kill("SIGINT");
      assert.deepEqual(await platform.exited, [0, null], platform.lines.at(-1));
    }
    assert.deepEqual(faults, []);
  });
});
