/** The members of a large mesh: its first host is the admin, and all others join with one token. */
import { usesMax } from "../../api/defaults.ts";
import { assert } from "../../base/assert.ts";
import { seededRandom } from "../../base/random.ts";
import { deriveIdentity } from "../../crypto/identity.ts";
import { standInCrypto } from "../../crypto/testing/stand-in.ts";
import { tokenSecretBytes } from "../../mesh/members/invitation.ts";
import type { MembersRequest } from "../../mesh/members/members-types.ts";
import type { Host } from "../simulation/host.ts";
import type { LightDatapath } from "./light-datapath.ts";

const daySeconds = 86_400;

/** Launches the admin, and gives the other hosts its token. */
export function found(hosts: readonly Host[]): void {
  const random = seededRandom(1);
  const recoveryKey = deriveIdentity(standInCrypto, random.bytes(32));
  const join = { recoveryKey: recoveryKey.key, secret: random.bytes(tokenSecretBytes), addresses: [] };
  for (const host of hosts) {
    host.launch = {
      ...host.launch,
      ...(host.index === 0 ? { membership: { found: recoveryKey }, targets: [] } : { membership: { join } }),
    };
  }
  const [admin] = hosts;
  assert(admin, "a mesh has a host");
  admin.start();
  command(admin, { kind: "invite", secret: join.secret, uses: usesMax, seconds: daySeconds });
}

/** Admits a host that has not presented the token. */
export function admit(admin: Host, { identity, name }: Host): void {
  command(admin, { kind: "admit", peer: identity.key, name, isNewKey: true });
}

/** Also cancels the token, so no host can join afterwards. */
export function eject(admin: Host, { identity, name }: Host): void {
  command(admin, { kind: "eject", peer: identity.key, name, releaseSeconds: daySeconds });
}

/** The host knows of the ejection, has no connection to the ejected host, and removed it from its datapath process. */
export function refuses({ members, router, twin }: Host, { identity }: Host): boolean {
  return (
    members.some(({ peer, state }) => peer === identity.key && state === "removed") &&
    !(twin as LightDatapath).hasPeer(identity.key) &&
    !router?.status().mesh.connections.some(({ peer, state }) => peer === identity.key && state === "established")
  );
}

function command(admin: Host, request: MembersRequest): void {
  admin.request(request, (reply) => assert(reply.ok, `the admin can ${request.kind}`));
}
