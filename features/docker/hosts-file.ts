/**
 * Corrects a container's own line in its /etc/hosts. Docker 28 and 29.0 write a plugin's address as `::ffff:10.32.0.1`.
 * Then `hostname -i` prints that, and musl finds no IPv4 address for the container's name.
 */
import { open, readdir } from "node:fs/promises";
import { formatIpv4 } from "../../base/address.ts";
import { fallBackTo, ignoreError } from "../../base/ignored-errors.ts";
import type { EndpointRow } from "../containers/endpoint-row.ts";
import type { DaemonFiles } from "./daemon-files.ts";

const mapped = "::ffff:";
/**
 * The most bytes that are read, because the container can enlarge the file. Docker's own text reaches this size only
 * with tens of thousands of `--add-host`.
 */
const bytesMax = 4 * 1024 * 1024;

/**
 * Corrects the container's line in its /etc/hosts, or restores Docker's form. Restoring is needed because Docker
 * deletes the line only if it finds its own text. Never rejects.
 */
export async function changeHostsFile(
  files: DaemonFiles,
  how: "correct" | "restore",
  { addresses: [first], description }: EndpointRow,
): Promise<void> {
  const folder = files.hostsFolder();
  if (folder === undefined || first === undefined) return;
  const address = formatIpv4(first.address);
  const dockers = `\n${mapped}${address}\t`;
  const ours = `\n${address}${" ".repeat(mapped.length)}\t`;
  const from = how === "correct" ? dockers : ours;
  const to = how === "correct" ? ours : dockers;
  // While dockerd starts, it does not say which container has the address, so try the files of all containers.
  for (const id of description
    ? [description.id]
    : await readdir(folder).catch(fallBackTo([], "docker-folder-is-unreadable")))
    await overwrite(`${folder}/${id}/hosts`, from, to).catch(() => ignoreError("container-without-hosts-file"));
}

/**
 * Replaces a text by another of the same length. It writes in place, because the file is bind-mounted in the container.
 */
async function overwrite(path: string, from: string, to: string): Promise<void> {
  await using file = await open(path, "r+");
  const { buffer, bytesRead } = await file.read(Buffer.alloc(Math.min((await file.stat()).size, bytesMax)));
  const at = buffer.subarray(0, bytesRead).indexOf(from);
  if (at >= 0) await file.write(to, at);
}
