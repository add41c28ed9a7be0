// Finds the hash that a command changes, and the field arguments after the word FIELDS. These plain
// functions are called under the lock of the command's key.
#pragma once

#include <cstddef>
#include <optional>
#include <span>
#include <string_view>
#include <vector>

#include "engine/commands/context.h"
#include "engine/keyspace/collection_change.h"
#include "memtable/types/hashed_items.h"

namespace holdfast::commands {

// `found` is what the access has of the command's key. Null: it is no hash, and WRONGTYPE was
// answered. Of `fields`, every `step`th of which is one, those that are due are erased first: so a
// command meets none, and neither does its replay.
std::optional<memtable::Entry*> HashToChange(CommandContext& ctx, memtable::Entry* found,
                                             std::span<const std::string_view> fields,
                                             size_t step = 1);

// Null: there is no such field. Of a hash that HashToChange has seen to.
inline std::optional<memtable::FieldValue> FieldOf(const keyspace::CollectionChange& hash,
                                                   std::string_view field) {
  return memtable::FindField(hash.view(), hash.order().seed, field, memtable::kNoExpiry);
}

inline UnixMs FieldExpiryMs(const std::optional<memtable::FieldValue>& field) {
  return field.value_or(memtable::FieldValue()).expiry_ms;
}

// FIELDS numfields field [field ...], or with pairs of field and value, at the end of the
// arguments. Where the word stands, from args[first] on; null: it does not, and the error was
// answered.
std::optional<size_t> FindFieldsWord(CommandContext& ctx, size_t first);
// This is the same search without a reply.
std::optional<size_t> FieldsWordIn(std::span<const std::string_view> args, size_t first);
// The fields behind the word, `step` arguments each; null: the number is wrong, which was answered.
inline constexpr std::string_view kWrongNumberOfFields =
    "ERR numfields should be greater than 0 and match the provided number of fields";
std::optional<std::span<const std::string_view>> FieldsArgument(
    CommandContext& ctx, size_t word, size_t step = 1,
    std::string_view error = kWrongNumberOfFields);
// Of commands without options before the word: args[2].
std::optional<std::span<const std::string_view>> FieldsBehindKey(
    CommandContext& ctx, std::string_view error = kWrongNumberOfFields);

// The log's HDEL of these fields, and their HPEXPIREAT or HPERSIST, if there are any.
void LogErased(const CommandContext& ctx, std::span<const std::string_view> fields);
void LogExpiry(const CommandContext& ctx, std::span<const std::string_view> fields,
               UnixMs expiry_ms);

// Gives fields an expiry, takes theirs away (kNoExpiry), or erases them if it has passed. During
// replay nothing expires: the time is set whatever it is.
class FieldExpirer {
 public:
  FieldExpirer(CommandContext& ctx, keyspace::CollectionChange& hash, UnixMs expiry_ms);
  bool past() const { return past_; }
  void Expire(std::string_view field);  // it is there
  void Log() const;                     // what it came to; once, at the end
  void Tell() const;                    // the same, and as an event

 private:
  CommandContext& ctx_;
  keyspace::CollectionChange& hash_;
  const UnixMs expiry_ms_;
  const bool past_;
  std::vector<std::string_view> changed_;
};

}  // namespace holdfast::commands
