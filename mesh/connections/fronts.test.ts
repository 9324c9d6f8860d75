/** The limits of handshakes behind a front. */
import { expect, test } from "vitest";
import { ToyWorld } from "../testing/toy-world.ts";
import { defaultHandshakeLimits } from "./handshake-limit.ts";

/** Returns a function that opens connections to one router, and counts those that stay open. */
function listener() {
  const { mesh } = new ToyWorld(1).launch({ host: "10.0.0.1", targets: [] });
  const local = { host: "10.0.0.1", port: 6783 };
  let connection = 0;
  return (count: number, host: string, client?: (index: number) => string) =>
    Array.from({ length: count }, (_, index) => {
      connection += 2;
      return [
        ...mesh.step(0, { kind: "accepted", connection, remote: { host, port: 40_000 }, local }),
        ...(client ? mesh.step(0, { kind: "forwarded", connection, client: client(index) }) : []),
      ];
    }).filter((outputs) => outputs.every(({ kind }) => kind !== "close")).length;
}

const { perSourceBurst, totalBurst } = defaultHandshakeLimits;
const distinct = (index: number) => `198.18.${index >> 8}.${index & 255}`;

test.each(["127.0.0.1", "172.17.0.2"])("a stranger behind the front %s uses up only its own limit", (front) => {
  const open = listener();
  expect(open(1_000, front, () => "203.0.113.9")).toBe(perSourceBurst);
  expect(open(100, front, distinct)).toBe(100);
});

test("invented clients gain nothing from the internet, and never lock out direct connections", () => {
  const open = listener();
  expect(open(100, "203.0.113.9", distinct)).toBe(perSourceBurst);
  expect(open(1_000, "192.168.1.9", distinct)).toBe(totalBurst);
  expect(open(1, "203.0.113.10")).toBe(1);
});
