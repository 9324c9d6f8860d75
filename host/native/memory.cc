// Returns unused memory to the kernel, for router/process/heap.ts.
#include <malloc.h>

#include "addon.h"

// V8's functions are declared by hand, because Node-API has no call for memory pressure, and node-api-headers lacks V8's headers.
// The pinned Node version exports both functions.
namespace v8 {
enum class MemoryPressureLevel { kNone, kModerate, kCritical };
class __attribute__((visibility("default"))) Isolate {
 public:
  static Isolate *GetCurrent();
  void MemoryPressureNotification(MemoryPressureLevel level);
};
}  // namespace v8

namespace weave {
namespace {

napi_value beginCompaction(napi_env, napi_callback_info) {
  v8::Isolate::GetCurrent()->MemoryPressureNotification(v8::MemoryPressureLevel::kModerate);
  return nullptr;
}

// Returns all free heap pages to the kernel. By itself, malloc returns only the pages above the last page in use.
napi_value returnFreeMemory(napi_env, napi_callback_info) {
  malloc_trim(0);
  return nullptr;
}

}  // namespace

void defineMemory(napi_env env, napi_value exports) {
  define(env, exports, "beginCompaction", beginCompaction);
  define(env, exports, "returnFreeMemory", returnFreeMemory);
}

}  // namespace weave
