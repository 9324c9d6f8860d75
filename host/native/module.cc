// build/host.node, for host/addon.ts only, which types it.
#include "addon.h"

NAPI_MODULE_INIT() {
  weave::defineBpf(env, exports);
  weave::defineKernelWatch(env, exports);
  weave::defineLeases(env, exports);
  weave::defineMemory(env, exports);
  weave::defineNftables(env, exports);
  weave::definePacketSocket(env, exports);
  weave::defineProbe(env, exports);
  weave::defineSockets(env, exports);
  return exports;
}
