/** Reads the containers and the policies from which several checkers derive what they expect. */
import { type Cidr, formatIpv4 } from "../../../base/address.ts";
import type { Whole } from "../../../features/policy/compiler/rule-set.ts";
import { policySpecs } from "../../../features/policy/objects/shared-values.ts";
import type { Attachment } from "../../../host/containers/attachment.ts";
import { lets } from "../../policy/interpret.ts";
import type { Container } from "./machine.ts";
import type { RouterView, RunningView, SiteView } from "./views.ts";
import { churningPolicy, policyNames } from "./work.ts";

export function addressOf({ addresses }: Attachment): string {
  return formatIpv4((addresses[0] as Cidr).address);
}

export function passes(rules: Whole, from: string, to: string): boolean {
  return lets(rules, { from, to, protocol: "TCP", port: 80 });
}

export interface Placed extends Container {
  readonly site: SiteView;
  readonly address: string;
  /** Hosts need not know its name and label: its host no longer owns its address. */
  readonly isUncertain: boolean;
}

export function containersOf({ router }: RunningView, all: readonly RunningView[]): readonly Placed[] {
  const { addressOwners } = router.context.ipam();
  return all.flatMap((site) =>
    Array.from(site.machine.containers.values(), (container) => {
      const address = addressOf(container.attachment);
      const isUncertain = addressOwners?.isOwner(site.host.identity.key, address) !== true;
      return { ...container, site, address, isUncertain };
    }),
  );
}

export function withOwnAddress(all: readonly Placed[]): readonly Placed[] {
  return all.filter((one) => !one.isUncertain && all.every((other) => other === one || other.address !== one.address));
}

interface Selecting {
  readonly podSelector: { readonly matchLabels: { readonly app: string } };
}

/** Returns the policies among the shared values, as the labels that they select. */
export function policiesOf({ context }: RouterView): readonly { readonly to: string; readonly from: string }[] {
  return [...policyNames, churningPolicy].flatMap((name) => {
    const spec = policySpecs.read(context.values.get(policySpecs.nameOf({ id: `default/${name}` })));
    if (spec === undefined) return [];
    const { podSelector, ingress } = spec as Selecting & { readonly ingress: [{ readonly from: [Selecting] }] };
    return { to: podSelector.matchLabels.app, from: ingress[0].from[0].podSelector.matchLabels.app };
  });
}
