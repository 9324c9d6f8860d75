/**
 * A TCP proxy, started as `node map-proxy-program.ts PORT`. It receives a listening socket from its parent, and forwards
 * that socket's connections to PORT on the loopback interface of its own network namespace.
 */
import { connect, type Server } from "node:net";
import { pipeline } from "node:stream/promises";

const port = Number(process.argv[2]);

process.once("message", (_: unknown, server: Server) => {
  server.on("connection", (browser) => {
    const router = connect(port, "127.0.0.1");
    // Copy both directions. Either end may close the connection, and the router may not be running.
    for (const [from, to] of [
      [browser, router],
      [router, browser],
    ] as const) {
      pipeline(from, to).catch(() => {
        browser.destroy();
        router.destroy();
      });
    }
  });
});
