/**
 * The executable of the CNI plugins `weave-net` and `weave-ipam`, and of podman's plugin `weave` (netavark.h). The name
 * under which it is called selects the plugin. The executable decides nothing: it sends the request to the router's
 * socket, as HTTP, and prints the reply. So upgrading the router also upgrades the plugins' behaviour. The executable
 * is linked statically, because it runs in whatever mount namespace the runtime has.
 *
 * It does two things that need the runtime's environment: it keeps the container's namespace open, which the router enters
 * through /proc, and it runs the network's IPAM plugins (the reply's header `weave-run`) and returns their output with
 * the next request. If no router answers, it also removes interfaces by itself.
 *
 * Exit status 0: done; 1: refused or failed, with the specification's error object on standard output.
 */
#include <fcntl.h>
#include <signal.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <initializer_list>
#include <string>
#include <utility>

#include "interface.h"
#include "json.h"
#include "netavark.h"
#include "router.h"

namespace {

/** The CNI specification's numbers for the errors that the executable reports by itself, without the router. */
enum : int { kInvalidEnvironment = 4, kIoFailure = 5, kTryLater = 11, kNotAvailable = 50 };

/** The supported CNI versions. A test checks that they equal those in `cni/version.ts`. */
constexpr const char *kVersions = R"(["0.3.0","0.3.1","0.4.0","1.0.0","1.1.0"])";

/**
 * The maximum number of requests to the router in one CNI call. A reply may ask to run an IPAM plugin, whose output
 * goes into the next request. GC needs one such round for each container that the runtime has forgotten.
 */
constexpr int kRoundsMax = 1000;

/** The raw `cniVersion` of the configuration, quotes included. Defaults to the oldest supported version. */
std::string versionIn(const std::string &config) {
  const std::string version = valueOf(config, "cniVersion");
  if (version.size() <= 2 || version[0] != '"') return "\"0.3.0\"";
  return version.find_first_not_of("\".0123456789") == std::string::npos ? version : "\"0.3.0\"";
}

int fail(const std::string &config, int code, const std::string &message, const std::string &details) {
  print("{\"cniVersion\":" + versionIn(config) + ",\"code\":" + std::to_string(code) + ",\"msg\":" + quoted(message) +
        ",\"details\":" + quoted(details) + "}\n");
  return 1;
}

/** Returns the path of the first executable called `name` in the directories of CNI_PATH, or "" if there is none. */
std::string findProgram(const std::string &name) {
  const std::string directories = environment("CNI_PATH") + ":";
  for (size_t from = 0, to; (to = directories.find(':', from)) != std::string::npos; from = to + 1) {
    const std::string path = directories.substr(from, to - from) + "/" + name;
    if (to > from && access(path.c_str(), X_OK) == 0) return path;
  }
  return "";
}

using Variables = std::initializer_list<std::pair<const char *, std::string>>;

/**
 * Runs a delegated plugin with this process's environment and the non-empty variables of `changed`.
 * Returns its exit status: 127 if the plugin was not found, 126 if it could not be started or was killed.
 */
int runPlugin(const std::string &name, Variables changed, const std::string &input, std::string &output) {
  const std::string path = findProgram(name);
  int in[2], out[2];
  if (path.empty()) return 127;
  if (pipe2(in, O_CLOEXEC) != 0 || pipe2(out, O_CLOEXEC) != 0) return 126;
  pid_t child = fork();
  if (child < 0) return 126;
  if (child == 0) {
    dup2(in[0], STDIN_FILENO);
    dup2(out[1], STDOUT_FILENO);
    signal(SIGPIPE, SIG_DFL);
    for (const auto &[variable, value] : changed)
      if (!value.empty()) setenv(variable, value.c_str(), 1);
    execl(path.c_str(), path.c_str(), static_cast<char *>(nullptr));
    _exit(126);
  }
  close(in[0]);
  close(out[1]);
  writeAll(in[1], input);
  close(in[1]);
  readAll(out[0], output, kAnswerBytesMax, 0);
  close(out[0]);
  int status = 0;
  while (waitpid(child, &status, 0) < 0 && errno == EINTR) {
  }
  return WIFEXITED(status) ? WEXITSTATUS(status) : 126;
}

/**
 * Handles DEL without a router, so that containers can always stop. Removes the interface. The router frees the mesh's
 * addresses when it finds the interface missing (features/containers/vanished.ts). A delegated IPAM plugin gets a DEL.
 */
int removeAlone(const std::string &config) {
  const int error = removeInterface(environment("CNI_CONTAINERID"), environment("CNI_IFNAME"));
  if (error != 0) return fail(config, kTryLater, "cannot connect to the router or remove the interface", strerror(error));
  const std::string type = valueOf(valueOf(config, "ipam"), "type");
  // There is nothing to release without a delegated IPAM plugin. That includes a configuration that names weave-net as
  // its own IPAM plugin: it would run itself endlessly, so ADD has refused it.
  if (type.size() <= 2 || type == "\"weave-ipam\"" || type.find("weave-net") != std::string::npos) return 0;
  const std::string program = type.substr(1, type.size() - 2);
  std::string output;
  const int status = runPlugin(program, {}, config, output);
  if (status == 0) return 0;
  if (output.empty()) {
    return fail(config, kTryLater, "the IPAM plugin " + program + " does not run", "exit status " + std::to_string(status));
  }
  print(output);
  return 1;
}

/** Returns the start of the JSON request, without the closing brace: the fields that are the same in every round. */
std::string requestOf(const std::string &program, const std::string &config) {
  std::string request = "{\"plugin\":" + quoted(program);
  const char *const names[][2] = {{"command", "CNI_COMMAND"},  {"containerId", "CNI_CONTAINERID"}, {"netns", "CNI_NETNS"},
                                  {"interface", "CNI_IFNAME"}, {"arguments", "CNI_ARGS"},          {"path", "CNI_PATH"}};
  for (const auto &[field, variable] : names) request += std::string(",\"") + field + "\":" + quoted(environment(variable));
  return request + namespaceFields(environment("CNI_NETNS")) + ",\"config\":" + quoted(config);
}

}  // namespace

