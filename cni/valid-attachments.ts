/** What a runtime says at GC that is still there: everything else that was made for the network is stale. */
import { isFields, listAt, textAt } from "../base/fields.ts";
import type { AddressOwner } from "../features/containers/owners.ts";
import type { Invocation } from "./invocation.ts";

/** The key of the specification, and that of its first text, which libcni sends besides. */
const keys = ["cni.dev/valid-attachments", "cni.dev/attachments"] as const;

/** Undefined when the runtime does not say: then nothing is known to be stale. @throws CNI_CONFIG_INVALID */
export function validAttachmentsOf({ config }: Invocation): { has(owner: AddressOwner): boolean } | undefined {
  const key = keys.find((one) => Object.hasOwn(config, one));
  if (key === undefined) return undefined;
  const valid = listAt(config, key).filter(isFields);
  const names = new Set(valid.map((one) => `${textAt(one, "containerID") ?? ""}/${textAt(one, "ifname") ?? ""}`));
  return { has: (owner) => names.has(`${owner.container}/${owner.interface}`) };
}
