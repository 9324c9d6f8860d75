/**
 * Keeps the machine's clocks, entropy and timers out of a simulation. A router that used one of them would play the same seed
 * differently each time, and the command that a failed test prints would not repeat the failure.
 */

const forbidden: readonly (readonly [owner: object, name: string])[] = [
  [Math, "random"],
  [Date, "now"],
  [performance, "now"],
  [process, "hrtime"],
  [process.hrtime, "bigint"],
  [process, "uptime"],
  [globalThis, "setTimeout"],
  [globalThis, "setInterval"],
  [globalThis, "setImmediate"],
  [globalThis, "fetch"],
  [crypto, "getRandomValues"],
  [crypto, "randomUUID"],
];

/**
 * Runs the synchronous `body`, during which the forbidden functions and `new Date()` throw. Each use is also passed to `report`
 * with its stack, because the caller may catch the error.
 */
export function isolated<T>(report: (problem: string) => void, body: () => T): T {
  const refuse = (name: string): never => {
    const error = new Error(`a simulated router used ${name} of the real machine`);
    report(error.stack ?? error.message);
    throw error;
  };
  const held = forbidden.map(([owner, name]) => [owner, name, Object.getOwnPropertyDescriptor(owner, name)] as const);
  const RealDate = globalThis.Date;
  for (const [owner, name] of forbidden)
    Object.defineProperty(owner, name, { value: () => refuse(name), configurable: true, writable: true });
  globalThis.Date = new Proxy(RealDate, {
    // With an argument the constructor only converts a time.
    construct: (target, args) => (args.length === 0 ? refuse("new Date") : Reflect.construct(target, args)),
  });
  try {
    return body();
  } finally {
    globalThis.Date = RealDate;
    for (const [owner, name, descriptor] of held) {
      if (descriptor) Object.defineProperty(owner, name, descriptor);
      else Reflect.deleteProperty(owner, name);
    }
  }
}
