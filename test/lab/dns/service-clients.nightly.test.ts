/** Each kind of container gets a service address for its first query, and can use it (docs/reference/services.md). */
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { containerLab } from "../support/container-lab.ts";
import { until } from "../support/mesh-lab.ts";
import { busyboxImage, podman5Configure, podmanClear } from "../support/runtimes/podman-host.ts";

const fetchWeb = "sh -c 'wget -O- web 2>&1'";
const viaServiceAddress = /Connecting to web \(247\.67\.[\d.]+:80\).*hello/s;

describe.each([20, 28] as const)("Docker %i", (release) => {
  const lab = containerLab({ hosts: 1, ipv6: true, containers: 0 });
  const sh = (script: string) => lab.sh("h1", script);
  const replica = (name: string, network: string) =>
    sh(`docker run -d --name ${name} --network ${network} --label weave.service=web nginx`);

  beforeAll(async () => {
    await lab.startDocker("h1", { release });
    await sh("docker network create -d weave --ipam-driver null --internal closed");
    await replica("open", "weave");
    await replica("inner", "closed");
    await until(async () => (await lab.known("h1", "web")).includes(","), { what: "both replicas" });
    await lab.settled("h1");
  }, 280_000);
  afterAll(() => podmanClear(lab, "h1"));

  test.each([
    ["on the network weave", "--network weave"],
    ["on an internal network, without a default route", "--network closed"],
    ["with CAP_NET_ADMIN", "--network weave --cap-add NET_ADMIN"],
    ["with an allowlist", "--network weave --label weave.egress=web"],
    ["in the namespace of a replica", "--network container:open"],
  ])("a container %s", async (_, flags) => {
    expect(await sh(`docker run --rm ${flags} busybox ${fetchWeb}`)).toMatch(viaServiceAddress);
  });

  test("a container that is connected to a second network while it runs", async () => {
    await sh("docker run -d --name late --network weave busybox");
    const first = await sh(`docker exec late ${fetchWeb}`);
    await sh("docker network connect closed late");
    await lab.settled("h1");
    const second = await sh(`docker exec late ${fetchWeb}`);
    expect([first, second]).toEqual([
      expect.stringMatching(viaServiceAddress),
      expect.stringMatching(viaServiceAddress),
    ]);
    expect(second).not.toBe(first);
    await sh("docker network disconnect weave late");
    await lab.settled("h1");
    expect(await sh(`docker exec late ${fetchWeb}`)).toBe(second);
  });

  test("a client of the service address gets no IPv6 address, and SRV records lead to the service address", async () => {
    const client = await lab.attach("h1");
    const dig = (member: typeof client | string, words: string) => lab.sh(member, `dig @169.254.67.83 ${words}`);
    await sh("weave dns add web open --service http=80");
    await lab.settled("h1");
    expect(await dig("h1", "+short AAAA web")).toMatch(/^fd/);
    expect(await dig(client, "+short AAAA web")).toBe("");
    expect(await dig(client, "+noall +additional SRV _http._tcp.web.weave.internal")).toMatch(
      /^\S+\s.*A\s247\.67\.\S+$/,
    );
    // The advice on DNS for an old Docker mentions a Compose service, which is unrelated.
    expect(await lab.warnings("h1")).not.toMatch(/(?<!Compose )service/);
  });

  test("the status warns of a network of the host inside the service range", async () => {
    await sh("ip route add 247.67.9.0/24 dev eth0");
    await lab.settled("h1");
    expect(await lab.warnings("h1")).toContain("247.67.0.0/16 overlaps this host's network 247.67.9.0/24 on eth0");
  });

  // This test comes last, because podman's set-up hides the lab's namespaces from the host.
  test("a container of podman, even after its restart", async () => {
    await podman5Configure(lab, "h1", lab.directory);
    await sh(`podman load -qi ${lab.directory}/busybox.tar; podman network create -d weave weave`);
    await sh(`podman create --name client --network weave ${busyboxImage} ${fetchWeb}`);
    for (const _ of ["start", "restart"]) expect(await sh("podman start -a client")).toMatch(viaServiceAddress);
  });
});
