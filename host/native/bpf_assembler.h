/** Small BPF programs without a compiler, so that weave needs neither clang nor libbpf for them. */
#pragma once

#include <linux/bpf.h>

#include <cstdint>
#include <map>
#include <string>
#include <vector>

namespace weave {

/** Collects BPF instructions (RFC 9669). Jumps name labels that follow them. */
class BpfAssembler {
 public:
  void put(uint8_t code, uint8_t target, uint8_t source, int16_t offset, int32_t value) {
    bpf_insn instruction{};
    instruction.code = code;
    instruction.dst_reg = target & 15;
    instruction.src_reg = source & 15;
    instruction.off = offset;
    instruction.imm = value;
    instructions_.push_back(instruction);
  }
  void withValue(uint8_t operation, uint8_t target, int32_t value) { put(BPF_ALU64 | operation | BPF_K, target, 0, 0, value); }
  void withRegister(uint8_t operation, uint8_t target, uint8_t source) {
    put(BPF_ALU64 | operation | BPF_X, target, source, 0, 0);
  }
  void load(uint8_t size, uint8_t target, uint8_t base, int16_t offset) {
    put(BPF_LDX | BPF_MEM | size, target, base, offset, 0);
  }
  void store(uint8_t size, uint8_t base, int16_t offset, uint8_t source) {
    put(BPF_STX | BPF_MEM | size, base, source, offset, 0);
  }
  void call(int32_t helper) { put(BPF_JMP | BPF_CALL, 0, 0, 0, helper); }
  void exit(int32_t result) {
    withValue(BPF_MOV, BPF_REG_0, result);
    put(BPF_JMP | BPF_EXIT, 0, 0, 0, 0);
  }
  void jumpIf(uint8_t left, uint8_t comparison, int32_t value, const std::string &label) {
    jumps_.emplace(label, instructions_.size());
    put(BPF_JMP | comparison | BPF_K, left, 0, 0, value);
  }
  void jumpIfRegister(uint8_t left, uint8_t comparison, uint8_t right, const std::string &label) {
    jumps_.emplace(label, instructions_.size());
    put(BPF_JMP | comparison | BPF_X, left, right, 0, 0);
  }
  void jump(const std::string &label) { jumpIf(0, BPF_JA, 0, label); }
  void label(const std::string &name) {
    const auto [from, to] = jumps_.equal_range(name);
    for (auto one = from; one != to; ++one) instructions_[one->second].off = instructions_.size() - one->second - 1;
    jumps_.erase(from, to);
  }
  const std::vector<bpf_insn> &instructions() const { return instructions_; }

 private:
  std::vector<bpf_insn> instructions_;
  std::multimap<std::string, size_t> jumps_;
};

}  // namespace weave
