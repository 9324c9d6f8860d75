/** Distinguishes the unix socket of a running process from the stale file that a killed process leaves. */
import { connect } from "node:net";

/** Whether a process listens on the socket. This is true for a hung process too, because the kernel accepts for it. */
export function isServed(path: string): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = connect(path);
    socket.on("connect", () => {
      socket.destroy();
      resolve(true);
    });
    // EAGAIN means that a process listens, but its backlog of connections is full.
    socket.on("error", ({ code }: NodeJS.ErrnoException) => resolve(code === "EAGAIN"));
  });
}
