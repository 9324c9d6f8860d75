// Parses the router's commands, which are one JSON object per line. datapath/process-messages.ts describes them.
#pragma once
#include <functional>
#include <string>

#include "../datapath.h"

namespace weave {

// Turns a line into an action for the packet thread. The whole line is validated before any of it takes effect. Throws
// std::exception with the reason if it is not a valid command.
std::function<void(Datapath &)> parseCommand(const std::string &line);

}  // namespace weave
