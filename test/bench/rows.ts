/** The rows, in the table's order. */
import { kernelVxlan, raw } from "./kernel.ts";
import { nebula, wireguard } from "./routed.ts";
import type { Row } from "./row.ts";
import { ours } from "./sleeve.ts";
import { tailscale } from "./tailscale.ts";

/** Our paths, each pinned by flags. A row that took another path or cipher fails. */
const our: readonly Row[] = [
  ours({
    name: "sleeve-plain",
    what: "our user-space path, not encrypted",
    path: "sleeve",
    words: ["--fast-path=off"],
  }),
  sealed("sleeve-nacl", "NaCl's secretbox", "nacl"),
  sealed("sleeve-aes", "AES-256-GCM", "aes-256-gcm"),
  sealed("sleeve-chacha", "ChaCha20-Poly1305", "chacha20-poly1305"),
  ours({ name: "fast-path", what: "our kernel path, not encrypted", path: "fast", words: ["--fast-path=auto"] }),
];

function sealed(name: string, called: string, cipher: string): Row {
  return ours({
    name,
    what: `our user-space path, ${called}`,
    path: "sleeve",
    words: ["--fast-path=off", `--cipher=${cipher}`],
    cipher,
  });
}

export const rows: readonly Row[] = [raw, kernelVxlan, ...our, wireguard, tailscale, nebula];
