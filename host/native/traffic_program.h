/** Attaches a BPF program for traffic control to the ingress or the egress of interfaces. */
#pragma once

#include <arpa/inet.h>
#include <linux/filter.h>
#include <linux/if_ether.h>
#include <linux/pkt_cls.h>
#include <linux/pkt_sched.h>

#include <vector>

#include "bpf_object.h"
#include "netlink.h"

namespace weave {

enum class Direction { ingress, egress };

/** A loaded BPF program for traffic control (tc). Once attached, it stays until the interface is deleted. */
class TrafficProgram {
 public:
  /**
   * `descriptor` is negative if the kernel refused the program.
   * `attachByTcx` and `attachByFilter` then return false.
   */
  TrafficProgram(const char *name, int descriptor) : name_(name), program_(descriptor) {}
  /**
   * Takes the program `name` from `object`.
   * If the kernel refused the object, `attachByFilter` falls back to `classic`.
   */
  TrafficProgram(const char *name, const BpfObject &object, const std::vector<sock_filter> &classic = {})
      : name_(name), program_(object.descriptorOf(name)), classic_(classic) {}

  /**
   * Attaches the program with tcx (since Linux 6.6), and returns whether that worked. tcx leaves the ingress qdisc free
   * for other programs, but makes deleting the interface slower.
   */
  bool attachByTcx(unsigned interface, Direction direction) const {
    constexpr uint32_t tcxIngress = 46, tcxEgress = 47;  // BPF_TCX_*, which the headers of Debian 12 lack.
    bpf_attr request = emptyBpfRequest();
    request.target_fd = interface;
    request.attach_bpf_fd = program_;
    request.attach_type = direction == Direction::ingress ? tcxIngress : tcxEgress;
    return program_ >= 0 && bpf(BPF_PROG_ATTACH, request) == 0;
  }

  /**
   * Attaches the program as a clsact filter, and atomically replaces weave's earlier filter.
   * Returns false on failure.
   */
  bool attachByFilter(Netlink &netlink, unsigned interface, Direction direction) const {
    if (program_ < 0 && classic_.empty()) return false;
    tcmsg body{};
    body.tcm_ifindex = static_cast<int>(interface);
    body.tcm_handle = TC_H_MAKE(TC_H_CLSACT, 0);
    body.tcm_parent = TC_H_CLSACT;
    Message discipline(RTM_NEWQDISC, NLM_F_CREATE, body);
    if (netlink.send(discipline.add(TCA_KIND, std::string("clsact"))) != 0) return false;
    Message filter(RTM_NEWTFILTER, NLM_F_CREATE | NLM_F_REPLACE, filterAt(interface, direction));
    filter.add(TCA_KIND, std::string("bpf")).nest(TCA_OPTIONS, [&](Message &options) {
      if (program_ >= 0) {
        options.add(TCA_BPF_FD, static_cast<uint32_t>(program_)).add(TCA_BPF_NAME, std::string(name_));
      } else {
        const uint16_t instructions = classic_.size();
        options.add(TCA_BPF_OPS_LEN, &instructions, sizeof instructions);
        options.add(TCA_BPF_OPS, classic_.data(), instructions * sizeof(sock_filter));
      }
      options.add(TCA_BPF_FLAGS, static_cast<uint32_t>(TCA_BPF_FLAG_ACT_DIRECT));
    });
    return netlink.send(filter) == 0;
  }

  /** Removes weave's tc filter from an interface. It is not an error if there is none. */
  static void removeFilter(Netlink &netlink, unsigned interface, Direction direction) {
    Message filter(RTM_DELTFILTER, 0, filterAt(interface, direction));
    netlink.send(filter.add(TCA_KIND, std::string("bpf")));
  }

 private:
  /**
   * Identifies weave's tc filter.
   * Its handle differs from the handles of other programs' filters, which count from 1.
   */
  static tcmsg filterAt(unsigned interface, Direction direction) {
    constexpr uint32_t firstPriority = 1 << 16;
    constexpr uint32_t handle = 6783;
    tcmsg body{};
    body.tcm_ifindex = static_cast<int>(interface);
    body.tcm_handle = handle;
    body.tcm_parent = TC_H_MAKE(TC_H_CLSACT, direction == Direction::ingress ? TC_H_MIN_INGRESS : TC_H_MIN_EGRESS);
    body.tcm_info = TC_H_MAKE(firstPriority, htons(ETH_P_ALL));
    return body;
  }

  const char *name_;
  int program_;
  std::vector<sock_filter> classic_;
};

}  // namespace weave
