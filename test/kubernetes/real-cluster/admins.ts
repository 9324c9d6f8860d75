/** A cluster that founded its mesh: the admin's commands, a host outside, and the loss of the Secret. These tests end that installation. */

import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { expect, test } from "vitest";
import type { MembersView } from "../../../api/members.ts";
import type { StatusView } from "../../../api/status.ts";
import { networkPolicy } from "../../lab/support/container-lab.ts";
import { type Cluster, manifests, nodes, outside, secretText } from "./cluster.ts";
import { root } from "./images.ts";

const longWait = { timeout: 240_000, interval: 2_000 };
const limit = { timeout: 900_000 };

export function adminTests({
  lab,
  kubectl,
  directory,
  kubeconfig,
  routerPodOf,
  controllerLog,
  statusOf,
}: Cluster): void {
  const inPod = (pod: string, ...words: string[]) => kubectl("--namespace=weave", "exec", pod, "--", ...words);
  const onController = (...words: string[]) => inPod("deployment/weave-controller", "weave", ...words);
  const members = async () =>
    (await statusOf<MembersView>("members")).members.flatMap(({ name, state, cluster }) =>
      state === "removed" ? [] : `${name} ${cluster}`,
    );
  const routersRun = () => kubectl("--namespace=weave", "rollout", "status", "daemonset/weave", "--timeout=400s");
  const createSecret = (text: string) =>
    kubectl("--namespace=weave", "create", "secret", "generic", "weave-admin", `--from-literal=secret=${text}`);
  const nodeNames = nodes.map((name) => `${name} kubernetes`);

  test("the controller's pod takes an admin's commands, and invites a host that is not a node", limit, async () => {
    const { token } = JSON.parse(await onController("invite", "--json")) as { readonly token: string };
    await lab.ok(outside, "weave", "join", token, "--name=visitor");
    await lab.ok(outside, "weave", "route", "add", "192.0.2.0/24");
    await onController("route", "approve", "visitor", "192.0.2.0/24");
    await onController("dns", "approve", "visitor", "*.shop");
    await onController("network", "add", "robots");
    await onController("host", "confine", "visitor", "weave", "robots");
    await onController("host", "unconfine", "visitor");
    await onController("host", "rename", "visitor", "office");
    const policy = networkPolicy("default/closed", { podSelector: {} });
    await inPod("deployment/weave-controller", "sh", "-c", `echo '${JSON.stringify(policy)}' | weave apply -f -`);
    await expect.poll(() => lab.ok(outside, "weave", "policy", "ls"), longWait).toContain("closed");
    await onController("host", "rm", "office");
    await onController("host", "readmit", "office");
    await expect.poll(members, longWait).toEqual(expect.arrayContaining([...nodeNames, "office null"]));
  });

  test("the Secret makes a host outside an admin", limit, async () => {
    const file = join(directory(), "phrase");
    await writeFile(file, secretText);
    await lab.ok(outside, "weave", "admin", "add", `--phrase-file=${file}`);
    await lab.ok(outside, "weave", "policy", "rm", "closed");
    await expect.poll(() => onController("policy", "ls"), longWait).not.toContain("closed");
  });

  test(
    "after the loss of the namespace routers run with a new Secret, and it is replaced as the log says",
    limit,
    async () => {
      await kubectl("delete", "namespace", "weave", "--timeout=300s");
      await kubectl("apply", `--filename=${join(root, "deploy/kubernetes/namespace.yaml")}`);
      await createSecret("y".repeat(32));
      await kubectl("apply", `--filename=${manifests}`);
      await expect.poll(controllerLog, longWait).toContain("Restore the Secret");
      await routersRun();
      const { router } = JSON.parse(await onController("status", "--json")) as StatusView;
      const { fingerprint } = JSON.parse(await onController("admin", "rotate", "--json"));
      for (const node of nodes.filter((name) => name !== router.name))
        await inPod(await routerPodOf(node), "weave", "admin", "trust", fingerprint);
      await lab.ok(outside, "weave", "admin", "trust", fingerprint);
      const phrase = await inPod(await routerPodOf(router.name), "cat", "/var/lib/weave/recovery-phrase");
      await writeFile(join(directory(), "phrase"), phrase);
      await kubectl("--namespace=weave", "delete", "secret", "weave-admin");
      await createSecret(phrase);
      await expect.poll(controllerLog, longWait).toContain("all-nodes-admitted");
      expect(await members()).toEqual(expect.arrayContaining([...nodeNames, "office null"]));
    },
  );

  test(
    "the cluster gives up its admins, and stays in the mesh by the lines that weave invite prints",
    limit,
    async () => {
      await kubectl("delete", `--filename=${manifests}`, "--timeout=300s");
      const { members: all } = await lab.json<MembersView>(outside, "host", "ls");
      const dismissals = all.flatMap(({ key, state, cluster }) => (state === "admin" && cluster ? key : []));
      // The nodes' routers are gone, while their datapath processes may still run. They learn of the dismissals later.
      const words = ["admin", "rm", `--phrase-file=${join(directory(), "phrase")}`, "--timeout=0", ...dismissals];
      const { status, stdout, stderr } = await lab.exec(outside, "weave", ...words);
      expect(stdout, stderr).toContain("this host is an admin");
      expect(status === 0 || stderr.includes("NOT_ENFORCED"), stderr).toBe(true);
      const printed = await lab.ok(outside, "weave", "invite", "--cluster=kubernetes");
      const script = printed
        .match(/^ {2}(kubectl|helm) .*/gm)
        ?.join(" && ")
        .replace("oci://CHART", join(root, "deploy/helm/weave"));
      const environment = [
        `KUBECONFIG=${kubeconfig()}`,
        `HOME=${directory()}`,
        `PATH=${join(root, "build/kubernetes-clients")}:/usr/bin:/bin`,
      ];
      await lab.ok(outside, "env", ...environment, "sh", "-c", `${script} --set controller.reclaimAfter=5s`);
      await routersRun();
      await expect.poll(controllerLog, longWait).toContain("all-nodes-admitted");
      await expect(onController("invite")).rejects.toThrow("not an admin");
      expect(await lab.ok(outside, "weave", "host", "rm", "h3", "--now")).toContain("removed h3");
      const statesOfH3 = async () =>
        (await lab.json<MembersView>(outside, "host", "ls")).members
          .filter(({ name, cluster }) => name === "h3" && cluster)
          .map(({ state }) => state);
      await expect.poll(statesOfH3, longWait).toContain("member");
    },
  );
}
