#include "engine/commands/stream/options.h"

#include <fmt/core.h>

#include <algorithm>
#include <utility>

#include "engine/commands/arguments.h"
#include "engine/commands/stream/ids.h"
#include "holdfast/bytes.h"

namespace holdfast::commands {

using memtable::StreamId;

namespace {

std::optional<int64_t> LeastIdle(const ArgumentReader& reader, std::string_view error) {
  const auto idle = reader.Integer(4, error);
  return idle ? std::optional(std::max<int64_t>(*idle, 0)) : std::nullopt;
}

class ClaimParser {
 public:
  explicit ClaimParser(const ArgumentReader& reader) : reader_(reader) {}

  std::optional<ClaimOptions> Parse() {
    const auto idle = LeastIdle(reader_, "ERR Invalid min-idle-time argument for XCLAIM");
    if (!idle) return std::nullopt;
    options_.least_idle_ms = *idle;
    size_t at = 5;
    for (; at < reader_.args().size(); ++at) {
      const auto id = ParseId(reader_.args()[at], IdForm::kPlain);
      if (!id) break;
      options_.ids.push_back(id->id);
    }
    for (; at < reader_.args().size(); ++at) {
      if (!ParseOption(at)) return std::nullopt;
    }
    return std::move(options_);
  }

 private:
  std::optional<int64_t> Number(size_t& at, std::string_view name) {
    return reader_.Integer(++at, fmt::format("ERR Invalid {} option argument for XCLAIM", name));
  }

  // False: an error was answered.
  bool ParseOption(size_t& at) {
    const std::string_view option = reader_.args()[at];
    const bool has_value = at + 1 < reader_.args().size();
    if (IsToken(option, "force")) {
      options_.force = true;
    } else if (IsToken(option, "justid")) {
      options_.only_ids = true;
    } else if (has_value && IsToken(option, "idle")) {
      const auto idle = Number(at, "IDLE");
      if (!idle) return false;
      options_.delivered_ms = CheckedSub<int64_t>(reader_.now_ms(), *idle).value_or(-1);
    } else if (has_value && IsToken(option, "time")) {
      options_.delivered_ms = Number(at, "TIME");
      return options_.delivered_ms.has_value();
    } else if (has_value && IsToken(option, "retrycount")) {
      const auto count = Number(at, "RETRYCOUNT");
      options_.deliveries = count.value_or(0);
      return count.has_value();
    } else if (has_value && IsToken(option, "lastid")) {
      const auto id = IdArgument(reader_, ++at);
      options_.last_id = id.value_or(StreamId());
      return id.has_value();
    } else {
      reader_.Refuse(fmt::format("ERR Unrecognized XCLAIM option '{}'", UntilNul(option)));
      return false;
    }
    return true;
  }

