/**
 * The code that decides access, and its nearest tests. Put the fastest test file first: a mutant's run ends at its first failure.
 * A test must pass when it runs twice, and must call the code in its own body.
 */
import type { Functions } from "./mutants.ts";

interface Area {
  /** By file. The mutants of a C++ header take effect only in the listed `.cc` files, so some of those have an empty list. */
  readonly code: Readonly<Record<string, Functions>>;
  readonly tests: readonly string[];
  /** The tests run the code in programs that they start. */
  readonly runsInChild?: true;
}

const all = { except: [] };

export const areas: Readonly<Record<string, Area>> = {
  allowlists: {
    code: {
      "features/allowlists/permissions.ts": all,
      "features/allowlists/query-screen.ts": all,
      "base/domain-pattern.ts": ["matchesDomain"],
    },
    tests: ["features/allowlists/permissions.access.test.ts", "base/domain-pattern.test.ts"],
  },
  leases: {
    code: {
      "features/containers/stored-containers.ts": [
        "leaseKeyOf",
        "leaseKeyOn",
        "leaseKeyFor",
        "leaseKeyOfJoining",
        "#keyToAskWith",
        "#inheritedKey",
        "#differenceOf",
        "hasIdleLease",
        "mayHaveLease",
        "leasedTo",
        "assertMayUseAddresses",
        "keep",
        "#rowsWith",
      ],
      "features/containers/labelled.ts": ["changedLabels"],
      "ipam-crdt/assigned-addresses.ts": ["lease", "leasedTo", "allocate", "ownerKey"],
    },
    tests: [
      "features/containers/leases.access.test.ts",
      "features/containers/stored-containers.test.ts",
      "features/containers/address-changes.test.ts",
      "ipam-crdt/forgotten-hosts.test.ts",
      "ipam-crdt/ring.access.test.ts",
      "ipam-crdt/lease.test.ts",
    ],
  },
  members: {
    code: {
      "mesh/members/statement.ts": [
        "membersKind",
        "maySign",
        "endsWithUse",
        "changedInvitations",
        "statementKey",
        "adminKeyOf",
      ],
      "mesh/members/membership.ts": { except: ["namingOf", "freeNameFor", "presentAdmins"] },
      "mesh/members/member-records.ts": ["admitsDirectly", "#isDelayed"],
      "mesh/members/terms.ts": ["enforceable", "stricter", "isSameNetwork", "grantsNetwork", "termsOut"],
      "mesh/members/admin.ts": [
        "answer",
        "admitInvited",
        "ejectNode",
        "#admitNode",
        "#eject",
        "#recover",
        "#mayAppointItself",
        "areSameNetworks",
        "without",
      ],
      "mesh/members/invitation.ts": ["signedBytes"],
      "mesh/members/clusters.ts": all,
      "mesh/members/network-limit.ts": ["appliedTo", "raisedBy"],
      "mesh/members/succession.ts": all,
      "mesh/connections/peer-admission.ts": ["isOfOtherMesh", "introduced", "whyRefuse", "isIdTaken"],
      "mesh/members/refusal.ts": ["whyRefuse", "withoutDismissed"],
      "mesh/members/grace-periods.ts": ["isOver"],
      "mesh/members/members.ts": [
        "isMember",
        "termsOf",
        "clusterOf",
        "mayUseNetwork",
        "formerMembers",
        "#passwordKey",
        "#carryOut",
        "#vouch",
      ],
    },
    tests: [
      "mesh/connections/peer-admission.access.test.ts",
      "mesh/members/ephemeral.access.test.ts",
      "mesh/members/floor.property.test.ts",
      "mesh/members/members.access.test.ts",
      "mesh/members/members.test.ts",
      "mesh/members/network-limit.access.test.ts",
      "mesh/members/unknown-terms.access.test.ts",
    ],
  },
  records: {
    code: {
      "gossip/shared-values.ts": [
        "#isWithinConfinement",
        "#mayWrite",
        "#reviewVoid",
        "#add",
        "authorsOf",
        "isAdminOnlyName",
        "keyOf",
        "readNamed",
      ],
      "gossip/record-set.ts": ["reviewAuthors", "#mergeOne", "#mergeWaiting", "#mayWrite", "#verifyAndEnter"],
      "gossip/survey/answers.ts": ["#answerTo"],
    },
    tests: [
      "gossip/shared-values.access.test.ts",
      "ipam-crdt/ring.access.test.ts",
      "gossip/survey/survey.test.ts",
      "gossip/record-rates.test.ts",
      "gossip/budgets.test.ts",
    ],
  },
  ring: {
    code: {
      "ipam-crdt/record.ts": ["mayWrite", "isAdminOnlyContent", "isSealed", "namesOwner", "ringRecordKey", "read"],
      "ipam-crdt/address-owners.ts": all,
      "ipam-crdt/address-rights.ts": ["usableRanges"],
      "ipam-crdt/address-users.ts": all,
    },
    tests: ["ipam-crdt/ring.access.test.ts", "ipam-crdt/address-users.property.test.ts"],
  },
  confinement: {
    code: {
      "router/core/shared-values.ts": all,
      "router/core/core-machines.ts": ["confinements"],
      "features/containers/record-entry.ts": ["recordPages"],
      "features/lan/settings.ts": ["lanPorts"],
      "features/multicast/memberships.ts": ["memberships"],
      "features/networks/declaration.ts": ["declarations"],
      "router/core/core-ownership.ts": all,
      "features/subnet-routes/route-access.ts": all,
      "features/subnet-routes/approval.ts": all,
      "features/publish/ports.ts": ["publishersIn"],
      "datapath/ownership-table.ts": all,
    },
    tests: [
      "router/core/ownership.access.test.ts",
      "router/core/shared-values.test.ts",
      "datapath/ownership-table.test.ts",
    ],
  },
  directory: {
    code: {
      "features/containers/directory.ts": [
        "#readPages",
        "#readOwners",
        "#read",
        "#counts",
        "#check",
        "#index",
        "isCheckedAlike",
      ],
    },
    tests: ["features/containers/directory.access.test.ts"],
  },
  dns: {
    code: {
      "features/dns/approval.ts": ["countedNames", "reservationOf"],
      "features/dns/clients.ts": all,
      "features/dns/name-index.ts": ["seenFrom", "preferred", "mayHidePublicName", "keyOf"],
      "features/dns/responder.ts": ["respond", "#find"],
      "features/dns/mesh-names.ts": ["#checkHosts", "#publisher", "#clientsAmong"],
    },
    tests: ["features/dns/names.access.test.ts", "features/dns/clients.test.ts", "features/dns/responder.test.ts"],
  },
  "policy-subjects": {
    code: {
      "features/policy/objects/owner-labels.ts": all,
      "features/policy/objects/selector.ts": { except: ["requiredLabels"] },
      "features/policy/objects/policy.ts": all,
      "features/policy/objects/objects.ts": ["has", "#podOf", "idOf"],
      "features/policy/mesh-objects.ts": ["uidOf", "#readUnlabelled", "isContainer", "buildPodObject"],
      "features/policy/other-domains.ts": all,
      "features/policy/policy-domain.ts": all,
      "features/policy/member-addresses.ts": ["all"],
      "features/policy/objects/read-cluster-policy.ts": ["wholeHostsOf"],
    },
    tests: ["features/policy/subjects.access.test.ts", "test/policy/denied-hosts.access.test.ts"],
  },
  "policy-keys": {
    code: {
      "features/policy/objects/pod-groups.ts": ["nameOf"],
      "features/policy/objects/pod-group.ts": ["addresses", "part"],
      "features/policy/compiler/peer-identities.ts": all,
      "features/policy/compiler/subject-groups.ts": all,
      "features/policy/compiler/peers.ts": ["matching", "#aboutOf", "keyOf", "changedSince", "representativesOf"],
      "features/policy/compiler/subjects.ts": ["contestedBy", "areSame", "selectingOn"],
      "features/policy/compiler/classes.ts": ["#ports"],
    },
    tests: ["test/policy/keys.access.test.ts", "test/policy/strangers.test.ts", "test/policy/compile.test.ts"],
  },
  approvals: {
    code: {
      "features/subnet-routes/announcements.ts": [
        "ownApproved",
        "all",
        "offers",
        "#outside",
        "approvedWithin",
        "candidates",
        "#isApproved",
      ],
      "features/subnet-routes/accepted-routes.ts": ["whyUnaccepted", "isCovered"],
      "features/subnet-routes/offers.ts": ["evaluateOffers", "isAccepted", "hasRange", "isUsual", "refusalOf"],
      "features/publish/ports.ts": ["publishedPortsText", "publishedPortId", "coversService", "approvalsAmong"],
      "features/publish/publisher.ts": ["granted", "approvalsOf", "#isApproved", "#mayGet"],
      "features/publish/binding.ts": ["hasServiceName"],
      "features/publish/gateway-health.ts": ["hasFailed", "hasPath"],
      "features/publish/return-routes.ts": ["serves"],
    },
    tests: [
      "features/publish/approvals.access.test.ts",
      "features/subnet-routes/accepted-routes.access.test.ts",
      "features/subnet-routes/approvals.access.test.ts",
      "features/publish/gateway-health.access.test.ts",
      "features/publish/publisher.test.ts",
      "features/subnet-routes/offers.test.ts",
    ],
  },
  "ip-set": {
    code: { "base/ip-set.ts": ["covers"] },
    tests: ["base/ip-set.property.test.ts"],
  },
  "node-role": {
    code: {
      "features/cluster/node-roles.ts": ["nodeRoleOf"],
      "features/cluster/intruders.ts": ["intrudersFeature"],
    },
    tests: ["features/cluster/cluster.access.test.ts"],
  },
  controller: {
    code: {
      "kube/controller/admissions.ts": all,
      "kube/controller/named-keys.ts": all,
      "kube/controller/roster.ts": all,
    },
    tests: [
      "kube/controller/named-keys.test.ts",
      "kube/controller/roster.test.ts",
      "test/kubernetes/fake-api/admissions.access.test.ts",
      "test/kubernetes/fake-api/admissions.test.ts",
    ],
  },
  map: {
    code: {
      "router/map/map-access.ts": all,
      "router/map/map-server.ts": ["answer", "openSession", "cookieIn"],
      "api/server/loopback.ts": all,
    },
    tests: ["router/map/map-server.test.ts"],
  },
  gate: {
    code: {
      "features/containers/closed-ports.ts": all,
      "host/containers/attachment.ts": ["startsClosed", "isClosed"],
      "features/networks/network-isolation.ts": all,
      "host/kernel/gate-keeper.ts": ["marking", "#marking"],
      "router/network/gate.ts": ["filteredAddresses"],
      "host/spoofing/allowed-address.ts": ["isAllowed"],
    },
    tests: ["host/spoofing/allowed-address.test.ts", "test/gate.access.test.ts"],
  },
  "gate-order": {
    code: { "host/kernel/gate-keeper.ts": { steps: ["#attempt", "#forgetGap", "update", "writeUnlessChanged"] } },
    tests: ["host/kernel/gate-keeper.access.test.ts"],
    runsInChild: true,
  },
  sources: {
    code: { "features/sources/plan.ts": all },
    tests: ["features/sources/plan.test.ts"],
  },
  launch: {
    code: {
      "router/joining/membership.ts": { except: ["otherMesh"] },
      "router/core/core-members.ts": { except: ["membersStatusOf"] },
      "router/state/role.ts": ["assertSameRole"],
    },
    tests: [
      "router/joining/membership.access.test.ts",
      "router/joining/membership.test.ts",
      "router/core/core-members.access.test.ts",
      "router/state/role.test.ts",
    ],
  },
  "packet-thread": {
    code: {
      "datapath/native/address.h": ["operator=="],
      "datapath/native/receiving/assembler.cc": ["decode"],
      "datapath/native/sessions/authenticator.cc": ["open"],
      "datapath/native/datapath.cc": ["setPeer"],
      "datapath/native/receiving/delivery.cc": { except: ["isTcp", "write", "expireHeld", "noteDelivered"] },
      "datapath/native/multicast/flooder.cc": ["sendCopies"],
      "datapath/native/sending/forwarder.cc": [
        "isForRules",
        "asksForOwnHost",
        "forward",
        "receiverOf",
        "forwardGroupFrame",
        "sendZeroCopy",
      ],
      "datapath/native/frames/frame_addresses.cc": all,
      "datapath/native/frames/frame_addresses.h": all,
      "datapath/native/tables/mac_learning.cc": ["ownerOf", "bridgeOwnerOf", "forget", "forgetMoved"],
      "datapath/native/frames/offload.cc": ["isBehindRules"],
      "datapath/native/tables/ownership.cc": all,
      "datapath/native/tables/peer.h": ["mayJoin"],
      "datapath/native/tables/peers.cc": ["isLinked", "mayFlood"],
      "datapath/native/nat/probes.cc": ["receive", "receiveBeacon"],
      "datapath/native/receiving/reassembly.cc": [],
      "datapath/native/receiving/reassembly.h": ["matches"],
      "datapath/native/receiving/receiver.cc": { except: ["sourceMacOf"] },
      "datapath/native/paths/relay.cc": ["forward", "takeFree"],
      "datapath/native/receiving/run.h": ["continues"],
      "datapath/native/sessions/seal.h": ["open"],
      "datapath/native/sending/sender.cc": ["send", "sendFloodFragment", "sendPending"],
      "datapath/native/sessions/sessions.cc": ["set", "chooseCurrent"],
      "datapath/native/sessions/used_keys.h": ["take"],
      "datapath/native/sessions/window.h": all,
      "datapath/native/wire.h": all,
    },
    tests: [
      "datapath/native/sessions/sessions.access.test.ts",
      "datapath/native/receiving/receiving.access.test.ts",
      "datapath/native/receiving/shared-tables.access.test.ts",
      "datapath/native/sending/sending.access.test.ts",
    ],
    runsInChild: true,
  },
  "controller-lease": {
    code: { "kube/controller/lease.ts": all },
    tests: ["test/kubernetes/fake-api/lease.access.test.ts"],
  },
  "iptables-exceptions": {
    code: { "host/filter/firewall-rules.ts": all },
    tests: ["host/filter/firewall-rules.access.test.ts"],
  },
  "api-socket": {
    code: { "api/server/http.ts": ["listenOn", "assertUnanswered", "groupId"] },
    tests: ["api/server/socket.access.test.ts"],
  },
  "tls-stream": {
    code: {
      "mesh/tls-guard/guarded-stream.ts": ["passAll", "#readable", "#readFiltered", "#nextRecord"],
    },
    tests: ["mesh/tls-guard/guarded-stream.access.test.ts"],
  },
  "tls-calls": {
    code: {
      "mesh/tls.ts": ["connect", "accept", "takeSecret", "channelOf"],
      "mesh/tls-guard/handshake-queue.ts": ["add", "#schedule", "#takeOldest"],
    },
    tests: ["mesh/tls-guard/handshake-queue.test.ts", "mesh/tls-guard/guard.test.ts", "mesh/tcp.test.ts"],
  },
  "tls-guard": {
    code: {
      "mesh/tls-guard/certificate.ts": ["isHostCertificateMessage"],
      "mesh/tls-guard/client-hello.ts": all,
      "mesh/tls-guard/handshake-keys.ts": ["open"],
      "mesh/tls-guard/hello-proof.ts": all,
      "mesh/tls-guard/record-filter.ts": all,
      "mesh/connections/member-addresses.ts": all,
    },
    tests: [
      "mesh/tls-guard/record-filter.test.ts",
      "mesh/tls-guard/client-hello.test.ts",
      "mesh/connections/member-addresses.test.ts",
    ],
  },
};
