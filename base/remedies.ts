/** Advice that the protocols, the router and `weave doctor` all give. */

/** The command that gives a host a new identity. It is the remedy for a host whose disk was copied from another. */
export const newIdentityRemedy =
  "`weave join --identity new TOKEN` (TOKEN: from `weave invite`; with a password or --open: `weave launch --identity new HOST`)";

/** The remedy for a Kubernetes node whose key was in the mesh before, but not as a node of its cluster. */
export const formerMemberRemedy =
  "run `weave join TOKEN` on the node if it has its own installation of weave (TOKEN: from `weave invite`). If it has none, delete /var/lib/weave on it and reboot it, which gives it a new key";
