// Converts between JavaScript values and C++ values for Node addons. A value of the wrong type throws
// std::invalid_argument, which `call` turns into a JavaScript Error.
#pragma once
#include <node_api.h>

#include <stdexcept>
#include <string>
#include <vector>

namespace weave {

using Values = std::vector<napi_value>;

// Throws std::invalid_argument unless `status` is `napi_ok`.
void check(napi_status status);
std::string textOf(napi_env env, napi_value value);
uint32_t numberOf(napi_env env, napi_value value);
std::vector<uint32_t> numbersOf(napi_env env, napi_value value);

napi_value toText(napi_env env, const std::string &text);
napi_value toNumbers(napi_env env, const std::vector<size_t> &numbers);

// Calls `function` with the JavaScript arguments, and turns a C++ exception into a JavaScript Error.
template <napi_value (*function)(napi_env, const Values &), size_t arguments>
napi_value call(napi_env env, napi_callback_info info) {
  Values values(arguments);
  size_t count = arguments;
  napi_get_cb_info(env, info, &count, values.data(), nullptr, nullptr);
  try {
    if (count < arguments) throw std::invalid_argument("too few arguments");
    return function(env, values);
  } catch (const std::exception &error) {
    napi_throw_error(env, nullptr, error.what());
    return nullptr;
  }
}

// Exports `function` as `name`. `arguments` is its minimum number of arguments.
template <napi_value (*function)(napi_env, const Values &), size_t arguments>
void define(napi_env env, napi_value exports, const char *name) {
  napi_value value;
  napi_create_function(env, name, NAPI_AUTO_LENGTH, call<function, arguments>, nullptr, &value);
  napi_set_named_property(env, exports, name, value);
}

}  // namespace weave
