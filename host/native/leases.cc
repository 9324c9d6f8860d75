// Leases on files (fcntl(2)), for features/docker/start-barrier.ts.
#include <fcntl.h>

#include <cerrno>
#include <csignal>

#include "addon.h"

namespace weave {
namespace {

// Takes a read lease on a file. The kernel signals when a writer waits. The default signal, SIGIO, would terminate this
// process, so the lease uses SIGURG, which is ignored by default.
napi_value takeReadLease(napi_env env, napi_callback_info info) {
  const int file = argument(env, info);
  const bool isTaken = fcntl(file, F_SETSIG, SIGURG) == 0 && fcntl(file, F_SETLEASE, F_RDLCK) == 0;
  return integer(env, isTaken ? 0 : errno);
}

// While a writer waits, F_GETLEASE no longer returns F_RDLCK, but the type to which the lease must be downgraded.
napi_value isLeaseBroken(napi_env env, napi_callback_info info) {
  return integer(env, fcntl(argument(env, info), F_GETLEASE) == F_RDLCK ? 0 : 1);
}

}  // namespace

void defineLeases(napi_env env, napi_value exports) {
  define(env, exports, "takeReadLease", takeReadLease);
  define(env, exports, "isLeaseBroken", isLeaseBroken);
}

}  // namespace weave
