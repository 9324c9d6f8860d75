/** Describes the rules of the allowlists (rules.ts) to `decide`. */
import * as v from "valibot";
import { AllowlistOwner, allowlistName } from "../../api/allowlists.ts";
import type { Parsed } from "../../api/schema.ts";
import { type DomainPattern, matchesDomain } from "../../base/domain-pattern.ts";
import { familyOf, type Ip } from "../../base/ip.ts";
import { isPublicAddress, isServerAddress } from "../../base/public-address.ts";
import { linkLocalAddress } from "../../host/devices/bridge.ts";
import { type Allowlist, allowCommand, formatEntry, restrictionText } from "../containers/allowlist.ts";
import type { Hop } from "../decision/connection.ts";
import { factFields } from "../decision/interface-facts.ts";
import { type MeshInterface, meshState } from "../decision/mesh.ts";
import { type Contribution, denied, type Model, missingFacts } from "../decision/model.ts";
import { HostFacts, SharedState, type Snapshot } from "../decision/snapshot.ts";
import type { MeshNames } from "../dns/mesh-names.ts";
import { numberOf } from "../networks/network.ts";
import { permissionsOf, permits } from "./permissions.ts";

const { address, prefix, name, list } = factFields;
const port = v.optional(factFields.port);

/** The destinations that one list allows for one container. The container may have just stopped. */
export type AllowlistFacts = Parsed<typeof AllowlistFacts>;
const AllowlistFacts = v.object({
  /** The addresses from which the container sends. */
  sources: list(address),
  list: v.object({ scope: AllowlistOwner.entries.scope, name }),
  /** The list's names. Their present addresses are in `permissions`. */
  names: list(v.object({ name, port, isPrivate: v.optional(v.boolean()) })),
  permissions: v.object({
    networks: list(v.object({ network: prefix, port })),
    addresses: list(v.object({ address, port })),
    withheld: v.optional(list(v.object({ name, address }))),
  }),
});

const allowlistFacts = new HostFacts<readonly AllowlistFacts[]>("allowlists", list(AllowlistFacts), "admins");
/** The addresses of the restricted containers. Unlike their permissions, they show nothing about their peers. */
const restrictedFacts = new HostFacts<readonly string[]>("allowlisted", list(address), "members");

interface MeshLists {
  /** The lists that admins have signed, by the name of their network. */
  readonly lists: ReadonlyMap<string, Allowlist>;
  /** The mesh's DNS domain. */
  readonly domain: string;
  readonly replicasOf: MeshNames["replicasOf"];
}

/** A plan changes this part, and judges recorded connections by it. Running containers are judged by their host's facts. */
export const meshListsState = new SharedState<MeshLists>("mesh-wide allowlists");

/** Returns the entry that allows the container at an address, or all replicas of its service. */
type EntryNamer = (address: string, isService: boolean) => string | undefined;

const modelWith = (entryAt: EntryNamer): Model => ({
  check(snapshot, hop) {
    const { host, entry, original } = hop;
    // The rules match the address before NAT, which a recorded translation has lost.
    const client = senderAt(hop);
    if (client === undefined || hop.translatedBy === "recorded") return undefined;
    if (entry.kind === "container" && original.destination === linkLocalAddress) return undefined;
    const denyingInPlan = meshListsOfRecorded(snapshot, client, hop).filter(
      (facts) => !isPermitted(snapshot, facts, hop),
    );
    if (denyingInPlan.length > 0) return refusal(snapshot, denyingInPlan, client, hop, entryAt);
    const all = snapshot.facts(host.key, allowlistFacts);
    if (all === undefined) {
      const restricted = snapshot.facts(host.key, restrictedFacts);
      if (restricted === undefined) return missingFacts(host, `whether ${client.name} has an allowlist`);
      const isRestricted = client.addresses.some((own) => restricted.includes(own));
      return isRestricted ? missingFacts(host, `the allowlists of ${client.name}`) : undefined;
    }
    const lists = all.filter(
      ({ sources, list }) =>
        client.addresses.some((own) => sources.includes(own)) && !(client.recordedNetworks && list.scope === "mesh"),
    );
    const [own] = lists;
    if (own === undefined) return undefined;
    if (entry.kind === "outside")
      return denied(
        "egress_label",
        host,
        `${restrictionText(client.name, own.list)}, which blocks its container runtime's own networks`,
        "Use only networks that have the weave driver",
      );
    if (!client.isRecorded && !own.sources.includes(original.source))
      return denied(
        "egress_label",
        host,
        `${restrictionText(client.name, own.list)}, so it can send only from its own addresses`,
      );
    const denying = lists.filter((facts) => !isPermitted(snapshot, facts, hop));
    return denying.length === 0 ? undefined : refusal(snapshot, denying, client, hop, entryAt);
  },

  portBoundaries(snapshot, host) {
    const all = snapshot.facts(host, allowlistFacts) ?? [];
    const entries = all.flatMap(({ names, permissions }) => [...names, ...permissions.networks]);
    return entries.flatMap(({ port }) => (port === undefined ? [] : [port, port + 1]));
  },
});

