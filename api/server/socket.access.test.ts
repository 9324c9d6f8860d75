/** Which users the kernel lets connect to the API's socket. Needs root. */
import { spawnSync } from "node:child_process";
import { chmodSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { expect, onTestFinished, test } from "vitest";
import { testVariants } from "../../base/testing/variants.ts";
import { createApiServer, listenOn } from "./http.ts";

function newDirectory(): string {
  const directory = mkdtempSync(`${tmpdir()}/weave-socket-`);
  onTestFinished(() => rmSync(directory, { recursive: true }));
  chmodSync(directory, 0o755);
  return directory;
}

async function serve(directory: string): Promise<void> {
  const server = createApiServer({}, () => {});
  onTestFinished(() => void server.close());
  await listenOn(server, `${directory}/api.sock`, `${directory}/group`);
}

/** `groups`: the content of the group file; undefined: there is none. */
async function mayConnect({ groups, uid, gid }: { groups: string | undefined; uid: number; gid: number }) {
  const directory = newDirectory();
  if (groups !== undefined) writeFileSync(`${directory}/group`, groups);
  const umask = process.umask(0);
  try {
    await serve(directory);
  } finally {
    process.umask(umask);
  }
  // Connecting needs the permission to write (unix(7)).
  return spawnSync("test", ["-w", `${directory}/api.sock`], { uid, gid }).status === 0;
}

const member = { groups: "users:x:7:\nweave:x:8:\n", uid: 1_000, gid: 8 };

testVariants("a member of the group weave may connect", mayConnect, member, true, [
  ["gid", 7, false],
  ["gid", 0, false],
  ["groups", "weavers:x:8:\n", false],
  ["groups", "users:x:8:weave\n", false],
  ["groups", undefined, false],
]);

testVariants("without that group, root may connect", mayConnect, { groups: "", uid: 0, gid: 0 }, true, [
  ["uid", 1_000, false],
]);

test("a second router does not take the socket", async () => {
  const directory = newDirectory();
  await serve(directory);
  await expect(serve(directory)).rejects.toMatchObject({ code: "ROUTER_ALREADY_RUNNING" });
});
