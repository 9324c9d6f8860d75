/** What h1, the admin of a `meshLab`, does for the other hosts. */
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { recoveryPhraseFile } from "../../../api/paths.ts";
import { labDirectory } from "../../../weave-cli/lab/state.ts";
import type { MeshLab } from "./mesh-lab.ts";

/** Makes the host a second admin, with the recovery phrase that h1 stored. */
export async function makeAdmin(lab: MeshLab, host: string): Promise<void> {
  const phrase = await readFile(recoveryPhraseFile(join(labDirectory(lab.name), "h1/state")), "utf8");
  await lab.client(host).call("POST /v1/members/recover", { phrase: phrase.trim(), dismiss: [] });
}

/** Lets the host be the gateway to a network. */
export async function approveRoute(lab: MeshLab, host: string, network: string): Promise<void> {
  await lab.client("h1").call("PUT /v1/routes/approvals", { network, host });
}

/** Lets the host publish a wildcard, or a name for an address outside the mesh. Returns when the host knows that. */
export async function approveName(lab: MeshLab, host: string, name: string): Promise<void> {
  await lab.client("h1").call("PUT /v1/names/approvals", { name, host });
  await lab.settled("h1", host);
}
