/** The shared value in which a host announces its feature level. Hosts of the first level share nothing. */
import * as v from "valibot";
import { firstLevel } from "../../api/feature-level.ts";
import type { PeerKey } from "../../base/host-id.ts";
import { wholeNumber } from "../../base/json/schema.ts";
import type { SharedValuesView } from "../../gossip/shared-values.ts";
import { SharedValue } from "../shared-value.ts";

export const hostLevels = new SharedValue({
  name: "KEY/feature-level",
  schema: v.object({ level: wholeNumber(firstLevel, Number.MAX_SAFE_INTEGER) }),
  toJson: (value) => (value.level === firstLevel ? undefined : value),
  isWithin: () => true,
});

/** Returns the level that a host has announced. It stays known while the host is offline. */
export function announcedLevel(values: SharedValuesView, host: PeerKey): number {
  return hostLevels.read(values.get(hostLevels.nameOf({ host })))?.level ?? firstLevel;
}
