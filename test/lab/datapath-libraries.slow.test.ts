/** A host that encrypts with BoringSSL, as packages do, and a host that uses OpenSSL. Both processes run in their sandbox. */
import { createHash, randomBytes } from "node:crypto";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { aeadSuites, hasBoringSsl } from "../../datapath/testing/aead.ts";
import { header, SocketIn, typeData } from "./datapath-raw-peer.ts";
import { joinAll, sleevePort, Testbed, transfer, until } from "./datapath-testbed.ts";

describe.runIf(hasBoringSsl).for(aeadSuites)("hosts with BoringSSL and OpenSSL, suite %s", (suite) => {
  const testbed = new Testbed(`libraries-${suite.slice(0, 3)}`, 2);
  const [h1, h2] = [testbed.host(1), testbed.host(2)];

  beforeAll(async () => {
    h2.useOpenSsl();
    await testbed.open();
    joinAll(testbed.hosts, suite);
  });
  afterAll(() => testbed.close());

  it("carry a TCP stream both ways", async () => {
    const states = testbed.hosts.map((host) =>
      until("a state", () => host.messages.find(({ kind }) => kind === "state")),
    );
    expect(await Promise.all(states)).toMatchObject([{ cryptoLibrary: "BoringSSL" }, { cryptoLibrary: "OpenSSL" }]);
    const bytes = randomBytes(4 << 20);
    const file = join(testbed.folder, "bulk");
    writeFileSync(file, bytes);
    const hash = createHash("sha256").update(bytes).digest("hex");
    expect(await transfer(h1, h2, file)).toBe(hash);
    expect(await transfer(h2, h1, file)).toBe(hash);
    for (const host of testbed.hosts) expect((await host.counters())["dropBadTag"] ?? 0).toBe(0);
  });

  it("drop a forged record and continue", async () => {
    // The process sends its sessions together with its counters.
    await h1.counters();
    const state = h1.messages.findLast((message) => message.kind === "state");
    const stranger = new SocketIn(h2.namespace, 7000);
    onTestFinished(() => stranger.close());
    await stranger.ready();
    const head = header(typeData, state?.sessions[0]?.localIndex ?? 0, 1 << 30);
    stranger.send(h1.underlay, sleevePort, Buffer.concat([head, randomBytes(1_000)]));
    await expect.poll(async () => (await h1.counters())["dropBadTag"], { timeout: 30_000 }).toBe(1);
    expect(h2.inContainer(`ping -c 1 -W 30 ${h1.overlay}`)).toContain(" 0% packet loss");
  });
});
