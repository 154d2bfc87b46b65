// The two programs that serve the page: `hactl console` and `platform --console`.

import assert from "node:assert/strict";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, describe, it } from "node:test";

import { PATIENCE, act, openStage, picture, region, row, shows, start, until, visit } from "./harness.mjs";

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
    const store = ["--url", String(scene.store), "--namespace", "shop"];
    const hactl = await start(
      "hactl",
      ...store,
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
    await shows(page.getByRole("alert"), "The console gives no answer");
    assert.deepEqual(faults, []);
    await page.close();
  });

  it("only looks by default, and prints no token of a file", async (t) => {
    const [file, token] = [join(folder, "token"), "0123456789abcdef"];
    await writeFile(file, `${token}\r\n`);
    const serve = ["--url", `local://${folder}/hactl.db`, "--json", "console", "--listen", ":0"];
    for (const [flags, status] of /** @type {const} */ ([
      [[], 403],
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
    const isWhole = Boolean(process.env.HA_TEST_ALL);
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

    if (isWhole) {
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
