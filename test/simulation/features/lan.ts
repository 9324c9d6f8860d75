/**
 * One LAN to which all hosts have cables, and the kernel's part of a LAN port. Hellos arrive at once and are never lost. They pass
 * through the port's real nftables rules, which open and block it.
 */
import { assert } from "../../../base/assert.ts";
import type { FeatureContext } from "../../../features/feature.ts";
import { helloEveryMs } from "../../../features/lan/election.ts";
import { helloEtherType, lanPortLeaseMs, lanSets, lanTableOf } from "../../../features/lan/lan-rules.ts";
import type { LanFrames } from "../../../features/lan/lan-socket.ts";
import type { LanPlatform } from "../../../features/lan/platform.ts";
import { lanPorts } from "../../../features/lan/settings.ts";
import { sleeveMark } from "../../../host/devices/bridge.ts";
import type { Kernel } from "../../../host/kernel/state.ts";
import type { Link } from "../../../host/netlink/link.ts";
import type { Rule } from "../../../host/nftables/rules.ts";
import type { Host } from "../host.ts";
import type { World } from "../world.ts";
import type { Machine, Port } from "./machine.ts";

/** The part of `site.ts` that the LAN uses. */
export interface Member {
  readonly host: Host;
  readonly machine: Machine;
  readonly router: { readonly context: FeatureContext } | undefined;
}

const inboxMax = 256;
/** A port that lost the LAN while its router was paused forwards until its lease ends. */
const overlapHellosMax = lanPortLeaseMs / helloEveryMs + 3;

export class Lan {
  readonly members: Member[] = [];
  readonly #world: World;

  constructor(world: World) {
    this.#world = world;
  }

  /** The ports of a host that pass frames between the LAN and a bridge. */
  forwardersOf(member: Member): readonly Port[] {
    return connectedPorts(member).filter((port) => port.master !== undefined && isIn(member, port, lanSets.open.name));
  }

  kernelOf(member: Member, inKernel: <T>(call: () => T) => Promise<T>): LanPlatform {
    const { machine } = member;
    const portOf = (name: string) => machine.ports.find((port) => port.name === name) as Port;
    const change = (name: string, changes: Partial<Port>) => inKernel(() => machine.changePort(name, changes));
    const releaseInterface = async (kernel: Kernel, name: string) => {
      await change(name, { isTaken: false, master: undefined });
      await kernel.set(`LAN port ${name}`, { tables: [{ ...lanTableOf(name), chains: [] }] });
      portOf(name).sets.clear();
    };
    return {
      getLink: (name) => inKernel(() => linkOf(machine, name)),
      ownAddresses: () => [],
      refusalOf: async () => undefined,
      takeInterface: (_kernel, { name }) => change(name, { isTaken: true }),
      releaseInterface,
      async releaseLanPorts(kernel, kept = []) {
        for (const { name } of machine.ports) if (!kept.includes(name)) await releaseInterface(kernel, name);
      },
      joinBridge: (_kernel, name, master) => change(name, { master }),
      leaveBridge: (name) => change(name, { master: undefined }),
      isOpen: (name) => inKernel(() => isIn(member, portOf(name), lanSets.open.name)),
      listLanMacs: async () => [],
      setLanMacs: () => inKernel(() => {}),
      forgetBehindTap: async () => {},
      emptyTap: async () => {},
      openSocket: (index) => this.#socket(member, machine.ports[index] as Port),
    };
  }

