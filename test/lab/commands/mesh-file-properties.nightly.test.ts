/**
 * Random mesh files against real routers. h1 is the admin. Each case starts from the state that the one before has left.
 * The expected state comes from the file, and the actual one from the operations of `weave route ls` and the like.
 */
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { stringify } from "yaml";
import { applyFile, type Client, diffFile, exportMesh } from "../../../weave-cli/mesh-file/operations.ts";
import { readMeshFile } from "../../../weave-cli/mesh-file/read.ts";
import { networkPolicy, selecting, soon } from "../support/container-lab.ts";
import { meshLab } from "../support/mesh-lab.ts";

const lab = meshLab({ hosts: 3, containers: 0 });
const admin = "h1";
const hosts = ["h1", "h2", "h3"] as const;
const numRuns = 20;
const options = { numRuns, endOnFailure: true };
const timeout = 100_000 * numRuns;

const some = <Value>(keys: readonly string[], value: (key: string) => fc.Arbitrary<Value>) =>
  fc.record(Object.fromEntries(keys.map((key) => [key, value(key)])), {
    requiredKeys: [],
    noNullPrototype: true,
  }) as fc.Arbitrary<Record<string, Value>>;

const port = (ports: readonly string[], networks: readonly string[]) =>
  fc.record({
    ports: fc.constantFrom(...ports),
    container: fc.constantFrom("web", "game"),
    network: fc.constantFrom(...networks),
    host: fc.constantFrom(...hosts, undefined),
    masquerade: fc.boolean(),
  });

function hostOf(name: string, all: readonly string[]) {
  const confinements = fc.option(fc.subarray([...all]), { nil: undefined, freq: name === admin ? 1 : 3 });
  return confinements.chain((separate) => {
    const networks = ["weave", ...(separate ?? all)];
    const names = (route: string): fc.Arbitrary<Record<string, string>> =>
      route === "default"
        ? fc.constant({})
        : some(["printer", "nas"], () => fc.constantFrom("5", "6").map((last) => route.replace("0/24", last)));
    return fc.record({
      confinement: fc.constant<string[] | "none">(separate === undefined ? "none" : networks),
      expose: some(networks, () => fc.record({ from: fc.subarray(["wg0", "192.168.9.0/24"]) })),
      routes: some(["192.168.5.0/24", "192.168.6.0/24", "default"], (route) =>
        fc.record({ twoWay: route === "default" ? fc.constant(false) : fc.boolean(), names: names(route) }),
      ),
      usesRoutes: fc.subarray(["192.168.5.5/32", "default"]),
      acceptsRoutes: fc.subarray(["203.0.113.0/24", "198.51.100.0/24"]),
      names: some([`scanner-${name}`, `*.${name}-apps`], () => fc.subarray(["192.0.2.7", "192.0.2.8"])),
      publish: fc
        .tuple(port(["8080:80/tcp", "8080/tcp"], networks), port(["7000-7002/udp", "7001/udp"], networks))
        .chain((ports) => fc.subarray(ports))
        .map((ports) => ports.map((given) => ({ ...given, mayMove: given.host === undefined }))),
    });
  });
}

const files = some(["back", "shared"], (name) => fc.constant(name === "back" ? { subnet: "10.36.1.0/24" } : {})).chain(
  (networks) =>
    fc.record({
      networks: fc.constant(networks),
      hosts: fc.record({
        h1: hostOf("h1", Object.keys(networks)),
        h2: hostOf("h2", Object.keys(networks)),
        h3: hostOf("h3", Object.keys(networks)),
      }),
      policies: some(["shop/db", "default/proxy"], () => fc.constantFrom("a", "no", "0120")),
    }),
);
type File = typeof files extends fc.Arbitrary<infer Value> ? Value : never;

async function textOf(file: File): Promise<string> {
  const { members } = await lab.client(admin).call("GET /v1/members");
  const entries = Object.entries(file.hosts).map(([name, host]) => [
    name,
    { key: members.find((member) => member.name === name)?.key, ...host },
  ]);
  const policies = Object.entries(file.policies).map(([id, app]) => networkPolicy(id, selecting(app)));
  return stringify(
    { version: 1, networks: file.networks, hosts: Object.fromEntries(entries), policies },
    { version: "1.1" },
  );
}

