// The entry point of the addon build/host.node. Only host/addon.ts loads it, and declares its TypeScript types.
#include "addon.h"

NAPI_MODULE_INIT() {
  weave::defineBpf(env, exports);
  weave::defineEventLoop(env, exports);
  weave::defineKernelWatch(env, exports);
  weave::defineLeases(env, exports);
  weave::defineMemory(env, exports);
  weave::defineNftables(env, exports);
  weave::definePacketSocket(env, exports);
  weave::defineProbe(env, exports);
  weave::defineSockets(env, exports);
  return exports;
}