  #socket(member: Member, port: Port): LanFrames {
    port.inbox = [];
    return {
      hasCarrier: () => port.isPlugged,
      take: (count) => port.inbox.splice(0, count),
      send: (frame) => Buffer.from(frame).readUInt16BE(12) !== helloEtherType || this.#sendHello(member, port, frame),
      close: () => {},
    };
  }

  #sendHello(sender: Member, port: Port, frame: Uint8Array): boolean {
    // An unplugged port's rules see the frame too.
    if (!passes(sender, port, "leaving", frame) || !port.isPlugged) return false;
    for (const member of this.members)
      for (const other of connectedPorts(member)) {
        if (other === port || !other.isTaken) continue;
        // A packet socket gets its copy before the ingress hook.
        if (other.inbox.length < inboxMax) other.inbox.push(frame);
        passes(member, other, "arriving", frame);
      }
    this.#checkAlone(sender, port);
    return true;
  }

  /** Without a running router nothing can end a loop, so the rule counts hellos and not time. */
  #checkAlone(sender: Member, port: Port): void {
    const hasRival = (member: Member) =>
      this.forwardersOf(member).some((other) => other !== port) && hears(member, sender) && hears(sender, member);
    const rival = this.forwardersOf(sender).includes(port) ? this.members.find(hasRival) : undefined;
    port.overlapHellos = rival ? port.overlapHellos + 1 : 0;
    if (rival && port.overlapHellos === overlapHellosMax + 1)
      this.#world.violate(`${sender.host.name} and ${rival.host.name} both forward for the LAN for too long`);
  }
}

/**
 * A router ignores the hellos of its clone, of ejected hosts, and of hosts that it has never met
 * (features/lan/README.md#electing-a-forwarder).
 */
function hears(listener: Member, speaker: Member): boolean {
  const { key } = speaker.host.identity;
  const context = listener.router?.context;
  if (listener === speaker || context === undefined) return true;
  const isKnown =
    context.peers()?.has(key) === true || context.values.get(lanPorts.nameOf({ host: key })) !== undefined;
  return key !== context.self && isKnown && context.mayUseNetwork(key, 0);
}

function connectedPorts({ host, machine }: Member): readonly Port[] {
  return host.twin.asleep ? [] : machine.ports.filter(({ isPlugged }) => isPlugged);
}

function linkOf({ ports }: Machine, name: string): Link | undefined {
  const index = ports.findIndex((port) => port.name === name);
  const port = ports[index];
  const alias = port?.isTaken ? "weave-lan:up:0:" : undefined;
  return port && ({ index, name, mac: "02:00:00:00:00:01", master: port.master, alias } as Link);
}

function isIn({ host }: Member, port: Port, set: string): boolean {
  return (port.sets.get(set) ?? 0) > host.localNow;
}

/** Follows a hello through a chain of the port's table. */
function passes(member: Member, port: Port, chain: string, frame: Uint8Array): boolean {
  const table = member.machine.table(lanTableOf(port.name).name);
  const fields: Readonly<Record<string, number>> = {
    "ether type": helloEtherType,
    "@ll,112,32": Buffer.from(frame).readUInt32LE(14),
    "meta mark": sleeveMark,
  };
  const verdictOf = (rule: Rule): boolean | undefined => {
    for (const statement of rule) {
      if ("refuse" in statement) return false;
      if ("verdict" in statement)
        return statement.chain ? passes(member, port, statement.chain, frame) : statement.verdict === "accept";
      if ("change" in statement) {
        const timeoutMs =
          table?.sets?.find(({ name }) => name === statement.set)?.timeoutMs ?? Number.POSITIVE_INFINITY;
        port.sets.set(statement.set, statement.change === "delete" ? 0 : member.host.localNow + timeoutMs);
        continue;
      }
      assert("match" in statement, "the model of the LAN knows each statement that a hello meets");
      const { match, operator, operand } = statement;
      const isEqual =
        typeof operand === "object" && "set" in operand
          ? isIn(member, port, operand.set)
          : fields[match as string] === operand;
      if (isEqual !== (operator === "==")) break;
    }
    return undefined;
  };
  for (const rule of table?.chains.find(({ name }) => name === chain)?.rules ?? []) {
    const verdict = verdictOf(rule);
    if (verdict !== undefined) return verdict;
  }
  return true;
}
