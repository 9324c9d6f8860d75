/** Minimal JSON for the executable: quotes strings, and finds a value in a runtime's input. */
#pragma once

#include <cstdio>
#include <string>

/** Returns `text` as a JSON string literal. */
inline std::string quoted(const std::string &text) {
  std::string json = "\"";
  char escaped[8];
  for (unsigned char byte : text) {
    if (byte == '"' || byte == '\\' || byte < 0x20 || byte == 0x7f) {
      snprintf(escaped, sizeof escaped, "\\u%04x", byte);
      json += escaped;
    } else {
      json += static_cast<char>(byte);
    }
  }
  return json + "\"";
}

/** Returns the raw JSON text of a top-level key's value, quotes included, or "" if the key is missing. */
inline std::string valueOf(const std::string &object, const std::string &key) {
  constexpr const char *kBlanks = " \t\r\n";
  constexpr size_t kNone = std::string::npos;
  size_t value = kNone;
  int depth = 0;
  for (size_t at = 0; at < object.size(); at++) {
    const char byte = object[at];
    if (byte == '"') {
      const size_t text = at++;
      while (at < object.size() && object[at] != '"') at += object[at] == '\\' ? 2 : 1;
      const size_t next = object.find_first_not_of(kBlanks, at + 1);
      const bool isKey = depth == 1 && next != kNone && object[next] == ':';
      if (isKey && object.compare(text + 1, at - text - 1, key) == 0) value = object.find_first_not_of(kBlanks, next + 1);
    } else if (byte == '{' || byte == '[') {
      depth++;
    } else if (byte == '}' || byte == ']' || byte == ',') {
      if (depth == 1 && value != kNone) return object.substr(value, object.find_last_not_of(kBlanks, at - 1) + 1 - value);
      if (byte != ',') depth--;
    }
  }
  return "";
}
