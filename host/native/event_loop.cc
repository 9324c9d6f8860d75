// Measures for how long Node's event loop is held up, for router/process/stalls.ts. It looks at each turn of the loop,
// and so needs no timer that would wake an idle process.
#include <algorithm>
#include <cstdint>
#include <cstdlib>
#include <utility>

#include "addon.h"

// libuv's functions are declared by hand, because Node-API's headers lack them. Node exports them, and libuv keeps its
// ABI within a major version.
extern "C" {
#pragma GCC visibility push(default)
size_t uv_handle_size(int type);
int uv_prepare_init(uv_loop_s *loop, void *handle);
int uv_prepare_start(void *handle, void (*beforeSleep)(void *handle));
void uv_unref(void *handle);
int uv_backend_timeout(const uv_loop_s *loop);
uint64_t uv_metrics_idle_time(uv_loop_s *loop);
uint64_t uv_hrtime();
#pragma GCC visibility pop
}

namespace weave {
namespace {

constexpr int prepareHandle = 9;  // UV_PREPARE

// The state of the loop when it was last about to sleep. All times are in nanoseconds.
struct Turn {
  uint64_t at = 0;
  // The total time that the loop had slept.
  uint64_t slept = 0;
  // The time until the next timer.
  uint64_t sleepMax = UINT64_MAX;
};

uv_loop_s *loop = nullptr;
Turn last;
uint64_t longest = 0;

Turn currentTurn() {
  // libuv also reports a timeout of 0 if it only has descriptors to register before it sleeps.
  const int timeoutMs = uv_backend_timeout(loop);
  const uint64_t slept = uv_metrics_idle_time(loop);
  return {uv_hrtime(), slept, timeoutMs > 0 ? static_cast<uint64_t>(timeoutMs) * 1'000'000 : UINT64_MAX};
}

// Records the turn that ends. All of it was a delay, except for the sleep up to the next timer.
void endTurn(void *) {
  const Turn before = std::exchange(last, currentTurn());
  const uint64_t elapsed = last.at - before.at;
  longest = std::max(longest, elapsed - std::min({last.slept - before.slept, before.sleepMax, elapsed}));
}

// takeLoopDelay(): the longest delay since the last call, in milliseconds. The first call starts the measurement.
napi_value takeLoopDelay(napi_env env, napi_callback_info) {
  if (loop == nullptr && napi_get_uv_event_loop(env, &loop) == napi_ok) {
    // The handle is never freed, because the loop uses it until the process exits.
    static void *const handle = calloc(1, uv_handle_size(prepareHandle));
    uv_prepare_init(loop, handle);
    uv_prepare_start(handle, endTurn);
    uv_unref(handle);
    last = currentTurn();
  }
  // The running turn ends here, so that its first part is not reported by the next call.
  if (loop != nullptr) endTurn(nullptr);
  return integer(env, static_cast<int32_t>(std::min<uint64_t>(std::exchange(longest, 0) / 1'000'000, INT32_MAX)));
}

}  // namespace

void defineEventLoop(napi_env env, napi_value exports) { define(env, exports, "takeLoopDelay", takeLoopDelay); }

}  // namespace weave
