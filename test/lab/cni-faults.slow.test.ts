/** Faults around the CNI plugins: they and the router are killed, runtimes forget containers, other programs interfere. */
import { mkdir, readdir, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { beforeAll, describe, expect, test } from "vitest";
import { labKill, labStart } from "../../weave-cli/lab/power.ts";
import { standardPlugins } from "./cni-calls.ts";
import { cniGround, network } from "./cni-ground.ts";
import { meshLab, until } from "./mesh-lab.ts";

const lab = meshLab({ hosts: 2, containers: 1 });
const { call, folder, ids, newPod } = cniGround(lab);

/** The GC call of a runtime that knows these containers. */
const collecting = (config: object, ...containers: readonly string[]) => ({
  command: "GC",
  config: {
    ...config,
    "cni.dev/valid-attachments": containers.map((containerID) => ({ containerID, ifname: "eth0" })),
  },
});
/** By then the router has noticed that the plugin was killed, and has undone its work. */
const noticedMs = 300;

/** Ports, addresses and anti-spoofing entries of containers that are no more. */
async function traces(...containers: readonly string[]): Promise<readonly string[]> {
  const ports = await lab.ok("h1", "ip", "-o", "link", "show", "type", "veth");
  const elements = await lab.ok("h1", "nft", "list", "set", "bridge", "weave", "macs");
  const [names, known] = [ports, elements].map((text) => new Set(text.match(/vethwepl\w+/g)));
  const strays = [...(known ?? [])].filter((name) => !names?.has(name));
  const held = await ids();
  return [...containers.filter((id) => ports.includes(`"c":"${id}"`) || held.includes(id)), ...strays];
}

/** Containers whose ADD was killed at different moments of it. */
async function killedAdds(name: string, config: object) {
  const begun = performance.now();
  const timed = { container: `${name}-timed`, netns: (await newPod()).path, config };
  expect((await call({ command: "ADD", ...timed })).status).toBe(0);
  const tookMs = performance.now() - begun;
  await call({ command: "DEL", ...timed });
  const killed: { container: string; netns: string; config: object }[] = [];
  for (const part of [0.05, 0.1, 0.2, 0.3, 0.4, 0.5, 0.7, 0.9]) {
    const of = { container: `${name}-${part}`, netns: (await newPod()).path, config };
    await call({ command: "ADD", ...of, killAfterMs: tookMs * part });
    killed.push(of);
  }
  return killed;
}

describe("a plugin killed at any moment leaves nothing", () => {
  test("after the runtime's DEL", async () => {
    const killed = await killedAdds("deleted", network({ isDefaultGateway: true }));
    for (const of of killed) expect((await call({ command: "DEL", ...of })).status).toBe(0);
    expect(await traces(...killed.map(({ container }) => container))).toEqual([]);
  });

  test("after GC alone, of a runtime that died with it", async () => {
    const config = network({ isDefaultGateway: true });
    const killed = await killedAdds("collected", config);
    await sleep(noticedMs);
    expect(await call(collecting(config))).toEqual({ status: 0 });
    expect(await traces(...killed.map(({ container }) => container))).toEqual([]);
  });

  test("and takes nothing from the next one, which waits for its turn", async () => {
    const config = network();
    for (let killAfterMs = 5; killAfterMs <= 50; killAfterMs += 5) {
      const pod = await newPod();
      const of = { container: `again-${killAfterMs}`, netns: pod.path, config };
      const killed = call({ command: "ADD", ...of, killAfterMs });
      await sleep(3);
      expect((await call({ command: "ADD", ...of })).status).toBe(0);
      await killed;
      await sleep(noticedMs);
      expect((await pod.run("ip", "link", "show", "eth0")).status, `killed after ${killAfterMs} ms`).toBe(0);
      await call({ command: "DEL", ...of });
    }
  });
});

describe("killed between another plugin's answer and ours", () => {
  const places = () => ({ path: join(folder(), "deadly"), leases: join(folder(), "leases") });
  const leases = async () => (await readdir(join(places().leases, "weave"))).filter((name) => name.startsWith("10."));
  const config = () => {
    const ipam = { type: "host-local", ranges: [[{ subnet: "10.9.0.0/24" }]], dataDir: places().leases };
    return network({ ipam });
  };

  // The real IPAM plugin, which kills its caller after it assigned an address. Debian's version knows neither 1.1.0 nor
  // GC; newer ones answer GC with nothing, and do nothing.
  beforeAll(async () => {
    const { path } = places();
    await mkdir(path);
    const script = `#!/bin/sh
[ "$CNI_COMMAND" = GC ] && exit
sed s/1.1.0/1.0.0/ | ${standardPlugins}/host-local || exit
[ "$CNI_COMMAND" != ADD ] || kill -KILL $PPID
`;
    await writeFile(join(path, "host-local"), script, { mode: 0o755 });
  });

  test.each(["DEL", "GC"])("its address comes back by %s alone", async (command) => {
    const environment = { CNI_PATH: places().path };
    const of = { container: `late-${command}`, netns: (await newPod()).path, config: config(), environment };
    await expect(call({ command: "ADD", ...of })).rejects.toThrow(/SIGKILL/);
    expect(await leases()).toEqual([expect.stringMatching(/^10\.9\.0\./)]);
    const end = command === "DEL" ? { command, ...of } : { ...collecting(config()), environment };
    expect(await call(end)).toEqual({ status: 0 });
    expect(await leases()).toEqual([]);
    expect(await traces(of.container)).toEqual([]);
  });
});

test("GC removes what its network's runtime forgot, and leaves other networks alone", async () => {
  const kept = { container: "kept", netns: (await newPod()).path, config: network() };
  const others = { container: "others", netns: (await newPod()).path, config: network({ name: "other" }) };
  await call({ command: "ADD", ...kept });
  await call({ command: "ADD", ...kept, container: "lost", netns: (await newPod()).path });
  await call({ command: "ADD", ...others });
  await call({ plugin: "weave-ipam", command: "ADD", container: "lost", netns: "/x", config: network() });
  expect(await call({ command: "GC", config: network() })).toEqual({ status: 0 });
  expect((await ids()).toSorted()).toEqual(["cni:weave/lost", "kept", "lost", "others"]);
  const collect = collecting(network(), "kept");
  expect(await call(collect)).toEqual({ status: 0 });
  expect(await call({ plugin: "weave-ipam", ...collect })).toEqual({ status: 0 });
  expect((await ids()).toSorted()).toEqual(["kept", "others"]);
  await call({ command: "DEL", ...kept });
  await call({ command: "DEL", ...others });
});

test("CHECK says what is not as it was made", async () => {
  const pod = await newPod();
  const of = { container: "checked", netns: pod.path };
  const config = network({ isDefaultGateway: true });
  const { output: prevResult } = await call({ command: "ADD", ...of, config });
  const check = () => call({ command: "CHECK", ...of, config: { ...config, prevResult } });
  expect((await check()).status).toBe(0);
  await pod.run("ip", "route", "del", "default");
  expect((await check()).output).toMatchObject({ code: 100, msg: expect.stringMatching(/route to 0\.0\.0\.0\/0/) });
  await pod.run("ip", "-4", "address", "flush", "dev", "eth0");
  expect((await check()).output).toMatchObject({ code: 100, msg: expect.stringMatching(/lacks the address 10\./) });
  await pod.run("ip", "link", "del", "eth0");
  expect((await check()).output).toMatchObject({ code: 100, msg: expect.stringMatching(/eth0 is gone/) });
  await call({ command: "DEL", ...of, config });
});

test("a router killed while it adds leaves nothing after the runtime's DEL", async () => {
  const of = { container: "orphan", netns: (await newPod()).path, config: network() };
  const added = call({ command: "ADD", ...of });
  await sleep(50);
  await labKill(lab.name, "h1", "router");
  const { status, output } = await added;
  if (status !== 0) expect(output).toMatchObject({ code: 11 });
  await labStart(lab.name, "h1");
  expect((await call({ command: "DEL", ...of })).status).toBe(0);
  expect(await traces("orphan")).toEqual([]);
});

// For its minute only with WEAVE_TEST_FULL=1; cni/executable.test.ts has the rest.
const isFull = process.env["WEAVE_TEST_FULL"] === "1";
test.runIf(isFull)(
  "a container that ends while the router is away leaves nothing a minute after it is back",
  async () => {
    const pod = await newPod();
    const of = { container: "unheard", netns: pod.path, config: network() };
    expect((await call({ command: "ADD", ...of })).status).toBe(0);
    await labKill(lab.name, "h1", "router");
    expect(await call({ command: "DEL", ...of })).toEqual({ status: 0 });
    expect((await pod.run("ip", "link", "show", "eth0")).status).toBe(1);
    await labStart(lab.name, "h1");
    expect(await ids()).toEqual(["unheard"]);
    const isGone = async () => (await traces("unheard")).length === 0;
    await until(isGone, { what: "the address to come back", timeoutMs: 100_000, everyMs: 2_000 });
  },
);
