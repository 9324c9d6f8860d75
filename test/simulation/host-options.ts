/** The options that the product's shell derives from the machine, its clock and its stored state. */
import type { DurableState } from "../../base/machine.ts";
import type { Millis } from "../../base/time.ts";
import { type DataSuite, suitePreference } from "../../datapath/suite.ts";
import { storedRecoveryKey } from "../../mesh/members/member-records.ts";
import type { RouterOptions } from "../../router/core/core-types.ts";

/** The date at which each run begins. All hosts have the right one. */
export const unixStartMs = 1_800_000_000_000;
export const tellTimeEveryMs: Millis = 5_000;

/** Processors with and without AES, and routers that take one suite only. */
export function suitesOf(index: number): readonly DataSuite[] {
  const cipher = index % 4 === 3 ? "nacl" : "auto";
  return suitePreference({ sealed: true, cipher, hardwareAes: index % 2 === 0 });
}

/** As in `router/joining/membership.ts`, only the first launch founds a mesh. */
export function membershipOptions(
  { found, join, password }: NonNullable<RouterOptions["membership"]>,
  disk: DurableState,
  unixMs: number,
): Pick<RouterOptions, "membership" | "founds"> {
  return found && storedRecoveryKey(disk) === undefined
    ? { membership: { found, unixMs }, founds: true }
    : { membership: { join, password, unixMs }, founds: false };
}
