/** The manifests of `deploy/kubernetes` are valid, and grant the agent exactly the rights that it uses. */
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, test } from "vitest";
import type { WeaveClient } from "../../../api/client.ts";
import type { RouteName } from "../../../api/routes.ts";
import { startAgent } from "../../../kube/agent.ts";
import { ApiServer } from "../../../kube/api-server.ts";
import { startApiServer } from "./api-server.ts";
import { checkValues, manifestsIn, unknownFields } from "./manifests.ts";

const manifests = manifestsIn(readFileSync(new URL("../../../deploy/kubernetes/weave.yaml", import.meta.url), "utf8"));
const titles = manifests.map((manifest) => [`${manifest.kind} ${manifest.metadata.name}`, manifest] as const);

test.each(titles)("%s has valid values", (_, manifest) => checkValues(manifest));

test("no manifest has a field that Kubernetes does not know", { timeout: 60_000 }, async () => {
  expect(await unknownFields(manifests)).toBe("");
});

/** `patch nodes/status`, `list networkpolicies.networking.k8s.io`, `get weave/configmaps/weave-mesh`. */
function granted(role: string): readonly string[] {
  return manifests
    .filter(({ metadata }) => metadata.name === role)
    .flatMap(({ metadata, rules = [] }) =>
      rules.flatMap(({ apiGroups, resources, resourceNames, verbs }) =>
        apiGroups
          .flatMap((group) => resources.map((resource) => kindOf(resource, group)))
          .flatMap((kind) => resourceNames?.map((name) => `${metadata.namespace ?? ""}/${kind}/${name}`) ?? [kind])
          .flatMap((what) => verbs.map((verb) => `${verb} ${what}`)),
      ),
    );
}

/** As kubectl names it. */
function kindOf(resource: string, group: string): string {
  return group === "" ? resource : `${resource}.${group}`;
}

const verbOfMethod: Readonly<Record<string, string>> = { GET: "get", PATCH: "patch" };

/** A request, as a rule would allow it. */
function needed(request: string): string {
  const [method = "", url = ""] = request.split(" ");
  const { pathname, searchParams } = new URL(url, "http://server");
  const [, group = "", namespace, resource = "", rest = ""] =
    /^\/apis?\/(?:([^/]+\.[^/]+)\/)?v1\w*\/(?:namespaces\/([^/]+)\/)?(\w+)(.*)$/.exec(pathname) ?? [];
  const kind = kindOf(resource, group);
  if (namespace !== undefined) return `${verbOfMethod[method]} ${namespace}/${kind}${rest}`;
  const name = searchParams.get("fieldSelector")?.split("metadata.name=")[1];
  if (rest === "") return `${searchParams.has("watch") ? "watch" : "list"} ${name ? `/${kind}/${name}` : kind}`;
  return `${verbOfMethod[method]} ${kind}${rest.replace(/^\/[^/]+/, "")}`;
}

test("only the controller has the Secret, and it can write nothing but the Nodes' status, the mesh's public key and its Lease", () => {
  const users = manifests.filter((manifest) => /secret/i.test(JSON.stringify(manifest)));
  expect(users.map(({ kind }) => kind)).toEqual(["Deployment"]);
  const own = "weave/configmaps/weave-mesh";
  const lease = "weave/leases.coordination.k8s.io/weave-controller";
  expect(granted("weave-controller")).toEqual([
    "list nodes",
    "watch nodes",
    "patch nodes/status",
    `get ${own}`,
    `patch ${own}`,
    `get ${lease}`,
    `update ${lease}`,
    "list pods",
    "watch pods",
  ]);
});

test("no container has a variable from a ConfigMap, for which kubelet needs the API server at each start", () => {
  expect(JSON.stringify(manifests)).not.toMatch(/configMap(Key)?Ref/);
});

test("the agent's token allows what the agent asks for, and no more", { timeout: 30_000 }, async () => {
  const server = await startApiServer();
  const directory = mkdtempSync(join(tmpdir(), "weave-manifests-"));
  const ending = new AbortController();
  try {
    const ready = { metadata: { name: "n1" }, status: { conditions: [{ type: "Ready", status: "True" }] } };
    server.store.create("/api/v1/nodes", ready);
    const answers: { readonly [Name in RouteName]?: unknown } = {
      "POST /v1/gateway": { addresses: ["10.32.0.1/12"] },
      "GET /v1/ready": { ready: true, checks: [] },
      "GET /v1/status": { router: { key: "own", excluded: null }, ipam: { meshId: null } },
    };
    const router = { call: async (name: RouteName) => answers[name] } as unknown as WeaveClient;
    const options = {
      server: new ApiServer({ url: server.url, authority: undefined, token: () => undefined }),
      router,
      node: "n1",
      directories: { binDir: join(directory, "bin"), confDir: join(directory, "net.d") },
      stateDirectory: directory,
      say: () => {},
    };
    await startAgent(options, ending.signal);
    const used = () => new Set(server.requests.map(needed));
    await expect.poll(used, { timeout: 20_000 }).toEqual(new Set(granted("weave")));
  } finally {
    ending.abort();
    await server.close();
    rmSync(directory, { recursive: true });
  }
});
