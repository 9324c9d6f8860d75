/** Discovery between real routers in virtual time: trust, secrecy, hostile hosts and restarts. */
import { expect, test } from "vitest";
import { utf8Encode } from "../../../base/bytes.ts";
import { hiddenValue } from "../../../base/labels.ts";
import type { Crypto } from "../../../crypto/crypto.ts";
import { realCrypto } from "../../../crypto/primitives.ts";
import { wholeOf } from "../../../features/policy/compiler/rule-set.ts";
import { clusterSelectedLabels } from "../../../features/policy/selected-labels.ts";
import { labelQueriesPerSecondMax } from "../../../gossip/survey/label-messages.ts";
import { confinedNetwork } from "../confinements.ts";
import { passes } from "../features/truth.ts";
import { inOwnTask } from "../promises.ts";
import { type DiscoveryHost, type DiscoveryMesh, discoveryMesh } from "./discovery-mesh.ts";

/** The token is valid in Kubernetes' syntax, and the rule is not. */
const token = "s3cr3t-t0ken";
const labels = { "traefik.http.routers.web.rule": "Host(`shop.example.com`)", token };

type Hosts = readonly [DiscoveryHost, DiscoveryHost, DiscoveryHost];

/** h1 serves the network and trusts h2, whose container `web` has opted in. h3 is another member. */
function story(play: (hosts: Hosts, mesh: DiscoveryMesh) => void, crypto?: Crypto): () => Promise<void> {
  return () =>
    inOwnTask(() => {
      const mesh = discoveryMesh(3, crypto);
      const hosts = mesh.hosts as Hosts;
      const [proxy, home] = hosts;
      proxy.serve(home);
      home.run("web", labels);
      mesh.world.run(1_000);
      expect(proxy.names()).toEqual(["web@h2"]);
      play(hosts, mesh);
      expect(mesh.world.violations).toEqual([]);
    });
}

const idOf = ({ docker }: DiscoveryHost, name: string) => docker.containers.get(name)?.id as string;
const stateOf = (proxy: DiscoveryHost, name: string) =>
  proxy.show().containers.find((view) => view.name === name)?.state;

/** Checks that `weave status` and `weave discovery show` have this warning, and no other. */
function expectWarning(host: DiscoveryHost, pattern: RegExp): void {
  expect(host.router.features.discovery.warnings()).toEqual([expect.stringMatching(pattern)]);
  expect(host.show().warnings).toEqual([expect.stringMatching(pattern)]);
}

/** Makes the host send what `rewrite` returns in place of each page of labels, or nothing. */
function tamperWithAnswers({ router }: DiscoveryHost, rewrite: (page: readonly object[]) => unknown): void {
  const { survey } = router.context;
  const send = survey.send.bind(survey);
  survey.send = (input) => {
    if (input.kind !== "labels") return send(input);
    const page = rewrite(JSON.parse(Buffer.from(input.page).toString()));
    if (page !== undefined) send({ ...input, page: utf8Encode(JSON.stringify(page)) });
  };
}

/** Asks `home` for a container's labels `times` at once, and returns the number of answers that `home` sends. */
function answersTo({ router, key, site }: DiscoveryHost, home: DiscoveryHost, name: string, times = 1): number {
  let answers = 0;
  const { survey } = home.router.context;
  const send = survey.send.bind(survey);
  survey.send = (input) => {
    if (input.kind === "labels" && input.host === key) answers++;
    send(input);
  };
  for (let sent = 0; sent < times; sent++)
    router.context.survey.send({ kind: "ask-labels", host: home.key, ids: [idOf(home, name)] });
  site.world.run(1_000);
  return answers;
}

test(
  "only containers that opt in on trusted hosts are listed, and a revocation deletes their labels",
  story(([proxy, home, other], { world }) => {
    proxy.run("own", labels);
    proxy.run("private");
    other.run("intruder", labels);
    world.run(1_000);
    expect(proxy.names()).toEqual(["own@h1", "web@h2"]);
    const web = proxy.listed().find(({ name }) => name === "web");
    expect(web?.labels).toEqual({ ...labels, app: "web", "weave.share-labels": "true" });
    expect([stateOf(proxy, "private"), stateOf(proxy, "intruder")]).toEqual(["no-label", "not-approved"]);
    expect(JSON.stringify(proxy.show())).not.toContain(token);

    home.run("second", { key: "of-h2" });
    other.run("third", { key: "of-h3" });
    world.run(1_000);
    proxy.approve("h3");
    expect([proxy.stores("of-h2"), proxy.stores("of-h3")]).toEqual([true, true]);
    proxy.revoke("h2");
    expect([proxy.names(), proxy.stores("of-h2")]).toEqual([["intruder@h3", "own@h1", "third@h3"], false]);
    proxy.stopServing();
    expect(proxy.stores("of-h3")).toBe(false);
  }),
);

