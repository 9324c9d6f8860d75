/** A TLS client that we did not write, Node's own, connects to a router's port. It has no token and no password. */
import { execPath } from "node:process";
import { expect, test } from "vitest";
import { refusalMeanings } from "../../crypto/refusal.ts";
import { meshLab } from "./mesh-lab.ts";

const lab = meshLab({ hosts: 2 });

/** Its arguments are options for `tls.connect`, and bytes to send, in hex. It prints what it has learned when the connection ends. */
const client = `
  const { readFileSync } = require("node:fs");
  const [options, bytes] = [JSON.parse(process.argv[1]), Buffer.from(process.argv[2], "hex")];
  for (const file of ["key", "cert"]) options[file] &&= readFileSync(options[file]);
  const seen = { received: "" };
  const socket = require("node:tls").connect({ host: "10.99.0.1", port: 6783, rejectUnauthorized: false, ...options }, () => {
    const certificate = socket.getPeerX509Certificate();
    Object.assign(seen, {
      protocol: socket.getProtocol(),
      group: socket.getEphemeralKeyInfo().name,
      key: certificate.publicKey.export({ format: "raw-public" }).toString("hex"),
      names: [certificate.subject, certificate.issuer, certificate.subjectAltName ?? ""],
    });
    socket.write(bytes);
  });
  socket.on("data", (chunk) => { seen.received += chunk.toString("latin1"); });
  socket.on("error", ({ code }) => { seen.error = code; });
  socket.on("close", () => console.log(JSON.stringify(seen)));`;

const visit = async (options: object, hex = "") =>
  JSON.parse(await lab.ok("h2", execPath, "-e", client, JSON.stringify(options), hex));

test("a client without a certificate sees TLS 1.3, the hybrid group and the host's key, and gets no byte", async () => {
  const { router } = await lab.client("h1").call("GET /v1/status");
  expect(await visit({})).toMatchObject({
    protocol: "TLSv1.3",
    group: "X25519MLKEM768",
    key: router.key,
    names: ["CN=weave", "CN=weave", ""],
    received: "",
  });
});

test("a client without the hybrid group gets no connection", async () => {
  for (const options of [{ ecdhCurve: "X25519:P-256" }, { maxVersion: "TLSv1.2" }])
    expect(await visit(options)).toEqual({ received: "", error: expect.stringMatching(/^ERR_SSL_.*ALERT/) });
});

test("a client with a key of its own learns only why it is refused", async () => {
  const files = { key: "/var/log/weave/stranger.key", cert: "/var/log/weave/stranger.pem" };
  const request = `openssl req -x509 -newkey ed25519 -nodes -subj /CN=stranger -keyout ${files.key} -out ${files.cert}`;
  await lab.ok("h2", ...request.split(" "));
  const wrongProof = `000000285226080110011a20${"00".repeat(32)}`;
  const { received } = await visit(files, wrongProof);
  const reason = `wrong-password${refusalMeanings["wrong-password"]}`;
  // The rest is the frame's length, and the tags and lengths of three fields.
  expect(received.replace(/[^ -~]/g, "")).toContain(reason);
  expect(received.length).toBeLessThanOrEqual(reason.length + 12);
});
