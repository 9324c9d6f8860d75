/**
 * The fields that weave reads in Docker's calls to a network and address plugin. One schema covers all calls, because a
 * field has the same meaning in each, and every field is optional. Source: libnetwork's `drivers/remote/api` and
 * `ipams/remote/api`.
 */
import * as v from "valibot";
import { fieldsOf, optionalListOf, optionalObject, optionalText } from "../../base/json/schema.ts";

/** An address pool of a network that is being created. */
const Pool = fieldsOf({
  AddressSpace: optionalText,
  Pool: optionalText,
  Gateway: optionalText,
  AuxAddresses: optionalObject,
});

export type PluginRequest = v.InferOutput<typeof PluginRequest>;
export const PluginRequest = fieldsOf({
  NetworkID: optionalText,
  EndpointID: optionalText,
  /** The path at which Docker mounts the container's network namespace. */
  SandboxKey: optionalText,
  /** The addresses, with prefix lengths, and the MAC that Docker has chosen for an endpoint. */
  Interface: v.optional(fieldsOf({ Address: optionalText, AddressIPv6: optionalText, MacAddress: optionalText }), {}),
  IPv4Data: optionalListOf(Pool),
  IPv6Data: optionalListOf(Pool),
  /** From `--subnet`. */
  Pool: optionalText,
  /** From `--ip-range`. */
  SubPool: optionalText,
  /** The id with which weave answered `RequestPool`. */
  PoolID: optionalText,
  V6: v.optional(v.boolean(), false),
  Address: optionalText,
  Options: v.optional(
    fieldsOf({
      /** Tells the request for a gateway's address from that for a container's. */
      RequestAddressType: optionalText,
      /** The values of `docker network create --opt`. */
      "com.docker.network.generic": optionalObject,
      /** The container's name, since Docker 29. */
      "com.docker.network.endpoint.name": optionalText,
      /** The name that the user wants for the container's interface. */
      "com.docker.network.endpoint.ifname": v.optional(v.unknown()),
    }),
    {},
  ),
});
