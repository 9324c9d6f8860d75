/** The labels of a container as its settings, without those of its image. */
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { isLabelKey, isLabelValue, isNamespace } from "../../base/labels.ts";
import { withoutInherited } from "../../host/runtimes/container-labels.ts";
import { settingsOf } from "./settings.ts";

const compose = { "com.docker.compose.project": "my_shop", "com.docker.compose.service": "db" };
const created = { "com.docker.compose.container-number": "1", "com.docker.compose.config-hash": "0".repeat(64) };
const texts = fc.dictionary(fc.string(), fc.string());

test("whatever labels an image has, they grant nothing and select nothing", async () => {
  await fc.assert(
    fc.property(texts, (more) => {
      const image = { ...more, ...compose, ...created };
      expect(settingsOf(withoutInherited(image, image))).toEqual({ labels: {} });
    }),
  );
});

test("Compose's project and service count, also if Compose built the image", () => {
  const settings = settingsOf(withoutInherited({ ...compose, ...created, app: "db" }, compose));
  expect(settings).toEqual({ namespace: "my-shop", labels: { ...compose, app: "db" } });
});

test("any project and any labels give settings that policies can hold", async () => {
  await fc.assert(
    fc.property(texts, fc.string({ maxLength: 100, size: "max" }), (labels, project) => {
      const settings = settingsOf({ ...labels, "com.docker.compose.project": project });
      expect(isNamespace(settings.namespace ?? "default")).toBe(true);
      for (const [key, value] of Object.entries(settings.labels ?? {}))
        expect(isLabelKey(key) && isLabelValue(value)).toBe(true);
    }),
  );
});

test("labels are the flags of weave attach, and a wrong one is refused", () => {
  expect(settingsOf({ "weave.route": "192.168.5.0/24, default", "weave.name": "a,b", "weave.namespace": "x" })).toEqual(
    {
      namespace: "x",
      labels: {},
      names: ["a", "b"],
      routes: ["192.168.5.0/24", "default"],
    },
  );
  expect(() => settingsOf({ "weave.routes": "default" })).toThrow("weave.route,");
  expect(() => settingsOf({ "weave.route": "office" })).toThrow("not a valid IPv4 range");
  expect(() => settingsOf({ "weave.allow-address": "10.0.0.1/8" })).toThrow("without host bits");
  expect(() => settingsOf({ "weave.namespace": "Shop" })).toThrow("lowercase");
});

test("two projects whose long names differ only at the end have different namespaces", () => {
  const namespaceOf = (end: string) => settingsOf({ "com.docker.compose.project": "x".repeat(63) + end }).namespace;
  expect(namespaceOf("")).toBe("x".repeat(63));
  expect(namespaceOf("-test")).not.toBe(namespaceOf("-production"));
});

test("weave.share-labels is true or false, and the labels that it shares must fit their limit", () => {
  const sharing = { "weave.share-labels": "true" };
  expect(settingsOf(sharing).sharesLabels).toBe(true);
  expect(settingsOf({ "weave.share-labels": "false" }).sharesLabels).toBeUndefined();
  expect(settingsOf({}, sharing).sharesLabels).toBeUndefined();
  for (const value of ["", "yes", "1", "True"])
    expect(() => settingsOf({ "weave.share-labels": value })).toThrow("Use true or false");
  const ofImage = { large: "x".repeat(65_536) };
  expect(() => settingsOf(sharing, { ...sharing, ...ofImage })).toThrow("65 KiB of labels, but the limit");
  expect(() => settingsOf({}, ofImage)).not.toThrow();
});
