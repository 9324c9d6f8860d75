/**
 * The prober of policies by itself: without rules all containers reach each other, and with one rule on a host only the
 * forbidden connections fail.
 */
import { afterAll, beforeAll, expect, test } from "vitest";
import type { Protocol } from "../../api/policy-types.ts";
import type { Probe } from "../policy/judge.ts";
import { filterBridges } from "./bridged-filtering.ts";
import { meshLab } from "./mesh-lab.ts";
import { type PolicyProber, startProber } from "./policy-prober.ts";

const lab = meshLab({ hosts: 2, ipv6: true, containers: 5 });
const ports = [1, 80, 81, 8_080, 65_535];
const protocols: readonly Protocol[] = ["TCP", "UDP", "SCTP"];
let prober: PolicyProber | undefined;

beforeAll(async () => {
  prober = await startProber(lab.containers(), ports);
});
afterAll(() => prober?.stop());

/** From each container to each, itself included, by both families. */
function everything(): readonly Probe[] {
  const containers = lab.containers();
  const families = [containers.flatMap(({ addresses }) => addresses), containers.flatMap(({ ipv6 }) => ipv6)];
  return families.flatMap((addresses) =>
    addresses.flatMap((from) =>
      addresses.flatMap((to) => protocols.flatMap((protocol) => ports.map((port) => ({ from, to, protocol, port })))),
    ),
  );
}

async function unanswered(): Promise<readonly Probe[]> {
  const probes = everything();
  const answers = await prober?.probe(probes);
  return probes.filter((_, at) => answers?.[at] !== true);
}

test("without rules everything is reached", async () => {
  expect(await unanswered()).toEqual([]);
});

test.each([
  {
    rule: "tcp dport 80",
    forbids: ({ protocol, port }: Probe) => protocol === "TCP" && port === 80,
  },
  {
    rule: "udp dport 81-8080",
    forbids: ({ protocol, port }: Probe) => protocol === "UDP" && port >= 81 && port <= 8_080,
  },
  {
    rule: "sctp dport 65535",
    forbids: ({ protocol, port }: Probe) => protocol === "SCTP" && port === 65_535,
  },
])("what a host drops is not reached, and nothing else: $rule", async ({ rule, forbids }) => {
  const [ipv4, ipv6] = [lab.address("h1c1"), lab.ipv6("h1c1")];
  const chain = "type filter hook forward priority 0; policy accept;";
  await filterBridges(lab, "h1");
  const rules = `ip daddr ${ipv4} ${rule} drop; ip6 daddr ${ipv6} ${rule} drop;`;
  await lab.ok("h1", "nft", `table inet prober-test { chain forward { ${chain} ${rules} }; }`);
  try {
    const forbidden = everything().filter(
      (probe) => forbids(probe) && probe.from !== probe.to && [ipv4, ipv6].includes(probe.to),
    );
    expect(forbidden.length).toBeGreaterThan(0);
    expect(await unanswered()).toEqual(forbidden);
  } finally {
    await lab.ok("h1", "nft", "delete table inet prober-test");
  }
});
