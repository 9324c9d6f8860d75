/** The texts by which commands recognize the state of port mapping (PCP, NAT-PMP, UPnP) in the router's status. */
export const portMappingTexts = {
  /** `name` is the key in the status field `features`. `pending` is the value there until the first attempt ends. */
  name: "Port mapping",
  pending: "asking the gateway",
  /** The start of the router's warning when port mapping has failed. */
  failed: "port mapping failed",
} as const;
