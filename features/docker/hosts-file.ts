/**
 * Corrects a container's own lines in its /etc/hosts. Docker 28 and 29.0 write a plugin's address as `::ffff:10.32.0.1`.
 * Then `hostname -i` prints that, and musl finds no IPv4 address for the container's name. Since release 28, the lines
 * of several networks are also in a random order.
 */
import { open, readdir } from "node:fs/promises";
import { formatIpv4 } from "../../base/address.ts";
import { fallBackTo, ignoreError } from "../../base/ignored-errors.ts";
import { addressesOn, type EndpointRow } from "../containers/endpoint-row.ts";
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
 * @param ordered the container's interfaces, in the order that their lines should have
 */
export async function changeHostsFile(
  files: DaemonFiles,
  how: "correct" | "restore",
  { addresses: [first], description }: EndpointRow,
  ordered: readonly EndpointRow[] = [],
): Promise<void> {
  const directory = files.hostsDirectory();
  if (directory === undefined || first === undefined) return;
  const address = formatIpv4(first.address);
  const dockers = `\n${mapped}${address}\t`;
  const ours = `\n${address}${" ".repeat(mapped.length)}\t`;
  const from = how === "correct" ? dockers : ours;
  const to = how === "correct" ? ours : dockers;
  const change = (text: string) => sortLines(text.replace(from, to), ordered.flatMap(addressesOn));
  // While dockerd starts, it does not say which container has the address, so try the files of all containers.
  for (const id of description
    ? [description.id]
    : await readdir(directory).catch(fallBackTo([], "docker-folder-is-unreadable")))
    await overwrite(`${directory}/${id}/hosts`, change).catch(() => ignoreError("container-without-hosts-file"));
}

/** Sorts the lines of these addresses among themselves. All other lines stay where they are. */
function sortLines(text: string, addresses: readonly string[]): string {
  const rankOf = (line: string) => addresses.indexOf(line.split("\t", 1)[0]?.replace(mapped, "").trim() ?? "");
  const lines = text.split("\n");
  const own = lines.filter((line) => rankOf(line) >= 0).sort((a, b) => rankOf(a) - rankOf(b));
  let next = 0;
  return lines.map((line) => (rankOf(line) >= 0 ? own[next++] : line)).join("\n");
}

/**
 * Applies a change that keeps the file's length. It writes in place, because the file is bind-mounted in the container.
 */
async function overwrite(path: string, change: (text: string) => string): Promise<void> {
  await using file = await open(path, "r+");
  const { buffer, bytesRead } = await file.read(Buffer.alloc(Math.min((await file.stat()).size, bytesMax)));
  // Latin-1 keeps every byte as it is.
  const before = buffer.toString("latin1", 0, bytesRead);
  const after = change(before);
  if (after !== before) await file.write(after, 0, "latin1");
}
