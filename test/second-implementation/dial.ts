/**
 * Joins the router at an address with the mesh's password, as far as the end of the handshake. Prints each message of the router,
 * or the error of TLS.
 *
 *     node dial.ts ADDRESS PASSWORD
 */
import { randomBytes, X509Certificate } from "node:crypto";
import { argv } from "node:process";
import { connect } from "node:tls";
import { certificateOf, proofMessage, proofOf, protocolNameOf } from "./control.ts";
import { counted, field, join, readField } from "./encoding.ts";
import { hostOf, meshSecretOf, recoveryKeyOf } from "./keys.ts";
import { ownAdmission } from "./records.ts";

const [address, password = ""] = argv.slice(2);
const [name, port] = ["second", 6_783];
const host = hostOf(randomBytes(32));
const recoveryKey = recoveryKeyOf(password);
const secret = meshSecretOf(recoveryKey);

const socket = connect(port, address, {
  key: host.privateKey.export({ type: "pkcs8", format: "pem" }),
  cert: new X509Certificate(certificateOf(host)).toString(),
  ciphers: "TLS_AES_256_GCM_SHA384",
  ecdhCurve: "X25519MLKEM768",
  ALPNProtocols: [protocolNameOf([secret], randomBytes(16))],
  rejectUnauthorized: false,
});
const send = (control: Buffer) => socket.write(counted(control));
const exporter = () => socket.exportKeyingMaterial(32, "EXPORTER-weave-control", Buffer.alloc(0));

function helloMessage(): Buffer {
  const credentials = field(1, counted(ownAdmission(recoveryKey, host, name, Date.now())));
  const [bootNonce, connectionNonce] = [randomBytes(8), join(Buffer.of(1), randomBytes(7))];
  return field(
    11,
    join(field(1, name), field(2, bootNonce), field(3, port), field(4, connectionNonce), field(11, credentials)),
  );
}

function received(control: Buffer): void {
  const [gossip, close, accept, proof, hello] = [1, 4, 5, 10, 11].map((number) => readField(control, number));
  if (proof) {
    const isRight = readField(proof, 3)?.equals(proofOf(secret, exporter(), "listener"));
    console.info(isRight ? "right proof" : "wrong proof");
    send(helloMessage());
  }
  if (hello) console.info("hello");
  if (accept) {
    console.info("accept");
    send(field(5, ""));
  }
  if (close) console.info(`close ${readField(close, 1)?.toString()}`);
  if (gossip) {
    console.info("gossip");
    socket.destroy();
  }
}

let unread: Buffer = Buffer.alloc(0);
socket.on("secureConnect", () => send(proofMessage(proofOf(secret, exporter(), "dialer"))));
socket.on("error", ({ code }: NodeJS.ErrnoException) => console.info(code));
socket.on("data", (chunk) => {
  unread = join(unread, chunk);
  while (!socket.destroyed && unread.length >= 4 && unread.length >= 4 + unread.readUInt32BE(0)) {
    const end = 4 + unread.readUInt32BE(0);
    received(unread.subarray(4, end));
    unread = unread.subarray(end);
  }
});
