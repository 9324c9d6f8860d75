// The wire format of the sleeve, weave's UDP tunnel, in version 1. docs/design/protocol-sleeve.md is the specification.
//
// A datagram consists of: header (16), content, and the tag (16) unless it is a data datagram of a session of suite `none`.
// Reserved bytes are sent as zero and ignored. The content of a data datagram is a hop header, then a fragment (direct, flood) or
// one complete inner datagram (relay). The content of a heartbeat datagram is a heartbeat. A compact datagram is a data datagram
// whose content is only an Ethernet frame (compact_frame.h). All numbers are big-endian.
//
// The table gives each field's offset in bytes. A word before a colon names the kind of message that has the field.
//
//   header      0 version, 1 type, 2 reserved (compact: network), 4 receiver's session index, 8 counter
//   hop header  0 kind, 1 hop limit, 2 network (relay: MTU); relay: 4 source, 8 destination; flood: 4 source, 8 sequence
//   fragment       0 frame id, 4 index, 5 count, 6 length of every fragment's bytes but the last one's
//   body        the joined fragments: 0 flags, 1 offload kind, 2 segment size, 4 the Ethernet frame
//   heartbeat   0 kind; 1 request through a relay: flags, echo: its sender's load as a relay; 2 request: seconds to delay the
//               echo, echo: length of the request's datagram; 4 id;
//               8 requester's clock in microseconds; 16 padding or addresses
//   measurement 0 kind; 1 echo: which of the eight requests before arrived; 2 echo through a relay: the MTU in the request's hop
//               header; 4 request: the session's data datagrams that were sent through relays, echo: how many of those are missing;
//               8 sequence number; 10 id of the path; 12 echo: its sender's clock in microseconds
//   addresses   0 count, then for each 16 bytes IPv6 or mapped IPv4, and 2 bytes port
#pragma once
#include <cstddef>
#include <cstdint>

