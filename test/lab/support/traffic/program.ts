/** A program that tests run inside containers: `send ADDRESS PORT COUNT BYTES` sends numbered datagrams. */
import { createSocket } from "node:dgram";
import { setTimeout as sleep } from "node:timers/promises";

const [, address, port, count, bytes] = process.argv.slice(2);
const socket = createSocket("udp4");
for (let sent = 0; sent < Number(count); sent++) {
  const datagram = Buffer.alloc(Number(bytes));
  datagram.writeUInt32BE(sent, 0);
  await new Promise((resolve) => socket.send(datagram, Number(port), address, resolve));
  // In bursts of ten, or the receiver's socket overflows.
  if (sent % 10 === 9) await sleep(1);
}
socket.close();
