/** The messages between the router's machines within a step, and the routing of inputs, payloads and requests to them. */
import { newIdentityRemedy } from "../base/remedies.ts";
import type { DatapathInput } from "../datapath/datapath-types.ts";
import type { GossipInput, GossipOutput } from "../gossip/gossip-types.ts";
import type { SharedValuesInput } from "../gossip/shared-values.ts";
import type { SurveyInput } from "../gossip/survey/survey-types.ts";
import type { IpamInput, IpamReply } from "../ipam-crdt/ipam-types.ts";
import type { FoundingInput } from "../mesh/members/founding.ts";
import type { MembersInput, MembersRequest } from "../mesh/members/members-types.ts";
import type { MeshInput } from "../mesh/mesh-types.ts";
import type { RouterInput, RouterOutput, RouterRequest } from "./core-types.ts";

export type InnerMessage =
  | { readonly to: "mesh"; readonly input: MeshInput }
  | { readonly to: "gossip"; readonly input: GossipInput }
  | { readonly to: "ipam"; readonly input: IpamInput }
  | { readonly to: "members"; readonly input: MembersInput }
  | { readonly to: "founding"; readonly input: FoundingInput }
  | { readonly to: "values"; readonly input: SharedValuesInput; readonly request?: number }
  | { readonly to: "survey"; readonly input: SurveyInput }
  | { readonly to: "datapath"; readonly input: DatapathInput }
  /** Leaves when everything before it has been worked off. */
  | { readonly to: "outside"; readonly output: RouterOutput };

const replies = {
  done: { ok: true, done: true },
  fenced: {
    ok: false,
    code: "ROUTER_FENCED",
    message: `another host has this host's identity. On the copy, run ${newIdentityRemedy}`,
  },
} as const satisfies Readonly<Record<string, IpamReply>>;

/** Undefined: address management or the shared values reply. `fenced`: a twin of this host was seen. */
export function replyAtOnce(body: RouterRequest, fenced: boolean): IpamReply | undefined {
  if (fenced && ["allocate", "claim", "share", "found"].includes(body.kind)) return replies.fenced;
  // The twin owns the same addresses: this host cannot hand them over.
  if (fenced && body.kind === "leave") return replies.done;
  return isDoneAtOnce(body) ? replies.done : undefined;
}

/** The requests that the mesh carries out at once. */
export function isDoneAtOnce(body: RouterRequest): body is Extract<RouterRequest, MeshInput> {
  return ["connect", "forget", "stop"].includes(body.kind);
}

export function isAboutMembers(body: RouterRequest): body is MembersRequest {
  return [
    "replace-key",
    "accept-key",
    "invite",
    "cancel-invitation",
    "eject",
    "admit",
    "admit-node",
    "vouch",
    "rename",
    "confine",
    "recover",
  ].includes(body.kind);
}

/** Routes an input from outside to its machines. */
export function messagesOf(
  input: Exclude<RouterInput, { readonly kind: "wake" | "request" | "check" }>,
): readonly InnerMessage[] {
  switch (input.kind) {
    case "process-up":
    case "process-down":
    case "process":
    case "probe":
    case "accept-mtu":
    case "fast-path-kernel":
    case "fast-path-routes":
    case "fast-path-used":
      return [{ to: "datapath", input }];
    case "cancel":
      return [{ to: "ipam", input }];
    case "look":
    case "description":
      return [{ to: "survey", input }];
    case "accepted":
    case "dialed":
    case "dial-failed":
    case "forwarded":
    case "secured":
    case "bytes":
    case "closed":
    case "backlog":
    case "resolved":
    case "own-addresses":
    case "spare-addresses":
      return [{ to: "mesh", input }];
    case "unix-time":
      return (["members", "mesh", "values", "ipam", "datapath"] as const).map((to) => ({ to, input }));
  }
}

/** Hands a payload of gossip to the owner of its channel. */
export function deliveryOf({
  channel,
  source,
  mode,
  payload,
}: Extract<GossipOutput, { readonly kind: "deliver" }>): readonly InnerMessage[] {
  const isUnicast = mode === "unicast";
  switch (`${channel} ${isUnicast ? "unicast" : "records"}`) {
    case "members records":
      return [{ to: "members", input: { kind: "merge", payload } }];
    case "topology records":
      return [{ to: "mesh", input: { kind: "topology", source, payload } }];
    case "ring records":
      return [{ to: "ipam", input: { kind: "ring", source, payload } }];
    case "values records":
      return [{ to: "values", input: { kind: "merge", payload } }];
    case "admission unicast":
      return [{ to: "members", input: { kind: "unicast", source, payload } }];
    case "founding unicast":
      return [{ to: "founding", input: { kind: "unicast", source, payload } }];
    case "ipam unicast":
      return [{ to: "ipam", input: { kind: "unicast", source, payload } }];
    case "survey unicast":
      return [{ to: "survey", input: { kind: "unicast", source, payload } }];
    case "session unicast":
      return [{ to: "datapath", input: { kind: "unicast", source, payload } }];
    default:
      return [];
  }
}
