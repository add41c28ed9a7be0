#include "engine/commands/bloom/requests.h"

#include <algorithm>
#include <cstdint>

#include "engine/config/config.h"
#include "holdfast/text.h"

namespace holdfast::commands {
namespace {

using memtable::bloom::Settings;

constexpr double kHighestErrorRate = 0.25;
constexpr int64_t kMostCapacity = int64_t{1} << 30;
constexpr int64_t kMostExpansion = 32768;
constexpr std::string_view kInsertArity = "ERR wrong number of arguments for 'bf.insert' command";

bool IsErrorRate(double rate) { return rate > 0 && rate < 1; }

// Returns the number of arguments if the word is not among those from `first` on.
size_t FindWord(const ArgumentReader& in, std::string_view lower, size_t first) {
  while (first < in.args().size() && !EqualIgnoringCase(in.args()[first], lower)) ++first;
  return first;
}

// Redis looks for these two words among all arguments, even the key.
std::optional<Settings> ParseReserveGrowth(const ArgumentReader& in, Settings settings) {
  const size_t count = in.args().size();
  if (FindWord(in, "nonscaling", 1) < count) settings.scales = false;
  const size_t word = FindWord(in, "expansion", 1);
  if (word == count) return settings;
  if (word + 1 == count) return in.Refuse("ERR no expansion");
  const auto expansion = in.Integer(word + 1, "ERR bad expansion");
  if (!expansion) return std::nullopt;
  if (*expansion != 0 && !settings.scales) return in.Refuse("Nonscaling filters cannot expand");
  if (*expansion < 0 || *expansion > kMostExpansion)
    return in.Refuse("ERR expansion must be in the range [0, 32768]");
  settings.expansion = static_cast<uint32_t>(*expansion);
  settings.scales = *expansion != 0;
  return settings;
}

bool HasLetterAt(std::string_view word, size_t at, std::string_view lower) {
  return at < word.size() && EqualIgnoringCase(word.substr(at, 1), lower);
}

// Reads ERROR, EXPANSION or CAPACITY with its value. Returns false after an error.
bool ParseInsertValue(const ArgumentReader& in, size_t index, bool any_capacity,
                      Settings& settings) {
  const std::string_view word = in.args()[index];
  if (HasLetterAt(word, 0, "c")) {
    const int64_t most = any_capacity ? INT64_MAX : kMostCapacity;
    const auto capacity = in.IntegerIn(index + 1, 1, most, "Bad capacity");
    if (capacity) settings.capacity = static_cast<uint64_t>(*capacity);
    return capacity.has_value();
  }
  if (!HasLetterAt(word, 1, "r")) {
    const auto expansion = in.IntegerIn(index + 1, 0, kMostExpansion, "Bad expansion");
    if (expansion) settings.expansion = static_cast<uint32_t>(*expansion);
    return expansion.has_value();
  }
  const double rate = ParseDouble(in.args()[index + 1]).value_or(0);
  if (!IsErrorRate(rate)) {
    in.Refuse("Bad error rate");
    return false;
  }
  settings.error_rate = std::min(rate, kHighestErrorRate);
  return true;
}

}  // namespace

double DefaultFilterErrorRate(const config::Config& config) {
  return std::min(ParseDouble(config.Text("bf-error-rate")).value_or(0), kHighestErrorRate);
}

Settings DefaultFilterSettings(const config::Config& config) {
  const auto expansion = static_cast<uint32_t>(config.Integer("bf-expansion-factor"));
  return {.capacity = static_cast<uint64_t>(config.Integer("bf-initial-size")),
          .expansion = expansion,
          .scales = expansion != 0};
}

// Redis ignores unknown words, including PAGED. Holdfast never logs this command, so a replayed one
// comes from Redis, which has no limit for the capacity before version 8.
std::optional<Settings> ParseReserve(const ArgumentReader& in) {
  constexpr size_t kFirstOption = 4;
  constexpr size_t kMostArguments = 7;
  Settings settings = DefaultFilterSettings(in.config());
  settings.paged = !in.replaying() && FindWord(in, "paged", kFirstOption) < in.args().size();
  if (in.args().size() > kMostArguments + (settings.paged ? 1 : 0))
    return in.Refuse("ERR wrong number of arguments for 'bf.reserve' command");
  const auto rate = in.Double(2, "ERR bad error rate");
  if (!rate) return std::nullopt;
  if (!IsErrorRate(*rate))
    return in.Refuse("ERR error rate must be in the range (0.000000, 1.000000)");
  const auto capacity = in.Integer(3, "ERR bad capacity");
  if (!capacity) return std::nullopt;
  if (*capacity < 1 || (*capacity > kMostCapacity && !in.replaying()))
    return in.Refuse("ERR capacity must be in the range [1, 1073741824]");
  settings.error_rate = std::min(*rate, kHighestErrorRate);
  settings.capacity = static_cast<uint64_t>(*capacity);
  return ParseReserveGrowth(in, settings);
}

// Redis tells the options by their first letters.
std::optional<InsertRequest> ParseInsert(const ArgumentReader& in, bool any_capacity) {
  const std::span<const std::string_view> args = in.args();
  InsertRequest request{.settings = DefaultFilterSettings(in.config())};
  size_t index = 2;
  for (; index < args.size() && !HasLetterAt(args[index], 0, "i"); ++index) {
    const std::string_view word = args[index];
    if (HasLetterAt(word, 0, "e") || HasLetterAt(word, 0, "c")) {
      if (index + 1 == args.size()) return in.Refuse(kInsertArity);
      if (!ParseInsertValue(in, index++, any_capacity, request.settings)) return std::nullopt;
    } else if (HasLetterAt(word, 0, "n")) {
      (HasLetterAt(word, 2, "c") ? request.creates : request.settings.scales) = false;
    } else if (EqualIgnoringCase(word, "paged")) {
      request.settings.paged = true;
    } else {
      return in.Refuse("Unknown argument received");
    }
  }
  if (index + 1 >= args.size()) return in.Refuse(kInsertArity);
  if (request.settings.expansion == 0) request.settings.scales = false;
  request.items = args.subspan(index + 1);
  return request;
}

}  // namespace holdfast::commands
