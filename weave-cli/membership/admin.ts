/** `weave admin ...`. */

import { existsSync } from "node:fs";
import * as v from "valibot";
import { WeaveClient } from "../../api/client.ts";
import { apiError, invalidField } from "../../api/error.ts";
import { findHost } from "../../api/host-lookup.ts";
import { type MembersView, publicKey } from "../../api/members.ts";
import { recoveryPhraseFile } from "../../api/paths.ts";
import { printEnforced } from "../enforcement.ts";
import { note, type OutputOptions, print } from "../output.ts";
import { allOrNothing } from "../remove-each.ts";
import { readSettings, storedValue, storeSettings, withChanges } from "../service/stored-settings.ts";
import { warnIfAdminNode } from "./cluster.ts";
import {
  membersText,
  type PhraseOptions,
  readPhrase,
  reviewAdvice,
  reviewAdviceAfterRotation,
  showRecoveryPhrase,
  warnOfLosses,
} from "./members.ts";

export async function list(options: OutputOptions): Promise<void> {
  const { invitations: _, members, ...mesh } = await new WeaveClient().call("GET /v1/members");
  print(options, { ...mesh, members: members.filter(({ state }) => state === "admin") }, membersText);
}

export async function add(host: string | undefined, options: PhraseOptions): Promise<void> {
  const client = new WeaveClient();
  if (host !== undefined) await assertIsThisHost(client, host);
  print(options, await becomeAdmin(client, [], options), () => "this host is an admin");
  await warnIfAdminNode(client);
}

/** @throws PEER_UNKNOWN, PEER_AMBIGUOUS, API_REQUEST_INVALID */
async function assertIsThisHost(client: WeaveClient, host: string): Promise<void> {
  const [{ router }, { members }] = await Promise.all([client.call("GET /v1/status"), client.call("GET /v1/members")]);
  // A host that is still waiting to join is not among the members.
  if (host === router.name) return;
  const member = findHost(host, members, ({ state }) => state !== "removed");
  if (member === undefined)
    throw apiError("PEER_UNKNOWN", `unknown host ${host}; run weave host ls to list the members`, { peer: host });
  if (member.id !== router.id)
    throw invalidField("host", `a host can only make itself an admin; run weave admin add on ${host}`);
}

/**
 * Dismisses all `hosts` in one request, which also makes this host an admin. Separate requests would leave a stolen
 * admin time to react between them.
 */
export async function remove(hosts: readonly string[], options: PhraseOptions): Promise<void> {
  const client = new WeaveClient();
  const wasAdmin = (await client.call("GET /v1/members")).admin;
  const result = await allOrNothing(hosts, () => becomeAdmin(client, hosts, options));
  const outcome = `demoted ${hosts.join(" ")}; this host is ${wasAdmin ? "an admin" : "now an admin"}`;
  const render = (members: MembersView) => `${outcome}\n\n${membersText(members)}\n\n${reviewAdvice}\n`;
  await printEnforced(client, options, { kinds: ["members"], except: hosts }, result, render);
  await warnIfAdminNode(client);
}

/** Makes this host an admin, and dismisses the admins in `dismiss`. Returns the router's answer and the members. */
async function becomeAdmin(client: WeaveClient, dismiss: readonly string[], options: PhraseOptions) {
  const hasPhrase = (await client.call("GET /v1/members")).admission === "invitation";
  const answer = await client.call("POST /v1/members/recover", {
    ...(hasPhrase && { phrase: await readPhrase(options) }),
    dismiss,
  });
  warnOfLosses(answer);
  return { ...answer, ...(await client.call("GET /v1/members")) };
}

export async function rotate(options: OutputOptions): Promise<void> {
  const client = new WeaveClient();
  const key = await client.call("POST /v1/members/recovery-key");
  warnOfLosses(key);
  forgetPassword();
  const status = await client.call("GET /v1/status");
  const file = recoveryPhraseFile(status.router.stateDirectory);
  // The file is missing in the pod of a cluster's controller, which has the router's socket but not its files.
  if (existsSync(file)) showRecoveryPhrase(status);
  else note(`weave: the recovery phrase is in ${file} on ${status.router.name}`);
  print(
    options,
    { changed: true, ...key },
    ({ fingerprint }) =>
      `this host is now the only admin. On every other host, run:\n\n  weave admin trust ${fingerprint}\n\nUntil you do, each host still trusts the old phrase and the old admins. Run weave status to see these hosts, under Restrictions.\n\n${reviewAdviceAfterRotation}`,
  );
  await warnIfAdminNode(client);
}

export async function trust(fingerprint: string, options: OutputOptions): Promise<void> {
  if (!v.safeParse(publicKey, fingerprint).success)
    throw invalidField(
      "fingerprint",
      `${fingerprint} is not a valid fingerprint. Use all 64 hexadecimal digits that weave admin rotate printed`,
    );
  const client = new WeaveClient();
  note("weave: waiting up to 30 s for the new recovery key's records");
  const answer = await client.call("PUT /v1/members/recovery-key", { fingerprint });
  forgetPassword();
  print(options, answer, () => "this host now uses the new recovery key");
  await warnIfAdminNode(client);
}

/**
 * Removes the password file from weave.conf. The recovery phrase has replaced the password, so the next launch must not
 * need that file.
 * @throws SETUP_NOT_POSSIBLE
 */
function forgetPassword(): void {
  if (storedValue("password-file")) storeSettings(withChanges(readSettings(), new Map([["password-file", undefined]])));
}