test(
  "a trusted host's sharing container that is only on another network is shown with that reason",
  story(([proxy, home, other], { world }) => {
    proxy.awaited(proxy.router.api["POST /v1/networks"]({ name: "back" }, new AbortController().signal));
    world.run(1_000);
    home.run("astray", labels, { networks: ["back"] });
    home.run("both", labels, { networks: ["back", "weave"] });
    home.run("private", undefined, { networks: ["back"] });
    other.run("untrusted", labels, { networks: ["back"] });
    world.run(1_000);
    expect(proxy.show().containers).toMatchObject([
      { name: "astray", state: "other-network", reason: "it is only on back. Connect it to weave" },
      { name: "both", state: "listed" },
      { name: "web", state: "listed" },
    ]);
  }),
);

test(
  "labels cross the network only sealed, and a policy makes public only the label that it tests",
  story(([proxy, home, other], { world }) => {
    const written: Uint8Array[] = [];
    const write = world.network.write.bind(world.network);
    world.network.write = (host, connection, bytes) => {
      written.push(bytes);
      write(host, connection, bytes);
    };
    const isOnWire = (text: string) => Buffer.concat(written).includes(text);
    home.run("api", { ...labels, tier: "gold-tier" });
    home.run("plain", undefined, { version: "public-version" });
    world.run(1_000);
    expect(proxy.names()).toEqual(["api@h2", "web@h2"]);
    expect(["public-version", token, "gold-tier"].map(isOnWire)).toEqual([true, false, false]);

    const spec = { podSelector: { matchLabels: { tier: "gold-tier" } } };
    const metadata = { namespace: "default", name: "gold" };
    const policy = { apiVersion: "networking.k8s.io/v1", kind: "NetworkPolicy", metadata, spec };
    proxy.awaited(proxy.router.features.policy.apply([policy]));
    world.run(1_000);
    const entry = other.router.features.directory.all().find(({ name }) => name === "api");
    expect(entry?.labelled?.labels).toEqual({ app: "web", tier: "gold-tier", token: hiddenValue });
    expect([isOnWire(token), other.stores(token)]).toEqual([false, false]);
  }, realCrypto),
);

test(
  "a member that claims to select every label learns no value",
  story(([, , other], { world }) => {
    const name = clusterSelectedLabels.nameOf({ host: other.key });
    other.awaited(other.router.context.share(name, utf8Encode(JSON.stringify(["*", "token"]))));
    world.run(1_000);
    expect(other.stores(token)).toBe(false);
  }),
);

const tokenIs = (operator: string, ...values: readonly string[]) => ({
  matchExpressions: [{ key: "token", operator, ...(values.length > 0 && { values }) }],
});
const allowing = (podSelector: object) => ({
  apiVersion: "networking.k8s.io/v1",
  kind: "NetworkPolicy",
  metadata: { namespace: "default", name: "db" },
  spec: { podSelector: { matchLabels: { app: "db" } }, ingress: [{ from: [{ podSelector }] }] },
});
const denying = (podSelector: object) => ({
  apiVersion: "policy.networking.k8s.io/v1alpha2",
  kind: "ClusterNetworkPolicy",
  metadata: { name: "db" },
  spec: {
    tier: "Admin",
    priority: 1,
    subject: { pods: { podSelector: { matchLabels: { app: "db" } } } },
    ingress: [{ action: "Deny", from: [{ pods: { podSelector } }] }],
  },
});

