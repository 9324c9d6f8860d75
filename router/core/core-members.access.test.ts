/** Which requests a host refuses while it is ejected, has a twin or catches up, and what follows an ejection. */
import { expect, test } from "vitest";
import type { PeerKey } from "../../base/host-id.ts";
import { testVariants } from "../../base/testing/variants.ts";
import type { IpamReply } from "../../ipam-crdt/ipam-types.ts";
import type { Machines } from "./core-machines.ts";
import {
  afterMembersChanged,
  replyIfCatchingUp,
  replyIfExcluded,
  replyIfFenced,
  replyIfOwner,
  takeOvers,
} from "./core-members.ts";
import type { RouterRequest } from "./core-types.ts";

const [self, other] = ["a", "b"].map((digit) => digit.repeat(64)) as [PeerKey, PeerKey];

interface Host {
  /** `waiting`: no admin has admitted the host yet. */
  readonly standing: "member" | "removed" | "waiting";
  readonly isFenced: boolean;
  /** Of a request that arrives, or that waits in the allocator. */
  readonly kind: RouterRequest["kind"];
}

/** The host `other` is always ejected. */
function machinesOf({ standing, isFenced, kind }: Host, releasable: readonly PeerKey[] = []): Machines {
  const hosts = standing === "waiting" ? [] : [{ peer: self, state: standing }];
  return {
    self,
    idOf: (peer: PeerKey) => peer[0],
    members: {
      isMember: (peer: PeerKey) => peer === self && standing === "member",
      formerMembers: () => (standing === "removed" ? [self, other] : [other]),
      mayTakeOver: (peer: PeerKey) => releasable.includes(peer),
      status: () => ({ hosts, admission: "invitation" }),
    },
    mesh: { isFenced, status: () => ({ key: self }) },
    ipam: { owners: () => new Set([self, other]), status: () => ({ pending: [{ request: 1, kind }] }) },
  } as unknown as Machines;
}

function outcomeOf(host: Host): string {
  const [machines, request] = [machinesOf(host), { kind: host.kind } as RouterRequest];
  return describeReply(replyIfExcluded(machines, request) ?? replyIfFenced(machines, request));
}

function describeReply(reply: IpamReply | undefined): string {
  if (reply === undefined) return "handled";
  return reply.ok ? "done at once" : reply.code;
}

const ejected: Host = { standing: "removed", isFenced: false, kind: "allocate" };

testVariants("an ejected host gives out no address", outcomeOf, ejected, "NOT_A_MEMBER", [
  ["standing", "member", "handled"],
  ["standing", "waiting", "handled"],
  ["kind", "claim", "NOT_A_MEMBER"],
  ["kind", "prime", "NOT_A_MEMBER"],
  ["kind", "leave", "done at once"],
  ["kind", "release", "handled"],
]);

testVariants(
  "a host with a twin gives out no address",
  outcomeOf,
  { ...ejected, standing: "member", isFenced: true },
  "ROUTER_FENCED",
  [
    ["isFenced", false, "handled"],
    ["kind", "claim", "ROUTER_FENCED"],
    ["kind", "share", "ROUTER_FENCED"],
    ["kind", "found", "ROUTER_FENCED"],
    ["kind", "leave", "done at once"],
    ["kind", "release", "handled"],
  ],
);

interface Departure {
  readonly kind: RouterRequest["kind"];
  readonly owners: readonly PeerKey[];
}

function departureOutcome({ kind, owners }: Departure): string {
  const machines = { self, ipam: { owners: () => new Set(owners) } } as unknown as Machines;
  return describeReply(replyIfOwner(machines, { kind } as RouterRequest));
}

testVariants(
  "a host that owns addresses does not depart",
  departureOutcome,
  { kind: "depart", owners: [self, other] },
  "IPAM_BUSY",
  [
    ["owners", [other], "handled"],
    ["kind", "leave", "handled"],
  ],
);

interface PreparedAdmin {
  readonly isWaiting: boolean;
  readonly kind: RouterRequest["kind"];
  /** Of the shared value. */
  readonly name: string;
}

function catchingUpOutcome({ isWaiting, ...request }: PreparedAdmin): string {
  const preparedWait = { isWaiting, status: () => (isWaiting ? { awaits: "user", missing: [] } : undefined) };
  return describeReply(replyIfCatchingUp({ preparedWait } as unknown as Machines, request as RouterRequest));
}

testVariants(
  "a prepared admin signs nothing for the mesh until it has caught up",
  catchingUpOutcome,
  { isWaiting: true, kind: "share", name: "setting" },
  "NOT_AN_ADMIN",
  [
    ["isWaiting", false, "handled"],
    ["name", `${self}/setting`, "handled"],
    ["kind", "invite", "NOT_AN_ADMIN"],
    ["kind", "eject", "NOT_AN_ADMIN"],
    ["kind", "accept-key", "handled"],
    ["kind", "found", "handled"],
  ],
);

const effectsOf = (host: Host) => afterMembersChanged(machinesOf(host)).map(({ input }) => input.kind);
const always = ["authors-changed", "ejected"] as const;

testVariants(
  "an ejection ends the requests that wait",
  effectsOf,
  ejected,
  ["cancel", "reply", ...always],
  [
    ["standing", "member", [...always]],
    ["kind", "leave", [...always]],
    ["kind", "release", [...always]],
  ],
);

test("the datapath learns which hosts are ejected", () => {
  const told = afterMembersChanged(machinesOf({ ...ejected, standing: "member" })).at(-1);
  expect(told).toEqual({ to: "datapath", input: { kind: "ejected", names: new Set(["b"]) } });
});

test("an admin takes only the addresses of hosts whose time has come", () => {
  expect(takeOvers(machinesOf(ejected))).toEqual([]);
  expect(takeOvers(machinesOf(ejected, [other]))).toEqual([
    { to: "ipam", input: { kind: "take-over", peers: [other] } },
  ]);
});
