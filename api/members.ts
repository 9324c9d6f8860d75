/** The API's schemas for members of a mesh. */

import * as v from "valibot";
import { listOf, wholeNumber } from "../base/json/schema.ts";
import { defaultInvitation, neverExpires, usesMax } from "./defaults.ts";
import { allowOutdated } from "./feature-level.ts";
import { about, integer, type Json, requestListOf, word } from "./schema.ts";

const time = about(integer, "Unix time in seconds.");
const expiry = about(integer, `Unix time in seconds, or ${neverExpires} for never.`);
const peer = about(word, "A host name, ID or key.");

const networks = () =>
  v.nullable(
    v.array(v.object({ name: v.string(), subnet: about(v.nullable(v.string()), "Null for the default network.") })),
  );
/** The networks that a host may use. Null means all networks. */
export type NetworksView = Json<ReturnType<typeof networks>>;

const terms = {
  networks: about(networks(), "The networks that an admin has confined the host to. Null if it may use all networks."),
  ephemeralSeconds: about(
    v.nullable(integer),
    "The host is removed after it has been offline for this many seconds. Null if it is never removed automatically.",
  ),
  cluster: about(
    v.nullable(v.string()),
    "The Kubernetes cluster that runs the host as a dedicated node and may remove it. Null if there is none.",
  ),
};

const nodeRole = () =>
  v.nullable(v.object({ cluster: v.string(), state: v.picklist(["requested", "approved", "ended"]) }));
export type NodeRoleView = Json<ReturnType<typeof nodeRole>>;

const MemberView = v.object({
  key: v.string(),
  id: v.string(),
  name: v.string(),
  state: v.picklist(["admin", "member", "removed"]),
  by: about(v.nullable(v.string()), "The admin that admitted or removed the host."),
  at: time,
  reachable: v.boolean(),
  invitation: about(v.nullable(v.string()), "The ID of the invitation with which the host joined."),
  ...terms,
  limit: about(
    networks(),
    "The networks for which the host joined, and those that its root user has accepted since. The host uses no others, whatever `networks` grants. Null if it has no limit.",
  ),
  nodeRole: about(nodeRole(), "The host's latest request to also become a cluster node. Null if it has made none."),
  featureLevel: about(
    integer,
    "The feature level that the host has announced. It cannot enforce policies or terms that need a higher level.",
  ),
});
export type MemberView = Json<typeof MemberView>;

export const InvitationView = v.object({
  id: v.string(),
  by: about(v.string(), "The admin that created the invitation."),
  uses: about(integer, "The number of hosts that the invitation admits."),
  used: integer,
  expires: expiry,
  ...terms,
});
export type InvitationView = Json<typeof InvitationView>;

export const MembersView = v.object({
  admission: about(
    v.picklist(["invitation", "password", "open"]),
    "Who may join: hosts that an admin admits, hosts with the password, or any machine that can reach a member.",
  ),
  fingerprint: about(
    v.nullable(v.string()),
    "The public half of the recovery key. Anyone who has it can discover host names.",
  ),
  admin: about(v.boolean(), "Whether this host is an admin."),
  adminHeardMs: about(
    v.nullable(integer),
    "Time since an admin was last reachable. Admissions and removals since then may be unknown here.",
  ),
  members: v.array(MemberView),
  invitations: v.array(InvitationView),
});
export type MembersView = Json<typeof MembersView>;

const yearSeconds = 31_622_400;

