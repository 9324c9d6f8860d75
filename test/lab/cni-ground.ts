/**
 * The CNI plugins on the first host of a lab, as `weave setup-cni` installs them, and pods to call them for. To be called at
 * the top of a test file, behind `meshLab`.
 */
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll } from "vitest";
import type { ContainerView } from "../../api/containers.ts";
import { type ScratchNamespace, scratchNamespace } from "../../host/scratch-namespace.ts";
import { type CniOutcome, type CniRequest, cniCaller } from "./cni-calls.ts";
import type { MeshLab } from "./mesh-lab.ts";

export interface CniGround {
  /** For the tests' own files; the plugins are in `bin`. */
  readonly folder: () => string;
  readonly call: (request: CniRequest) => Promise<CniOutcome>;
  /** A namespace that is gone after the file's tests. */
  readonly newPod: () => Promise<ScratchNamespace>;
  /** The holders of addresses, except the host itself and the lab's containers. */
  readonly ids: () => Promise<readonly string[]>;
}

export function cniGround(lab: MeshLab): CniGround {
  let folder = "";
  let call: ReturnType<typeof cniCaller>;
  const pods: ScratchNamespace[] = [];

  beforeAll(async () => {
    folder = await mkdtemp(join(tmpdir(), "weave-cni-"));
    await lab.ok("h1", "weave", "setup-cni", "--bin-dir", join(folder, "bin"), "--conf-dir", join(folder, "net.d"));
    call = cniCaller(() => lab.name, "h1", join(folder, "bin"));
  });

  afterAll(async () => {
    for (const pod of pods) await pod[Symbol.asyncDispose]();
    await rm(folder, { recursive: true, force: true });
  });

  return {
    folder: () => folder,
    call: (request) => call(request),
    async newPod() {
      const made = await scratchNamespace("pod");
      pods.push(made);
      return made;
    },
    async ids() {
      const all = await lab.json<ContainerView[]>("h1", "ps");
      return all.filter((one) => !/^(weave:|wl-)/.test(one.id) && one.interface !== "gateway").map(({ id }) => id);
    },
  };
}

/** A network's configuration as a runtime hands it to `weave-net`. */
export const network = (more: object = {}) => ({ cniVersion: "1.1.0", name: "weave", type: "weave-net", ...more });
