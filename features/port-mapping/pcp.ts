/**
 * Clients of PCP (RFC 6887) and its predecessor NAT-PMP (RFC 6886), which share a UDP port. In both protocols a
 * response begins with version, opcode and result code.
 */
import { ask, type Gateway, type GatewayPath, leaseSeconds, type Transport } from "./gateway.ts";

const serverPort = 5351;
const answerBit = 0x80;
const pcpVersion = 2;
const pcpHeaderBytes = 24;
const pcpMapBytes = 60;
const notAuthorized = 2;

function exchange(path: GatewayPath, bytes: Buffer, matches = (_answer: Buffer) => true) {
  const opcode = bytes.readUInt8(1) | answerBit;
  const isAnswer = (answer: Buffer) => answer.length >= 4 && answer[1] === opcode && matches(answer);
  return ask(path, [{ bytes, host: path.gateway, port: serverPort }], isAnswer);
}

function succeeded(answer: Buffer | undefined, length: number): Buffer {
  if (!answer) throw new Error("stopped responding");
  if (answer[3] === notAuthorized) throw new Error("does not allow the mapping");
  if (answer[3] !== 0) throw new Error(`rejected the mapping with code ${answer[3]}`);
  if (answer.length < length) throw new Error("sent an invalid response");
  return answer;
}

const ipv4At = (bytes: Buffer, offset: number) => bytes.subarray(offset, offset + 4).join(".");

/**
 * Returns a PCP client, or undefined if the gateway does not answer PCP. `nonce` has 12 bytes. The gateway lets only
 * requests with the same nonce change a mapping.
 */
export async function findPcp(path: GatewayPath, nonce: Uint8Array): Promise<Gateway | undefined> {
  const announce = Buffer.alloc(pcpHeaderBytes);
  announce[0] = pcpVersion;
  announce.set([0xff, 0xff, ...path.local.split(".").map(Number)], 18);
  if ((await exchange(path, announce))?.[0] !== pcpVersion) return undefined;
  const map = async (transport: Transport, externalPort: number, seconds = leaseSeconds) => {
    const request = Buffer.concat([announce, nonce], pcpMapBytes);
    request[1] = 1; // The opcode MAP.
    request.writeUInt32BE(seconds, 4);
    request[36] = transport === "TCP" ? 6 : 17;
    request.writeUInt16BE(path.port, 40);
    request.writeUInt16BE(externalPort, 42);
    request.writeUInt16BE(0xffff, 54); // The suggested external address ::ffff:0.0.0.0 means any IPv4 address.
    const hasNonce = (bytes: Buffer) => bytes.subarray(pcpHeaderBytes, 36).equals(nonce);
    const answer = succeeded(await exchange(path, request, hasNonce), pcpMapBytes);
    return { host: ipv4At(answer, 56), port: answer.readUInt16BE(42) };
  };
  return { protocol: "PCP", map, unmap: (transport) => map(transport, 0, 0) };
}

/** Returns a NAT-PMP client, or undefined if the gateway does not answer NAT-PMP. */
export async function findNatPmp(path: GatewayPath): Promise<Gateway | undefined> {
  const askAddress = () => exchange(path, Buffer.alloc(2));
  if ((await askAddress())?.[0] !== 0) return undefined;
  const mapPort = async (transport: Transport, externalPort: number, seconds: number) => {
    const request = Buffer.alloc(12);
    request[1] = transport === "TCP" ? 2 : 1;
    request.writeUInt16BE(path.port, 4);
    request.writeUInt16BE(externalPort, 6);
    request.writeUInt32BE(seconds, 8);
    return succeeded(await exchange(path, request), 16).readUInt16BE(10);
  };
  return {
    protocol: "NAT-PMP",
    map: async (transport, externalPort) => ({
      host: ipv4At(succeeded(await askAddress(), 12), 8),
      port: await mapPort(transport, externalPort, leaseSeconds),
    }),
    unmap: (transport) => mapPort(transport, 0, 0),
  };
}
