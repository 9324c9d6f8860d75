/** Hostile members. `test/lab/membership/joining.slow.test.ts` has real hosts that move. */
import { expect, test } from "vitest";
import type { PeerKey } from "../../base/host-id.ts";
import { chosen, hostAddresses } from "./statements.ts";

const key = (digit: string) => digit.repeat(64) as PeerKey;

test("a member cannot make others dial their own loopback or link", () => {
  const targets = ["localhost:22", "127.0.0.1:22", "[::1]:22", "169.254.169.254:80", "a b", "tls://home.example:443"];
  const bytes = hostAddresses.write({ addresses: targets.map((target) => ({ target, peer: key("a") })) });
  expect(hostAddresses.read(bytes)?.addresses.map(({ target }) => target)).toEqual(["tls://home.example:443"]);
});

test("a member cannot displace the address that a host shares for itself", () => {
  const own = { target: "home.example:6783", peer: key("b"), author: key("b") };
  const lies = Array.from({ length: 8 }, (_, n) => ({ ...own, target: `lie${n}:1`, author: key("a") }));
  const used = chosen([...lies, own], () => false);
  expect(used).toContain(own);
  expect(used).toHaveLength(6);
});
