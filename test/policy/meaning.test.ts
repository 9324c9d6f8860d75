/**
 * NetworkPolicy sentence by sentence, in the compiled rules of two hosts and for the judge. The policies are in namespace `shop`, with
 * `web` and `db`. In `bank` is `till`, which has the same label as `web`. `out` is not a pod.
 */
import { expect, test } from "vitest";
import type { IngressRule, LabelExpression, PeerObject, PolicySpec, Protocol } from "../../api/policy-types.ts";
import { Compiler } from "../../features/policy/compiler/compile.ts";
import { wholeOf } from "../../features/policy/compiler/rule-set.ts";
import { clusterOnHost } from "./hosts.ts";
import { lets } from "./interpret.ts";
import { isAllowed } from "./judge.ts";

const namespaces = [
  { name: "shop", labels: { team: "sales" } },
  { name: "bank", labels: { team: "money", audited: "" } },
];
const main = (port: number) => ({ name: "main", protocol: "TCP", port }) as const;
const dns = { name: "dns", protocol: "UDP", port: 53 } as const;
const pods = [
  { namespace: "shop", name: "web", labels: { app: "web", tier: "front" }, ports: [main(80), dns] },
  { namespace: "shop", name: "db", labels: { app: "db" }, ports: [main(5432)] },
  { namespace: "bank", name: "till", labels: { app: "web" }, ports: [] },
].map((pod, at) => ({ ...pod, uid: pod.name, addresses: [`10.0.${at}.1`, `fd00::${at}:1`] }));
const addressOf = (end: string) =>
  pods.find(({ name }) => name === end)?.addresses[0] ?? end.replace("out", "192.0.2.1");

/** `allowed` and `forbidden`: connections such as `web db 80, out db 53/UDP`. The port is 80 by default. */
function check(specs: PolicySpec | readonly PolicySpec[], allowed: string, forbidden: string): void {
  const policies = [specs].flat().map((spec, at) => ({ metadata: { namespace: "shop", name: `p${at}` }, spec }));
  const objects = { namespaces, pods, policies };
  const hosts = [0, 1].map((host) => wholeOf(new Compiler().compile(clusterOnHost(objects, host)).rules.values()));
  for (const text of `${allowed}, ${forbidden}`.split(", ").filter(Boolean)) {
    const [from = "", to = "", port = "80", protocol = "TCP"] = text.split(/[ /]/);
    const probe = { from: addressOf(from), to: addressOf(to), protocol: protocol as Protocol, port: Number(port) };
    const due = allowed.split(", ").includes(text);
    expect([isAllowed(objects, probe), hosts.every((rules) => lets(rules, probe))], text).toEqual([due, due]);
  }
}

const db = { podSelector: { matchLabels: { app: "db" } } };
const web = { podSelector: { matchLabels: { app: "web" } } };
const toDb = (...ingress: IngressRule[]): PolicySpec => ({ ...db, ingress });
const from = (...peers: PeerObject[]) => toDb({ from: peers });
const block = (cidr: string, ...except: string[]) => ({ ipBlock: { cidr, except } });
const ports = (...numbers: (number | string)[]) => ({ ports: numbers.map((port) => ({ port })) });
const team = (name: string) => ({ namespaceSelector: { matchLabels: { team: name } } });

test("a policy isolates the pods that it selects in its namespace, and no others", () => {
  check([], "web db, till db 1/SCTP, out web, web out 53/UDP", "");
  check(db, "db web, db till, db out, web till", "web db, till db, out db");
  for (const all of [{ podSelector: {} }, {}]) check(all, "web till", "till web, till db");
});

test("policies add up, and both ends must agree", () => {
  check([db, from(web), from(block("192.0.2.0/24"))], "web db, out db", "till db");
  const sending: PolicySpec = { ...web, policyTypes: ["Egress"], egress: [ports(80, 81)] };
  check([sending, toDb(ports(81, 82))], "web db 81, web till 80, till db 82", "web db 80, web db 82");
});

test("without types a policy is about ingress, and about egress if it has such a rule. With types it is about these only", () => {
  check({ ...db, egress: [{}] }, "db web", "web db");
  check({ ...db, policyTypes: [], egress: [ports(80)] }, "db web 80", "db web 81");
  check({ ...db, egress: [] }, "db web", "");
  check({ ...db, policyTypes: ["Egress"], ingress: [ports(80)] }, "web db 81", "db web");
});

