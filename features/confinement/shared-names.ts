/** Finds this host's containers whose clients may also be sent to a confined host, because it uses the same name. Pure. */
import type { PeerKey } from "../../base/host-id.ts";
import { abridged, abridgedLines } from "../../base/lists.ts";
import type { DirectoryEntry } from "../containers/directory.ts";
import type { NameIndex } from "../dns/name-index.ts";

const listedMax = 3;

/** @param confined the names of the confined hosts */
export function sharedNameWarnings(
  own: readonly DirectoryEntry[],
  index: Pick<NameIndex, "winnersOf">,
  confined: ReadonlyMap<PeerKey, string>,
): readonly string[] {
  const warnings = own
    .filter(({ kind }) => kind === "container")
    .flatMap(({ names, network }) =>
      names.flatMap(({ name }) => {
        const unapproved = index.winnersOf(name, network).filter(({ level }) => level === "container");
        const hosts = [...new Set(unapproved.flatMap(({ host }) => confined.get(host) ?? []))].toSorted();
        if (hosts.length === 0) return [];
        return `clients of ${name} may reach confined host ${abridged(hosts, listedMax)}, which also has a container with that name. On an admin host, run weave dns approve HOST ${name} for each host that should serve the name`;
      }),
    );
  return abridgedLines([...new Set(warnings)], listedMax, "names shared with confined hosts; see weave dns ls");
}
