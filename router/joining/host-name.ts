/** Warns if `--name` has no effect, because an admin has already signed another name for this host. */
import { hostArgument } from "../../api/host-label.ts";
import { utf8Encode } from "../../base/bytes.ts";
import type { Feature, FeatureContext } from "../../features/feature.ts";
import type { RouterConfig } from "../config/config.ts";

/**
 * The store key of the last name that this host asked for with effect: the name that it asked for at its admission, or
 * a later `--name` that matched its signed name.
 */
const requestedNameKey = "host/wished-name";

export function hostNameFeature(
  context: FeatureContext,
  { name: wish, isNameGiven }: Pick<RouterConfig, "name" | "isNameGiven">,
): Feature {
  const { self, store, identity } = context;
  const admitted = () => context.members().hosts.find(({ peer }) => peer === self);
  const current = () => (context.host(self) ?? admitted())?.name ?? wish;
  let isWishLate = false;
  return {
    name: "host's name",
    begin() {
      const stored = store.get(requestedNameKey);
      if (stored === undefined || new TextDecoder().decode(stored) !== wish) {
        isWishLate = stored !== undefined && (admitted()?.name ?? wish) !== wish;
        if (!isWishLate) store.write([{ key: requestedNameKey, value: utf8Encode(wish) }]);
      }
    },
    warningKind: "members",
    warnings() {
      if (!isNameGiven || !isWishLate || current() === wish) return [];
      const host = hostArgument({ id: identity.id, name: current() }, context.members().hosts);
      return [
        `the option name=${wish} has no effect, because this host joined as ${current()}. Run weave host rename ${host} ${wish} on an admin host, or run weave unset name here to remove the option`,
      ];
    },
  };
}
