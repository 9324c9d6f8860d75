/**
 * docs/guides/share.md: the admin h1 cannot take more of a host than that host's root has agreed to. h2 is the friend, and h3 has joined for
 * all networks. h1 is the gateway to a site, whose machine also has a public address and answers with the client's address.
 */
import { expect, test } from "vitest";
import { meshLab } from "../support/mesh-lab.ts";
import { cniCaller, network as cniNetwork } from "../support/runtimes/cni-calls.ts";
import { scratchPods } from "../support/runtimes/scratch-pods.ts";
import { eventually, failure, stepsOn, underlayOf } from "../support/steps.ts";
import { addressServer, machine, siteAddressOf, siteNetwork, siteOf } from "../support/topologies/site.ts";

const lab = meshLab({ hosts: 3, containers: 0 });
const { weave, tries, sh, invite, pings, reaches, statusOf } = stepsOn(lab);
const [publicNetwork, publicAddress] = ["203.0.113.0/24", "203.0.113.9"];
const site = siteOf(lab, [publicAddress]);
const newPod = scratchPods();
const [admin, friend, member] = ["h1", "h2", "h3"] as const;
const gateway = siteAddressOf(admin);

async function attach(host: string, ...words: string[]) {
  const pod = await newPod();
  const address = /[\d.]{7,}/.exec(await weave(host, "attach", ...words, pod.path))?.[0] ?? "";
  return { address, pod };
}
const join = async (host: string, ...flags: string[]) =>
  weave(host, "join", await invite(admin, `--address=${underlayOf(admin)}`, ...flags), `--name=${host}`);
const restart = (host: string) => sh(host, "weave stop; weave launch; weave status --ready --wait 60s");
const resetAdminAndMember = () => Promise.all([admin, member].map((host) => weave(host, "reset", "--force")));
const routeOn = async (host: string, network: string) =>
  (await lab.client(host).call("GET /v1/routes")).routes.find((route) => route.network === network);
const hasMeshAddress = async (host: string) => (await sh(host, "ip -4 address")).includes("weave:host");
let web = "";
let added = 0;

/** Adds a container of CNI whose gateway is its host, and returns the error or `added`. */
async function addWithGateway(host: string, network?: string): Promise<string> {
  const plugins = "/run/cni-plugins";
  await weave(host, "cni", "install", `--bin-dir=${plugins}`, `--conf-dir=${plugins}.d`);
  const container = { container: `pod${added++}`, netns: (await newPod()).path };
  const call = cniCaller(() => lab.name, host, plugins);
  const { status, output } = await call({
    command: "ADD",
    ...container,
    config: cniNetwork({ isGateway: true, network }),
  });
  return status === 0 ? "added" : JSON.stringify(output);
}

test("the friend stays in its network when the admin ends the confinement, and both see what waits", async () => {
  await sh(admin, "weave network add shared; weave network add backups");
  await site.connect(admin);
  await sh(admin, `ip route add ${publicNetwork} via ${machine}`);
  await weave(friend, "reset", "--force");
  await weave(admin, "host", "rm", friend);
  const limited = "shared. This host is limited to shared, and only root on this host can extend the limit";
  expect(await join(friend, "--network=shared")).toContain(limited);
  expect(await weave(friend, "status")).toContain(`Networks: ${limited}`);
  web = (await attach(admin)).address;
  const [theirs, own] = [await attach(admin, "--network=shared"), await attach(friend, "--network=shared")];
  await sh(admin, `weave route add ${siteNetwork}`);
  expect((await tries(admin, "route", "add", publicNetwork)).stderr).toContain(`weave route accept ${publicNetwork}`);
  await lab.settled(admin, friend);
  const { members } = await lab.client(admin).call("GET /v1/members");
  expect(members.flatMap(({ limit }) => limit ?? [])).toHaveLength(1);

  const awaited = /h2 has not accepted all of its networks, and currently uses shared\. .*: weave network accept --all/;
  expect(await weave(admin, "host", "unconfine", friend)).toMatch(awaited);
  expect(await weave(admin, "host", "ls")).toMatch(awaited);
  expect((await tries(admin, "network", "accept", friend)).stderr).toContain(
    "On that host, run: weave network accept --all",
  );
  await site.becomes(member, machine, gateway);
  for (const isRestarted of [false, true]) {
    if (isRestarted) await restart(friend);
    await lab.settled(admin, friend);
    expect(await weave(friend, "status")).toMatch(/^Networks: shared\. .* run weave network accept --all$/m);
    expect((await own.pod.run("ping", "-c1", "-w20", theirs.address)).status).toBe(0);
    expect(await hasMeshAddress(friend)).toBe(false);
    const probes = [pings(friend, web), site.seenAs(friend, machine), site.seenAs(friend, publicAddress)];
    expect(await Promise.all(probes)).toEqual([false, undefined, undefined]);
    expect(await tries(friend, "attach", own.pod.path)).toMatchObject(failure(5, "confined to shared"));
  }
});

