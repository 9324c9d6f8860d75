/**
 * podman's network plugin: `weave create`, `weave setup NETNS`, `weave teardown NETNS` and `weave info`, with JSON on standard
 * input and output (netavark's plugin API 1.0.0). The router answers in features/podman/feature.ts.
 *
 * Exit status 0: done; 1: failed, with {"error": "..."} on standard output.
 */
#pragma once

#include <cstdio>
#include <string>

#include "interface.h"
#include "json.h"
#include "router.h"

namespace netavark {

/** How long to wait for a starting router. Less than the 90 seconds after which systemd fails a container's unit. */
constexpr int kRouterStartSeconds = 60;

inline int fail(const std::string &message) {
  print("{\"error\":" + quoted(message) + "}\n");
  return 1;
}

/** Rootless podman runs the plugin as root of a user namespace, and passes the real user's id in the environment. */
inline bool isRootless() {
  const std::string user = environment("_CONTAINERS_ROOTLESS_UID");
  return geteuid() != 0 || (!user.empty() && user != "0");
}

/** Whether weave.service is active. The unit is active as soon as it starts, some seconds before the router answers. */
inline bool isRouterStarting() {
  return environment("WEAVE_RUN_DIR").empty() && system("systemctl is-active --quiet weave.service 2>/dev/null") == 0;
}

/**
 * Sends `request` to the router. Retries only while the router is starting, because podman holds a lock on all its
 * networks meanwhile. Returns false and sets errno on failure.
 */
inline bool askWhenStarted(const std::string &request, Answer &answer) {
  for (int waited = 0; !ask("/v1/netavark", request, answer); waited++) {
    const int why = errno;
    if (why == ETIMEDOUT || waited == kRouterStartSeconds || !isRouterStarting()) return errno = why, false;
    if (waited == 0) fputs("weave: waiting for the router to start\n", stderr);
    sleep(1);
  }
  return true;
}

/**
 * Removes the interface while no router runs, so that the container can stop. The next router releases the container's
 * address (features/containers/vanished.ts). Returns the exit status.
 */
inline int removeAlone(const std::string &input) {
  const auto text = [](const std::string &value) { return value.size() < 2 ? "" : value.substr(1, value.size() - 2); };
  const std::string name = text(valueOf(valueOf(input, "network_options"), "interface_name"));
  const int error = removeInterface(text(valueOf(input, "container_id")), name);
  return error == 0 ? 0 : fail("cannot remove the interface " + name + ": " + strerror(error));
}

/** Runs one command of netavark's plugin API, and returns the exit status. */
inline int run(const std::string &command, const std::string &netns) {
  const bool isTeardown = command == "teardown";
  if (!isTeardown && command != "create" && command != "setup" && command != "info")
    return fail("this is podman's network plugin. Use it with: podman network create -d weave mesh");
  std::string input;
  if (command != "info" && !readAll(STDIN_FILENO, input, kConfigBytesMax, 0))
    return fail(std::string("cannot read standard input: ") + strerror(errno));
  if (isRootless()) return isTeardown ? 0 : fail("weave does not support rootless podman. Run podman as root");

  const std::string request = "{\"command\":" + quoted(command) + ",\"netns\":" + quoted(netns) + namespaceFields(netns) +
                              ",\"input\":" + quoted(input) + "}";
  Answer answer;
  if (isTeardown) {
    if (!ask("/v1/netavark", request, answer)) return removeAlone(input);
  } else if (!askWhenStarted(request, answer)) {
    const std::string why = strerror(errno);
    return fail("cannot connect to the router at " + socketPath() + ": " + why + ". Start it with weave launch");
  }
  if (answer.status != 200 && answer.status != 422)
    return fail("the router responded with status " + std::to_string(answer.status) + ": " + answer.body);
  print(answer.body);
  return answer.status == 200 ? 0 : 1;
}

}  // namespace netavark
