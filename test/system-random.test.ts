/** `systemRandom` depends on the kernel. This file mocks node:crypto, so it must not run among the pure tests, which share modules. */
import { expect, test, vi } from "vitest";
import { systemRandom } from "../crypto/primitives.ts";

vi.mock("node:crypto", async (original) => ({
  ...(await original<object>()),
  randomBytes: (length: number) => Buffer.alloc(length, 7),
}));

test("random bytes do not repeat when OpenSSL's generator does, as after a restored snapshot of memory", () => {
  expect(systemRandom.bytes(32)).not.toEqual(systemRandom.bytes(32));
  expect(new Set(Array.from({ length: 8 }, () => systemRandom.uint32())).size).toBeGreaterThan(1);
});
