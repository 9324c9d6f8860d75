/** The events that matter to a user, as sentences. All other events are only in the log and in `weave events`. Pure. */

import { hostLabel } from "../../api/host-label.ts";
import type { EventView } from "../../api/mesh-map.ts";
import type { DescribedEvent } from "../../gossip/survey/description.ts";
import { knownHosts } from "../status/peer-lookup.ts";
import type { RouterStatus } from "../status/router-status.ts";

interface Subjects {
  /** The name of this host. */
  readonly self: string;
  /** The name of the host that the event is about. */
  readonly peer: string;
  readonly facts: EventView["facts"];
}

/** By the event's name. Undefined: this event is left out. */
type Sentences = Readonly<Record<string, (subjects: Subjects) => string | undefined>>;

/** Every host reports these, so the map takes them from its own host. */
export const aboutMesh: Sentences = {
  "host-admitted": ({ peer, facts }) => `${peer} joined, invited by ${facts["by"]}`,
  "host-ejected": ({ peer, facts }) => `${facts["by"]} removed ${peer} from the mesh`,
  "admin-appointed": ({ peer }) => `${peer} became an admin`,
  "admin-dismissed": ({ peer }) => `${peer} is no longer an admin`,
  "recovery-key-replaced": () => "The recovery phrase was replaced",
  "route-gateway": ({ peer, facts }) => `${peer} became the gateway to ${facts["network"]}`,
  "twin-seen": ({ peer }) => `Two machines use the identity of ${peer}`,
};

/** Only the host where they happen knows these. */
export const aboutHost: Sentences = {
  "fence-lifted": ({ self }) => `No other machine uses the identity of ${self} any more`,
  "disk-full": ({ self }) => `The disk of ${self} is full`,
  "datapath-started": ({ self }) => `${self} started`,
  "datapath-found": ({ self }) => `${self} restarted its router`,
  "datapath-lost": ({ self }) => `${self} stopped forwarding packets, and restarts its datapath`,
  // Both ends report a connection.
  "connection-up": ({ self, peer, facts }) => (facts["outbound"] ? `${self} connected to ${peer}` : undefined),
  "connection-down": ({ self, peer }) => `${self} lost its connection to ${peer}`,
  "direct-path-lives": ({ self, peer }) => `${self} reaches ${peer} directly`,
  "direct-path-died": ({ self, peer }) => `${self} lost its direct path to ${peer}`,
  "flood-began": ({ self }) => `${self} began to drop a flood of packets from outside the mesh`,
  "flood-ended": ({ self }) => `The flood at ${self} ended`,
  "kernel-restored": ({ self }) => `${self} restored network settings that another program had changed`,
  "lan-port-forwarding": ({ self, facts }) => `${self} connects the LAN at ${facts["port"]} to the mesh`,
  "policy-not-enforced": ({ self, facts }) => `${self} cannot enforce policies: ${facts["reason"]}`,
  "policy-in-force": ({ self }) => `${self} enforces policies again`,
  "sender-refused": ({ self, facts }) =>
    `${self} dropped packets of ${facts["container"]} from the foreign address ${facts["address"]}`,
};

/** `time`: wall time, as in the events. The results carry ages instead, because hosts' clocks differ. */
export function inSentences(
  sentences: Sentences,
  { events, time }: { readonly events: readonly EventView[]; readonly time: number },
  status: RouterStatus,
): readonly DescribedEvent[] {
  // Events identify a host by its key or by its id.
  const names = new Map<unknown, string>();
  for (const [key, host] of knownHosts(status)) names.set(key, hostLabel(host)).set(host.id, hostLabel(host));
  const self = names.get(status.mesh.key) ?? status.mesh.id;
  return events.flatMap(({ name, level, facts, time: then }) => {
    const peer = String(facts["name"] || (names.get(facts["peer"]) ?? "a former host"));
    const text = sentences[name]?.({ self, peer, facts });
    if (text === undefined) return [];
    return { ageMs: Math.max(0, time - then), warning: level === "warn" || level === "error", text };
  });
}
