/** The chart as Helm reads it. Only with WEAVE_TEST_FULL=1, since Helm has to be fetched. */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { run } from "../../../host/run.ts";
import { checkValues, manifestsIn, unknownFields } from "./manifests.ts";

const root = fileURLToPath(new URL("../../../", import.meta.url));
const chart = `${root}deploy/helm/weave`;
const fetchMsMax = 600_000;

describe.runIf(process.env["WEAVE_TEST_FULL"] === "1")("with the real program", () => {
  /** Helm keeps things there. */
  let home: string;

  beforeAll(async () => {
    home = mkdtempSync(join(tmpdir(), "weave-helm-"));
    await run("sh", [`${root}deploy/helm/clients.sh`], { timeoutMs: fetchMsMax });
  }, fetchMsMax);
  afterAll(() => rmSync(home, { recursive: true }));

  async function helm(...words: string[]): Promise<string> {
    const options = { environment: { HOME: home, KUBECONFIG: "/dev/null" }, timeoutMs: 30_000 };
    return (await run(`${root}build/kubernetes-clients/helm`, words, options)).stdout;
  }
  const rendered = (values: object = {}) =>
    helm("template", "weave", chart, "--namespace=weave", `--set-json=${JSON.stringify(values)}`);

  test("helm finds nothing to complain of", () => helm("lint", "--strict", chart));

  test.each([
    {
      image: "registry.example/weave@sha256:0123",
      imagePullPolicy: "Always",
      imagePullSecrets: [{ name: "registry" }],
    },
    { nodeSelector: { pool: "a" }, tolerations: [], resources: { datapath: { limits: { memory: "200Mi" } } } },
    {
      options: { port: 7000, relay: "off", "ipalloc-range": "10.128.0.0/10" },
      controller: { tolerations: [{ key: "a", operator: "Exists" }] },
    },
    { secondary: true },
    { sites: { server: "203.0.113.1", "b.example": "2001:db8::1" } },
    { podMonitor: { enabled: true, labels: { release: "prometheus" } }, cni: { binDir: "/var/lib/cni/bin" } },
  ])("Kubernetes takes what it makes of %j", async (values) => {
    const made = manifestsIn(await rendered(values)).filter(({ kind }) => kind !== "PodMonitor");
    for (const manifest of made) await checkValues(manifest);
    expect(await unknownFields(made)).toBe("");
  });

  test("values go where they belong", async () => {
    const text = await rendered({
      options: { port: 7000 },
      podMonitor: { enabled: true, labels: { release: "main" } },
    });
    expect(text).toContain("port = 7000");
    expect(text).toContain("metrics-address = 0.0.0.0:6782");
    expect(text).toContain("{ name: control, containerPort: 7000, hostPort: 7000, protocol: TCP }");
    for (const reserved of ["7000, protocol: UDP", "7001, protocol: UDP", "6781, protocol: TCP"])
      expect(text).toContain(`hostPort: ${reserved}`);
    expect(text).toContain("release: main");
  });

  test.each([
    [{ options: { "ipaloc-range": "10.0.0.0/8" } }, "'ipaloc-range' not allowed"],
    [{ options: { relay: false } }, "got boolean, want string"],
    [{ options: { "metrics-address": "192.0.2.1:6782" } }, "does not match"],
    [{ sites: { server: "example.com" } }, "does not match"],
    [{ sites: { server: "203.0.113.1" }, options: { mode: "routed" } }, "requires nodes to have mesh addresses"],
    [{ image: "" }, "/image"],
    [{ resources: { routre: {} } }, "'routre' not allowed"],
  ])("%j is refused", async (values, reason) => {
    await expect(rendered(values)).rejects.toThrow(reason);
  });
});
