/** Containers and their addresses in the API: attach, detach, expose, address management, and the CNI plugins' requests. */
import * as v from "valibot";
import { about, integer, ipv4, type Json, labels, listOf, wholeNumber, word } from "./schema.ts";

/** Checked by `address-notation.ts`. */
const addresses = about(
  listOf(word),
  "`10.2.1.3/24`: exactly this address; `net:10.2.1.0/24`: one of this subnet; `net:default`: one of the network's subnet.",
);

const network = v.optional(about(word, "The name of a network; default: `weave`."));

export type AttachRequest = Json<typeof AttachRequest>;
export const AttachRequest = v.object({
  container: about(
    word,
    "The path or name of a network namespace, a process id, or an id or name in podman, Docker or containerd.",
  ),
  addresses: v.optional(addresses, []),
  network,
  interface: v.optional(
    about(word, "The name inside the container; default: `ethwe`, and in a separate network its number after that."),
  ),
  mtu: v.optional(wholeNumber(576, 9_000)),
  allowedAddresses: v.optional(
    about(
      listOf(word),
      "Further source addresses that the container may use: `10.2.9.1`, `10.2.9.0/24`, `fd00::/64` or a MAC address. Absent: no change.",
    ),
  ),
  routes: v.optional(
    about(
      listOf(word),
      "Networks that the container reaches by announced routes: `192.168.5.0/24` or `default`. Absent: no change.",
    ),
  ),
  namespace: v.optional(about(word, "The namespace for policies. Absent: no change, or `default`.")),
  labels: v.optional(
    about(
      labels,
      "Labels for policies, beside those in Docker or podman. Policies ignore other containers that have none. Absent: no change.",
    ),
  ),
  names: v.optional(about(listOf(word), "DNS names. Absent: the name that its runtime gives it; empty: none.")),
});

export type ContainerView = Json<typeof ContainerView>;
/** An attached container, or a container that is gone and still has addresses. */
export const ContainerView = v.object({
  id: v.string(),
  name: v.optional(about(v.string(), "Its name in Docker or podman.")),
  interface: v.string(),
  network: v.optional(about(v.string(), "The name of its separate network. Absent: the default network.")),
  hostInterface: about(v.nullable(v.string()), "Null: the interface is gone."),
  closed: v.optional(about(v.boolean(), "No packet passes until the container's labels are known.")),
  mac: v.nullable(v.string()),
  addresses: about(v.array(v.string()), "With the prefix length: `10.32.0.1/13`."),
  ipv6: v.array(v.string()),
});

export type AttachedView = Json<typeof AttachedView>;
export const AttachedView = v.object({ ...ContainerView.entries, warnings: v.array(v.string()) });

export const DetachRequest = v.object({
  container: about(word, "As for attach, or the beginning of the recorded id."),
  interface: v.optional(about(word, "Only this interface.")),
  network: v.optional(about(word, "Only the interfaces on this network.")),
});

export type DetachedView = Json<typeof DetachedView>;
export const DetachedView = v.object({
  id: v.string(),
  interface: v.string(),
  released: about(v.array(v.string()), "The addresses that are free now."),
});

export const HideRequest = v.object({ addresses: v.optional(addresses, []), network });
export const ExposeRequest = v.object({
  ...HideRequest.entries,
  name: v.optional(about(word, "The DNS name of the addresses. Absent: the name that they have, or else the host's.")),
  from: v.optional(
    about(
      listOf(word),
      "Interfaces (`eth1`) and networks (`192.168.5.0/24`) whose machines may connect to containers through this host. On the default network, those behind an interface also use its routes. Absent: no change.",
    ),
  ),
});

export type ExposedView = Json<typeof ExposedView>;
export const ExposedView = v.object({ addresses: v.array(v.string()) });
export type ExposureView = Json<typeof ExposureView>;
export const ExposureView = v.object({
  ...ExposedView.entries,
  name: about(v.nullable(v.string()), "The full DNS name of the addresses."),
  from: about(v.array(v.string()), "The interfaces and networks that may connect to containers through this host."),
  warnings: v.array(v.string()),
});

/** Addresses belong to an interface of a container. */
const owner = { container: word, interface: word };
export const OwnerRequest = v.object(owner);
export const ReleaseRequest = v.object({ ...owner, address: v.optional(about(ipv4, "Absent: all addresses.")) });

export type AddressesView = Json<typeof AddressesView>;
export const AddressesView = v.object({
  container: v.string(),
  interface: v.string(),
  addresses: v.array(v.string()),
});

const openNamespace = {
  namespace: v.optional(
    about(
      v.string(),
      "The container's network namespace below /proc, where the plugin holds it open, for a router that does not see the runtime's files.",
    ),
  ),
  namespaceIdentity: v.optional(
    about(v.string(), "Its device and inode: the same process id may be another process for the router."),
  ),
};

export type CniRequest = Json<typeof CniRequest>;
/** A CNI call as the plugin's executable got it. Environment variables that are not set are empty. */
export const CniRequest = v.object({
  plugin: v.picklist(["weave-net", "weave-ipam"]),
  command: about(v.string(), "CNI_COMMAND."),
  containerId: v.string(),
  netns: v.string(),
  interface: v.string(),
  arguments: v.string(),
  path: v.string(),
  config: about(v.string(), "The network configuration from standard input."),
  ...openNamespace,
  delegated: v.optional(
    about(
      v.object({ command: v.string(), status: integer, output: v.string() }),
      "The result of the plugin that the last answer (202) asked to run.",
    ),
  ),
  carried: v.optional(about(v.string(), "`weave-carried` of the last answer.")),
});

const named = (key: string) => v.array(v.looseObject({ [key]: v.string() }));

/** The result of a CNI ADD; empty after other commands. */
export const CniResult = v.looseObject({
  cniVersion: v.string(),
  interfaces: v.optional(named("name")),
  ips: v.optional(named("address")),
  routes: v.optional(named("dst")),
  dns: v.optional(v.looseObject({})),
});

export const CniError = v.object({ cniVersion: v.string(), code: integer, msg: v.string(), details: v.string() });

export type NetavarkRequest = Json<typeof NetavarkRequest>;
/** A call of podman or netavark as the plugin's executable got it. */
export const NetavarkRequest = v.object({
  command: v.picklist(["create", "setup", "teardown", "info"]),
  netns: about(v.string(), "The path of the container's network namespace; empty for `create` and `info`."),
  input: about(v.string(), "The JSON from standard input."),
  ...openNamespace,
});
