/** The module relies on how Node restarts its timer, so a new version of Node must pass this test. */
import { once } from "node:events";
import { createServer } from "node:http";
import { type AddressInfo, connect } from "node:net";
import { expect, test } from "vitest";
import { checkTimeLimitsWhileConnected } from "./time-limits.ts";

test("a request that never ends is cut off, even after a time without connections", async () => {
  await using server = createServer({ headersTimeout: 50, requestTimeout: 50 });
  checkTimeLimitsWhileConnected(server, 20);
  await once(server.listen(0, "127.0.0.1"), "listening");
  for (const _round of [1, 2]) {
    const client = connect((server.address() as AddressInfo).port, "127.0.0.1");
    client.write("GET / HTTP/1.1\r\n");
    // On a busy machine the limit can pass before the server has read the line. A reset then follows the response.
    client.on("error", (error) => expect(error).toMatchObject({ code: "ECONNRESET" }));
    const [response] = await once(client, "data");
    expect(String(response)).toContain("408");
    await expect.poll(() => Reflect.get(server, "connectionsCheckingInterval")).toBe(3_600_000);
  }
});
