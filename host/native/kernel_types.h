/** Where the running kernel keeps the members of its structures, by its type information (Documentation/bpf/btf.rst). */
#pragma once

#include <fcntl.h>
#include <linux/btf.h>
#include <unistd.h>

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace weave {

class KernelTypes {
 public:
  /** Knows no type if the kernel was built without CONFIG_DEBUG_INFO_BTF. */
  KernelTypes() {
    const int file = open("/sys/kernel/btf/vmlinux", O_RDONLY | O_CLOEXEC);
    if (file < 0) return;
    char chunk[65536];
    for (ssize_t got; (got = read(file, chunk, sizeof chunk)) > 0;) bytes_.append(chunk, got);
    close(file);
    if (bytes_.size() < sizeof(btf_header)) return;
    const auto *header = reinterpret_cast<const btf_header *>(bytes_.data());
    if (bytes_.size() < size_t{header->hdr_len} + header->str_off + header->str_len) return;
    names_ = bytes_.data() + header->hdr_len + header->str_off;
    const char *at = bytes_.data() + header->hdr_len + header->type_off;
    for (const char *end = at + header->type_len; at < end;) {
      const auto *type = reinterpret_cast<const btf_type *>(at);
      const std::optional<size_t> following = bytesAfter(*type);
      if (!following) break;
      types_.push_back(type);
      at += sizeof(btf_type) + *following;
    }
  }
  KernelTypes(const KernelTypes &) = delete;

  /** In bits from the start of the structure. The member may lie in unions and structures without a name. */
  std::optional<uint32_t> offsetOf(const std::string &structure, const std::string &member) const {
    for (const btf_type *type : types_)
      if (BTF_INFO_KIND(type->info) == BTF_KIND_STRUCT && structure == names_ + type->name_off) return offsetIn(*type, member);
    return std::nullopt;
  }

 private:
  /** Empty for a kind that is newer than this code. */
  static std::optional<size_t> bytesAfter(const btf_type &type) {
    // By kind: the bytes that follow once, and those for each of its members.
    static constexpr struct {
      size_t once, each;
    } sizes[] = {{0, 0}, {4, 0}, {0, 0}, {12, 0}, {0, 12}, {0, 12}, {0, 8}, {0, 0}, {0, 0}, {0, 0},
                 {0, 0}, {0, 0}, {0, 0}, {0, 8},  {4, 0},  {0, 12}, {0, 0}, {4, 0}, {0, 0}, {0, 12}};
    const size_t kind = BTF_INFO_KIND(type.info);
    if (kind >= std::size(sizes)) return std::nullopt;
    return sizes[kind].once + sizes[kind].each * BTF_INFO_VLEN(type.info);
  }

  std::optional<uint32_t> offsetIn(const btf_type &type, const std::string &name) const {
    if (BTF_INFO_KIND(type.info) != BTF_KIND_STRUCT && BTF_INFO_KIND(type.info) != BTF_KIND_UNION) return std::nullopt;
    const auto *members = reinterpret_cast<const btf_member *>(&type + 1);
    for (const btf_member *member = members; member < members + BTF_INFO_VLEN(type.info); member++) {
      const uint32_t offset = BTF_INFO_KFLAG(type.info) ? BTF_MEMBER_BIT_OFFSET(member->offset) : member->offset;
      if (name == names_ + member->name_off) return offset;
      // Types are numbered from 1.
      if (member->name_off != 0 || member->type == 0 || member->type > types_.size()) continue;
      if (const auto inner = offsetIn(*types_[member->type - 1], name)) return offset + *inner;
    }
    return std::nullopt;
  }

  std::string bytes_;
  const char *names_ = nullptr;
  std::vector<const btf_type *> types_;
};

}  // namespace weave
