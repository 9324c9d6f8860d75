/**
 * A lock that lets only one lab at a time register itself, or remove what all labs of a machine share: the mount points
 * and the folder of labs. Without it, a lab that goes down could remove `/run/weave` while another lab comes up. Linux
 * allows removing a folder that is a mount point in another namespace, and unmounts it there, so a router's socket
 * would suddenly be in the wrong place.
 *
 * The lock is an abstract unix socket. It leaves nothing on disk, and the kernel releases it however its process ends.
 */
import { once } from "node:events";
import { createServer, type Server } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";
import { labError } from "./error.ts";

const name = "\0weave-lab-lock";
const pollMs = 20;
const timeoutMs = 60_000;

/** Waits for the lock. Disposing of the result releases it. @throws LAB_NOT_READY after a minute */
export async function takeLock(): Promise<AsyncDisposable> {
  for (const deadline = performance.now() + timeoutMs; performance.now() < deadline; await sleep(pollMs)) {
    const server = await listenIfFree();
    if (server !== undefined) return server;
  }
  throw labError(
    "LAB_NOT_READY",
    `another weave lab command has held the lock for ${timeoutMs / 1_000} s; try again when it has finished`,
    {
      what: "lock",
    },
  );
}

async function listenIfFree(): Promise<Server | undefined> {
  const server = createServer((socket) => socket.destroy()).listen(name);
  return once(server, "listening").then(
    () => server,
    (error: NodeJS.ErrnoException) => (error.code === "EADDRINUSE" ? undefined : Promise.reject(error)),
  );
}