int main(int count, char **arguments) {
  signal(SIGPIPE, SIG_IGN);
  const std::string called = arguments[0] == nullptr ? "" : arguments[0];
  const std::string program = called.substr(called.rfind('/') + 1);
  if (program == "weave") return netavark::run(count > 1 ? arguments[1] : "", count > 2 ? arguments[2] : "");
  const std::string command = environment("CNI_COMMAND");
  std::string config;
  if (command.empty()) {
    return fail(config, kInvalidEnvironment, "CNI_COMMAND is not set",
                program + " is a CNI plugin: container runtimes run it. To install it, run weave cni install");
  }
  if (!readAll(STDIN_FILENO, config, kConfigBytesMax, 0)) {
    return fail(config, kIoFailure, "the network configuration cannot be read from standard input", strerror(errno));
  }
  if (command == "VERSION") {
    // VERSION must work without a router, because a runtime asks for it before it lists a network.
    print("{\"cniVersion\":" + versionIn(config) + ",\"supportedVersions\":" + std::string(kVersions) + "}\n");
    return 0;
  }
  const std::string request = requestOf(program, config);
  std::string brought;
  for (int round = 0; round < kRoundsMax; round++) {
    Answer answer;
    if (!ask("/v1/cni", request + brought + "}", answer)) {
      if (command == "DEL" && program == "weave-net") return removeAlone(config);
      return fail(config, command == "STATUS" ? kNotAvailable : kTryLater, "cannot connect to the router at " + socketPath(),
                  std::string(strerror(errno)) + "; start the router with weave launch, or check it with weave status");
    }
    if (answer.status == 200 || answer.status == 422) {
      print(answer.body);
      return answer.status == 200 ? 0 : 1;
    }
    if (answer.status != 202) {
      return fail(config, command == "STATUS" ? kNotAvailable : kTryLater,
                  "the router responded with status " + std::to_string(answer.status), answer.body);
    }
    std::string output;
    const std::string ran = answer.header("weave-command");
    const Variables changed = {{"CNI_COMMAND", ran},
                               {"CNI_CONTAINERID", answer.header("weave-container")},
                               {"CNI_IFNAME", answer.header("weave-interface")}};
    int status = runPlugin(answer.header("weave-run"), changed, answer.body, output);
    brought = ",\"carried\":" + quoted(answer.header("weave-carried")) + ",\"delegated\":{\"command\":" + quoted(ran) +
              ",\"status\":" + std::to_string(status) + ",\"output\":" + quoted(output) + "}";
  }
  return fail(config, kTryLater, "the router asked the plugin to run too many other plugins",
              "check that the plugin and the router are the same version");
}
