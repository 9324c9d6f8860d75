/**
 * The Helm chart without Helm: its schema has the router's options and accepts the same values, and the manifests match
 * its output. `helm.test.ts` checks this with the real programs.
 */
import { readFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { Ajv, type AnySchemaObject } from "ajv";
import { expect, test } from "vitest";
import { parse, parseAllDocuments } from "yaml";
import { launchOptions } from "../../../api/launch-options.ts";
import { run } from "../../../host/run.ts";
import { readConfig } from "../../../router/config/config.ts";

const deploy = fileURLToPath(new URL("../../../deploy/", import.meta.url));
const chart = `${deploy}helm/weave`;
const read = (file: string) => readFileSync(file, "utf8");

const schema = JSON.parse(read(`${chart}/values.schema.json`)) as AnySchemaObject;
const optionSchemas = schema["properties"]["options"]["properties"] as Readonly<Record<string, OptionSchema>>;

interface OptionSchema {
  readonly type?: string;
  readonly enum?: readonly string[];
  readonly examples?: readonly string[];
  readonly minimum?: number;
  readonly maximum?: number;
  readonly anyOf?: readonly OptionSchema[];
  readonly const?: string | number;
}

test("the manifests are what the chart makes", async () => {
  await run("sh", [`${deploy}helm/generate.sh`, "--check"]);
});

test("the controller, which has the Secret, runs only on nodes with a label that no kubelet can set", () => {
  const controller = parseAllDocuments(read(`${deploy}kubernetes/weave.yaml`))
    .map((document) => document.toJS())
    .find((object) => object?.kind === "Deployment");
  const keys = ["node-role.kubernetes.io/control-plane", "node-restriction.kubernetes.io/weave-controller"];
  expect(controller.spec.template.spec.affinity.nodeAffinity).toEqual({
    requiredDuringSchedulingIgnoredDuringExecution: {
      nodeSelectorTerms: keys.map((key) => ({ matchExpressions: [{ key, operator: "Exists" }] })),
    },
  });
});

test("SELinux lets each container use the node's files that it mounts", () => {
  const pods = parseAllDocuments(read(`${deploy}kubernetes/weave.yaml`))
    .map((document) => document.toJS()?.spec?.template?.spec)
    .filter((pod) => pod?.volumes?.some((volume: object) => "hostPath" in volume));
  expect(pods).toHaveLength(3);
  for (const { name, securityContext } of pods.flatMap((pod) => pod.containers))
    expect(securityContext.privileged === true || securityContext.seLinuxOptions?.type === "spc_t", name).toBe(true);
});

test("the chart has the product's version", () => {
  const { version } = JSON.parse(read(`${deploy}../package.json`)) as { readonly version: string };
  expect(parse(read(`${chart}/Chart.yaml`))).toMatchObject({ version, appVersion: version });
});

test("the default values are valid, and what is no value of ours is refused", () => {
  const isValid = new Ajv().compile(schema);
  const values = parse(read(`${chart}/values.yaml`)) as Record<string, object>;
  expect(isValid(values), JSON.stringify(isValid.errors)).toBe(true);
  expect(isValid({ ...values, options: { "ipaloc-range": "10.0.0.0/8" } })).toBe(false);
});

test("all options of a launch can be values, but for those that the pods decide", () => {
  const names = ["dns-listen-address", "dns"]; // pods ask CoreDNS
  const decided = [
    ...names,
    "deferred-starts", // the pod has no access to Docker
    "service-range", // pods get no service addresses
    "join",
    "offer-services",
    "open",
    "expect-policy",
    "ipv6",
    "kubernetes",
    "log-file",
    "name",
    "password-file",
    "port-mapping",
    "proxy",
    "proxy-bypass",
    "state-dir",
  ];
  const others = launchOptions.map(({ name }) => name).filter((name) => !decided.includes(name));
  expect(Object.keys(optionSchemas).toSorted()).toEqual([...others, "peers"].toSorted());
});

/** Values at the edges of the schema's ranges. */
function edgesOf(option: OptionSchema): readonly (string | number | boolean | undefined)[] {
  if (option.type === "boolean") return [true, false];
  return (
    option.anyOf?.flatMap(edgesOf) ??
    option.enum ??
    option.examples ?? [option.const ?? option.minimum, option.const ?? option.maximum]
  );
}

test.each(Object.entries(optionSchemas))("the router takes the values that %s may have", (name, option) => {
  const isValid = new Ajv().compile({ definitions: schema["definitions"], ...option });
  const values = edgesOf(option);
  expect(values).not.toEqual([]);
  for (const value of values) {
    expect(isValid(value), `${value}`).toBe(true);
    const sources = { environment: { WEAVE_PASSWORD: "a password of sufficient length" }, file: "/dev/null" };
    readConfig({ ...sources, arguments: [], configuration: `${name} = ${value}\n` });
  }
});