/** Each right or opening that the file describes. */
function expectedFacts(file: File): readonly string[] {
  const facts = Object.entries(file.hosts).flatMap(([name, host]) =>
    [
      ...(host.confinement === "none" ? ["weave", "back", "shared"] : host.confinement).map(
        (network) => `may use ${network}`,
      ),
      ...Object.entries(host.expose).flatMap(([network, { from }]) =>
        ["", ...from].map((origin) => `exposed ${network} ${origin}`),
      ),
      ...Object.entries(host.routes).flatMap(([network, { twoWay, names }]) => [
        `announces ${network}`,
        `gateway ${network}`,
        ...(twoWay ? [`two-way ${network}`] : []),
        ...Object.entries(names).map(([given, address]) => `route name ${given} ${address}`),
      ]),
      ...host.usesRoutes.map((network) => `uses ${network}`),
      ...host.acceptsRoutes.map((network) => `accepts ${network}`),
      ...Object.entries(host.names).flatMap(([given, addresses]) => [
        ...(name === admin ? [] : [`may name ${given}`]),
        ...addresses.map((address) => `names ${given} ${address}`),
      ]),
      ...host.publish.flatMap(({ ports, container, network, host: target = "any", masquerade }) => {
        const service = `${network} ${container} ${ports.replace(/.*:/, "")}`;
        const needsApproval = name !== admin && !masquerade && target !== name;
        return [
          `publishes ${parseInt(ports, 10)} ${service} ${target} ${masquerade}`,
          ...(needsApproval ? [`may publish ${service}`] : []),
        ];
      }),
    ].map((fact) => `${name} ${fact}`),
  );
  return [...new Set(facts)].toSorted();
}

/** The admin reports the grants, and each host its own settings, so no fact depends on the speed of gossip. */
async function actualFacts(): Promise<readonly string[]> {
  const client = lab.client(admin);
  const short = (name: string) => name.replace(".weave.internal", "");
  const [{ members }, routes, names, ports] = await Promise.all([
    client.call("GET /v1/members"),
    client.call("GET /v1/routes"),
    client.call("GET /v1/names"),
    client.call("GET /v1/published"),
  ]);
  const own = hosts.map(async (host) => {
    const [{ routes, accepted }, { published }, { own }] = await Promise.all([
      lab.client(host).call("GET /v1/routes"),
      lab.client(host).call("GET /v1/published"),
      lab.client(host).call("GET /v1/settings"),
    ]);
    return [
      ...own.exposed.flatMap(({ network, from }) => ["", ...from].map((origin) => `exposed ${network} ${origin}`)),
      ...own.names.flatMap(({ name, addresses }) => addresses.map((address) => `names ${short(name)} ${address}`)),
      ...routes
        .filter((route) => route.host.name === host)
        .flatMap(({ network, twoWay }) => [`announces ${network}`, ...(twoWay ? [`two-way ${network}`] : [])]),
      ...accepted.map((network) => `accepts ${network}`),
      ...published.map(
        (port) =>
          `publishes ${parseInt(port.hostPorts, 10)} ${port.network} ${port.name} ${port.ports} ${port.mayMove ? "any" : port.host} ${port.masquerade}`,
      ),
    ].map((fact) => `${host} ${fact}`);
  });
  return [
    ...(await Promise.all(own)).flat(),
    ...members.flatMap(({ name, networks }) =>
      (networks?.map((network) => network.name) ?? ["weave", "back", "shared"]).map(
        (network) => `${name} may use ${network}`,
      ),
    ),
    ...routes.approvals.flatMap(({ host, network, names }) => [
      `${host.name} gateway ${network}`,
      ...names.map(({ name, address }) => `${host.name} route name ${name} ${address}`),
    ]),
    ...routes.uses.map(({ host, network }) => `${host.name} uses ${network}`),
    ...names.approvals.flatMap(({ host, name }) => (host.name === admin ? [] : `${host.name} may name ${short(name)}`)),
    ...ports.approvals.flatMap(({ host, network, name, ports }) =>
      host === admin ? [] : `${host} may publish ${network} ${name} ${ports}`,
    ),
  ].toSorted();
}

/** Applies the file on the hosts in this order, until no host has anything to change or to wait for. */
async function settle(
  text: string,
  order: readonly string[],
  apply = (host: string) => applyFile(lab.client(host), readMeshFile("file", text), { prune: true }),
) {
  for (const deadline = performance.now() + 60_000; ;) {
    const left: unknown[] = [];
    for (const host of order) {
      const { steps, waiting } = await apply(host);
      left.push(...steps, ...waiting);
    }
    if (left.length === 0 || performance.now() > deadline) return expect(left).toEqual([]);
  }
}

async function expectState(file: File): Promise<void> {
  expect(await actualFacts()).toEqual(expectedFacts(file));
  const networks = async () => (await lab.client(admin).call("GET /v1/networks")).map(({ name }) => name).toSorted();
  await soon(networks).toEqual([...Object.keys(file.networks), "weave"].toSorted());
  const { policies } = await lab.client(admin).call("GET /v1/policy");
  expect(policies.map(({ namespace, name }) => `${namespace}/${name}`).toSorted()).toEqual(
    Object.keys(file.policies).toSorted(),
  );
}

const orders = fc.shuffledSubarray([...hosts], { minLength: hosts.length });

