#include "addon_values.h"

namespace weave {

void check(napi_status status) {
  if (status != napi_ok) throw std::invalid_argument("wrong type of argument");
}

std::string textOf(napi_env env, napi_value value) {
  size_t length = 0;
  check(napi_get_value_string_utf8(env, value, nullptr, 0, &length));
  std::string text(length, '\0');
  check(napi_get_value_string_utf8(env, value, &text[0], length + 1, &length));
  return text;
}

uint32_t numberOf(napi_env env, napi_value value) {
  uint32_t number = 0;
  check(napi_get_value_uint32(env, value, &number));
  return number;
}

std::vector<uint32_t> numbersOf(napi_env env, napi_value value) {
  uint32_t length = 0;
  check(napi_get_array_length(env, value, &length));
  std::vector<uint32_t> numbers;
  for (uint32_t i = 0; i < length; i++) {
    napi_value item;
    check(napi_get_element(env, value, i, &item));
    numbers.push_back(numberOf(env, item));
  }
  return numbers;
}

napi_value toText(napi_env env, const std::string &text) {
  napi_value value = nullptr;
  napi_create_string_utf8(env, text.data(), text.size(), &value);
  return value;
}

napi_value toNumbers(napi_env env, const std::vector<size_t> &numbers) {
  napi_value list;
  check(napi_create_array_with_length(env, numbers.size(), &list));
  for (size_t i = 0; i < numbers.size(); i++) {
    napi_value number;
    check(napi_create_uint32(env, static_cast<uint32_t>(numbers[i]), &number));
    check(napi_set_element(env, list, static_cast<uint32_t>(i), number));
  }
  return list;
}

}  // namespace weave
