/**
 * Docker's network `weave`, whose driver is the router. Docker finds the driver by a file that names the router's
 * socket.
 */

import { existsSync, mkdirSync, rmSync } from "node:fs";
import { dirname } from "node:path";
import type { NetworkInspectInfo } from "dockerode";
import { isFields, messageIn, parseJson } from "../../base/json/values.ts";
import { egressBridge } from "../devices/network-devices.ts";
import { placeFile } from "../files/place-file.ts";
import { askDocker, type DockerAnswer } from "./docker.ts";
import { isDockerRunning } from "./docker-daemon.ts";

/** The name of the Docker network, of its network driver and of its IPAM driver. */
const weave = "weave";
/** The file that tells Docker the plugin's socket. It is not in /run: at boot, Docker may start before the router. */
const pluginFile = `/etc/docker/plugins/${weave}.spec`;
/** The timeout for requests to Docker. Docker itself waits this long for a plugin that does not answer yet. */
const dockerMs = 60_000;

/**
 * The Docker label of a docker_gwbridge that the router has created without Docker's isolation between containers
 * (`enable_icc=false`). The router isolates them itself (docs/design/kernel.md#br_netfilter).
 */
export const unisolatedLabel = "weave.isolated-by-router";

/**
 * The result of `ensureDockerNetwork`. The state is `absent` if no Docker answers. With `refused`, the message `why`
 * starts with "Docker" and includes the remedy.
 */
export type DockerNetworkResult =
  { readonly state: "there" | "made" | "absent" } | { readonly state: "refused"; readonly why: string };

/** Registers the router as a Docker plugin. `socket` is the path of the router's API socket. */
export function installDockerPlugin(socket: string): void {
  mkdirSync(dirname(pluginFile), { recursive: true, mode: 0o755 });
  placeFile(pluginFile, 0o644, `unix://${socket}\n`);
}

/** Returns the subnet of Docker's network `weave`. Undefined if that network is missing or has another driver. */
export async function dockerNetworkSubnet(): Promise<string | undefined> {
  const found = await askDocker(`/networks/${weave}`);
  return found?.status === 200 ? subnetOf(found) : undefined;
}

/**
 * Creates Docker's network `weave`, or replaces it if it has a different subnet.
 * @param subnet the mesh's default subnet, such as `10.32.0.0/13`
 */
export async function ensureDockerNetwork(subnet: string): Promise<DockerNetworkResult> {
  const found = await askDocker(`/networks/${weave}`);
  if (found === undefined) return { state: "absent" };
  if (found.status === 200) {
    const present = subnetOf(found);
    if (present === subnet) return { state: "there" };
    // The network has another driver. The original Weave Net also created a network of this name.
    if (present === undefined)
      return {
        state: "refused",
        why: `Docker already has a network named ${weave} that uses a different driver. Run docker network rm ${weave}`,
      };
    const removed = await deleteNetwork(weave);
    if (removed?.status !== 204)
      return refusal(`replace network ${weave}, which uses the old subnet ${present}`, removed);
  }
  // Specify the subnet, because Docker lets users choose addresses (`--ip`) only on a network with an explicit subnet.
  const IPAM = { Driver: weave, Config: [{ Subnet: subnet }] };
  const body = { Name: weave, CheckDuplicate: true, Driver: weave, IPAM };
  const made = await askDocker("/networks/create", { method: "POST", body, timeoutMs: dockerMs });
  return made?.status === 201 ? { state: "made" } : refusal(`create network ${weave}`, made);
}

export function hasDockerPlugin(): boolean {
  return existsSync(pluginFile);
}

/** Lists the Docker networks that use weave's network or IPAM driver. Undefined if no Docker on this host answers. */
export async function listDockerNetworks(): Promise<readonly Record<"id" | "name", string>[] | undefined> {
  const found = isDockerRunning() ? await askDocker("/networks", { timeoutMs: dockerMs }) : undefined;
  if (found?.status !== 200) return undefined;
  return (JSON.parse(found.text) as readonly NetworkInspectInfo[])
    .filter(({ Driver, IPAM }) => Driver === weave || IPAM?.Driver === weave)
    .map(({ Id: id, Name: name }) => ({ id, name }));
}

/** The names of a network's running containers. */
export async function containersOn(networkId: string): Promise<readonly string[]> {
  const found = await askDocker(`/networks/${networkId}`, { timeoutMs: dockerMs });
  if (found?.status !== 200) return [];
  return Object.values((JSON.parse(found.text) as NetworkInspectInfo).Containers ?? {}).map(({ Name }) => Name);
}

/** Whether docker_gwbridge has `unisolatedLabel`. Undefined if Docker does not answer, or answers with an error. */
export async function isEgressBridgeUnisolated(): Promise<boolean | undefined> {
  const found = await askDocker(`/networks/${egressBridge}`);
  if (found?.status === 404) return false;
  if (found?.status !== 200) return undefined;
  const network = parseJson(found.text);
  return isFields(network) && isFields(network["Labels"]) && unisolatedLabel in network["Labels"];
}

/**
 * Disconnects all containers from weave's Docker networks, and removes the networks. The plugin stays registered if a
 * network remains, because Docker needs the plugin to remove that network later.
 */
export async function removeDockerNetworks(): Promise<void> {
  for (const { id } of (await listDockerNetworks()) ?? []) {
    // If the container is given by name and with `Force`, Docker also removes an endpoint whose container is gone.
    for (const name of await containersOn(id)) {
      const body = { Container: name, Force: true };
      await askDocker(`/networks/${id}/disconnect`, { method: "POST", body, timeoutMs: dockerMs });
    }
    await deleteNetwork(id);
  }
  // Remove a docker_gwbridge that the router created without isolation: a later Swarm would use it, and nothing would
  // isolate the Swarm's containers. Docker refuses the removal while a container has a port on the bridge.
  if (isDockerRunning() && (await isEgressBridgeUnisolated())) await deleteNetwork(egressBridge);
  if ((await listDockerNetworks())?.length === 0) rmSync(pluginFile, { force: true });
}

function deleteNetwork(nameOrId: string): Promise<DockerAnswer | undefined> {
  return askDocker(`/networks/${nameOrId}`, { method: "DELETE", timeoutMs: dockerMs });
}

function subnetOf({ text }: DockerAnswer): string | undefined {
  const { Driver: driver, IPAM } = JSON.parse(text) as NetworkInspectInfo;
  return driver === weave ? IPAM?.Config?.[0]?.Subnet : undefined;
}

function refusal(what: string, answer: DockerAnswer | undefined): DockerNetworkResult {
  const text = answer === undefined ? "no response" : (messageIn(answer.text) ?? answer.text);
  return { state: "refused", why: `Docker failed to ${what}: ${text}` };
}
