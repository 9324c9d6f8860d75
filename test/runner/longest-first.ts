/** The order of test files: those that take longest begin first, or the last one would run alone. */
import { BaseSequencer, type TestSpecification } from "vitest/node";

/** Each of these takes much longer than most files of its project. The order matters only within a project. */
const long = [
  // These mostly wait, so they suit the time in which `unit-slow` computes beside them.
  "test/lab/connectivity/idle-bytes",
  "test/lab/commands/alerts",
  "test/lab/applications/applications",
  "test/lab/applications/services",
  "test/lab/runtimes/reference-dockerd",
  "test/lab/runtimes/reference-runtimes",
  "test/lab/host/two-releases",
  "test/lab/runtimes/reference-core",
  "test/lab/membership/upper-limit",
  "test/lab/connectivity/reunion",
  "test/lab/security/reach",
  "test/lab/security/survey",
  "test/lab/policy/egress",
  "test/lab/membership/ejection",
  "test/lab/connectivity/lost-server",
  "test/lab/commands/commands",
  "test/lab/membership/joining",
  "test/lab/runtimes/runtimes",
  "test/lab/kubernetes/kubernetes",
  "test/lab/runtimes/docker-networks",
  "test/lab/runtimes/one-address",
  "test/lab/runtimes/compose",
  "test/lab/routing/publish",
  "test/lab/policy/policy-docker",
  "test/lab/commands/status",
  "test/lab/commands/repeat",
  "test/lab/routing/publish-hosts",
  "test/lab/datapath/multicast",
  "test/lab/security/flood-filter",
  "test/lab/dns/docker-names",
  "test/lab/kubernetes/pod-policy",
  "test/lab/commands/doctor-mesh",
  "test/lab/commands/doctor-host",
  "test/lab/kubernetes/node-role",
  "test/lab/datapath/fast-path",
  "test/lab/dns/dns",
  "test/lab/addressing/networks",
  "test/lab/connectivity/bad-links",
  "test/lab/runtimes/cni",
  "test/lab/security/forged-sources",
  "test/lab/routing/routes",
  "test/lab/routing/lan",
  "test/lab/commands/tutorial",
  "test/lab/commands/lab-without-root",

  "test/lab/runtimes/docker",
  "test/lab/connectivity/behind-nats",
  "test/lab/connectivity/https",
  "test/lab/security/strangers",
  "test/lab/host/restart",
  "test/lab/security/ports",
  "test/lab/membership/members",
  "test/lab/host/repair",

  "datapath/native/fuzz/fuzz",
  "host/spoofing/spoof",
  "datapath/native/sessions/aead",
  "features/flows/flow-counters",
  "test/kubernetes/fake-api/policies",
  "test/wire-generated",

  "test/simulation/simulation",
  "test/simulation/runtimes/runtimes",
  "gossip/shared-values",
  "ipam-crdt/hostile-member",
  "ipam-crdt/ipam.faults",
  "test/policy/compile",
  "ipam-crdt/transfers.property",
  "test/policy/suggest",
  "test/members/members",
  "test/simulation/password-mesh",
  "test/simulation/regressions",

  // Tests with real packets come first, while the labs beside them are still mostly waiting.
  "datapath/flood-filter/flood-filter",
  "host/kernel/watch",
  "test/map/page",
  "test/simulation/mixed-seeds",
  "test/simulation/mutants",
  "test/simulation/large-mesh",
];

/**
 * The order of projects that share their workers. vitest reuses a process only for the next file of the same project,
 * so their files must not alternate. Those that wait for the kernel go first, which leaves work for every processor
 * until the end.
 */
const projects = ["unit-isolated", "unit", "unit-slow", "pure"];

/** Returns the files in an order that is the same on every machine, which the shards rely on. */
export function longestFirst(files: readonly TestSpecification[]): TestSpecification[] {
  const projectOf = ({ project }: TestSpecification) => projects.indexOf(project.name);
  const placeOf = ({ moduleId }: TestSpecification) => {
    const place = long.findIndex((name) => moduleId.includes(`/${name}.`));
    return place === -1 ? long.length : place;
  };
  return files.toSorted(
    (a, b) => projectOf(a) - projectOf(b) || placeOf(a) - placeOf(b) || (a.moduleId < b.moduleId ? -1 : 1),
  );
}

export class LongestFirst extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    return longestFirst(files);
  }
}
