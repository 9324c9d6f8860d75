/**
 * The gossip channel that compares our membership records with a neighbour's (gossip/record-digest.ts). Each message
 * begins with 8 bytes of the public recovery key, and hosts with different keys exchange nothing.
 */
import { bytesEqual, concatBytes } from "../../base/bytes.ts";
import { keyBytes } from "../../base/host-id.ts";
import type { ChannelState } from "../../gossip/gossip-types.ts";
import type { MemberRecords } from "./member-records.ts";

const none = new Uint8Array(0);
const prefixBytes = 8;

/**
 * Creates the channel. `meshNow` returns the current records. `otherKeySeen` is called when a neighbour has a different
 * recovery key.
 */
export function membersChannel(meshNow: () => MemberRecords | undefined, otherKeySeen: () => void): ChannelState {
  // The digest is cached, because gossip expects the same array object as long as the state is unchanged.
  let cached: { readonly sums: Uint8Array; readonly digest: Uint8Array } | undefined;
  return {
    digest() {
      const mesh = meshNow();
      if (!mesh) return none;
      const sums = mesh.records.channelState.digest();
      if (cached?.sums !== sums) cached = { sums, digest: concatBytes(prefixOf(mesh), sums) };
      return cached.digest;
    },
    diff(remote) {
      const mesh = meshNow();
      if (!mesh) return [];
      const message = withoutPrefix(mesh, remote);
      if (!message) otherKeySeen();
      return message ? mesh.records.channelState.diff(message) : [];
    },
    screen(payload, now) {
      const records = meshNow()?.records.channelState.screen?.(payload, now) ?? [];
      // While the recovery key is being replaced, honest hosts relay records that are signed for the other key.
      return records.map((record) => (record.verdict === "forged" ? { ...record, verdict: "mismatched" } : record));
    },
    refine(remote) {
      const mesh = meshNow();
      if (!mesh) return undefined;
      const message = withoutPrefix(mesh, remote);
      const query = message && mesh.records.channelState.refine?.(message);
      return query && concatBytes(prefixOf(mesh), query);
    },
  };
}

function prefixOf({ recoveryKey }: MemberRecords): Uint8Array {
  return keyBytes(recoveryKey).subarray(0, prefixBytes);
}

function withoutPrefix(mesh: MemberRecords, message: Uint8Array): Uint8Array | undefined {
  return bytesEqual(message.subarray(0, prefixBytes), prefixOf(mesh)) ? message.subarray(prefixBytes) : undefined;
}
