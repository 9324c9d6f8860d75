/**
 * A suggestion permits exactly the flows that it was made from. Each test reads the printed file as `weave apply` does, and the
 * judge of these tests, which shares no code with the product, decides.
 */
import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import type { FlowEndView, RecordedFlowView } from "../../api/mesh-map.ts";
import type { Labels } from "../../api/policy-types.ts";
import { parseIp } from "../../base/ip.ts";
import { hiddenValue } from "../../base/labels.ts";
import { seededRandom } from "../../base/random.ts";
import { buildNamespaceObject } from "../../features/policy/objects/read-objects.ts";
import type { RunningContainer } from "../../features/suggest/connections.ts";
import { effectLines } from "../../weave-cli/plan/plan-text.ts";
import { isSameAddress } from "./digits.ts";
import { drawObjects, drawProbe } from "./draw.ts";
import { withTiers } from "./draw-tiers.ts";
import { isAllowed } from "./judge.ts";
import { podRanges } from "./judge-tiers.ts";
import { effectsOn, refusedBy } from "./plans.ts";
import { container, flow, inForce, outside, pod, recordOf, running, suggest } from "./suggestions.ts";

const composeService = "com.docker.compose.service";

const [web, db] = [container("web", 1, { app: "web" }), container("db", 2, { app: "db" })];
const visitors = outside("internet", null);

describe("a confined host", () => {
  const [site, drop] = [outside("name", "192.0.2.7", "api.example.com"), outside("name", "192.0.2.9", "example.net")];
  const honest = [flow(web, db, "tcp/5432"), flow(web, site, "tcp/443"), flow(db, web, "tcp/22", { answered: false })];
  const ofFriend = (labels: Labels) => container("twin", 9, labels, { host: "2" });
  const twin = ofFriend({ app: "db" });
  const claimed = { host: "2", namespace: "shop", labels: { app: "x" } };

  test.for<[string, RecordedFlowView[], RunningContainer[]?]>([
    ["copying their labels", [flow(twin, drop, "tcp/80"), flow(ofFriend({ app: "web" }), twin, "tcp/22")]],
    ["inventing their connections", [flow(twin, web, "tcp/22"), flow(db, { ...drop, ...claimed }, "tcp/80")]],
    ["inventing an answer", [flow({ ...db, host: "2" }, web, "tcp/22")]],
    ["inventing a service", [flow(twin, container("ghost", 8, { app: "db", tier: "x" }), "tcp/80")]],
    ["claiming the address of their peer", [], [running(twin, { floating: ["192.0.2.7"] })]],
  ])("cannot change the policies of other hosts' services by %s", ([, reported, now]) => {
    const twins = [twin, ofFriend({ app: "web" })].map((end) => running(end));
    const ofOthers = ({ view }: ReturnType<typeof suggest>) =>
      view.services.filter(({ hosts }) => !hosts.includes("2"));
    const attacked = suggest(honest, [...twins, ...(now ?? [])], undefined, reported);
    expect(ofOthers(attacked)).toEqual(ofOthers(suggest(honest, twins)));
  });

  test("gets no permission of the service whose labels it has", () => {
    const copy = { ...twin, labels: { app: "web", "weave.host": "friend" } };
    const { policies, clusterPolicies } = suggest(honest, [running(copy)]);
    const calls = [web, copy].map((from) => flow(from, db, "tcp/5432"));
    const objects = inForce({ policies, clusterPolicies });
    expect(calls.map((call) => refusedBy(objects, [call]).length)).toEqual([0, 1]);
  });

  test("keeps the clients of its floating address", () => {
    const call = flow(web, outside("container", "10.32.9.9"), "tcp/80");
    expect(suggest([call], [running(twin, { floating: ["10.32.9.9"] })]).text).toContain("10.32.9.9/32");
  });

  test("gets rules for a real connection, which name the host", () => {
    const call = [flow(twin, web, "tcp/80")];
    const [onFriend, ofWeb] = [{ app: "db", "weave.host": "friend" }, { app: "web" }].map((matchLabels) => ({
      podSelector: { matchLabels },
    }));
    expect(suggest(call, [], undefined, call).view.services.flatMap(({ manifests }) => manifests)).toMatchObject([
      { spec: { ...onFriend, egress: [{ to: [ofWeb] }] } },
      { spec: { ...ofWeb, ingress: [{ from: [onFriend] }] } },
    ]);
  });

  test("cannot give two policies one name", () => {
    const now = [twin, container("odd", 3, { app: "db-on-friend" })].map((end) => running(end));
    expect(suggest([], now).view.services).toMatchObject([
      { name: "db-on-friend", hosts: ["1"] },
      { name: "db-on-friend-2", hosts: ["2"] },
    ]);
  });
});

