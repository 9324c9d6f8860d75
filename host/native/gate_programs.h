/**
 * The BPF programs of the gate (host/gate.ts, decision 0117). An *ingress program* tags each frame that enters one of our bridges, the rules
 * mark the frames that they have accepted, and an *exit* drops a tagged frame without the mark. The tag is `tc_index`, which nftables
 * and iptables cannot change.
 */
#pragma once

#include <arpa/inet.h>
#include <linux/if_ether.h>
#include <linux/pkt_cls.h>

#include <cstddef>

#include "bpf_assembler.h"
#include "drop_counts.h"

namespace weave {

constexpr int32_t kGateTag = 6783;
/** `acceptedMark` of host/bridge.ts. */
constexpr int32_t kAcceptedMark = 0x20;

/**
 * Tags the frame in register 1, which it keeps, and continues with the following instructions. It jumps to "localOnly" with IP packets for
 * the addresses that no bridge forwards (IEEE 802.1Q, 8.6.3): they would reach the port's own IP stack, past all exits. For
 * little-endian machines.
 */
inline void addIngress(BpfAssembler &to) {
  constexpr uint8_t frame = BPF_REG_1, start = BPF_REG_2, end = BPF_REG_3, value = BPF_REG_4;
  to.withValue(BPF_MOV, value, kGateTag);
  to.store(BPF_W, frame, offsetof(__sk_buff, tc_index), value);
  to.load(BPF_W, start, frame, offsetof(__sk_buff, data));
  to.load(BPF_W, end, frame, offsetof(__sk_buff, data_end));
  to.withRegister(BPF_MOV, value, start);
  to.withValue(BPF_ADD, value, ETH_ALEN);
  to.jumpIfRegister(value, BPF_JGT, end, "localOnly");
  // 01:80:c2:00:00:0X
  to.load(BPF_W, value, start, 0);
  to.jumpIf(value, BPF_JNE, 0x00c28001, "entered");
  to.load(BPF_H, value, start, 4);
  to.jumpIf(value, BPF_JSET, 0xf0ff, "entered");
  to.load(BPF_W, value, frame, offsetof(__sk_buff, protocol));
  for (int protocol : {ETH_P_IP, ETH_P_IPV6, ETH_P_ARP, ETH_P_8021Q, ETH_P_8021AD})
    to.jumpIf(value, BPF_JEQ, htons(protocol), "localOnly");
  to.label("entered");
}

inline std::vector<bpf_insn> ingressInstructions() {
  BpfAssembler to;
  addIngress(to);
  to.exit(TC_ACT_UNSPEC);
  to.label("localOnly");
  addDrop(to, Drop::localOnly);
  return to.instructions();
}

/**
 * A frame that passes loses tag and mark, so they cannot open a later exit or change a route.
 * `isStrict`: it also drops an unmarked frame that passed no ingress program. That is for containers' ports.
 */
inline std::vector<bpf_insn> exitInstructions(bool isStrict) {
  constexpr uint8_t frame = BPF_REG_1, value = BPF_REG_2;
  BpfAssembler to;
  if (!isStrict) {
    to.load(BPF_W, value, frame, offsetof(__sk_buff, tc_index));
    to.jumpIf(value, BPF_JNE, kGateTag, "pass");
  }
  to.load(BPF_W, value, frame, offsetof(__sk_buff, mark));
  to.jumpIf(value, BPF_JSET, kAcceptedMark, "accepted");
  addDrop(to, Drop::rulesMissing);
  to.label("accepted");
  to.withValue(BPF_XOR, value, kAcceptedMark);
  to.store(BPF_W, frame, offsetof(__sk_buff, mark), value);
  to.withValue(BPF_MOV, value, 0);
  to.store(BPF_W, frame, offsetof(__sk_buff, tc_index), value);
  to.label("pass");
  to.exit(TC_ACT_UNSPEC);
  return to.instructions();
}

}  // namespace weave
