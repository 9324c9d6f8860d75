/** The attachments that a runtime lists as valid in GC. All others of the network are stale. */
import { isFields, listAt, textAt } from "../base/fields.ts";
import type { AddressOwner } from "../features/containers/owners.ts";
import type { Invocation } from "./invocation.ts";

/** The specification's key, and the key of its first edition, which libcni also sends. */
const keys = ["cni.dev/valid-attachments", "cni.dev/attachments"] as const;

/** Undefined if the runtime gives no list: then nothing is known to be stale. @throws CNI_CONFIG_INVALID */
export function validAttachmentsOf({ config }: Invocation): { has(owner: AddressOwner): boolean } | undefined {
  const key = keys.find((one) => Object.hasOwn(config, one));
  if (key === undefined) return undefined;
  const valid = listAt(config, key).filter(isFields);
  const names = new Set(valid.map((one) => `${textAt(one, "containerID") ?? ""}/${textAt(one, "ifname") ?? ""}`));
  return { has: (owner) => names.has(`${owner.container}/${owner.interface}`) };
}
