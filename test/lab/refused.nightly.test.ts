/**
 * Hosts that a running, encrypted mesh of 3 hosts refuses, and the reasons at both ends: a host with another password, one with
 * none, and a copy of h3's state directory on another machine. Pings between the three run all the time and are not disturbed.
 */
import { cp, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { beforeAll, describe, expect, test } from "vitest";
import type { ConnectionView, StatusView } from "../../api/status.ts";
import { passwordFile } from "../../weave-cli/lab/host-process.ts";
import { hostNamed, readLab } from "../../weave-cli/lab/state.ts";
import { meshLab, until } from "./mesh-lab.ts";
import { type PingStream, pingAllPairs, stopPings } from "./ping-stream.ts";
import { follow } from "./remedy.ts";

/** h1 to h3 are the mesh; h4 and h5 leave it first, and come back as strangers. */
const lab = meshLab({ hosts: 5, password: true });
const mesh = ["h1", "h2", "h3"];
const addressOf = (host: string) => `10.99.0.${host.slice(1)}`;
const hostOf = async (host: string) => hostNamed(await readLab(lab.name), host);
let pings: readonly PingStream[] = [];

beforeAll(async () => {
  await Promise.all(["h4", "h5"].map((host) => lab.ok(host, "weave", "reset", "--force")));
  await Promise.all(mesh.map((host) => lab.ok(host, "weave", "forget", addressOf("h4"), addressOf("h5"))));
  // Their names are free again afterwards.
  await lab.ok("h1", "weave", "host", "rm", "h4", "h5");
  pings = await pingAllPairs(
    lab,
    mesh.map((host) => `${host}c1`),
  );
});

const connectionsOf = (host: string) => lab.json<readonly ConnectionView[]>(host, "status", "connections");

/** Waits until a host shows a refusal of another one with this code. */
async function showsRefusal(host: string, other: string, code: string): Promise<ConnectionView> {
  const refusal = async () =>
    (await connectionsOf(host)).find(
      ({ remote, state, reason }) =>
        state === "failed" && remote.split(":")[0] === addressOf(other) && reason.includes(`(${code})`),
    );
  return until(refusal, { what: `${host} to show that ${other} was refused: ${code}`, everyMs: 300 });
}

async function meshStandsAlone(): Promise<void> {
  for (const host of mesh) {
    const { connections, peers } = await lab.client(host).call("GET /v1/status");
    const established = connections.filter(({ state }) => state === "established").map(({ name }) => name ?? "");
    expect(established.toSorted((a, b) => a.localeCompare(b))).toEqual(mesh.filter((other) => other !== host));
    expect(peers.filter(({ reachable }) => reachable).length).toBe(mesh.length);
  }
}

test("another password, or none, is refused with the reason at both ends", async () => {
  await writeFile(join((await hostOf("h4")).folder, "etc/password"), "not that of the others");
  const launched = await Promise.all([
    lab.exec("h4", "weave", "launch", "--name=h4", "--password-file=/etc/weave/password", addressOf("h1")),
    lab.exec("h5", "weave", "launch", "--open", "--name=h5", addressOf("h1")),
  ]);
  expect(launched.map(({ status }) => status)).toEqual([5, 5]);
  for (const [stranger, code] of [
    ["h4", "wrong-password"],
    ["h5", "wrong-password"],
  ] as const) {
    expect(await showsRefusal(stranger, "h1", code)).toMatchObject({ outbound: true });
    expect((await showsRefusal("h1", stranger, code)).outbound).toBe(false);
    const log = await lab.ok("h1", "weave", "logs");
    expect(log).toContain(code);
    expect((await lab.client(stranger).call("GET /v1/status")).peers.length).toBe(1);
  }
  await meshStandsAlone();
});

const attach = (host: string) => lab.exec(host, "weave", "attach", `wl-${lab.name}-${host}c1`);

test("a refused host does not wait for an address, and says why", async () => {
  const { stderr } = await attach("h4");
  expect(stderr).toMatch(/cannot join the mesh of 10.99.0.1: .*passwords differ.*NOT_A_MEMBER/);
});

test("a host that started its own mesh with the password joins by the advice", async () => {
  await lab.ok("h4", "weave", "reset", "--force");
  await cp(passwordFile(lab.name), join((await hostOf("h4")).folder, "etc/password"));
  await lab.ok("h4", "weave", "launch", "--password-file=/etc/weave/password");
  expect((await attach("h4")).status).toBe(0);
  expect((await lab.exec("h4", "weave", "connect", addressOf("h1"))).stderr).toContain("other-mesh");
  await showsRefusal("h4", "h1", "other-mesh");
  await showsRefusal("h1", "h4", "other-mesh");
  expect(await lab.ok("h1", "weave", "status")).not.toMatch(/10\.99\.0\.4.*wrong-password/);
  const { ipam } = await lab.client("h4").call("GET /v1/status");
  await follow(lab, "h4", ipam.otherMeshes[0]?.advice ?? "", { FILE: "/etc/weave/password", ADDRESS: addressOf("h1") });
  expect((await attach("h4")).status).toBe(0);
  expect(await lab.ok("h1", "weave", "status")).not.toMatch(/! .*(h4|10\.99\.0\.4)/);
  await lab.ok("h4", "weave", "reset", "--force");
});

describe("a copy of h3's state directory on another host", () => {
  const launch = ["weave", "launch", "--name=h5", "--password-file=/etc/weave/password"];
  const fencedAt = async (host: string) => (await lab.client(host).call("GET /v1/status")).router.fenced;

  test("does not start without a word on its identity", async () => {
    await lab.ok("h5", "weave", "reset", "--force");
    const [original, copy] = [await hostOf("h3"), await hostOf("h5")];
    await lab.lab("kill", "h3");
    await rm(join(copy.folder, "state/identity.json"), { force: true });
    await cp(join(original.folder, "state"), join(copy.folder, "state"), { recursive: true });
    await lab.lab("start", "h3");
    await expect.poll(meshStandsAlone, { timeout: 30_000 }).toBeUndefined();
    await cp(passwordFile(lab.name), join(copy.folder, "etc/password"));
    const { status, stderr } = await lab.exec("h5", ...launch, addressOf("h1"));
    expect(status).toBe(5);
    expect(stderr).toContain("--identity new");
  });

  test("is refused as a clone, and both are fenced: no allocation on either, and both addresses are named", async () => {
    await lab.ok("h5", ...launch, "--identity=keep", addressOf("h1"));
    expect((await showsRefusal("h5", "h1", "cloned-identity")).reason).toContain("--identity new");
    expect((await showsRefusal("h1", "h5", "cloned-identity")).reason).toContain("--identity new");
    for (const host of ["h3", "h5"]) {
      const bothNamed = async () => {
        const said = (await fencedAt(host)) ?? "";
        return ["h3", "h5"].every((twin) => said.includes(addressOf(twin))) && said;
      };
      const fenced = await until(bothNamed, { what: `${host} to be fenced, and name both addresses` });
      expect((await lab.json<StatusView>(host, "status")).router.fenced).toBe(fenced);
      const allocation = lab.client(host).call("PUT /v1/addresses/{container}/{interface}", {
        container: "somebody",
        interface: "eth0",
      });
      await expect(allocation).rejects.toMatchObject({ code: "ROUTER_FENCED" });
    }
    expect(await fencedAt("h1")).toBeNull();
    await meshStandsAlone();
  });

  test("joins under an identity of its own, and the original is free again after a restart", async () => {
    await lab.ok("h5", "weave", "stop");
    await lab.ok("h5", ...launch, "--identity=new", addressOf("h1"));
    const joined = async () =>
      (await lab.client("h1").call("GET /v1/status")).connections.some(
        ({ name, state }) => name === "h5" && state === "established",
      );
    await until(joined, { what: "h5 to join" });
    await lab.lab("kill", "h3");
    await lab.lab("start", "h3");
    await until(
      async () =>
        lab
          .client("h3")
          .call("PUT /v1/addresses/{container}/{interface}", { container: "somebody", interface: "eth0" })
          .then(({ addresses }) => addresses.length === 1)
          .catch(() => false),
      { what: "an address of h3" },
    );
    expect(await fencedAt("h3")).toBeNull();
  });
});

// The last one: it ends the pings.
test("no other host was disturbed by the refused ones", async () => {
  const counts = await stopPings(pings);
  expect(counts.length).toBe(6);
  // A host that was cut off would miss many; a busy machine loses one of some ten thousand.
  expect(counts.filter(({ lost }) => lost.length > 1)).toEqual([]);
});
