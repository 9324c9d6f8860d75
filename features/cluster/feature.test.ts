/** The node role through histories in which a host joins and leaves a cluster more than once. */
import { expect, test } from "vitest";
import type { PeerKey } from "../../base/host-id.ts";
import { home, office, TestMesh } from "../testing/test-mesh.ts";
import { NodeRole, type NodeRoleDeps } from "./feature.ts";
import { isAboutNodeRoles, nodeRoleOf, roleApprovals } from "./node-roles.ts";

/** `home` is the admin, and `office` becomes a node. */
async function twoHosts() {
  const mesh = new TestMesh();
  const hasNodeRole = (host: PeerKey) => nodeRoleOf(mesh.values, host)?.state === "approved";
  const launch = async (self: PeerKey) => {
    const context = mesh.launch(self);
    context.watchValues((names) => [...names].some(isAboutNodeRoles) && mesh.revisions.members.advance());
    const host = { pods: new Set<object>(), isGuardOpen: false, hasPolicies: false, refusesRemoval: false };
    const feature = new NodeRole({
      ...context,
      members: () => ({
        admission: "invitation",
        hosts: [home, office].map((peer) => ({ peer, name: "host", state: "member", terms: {} })),
        invitations: [{ terms: { cluster: "shop" } }],
      }),
      settings: () => ({ isRouted: false }),
      isAdmin: (key: PeerKey) => key === home,
      clusterOf: (key: PeerKey) => (hasNodeRole(key) ? "shop" : undefined),
      hasNodeRole,
      peerKeyOf: (text: string) => text,
      isDedicated: false,
      endpoints: { all: () => [...host.pods] },
      async disconnect(pod: object) {
        if (host.refusesRemoval) throw new Error("refused");
        host.pods.delete(pod);
      },
      forgetCluster: async () => void Object.assign(host, { hasPolicies: false }),
      applyGuard: async () => void Object.assign(host, { isGuardOpen: hasNodeRole(self) }),
    } as unknown as NodeRoleDeps);
    await feature.begin();
    const call = async (route: keyof NodeRole["handlers"], request: object = {}): Promise<Record<string, unknown>> =>
      (await feature.handlers[route]?.(request as never, undefined as never)) as never;
    return Object.assign(host, { feature, call });
  };
  const [admin, node] = [await launch(home), await launch(office)];
  return {
    mesh,
    node,
    join: () => node.call("PUT /v1/cluster/role", { cluster: "shop" }),
    leave: () => node.call("DELETE /v1/cluster/role"),
    approve: () => admin.call("PUT /v1/cluster/approvals/{host}", { host: office, cluster: "shop" }),
    revoke: () => admin.call("DELETE /v1/cluster/approvals/{host}", { host: office }),
    startPod: () => {
      node.feature.assertTakesPods();
      node.pods.add({ isPod: true });
      node.hasPolicies = true;
    },
  };
}

const ended = { isGuardOpen: false, hasPolicies: false, pods: new Set() };

test("a host that joins again needs a new approval, and its pods and policies go each time that it leaves", async () => {
  const { mesh, node, join, leave, approve, startPod } = await twoHosts();
  const sessions = new Set<unknown>();
  for (let time = 0; time < 2; time++) {
    expect([await join(), await join()]).toEqual([true, false].map((changed) => ({ changed, isApproved: false })));
    expect(startPod).toThrow("is waiting for approval to become a node");
    expect([await approve(), await approve()]).toEqual([{ changed: true }, { changed: false }]);
    await mesh.pass(0);
    expect(node.isGuardOpen).toBe(true);
    expect(await join()).toEqual({ changed: false, isApproved: true });
    startPod();
    for (let call = 0; call < 2; call++) sessions.add((await node.call("POST /v1/cluster/agent"))["session"]);
    expect(await leave()).toEqual({ changed: true });
    expect(node).toMatchObject(ended);
    expect(await leave()).toEqual({ changed: false });
  }
  // The agent must notice each new role, and only that.
  expect(sessions.size).toBe(2);
});

test("an approval that arrives again leaves the pods alone, and does not approve a later request", async () => {
  const { mesh, node, join, leave, approve, startPod } = await twoHosts();
  await join();
  await approve();
  startPod();
  const name = roleApprovals.nameOf({ host: office });
  const approval = mesh.values.get(name);
  mesh.set(name, approval?.slice());
  await mesh.settled();
  expect(node.pods.size).toBe(1);
  await leave();
  await join();
  mesh.set(name, approval?.slice());
  await mesh.settled();
  expect(node).toMatchObject(ended);
});

test("each revocation is retried until the pods are gone, and their policies stay until then", async () => {
  const { mesh, node, join, approve, revoke, startPod } = await twoHosts();
  await join();
  for (let time = 0; time < 2; time++) {
    await approve();
    await mesh.settled();
    startPod();
    node.refusesRemoval = true;
    await revoke();
    expect(await mesh.settled()).toEqual([{ name: "this host's node role", reason: "refused" }]);
    expect(node).toMatchObject({ isGuardOpen: false, hasPolicies: true });
    node.refusesRemoval = false;
    await mesh.pass(6_000);
    expect(node).toMatchObject(ended);
  }
});
