// Parses the first line of a script or library, such as "#!lua flags=no-writes" or
// "#!lua name=mylib". It names the engine and its options, and is optional only for scripts. Any
// thread may call these pure functions. Errors are replies, such as "ERR Invalid ...".
#pragma once

#include <cstddef>
#include <cstdint>
#include <expected>
#include <span>
#include <string>
#include <string_view>

namespace holdfast::script {

// What a script or function says of itself. Bits of a set.
using Flags = uint32_t;
inline constexpr Flags kNoWrites = 1 << 0;
inline constexpr Flags kAllowOom = 1 << 1;
inline constexpr Flags kAllowStale = 1 << 2;
inline constexpr Flags kNoCluster = 1 << 3;
inline constexpr Flags kAllowCrossSlotKeys = 1 << 4;
// It says nothing, and may do all that scripts could before there were flags.
inline constexpr Flags kUndeclared = 1 << 5;

struct FlagName {
  std::string_view name;
  Flags flag;
};
inline constexpr FlagName kFlagNames[] = {{"no-writes", kNoWrites},
                                          {"allow-oom", kAllowOom},
                                          {"allow-stale", kAllowStale},
                                          {"no-cluster", kNoCluster},
                                          {"allow-cross-slot-keys", kAllowCrossSlotKeys}};

struct ScriptHeader {
  Flags flags = kUndeclared;
  size_t bytes = 0;  // before the line's end, which stays, so that lines keep their numbers
};
std::expected<ScriptHeader, std::string> ReadScriptHeader(std::string_view body);

struct LibraryHeader {
  std::string engine;
  std::string name;
  size_t bytes = 0;
};
std::expected<LibraryHeader, std::string> ReadLibraryHeader(std::string_view code);

// Of libraries and functions. Empty if it is a name, else the error's text.
std::string_view WrongName(std::string_view name);

}  // namespace holdfast::script
