/** The commands that h1, the admin of a `meshLab`, runs for the other hosts. */
import { join } from "node:path";
import { recoveryPhraseFile } from "../../../api/paths.ts";
import { labFolder } from "../../../weave-cli/lab/state.ts";
import { type MeshLab, until } from "./mesh-lab.ts";

/** Makes the host a second admin, with the recovery phrase that h1 stored. */
export async function makeAdmin(lab: MeshLab, host: string): Promise<void> {
  await lab.ok(host, "weave", "recover", `--phrase-file=${recoveryPhraseFile(join(labFolder(lab.name), "h1/state"))}`);
}

/** Lets the host be the gateway to a network. */
export async function approveRoute(lab: MeshLab, host: string, network: string): Promise<void> {
  await lab.ok("h1", "weave", "route", "approve", network, host);
}

/** Lets the host publish a wildcard, or a name for an address outside the mesh. Returns when the host knows that. */
export async function approveName(lab: MeshLab, host: string, name: string): Promise<void> {
  const approvals = async () => (await lab.client(host).call("GET /v1/names")).approvals.length;
  const before = await approvals();
  await lab.ok("h1", "weave", "dns", "approve", name, host);
  await until(async () => (await approvals()) > before, { what: `${host} to learn that ${name} is approved` });
}
