// Drops all privileges of the process, once its descriptors are open. All threads then run as an unprivileged user,
// without capabilities, with no_new_privs, and under a seccomp filter. A system call that the filter does not list
// fails with EPERM. An attacker who controls this process can use the open descriptors and nothing else.
// In a user namespace with a single id, the process keeps that id; everything else is the same.
#pragma once
#include <string>

namespace weave {

// Enters the sandbox irreversibly. Call this before the process has a second thread. `routeSocket` is the only
// descriptor on which connect() stays allowed, for route lookups (own_addresses.h). Returns an error message, or "" on
// success.
std::string enterSandbox(int routeSocket);

}  // namespace weave