export const InviteRequest = v.object({
  uses: v.optional(
    about(
      wholeNumber(1, usesMax),
      `The number of hosts that the invitation admits. The default is ${defaultInvitation.uses}, or ${usesMax} for a cluster.`,
    ),
  ),
  networks: v.optional(
    about(requestListOf(word), "Confines the invited hosts to these networks. If empty, they may use all networks."),
    [],
  ),
  ephemeralSeconds: v.optional(
    about(
      wholeNumber(60, yearSeconds),
      "An invited host is removed after it has been offline for this many seconds. If absent, it remains a member.",
    ),
  ),
  cluster: v.optional(about(word, "The invited hosts are the nodes of the Kubernetes cluster with this name.")),
  replace: v.optional(
    about(
      v.boolean(),
      "Replace the current invitation for `cluster`. Its terms, uses and expiry become the defaults for the new invitation.",
    ),
    false,
  ),
  allowOutdated,
  seconds: v.optional(
    about(
      wholeNumber(60, yearSeconds),
      `Seconds until the invitation expires. The default is ${defaultInvitation.hours * 3_600}; for a cluster, it never expires.`,
    ),
  ),
  addresses: v.optional(
    about(
      listOf(word, 4),
      "The addresses at which new hosts reach this host, with or without `:PORT`. If empty, the router chooses an address in each of this host's networks and, behind a NAT, addresses of the members that it dials.",
    ),
    [],
  ),
  connect: v.optional(
    about(word, "The new host's address, with or without `:PORT`. This host dials it, as with `POST /v1/connect`."),
  ),
});

export const InvitedView = v.object({
  token: about(v.string(), "For `weave join TOKEN`."),
  addresses: about(v.array(v.string()), "The addresses in the token."),
  omitted: about(v.array(v.string()), "Additional addresses of this host that do not fit in the token."),
  privateOnly: about(
    v.boolean(),
    "True if the router chose the addresses and they are probably all unreachable from the internet.",
  ),
  vpns: about(
    v.array(v.string()),
    "The interfaces of VPNs and other tunnels on which the router chose an address, such as `tailscale0`.",
  ),
  id: v.string(),
  expires: expiry,
  ...terms,
});

export const EjectRequest = v.object({
  peer,
  releaseSeconds: v.optional(
    about(
      wholeNumber(0, yearSeconds),
      "Seconds until other hosts may use the removed host's addresses. Until then, you can readmit the host.",
    ),
    86_400,
  ),
  keepToken: v.optional(
    about(
      v.boolean(),
      "Keep the host's invitation valid, if it is for multiple hosts. The token can then admit another host in its place.",
    ),
    false,
  ),
});

export const AdmitRequest = v.object({ peer });

export const RenameRequest = v.object({ peer, name: about(word, "1 to 63 letters, digits, - _ .") });

export const ConfineRequest = v.object({
  peer,
  networks: about(
    v.nullable(requestListOf(word)),
    "The only networks that the host may use from now on. Null allows all networks.",
  ),
  allowOutdated,
});

export const AcceptRequest = v.object({
  networks: about(
    v.nullable(requestListOf(word)),
    "Additional networks that this host will use if an admin grants them. Null accepts all networks.",
  ),
});

export const RecoverRequest = v.object({
  phrase: v.optional(
    about(
      word,
      "The 12 words of the recovery phrase, or the Secret of the cluster that bootstrapped the mesh. Not required on a host that has the mesh password.",
    ),
  ),
  dismiss: v.optional(
    about(requestListOf(peer), "Admins to demote. Their changes remain in effect if this host has received them."),
    [],
  ),
});

const hexDigits = "64 hexadecimal digits";
export const publicKey = v.pipe(v.string(hexDigits), v.regex(/^[0-9a-f]{64}$/, hexDigits));
export const RecoveryKey = v.object({ fingerprint: about(publicKey, "The public half of the key.") });

/** What a new admin reports after it has taken over from other admins. */
export const SuccessionView = v.object({
  warnings: about(
    v.array(v.string()),
    "What the user should check, such as hosts whose records exceeded a limit and were lost.",
  ),
});
export const NewRecoveryKey = v.object({ ...RecoveryKey.entries, ...SuccessionView.entries });

const node = { key: about(publicKey, "The key of the node's router."), name: about(word, "The name of its Node.") };

export const NodeRequest = v.object({ ...node, cluster: word });

export const VouchRequest = v.object({
  ...node,
  token: about(word, "From `weave invite --cluster NAME`."),
  ejects: v.optional(about(v.boolean(), "Request that the node be removed instead of admitted."), false),
});

export const ConfinementGap = v.object({
  feature: about(v.string(), "The setting that weakens confinement, with its host."),
  hosts: about(v.array(v.string()), "The confined hosts and invitations that it affects."),
  effect: about(v.string(), "What such a host can do, and how to prevent that."),
});
export type ConfinementGap = Json<typeof ConfinementGap>;
