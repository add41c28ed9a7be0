#include "engine/commands/arguments.h"

#include <fmt/core.h>

#include <cerrno>
#include <charconv>
#include <cmath>
#include <cstdio>
#include <cstdlib>
#include <utility>
#include <vector>

#include "engine/commands/secrets.h"
#include "holdfast/check.h"
#include "holdfast/number.h"
#include "holdfast/plain_locale.h"
#include "holdfast/text.h"

namespace holdfast::commands {
namespace {

constexpr size_t kShownBytes = 128;           // of what a client sent, in errors about it
constexpr size_t kMaxFloatLength = 5 * 1024;  // as much as the widest long double needs

// The letters of ASCII alone: toupper depends on the locale.
std::string Upper(std::string_view name) {
  std::string upper(name);
  for (char& c : upper) c = static_cast<char>(c >= 'a' && c <= 'z' ? c - 'a' + 'A' : c);
  return upper;
}

double Parse(const char* text, char** end, double) { return std::strtod(text, end); }
long double Parse(const char* text, char** end, long double) { return std::strtold(text, end); }

// Most numbers are: read in a tenth of the time. Null: it may be one all the same.
std::optional<double> ParsePlain(std::string_view text) {
  double value = 0;
  const char* const end = text.data() + text.size();
  const auto [stop, error] = std::from_chars(text.data(), end, value);
  if (error != std::errc() || stop != end || !std::isnormal(value)) return std::nullopt;
  return value;
}

template <typename Float>
std::optional<Float> ParseFloat(std::string_view text) {
  if (text.empty() || text.size() >= kMaxFloatLength) return std::nullopt;
  if (std::string_view(" \t\n\v\f\r").contains(text[0])) return std::nullopt;
  const std::string terminated(text);
  const PlainLocale plain;
  char* end = nullptr;
  errno = 0;
  const Float value = Parse(terminated.c_str(), &end, Float{});
  if (end != terminated.c_str() + text.size()) return std::nullopt;
  if (std::isnan(value)) return std::nullopt;
  if (errno == ERANGE && (std::isinf(value) || value == 0)) return std::nullopt;
  return value;
}

// Up to the first NUL, with leading spaces; nothing is 0. What did not fit stands in errno.
std::optional<double> ParseUntilNul(std::string_view argument) {
  errno = 0;
  if (const auto plain = ParsePlain(UntilNul(argument))) return plain;
  const std::string text(UntilNul(argument));
  const PlainLocale numbers;
  char* end = nullptr;
  const double value = std::strtod(text.c_str(), &end);
  if (*end != '\0' || std::isnan(value)) return std::nullopt;
  return value;
}

}  // namespace

std::optional<int64_t> IntegerArgument(CommandContext& ctx, size_t index, std::string_view error) {
  const auto value = ParseInteger(ctx.args[index]);
  if (!value) ctx.reply.Error(error);
  return value;
}

std::optional<int64_t> RangedIntegerArgument(CommandContext& ctx, size_t index, int64_t min,
                                             int64_t max, std::string_view error) {
  const auto value = IntegerArgument(ctx, index, error.empty() ? errors::kNotInteger : error);
  if (!value || (*value >= min && *value <= max)) return value;
  if (error.empty()) {
    ctx.reply.Error(
        fmt::format("ERR value is out of range, value must between {} and {}", min, max));
  } else {
    ctx.reply.Error(error);
  }
  return std::nullopt;
}

std::optional<int> DatabaseArgument(CommandContext& ctx, size_t index) {
  const auto value = IntArgument(ctx, index);
  if (!value || (*value >= 0 && *value < ctx.services.keyspace->databases())) return value;
  ctx.reply.Error(errors::kDatabaseRange);
  return std::nullopt;
}

std::optional<double> DoubleArgument(CommandContext& ctx, size_t index, std::string_view error) {
  const auto value = ParseDouble(ctx.args[index]);
  if (!value) ctx.reply.Error(error);
  return value;
}

std::optional<int64_t> SecondsToWait(CommandContext& ctx, size_t index) {
  constexpr long double kMsPerSecond = 1000;
  const auto refuse = [&ctx](std::string_view error) {
    ctx.reply.Error(error);
    return std::nullopt;
  };
  const auto seconds = ParseLongDouble(ctx.args[index]);
  if (!seconds) return refuse("ERR timeout is not a float or out of range");
  const long double milliseconds = std::ceil(*seconds * kMsPerSecond);
  if (milliseconds < 0) return refuse("ERR timeout is negative");
  if (milliseconds > static_cast<long double>(INT64_MAX - ctx.now_ms))
    return refuse("ERR timeout is out of range");
  return static_cast<int64_t>(milliseconds);
}

std::optional<double> ParseDouble(std::string_view text) {
  const auto plain = text.size() < kMaxFloatLength ? ParsePlain(text) : std::nullopt;
  return plain ? plain : ParseFloat<double>(text);
}

std::optional<long double> ParseLongDouble(std::string_view text) {
  return ParseFloat<long double>(text);
}

std::optional<double> ParseWeight(std::string_view text) {
  const auto value = ParseUntilNul(text);
  return value && errno != ERANGE ? value : std::nullopt;
}

std::optional<double> ParseBound(std::string_view argument) { return ParseUntilNul(argument); }

double LeadingDouble(std::string_view text) {
  const PlainLocale plain;
  return std::strtod(std::string(text).c_str(), nullptr);
}

std::string FormatLongDouble(long double value) {
  char buffer[kMaxFloatLength];
  const PlainLocale plain;
  const int length = std::snprintf(buffer, sizeof(buffer), "%.17Lf", value);
  HF_CHECK(length > 0 && static_cast<size_t>(length) < sizeof(buffer));
  std::string text(buffer, static_cast<size_t>(length));
  text.resize(text.find_last_not_of('0') + 1);
  if (text.back() == '.') text.pop_back();
  return text == "-0" ? "0" : text;
}

void ReplyHelp(CommandContext& ctx, std::span<const std::string_view> lines) {
  const CommandSpec& container =
      ctx.entry.parent != nullptr ? *ctx.entry.parent->spec : *ctx.entry.spec;
  ctx.reply.Array(lines.size() + 3);
  ctx.reply.SimpleString(fmt::format("{} <subcommand> [<arg> [value] [opt] ...]. Subcommands are:",
                                     Upper(container.name)));
  for (const std::string_view line : lines) ctx.reply.SimpleString(line);
  ctx.reply.SimpleString("HELP");
  ctx.reply.SimpleString("    Prints this help.");
}

void ReplySubcommandSyntax(CommandContext& ctx) {
  ctx.reply.Error(fmt::format(
      "ERR unknown subcommand or wrong number of arguments for '{}'. Try {} HELP.",
      ctx.args.size() > 1 ? UntilNul(ctx.args[1]).substr(0, kShownBytes) : std::string_view(),
      Upper(ctx.args[0])));
}

void ReplyWrongArity(CommandContext& ctx) {
  ctx.reply.Error(
      fmt::format("ERR wrong number of arguments for '{}' command", ctx.entry.spec->name));
}

// Client libraries recognize the error by its first words, so they are the same for all names.
std::string UnknownCommandText(std::span<const std::string_view> args) {
  constexpr std::pair<std::string_view, std::string_view> kAbsentModules[] = {
      {"FT.", "search"},         {"TS.", "time series"},
      {"CF.", "cuckoo filters"}, {"CMS.", "count-min sketches"},
      {"TOPK.", "top-k lists"},  {"TDIGEST.", "t-digests"}};
  for (const auto& [prefix, what] : kAbsentModules) {
    if (!EqualIgnoringCase(args[0].substr(0, prefix.size()), prefix)) continue;
    return fmt::format("ERR unknown command '{}': Holdfast does not have {} ({}*)",
                       UntilNul(args[0]).substr(0, kShownBytes), what, prefix);
  }
  std::string shown;
  std::vector<std::string_view> redacted;
  for (const std::string_view arg : RedactedUnknown(args, redacted).subspan(1)) {
    if (shown.size() >= kShownBytes) break;
    shown += fmt::format("'{}' ", UntilNul(arg).substr(0, kShownBytes - shown.size()));
  }
  return fmt::format("ERR unknown command '{}', with args beginning with: {}",
                     UntilNul(args[0]).substr(0, kShownBytes), shown);
}

std::string UnknownSubcommandText(std::string_view container, std::string_view subcommand) {
  return fmt::format("ERR unknown subcommand '{}'. Try {} HELP.",
                     UntilNul(subcommand).substr(0, kShownBytes), Upper(container));
}

}  // namespace holdfast::commands
