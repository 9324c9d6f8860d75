/** Advice that the protocols, the router and `weave doctor` all give. */

/** For the host with the copied disk. */
export const newIdentityRemedy =
  "`weave join --identity new TOKEN` (TOKEN: from `weave invite`; with a password or --open: `weave launch --identity new HOST`)";
