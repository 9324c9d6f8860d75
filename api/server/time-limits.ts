/** Node checks an HTTP server's time limits with a timer, which would wake the process even without a connection. */
import type { Server } from "node:http";

const idleMs = 3_600_000;

/** Makes Node check the server's time limits every `everyMs`, but only while it has connections. Call it before `listen`. */
export function checkTimeLimitsWhileConnected(server: Server, everyMs: number): void {
  let connections = 0;
  const checkEvery = (connectionsCheckingInterval: number) => {
    Object.assign(server, { connectionsCheckingInterval });
    // Node replaces its timer at this event.
    if (server.listening) server.emit("listening");
  };
  checkEvery(idleMs);
  server.on("connection", (socket) => {
    if (++connections === 1) checkEvery(everyMs);
    socket.once("close", () => --connections === 0 && checkEvery(idleMs));
  });
}
