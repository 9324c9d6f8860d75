/** A network outside the mesh, for tests of routes: a switch and one machine, which echoes each client's address. */
import { spawn } from "node:child_process";
import { afterAll, beforeAll } from "vitest";
import { run } from "../../../../host/run.ts";
import { type ScratchNamespace, scratchNamespace } from "../../../../host/testing/scratch-namespace.ts";
import { ipBatch } from "../../../../weave-cli/lab/ip-batch.ts";
import { netnsOf } from "../datapath/fast-path-lab.ts";
import { filterBridges } from "../host/bridged-filtering.ts";
import { type LabProgram, type MeshLab, programOf, until } from "../mesh-lab.ts";

/** Answers HTTP with the client's address, on the ports in its arguments. */
export const addressServer = `
  const listening = process.argv.slice(1).map((port) => new Promise((resolve) => require("node:http")
    .createServer((request, response) => response.end(request.socket.remoteAddress))
    .listen(port, "0.0.0.0", resolve)));
  Promise.all(listening).then(() => console.log("listening"));`;

export const machine = "192.168.5.10";
export const siteNetwork = "192.168.5.0/24";
/** Host hN has the address 192.168.5.N. */
export const siteAddressOf = (host: string) => `192.168.5.${host.slice(1)}`;

export interface Site {
  netns(): string;
  /** Connects a host by its interface `site`. The host has a strict reverse-path filter. */
  connect(host: string): Promise<void>;
  /** A router that forwards already needs up to 20 s to add its exceptions. */
  addDockersFirewall(host: string): Promise<void>;
  /** The address that the server at `target` sees. Undefined: no answer. `from`: a member of the lab, or `site`. */
  seenAs(from: string, target: string): Promise<string | undefined>;
  /** The exit status of one ping from the machine. */
  ping(target: string): Promise<number | null>;
  /** Waits until the server at `target` sees this address. */
  becomes(from: string, target: string, address: string): Promise<void>;
}

/** Call it after `meshLab`. The machine has `more` addresses too, and serves ports 80 and 6783. */
export function siteOf(lab: MeshLab, more: readonly string[] = []): Site {
  let namespace: ScratchNamespace;
  let server: LabProgram | undefined;
  let links = 0;
  beforeAll(async () => {
    namespace = await scratchNamespace("site");
    await ipBatch(
      [
        // Otherwise it has the MAC of a port, and gets another one when that port's host dies. ARP notices after half a minute.
        "link add name switch address 02:00:00:00:05:0a up type bridge",
        `address add ${machine}/24 dev switch`,
        ...more.map((address) => `address add ${address}/32 dev lo`),
      ],
      namespace.path,
    );
    const words = [`--net=${namespace.path}`, process.execPath, "-e", addressServer, "80", "6783"];
    server = programOf(spawn("nsenter", words), "the site's server");
    await server.printed("listening");
  });
  afterAll(async () => {
    await server?.stop();
    await namespace[Symbol.asyncDispose]();
  });

  async function seenAs(from: string, target: string): Promise<string | undefined> {
    const words = ["-s", "--noproxy", "*", "--connect-timeout", "0.5", "-m", "5", `http://${target}/`];
    const { status, stdout } = await (from === "site"
      ? namespace.run("curl", ...words)
      : lab.exec(from, "curl", ...words));
    return status === 0 ? stdout : undefined;
  }

  return {
    netns: () => namespace.path,
    seenAs,
    ping: async (target) => (await namespace.run("ping", "-c", "1", "-W", "0.5", target)).status,
    async becomes(from, target, address) {
      await until(async () => (await seenAs(from, target)) === address, {
        what: `${target} to see ${from} as ${address}`,
      });
    },
    async connect(host) {
      const netns = netnsOf(lab, host);
      const port = `port${++links}`;
      await ipBatch([`link add site type veth peer name ${port} netns ${namespace.name}`], netns);
      await ipBatch([`link set dev ${port} master switch up`], namespace.path);
      await ipBatch([`address add ${siteAddressOf(host)}/24 dev site`, "link set dev site up"], netns);
      await run("sysctl", ["-q", "-w", "net.ipv4.conf.site.rp_filter=1"], { netns });
    },
    async addDockersFirewall(host) {
      await filterBridges(lab, host);
      await run("iptables-restore", [], { netns: netnsOf(lab, host), input: dockersFirewall });
    },
  };
}

const dockersFirewall = `*filter
:FORWARD DROP
:DOCKER-USER -
-A FORWARD -j DOCKER-USER
-A DOCKER-USER -j RETURN
COMMIT
`;
