/**
 * The credentials that a host presents in each handshake: the records that make it a member, or its invitation. So two
 * hosts recognize each other even if one of them was away while admins and members changed.
 */
import { decodeSafely, plain } from "../../base/bytes.ts";
import { members as wire } from "../../base/generated/members.js";
import { keyBytes, type PeerKey, peerKeyOf } from "../../base/host-id.ts";
import { isPrintable } from "../../base/printable.ts";
import type { JoinTime } from "./join-time.ts";
import type { Notice } from "./notice.ts";
import { statedNameBytesMax } from "./statement.ts";

export interface ShownInvitation {
  readonly invitation: PeerKey;
  /** The invitation key's signature over the host's public key. It proves that the host has the token. */
  readonly signature: Uint8Array;
}

export interface Credentials {
  /** Signed records, as gossip sends them. */
  readonly records: Uint8Array;
  readonly invitation: ShownInvitation | undefined;
  /** The request to return. Only an ephemeral host that comes back after leaving presents it. */
  readonly notice?: Notice | undefined;
  readonly time?: JoinTime | undefined;
  /** In a refusal: what the refused host must sign if its clock is wrong (join-time.ts). */
  readonly challenge?: Uint8Array | undefined;
}

/**
 * A member's request to an admin: to admit a host, to eject a node of the invitation's cluster, or to act on an
 * ephemeral host's notice that it leaves or returns.
 */
export interface AdmissionRequest extends ShownInvitation {
  readonly peer: PeerKey;
  readonly name: string;
  readonly ejects?: boolean;
  readonly notice?: Notice | undefined;
  readonly time?: JoinTime | undefined;
}

export function encodeCredentials({ records, invitation, notice, time, challenge }: Credentials): Uint8Array {
  const shown = invitation && { invitation: keyBytes(invitation.invitation), signature: invitation.signature };
  return plain(
    wire.Credentials.encode({
      records,
      ...shown,
      ...(notice && { notice }),
      ...(time && { time }),
      ...(challenge && { challenge }),
    }).finish(),
  );
}

/** Decodes credentials. Invalid bytes yield empty credentials. */
export function decodeCredentials(bytes: Uint8Array): Credentials {
  const decoded = decodeSafely(bytes, (input) => wire.Credentials.decode(input));
  if (!decoded.ok) return { records: new Uint8Array(0), invitation: undefined };
  const { records, invitation, signature, notice, time, challenge } = decoded.value;
  return {
    records: plain(records),
    invitation: shownIn(invitation, signature),
    ...noticeIn(notice),
    ...timeIn(time),
    ...(challenge.length === 32 && { challenge: plain(challenge) }),
  };
}

export function encodeAdmissionRequest(request: AdmissionRequest): Uint8Array {
  const { peer, name, invitation, signature, ejects, notice, time } = request;
  const fields = { key: keyBytes(peer), name, invitation: keyBytes(invitation), signature, ...(ejects && { ejects }) };
  return plain(wire.AdmissionRequest.encode({ ...fields, ...(notice && { notice }), ...(time && { time }) }).finish());
}

/** Returns undefined if the bytes are not a valid request. */
export function decodeAdmissionRequest(bytes: Uint8Array): AdmissionRequest | undefined {
  const decoded = decodeSafely(bytes, (input) => wire.AdmissionRequest.decode(input));
  if (!decoded.ok) return undefined;
  const { key, name, invitation, signature, ejects, notice, time } = decoded.value;
  const shown = shownIn(invitation, signature);
  if (shown === undefined || key.length !== 32 || !isPrintable(name, statedNameBytesMax)) return undefined;
  return { peer: peerKeyOf(key), name, ...shown, ...(ejects && { ejects }), ...noticeIn(notice), ...timeIn(time) };
}

function noticeIn(decoded: wire.Notice.$Properties | null | undefined): { readonly notice?: Notice } {
  if (!decoded?.sequence || decoded.signature?.length !== 64) return {};
  const { sequence, leaves, signature } = decoded;
  return { notice: { sequence, leaves: leaves === true, signature: plain(signature) } };
}

function timeIn(decoded: wire.JoinTime.$Properties | null | undefined): { readonly time?: JoinTime } {
  if (decoded?.signature?.length !== 64) return {};
  const challenge = decoded.challenge?.length === 32 ? plain(decoded.challenge) : new Uint8Array(0);
  return { time: { seconds: decoded.seconds ?? 0, challenge, signature: plain(decoded.signature) } };
}

function shownIn(invitation: Uint8Array, signature: Uint8Array): ShownInvitation | undefined {
  if (invitation.length !== 32 || signature.length !== 64) return undefined;
  return { invitation: peerKeyOf(invitation), signature: plain(signature) };
}
