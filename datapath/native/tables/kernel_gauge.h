// Reads from /proc how full one of the kernel's tables is. The files are opened before the sandbox is entered.
#pragma once
#include <cstdint>
#include <optional>
#include <string>

namespace weave {

class KernelGauge {
 public:
  // In the table's own unit: entries or bytes.
  struct Reading {
    int64_t used;
    int64_t limit;
  };
  // A number in a file. It follows the first occurrence of `after`, and is written in `base`.
  struct Field {
    std::string path;
    const char *after = "";
    int base = 10;
  };

  KernelGauge() = default;
  KernelGauge(const KernelGauge &) = delete;
  KernelGauge &operator=(const KernelGauge &) = delete;
  ~KernelGauge();

  void open(Field used, Field limit);
  // Returns nothing if the kernel does not show the table in this network namespace, or if the table has no limit.
  std::optional<Reading> read() const;

 private:
  Field used_, limit_;
  int usedFile_ = -1, limitFile_ = -1;
};

}  // namespace weave