test("absent and empty lists allow everything. Peers and ports of one rule must both match, and those of two do not mix", () => {
  for (const rule of [{}, { from: [], ports: [] }]) check(toDb(rule), "out db, till db 5/SCTP", "");
  const rules = toDb({ from: [web], ...ports(80) }, { from: [block("192.0.2.1/32")], ...ports(81) });
  check(rules, "web db 80, out db 81", "web db 81, out db 80");
});

test("a pod selector alone is about the policy's namespace. Selectors of one peer must both match, and those of two need not", () => {
  check(from({ podSelector: {} }), "web db", "till db, out db");
  check(from({ namespaceSelector: {} }), "web db, till db", "out db");
  check({ ingress: [{ from: [{ ...team("sales"), ...web }] }] }, "web db", "till db, db web");
  check({ ingress: [{ from: [team("money"), db] }] }, "till db, db web", "web db");
});

test.each<[LabelExpression["operator"], string, string[], boolean]>([
  ["In", "tier", ["back", "front"], true],
  ["In", "tier", ["back", "fron", "fronts"], false],
  ["In", "zone", ["front"], false],
  ["NotIn", "zone", ["front"], true],
  ["NotIn", "tier", ["front"], false],
  ["Exists", "tier", [], true],
  ["Exists", "constructor", [], false],
  ["DoesNotExist", "tier", [], false],
  ["DoesNotExist", "tie", [], true],
])("beside matchLabels, %s %s %j selects web: %s", (operator, key, values, selects) => {
  const podSelector = { ...web.podSelector, matchExpressions: [{ key, operator, values }] };
  check(from({ podSelector }), selects ? "web db" : "", selects ? "" : "web db");
});

test("a label with an empty value exists", () => {
  check(
    from({ namespaceSelector: { matchExpressions: [{ key: "audited", operator: "Exists" }] } }),
    "till db",
    "web db",
  );
});

test("a block has its addresses to both ends, also of pods, without its exceptions, which another block may have", () => {
  const excepting = from(block("10.0.0.0/15", "10.0.2.0/24", "10.1.0.0/16"));
  check(excepting, "web db, 10.0.0.0 db, 10.0.1.255 db, 10.0.3.0 db, 10.0.255.255 db", "till db, 10.0.2.0 db");
  check(excepting, "", "9.255.255.255 db, 10.0.2.255 db, 10.1.0.0 db, 10.1.255.255 db, 10.2.0.0 db");
  check(from(block("0.0.0.0/0", "10.0.0.0/8"), block("10.0.2.1/32")), "till db, out db", "web db, 10.0.2.2 db");
  check(from(block("10.0.2.77/24")), "till db, 10.0.2.255 db", "web db, 10.0.3.0 db");
});

test("a block has addresses of its own family only, in any spelling", () => {
  check(from(block("::/0")), "fd00::2:1 fd00::1:1, 2001:db8::1 fd00::1:1", "till db");
  check(from(block("FD00:0:0:0::0.2.0.0/112")), "fd00::2:ffff fd00::1:1", "fd00::3:0 fd00::1:1");
});

test("a port is one of TCP by default, a protocol alone is all its ports, and a range has both its ends", () => {
  const both = toDb({ ports: [{ port: 80 }, { port: 53, protocol: "UDP" }] });
  check(both, "web db 80, web db 53/UDP", "web db 80/UDP, web db 80/SCTP, web db 53, web db 81");
  check(toDb({ ports: [{ protocol: "SCTP" }] }), "web db 1/SCTP, web db 65535/SCTP", "web db 7, web db 7/UDP");
  check(toDb({ ports: [{ port: 80, endPort: 90 }] }), "web db 80, web db 90", "web db 79, web db 91");
});

test("a named port is that of the receiving pod, with the protocol that the policy names", () => {
  check({ ingress: [ports("main")] }, "till web 80, till db 5432, web db 5432", "till web 5432, till db 80");
  const sending: PolicySpec = { ...web, policyTypes: ["Egress"], egress: [ports("main")] };
  check(sending, "web db 5432", "web db 80, web till 80, web out 80, web out 5432");
  const crossed: PolicySpec = { ...web, ingress: [{ ports: [{ port: "dns" }, { port: "main", protocol: "UDP" }] }] };
  check(crossed, "", "db web 53/UDP, db web 53, db web 80, db web 80/UDP");
});
