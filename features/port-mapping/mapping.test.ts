/** Hostile gateways, each at a loopback address of its own. `test/lab/connectivity/port-mapping.nightly.test.ts` has a real one. */
import { createSocket } from "node:dgram";
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { text } from "node:stream/consumers";
import { expect, test } from "vitest";
import { createMapping } from "./mapping.ts";

const service = (url: string) =>
  `<service><serviceType>urn:schemas-upnp-org:service:WANIPConnection:1</serviceType><controlURL>${url}</controlURL></service>`;
const at = (address: string) => `${service("/")}<NewExternalIPAddress>${address}</NewExternalIPAddress>`;
let gateways = 0;

async function mapAt(respond: (request: string) => [status: number, body: string], location?: string) {
  const gateway = `127.93.${process.pid % 256}.${++gateways}`;
  await using http = createServer((request, answer) => {
    void text(request)
      .then(respond)
      .then(([status, body]) => answer.writeHead(status).end(body));
  }).listen(0, gateway);
  await once(http, "listening");
  const url = location ?? `http://${gateway}:${(http.address() as AddressInfo).port}/`;
  await using ssdp = createSocket({ type: "udp4", reuseAddr: true }).bind(1900, gateway);
  ssdp.on("message", (_bytes, from) =>
    ssdp.send(`ST: InternetGatewayDevice\r\nLOCATION: ${url}`, from.port, from.address),
  );
  await using pcp = createSocket("udp4").bind(5351, gateway);
  pcp.on("message", (_bytes, from) => {
    for (const cut of [[0], [0, 128, 0, 0]]) pcp.send(Buffer.from(cut), from.port, from.address);
  });
  return await createMapping({ gateway, local: "127.0.0.1", port: 6783 }, new Uint8Array(12), 6783);
}

test.each([
  { cause: "100.64.1.1:6783, which is not a public address", body: at("100.64.1.1") },
  { cause: "reports ?[2J", body: at("\x1b[2J") },
  { cause: "points to a different machine, 127.0.0.8", body: "", location: "http://127.0.0.8/" },
  { cause: "points to a different machine, 127.0.0.9", body: service("http://127.0.0.9/") },
  { cause: "invalid response", body: "", location: "file:///etc/shadow" },
  { cause: "more than 65536 bytes", body: "x".repeat(1_000_000) },
  { cause: "does not advertise a port mapping service", body: "<".repeat(60_000) },
])("a gateway fails with: $cause", async ({ cause, body, location }) => {
  await expect(mapAt(() => [200, body], location)).rejects.toThrow(cause);
});

test("a renewal that the gateway reports as a conflict keeps the port, unless another machine has it", async () => {
  const heldBy = (client: string) =>
    mapAt((request) =>
      request.includes("AddPortMapping") && request.includes("ExternalPort>6783")
        ? [500, "<errorCode>718</errorCode>"]
        : [
            200,
            `${at("11.0.0.1")}<NewInternalClient>${client}</NewInternalClient><NewInternalPort>6783</NewInternalPort>`,
          ],
    );
  expect((await heldBy("127.0.0.1")).external.port).toBe(6783);
  expect((await heldBy("127.0.0.2")).external.port).not.toBe(6783);
});

test("no TCP mapping remains if the gateway refuses UDP", async () => {
  let last = "";
  const mapping = mapAt((request) => {
    last = request;
    return request.includes(">UDP<") ? [500, "<errorCode>501</errorCode>"] : [200, at("11.0.0.1")];
  });
  await expect(mapping).rejects.toThrow("code 501");
  expect(last).toMatch(/DeletePortMapping.*>TCP</);
});
