/** The text of `weave policy ls` and `show`, from the policies and containers that a router knows. */
import { expect, test } from "vitest";
import type { Labels, PolicyObject } from "../../api/policy-types.ts";
import { hiddenValue } from "../../base/labels.ts";
import { Objects } from "../../features/policy/objects/objects.ts";
import { policyStatusView } from "../../features/policy/policy-view.ts";
import { policiesText, policyText } from "../../weave-cli/policy/policy-text.ts";

const containers: Record<string, Labels> = {
  db1: { tier: "db" },
  db2: { tier: "db" },
  web: { tier: "web" },
  sharing: { tier: hiddenValue },
};
const db: PolicyObject = {
  metadata: { namespace: "shop", name: "db" },
  spec: {
    podSelector: { matchLabels: { tier: "db" } },
    policyTypes: ["Ingress", "Egress"],
    ingress: [
      {
        from: [
          { podSelector: { matchLabels: { teir: "web" } } },
          { ipBlock: { cidr: "10.0.0.0/8", except: ["10.1.2.3/32"] } },
        ],
        ports: [{ port: 5432 }, { protocol: "UDP", port: 8000, endPort: 8100 }],
      },
      {},
    ],
  },
};
const objects = new Objects("mesh", () => []);
objects.replace({
  namespaces: [{ name: "shop", labels: {} }],
  pods: Object.entries(containers).map(([name, labels], at) => ({
    namespace: "shop",
    name,
    uid: name,
    labels,
    addresses: [`10.32.0.${at + 1}`],
    ports: [],
  })),
  policies: [db],
});
const hostOf = ({ id }: { readonly id: string }) =>
  id === "shop/db2" ? { name: "h3", isOffline: true } : { name: "h2", isOffline: false };
const status = policyStatusView(objects, { state: "in-force", problem: null }, new Map(), hostOf, "db");

test("ls counts the containers of other hosts, and points out a misspelt selector and inexact counts", () => {
  const text = policiesText({ ...status, offlineHosts: ["h3"] });
  expect(text).toMatch(/^shop\/db +egress, ingress +2 to 3 \(1 offline\) +0 +0$/m);
  expect(text).toContain("! shop/db: 1 container with hidden label values");
  expect(text).toContain("! shop/db ingress 1: no container matches teir=web in namespace shop");
  expect(text).toContain("last known containers of these offline hosts: h3");
});

test("show prints the rules with their containers", () => {
  expect(status.policies.map((policy) => policyText(policy))).toEqual([
    `  Policy: shop/db
Isolates: egress and ingress
 Selects: tier=db in namespace shop
            shop/db1 on h2
            shop/db2 on h3 (offline)
            ! 1 container with hidden label values (weave.share-labels) may match

ingress 1: allow (0 connections on this host)
    from: teir=web in namespace shop
            ! no container matches
          10.0.0.0/8 except 10.1.2.3/32
   ports: TCP 5432, UDP 8000-8100

ingress 2: allow (0 connections on this host)
    from: any address
   ports: all traffic

no rule for egress: these connections are denied unless another policy allows them`,
  ]);
});
