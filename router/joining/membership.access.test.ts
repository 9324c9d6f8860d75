/** Which mesh a launch enters, by its options and the stored state. */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { expect, onTestFinished } from "vitest";
import { type Cidr, parseCidr } from "../../base/address.ts";
import type { PeerKey } from "../../base/host-id.ts";
import type { DurableWrite } from "../../base/machine.ts";
import { seededRandom } from "../../base/random.ts";
import type { SqliteStore } from "../../base/store.ts";
import { testVariants } from "../../base/testing/variants.ts";
import { deriveIdentity } from "../../crypto/identity.ts";
import { realCrypto } from "../../crypto/primitives.ts";
import { genesisKey } from "../../ipam-crdt/replica.ts";
import { openKeyOf } from "../../mesh/members/password.ts";
import { noTerms } from "../../mesh/members/terms.ts";
import { type RouterConfig, readConfig } from "../config/config.ts";
import { membershipOf, storePreparedMesh } from "./membership.ts";
import { type PreparedAdmin, prepareMesh } from "./prepared-mesh.ts";

const keys = { ours: "a".repeat(64) as PeerKey, other: "b".repeat(64) as PeerKey, open: openKeyOf(realCrypto).key };
type Mesh = keyof typeof keys;

interface Launch {
  readonly token?: Mesh | "missing file" | undefined;
  readonly open?: boolean;
  readonly hasTargets?: boolean;
  readonly isNode?: boolean;
  readonly stored?: Mesh | undefined;
  /** A mesh whose recovery key the user has replaced on this host. */
  readonly replaced?: Mesh | undefined;
  readonly hasRing?: boolean;
  readonly awaitsAdmission?: boolean;
}

function storeOf({ stored, replaced, hasRing, awaitsAdmission }: Launch) {
  const entries = new Map<string, Uint8Array>();
  if (stored) entries.set("members/recovery-key", Buffer.from(keys[stored]));
  if (stored === "open") entries.set("members/password-key", Buffer.from(keys.open));
  if (replaced) entries.set(`members/successor-of/${keys[replaced]}`, Buffer.from("c".repeat(64)));
  if (hasRing) entries.set(genesisKey, new Uint8Array(1));
  if (awaitsAdmission) entries.set("members/invitation", new Uint8Array(1));
  return { get: (key: string) => entries.get(key), keys: () => [...entries.keys()] };
}

/** Returns the way into the mesh, or the error's message. */
function launch(facts: Launch): string {
  const { token, open = false, hasTargets, isNode } = facts;
  const stateDirectory = mkdtempSync(`${tmpdir()}/weave-membership-`);
  onTestFinished(() => rmSync(stateDirectory, { recursive: true, force: true }));
  const words = [
    ...(token === "missing file" ? ["--join=/nonexistent/token"] : []),
    ...(hasTargets ? ["192.0.2.1"] : []),
  ];
  const config: RouterConfig = {
    ...readConfig({ arguments: words, environment: {}, file: "/dev/null" }),
    ...(token &&
      token !== "missing file" && { join: { recoveryKey: keys[token], secret: new Uint8Array(16), addresses: [] } }),
    ...(isNode && { kubernetes: "primary" }),
    open,
    stateDirectory,
  };
  try {
    const [way = "stored"] = Object.keys(membershipOf(config, storeOf(facts)));
    return way;
  } catch (error) {
    expect(error).toMatchObject({ code: "CONFIG_INVALID" });
    return (error as Error).message;
  }
}

const refused = (words: string): string => expect.stringContaining(words);
const otherMesh = refused("already belongs to a different mesh");
const fresh: Required<Launch> = {
  token: undefined,
  open: false,
  hasTargets: false,
  isNode: false,
  stored: undefined,
  replaced: undefined,
  hasRing: false,
  awaitsAdmission: false,
};

testVariants("a host without state or options founds a mesh", launch, fresh, "found", [
  ["token", "ours", "join"],
  ["token", "missing file", refused("does not exist")],
  ["open", true, "password"],
  ["hasTargets", true, refused("weave invite")],
  ["stored", "ours", "stored"],
  ["stored", "open", refused("in an open mesh")],
  ["isNode", true, "found"],
]);

testVariants(
  "a node waits for its token",
  launch,
  { ...fresh, isNode: true, token: "missing file" },
  refused("does not have a token yet"),
  [["stored", "ours", "stored"]],
);

const member = { ...fresh, token: "ours", stored: "ours", hasRing: true } as const;

testVariants("a member launches with its token", launch, member, "join", [
  ["token", "other", otherMesh],
  ["open", true, refused("a token cannot be combined with a password")],
  ["stored", undefined, "join"],
  ["replaced", "ours", "join"],
  ["isNode", true, "join"],
]);

const misled = { ...member, token: "other" } as const;

testVariants("a member refuses the token of another mesh", launch, misled, otherMesh, [
  ["replaced", "other", "stored"],
  ["hasRing", false, otherMesh],
  ["awaitsAdmission", true, otherMesh],
  ["isNode", true, refused("than the cluster's Secret")],
]);

testVariants(
  "a host without a ring refuses it once it was admitted",
  launch,
  { ...misled, hasRing: false },
  otherMesh,
  [
    ["awaitsAdmission", true, "join"],
    ["stored", "open", "join"],
    ["isNode", true, "join"],
  ],
);

testVariants(
  "a member of an open mesh launches with --open",
  launch,
  { ...fresh, open: true, stored: "open", hasRing: true },
  "password",
  [["stored", "ours", refused("a mesh that uses invitations")]],
);

interface PreparedLaunch {
  readonly file: "intact" | "damaged" | undefined;
  readonly hasAdminsKey: boolean;
  readonly stored: Mesh | undefined;
}

/** Returns what happens to the store, or the error's message. */
function launchPrepared({ file, hasAdminsKey, stored }: PreparedLaunch): string {
  const admin = prepareMesh(realCrypto, seededRandom(1), {
    admins: [{ name: "h1", address: "192.0.2.1" }],
    range: parseCidr("10.60.0.0/24") as Cidr,
    workers: { uses: 1, expires: 2_000_000_000, terms: noTerms },
    unixMs: 1_800_000_000_000,
  }).admins[0] as PreparedAdmin;
  const preparedAdmin = file === "damaged" ? { ...admin, genesis: admin.genesis.subarray(1) } : file && admin;
  const written: string[] = [];
  const write = (writes: readonly DurableWrite[]) => written.push(...writes.map(({ key }) => key));
  const store = { ...storeOf({ stored }), write } as unknown as SqliteStore;
  const self = hasAdminsKey ? deriveIdentity(realCrypto, admin.seed).key : keys.other;
  try {
    storePreparedMesh({ preparedAdmin } as RouterConfig, store, self);
  } catch (error) {
    expect(error).toMatchObject({ code: "CONFIG_INVALID" });
    expect(written).toEqual([]);
    return (error as Error).message;
  }
  if (written.length === 0) return "unchanged";
  expect(written).toContain(genesisKey);
  return "filled";
}

testVariants(
  "a prepared admin's file fills its empty store",
  launchPrepared,
  { file: "intact", hasAdminsKey: true, stored: undefined },
  "filled",
  [
    ["file", undefined, "unchanged"],
    ["file", "damaged", refused("file is corrupt")],
    ["hasAdminsKey", false, refused("does not match the admin key")],
    ["stored", "ours", "unchanged"],
  ],
);