describe("a suggestion", () => {
  // The values include words that YAML takes for a boolean or a number, and two that give the same policy name.
  const value = fc.constantFrom("a", "A", "no", "1e3", "");
  const labels = fc.oneof(
    fc.dictionary(fc.constantFrom("app", "tier", "role"), value, { minKeys: 1 }),
    fc.record({ [composeService]: value, "com.docker.compose.project": fc.constantFrom("p", "q") }),
  );
  const identities = fc.uniqueArray(fc.tuple(fc.constantFrom("shop", "on"), labels), {
    minLength: 2,
    maxLength: 6,
    selector: ([namespace, own]) => JSON.stringify([namespace, Object.entries(own).map(String).toSorted()]),
  });
  const services = ["tcp/80", "tcp/81", "tcp/83", "udp/80", "sctp/82"];
  const others = [
    outside("host", "10.32.9.1", "h1"),
    outside("route", "192.168.5.7"),
    outside("internet", "192.0.2.7"),
  ];
  const outcomes = fc.constantFrom({}, {}, {}, { answered: false }, { verdict: "denied" as const });
  const drawnFlows = fc.array(fc.tuple(fc.nat(), fc.nat(), fc.constantFrom(...services), outcomes), { maxLength: 30 });

  test("permits the answered flows and no others, even when all containers have new addresses and other labels", async () => {
    const property = fc.property(identities, drawnFlows, (all, drawn) => {
      const generation = (first: number) =>
        all.map(([namespace, own], at) => {
          // Only Compose's labels identify its containers, so they may have any further one.
          const further = composeService in own ? { app: "a" } : {};
          return container(`c${at}`, first + at, { ...own, ...further, constructor: `v${first}` }, { namespace });
        });
      const [old, current] = [generation(1), generation(101)];
      const ends = [...old, ...others];
      const flows = drawn
        .map(([from, to, service, outcome]) =>
          flow(ends[from % ends.length]!, ends[to % ends.length]!, service, outcome),
        )
        .filter(({ from, to }) => from !== to);
      const { policies, text } = suggest(
        flows,
        old.map((end) => running(end)),
      );
      expect(text).not.toContain("10.32.0.");
      const pods = current.map((end) => ({
        namespace: end.namespace!,
        name: end.name!,
        uid: end.name!,
        labels: end.labels!,
        addresses: [end.address!],
        ports: [],
      }));
      const objects = { namespaces: ["shop", "on"].map((name) => buildNamespaceObject(name)), pods, policies };
      const now = [...current, ...others, outside("route", "192.168.5.8")];
      const permitted = now.flatMap((from, client) =>
        now.flatMap((to, server) =>
          services.flatMap((service) => {
            if (from === to || (from.type !== "container" && to.type !== "container")) return [];
            const { protocol, port } = flow(from, to, service);
            const probe = {
              from: from.address!,
              to: to.address!,
              protocol: protocol.toUpperCase() as "TCP",
              port: port!,
            };
            return isAllowed(objects, probe) ? `${client} ${server} ${service}` : [];
          }),
        ),
      );
      const seen = flows
        .filter(({ from, to }) => from.type === "container" || to.type === "container")
        .filter(({ answered, verdict }) => answered && verdict !== "denied");
      expect(new Set(permitted)).toEqual(
        new Set(
          seen.map(({ from, to, protocol, port }) => `${ends.indexOf(from)} ${ends.indexOf(to)} ${protocol}/${port}`),
        ),
      );
      expect(refusedBy(inForce({ policies }), seen)).toEqual([]);
    });
    await fc.assert(property);
  });

  test("from several runs of a job is one policy, which also restricts the next run", () => {
    const run = (number: number) =>
      container(`run${number}`, number, { app: "job", "ci.example.com/job": `${number}` });
    const [first, second, other] = [1, 2, 3].map((at) => outside("internet", `192.0.2.${at}`));
    const suggested = suggest([flow(run(1), first!, "tcp/443"), flow(run(2), second!, "tcp/443")]);
    const next = [first!, second!, other!].map((to) => flow(run(3), to, "tcp/443"));
    expect(suggested.view.services.map(({ name }) => name)).toEqual(["job"]);
    expect(refusedBy(inForce(suggested), next).map(({ to }) => to.address)).toEqual(["192.0.2.3"]);
  });

  test("asks for a naming label, instead of selecting a container by a label that its next run may lack", () => {
    const job = container("run1", 3, { "ci.example.com/job": "1" });
    expect(suggest([flow(job, others[2]!, "tcp/443")], [running(job)]).view).toMatchObject({
      services: [],
      unlabelled: ["run1"],
    });
  });

  test("is the same for the same flows in any order", () => {
    const flows = [flow(web, db, "tcp/1"), flow(db, web, "udp/2"), ...others.map((end) => flow(web, end, "tcp/3"))];
    expect(suggest(flows.toReversed()).text).toBe(suggest(flows).text);
  });

  test("says which flows it cannot permit, and why", () => {
    const plain = container("plain", 3, {});
    const viaDocker = { ...web, address: "172.18.0.2" };
    const { text, policies, view } = suggest(
      [
        flow(web, db, "icmp"),
        flow(plain, db, "tcp/1"),
        flow(viaDocker, db, "tcp/2"),
        flow(outside("route", "10.32.7.7"), db, "tcp/3"),
        flow(web, db, "udp/514", { answered: false }),
        flow(web, db, "tcp/5", { verdict: "denied", answered: false }),
      ],
      [running(plain)],
    );
    expect(view.services[0]?.omitted.map(({ peer, port, reason }) => `${peer} ${port} ${reason}`).toSorted()).toEqual([
      "10.32.7.7 3 no-identity",
      "plain 1 no-label",
      "web 2 no-identity",
      "web 5 denied",
      "web 514 unanswered",
      "web null no-port",
    ]);
    expect(policies[0]?.spec).toEqual({
      podSelector: { matchLabels: { app: "db" } },
      policyTypes: ["Ingress", "Egress"],
    });
    expect(text).toContain("because they have no label that names their service: plain.");
    expect(text).toMatch(/--label app=NAME.*cannot select weave\.service/s);
    expect(text).toContain(
      "# Not allowed: udp/514 from web, because the server never accepted the connection or sent a reply.",
    );
  });

  test("uses the label that a container got after its flows", () => {
    const [before, after] = [container("plain", 3, {}), container("plain", 3, { app: "plain" })];
    const { policies } = suggest([flow(before, db, "tcp/1")], [running(after)]);
    expect(policies[0]?.spec.ingress?.[0]?.from).toEqual([{ podSelector: { matchLabels: { app: "plain" } } }]);
  });

  test.for([
    ["weave", web, ["192.168.1.1", "10.32.0.9", "172.18.0.1", "169.254.169.254"]],
    ["Docker", { ...web, address: "172.18.0.2" }, ["10.32.0.9"]],
  ] as const)("admits those who count as visitors of a port that %s publishes", ([, server, refused]) => {
    const { policies } = suggest([flow(visitors, server, "tcp/80")]);
    const clients = ["198.51.100.1", "192.168.1.1", "10.32.0.9", "172.18.0.1", "169.254.169.254"];
    const flows = clients.map((address) => flow(outside("route", address), web, "tcp/80"));
    expect(refusedBy(inForce({ policies }), flows).map(({ from }) => from.address)).toEqual(refused);
  });

  test("names a floating address in the client's rule, and admits the client at its container", () => {
    const { policies } = suggest(
      [flow(web, outside("route", "10.32.9.9"), "tcp/1")],
      [running(db, { floating: ["10.32.9.9"] })],
    );
    expect(policies.map(({ spec }) => spec.ingress?.[0]?.from ?? spec.egress?.[0]?.to)).toEqual([
      [{ podSelector: { matchLabels: { app: "web" } } }],
      [{ ipBlock: { cidr: "10.32.9.9/32" } }],
    ]);
  });

  test("is for one policy domain, and requires the owner label of a peer in another", () => {
    const api = pod("api-1", 5, { app: "api", "pod-template-hash": "abc" }, "prod");
    const dns = pod("dns-1", 6, { "k8s-app": "kube-dns" }, "kube-system");
    const flows = [flow(api, db, "tcp/1"), flow(api, dns, "udp/53")];
    const forMesh = suggest(flows);
    expect(forMesh.view).toMatchObject({ cluster: null, otherClusters: ["k8s"], services: [{ name: "db" }] });
    const namesake = container("api", 7, { app: "api" }, { namespace: "prod" });
    expect(refusedBy(inForce(forMesh), [...flows, flow(namesake, db, "tcp/1")])).toMatchObject([
      { from: { name: "api" } },
    ]);
    const forPods = suggest(flows, [], "prod");
    expect(forPods.text).toContain("Apply them with kubectl");
    expect(forPods.policies[0]?.spec.egress).toMatchObject([
      { to: [{ podSelector: { matchLabels: { "k8s-app": "kube-dns" } } }], ports: [{ port: 53 }, { protocol: "UDP" }] },
      { to: [{ podSelector: { matchExpressions: [{ key: "weave.host", operator: "Exists" }] } }] },
    ]);
  });

  test("has a label that lists the names, and all other peers too", () => {
    const replica = container("shop-db-1", 2, { [composeService]: "db" });
    const flows = [
      flow(web, outside("name", "192.0.2.1", "api.example.com"), "tcp/443"),
      flow(web, outside("name", "192.168.5.2", "nas.example.org"), "tcp/445"),
      flow(web, outside("internet", "2001:db8::1"), "udp/123"),
      flow(web, others[0]!, "sctp/9"),
      flow(web, outside("route", "192.168.5.50"), "tcp/631"),
      flow({ ...web, resolvers: ["192.168.5.1"] }, outside("route", "192.168.5.1"), "udp/53"),
      flow(web, replica, "tcp/5432"),
    ];
    const labelOf = (all: typeof flows) =>
      suggest(all, [running(replica, { dnsNames: ["shop-db-1", "db", "pg", "0123456789ab"] })]).view.services.at(-1)
        ?.egressLabel;
    expect(labelOf(flows)).toBe(
      "db:5432,pg:5432,printer:631,192.168.5.50:631,[2001:db8::1]:123,api.example.com:443,nas.example.org:445,192.168.5.2:445,h1,10.32.9.1",
    );
    expect(labelOf([...flows, flow(web, pod("api-1", 5, { app: "api" }, "prod"), "tcp/1")])).toBeNull();
  });

  test("has a label that also lists the names that were only resolved, but none that was denied or is invalid", () => {
    const query = (name: string, more = {}) => flow(web, outside("name", null, name), "dns", more);
    const flows = [
      flow(web, outside("name", "192.0.2.1", "mirror.example.org"), "tcp/80"),
      ...["mirror.example.org", "_http._tcp.deb.example.com", "*.example.org", "a,b"].map((name) => query(name)),
      query("denied.example.org", { verdict: "denied" }),
    ];
    const invented = flow(web, { ...outside("name", null, "example.net"), host: "2" }, "dns");
    expect(suggest(flows, [], undefined, [invented]).view.services).toMatchObject([
      { egressLabel: "mirror.example.org:80,_http._tcp.deb.example.com", names: ["mirror.example.org"] },
    ]);
  });

  test("writes a peer's name that has a dot with the mesh's domain, so that the label permits no site of that name", () => {
    const ended = container("leak.example.org", 3, { app: "job" });
    const flows = [
      flow(web, outside("name", "192.0.2.1", "api.example.com"), "tcp/443"),
      ...[db, ended, outside("host", "10.32.9.1", "h1.example.net")].map((to) => flow(web, to, "tcp/1")),
    ];
    const { services: all } = suggest(flows, [running(db, { dnsNames: ["db", "my.db"] })]).view;
    expect(all.at(-1)?.egressLabel?.split(",")).toEqual([
      "db:1",
      "my.db.weave.internal:1",
      "leak.example.org.weave.internal:1",
      "api.example.com:443",
      "h1.example.net.weave.internal:1",
      "10.32.9.1:1",
    ]);
  });

  test("accepts each name only on its ports and for its service, also if one policy has no room for them", () => {
    const site = (at: number) => outside("name", "192.0.2.1", `s${at}.example.com`);
    const flows = Array.from({ length: 60 }, (_, at) => flow(web, site(at), `tcp/${at < 30 ? 443 : at}`));
    const suggested = suggest([...flows, flow(db, web, "tcp/1")]);
    expect(suggested.clusterPolicies).toHaveLength(2);
    const unseen = [flow(web, site(60), "tcp/443"), flow(web, site(0), "tcp/30"), flow(db, site(0), "tcp/443")];
    expect(refusedBy(inForce(suggested), [...flows, ...unseen]).map(({ to, port }) => [to.name, port])).toEqual(
      unseen.map(({ to, port }) => [to.name, port]),
    );
  });

  test("takes no rule, YAML or terminal code from a name or a label", async () => {
    const hostile = fc.constantFrom("\n", "\r", "\u2028", "\u0085", "\x1b[2J", "*.", ",", "$X", '"', " #", ": ", "---");
    const text = fc
      .array(fc.oneof(hostile, fc.constant("example.com")), { minLength: 1 })
      .map((parts) => parts.join(""));
    const property = fc.property(text, hostile, (tail, head) => {
      const name = head + tail;
      const client = container(name, 1, { app: "web", [name]: name });
      const ends = [outside("name", "192.0.2.1", name), outside("host", "10.32.9.1", name), container(name, 2, {})];
      const flows = [...ends, outside("name", "192.0.2.2", "example.org")].map((to) => flow(client, to, "tcp/1"));
      const suggested = suggest([...flows, flow(client, web, name)], [running(ends[2]!)]);
      expect(suggested.text.replaceAll("\n", "")).not.toMatch(/[\p{Cc}\p{Zl}]/u);
      expect(suggested.view.services.map(({ egressLabel }) => egressLabel)).toEqual([
        "192.0.2.1:1,example.org:1,10.32.9.1:1",
      ]);
    });
    await fc.assert(property);
  });

  test("stays within the limits of a policy when a service has thousands of peers, and says so", () => {
    const many = Array.from({ length: 3_000 }, (_, at) =>
      flow(
        { ...web, address: "fd00::1" },
        outside("internet", `2001:db8::${(at + 1).toString(16)}`),
        `tcp/${1 + 2 * at}`,
      ),
    );
    const flows = [...many, flow(web, db, "tcp/1")];
    const { policies, view, text } = suggest(flows);
    const left = view.services[1]?.omitted.filter(({ reason }) => reason === "too-many") ?? [];
    expect(left).toHaveLength(2_601);
    expect(JSON.stringify(policies[1]?.spec).length).toBeLessThan(64 * 1_024);
    expect(refusedBy(inForce({ policies }), flows)).toHaveLength(left.length);
    expect(text).toContain("and 2591 more that are not allowed");
  });
});

