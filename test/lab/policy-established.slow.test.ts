/** Connections that a new policy forbids continue. */
import { setTimeout as sleep } from "node:timers/promises";
import { describe, expect, test } from "vitest";
import type { PolicyObjects } from "../../api/policy-types.ts";
import { meshLab, until } from "./mesh-lab.ts";
import { policyGround } from "./policy-ground.ts";
import { startConversation } from "./policy-streams.ts";

const denied = { podSelector: {}, policyTypes: ["Ingress", "Egress"] as const };

describe("a new policy", () => {
  const lab = meshLab({ hosts: 1, ipv6: true, containers: 0, launchers: () => ({}) });
  const ground = policyGround(lab, 2, ["h1"]);

  test("does not end a connection that it forbids", async () => {
    const [from, to] = ground.pods;
    const objects: PolicyObjects = {
      namespaces: [{ name: "n", labels: {} }],
      pods: ground.pods.map(({ uid, place }, at) => ({
        namespace: "n",
        name: `p${at}`,
        uid,
        labels: { at: String(at) },
        addresses: place,
        ports: [],
      })),
      policies: [{ metadata: { namespace: "n", name: "some" }, spec: { podSelector: {}, ingress: [{}] } }],
    };
    await ground.handIn(objects);
    using conversation = await startConversation(from!.namespace, to!.namespace, to!.place[0], 7_000);
    await until(async () => conversation.answers() > 0, { what: "the first answer" });
    const { policies } = await lab.client("h1").call("GET /v1/policy");
    expect(policies[0]?.rules).toEqual([{ rule: "ingress 1", connections: 1 }]);
    await ground.handIn({ ...objects, policies: [{ metadata: { namespace: "n", name: "some" }, spec: denied }] });
    // Wait for the packets in flight.
    await sleep(200);
    const before = conversation.answers();
    await sleep(1_000);
    expect(conversation.answers()).toBeGreaterThan(before + 5);
  });
});
