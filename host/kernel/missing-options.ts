/**
 * Tests which of the options in `options.ts` the running kernel lacks, with requests that change nothing. The kernel
 * loads the modules that the requests need. The tests require root.
 */
import { closeSync, existsSync, openSync, readFileSync } from "node:fs";
import { release } from "node:os";
import { resolve } from "node:path";
import { WeaveError } from "../../base/error.ts";
import { openInjector } from "../filter/bpf.ts";
import { addLink } from "../netlink/link.ts";
import { listRoutingRules } from "../netlink/routing-rule.ts";
import type { TableFamily } from "../nftables/compile.ts";
import { check } from "../nftables/kernel.ts";
import * as rules from "../nftables/rules.ts";
import { Transaction } from "../nftables/transaction.ts";
import { allOptions, type KernelOption, kernelOptions, type OptionId } from "./options.ts";

/** Tests for a kernel option. If the option is missing, it returns false or throws an errno from `unsupported`. */
type Query = () => unknown;

/** Objects for an nftables table. The kernel refuses them if it lacks the option. */
interface Sample {
  readonly family: TableFamily;
  readonly add: (to: Transaction) => void;
}

/** The errnos that mean that an option is missing. Other errors, such as EPERM, say nothing about the kernel. */
const unsupported = ["ENOENT", "ENOTSUP", "EAFNOSUPPORT", "EPROTONOSUPPORT", "EINVAL", "ENODEV"];
const tableName = "options_of_weave";

const table = (family: TableFamily, add: Sample["add"] = () => {}): Sample => ({ family, add });
const rule = (statement: rules.Statement, family: TableFamily = "inet") =>
  table(family, (to) => to.addRule("sample", [statement]));
/**
 * Tests for a kind of link without creating one. The MAC is a multicast address, so a kernel that supports the kind
 * refuses the request with EADDRNOTAVAIL.
 */
const link = (kind: string) => () => addLink("weave-sample", { kind, mac: "01:00:00:00:00:00" });

const probes: Readonly<Record<OptionId, Query | Sample>> = {
  // A missing /dev/net/tun does not count here, because preflight.ts reports it.
  tun: () => !existsSync("/dev/net/tun") || closeSync(openSync("/dev/net/tun", "r+")),
  veth: link("veth"),
  bridge: link("bridge"),
  vxlan: link("vxlan"),
  seccomp: () => existsSync("/proc/sys/kernel/seccomp"),
  btf: () => existsSync("/sys/kernel/btf/vmlinux"),
  routingRules: () => listRoutingRules(),
  inetTables: table("inet"),
  bridgeTables: table("bridge", (to) => to.addChain("in", { type: "filter", hook: "input", priority: 0 })),
  netdevTables: table("netdev", (to) =>
    to.addChain("in", { type: "filter", hook: "ingress", priority: 0, device: "lo" }),
  ),
  egress: table("netdev", (to) => to.addChain("out", { type: "filter", hook: "egress", priority: 0, device: "lo" })),
  ranges: table("inet", (to) => to.addSet({ name: "ranges", key: ["ifname", "ipv4_addr"], flags: ["interval"] })),
  counter: rule(rules.counter),
  objref: table("inet", (to) => {
    to.addCounter("named");
    to.addRule("sample", [rules.counterNamed("named")]);
  }),
  ct: rule(rules.match("ct state", "==", "new")),
  fib: rule(rules.match("fib daddr type", "==", "local")),
  reject: rule(rules.resetTcp("not_exposed")),
  limit: rule(rules.limitPerSecond({ packets: 1, burst: 1 })),
  nat: rule(rules.translateTo("192.0.2.1")),
  labels: rule(rules.hasLabel(0)),
  zones: rule(rules.assign("ct original zone", 1)),
  masq: rule(rules.masquerade()),
  numgen: rule(rules.match({ sequence: 2 }, "==", 0)),
  socket: rule(rules.fromCgroup(1, 1)),
  fwd: rule(rules.forwardTo(1), "netdev"),
  reversePath: table("inet", (to) => {
    to.addChain("in", { type: "filter", hook: "input", priority: 0 });
    to.addRule("in", [rules.match("fib saddr . iif oif", "==", 0)]);
  }),
  ownedTables: () => {
    const to = new Transaction({ family: "inet", name: tableName });
    to.addTable(true);
    return check(to);
  },
  ctNetlink: () => mayHaveModule("nf_conntrack_netlink"),
  // Only look for these two modules, because loading them would change the host: br_netfilter filters all bridges, and
  // ipip adds an interface to every namespace.
  bridgeFilter: () => mayHaveModule("br_netfilter"),
  ipip: () => mayHaveModule("ipip"),
  ingressPrograms: () => {
    if (mayHaveModule("cls_bpf") && mayHaveModule("sch_ingress")) return true;
    // Newer kernels have tcx, which needs neither module. So test whether a program can be attached to a device.
    const injector = openInjector();
    return injector >= 0 && closeSync(injector);
  },
};

/** Maps an option to the option that its probe depends on. If both probes fail, only the prerequisite is reported. */
const prerequisites: Readonly<Partial<Record<OptionId, OptionId>>> = {
  objref: "counter",
  labels: "ct",
  zones: "ct",
  reversePath: "fib",
  egress: "netdevTables",
  fwd: "netdevTables",
  ownedTables: "inetTables",
  ingressPrograms: "tun",
};

/** Returns the options in `ids` that the kernel lacks. An option that cannot be checked counts as present. */
export async function missingOptions(ids: readonly OptionId[] = allOptions): Promise<readonly KernelOption[]> {
  const failed = new Set<OptionId | undefined>();
  const samples: (Sample & { readonly id: OptionId })[] = [];
  for (const id of ids) {
    const probe = probes[id];
    if (typeof probe !== "function") samples.push({ ...probe, id });
    else if (!(await passes(probe))) failed.add(id);
  }
  for (const [family, some] of Map.groupBy(samples, (sample) => sample.family)) {
    // Try all samples in one check first: each check takes some milliseconds, and most kernels accept them all.
    if (await accepts(family, some)) continue;
    for (const sample of some)
      if (!failed.has("inetTables") && !(await accepts(family, [sample]))) failed.add(sample.id);
  }
  return ids.filter((id) => failed.has(id) && !failed.has(prerequisites[id])).map((id) => kernelOptions[id]);
}

function accepts(family: TableFamily, samples: readonly Sample[]): Promise<boolean> {
  const to = new Transaction({ family, name: tableName });
  to.addTable();
  to.addChain("sample");
  for (const { add } of samples) add(to);
  return passes(() => check(to));
}

async function passes(query: Query): Promise<boolean> {
  try {
    return (await query()) !== false;
  } catch (error) {
    const errno = error instanceof WeaveError ? error.facts["errno"] : (error as NodeJS.ErrnoException).code;
    return !unsupported.includes(String(errno));
  }
}

/** Whether a kernel module is loaded, built in or installed. Also true if that cannot be determined, as in a pod. */
function mayHaveModule(module: string): boolean {
  if (existsSync(`/sys/module/${module}`)) return true;
  const directory = `/lib/modules/${release()}`;
  const pathIn = (list: string) =>
    new RegExp(`^[^:\\n]*/${module}\\.ko[.a-z]*`, "m").exec(readFileSync(`${directory}/${list}`, "utf8"))?.[0];
  try {
    const file = pathIn("modules.dep");
    return file === undefined ? pathIn("modules.builtin") !== undefined : existsSync(resolve(directory, file));
  } catch {
    return true;
  }
}