test("the friend's root accepts one more network, and each route needs its agreement too", async () => {
  const granted = await weave(admin, "host", "confine", friend, "shared", "backups", "weave");
  expect(granted).toContain("weave network accept backups weave");
  await lab.settled(admin, friend);
  expect(await weave(friend, "status")).toContain("weave network accept backups weave");
  expect(await weave(friend, "network", "accept", "weave")).toContain("this host may use weave, shared");
  await reaches(friend, web);
  expect(await tries(friend, "attach", "--network=backups", (await newPod()).path)).toMatchObject(
    failure(5, "confined"),
  );
  await lab.settled(admin, friend);
  expect(await weave(admin, "host", "ls")).toMatch(/uses weave, shared\. .*: weave network accept backups$/m);

  const { stderr } = await tries(admin, "route", "approve", "--use", friend, `${machine}/32`);
  expect(stderr).toContain(`weave route accept ${siteNetwork}`);
  await lab.settled(admin, friend);
  expect(await routeOn(friend, siteNetwork)).toMatchObject({ state: "active", unaccepted: "limit" });
  await weave(friend, "route", "accept", siteNetwork);
  await site.becomes(friend, machine, gateway);
  // The admin's approval is now known to be in force everywhere, so only the missing acceptance can close the route.
  await weave(friend, "route", "decline", siteNetwork);
  expect(await site.seenAs(friend, machine)).toBeUndefined();
});

test("a host's own programs keep their way to a public address until its root accepts the route", async () => {
  // The real server is behind the member's default route.
  await sh(friend, `ip address add ${publicAddress}/32 dev lo`);
  await lab.start(friend, process.execPath, "-e", addressServer, "80").printed("listening");
  await sh(member, `ip route replace default via ${underlayOf(friend)}`);
  await lab.settled(admin, member);
  expect(await routeOn(member, publicNetwork)).toMatchObject({ state: "active", unaccepted: "public" });
  const { pod } = await attach(member, `--route=${publicNetwork}`);
  const curl = ["curl", "-s", "--noproxy", "*", "-m2", `http://${publicAddress}/`] as const;
  await eventually(async () => (await pod.run(...curl)).stdout).toBe(gateway);
  expect(await site.seenAs(member, publicAddress)).toBe(underlayOf(member));
  const remedy = `weave route accept ${publicNetwork}`;
  for (const words of [["status"], ["route", "ls"]]) expect(await weave(member, ...words)).toContain(remedy);

  await weave(member, "route", "accept", "203.0.113.0/25");
  expect(await site.seenAs(member, publicAddress)).toBe(underlayOf(member));
  await sh(member, remedy);
  await site.becomes(member, publicAddress, gateway);
  await restart(member);
  expect(await routeOn(member, publicNetwork)).toMatchObject({ unaccepted: null });
  await weave(member, "route", "decline", publicNetwork);
  expect(await site.seenAs(member, publicAddress)).toBe(underlayOf(member));
});

test("a route to the host's name server waits for its root too", async () => {
  await site.becomes(member, machine, gateway);
  await sh(member, `echo nameserver ${machine} >/run/resolv.conf; mount --bind /run/resolv.conf /etc/resolv.conf`);
  await eventually(() => site.seenAs(member, machine)).toBeUndefined();
  const traced = await tries(member, "trace", `${machine}:80`);
  expect(traced.stdout).toContain(
    `it contains one of this host's DNS servers. To accept it, run weave route accept ${siteNetwork}`,
  );
  await weave(member, "route", "accept", siteNetwork);
  await site.becomes(member, machine, gateway);
});

test("a host that an admin has merely confined is told that it has no limit", async () => {
  await weave(admin, "host", "confine", member, "shared");
  const unlimited = "shared. This host has no limit of its own";
  await lab.settled(admin, member);
  expect(await weave(member, "status")).toContain(`Networks: ${unlimited}`);
  for (const words of [["launch"], ["network", "accept", "shared"]])
    expect(await weave(member, ...words)).toContain(unlimited);
  expect(await weave(member, "host", "ls")).toMatch(/^h3 .* no limit +shared /m);
});

