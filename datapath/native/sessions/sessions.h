// The table of the sessions that the router pushes. It finds sessions by their local index, selects each peer's session
// for sending, and removes expired sessions.
#pragma once
#include <memory>
#include <unordered_map>

#include "../bytes.h"
#include "session.h"
#include "used_keys.h"

namespace weave {

class Counters;
class DirectPaths;
class Events;
class HopSelector;
class NatMappings;
class OwnAddresses;
class Peers;
class DatagramSender;
class Sender;
struct Peer;

class Sessions {
 public:
  Sessions(const Micros &now, Counters &counters, Events &events, const Peers &peers, const OwnAddresses &own,
           DatagramSender &datagrams, HopSelector &hops, Sender &sender, NatMappings &natMappings, DirectPaths &paths)
      : now_(now), counters_(counters), events_(events), peers_(peers), own_(own), datagrams_(datagrams), hops_(hops),
        sender_(sender), natMappings_(natMappings), paths_(paths) {}

  // Adds a session. If its local index is known for the same peer, the existing session keeps its keys and counters.
  void set(std::unique_ptr<Session> session);
  void remove(uint32_t localIndex);
  // Removes the sessions of a peer that is about to be removed.
  void forget(const Peer &peer);
  // Returns the session with this local index, or null if it is unknown.
  Session *find(uint32_t localIndex);

  bool isSealingRequired() const { return requireSealed_; }
  void requireSealing(bool isRequired);
  // Handles the first authenticated datagram on a session: tells the router, and allows sending on the session.
  void confirm(Session &session);
  void tick();

 private:
  void startSending(Session &session);
  void chooseCurrent(Peer &peer);
  void probe(Session &session);

  const Micros &now_;
  Counters &counters_;
  Events &events_;
  const Peers &peers_;
  const OwnAddresses &own_;
  DatagramSender &datagrams_;
  HopSelector &hops_;
  Sender &sender_;
  NatMappings &natMappings_;
  DirectPaths &paths_;
  std::unordered_map<uint32_t, std::unique_ptr<Session>> sessions_;
  UsedKeys usedKeys_;
  bool requireSealed_ = true;
};

}  // namespace weave
