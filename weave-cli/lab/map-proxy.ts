/**
 * Makes the map of a lab host available to the machine's browsers. The router serves the map on the host's own loopback
 * interface, which they cannot reach. So a proxy runs in the host's network namespace, with a listening
 * socket that was created in the machine's namespace and stays there. The proxy ends with the host.
 */
import { once } from "node:events";
import type { AddressInfo, Server } from "node:net";
import { createServer } from "node:net";
import { join } from "node:path";
import type { MapLinkView } from "../../api/mesh-map.ts";
import { netnsOfName } from "../../host/netns.ts";
import { programPath } from "../../host/program.ts";
import { runInBackground } from "../../host/run.ts";
import { createLabClient } from "./host-process.ts";
import { isLabProcessAlive, type ProcessRecord, recordOf } from "./process.ts";
import { hostNamed, type LabHost, readJson, readLab, writeJson } from "./state.ts";

interface MapProxy {
  /** The port on the machine's loopback interface at which the proxy listens. */
  readonly port: number;
  readonly process: ProcessRecord;
}

/**
 * Returns a single-use link with which the machine's browsers open a host's map.
 * @throws LAB_UNKNOWN, LAB_MEMBER_UNKNOWN, API_UNREACHABLE, MAP_NOT_SERVED
 */
export async function labMapLink(lab: string, member: string): Promise<MapLinkView> {
  const host = hostNamed(await readLab(lab), member);
  const link = await createLabClient(host).call("POST /v1/map/link");
  const url = new URL(link.url);
  const known = await readJson<MapProxy>(proxyFile(host));
  const proxy =
    known !== undefined && (await isLabProcessAlive(known.process)) ? known : await startProxy(host, url.port);
  url.port = String(proxy.port);
  return { ...link, url: url.href };
}

/** Holds the descriptor of a listening socket, which a command in a user namespace gets from its parent outside. */
export const inheritedSocketVariable = "WEAVE_LAB_MAP_SOCKET";

/** Returns a server that listens on a free port of the machine's loopback interface. */
export async function listenOnMachine(): Promise<Server> {
  const inherited = process.env[inheritedSocketVariable];
  const place = inherited === undefined ? { port: 0, host: "127.0.0.1" } : { fd: Number(inherited) };
  const server = createServer().listen(place);
  await once(server, "listening");
  return server;
}

async function startProxy(host: LabHost, mapPort: string): Promise<MapProxy> {
  const server = await listenOnMachine();
  const { port } = server.address() as AddressInfo;
  const pid = await runInBackground(
    process.execPath,
    ["--disable-warning=ExperimentalWarning", programPath("weave-cli/lab/map-proxy-program"), mapPort],
    {
      netns: netnsOfName(host.netns),
      workingDirectory: "/",
      server,
    },
  );
  // This closes only the parent's descriptor. The child process keeps listening on its own copy.
  server.close();
  const proxy = { port, process: (await recordOf(pid)) as ProcessRecord };
  await writeJson(proxyFile(host), proxy);
  return proxy;
}

function proxyFile(host: LabHost): string {
  return join(host.directory, "map.json");
}
