/** test/kubernetes/k3s-guides/guide.test.ts gives these files to real k3s. */
import { readFileSync } from "node:fs";
import { Ajv } from "ajv";
import { expect, test } from "vitest";
import { parse, parseAllDocuments } from "yaml";
import { installerCommands, type K3sSettings, manifests, serverConfiguration, settingsIn } from "./files.ts";

const settings: K3sSettings = {
  address: "203.0.113.10",
  // YAML would take these two for numbers.
  nodeName: "1234",
  serverToken: "1e5",
  agentToken: "for-agents",
  services: "10.96.0.0/16",
  domain: "shop.local",
  meshToken: "weave-secret",
  image: "registry.example/weave:1",
};
const mesh = { range: "10.32.0.0/12", mtu: 1_280, domain: "mesh.example.com" };
const read = (path: string) => readFileSync(new URL(`../../${path}`, import.meta.url), "utf8");

test.each([settings, { ...settings, image: undefined }])("a later run reads the settings back", (given) => {
  expect(settingsIn(serverConfiguration(given, mesh), manifests(given, mesh, "chart"))).toEqual(given);
});

test("without the manifests, k3s's own settings remain", () => {
  const { meshToken: _lost, ...kept } = settings;
  expect(settingsIn(serverConfiguration(settings, mesh), "")).toEqual({ ...kept, image: undefined });
});

test("the chart accepts the values, which have the mesh's settings and no token", () => {
  const objects = parseAllDocuments(manifests(settings, mesh, "chart")).map((document) => document.toJS());
  const { valuesContent } = objects.find(({ kind }) => kind === "HelmChart").spec;
  const isValid = new Ajv().compile(JSON.parse(read("deploy/helm/weave/values.schema.json")));
  expect(isValid(parse(valuesContent)), JSON.stringify(isValid.errors)).toBe(true);
  expect(parse(valuesContent).options).toEqual({ "ipalloc-range": mesh.range, mtu: 1_280, "dns-domain": mesh.domain });
  expect(valuesContent).not.toContain(settings.meshToken);
  expect(objects.find(({ kind }) => kind === "ConfigMap").data["weave.server"]).toMatch(/^mesh\.example\.com:53 /);
});

test("the guide shows the printed commands, and agents get only their own token, with the CA's hash", () => {
  const { server, agent } = installerCommands(settings, "HASH");
  expect(agent).toContain(" K3S_TOKEN=K10HASH::node:for-agents ");
  expect(read("docs/guides/k3s.md")).toContain(`server# ${server}\n`);
  expect(read("docs/guides/k3s.md")).toContain(`home1#  ${agent.replace(/K10\S+/, "TOKEN")}\n`);
});
