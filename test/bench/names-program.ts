/** Runs in a host of the lab: gives 10,000 names, as `dns-add` does, and prints how long each took in milliseconds. */
import { WeaveClient } from "../../api/client.ts";

const client = new WeaveClient();
const count = Number(process.argv[2]);
const times: number[] = [];
for (let at = 0; at < count; at++) {
  const since = performance.now();
  await client.call("POST /v1/names", { name: `n${at}`, addresses: [`192.0.${at >> 8}.${at & 255}`] });
  times.push(performance.now() - since);
}
process.stdout.write(JSON.stringify(times));