test(
  "policies fail closed while a label's value is hidden, and follow it once its host has published it",
  story(([proxy, home], { world }) => {
    proxy.run("db", undefined, { app: "db" });
    const addressOf = (name: string) =>
      proxy.router.features.directory.all().find((entry) => entry.name === name)?.addresses[0] as string;
    const isAllowedBy = (policy: ReturnType<typeof allowing | typeof denying>) => {
      proxy.awaited(proxy.router.features.policy.apply([policy]));
      world.run(1_000);
      return passes(wholeOf(proxy.site.machine.policyRules.values()), addressOf("web"), addressOf("db"));
    };
    home.site.host.kill();
    const closed = [tokenIs("NotIn", token), tokenIs("DoesNotExist"), tokenIs("In", "other")].map(allowing);
    expect([...closed, allowing(tokenIs("Exists"))].map(isAllowedBy)).toEqual([false, false, false, true]);
    const onHome = { ...tokenIs("In", token), matchLabels: { "weave.host": "h2" } };
    const denials = [tokenIs("In", token), onHome, tokenIs("In", "other")].map(denying);
    expect(denials.map(isAllowedBy)).toEqual([false, false, false]);

    home.site.host.start();
    world.run(5_000);
    expect(denials.map(isAllowedBy)).toEqual([false, false, true]);
  }),
);

test(
  "a restarting router does not hide a label that a policy tests",
  story(([proxy, home], { world, runChecking }) => {
    proxy.awaited(proxy.router.features.policy.apply([allowing(tokenIs("Exists"))]));
    world.run(1_000);
    const entry = () => proxy.router.features.directory.all().find(({ name }) => name === "web");
    home.site.host.kill();
    home.site.host.start();
    runChecking(5_000, () => expect(entry()?.labelled?.labels["token"]).toBe(token));
  }),
);

test(
  "a host that is confined to another network gets no labels, and loses those that it had",
  story(([proxy, home, other], { world }) => {
    expect(answersTo(other, home, "web", 50)).toBe(labelQueriesPerSecondMax);
    other.serve(home);
    expect([other.names(), other.stores(token)]).toEqual([["web@h2"], true]);
    world.operator.confinements.set(other.site.host, confinedNetwork);
    world.run(5_000);
    expect([other.names(), other.stores(token), answersTo(other, home, "web")]).toEqual([[], false, 0]);
    expect(() => proxy.approve("h3")).toThrow("it is not allowed to use network weave");
    expectWarning(
      other,
      /^this host is not allowed to use network weave.*weave host confine.*weave discovery rm weave$/,
    );

    world.operator.confinements.set(home.site.host, confinedNetwork);
    world.run(5_000);
    expect([proxy.names(), proxy.stores(token), proxy.show().approved[0]?.state]).toEqual([[], false, "confined"]);
    expectWarning(proxy, /h2 is not allowed to use .*weave host confine.*weave discovery revoke h2 weave$/);
  }),
);

test(
  "an untrusted member changes no listing with copied entries or unsolicited answers",
  story(([proxy, home, other], { world, runChecking }) => {
    const before = proxy.router.features.discovery.listings.get();
    const { record } = other.router.features;
    const entries = record.entries.bind(record);
    const [web] = home.router.features.record.entries().filter(({ name }) => name === "web");
    // One copy claims the address of web, and the other has web's id with an address of this host.
    record.entries = () => entries().flatMap((entry) => [entry, web!, { ...web!, addresses: entry.addresses }]);
    // The member sees the question as a relay would, and answers before the container's host.
    home.router.context.survey.watch((output) => {
      if (output.kind !== "labels-wanted") return;
      other.router.context.survey.send({ kind: "labels", host: proxy.key, query: output.query, page });
    });
    const details = home.router.table.all()[0]?.shared;
    const page = utf8Encode(JSON.stringify([{ ...details, labels: { forged: "true" } }]));
    other.run("web", { forged: "true" });
    runChecking(2_000, () => expect(proxy.router.features.discovery.listings.get()).toBe(before));
    expect(proxy.router.features.directory.of(other.key).map(({ id }) => id)).toContain(web?.id);

    tamperWithAnswers(home, () => undefined);
    home.run("api", labels);
    world.run(2_000);
    expect(proxy.router.features.discovery.listings.get()).toBe(before);
  }),
);

