/**
 * Containers and their addresses in the API: attach, detach, expose, address management, and the CNI plugins' requests.
 */
import * as v from "valibot";
import { wholeNumber } from "../base/json/schema.ts";
import { AllowlistOwner } from "./allowlists.ts";
import { about, integer, ipv4, type Json, labels, requestListOf, word } from "./schema.ts";

/** A list of address requests. `address-notation.ts` checks their syntax. */
const addresses = about(
  requestListOf(word),
  "`10.2.1.3/24` requests exactly this address, `net:10.2.1.0/24` any address of this subnet, and `net:default` any address of the network's subnet.",
);

const network = v.optional(about(word, "The name of a network; default: `weave`."));

export type AttachRequest = Json<typeof AttachRequest>;
export const AttachRequest = v.object({
  container: about(
    word,
    "The path or name of a network namespace, a process ID, or an ID or name in podman, Docker or containerd.",
  ),
  addresses: v.optional(addresses, []),
  network,
  interface: v.optional(
    about(
      word,
      "The interface's name inside the container. The default is `ethwe`; in a separate network, the network's number is appended.",
    ),
  ),
  mtu: v.optional(wholeNumber(576, 9_000)),
  allowedAddresses: v.optional(
    about(
      requestListOf(word),
      "Additional source addresses that the container may use: `10.2.9.1`, `10.2.9.0/24`, `fd00::/64` or a MAC address. If absent, the list is unchanged.",
    ),
  ),
  services: v.optional(
    about(
      requestListOf(word),
      "The services of which the container is a replica, such as `web`. If absent, the list is unchanged.",
    ),
  ),
  routes: v.optional(
    about(
      requestListOf(word),
      "Networks that the container reaches through announced routes: `192.168.5.0/24` or `default`. If absent, the list is unchanged.",
    ),
  ),
  namespace: v.optional(about(word, "The namespace for policies, initially `default`. If absent, it is unchanged.")),
  labels: v.optional(
    about(
      labels,
      "Labels for policies, in addition to those in Docker or podman. Policies ignore unlabelled containers from other runtimes. If absent, the labels do not change. Weave's own labels, such as `weave.egress`, are rejected.",
    ),
  ),
  names: v.optional(
    about(
      requestListOf(word),
      "DNS names. If absent, the container's name in its runtime is used. If empty, the container has no DNS names.",
    ),
  ),
});

export type ContainerView = Json<typeof ContainerView>;
/** An attached container, or a container that is gone and still has addresses. */
export const ContainerView = v.object({
  id: v.string(),
  name: v.optional(about(v.string(), "The container's name in Docker or podman.")),
  interface: v.string(),
  network: v.optional(about(v.string(), "The name of the container's network. Absent for the default network.")),
  hostInterface: about(
    v.nullable(v.string()),
    "The host's end of the interface. Null if the interface no longer exists.",
  ),
  closed: v.optional(about(v.boolean(), "All traffic is blocked until the container's labels are known.")),
  allowlists: v.optional(about(v.array(AllowlistOwner), "The egress allowlists that restrict the container.")),
  mac: v.nullable(v.string()),
  addresses: about(v.array(v.string()), "Addresses with a prefix length, such as `10.32.0.1/13`."),
  ipv6: v.array(v.string()),
});

export type AttachedView = Json<typeof AttachedView>;
export const AttachedView = v.object({ ...ContainerView.entries, warnings: v.array(v.string()) });

export const DetachRequest = v.object({
  container: about(word, "The container, as in `POST /v1/containers`, or a prefix of its recorded ID."),
  interface: v.optional(about(word, "Only this interface.")),
  network: v.optional(about(word, "Only the interfaces on this network.")),
});

export type DetachedView = Json<typeof DetachedView>;
export const DetachedView = v.object({
  id: v.string(),
  interface: v.string(),
  released: about(v.array(v.string()), "The addresses that were released."),
});

export const HideRequest = v.object({ addresses: v.optional(addresses, []), network });
export const ExposeRequest = v.object({
  ...HideRequest.entries,
  name: v.optional(
    about(
      word,
      "The DNS name of the addresses. If absent, they keep their current name, which defaults to the host's name.",
    ),
  ),
  from: v.optional(
    about(
      requestListOf(word),
      "Interfaces (`eth1`) and subnets (`192.168.5.0/24`) whose machines may connect to containers through this host. On the default network, machines behind a listed interface also use this host's routes. If absent, the list does not change.",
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

/** The request fields that name the owner of addresses, which is one interface of one container. */
const owner = { container: word, interface: word };
export const OwnerRequest = v.object(owner);
export const ReleaseRequest = v.object({
  ...owner,
  address: v.optional(about(ipv4, "If absent, applies to all addresses.")),
});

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
      "A path under /proc at which the plugin holds the container's network namespace open. The router uses it if it cannot access the runtime's files.",
    ),
  ),
  namespaceIdentity: v.optional(
    about(
      v.string(),
      "The namespace's device and inode numbers. The router checks them, because the process ID in the path may refer to a different process in its PID namespace.",
    ),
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
      "The result of running the plugin that the last (202) response requested.",
    ),
  ),
  carried: v.optional(about(v.string(), "The value of the `weave-carried` header in the last response.")),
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
