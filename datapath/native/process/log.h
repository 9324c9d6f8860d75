// Writes the datapath process's log to standard error. Only the main thread may call these functions.
#pragma once
#include <string>

namespace weave {

// Logs a line, unless the limits for lines per minute or total size are exceeded. Write errors are ignored, because a
// full disk must not stop packets.
void logLine(const std::string &text);

// Logs a line regardless of the rate limit and size limit of `logLine`.
void logAlways(const std::string &text);

}  // namespace weave
