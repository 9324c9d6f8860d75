/**
 * Verifies the behaviour of a lab's NATs with real packets: from each host behind one to a server on the underlay, in
 * the manner of RFC 5780. The server has a namespace and a port of the switch to itself while it is needed, so it sees
 * all hosts whatever the topology.
 */
import { netnsOfName } from "../../host/netns.ts";
import { programPath } from "../../host/program.ts";
import { run, runInBackground } from "../../host/run.ts";
import { atOnce } from "./at-once.ts";
import { labError } from "./error.ts";
import { ipBatch } from "./ip-batch.ts";
import { behaviourOf, type Dependence, type NatBehaviour } from "./nat.ts";
import type { Observations } from "./nat-probe-program.ts";
import { type Lab, type LabHost, probeNetns, switchNetns } from "./state.ts";
import { switchBridge, underlayInterface, underlayPrefixLength } from "./underlay.ts";
import { clearNamespaces } from "./virtual-host.ts";

const program = programPath("weave-cli/lab/nat-probe-program");
/** No host ever has these. */
const serverAddresses = ["10.99.255.1", "10.99.255.2"] as const;
/** The same each time, or hosts would send the next probe to the last one's. */
const serverMac = "02:99:00:00:ff:ff";

/** Fails unless each host's NAT behaves like its kind. @throws LAB_NAT_DIFFERS, HOST_COMMAND_FAILED */
export async function checkNats(lab: Lab, hosts: readonly LabHost[]): Promise<void> {
  for (const [host, found] of await probeNats(lab, hosts)) {
    const differences = differencesOf(behaviourOf[host.nat], found);
    if (differences === "") continue;
    throw labError("LAB_NAT_DIFFERS", `the NAT of ${host.name} is not ${host.nat} on this kernel: ${differences}`, {
      lab: lab.name,
      host: host.name,
      kind: host.nat,
    });
  }
}

/** How the way from each host to the underlay behaves. The hosts are powered on and have IPv4. @throws HOST_COMMAND_FAILED */
export async function probeNats(lab: Lab, hosts: readonly LabHost[]): Promise<ReadonlyMap<LabHost, NatBehaviour>> {
  const found = new Map<LabHost, NatBehaviour>();
  if (hosts.length === 0) return found;
  try {
    await startServer(lab);
    await atOnce(hosts, async (host) => {
      const { stdout } = await run(process.execPath, [program, "ask", ...serverAddresses], {
        netns: netnsOfName(host.netns),
        timeoutMs: 60_000,
      });
      found.set(host, classify(JSON.parse(stdout) as Observations));
    });
  } finally {
    // The kernel removes the link of a deleted namespace only later, and the next probe needs its name.
    await run("ip", ["link", "delete", "probe"], { netns: netnsOfName(switchNetns(lab)), acceptStatus: [0, 1] });
    await clearNamespaces([probeNetns(lab)], []);
  }
  return found;
}

async function startServer(lab: Lab): Promise<void> {
  const netns = netnsOfName(probeNetns(lab));
  await run("ip", ["netns", "add", probeNetns(lab)]);
  await ipBatch(
    [
      `link add name probe type veth peer name ${underlayInterface} address ${serverMac} netns ${netns}`,
      `link set dev probe master ${switchBridge} addrgenmode none`,
      "link set dev probe up",
    ],
    netnsOfName(switchNetns(lab)),
  );
  await ipBatch(
    [
      ...serverAddresses.map((address) => `address add ${address}/${underlayPrefixLength} dev ${underlayInterface}`),
      `link set dev ${underlayInterface} up`,
    ],
    netns,
  );
  await runInBackground(process.execPath, [program, "serve", ...serverAddresses], { netns, workingDirectory: "/" });
}

function classify(seen: Observations): NatBehaviour {
  const [first = 0, otherPort = 0, otherAddress = 0] = seen.externalPorts;
  if (seen.externalPorts.length === 0) return "blocked";
  const steps = [otherPort - first, otherAddress - otherPort];
  return {
    mapping: dependence(first === otherPort, first === otherAddress),
    filtering: dependence(seen.letIn.otherPort, seen.letIn.otherAddress),
    ports: first === seen.internalPort ? "preserved" : steps.every((step) => step === 1) ? "sequential" : "random",
    unsolicited: seen.unsolicited ? "pass" : "dropped",
    routers: seen.hops - 1,
  };
}

/** Classifies a behaviour by whether it is the same for another port of an address, and for another address. */
function dependence(sameForPort: boolean, sameForAddress: boolean): Dependence {
  if (!sameForPort) return "address-and-port-dependent";
  return sameForAddress ? "endpoint-independent" : "address-dependent";
}

/** `filtering address-dependent instead of endpoint-independent`; empty when there is none. */
function differencesOf(promised: NatBehaviour, found: NatBehaviour): string {
  if (promised === "blocked" || found === "blocked") {
    return promised === found ? "" : `UDP ${found === "blocked" ? "does not pass" : "passes"}`;
  }
  return (Object.keys(promised) as (keyof typeof promised)[])
    .filter((aspect) => promised[aspect] !== found[aspect])
    .map((aspect) => `${aspect} ${found[aspect]} instead of ${promised[aspect]}`)
    .join(", ");
}
