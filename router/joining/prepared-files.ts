/**
 * The work of `weave prepare`: checks the request, and writes the secrets of a new mesh into a directory. It needs no
 * privileges.
 */

import { mkdirSync, rmSync } from "node:fs";
import { invalidField } from "../../api/error.ts";
import { type PrepareRequest, preparedFiles } from "../../api/prepare-request.ts";
import { parseCidr } from "../../base/address.ts";
import { realCrypto, systemRandom } from "../../crypto/primitives.ts";
import { placeFile } from "../../host/files/place-file.ts";
import { isHostName } from "../../mesh/members/host-name.ts";
import { formatToken, parseToken, tokenAddressesMax } from "../../mesh/members/invitation.ts";
import { fitsRecord } from "../../mesh/members/terms.ts";
import { formatPreparedAdmin, type PreparedAdmin, prepareMesh } from "./prepared-mesh.ts";
import { planNetworks } from "./prepared-networks.ts";

/** The smallest range is a /24, which gives each of 8 admins a share of 32 addresses. */
const prefixLengthMax = 24;

/** Writes all files or none. @throws API_REQUEST_INVALID */
export function writePreparedFiles(request: PrepareRequest): void {
  const { directory, admins, uses, expires, ephemeralSeconds } = request;
  checkAdmins(admins);
  const range = parseCidr(request.range);
  if (range === undefined || range.prefixLength < 8 || range.prefixLength > prefixLengthMax)
    throw invalidField(
      "ipalloc-range",
      `--ipalloc-range ${request.range} is not valid. Use a range from /8 to /${prefixLengthMax}, such as 10.32.0.0/13`,
    );
  const networks = request.networks.length > 0 ? planNetworks(request.networks, range) : undefined;
  const workers = { uses, expires, terms: { networks, ephemeralSeconds } };
  if (!fitsRecord(workers.terms))
    throw invalidField(
      "network",
      "too many networks to fit in a host's record. Specify fewer networks, or use shorter names",
    );
  const mesh = prepareMesh(realCrypto, systemRandom, { admins, range, workers, unixMs: Date.now() });
  const token = formatToken(mesh.token);
  if (!parseToken(token)) throw invalidField("admins", "the admin addresses do not fit in a token. Use shorter names");

  const files = preparedFiles(directory);
  try {
    mkdirSync(directory, { mode: 0o700 });
  } catch (error) {
    const reason =
      (error as NodeJS.ErrnoException).code === "EEXIST"
        ? "it already exists and may contain the keys of a running mesh. Specify a new directory"
        : (error as Error).message;
    throw invalidField("directory", `cannot create ${directory}: ${reason}`);
  }
  try {
    placeFile(files.phrase, 0o600, `${mesh.phrase}\n`);
    placeFile(files.token, 0o600, `${token}\n`);
    for (const [at, { name }] of admins.entries())
      placeFile(files.adminOf(name), 0o600, `${formatPreparedAdmin(mesh.admins[at] as PreparedAdmin)}\n`);
  } catch (error) {
    rmSync(directory, { recursive: true, force: true });
    throw invalidField("directory", `cannot write to ${directory}: ${(error as Error).message}`);
  }
}

function checkAdmins(admins: PrepareRequest["admins"]): void {
  if (admins.length > tokenAddressesMax)
    throw invalidField("admins", `too many admins (${admins.length}); a token can hold at most ${tokenAddressesMax}`);
  for (const [at, { name, address }] of admins.entries()) {
    if (!isHostName(name))
      throw invalidField(
        "admins",
        `${JSON.stringify(name)} is not a valid name. Use 1 to 63 letters, digits, hyphens, underscores or dots, starting and ending with a letter or digit`,
      );
    const earlier = admins.slice(0, at);
    if (earlier.some((admin) => admin.address === address))
      throw invalidField("admins", `two admins have the address ${address}. Give each admin its own address`);
    if (earlier.some((admin) => admin.name.toLowerCase() === name.toLowerCase()))
      throw invalidField(
        "admins",
        `two admins would both be named ${name}. Use NAME=ADDRESS to give them different names`,
      );
  }
}
