// Manages the separate networks of this host: receives their TAP devices from the router (tap_handover.h), and forgets
// a network whose device is gone.
#pragma once
#include <cstdint>
#include <string>

namespace weave {

class Events;
class MacLearning;
class Multicast;
class Taps;

class Networks {
 public:
  Networks(Events &events, Taps &taps, MacLearning &macs, Multicast &multicast)
      : events_(events), taps_(taps), macs_(macs), multicast_(multicast) {}

  // Opens the unix socket on which the router sends TAP devices. Returns an error message, or "" on success.
  std::string open(const std::string &socketPath);
  // Takes over the TAP devices that wait on the unix socket. It always sends the event `networks`, because the router
  // waits for the result.
  void takeTaps();
  void remove(uint16_t network);

 private:
  Events &events_;
  Taps &taps_;
  MacLearning &macs_;
  Multicast &multicast_;
  int inbox_ = -1;
};

}  // namespace weave
