#include "log.h"

#include <cstdio>
#include <ctime>
#include <utility>

namespace weave {
namespace {

constexpr unsigned linesPerMinuteMax = 60;
// In this process's life. It cannot rotate its log, because it can open nothing.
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
  if (bytes > bytesMax) logAlways("the log is full");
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
