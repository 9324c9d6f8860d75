/** Flows get the verdicts of policies. */
import { expect, test } from "vitest";
import type { Flow } from "./flow-table.ts";
import { flowsView } from "./flow-view.ts";

const amount = (packets: number) => ({ packets, bytes: 100 * packets });
const flow = (server: string, rest: Partial<Flow> = {}): Flow => ({
  client: "10.32.0.1",
  server,
  protocol: 6,
  port: 80,
  out: amount(2),
  in: amount(0),
  firstAt: 1_000,
  lastAt: 3_000,
  ...rest,
});

test("policies are applied by service, to flows without a port as a whole, and not to the answers of a Service", async () => {
  const asked: unknown[] = [];
  const { flows } = await flowsView(
    [
      flow("10.32.0.2"),
      flow("10.32.0.2", { protocol: 1, port: undefined }),
      flow("10.96.0.1", { in: amount(1) }),
      flow("10.96.0.1"),
    ],
    {
      now: 5_000,
      missed: 0,
      endOf: (address) => ({ address, name: null, host: address.startsWith("10.32") ? "n" : null }),
      judge: (from, to, service) => {
        asked.push([from, to, service]);
        return to === "10.32.0.2" && service !== undefined ? "allowed" : "denied";
      },
    },
  );
  expect(asked.slice(0, 2)).toEqual([
    ["10.32.0.1", "10.32.0.2", { protocol: "TCP", port: 80 }],
    ["10.32.0.1", "10.32.0.2", undefined],
  ]);
  expect(flows.map(({ verdict }) => verdict)).toEqual(["allowed", "denied", "unjudged", "denied"]);
  expect(flows[1]).toMatchObject({ protocol: "icmp", port: null, firstMs: 4_000, lastMs: 2_000, bytesOut: 200 });
});
