// The process's few log lines, on standard error. Only the main thread may call it.
#pragma once
#include <string>

namespace weave {

// Drops the line if there are too many, or if it cannot be written: a full disk must not stop packets.
void logLine(const std::string &text);

// Without the limits of logLine.
void logAlways(const std::string &text);

}  // namespace weave
