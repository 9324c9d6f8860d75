/**
 * `weave capture CONTAINER`: runs tcpdump on the host's end of the container's interface, where packets are not encrypted.
 */

import { WeaveClient } from "../api/client.ts";
import { invalidField } from "../api/error.ts";
import { WeaveError } from "../base/error.ts";
import { runInForeground } from "../host/run.ts";
import { assertRoot } from "./error.ts";
import { attachedAs } from "./ps.ts";

export interface CaptureOptions {
  readonly write?: string;
  readonly interface?: string;
}

export async function capture([container = "", ...filter]: readonly string[], options: CaptureOptions): Promise<void> {
  assertRoot("capture");
  const { write, interface: wanted } = options;
  const [found, other] = attachedAs(container, await new WeaveClient().call("GET /v1/containers")).filter(
    ({ hostInterface, interface: own }) => hostInterface !== null && (wanted === undefined || own === wanted),
  );
  if (found?.hostInterface == null)
    throw new WeaveError(
      "CONTAINER_UNKNOWN",
      `${container} is not attached to this host; weave ps lists the containers that are`,
      {
        container,
      },
    );
  if (other !== undefined)
    throw invalidField("interface", `${container} has several interfaces. Choose one with --interface NAME`);
  // Write each packet at once, for a reader of the pipe.
  const output = write === undefined ? ["-l"] : ["-U", "-w", write];
  process.exitCode = await runInForeground("tcpdump", ["-n", "-i", found.hostInterface, ...output, ...filter]);
}
