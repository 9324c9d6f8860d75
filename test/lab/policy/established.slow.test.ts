/**
 * A change of policies ends the established connections that it forbids, and no others
 * (features/policy/README.md#ending-forbidden-connections). The server is on h2, and has a client on each host,
 * which also uses its service address. policy-docker.slow.test.ts has connections through NAT.
 */
import { setTimeout as sleep } from "node:timers/promises";
import { beforeAll, expect, test } from "vitest";
import { linkLocalAddress } from "../../../host/devices/bridge.ts";
import { labKill, labStart } from "../../../weave-cli/lab/power.ts";
import { containerLab, networkPolicy, selecting } from "../support/container-lab.ts";
import type { LabProgram } from "../support/mesh-lab.ts";
import { expectOnlyPorts, streamsProgram, streamsTo } from "../support/traffic/streams.ts";

const lab = containerLab({ hosts: 2, ipv6: true, containers: 0 });
const ports = [81, 82, 83, 84];
const idlePort = 85;
const highPort = 40_000;
let server: LabProgram;
let clients: readonly LabProgram[];
let idleClient: LabProgram;
let startFromLowPort: () => Promise<LabProgram>;
let fromLowPort: LabProgram;
let firstPolicyAt = 0;

function admitting(name: string, numbers: readonly number[]) {
  const both = numbers.flatMap((port) => [{ port }, { port, protocol: "UDP" }]);
  return networkPolicy(`shop/${name}`, { ...selecting("db"), ingress: [{ from: [{ podSelector: {} }], ports: both }] });
}

beforeAll(async () => {
  const inShop = (host: string, app: string) => lab.attach(host, `--namespace shop --label app=${app}`);
  const replica = lab.attach("h2", "--namespace shop --label app=db --service db");
  const [db, ...boxes] = await Promise.all([replica, inShop("h1", "open"), inShop("h2", "closed")]);
  server = lab.start(db, ...streamsProgram, "serve", ...ports.map(String));
  await server.printed("listening");
  for (const box of boxes) for (const address of [db.address, db.ipv6]) await lab.reaches(box, address);
  await lab.settled();
  clients = await Promise.all(
    boxes.map(async (box) => {
      const serviceAddress = await lab.sh(box, `dig +short @${linkLocalAddress} db`);
      expect(serviceAddress).toMatch(/^247\./);
      return lab.start(box, ...streamsProgram, "receive", ...streamsTo([db.address, db.ipv6, serviceAddress], ports));
    }),
  );
  const idleServer = lab.start(db, ...streamsProgram, "hold", String(idlePort));
  await idleServer.printed("listening");
  idleClient = lab.start(boxes[0], ...streamsProgram, "receive", `tcp ${db.address} ${idlePort}`);
  await idleServer.printed("accepted");
  startFromLowPort = async () => {
    const [open, closed] = boxes;
    await lab.start(open, ...streamsProgram, "serve", String(highPort)).printed("listening");
    return lab.start(closed, ...streamsProgram, "receive", `udp ${open.address} ${highPort} 5060`);
  };
});

// Until then the kernel has tracked no connection. Taken for a new one, a server's packet would reach `open`, and not `closed`.
test("a host's first policy ends the connections that it forbids, and both programs notice", async () => {
  await expectOnlyPorts(clients, ports);
  // The first object alone forbids all connections.
  const isolating = (app: string) => networkPolicy(`shop/${app}`, selecting(app));
  await lab.apply(isolating("db"), isolating("closed"), admitting("some", [81, 82]), admitting("more", [83, idlePort]));
  await expectOnlyPorts(clients, [81, 82, 83]);
  firstPolicyAt = performance.now();
  fromLowPort = await startFromLowPort();
  await server.printed(/(reset 84\s*){6}/);
  expect(server.stdout()).not.toMatch(/reset 8[123]/);
});

test("so does weave policy rm, even for a connection that has been idle since the previous change", async () => {
  expect(idleClient.stdout()).not.toContain("reset");
  await lab.sh("h1", "weave policy rm shop/more");
  await expectOnlyPorts([...clients, idleClient], [81, 82]);
});

test("a flow that begins after the first policy keeps its direction, although its ports look reversed", async () => {
  // The router corrects directions for the last time 12 seconds after that policy, and judges 2 seconds later.
  await sleep(Math.max(0, firstPolicyAt + 15_000 - performance.now()));
  await expectOnlyPorts([fromLowPort], [highPort]);
});

test("a host whose router was down ends them when it returns", async () => {
  await labKill(lab.name, "h2", "router");
  await lab.apply(admitting("some", [81]));
  await labStart(lab.name, "h2", { connected: true });
  await expectOnlyPorts(clients, [81]);
});
