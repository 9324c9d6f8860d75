/** The budget for changes of the labels that a node publishes. */
import { expect, test } from "vitest";
import { never } from "../../base/time.ts";
import type { Pod } from "./objects/pod.ts";
import { PodLabels } from "./pod-labels.ts";

/** A node whose pods have one label. `values` has that label as other hosts see it. */
function node() {
  const seen = { values: {} as Record<string, string | undefined>, changes: 0 };
  const labels = new PodLabels({
    annotate(port, { asPod }) {
      if (seen.values[port] !== asPod?.labels["value"]) seen.changes++;
      seen.values[port] = asPod?.labels["value"];
    },
  });
  const common = { namespace: "shop", ports: [], addresses: [], peerAddresses: [], isHere: true };
  const publish = (now: number, values: Record<string, string>) => {
    const pods = Object.entries(values).map(([id, value]): [string, Pod] => [id, { ...common, id, labels: { value } }]);
    return labels.publish(now, new Map(pods), { namespaces: new Map([["shop", {}]]) });
  };
  return { seen, publish };
}

test.each([1, 20])("%i pods that keep changing their labels cost few changes, and delay no other pod", (count) => {
  const { seen, publish } = node();
  for (let now = 0; now < 600_000; now += 200) {
    const restless = Object.fromEntries(Array.from({ length: count }, (_, at) => [`restless${at}`, `${now}`]));
    const calm = `${Math.floor(now / 100_000)}`;
    publish(now, { ...restless, calm });
    expect(seen.values["calm"]).toBe(calm);
    expect([`${now}`, undefined]).toContain(seen.values["restless0"]);
  }
  expect(seen.changes).toBeLessThan(650);
});

test("withheld labels cause a warning, and return at the announced time", () => {
  const { seen, publish } = node();
  for (let change = 0; change < 300; change++) publish(0, { web: `${change}` });
  const { warnings, retryAt } = publish(0, { web: "last" });
  expect(warnings).toEqual([expect.stringMatching(/treat web as an unknown address.* change too often/)]);
  expect(retryAt).toBeLessThan(10_000);
  expect(publish(retryAt, { web: "last" })).toEqual({ warnings: [], retryAt: never });
  expect(seen.values).toEqual({ web: "last" });
});