test("after apply the mesh is as the file says, and its export changes nothing", { timeout }, async () => {
  const property = fc.property(files, orders, async (file, order) => {
    await settle(await textOf(file), order);
    await expectState(file);
    const { text, leftOut } = await exportMesh(lab.client(admin));
    expect(leftOut).toEqual([]);
    for (const host of order)
      expect((await applyFile(lab.client(host), readMeshFile("export", text), { prune: true })).steps).toEqual([]);
    await expectState(file);
  });
  await fc.assert(property, options);
});

test("--prune ends an exposure whose network the admin has already taken from the host and removed", async () => {
  const apply = (host: string, text: string) =>
    applyFile(lab.client(host), readMeshFile("file", text), { prune: true, trust: host === admin ? ["h2"] : [] });
  const exposed = async () =>
    (await lab.client("h2").call("GET /v1/settings")).own.exposed.map(({ network }) => network);
  const before = "{ version: 1, networks: { old: {} }, hosts: { h2: { confinement: none, expose: { old: {} } } } }";
  await apply(admin, before);
  await soon(() => apply("h2", before).then(exposed)).toEqual(["old"]);
  const after = "version: 1\nhosts: { h2: { confinement: [weave] } }";
  const hasNetwork = async () => (await lab.client(admin).call("GET /v1/networks")).some(({ name }) => name === "old");
  await soon(() => apply(admin, after).then(hasNetwork)).toBe(false);
  await soon(async () => (await lab.client("h2").call("GET /v1/networks")).length).toBe(1);
  expect((await apply("h2", after)).steps).toContainEqual(expect.objectContaining({ setting: "exposure on old" }));
  expect(await exposed()).toEqual([]);
});

class Killed extends Error {}

/** The command dies after its first change, without seeing the answer. */
function dyingClient(host: string): Client {
  const client = lab.client(host);
  return {
    call: (async (name: "GET /v1/version", request: never) => {
      const answer = await client.call(name, request);
      if (name.startsWith("GET ")) return answer;
      throw new Killed();
    }) as Client["call"],
  };
}

test("an apply that is killed after each step is completed, and opens nothing before it has closed all", {
  timeout,
}, async () => {
  const property = fc.property(files, orders, async (file, order) => {
    const text = await textOf(file);
    const wanted = new Set(expectedFacts(file));
    await settle(text, order, async (host) => {
      const states = [new Set(await actualFacts())];
      for (let kills = 0; kills < 200; kills++) {
        const plan = await applyFile(dyingClient(host), readMeshFile("file", text), { prune: true }).catch(
          (error: unknown) => {
            if (error instanceof Killed) return undefined;
            throw error;
          },
        );
        if (plan === undefined) {
          states.push(new Set(await actualFacts()));
          continue;
        }
        const [before = new Set(), after = new Set()] = [states[0], states.at(-1)];
        expect([...after.difference(before).difference(wanted)]).toEqual([]);
        expect(states.filter((state) => !state.isSubsetOf(before) && !state.isSubsetOf(after))).toEqual([]);
        // One more round must find nothing to do.
        return kills === 0 ? plan : { ...plan, waiting: [{ waitsFor: host, text: "it has changed something" }] };
      }
      throw new Error("the steps never end");
    });
    await expectState(file);
  });
  await fc.assert(property, { ...options, seed: (fc.readConfigureGlobal().seed ?? 0) + 1 });
});

/** Each makes the last host or policy of a valid file invalid. */
const faults: readonly (readonly [pattern: RegExp, replacement: string])[] = [
  [/^policies:.*/ms, "    confinment: [weave]\n$&"],
  [/^policies:.*/ms, "  h4: { confinement: }\n$&"],
  [/^policies:.*/ms, "  h4: { confinement: [typo] }\n$&"],
  [/^policies:.*/ms, "  h4: { routes: { 10.0.0.0/8: {} } }\n$&"],
  [/^policies:.*/ms, "  h4: { publish: [{ ports: 80, container: web }] }\n$&"],
  [
    /^policies:.*/ms,
    "policies: [{ apiVersion: networking.k8s.io/v1, kind: NetworkPolicy, metadata: { name: a }, spec: { ingres: [] } }]",
  ],
  [/confinement: none/, "confinement: [weave, back, shared]"],
];

test("an invalid file changes nothing", { timeout }, async () => {
  const property = fc.property(files, async (file) => {
    const valid = await textOf(file);
    await diffFile(lab.client(admin), readMeshFile("file", valid), { prune: true });
    for (const [pattern, replacement] of faults) {
      // The client would throw `Killed` at the first change.
      const apply = async () =>
        applyFile(dyingClient(admin), readMeshFile("file", valid.replace(pattern, replacement)), { prune: true });
      await expect(apply(), replacement).rejects.toMatchObject({ code: "MESH_FILE_INVALID" });
    }
  });
  await fc.assert(property, options);
});
