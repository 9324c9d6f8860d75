/** Unmodified software in containers on different hosts: nginx with curl, tcpdump and podman. Speed is measured elsewhere. */

import { createHash, randomBytes } from "node:crypto";
import { existsSync, mkdtempSync, readFileSync } from "node:fs";
import { rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, expect, onTestFinished, test } from "vitest";
import { meshLab, until } from "../support/mesh-lab.ts";
import { busyboxImage, makeBusyboxImage, podmanClear, podmanSetUp } from "../support/runtimes/podman-host.ts";
import { eventually } from "../support/steps.ts";

const lab = meshLab({ hosts: 2, ipv6: true });
const directory = mkdtempSync(join(tmpdir(), "weave-clients-"));
// A container's storage may still be busy for a moment, and a failure here would leave the lab behind.
afterAll(() => rm(directory, { recursive: true, force: true, maxRetries: 10, retryDelay: 300 }));

test("nginx serves a file of 50 MB to curl, in both families", async () => {
  const content = randomBytes(50e6);
  await writeFile(join(directory, "file"), content);
  const places = ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"].map(
    (one) => `${one}_temp_path ${directory}/${one};`,
  );
  await writeFile(
    join(directory, "nginx.conf"),
    `daemon off; user root; pid ${directory}/nginx.pid; events {}
    http { access_log off; ${places.join(" ")} sendfile on; server { listen 80; listen [::]:80; root ${directory}; } }`,
  );
  const nginx = lab.start("h2c1", "nginx", "-c", join(directory, "nginx.conf"), "-e", "stderr");
  await eventually(() => lab.ok("h2c1", "ss", "-Hltn")).toContain("[::]:80");
  for (const address of [lab.address("h2c1"), `[${lab.ipv6("h2c1")}]`]) {
    const fetched = await lab.ok("h1c1", "sh", "-c", `curl -gsS --noproxy '*' 'http://${address}/file' | sha256sum`);
    expect(fetched).toContain(createHash("sha256").update(content).digest("hex"));
  }
  await nginx.stop();
});

test("capture shows the packets of a stream as the container sends them", async () => {
  const stream = lab.start("h1c1", "ping", "-i0.01", "-s1000", "-pabcd", lab.address("h2c1"));
  const file = `${directory}/packets`;
  const { id } = (await lab.json<readonly { readonly id: string }[]>("h1", "ps"))[0] as { readonly id: string };
  const capture = lab.start("h1", "weave", "capture", id, "icmp", "--write", file);
  const payload = Buffer.from("abcd".repeat(20), "hex");
  await until(async () => existsSync(file) && readFileSync(file).includes(payload), { what: "the captured packets" });
  await capture.stop("SIGINT");
  expect((await lab.exec("h1", "weave", "capture", "unknown")).status).toBe(4);
  await stream.stop();
});

test("weave attach joins a container of podman that has no network", async () => {
  const podman = (...words: string[]) => lab.ok("h1", "podman", ...words);
  onTestFinished(() => podmanClear(lab, "h1"));
  await makeBusyboxImage(directory);
  await podmanSetUp(lab, "h1", directory);
  await podman("run", "--detach", "--network=none", "--name=web", busyboxImage);
  const address = (await lab.ok("h1", "weave", "attach", "web")).trim();
  await podman("exec", "web", "sh", "-c", "echo hello >/tmp/page; httpd -h /tmp");
  expect(await lab.ok("h2c1", "curl", "-sS", "--noproxy", "*", `http://${address}/page`)).toBe("hello\n");
  expect(await lab.ok("h1", "weave", "ps")).toContain(address);
  await lab.ok("h1", "weave", "detach", "web");
  expect(await podman("exec", "web", "ip", "-o", "link")).not.toContain("ethwe");
});
