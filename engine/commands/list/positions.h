// These functions interpret list indexes and LEFT or RIGHT, and name the push and pop events.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "engine/commands/arguments.h"
#include "memtable/types/list_items.h"

namespace holdfast::commands {

// A negative index counts from the end. Null: no element is there.
constexpr std::optional<uint64_t> PositionOf(int64_t index, uint64_t size) {
  const auto length = static_cast<int64_t>(size);
  if (index < 0) index += length;
  if (index < 0 || index >= length) return std::nullopt;
  return static_cast<uint64_t>(index);
}

constexpr std::optional<memtable::ListEnd> ParseEnd(std::string_view argument) {
  if (IsToken(argument, "left")) return memtable::ListEnd::kLeft;
  if (IsToken(argument, "right")) return memtable::ListEnd::kRight;
  return std::nullopt;
}

// LEFT or RIGHT. Null: the error was answered.
inline std::optional<memtable::ListEnd> EndArgument(CommandContext& ctx, size_t index) {
  const auto end = ParseEnd(ctx.args[index]);
  if (!end) ctx.reply.Error(errors::kSyntax);
  return end;
}

// Whatever the command was.
constexpr std::string_view PushEvent(memtable::ListEnd end) {
  return end == memtable::ListEnd::kLeft ? "lpush" : "rpush";
}
constexpr std::string_view PopEvent(memtable::ListEnd end) {
  return end == memtable::ListEnd::kLeft ? "lpop" : "rpop";
}

}  // namespace holdfast::commands