  const ArgumentReader reader_;
  ClaimOptions options_;
};

}  // namespace

std::optional<StreamRangeOptions> ParseRange(const ArgumentReader& reader, bool backwards) {
  const auto first = FirstOfRange(reader, backwards ? 3 : 2);
  if (!first) return std::nullopt;
  const auto last = LastOfRange(reader, backwards ? 2 : 3);
  if (!last) return std::nullopt;
  StreamRangeOptions options{.range = {.first = *first, .last = *last, .backwards = backwards}};
  for (size_t i = 4; i < reader.args().size(); i += 2) {
    if (!IsToken(reader.args()[i], "count") || i + 1 == reader.args().size()) {
      reader.Refuse(errors::kSyntax);
      return std::nullopt;
    }
    const auto count = reader.Integer(i + 1);
    if (!count) return std::nullopt;
    options.range.count = static_cast<uint64_t>(std::max<int64_t>(*count, 0));
    options.none = *count <= 0;
  }
  return options;
}

// XPENDING key group [IDLE ms] first last count [consumer]
std::optional<PendingRange> ParsePendingRange(const ArgumentReader& reader) {
  if (reader.args().size() < 6 || reader.args().size() > 9) {
    reader.Refuse(errors::kSyntax);
    return std::nullopt;
  }
  PendingRange range;
  size_t at = 3;
  if (IsToken(reader.args()[at], "idle")) {
    const auto idle = reader.Integer(at + 1);
    if (!idle) return std::nullopt;
    constexpr size_t kLeastArguments = 8;
    if (reader.args().size() < kLeastArguments) {
      reader.Refuse(errors::kSyntax);
      return std::nullopt;
    }
    range.least_idle_ms = *idle;
    at += 2;
  }
  const auto count = reader.Integer(at + 2);
  if (!count) return std::nullopt;
  range.count = static_cast<uint64_t>(std::max<int64_t>(*count, 0));
  const auto first = FirstOfRange(reader, at);
  if (!first) return std::nullopt;
  const auto last = LastOfRange(reader, at + 1);
  if (!last) return std::nullopt;
  range.first = *first;
  range.last = *last;
  if (at + 3 < reader.args().size()) range.consumer = reader.args()[at + 3];
  return range;
}

std::optional<ClaimOptions> ParseClaim(const ArgumentReader& reader) {
  return ClaimParser(reader).Parse();
}

std::optional<AutoClaimOptions> ParseAutoClaim(const ArgumentReader& reader) {
  constexpr int64_t kMostCount = INT64_MAX / 16;
  AutoClaimOptions options;
  const auto idle = LeastIdle(reader, "ERR Invalid min-idle-time argument for XAUTOCLAIM");
  if (!idle) return std::nullopt;
  options.least_idle_ms = *idle;
  const auto first = FirstOfRange(reader, 5);
  if (!first) return std::nullopt;
  options.first = *first;
  for (size_t i = 6; i < reader.args().size(); ++i) {
    if (i + 1 < reader.args().size() && IsToken(reader.args()[i], "count")) {
      const auto count = reader.IntegerIn(++i, 1, kMostCount, "ERR COUNT must be > 0");
      if (!count) return std::nullopt;
      options.count = static_cast<uint64_t>(*count);
    } else if (IsToken(reader.args()[i], "justid")) {
      options.only_ids = true;
    } else {
      reader.Refuse(errors::kSyntax);
      return std::nullopt;
    }
  }
  return options;
}

namespace {

std::optional<NackOptions::Mode> NackMode(const ArgumentReader& reader) {
  const std::string_view word = reader.args()[3];
  if (IsToken(word, "silent")) return NackOptions::Mode::kSilent;
  if (IsToken(word, "fail")) return NackOptions::Mode::kFail;
  if (IsToken(word, "fatal")) return NackOptions::Mode::kFatal;
  return reader.Refuse("ERR mode must be SILENT, FAIL, or FATAL");
}

}  // namespace

uint64_t NackOptions::DeliveriesAfter(uint64_t before) const {
  if (deliveries) return static_cast<uint64_t>(*deliveries);
  if (mode == Mode::kFatal) return INT64_MAX;
  return mode == Mode::kSilent && before > 0 ? before - 1 : before;
}

// XNACK key group mode IDS count id [id ...] [RETRYCOUNT count] [FORCE]
std::optional<NackOptions> ParseNack(const ArgumentReader& reader) {
  const auto args = reader.args();
  const auto mode = NackMode(reader);
  if (!mode) return std::nullopt;
  NackOptions options;
  options.mode = *mode;
  size_t first_id = 0;
  size_t ids = 0;
  for (size_t at = 4; at < args.size(); ++at) {
    const bool has_value = at + 1 < args.size();
    if (has_value && IsToken(args[at], "ids")) {
      const auto count =
          reader.IntegerIn(++at, 1, INT32_MAX, "ERR numids must be a positive integer");
      if (!count) return std::nullopt;
      first_id = at + 1;
      ids = static_cast<size_t>(*count);
      if (ids > args.size() - first_id)
        return reader.Refuse("ERR number of IDs doesn't match numids");
      at += ids;
    } else if (has_value && IsToken(args[at], "retrycount")) {
      options.deliveries = reader.Integer(++at);
      if (!options.deliveries) return std::nullopt;
      if (*options.deliveries < 0)
        return reader.Refuse("ERR Invalid RETRYCOUNT value, must be >= 0");
    } else if (IsToken(args[at], "force")) {
      options.force = true;
    } else {
      return reader.Refuse(fmt::format("ERR Unrecognized XNACK option '{}'", UntilNul(args[at])));
    }
  }
  if (ids == 0) return reader.Refuse("ERR syntax error, expected IDS keyword");
  auto parsed = IdArguments(reader, first_id, ids);
  if (!parsed) return std::nullopt;
  options.ids = *std::move(parsed);
  return options;
}

std::optional<memtable::References> ReferencesOption(std::string_view word) {
  if (IsToken(word, "keepref")) return memtable::References::kKeep;
  if (IsToken(word, "delref")) return memtable::References::kDelete;
  if (IsToken(word, "acked")) return memtable::References::kAcknowledged;
  return std::nullopt;
}

// [KEEPREF | DELREF | ACKED] IDS count id [id ...]
std::optional<DeleteOptions> ParseDelete(const ArgumentReader& reader, size_t first_option) {
  const auto args = reader.args();
  DeleteOptions options;
  bool has_references = false;
  for (size_t at = first_option; at < args.size(); ++at) {
    if (const auto references = ReferencesOption(args[at]); references && !has_references) {
      options.references = *references;
      has_references = true;
      continue;
    }
    if (!IsToken(args[at], "ids") || at + 1 == args.size()) return reader.Refuse(errors::kSyntax);
    const auto count =
        reader.IntegerIn(++at, 1, INT64_MAX, "ERR Number of IDs must be a positive integer");
    if (!count) return std::nullopt;
    options.first_id = at + 1;
    options.ids = static_cast<size_t>(*count);
    if (options.ids > args.size() - options.first_id)
      return reader.Refuse("ERR The `numids` parameter must match the number of arguments");
    at += options.ids;
  }
  if (options.ids == 0) return reader.Refuse("ERR IDS option is required");
  return options;
}

std::optional<uint64_t> ParseFull(const ArgumentReader& reader) {
  constexpr int64_t kUsualCount = 10;
  constexpr size_t kFull = 3;
  const size_t options = reader.args().size() - kFull;
  const bool valid = IsToken(reader.args()[kFull], "full") &&
                     (options == 1 || (options == 3 && IsToken(reader.args()[kFull + 1], "count")));
  if (!valid) {
    reader.RefuseSubcommand();
    return std::nullopt;
  }
  if (options == 1) return kUsualCount;
  const auto count = reader.Integer(kFull + 2);
  if (!count) return std::nullopt;
  return static_cast<uint64_t>(*count < 0 ? kUsualCount : *count);
}

}  // namespace holdfast::commands
