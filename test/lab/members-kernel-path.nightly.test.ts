/**
 * Ejecting where the kernel carries packets unencrypted. The ejected host's router is dead, so its kernel goes on sending. One
 * member's router has just started, and keeps the kernel's entries of its predecessor.
 */
import { describe, expect, test } from "vitest";
import { addressOf } from "./fast-path-lab.ts";
import { arrives, reach, shutOut } from "./intrusion.ts";
import { meshLab, until } from "./mesh-lab.ts";
import { carrierBecomes, moveToOwnSegment } from "./segments.ts";

describe.each([
  { path: "VXLAN", flags: [] },
  { path: "plain routes", flags: ["--flag=--mode=routed"] },
  { path: "tunnels between segments", flags: ["--flag=--mode=routed"], isApart: true },
])("$path", ({ flags, isApart }) => {
  const lab = meshLab({ hosts: 3, words: ["--flag=--fast-path=trusted=10.99.0.0/16", ...flags] });

  test("members drop the packets of an ejected host", async () => {
    if (isApart) {
      await moveToOwnSegment(lab, "h3");
      for (const host of ["h1", "h2"]) await carrierBecomes(lab, ["h3", host], "ipip", "vxlan");
    }
    for (const to of ["h1c1", "h2c1"]) await reach(lab, "h3c1", to);
    const peersOf = async (host: string) => (await lab.client(host).call("GET /v1/status")).datapath.peers;
    await until(async () => (await peersOf("h3")).every(({ path }) => path === "fast"), { what: "h3's fast paths" });
    const { pid } = (await lab.client("h3").call("GET /v1/status")).datapath;
    await lab.lab("kill", "h3");
    // Its datapath process would leave the fast path when probes fail. The lab ends a stopped process too.
    await lab.ok("h3", "sh", "-c", `kill -STOP ${pid}`);
    await lab.lab("kill", "h2");
    await lab.lab("start", "h2");
    expect(await arrives(lab, "h3c1", "h2c1")).toBe(true);

    await lab.ok("h1", "weave", "host", "rm", "h3");
    await shutOut(lab, "h3c1", "h1c1", "h2c1");
    // The reverse-path filter drops its containers' addresses too, but in a tunnel it could use other ones.
    for (const host of isApart ? ["h1", "h2"] : []) {
      const guard = () => lab.ok(host, "nft", "list", "table", "inet", "weave_routed");
      await until(async () => !(await guard()).includes(`${addressOf(lab, "h3")} . `), {
        what: `${host} to refuse the tunnels of h3`,
        timeoutMs: 30_000,
      });
    }
    await reach(lab, "h1c1", "h2c1");
  });
});
