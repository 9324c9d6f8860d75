/**
 * Two hosts behind NATs that forget soon, in an open mesh, where frames travel unsealed and keepalives do
 * not. Only with WEAVE_TEST_FULL=1; nat-mesh.test.ts has every kind of NAT in an encrypted mesh.
 */
import { setTimeout as sleep } from "node:timers/promises";
import { describe, expect, test } from "vitest";
import { pathBecomes, peerOf } from "./fast-path-lab.ts";
import { meshLab } from "./mesh-lab.ts";

const natTimeoutMs = 4_000;

describe.runIf(process.env["WEAVE_TEST_FULL"] === "1")("two hosts behind NATs that forget", () => {
  const nats = "--nat=h2=port-restricted,h3=port-restricted";
  const lab = meshLab({ hosts: 3, open: true, words: [nats, `--nat-timeout=${natTimeoutMs / 1_000}`] });
  const pings = async () => (await lab.exec("h2c1", "ping", "-c1", "-W5", lab.address("h3c1"))).status === 0;

  test("are direct without encryption, and stay so without traffic", async () => {
    expect(await pings()).toBe(true);
    await pathBecomes(lab, "sleeve", ["h2", "h3"], ["h3", "h2"]);
    for (const began = performance.now(); performance.now() - began < 4 * natTimeoutMs; await sleep(250)) {
      expect((await peerOf(lab, "h2", "h3"))?.path).toBe("sleeve");
    }
    expect(await pings()).toBe(true);
    expect((await peerOf(lab, "h2", "h3"))?.path).toBe("sleeve");
  });
});
