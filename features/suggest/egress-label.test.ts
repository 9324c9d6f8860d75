/** The value of the label `weave.egress` that is suggested for a recorded peer. */
import { expect, test } from "vitest";
import type { FlowEndView } from "../../api/mesh-map.ts";
import { egressLabelOf } from "./egress-label.ts";

test("the label names a service whose recorded replicas have all stopped", () => {
  const replica: FlowEndView = { type: "container", address: null, name: "blue", host: null, services: ["web"] };
  const workload = { cluster: undefined, namespace: "default", name: "web", selector: {}, members: [replica] };
  const permission = { peer: { text: "web", workload }, services: [{ protocol: "TCP", port: 80 }] } as const;
  expect(egressLabelOf([permission], { resolved: new Set(), domain: "weave.internal" })).toBe("blue:80,web:80");
});
