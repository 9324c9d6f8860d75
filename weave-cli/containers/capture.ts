/**
 * `weave capture CONTAINER`: runs tcpdump on the host's end of the container's interface, where packets are not
 * encrypted.
 */

import { WeaveClient } from "../../api/client.ts";
import { invalidField } from "../../api/error.ts";
import { WeaveError } from "../../base/error.ts";
import { runInForeground } from "../../host/run.ts";
import { assertRoot } from "../error.ts";
import { attachedAs } from "./ps.ts";

export interface CaptureOptions {
  readonly write?: string;
  readonly interface?: string;
}

export async function capture([container = "", ...filter]: readonly string[], options: CaptureOptions): Promise<void> {
  assertRoot("capture");
  const { write, interface: wanted } = options;
  const [found, secondMatch] = attachedAs(container, await new WeaveClient().call("GET /v1/containers")).filter(
    ({ hostInterface, interface: own }) => hostInterface !== null && (wanted === undefined || own === wanted),
  );
  if (found?.hostInterface == null)
    throw new WeaveError(
      "CONTAINER_UNKNOWN",
      `${container} is not attached to this host; run weave ps to list attached containers`,
      {
        container,
      },
    );
  if (secondMatch !== undefined)
    throw invalidField("interface", `${container} has several interfaces. Choose one with --interface NAME`);
  // -l and -U make tcpdump write each packet at once, so that a program that reads from the pipe need not wait.
  const output = write === undefined ? ["-l"] : ["-U", "-w", write];
  process.exitCode = await runInForeground("tcpdump", ["-n", "-i", found.hostInterface, ...output, ...filter]);
}