/**
 * Works out what the mesh-wide lists allow the client of a recorded connection on this hop. Its host's facts cannot say,
 * because the container may have stopped, and the lists may be those of a plan.
 */
function meshListsOfRecorded(snapshot: Snapshot, client: MeshInterface, hop: Hop): readonly AllowlistFacts[] {
  const { recordedNetworks } = client;
  if (recordedNetworks === undefined) return [];
  const { lists, domain, replicasOf } = snapshot.get(meshListsState);
  const { destination } = hop.original;
  const mesh = snapshot.get(meshState);
  const server = mesh.endpointAt(destination);
  const interfaces = recordedNetworks.map((network) => ({ network }));
  const serverNames = recordedNamesOf(snapshot, hop);
  const isServer = (name: string) => serverNames.includes(name) || serverNames.includes(`${name}.${domain}`);
  return [...lists].flatMap(([name, entries]) => {
    if (!recordedNetworks.includes(numberOf(name))) return [];
    const permissions = permissionsOf(entries)({
      inMesh: (listed) => (isServer(listed) ? [destination] : replicasOf(listed, interfaces)),
      neighbours: server?.recordedNetworks && server.network === numberOf(name) ? [destination] : [],
      isOwn: () => hop.exit.kind === "host",
      hostAddresses: hop.exit.kind === "host" ? [destination as Ip] : [],
      // `isPermitted` takes the resolved names from the connection.
      resolutions: [],
      isPublic: () => false,
      isServer: () => false,
    });
    const names = entries.filter((entry) => "name" in entry);
    return { sources: [], list: { scope: "mesh", name }, names, permissions };
  });
}

/** Returns the names in the mesh's DNS that the record of a connection has for its server, which may be gone. */
function recordedNamesOf(snapshot: Snapshot, hop: Hop): readonly string[] {
  const { destination } = hop.original;
  const mesh = snapshot.get(meshState);
  if (!senderAt(hop)?.isRecorded || !(mesh.endpointAt(destination) ?? mesh.hostAddressAt(destination))) return [];
  const { domain } = snapshot.get(meshListsState);
  return (hop.connection.names ?? []).filter((name) => name.endsWith(`.${domain}`));
}

/** Returns the container whose packet enters its own host on this hop, by whichever of its interfaces. */
function senderAt({ entry, earlier, connection: { from } }: Hop): MeshInterface | undefined {
  if ("endpoint" in entry) return entry.endpoint;
  return earlier.length === 0 && from.kind === "container" ? from.endpoint : undefined;
}

const withPorts = { tcp: "TCP", udp: "UDP", sctp: "SCTP", icmp: undefined, other: undefined } as const;

/** Returns the kind of entry by which a name that resolves to the hop's destination allows it, if any does. */
function nameEntryNeeded(snapshot: Snapshot, { original, exit }: Hop): "plain" | "private" | undefined {
  const { ranges } = snapshot.get(meshState);
  if (exit.kind !== "host" && isPublicAddress(original.destination as Ip, ranges)) return "plain";
  return isServerAddress(original.destination as Ip, ranges) ? "private" : undefined;
}

function entriesMatching({ names }: AllowlistFacts, name: string) {
  return names.filter((entry) => matchesDomain(entry.name as DomainPattern, name));
}

