/**
 * Removes a container's interface without the router. It is found by the record on its host end (host/attachment.ts). The kernel
 * removes the container's end with it.
 */
#pragma once

#include <linux/if_link.h>

#include <string>

#include "../../host/native/netlink.h"
#include "json.h"

/** 0 also when there is none, or the kernel's errno. */
inline int removeInterface(const std::string &container, const std::string &name) {
  using weave::Message;
  const std::string record = "{\"c\":" + quoted(container) + ",\"i\":" + quoted(name) + ",";
  weave::Netlink netlink;
  ifinfomsg gone{};
  Message all(RTM_GETLINK, 0, ifinfomsg{});
  const int error = netlink.list(all, [&](nlmsghdr *message) {
    const auto *link = static_cast<ifinfomsg *>(NLMSG_DATA(message));
    size_t left = IFLA_PAYLOAD(message);
    for (rtattr *one = IFLA_RTA(link); RTA_OK(one, left); one = RTA_NEXT(one, left)) {
      if (one->rta_type != IFLA_IFALIAS) continue;
      if (strncmp(static_cast<char *>(RTA_DATA(one)), record.c_str(), record.size()) == 0) gone.ifi_index = link->ifi_index;
    }
  });
  if (error != 0 || gone.ifi_index == 0) return error;
  Message removal(RTM_DELLINK, 0, gone);
  const int refused = netlink.send(removal);
  return refused == ENODEV ? 0 : refused;
}
