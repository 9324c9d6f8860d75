/** The order of test files: those that take longest begin first, or the last one would run alone. */
import { BaseSequencer, type TestSpecification } from "vitest/node";

const long = [
  "test/simulation/simulation",
  "test/simulation/large-mesh",
  "ipam-crdt/ipam.faults",
  "ipam-crdt/hostile-member",
  "host/spoof",
  "datapath/flood-filter/flood-filter",
  "datapath/native/aead",
  "test/kube/controller",
  "test/map/page",
  "mesh/connections/sparse",
  "test/simulation/mutants",
  "datapath/native/fuzz/fuzz",
  "test/lab/kubernetes",
  "test/lab/compose",
  "test/lab/docker-networks",
  "test/lab/docker",
  "test/lab/ports",
  "test/lab/policy-docker",
  "test/lab/commands",
  "test/lab/multicast",
  "test/lab/runtimes",
  "test/lab/flood-filter",
  "test/lab/behind-nats",
  "test/lab/ejection",
  "test/lab/tutorial",
  "test/lab/joining",
  "test/lab/bad-links",
  "test/lab/fast-path",
];

export class LongestFirst extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const placeOf = ({ moduleId }: TestSpecification) => {
      const place = long.findIndex((name) => moduleId.includes(`${name}.`));
      return place === -1 ? long.length : place;
    };
    return (await super.sort(files)).toSorted((a, b) => placeOf(a) - placeOf(b));
  }
}
