/**
 * Whether interfaces, routes or nftables' rules of this network namespace changed since one last looked, so that what is
 * looked after now and then is read, by programs that cost milliseconds, only when there may be something new. Our own
 * transactions of nftables (`nftables/kernel.ts`) do not count; our other changes lead to one look more. The kernel does not
 * report rules of iptables-legacy, so every `blindLooksMax`th look is blind: it says that interfaces, routes and rules changed.
 * The first look, an overflow, and a kernel that reports nothing say that everything changed.
 */
import { loadAddon } from "./addon.ts";

export interface KernelChanges {
  readonly interfaces: boolean;
  /** Routes, and the rules that choose a table of them. */
  readonly routes: boolean;
  /** nftables, and iptables on top of it. */
  readonly rules: boolean;
  /** The table of policies. The kernel reports all changes of this and the next two, so a blind look does not set them. */
  readonly policy: boolean;
  /** Our bridges, and containers' ports on them. */
  readonly ports: boolean;
  /** All other interfaces, and all addresses and routes. To read them takes longer with each port. */
  readonly host: boolean;
}

export interface KernelWatch {
  /** Since the last call. */
  take(): KernelChanges;
  /** The next `take` reports these again. */
  putBack(changes: KernelChanges): void;
}

/** As `native/kernel_watch.cc` sets them. */
const bits = { interfaces: 1, routes: 2, rules: 4, policy: 8, ports: 16, host: 32 } satisfies Record<
  keyof KernelChanges,
  number
>;
const kinds = Object.keys(bits) as readonly (keyof KernelChanges)[];
const everything = ~0;
const blind = bits.interfaces | bits.routes | bits.rules;
const blindLooksMax = 6;

/** All watches share two sockets, because the kernel copies each message for each socket. */
let sockets: readonly [number, number] | undefined;
const watches: { pending: number }[] = [];

/** For as long as the process lives. */
export function watchKernel(): KernelWatch {
  const addon = loadAddon();
  sockets ??= addon.openWatch();
  const [routeSocket, ruleSocket] = sockets;
  const own = { pending: everything };
  watches.push(own);
  let looks = 0;
  return {
    take() {
      const news = addon.takeChanges(routeSocket, ruleSocket);
      for (const watch of watches) watch.pending |= news;
      const changed = own.pending | (looks++ % blindLooksMax === 0 ? blind : 0);
      own.pending = 0;
      return Object.fromEntries(kinds.map((kind) => [kind, (changed & bits[kind]) !== 0])) as Record<
        keyof KernelChanges,
        boolean
      >;
    },
    putBack(changes) {
      for (const kind of kinds) if (changes[kind]) own.pending |= bits[kind];
    },
  };
}
