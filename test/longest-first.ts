/** The order of test files: those that take longest begin first, or the last one would run alone. */
import { BaseSequencer, type TestSpecification } from "vitest/node";

const long = [
  // Tests that compute alternate with tests that wait.
  "test/simulation/simulation",
  "datapath/flood-filter/flood-filter",
  "host/spoofing/spoof",
  "test/simulation/runtimes/runtimes",
  "test/simulation/password-mesh",
  "test/simulation/mixed-seeds",
  "test/members/members",
  "test/policy/compile",
  "test/kube/policies",
  "host/devices/bridge",
  "ipam-crdt/hostile-member",
  "features/flows/flow-counters",
  "host/kernel/reconciler",
  "datapath/native/sessions/aead",
  "datapath/kernel/fast-path",
  "host/containers/attach",
  "gossip/shared-values",
  "host/kernel/watch",
  "test/kube/controller",
  "ipam-crdt/ipam.faults",
  "test/kube/node-keeper",
  "ipam-crdt/gifts.property",
  "test/simulation/large-mesh",
  "test/map/page",
  "test/simulation/mutants",
  "datapath/native/fuzz/fuzz",
  "test/lab/reference-dockerd",
  "test/lab/reference-runtimes",
  "test/lab/two-releases",
  "test/lab/egress",
  "test/lab/idle-bytes",
  "test/lab/alerts",
  "test/lab/kubernetes",
  "test/lab/survey",
  "test/lab/reunion",
  "test/lab/reference-core",
  "test/lab/upper-limit",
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
  "test/lab/restart",
  "test/lab/strangers",
  "test/lab/dns",
  "test/lab/https",
  "test/lab/networks",
  "test/lab/members",
  "test/lab/repair",
  "test/lab/confined-server",
  "test/lab/tutorial",
  "test/lab/lab-without-root",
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
