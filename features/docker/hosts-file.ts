/**
 * Corrects a container's own line in its /etc/hosts. Docker 28 and 29.0 write a plugin's address as `::ffff:10.32.0.1`. Then
 * `hostname -i` prints that, and musl finds no IPv4 address for the container's name.
 */
import { open, readdir, readlink } from "node:fs/promises";
import { formatIpv4 } from "../../base/address.ts";
import { ignoreError } from "../../base/ignored-errors.ts";
import { dockerPid } from "../../host/docker.ts";
import type { EndpointRow } from "../containers/endpoint-row.ts";

const mapped = "::ffff:";
/** The container can write the file. */
const bytesMax = 65_536;
/** These releases keep this file of their data folder open. Docker's API names the folder too, but does not answer while Docker starts. */
const networksFile = "/network/files/local-kv.db";

/** The folder `containers` of the dockerd with this process id. */
let found: { readonly pid: number; readonly folder: Promise<string | undefined> } | undefined;

/** Never fails. `restore`: Docker deletes the line only if it finds its own text. */
export async function changeHostsFile(
  how: "correct" | "restore",
  { addresses: [first], description }: EndpointRow,
): Promise<void> {
  const pid = dockerPid();
  if (pid === undefined || first === undefined) return;
  const address = formatIpv4(first.address);
  if (found?.pid !== pid) found = { pid, folder: containersFolder(pid) };
  const folder = await found.folder;
  if (folder === undefined) return;
  const [dockers, ours] = [`\n${mapped}${address}\t`, `\n${address}${" ".repeat(mapped.length)}\t`];
  const [from, to] = how === "correct" ? [dockers, ours] : [ours, dockers];
  // While Docker starts, it does not say which container has the address.
  for (const one of description ? [description.id] : await readdir(folder).catch(() => []))
    await overwrite(`${folder}/${one}/hosts`, from, to).catch(() => ignoreError("container-without-hosts-file"));
}

async function containersFolder(pid: number): Promise<string | undefined> {
  for (const descriptor of await readdir(`/proc/${pid}/fd`).catch(() => [])) {
    const path = await readlink(`/proc/${pid}/fd/${descriptor}`).catch(() => "");
    if (path.endsWith(networksFile)) return `/proc/${pid}/root${path.slice(0, -networksFile.length)}/containers`;
  }
  return undefined;
}

/** In place, because the file is mounted in the container. Both texts have the same length. */
async function overwrite(path: string, from: string, to: string): Promise<void> {
  await using file = await open(path, "r+");
  const { buffer, bytesRead } = await file.read(Buffer.alloc(bytesMax));
  const at = buffer.subarray(0, bytesRead).indexOf(from);
  if (at >= 0) await file.write(to, at);
}
