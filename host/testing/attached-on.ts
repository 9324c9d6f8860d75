/** Attaches containers to a scratch host, and keeps the list that a router would have in its table. */
import { type AttachRequest, attachContainer } from "../attach.ts";
import type { Attachment } from "../attachment.ts";
import type { ScratchNamespace } from "./scratch-namespace.ts";

const lists = new WeakMap<ScratchNamespace, readonly Attachment[]>();

export const attachedOn = (host: ScratchNamespace) => lists.get(host) ?? [];

export async function attachOn(host: ScratchNamespace, request: AttachRequest): Promise<Attachment> {
  const attached = await attachContainer(request, attachedOn(host), host.path);
  lists.set(host, [...attachedOn(host).filter((one) => one.hostInterface !== attached.hostInterface), attached]);
  return attached;
}
