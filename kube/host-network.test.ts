/** A cluster that comes from Weave Net has its configuration on each node, by which pods would get no default route. */
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, test } from "vitest";
import { WeaveClient } from "../api/client.ts";
import { ApiServer } from "./api-server.ts";
import { NodeNetwork } from "./host-network.ts";
import { Nodes } from "./nodes.ts";

let directory: string;
let file: string;

beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), "weave-kube-"));
  file = join(directory, "10-weave.conflist");
});
afterEach(() => rmSync(directory, { recursive: true }));

/** Runs one check while no router answers yet, and returns the logged events. */
async function look(): Promise<readonly string[]> {
  const said: string[] = [];
  const parts = {
    server: new ApiServer({ url: "http://127.0.0.1:1", authority: undefined, token: () => undefined }),
    router: new WeaveClient({ socket: join(directory, "none.sock") }),
    node: "n1",
    nodes: new Nodes(),
    stateDirectory: directory,
    now: () => 0,
    say: (_level: string, event: string) => void said.push(event),
  };
  await new NodeNetwork(parts, { binDir: directory, confDir: directory }).reconcile();
  return said;
}

const theirs = (hairpinMode: boolean, more: object = {}) => ({
  cniVersion: "0.3.0",
  name: "weave",
  plugins: [
    { name: "weave", type: "weave-net", hairpinMode, ...more },
    { type: "portmap", capabilities: { portMappings: true }, snat: true },
  ],
});

test.each([true, false])("it is replaced before pods can come by it (hairpin mode %s)", async (hairpinMode) => {
  writeFileSync(file, JSON.stringify(theirs(hairpinMode), null, 4));
  await look();
  expect(JSON.parse(readFileSync(file, "utf8"))).toMatchObject({ plugins: [{ isDefaultGateway: true, ipMasq: true }] });
});

test.each([{}, { cniVersion: "0.3.0" }])(
  "so is the file of versions before 2.5, which would come first",
  async (more) => {
    writeFileSync(join(directory, "10-weave.conf"), JSON.stringify({ ...more, ...theirs(true).plugins[0] }));
    expect(await look()).toEqual(["cni-configuration-placed", "host-ports-ignored"]);
    expect(readdirSync(directory)).toEqual(["10-weave.conflist"]);
  },
);

test("the log names configurations that come first, but not one that hands pods to weave", async () => {
  writeFileSync(
    join(directory, "00-multus.conf"),
    '{"type": "multus", "clusterNetwork": "/etc/cni/net.d/10-weave.conflist"}',
  );
  writeFileSync(join(directory, "99-loopback.conf"), "{}");
  expect(await look()).toEqual([]);
  writeFileSync(join(directory, "10-containerd-net.conflist"), "{}");
  expect(await look()).toEqual(["cni-configuration-not-first"]);
});

test("one that you edited stays", async () => {
  const edited = JSON.stringify(theirs(true, { mtu: 1400 }));
  writeFileSync(file, edited);
  await look();
  expect(readFileSync(file, "utf8")).toBe(edited);
});
