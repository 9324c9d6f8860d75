/**
 * Runs in the network of a host whose router has been sent SIGUSR1, so that Node's inspector listens there: has the router collect
 * its garbage, and prints how many bytes of its heap are in use then.
 */
import { setTimeout as sleep } from "node:timers/promises";

const listing = "http://127.0.0.1:9229/json/list";
const listeningMsMax = 10_000;
/** Twice, because objects that the first collection finalizes are freed by the second. */
const expression = "gc(); gc(); process.memoryUsage().heapUsed";

async function inspectorOf(): Promise<string> {
  for (const deadline = performance.now() + listeningMsMax; ; await sleep(50)) {
    try {
      const [target] = (await (await fetch(listing)).json()) as readonly { readonly webSocketDebuggerUrl: string }[];
      if (target !== undefined) return target.webSocketDebuggerUrl;
    } catch (error) {
      if (performance.now() > deadline) throw error;
    }
  }
}

const socket = new WebSocket(await inspectorOf());
socket.addEventListener("open", () =>
  socket.send(JSON.stringify({ id: 1, method: "Runtime.evaluate", params: { expression } })),
);
socket.addEventListener("message", ({ data }) => {
  const { result } = JSON.parse(String(data)) as { readonly result: { readonly result: { readonly value: number } } };
  process.stdout.write(`${result.result.value}\n`);
  socket.close();
});
