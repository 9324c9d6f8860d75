/** The controller's Secret: a token with which the cluster joins a mesh, or the recovery phrase of the mesh that it founds. */
import { readFileSync } from "node:fs";
import type { PeerKey } from "../../base/host-id.ts";
import { realCrypto } from "../../crypto/primitives.ts";
import { formatToken, invitationKeys, parseToken, shortId, tokenPrefix } from "../../mesh/members/invitation.ts";
import { recoveryKeyOf } from "../../mesh/members/recovery-phrase.ts";
import { kubeError } from "../error.ts";

export interface Secret {
  readonly text: string;
  readonly recoveryKey: PeerKey;
  /** The id of the token's invitation. Undefined if `text` is the recovery phrase. */
  readonly invitation: string | undefined;
  /** The routers' value of `--join`: a token without its secret. It identifies the mesh, but cannot admit a host. */
  readonly forRouters: string;
}

export const newTokenAdvice =
  "run `weave invite --cluster NAME` on an admin host and pass the token to the cluster, either as the join value in `helm upgrade` or with `weave cluster k3s --token TOKEN`";

export const lostSecretAdvice = `Restore the Secret from a backup, or replace it as follows. If the cluster joined an existing mesh, ${newTokenAdvice}. If the cluster bootstrapped the mesh, run \`weave admin rotate\` in the controller's pod, run the command that it prints on all other hosts, and move the new recovery phrase from its file into the Secret`;

/** @throws KUBE_CONFIG_INVALID */
export function readSecret(file: string): Secret {
  let text: string;
  try {
    text = readFileSync(file, "utf8").trim();
  } catch (error) {
    throw invalid(
      `cannot read the Secret (${(error as Error).message}). For a new mesh, create it: kubectl -n weave create secret generic weave-admin --from-literal=secret="$(head -c 32 /dev/urandom | base64)". Was the Secret deleted? ${lostSecretAdvice}`,
    );
  }
  return isMeantAsToken(text) ? tokenIn(text) : phraseIn(text);
}

/**
 * Whether the text contains a token, even one pasted with quotes or `join=`. Such a text must not be taken for a
 * recovery phrase, which would found a new mesh.
 */
export function isMeantAsToken(text: string): boolean {
  return text.includes(tokenPrefix);
}

/** @throws KUBE_CONFIG_INVALID */
export function tokenIn(text: string): Secret {
  const token = parseToken(text);
  if (!token?.range || token.secret.length === 0)
    throw invalid(`the token is damaged or is not for a cluster: ${newTokenAdvice}`);
  return {
    text,
    recoveryKey: token.recoveryKey,
    invitation: shortId(invitationKeys(realCrypto, token.secret).key),
    forRouters: formatToken({ ...token, secret: new Uint8Array(0) }),
  };
}

function phraseIn(text: string): Secret {
  const recoveryKey = recoveryKeyOf(realCrypto, text)?.key;
  if (recoveryKey === undefined)
    throw invalid(
      "the Secret is not a token, a recovery phrase, or at least 32 random characters. Create one with: head -c 32 /dev/urandom | base64",
    );
  const forRouters = formatToken({ recoveryKey, secret: new Uint8Array(0), addresses: [] });
  return { text, recoveryKey, invitation: undefined, forRouters };
}

function invalid(message: string): Error {
  return kubeError("KUBE_CONFIG_INVALID", message);
}
