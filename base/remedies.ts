/** Advice that the protocols, the router and `weave doctor` all give. */

/** The command that gives a host a new identity. It is the remedy for a host whose disk was copied from another. */
export const newIdentityRemedy =
  "`weave join --identity new TOKEN` with a token from `weave invite` (in a password-protected or open mesh, `weave launch --identity new HOST`)";

/** The remedy for a Kubernetes node whose key was in the mesh before, but not as a node of its cluster. */
export const formerMemberRemedy =
  "run `weave join TOKEN` on the node with a token from `weave invite`. If the node does not have its own weave installation, delete /var/lib/weave on it and reboot it instead, which gives it a new key";
