/** A large mesh with members: its first host is the admin, and all others join with one token. */
import { usesMax } from "../../api/members.ts";
import { assert } from "../../base/assert.ts";
import { seededRandom } from "../../base/random.ts";
import { identityOf } from "../../crypto/identity.ts";
import { standInCrypto } from "../../crypto/stand-in.ts";
import { tokenSecretBytes } from "../../mesh/members/invitation.ts";
import type { MembersRequest } from "../../mesh/members/members-types.ts";
import type { Host } from "../simulation/host.ts";
import type { LargeMesh } from "./large-mesh.ts";
import type { LightDatapath } from "./light-datapath.ts";

const daySeconds = 86_400;

/** Launches the admin. Call it before any other host starts. */
export function foundClosedMesh(mesh: LargeMesh): void {
  const random = seededRandom(1);
  const found = identityOf(standInCrypto, random.bytes(32));
  const join = { recoveryKey: found.key, secret: random.bytes(tokenSecretBytes), addresses: [] };
  for (const host of mesh.hosts) {
    host.launch = {
      ...host.launch,
      ...(host.index === 0 ? { membership: { found }, targets: [] } : { membership: { join } }),
    };
    host.twin.peers = new Map();
  }
  mesh.host(0).start();
  command(mesh, { kind: "invite", secret: join.secret, uses: usesMax, seconds: daySeconds });
}

/** Also cancels the token, so no host can join afterwards. */
export function eject(mesh: LargeMesh, { identity, name }: Host<LightDatapath>): void {
  command(mesh, { kind: "eject", peer: identity.key, name, releaseSeconds: daySeconds });
}

/** The host knows of the ejection, has no connection to the ejected host, and removed it from its datapath process. */
export function refuses({ members, router, twin }: Host<LightDatapath>, { identity }: Host<LightDatapath>): boolean {
  return (
    members.some(({ peer, state }) => peer === identity.key && state === "ejected") &&
    ![...(twin.peers?.values() ?? [])].includes(identity.id) &&
    !router?.status().mesh.connections.some(({ peer, state }) => peer === identity.key && state === "established")
  );
}

function command(mesh: LargeMesh, request: MembersRequest): void {
  mesh.host(0).request(request, (reply) => assert(reply.ok, `the admin can ${request.kind}`));
}
