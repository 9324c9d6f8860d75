/** Finds the container that a user names. */

import { apiError } from "../../api/error.ts";
import { type Attachment, dockerPartOf } from "../../host/containers/attachment.ts";
import type { IpamStatus } from "../../ipam-crdt/ipam-types.ts";
import type { ContainersPlatform } from "./platform.ts";

/**
 * Returns the id of the container that a user means by a full id, a unique prefix of it, or a name that a runtime
 * knows.
 * @throws DETACH_REFUSED if only Docker has connected the container
 */
export async function idMeant(
  platform: ContainersPlatform,
  text: string,
  attached: readonly Attachment[],
  ipam: IpamStatus,
): Promise<string> {
  const ids = [
    ...new Set([...attached.map((row) => row.containerId), ...ipam.allocations.map(({ owner }) => owner.container)]),
  ];
  if (ids.includes(text)) return text;
  const beginning = text.length >= 6 ? ids.filter((id) => id.startsWith(text)) : [];
  if (beginning.length === 1) return beginning[0] as string;
  const resolved = await platform.resolveContainer(text);
  if (ids.includes(resolved.id)) return resolved.id;
  if (attached.some((row) => dockerPartOf(row)?.container === resolved.id)) {
    const reason = `${text} was connected to the mesh by Docker. Use docker network disconnect instead`;
    throw apiError("DETACH_REFUSED", reason, { container: resolved.id });
  }
  return resolved.id;
}
