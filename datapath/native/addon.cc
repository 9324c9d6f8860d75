// The router's addon for the datapath process. Node itself cannot open a TAP device or send descriptors.
#include "addon_values.h"
#include "tap_handover.h"

namespace weave {
namespace {

// handOverTap(socket, tap, network): returns an error message, or "".
napi_value handOver(napi_env env, const Values &values) {
  const auto network = static_cast<uint16_t>(numberOf(env, values.at(2)));
  return toText(env, handOverTap(textOf(env, values.at(0)), textOf(env, values.at(1)), network));
}

}  // namespace
}  // namespace weave

NAPI_MODULE_INIT() {
  weave::define<weave::handOver, 3>(env, exports, "handOverTap");
  return exports;
}
