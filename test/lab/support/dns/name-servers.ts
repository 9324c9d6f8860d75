/**
 * Two name servers of a host's resolv.conf. The one at 127.0.0.2 refuses every query. The one at 127.0.0.3 knows every name, but does not
 * answer for names below `silent.test`, nor by TCP. It ignores every other query for `lossy.test`.
 */
import { createSocket } from "node:dgram";
import { createServer } from "node:net";
import { decode, encode, type Packet } from "dns-packet";

const refused = 5;

function serve(address: string, answerTo: (name: string) => Packet | undefined): void {
  const socket = createSocket("udp4");
  socket.on("message", (query, { port, address: client }) => {
    const { id, questions = [] } = decode(query);
    const answer = answerTo(questions[0]?.name ?? "");
    if (answer !== undefined) socket.send(encode({ type: "response", id, questions, ...answer }), port, client);
  });
  socket.bind(53, address, () => process.stdout.write(`${address}\n`));
}

serve("127.0.0.2", () => ({ flags: refused }));
let lossyQueries = 0;
serve("127.0.0.3", (name) =>
  name.endsWith("silent.test") || (name === "lossy.test" && lossyQueries++ % 2 === 0)
    ? undefined
    : { answers: [{ type: "A", name, ttl: 60, data: "192.0.2.99" }] },
);
createServer().listen(53, "127.0.0.3");
