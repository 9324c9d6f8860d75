/** Lists the labs and their contents, from their files and from the routers that answer. */

import { existsSync } from "node:fs";
import { fallBackTo } from "../../base/ignored-errors.ts";
import { ipOf } from "../../base/ip.ts";
import { netnsOfName } from "../../host/netns.ts";
import { createLabClient } from "./host-process.ts";
import type { HostNat, Layout } from "./layout.ts";
import { hostsOf, type Lab, type LabHost, type LabTopology, labNames, readLab } from "./state.ts";
import { isUp } from "./virtual-host.ts";

export interface LabView {
  readonly name: string;
  readonly topology: LabTopology;
  readonly encrypt: boolean;
  readonly createdAt: string;
  readonly hosts: readonly LabHostView[];
}

export interface LabHostView {
  readonly name: string;
  /** `up`: its router answers; `router down`: the host is up, its router does not answer; `down`: powered off. */
  readonly state: "up" | "router down" | "down";
  /** The underlay address at which other hosts see this host. */
  readonly address: string;
  readonly nat: HostNat;
  /** Absent for a host with one cable to the switch. */
  readonly layout?: Layout | undefined;
  /** The host's address in the private network of its layout. */
  readonly privateAddress?: string | undefined;
  /** The underlay address at which other hosts see this host's second uplink. */
  readonly uplink2Address?: string | undefined;
  readonly netns: string;
  readonly containers: readonly LabContainerView[];
}

export interface LabContainerView {
  readonly name: string;
  readonly netns: string;
  /** The container's IPv4 addresses on the mesh, without prefix length. Empty if the container is not attached. */
  readonly addresses: readonly string[];
  readonly ipv6: readonly string[];
}

export async function labShow(name: string): Promise<LabView> {
  return describeLab(await readLab(name));
}

/** Lists all labs of this machine, also those that a crash left behind. A lab that cannot be read has no hosts. */
export async function labList(): Promise<readonly LabView[]> {
  const names = await labNames();
  return Promise.all(names.map(async (name) => labShow(name).catch(() => unreadable(name))));
}

export async function describeLab(lab: Lab): Promise<LabView> {
  return {
    name: lab.name,
    topology: lab.topology,
    encrypt: lab.encrypt,
    createdAt: new Date(lab.createdAt).toISOString(),
    hosts: await Promise.all(hostsOf(lab).map(describeHost)),
  };
}

async function describeHost(host: LabHost): Promise<LabHostView> {
  const up = await isUp(host);
  const attached = up
    ? await createLabClient(host).call("GET /v1/containers").catch(fallBackTo(undefined, "lab-router-does-not-answer"))
    : undefined;
  const containers = await Promise.all(
    host.containers.map(async (container): Promise<LabContainerView> => {
      const own = (attached ?? []).filter((view) => view.id === container.netns);
      const exists = existsSync(netnsOfName(container.netns));
      const texts = (list: readonly string[]) => list.map(ipOf);
      return {
        name: container.name,
        netns: container.netns,
        addresses: exists ? texts(own.flatMap((view) => view.addresses)) : [],
        ipv6: exists ? texts(own.flatMap((view) => view.ipv6)) : [],
      };
    }),
  );
  let state: LabHostView["state"] = "down";
  if (up) state = attached === undefined ? "router down" : "up";
  const { name, address, nat, layout, privateAddress, netns } = host;
  return {
    name,
    state,
    address,
    nat,
    layout,
    privateAddress,
    uplink2Address: host.uplink2?.address,
    netns,
    containers,
  };
}

function unreadable(name: string): LabView {
  return { name, topology: "full", encrypt: false, createdAt: "", hosts: [] };
}
