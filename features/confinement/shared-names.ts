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
        return `clients of ${name} may reach the confined host ${abridged(hosts, listedMax)}, which has a container of that name too. On an admin, run weave dns approve HOST ${name} for each host that may serve it`;
      }),
    );
  return abridgedLines([...new Set(warnings)], listedMax, "names that confined hosts share; see weave dns ls");
}
