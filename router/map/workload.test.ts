/** The project and the service of a container, from the names and labels that Compose and Kubernetes give it. */
import { expect, test } from "vitest";
import { workloadOf } from "./workload.ts";

const labels = { "com.docker.compose.project": "my_shop", "com.docker.compose.service": "web" };

test.each([
  ["my_shop-web-2", labels, "my_shop web"],
  ["custom-name", labels, "my_shop web"],
  ["my_shop-web-run-3f2a9c01b7de", labels, "my_shop web (run)"],
  ["my_shop_web_run_3f2a9c01b7de", labels, "my_shop web (run)"],
  ["kube-system/coredns-7f9c6d5b8-x2x4q", {}, "kube-system coredns"],
  ["shop/backup-29384756-x2x4q@prod", {}, "shop backup"],
  ["shop/node-exporter-x2x4q", {}, "shop node-exporter"],
  ["shop/postgres-0", {}, "shop postgres"],
  ["shop/redis-cache", {}, "shop redis-cache"],
  ["my_shop-web-1", {}, undefined],
])("%s", (name, given, expected) => {
  const workload = workloadOf(name, given);
  expect(workload && `${workload.project} ${workload.service}`).toBe(expected);
});
