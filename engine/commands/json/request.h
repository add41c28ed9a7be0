// The JSON commands and their plans share these limits, error replies, paths and options.
//
// These are plain values and functions for any thread. In this folder, the message of an error is
// the whole reply. Many of Redis's messages do not begin with an error code.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string_view>

#include "engine/commands/shared/argument_reader.h"
#include "holdfast/result.h"
#include "memtable/json/evaluator.h"
#include "memtable/json/inline_vector.h"
#include "memtable/json/matches.h"
#include "memtable/json/numbers.h"
#include "memtable/json/path.h"
#include "memtable/json/reader.h"
#include "memtable/json/record.h"
#include "memtable/json/step_budget.h"

namespace holdfast::commands::documents {

namespace json = memtable::json;
using json::InlineVector;
using json::Kind;
using json::Matches;
using json::Node;
using json::Position;
using json::Precision;
using json::Reader;
using json::Record;
using json::Value;
using Arguments = std::span<const std::string_view>;

inline constexpr std::string_view kNoDocument =
    "ERR could not perform this operation on a key that doesn't exist";
inline constexpr std::string_view kNotDocument = "Existing key has wrong Redis type";
inline constexpr std::string_view kNoPath = "ERR Path does not exist";
inline constexpr std::string_view kTooDeep = "ERR recursion limit exceeded";

std::unexpected<Error> Refuse(std::string_view reply);
// These two complete Redis's messages with a phrase such as "not an array" or a type's name.
std::unexpected<Error> NoPathOr(std::string_view phrase);
std::unexpected<Error> ExpectedType(std::string_view type);
std::unexpected<Error> WrongArity(std::string_view command);

// A replay applies no limit that could differ from the one under which the command was logged.
struct Limits {
  static Limits Of(const ArgumentReader& arguments);
  static Limits Of(CommandContext& ctx);

  json::TextSource source() const {
    return replaying ? json::TextSource::kLog : json::TextSource::kClient;
  }

  // Checks what a command has added or logged for paths with several matches.
  Status CheckChanges(uint64_t bytes) const;

  json::PatternCache* patterns = nullptr;   // A plan has none.
  uint64_t most_bytes = UINT64_MAX;         // It bounds a reply, a string, and what a command adds.
  uint64_t most_memory_bytes = UINT64_MAX;  // It also bounds what a command adds or logs.
  bool replaying = false;
};

// What all paths of one run of a command have used, or may still use.
struct Allowance {
  // A command that holds its locks gets the steps of about 10 ms. If it uses them up, it runs again
  // without its locks.
  static Allowance Brief() { return {.spare_steps = 200'000}; }

  uint64_t spare_steps = json::kStepsForAnyDocument;
  uint64_t matches = 0;
  uint64_t changed_bytes = 0;  // They were added or logged for paths with several matches.
};

// Redis reports an invalid path only when it uses it, so the error is kept.
class PathArgument {
 public:
  PathArgument(std::string_view text, const Limits& limits)
      : status_(path_.Parse(text, limits.replaying ? SIZE_MAX : json::kMostPathBytes,
                            limits.replaying ? json::Dialect::kRedisLog : json::Dialect::kRedis)),
        limited_(!limits.replaying),
        patterns_(limits.patterns) {}

  const Status& status() const { return status_; }
  bool HasSyntaxError() const {
    return !status_ && status_.error().code == ErrorCode::kInvalidArgument;
  }
  const json::Path& path() const { return path_; }
  bool is_legacy() const { return path_.is_legacy(); }
  bool IsRoot() const { return status_ && path_.IsRoot(); }
  bool MayMatchSeveral() const { return status_ && !path_.IsStatic(); }

  Status Find(Reader& reader, Allowance& allowance, Matches& matches,
              bool first_only = false) const;
  // Finds what the path without its last segment selects. The path is valid and not the root.
  Status FindParents(Reader& reader, Matches& matches) const;

 private:
  json::Path path_;
  const Status status_;
  const bool limited_;
  json::PatternCache* const patterns_;
};

// Returns the path that follows the key, or the legacy root if there is none.
inline std::string_view OptionalPath(Arguments args, size_t index = 2) {
  return index < args.size() ? args[index] : ".";
}
inline std::string_view PathOfStrAppend(Arguments args) { return args.size() > 3 ? args[2] : "."; }

// Returns the place of an index in an array that is not empty, or else the nearest place.
uint64_t NearestElement(int64_t index, uint64_t size);
Result<int64_t> ParseIndex(std::string_view text);
// Parses an operand, whose errors begin with an error code, unlike those of a value to be stored.
Status ParseOperand(std::string_view text, Value& value,
                    json::TextSource source = json::TextSource::kClient);
Record FirstRecord(const Value& value);
// Redis checks the encoding of some arguments before anything else. A parser finds that error too,
// so the argument is checked again only after a failure.
Status WithEncodingErrorFirst(std::string_view argument, Status outcome);

enum class Condition : uint8_t { kAlways, kIfAbsent, kIfPresent };
struct SetOptions {
  Condition condition = Condition::kAlways;
  Precision precision = Precision::kNone;
};
// JSON.MERGE takes only the option FORMAT.
Result<SetOptions> ParseSetOptions(Arguments args, bool only_format);

enum class ReplyFormat : uint8_t { kString, kStrings, kExpand1, kExpand };

struct GetOptions {
  ReplyFormat format = ReplyFormat::kString;
  std::string_view indent;
  std::string_view newline;
  std::string_view space;
  InlineVector<std::string_view, 4> paths;  // There is at least one.
};
Status ParseGetOptions(Arguments args, bool resp3, GetOptions& options);

struct PopOptions {
  ReplyFormat format = ReplyFormat::kStrings;
  std::string_view path = ".";
  int64_t index = -1;
};
Result<PopOptions> ParsePopOptions(Arguments args, bool resp3, bool replaying);

}  // namespace holdfast::commands::documents