test(
  "a trusted host speaks only for its own containers and addresses, and an invalid container is left out whole",
  story(([proxy, home, other], { world }) => {
    const [web] = proxy.listed();
    const { record } = other.router.features;
    const entries = record.entries.bind(record);
    const claimed = [...(web?.addresses ?? []), "127.0.0.1"];
    record.entries = () => entries().map((entry) => ({ ...entry, addresses: [...claimed, ...entry.addresses] }));
    const stolen = { ...home.router.table.all()[0]?.shared, labels: { forged: "true" } };
    tamperWithAnswers(other, (page) => [
      stolen,
      null,
      ...page.map((details) =>
        JSON.stringify(details).includes("spoil") ? { ...details, labels: { a: 1 } } : details,
      ),
    ]);
    other.run("good", labels);
    other.run("bad", { spoil: "true" });
    proxy.approve("h3");
    world.run(8_000);
    expect([proxy.names(), stateOf(proxy, "bad")]).toEqual([["good@h3", "web@h2"], "not-fetched"]);
    expect(proxy.listed()).toContain(web);
    expect(proxy.listed().find(({ name }) => name === "good")?.addresses).toHaveLength(1);
    expect(proxy.stores("forged")).toBe(false);
    expect(proxy.router.features.discovery.warnings()).toEqual([
      expect.stringContaining("h3 is not responding to requests for container labels"),
    ]);
  }),
);

test(
  "a silent host delays no other, and a successor never has its predecessor's labels",
  story(([proxy, home, other], { world, runChecking }) => {
    tamperWithAnswers(other, () => undefined);
    other.run("silent", labels);
    proxy.approve("h3");
    const [before] = proxy.listed();
    let isSilent = true;
    tamperWithAnswers(home, (page) => (isSilent ? undefined : page));
    home.run("web", { token: "next" });
    runChecking(2_500, () => expect(proxy.listed().filter(({ id }) => id !== before?.id)).toEqual([]));
    expect([proxy.names(), proxy.stores(token)]).toEqual([[], false]);
    isSilent = false;
    home.run("api", labels);
    world.run(500);
    expect(proxy.names()).toEqual(["api@h2", "web@h2"]);
    const after = proxy.listed().find(({ name }) => name === "web");
    expect([after?.addresses, after?.labels["token"]]).toEqual([before?.addresses, "next"]);
  }),
);

test(
  "the listing stays as it is while routers restart, and is back at once after a reboot without the other hosts",
  story(([proxy, home, relay], { world, runChecking }) => {
    // The labels must also pass a relay, and the listing must survive its restart.
    world.cut(0, 1);
    world.cut(1, 0);
    world.run(40_000);
    home.run("api", labels);
    world.run(1_000);
    expect(proxy.names()).toEqual(["api@h2", "web@h2"]);
    const before = proxy.listed();
    const isUnchanged = () => {
      const listing = proxy.site.router?.features.discovery.listings.get().get("weave");
      if (listing?.isKnown) expect(listing.containers).toEqual(before);
    };
    for (const { site } of [home, proxy, relay]) {
      site.host.kill();
      runChecking(2_000, isUnchanged);
      site.host.start();
      runChecking(8_000, isUnchanged);
    }
    home.docker.endEvents();
    runChecking(3_000, isUnchanged);

    const reboot = () => {
      proxy.site.host.powerCut(false);
      proxy.site.host.start();
      world.runUntil(() => proxy.router.isReady, 5_000);
    };
    for (const { site } of [home, relay]) site.host.powerCut(false);
    reboot();
    expect(proxy.listed()).toEqual(before);
    world.run(10_000);
    const unreachable = before.map((container) => ({ ...container, isReachable: false }));
    expect(proxy.listed()).toEqual(unreachable);
    // The topology is cached, so it takes this long to reach the disk.
    world.run(30_000);
    reboot();
    expect(proxy.listed()).toEqual(unreachable);
  }),
);

test(
  "a host that replaces another under its name is not trusted until it is approved",
  story(([proxy, home], { world }) => {
    const { host } = home.site;
    host.powerCut(false);
    world.operator.start({ kind: "eject", host: host.index, releaseSeconds: 0 });
    world.run(2_000);
    expect([proxy.names(), proxy.stores(token), proxy.show().approved[0]?.state]).toEqual([[], false, "removed"]);
    expectWarning(proxy, /h2 has been removed .*weave discovery revoke h2 weave$/);
    world.operator.replace(host, proxy.site.host);
    home.docker.containers.clear();
    world.launch(host);
    world.run(10_000);
    home.run("web", labels);
    world.run(1_000);
    expect([proxy.names(), stateOf(proxy, "web")]).toEqual([[], "not-approved"]);
    expect(proxy.router.features.discovery.warnings()).toEqual([expect.stringContaining("a different key")]);
    expect(proxy.approve("h2")).toMatchObject({ key: home.key, changed: true });
    expect([proxy.names(), proxy.show().approved.length]).toEqual([["web@h2"], 1]);
  }),
);
