/** Which addresses the packet thread lets a host use (ownership.h). Small numbers stand for addresses; 0: the frame has none. */
import { testVariants } from "../../../base/testing/variants.ts";
import { loadHooks } from "../../testing/hooks.ts";

const addon = loadHooks() as { checkFrame(rows: readonly number[], frame: readonly number[]): [number, number] };

const [robot, gateway] = [0, 1];
const kinds = { data: 1, solicitation: 2 };
/** Each row has the first address, the last one and a host. The lists are in the hook's order. */
const table = {
  blocks: [
    [10, 19, robot],
    [30, 39, gateway],
  ],
  routed: [[50, 59, robot]],
  behindRoutes: [
    [0, 199, robot],
    [300, 399, robot],
  ],
  permitted: [
    [110, 119, robot],
    [120, 129, gateway],
  ],
  clients: [[150, 159, robot]],
};
const rows = Object.values(table).flatMap((list, number) => list.flatMap((row) => [number, ...row]));

const frame = {
  host: robot,
  kind: kinds.data,
  source: 0,
  advertised: 0,
  sourceMac: 0,
  destination: 0,
  outsideSource: 0,
  outsideDestination: 0,
};

function verdictOn(facts: typeof frame): string {
  const [forged, isClosed] = addon.checkFrame(rows, Object.values(facts));
  return forged !== 0 ? "forged" : isClosed ? "closed" : "passes";
}

for (const field of ["source", "advertised", "sourceMac"] as const)
  testVariants(`a host's own address may be a frame's ${field}`, verdictOn, { ...frame, [field]: 10 }, "passes", [
    ["host", gateway, "forged"],
    [field, 9, "forged"],
    [field, 19, "passes"],
    [field, 20, "forged"],
    [field, 30, "forged"],
    [field, 50, field === "source" ? "passes" : "forged"],
  ]);

testVariants("a host forwards data from an approved subnet", verdictOn, { ...frame, source: 50 }, "passes", [
  ["host", gateway, "forged"],
  ["kind", kinds.solicitation, "forged"],
  ["source", 49, "forged"],
  ["source", 59, "passes"],
  ["source", 60, "forged"],
]);

for (const field of ["outsideSource", "outsideDestination"] as const)
  testVariants(
    `a permitted address behind a route may be a frame's ${field}`,
    verdictOn,
    { ...frame, [field]: 110 },
    "passes",
    [
      ["host", gateway, "closed"],
      [field, 109, "closed"],
      [field, 120, "closed"],
      [field, 199, "closed"],
      [field, 200, "passes"],
      [field, 300, "closed"],
    ],
  );

testVariants(
  "a host that publishes a port brings a client's packet into the mesh",
  verdictOn,
  { ...frame, outsideSource: 150, destination: 30 },
  "passes",
  [
    ["host", gateway, "closed"],
    ["outsideSource", 160, "closed"],
    ["destination", 0, "closed"],
    ["outsideDestination", 150, "closed"],
  ],
);
