/**
 * The controller's place in the mesh: a router's state machines without port, datapath and disk. It dials the nodes' routers,
 * and reads the members and the address ring from them after each start.
 */

import { type EventOutput, event } from "../../base/machine.ts";
import { realCrypto, systemRandom } from "../../crypto/primitives.ts";
import { TcpTransport } from "../../mesh/tcp.ts";
import { noPort } from "../../mesh/wire.ts";
import type { RouterConfig } from "../../router/config/config.ts";
import { coreOptions } from "../../router/config/core-options.ts";
import { createRouterCore } from "../../router/core.ts";
import { Drive, transportKinds } from "../../router/drive.ts";
import { validateValue } from "../../router/shared-values.ts";
import type { RouterStatus } from "../../router/status/router-status.ts";
import type { Keys } from "./keys.ts";

export interface AdminPeer extends Pick<Drive<RouterStatus>, "request" | "status">, AsyncDisposable {}

export interface AdminPeerOptions {
  readonly keys: Keys;
  /** The routers' options. */
  readonly config: RouterConfig;
  readonly report: (event: EventOutput) => void;
}

const tellTimeEveryMs = 1_000;
const ignore = () => {};

/**
 * `founds`: it creates the address ring, and does not wait for that of a node. `mayAct` is asked before each network operation,
 * because a process that was paused may read a request before its timers run.
 */
export function startAdminPeer(
  { keys, config, report }: AdminPeerOptions,
  founds: boolean,
  mayAct: () => boolean,
): AdminPeer {
  const durable = { get: () => undefined, keys: () => [] };
  const core = createRouterCore(
    { crypto: realCrypto, random: systemRandom, durable, validateValue },
    {
      ...coreOptions(config, keys.admin.seed, 0, { found: keys.recovery, unixMs: Date.now() }),
      name: "weave-controller",
      port: noPort,
      targets: [],
      relayKbits: 0,
      overlayMtu: undefined,
      // The same at each start. Otherwise a node could show a launch proof of an earlier start as that of a clone, and fence its admin.
      bootNonce: new Uint8Array(8),
      // The genesis is the same each time, so a crash during the first start cannot leave two meshes.
      founds,
    },
  );
  const driver = new Drive(core, {
    now: () => performance.now(),
    crash(error) {
      throw error;
    },
    persist: ignore,
    allocated: ignore,
    took: ignore,
  });
  const transport: TcpTransport = new TcpTransport(
    { identitySeed: keys.admin.seed, host: undefined, port: noPort, defaultPort: config.port, acceptedMax: 0 },
    (input) => driver.feed(input),
  );
  driver.on("event", report);
  driver.on(transportKinds, (output) => {
    if (mayAct()) transport.execute(output);
  });
  const tellTime = () => driver.feed({ kind: "unix-time", unixMs: Date.now() });
  tellTime();
  driver.start();
  const clock = setInterval(tellTime, tellTimeEveryMs);
  report(event("info", "admin-started", { id: keys.admin.id, founds }));
  return {
    request: (body) => driver.request(body),
    status: () => driver.status(),
    async [Symbol.asyncDispose]() {
      clearInterval(clock);
      await driver.request({ kind: "stop", leave: false });
      driver.end();
      await transport.stop();
    },
  };
}
