/** test/kubernetes/k3s-guides/guide.test.ts gives these files to real k3s. */
import { cpSync, mkdtempSync, readFileSync, rmSync, utimesSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Ajv } from "ajv";
import { expect, onTestFinished, test } from "vitest";
import { parse, parseAllDocuments } from "yaml";
import { packChart } from "./chart.ts";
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

// k3s upgrades the release whenever its manifests change.
test("a second run writes the same files, even from a reinstalled chart", async () => {
  const directory = mkdtempSync(join(tmpdir(), "weave-chart-"));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  cpSync(new URL("../../deploy/helm", import.meta.url), directory, { recursive: true });
  const filesFor = async (given: K3sSettings) =>
    [serverConfiguration(given, mesh), manifests(given, mesh, await packChart(directory))] as const;
  const first = await filesFor(settings);
  utimesSync(join(directory, "weave/Chart.yaml"), 1_000, 1_000);
  expect(await filesFor({ meshToken: "", ...settingsIn(...first) })).toEqual(first);
});

test("a token that is replaced twice leaves no earlier token, and changes nothing else", () => {
  const configuration = serverConfiguration(settings, mesh);
  const first = manifests(settings, mesh, "chart");
  const replaced = (text: string, meshToken: string) =>
    manifests({ ...settingsIn(configuration, text), meshToken }, mesh, "chart");
  const third = replaced(replaced(first, "second"), "third");
  expect(third).toBe(first.replace(btoa(settings.meshToken), btoa("third")));
  expect(settingsIn(configuration, third).meshToken).toBe("third");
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
