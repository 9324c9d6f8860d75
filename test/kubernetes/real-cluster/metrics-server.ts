/** The real metrics-server, with the manifests of its Go module. It verifies the kubelets' certificates. */
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { run } from "../../../host/run.ts";
import type { Cluster } from "./cluster.ts";
import { goProgram, longBuild, programImage } from "./images.ts";

export async function metricsServerImage(directory: string): Promise<string> {
  const image = "gcr.io/k8s-staging-metrics-server/metrics-server:master";
  return await programImage(directory, image, await goProgram("metrics-server"));
}

export async function installMetricsServer({ kubectl }: Cluster): Promise<void> {
  const [module = ""] = (await readFile(`${await goProgram("metrics-server")}.source`, "utf8")).split(" ");
  const { Dir } = JSON.parse((await run("go", ["mod", "download", "-json", module], longBuild)).stdout);
  await kubectl("apply", `--kustomize=${join(Dir, "manifests/base")}`, "--request-timeout=300s");
}
