/**
 * Schemathesis tests a real router against `api/openapi.yaml`. It reads the document independently of test/api/description.ts, and
 * also tries what api.slow.test.ts does not: other methods and media types, and sequences of calls.
 */
import { once } from "node:events";
import { type AddressInfo, connect, createServer } from "node:net";
import { fileURLToPath } from "node:url";
import { expect, onTestFinished, test } from "vitest";
import { hostNamed, readLab } from "../../../weave-cli/lab/state.ts";
import { descriptionFile } from "../../api/description.ts";
import { schemathesis } from "../../api/schemathesis.ts";
import { meshLab } from "../support/mesh-lab.ts";

const excludedPaths = [
  // These end the router, or never end their response.
  "/v1/stop",
  "/v1/leave",
  "/v1/events",
  // A number names a process here, and this machine has other processes than the lab's.
  "/v1/containers",
  // This waits up to 30 seconds for each key that no host has.
  "/v1/members/recovery-key",
  // These wait up to 50 seconds for records that a host lacks.
  "/v1/applied",
  "/v1/enforcement",
];

const lab = meshLab({ hosts: 2 });

/** Schemathesis speaks only TCP. Returns a port on loopback that leads to the socket. */
async function tcpPortFor(socket: string): Promise<number> {
  const relay = createServer((caller) => {
    const router = connect(socket);
    caller.pipe(router).pipe(caller);
    for (const end of [caller, router]) end.on("error", () => [caller, router].map((either) => either.destroy()));
  });
  onTestFinished(() => void relay.close());
  await once(relay.listen(0, "127.0.0.1"), "listening");
  return (relay.address() as AddressInfo).port;
}

test("Schemathesis finds no response that differs from the description", { timeout: 1_300_000 }, async () => {
  const port = await tcpPortFor(`${hostNamed(await readLab(lab.name), "h1").directory}/run/weave.sock`);
  const words = [
    "run",
    fileURLToPath(descriptionFile),
    `--url=http://127.0.0.1:${port}`,
    ...excludedPaths.map((path) => `--exclude-path=${path}`),
    // This check expects every valid text to be accepted, but no schema can require that a name exists.
    "--exclude-checks=positive_data_acceptance",
    "--no-color",
    "--request-timeout=5",
    "--generation-database=none",
  ];
  const { status, stdout } = await schemathesis(words, 900_000);
  expect(status, stdout).toBe(0);
});
