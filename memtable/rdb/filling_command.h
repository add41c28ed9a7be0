// Builds the commands that recreate a collection in a rewritten log, an export or an import. Each
// command has a few dozen items.
//
// Any thread may use these values and functions. The data that args() refers to, including the
// items, must stay valid while the arguments are in use.
#pragma once

#include <cstddef>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "holdfast/check.h"
#include "memtable/rdb/stream_commands.h"
#include "memtable/rdb/type_codec.h"
#include "memtable/tree/collection.h"

namespace holdfast::memtable {

// A command ends with the item that reaches one of these.
inline constexpr size_t kMostCommandItems = 64;
inline constexpr size_t kMostCommandBytes = size_t{64} << 10;

// HSET, SADD, ZADD, RPUSH. Behind an HSET come HPEXPIREATs for those of its fields that expire.
std::string_view CommandThatFills(ValueType type);

class FillingCommand {
 public:
  FillingCommand(ValueType type, std::string_view key);
  FillingCommand(const FillingCommand&) = delete;
  FillingCommand& operator=(const FillingCommand&) = delete;

  // True: it is full.
  bool Add(const char* item);
  // After the command was used: it becomes one that gives fields of its hash their expiry. False:
  // all have it that have one.
  bool TurnToExpiries();
  void Clear();
  bool empty() const { return items_ == 0; }
  std::span<const std::string_view> args() const { return args_; }  // the command's name first

 private:
  struct TimedField {
    UnixMs expiry_ms;
    std::string_view field;
  };
  std::string_view Keep(std::string_view text);

  const ItemKind kind_;
  const std::string_view name_;
  std::vector<std::string_view> args_;
  std::string numbers_;  // as text; never moves
  size_t items_ = 0;
  size_t bytes_ = 0;
  std::vector<TimedField> timed_;
};

// Calls `use(args)` for each command that it takes to make a collection of these items.
template <typename Use>
void ForEachFillingCommand(ValueType type, std::string_view key, const CollectionView& items,
                           const PageOrder& order, const Use& use) {
  if (type == ValueType::kStream) return ForEachStreamCommand(key, items, use);
  if (const TypeCodec* codec = CodecOf(type)) {
    const Status rewritten = codec->rewrite(key, items, [&use](auto args) {
      use(args);
      return Status();
    });
    HF_CHECK(rewritten.has_value());  // Only cold pages and the callback can fail.
    return;
  }
  FillingCommand command(type, key);
  const auto give = [&] {
    do {
      use(command.args());
    } while (command.TurnToExpiries());
    command.Clear();
  };
  items.ForEachItem(order, [&](const char* item) {
    if (command.Add(item)) give();
  });
  if (!command.empty()) give();
}

}  // namespace holdfast::memtable
