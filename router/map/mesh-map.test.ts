/** The map's evaluation of the containers' protection. */
import { expect, test } from "vitest";
import type { ProtectionView } from "../../api/mesh-map.ts";
import type { DirectoryEntry } from "../../features/containers/directory.ts";
import { evaluateProtections } from "./mesh-map.ts";

test("other work runs while many containers are evaluated, and none is evaluated twice", async () => {
  const addresses = Array.from({ length: 1_000 }, (_, at) => `10.32.${at >> 8}.${at & 255}`);
  const entries = addresses.map((own) => ({ kind: "container", addresses: [own] }) as unknown as DirectoryEntry);
  const evaluated: string[] = [];
  const evaluate = (address: string): ProtectionView => {
    evaluated.push(address);
    return { state: "protected", ingress: [address], egress: [], openPorts: [], ownNetworks: [] };
  };
  const beforeOtherWork = new Promise((resolve) => setImmediate(() => resolve(evaluated.length)));
  const directory = { all: () => entries, of: () => entries };
  const protectionAt = await evaluateProtections({ directory, protections: () => evaluate });
  expect(await beforeOtherWork).toBeLessThanOrEqual(100);
  expect(addresses.flatMap((address) => protectionAt(address).ingress)).toEqual(addresses);
  expect(evaluated).toEqual(addresses);
});
