#include "engine/config/later_values.h"

#include <fmt/core.h>

#include <cstdint>
#include <string_view>

#include "holdfast/number.h"
#include "holdfast/text.h"

namespace holdfast::config {
namespace {

struct LaterValue {
  std::string_view parameter;
  std::string_view value;
  std::string_view replacement;
};

// Among the options of a shutdown, "default" adds nothing to the others.
constexpr LaterValue kLaterValues[] = {
    {"cluster-replica-no-failover", "if-empty", "no"},
    {"maxmemory-policy", "allkeys-lrm", "allkeys-lru"},
    {"maxmemory-policy", "volatile-lrm", "volatile-lru"},
    {"rdbcompression", "lz4", "yes"},
    {"rdbcompression", "lzf", "yes"},
    {"rdbcompression", "zstd", "yes"},
    {"repl-diskless-load", "flush-before-load", "disabled"},
    {"repl-diskless-load", "flushdb", "disabled"},
    {"shutdown-on-sigint", "failover", "default"},
    {"shutdown-on-sigint", "safe", "default"},
    {"shutdown-on-sigterm", "failover", "default"},
    {"shutdown-on-sigterm", "safe", "default"},
};

// These stand for overwritten keys, changes of type, arrays, Roaring bitmaps, path hashes, and the
// four channels for hash fields.
constexpr std::string_view kLaterEventClasses = "ocabpSTIV";

constexpr int64_t kMostIoThreadsOfValkey = 256;

std::string DescribeReplacement(const ConfigRow& row, std::string_view value,
                                std::string_view replacement) {
  if (row.kind == ConfigKind::kEnumSet || (row.flags & kInert) != 0)
    return fmt::format("{} {}", row.name, value);
  return fmt::format("{} {} ({} is used instead)", row.name, value, replacement);
}

}  // namespace

std::vector<std::string> ReplaceLaterValues(const ConfigRow& row, std::vector<std::string>& words) {
  std::vector<std::string> notes;
  for (std::string& word : words) {
    for (const LaterValue& later : kLaterValues) {
      if (later.parameter != row.name || !EqualIgnoringCase(later.value, word)) continue;
      notes.push_back(DescribeReplacement(row, later.value, later.replacement));
      word = later.replacement;
    }
  }
  return notes;
}

std::vector<std::string> ReplaceLaterValuesAtStart(const ConfigRow& row,
                                                   std::vector<std::string>& words) {
  std::vector<std::string> notes = ReplaceLaterValues(row, words);
  if (words.size() != 1) return notes;
  std::string& word = words.front();
  if (row.kind == ConfigKind::kNotifyFlags) {
    for (const char letter : kLaterEventClasses) {
      if (std::erase(word, letter) > 0) notes.push_back(fmt::format("{} {}", row.name, letter));
    }
  } else if (row.name == "io-threads") {
    const int64_t threads = ParseInteger(word).value_or(0);
    if (threads <= row.max || threads > kMostIoThreadsOfValkey) return notes;
    notes.push_back(DescribeReplacement(row, word, std::to_string(row.max)));
    word = std::to_string(row.max);
  }
  return notes;
}

}  // namespace holdfast::config
