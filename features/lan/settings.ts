/**
 * A host's LAN ports as the shared value `KEY/lan-ports`. The router stores them in this way. Other hosts only look whether the value
 * exists: then they accept the host's hellos, also while they cannot reach it. Pure.
 */
import * as v from "valibot";
import { utf8Encode } from "../../base/bytes.ts";
import type { PeerKey } from "../../base/peer-name.ts";
import { interfaceNamePattern } from "../../host/netlink/link.ts";

export const lanPortsMax = 16;

export type PortSetting = v.InferOutput<typeof PortSetting>;
const PortSetting = v.object({
  port: v.pipe(v.string(), v.regex(interfaceNamePattern)),
  network: v.string(),
  shareDhcp: v.boolean(),
});

export const settingsName = (host: PeerKey): string => `${host}/lan-ports`;

export function encodeSettings(settings: readonly PortSetting[]): Uint8Array | undefined {
  return settings.length === 0 ? undefined : utf8Encode(JSON.stringify({ ports: settings }));
}

/** Leaves out what is not valid. */
export function decodeSettings(value: Uint8Array | undefined): readonly PortSetting[] {
  const Value = v.pipe(v.string(), v.parseJson(), v.object({ ports: v.array(v.unknown()) }));
  const read = v.safeParse(Value, new TextDecoder().decode(value));
  const ports = read.success ? read.output.ports.slice(0, lanPortsMax) : [];
  return ports.map((one) => v.safeParse(PortSetting, one)).flatMap((one) => (one.success ? [one.output] : []));
}
