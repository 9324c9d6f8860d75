/** The controller's keys, all derived from one Secret, and the ConfigMap from which routers learn which admin to trust. */
import { utf8Encode } from "../../base/bytes.ts";
import { type Identity, identityOf } from "../../crypto/identity.ts";
import { realCrypto } from "../../crypto/primitives.ts";
import { formatToken } from "../../mesh/members/invitation.ts";
import type { ApiServer } from "../api-server.ts";
import { kubeError } from "../error.ts";
import type { ConfigMap } from "../objects.ts";

export interface Keys {
  readonly recovery: Identity;
  readonly admin: Identity;
}

/** The public keys are not secret, so an attacker can try guesses offline. */
const secretLengthMin = 32;

/** @throws KUBE_CONFIG_INVALID */
export function keysOf(text: string): Keys {
  const secret = text.trim();
  if (secret.length < secretLengthMin)
    throw kubeError(
      "KUBE_CONFIG_INVALID",
      `the admin secret has fewer than ${secretLengthMin} characters. Create one with: head -c 32 /dev/urandom | base64`,
    );
  const derived = (purpose: string) =>
    identityOf(realCrypto, realCrypto.sha256(utf8Encode(`weave cluster ${purpose} key\0${secret}`)));
  return { recovery: derived("recovery"), admin: derived("admin") };
}

/**
 * Writes the routers' value of `--join`. This token only names the mesh: it has no secret, so it admits no host.
 * @throws KUBE_CONFIG_INVALID when the cluster's mesh has other keys; the errors of `ApiServer`
 */
export async function publishMesh(server: ApiServer, namespace: string, { recovery }: Keys): Promise<void> {
  const path = `/api/v1/namespaces/${namespace}/configmaps/weave-mesh`;
  const join = formatToken({ recoveryKey: recovery.key, secret: new Uint8Array(0), addresses: [] });
  const published = (await server.call<ConfigMap>("GET", path)).data?.["join"];
  if (published === undefined) await server.call("PATCH", path, { data: { join } });
  else if (published !== join)
    throw kubeError(
      "KUBE_CONFIG_INVALID",
      "this cluster's mesh was founded with another admin secret. Restore the Secret, or remove weave and install it again",
    );
}
