/** `node map-door-program.ts PORT`: forwards connections of the server that it inherits to PORT on its own loopback. */
import { connect, type Server } from "node:net";
import { pipeline } from "node:stream/promises";

const port = Number(process.argv[2]);

process.once("message", (_: unknown, server: Server) => {
  server.on("connection", (browser) => {
    const router = connect(port, "127.0.0.1");
    // Either end may hang up, and a router may be away.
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
