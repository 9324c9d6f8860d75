#include "log.h"

#include <cstdio>
#include <ctime>
#include <utility>

namespace weave {
namespace {

constexpr unsigned linesPerMinuteMax = 60;
// The most bytes that this process logs in its lifetime. It cannot rotate its log, because the sandbox forbids opening
// files.
constexpr size_t bytesMax = 4 << 20;

time_t minute = 0;
unsigned lines = 0;
size_t bytes = 0;

}  // namespace

void logLine(const std::string &text) {
  const time_t now = time(nullptr);
  if (std::exchange(minute, now / 60) != now / 60) lines = 0;
  if (++lines > linesPerMinuteMax || bytes > bytesMax) return;
  logAlways(text);
  if (bytes > bytesMax) logAlways("the log has reached its size limit; this process logs nothing more until it ends");
}

void logAlways(const std::string &text) {
  const time_t now = time(nullptr);
  tm parts;
  char stamp[32];
  strftime(stamp, sizeof stamp, "%FT%TZ", gmtime_r(&now, &parts));
  const std::string line = std::string(stamp) + " datapath: " + text.substr(0, 500) + "\n";
  bytes += line.size();
  fputs(line.c_str(), stderr);
}

}  // namespace weave
