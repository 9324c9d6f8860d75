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
  "test/kubernetes/fake-api/policies",
  "host/devices/bridge",
  "ipam-crdt/hostile-member",
  "features/flows/flow-counters",
  "host/kernel/reconciler",
  "datapath/native/sessions/aead",
  "datapath/kernel/fast-path",
  "host/containers/attach",
  "gossip/shared-values",
  "host/kernel/watch",
  "test/kubernetes/fake-api/controller",
  "ipam-crdt/ipam.faults",
  "test/kubernetes/fake-api/node-keeper",
  "ipam-crdt/gifts.property",
  "test/simulation/large-mesh",
  "test/map/page",
  "test/simulation/mutants",
  "datapath/native/fuzz/fuzz",
  "test/lab/runtimes/reference-dockerd",
  "test/lab/runtimes/reference-runtimes",
  "test/lab/host/two-releases",
  "test/lab/policy/egress",
  "test/lab/connectivity/idle-bytes",
  "test/lab/commands/alerts",
  "test/lab/kubernetes/kubernetes",
  "test/lab/security/survey",
  "test/lab/connectivity/reunion",
  "test/lab/runtimes/reference-core",
  "test/lab/membership/upper-limit",
  "test/lab/runtimes/compose",
  "test/lab/runtimes/docker-networks",
  "test/lab/runtimes/docker",
  "test/lab/security/ports",
  "test/lab/policy/policy-docker",
  "test/lab/commands/commands",
  "test/lab/datapath/multicast",
  "test/lab/runtimes/runtimes",
  "test/lab/security/flood-filter",
  "test/lab/connectivity/behind-nats",
  "test/lab/membership/ejection",
  "test/lab/host/restart",
  "test/lab/security/strangers",
  "test/lab/dns/dns",
  "test/lab/connectivity/https",
  "test/lab/addressing/networks",
  "test/lab/membership/members",
  "test/lab/host/repair",
  "test/lab/membership/confined-server",
  "test/lab/commands/tutorial",
  "test/lab/commands/lab-without-root",
  "test/lab/membership/joining",
  "test/lab/connectivity/bad-links",
  "test/lab/datapath/fast-path",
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