function isPermitted(snapshot: Snapshot, facts: AllowlistFacts, hop: Hop): boolean {
  const { destination, port = 0 } = hop.original;
  // The response for a listed name permits its addresses, even if the container has not asked for it yet.
  const needed = nameEntryNeeded(snapshot, hop);
  const resolved = (hop.connection.names ?? [])
    .flatMap((name) => entriesMatching(facts, name))
    .filter(({ isPrivate }) => needed === "plain" || (needed === "private" && isPrivate))
    .map((entry) => ({ address: destination, port: entry.port }));
  const addresses = hop.exit.kind === "host" ? resolved : [...resolved, ...facts.permissions.addresses];
  const protocol = withPorts[hop.original.protocol];
  return permits({ ...facts.permissions, addresses }, destination, protocol && { protocol, port });
}

/** Returns the entry that would allow the hop, and an explanation if the lists seem to have one already. */
function missingEntry(snapshot: Snapshot, denying: readonly AllowlistFacts[], hop: Hop, entryAt: EntryNamer) {
  const { destination, protocol, port } = hop.original;
  const hasPort = protocol === "tcp" || protocol === "udp";
  const withPort = (text: string) => (hasPort ? `${text}:${port}` : text);
  const needed = nameEntryNeeded(snapshot, hop);
  const withheld = denying.flatMap(({ permissions }) => permissions.withheld ?? []);
  const names = hop.connection.names ?? withheld.flatMap(({ name, address }) => (address === destination ? name : []));
  const listed = names.find((name) => denying.some((facts) => entriesMatching(facts, name).length > 0));
  const name = listed ?? names[0];
  if (name !== undefined && needed !== undefined) {
    const wanted = withPort(formatEntry({ name, isPrivate: needed === "private" }));
    if (needed === "plain") return { wanted };
    const kind = hop.exit.kind === "host" ? "a host address" : "a private address";
    return {
      wanted,
      note: `${name} resolves to ${destination} (${kind}), which requires an entry with the private: prefix`,
    };
  }
  // The rules see a replica's address, and only the service's name also covers later replicas.
  const holder = entryAt(destination, hop.connection.to !== destination);
  // The address of a recorded server may be free by now, or belong to another container.
  const recorded = recordedNamesOf(snapshot, hop);
  const isHolder = (own: string) => own === holder || own === `${holder}.${snapshot.get(meshListsState).domain}`;
  const isSameServer = recorded.length === 0 || (holder !== undefined && recorded.some(isHolder));
  const inMesh = isSameServer ? holder : (recorded.find((own) => own === listed) ?? recorded[0]);
  const literal = hasPort && familyOf(destination) === "IPv6" ? `[${destination}]` : destination;
  const wanted = withPort(inMesh ?? literal);
  if (listed !== undefined && inMesh === undefined)
    return {
      wanted,
      note: `${listed} resolves to this address, but name entries never allow link-local, metadata or mesh addresses`,
    };
  const isUnresolved = needed === "plain" && denying.some((facts) => facts.names.length > 0);
  const note = "Name entries allow only the addresses that the container has resolved through DNS";
  return isUnresolved ? { wanted, note } : { wanted };
}

function refusal(
  snapshot: Snapshot,
  denying: readonly AllowlistFacts[],
  client: MeshInterface,
  hop: Hop,
  entryAt: EntryNamer,
) {
  const { wanted, note } = missingEntry(snapshot, denying, hop, entryAt);
  const owners = denying.map(({ list }) => (list.scope === "container" ? client.name : allowlistName(list)));
  const commands = denying.map(
    ({ list }) => `on ${list.scope === "mesh" ? "an admin host" : hop.host.name}: ${allowCommand(list, wanted)}`,
  );
  const denial = denied(
    "egress_label",
    hop.host,
    `the allowlist of ${owners.join(" and of ")} does not allow ${wanted}${note === undefined ? "" : `. ${note}`}`,
    `Run ${commands.join(" and ")}`,
  );
  return { ...denial, missing: denying.map(({ list }) => ({ ...list, entry: wanted })) };
}

export function allowlistsContribution(
  read: () => readonly AllowlistFacts[],
  entryAt: EntryNamer,
  readMeshLists: () => MeshLists,
): Contribution {
  const readRestricted = () => [...new Set(read().flatMap(({ sources }) => sources))];
  return {
    model: modelWith(entryAt),
    readings: [allowlistFacts.from(read), restrictedFacts.from(readRestricted), meshListsState.from(readMeshLists)],
  };
}
