/** The messages when options contradict the range of an existing mesh. */
import { expect, test } from "vitest";
import { type Cidr, parseCidr } from "../../base/address.ts";
import type { MeshMode } from "../../ipam-crdt/genesis.ts";
import { assertRoutingChosen, firstBootIgnored } from "./first-boot-options.ts";

const cidr = (text: string) => parseCidr(text) as Cidr;
const said = (range: string, rangeExplicit: boolean, subnet: string | undefined, mesh: string | undefined) =>
  firstBootIgnored(
    {
      range: cidr(range),
      rangeExplicit,
      defaultSubnet: subnet === undefined ? undefined : cidr(subnet),
      mode: undefined,
    },
    { range: mesh === undefined ? undefined : cidr(mesh), mode: mesh === undefined ? undefined : "bridged" },
  );

test("a range that was given and is not the mesh's, and a default subnet outside of it, are said to be of no use", () => {
  expect(said("10.40.0.0/16", true, undefined, undefined)).toEqual([]);
  expect(said("10.32.0.0/12", false, undefined, "10.40.0.0/16")).toEqual([]);
  expect(said("10.40.0.0/16", true, "10.40.1.0/24", "10.40.0.0/16")).toEqual([]);
  expect(said("10.32.0.0/12", true, "10.32.1.0/24", "10.40.0.0/16")).toEqual([
    expect.stringMatching(
      /bootstrapped with the range 10\.40\.0\.0\/16, so --ipalloc-range 10\.32\.0\.0\/12 is ignored on this host/,
    ),
    expect.stringMatching(/does not contain --ipalloc-default-subnet 10\.32\.1\.0\/24/),
  ]);
});

test("so is another mode than the mesh's", () => {
  const range = cidr("10.32.0.0/12");
  const options = { range, rangeExplicit: false, defaultSubnet: undefined };
  expect(firstBootIgnored({ ...options, mode: "routed" }, { range: undefined, mode: undefined })).toEqual([]);
  expect(firstBootIgnored({ ...options, mode: "routed" }, { range, mode: "routed" })).toEqual([]);
  expect(firstBootIgnored({ ...options, mode: "routed" }, { range, mode: "bridged" })).toEqual([
    "the mesh was bootstrapped in bridged mode, so --mode routed is ignored on this host",
  ]);
});

test("a host of a mesh that routes starts only when its launch says so, and is told the remedy", () => {
  const [range, other] = [cidr("10.32.0.0/12"), cidr("10.0.0.0/8")];
  const launched = (mode: MeshMode | undefined, mesh: MeshMode | undefined, meshRange = range) => {
    assertRoutingChosen({ mode, range }, { mode: mesh, range: mesh && meshRange });
  };
  for (const mode of [undefined, "bridged"] as const) {
    expect(() => launched(mode, "routed")).toThrow(
      /^--mode.*--mode routed --ipalloc-range 10.32.0.0\/12, or run weave reset/,
    );
  }
  expect(() => launched("routed", "routed", other)).toThrow(/^--ipalloc-range.*10.0.0.0\/8/);
  launched("routed", "routed");
  for (const mode of [undefined, "bridged", "routed"] as const) {
    launched(mode, "bridged", other);
    launched(mode, undefined);
  }
});
