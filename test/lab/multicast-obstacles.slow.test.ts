/** Multicast finds its listeners behind a host that relays no unicast, and behind a policy that allows nothing. */

import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { netnsOfName } from "../../host/netns.ts";
import { containerNamed, readLab } from "../../weave-cli/lab/state.ts";
import { meshLab, until } from "./mesh-lab.ts";
import { awaitUnheard, listen, startStream } from "./multicast-programs.ts";

const lab = meshLab({ hosts: 3, topology: "line", words: ["--flag=--relay=off"] });

test("between hosts that only a host with --relay off connects", async () => {
  const stream = startStream(lab, "h1c1", "239.1.2.3");
  await awaitUnheard(lab, "h1c1");
  const listener = await listen(lab, "h3c1", "239.1.2.3");
  await listener.receives(50);
  expect((await lab.client("h1").call("GET /v1/trace", { to: "h3" })).path).not.toBe("sleeve");
  await Promise.all([stream.stop(), listener.stop()]);
});

const closed = `
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: { name: closed, namespace: shop }
spec: { podSelector: {}, policyTypes: [Ingress, Egress] }
`;

test("to a container that may neither open nor accept connections", async () => {
  const folder = await mkdtemp(join(tmpdir(), "weave-multicast-"));
  onTestFinished(() => rm(folder, { recursive: true, force: true }));
  await writeFile(join(folder, "closed.yaml"), closed);
  await lab.ok(
    "h2",
    "weave",
    "attach",
    "--label",
    "app=db",
    "--namespace",
    "shop",
    netnsOfName(containerNamed(await readLab(lab.name), "h2c1").container.netns),
  );
  await lab.ok("h1", "weave", "policy", "apply", folder);
  await until(async () => (await lab.exec("h2c1", "ping", "-c1", "-W1", lab.address("h1c1"))).status === 1, {
    what: "the policy to hold",
  });
  startStream(lab, "h1c1", "239.1.2.4");
  await awaitUnheard(lab, "h1c1");
  await listen(lab, "h2c1", "239.1.2.4");
});
