/** The sentences about a host's dead uplinks, which `weave status` and `weave doctor` share. */
import type { UplinkView } from "./status.ts";

/** Returns one sentence for each dead uplink, even if the uplink is dead in both IP families. */
export function deadUplinkTexts(uplinks: readonly UplinkView[]): readonly string[] {
  const dead = Map.groupBy(
    uplinks.filter(({ state }) => state === "dead"),
    ({ interface: name, family }) => {
      const backup = uplinks.find((uplink) => uplink.family === family && uplink.state !== "dead");
      const failure = `uplink ${name} is dead: no member is reachable through it`;
      if (backup?.state === "unanswered") return `${failure} or through the backup ${backup.interface}`;
      return `${failure}, so the mesh is using the backup ${backup?.interface}`;
    },
  );
  return Array.from(dead, ([text, group]) => `${text} (${group.map(({ family }) => family).join(", ")})`);
}
