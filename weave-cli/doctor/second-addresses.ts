/**
 * Names the Docker containers whose programs see a second address, which other hosts cannot reach
 * (docs/guides/docker.md#one-address). Most programs do not care, so these findings are only hints.
 */
import * as v from "valibot";
import { runPaths } from "../../api/paths.ts";
import { formatIpv4 } from "../../base/address.ts";
import { fallBackTo } from "../../base/ignored-errors.ts";
import { fieldsIn } from "../../base/json/values.ts";
import { sandboxOf, TrackedAttachmentSchema } from "../../host/containers/attachment.ts";
import { readRows } from "../../host/containers/endpoint-files.ts";
import { egressNatTable } from "../../host/devices/network-devices.ts";
import { routeTo } from "../../host/netlink/route.ts";
import { listTables } from "../../host/nftables/listing.ts";
import { askDocker } from "../../host/runtimes/docker.ts";
import { networkStacks } from "../../host/runtimes/runtime-container.ts";
import { type Finding, fail, okFinding } from "./finding.ts";

type Row = v.InferOutput<typeof RowSchema>;
const RowSchema = v.object({
  ...TrackedAttachmentSchema.entries,
  name: v.string(),
  networkStack: v.optional(v.picklist(networkStacks)),
  ownNetworks: v.optional(v.array(v.object({ name: v.string(), hasEgress: v.boolean() }))),
});

/** An address outside all of a container's subnets (RFC 5737). */
const outside = "192.0.2.1";
/** On a network with IPv6, `hostname -i` may print an address of each family. */
const ownAddress = '$(hostname -i | grep -oE "([0-9]+[.]){3}[0-9]+" | head -n1)';
const configure = `configure servers to listen on 0.0.0.0 and to advertise the address that their hostname resolves to, for example: --cluster.advertise-address=${ownAddress}:9094`;
const missesServers = "and their published ports cannot reach a server that listens only on the hostname's address";
const hint = (what: string, next: string): Finding => ({ ...okFinding("second-address", what), next });

/** For each state of a container, the finding for the containers with these names, given one row of each. */
const findings = {
  "self-managed": (names: string) =>
    hint(
      `containers with NET_ADMIN or --privileged see a second address, ${missesServers}: ${names}`,
      `drop that capability, or ${configure}`,
    ),
  "other-runtime": (names: string) =>
    hint(
      `containers with a runtime other than runc or crun see a second address, ${missesServers}: ${names}`,
      configure,
    ),
  "on a bridge": (names: string, rows: readonly Row[]) =>
    hint(
      `containers that are also on a Docker bridge network use their bridge address for their default route and published ports: ${names}`,
      `published ports and internet access work without the bridge. Disconnect it, then restart the container so that its servers bind to the new address: ${rows.map(commandToLeaveBridges).join("; ")}`,
    ),
  "not hidden": (names: string) =>
    hint(
      `the router has not hidden the second address of these containers: ${names}`,
      `to see the reason, run weave status. In the meantime, ${configure}`,
    ),
  "hidden late": (names: string) =>
    hint(
      `Docker is older than 28.1, so these containers briefly saw a second address after starting: ${names}`,
      `upgrade Docker, or ${configure}`,
    ),
  "rules lost": (names: string) =>
    fail(
      "second-address",
      `a program deleted the ${egressNatTable} table inside these containers: ${names}`,
      "without the NAT rules in that table, they cannot reach addresses outside the mesh, and their published ports do not respond",
      "restart these containers. If a sidecar flushes their nftables rules, also give them --cap-add NET_ADMIN so that they do not need NAT",
    ),
};

function commandToLeaveBridges({ name, ownNetworks = [] }: Row): string {
  const known = ownNetworks.flatMap((network) => (network.hasEgress ? network.name : []));
  const bridges = known.length > 0 ? known : ["BRIDGE"];
  const commands = bridges.map((bridge) => `docker network disconnect ${quoted(bridge)} ${name}`);
  return [...commands, `docker restart ${name}`].join(" && ");
}

/** Quotes a word for the shell if necessary. Docker allows any character in a network's name. */
function quoted(word: string): string {
  return /^[\w.-]+$/.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`;
}

/** Looks into each running container's namespace. Returns nothing without root. */
export async function secondAddressFindings(): Promise<readonly Finding[]> {
  if (process.geteuid?.() !== 0) return [];
  const rows = readRows(runPaths(process.env).endpoints, RowSchema).filter((row) => sandboxOf(row) && row.inside);
  const isLate = rows.length > 0 && (await hidesLate());
  const states: { readonly row: Row; readonly state: keyof typeof findings }[] = [];
  for (const own of Map.groupBy(rows, sandboxOf).values()) {
    const state = await stateOf(own, isLate).catch(fallBackTo(undefined, "doctor-finds-a-container-gone"));
    if (state !== undefined) states.push({ row: own[0] as Row, state });
  }
  states.sort((a, b) => (a.row.name < b.row.name ? -1 : 1));
  return Array.from(
    Map.groupBy(states, ({ state }) => state),
    ([state, all]) => {
      const found = all.map(({ row }) => row);
      return findings[state](found.map(({ name }) => name).join(", "), found);
    },
  );
}

/** Judges the container that has these interfaces. Returns undefined if it has always seen one address. */
async function stateOf(rows: readonly Row[], isLate: boolean): Promise<keyof typeof findings | undefined> {
  const { inside, networkStack, egressInterface } = rows[0] as Row;
  // Such a runtime may take the addresses out of the namespace.
  if (egressInterface !== undefined && networkStack === "other-runtime") return networkStack;
  const source = (await routeTo(outside, inside?.netns))?.source;
  if (source === undefined) return undefined;
  const isMesh = rows.some(({ addresses }) => addresses.some(({ address }) => formatIpv4(address) === source));
  if (egressInterface === undefined) return isMesh ? undefined : "on a bridge";
  if (networkStack === "self-managed") return isMesh ? undefined : networkStack;
  if (!isMesh) return "not hidden";
  if (!(await listTables(inside?.netns)).some(({ name }) => name === egressNatTable)) return "rules lost";
  return isLate ? "hidden late" : undefined;
}

/** Whether this Docker starts a container without calling its plugin after it has added the egress interface. */
async function hidesLate(): Promise<boolean> {
  const version = String(fieldsIn((await askDocker("/version"))?.text ?? "")["Version"]);
  const [major = Number.NaN, minor = 0] = version.split(".").map((part) => Number.parseInt(part, 10));
  return major < 28 || (major === 28 && minor < 1);
}
