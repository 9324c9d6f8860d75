/** The order in which the gate opens: after all other rules, and after the end of what the kernel kept without rules. Needs root. */
import { testVariants } from "../../base/testing/variants.ts";
import { scratchNamespace } from "../testing/scratch-namespace.ts";
import { scratchProgram } from "../testing/scratch-program.ts";

const facts = {
  /** `open`: an earlier router left the gate open. `kept`: this router has opened it once, and then a flush shut it, unless it is `kept open`. */
  before: "shut" as "shut" | "open" | "kept" | "kept open",
  /** What happens while the other rules are restored for the first time. */
  meanwhile: "nothing" as "nothing" | "failure" | "missing protection" | "flush" | "new port",
  /** The bridge on which a packet waits for its neighbour's MAC, and has begun a connection. */
  bridge: "weave",
  isFiltered: true,
};

const program = `
  import { execSync } from "node:child_process";
  import { createSocket } from "node:dgram";
  import { GateKeeper } from "${new URL("gate-keeper.ts", import.meta.url).pathname}";
  import { listRules } from "${new URL("../nftables/listing.ts", import.meta.url).pathname}";
  import { Protections } from "${new URL("../filter/protections.ts", import.meta.url).pathname}";
  import { forgetByDestination } from "${new URL("../filter/tracked-connections.ts", import.meta.url).pathname}";

  const sh = (command) => execSync(command, { encoding: "utf8" });
  const hasRules = async (family, chain) => (await listRules({ family, name: "weave_gate", chain })).length > 0;
  const state = async () => ((await hasRules("bridge", "input")) ? "open" : "shut");
  const flush = () => sh("nft 'add table bridge weave_gate; delete table bridge weave_gate'");

  async function play({ before, meanwhile, isFiltered }) {
    const protections = new Protections();
    const [keeper, steps] = [new GateKeeper(undefined, protections), []];
    if (before === "open") await new GateKeeper(undefined, protections).open();
    if (before.startsWith("kept")) await keeper.reconcile({ restore: async () => {}, filtered: () => () => false });
    await new Promise((sent) => createSocket("udp4").unref().send("", 9, "10.32.0.5", sent));
    if (before === "kept") flush();
    const restore = async () => {
      const isFirst = steps.length === 0;
      if (isFirst && meanwhile === "new port") await keeper.update(["veth1"]);
      steps.push("restored while " + (await state()));
      if (meanwhile === "failure") throw new Error("refused");
      if (meanwhile === "missing protection") protections.record("the test's rules", "refused");
      if (isFirst && meanwhile === "flush") flush();
    };
    const filtered = () => {
      if (sh("nft list ruleset bridge").includes("chain input")) steps.push("judged while open");
      return () => isFiltered;
    };
    await keeper.reconcile({ restore, filtered }).catch(() => steps.push("error"));
    // It lists the connections, and deletes none.
    await forgetByDestination(({ port }) => void (port === 9 && steps.push("connection")));
    if (sh("ip neighbour show nud incomplete") !== "") steps.push("waiting packet");
    await keeper.update(["veth2"]);
    const isComplete = sh("nft list ruleset bridge").includes("veth2") && (await hasRules("inet", "postrouting"));
    return [...steps, (await state()) === "open" && !isComplete ? "incomplete" : await state()].join(", ");
  }
`;

async function outcomeOf(given: typeof facts): Promise<string> {
  await using host = await scratchNamespace("h");
  const { stderr } = await host.run(
    "sh",
    "-ec",
    `sysctl -qw net.ipv6.conf.default.disable_ipv6=1
    ip link add weavenet0001 type bridge
    ip link add ${given.bridge} up type bridge mcast_snooping 0; ip address add 10.32.0.1/24 dev ${given.bridge}
    sysctl -qw net.ipv4.neigh.${given.bridge}.retrans_time_ms=600000
    nft 'table ip others { chain tracking { type filter hook output priority 0; ct state invalid drop; }; }'`,
  );
  if (stderr !== "") throw new Error(stderr);
  using router = scratchProgram(host, program);
  return await router.ask(`play(${JSON.stringify(given)})`);
}

const restored = "restored while shut";
const remains = "connection, waiting packet";

testVariants("the gate opens last", outcomeOf, facts, `${restored}, open`, [
  ["meanwhile", "failure", `${restored}, error, ${remains}, shut`],
  ["meanwhile", "missing protection", `${restored}, error, ${remains}, shut`],
  ["meanwhile", "flush", `${restored}, ${restored}, open`],
  ["meanwhile", "new port", `${restored}, open`],
  ["before", "open", `${remains}, open`],
  // The rules have judged this connection.
  ["before", "kept", `${restored}, connection, open`],
  ["before", "kept open", "restored while open, judged while open, connection, open"],
  ["bridge", "weavenet0007", `${restored}, open`],
  ["bridge", "docker_gwbridge", `${restored}, open`],
  ["bridge", "br0", `${restored}, waiting packet, open`],
  ["isFiltered", false, `${restored}, connection, open`],
]);
