/**
 * The mutants that no test can kill, or that change nothing about access, by file and by the name that `./test/mutate` prints.
 * Prefer a test to an entry here.
 */
import { harmlessCpp } from "./harmless-cpp.ts";

const shortcut = "Only saves work: without it the result is the same.";
const result = "The operand is the result, and not a condition. It is never false.";
const narrows = "Only tells the type checker. The next condition implies it.";
const memory = "Only frees an empty entry.";
const message = "Only chooses the words of a message.";
const finerKey = "Only makes a key or a group finer than it must be: more rules with the same verdicts.";
const withdraws =
  "Only chooses between an empty value and none. It is in the declaration that has the rule for confined hosts.";
const queueOrder = "Only decides which handshake runs next, and not which bytes pass.";
const tooShort = "A message that is too short for this part also fails the comparison.";
const closed = "Only saves work on a connection that has ended. Its remaining bytes still pass the filter.";
const throwsLater =
  "Passes no byte: it throws in a callback, which fails an ordinary run of the tests but not this one.";

export const harmless: Readonly<Record<string, Readonly<Record<string, string>>>> = {
  ...harmlessCpp,
  "features/allowlists/query-screen.ts": {
    "permits: row === undefined -> false": "Only tells the type checker: a missing row has no allowlist.",
  },
  "features/containers/stored-containers.ts": {
    "leaseKeyFor: this.#keyToAskWith(container.id, facts, leaseKeyOf(facts), network) -> true": result,
    "keep: held.some((address) => leases.get(address) !== leaseKey) -> true": shortcut,
    "keep: leases.get(address) !== leaseKey -> true": shortcut,
  },
  "ipam-crdt/assigned-addresses.ts": {
    "allocate: !this.isUsed(address) -> true":
      "Counts the used addresses of a block. That decides which free address comes next, and not who may have it.",
    "allocate: !this.isUsed(address) -> false":
      "Counts the used addresses of a block. That decides which free address comes next, and not who may have it.",
  },
  "ipam-crdt/record.ts": {
    "mayWrite: dismissal === undefined -> false": "No seal lists an undefined id.",
    'isSealed: value.kind === "seal" -> true': "Only seals have this key.",
    "read: value === undefined -> false":
      "The next lines throw, and the record set refuses a record whose reader throws.",
  },
  "ipam-crdt/address-owners.ts": {
    "isOwner: ipv4 === undefined -> false": narrows,
  },
  "ipam-crdt/address-users.ts": {
    "withinTerms: block.hosts.every((host) => usableBy(host) === undefined) -> false": shortcut,
    "withinTerms: usableBy(host) === undefined -> false": shortcut,
    "withinTerms: hosts.length === 0 -> false": "A block without hosts allows as little as no block.",
    "blocksOf: last?.end === start && areSameItems(last.hosts, hosts) -> false":
      "Only joins adjacent blocks with the same hosts.",
  },
  "gossip/shared-values.ts": {
    "#isWithinConfinement: known?.confinement === confinement -> false": shortcut,
    "keyOf: slot === undefined -> false":
      "A host's own name has only one author, so the author adds nothing to its key.",
  },
  "kube/controller/admissions.ts": {
    "reconcile: network?.reason === networkReasons.rangeRefused -> true": message,
    "reconcile: network?.reason === networkReasons.rangeRefused -> false": message,
    '#join: status.targets.map(({ target }) => target).join(", ") || "no address" -> true': message,
    '#join: status.targets.map(({ target }) => target).join(", ") -> false': message,
    "#govern: key !== undefined -> true": narrows,
    "#eject: departed(nodes).length > 0 -> true": "Only saves a request: the list from the API server decides.",
  },
  "features/cluster/intruders.ts": {
    "intrudersFeature: all.length === 0 -> false": shortcut,
  },
  "features/networks/network-isolation.ts": {
    'isolationState: match("iifname", "==", anyBridge) -> dropped':
      "Only saves a lookup: the set in the same rule has only bridges, whose names all match.",
  },
  "kube/controller/roster.ts": {
    "newcomers: host.cluster === cluster -> true":
      "Former keys are found by a name that no member outside the cluster has.",
  },
  "mesh/members/membership.ts": {
    "#index: value -> true": result,
    "#index: statements -> true": result,
    "#index: uses -> true": result,
    "#index: !value.invitation -> false": "Nothing looks up the uses of an undefined invitation.",
    "standingOf: !this.wasMember(peer) -> false": "Only keeps unknown keys out of a cache. Their standing is the same.",
  },
  "mesh/members/member-records.ts": {
    '#isDelayed: statement.value.kind !== "admin" -> false': narrows,
    "#isDelayed: !this.membership.isAdmin(peer) -> false":
      "No record raises the first valid version of a dismissed admin, and any other host has no record.",
    "#isDelayed: !known -> false": "An admin has a record.",
    "admitsDirectly: openRecord(this.#crypto, bytes) -> true":
      "Without a record the statement cannot be read, which has the same result.",
    "#isDelayed: openRecord(this.#crypto, bytes) -> true":
      "Without a record the statement cannot be read, which has the same result.",
  },
  "mesh/members/terms.ts": {
    "stricter: a === noTerms -> false": shortcut,
    "termsOut: cluster !== undefined -> true": "The encoder leaves out an undefined field.",
  },
  "mesh/members/admin.ts": {
    "#eject: statement.value.invitation -> true": "Cancelling an undefined invitation is refused without a change.",
    "#eject: !reply.ok -> true": narrows,
    "#recover: cancelled.length > 0 -> true": "Signs the same list of invitations again.",
  },
  "mesh/members/clusters.ts": {
    'clusterNameRefusal: changeRefused( "CLUSTER_NAME_TAKEN", `cluster ${cluster} already has a… -> true': result,
  },
  "router/map/map-access.ts": {
    "admits: !Number.isSafeInteger(end) -> false":
      "The router signs only whole numbers, so the proof of any other end is wrong.",
  },
  "features/containers/directory.ts": {
    "#readPages: host === this.#deps.self -> false":
      "#signedBy reads this host's entries from its table, and never from its pages.",
    "#readPages: this.#deps.values.get(name) === undefined -> false": memory,
    "#readPages: pages.size === 0 -> false": memory,
    "#readPages: hosts.size > 0 -> true": shortcut,
    "#readOwners: addressOwners === this.#owners -> false": shortcut,
    "#read: known !== undefined && !checksAll -> false": shortcut,
    "#read: after.size === 0 -> false": memory,
    "#index: others.length === 0 -> false": memory,
    "isCheckedAlike: known === checked -> false": shortcut,
  },
  "features/dns/mesh-names.ts": {
    "#checkHosts: isAway !== this.#isAway(host) || isAdmin !== this.#deps.isAdmin(host) … -> true": shortcut,
  },
  "features/containers/record-entry.ts": {
    "recordPages: page.length === 0 -> true": withdraws,
    "recordPages: page.length === 0 -> false": withdraws,
  },
  "features/lan/settings.ts": {
    "lanPorts: value.ports.length === 0 -> true": withdraws,
    "lanPorts: value.ports.length === 0 -> false": withdraws,
  },
  "features/networks/declaration.ts": {
    "declarations: networks.length + removed.length === 0 -> true": withdraws,
    "declarations: networks.length + removed.length === 0 -> false": withdraws,
  },
  "router/core/core-ownership.ts": {
    "rightsOf: hasConfined -> true": shortcut,
  },
  "features/subnet-routes/approval.ts": {
    "approvalsIn: kind.keyOf(name) -> true":
      "The name's kind is checked before and after the sort. Either check is enough.",
    "approvalsIn: key -> true": "The name's kind is checked before and after the sort. Either check is enough.",
    "approvalsIn: key -> true (2)": "The name's kind is checked before and after the sort. Either check is enough.",
  },
  "features/subnet-routes/announcements.ts": {
    "candidates: address !== undefined -> true": "An undefined address is formatted as 0.0.0.0, which no host owns.",
  },
  "mesh/tls.ts": {
    "connect: isSecured -> false": message,
    'connect: !code.startsWith("ERR_SSL_") -> false': message,
    "connect: code === wrongProofError -> true": message,
    'accept: verdict === "right" -> true':
      "OpenSSL gets the stream only in the branch for a right proof. Without it no code reads the bytes.",
    "accept: hasProof -> true": message,
    "accept: !hasProof -> false":
      "OpenSSL gets the stream only in the branch for a right proof. Without it no code reads the bytes.",
    'channelOf: key?.asymmetricKeyType !== "ed25519" -> false':
      "The record filter has refused every other certificate.",
    "channelOf: secured.isSessionReused() -> false": "No session can be resumed, which mesh/tcp.test.ts checks.",
  },
  "mesh/tls-guard/handshake-queue.ts": {
    "#schedule: this.#waiting.size > 0 -> true": shortcut,
    "#takeOldest: oldest -> true": shortcut,
  },
  "host/kernel/gate-keeper.ts": {
    "#attempt: !(await writeUnlessChanged(table, watch)) -> false":
      "Nothing was written, so the gate stays shut. This only decides who tries again.",
    "writeUnlessChanged: (await generation()) === seen -> true":
      "Nothing was written, so the gate stays shut. This only decides who tries again.",
    "writeUnlessChanged: (await generation()) === seen -> false":
      "Nothing was written, so the gate stays shut. This only decides who tries again.",
    "writeUnlessChanged: await check(changes) -> dropped":
      "Not harmless, but no test can stop another program's transaction halfway.",
    "#marking: !port.startsWith(namePrefix) -> true": "The rules mark these ports by their names anyway.",
    '#marking: !port.startsWith("weave-") -> true': "The rules mark these ports by their names anyway.",
  },
  "features/policy/objects/selector.ts": {
    "holds: value !== undefined -> true": narrows,
    "holds: value === undefined -> false": narrows,
  },
  "features/policy/objects/objects.ts": {
    "#podOf: addresses.every(isProven) -> false": shortcut,
  },
  "features/policy/other-domains.ts": {
    "read: ids.has(entry.id) -> true": shortcut,
    "#set: first === undefined -> false": "Both are undefined for the same list, the empty one.",
    "#set: object === undefined -> false": "Both are undefined for the same list, the empty one.",
    "#set: this.#uids.delete(uid) -> true": shortcut,
  },
  "features/policy/objects/pod-group.ts": {
    "part: made?.verdict === verdict && made.without === without -> false": shortcut,
  },
  "features/policy/compiler/peer-identities.ts": {
    "constructor: rules.some((rule) => rule.isForStrangers) -> true": finerKey,
    "constructor: rule.isForStrangers -> true": finerKey,
    "constructor: before !== undefined && before.#unmatched === this.#unmatched && befor… -> false": shortcut,
    "constructor: isLike -> false": shortcut,
    "isAsBefore: this.#changed?.matching(pod, this.#namespaces).length === 0 -> false": shortcut,
    'of: this.#direction === "egress" -> true': finerKey,
    "of: this.#index.portNames.has(name) -> true": finerKey,
    "of: peers.length === 0 && ports.length === 0 -> false": finerKey,
    "of: knownBy.length > 1 -> false":
      "Without a broader class, a class stores all its verdicts itself: more rules with the same verdicts.",
  },
  "features/policy/compiler/subject-groups.ts": {
    'subjectGroupsOf: direction === "ingress" -> true': finerKey,
    "subjectGroupsOf: names.has(name) -> true": finerKey,
    "subjectGroupsOf: known !== undefined && areSame(known, group) -> false": shortcut,
    "areSame: areSameItems(a.rules, b.rules) && areSameItems(a.addresses, b.addresse… -> false": shortcut,
    "areSame: x.text === y.text -> false": shortcut,
  },
  "features/policy/compiler/peers.ts": {
    "changedSince: before.#representatives.get(text) === this.#representatives.get(text) … -> false": shortcut,
    "changedSince: !isAsBefore(peer) -> true": shortcut,
    '#aboutOf: typeof peer.namespaces !== "string" -> true': "The list has only peers with a selector of namespaces.",
  },
  "features/policy/compiler/subjects.ts": {
    "contestedBy: first !== rules -> true": shortcut,
    "areSame: x.pod === y.pod && x.isCut === y.isCut && areSameItems(x.rules, y.rule… -> false": shortcut,
  },
  "features/dns/responder.ts": {
    "respond: query.length < headerLength -> false":
      "Only a malformed query takes this branch, and it gets no names either way.",
    "respond: packet === undefined -> false":
      "Only a malformed query takes this branch, and it gets no names either way.",
    "respond: question === undefined -> false":
      "Only a malformed query takes this branch, and it gets no names either way.",
    "respond: isStream -> true": shortcut,
    "respond: key === undefined -> true": shortcut,
    "respond: isStream -> false": "Only short responses are cached, and they are the same by TCP and by UDP.",
    "respond: key === undefined -> false": "The cache has nothing under an undefined key.",
    "respond: kept !== undefined -> false": shortcut,
    "respond: key !== undefined && answer.answers.length <= 1 && !overlay?.isUsed -> false": shortcut,
    "respond: answer.answers.length <= 1 -> true":
      "The same client would get the same addresses, only without shuffling.",
    "#find: this.#keptRevision !== this.#index.revision.get() -> true": shortcut,
  },
  "features/policy/mesh-objects.ts": {
    'buildPodObject: (asPod ? name?.replace(`${asPod.namespace}/`, "") : name) || id -> true': result,
  },
  "mesh/members/succession.ts": {
    "successionOf: !isAboutHost(record.value) -> false":
      "Only tells the type checker: no proof of a host is a list of invitations or a floor.",
  },
  "mesh/members/members.ts": {
    "#vouch: cluster -> true": narrows,
    "#vouch: this.#invitation?.invitation !== shown.invitation -> true": shortcut,
  },
  "router/core/core-machines.ts": {
    "confinements: !known.has(networks) -> true": shortcut,
  },
  "router/core/core-members.ts": {
    "afterMembersChanged: former.includes(self) -> true": "A member refuses no request, so nothing is cancelled.",
    "replyIfExcluded: members.isMember(self) -> false": shortcut,
    "replyIfCatchingUp: !preparedWait.isWaiting -> false": "A host that does not wait has no status of a wait either.",
  },
  "kube/controller/lease.ts": {
    "release: !this.term -> false": "The next lines also release only a Lease that names this controller.",
  },
  "api/server/http.ts": {
    "groupId: line === undefined -> false": "The next expression throws, which has the same result.",
  },
  "mesh/tls-guard/certificate.ts": {
    "isHostCertificateMessage: key.length !== keyBytes -> false": tooShort,
    "isHostCertificateMessage: signature.length !== signatureBytes -> false": tooShort,
  },
  "mesh/tls-guard/client-hello.ts": {
    "alpnNamesOf: splitVector(cipherSuites.rest, 1) -> true": result,
  },
  "mesh/tls-guard/record-filter.ts": {
    "next: lengthHigh === undefined -> false": narrows,
  },
  "mesh/tls-guard/guarded-stream.ts": {
    "#readable: this.#socket.destroyed -> false": closed,
    "#readable: this.#socket.readableEnded -> false": closed,
    "#readFiltered: !this.#socket.destroyed -> true": closed,
    "#readFiltered: ++this.#stepsRun >= stepsInOrderMax -> true": queueOrder,
    "#readFiltered: ++this.#stepsRun >= stepsInOrderMax -> false": queueOrder,
    "#readable: bytes -> true": throwsLater,
    "#readFiltered: bytes -> true": throwsLater,
    '#readFiltered: record === "more" -> false': throwsLater,
    '#readFiltered: this.#mode === "pass" -> false':
      "Only delivers an authenticated peer's bytes earlier, before its socket can report the end.",
  },
};
