/**
 * Verifies the behaviour of a lab's NATs with real packets: from each host behind one to a server on the underlay, in
 * the manner of RFC 5780. The server has a namespace and a port of the switch to itself while it is needed, so it sees
 * all hosts whatever the topology.
 */
import { netnsOfName } from "../../host/netns.ts";
import { run, runInBackground } from "../../host/run.ts";
import { atOnce } from "../../weave-cli/lab/at-once.ts";
import { ipBatch } from "../../weave-cli/lab/ip-batch.ts";
import type { NatKind } from "../../weave-cli/lab/nat.ts";
import { type Lab, type LabHost, switchNetns } from "../../weave-cli/lab/state.ts";
import { switchBridge, underlayInterface, underlayPrefixLength } from "../../weave-cli/lab/underlay.ts";
import { clearNamespaces } from "../../weave-cli/lab/virtual-host.ts";
import type { Observations } from "./nat-probe-program.ts";

/** The inputs of a decision besides the internal address and port: RFC 4787, sections 4.1 and 5. */
type Dependence = "endpoint-independent" | "address-dependent" | "address-and-port-dependent";

interface UdpBehaviour {
  readonly mapping: Dependence;
  readonly filtering: Dependence;
  /** How external ports follow from internal ones, or from each other. */
  readonly ports: "preserved" | "sequential" | "random";
  /** Whether packets come in for a port that the host never sent from. */
  readonly unsolicited: "pass" | "dropped";
  /** The number of routers between the host and the underlay. */
  readonly routers: number;
}

/** `blocked`: TCP connections go out, UDP does not. */
type NatBehaviour = UdpBehaviour | "blocked";

const portRestricted: UdpBehaviour = {
  mapping: "endpoint-independent",
  filtering: "address-and-port-dependent",
  ports: "preserved",
  unsolicited: "dropped",
  routers: 1,
};
const symmetric: UdpBehaviour = { ...portRestricted, mapping: "address-and-port-dependent", ports: "random" };

/** The expected behaviour of each kind. */
export const behaviourOf: Readonly<Record<NatKind, NatBehaviour>> = {
  none: { ...portRestricted, filtering: "endpoint-independent", unsolicited: "pass", routers: 0 },
  "full-cone": { ...portRestricted, filtering: "endpoint-independent" },
  restricted: { ...portRestricted, filtering: "address-dependent" },
  "port-restricted": portRestricted,
  symmetric,
  "symmetric-sequential": { ...symmetric, ports: "sequential" },
  "udp-blocked": "blocked",
  double: { ...portRestricted, routers: 2 },
  "no-firewall": portRestricted,
};

const program = new URL("nat-probe-program.ts", import.meta.url).pathname;
/** Named like a host that no lab has, so that `weave lab down` removes it after a test that was killed. */
const probeNetns = (lab: Lab) => `wl-${lab.name}-h0`;
/** No host ever has these. */
const serverAddresses = ["10.99.255.1", "10.99.255.2"] as const;
/** The same each time, or hosts would send the next probe to the last one's. */
const serverMac = "02:99:00:00:ff:ff";

/** How the way from each host to the underlay behaves. The hosts are powered on and have IPv4. @throws HOST_COMMAND_FAILED */
export async function probeNats(lab: Lab, hosts: readonly LabHost[]): Promise<ReadonlyMap<LabHost, NatBehaviour>> {
  const found = new Map<LabHost, NatBehaviour>();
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
