/** As harmless.ts, for the C++ of the area `packet-thread`. */
const shortcut = "Only saves work: without it the result is the same.";
const slowPath = "Only sends the frame through the slower code, which has the same checks.";
const batching = "Only decides how frames that have passed the checks are joined, cut and ordered.";
const pathChoice = "Only chooses the path, the MTU or the probes for a peer that may have the frame.";
const repeats = "Only decides whether a container's solicitation is repeated.";
const capacity = "Only bounds the memory of a table.";
const floodRate =
  "Only limits the rate of floods that may pass. datapath/native/tables/tables.test.ts tests the limit.";
const zero = "0 stands for no address or no peer, and the look-up that follows finds nothing for it.";
const guardsNull = "Guards against a state that the callers exclude, or that only ends in a drop.";

export const harmlessCpp: Readonly<Record<string, Readonly<Record<string, string>>>> = {
  "datapath/native/datapath.cc": {
    "setPeer: peer == nullptr -> false": capacity,
    "setPeer: peer->name != entry.name -> true": shortcut,
    "setPeer: peer->configured != entry.endpoint -> true": pathChoice,
  },
  "datapath/native/receiving/delivery.cc": {
    "deliver: addresses.kind == FrameKind::resolution -> true": repeats,
    "deliver: addresses.kind == FrameKind::resolution -> false": repeats,
    "deliver: addresses.advertised != 0 -> true": repeats,
    "deliver: addresses.advertised != 0 -> false": repeats,
    "deliver: isGroupMac(loadMac(frame)) -> true": "`admits` refuses only IGMP and MLD, so this refuses more.",
    "deliver: stays && taps_.hasUso() && offload.needsChecksum && offload.kind == of… -> false": batching,
    "deliver: stays -> true": batching,
    "deliver: taps_.hasUso() -> true": batching,
    "deliver: offload.needsChecksum -> true": batching,
    "deliver: offload.kind == offloadNone -> true": batching,
    "deliver: mayJoin && coalescer_.add(network, frame, bytes) -> false": batching,
    "deliver: mayJoin -> true": batching,
    "deliver: coalescer_.add(network, frame, bytes) -> true": batching,
    "deliver: !mayJoin && !isTcp(offload) -> false": batching,
    "deliver: !mayJoin -> true": batching,
    "deliver: !isTcp(offload) -> true": batching,
    "deliverRun: run.inRow() >= bodyHeaderBytes + ethernetBytes && run.length() <= body… -> false": slowPath,
    "deliverRun: (offload.kind != offloadUdp || taps_.hasUso()) -> true": batching,
    "deliverRun: offload.kind != offloadUdp -> false": batching,
    "deliverRun: taps_.hasUso() -> false": batching,
    "deliverRun: !isPlain -> true": slowPath,
    "deliverRun: !isTcp(offload) -> true": batching,
    "deliverRun: !isTcp(offload) -> false": batching,
    "deliverHeld: source == nullptr -> false": guardsNull,
    "deliverHeld: !taps_.has(held.network) -> false": guardsNull,
    "deliverHeld: source == nullptr -> true": guardsNull,
    "deliverHeld: source == nullptr -> false (2)": guardsNull,
    "deliverHeld: ownership_.forgedIn(addresses, source->key) != 0 -> false": "`deliver` checks the frame again.",
    "hold: held_.size() >= heldFramesMax -> false": capacity,
  },
  "datapath/native/multicast/flooder.cc": {
    "sendCopies: !limit_.admits(mac, length, peers_.size(), floodTime_.isLeft(began), b… -> false": floodRate,
    "sendCopies: (receivers == Receivers::withSession && peer->current == nullptr) -> false":
      "Only spares handshakes with hosts that may have the frame.",
  },
  "datapath/native/sending/forwarder.cc": {
    "receiverOf: ofMac != 0 -> true": zero,
    "receiverOf: learned > 0 -> true": zero,
    "receiverOf: peer != nullptr -> true": guardsNull,
    "receiverOf: address == ofMac -> false": shortcut,
    "forwardGroupFrame: address != 0 -> true": zero,
    "sendZeroCopy: peer == nullptr || peers_.ownId() == 0 || !peer->pending.isEmpty() -> true": slowPath,
    "sendZeroCopy: !peer->pending.isEmpty() -> false": "Only keeps frames in order.",
    "sendZeroCopy: addresses.kind != FrameKind::data || isForRules(frame) || isGroupMac(l… -> true": slowPath,
    "sendZeroCopy: receiverOf(network, frame, addresses) != peer || !peer->mayJoin(networ… -> true": slowPath,
    "sendZeroCopy: !describeOffload(vnet, frame, inRow, length, &offload) -> true": slowPath,
    "sendZeroCopy: mtu > 0 && isTooBig(offload, frame, length, mtu) -> false":
      "Only tells a container that its packet is too long for the peer.",
    "sendZeroCopy: mtu > 0 -> true": "Only tells a container that its packet is too long for the peer.",
    "sendZeroCopy: isTooBig(offload, frame, length, mtu) -> true":
      "Only tells a container that its packet is too long for the peer.",
  },
  "datapath/native/frames/frame_addresses.cc": {
    "readArp: found.kind != FrameKind::announcement -> true": "No code reads the destination of an announcement.",
  },
  "datapath/native/tables/ownership.cc": {
    "forgedIn: frame.source != 0 -> true": zero,
    "forgedIn: frame.sourceMac != 0 -> true": zero,
  },
  "datapath/native/tables/peers.cc": {
    "mayFlood: hops == nullptr -> false": guardsNull,
  },
  "datapath/native/receiving/receiver.cc": {
    "receive: length > headerBytes -> true": "`Probes::receive` checks the length again.",
    "receiveHop: !isRelayedHeartbeat(content, length) -> true": pathChoice,
    "receiveHop: !isRelayedHeartbeat(content, length) -> false": pathChoice,
    "receiveFlood: hops == nullptr -> true": floodRate,
    "receiveFlood: !state.limit.admits(sourceMacOf(content, length), length, copies, floo… -> false": floodRate,
  },
  "datapath/native/paths/relay.cc": {
    "forward: hop == nullptr -> false": pathChoice,
    "forward: mtu == 0 || hop->mtuAsIpv6() < mtu -> true": pathChoice,
    "forward: mtu == 0 -> false": pathChoice,
    "forward: hop->mtuAsIpv6() < mtu -> false": pathChoice,
  },
  "datapath/native/receiving/run.h": {
    "continues: source_ == &source && fragment.frame == first_.frame && fragment.index… -> false": slowPath,
  },
  "datapath/native/sessions/seal.h": {
    "open: !ready_ -> false": "commands.cc refuses a session whose key cannot be set.",
  },
  "datapath/native/sending/sender.cc": {
    "sendFloodFragment: hop.needsRelay() -> false": pathChoice,
    "sendFloodFragment: relay == nullptr -> true": pathChoice,
    "sendFloodFragment: relay == nullptr -> false": pathChoice,
    "sendFloodFragment: relay == &hop && hop.isReachedByUdp() -> false": pathChoice,
    "sendFloodFragment: relay == &hop -> true": pathChoice,
    "sendFloodFragment: relay != nullptr -> true": pathChoice,
    "sendFloodFragment: !isDetourOver -> true": pathChoice,
    "sendFloodFragment: hop.isReachedByUdp() -> true (2)": pathChoice,
    "sendFloodFragment: !hop.endpoint.isSet() -> false (2)": pathChoice,
    "sendFloodFragment: hop.isReachedByUdp() && hop.hopInUse != 0 -> false": pathChoice,
    "sendFloodFragment: hop.isReachedByUdp() -> true": pathChoice,
    "sendFloodFragment: hop.hopInUse != 0 -> true": pathChoice,
    "sendFloodFragment: length <= shortFloodBytesMax -> true": pathChoice,
    "sendFloodFragment: length <= shortFloodBytesMax -> false": pathChoice,
    "sendPending: peer.current == nullptr -> false": "Without a session the frames are queued again.",
    "sendPending: peer.pending.isEmpty() -> false": shortcut,
  },
  "datapath/native/sessions/sessions.cc": {
    "set: sessions_.size() >= sessionsMax -> false": capacity,
    "set: peer->sessions.size() >= sessionsPerPeerMax -> false": capacity,
  },
  "datapath/native/sessions/used_keys.h": {
    "take: order_.size() > usedKeysMax -> false": capacity,
  },
  "datapath/native/wire.h": {
    "isRelayedHeartbeat: content[0] == hopRelay -> true": pathChoice,
    "isHolePunch: content[0] == hopRelay -> true": "The only caller has a relayed datagram.",
  },
};
