// The networks that this host has: takes the TAP devices of separate networks from the router (tap_handover.h), and forgets a
// network whose device is gone.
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

  // Opens the socket that receives the devices. Returns an error message, or "".
  std::string open(const std::string &socketPath);
  // Takes the devices that wait there. Always reports, because the router waits for the result.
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
