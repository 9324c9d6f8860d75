// Gives up every right of the whole process, once its descriptors are open: an unprivileged user on all threads, no
// capability, no new privileges, and a system call filter on every thread. A system call that is not in the filter's
// list fails with EPERM. An attacker who controls this process can use the open descriptors and nothing else.
#pragma once
#include <string>

namespace weave {

// The first step, before the process executes itself anew: keeps only a few capabilities, and makes io_uring unavailable, because
// a ring that Node's event loop opened at its start would bypass the later filter. Returns an error message, or "".
std::string prepareSandbox();

// The second step. Irreversible; call it on the main thread when all threads run. Returns an error message, or "".
std::string enterSandbox();

}  // namespace weave
