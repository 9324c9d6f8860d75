/**
 * The settings of a host's LAN ports, which the router stores as a shared value. Other hosts only check whether the
 * value exists. If it does, they accept the host's hellos even while they cannot reach the host through the mesh. Pure.
 */

import * as v from "valibot";
import { interfaceNamePattern } from "../../host/netlink/link.ts";
import { grantsName } from "../../mesh/members/terms.ts";
import { SharedValue, validItems } from "../shared-value.ts";

export const lanPortsMax = 16;

export type PortSetting = v.InferOutput<typeof PortSetting>;
const PortSetting = v.object({
  port: v.pipe(v.string(), v.regex(interfaceNamePattern)),
  network: v.string(),
  shareDhcp: v.boolean(),
});

export const lanPorts = new SharedValue({
  name: "KEY/lan-ports",
  schema: v.object({ ports: validItems(PortSetting, lanPortsMax) }),
  toJson: (value) => (value.ports.length === 0 ? undefined : value),
  isWithin: ({ ports }, networks) => ports.every(({ network }) => grantsName(networks, network)),
});