describe("a plan", () => {
  test("denies what the judge denies under random policies, and their removal allows it, although no container runs any more", () => {
    let refusals = 0;
    const none = inForce({}, podRanges);
    for (let seed = 0; seed < 150; seed++) {
      const random = seededRandom(seed);
      const drawn = drawObjects(random, { namespaces: 3, pods: 8, policies: 5 });
      const objects = { ...(seed % 2 === 0 ? drawn : withTiers(random, drawn)), nodes: [] };
      const endAt = (spelled: string): FlowEndView => {
        const address = parseIp(spelled) ?? "";
        const found = objects.pods.find(({ addresses }) => addresses.some((own) => isSameAddress(own, address)));
        if (found === undefined) return outside("route", address);
        const { name, namespace, labels, ports } = found;
        return { ...outside("container", address, name), namespace, labels, ports };
      };
      const after = inForce(objects, podRanges);
      for (const probe of Array.from({ length: 30 }, () => drawProbe(random, objects))) {
        const recorded = flow(endAt(probe.from), endAt(probe.to), `${probe.protocol.toLowerCase()}/${probe.port}`);
        const isRefused = refusedBy(after, [recorded]).length > 0;
        const attempt = { ...recorded, verdict: "denied" as const, answered: false };
        if (seed % 5 === 0)
          expect(effectsOn([attempt], after, none).map(({ kind }) => kind)).toEqual(isRefused ? ["allowed"] : []);
        expect(isRefused, `seed ${seed}: ${JSON.stringify(probe)}`).toBe(!isAllowed(objects, probe));
        refusals += Number(isRefused);
      }
    }
    expect(refusals).toBeGreaterThan(500);
  });

  const admitting = (...cidrs: string[]) => {
    const ingress = cidrs.map((cidr) => ({ from: [{ ipBlock: { cidr } }] }));
    return inForce({ policies: [{ metadata: { namespace: "shop", name: "web" }, spec: { ingress } }] });
  };

  test.for([
    [["0.0.0.0/0"], ["0.0.0.0/1", "128.0.0.0/1"], []],
    [["0.0.0.0/0"], ["198.51.100.7/32"], ["denied some"]],
    [["0.0.0.0/0"], ["10.0.0.0/8"], ["denied all"]],
    [["198.51.100.7/32"], ["198.51.100.0/24"], ["allowed some", "stillDenied some"]],
    [["198.51.100.0/24"], ["198.51.100.7/32"], ["denied some"]],
    [["198.51.100.0/24"], ["192.0.2.0/24"], ["allowed some", "denied some"]],
    [[], [], ["stillDenied all"]],
  ] as const)("judges visitors by all public addresses: from %j to %j", ([before, after, expected]) => {
    const effects = effectsOn([flow(visitors, web, "tcp/80")], admitting(...before), admitting(...after));
    expect(effects.map(({ kind, view }) => `${kind} ${view.partly ? "some" : "all"}`).toSorted()).toEqual(expected);
  });

  test("says that a verdict is unknown if a host's facts are missing", () => {
    const flows = [flow(web, outside("internet", "192.0.2.1"), "tcp/443")];
    expect(effectsOn(flows, admitting(), admitting("10.0.0.0/8"), { hasFacts: false })).toMatchObject([
      { kind: "unknown", view: { reason: "host_facts" } },
    ]);
  });

  test.each([
    ["a stopped container", container("build", 7, { app: "build" }, { host: "3", ended: true })],
    ["a removed host", { ...outside("host", "10.32.9.1", "h3"), host: "3" }],
  ])("judges %s by the policies after its address has moved to another host", (_kind, client) => {
    const flows = [flow(client, web, "tcp/80")];
    const [open, moved] = [inForce({}), { ringOwner: "1" }];
    expect(effectsOn(flows, open, open, moved)).toEqual([]);
    expect(effectsOn(flows, open, admitting(), moved)).toMatchObject([
      { kind: "denied", view: { reason: "policy_ingress" } },
    ]);
  });

  test("judges a connection to a removed host by the policies", () => {
    const flows = [flow(web, { ...outside("host", "10.32.9.1", "h3"), host: "3" }, "tcp/9100")];
    // A host that has left reports no facts.
    const [open, moved] = [inForce({}), { ringOwner: "1", hasFacts: false }];
    const closed = inForce({
      policies: [{ metadata: { namespace: "shop", name: "shut" }, spec: { policyTypes: ["Egress"] } }],
    });
    expect(effectsOn(flows, open, open, moved)).toEqual([]);
    expect(effectsOn(flows, open, closed, moved)).toMatchObject([
      { kind: "denied", view: { reason: "policy_egress" } },
    ]);
  });

  test("says that a verdict is unknown if a new policy tests a hidden label value", () => {
    const flows = [flow(web, container("cache", 3, { app: "cache", tier: hiddenValue }), "tcp/6379")];
    const closing = (matchLabels: Labels) =>
      inForce({
        policies: [{ metadata: { namespace: "shop", name: "shut" }, spec: { podSelector: { matchLabels } } }],
      });
    expect(effectsOn(flows, inForce({}), closing({ tier: "db" }))).toMatchObject([
      { kind: "unknown", view: { sentence: expect.stringContaining("cache does not share") } },
    ]);
    expect(effectsOn(flows, inForce({}), closing({ app: "db", tier: "db" }))).toEqual([]);
  });

  test("lists what changes, only counts what stays denied, and names each gap", () => {
    const why = { reason: "policy_ingress", sentence: "h2 is offline", policies: ["shop/db"] } as const;
    const row = { from: web, to: db, protocol: "tcp", port: 1, lastMs: 0, partly: false, ...why };
    const effect = {
      hosts: [recordOf([]), { ...recordOf([]), name: "h2", state: "silent" as const }],
      recorded: 9,
      denied: [row, { ...row, port: 5, from: visitors, partly: true }],
      allowed: [{ ...row, port: 2 }],
      unknown: [{ ...row, port: 6 }],
      stillDenied: [
        { ...row, port: 3 },
        { ...row, port: 4, from: visitors, partly: true },
      ],
      unchecked: ["exposure on weave from wg0"],
    };
    expect(effectLines(effect, true)).toEqual([
      "would deny 2 of 9 recorded connections:",
      "  FROM                   TO  PORT   LAST  DENIED BY",
      "  web                    db  tcp/1  0ms   policy_ingress: shop/db",
      "  some external clients  db  tcp/5  0ms   policy_ingress: shop/db",
      "would allow 1 of 9 recorded connections:",
      "  FROM  TO  PORT   LAST  WAS DENIED BY",
      "  web   db  tcp/2  0ms   policy_ingress: shop/db",
      "1 connection that worked earlier would stay denied; see --json",
      "h1 recorded flows for 1m 0s",
      "! some connections were not checked: h2 did not respond",
      "! the verdict on 1 connection is unknown, because h2 is offline: web to db tcp/6",
      "! the effect of these changes is unknown: exposure on weave from wg0",
    ]);
    const quiet = { hosts: [recordOf([])], denied: [], allowed: [], unknown: [], unchecked: [] };
    expect(effectLines({ ...effect, ...quiet }, false)).toEqual([]);
  });

  test("counts one-way datagrams, but not attempts, queries to the container's resolver, or connections to pods", () => {
    const spec = { policyTypes: ["Ingress", "Egress"] as const };
    const closed = inForce({ policies: [{ metadata: { namespace: "shop", name: "all" }, spec }] });
    const flows = [
      flow(web, db, "udp/514", { answered: false }),
      flow(web, db, "icmp"),
      flow(web, db, "tcp/1", { answered: false }),
      flow(web, db, "udp/2", { answered: false, verdict: "denied" }),
      flow({ ...web, resolvers: ["192.0.2.53"] }, outside("internet", "192.0.2.53"), "udp/53"),
      flow(container("job", 3, {}, { namespace: "other" }), pod("db-1", 4, {}, "shop"), "tcp/3"),
    ];
    expect(refusedBy(closed, flows)).toMatchObject([{ port: 514, policies: ["shop/all"] }, { protocol: "icmp" }]);
  });
});
