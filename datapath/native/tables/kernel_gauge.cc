#include "kernel_gauge.h"

#include <fcntl.h>
#include <unistd.h>

#include <cstdlib>
#include <cstring>

namespace weave {
namespace {

std::optional<int64_t> readNumber(int file, const KernelGauge::Field &field) {
  if (file < 0) return {};
  char text[512];
  const ssize_t length = pread(file, text, sizeof text - 1, 0);
  if (length <= 0) return {};
  text[length] = 0;
  const char *found = strstr(text, field.after);
  if (found == nullptr) return {};
  return strtoll(found + strlen(field.after), nullptr, field.base);
}

}  // namespace

KernelGauge::~KernelGauge() {
  for (int file : {usedFile_, limitFile_}) {
    if (file >= 0) close(file);
  }
}

void KernelGauge::open(Field used, Field limit) {
  used_ = std::move(used);
  limit_ = std::move(limit);
  usedFile_ = ::open(used_.path.c_str(), O_RDONLY | O_CLOEXEC);
  limitFile_ = ::open(limit_.path.c_str(), O_RDONLY | O_CLOEXEC);
}

std::optional<KernelGauge::Reading> KernelGauge::read() const {
  const std::optional<int64_t> used = readNumber(usedFile_, used_), limit = readNumber(limitFile_, limit_);
  if (!used || !limit || *limit <= 0) return {};
  return Reading{*used, *limit};
}

}  // namespace weave
