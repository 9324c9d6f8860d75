/**
 * Each of weave's labels, in each place where a user can write it, either takes effect or is rejected with a remedy.
 * The labels come from the reference page, and enter through the code that reads that place. The labs check that Docker,
 * `weave attach` and a pod's CNI call report the error.
 */
import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import type { Invocation } from "../cni/invocation.ts";
import { readCniNetwork } from "../cni/network.ts";
import { assertEnforceable } from "../features/containers/allowlist.ts";
import { changesOf } from "../features/containers/attach-request.ts";
import { settingsOf } from "../features/containers/settings.ts";
import { ineffectivePodLabelError, type LabelPlace, weaveLabels } from "../features/containers/weave-labels.ts";
import { parsePodmanNetwork, runtimeNetworkOf } from "../features/podman/call.ts";
import { readObjects } from "../features/policy/objects/read-objects.ts";
import { ownLabelsOf } from "../host/runtimes/container-labels.ts";
import { keepPod } from "../kube/policy-objects.ts";

type Labels = Readonly<Record<string, string>>;

/** The keys in the first column of the reference's tables, with their example values. */
const documented = readFileSync("docs/reference/labels.md", "utf8")
  .split("\n")
  .flatMap((line) => [...(/^\| (`weave\.[^|]*)\|/.exec(line)?.[1] ?? "").matchAll(/`([^=`]+)=?([^`]*)`/g)])
  .map(([, key = "", value = ""]) => [key, value] as const);

function admitPod(metadata: object) {
  const kept = keepPod({
    metadata: { namespace: "shop", name: "web", uid: "1", ...metadata },
    spec: { containers: [] },
  });
  const { objects, refused } = readObjects({ pods: [kept.object] });
  expect(refused).toEqual([]);
  const error = objects.pods.map(ineffectivePodLabelError)[0];
  if (error !== undefined) throw error;
  return { route: objects.pods[0]?.route };
}

/** Each reader returns the settings that result, without the labels that are only passed on to policies. */
const readers: Readonly<Record<LabelPlace, (labels: Labels) => object>> = {
  container: (labels) => ({ ...settingsOf(labels), labels: undefined }),
  attach: (labels) => ({ ...changesOf({ container: "web", labels }), labels: undefined }),
  cni: (labels) => {
    const config = { args: { cni: { labels: Object.entries(labels).map(([key, value]) => ({ key, value })) } } };
    return { ...readCniNetwork({ config, arguments: new Map() } as unknown as Invocation), labels: undefined };
  },
  // Kubernetes allows neither commas nor slashes in the value of a label.
  podLabel: (labels) => admitPod({ labels: Object.fromEntries(Object.keys(labels).map((key) => [key, "a"])) }),
  podAnnotation: (annotations) => admitPod({ annotations }),
  network: (labels) => ({
    ...parsePodmanNetwork({ name: "jobs", labels }),
    ...runtimeNetworkOf({ name: "jobs", labels }),
  }),
};
const places = Object.keys(readers) as LabelPlace[];

test("the reference lists exactly the labels of the table", () => {
  expect(documented.map(([key]) => key)).toEqual(Object.keys(weaveLabels));
});

test.each(places.flatMap((place) => documented.map(([key, value]) => ({ place, key, value }))))(
  "$key as $place takes effect, or is rejected with a remedy",
  ({ place, key, value }) => {
    const read = () => readers[place]({ app: "web", [key]: value });
    const use = weaveLabels[key as keyof typeof weaveLabels][place];
    if (use === true) expect(read()).not.toEqual(readers[place]({ app: "web" }));
    else expect(read).toThrow(new RegExp(`^${key} has no effect .+\\. ${use}$`));
  },
);

test.each(places)("a misspelt label is rejected as %s", (place) => {
  for (const key of ["weave.egres", "weave.egress.allow", "Weave.egress", "weave-egress", "WEAVE_EGRESS"])
    expect(() => readers[place]({ [key]: "a" })).toThrow(new RegExp(`^unknown label ${key}\\. (Use|Remove)`));
});

test("a container's label with a leading space is rejected, and the error shows the space", () => {
  expect(() => readers.container({ " weave.egress": "a" })).toThrow('unknown label " weave.egress".');
});

const foreign = { "weave.works/app": "a", "weave.gitops.io/name": "a", "works.weave.role": "a", weaver: "a" };

test.each(places)("the labels of other software are accepted as %s, and change no setting", (place) => {
  expect(readers[place](foreign)).toEqual(readers[place]({}));
});

test("policies can select the labels of other software, and an image may have them", async () => {
  expect(settingsOf(foreign).labels).toEqual(foreign);
  const container = { runtime: "docker", name: "web", image: "scope", labels: foreign } as const;
  expect(await ownLabelsOf(container, async () => foreign)).toEqual({});
});

test.each([
  { ofImage: "0.0.0.0/0", given: "example.org", entries: [{ name: "example.org" }] },
  { ofImage: "0.0.0.0/0", given: "", entries: [] },
  { ofImage: "", given: "example.org", entries: [{ name: "example.org" }] },
  { ofImage: "example.org", given: "example.org,", entries: [{ name: "example.org" }] },
])("weave.egress='$given' replaces the image's '$ofImage'", async ({ ofImage, given, entries }) => {
  const container = { runtime: "docker", name: "job", image: "saved", labels: { "weave.egress": given } } as const;
  const own = await ownLabelsOf(container, async () => ({ "weave.egress": ofImage }));
  expect(settingsOf(own).allowlist).toEqual(entries);
});

test.each([
  { labels: { "weave.egress": "0.0.0.0/0" }, refused: "weave.egress" },
  { labels: { "weave.egress": "", "weave.route": "default" }, refused: "weave.route" },
  { labels: { "weave.egress": "", "Weave.egress": "0.0.0.0/0" }, refused: "Weave.egress" },
])("a container that inherits $refused is refused", async ({ labels, refused }) => {
  const container = { runtime: "docker", name: "job", image: "sly", labels } as const;
  const ofImage = { ...labels, "weave.egress": "0.0.0.0/0" };
  await expect(ownLabelsOf(container, async () => ofImage)).rejects.toThrow(`sets the "${refused}" label`);
});

test("weave.egress is rejected where another label or --no-dns would defeat it", () => {
  const start = (labels: Labels, hasDns: boolean) => () => {
    const { allowlist: entries = [], allowed } = settingsOf(labels);
    assertEnforceable("job", { scope: "container", name: "job", entries }, { allowed, hasDns });
  };
  expect(start({ "weave.egress": "example.org" }, false)).toThrow(/weave\.egress.*without --no-dns/);
  expect(start({ "weave.egress": "", "weave.allow-address": "10.32.9.1" }, true)).toThrow("Remove weave.allow-address");
  expect(start({ "weave.egress": "example.org" }, true)).not.toThrow();
  expect(start({ "weave.egress": "192.0.2.0/24", "weave.name": "www" }, false)).not.toThrow();
});