namespace weave {

constexpr uint8_t wireVersion = 1;

constexpr size_t headerBytes = 16;
constexpr size_t tagBytes = 16;

enum DatagramType : uint8_t {
  datagramData = 1,
  datagramHeartbeat = 2,
  datagramProbe = 3,
  datagramCompact = 4,
  // A compact datagram whose frame has a TCP or UDP checksum that is not computed yet.
  datagramCompactNeedsChecksum = 5
};
inline bool isCompact(uint8_t type) { return type == datagramCompact || type == datagramCompactNeedsChecksum; }
// The size limits of a probe (probes.h). A probe belongs to no session, and shares only the fields version, type and
// index with other datagrams.
constexpr size_t probeBytesMin = 44;
constexpr size_t probeBytesMax = 1100;
// A beacon is a probe that is broadcast on a LAN, so it has no receiver's index (features/host-addresses/beacon-wire.ts).
constexpr uint32_t beaconIndex = 0;
constexpr size_t beaconBytes = 74;

enum HopKind : uint8_t { hopDirect = 1, hopRelay = 2, hopFlood = 3 };
constexpr size_t hopDirectBytes = 4;
constexpr size_t hopRelayBytes = 12;
constexpr size_t hopFloodBytes = 16;
// The offset of the network's number in a direct or flood hop header. A host forwards the frames of every network, and
// delivers those of the networks that it has.
constexpr size_t hopNetworkAt = 2;
constexpr uint16_t defaultNetwork = 0;
// The offset of the MTU field in a relay hop header. The source sends 0, and each relay lowers the field to the path
// MTU (`Peer::mtuAsIpv6`) of its next hop.
constexpr size_t hopMtuAt = 2;

constexpr size_t fragmentHeaderBytes = 8;
constexpr size_t bodyHeaderBytes = 4;
constexpr size_t ethernetBytes = 14;
constexpr uint16_t etherIpv4 = 0x0800, etherArp = 0x0806, etherIpv6 = 0x86dd;
// IEEE 802's two EtherTypes for local experiments. The fast path (fast_path.h) uses the first for probes between hosts,
// and the second for the frames that switch a path on or off, which stay on this host.
constexpr uint16_t probeEtherType = 0x88b5, flipEtherType = 0x88b6;
// The lengths of an IPv4 header without options, and of an IPv6 header without extensions.
constexpr size_t ipv4Bytes = 20, ipv6Bytes = 40;
// The largest frame: an IP packet of 65,535 bytes behind an Ethernet header with one VLAN tag.
constexpr size_t frameBytesMax = 65535 + ethernetBytes + 4;
constexpr size_t bodyBytesMax = bodyHeaderBytes + frameBytesMax;
constexpr unsigned fragmentsMax = 255;

// The flags in the body header. A receiver ignores unknown flags in the high four bits, and drops a frame with an
// unknown flag in the low four bits, the critical flags.
enum BodyFlag : uint8_t { bodyNeedsChecksum = 0x01, bodyFlagsCritical = 0x0f };
enum OffloadKind : uint8_t { offloadNone = 0, offloadTcp4 = 1, offloadTcp6 = 2, offloadUdp = 3 };

// The first byte of a heartbeat. The two `Fast` kinds probe the fast path, and travel in Ethernet frames through VXLAN.
enum HeartbeatKind : uint8_t {
  heartbeatRequest = 1,
  heartbeatEcho = 2,
  heartbeatFastRequest = 3,
  heartbeatFastEcho = 4,
  // A segment of the routers' control connection follows the heartbeat's 16 bytes.
  heartbeatSegment = 5,
  // A request and its echo that measure a path's loss and delay (path_history.h), directly or through a relay.
  heartbeatMeasurement = 6,
  heartbeatMeasurementEcho = 7
};
constexpr size_t heartbeatBytes = 16;
// A measurement's sequence number has 15 bits, because the top bit of its field is `heartbeatIsRelayed`.
constexpr uint32_t measurementSequenceMask = 0x7fff;
// This flag in byte 8 of a heartbeat, the first byte of the requester's clock, marks a heartbeat that is sent through a
// relay. The echo returns it. A relay could unwrap a heartbeat and send it directly, or the reverse, and must not be
// able to make the other path look alive that way.
constexpr uint8_t heartbeatIsRelayed = 0x80;
constexpr size_t relayedHeartbeatBytes = hopRelayBytes + headerBytes + heartbeatBytes + tagBytes;

// Whether the content of a data datagram is a heartbeat that travels through a relay. That does not count as traffic.
inline bool isRelayedHeartbeat(const uint8_t *content, size_t length) {
  return length == relayedHeartbeatBytes && content[0] == hopRelay && content[hopRelayBytes + 1] == datagramHeartbeat;
}

// A hole punch is a heartbeat through a relay that lists addresses (hole_punching.h).
constexpr size_t addressBytes = 18;
constexpr size_t candidatesPerPunchMax = 16;
constexpr size_t holePunchBytesMax = relayedHeartbeatBytes + 1 + candidatesPerPunchMax * addressBytes;

inline bool isHolePunch(const uint8_t *content, size_t length) {
  return length > relayedHeartbeatBytes && length <= holePunchBytesMax && content[0] == hopRelay &&
         content[hopRelayBytes + 1] == datagramHeartbeat;
}

// The flags in byte 1 of a heartbeat request. An echo has no flags. The echo of a direct request is followed, after its
// 16 bytes, by the one address from which the request came, and the echo's length shows that.
enum HeartbeatFlag : uint8_t {
  // A list of the sender's addresses follows the heartbeat.
  heartbeatHasCandidates = 1,
  // The receiver should answer with a list of its own addresses.
  heartbeatWantsCandidates = 2,
  // The sender still gets the receiver's datagrams directly, so at least that direction works.
  heartbeatHears = 4
};
// The largest segment of a control connection in a heartbeat. It must equal the limit in mesh/connections/segment.ts.
constexpr size_t controlSegmentBytesMax = 1024;

// The initial hop limit. It is enough for a chain of relays across any mesh that still works, and ends a routing loop.
constexpr uint8_t hopLimitStart = 16;

// The IPv6 and UDP headers of the underlay. IPv4 needs 20 bytes less, for which `Peer::mtuAsIpv6` compensates.
constexpr size_t underlayHeaderBytes = 48;
constexpr size_t underlayMtuMin = 576;
constexpr size_t underlayMtuMax = 9216;

}  // namespace weave
