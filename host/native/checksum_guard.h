/**
 * Drops frames whose offloaded checksum would overwrite bytes that rules read (decision 0063).
 *
 * A sender may leave a checksum to the network card, and names the offset at which to write it (`CHECKSUM_PARTIAL`). A packet
 * socket or a virtual machine can name any place, and chooses the value by padding. The write happens after all rules, so it
 * could change an address or a port. nftables cannot see the place. This BPF program reads it from the kernel's `sk_buff`, at the
 * ingress of a container's port. It is also the port's ingress program of the gate (gate_programs.h).
 */
#pragma once

#include <arpa/inet.h>
#include <linux/if_ether.h>
#include <linux/pkt_cls.h>

#include <cstddef>

#include "bpf_assembler.h"
#include "gate_programs.h"
#include "kernel_types.h"
#include "traffic_program.h"

namespace weave {

/** Members of `sk_buff`, in bits from its start. */
struct FrameLayout {
  uint32_t checksumState, checksumStart, checksumOffset, macHeader;
};

/** Empty if the kernel does not describe its types. */
inline std::optional<FrameLayout> frameLayout() {
  const KernelTypes types;
  const auto of = [&](const char *member) { return types.offsetOf("sk_buff", member); };
  const auto state = of("ip_summed"), start = of("csum_start"), offset = of("csum_offset"), mac = of("mac_header");
  if (!state || !start || !offset || !mac) return std::nullopt;
  return FrameLayout{*state, *start, *offset, *mac};
}

/** For little-endian machines. */
inline std::vector<bpf_insn> checksumGuardInstructions(const FrameLayout &layout) {
  // Registers 6 to 9 keep their values during calls.
  constexpr uint8_t value = BPF_REG_0, frame = BPF_REG_6, at = BPF_REG_7, protocol = BPF_REG_8, place = BPF_REG_9;
  constexpr uint8_t stack = BPF_REG_10;
  constexpr int16_t buffer = -16;
  constexpr int checksumPartial = 3, extensionHeadersMax = 4;
  BpfAssembler to;
  // Loads 16 bits of the `sk_buff` into `value`.
  const auto readMember = [&](uint32_t bit) {
    to.withRegister(BPF_MOV, BPF_REG_1, stack);
    to.withValue(BPF_ADD, BPF_REG_1, buffer);
    to.withValue(BPF_MOV, BPF_REG_2, 2);
    to.withRegister(BPF_MOV, BPF_REG_3, frame);
    to.withValue(BPF_ADD, BPF_REG_3, bit / 8);
    to.call(BPF_FUNC_probe_read_kernel);
    to.jumpIf(value, BPF_JNE, 0, "drop");
    to.load(BPF_H, value, stack, buffer);
  };
  // Copies bytes of the frame from `at` into `buffer`.
  const auto readFrame = [&](int32_t bytes) {
    to.withRegister(BPF_MOV, BPF_REG_1, frame);
    to.withRegister(BPF_MOV, BPF_REG_2, at);
    to.withRegister(BPF_MOV, BPF_REG_3, stack);
    to.withValue(BPF_ADD, BPF_REG_3, buffer);
    to.withValue(BPF_MOV, BPF_REG_4, bytes);
    to.call(BPF_FUNC_skb_load_bytes);
    to.jumpIf(value, BPF_JNE, 0, "drop");
  };

  addIngress(to);
  to.withRegister(BPF_MOV, frame, BPF_REG_1);
  readMember(layout.checksumState);
  to.withValue(BPF_RSH, value, layout.checksumState % 8);
  to.withValue(BPF_AND, value, 3);
  to.jumpIf(value, BPF_JNE, checksumPartial, "pass");
  readMember(layout.checksumStart);
  to.withRegister(BPF_MOV, place, value);
  readMember(layout.checksumOffset);
  to.withRegister(BPF_ADD, place, value);
  readMember(layout.macHeader);
  to.withRegister(BPF_SUB, place, value);

  // Finds the transport header. An honest fragment never has an offloaded checksum.
  to.withValue(BPF_MOV, at, ETH_HLEN);
  readFrame(10);
  to.load(BPF_W, value, frame, offsetof(__sk_buff, protocol));
  to.jumpIf(value, BPF_JEQ, htons(ETH_P_IPV6), "ipv6");
  to.jumpIf(value, BPF_JNE, htons(ETH_P_IP), "drop");
  to.load(BPF_H, value, stack, buffer + 6);
  to.jumpIf(value, BPF_JSET, htons(0x3fff), "drop");
  to.load(BPF_B, protocol, stack, buffer + 9);
  to.load(BPF_B, value, stack, buffer);
  to.withValue(BPF_AND, value, 15);
  to.jumpIf(value, BPF_JLT, 5, "drop");
  to.withValue(BPF_LSH, value, 2);
  to.withRegister(BPF_ADD, at, value);
  to.jump("transport");

  to.label("ipv6");
  to.load(BPF_B, protocol, stack, buffer + 6);
  to.withValue(BPF_ADD, at, 40);
  for (int skipped = 0; skipped < extensionHeadersMax; skipped++) {
    for (int extension : {IPPROTO_HOPOPTS, IPPROTO_ROUTING, IPPROTO_DSTOPTS}) to.jumpIf(protocol, BPF_JEQ, extension, "skip");
    to.jump("transport");
    to.label("skip");
    readFrame(2);
    to.load(BPF_B, protocol, stack, buffer);
    to.load(BPF_B, value, stack, buffer + 1);
    to.withValue(BPF_ADD, value, 1);
    to.withValue(BPF_LSH, value, 3);
    to.withRegister(BPF_ADD, at, value);
  }

  // Rules read TCP up to its checksum, and the ports of other protocols. A tunnel offloads the checksum of its inner packet.
  to.label("transport");
  to.withValue(BPF_ADD, at, 4);
  for (int other : {IPPROTO_UDP, IPPROTO_SCTP, IPPROTO_GRE, IPPROTO_IPIP, IPPROTO_IPV6})
    to.jumpIf(protocol, BPF_JEQ, other, "compare");
  to.jumpIf(protocol, BPF_JNE, IPPROTO_TCP, "drop");
  to.withValue(BPF_ADD, at, 12);
  to.label("compare");
  to.jumpIfRegister(place, BPF_JSLT, at, "drop");
  to.label("pass");
  to.exit(TC_ACT_UNSPEC);
  to.label("drop");
  addDrop(to, Drop::checksumOffload);
  to.label("localOnly");
  addDrop(to, Drop::localOnly);
  return to.instructions();
}

/** The loaded program. Without the kernel's types it has no instructions, and cannot be attached. */
class ChecksumGuard : public TrafficProgram {
 public:
  ChecksumGuard() : TrafficProgram("weave_checksum", instructions()) {}

 private:
  static std::vector<bpf_insn> instructions() {
    const std::optional<FrameLayout> layout = frameLayout();
    return layout ? checksumGuardInstructions(*layout) : std::vector<bpf_insn>{};
  }
};

}  // namespace weave
