/** Distinguishes the socket of a running process from the file that a killed one leaves. */
import { connect } from "node:net";

/** True also for a process that hangs, because the kernel accepts the connection. */
export function isServed(path: string): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = connect(path);
    socket.on("connect", () => {
      socket.destroy();
      resolve(true);
    });
    // EAGAIN: its queue of connections is full.
    socket.on("error", ({ code }: NodeJS.ErrnoException) => resolve(code === "EAGAIN"));
  });
}