test("a mesh whose range is public gets a host's traffic only after its root accepts the range", async () => {
  await resetAdminAndMember();
  await sh(member, ": >/run/resolv.conf");
  await sh(admin, `ip route del ${publicNetwork}; weave launch --name=h1 --ipalloc-range=${publicNetwork}`);
  await lab.hostAddress(admin);
  await join(member);
  const remedy = `weave route accept ${publicNetwork}`;
  await eventually(async () => JSON.stringify(await statusOf(member))).toContain(remedy);
  expect(await site.seenAs(member, publicAddress)).toBe(underlayOf(member));
  const { address } = await attach(admin);
  await sh(admin, `weave route add ${siteNetwork}`);
  expect(await addWithGateway(member)).toContain(remedy);
  await sh(member, remedy);
  await reaches(member, address);
  await lab.settled(admin, member);
  expect(await sh(member, `ip route get ${machine}`)).toContain("dev weave");

  const undo = ["route", "decline", publicNetwork];
  await weave(member, "expose");
  expect(await tries(member, ...undo)).toMatchObject(failure(5, "weave hide"));
  await weave(member, "hide");
  await weave(member, ...undo);
  await site.becomes(member, publicAddress, underlayOf(member));
  expect(await sh(member, `ip route get ${machine}`)).not.toContain("dev weave");
  expect(await weave(member, "status")).toContain(remedy);
  await sh(member, remedy);
  await lab.settled(admin, member);
  expect(await sh(member, `ip route get ${machine}`)).toContain("dev weave");
  expect(await addWithGateway(member)).toBe("added");
  expect(await tries(member, ...undo)).toMatchObject(failure(5, "gateway"));
});

test("neither a route nor a gateway draws a name server in the mesh's range, until root exposes the host", async () => {
  const server = "10.36.0.53";
  const routeToServer = () => sh(member, `ip route get ${server}`);
  await resetAdminAndMember();
  await sh(member, `echo nameserver ${server} >/run/resolv.conf`);
  await sh(admin, `weave launch --name=h1; weave route add ${siteNetwork}`);
  await join(member);
  await eventually(() => weave(member, "status")).toMatch(/cannot apply the subnet routes.* 10\.36\.0\.53/);
  expect(await addWithGateway(member)).toContain(`DNS server ${server}`);
  expect(await routeToServer()).toContain(`via ${underlayOf(friend)}`);
  await weave(member, "expose");
  expect(await routeToServer()).toContain("dev weave");
  await eventually(() => sh(member, `ip route get ${machine}`)).toContain("dev weave");
  expect(await addWithGateway(member)).toBe("added");
});

test("neither the range nor a network's subnet draws a part of the host's VPN or LAN, until root agrees", async () => {
  const [behindVpn, inLan] = ["172.20.9.9", "172.20.1.200"];
  const routeTo = (address: string) => sh(member, `ip route get ${address}`);
  const outside = `via ${underlayOf(friend)}`;
  await resetAdminAndMember();
  await sh(member, `: >/run/resolv.conf; ip route add 172.16.0.0/12 ${outside}; ip route add 172.20.1.0/24 ${outside}`);
  await sh(admin, "weave launch --name=h1 --ipalloc-range=172.20.0.0/16");
  await weave(admin, "network", "add", "inside", "--subnet=172.20.1.128/25");
  await join(member);
  await eventually(() => weave(member, "status")).toMatch(/no mesh address.* reaches 172\.16\.0\.0\/12/);
  expect(await addWithGateway(member)).toContain("reaches 172.16.0.0/12");
  expect(await routeTo(behindVpn)).toContain(outside);
  await weave(member, "route", "accept", "172.20.0.0/16");
  await lab.settled(admin, member);
  expect(await routeTo(behindVpn)).toContain("dev weave");
  await weave(member, "route", "decline", "172.20.0.0/16");
  expect(await routeTo(behindVpn)).toContain(outside);
  await weave(member, "route", "accept", "172.20.0.0/16");

  expect(await addWithGateway(member, "inside")).toMatch(
    /traffic to 172\.20\.1\.0\/24.* weave expose --network inside/,
  );
  expect(await routeTo(inLan)).toContain(outside);
  await weave(member, "expose", "--network=inside");
  expect(await addWithGateway(member, "inside")).toBe("added");
});

test("a host with a cloud's route to 10.0.0.0/8 takes its address in the default range", async () => {
  await resetAdminAndMember();
  await sh(member, `ip route add 10.0.0.0/8 via ${underlayOf(friend)}`);
  await sh(admin, "weave launch --name=h1");
  await join(member);
  await reaches(member, (await attach(admin)).address);
});
