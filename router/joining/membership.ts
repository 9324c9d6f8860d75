/** How this launch gets the host into a mesh: by its stored state, an invitation, a password, or by a new mesh. */
import { apiError } from "../../api/error.ts";
import type { PeerKey } from "../../base/host-id.ts";
import type { DurableState } from "../../base/machine.ts";
import type { SqliteStore } from "../../base/store.ts";
import { deriveIdentity, type Identity } from "../../crypto/identity.ts";
import { realCrypto, stretchPassword, systemRandom } from "../../crypto/primitives.ts";
import { genesisKey } from "../../ipam-crdt/replica.ts";
import { storedRecoveryKey, wasReplaced } from "../../mesh/members/member-records.ts";
import { awaitsAdmission, hasPasswordKey } from "../../mesh/members/members.ts";
import { openKeyOf, passwordKeyOf } from "../../mesh/members/password.ts";
import { newRecoveryPhrase } from "../../mesh/members/recovery-phrase.ts";
import type { RouterConfig } from "../config/config.ts";
import type { RouterOptions } from "../core/core-types.ts";
import { firstStoreOf } from "./prepared-mesh.ts";
import { storeRecoveryPhrase } from "./recovery-phrase-file.ts";

/**
 * Returns how this host founds or joins a mesh.
 * @throws CONFIG_INVALID if the options give no way to found or join a mesh, or name another mesh than the stored one
 */
export function membershipOf(config: RouterConfig, store: DurableState): RouterOptions["membership"] {
  const { join, joinSetting, targets, stateDirectory } = config;
  const password = passwordKeyIn(config);
  if (password && join)
    throw invalid("a token cannot be combined with a password or --open. Remove either --join or the other option");
  const stored = storedRecoveryKey(store);
  const wanted = password?.key ?? join?.recoveryKey;
  if (wanted !== undefined) {
    // The token or password with which the host joined may stay in its options after the recovery key was replaced.
    if (wasReplaced(store, wanted) && wanted !== stored) return {};
    const isOther = stored !== undefined && stored !== wanted;
    if (isOther && config.kubernetes && store.get(genesisKey) !== undefined)
      throw invalid(
        "this node belongs to a different mesh than the cluster's Secret. If the Secret was replaced by mistake, restore it. Otherwise, delete /var/lib/weave on this node so that it joins with a new key, and then restart its pods",
      );
    if (isOther && !config.kubernetes && hasJoined(store)) throw otherMesh(stored, store, !join);
    return password ? { password, unixMs: Date.now() } : { join };
  }
  if (stored !== undefined) {
    if (hasPasswordKey(store)) throw otherMesh(stored, store, true);
    return {};
  }
  if (joinSetting && config.kubernetes)
    throw invalid("the cluster does not have a token yet; check the weave-controller log");
  if (joinSetting)
    throw invalid(
      `${joinSetting.source}: the token file ${joinSetting.value} does not exist or is empty. Create a token with \`weave invite\` and save it in this file`,
    );
  if (targets.length > 0)
    throw invalid(
      `to join the mesh of ${targets[0]}, run \`weave invite\` there and \`weave join TOKEN\` here. If that mesh has a password, use --password-file; if it has no encryption, use --open`,
    );
  const { phrase, recoveryKey: found } = newRecoveryPhrase(realCrypto, systemRandom);
  storeRecoveryPhrase(stateDirectory, phrase);
  return { found, unixMs: Date.now() };
}

/**
 * Fills the empty store of an admin with the records from `weave prepare`. Does nothing for other hosts, and at later
 * launches.
 * @throws CONFIG_INVALID if the file is damaged, or this host has another key
 */
export function storePreparedMesh({ preparedAdmin }: RouterConfig, store: SqliteStore, self: PeerKey): void {
  if (!preparedAdmin) return;
  if (deriveIdentity(realCrypto, preparedAdmin.seed).key !== self)
    throw invalid(
      "this host's key does not match the admin key in the file. Run `weave reset` first to remove this host's state",
    );
  if (storedRecoveryKey(store) !== undefined) return;
  const writes = firstStoreOf(realCrypto, preparedAdmin);
  if (!writes)
    throw invalid(
      "the admin file is corrupt. Run `weave reset`, and then copy the file that `weave prepare` created to this host again",
    );
  store.write(writes);
}

function passwordKeyIn({ open, password }: RouterConfig): Identity | undefined {
  if (open) return openKeyOf(realCrypto);
  return password === undefined ? undefined : passwordKeyOf(realCrypto, stretchPassword(password));
}

/**
 * Whether the host has become part of a mesh. Until then, a wrong token or password can be corrected without a reset.
 */
function hasJoined(store: DurableState): boolean {
  return store.get(genesisKey) !== undefined || !(awaitsAdmission(store) || hasPasswordKey(store));
}

/**
 * Returns the error for options that name another mesh than the stored one. `isRelaunch` means that no token was given,
 * so the user probably wants the stored mesh.
 */
function otherMesh(stored: PeerKey, store: DurableState, isRelaunch: boolean): Error {
  if (!isRelaunch)
    return invalid("this host already belongs to a different mesh. Run `weave reset` to leave that mesh first");
  const leave = "or leave the mesh with `weave reset --force`";
  if (stored === openKeyOf(realCrypto).key)
    return invalid(`this host is in an open mesh. Launch it with --open, ${leave}`);
  return invalid(
    hasPasswordKey(store)
      ? `this host is in a password-protected mesh. Launch it with --password-file and the same password as before, ${leave}`
      : `this host is in a mesh that uses invitations. Launch it without --open and without a password, ${leave}`,
  );
}

function invalid(message: string): Error {
  return apiError("CONFIG_INVALID", message);
}
