/** The plugin folder of a node that has some plugins. test/kubernetes/k3s-guides/guide.test.ts runs the real ones. */
import { mkdirSync, mkdtempSync, readFileSync, readlinkSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { placeNetwork } from "../host/runtimes/cni-files.ts";
import { placeStandardPlugins } from "./standard-plugins.ts";

test("a node keeps and uses its own plugins, also links that the agent cannot follow, and ours are upgraded", async () => {
  const binDir = mkdtempSync(join(tmpdir(), "weave-plugins-"));
  onTestFinished(() => rmSync(binDir, { recursive: true }));
  const image = join(binDir, "image");
  mkdirSync(image);
  symlinkSync("/only/on/the/node", join(binDir, "portmap"));
  for (const version of ["old", "new"]) {
    writeFileSync(join(image, "loopback"), version);
    placeStandardPlugins(binDir, image);
    expect(readFileSync(join(binDir, "weave-plugins/loopback"), "utf8")).toBe(version);
  }
  expect(readlinkSync(join(binDir, "portmap"))).toBe("/only/on/the/node");
  expect((await placeNetwork({ binDir, confDir: binDir })).missing).toEqual(["bandwidth"]);
});
