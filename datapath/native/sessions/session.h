// A session: keys and counters for both directions with one peer. sessions.h has the table.
#pragma once
#include "../bytes.h"
#include "seal.h"
#include "window.h"

namespace weave {

struct Peer;

struct Session {
  // The numbers that identify the session in datagram headers: `localIndex` in incoming, `remoteIndex` in outgoing
  // datagrams.
  uint32_t localIndex = 0;
  uint32_t remoteIndex = 0;
  uint32_t peer = 0;
  // The record of the peer whose short id is `peer`. It outlives its sessions.
  Peer *owner = nullptr;
  Suite suite = Suite::none;
  DatagramKey sendKey;
  DatagramKey receiveKey;
  // The MTU of the peer's overlay network; 0 if it is unknown.
  size_t peerMtu = 0;
  // True if the peer is willing to relay other hosts' traffic.
  bool peerRelays = true;
  // True if we may send on this session, because the router has said so or the peer has used it.
  bool sending = false;
  // True once an authenticated datagram has arrived on this session.
  bool heard = false;
  Micros lifetime = 0;
  Micros expires = 0;
  Micros lastProbe = 0;
  // The counter of the last datagram that was sent, from which its nonce is made.
  uint64_t sent = 0;
  // The numbers of data datagrams that were sent and received through relays, modulo 2^32.
  uint32_t relayedOut = 0, relayedIn = 0;
  Window window;
};

}  // namespace weave
