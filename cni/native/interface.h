/** Removes a container's interface without the router. Deleting the host's end of the veth pair deletes both ends. */
#pragma once

#include <dirent.h>
#include <fcntl.h>
#include <linux/if_link.h>

#include <string>

#include "../../host/native/netlink.h"
#include "json.h"
#include "router.h"

/**
 * Returns the name of the host's end (the port) of the container's interface `name`, or "" if there is none.
 * It searches the router's table of attached interfaces, the endpoint table. Each row of that table is a file that is
 * named after its port (host/containers/endpoint-files.ts).
 */
inline std::string portOf(const std::string &container, const std::string &name) {
  const std::string table = runDirectory() + "/endpoints/";
  dirent **entries = nullptr;
  const int count = scandir(table.c_str(), &entries, nullptr, alphasort);
  std::string port;
  for (int at = 0; at < count; at++) {
    const std::string file = entries[at]->d_name;
    free(entries[at]);
    const int opened = open((table + file).c_str(), O_RDONLY | O_CLOEXEC);
    if (opened < 0) continue;
    std::string row;
    const bool isRead = readAll(opened, row, kAnswerBytesMax, 0);
    close(opened);
    if (isRead && valueOf(row, "containerId") == quoted(container) && valueOf(row, "interface") == quoted(name)) port = file;
  }
  free(static_cast<void *>(entries));
  return port;
}

/** Deletes the container's interface `name`. Returns 0 if it was deleted or does not exist, else the kernel's errno. */
inline int removeInterface(const std::string &container, const std::string &name) {
  const std::string port = portOf(container, name);
  if (port.empty()) return 0;
  weave::Message removal(RTM_DELLINK, 0, ifinfomsg{});
  const int error = weave::Netlink().send(removal.add(IFLA_IFNAME, port));
  return error == ENODEV ? 0 : error;
}
