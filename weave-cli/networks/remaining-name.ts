/** Explains why a DNS name still exists after `weave dns rm`. Pure. */
import type { NamesView } from "../../api/names.ts";
import { abridged } from "../../base/lists.ts";

type NameRecord = NamesView["names"][number];

const ownersShownMax = 3;

/**
 * Says who owns the remaining records of a name, and how to remove them. Returns undefined if none of them resolves.
 * @param addresses if given, only records with one of these addresses count
 */
export function remainingOwnersText(
  text: string,
  { domain, names }: Pick<NamesView, "domain" | "names">,
  addresses?: readonly string[],
): string | undefined {
  const wanted = text.toLowerCase().replace(/\.$/, "");
  const owners = names
    .filter(({ name }) => name === wanted || name === `${wanted}.${domain}`)
    .filter((record) => record.addresses.some((address) => addresses?.includes(address) ?? true))
    .map((record) => ownerText(text, record));
  return owners.length === 0 ? undefined : abridged([...new Set(owners)], ownersShownMax, "\n");
}

function ownerText(text: string, { owner, container = owner, service, host: { name: host } }: NameRecord): string {
  const name = text.includes("*") ? `'${text}'` : text;
  if (service)
    return `container ${container} on host ${host} is a replica of this service. Remove the container, or recreate it without the service`;
  if (owner === "weave:expose")
    return `the name belongs to host ${host}. To remove it, run this on ${host}: weave hide`;
  if (owner === "weave:route")
    return `the name is part of a route approval for host ${host}. On an admin host, run weave route approve again with only the --name flags to keep, or with --name none`;
  if (owner === "weave:extern")
    return `the name was added on host ${host}. To remove it, run this on ${host}: weave dns rm ${name}`;
  return `the name belongs to container ${container} on host ${host}. To remove it, run this on ${host}: weave dns rm ${name} --container ${container}`;
}
