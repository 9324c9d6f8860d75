/** The rows, in the table's order. */
import { kernelVxlan } from "./kernel.ts";
import { nebula, wireguard } from "./routed.ts";
import type { Row } from "./row.ts";
import { ours } from "./sleeve.ts";
import { tailscale } from "./tailscale.ts";

export const rows: readonly Row[] = [
  kernelVxlan,
  ours({ name: "sleeve-plain", path: "sleeve" }),
  ours({ name: "sleeve-aes", path: "sleeve", cipher: "aes-256-gcm" }),
  ours({ name: "sleeve-chacha", path: "sleeve", cipher: "chacha20-poly1305" }),
  ours({ name: "fast-path", path: "fast" }),
  wireguard,
  tailscale,
  nebula,
];
