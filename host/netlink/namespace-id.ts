/** The ids by which this network namespace refers to other namespaces, as `ip netns list-id` shows them. */
import { open } from "node:fs/promises";
import { ignoreError } from "../../base/ignored-errors.ts";
import { attributesOf, get, struct } from "./rtnetlink.ts";

const RTM_GETNSID = 90;
const NETNSA_NSID = 1;
const NETNSA_FD = 3;
const rtgenmsgBytes = 4;

/**
 * Returns the id of the namespace at the path `netns`, as `Link.parent.netns` has it. Returns undefined if the
 * namespace no longer exists.
 * @throws HOST_NETLINK_REFUSED
 */
export async function namespaceId(netns: string): Promise<number | undefined> {
  const opened = await open(netns).catch(() => ignoreError("namespace-may-have-ended"));
  if (opened === undefined) return undefined;
  await using file = opened;
  const message = await get({
    what: `identify the network namespace ${netns}`,
    type: RTM_GETNSID,
    header: struct(rtgenmsgBytes, []),
    attributes: (to) => to.hostU32(NETNSA_FD, file.fd),
  });
  return message && attributesOf(message, rtgenmsgBytes).hostU32(NETNSA_NSID);
}
